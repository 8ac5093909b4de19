# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server's configuration without its secrets, so that another machine can try it with another program."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import TypedDict

from ..formats import hcl
from ..formats.hcl_tokens import Scalar
from ..vault.configuration import SEAL_KEYWORDS, Configuration
from ..vault.seal import PUBLIC_OPTIONS
from .server_process import ServerProcess

WITHHELD = "withheld"
"""Replaces a value that may be secret."""

_SEAL_OPTIONS = (*PUBLIC_OPTIONS, "type", "name", "priority", "purpose")
_SECRET_NAME = re.compile(
    r"secret|passw|passphrase|credential|(?:token|keys?|ur[il]|connection_string)$|token.id$|"
    r"^(?:pin|pwd|env|args|headers|auto_join|auth_info|license)$"
)
_SECRET_VALUE = re.compile(r"@|-----BEGIN|\b(?:hv)?[sbr]\.[\w-]{20}")
_SWITCHES = ("", "true", "false", "0", "1")
_VARIABLE = re.compile(r"\w+_(?:(?:API|CLUSTER|REDIRECT)_ADDR|RAFT_(?:PATH|NODE_ID)|LOG_(?:LEVEL|FORMAT)|EXPERIMENTS)")

Keys = tuple[str, ...]
"""The keys and labels that lead to a value, in lowercase."""


class PublicConfig(TypedDict):
    """Each file as HCL without comments, the server's own variables, and its flags other than ``-config``."""

    files: list[str]
    environment: dict[str, str]
    flags: list[str]


def make_public(config: Configuration, server: ServerProcess) -> PublicConfig:
    """Return the part of a configuration that may leave its node."""
    files = []
    for file in config.files:
        # The requests that initialize a new OpenBao have arbitrary secrets, and an existing cluster ignores them.
        items = [item for item in file.body.items if item.keys[0].lower() != "initialize"]
        files.append("".join(hcl.format_item(map_values(item, _withhold)) for item in items))
    environment = {name: value for name, value in server.environment.items() if _is_public_variable(name, value)}
    return {"files": files, "environment": environment, "flags": list(_iter_flags(server.arguments))}


def map_values(item: hcl.Item, convert: Callable[[Keys, Scalar], Scalar], parents: Keys = ()) -> hcl.Item:
    """Return an item with converted values. It keeps every key, also a repeated one."""
    keys = (*parents, *map(str.lower, item.keys))

    def visit(node: hcl.Node) -> hcl.Node:
        if isinstance(node, hcl.Literal):
            return node._replace(value=convert(keys, node.value))
        if isinstance(node, hcl.Array):
            return node._replace(values=list(map(visit, node.values)))
        return node._replace(items=[map_values(child, convert, keys) for child in node.items])

    return item._replace(value=visit(item.value))


def _withhold(keys: Keys, value: Scalar) -> Scalar:
    is_limit = keys[-1].startswith("max_")
    if is_limit or str(value).lower() in _SWITCHES:
        return value
    has_secret_name = keys[-1] not in _SEAL_OPTIONS if keys[0] in SEAL_KEYWORDS else any(map(_SECRET_NAME.search, keys))
    return WITHHELD if has_secret_name or _SECRET_VALUE.search(str(value)) else value


def _is_public_variable(name: str, value: str) -> bool:
    if not name.startswith(("VAULT_", "BAO_")) or _SECRET_VALUE.search(value):
        return False
    return value.lower() in _SWITCHES or bool(_VARIABLE.fullmatch(name))


def _iter_flags(arguments: Sequence[str]) -> Iterator[str]:
    """Yield ``-NAME`` or ``-NAME=VALUE``."""
    for argument, following in zip(arguments, [*arguments[1:], ""]):
        name, equals, value = argument.lstrip("-").partition("=")
        if not argument.startswith("-") or name == "config":
            continue
        if not equals and not following.startswith("-"):
            value = following
        yield f"-{name}={_withhold((name,), value)}" if value or equals else f"-{name}"
