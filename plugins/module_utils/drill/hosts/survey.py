# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the parts of a drill that this host has. This changes nothing, and uses only the standard library."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import asdict
from typing import Any, Optional

from ...base.host.commands import Runner
from ...detection.health import Scanner
from ...logs.host.installed import find_installed
from ...logs.host.takeover import Service
from ...logs.host.unread_files import find_unread
from ...net.addresses import format_host_port, resolve_name, split_host_port
from ...pki.renewals.search import find_renewals
from ...pki.system_store import find_system_store
from ...pki.users.found import Found
from ...pki.users.search import Request, search
from ...proc.procfs import Proc
from ...proc.sockets import format_address
from ..faults import fault
from ..faults.rollback_timer import SYSTEMD
from ..faults.unreachable_fault import find_nft
from .scanner import describe_scanner

Json = dict[str, Any]

_CERTIFICATE_DIRECTORIES = ("/etc", "/usr/local/etc", "/usr/local/share/ca-certificates")
"""A certificate in use elsewhere is found through the service that names it."""


def find_obstacle() -> str:
    """Return why this host cannot be searched, or ""."""
    if not SYSTEMD.is_dir():
        return "it does not run systemd"
    return "the search needs root" if os.geteuid() else ""


def survey(run: Runner, is_whole: bool, programs: Sequence[str], further_addresses: Sequence[str]) -> Json:
    """Return the host's answer, which plan/hosts.py reads. Raises CustodesError.

    Args:
        is_whole: false if only the faults of earlier drills matter.
        programs: those of the forced renewal.
        further_addresses: addresses that a fault may block, in addition to those that the host names.
    """
    answer: Json = {"faults": _list_faults()}
    if not is_whole:
        return answer
    found = _search_certificates(run)
    renewals = find_renewals(run, time.time(), _list_used_files(found), programs)
    pipeline, scanner = _describe_pipeline(run), describe_scanner(Scanner(run, time.time()))
    addresses = [*further_addresses, *(address for renewal in renewals for address in renewal.ca_addresses)]
    addresses += [format_host_port(str(one.get("host")), one["port"]) for one in pipeline.get("backends", {}).values()]
    addresses += filter(None, [scanner.get("log_store")])
    return {
        **answer,
        "has_nft": bool(find_nft()),
        "pipeline": pipeline,
        "scanner": scanner,
        "certificates": found.to_dict(),
        "renewals": [asdict(renewal) for renewal in renewals],
        "peers": _describe_peers(addresses),
    }


def check_renewal(run: Runner, program: str, programs: Sequence[str], files: Sequence[str]) -> Json:
    """Return whether the host has the `program` of the forced renewal, and its renewals if it can be searched."""
    answer: Json = {"has_program": not program or _is_command(run, program), "obstacle": find_obstacle()}
    renewals = [] if answer["obstacle"] else find_renewals(run, time.time(), files, programs)
    return {**answer, "renewals": [asdict(renewal) for renewal in renewals]}


def _is_command(run: Runner, program: str) -> bool:
    return run(["sh", "-c", 'test -x "$(command -v "$0")" || test "$(command -v "$0")" = "${0##*/}"', program])[0] == 0


def _describe_pipeline(run: Runner) -> Json:
    """Return {} without a Fluent Bit, and no ``backends`` if its configuration is the team's own."""
    service = Service(run, "/")
    installed = find_installed(service)
    if installed:
        unread = [path for paths in find_unread(installed.inputs).values() for path in paths]
        return {"backends": installed.describe_backends(), "uses_proxy": installed.uses_proxy(), "unread": unread}
    return {"backends": {}, "uses_proxy": False} if service.is_running() else {}


def _search_certificates(run: Runner) -> Found:
    """Return the certificates in the files and at the listeners."""
    return search(Request(_CERTIFICATE_DIRECTORIES, (), (), ()), find_system_store(_find_program), Proc(), run)


def _list_faults() -> list[str]:
    states = sorted(fault.DIRECTORY.glob("*.json"))
    return [str(state) for state in states if not state.with_suffix(".rolled-back").exists()]


def _find_program(name: str) -> Optional[str]:
    return shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin")


def _list_used_files(found: Found) -> list[str]:
    """Return the files that a service names, or whose certificate a listener presents."""
    served = {listener.chain[0] for listener in found.listeners if listener.chain}
    own = [file for file in found.files if not file.is_system]
    return [file.path for file in own if file.services or served.intersection(file.certificates)]


def _describe_peers(addresses: Iterable[str]) -> dict[str, Json]:
    """Return the IP addresses of each HOST:PORT, and the programs that have a connection to it now."""
    peers: dict[str, Json] = {}
    proc = Proc()
    for address in dict.fromkeys(addresses):
        with suppress(ValueError):
            host, port = split_host_port(address)
            ips = resolve_name(host)
            peers[address] = {"ips": ips, "programs": _list_clients(proc, ips, port)}
    return peers


def _list_clients(proc: Proc, ips: Sequence[str], port: int) -> list[str]:
    connections = proc.network.list_connections(frozenset([port]))[0]
    inodes = [one.inode for one in connections if format_address(one.peer) in ips]
    names = set()
    for pid in proc.network.find_socket_owners(inodes).pid_by_inode.values():
        with suppress(OSError):
            names.add(proc.read_name(pid))
    return sorted(names)
