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
import stat
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from urllib.parse import urlsplit

from ...base.disk.memory_files import write_to_memory
from ...base.disk.paths import make_directory, open_file, open_private_directory, set_up_directory
from ...base.errors import RestoredNodeError
from ...base.host.commands import run_program
from ...vault_api.configuration import Configuration
from ...vault_api.seal import Seal
from .audit_targets import FILE, Target
from .copies import Copies, is_closed
from .network import NO_NAMESPACES, Address, Network, drain, serve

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
_APPARMOR_SWITCH = Path("/proc/sys/kernel/apparmor_restrict_unprivileged_userns")
# Vault creates the directories of an audit log with the mode of the file, which lacks the search bit.
_CAPABILITIES = ("--cap-drop", "ALL", "--cap-add", "CAP_DAC_OVERRIDE")
_MAX_SINKS = 32
_UNIX_KINDS = {"unix": socket.SOCK_STREAM, "unixgram": socket.SOCK_DGRAM, "unixpacket": socket.SOCK_SEQPACKET}
_DEVICES = Path("/dev")
_OWN_DEVICES = ("core", "fd", "log", "ptmx", "stderr", "stdin", "stdout")
"""The links that bwrap creates in /dev, and the socket for syslog."""
_ANY_HOST = (None, "0.0.0.0", "::")  # noqa: S104 - a client that dials one of these reaches loopback


def find_obstacle() -> str:
    """Return why this user cannot have a sandbox on this host, or ""."""
    if sys.platform != "linux":
        return "it does not run Linux"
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
            trial = run_program(command)
    except (RestoredNodeError, OSError) as error:
        answer = str(error).removesuffix(f". {NO_NAMESPACES}").removeprefix("Cannot create a network namespace: ")
        need = "which needs root or unprivileged user namespaces"
        return f"a network namespace cannot be created, {need} ({answer}){_describe_apparmor()}"
    if trial.status:
        return f"bubblewrap fails: {trial.reason}{_describe_apparmor()}"
    return ""


def _describe_apparmor() -> str:
    """Ubuntu 24.04 has this restriction by default. Its profile for bwrap does not cover unshare."""
    with suppress(OSError):
        if os.geteuid() and _APPARMOR_SWITCH.read_text(encoding="ascii").strip() == "1":
            return f". AppArmor restricts user namespaces while the sysctl kernel.{_APPARMOR_SWITCH.name} is 1"
    return ""


def list_needed_paths(seal: Seal, extra_config: str) -> list[str]:
    """Return the paths of this host that a seal and the rest of a configuration name."""
    config = Configuration.parse(extra_config)
    named = [*seal.list_files(), *(config.get_text(name) for name in ("plugin_directory", "license_path"))]
    system = tuple(f"{path}/" for path in SYSTEM_PATHS)
    # A link in a directory of the system is already there, but its target may not be.
    paths = [os.path.realpath(path) if path.startswith(system) else path for path in named if os.path.isabs(path)]
    return [path for path in dict.fromkeys(paths) if os.path.exists(path)]


def _is_of_system(path: Path) -> bool:
    return any(Path(top) in path.parents for top in SYSTEM_PATHS) and os.path.realpath(path) == str(path)


def _is_listable(path: Path) -> bool:
    return os.path.isdir(path) and os.access(path, os.R_OK | os.X_OK)


