# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find suspicious processes: miners, shells on the network, programs in unusual places, and hidden processes.

Scanning a process takes only a few system calls, unless it is suspicious. Connections are matched only by port, because
the scan never queries DNS.
"""

from __future__ import annotations

import errno
import hashlib
import os
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple, Optional

from ...base.errors import ConfigError
from ...base.host.budgets import UNKNOWN_UID
from ...base.settings import Kind, read
from ...proc import commands
from ...proc.network import Owners
from ...proc.procfs import Proc
from ...proc.sockets import Socket, format_endpoint, is_loopback, is_private
from .. import allowlist
from ..findings import Finding, Scan, create_finding, one_line
from ..limits.slots import Quota
from ..rules import RULES, SEVERITIES
from . import hiding, miners, shells
from .idle import IdleProcesses, read_cpu_time
from .locations import TEMPORARY_DIRECTORIES, LocationChecker
from .origins import Origin, OriginFinder
from .signs import Process, Sign, get_kind, is_loader

_SEVERITIES_IN_CONTAINERS = {
    "process.deleted_executable": "low",
    "process.temporary_executable": "medium",
    "process.unusual_executable": "low",
}


MAX_NAMESPACES = 128
"""Maximum number of other network namespaces, such as those of containers, to scan; each takes up to 10 ms of CPU."""
MAX_NAMED_BLIND_SPOTS = 20
"""Maximum number of blind spots that name a process."""
MIN_MINER_SECONDS = 10
"""A process that has used this much CPU time, and half a core on average, is busy enough to be a miner."""
MAX_QUIET_SECONDS = 3600
"""In a container, this much CPU time is busy at any age, because a miner may be throttled or may wait at first."""

# fmt: off
_TEXT_TOOLS = frozenset(f"/usr/bin/{name}" for name in (
    "grep", "egrep", "rg", "ag", "less", "more", "vi", "vim", "vim.basic", "vim.tiny", "nvim", "nano", "sed",
    "cat", "tail", "head", "pgrep",
))
"""Programs whose arguments may be search terms, not mining options. Only root can replace the files at these paths."""
# fmt: on


class Group:
    """Processes with the same rule, location, program, user and match."""

    def __init__(self, severity: Optional[str], summary: str, subject: str, evidence: dict[str, Any]) -> None:
        self.severity = severity
        self.summary = summary
        self.subject = subject
        self.evidence = evidence
        self.pids: dict[int, None] = {}
        self.containers: dict[str, None] = {}
        self.unless_packaged: tuple[str, ...] = ()

    def raise_severity(self, rule: str, severity: Optional[str]) -> None:
        """Use the severity of the worst process, so that a harmless process cannot hide another one."""
        default = RULES[rule].severity
        self.severity = max(self.severity or default, severity or default, key=SEVERITIES.index)


def make_finding(key: tuple[str, ...], group: Group) -> Finding:
    """Return the finding of a group. The key consists of rule, location, program, user ID and any further parts."""
    evidence = {"pids": list(group.pids), **group.evidence}
    if len(group.containers) > 1:
        evidence["containers"] = list(group.containers)
    finding = create_finding(key[0], group.subject, group.summary, evidence, key[1:], group.severity)
    return finding._replace(user=parse_user(key[3]), unless_packaged=group.unless_packaged)


def parse_user(uid: str) -> int:
    """Return the user who pays for a group."""
    return int(uid) if uid.isdigit() else UNKNOWN_UID


def adjust_severity(rule: str, location: str, matched: str) -> Optional[str]:
    """Return a lower severity in containers, whose images have their own paths and libraries, and get replaced."""
    if location == "container" and rule == "process.library_hijack" and matched.startswith(("/usr/", "/lib", "lib")):
        return "low"
    return _SEVERITIES_IN_CONTAINERS.get(rule) if location == "container" else None


class Options(NamedTuple):
    """Options of the process scanner.

    Attributes:
        names, arguments: matchers that recognize miners.
        ports: mining pool ports.
        temporary_directories: temporary directory paths, each with a trailing slash.
        max_namespaces: maximum number of other network namespaces to scan.
        allow: entries of the general allowlist. The scanner applies those with a script or a unit.
    """

    names: miners.NameMatcher
    arguments: miners.ArgumentMatcher
    ports: frozenset[int]
    temporary_directories: tuple[str, ...]
    max_namespaces: int
    allow: Sequence[Mapping[str, Any]] = ()

    @classmethod
    def from_config(cls, config: Any) -> Options:
        """Validate the "processes" section. Its lists extend the built-in ones unless `defaults` is false.

        Raises ConfigError.
        """
        spec: dict[str, tuple[Kind, Any]] = {
            "miner_names": (list, []),
            "pool_ports": (list, []),
            "pool_names": (list, []),
            "temporary_directories": (list, []),
            "defaults": (bool, True),
            "network_namespaces": (int, MAX_NAMESPACES),
        }
        values = read(config, "processes", spec)
        for name in ("miner_names", "pool_names", "temporary_directories"):
            if not all(isinstance(item, str) and item.strip() for item in values[name]):
                raise ConfigError(f"Configuration option 'processes.{name}' must be a list of non-empty strings.")
        if not all(isinstance(item, int) and item is not True and 0 < item < 65536 for item in values["pool_ports"]):
            raise ConfigError("Configuration option 'processes.pool_ports' must list ports from 1 to 65535.")
        directories = [*values["temporary_directories"], *(TEMPORARY_DIRECTORIES if values["defaults"] else ())]
        if not all(item.startswith("/") for item in directories):
            raise ConfigError("Configuration option 'processes.temporary_directories' must list absolute paths.")
        return cls(
            miners.NameMatcher([*values["miner_names"], *(miners.NAMES if values["defaults"] else ())]),
            miners.ArgumentMatcher([*values["pool_names"], *(miners.POOLS if values["defaults"] else ())]),
            frozenset(values["pool_ports"]) | (miners.PORTS if values["defaults"] else frozenset()),
            tuple(f"{item.rstrip('/')}/" for item in directories),
            values["network_namespaces"],
        )


def scan(proc: Proc, options: Options, suspects: Sequence[int] = (), idle: Optional[IdleProcesses] = None) -> Scan:
    """Scan every process and its connections. Identical processes are grouped into one finding.

    Args:
        suspects: process IDs to probe in addition to the most recent ones, because /proc may not list them.
        idle: the processes to skip if they have not run.
    """
    scanner = _ProcessScanner(proc, options)
    try:
        pids = proc.pids()
        unlisted = hiding.find_unlisted(proc, {*hiding.list_recent_pids(proc), *suspects}, pids)
    except OSError as error:
        return Scan([], [f"{proc.root} cannot be listed: {error.strerror}."])
    if "1" not in pids:
        scanner.add_blind_spot("Process 1 is hidden. Run the scan as root, and mount /proc without hidepid.")
    for pid in pids:
        scanner.scan_unless_idle(pid, idle) if idle else scanner.scan_process(pid)
    for pid in unlisted:
        scanner.scan_process(pid, Sign("process.hidden", "The process exists, but /proc does not list it."))
    scanner.scan_connections()
    findings = scanner.finish()
    try:
        findings += hiding.find_covering_mounts(proc)
    except OSError as error:
        scanner.add_blind_spot(f"{proc.root}/self/mountinfo cannot be read: {error.strerror}.")
    return Scan(findings, scanner.blind_spots)


class _ProcessScanner:
    def __init__(self, proc: Proc, options: Options) -> None:
        self.blind_spots: list[str] = []
        self._proc = proc
        self._options = options
        self._ancestry = proc.ancestry()
        self._locations = LocationChecker(proc, options.temporary_directories)
        self._shells = shells.ShellChecker(proc)
        self._origins = OriginFinder(proc)
        self._kernel_threads = hiding.KernelThreads(proc)
        self._groups: dict[tuple[str, ...], Group] = {}
        self._quota = Quota(self.blind_spots)
        self._named_like_miners: dict[str, Group] = {}
        self._harmless_names: set[tuple[str, str, str]] = set()
        self._unmoved: set[tuple[str, str]] = set()
        self._networks: dict[str, str] = {}

    def add_blind_spot(self, message: str) -> None:
        if message not in self.blind_spots:
            self.blind_spots.append(message)

    def _add_named_blind_spot(self, problem: str, name: str) -> None:
        message = one_line(f"{problem}: {name}")
        has_room = len(self.blind_spots) < MAX_NAMED_BLIND_SPOTS or message in self.blind_spots
        self.add_blind_spot(message if has_room else f"{problem}: more processes")

    def finish(self) -> list[Finding]:
        for process, sign in self._shells.check_pipes():
            self._flag(process, sign)
        return [make_finding(key, group) for key, group in self._groups.items()]

    def scan_unless_idle(self, pid: str, idle: IdleProcesses) -> None:
        cpu_time, known = read_cpu_time(pid), idle.previous.get(pid)
        if known and known[0] == cpu_time > 0:
            if known[1:] not in self._unmoved:
                # Another process can delete the executable. One check covers all processes of the program.
                with suppress(OSError):
                    if self._proc.read_link(f"{pid}/exe") == known[1]:
                        self._unmoved.add(known[1:])
                        self._networks.setdefault(known[2], pid)
            if known[1:] in self._unmoved:
                idle.current[pid] = known
                return
        if harmless := self.scan_process(pid):
            idle.current[pid] = (cpu_time, sys.intern(harmless[0]), sys.intern(harmless[1]))

    def scan_process(self, pid: str, *known_signs: Sign) -> Optional[tuple[str, str]]:
        """Scan one process. Return its executable and its network namespace if it is harmless until it runs again."""
        proc = self._proc
        try:
            exe = self._read_executable_path(pid)
            name = proc.read_name(pid)
            command = proc.read_command(pid)
            process = Process(pid, exe, name, command, get_kind(exe, command))
        except FileNotFoundError:
            self._scan_live_thread(pid)
            return None
        except ProcessLookupError:
            return None
        except OSError as error:
            self.add_blind_spot(f"Processes cannot be read: {error.strerror}.")
            return None
        signs = list(known_signs)
        # Whether a shell is harmless also depends on the processes at the other end of its pipes.
        has_pipes = process.kind in shells.KINDS and process.kind != "interpreter"
        is_final = not has_pipes and 0 < len(process.command) <= commands.MAX_ARGUMENTS
        for check in (self._locations.check, self._check_text, self._check_environment, self._check_descriptors):
            try:
                for sign in check(process):
                    signs.append(sign)  # noqa: PERF402 - keeps the signs before an error
            except (OSError, LookupError, ValueError):
                is_final = False  # The process has exited, or blocks a read.
        for sign in signs:
            group = self._flag(process, sign)
            if group and sign.rule == "process.miner_name":
                self._named_like_miners[pid] = group
                if self._has_second_sign(process, signs):
                    group.severity = "critical"
        network = self._record_network_namespace(pid)
        return (exe, network) if is_final and not signs and 0 < len(exe) < 256 and network else None

    def _read_executable_path(self, pid: str) -> str:
        """Return the path of the program, or "" if it cannot be read; the other checks continue."""
        try:
            return self._proc.read_executable(pid)
        except PermissionError:
            message = "Cannot identify the executables of some processes: this needs root and CAP_SYS_PTRACE."
            self.add_blind_spot(message)
        except OSError as error:
            # The kernel cannot return a path longer than a page. Any user can create one with nested directories.
            if error.errno != errno.ENAMETOOLONG:
                raise
            name = self._proc.read_name(pid)
            self._add_named_blind_spot("The path of a program is too long to be read", f"process named {name}")
        return ""

    def _scan_live_thread(self, pid: str) -> None:
        if "/" in pid:
            return
        try:
            thread = self._proc.find_live_thread(pid)
        except OSError:
            return
        if thread:
            self.scan_process(thread)

    def _check_names(self, process: Process) -> list[Sign]:
        """Cached, because hosts run the same programs many times."""
        exe, name, title = key = process.exe, process.name, _get_title(process.command)
        if key in self._harmless_names:
            return []
        signs = []
        paths = (process.program, _get_invoked_name(title), *(process.arguments[:8] if is_loader(exe) else ()))
        names = (name, *(path.rpartition("/")[2] for path in paths))
        if hit := next(filter(None, map(self._options.names.match, names)), ""):
            signs.append(Sign("process.miner_name", f"Process name matches a miner: {hit}.", hit, "low"))
        if claimed := self._kernel_threads.find_imitated_name(process, title):
            summary = f"The process is disguised as a kernel thread: {claimed}."
            signs += [Sign("process.kernel_thread_imitation", summary, claimed)] * self._is_user_program(process)
        elif not (signs or is_loader(exe)) and len(title) + len(exe) < 4096 and len(self._harmless_names) < 512:
            self._harmless_names.add(key)
        return signs

    def _check_text(self, process: Process) -> list[Sign]:
        pid, exe, name, command, _kind = process
        signs, match = self._check_names(process), self._options.arguments.match(command)
        if match and pid not in self._ancestry and not self._is_text_tool(process):
            signs.append(Sign("process.miner_arguments", "Mining arguments found.", match))
        if commands.is_too_long(command):
            self._add_named_blind_spot("A command line is too long to be scanned completely", exe or name)
        return signs

    def _is_text_tool(self, process: Process) -> bool:
        return process.program in _TEXT_TOOLS and not self._proc.get_path_scope(process.pid)

    def _check_environment(self, process: Process) -> Iterator[Sign]:
        environment = self._proc.read_command(process.pid, "environ")
        if b"LD_" in environment:
            yield from self._locations.check_environment(process, environment)
        if process.kind == "shell" and b"HISTFILE=/dev/null\0" in environment:
            yield Sign("process.no_history", "The shell discards its history.")

    def _check_descriptors(self, process: Process) -> Iterable[Sign]:
        # A copy of a shell can have any name. In these directories, the comparison with the packages finds the copy.
        is_checked = process.kind in shells.KINDS or not process.exe.startswith(("/usr/bin/", "/usr/sbin/"))
        return self._shells.check(process) if is_checked else ()

    def _has_second_sign(self, process: Process, signs: list[Sign]) -> bool:
        """Return whether more than its name suggests that a process is a miner."""
        has_other_sign = any(sign.rule != "process.miner_name" and sign.severity != "low" for sign in signs)
        if has_other_sign or self._options.arguments.match(process.command, 1):
            return True
        return self._is_busy(process)

    def _is_busy(self, process: Process, enough_seconds: float = float("inf")) -> bool:
        """Return whether all threads together have used half a core on average, or `enough_seconds` of CPU time."""
        pid = process.pid.partition("/")[0]
        with suppress(OSError, LookupError, ValueError):
            needed = min(self._proc.read_age(pid) / 2, enough_seconds)
            return self._proc.read_cpu_seconds(pid) >= max(MIN_MINER_SECONDS, needed)
        return False

    def _is_user_program(self, process: Process) -> bool:
        """Confirm an imitation. A program that the kernel starts keeps a kernel thread's name until it calls exec."""
        proc, pid = self._proc, process.pid
        with suppress(OSError, IndexError, ValueError):
            with suppress(BlockingIOError):
                if proc.is_kernel_thread(pid) or proc.is_kernel_program(pid):
                    return False
            return proc.read_name(pid) == process.name and (
                not process.exe or proc.read_link(f"{pid}/exe") == process.exe
            )
        return False

    def _flag(self, process: Process, sign: Sign) -> Optional[Group]:
        proc, pid, exe = self._proc, process.pid, process.exe
        try:
            uid = str(proc.read_uid(pid))
            if uid == "0" and exe and proc.read_link(f"{pid}/exe") != exe:
                uid = "unknown"  # The process may have executed a setuid program since its path was read.
        except (OSError, KeyError, IndexError, ValueError):
            uid = "unknown"
        location, program = proc.get_path_scope(pid), exe or f"process named {process.name}"
        severity = sign.severity or adjust_severity(sign.rule, location, sign.matched)
        is_lowered = location == "container" and sign.rule in _SEVERITIES_IN_CONTAINERS
        if is_lowered and self._is_busy(process, MAX_QUIET_SECONDS):
            severity = sign.severity
        if sign.rule == "process.library_hijack":
            program = sign.matched  # All children inherit the variable, so the library is the subject.
        subject = f"{location}: {program}" if location else program
        if self._is_allowed(process, sign, subject):
            return None
        key = (sign.rule, location, program, uid, sign.matched, self._identify(process, sign))
        group = self._groups.get(key)
        if group is None:
            if not self._quota.admit(parse_user(uid)):
                return None
            evidence = {"exe": exe, **proc.describe(pid), **({"matched": sign.matched} if sign.matched else {})}
            evidence.update(self._find_origin(process, sign).describe())
            group = self._groups[key] = Group(severity, sign.summary, subject, evidence)
            group.unless_packaged = () if location else sign.unless_packaged
            self._quota.charge(make_finding(key, group))
        group.raise_severity(sign.rule, severity)
        group.pids[int(pid.partition("/")[0])] = None
        container = proc.find_container(pid) if location == "container" else ""
        if container:
            group.containers[container] = None
        return group

    def _is_allowed(self, process: Process, sign: Sign, subject: str) -> bool:
        """Check each process before it joins a group, so that an allowed process cannot hide another one."""
        entries = allowlist.select_by_origin(self._options.allow, sign.rule, subject)
        if not entries:
            return False
        origin = self._find_origin(process, sign)
        if any(allowlist.matches_origin(origin, entry["script"], entry["unit"]) for entry in entries):
            return True
        # A script starts many short processes. After one has exited, its origin is unknown.
        return bool(process.exe) and self._proc.has_exited(process.pid)

    def _find_origin(self, process: Process, sign: Sign) -> Origin:
        sockets = self._shells.list_sockets(process, sign) if sign.rule == shells.RULE else None
        return self._origins.find(process.pid, sockets)

    def _identify(self, process: Process, sign: Sign) -> str:
        """Return a text that distinguishes two programs with the same path, such as two scripts of one interpreter."""
        if sign.rule.endswith("_executable"):
            status = self._proc.stat(process.pid, f"{process.pid}/exe")
            return str(status.st_size) if status else ""
        is_script = process.kind in shells.KINDS and sign.rule != "process.library_hijack"
        if not is_script and sign.rule != "process.miner_arguments":
            return ""
        return hashlib.sha256(os.fsencode(commands.format_command(process.command))).hexdigest()

    def _record_network_namespace(self, pid: str) -> str:
        try:
            network = self._proc.read_link(f"{pid}/ns/net")
        except OSError:
            return ""
        self._networks.setdefault(network, pid)
        return network

    def scan_connections(self) -> None:
        """Find connections to mining pool ports, from the host and from containers."""
        self._networks.pop(self._record_network_namespace("self"), None)
        other_pids = [pid for pid in self._networks.values() if self._proc.network.may_have_connections(f"{pid}/net")]
        sockets, problems = self._proc.network.list_connections(self._options.ports)
        for problem in problems:
            self.add_blind_spot(problem)
        for pid in other_pids[: self._options.max_namespaces]:
            # Ignore read errors: they mean that the process and its network namespace no longer exist.
            sockets += self._proc.network.list_connections(self._options.ports, f"{pid}/net")[0]
        if len(other_pids) > self._options.max_namespaces:
            self.add_blind_spot("Too many containers have connections. Raise processes.network_namespaces.")
        sockets = [sock for sock in dict.fromkeys(sockets) if not is_loopback(sock.peer)]
        if not sockets:
            return
        try:
            owners = self._proc.network.find_socket_owners(sock.inode for sock in sockets)
        except OSError:
            owners = Owners({}, True, False)
        if (owners.permission_denied or owners.truncated) and len(owners.pid_by_inode) < len(sockets):
            self.add_blind_spot("The processes behind some connections to mining pool ports could not be identified.")
        for socket in sockets:
            self._add_connection(socket, owners.pid_by_inode.get(socket.inode))

    def _add_connection(self, socket: Socket, pid: Optional[str]) -> None:
        peer = format_endpoint(socket.peer, socket.peer_port)
        severity = "medium" if is_private(socket.peer) else None
        summary = f"The process is connected to a mining pool port: {socket.peer_port}."
        sign = Sign("process.pool_connection", summary, peer, severity)
        if pid in self._named_like_miners:
            self._named_like_miners[pid].severity = "critical"
        if process := self._read_owner(pid):
            if group := self._flag(process, sign):
                group.evidence["peers"] = [peer]
            return
        key = (sign.rule, "", peer, str(socket.uid))
        if key not in self._groups and self._quota.admit(socket.uid):
            user = self._proc.get_user_name(socket.uid)
            self._groups[key] = Group(severity, sign.summary, peer, {"peers": [peer], "user": user})
            self._quota.charge(make_finding(key, self._groups[key]))

    def _read_owner(self, pid: Optional[str]) -> Optional[Process]:
        process = None
        with suppress(OSError):
            if pid is not None:
                process = Process(pid, "", self._proc.read_name(pid), b"")
                exe = self._proc.read_link(f"{pid}/exe")
                process = Process(pid, exe, process.name, self._proc.read_command(pid), get_kind(exe))
        return process


def _get_title(command: bytes) -> str:
    return os.fsdecode(command[: command.find(b"\0")] if b"\0" in command else command[:4096])


def _get_invoked_name(title: str) -> str:
    # Use only the first word, because a title may end with user input, such as the account name in "postgres: xmrig".
    return title.split(None, 1)[0] if title.strip() else ""
