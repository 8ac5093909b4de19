# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read /proc: processes, their programs, open sockets and the processes that own them.

Format references: proc(5), and the kernel's Documentation/filesystems/proc.rst and
Documentation/networking/proc_net_tcp.rst. If a process exits during the scan, any method may raise
FileNotFoundError or ProcessLookupError, which is normal. PermissionError means that the process could not be read.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple, Union

from . import commands
from .budgets import Budget
from .sockets import Socket, parse_tcp, parse_udp

_FIRST_READ_BYTES = 64 * 1024
MAX_USER_SOCKETS = 20_000
"""Maximum number of listeners and pool connections to keep for each user other than root; each takes 300 bytes."""
MAX_OPEN_FILES = 500_000
"""Maximum number of open files to check when searching for the processes that own sockets."""
_KERNEL_THREAD = 0x00200000
"""PF_KTHREAD of include/linux/sched.h."""
_EPHEMERAL = (32768, 60999)

_ID = r"[0-9a-f]{64}|[0-9a-f]{32}-[0-9]+"
_CONTAINER = (
    rf"/(?!\w*-?conmon-)(?:(?P<prefix>[\w.-]*?)-)?(?P<id>{_ID})(?:\.scope)?(?:/|$)"
    r"|/lxc(?:\.payload)?[./](?P<lxc>[^/]+)"
    r"|/machine\.slice/(?:systemd-nspawn@(?P<nspawn>[^/]+)\.service|machine-(?!qemu)(?P<machine>[^/]+)\.scope)(?:/|$)"
)


class Owners(NamedTuple):
    """Processes that own sockets.

    Attributes:
        pid_by_inode: for each socket inode, the lowest ID among the processes that have the socket open.
        permission_denied: the open files of some processes cannot be listed.
        truncated: more than MAX_OPEN_FILES files were open; the rest was not checked.
    """

    pid_by_inode: dict[int, str]
    permission_denied: bool
    truncated: bool


