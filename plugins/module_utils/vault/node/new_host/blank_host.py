# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether this host has a server, and install and start one if it has none."""

from __future__ import annotations

import glob
import os
import platform
import pwd
import re
import shutil
import socket
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from enum import Enum
from functools import partial
from pathlib import Path
from typing import Any, TypedDict

from ....base.disk.files import read_own_json, write_json
from ....base.disk.service_paths import Permissions, ensure_directory, resolve
from ....base.errors import FileError, RecoveryError, ServiceError
from ....base.host.commands import Runner, run_program
from ....base.host.systemd import Systemd
from ....base.waiting import attempts
from ....net.addresses import resolve_name
from ....proc.network import list_tcp_sockets
from .. import firewall, log_directory
from ..own_addresses import list_own_addresses
from ..raft_data import UPLOAD_DIRECTORY
from ..server.install import Installer, has_checksum
from ..server.large_files import CHECKSUMS, name_version
from ..server.listeners import is_loopback
from ..server.saved import Footprint, Installation, SavedServer, select
from ..start.boot import find_existing, is_in_memory
from ..tls.files import Pair, TlsFiles
from . import fapolicyd, unused_server
from .unused_server import COPY_SUFFIX, USUAL_DATA_PATHS, has_data

MARKER = "/var/lib/custodes/rebuild.json"
"""Names the recovery that builds this host. It is written before any other change."""
START_SECONDS = 120

_FAPOLICYD_NOTE = f"Let fapolicyd trust the program and the plugins, by their SHA-256 in {fapolicyd.TRUST_FILE}."
_UNUSED_NOTE = (
    f"Replace the installed server, which has no data, and its certificate. Keep each old file as FILE{COPY_SUFFIX}."
)
_COMMAND_LINES = "/proc/[0-9]*/cmdline"


class HostState(Enum):
    """The server of a host.

    UNUSED is a unit or a configuration without data, as a package installs them. STOPPED is such a server that must
    stay. BUILDING is this recovery's server.
    """

    BLANK = "blank"
    UNUSED = "unused"
    BUILDING = "building"
    RUNNING = "running"
    HAS_DATA = "has_data"
    STOPPED = "stopped"


NEW_STATES = (HostState.BLANK.value, HostState.UNUSED.value)
"""The states of a host on which a recovery can begin to build a server."""
BUILDABLE_STATES = (*NEW_STATES, HostState.BUILDING.value)


class Survey(TypedDict):
    """A host before the installation.

    Attributes:
        state, evidence: the value of a `HostState`, and a clause that names the process or the file of a server.
        has_data: whether a server has ever started with one of the data directories.
        problems: clauses that say why no server can be built here.
        ip: the host's own address for the name under which others reach it, or "".
        resolved: the IP addresses of the names of all hosts, as this host sees them.
        free_bytes: the least free space for the uploads, the large files and the data.
        secret_files, large_files: the paths and the checksums of those files that the host has.
        has_firewall, can_isolate: whether the host filters incoming packets, and has the programs nft and ip.
        has_log_mount: whether the directory raft/ of its data is on a mount of its own.
        notes: sentences for the plan, about further changes that this host needs.
    """

    state: str
    evidence: str
    has_data: bool
    problems: list[str]
    machine: str
    hostname: str
    addresses: list[str]
    ip: str
    resolved: dict[str, list[str]]
    free_bytes: int
    secret_files: list[str]
    large_files: list[str]
    has_firewall: bool
    can_isolate: bool
    has_log_mount: bool
    notes: list[str]


