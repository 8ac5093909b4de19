# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The entries of a snapshot that hold its seal and its encrypted keys. They are near its start."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from ...formats.protobuf import encode_field, read_field
from ...vault_api.login.key_shares import iter_choices
from .archive import READ_SIZE, SnapshotReader
from .key_check import decrypt_root_key, opens_entry
from .passport import KEYRING, STORED_KEYS, Passport, PassportCollector


@dataclass(frozen=True)
class Keys:
    """The start of a snapshot. See `SnapshotReader.read_keys` and `SnapshotReader.key_entries`."""

    passport: Passport
    entries: Mapping[bytes, bytes]

    @classmethod
    def read(cls, chunks: Iterable[bytes]) -> Keys:
        """Read only the start. Raises SnapshotCorruptError."""
        reader = SnapshotReader()
        passport = reader.read_keys(chunks)
        return cls(passport, reader.key_entries)

    @classmethod
    def read_file(cls, path: Path) -> Keys:
        """Read the start of a verified file. Raises SnapshotCorruptError and OSError."""
        with path.open("rb") as file:
            return cls.read(iter(partial(file.read, READ_SIZE), b""))

    def with_values(self, values: Mapping[bytes, bytes]) -> Keys:
        """Return the keys after some entries have changed. Its passport describes only the seal and the keys."""
        collector = PassportCollector()
        collector.entries = {**self.entries, **{name: encode_field(2, value) for name, value in values.items()}}
        return Keys(collector.finish(), collector.entries)

    def find_root_key(self, key_shares: Sequence[str]) -> bytes | None:
        """Return the root key under a Shamir seal, or None. Shares from before or after a rekey may be among these."""
        ciphertext = self._read(STORED_KEYS, 1)
        choices = iter_choices(key_shares, self.passport["threshold"] or 1)
        return next(filter(None, (decrypt_root_key(choice, ciphertext) for choice in choices)), None)

    def is_opened_by(self, root_key: bytes) -> bool:
        """Return whether the root key decrypts the keyring, which has the keys of all other entries."""
        return opens_entry(root_key, KEYRING, self._read(KEYRING))

    def _read(self, name: bytes, *fields: int) -> bytes:
        try:
            return read_field(self.entries[name], 2, *fields)
        except (LookupError, ValueError):
            return b""
