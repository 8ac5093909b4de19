# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Carry a file name that is not UTF-8 through the options and the result of a module.

Python has a lone surrogate for each such byte. Ansible refuses a result with one, and cannot log such an option. So
they are escaped while Ansible has them, and the module and its action get the real name back.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any

_MARK = "has_escaped_bytes"
_BYTE = re.compile("[\udc80-\udcff]")
_ESCAPED_BYTE = re.compile(r"\\u(dc[89a-f][0-9a-f])")
_FOR_DISPLAY = ("msg", "invocation", "exception")


def escape_bytes(value: Any) -> Any:
    """Return a copy without surrogates in its texts."""
    return _change_texts(value, lambda text: _BYTE.sub(lambda match: f"\\u{ord(match[0]):x}", text))


def restore_bytes(value: Any) -> Any:
    """Return the value that `escape_bytes` has changed."""
    return _change_texts(value, lambda text: _ESCAPED_BYTE.sub(lambda match: chr(int(match[1], 16)), text))


def pack_names(result: dict[str, Any]) -> dict[str, Any]:
    """Return the result of a module in a form that Ansible accepts."""
    packed = escape_bytes(result)
    return result if packed == result else {**packed, _MARK: True}


def unpack_names(result: dict[str, Any]) -> dict[str, Any]:
    """Return the result that `pack_names` was given. Its message stays escaped."""
    if not result.pop(_MARK, False):
        return result
    return {name: value if name in _FOR_DISPLAY else restore_bytes(value) for name, value in result.items()}


def _change_texts(value: Any, change: Callable[[str], str]) -> Any:
    if isinstance(value, Mapping):
        return {_change_texts(key, change): _change_texts(item, change) for key, item in value.items()}
    if isinstance(value, list):
        return [_change_texts(item, change) for item in value]
    return change(value) if isinstance(value, str) else value
