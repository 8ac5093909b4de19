# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A store as a value. The input layer makes it with `read_stores`, every job takes it, and `open_store` connects."""

from __future__ import annotations

import os
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Annotated, Any

from ..snapshot.authentication import KEY_OPTION
from .base import TYPES, get_type
from .credentials import CREDENTIALS
from .identity import identify, is_same_store
from .options import BACKUP_OPTIONS, Resolve, get_options, parse_stores

AGE_OPTIONS = ("age_recipients", "age_identity")
PROBE = {"timeout": 5, "retries": 0}
"""A bucket that is lost must not delay a playbook twice."""


class StoreSpec(Mapping[str, Any]):
    """The parsed options of one store, which cannot change. doc_fragments/store.py documents each of them.

    The options may have credentials. Only the place appears in a repr, and neither JSON nor YAML can serialize the
    value: code that means to store the options says so with ``dict(store)``.

    Args:
        options: a result of the parser, such as validated options of a module. A value of None counts as not
            set. Without options, the value is false, and means that there is no store.

    Attributes:
        identity: equal for all spellings of one place.
        label: the place for messages and for stored files.
    """

    def __init__(self, options: Mapping[str, Any] | None = None) -> None:
        self._options = dict(options or {})
        self.identity = identify(self._options)
        self.label = self.identity.label

    @classmethod
    def of_directory(cls, path: str | os.PathLike[str]) -> StoreSpec:
        """Return the store in a directory."""
        return cls({"type": "filesystem", "path": os.fspath(path)})

    def __getitem__(self, name: str) -> Any:
        return self._options[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._options)

    def __len__(self) -> int:
        return len(self._options)

    def __repr__(self) -> str:
        return f"<StoreSpec {self.label}>"

    def __or__(self, options: Mapping[str, Any]) -> StoreSpec:
        return StoreSpec({**self, **options})

    @property
    def is_directory(self) -> bool:
        """Whether the store is a directory, and not a bucket."""
        return self.get("type") == "filesystem"

    @property
    def has_credentials(self) -> bool:
        """Whether the options have a key, instead of leaving that to the role of the machine."""
        return bool(self.key)

    @property
    def key(self) -> dict[str, Any]:
        """The credentials among the options."""
        return {name: self[name] for name in CREDENTIALS if self.get(name)}

    @property
    def lacks_age_identity(self) -> bool:
        """Whether the options can encrypt a snapshot, but cannot decrypt it."""
        return bool(self.get("age_recipients")) and not self.get("age_identity")

    @property
    def needs_optional_packages(self) -> bool:
        """Whether the store needs compiled packages, for its SDK or for age."""
        return any(map(self.get, AGE_OPTIONS)) or get_type(self.get("type")).needs_optional_packages

    def find_in(self, others: Iterable[StoreSpec]) -> StoreSpec | None:
        """Return the first of the others that this store names. It may omit their endpoint_url."""
        return next((other for other in others if is_same_store(self, other)), None)

    def without(self, names: Container[str]) -> StoreSpec:
        """Return the store without these options."""
        return StoreSpec({name: value for name, value in self.items() if name not in names})

    def without_unset(self) -> StoreSpec:
        """Return the store without the options that are None."""
        return StoreSpec({name: value for name, value in self.items() if value is not None})

    def for_record(self) -> StoreSpec:
        """Return the store for a quick request to the kit's record, which is neither encrypted nor signed."""
        plain = self.without((*AGE_OPTIONS, KEY_OPTION))
        return plain if self.is_directory else plain | PROBE

    def merge(self, given: Mapping[str, Any]) -> StoreSpec:
        """Return the store with the given options. Unlike with ``|``, new credentials replace all of its own."""
        kept = self.without(CREDENTIALS) if any(map(given.get, CREDENTIALS)) else self
        return kept | given

    def in_folder(self, folder: str) -> StoreSpec:
        """Return the store in a folder of this one."""
        if self.is_directory:
            return self | {"path": os.path.join(self["path"], folder)}
        return self | {"prefix": f"{self.identity.prefix}/{folder}".lstrip("/")}


STORES_SPEC: dict[str, dict[str, Any]] = {
    "stores": {
        "type": "list",
        "elements": "dict",
        "required": True,
        "context": {"normalize": parse_stores},
        "options": {
            "url": {"type": "str"},
            **BACKUP_OPTIONS,
            "type": {"type": "str", "choices": sorted(TYPES)},
            **{name: spec for kind in TYPES for name, spec in get_options(kind).items()},
        },
    },
}
"""Options of every module that writes or reads snapshots in stores."""
Stores = Annotated[list[StoreSpec], STORES_SPEC["stores"]]
"""The annotation of stores behind the door. Ansible checks their options, and masks their secrets."""


def read_stores(value: object, name: str = "the store", resolve: Resolve = None) -> list[StoreSpec]:
    """Return the stores of a variable or of a stored file. See `parse_store`. Raises StoreError."""
    if isinstance(value, list) and not resolve and all(isinstance(item, StoreSpec) for item in value):
        return list(value)
    return [StoreSpec(options) for options in parse_stores(value, name, resolve)]
