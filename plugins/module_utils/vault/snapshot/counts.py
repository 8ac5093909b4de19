# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the keys in the storage entries of a snapshot's state.bin.

Source of the format: Vault's ``physical/raft/fsm.go`` (``writeTo``) and ``physical/raft/varint.go``. Every entry is a
uvarint length and a protobuf ``StorageEntry`` with ``string key = 1`` and ``bytes value = 2``; an empty value is left
out. Other fields are never written; any field after the value is skipped. Keys are readable, values are encrypted
by Vault's barrier.
"""

from __future__ import annotations

from ...base.errors import SnapshotCorruptError
from ...base.untrusted import DataError
from ...formats.protobuf import read_varint
from .expiring import LastingKeys
from .lease_tokens import LeaseTokens
from .passport import AUDIT_TABLES, KEY_ENTRIES, LEADERS, MAX_KEY_ENTRY_BYTES, PREFIXES, PassportCollector

MAX_ENTRY = 128 * 2**20
"""Later readers hold a whole entry in memory. By default, a server accepts 1 MiB (``max_entry_size``)."""
MAX_KEY = 32768
"""This is MaxKeySize of bbolt."""
MAX_PREFIXES = 256
MAX_PREFIX_LENGTH = 128
OTHER = "other"

_LEASE_PREFIXES = frozenset({b"sys/expire", b"sys/token"})
_KEY_TAG = 0x0A
_VALUE_TAG = 0x12


def describe_key_loss(count: int, earlier_count: int, max_percent: float) -> str | None:
    """Describe a loss of lasting keys that is large enough to flag a snapshot, or return None."""
    if count >= earlier_count * (1 - max_percent / 100):
        return None
    return f"{count} lasting keys, down from {earlier_count} (a loss of more than {max_percent:g}%)"


class EntryCounter:
    """Read state.bin in chunks and count its entries by the first part of their keys.

    A prefix is a key's first path segment, or the first two under ``sys`` (``core``, ``logical``, ``sys/token``). At
    most ``MAX_PREFIXES`` are counted separately. The rest count as ``other``. The same pass fills `passport`. The
    memory usage does not depend on the size of state.bin.

    Args:
        size: length of state.bin in bytes, used to detect an oversized entry from its header.
    """

    def __init__(self, size: int) -> None:
        self._size = size
        self._base = 0
        self._skip = 0
        self._carry = b""
        self._counts: dict[bytes, int] = {}
        self._other = 0
        self._lasting = LastingKeys()
        self.passport = PassportCollector()
        self.lease_tokens = LeaseTokens()

    @property
    def entries(self) -> int:
        """Number of entries so far."""
        return sum(self._counts.values()) + self._other

    def feed(self, data: bytes) -> None:
        """Read the next bytes of state.bin.

        Raises:
            SnapshotCorruptError: an entry is malformed or too large, or reaches beyond the end of state.bin.
        """
        if self._skip >= len(data):
            self._skip -= len(data)
            self._base += len(data)
            return
        if self._carry:
            data = self._carry + data
            self._carry = b""
        counts = self._counts
        keys = []
        length = len(data)
        remaining_bytes = self._size - self._base
        start = pos = self._skip
        # This loop runs once per entry, half a million times in 512 MiB of small secrets. For speed, it decodes
        # one-byte and two-byte lengths inline and relies on IndexError to detect the end of the data.
        try:
            while pos < length:
                start = pos
                size = data[pos]
                pos += 1
                if size > 127:
                    high = data[pos]
                    if high < 128:
                        size += (high << 7) - 128
                        pos += 1
                    else:
                        size, pos = self._uvarint(data, start, start)
                stop = pos + size
                if stop > remaining_bytes:
                    raise self._malformed(start, f"is {size} bytes long, which is more than the rest of state.bin")
                if data[pos] != _KEY_TAG:
                    raise self._malformed(start, "does not begin with a key")
                key_length = data[pos + 1]
                pos += 2
                if key_length > 127:
                    key_length, pos = self._uvarint(data, pos - 1, start)
                key_end = pos + key_length
                if not 0 < key_length <= MAX_KEY or key_end > stop:
                    raise self._malformed(start, f"has an invalid key length of {key_length} bytes")
                if key_end < stop:
                    value_length = data[key_end + 1]
                    value = key_end + 2
                    if value_length > 127:
                        high = data[value]
                        if high < 128:
                            value_length += (high << 7) - 128
                            value += 1
                        else:
                            value_length, value = self._uvarint(data, key_end + 1, start)
                    if data[key_end] != _VALUE_TAG or value + value_length > stop:
                        raise self._malformed(start, "does not consist of a key and a value")
                elif key_end > length:
                    raise IndexError  # noqa: TRY301
                key = data[pos:key_end]
                if not key.isascii():
                    self._check_text(key, start)
                head = key.partition(b"/")[0]
                if head == b"sys":
                    head = b"/".join(key.split(b"/", 2)[:2])
                if head in PREFIXES:
                    self._add_to_passport(key, data, key_end, stop)
                if head in _LEASE_PREFIXES:
                    self.lease_tokens.add(key, stop - key_end)
                if head in counts:
                    counts[head] += 1
                else:
                    self._new_prefix(head)
                keys.append(key)
                pos = stop
        except IndexError:
            self._carry = data[start:]
            self._skip = 0
            self._base += start
        else:
            self._skip = pos - length
            self._base += length
        self._lasting.add_all(keys)

    def finish(self) -> dict[str, int]:
        """Return the number of keys by prefix, sorted by prefix.

        Raises:
            SnapshotCorruptError: state.bin ends within an entry, or has no entries.
        """
        if self._carry:
            raise self._malformed(0, "is cut off by the end of state.bin")
        if not self.entries:
            raise SnapshotCorruptError("state.bin has no entries: a restore would leave Vault empty")
        self.passport.lasting_keys = self._lasting.count
        counts = {prefix.decode(): number for prefix, number in self._counts.items()}
        if self._other:
            counts[OTHER] = counts.get(OTHER, 0) + self._other
        return dict(sorted(counts.items()))

    def _add_to_passport(self, key: bytes, data: bytes, start: int, stop: int) -> None:
        """Raise IndexError if the passport needs a value that is not complete yet."""
        if key not in KEY_ENTRIES and key not in AUDIT_TABLES and not key.startswith(LEADERS):
            self.passport.add_name(key)
        elif stop - start <= MAX_KEY_ENTRY_BYTES:
            if stop > len(data):
                raise IndexError
            self.passport.add_entry(key, data[start:stop])

    def _new_prefix(self, prefix: bytes) -> None:
        if len(self._counts) < MAX_PREFIXES and len(prefix) <= MAX_PREFIX_LENGTH:
            self._counts[prefix] = 1
        else:
            self._other += 1

    def _uvarint(self, data: bytes, pos: int, start: int) -> tuple[int, int]:
        """Decode the number at pos; return it and the position after it."""
        try:
            return read_varint(data, pos, MAX_ENTRY)
        except DataError:
            raise self._malformed(start, f"has a length over the limit of {MAX_ENTRY // 2**20} MiB") from None

    def _check_text(self, key: bytes, start: int) -> None:
        try:
            key.decode()
        except UnicodeDecodeError:
            raise self._malformed(start, "has a key that is not UTF-8 text") from None

    def _malformed(self, start: int, problem: str) -> SnapshotCorruptError:
        return SnapshotCorruptError(
            f"state.bin is damaged: entry {self.entries + 1}, at byte {self._base + start}, {problem}"
        )
