# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find suspicious processes: miners, programs without a file, and imitations of kernel threads.

Scanning a process takes only a few system calls, unless it is suspicious. The scan cannot detect processes hidden by a
kernel module, or scripts run by a harmless interpreter. It also misses a renamed miner that reads its pool from a file
and uses a common port such as 443. Connections are matched only by port, because the scan never queries DNS.
"""

from __future__ import annotations

import errno
import os
from typing import Any, NamedTuple, Optional

from ...errors import ConfigError
from ...host.options import Kind, read
from .. import commands
from ..findings import Finding, Scan, create_finding, one_line
from ..procfs import Owners, Proc
from ..slots import Quota
from ..sockets import Socket, format_endpoint, is_loopback, is_private
from . import kernel_threads, miners
from .process_groups import Group, adjust_severity, make_finding, parse_user

TEMPORARY_DIRECTORIES = ("/tmp", "/var/tmp", "/dev/shm", "/run/shm", "/run/user", "/run/lock")  # noqa: S108 - only scanned
"""Temporary directories in which no program is installed."""
MAX_NAMESPACES = 128
"""Maximum number of other network namespaces, such as those of containers, to scan; each takes up to 10 ms of CPU."""
MAX_NAMED_BLIND_SPOTS = 20
"""Maximum number of blind spots that name a process."""

_DELETED = " (deleted)"
_MEMFD = "/memfd:"
# Until it calls exec, a container's first runc process runs from a copy of itself in memory (CVE-2019-5736).
_RUNC_EXE, _RUNC_NAME_PREFIX = "/memfd:runc_cloned:/proc/self/exe (deleted)", "runc:["
# fmt: off
_TEXT_TOOLS = frozenset(f"/usr/bin/{name}" for name in (
    "grep", "egrep", "rg", "ag", "less", "more", "vi", "vim", "vim.basic", "vim.tiny", "nvim", "nano", "sed", "mawk",
    "gawk", "cat", "tail", "head", "pgrep",
))
"""Programs whose arguments may be search terms, not mining options. Only root can replace the files at these paths."""
# fmt: on


class Options(NamedTuple):
    """Options of the process scanner.

    Attributes:
        names, arguments: matchers that recognize miners.
        ports: mining pool ports.
        temporary_directories: temporary directory paths, each with a trailing slash.
        max_namespaces: maximum number of other network namespaces to scan.
    """

    names: miners.NameMatcher
    arguments: miners.ArgumentMatcher
    ports: frozenset[int]
    temporary_directories: tuple[str, ...]
    max_namespaces: int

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


def scan(proc: Proc, options: Options) -> Scan:
    """Scan every process and its connections. Identical processes are grouped into one finding."""
    scanner = _ProcessScanner(proc, options)
    try:
        pids = proc.pids()
    except OSError as error:
        return Scan([], [f"{proc.root} cannot be listed: {error.strerror}."])
    if "1" not in pids:
        scanner.add_blind_spot("Process 1 is hidden. Run the scan as root, and mount /proc without hidepid.")
    for pid in pids:
        scanner.scan_process(pid)
    scanner.scan_mounts()
    scanner.scan_connections()
    return Scan(scanner.findings(), scanner.blind_spots)


class _ProcessScanner:
    def __init__(self, proc: Proc, options: Options) -> None:
        self.blind_spots: list[str] = []
        self._proc = proc
        self._options = options
        self._ancestry = proc.ancestry()
        self._groups: dict[tuple[str, ...], Group] = {}
        self._quota = Quota(self.blind_spots)
        self._mount_findings: list[Finding] = []
        self._programs: dict[str, list[tuple[str, str]]] = {}
        self._harmless: set[tuple[str, bytes, bytes]] = set()
        self._networks: dict[str, str] = {}

    def add_blind_spot(self, message: str) -> None:
        if message not in self.blind_spots:
            self.blind_spots.append(message)

    def _add_named_blind_spot(self, problem: str, name: str) -> None:
        message = one_line(f"{problem}: {name}")
        has_room = len(self.blind_spots) < MAX_NAMED_BLIND_SPOTS or message in self.blind_spots
        self.add_blind_spot(message if has_room else f"{problem}: more processes")

    def findings(self) -> list[Finding]:
        return [*(make_finding(key, group) for key, group in self._groups.items()), *self._mount_findings]

    def scan_process(self, pid: str) -> None:
        """Scan one process. Skip it if it has exited or belongs to the kernel."""
        proc = self._proc
        try:
            exe = self._read_executable_path(pid)
            name = proc.read(f"{pid}/comm", 64)
            command = proc.read_command(pid)
        except FileNotFoundError:
            self._scan_live_thread(pid)
            return
        except ProcessLookupError:
            return
        except OSError as error:
            self.add_blind_spot(f"Processes cannot be read: {error.strerror}.")
            return
        if self._is_suspicious(exe, name, command):
            self._apply_rules(pid, exe, os.fsdecode(name).rstrip("\n"), command)
        self._record_network_namespace(pid)

    def _read_executable_path(self, pid: str) -> str:
        """Return the path of the program, or "" if it cannot be read; the other checks continue."""
        try:
            return self._proc.read_link(f"{pid}/exe")
        except PermissionError:
            message = "Cannot identify the executables of some processes: this needs root and CAP_SYS_PTRACE."
            self.add_blind_spot(message)
        except OSError as error:
            # The kernel cannot return a path longer than a page. Any user can create one with nested directories.
            if error.errno != errno.ENAMETOOLONG:
                raise
            name = os.fsdecode(self._proc.read(f"{pid}/comm", 64)).rstrip("\n")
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

    def _is_suspicious(self, exe: str, name: bytes, command: bytes) -> bool:
        """Return whether any rule may match. Cached, because hosts run the same programs many times."""
        cache_key = (exe, name, command)
        if cache_key in self._harmless:
            return False
        names, process_name = self._options.names, os.fsdecode(name).rstrip("\n")
        program, title = exe.rpartition("/")[2], _get_title(command)
        if (
            self._match_path_rules(exe)
            or _is_loader(program)
            or any(names.match(text) for text in (process_name, program, _get_invoked_name(title)))
            or kernel_threads.is_kernel_thread_name(process_name)
            or kernel_threads.is_kernel_thread_name(title)
            or self._options.arguments.match(command)
            or commands.is_too_long(command)
        ):
            return True
        if len(command) < 4096 and len(exe) < 512 and len(self._harmless) < 4096:
            self._harmless.add(cache_key)
        return False

    def _apply_rules(self, pid: str, exe: str, name: str, command: bytes) -> None:
        for rule, summary in self._match_path_rules(exe):
            is_runc = rule == "process.memfd_executable" and exe == _RUNC_EXE and name.startswith(_RUNC_NAME_PREFIX)
            self._flag(rule, pid, exe, name, summary, severity="low" if is_runc else None)
        if _is_loader(exe.rpartition("/")[2]):
            self._check_loader_arguments(pid, exe, name, command)
        self._check_names(pid, exe, name, _get_title(command))
        if pid not in self._ancestry:
            match = self._options.arguments.match(command)
            if match and not (exe in _TEXT_TOOLS and not self._proc.get_path_scope(pid)):
                self._flag("process.miner_arguments", pid, exe, name, "Mining arguments found.", {"matched": match})
        if commands.is_too_long(command):
            self._add_named_blind_spot("A command line is too long to be scanned completely", exe or name)

    def _match_path_rules(self, exe: str) -> list[tuple[str, str]]:
        """Return the rules that match the program's path. Cached, because hosts run the same programs many times."""
        if exe in self._programs:
            return self._programs[exe]
        matches = []
        if exe.startswith(_MEMFD) and exe.endswith(_DELETED):
            matches.append(("process.memfd_executable", "The executable exists only in memory."))
        elif exe.endswith(_DELETED):
            # Do not check whether the suffix is part of the real name: a user's file system can block forever.
            matches.append(("process.deleted_executable", "The executable was deleted."))
        if exe.startswith(self._options.temporary_directories):
            matches.append(("process.temporary_executable", "The executable is in a temporary directory."))
        if len(exe) < 256 and len(self._programs) < 4096:
            self._programs[exe] = matches
        return matches

    def _check_loader_arguments(self, pid: str, exe: str, name: str, command: bytes) -> None:
        """Apply the path and name rules to a program that was started through the dynamic loader."""
        for argument in command[:65536].split(b"\0", 9)[1:9]:
            path = os.fsdecode(argument)
            if path.startswith(self._options.temporary_directories):
                summary = "The dynamic loader runs a program from a temporary directory."
                self._flag("process.temporary_executable", pid, exe, name, summary, {"matched": path})
            elif self._options.names.match(path.rpartition("/")[2]):
                self._flag("process.miner_name", pid, exe, name, "Process name matches a miner.", {"matched": path})

    def _check_names(self, pid: str, exe: str, name: str, title: str) -> None:
        names = self._options.names
        hit = names.match(name) or names.match(exe.rpartition("/")[2]) or names.match(_get_invoked_name(title))
        if hit:
            self._flag("process.miner_name", pid, exe, name, f"Process name matches a miner: {hit}.", {"matched": hit})
        claimed = next((text for text in (name, title) if kernel_threads.is_kernel_thread_name(text)), None)
        if claimed is not None and self._imitates_kernel_thread(pid, exe, name):
            summary = f"The process is disguised as a kernel thread: {claimed}."
            self._flag("process.kernel_thread_imitation", pid, exe, name, summary, {"matched": claimed})

    def _imitates_kernel_thread(self, pid: str, exe: str, name: str) -> bool:
        """Confirm the imitation. A program that the kernel starts keeps a kernel thread's name until it calls exec."""
        proc = self._proc
        try:
            if proc.is_kernel_thread(pid) or proc.read(f"{pid}/comm", 64).rstrip(b"\n") != os.fsencode(name):
                return False
            return not exe or proc.read_link(f"{pid}/exe") == exe
        except (OSError, IndexError, ValueError):
            return False

    def _flag(
        self,
        rule: str,
        pid: str,
        exe: str,
        name: str,
        summary: str,
        extra: Optional[dict[str, Any]] = None,
        severity: Optional[str] = None,
    ) -> Optional[Group]:
        proc = self._proc
        try:
            uid = str(proc.read_uid(pid))
            if uid == "0" and exe and proc.read_link(f"{pid}/exe") != exe:
                uid = "unknown"  # The process may have executed a setuid program since its path was read.
        except (OSError, KeyError, IndexError, ValueError):
            uid = "unknown"
        location, program = proc.get_path_scope(pid), exe or f"process named {name}"
        key = (rule, location, program, uid)
        group = self._groups.get(key)
        if group is None:
            if not self._quota.admit(parse_user(uid)):
                return None
            subject = f"{location}: {program}" if location else program
            evidence = {"exe": exe, **proc.describe(pid), **(extra or {})}
            group = self._groups[key] = Group(severity or adjust_severity(rule, location), summary, subject, evidence)
            self._quota.charge(make_finding(key, group))
        group.pids[int(pid.partition("/")[0])] = None
        container = proc.find_container(pid) if location == "container" else ""
        if container:
            group.containers[container] = None
        return group

    def _record_network_namespace(self, pid: str) -> None:
        if "self" not in self._networks:
            try:
                self._networks["self"] = self._proc.read_link("self/ns/net")
            except OSError:
                self._networks["self"] = ""
        if self._networks["self"]:
            try:
                self._networks.setdefault(self._proc.read_link(f"{pid}/ns/net"), pid)
            except OSError:
                return

    def scan_mounts(self) -> None:
        """Find mounts that cover a process's directory in /proc and thereby hide the process."""
        try:
            mounts = self._proc.list_pid_mounts()
        except OSError as error:
            self.add_blind_spot(f"{self._proc.root}/self/mountinfo cannot be read: {error.strerror}.")
            return
        points: dict[str, list[str]] = {}
        for point, source in mounts:
            points.setdefault(source, []).append(point)
        summary = "A mount over the process's directory in /proc hides the process."
        self._mount_findings += [
            create_finding(
                "process.hidden", f"{source} on {dirs[0]}", summary, {"mounted": source, "mount_points": dirs}, [source]
            )
            for source, dirs in points.items()
        ]

    def scan_connections(self) -> None:
        """Find connections to mining pool ports, from the host and from containers."""
        own_namespace = self._networks.pop("self", "")
        self._networks.pop(own_namespace, None)
        other_pids = [pid for pid in self._networks.values() if self._proc.may_have_connections(f"{pid}/net")]
        sockets, problems = self._proc.list_connections(self._options.ports)
        for problem in problems:
            self.add_blind_spot(problem)
        for pid in other_pids[: self._options.max_namespaces]:
            # Ignore read errors: they mean that the process and its network namespace no longer exist.
            sockets += self._proc.list_connections(self._options.ports, f"{pid}/net")[0]
        if len(other_pids) > self._options.max_namespaces:
            self.add_blind_spot("Too many containers have connections. Raise processes.network_namespaces.")
        sockets = [sock for sock in dict.fromkeys(sockets) if not is_loopback(sock.peer)]
        if not sockets:
            return
        try:
            owners = self._proc.find_socket_owners(sock.inode for sock in sockets)
        except OSError:
            owners = Owners({}, True, False)
        if (owners.permission_denied or owners.truncated) and len(owners.pid_by_inode) < len(sockets):
            self.add_blind_spot("The processes behind some connections to mining pool ports could not be identified.")
        for socket in sockets:
            self._add_connection(socket, owners.pid_by_inode.get(socket.inode))

    def _add_connection(self, socket: Socket, pid: Optional[str]) -> None:
        peer = format_endpoint(socket.peer, socket.peer_port)
        private = is_private(socket.peer)
        severity = "medium" if private else None
        summary = f"The process is connected to a mining pool port: {socket.peer_port}."
        exe, name = "", "unknown"
        if pid is not None:
            try:
                name = os.fsdecode(self._proc.read(f"{pid}/comm", 64)).rstrip("\n")
                exe = self._proc.read_link(f"{pid}/exe")
            except OSError:
                pid = pid if name != "unknown" else None
        if pid is None:
            user = self._proc.get_user_name(socket.uid)
            key = ("process.pool_connection", "", peer, str(socket.uid))
            if key not in self._groups and self._quota.admit(socket.uid):
                self._groups[key] = Group(severity, summary, peer, {"peers": [peer], "user": user})
                self._quota.charge(make_finding(key, self._groups[key]))
            return
        group = self._flag("process.pool_connection", pid, exe, name, summary, severity=severity)
        if group is None:
            return
        if not private:
            group.severity = None
        group.peers[peer] = None


def _get_title(command: bytes) -> str:
    return os.fsdecode(command[: command.find(b"\0")] if b"\0" in command else command[:4096])


def _get_invoked_name(title: str) -> str:
    # Use only the first word, because a title may end with user input, such as the account name in "postgres: xmrig".
    return title.split(None, 1)[0].rpartition("/")[2] if title.strip() else ""


def _is_loader(program: str) -> bool:
    return program.startswith("ld-") and ".so" in program
