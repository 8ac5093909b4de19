# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A store as a value: its parsed options and its identity. `open_store` turns it into a connection."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Any

from .base import get_type
from .credentials import CREDENTIALS, has_credentials
from .identity import identify, is_same_store
from .options import parse_stores


class StoreSpec(Mapping[str, Any]):
    """The options of one store, which cannot change.

    Attributes:
        identity: equal for all spellings of one place.
        label: the place for messages and for stored files.
    """

    def __init__(self, options: Mapping[str, Any]) -> None:
        self._options = dict(options)
        self.identity = identify(options)
        self.label = self.identity.label

    def __getitem__(self, name: str) -> Any:
        return self._options[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._options)

    def __len__(self) -> int:
        return len(self._options)

    @property
    def is_directory(self) -> bool:
        """Whether the store is a directory, and not a bucket."""
        return self.get("type") == "filesystem"

    @property
    def has_credentials(self) -> bool:
        """Whether the options have a key, instead of leaving that to the role of the machine."""
        return has_credentials(self)

    @property
    def lacks_age_identity(self) -> bool:
        """Whether the options can encrypt a snapshot, but cannot decrypt it."""
        return bool(self.get("age_recipients")) and not self.get("age_identity")

    @property
    def needs_optional_packages(self) -> bool:
        """Whether the store needs compiled packages, for its SDK or for age."""
        uses_age = any(name.startswith("age_") for name in self)
        return uses_age or get_type(self["type"]).needs_optional_packages

    def find_in(self, others: Iterable[StoreSpec]) -> StoreSpec | None:
        """Return the first of the others that this store names. It may omit their endpoint_url."""
        return next((other for other in others if is_same_store(self, other)), None)

    def without(self, names: Container[str]) -> StoreSpec:
        """Return the store without these options."""
        return StoreSpec({name: value for name, value in self.items() if name not in names})

    def merge(self, given: Mapping[str, Any]) -> StoreSpec:
        """Return the store with the given options. New credentials replace all of its credentials."""
        kept = self.without(CREDENTIALS) if has_credentials(given) else self
        return StoreSpec(dict(kept) | dict(given))


def read_stores(value: object, name: str = "the store") -> list[StoreSpec]:
    """Return the stores of a variable, in any form that `parse_stores` accepts. Raises StoreError."""
    return [StoreSpec(options) for options in parse_stores(value, name)]