class Proc:
    """A view of /proc for a single scan. It reads each table once and caches it.

    Process IDs are strings. All methods also accept a thread ("ID/task/THREAD"). If the main thread
    of a process has exited, only its other threads show the executable.
    """

    def __init__(self, root: str = "/proc", users: str = "/etc/passwd") -> None:
        """Set up lazy reads. User names come from the passwd file `users`, because NSS could query the network."""
        self.root = root
        self._passwd_file = users
        self._user_names: dict[int, str] | None = None
        self._boot_time: float | None = None
        self._scanner_container: str | None = None
        self._listeners: dict[str, list[Socket]] = {}
        self._socket_budget = Budget(MAX_USER_SOCKETS, 0)
        self._socket_problems: list[str] = []

    def pids(self) -> list[str]:
        """Return all process IDs in ascending order. Raises OSError."""
        return sorted(filter(str.isdigit, os.listdir(self.root)), key=int)

    def read(self, name: str, size: int = 4096) -> bytes:
        """Return the first bytes of a file in /proc."""
        fd = os.open(f"{self.root}/{name}", os.O_RDONLY | os.O_CLOEXEC)
        try:
            return os.read(fd, size)
        finally:
            os.close(fd)

    def read_link(self, name: str) -> str:
        """Return the target of a symbolic link in /proc, such as "1/exe" or "1/ns/net"."""
        return os.readlink(f"{self.root}/{name}")

    def read_command(self, pid: str) -> bytes:
        """Return a process's arguments, each terminated by NUL, up to commands.MAX_READ_BYTES bytes."""
        fd = os.open(f"{self.root}/{pid}/cmdline", os.O_RDONLY | os.O_CLOEXEC)
        try:
            text = os.read(fd, _FIRST_READ_BYTES)
            if len(text) < _FIRST_READ_BYTES:
                return text
            parts, size = [text], len(text)
            while size < commands.MAX_READ_BYTES and (chunk := os.read(fd, commands.MAX_READ_BYTES - size)):
                parts.append(chunk)
                size += len(chunk)
            return b"".join(parts)
        finally:
            os.close(fd)

    def read_stat(self, pid: str) -> list[bytes]:
        """Return the fields of /proc/PID/stat after the name: [0] state (field 3), [1] parent, [19] start time."""
        return self.read(f"{pid}/stat", 2048).rpartition(b")")[2].split()

    def is_kernel_thread(self, pid: str) -> bool:
        """Return whether the kernel marks the process as a kernel thread. No program can set this flag."""
        return bool(int(self.read_stat(pid)[6]) & _KERNEL_THREAD)

    def find_live_thread(self, pid: str) -> str | None:
        """Return a running thread of a process whose main thread has exited, or None."""
        task = f"{self.root}/{pid}/task"
        # The link count is the number of threads plus 2, so less than 4 means that there is no other thread.
        # This cheap check skips the hundreds of kernel threads.
        if os.stat(task).st_nlink < 4:
            return None
        for thread in sorted(os.listdir(task), key=int)[1:9]:
            try:
                self.read_link(f"{pid}/task/{thread}/exe")
            except OSError:
                continue
            return f"{pid}/task/{thread}"
        return None

    def ancestry(self) -> frozenset[str]:
        """Return the IDs of this process and its ancestors."""
        chain: list[str] = []
        try:
            pid = self.read_link("self")
            while pid != "0" and pid not in chain:
                chain.append(pid)
                pid = os.fsdecode(self.read_stat(pid)[1])
        except (OSError, IndexError):
            pass
        return frozenset(chain)

    def read_uid(self, pid: str) -> int:
        """Return the effective user ID."""
        return int(self._read_status(pid)[b"Uid"].split()[1])

    def find_container(self, pid: str) -> str:
        """Return a process's container, such as "docker 0123456789ab", or "" for the host and the scan's container."""
        if self._scanner_container is None:
            try:
                self._scanner_container = parse_container(os.fsdecode(self.read("self/cgroup")))
            except OSError:
                self._scanner_container = ""
        try:
            name = parse_container(os.fsdecode(self.read(f"{pid}/cgroup")))
        except OSError:
            return ""
        return "" if name == self._scanner_container else name

    def get_path_scope(self, pid: str) -> str:
        """Return which file system a program's path refers to: "" for the host's, "container" or "user namespace".

        In their own user namespace, users can mount any file system at any path.
        """
        if self.find_container(pid):
            return "container"
        try:
            in_other_namespace = self.read_link(f"{pid}/ns/user") != self.read_link("self/ns/user")
        except OSError:
            return ""
        return "user namespace" if in_other_namespace else ""

    def get_user_name(self, uid: int) -> str:
        """Return a user's name from the passwd file, or the user ID."""
        if self._user_names is None:
            self._user_names = _read_users(self._passwd_file)
        return self._user_names.get(uid, str(uid))

    def describe(self, pid: str) -> dict[str, Any]:
        """Return the readable facts about a process as evidence for a finding."""
        facts: dict[str, Any] = {}
        for read_facts in (self._describe_start, self._describe_program, self._describe_user_and_container):
            try:
                facts.update(read_facts(pid))
            except (OSError, KeyError, IndexError):
                continue
        return facts

    def _describe_start(self, pid: str) -> dict[str, Any]:
        fields = self.read_stat(pid)
        if self._boot_time is None:
            match = re.search(rb"^btime (\d+)", self.read("stat", 4 * 1024 * 1024), re.MULTILINE)
            self._boot_time = float(match.group(1)) if match else 0.0
        started = self._boot_time + int(fields[19]) / os.sysconf("SC_CLK_TCK")
        return {"ppid": int(fields[1]), "started": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(started))}

    def _describe_program(self, pid: str) -> dict[str, Any]:
        name = os.fsdecode(self.read(f"{pid}/comm", 64)).rstrip("\n")
        return {"name": name, "command": commands.format_command(self.read_command(pid))}

    def _describe_user_and_container(self, pid: str) -> dict[str, Any]:
        status, container = self._read_status(pid), self.find_container(pid)
        uid = int(status[b"Uid"].split()[1])
        if not container:
            return {"user": self.get_user_name(uid)}
        inner_pids = status.get(b"NSpid", b"").split()[-1:]
        return {
            "user": str(uid),
            "container": container,
            **({"pid_in_container": int(inner_pids[0])} if inner_pids else {}),
        }

    def _read_status(self, pid: str) -> dict[bytes, bytes]:
        lines = self.read(f"{pid}/status", 8192).splitlines()
        return {name: value for name, colon, value in (line.partition(b":") for line in lines) if colon}

    def list_pid_mounts(self) -> list[tuple[str, str]]:
        """Return the mount point and the source path of each mount that covers a /proc/PID directory."""
        pattern = re.compile(rb"^\S+ \S+ \S+ (\S+) (/proc/\d+)(?:/\S*)? ", re.MULTILINE)
        mountinfo = b"".join(_read_chunks(f"{self.root}/self/mountinfo"))
        return [(os.fsdecode(point), os.fsdecode(source)) for source, point in pattern.findall(mountinfo)]

    def ephemeral_ports(self) -> tuple[int, int]:
        """Return the first and last port of the range from which the kernel assigns ports to clients."""
        try:
            first, last = self.read("sys/net/ipv4/ip_local_port_range").split()
            return int(first), int(last)
        except (OSError, ValueError):
            return _EPHEMERAL

    def list_listeners(self) -> tuple[list[Socket], list[str]]:
        """Return the listening TCP and UDP sockets of this network namespace, and any read errors."""
        sockets, problems = [], []
        for protocol in ("tcp", "tcp6", "udp", "udp6"):
            try:
                if protocol not in self._listeners:
                    self._listeners[protocol] = self._read_table(protocol, frozenset(), "net")[0]
                sockets += self._listeners[protocol]
            except (OSError, ValueError) as error:
                problems.append(self._format_read_error(f"net/{protocol}", error))
        return sockets, problems + self._socket_problems

    def list_connections(self, ports: frozenset[int], directory: str = "net") -> tuple[list[Socket], list[str]]:
        """Return established or pending TCP connections to the remote `ports`, and any read errors.

        `directory` is "net" for this network namespace, or "PID/net" for the namespace of another process. Reading
        "net" also caches the listeners.
        """
        sockets, problems = [], []
        for protocol in ("tcp", "tcp6"):
            try:
                listeners, connections = self._read_table(protocol, ports, directory)
            except (OSError, ValueError) as error:
                problems.append(self._format_read_error(f"{directory}/{protocol}", error))
                continue
            sockets += connections
            if directory == "net":
                self._listeners[protocol] = listeners
        return sockets, problems + self._socket_problems

    def _admit_socket(self, socket: Socket) -> bool:
        if not socket.uid or self._socket_budget.take(socket.uid, 1):
            return True
        self._socket_problems = ["A user has too many sockets; the rest were not scanned."]
        return False

    def may_have_connections(self, directory: str) -> bool:
        """Return whether a network namespace may have TCP connections. Reads only its counter CurrEstab (RFC 4022)."""
        try:
            match = re.search(rb"^Tcp:(?: -?\d+){8} (\d+)", self.read(f"{directory}/snmp"), re.MULTILINE)
        except OSError:
            return True
        return match is None or int(match.group(1)) > 0

    def _read_table(self, protocol: str, ports: frozenset[int], directory: str) -> tuple[list[Socket], list[Socket]]:
        # Do not read an empty table. The kernel would still walk the connections of all namespaces, which takes
        # milliseconds.
        if self._is_table_empty(protocol, directory):
            return [], []
        try:
            chunks = _read_chunks(f"{self.root}/{directory}/{protocol}")
            if protocol.startswith("udp"):
                return parse_udp(chunks, self._admit_socket), []
            return parse_tcp(chunks, ports, self._admit_socket)
        except FileNotFoundError:
            # A kernel without IPv6 has no such table.
            if protocol.endswith("6"):
                return [], []
            raise

    def _is_table_empty(self, protocol: str, directory: str) -> bool:
        suffix = "6" if protocol.endswith("6") else ""
        try:
            counts = self.read(f"{directory}/sockstat{suffix}")
        except OSError:
            return False
        return bool(re.search(rb"^%s: inuse 0\b" % protocol.upper().encode(), counts, re.MULTILINE))

    def _format_read_error(self, name: str, error: Union[OSError, ValueError]) -> str:
        reason = error.strerror if isinstance(error, OSError) else "it is not in the expected format"
        return f"{self.root}/{name} cannot be read: {reason}."

    def find_socket_owners(self, inodes: Iterable[int]) -> Owners:
        """Find the processes that have sockets open. Sockets without a process belong to the kernel."""
        inode_by_link = {f"socket:[{inode}]": inode for inode in inodes if inode}
        pid_by_inode: dict[int, str] = {}
        permission_denied, budget = False, MAX_OPEN_FILES
        for pid in self.pids() if inode_by_link else ():
            directory = f"{self.root}/{pid}/fd"
            try:
                names = os.listdir(directory)
            except PermissionError:
                permission_denied = True
                continue
            except OSError:
                continue
            for name in names[:budget]:
                try:
                    inode = inode_by_link.pop(os.readlink(f"{directory}/{name}"), None)
                except OSError:
                    continue
                if inode is not None:
                    pid_by_inode[inode] = pid
            budget -= len(names)
            if not inode_by_link or budget <= 0:
                break
        return Owners(pid_by_inode, permission_denied, bool(inode_by_link) and budget <= 0)


