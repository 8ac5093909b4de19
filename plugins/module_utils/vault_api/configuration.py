# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server's configuration, merged from its files as the server merges them. It may contain secrets.

Sources: command/server/config.go and internalshared/configutil of OpenBao. The server ignores the case of a top-level
key and of a type, but not that of an option in a seal or a storage.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ..base.errors import VaultConfigError
from ..base.untrusted import DataError
from ..formats import hcl
from .products import read_variable
from .seal import Seal

_EARLIER_KEYWORDS = {"storage": "backend", "ha_storage": "ha_backend"}
WAL = "raft_wal"
_FLAGS = ("-config", "--config")
SEAL_KEYWORDS = ("hsm", "seal", "kms")
_VARIABLE = re.compile(r"""(?ms)^[ \t]*(\w+)[ \t]*=[ \t]*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|((?:[^\n\\]|\\.)*))""")


class Stanza(NamedTuple):
    """A block such as ``seal "awskms" { ... }``. `type` is in lowercase, and `options` is from `hcl.decode`."""

    type: str
    options: dict[str, Any]
    item: hcl.Item


class ConfigFile(NamedTuple):
    """One file. The positions in `body` refer to `text`."""

    name: str
    text: str
    body: hcl.Body

    def list_stanzas(self, keyword: str) -> list[Stanza]:
        """Return the blocks with a keyword, or else with its earlier name."""
        items = self.body.find(keyword) or self.body.find(_EARLIER_KEYWORDS.get(keyword, keyword))
        return [_read_stanza(item) for item in items if isinstance(item.value, hcl.Body)]


class Configuration:
    """The configuration from pairs of a name and a text, in the order of loading. Raises VaultConfigError."""

    def __init__(self, texts: Iterable[tuple[str, str]]) -> None:
        self.files = [_parse_file(name, text) for name, text in texts]

    @classmethod
    def parse(cls, text: str, name: str = "extra_config") -> Configuration:
        """Return the configuration in one text. `name` is the file or the option, for an error message."""
        return cls([(name, text)])

    def get_text(self, name: str) -> str:
        """Return a top-level string, or "". An empty value does not replace that of an earlier file."""
        result = ""
        for file in self.files:
            values = [item.value.value for item in file.body.find(name) if isinstance(item.value, hcl.Literal)]
            if values and values[-1] != "":
                result = str(values[-1])
        return result

    def list_stanzas(self, keyword: str) -> list[Stanza]:
        """Return the blocks of all files. Listeners, seals, audit devices and plugins add up."""
        return [stanza for file in self.files for stanza in file.list_stanzas(keyword)]

    def get_stanza(self, keyword: str) -> Stanza | None:
        """Return a block that a later file replaces as a whole, such as ``storage``."""
        stanzas = self.list_stanzas(keyword)
        return stanzas[-1] if stanzas else None

    @property
    def raft_options(self) -> dict[str, Any]:
        """The options of the Raft storage, if there is one."""
        return next((stanza.options for stanza in self._list_storages() if stanza.type == "raft"), {})

    @property
    def log_store(self) -> str:
        """The chosen format of the Raft log, WAL or ``raft_boltdb``, or "". Since Vault 2.3, the default is WAL."""
        options = self.raft_options
        if "log_store" in options or WAL not in options:
            return str(options.get("log_store", "")).strip()
        return WAL if is_true(options[WAL]) else "raft_boltdb"

    @property
    def has_auto_join(self) -> bool:
        """Whether the node asks a cloud for its peers. ``retry_join`` can also be a string with JSON."""
        pattern = r"""auto_join['"]\s*:\s*['"][^'"]|auto_join_plugin['"]\s*:"""
        return bool(re.search(pattern, str(self.raft_options.get("retry_join"))))

    @property
    def api_addr(self) -> str:
        """The address for clients, which an old configuration has in its storage, or ""."""
        addresses = [self.get_text("api_addr")]
        for stanza in self._list_storages():
            addresses += [stanza.options.get(name, "") for name in ("redirect_addr", "advertise_addr")]
        return str(next(filter(None, addresses), ""))

    @property
    def cluster_addr(self) -> str:
        """The address for the other nodes, which an old configuration has in its storage, or ""."""
        addresses = [self.get_text("cluster_addr")]
        addresses += [stanza.options.get("cluster_addr", "") for stanza in self._list_storages()]
        return str(next(filter(None, addresses), ""))

    @property
    def kms_plugins(self) -> list[Stanza]:
        """The plugins that provide a seal."""
        return [stanza for stanza in self.list_stanzas("plugin") if stanza.type == "kms"]

    @property
    def audit_devices(self) -> dict[str, dict[str, str]]:
        """The settings and the options of each audit stanza by its header, such as ``audit "file" "main"``."""
        return dict(map(_read_audit_device, self.list_stanzas("audit")))

    def list_seals(self, environment: Mapping[str, str]) -> list[Seal]:
        """Return the seals with the options from the environment. A seal that a migration has disabled is last."""
        stanzas = [stanza for keyword in SEAL_KEYWORDS for stanza in self.list_stanzas(keyword)]
        seals = [Seal.resolve(stanza.type, stanza.options, environment) for stanza in stanzas]
        kind = read_variable(environment, "SEAL_TYPE")
        if kind and all(seal.type != kind for seal in seals):
            seals.append(Seal.resolve(kind, {}, environment))
        return sorted(seals, key=lambda seal: is_true(seal.options.get("disabled")))

    def list_active_seals(self, environment: Mapping[str, str]) -> list[Seal]:
        """Return the seals that no migration has disabled."""
        return [seal for seal in self.list_seals(environment) if not is_true(seal.options.get("disabled"))]

    def _list_storages(self) -> list[Stanza]:
        return [stanza for stanza in map(self.get_stanza, ("ha_storage", "storage")) if stanza]


