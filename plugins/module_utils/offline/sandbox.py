# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a server in network, mount and PID namespaces, with bubblewrap. Source: bwrap(1).

The root directory of the server is a subdirectory of its work directory, so every path that a snapshot names is in
there. Of the host, it sees only the programs, the libraries and the CA certificates, and cannot change them.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from ..base.errors import RestoredNodeError
from ..base.memory_files import write_to_memory
from ..base.paths import make_directory, open_private_directory
from ..base.text import shorten_output
from ..vault.configuration import Configuration
from ..vault.seal import Seal
from .network import NO_NAMESPACES, Address, Network, drain, parse_address, serve

SYSTEM_PATHS = (
    "/usr",
    "/lib",
    "/lib64",
    "/etc/ssl/certs",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/certs",
    "/etc/pki/ca-trust",
)
NO_BUBBLEWRAP = "the package bubblewrap is not installed"
_MAX_SINKS = 32


def find_obstacle() -> str:
    """Return why this user cannot have a sandbox on this host, or ""."""
    if not shutil.which("bwrap"):
        return NO_BUBBLEWRAP
    try:
        with ExitStack() as stack:
            command = [
                *Network(stack).enter,
                "bwrap",
                "--unshare-pid",
                "--ro-bind",
                "/",
                "/",
                "--proc",
                "/proc",
                "true",
            ]
            # pylint: disable-next=ansible-bad-function
            trial = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    except (RestoredNodeError, OSError):
        return "a network namespace cannot be created, which needs root or unprivileged user namespaces"
    return f"bubblewrap fails: {shorten_output(os.fsdecode(trial.stderr))}" if trial.returncode else ""


def list_needed_paths(seal: Seal, extra_config: str) -> list[str]:
    """Return the paths of this host that a seal and the rest of a configuration name, and that a sandbox lacks."""
    config = Configuration.parse(extra_config)
    named = [*seal.list_files(), *(config.get_text(name) for name in ("plugin_directory", "license_path"))]
    system = tuple(f"{path}/" for path in SYSTEM_PATHS)
    # A link in a directory of the system is already there, but its target may not be.
    paths = [os.path.realpath(path) if path.startswith(system) else path for path in named if os.path.isabs(path)]
    return [path for path in dict.fromkeys(paths) if os.path.exists(path) and not path.startswith(system)]


class Sandbox:
    """An isolated place for one server. Everything in it ends with `stack`, except for the files in `directory`.

    Args:
        allowed: the only addresses outside that the server can reach.
        read_only_paths: further files and directories of the host that the server can read.
        get_proxy: returns the HTTP proxy for an allowed host, or "".

    Attributes:
        home: the directory for the server's data, as the server sees it.

    Raises:
        RestoredNodeError: namespaces are not available.
    """

    home = "/.node"

    def __init__(
        self,
        stack: ExitStack,
        directory: Path,
        allowed: Iterable[Address],
        read_only_paths: Sequence[str],
        get_proxy: Callable[[str], str] = lambda _host: "",
    ) -> None:
        if not shutil.which("bwrap"):
            raise RestoredNodeError(f"Cannot isolate the restored node: bwrap is not installed. {NO_NAMESPACES}")
        self._stack, self._directory = stack, directory
        self._network = Network(stack)
        self.create_socket = self._network.create_socket
        for address in allowed:
            self._network.allow(address, get_proxy(address[0]))
        root = directory / "root"
        for path in (self.home, "/dev/shm"):  # noqa: S108 - inside the sandbox
            make_directory(f"{root}{path}")
        self._discard_unix("/dev/log", socket.SOCK_DGRAM)
        self._mounts = ["--bind", str(root), "/", "--proc", "/proc", "--dev", "/dev"]
        self._mounts += [word for path in ("/dev/shm", "/dev/log") for word in ("--bind", f"{root}{path}", path)]  # noqa: S108
        for option, paths in (("--ro-bind-try", SYSTEM_PATHS), ("--ro-bind", read_only_paths)):
            self._mounts += [word for path in paths for word in (option, path, path)]

    def discard_audit_logs(self, devices: Sequence[Mapping[str, str]]) -> None:
        """Listen at the address of each socket audit device, because Vault refuses requests that it cannot log."""
        for device in devices[:_MAX_SINKS]:
            kind, target = device.get("socket_type") or "tcp", device.get("address") or ""
            # The manifest is untrusted. A device that this skips fails, and the server's log says so.
            with suppress(OSError):
                if kind.startswith("unix") and target.startswith("/") and target != "/dev/log":
                    self._discard_unix(target, socket.SOCK_DGRAM if kind == "unixgram" else socket.SOCK_STREAM)
                elif address := parse_address(target):
                    self._network.discard(address, socket.SOCK_DGRAM if "udp" in kind else socket.SOCK_STREAM)

    def _discard_unix(self, path: str, kind: int) -> None:
        """Create the socket before the server starts. As a mount point, an untrusted path could lead bwrap outside."""
        parent, name = os.path.split(os.path.normpath(path))
        sink = self._stack.enter_context(socket.socket(socket.AF_UNIX, kind))
        # The path of a socket has at most 107 bytes.
        with open_private_directory(f"{self._directory}/root{parent}", create=True) as directory:
            sink.bind(f"/proc/self/fd/{directory.handle}/{name}")
        serve(self._stack, sink, drain)

    def build_command(self, binary: str, configs: Mapping[str, bytes]) -> tuple[list[str], list[int]]:
        """Return the command that starts the server, and the descriptors that it needs, for one start."""
        hosts = "".join(f"{address} {name}\n" for name, address in self._network.hosts.items())
        files = {"/etc/hosts": hosts.encode(), **{f"/.config/{name}": text for name, text in configs.items()}}
        handles = {path: write_to_memory(self._stack, content) for path, content in files.items()}
        return [
            *self._network.enter,
            *("bwrap", "--unshare-pid", "--unshare-ipc", "--unshare-uts", "--die-with-parent", "--new-session"),
            # Vault creates the directories of an audit log with the mode of the file, which lacks the search bit.
            *("--cap-drop", "ALL", "--cap-add", "CAP_DAC_OVERRIDE", "--chdir", self.home, *self._mounts),
            # The configuration can contain the seal key, so it is only in memory.
            *("--tmpfs", "/.config", "--ro-bind", binary, "/.server"),
            *(word for path, handle in handles.items() for word in ("--ro-bind-data", str(handle), path)),
            *("/.server", "server", *(f"-config=/.config/{name}" for name in configs)),
        ], list(handles.values())


class NoSandbox:
    """The interface of Sandbox for a host that the operator has isolated. The server can reach what the host can."""

    def __init__(self, stack: ExitStack, directory: Path) -> None:
        self._stack, self.home = stack, str(directory)

    def create_socket(self, kind: int = socket.SOCK_STREAM) -> socket.socket:
        """Return a socket of the host."""
        return socket.socket(socket.AF_INET, kind)

    def discard_audit_logs(self, devices: Sequence[Mapping[str, str]]) -> None:
        """Do nothing, because the addresses belong to the host."""

    def build_command(self, binary: str, configs: Mapping[str, bytes]) -> tuple[list[str], list[int]]:
        """Return the command that starts the server, and the descriptors that it needs."""
        handles = [write_to_memory(self._stack, content) for content in configs.values()]
        options = [f"-config=/proc/self/fd/{handle}" for handle in handles]
        return ["setpriv", "--pdeathsig", "KILL", binary, "server", *options], handles