def parse_container(cgroup: str) -> str:
    """Return the container in the text of /proc/PID/cgroup, as runtime and short ID or name, or "".

    It recognizes Docker, Podman, containerd and CRI-O (with and without Kubernetes), LXC, systemd-nspawn, and other
    runtimes whose paths contain an ID of 64 hexadecimal digits. Container monitors and virtual machines count as
    host processes.
    """
    for line in cgroup.splitlines():
        match = re.search(_CONTAINER, line.split(":", 2)[-1])
        if not match:
            continue
        if match.group("id"):
            runtime = match.group("prefix") or next(
                (word for word in ("docker", "kubepods") if word in line), "container"
            )
            return f"{runtime} {match.group('id')[:12]}"
        name = match.group("lxc") or match.group("nspawn") or match.group("machine")
        return f"{'lxc' if match.group('lxc') else 'machine'} {name}"
    return ""


def _read_users(path: str) -> dict[int, str]:
    names: dict[int, str] = {}
    try:
        lines = b"".join(_read_chunks(path)).splitlines()
    except OSError:
        return names
    for line in lines:
        fields = line.split(b":")
        if len(fields) > 2 and fields[2].isdigit():
            names.setdefault(int(fields[2]), os.fsdecode(fields[0]))
    return names


def _read_chunks(path: str) -> Iterator[bytes]:
    """Yield a file in chunks that end on line boundaries."""
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
    try:
        rest = b""
        while chunk := os.read(fd, 65536):
            complete_lines, newline, after = chunk.rpartition(b"\n")
            if newline:
                yield rest + complete_lines + newline
                rest = after
            else:
                rest += chunk
        if rest:
            yield rest
    finally:
        os.close(fd)
