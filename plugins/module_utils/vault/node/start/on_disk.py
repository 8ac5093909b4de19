# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read what the next start of a server would read. Sources: systemd.unit(5) and systemd.service(5).

systemd shows a unit as it was at the last reload, and with the drop-ins in /run. A boot reads the files on the disk.
"""

from __future__ import annotations

import errno
import glob
import os
import re
import shlex
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property

from ....base.disk.files import read_regular
from ....base.disk.paths import is_masked
from ....base.errors import CustodesError, VaultConfigError
from ....base.untrusted import MAX_BYTES
from ....formats import hcl
from ....vault_api.configuration import Configuration, list_config_paths, parse_environment
from ....vault_api.products import read_variable
from ..server.config import read_own_configuration
from ..server.credentials import LOADED
from ..server.identity import Identity, read_identity
from ..server.process import ServerProcess
from ..server.texts import expand_specifiers, iter_directives

UNIT_DIRECTORIES = (
    *("/etc/systemd/system.control", "/etc/systemd/system", "/run/systemd/generator"),
    *("/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"),
)
"""The first directory with a name wins. Each boot fills that of the generators again."""
HOLD = "custodes-standby.conf"
"""This drop-in keeps the server of a standby site stopped, until a failover removes it."""
OUTPUT_OPTIONS = ("pid_file", "log_file")
MANAGED_DIRECTORIES = {
    "RuntimeDirectory": "/run",
    "StateDirectory": "/var/lib",
    "CacheDirectory": "/var/cache",
    "LogsDirectory": "/var/log",
    "ConfigurationDirectory": "/etc",
}
"""systemd creates these directories for a unit, and gives them to its user."""


class StartError(CustodesError):
    """The server would not start. Every other error only prevents the check."""


@dataclass(frozen=True, repr=False)
class NextStart:
    """The next start of a server. A property raises CustodesError, OSError or ValueError for a file that it reads.

    Attributes:
        service: the name of the unit, without its suffix.
        unit_files: the unit and its drop-ins.
        directives: the section, the name and the value of each of their settings, with the specifiers still in place.
    """

    service: str
    unit_files: list[str]
    directives: list[tuple[str, str, str]]

    @property
    def is_held(self) -> bool:
        """Whether the server must stay stopped until a failover."""
        return any(os.path.basename(path) == HOLD for path in self.unit_files)

    @property
    def has_preparation(self) -> bool:
        """Whether a command runs before the server. That of the role vault_server only touches a file."""
        commands = [*self.list_values("ExecCondition"), *self.list_values("ExecStartPre")]
        return any(not command.startswith("+/usr/bin/touch ") for command in commands)

    def list_values(self, name: str) -> list[str]:
        """Return the values of a directive. An empty one discards the earlier ones."""
        values: list[str] = []
        for _section, key, value in self.directives:
            if key == name:
                values = [*values, expand_specifiers(value, self.service)] if value else []
        return values

    def list_words(self, *names: str) -> list[str]:
        """Return the items of directives that take a list."""
        return [word for name in names for value in self.list_values(name) for word in shlex.split(value)]

    @property
    def managed_directories(self) -> list[str]:
        """The paths of the unit's MANAGED_DIRECTORIES."""
        parents = MANAGED_DIRECTORIES.items()
        return [f"{parent}/{word.partition(':')[0]}" for name, parent in parents for word in self.list_words(name)]

    @cached_property
    def environment_files(self) -> list[str]:
        """The files that exist. systemd itself reports a missing one."""
        patterns = self.list_values("EnvironmentFile")
        return [path for pattern in patterns for path in sorted(glob.glob(pattern.removeprefix("-")))]

    @cached_property
    def process(self) -> ServerProcess:
        """The arguments, the variables and the directory of the server."""
        environment = dict(word.partition("=")[::2] for word in self.list_words("Environment"))
        for path in self.environment_files:
            environment.update(parse_environment(_read_text(path)))
        arguments = list(_expand_variables(self.list_words("ExecStart"), environment))
        if arguments[1:2] != ["server"] or arguments[0].startswith(("@", "+", "!", ":")):
            raise VaultConfigError("its ExecStart does not run the server directly")
        directory = "".join(self.list_values("WorkingDirectory")[-1:]).removeprefix("-") or "/"
        if directory == "~":
            directory = os.path.expanduser("~" + "".join(self.list_values("User")[-1:]))
        return ServerProcess(0, 0, [], [arguments[0].removeprefix("-"), *arguments[1:]], environment, directory)

    @property
    def config_paths(self) -> list[str]:
        """The files and the directories of the configuration."""
        paths = list_config_paths(self.process.arguments) or [self.process.environment.get("BAO_CONFIG_PATH", "")]
        return [self.locate(path) for path in paths if path]

    @cached_property
    def config(self) -> Configuration:
        """The configuration in the files."""
        paths = self.config_paths
        if any(path.startswith(LOADED) for path in paths):
            raise VaultConfigError("its configuration is a credential without a plain file")
        try:
            return read_own_configuration(self.process._replace(arguments=[f"-config={path}" for path in paths]))
        except VaultConfigError as error:
            # The server may follow a link that root does not.
            if isinstance(error.__cause__, OSError) and error.__cause__.errno not in (0, errno.ENOENT):
                raise
            raise StartError(str(error)) from error

    @cached_property
    def identity(self) -> Identity:
        """The node ID and the data directory. The directory is "" for another storage than Raft."""
        return read_identity(self.process, self.config)

    def get_setting(self, name: str) -> str:
        """Return a top-level option, or the variable that overrides it."""
        return read_variable(self.process.environment, name.upper()) or self.config.get_text(name)

    def locate(self, path: str) -> str:
        """Return the absolute path of a file that the server names. For a credential, that is its source."""
        return self._credentials.get(path) or os.path.join(self.process.directory, path)

    def list_own_inputs(self) -> list[str]:
        """Return the files that the server opens with its own rights, except for credentials."""
        return [path for path in self._list_inputs() if path not in self._credentials.values()]

    def list_runtime_files(self) -> list[str]:
        """Return the PID file and the sockets. The server creates them, but not their directories."""
        sockets = [one.options.get("address") for one in self.config.list_stanzas("listener") if one.type == "unix"]
        paths = [str(path) for path in (self.config.get_text("pid_file"), *sockets) if path]
        return [self.locate(path) for path in paths if not path.startswith("@")]

    def list_stream_files(self) -> list[str]:
        """Return the files that systemd opens for the server's output."""
        values = [*self.list_values("StandardOutput")[-1:], *self.list_values("StandardError")[-1:]]
        return [value.partition(":")[2] for value in values if ":/" in value]

    def list_needed_files(self) -> list[str]:
        """Return the files that the server or systemd reads for the start."""
        paths = [self.process.arguments[0], *self.environment_files, *self._credentials.values(), *self._list_inputs()]
        return list(filter(os.path.isabs, dict.fromkeys(paths)))

    @property
    def _credentials(self) -> dict[str, str]:
        pairs = (value.partition(":")[::2] for value in self.list_values("LoadCredential"))
        return {f"{LOADED}/{self.service}.service/{name}": path for name, path in pairs if os.path.isabs(path)}

    def _list_inputs(self) -> list[str]:
        paths = [*self.config_paths, *(file.name for file in self.config.files)]
        for file in self.config.files:
            for (name, *_labels), node in hcl.walk(file.body):
                is_input = name.endswith("_file") and name not in OUTPUT_OPTIONS
                if is_input and isinstance(node, hcl.Literal) and node.value:
                    paths.append(str(node.value))
        for seal in self.config.list_seals(self.process.environment):
            paths += seal.list_files()
        return [path for path in map(self.locate, dict.fromkeys(paths)) if not path.startswith(LOADED)]