def list_config_paths(arguments: Sequence[str]) -> list[str]:
    """Return the values of ``-config`` in a command line."""
    paths, remaining = [], iter(arguments)
    for argument in remaining:
        flag, equals, value = argument.partition("=")
        if flag in _FLAGS:
            paths.append(value if equals else next(remaining, ""))
    return [path.strip() for path in paths if path]


def is_true(value: object) -> bool:
    """Return a boolean option, which can also be a string or a number."""
    return str(value).lower() in ("true", "t", "1")


def parse_environment(text: str) -> dict[str, str]:
    """Return the variables in an environment file of systemd."""
    variables = {}
    for name, double_quoted, single_quoted, bare in _VARIABLE.findall(text):
        # A backslash before a line break continues the value. Without quotes, it escapes every other character.
        in_quotes = re.sub(r'\\\n|\\(["\\$`])', r"\1", double_quoted)
        without_quotes = re.sub(r"\\\n|\\(.)", r"\1", bare.strip())
        variables[name] = in_quotes or single_quoted or without_quotes
    return variables


def _parse_file(name: str, text: str) -> ConfigFile:
    try:
        return ConfigFile(name, text, hcl.parse(text))
    except DataError as error:
        raise VaultConfigError(f"Cannot read the server configuration in {name}: {error}. Correct it.") from error


def _read_stanza(item: hcl.Item) -> Stanza:
    options = hcl.decode(item.value)
    kind = item.keys[1] if len(item.keys) > 1 else str(options.get("type", item.keys[0]))
    return Stanza(kind.lower(), options, item)


def _read_audit_device(stanza: Stanza) -> tuple[str, dict[str, str]]:
    settings = {name.lower(): value for name, value in stanza.options.items()}
    kind = settings.pop("type", "") or stanza.type
    path = str(settings.pop("path", "") or "".join(stanza.item.keys[2:3]))
    blocks = settings.pop("options", [])
    # OpenBao ignores other settings, and a default equals no setting.
    settings = {name: settings[name] for name in ("description", "local") if settings.get(name, "") not in ("", False)}
    for block in blocks if isinstance(blocks, list) else ():
        settings.update(block if isinstance(block, dict) else {})
    texts = {name: str(value).lower() if isinstance(value, bool) else str(value) for name, value in settings.items()}
    return f'audit "{kind}" "{path.strip("/")}"', texts
