# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the server process on a node, and run checks as its user and in its namespaces. Source: proc(5)."""

from __future__ import annotations

import ctypes
import errno
import json
import os
import select
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ....base.errors import RecoveryError
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ....base.untrusted import load_json
from ....proc.network import list_tcp_sockets, read_handles
from ....proc.procfs import Proc

_PROGRAMS = ("vault", "bao", "openbao")
_TIMEOUT = 90
"""Seconds until a check is killed, for example on a file system that hangs."""
_PR_SET_NO_NEW_PRIVS = 38
"""From linux/prctl.h."""


class ServerProcess(NamedTuple):
    """A running Vault or OpenBao server. `groups` begins with its primary group, and it works in `directory`."""

    pid: int
    uid: int
    groups: list[int]
    arguments: list[str]
    environment: dict[str, str]
    directory: str = ""


def find_server(main_pid: int, port: int) -> ServerProcess:
    """Return the main process of the server's unit, or else the server that listens on the port.

    Raises:
        RecoveryError: there is no such process, or this user cannot inspect it.
    """
    server = _read_process(main_pid)
    if server is None and (pid := _find_listener(port)) and _is_trusted(pid):
        server = _read_process(pid)
    if server is None:
        raise RecoveryError(
            f"Cannot find the server process by its unit (vault_recovery_service) or by its port {port}."
        )
    return server


def list_servers() -> list[ServerProcess]:
    """Return each process that calls itself a Vault or OpenBao server. Any local user can start one."""
    pids = map(int, Proc().pids())
    processes = filter(None, map(_read_process, pids))
    return [one for one in processes if os.path.basename(one.arguments[0]).startswith(_PROGRAMS)]


def find_server_unit(run: Runner, service: str | None, port: int) -> tuple[ServerProcess, str]:
    """Return the server and its unit, or "" if it has none. Without `service`, try the usual units."""
    units = {Systemd(run).find(unit).main_pid: unit for unit in ([service] if service else ["vault", "openbao", "bao"])}
    process = find_server(max(units), port)
    return process, units.get(process.pid) or find_unit(process, run)


def find_unit(process: ServerProcess, run: Runner) -> str:
    """Return "" for a server that was started by hand, which is in the unit of something else, such as SSH."""
    unit = Proc().read_cgroup(str(process.pid)).rpartition("/")[2]
    is_own = unit.endswith(".service") and Systemd(run).find(unit).main_pid == process.pid
    return unit.removesuffix(".service") if is_own else ""


def find_data_directory(server: ServerProcess) -> str | None:
    """Return the directory of the Raft database that the server has open, if this host sees it at the same path."""
    for handle, file in read_handles(server.pid).items():
        with suppress(OSError):
            if os.path.basename(file) == "vault.db" and os.path.samefile(handle, file):
                return os.path.dirname(file)
    return None


def run_as_server(server: ServerProcess, check: Callable[[], Any]) -> Any:
    """Return the JSON-compatible result of a function that runs with the server's user, mounts and network.

    The function must not import modules, because they may not exist in the server's mounts. Raises RecoveryError.
    """
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            # The server's user controls this process, so the process must not keep Ansible's file descriptors.
            # That includes the terminal, through which a module's result returns without pipelining.
            os.setsid()
            # Not through base/: this opens the null device.
            null = os.open(os.devnull, os.O_RDWR)
            for handle in {int(entry.name) for entry in Path("/proc/self/fd").iterdir()} - {writer}:
                os.dup2(null, handle)
            with os.fdopen(writer, "w") as output:
                try:
                    _enter_sandbox(server)
                    json.dump({"result": check()}, output)
                except OSError as error:
                    json.dump({"error": str(error)}, output)
        finally:
            os._exit(0)
    os.close(writer)
    response = _read_response(reader)
    os.kill(child, signal.SIGKILL)
    os.waitpid(child, os.WNOHANG)
    if "result" not in response:
        reason = response.get("error") or f"the check crashed, or took more than {_TIMEOUT} s"
        raise RecoveryError(f"Cannot run the checks in the sandbox of process {server.pid}: {reason}.")
    return response["result"]


def _read_response(reader: int) -> dict[str, Any]:
    data, deadline = b"", time.monotonic() + _TIMEOUT
    with os.fdopen(reader, "rb", buffering=0) as pipe, suppress(ValueError):
        while len(data) < 2**20 and select.select([pipe], [], [], max(0, deadline - time.monotonic()))[0]:
            if not (chunk := pipe.read(2**16)):
                return dict(load_json(data, dict, surrogates=True))
            data += chunk
    return {}


def _enter_sandbox(server: ServerProcess) -> None:
    # The working directory stays with this process, even if another user's process gets its ID.
    os.chdir(f"/proc/{server.pid}")
    proc = Path()
    if _read_status(proc)["Uid"][0] != str(server.uid):
        raise OSError(errno.ESRCH, os.strerror(errno.ESRCH))
    # The libraries of a container would run with the capabilities that this host's root has, and the container lacks.
    if server.uid == 0 and not (proc / "root").samefile("/"):
        raise OSError("the server runs as root in a container")
    libc = ctypes.CDLL(None, use_errno=True)
    # Name resolution loads libraries from the server's mounts. Their code must not gain root through a setuid program.
    if libc.prctl(_PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0))):
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    # Load this codec now. Name resolution needs it, and an import may fail inside the sandbox.
    "localhost".encode("idna")
    if not (proc / "ns/net").samefile("/proc/self/ns/net"):
        with (proc / "ns/net").open("rb") as namespace:
            # os.setns needs Python 3.12.
            if libc.setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    if not (proc / "ns/mnt").samefile("/proc/self/ns/mnt"):
        os.chroot(proc / "root")
    os.chdir(proc / "cwd")
    if server.uid != os.geteuid():
        os.setgroups(server.groups)
        os.setgid(server.groups[0])
        os.setuid(server.uid)


def _read_status(proc: Path) -> dict[str, list[str]]:
    lines = os.fsdecode((proc / "status").read_bytes()).split("\n")
    return {line.partition(":")[0]: line.split()[1:] for line in lines}


def _read_process(pid: int) -> ServerProcess | None:
    with suppress(OSError):
        proc = Path("/proc", str(pid))
        fields = _read_status(proc)
        arguments, environment = (os.fsdecode((proc / name).read_bytes()) for name in ("cmdline", "environ"))
        if arguments.split("\0")[1:2] == ["server"]:
            groups = [int(group) for group in (fields["Gid"][0], *fields["Groups"])]
            variables = dict(item.partition("=")[::2] for item in environment.split("\0"))
            directory = str((proc / "cwd").readlink())
            return ServerProcess(pid, int(fields["Uid"][0]), groups, arguments.split("\0"), variables, directory)
    return None


def _is_trusted(pid: int) -> bool:
    """Return False if a local user could have started the process to make the checks run in that user's mounts."""
    with suppress(OSError):
        proc = Path("/proc", str(pid))
        is_installed = (proc / "exe").stat().st_uid in (0, os.geteuid())
        is_server = (proc / "exe").readlink().name.startswith(_PROGRAMS)
        return is_installed and is_server and (proc / "ns/user").samefile("/proc/self/ns/user")
    return False


def _find_listener(port: int) -> int | None:
    """Return the ID of the process that listens on the port. Return None unless exactly one process does."""
    sockets = {f"socket:[{one.inode}]" for one in list_tcp_sockets() if one.port == port}
    pids = [pid for pid in Proc().pids() if sockets and not sockets.isdisjoint(read_handles(pid).values())]
    return int(pids[0]) if len(pids) == 1 else None
