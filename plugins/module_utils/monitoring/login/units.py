# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add arguments to the systemd service of Debian's Prometheus or Alertmanager.

The package has a file for arguments, but the operator manages that file. The roles therefore write a drop-in.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from ...base.disk import owned_files
from ...base.disk.paths import set_up_directory
from ...base.errors import AlertingError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from .files import (
    CA_FILE,
    DIRECTORY,
    GOSSIP_CONFIG,
    LOCAL_URLS,
    TLS_WEB_CONFIG,
    WEB_CONFIG,
    build_revocation,
    read_text,
)

UNITS = "/etc/systemd/system"
DEFAULTS = "/etc/default"


class Package(NamedTuple):
    """A server's package, which has a program and a service of its `name`. `guards` are the options of the login."""

    name: str
    drop_in: str
    guards: dict[str, str]

    @property
    def command(self) -> str:
        """The command in the package's unit."""
        return f"/usr/bin/{self.name} $ARGS"


WEB_OPTION = "--web.config.file"
PACKAGES = {
    "prometheus": Package("prometheus", "custodes-login.conf", {WEB_OPTION: WEB_CONFIG}),
    "alertmanager": Package(
        "prometheus-alertmanager",
        "custodes-peers.conf",
        {WEB_OPTION: WEB_CONFIG, "--cluster.tls-config": GOSSIP_CONFIG},
    ),
}


def has_tls(kind: str) -> bool:
    """Return whether a role has given TLS to this host's server of a kind. This needs no root."""
    drop_ins = Path(UNITS).glob(f"*.service.d/{PACKAGES[kind].drop_in}")
    return any(f"={TLS_WEB_CONFIG}" in read_text(str(path)) for path in drop_ins)


def reach_locally(url: str, ca_cert: str | None) -> tuple[str, str]:
    """Return the address and the CA file to use for an address, which may be the default for this host's server."""
    if any(url == local and has_tls(kind) for kind, local in LOCAL_URLS.items()):
        return url.replace("http://", "https://"), CA_FILE
    return url, ca_cert or ""


class Unit:
    """The service of a package, as it is when the object is created. Raises AlertingError and FileError."""

    def __init__(self, package: Package, service: str, run: Runner) -> None:
        self.name = service if service.endswith(".service") else f"{service}.service"
        self._package = package
        self._systemd = Systemd(run, AlertingError)
        self._drop_in = Path(UNITS, f"{self.name}.d", package.drop_in)
        self._written = read_text(str(self._drop_in))
        self._state = self._systemd.find(self.name)
        paths = [self._state.get("FragmentPath"), *self._state.list_words("DropInPaths")]
        texts = [read_text(path) for path in paths if path and path != str(self._drop_in)]
        self._commands = re.findall(r"(?m)^ExecStart=(.*\S)", "\n".join(texts).replace("\\\n", " "))

    @property
    def exists(self) -> bool:
        """Whether the package is installed."""
        return bool(self._commands)

    @property
    def is_active(self) -> bool:
        """Whether the service runs."""
        return self._state.is_active

    @property
    def has_own_command(self) -> bool:
        """Whether the operator has replaced the package's command. A drop-in would discard its arguments."""
        return self.exists and self._commands != [self._package.command]

    @property
    def is_guarded(self) -> bool:
        """Whether the service has all options of the login, from the drop-in or from the operator."""
        return any(all(guard in self._written for guard in self.list_guards(tls=tls)) for tls in (False, True))

    @property
    def has_own_web_config(self) -> bool:
        """Whether the operator decides about the login and TLS."""
        return self.has_own_command or not any(guard.startswith(WEB_OPTION) for guard in self.list_guards())

    def list_guards(self, *, tls: bool = False) -> list[str]:
        """Return the arguments of the login, except options that the operator sets: none may occur twice."""
        variables = re.sub(r"(?m)^\s*#.*", "", read_text(f"{DEFAULTS}/{self._package.name}"))
        own = " ".join([variables, *self._commands])
        guards = {**self._package.guards, WEB_OPTION: TLS_WEB_CONFIG} if tls else self._package.guards
        return [f"{option}={path}" for option, path in guards.items() if option not in own]

    def differs(self, arguments: Sequence[str]) -> bool:
        """Return whether the drop-in has other arguments, or an interrupted run has not restarted the service."""
        is_written = self._format_command(arguments) in self._written if arguments else not self._written
        if not is_written or self._state.is_stale:
            return True
        running = self._read_running_arguments()
        if not running or self.has_own_command:
            return False
        guards = {*self.list_guards(), *self.list_guards(tls=True)}
        has_old_guard = any(DIRECTORY in one and one not in arguments for one in {*running} & guards)
        return has_old_guard or not set(arguments) <= set(running)

    def apply(self, arguments: Sequence[str], wait: Callable[[], None]) -> None:
        """Restart the service with the arguments. If that or `wait` raises AlertingError, restore the previous ones."""
        header = "# Written by custodes.security_dr.\n[Service]\nExecStart=\n"
        if any(DIRECTORY in argument for argument in arguments):
            # After a power cut, no timer is left to end the login of a drill.
            header += f"ExecStartPre=-+{' '.join(build_revocation())}\n"
        try:
            self._restart(header + self._format_command(arguments) if arguments else "")
            # systemd reports a successful start even if the process exits a moment later.
            wait()
        except AlertingError as error:
            outcome = "the service was restarted with its previous arguments."
            try:
                self._restart(self._written)
            except AlertingError as second_error:
                outcome = f"the service does not start with its previous arguments either: {second_error}"
            raise AlertingError(
                f"{self.name} does not start with the arguments [{' '.join(arguments)}]: {error} See its log: "
                f"journalctl -u {self.name}. The previous state of {self._drop_in} was restored, and {outcome}"
            ) from error

    def _format_command(self, arguments: Sequence[str]) -> str:
        return f"ExecStart={self._package.command} {' '.join(arguments)}\n"

    def _read_running_arguments(self) -> list[str]:
        # The process can end at any time, and /proc/0 does not exist.
        with suppress(OSError):
            return Path(f"/proc/{self._state.main_pid}/cmdline").read_text(errors="replace").split("\0")
        return []

    def _restart(self, drop_in: str) -> None:
        if drop_in:
            set_up_directory(self._drop_in.parent, 0o755)
        owned_files.put(str(self._drop_in), owned_files.Content(drop_in.encode(), 0o644) if drop_in else None)
        self._systemd.lift_start_limit(self.name)
        self._systemd.require("daemon-reload")
        self._systemd.require("restart", self.name)
