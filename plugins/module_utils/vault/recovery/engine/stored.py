# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep dataclasses in the journal. Each task of the playbook is a new process, so nothing else outlives a request."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any, ClassVar

_TYPE = "@type"


@dataclass
class Stored:
    """A dataclass whose fields are values of JSON, or other stored dataclasses.

    Only the run that has written such a value reads it, so its fields can change in any release.
    """

    _types: ClassVar[dict[str, type[Stored]]] = {}

    def __init_subclass__(cls) -> None:
        Stored._types[cls.__name__] = cls

    def dump(self) -> dict[str, Any]:
        """Return the content for the journal."""
        content: dict[str, Any] = {_TYPE: type(self).__name__}
        for field in fields(self):
            value = getattr(self, field.name)
            content[field.name] = value.dump() if isinstance(value, Stored) else value
        return content

    @staticmethod
    def load(content: Mapping[str, Any]) -> Any:
        """Return the dataclass that `dump` has returned this content for."""
        kind = Stored._types[content[_TYPE]]
        values = {}
        for field in fields(kind):
            value = content[field.name]
            is_stored = isinstance(value, Mapping) and _TYPE in value
            values[field.name] = Stored.load(value) if is_stored else value
        return kind(**values)