def survey(footprint: Footprint, recovery_id: str, address: str, names: Sequence[str] = ()) -> Survey:
    """Return the facts, and change nothing. Raises FileError."""
    state, evidence = _find_state(footprint, recovery_id)
    addresses = [one for one in list_own_addresses() if not is_loopback(one)]
    large_files = footprint["large_files"] if state.value in BUILDABLE_STATES else {}
    paths = [UPLOAD_DIRECTORY, *footprint["data_paths"], *(path for paths in large_files.values() for path in paths)]
    return {
        "state": state.value,
        "evidence": evidence,
        "has_data": any(map(has_data, footprint["data_paths"])),
        "problems": list(_iter_problems(state, footprint)),
        "notes": list(_iter_notes(state, footprint)),
        "has_firewall": firewall.has_own_firewall(run_program),
        "can_isolate": bool(firewall.find_nft() and shutil.which("ip", path="/usr/sbin:/usr/bin:/sbin:/bin")),
        "has_log_mount": any(log_directory.read_own_space(path) is not None for path in footprint["data_paths"]),
        "machine": platform.machine(),
        "hostname": socket.gethostname(),
        "addresses": addresses,
        "ip": _choose_ip(address, addresses),
        "resolved": {name: resolve_name(name) for name in names},
        "free_bytes": min(map(_read_free_bytes, paths)),
        "secret_files": list(filter(os.path.isfile, footprint["secret_files"])),
        "large_files": [sha256 for sha256, own in large_files.items() if all(has_checksum(one, sha256) for one in own)],
    }


def claim(run: Runner, job: Installation, server: SavedServer, recovery_id: str) -> None:
    """Mark the host as this recovery's, and move the files in its way aside. Raises CustodesError."""
    state, evidence = _find_state(job["footprint"], recovery_id)
    if state.value not in BUILDABLE_STATES:
        raise RecoveryError(f"Cannot install a server: {evidence}. This host was not changed. Use a blank host.")
    marker = _read_marker()
    # The files of a server that a recovery has begun, but never started, need no copy.
    is_cleared = state is not HostState.UNUSED and bool(marker) and not marker.get("is_clearing")
    if state is HostState.BUILDING and is_cleared:
        return
    if not os.path.isdir(os.path.dirname(MARKER)):
        ensure_directory(os.path.dirname(MARKER), Permissions(0o755))
    if not is_cleared:
        write_json(MARKER, {"recovery_id": recovery_id, "is_clearing": True})
        unused_server.set_aside(server, job, run)
    write_json(MARKER, {"recovery_id": recovery_id})


def install(installer: Installer, job: Installation, uploads: Mapping[str, str]) -> None:
    """Install a server on a claimed host, or complete the one that this recovery has begun. Raises CustodesError."""
    installer.add_account(job["account"])
    installer.add_entries(job["entries"], uploads)
    installer.allow_programs(job["entries"], job["account"]["name"], job["server"]["program"])


def keep_checksums(job: Installation) -> None:
    """Spare the takeover from reading the large files again, which `install` has just verified."""
    entries = select(job["entries"], "large")
    with suppress(OSError, FileError):
        write_json(CHECKSUMS, {name_version(os.stat(entry["path"])): entry["sha256"] for entry in entries})


def locate_tls(server: SavedServer, join_ca_file: str) -> TlsFiles:
    """Return the TLS files of an installed server."""
    pairs = [Pair(one["certificate"]["path"], one["key"]["path"]) for one in server["tls"]]
    ca_files = [join_ca_file, *(one["client_ca_file"] for one in server["tls"])]
    user = pwd.getpwnam(server["account"]["name"])
    return TlsFiles(pairs, list(filter(None, ca_files)), user.pw_uid, user.pw_gid)


def start(run: Runner, service: str, port: int, sleep: Callable[[float], None] = time.sleep) -> None:
    """Enable the server, start it with its current files, and wait until it listens. Raises ServiceError."""
    unit = f"{service}.service"
    systemd = Systemd(run)
    # This also makes systemd read the new files.
    systemd.require("enable", unit)
    systemd.lift_start_limit(unit)
    output = systemd.attempt("restart", unit).output
    for _attempt in attempts(START_SECONDS, 0.1, sleep):
        if not systemd.find(unit).is_active:
            break
        if any(one.port == port for one in list_tcp_sockets()):
            write_json(MARKER, {**read_own_json(MARKER), "has_started": True})
            return
    journal = systemd.read_journal([f"--unit={unit}"])
    systemd.attempt("stop", unit)
    raise ServiceError(
        f"Cannot start {unit}: it does not listen on port {port}. The server is installed and stopped. Fix the cause, "
        f"and run this again. Its journal ends with:\n{journal or output}"
    )