class Sandbox:
    """An isolated place for one server. Everything in it ends with `stack`, except for the files in `directory`.

    Args:
        allowed: the only addresses outside that the server can reach.
        read_only_paths: further files and directories of the host that the server can read.
        get_proxy: returns the HTTP proxy for an allowed host, or "".

    Attributes:
        home: the directory for the server's data, as the server sees it.
        data_directory: the same directory, as the host sees it.
        needs_restart: whether an audit target has been added that only the next start of the server gets.

    Raises:
        RestoredNodeError: namespaces are not available.
    """

    home = "/.node"
    needs_restart = False

    def __init__(
        self,
        stack: ExitStack,
        directory: Path,
        allowed: Iterable[Address],
        read_only_paths: Sequence[str],
        get_proxy: Callable[[str, int], str] = lambda _host, _port: "",
    ) -> None:
        if not shutil.which("bwrap"):
            raise RestoredNodeError(f"Cannot isolate the restored node: bwrap is not installed. {NO_NAMESPACES}")
        self._stack, self._directory = stack, directory
        self._network = Network(stack)
        self._read_only = list(filter(_is_listable, map(Path, (*SYSTEM_PATHS, *read_only_paths))))
        self._needed = sorted(set(map(Path, read_only_paths)))
        self._targets: set[Target] = set()
        self._substitutes: dict[Path, Path] = {}
        self.create_socket = self._network.create_socket
        for address in allowed:
            self._network.allow(address, get_proxy(*address))
        root = directory / "root"
        self.data_directory = Path(f"{root}{self.home}")
        for path in (self.home, "/dev/shm"):  # noqa: S108 - inside the sandbox
            make_directory(f"{root}{path}")
        self._listen(root / "dev/log", socket.SOCK_DGRAM)
        self._mounts = ["--bind", str(root), "/", "--proc", "/proc", "--dev", "/dev"]
        self._mounts += [word for path in ("/dev/shm", "/dev/log") for word in ("--bind", f"{root}{path}", path)]  # noqa: S108
        further = [path for path in read_only_paths if not _is_of_system(Path(path))]
        for option, paths in (("--ro-bind-try", SYSTEM_PATHS), ("--ro-bind", further)):
            self._mounts += [word for path in paths for word in (option, path, path)]

    def discard_audit_logs(self, devices: Sequence[Mapping[str, str]]) -> None:
        """Provide the target of each audit device, because Vault refuses requests that it cannot log."""
        self.provide(map(Target.of_device, devices))

    def provide(self, targets: Iterable[Target]) -> bool:
        """Accept the output for these targets, also while the server runs. Return whether any of them is new."""
        new = [target for target in dict.fromkeys(targets) if target.address and target not in self._targets]
        new = new[: _MAX_SINKS - len(self._targets)]
        self._targets.update(new)
        for target in new:
            # A target is untrusted. A device that this skips fails, and the server's log says so.
            with suppress(OSError, ValueError):
                if target.kind == FILE:
                    self._provide_file(target.address)
                elif target.kind in _UNIX_KINDS:
                    self._provide_unix(target.address, _UNIX_KINDS[target.kind])
                else:
                    self._provide_port(target)
        return bool(new)

    def _provide_port(self, target: Target) -> None:
        url = urlsplit(f"//{target.address}")
        host = "localhost" if url.hostname in _ANY_HOST else str(url.hostname)
        if url.port:
            self._network.discard((host, url.port), socket.SOCK_DGRAM if "udp" in target.kind else socket.SOCK_STREAM)
        else:
            # As soon as the name resolves, the server's next error has the port.
            self._network.resolve(host)
        self._write_hosts()

    def _provide_file(self, address: str) -> None:
        path = self._locate(address)
        if self._is_read_only(path):
            with self._substitute(path) as file:
                os.close(open_file(file, os.O_WRONLY | os.O_CREAT))
        else:
            # The server creates the file, but not the directory to which a link leads.
            self._make_searchable(path.parents)
            make_directory(self._get_own(path.parent))

    def _make_searchable(self, parents: Sequence[Path]) -> None:
        """Without its capability, the server cannot enter a directory that it has created for an audit log."""
        for parent in reversed(parents):
            own = self._get_own(parent)
            if own.is_dir() and not own.stat().st_mode & stat.S_IXUSR:
                set_up_directory(own, 0o700)
                self.needs_restart = True

    def _provide_unix(self, address: str, kind: int) -> None:
        path = self._locate(address)
        if address.startswith("@"):
            sink = self._stack.enter_context(self.create_socket(kind, socket.AF_UNIX))
            sink.bind(f"\0{address[1:]}")
            serve(self._stack, sink, drain)
        elif self._is_read_only(path) or (path.parent == _DEVICES and path.name not in _OWN_DEVICES):
            with self._substitute(path) as file:
                self._listen(file, kind)
        else:
            # As a mount point, any other untrusted path could lead bwrap outside.
            self._listen(self._get_own(path), kind)

    def _locate(self, address: str) -> Path:
        """Return an absolute path in the sandbox, which has the host's links in its read-only directories."""
        path = Path(os.path.normpath(os.path.join(self.home, address)))
        return Path(os.path.realpath(path)) if self._is_read_only(path) else path

    def _get_own(self, path: Path) -> Path:
        """Return where the host has a writable path of the sandbox. Raises OSError if it has a link."""
        own = self._directory.resolve() / "root" / str(path).lstrip("/")
        if os.path.realpath(own) != str(own):
            raise OSError(f"{path} has a link")
        return own

    def _listen(self, file: Path, kind: int) -> None:
        sink = self._stack.enter_context(socket.socket(socket.AF_UNIX, kind))
        # The path of a socket has at most 107 bytes.
        with open_private_directory(file.parent, create=True) as directory:
            sink.bind(f"/proc/self/fd/{directory.handle}/{file.name}")
        serve(self._stack, sink, drain)

    def _is_read_only(self, path: Path) -> bool:
        return any(top in path.parents for top in self._read_only)

    @contextmanager
    def _substitute(self, path: Path) -> Iterator[Path]:
        """Yield a file for the block to create. From its next start, the server sees that file at `path`."""
        file = self._directory / f"audit-{len(self._substitutes)}"
        yield file
        self._substitutes[path] = file
        self.needs_restart = True

    def _iter_substitute_mounts(self) -> Iterator[str]:
        """A read-only directory takes no new mount point, so a tmpfs with the same entries covers it."""
        parents = {next(filter(_is_listable, path.parents), Path("/")) for path in self._substitutes}
        for parent in sorted(parents - {_DEVICES}):
            yield from ("--tmpfs", str(parent))
            for entry in parent.iterdir():
                is_replaced = any(path.is_relative_to(entry) for path in self._substitutes)
                if entry.is_symlink():
                    yield from ("--symlink", os.readlink(entry), str(entry))
                elif _is_listable(entry) or not is_replaced:
                    yield from ("--ro-bind", str(entry), str(entry))
        for path, file in self._substitutes.items():
            yield from ("--bind", str(file), str(path))

    def _write_hosts(self) -> str:
        """Return the server's /etc/hosts. The file only grows, and changes in place because it is mounted."""
        path = self._directory / "hosts"
        with os.fdopen(open_file(path, os.O_WRONLY | os.O_CREAT), "w", encoding="utf-8") as file:
            file.writelines(f"{address} {name}\n" for name, address in self._network.hosts.items())
        return str(path)

    def _is_capability_denied(self) -> bool:
        """Try to read a file without permissions, as the server would."""
        trial = self._directory / "unreadable"
        os.close(open_file(trial, os.O_WRONLY | os.O_CREAT, 0))
        command = [*self._network.enter, "bwrap", *_CAPABILITIES, "--ro-bind", "/", "/", "cat", str(trial.absolute())]
        return run_program(command).status != 0

    def _copy_closed_paths(self, binary: str) -> Copies:
        """Raises OSError."""
        copies = Copies(self._stack)
        paths = [path for path in self._needed if not set(path.parents) & set(self._needed)]
        parents = {parent for path in paths for parent in path.parents}
        # bwrap creates all other parents, with mode 0755.
        covered = {parent for parent in parents if _is_of_system(parent) and is_closed(parent)}
        for parent in sorted(covered):
            copies.mounts += ["--tmpfs", str(parent)]
        for path in paths:
            copies.add(path.resolve(), path, is_mounted=covered.isdisjoint(path.parents))
        copies.add(Path(binary), Path("/.server"), is_mounted=True)
        return copies

    def _provide_copies(self, binary: str) -> Copies:
        try:
            needs_copies = os.geteuid() == 0 and self._is_capability_denied()
            return self._copy_closed_paths(binary) if needs_copies else Copies(self._stack)
        except OSError as error:
            raise RestoredNodeError(
                f"Cannot copy the server's files into the sandbox: {error}. The server was not started. Correct or "
                "remove that path."
            ) from error

    def build_command(
        self, binary: str, configs: Mapping[str, bytes], subcommand: str = "server"
    ) -> tuple[list[str], list[int]]:
        """Return the command that starts the program, and the descriptors that it needs, for one start."""
        self.needs_restart = False
        copies = self._provide_copies(binary)
        files = {f"/.config/{name}": text for name, text in configs.items()}
        handles = {path: write_to_memory(self._stack, content) for path, content in files.items()}
        return [
            *self._network.enter,
            *("bwrap", "--unshare-pid", "--unshare-ipc", "--unshare-uts", "--die-with-parent", "--new-session"),
            *(*_CAPABILITIES, "--chdir", self.home, *self._mounts),
            *("--ro-bind", self._write_hosts(), "/etc/hosts", *self._iter_substitute_mounts()),
            # The configuration can contain the seal key, so it is only in memory.
            *("--tmpfs", "/.config", "--ro-bind", binary, "/.server", *copies.mounts),
            *(word for path, handle in handles.items() for word in ("--ro-bind-data", str(handle), path)),
            *("/.server", subcommand, *(f"-config=/.config/{name}" for name in configs)),
        ], [*handles.values(), *copies.handles]
