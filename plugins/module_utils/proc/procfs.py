# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read /proc: processes, their programs and their open files.

Format references: proc(5), and the kernel's Documentation/filesystems/proc.rst.
If a process exits during the scan, any method may raise
FileNotFoundError or ProcessLookupError, which is normal. PermissionError means that the process could not be read.
"""

from __future__ import annotations

import fcntl
import os
import re
from contextlib import suppress
from itertools import islice
from typing import Any

from ..base.times import format_utc
from . import commands
from .network import Network, read_chunks

_ID = r"[0-9a-f]{64}|[0-9a-f]{32}-[0-9]+"
_CONTAINER = (
    rf"/(?!\w*-?conmon-)(?:(?P<prefix>[\w.-]*?)-)?(?P<id>{_ID})(?:\.scope)?(?:/|$)"
    r"|/lxc(?:\.payload)?[./](?P<lxc>[^/]+)"
    r"|/machine\.slice/(?:systemd-nspawn@(?P<nspawn>[^/]+)\.service|machine-(?!qemu)(?P<machine>[^/]+)\.scope)(?:/|$)"
)


_FIRST_READ_BYTES = 64 * 1024
MAX_BLOCKED = 5
"""After this many processes have blocked a read, the scan reads the memory of no process. Each one costs a thread."""
_MAX_SHELL_FILES = 1024
_KERNEL_THREAD = 0x00200000
"""PF_KTHREAD of include/linux/sched.h."""
_NS_GET_OWNER_UID = 0xB704
"""See ioctl_nsfs(2)."""


def parse_container(cgroup: str, hierarchy: str = "/sys/fs/cgroup") -> str:
    """Return the container in the text of /proc/PID/cgroup, as runtime and short ID or name, or "".

    It recognizes Docker, Podman, containerd and CRI-O (with and without Kubernetes), LXC, systemd-nspawn, and other
    runtimes whose paths contain an ID of 64 hexadecimal digits. Container monitors and virtual machines count as
    host processes. So do control groups that a user other than root can have named.
    """
    for line in cgroup.splitlines():
        path = line.split(":", 2)[-1]
        match = re.search(_CONTAINER, path)
        if not match or _is_delegated(hierarchy, path[: match.start()]):
            continue
        if match.group("id"):
            runtime = match.group("prefix") or next(
                (word for word in ("docker", "kubepods") if word in line), "container"
            )
            return f"{runtime} {match.group('id')[:12]}"
        name = match.group("lxc") or match.group("nspawn") or match.group("machine")
        return f"{'lxc' if match.group('lxc') else 'machine'} {name}"
    return ""


def parse_unit(cgroup: str, init: str) -> str:
    """Return the system service in a result of `Proc.read_cgroup`, or "". `init` is the result for process 1.

    Only root can name the groups down to that of the service.
    """
    # If this host is a container, the groups of its units may be below the group of the container.
    top = init.removesuffix("/init.scope") if init.endswith("/init.scope") else ""
    match = re.match(rf"{re.escape(top)}(?:/[^/]+\.slice)*/_?([^/]+\.service)(?:/|\Z)", cgroup)
    # Users can run anything below their own service manager.
    return match[1] if match and not match[1].startswith("user@") else ""


def _is_delegated(hierarchy: str, parent: str) -> bool:
    for mount in ("", "/unified", "/systemd"):
        with suppress(OSError):
            if os.stat(f"{hierarchy}{mount}{parent}").st_uid:
                return True
    return "/user@" in parent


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
        self.network = Network(root)
        self._pending = ""
        self._blocked: dict[str, int] = {}
        self._mounts: bytes | None = None
        self.reads_no_memory = False

    def copy(self) -> Proc:
        """Return a new view that avoids the same processes, and shares the cached tables of listeners."""
        other = Proc(self.root, self._passwd_file)
        other._blocked, other.reads_no_memory, other.network = self._blocked, self.reads_no_memory, self.network
        return other

    def get_pending(self) -> str:
        """Return the ID of the process for which a read is in progress that this process can block, or ""."""
        return self._pending

    def block(self, pid: str, *, everything: bool = False) -> None:
        """Avoid the reads that a process can block. After two processes of a user, avoid all processes of that user."""
        with suppress(OSError, KeyError):
            self._blocked[pid] = self.read_uid(pid)
        self.reads_no_memory = everything or len(self._blocked) >= MAX_BLOCKED

    def describe_blocked(self) -> list[str]:
        """Return a description of each process that has blocked a read."""
        names = [f"process {pid} of the user {self.get_user_name(uid)}." for pid, uid in self._blocked.items()]
        return [*names, "too many processes, so no command line was scanned."] if self.reads_no_memory else names

    def _is_blocked(self, pid: str) -> bool:
        if self.reads_no_memory or pid in self._blocked:
            return True
        return len(self._blocked) > 1 and list(self._blocked.values()).count(self.read_uid(pid) or -1) > 1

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

    def read_executable(self, pid: str) -> str:
        """Return the path of a process's executable."""
        exe = self.read_link(f"{pid}/exe")
        # ExecPaths= of systemd makes the file a mount point, so the kernel forgets its path when an update replaces it.
        if exe == "/ (deleted)" and self.read_link(f"{pid}/ns/mnt") != self.read_link("1/ns/mnt"):
            return os.fsdecode(re.split(rb"[ \0]", self.read_command(pid)[:4096])[0]) + exe[1:]
        return exe

    def read_name(self, pid: str) -> str:
        """Return the name of a process, which has at most 15 bytes."""
        return os.fsdecode(self.read(f"{pid}/comm", 64)).rstrip("\n")

    def read_command(self, pid: str, file: str = "cmdline") -> bytes:
        """Return the arguments or the `environ` of a process, up to commands.MAX_READ_BYTES. Items end with NUL."""
        if self._is_blocked(pid):
            return b""
        fd = os.open(f"{self.root}/{pid}/{file}", os.O_RDONLY | os.O_CLOEXEC)
        self._pending = pid
        try:
            text = os.read(fd, _FIRST_READ_BYTES)
            if len(text) == _FIRST_READ_BYTES:
                while chunk := os.read(fd, commands.MAX_READ_BYTES - len(text)):
                    text += chunk
            return text
        finally:
            self._pending = ""
            os.close(fd)

    def read_stat(self, pid: str) -> list[bytes]:
        """Return the fields of /proc/PID/stat after the name: [0] state (field 3), [1] parent, [19] start time."""
        if self._is_blocked(pid):
            raise BlockingIOError("The read waits while the process executes a program.")
        self._pending = pid
        try:
            return self.read(f"{pid}/stat", 2048).rpartition(b")")[2].split()
        finally:
            self._pending = ""

    def stat(self, pid: str, name: str) -> os.stat_result | None:
        """Return the status of a path below /proc that may lead to a file system of the process `pid`, or None."""
        try:
            self._pending = pid
            return None if self._is_blocked(pid) else os.stat(f"{self.root}/{name}")
        except OSError:
            return None
        finally:
            self._pending = ""

    def runs_copy_of(self, pid: str, path: str) -> bool:
        """Return whether the executable of a process, which must be in memory, equals a file of this host."""
        import filecmp  # noqa: PLC0415 - few hosts have such a process

        status = self.stat(pid, f"1/root{path}")
        return bool(status and not status.st_uid) and filecmp.cmp(
            f"{self.root}/{pid}/exe", f"{self.root}/1/root{path}", shallow=False
        )

    def read_end_of_executable(self, pid: str, size: int) -> bytes:
        """Return the last bytes of a process's executable, even if it was deleted."""
        if self._is_blocked(pid):
            return b""
        self._pending = pid
        try:
            with open(f"{self.root}/{pid}/exe", "rb") as file:
                file.seek(max(0, file.seek(0, os.SEEK_END) - size))
                return file.read(size)
        finally:
            self._pending = ""

    def read_age(self, pid: str) -> float:
        """Return the seconds since a process started, or infinity if that is unknown."""
        with suppress(OSError, IndexError):
            return float(self.read("uptime").split()[0]) - int(self.read_stat(pid)[19]) / os.sysconf("SC_CLK_TCK")
        return float("inf")

    def read_cpu_seconds(self, pid: str) -> float:
        """Return the CPU time of all threads of a process."""
        return sum(map(int, self.read_stat(pid)[11:13])) / os.sysconf("SC_CLK_TCK")

    def find_parent(self, pid: str) -> tuple[str, str]:
        """Return the ID and the executable of the parent process, or two empty strings."""
        with suppress(OSError, IndexError):
            parent = self.read_stat(pid)[1].decode()
            return parent, self.read_link(f"{parent}/exe")
        return "", ""

    def list_children(self, pid: str) -> list[str]:
        """Return the children of a process's main thread."""
        return b"".join(read_chunks(f"{self.root}/{pid}/task/{pid}/children")).decode().split()

    def is_process(self, pid: str) -> bool:
        """Return whether an ID belongs to a process, and not to one of its further threads."""
        with suppress(OSError, KeyError):
            return int(self._read_status(pid)[b"Tgid"]) == int(pid)
        return False

    def is_network_socket(self, pid: str, fd: str) -> bool:
        """Return whether a descriptor is a TCP, UDP or SCTP socket, in any network namespace."""
        path = f"{self.root}/{pid}/fd/{fd}"
        self._pending = pid
        try:
            if not os.readlink(path).startswith("socket:") or self._is_blocked(pid):
                return False
            return os.getxattr(path, "system.sockprotoname").startswith((b"TCP", b"UDP", b"MPTCP", b"SCTP"))
        except OSError:
            return False
        finally:
            self._pending = ""

    def find_network_socket(self, pid: str) -> str:
        """Return a network socket among the first open files of a process, such as "socket:[123]", or ""."""
        with os.scandir(f"{self.root}/{pid}/fd") as entries:
            sockets = (entry for entry in islice(entries, _MAX_SHELL_FILES) if self.is_network_socket(pid, entry.name))
            return next((os.readlink(entry.path) for entry in sockets), "")

    def list_open_files(self, pid: str) -> dict[str, str]:
        """Return the targets of the first descriptors of a process by their numbers, as far as they are readable."""
        files = {}
        with suppress(OSError), os.scandir(f"{self.root}/{pid}/fd") as entries:
            for entry in islice(entries, _MAX_SHELL_FILES):
                with suppress(OSError):
                    files[entry.name] = os.readlink(entry.path)
        return files

    def has_tcp_listener(self, pid: str) -> bool:
        """Return whether one of the first open files of a process is a listening TCP socket, also in a container."""
        sockets = [file for file in self.list_open_files(pid).values() if file.startswith("socket:")]
        if not sockets:
            return False
        namespace = self.read_link(f"{pid}/ns/net")
        directory = "net" if namespace == self.read_link("self/ns/net") else f"{pid}/net"
        return not self.network.list_tcp_listener_links(namespace, directory).isdisjoint(sockets)

    def has_exited(self, pid: str) -> bool:
        """Return whether a process that had an executable has exited, even if its parent has not collected it."""
        try:
            self.read_link(f"{pid}/exe")
        except OSError as error:
            return isinstance(error, (FileNotFoundError, ProcessLookupError))
        return False

    def is_kernel_program(self, pid: str) -> bool:
        """Return whether the kernel has started the process from a program inside the kernel, such as bpfilter_umh.

        The kernel copies such a program to the top of a file system that is mounted nowhere. Up to Linux 5.8, the copy
        has no name and counts as deleted. Source: fork_usermode_blob in kernel/umh.c, and kernel/usermode_driver.c.
        The parent alone proves too little: core_pattern and similar settings make the kernel start any file.
        """
        with suppress(OSError, LookupError, ValueError):
            if not re.fullmatch(r"/(?!memfd:)[^/]*", self.read_link(f"{pid}/exe")):
                return False
            parent = self.read_stat(pid)[1].decode()
            if self.read_uid(pid) or not self.is_kernel_thread(parent):
                return False
            program, root = self.stat(pid, f"{pid}/exe"), self.stat(pid, "1/root/")
            is_on_disk = program and root and program.st_dev == root.st_dev
            return not is_on_disk
        return False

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

    def read_cgroup(self, pid: str) -> str:
        """Return the path of a process in the hierarchy that systemd manages, or "". Source: cgroups(7)."""
        try:
            text = os.fsdecode(self.read(f"{pid}/cgroup"))
        except OSError:
            return ""
        match = re.search(r"(?m)^\d+:name=systemd:(.*)", text) or re.search(r"(?m)^0::(.*)", text)
        return match[1] if match else ""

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
        with suppress(OSError):
            # Without its own mount namespace, a process runs the host's files, whatever its control group is named.
            if name and self.read_link(f"{pid}/ns/mnt") == self.read_link("1/ns/mnt"):
                return ""
        return "" if name == self._scanner_container else name

    def get_path_scope(self, pid: str) -> str:
        """Return which file system a program's path refers to: "" for the host's, "container" or "user namespace".

        In their own user namespace, users can mount any file system at any path.
        """
        if self.find_container(pid):
            return "container"
        try:
            if self.read_link(f"{pid}/ns/user") == self.read_link("self/ns/user"):
                return ""
        except OSError:
            return ""
        with suppress(OSError), open(f"{self.root}/{pid}/ns/user", "rb") as namespace:
            # systemd creates the namespace of a service with PrivateUsers= as root.
            if not any(fcntl.ioctl(namespace, _NS_GET_OWNER_UID, b"\xff" * 4)):
                return ""
        return "user namespace"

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
        return {"ppid": int(fields[1]), "started": format_utc(started)}

    def _describe_program(self, pid: str) -> dict[str, Any]:
        return {"name": self.read_name(pid), "command": commands.format_command(self.read_command(pid))}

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
        return [(os.fsdecode(point), os.fsdecode(source)) for source, point in pattern.findall(self._read_mounts())]

    def is_read_only_fuse_mount(self, path: str) -> bool:
        """Return whether the path is the mount point of a read-only FUSE file system, as that of an AppImage is."""
        return bool(re.search(rb" %s ro,.* - fuse" % re.escape(os.fsencode(path)), self._read_mounts()))

    def _read_mounts(self) -> bytes:
        if self._mounts is None:
            self._mounts = b"".join(read_chunks(f"{self.root}/self/mountinfo"))
        return self._mounts


def _read_users(path: str) -> dict[int, str]:
    names: dict[int, str] = {}
    try:
        lines = b"".join(read_chunks(path)).splitlines()
    except OSError:
        return names
    for line in lines:
        fields = line.split(b":")
        if len(fields) > 2 and fields[2].isdigit():
            names.setdefault(int(fields[2]), os.fsdecode(fields[0]))
    return names