def _read_marker() -> dict[str, Any]:
    return read_own_json(MARKER) if os.access(MARKER, os.R_OK) else {}


def _find_state(footprint: Footprint, recovery_id: str) -> tuple[HostState, str]:
    marker = _read_marker()
    if marker.get("recovery_id") == recovery_id:
        return HostState.BUILDING, ""
    if found := _search(_COMMAND_LINES, rb"\A[^\0]*(?:vault|bao)[^\0/]*\0server\0"):
        return HostState.RUNNING, f"a server runs as process {Path(found[0]).parent.name}"
    for path in (*footprint["data_paths"], *USUAL_DATA_PATHS):
        if has_data(path):
            return HostState.HAS_DATA, f"{path} has the data of a server"
    if marker and not marker.get("has_started"):
        # The files are those of an abandoned recovery.
        return HostState.BLANK, ""
    files = unused_server.list_files(footprint)
    if not files:
        return HostState.BLANK, ""
    if use := unused_server.find_use(files):
        return HostState.STOPPED, use
    return HostState.UNUSED, f"{files[0]} belongs to a server without data"


def _search(files: str, pattern: bytes) -> list[str]:
    found = []
    for path in sorted(glob.glob(files)):
        with suppress(OSError):
            if re.search(pattern, Path(path).read_bytes()):
                found.append(path)
    return found


def _iter_notes(state: HostState, footprint: Footprint) -> Iterator[str]:
    if state is HostState.UNUSED:
        yield _UNUSED_NOTE
    if state.value in NEW_STATES and (foreign := ", ".join(unused_server.list_foreign(footprint))):
        yield f"Add {COPY_SUFFIX} to these names, because the files would change the saved server: {foreign}."
    if fapolicyd.is_running():
        yield _FAPOLICYD_NOTE


def _list_taken_ports(state: HostState, footprint: Footprint) -> list[int]:
    """A sealed server has not opened its cluster port yet, so a resumed recovery can find that port taken."""
    used = set(footprint["ports"]) & {one.port for one in list_tcp_sockets()}
    if state.value in NEW_STATES:
        return sorted(used)
    if state is not HostState.BUILDING or not used:
        return []
    pids = [Systemd(run_program).find(f"{service}.service").main_pid for service in footprint["services"]]
    own = {one.port for one in list_tcp_sockets(pids)}
    # The main process can be a wrapper of the server, and then says nothing about the ports.
    return sorted(used - own) if own else []


def _iter_problems(state: HostState, footprint: Footprint) -> Iterator[str]:
    if os.geteuid():
        yield "Ansible does not become root on it"
    if not os.path.isdir("/run/systemd/system"):
        yield "it does not use systemd"
    for port in _list_taken_ports(state, footprint):
        yield f"another program listens on port {port}"
    if state.value not in NEW_STATES:
        return
    for path in filter(partial(is_in_memory, run_program), footprint["data_paths"]):
        yield f"{path} is in memory, so a reboot would erase the recovered data. Mount a disk there"
    for path in filter(os.path.islink, footprint["data_paths"]):
        try:
            resolve(path)
        except FileError:
            yield f"{path} is a link that another user controls. Remove the link, and mount the data disk there"


def _choose_ip(address: str, own: list[str]) -> str:
    with suppress(OSError, UnicodeError):
        for *_kind, (ip, *_port) in socket.getaddrinfo(address, None):
            if ip in own:
                return str(ip)
    # The address is translated, or the host resolves its own name to loopback.
    candidates = [ip for ip in own if ":" not in ip] or own
    return candidates[0] if len(candidates) == 1 else ""


def _read_free_bytes(path: str) -> int:
    return shutil.disk_usage(find_existing(path)).free
