# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether a server would start again. A server that runs proves nothing about its next start."""

from __future__ import annotations

import errno
import os
import re
import socket
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import permutations
from pathlib import Path
from typing import NamedTuple, TypedDict

from ....base.disk.directories import open_directory
from ....base.disk.files import read_regular
from ....base.errors import CustodesError, RecoveryError, VaultConfigError
from ....base.hiding.redaction import Redactor, hide_in_file, list_values, mask_values
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ....base.times import format_time
from ....base.untrusted import MAX_BYTES
from ....formats.pem import split_certificates, to_der
from ....formats.x509 import parse_certificate
from ....proc.network import list_tcp_sockets
from ...snapshot.database import read_entries
from ..check_results import FAILED, NOT_CHECKED, PASSED
from ..raft_data import DATABASE, read_peers
from ..raft_position import LOG
from ..server.audit_files import list_audit_files
from ..server.listeners import Listener, list_tcp_listeners
from ..server.process import ServerProcess, find_data_directory, find_server
from ..server.saved import is_within
from .boot import Problem, find_existing, iter_boot_problems
from .left_out import iter_doubts, iter_unproven
from .on_disk import NextStart, StartError, read_start
from .second_server import NAME, find_obstacle, list_uncopied
from .trial import MIGRATION, run_trial

SEAL_KEYS = tuple(
    f"core/{name}".encode()
    for name in (
        *("hsm/barrier-unseal-keys", "hsm/iv", "keyring", "master", "root-key", "shamir-kek"),
        *("seal-config", "recovery-config", "recovery-key", "seal-gen-info"),
    )
)
"""The entries that an unseal reads. A server with only these has no mount, lease or token."""
UNREADABLE = (CustodesError, OSError, ValueError)

_UNKNOWN_OPTION = re.compile(r"(?i)unknown or unsupported field \S+")


class Outcome(NamedTuple):
    """The outcome of a check. It has no secrets.

    Attributes:
        result: PASSED, FAILED or NOT_CHECKED.
        detail: the evidence, the cause, or what the check lacks.
        has_failed: whether something has failed. With NOT_CHECKED, a part that the check lacks may prevent that.
        ignored_options: the server's words about the options that it does not know, or "".
    """

    result: str
    detail: str
    has_failed: bool = False
    ignored_options: str = ""


class Membership(NamedTuple):
    """The ID of a node, and the sorted IDs of all `members` and of the `voters` in its own data."""

    node_id: str = ""
    members: tuple[str, ...] = ()
    voters: tuple[str, ...] = ()


class NodeStart(TypedDict):
    """The fields of an `Outcome` and of a `Membership` that an assessment needs."""

    result: str
    detail: str
    node_id: str
    voters: list[str]


@dataclass(frozen=True, repr=False)
class Scope:
    """The start to check. By default, that is the one after a reboot.

    Attributes:
        reboots: False for a restart of the service.
        entries: the SEAL_KEYS of other data than the node's, such as a snapshot. They may be none.
        replacements: files that are not installed yet, by their later paths. The server's directories may be missing.
        may_migrate: whether the operator may have changed the seal on purpose.
        seconds: the time for the second server. The daily checks of two nodes are one minute apart.
    """

    reboots: bool = True
    entries: Mapping[bytes, bytes] | None = None
    replacements: Mapping[str, str] = field(default_factory=dict)
    may_migrate: bool = False
    seconds: int = 50


