# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a command of Vault's CLI that acts on exactly its object, although a stranger may have chosen the name.

Quotes protect a name only from the shell. The CLI then trims its blanks and slashes, resolves ``.`` and ``..``, and
reads a value that begins with ``@`` from a file. Sources: command/base_helpers.go of OpenBao, and kv-builder.
"""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from typing import Optional

from .products import OPENBAO


def format_command(
    action: str,
    *names: str,
    flags: Optional[Mapping[str, str]] = None,
    fields: Optional[Mapping[str, str]] = None,
    product: Optional[str] = None,
) -> str:
    """Return a command for a shell, or "" if the CLI would change one of its names or values.

    Args:
        action: our own text for the shell, such as ``write -f``.
        names: the paths, accessors or IDs that follow it.
        flags: the flags whose value is a name, such as ``path`` of ``audit enable``.
        fields: the body of the request.
    """
    flags, fields = flags or {}, fields or {}
    if not all(map(is_exact_name, [*names, *flags.values(), *fields])) or not all(map(_is_literal, fields.values())):
        return ""
    words = [f"-{flag}={value}" for flag, value in flags.items()]
    if any(name.startswith("-") for name in names):
        words.append("--")
    words += [*names, *(f"{field}={value}" for field, value in fields.items())]
    return " ".join(["bao" if product == OPENBAO else "vault", action, *map(shlex.quote, words)])


def is_exact_name(name: str) -> bool:
    """Return whether a name survives a screen, and a program that cleans paths."""
    has_plain_segments = not {"", ".", ".."} & set(name.split("/"))
    return name.isprintable() and name == name.strip() and has_plain_segments


def _is_literal(value: str) -> bool:
    """A backslash escapes the ``@``, and ``-`` stands for the standard input."""
    return value.isprintable() and value == value.strip() and value != "-" and not value.startswith(("@", "\\"))
