# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tamper-evident drill records: each record contains its own hash and the hash of the previous record.

Anyone with write access to the directory can rebuild the hash chain. To detect a rebuilt chain, sign the records or
store a hash elsewhere, such as in the drill's ticket.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import read_json
from ...base.errors import DrillError, FileError
from .versions import check_version

UNHASHED_FIELDS = ("sha256", "signature")
"""Fields that the hash does not cover."""

Record = Mapping[str, Any]


def canonical_json(record: Record) -> bytes:
    """Return the bytes that are hashed: the record as compact UTF-8 JSON with sorted keys, excluding UNHASHED_FIELDS.

    Raises:
        DrillError: the record has a value that is not valid JSON.
    """
    hashed_fields = {name: value for name, value in record.items() if name not in UNHASHED_FIELDS}
    try:
        text = json.dumps(hashed_fields, sort_keys=True, separators=(",", ":"), ensure_ascii=False, allow_nan=False)
        return text.encode()
    except (ValueError, TypeError) as error:
        raise DrillError(
            f"Cannot hash the drill record: it contains a value that is not valid JSON: {error}."
        ) from error


def digest(record: Record) -> str:
    """Return the SHA-256 of a record in hexadecimal. Raises DrillError."""
    return hashlib.sha256(canonical_json(record)).hexdigest()


def link(record: Record, newest: Optional[tuple[str, Record]]) -> dict[str, Any]:
    """Return the record with its hash and the hash of the previous record.

    Args:
        newest: file name and content of the newest existing record. None for the first record.

    Raises:
        DrillError: the record has a value that is not valid JSON.
    """
    previous = None if newest is None else {"file": newest[0], "sha256": newest[1]["sha256"]}
    linked = {**record, "previous": previous}
    return {**linked, "sha256": digest(linked)}


def find_problems(records: Sequence[tuple[str, Record]], known_sha256: Optional[str] = None) -> list[str]:
    """Return an error message for each record that was modified, removed, added or reordered.

    Args:
        records: file name and content of each record, oldest first.
        known_sha256: a record's hash, kept outside the directory. If None, the function cannot detect that the
            newest records were removed.
    """
    messages = []
    predecessor: Optional[tuple[str, Record]] = None
    for name, record in records:
        messages += _check_record(name, record, predecessor)
        predecessor = (name, record)
    if known_sha256 and known_sha256 not in [record.get("sha256") for _name, record in records]:
        messages.append(
            f"No record has the hash {known_sha256}: the newest records were removed, or all records were rewritten."
        )
    return messages


def list_unchecked(records: Sequence[tuple[str, Record]], known_sha256: Optional[str]) -> list[str]:
    """Return a message for each kind of tampering that `find_problems` cannot detect with the same arguments."""
    hashes = [record.get("sha256") for _name, record in records]
    if not known_sha256 or known_sha256 not in hashes:
        return [
            (
                "No known hash was compared. Without one, this check cannot detect whether the newest records "
                "were removed or all records were rewritten."
            )
        ]
    position = hashes.index(known_sha256)
    if position == len(records) - 1:
        return []
    return [
        (
            f"The known hash belongs to {records[position][0]}, which is not the newest record. This check cannot "
            "detect whether later records were removed, added or rewritten."
        )
    ]


def _check_hash(name: str, record: Record) -> list[str]:
    messages = []
    try:
        if record.get("sha256") != digest(record):
            messages.append(f"{name} was modified after it was written: its hash does not match.")
    except DrillError as error:
        messages.append(f"{name}: {error}")
    return messages


def _check_record(name: str, record: Record, predecessor: Optional[tuple[str, Record]]) -> list[str]:
    messages = _check_hash(name, record)
    if "id" in record and name != f"drill-{record['id']}.json":
        messages.append(f"{name} was renamed: its name does not match its ID.")
    previous = record.get("previous")
    expected = None if predecessor is None else {"file": predecessor[0], "sha256": predecessor[1].get("sha256")}
    if previous == expected:
        return messages
    if expected is None:
        messages.append(
            f"{name} is the oldest record here, but its previous record {_get_file_name(previous)} is missing."
        )
    elif not isinstance(previous, Mapping):
        messages.append(f"{name} has no previous record, but {expected['file']} is older.")
    elif previous.get("file") == expected["file"]:
        messages.append(f"{name} contains a hash for {expected['file']} that does not match that record.")
    else:
        messages.append(
            f"The previous record of {name} is {_get_file_name(previous)}, but the directory has {expected['file']} in "
            "its place: a record was removed, added or renamed."
        )
    return messages


def _get_file_name(previous: Any) -> str:
    return str(previous.get("file")) if isinstance(previous, Mapping) else repr(previous)


def read_records(directory: Path) -> list[tuple[str, dict[str, Any]]]:
    """Return the file name and content of each finished record in a directory, oldest first.

    Raises:
        DrillError: records cannot be read. The message names each of them.
    """
    records, problems = [], []
    try:
        for name in sorted(path.name for path in directory.glob("drill-*.json")):
            try:
                records.append((name, read_json(directory / name, unique=True)))
                check_version(records[-1][1], directory / name)
            except FileError as error:
                problems.append(str(error))
    except OSError as error:
        problems.append(str(error))
    if problems:
        problems += [message for name, record in records for message in _check_hash(name, record)]
        raise DrillError(f"Cannot read the drill records in {directory}: {' '.join(problems)}")
    return records