def check_start(run: Runner, service: str, scope: Scope | None = None) -> Outcome:
    """Check the server of a unit, which may be running or stopped. This needs root, and raises nothing."""
    scope = scope or Scope()
    start: NextStart | None = None
    problems: list[Problem] = []
    uncopied: list[str] = []
    doubts: list[str] = []
    evidence, output, obstacle = "", "", ""
    try:
        start = read_start(service, scope.replacements)
        uncopied = list_uncopied(start)
        if scope.reboots:
            # One by one, so that an error does not discard the earlier ones.
            for problem in iter_boot_problems(run, start):
                problems.append(problem)  # noqa: PERF402
        if setting := find_obstacle(start):
            raise VaultConfigError(f"a second server cannot use its setting {setting}")
        problems += [Problem(text, is_certain=not uncopied) for text in _iter_invalid_certificates(start)]
        evidence, output = _try_start(Systemd(run), start, scope)
        if evidence == MIGRATION and not scope.may_migrate:
            problems.append(Problem(MIGRATION))
        doubts += iter_doubts(start)
        if scope.reboots and not start.is_held:
            doubts += iter_unproven(Systemd(run), start, is_openbao="==> OpenBao server" in output)
        if not start.identity.data_path:
            obstacle = "The check can try only the storage raft"
    except StartError as error:
        problems.append(Problem(str(error), is_certain=not uncopied))
    except UNREADABLE as error:
        obstacle = f"Cannot check the start of {service}: {error}"
    sentences = [problem.text for problem in problems] or [evidence]
    sentences += [*doubts, obstacle, f"The check lacks {' and '.join(uncopied)}" if uncopied else ""]
    detail = " ".join(f"{_hide_secrets(sentence, start)}." for sentence in sentences if sentence)
    if any(problem.is_certain for problem in problems):
        return Outcome(FAILED, detail, has_failed=True)
    result = NOT_CHECKED if problems or obstacle or uncopied or doubts else PASSED
    return Outcome(result, detail, bool(problems), ", ".join(dict.fromkeys(_UNKNOWN_OPTION.findall(output))))


def describe_node(run: Runner, service: str) -> NodeStart:
    """Check the start after a reboot."""
    outcome, place = check_start(run, service), read_membership(run, service)
    return NodeStart(result=outcome.result, detail=outcome.detail, node_id=place.node_id, voters=list(place.voters))


def read_membership(run: Runner, service: str) -> Membership:
    """Return the place of a node, as far as it can be read. If its files are broken, its server still has the data."""
    node_id, data_path = "", ""
    with suppress(*UNREADABLE):
        node_id, data_path, *_rest = read_start(service).identity
    with suppress(*UNREADABLE):
        data_path = find_data_directory(find_server(Systemd(run).find(service).main_pid, port=0)) or data_path
    with suppress(*UNREADABLE):
        return _read_membership(node_id, data_path)
    return Membership(node_id)


def _read_membership(node_id: str, data_path: str) -> Membership:
    database = Path(os.path.realpath(data_path), DATABASE)
    peers = read_peers(database)[1] if data_path and database.exists() else []
    voters = [peer["id"] for peer in peers if not peer["non_voter"]]
    return Membership(node_id, tuple(sorted(peer["id"] for peer in peers)), tuple(sorted(voters)))


def _try_start(systemd: Systemd, start: NextStart, scope: Scope) -> tuple[str, str]:
    """Return the evidence and the output of the second server. Raises StartError and UNREADABLE."""
    running = None
    with suppress(RecoveryError):
        running = find_server(systemd.find(start.service).main_pid, port=0)
    listeners = list_tcp_listeners(start.config)
    _check_overlap(listeners)
    tests = [("r", path) for path in start.list_own_inputs()]
    if not scope.replacements:
        for listener in listeners:
            _check_address(listener, running)
        tests += [("w", path) for path in _iter_outputs(start, running)]
    entries = scope.entries
    if entries is None:
        entries = _read_own_entries(start, running)
    return run_trial(systemd, start, entries, [word for test in tests for word in test], scope.seconds)


def _read_own_entries(start: NextStart, running: ServerProcess | None) -> dict[bytes, bytes]:
    """Raise StartError if the server would not find its data, or its place in the cluster."""
    path = os.path.realpath(start.identity.data_path)
    in_use = find_data_directory(running) if running else None
    if in_use and in_use != path:
        raise StartError(f"The server has its data in {in_use}, but the files on the disk name another place.")
    if not start.identity.data_path or not os.path.exists(f"{path}/{DATABASE}"):
        return {}
    node_id, members, _voters = _read_membership(start.identity.node_id, path)
    if running and members and node_id not in members:
        raise StartError(f"The node ID {node_id} is not among those of the cluster, {', '.join(members)}.")
    with open_directory(path) as directory, directory.read(DATABASE) as file:
        return read_entries(file.fileno(), SEAL_KEYS)