def read_start(service: str, replacements: Mapping[str, str] | None = None) -> NextStart:
    """Read a unit and its drop-ins. `replacements` has a file to use in place of another one. Raises as `NextStart`."""
    replacements, service = replacements or {}, service.removesuffix(".service")
    units = [f"{directory}/{name}" for name in _list_names(service) for directory in UNIT_DIRECTORIES]
    unit = next((path for path in units if path in replacements or os.path.lexists(path)), "")
    if not unit or is_masked(replacements.get(unit, unit)):
        raise StartError(f"The unit {service}.service is masked, or has no file that outlasts a reboot.")
    if "@" not in service and os.path.islink(unit) and unit not in replacements:
        # A link is an alias.
        own_name = os.path.basename(os.path.realpath(unit)).removesuffix(".service")
        names = [*_list_names(own_name), *_list_names(service)]
    else:
        names = _list_names(service)
    names += [f"{service[: dash.end()]}.service" for dash in re.finditer("-", service)]
    drop_ins: dict[str, str] = {}
    for directory in UNIT_DIRECTORIES:
        for path in (path for name in names for path in glob.glob(f"{directory}/{name}.d/*.conf")):
            drop_ins.setdefault(os.path.basename(path), path)
    files = [unit, *(drop_ins[name] for name in sorted(drop_ins))]
    used = [replacements.get(path, path) for path in files if not path.endswith(f"/{HOLD}")]
    text = "\n\n".join(_read_text(path) for path in used if not is_masked(path))
    for path, replacement in replacements.items():
        text = re.sub(rf"(?m){re.escape(path)}(?!\S)", replacement, text)
    return NextStart(service, files, list(_add_sections(iter_directives(text))))


def _list_names(service: str) -> list[str]:
    """Return the unit's name, and that of its template."""
    return list(dict.fromkeys([f"{service}.service", re.sub("@.*", "@", service) + ".service"]))


def _add_sections(directives: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str, str]]:
    section = ""
    for name, value in directives:
        if name.startswith("["):
            section = name
        else:
            yield section, name, value


def _expand_variables(words: Iterable[str], environment: Mapping[str, str]) -> Iterator[str]:
    for word in words:
        if re.fullmatch(r"\$\w+", word):
            yield from shlex.split(environment.get(word[1:], ""))
        else:
            yield re.sub(r"\$\{(\w+)\}", lambda match: environment.get(match[1], ""), word)


def _read_text(path: str) -> str:
    """systemd follows every link. It reports a missing file itself."""
    with suppress(FileNotFoundError):
        return read_regular(os.path.realpath(path), MAX_BYTES).decode(errors="replace")
    return ""
