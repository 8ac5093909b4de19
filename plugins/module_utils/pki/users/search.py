# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search this host for everything that may depend on a CA. This changes nothing, and uses only the standard library."""

from __future__ import annotations

import base64
import os
import pwd
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Optional

from ...base.door.marks import Seconds
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...formats.pem import to_der
from ...proc.procfs import Proc
from ..system_store import SystemStore
from . import connections, files, listeners
from .found import File, Found, Gaps
from .pins import is_key_file, list_pins, list_unnamed
from .services import Running, find_services

AGENT_DIRECTORY = "/etc/custodes"

_LARGE_BUNDLE = 30
"""A file with more certificates is taken for a copy of the public roots."""
_MAX_RESULT_BYTES = 24 * 2**20
_GENERATED = ("/etc/pki/ca-trust/extracted/", "/var/lib/ca-certificates/", "/etc/ssl/certs/java/")
_PACKAGED = "/usr/share/ca-certificates/"
_IN_HOME = (".postgresql", ".docker", ".kube", ".step/certs", ".certs", ".ssl", ".tls")
"""The directories in which clients keep the roots and the certificates of an account."""
_CA_OPTION = re.compile(r'"\w*ca_cert": *"(/[^"\\]+)"')


@dataclass(frozen=True)
class Request:
    """The scope of a search.

    Attributes:
        paths: files that the operator's settings name.
        subjects: those of the known roots, in DER and then Base64.
        left_out: patterns of the ports that are not contacted.
        watch_seconds: the time for which the connections of the services are watched.
    """

    directories: Sequence[str]
    paths: Sequence[str]
    subjects: Sequence[str]
    left_out: Sequence[str]
    watch_seconds: Seconds = 0.0


def search(request: Request, store: Optional[SystemStore], proc: Proc, run: Runner) -> Found:
    """Return the files, the listeners and the services of this host."""
    found = Found(real_paths={path: os.path.realpath(path) for path in request.paths})
    named = set(found.real_paths.values())
    if store:
        found.system_bundle, found.anchors = os.path.realpath(store.bundle), os.path.realpath(store.anchors)
        named.update([found.system_bundle, *files.walk([found.anchors], found.gaps)])
    ports = listeners.list_ports(proc, request.left_out, found.gaps)
    running = find_services(proc, (port.pid for port in ports), found.gaps)
    connections.watch(proc, running, request.watch_seconds)
    found.addresses = connections.list_addresses(proc)
    ours = _list_our_files(running)
    in_homes = [os.path.join(account.pw_dir, name) for account in pwd.getpwall() for name in _IN_HOME]
    walked = list(files.walk([*request.directories, *filter(os.path.isdir, in_homes)], found.gaps))
    hashed = _map_hash_links([*walked, *(path for one in running for path in one.paths)])
    named.update(ours, hashed, *(one.files for one in running))
    for file in _read_files(named, walked, found):
        file.is_system = _is_system(file.path, found)
        file.is_ours = file.path in ours or os.path.basename(file.path).startswith("custodes-ca-")
        file.hashed_in = [] if file.is_system else sorted(hashed.get(file.path, ()))
        file.services = [one.service.name for one in running if file.path in one.files]
        found.files.append(file)
    found.gaps.update({file.path: "the file is damaged" for file in found.files if file.is_damaged})
    found.keys = [file.path for file in found.files if file.has_key and not file.certificates]
    targets = {file.path for file in found.files if not file.is_system}
    paths = {*request.paths, *(path for one in running for path in one.paths)}
    found.links = {path: target for path in sorted(paths - targets) if (target := os.path.realpath(path)) in targets}
    found.files = _select(found.files, [base64.b64decode(subject) for subject in request.subjects], found.gaps)
    found.services = [one.service for one in running]
    readers = {name for file in found.files for name in file.services}
    for service in (service for service in found.services if service.is_unit and service.name in readers):
        service.can_reload = Systemd(run).find(service.name).can_reload
    service_by_pid = {pid: one.service.name for one in running for pid in one.pids}
    services = {port: service_by_pid.get(port.pid, "") for port in ports}
    certificates = {name: _list_certificates(found.files, name) for name in set(services.values())}
    found.listeners = listeners.contact(services, certificates, found.gaps)
    return found


def _list_our_files(running: Iterable[Running]) -> set[str]:
    """Return the files from which the agents and Fluent Bit read CAs."""
    paths = list(files.walk([AGENT_DIRECTORY], {}))
    for config in [path for path in paths if path.endswith(".json")]:
        with suppress(OSError):
            paths += _CA_OPTION.findall(os.fsdecode(files.read_bytes(config, files.MAX_BYTES)))
    paths += [path for one in running if one.service.is_ours for path in one.files]
    return set(map(os.path.realpath, paths))


def _map_hash_links(paths: Iterable[str]) -> dict[str, set[str]]:
    """Return the directories that have a hash link to each file."""
    directories: dict[str, set[str]] = {}
    for link in filter(files.is_hash_link, paths):
        directories.setdefault(os.path.realpath(link), set()).add(os.path.realpath(os.path.dirname(link)))
    return directories


def _read_files(named: set[str], walked: Sequence[str], found: Found) -> list[File]:
    limits = dict.fromkeys(sorted(named), files.MAX_NAMED_BYTES)
    described: list[File] = []
    key_files: list[str] = []

    def read(path: str, max_bytes: int) -> None:
        # The distribution's own roots are in the bundle too.
        if path.startswith(f"{_PACKAGED}mozilla/"):
            return
        try:
            data = files.read_bytes(path, max_bytes)
            if files.is_encrypted(data) and path not in found.real_paths.values() and not _is_system(path, found):
                found.gaps[path] = "the keystore is encrypted"
            if pins := list_pins(data):
                found.pins[path] = pins
                if path not in named and is_key_file(data):
                    key_files.append(path)
            if file := files.describe(path, data):
                file.changed_at = os.stat(path).st_mtime
                described.append(file)
        except PermissionError:
            found.gaps.update(files.NEEDS_ROOT)
        except OSError:
            pass

    for path, max_bytes in limits.items():
        read(path, max_bytes)
    for path in walked:
        if path not in limits:
            read(path, files.MAX_BYTES)
    found.unused_pins = list_unnamed(key_files, named.union(walked))
    return described


def _is_system(path: str, found: Found) -> bool:
    directories = (*_GENERATED, _PACKAGED, *([f"{found.anchors}/"] if found.anchors else []))
    return path == found.system_bundle or path.startswith(directories)


def _select(candidates: Sequence[File], subjects: Sequence[bytes], gaps: Gaps) -> list[File]:
    """Leave out the public roots, of which a host has hundreds of copies."""
    small = [file for file in candidates if len(file.certificates) <= _LARGE_BUNDLE]
    private = {pem for file in small if not file.path.startswith(_GENERATED) for pem in file.certificates}
    selected, size = [], 0
    for file in candidates:
        file.certificates = [pem for pem in file.certificates if pem in private or _mentions(pem, subjects)]
        size += sum(map(len, [*file.certificates, *file.crls]))
        if size > _MAX_RESULT_BYTES:
            gaps["further certificates"] = f"the host has too many, so the list ends before {file.path}"
            break
        if file.certificates or file.crls:
            selected.append(file)
    return selected


def _mentions(pem: str, subjects: Sequence[bytes]) -> bool:
    der = to_der(pem)
    return any(subject in der for subject in subjects)


def _list_certificates(candidates: Iterable[File], service: str) -> list[str]:
    return [pem for file in candidates if service in file.services for pem in file.certificates[:1]]