def _iter_outputs(start: NextStart, running: ServerProcess | None) -> Iterator[str]:
    """Yield the paths that the server writes, and that the second server does not use."""
    files = [start.config.get_text("log_file")]
    files += [device.get("file_path", "") for device in start.config.audit_devices.values()]
    files += list_audit_files(running) if running else []
    paths = [find_existing(file) for file in files if os.path.isabs(file) and not file.startswith("/dev/")]
    if data := start.identity.data_path:
        paths += [data, *filter(os.path.exists, (f"{data}/{DATABASE}", f"{data}/{LOG}"))]
    parents = {os.path.dirname(path) for path in start.managed_directories}
    paths = [path for path in paths if path not in parents]
    for file in start.list_runtime_files():
        stays = os.path.isfile(file) and not is_within(os.path.realpath(file), "/run")
        paths.append(file if stays else os.path.realpath(os.path.dirname(file)))
    return (path for path in paths if not is_within(path, *start.managed_directories))


def _iter_invalid_certificates(start: NextStart) -> Iterator[str]:
    """A server starts with an expired certificate, but no client connects."""
    for listener in (one for one in list_tcp_listeners(start.config) if one.has_tls):
        path = start.locate(listener.get("tls_cert_file"))
        # The second server reports a file that is missing or damaged.
        with suppress(OSError, ValueError, IndexError):
            text = read_regular(os.path.realpath(path), MAX_BYTES).decode(errors="replace")
            leaf = parse_certificate(to_der(split_certificates(text)[0]))
            if not leaf.not_before <= time.time() <= leaf.not_after:
                period = f"from {format_time(leaf.not_before)} to {format_time(leaf.not_after)}"
                yield f"The certificate in {path} is valid only {period}."


def _check_overlap(listeners: Sequence[Listener]) -> None:
    """Raise StartError if two listeners need the same port. Those of the second server get other ports."""
    for one, other in permutations(listeners, 2):
        covers_other = one.host in (other.host, "", "[::]") or (one.host == "0.0.0.0" and ":" not in other.host)  # noqa: S104
        if one.port == other.port != 0 and covers_other:
            raise StartError(f"The listeners on {one.host}:{one.port} and {other.host}:{other.port} overlap.")


def _check_address(listener: Listener, running: ServerProcess | None) -> None:
    """Raise StartError if the host lacks the listener's address, or if another program has its port."""
    own_ports = {one.port for one in list_tcp_sockets([running.pid] if running else [])}
    host = listener.host.strip("[]")
    # Only the server can evaluate a template.
    if "{{" in host:
        return
    try:
        family, *_rest, address = socket.getaddrinfo(host or None, listener.port, flags=socket.AI_PASSIVE)[0]
        with socket.socket(family) as probe:
            # This socket never listens, so it keeps no server from the port.
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(address)
    except UnicodeError as error:
        raise StartError(f"The server cannot listen on {listener.host}, which is not a valid name.") from error
    except OSError as error:
        if error.errno != errno.EADDRINUSE or listener.port not in own_ports:
            raise StartError(
                f"The server cannot listen on {listener.host}:{listener.port}: {error.strerror}"
            ) from error


def _hide_secrets(text: str, start: NextStart | None) -> str:
    if start:
        text = text.replace(f"/{NAME}.service", f"/{start.service}.service")
        with suppress(*UNREADABLE):
            environment = start.process.environment
            hidden = [value for name, value in environment.items() if not re.search("REGION|ENDPOINT|_ADDR$", name)]
            text = mask_values(text, list_values(hidden))
            seals = start.config.list_seals(environment)
            text = Redactor({str(number): dict(seal.options) for number, seal in enumerate(seals)}).text(text)
    return " ".join(hide_in_file(text, is_message=True).split())[:600].rstrip(".")
