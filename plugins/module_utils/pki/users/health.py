# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe what works on this host: its units, its ports, and the certificates of its listeners and its files.

An observation does not know the aim of a step. Each check that has passed before the step must pass after it.
"""

from __future__ import annotations

import os
import re
import stat
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path

from ...base.errors import TlsError
from ...base.host.commands import Completed, Runner
from ...base.host.systemd import Systemd
from ...base.host.units import Unit
from ...formats.pem import to_pem
from ...proc.procfs import Proc
from . import files, starttls
from .handshake import read_handshake, try_tls_12
from .listeners import TIMEOUT

SILENT = "no answer"
"""The problem of a server that may still be starting."""

_PARALLEL = 16
_EVERYONE = "other users"
_VERIFY_ERROR = re.compile(r"depth lookup: *(.+)")
_ALT_NAME = re.compile(r"(?:DNS|IP Address|URI):([^\s,]+)")


@dataclass(frozen=True)
class Server:
    """A TLS listener of the CA. `is_renewed`: the step should give it a certificate of the new root."""

    address: str
    port: int
    server_name: str = ""
    is_renewed: bool = False

    @property
    def label(self) -> str:
        """Its name in a message."""
        return f"the listener {self.port}" + (f" ({self.server_name})" if self.server_name else "")


@dataclass(frozen=True)
class Scope:
    """The parts of a host that a step can affect.

    Attributes:
        name: tells the hosts of an inventory apart that share a machine.
        roots: those that the clients trust after the step.
        saved: the files that an undo puts back.
        identities: the files with a certificate of the CA.
        renewed: those that the step should renew.
        directories: those from which an undo deletes the new files.
        files_by_unit: the watched units, each with the saved files that it reads.
        restarted: the units that may be restarted.
    """

    name: str
    roots: str
    saved: Sequence[str] = ()
    identities: Sequence[str] = ()
    renewed: Sequence[str] = ()
    directories: Sequence[str] = ()
    servers: Sequence[Server] = ()
    ports: Sequence[int] = ()
    files_by_unit: Mapping[str, Sequence[str]] = field(default_factory=dict)
    restarted: Sequence[str] = ()


@dataclass
class Health:
    """One observation.

    Attributes:
        problems: for each check, the reason why it fails, or "" if it passes.
        names, serials: the alternative names and the serial number of each certificate, by its holder.
        readers: the user, the group and the other accounts that may read each saved file. Root is not listed.
    """

    problems: dict[str, str] = field(default_factory=dict)
    names: dict[str, list[str]] = field(default_factory=dict)
    serials: dict[str, str] = field(default_factory=dict)
    readers: dict[str, list[str]] = field(default_factory=dict)

    def list_lost(self, after: Health) -> dict[str, str]:
        """Return the problem of each check that passes in this observation, but fails in the later one."""
        passed = [check for check, problem in self.problems.items() if not problem]
        lost = {check: after.problems[check] for check in passed if after.problems.get(check)}
        for holder, names in after.names.items():
            missing = [name for name in self.names.get(holder, ()) if not any(fnmatchcase(name, one) for one in names)]
            if missing:
                lost[f"{holder} has its names"] = f"{', '.join(missing)} missing"
        for path, readers in after.readers.items():
            excluded = [reader for reader in self.readers.get(path, ()) if reader not in readers]
            if excluded and _EVERYONE not in readers:
                lost[f"{path} keeps its readers"] = f"its new owner or mode excludes {', '.join(excluded)}"
        return lost


def read_units(names: Sequence[str], run: Runner) -> dict[str, Unit]:
    """Return the units by their full names. A host without systemd has none, and the job of a timer may end."""
    with suppress(TlsError):
        units = Systemd(run, TlsError).read_all(names)
        return {name: unit for name, unit in units.items() if ".timer" not in unit.get("TriggeredBy")}
    return {}


def find_problem(unit: Unit) -> str:
    """Return why a unit does not run, or ""."""
    if unit.sub_state == "running":
        return ""
    return unit.sub_state if unit.has_ended or unit.sub_state.startswith("auto-restart") else SILENT


class Observer:
    """Observes a scope. OpenSSL judges each chain once, so that repeated observations are quick."""

    def __init__(self, scope: Scope, run: Runner) -> None:
        self._scope, self._run = scope, run
        self._outputs: dict[tuple[str, ...], Completed] = {}

    def observe(self) -> Health:
        """Return what works now."""
        scope, health = self._scope, Health()
        for name, unit in read_units(list(scope.files_by_unit), self._run).items():
            health.problems[f"{name} runs"] = find_problem(unit)
        listening = {sock.port for sock in Proc().network.list_listeners()[0] if sock.protocol == "tcp"}
        for port in scope.ports:
            health.problems[f"the port {port} is open"] = "" if port in listening else SILENT
        with ThreadPoolExecutor(_PARALLEL) as pool:
            answers = list(pool.map(_fetch_chain, scope.servers))
        for server, (chain, problem) in zip(scope.servers, answers):
            health.problems[f"{server.label} answers a handshake"] = "" if chain else problem
            if chain:
                health.problems[f"{server.label} answers with TLS 1.2"] = problem
                health.problems[f"clients accept the chain of {server.label}"] = self._verify(chain, "sslserver")
                self._describe(server.label, chain[0], health)
        for path in filter(os.path.exists, scope.identities):
            self._observe_file(path, health)
        for path in scope.saved:
            with suppress(OSError):
                health.readers[path] = _list_readers(os.stat(path))
        return health

    def _observe_file(self, path: str, health: Health) -> None:
        chain = _read_certificates(path)
        health.problems[f"{path} has a certificate"] = "" if chain else "none found"
        if not chain:
            return
        # A program may take the intermediates from another file.
        beside = [one for one in self._scope.saved if os.path.dirname(one) == os.path.dirname(path)]
        pool = [*chain, *(pem for one in beside for pem in _read_certificates(one))]
        health.problems[f"{path} has a valid chain"] = self._verify(chain, "any")
        health.problems[f"{path} fits the intermediates in its directory"] = self._verify(pool, "any")
        health.problems[f"servers accept {path} from a client"] = self._verify(pool, "sslclient")
        self._describe(path, chain[0], health)

    def _verify(self, chain: Sequence[str], purpose: str) -> str:
        arguments = ("verify", "-purpose", purpose, "-trusted", "{roots}", "-untrusted", "{chain}", "{chain}")
        result = self._run_openssl("".join(chain), arguments)
        return next(iter(_VERIFY_ERROR.findall(result.output)), "unreadable") if result.status else ""

    def _describe(self, holder: str, pem: str, health: Health) -> None:
        arguments = ("x509", "-in", "{chain}", "-noout", "-serial", "-ext", "subjectAltName")
        code, output, _errors = self._run_openssl(pem, arguments)
        if code == 0:
            health.names[holder] = _ALT_NAME.findall(output.replace("\r", ""))
            health.serials[holder] = "".join(re.findall(r"serial=(\S+)", output))

    def _run_openssl(self, chain: str, arguments: tuple[str, ...]) -> Completed:
        key = (chain, *arguments)
        if key not in self._outputs:
            # Not through base/: the directory is private to this call.
            with tempfile.TemporaryDirectory() as directory:
                paths = {"roots": Path(directory, "roots"), "chain": Path(directory, "chain")}
                for path, text in zip(paths.values(), (self._scope.roots, chain)):
                    # Not through base/: the file is in that directory.
                    path.write_text(text)
                self._outputs[key] = self._run(["openssl", *(argument.format(**paths) for argument in arguments)])
        return self._outputs[key]


def is_renewal_pending(scope: Scope, before: Health, after: Health) -> bool:
    """Return whether an agent may still be at work. Files can be unused copies, so one new file is enough."""

    def is_renewed(holder: str) -> bool:
        return holder not in before.serials or after.serials.get(holder) != before.serials[holder]

    if not all(is_renewed(server.label) for server in scope.servers if server.is_renewed):
        return True
    is_missing = any(path in before.serials and path not in after.serials for path in scope.renewed)
    return is_missing or (bool(scope.renewed) and not any(map(is_renewed, scope.renewed)))


def _list_readers(status: os.stat_result) -> list[str]:
    readers = {
        f"the user {status.st_uid}": status.st_uid and status.st_mode & stat.S_IRUSR,
        f"the group {status.st_gid}": status.st_gid and status.st_mode & stat.S_IRGRP,
        _EVERYONE: status.st_mode & stat.S_IROTH,
    }
    return [reader for reader, may_read in readers.items() if may_read]


def _fetch_chain(server: Server) -> tuple[list[str], str]:
    """Return the chain and the problem. If there are both, only TLS 1.2 fails."""
    connect = partial(starttls.connect, server.address, server.port, TIMEOUT)
    chain: list[str] = []
    try:
        chain = [to_pem(der) for der in read_handshake(connect, server.server_name, TIMEOUT).chain]
        try_tls_12(connect, server.server_name, TIMEOUT)
    except OSError as error:
        return chain, str(error) if "ALERT" in str(error) else SILENT
    return chain, ""


def _read_certificates(path: str) -> list[str]:
    with suppress(OSError):
        if file := files.describe(path, files.read_bytes(os.path.realpath(path), files.MAX_NAMED_BYTES)):
            return file.certificates
    return []
