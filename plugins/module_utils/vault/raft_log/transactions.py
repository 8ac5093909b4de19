# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which writes of a command take effect. OpenBao logs a transaction before it checks it for conflicts.

Source of the behavior: OpenBao's ``physical/raft/fsm.go`` and ``transaction.go``.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Sequence
from itertools import groupby, islice
from typing import Any

from ...base.untrusted import DataError, load_json
from .entries import BEGIN, COMMIT, DELETE, PUT, VERIFY_LIST, VERIFY_READ, Operation
from .state import DIGEST_SIZE, State, make_digest

_SHA384 = b"\x01"


def select_writes(operations: Sequence[Operation], state: State, base_index: int) -> list[Operation]:
    """Return the puts and deletes that the server applied. Raises DataError.

    Args:
        base_index: the state knows when a key was written only after this index.
    """
    writes = [operation for operation in operations if operation.kind in (PUT, DELETE)]
    if not operations or operations[0].kind != BEGIN:
        return writes
    if operations[-1].kind != COMMIT:
        raise DataError("a transaction has no end")
    start = read_start(operations)
    known_start = start if start >= base_index else None
    if all(_passes(operation, state, known_start) for operation in operations):
        return writes
    # The snapshot can already lack the keys that this transaction deleted. Later ones must still conflict with it.
    has_no_effect = all(write.kind == DELETE and not state.get(write.key).size for write in writes)
    return writes if known_start is None and has_no_effect else []


def read_start(operations: Sequence[Operation]) -> int:
    """Return the index at which a transaction began. Raises DataError."""
    return int(_read_parameter(operations[0].value, "i", int))


def read_prefix(check: Operation) -> bytes:
    """Return the prefix that a transaction has listed. Raises DataError."""
    return str(_read_parameter(check.key, "p", str)).encode()


def _passes(check: Operation, state: State, start: int | None) -> bool:
    """Like the server, skip a check if its subject was not written after the start of the transaction."""
    if check.kind == VERIFY_READ:
        if start is not None and state.get(check.key).written <= start:
            return True
        digest = state.read_digest(check.key) or make_digest(check.key, b"")
    elif check.kind == VERIFY_LIST:
        prefix, after = read_prefix(check), _read_parameter(check.key, "a", str).encode()
        folder = b"" if prefix in (b"", b"/") else prefix.removesuffix(b"/") + b"/"
        if start is not None and not state.has_write(folder, start):
            return True
        limit = _read_parameter(check.key, "l", int)
        names = islice(_iter_names(state, prefix, after), limit if limit > 0 else None)
        digest = make_digest(check.key, b"\n".join(names))
    else:
        return True
    if not check.value.startswith(_SHA384):
        raise DataError("a transaction has an unknown type of checksum")
    return digest == check.value[1 : 1 + DIGEST_SIZE]


def _iter_names(state: State, prefix: bytes, after: bytes) -> Iterator[bytes]:
    first = posixpath.normpath(prefix + b"/" + after if prefix else after)
    if not after or not first.startswith(prefix):
        first = prefix
    paths = (key[len(prefix) :].partition(b"/") for key in state.iter_keys(prefix, first))
    names = groupby(name + slash for name, slash, _rest in paths)
    return (name for name, _keys in names if not after or name > after)


def _read_parameter(data: bytes, name: str, kind: type) -> Any:
    try:
        value = load_json(data)[name]
    except (LookupError, TypeError, ValueError):
        value = None
    is_too_large = isinstance(value, int) and abs(value) >= 2**63
    if is_too_large or not isinstance(value, kind):
        raise DataError("a transaction has unknown parameters")
    return value
