# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the statements of the baseline's text files, so that a later scan can show what was added and removed.

The file has no copy of a secret: it holds a digest of each statement, and the text that a finding may show. Its first
line has the format. Each further line has a key, a blank, and the statements as JSON.
"""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Any, Optional

from ...base.disk.files import new_file
from ...base.disk.paths import open_for_reading
from ...base.errors import FileError
from ...base.host.budgets import Budget
from ...base.untrusted import DataError, load_json
from ..state import records
from .inventory import Reader
from .items import Item

if TYPE_CHECKING:
    from .statements import Statement, Syntax

FORMAT = 1
MAX_USER_BYTES = 256 * 2**10
"""Maximum content to keep for each user other than root. The search for secrets is slow."""

_HEADER = b"format %d\n"
_NOTE = "known_lines"


class KnownLines:
    """The record in a state directory. Without it, a finding shows the whole file, and says so."""

    def __init__(self, directory: str) -> None:
        self._path = os.path.join(directory, records.LINES)

    @cached_property
    def _rows(self) -> Optional[dict[bytes, bytes]]:
        """None if a later release has written the file."""
        with suppress(OSError), open_for_reading(self._path, own=True) as file:
            header = file.readline(100)
            if header == _HEADER % FORMAT:
                return {line.partition(b" ")[0]: line for line in file}
            if header.startswith(b"format "):
                return None
        return {}

    def find(self, path: str, item: Item) -> Optional[list[Statement]]:
        """Return the statements of an item, or None if they are not recorded."""
        from .statements import Statement  # noqa: PLC0415 - most runs find no change

        row = (self._rows or {}).get(_make_key(path, item), b"")
        with suppress(DataError, TypeError):
            return [Statement(*fields) for fields in load_json(row.partition(b" ")[2], [[str]], surrogates=True)]
        return None

    def refresh(
        self, legitimate: Mapping[str, Item], present: Mapping[str, Item], reader: Reader, notes: dict[str, Any]
    ) -> None:
        """Call `update`, unless the `notes` of the scan show that it would add nothing."""
        unchanged = [path + item.sha256 for path, item in legitimate.items() if present.get(path) == item]
        signature = hashlib.sha256(os.fsencode("\0".join(sorted(unchanged)))).hexdigest()
        if notes.get(_NOTE) != [signature, self._measure()] and self.update(legitimate, reader):
            notes[_NOTE] = [signature, self._measure()]

    def _measure(self) -> int:
        with suppress(OSError):
            return os.lstat(self._path).st_size
        return 0

    def update(self, legitimate: Mapping[str, Item], reader: Reader) -> bool:
        """Record those items whose content is still on the host, and forget all other files. Return the success."""
        from .statements import Syntax, find_syntax  # noqa: PLC0415 - most runs find no change

        if self._rows is None:
            return False
        budget, rows = Budget(MAX_USER_BYTES, 0), {}
        syntaxes = {path: find_syntax(item.rule, path) for path, item in legitimate.items() if item.sha256}
        # If the users have too many files, their keys and their jobs matter most.
        for path in sorted(syntaxes, key=lambda path: syntaxes[path] not in (Syntax.KEYS, Syntax.CRONTAB)):
            syntax, item, payer = syntaxes[path], legitimate[path], reader.find_payer(path)
            if syntax is None or (payer and budget.get_rest(payer) <= 0):
                continue
            key = _make_key(path, item)
            row = self._rows.get(key) or _build_row(syntax, path, item, reader.read_evidence(path))
            if row:
                budget.charge(payer, len(row))
                rows[key] = row
        if rows == self._rows:
            return True
        try:
            with new_file(self._path) as file:
                file.writelines([_HEADER % FORMAT, *rows.values()])
        except FileError:
            # The scan reports a state directory that it cannot write.
            return False
        return True


def _make_key(path: str, item: Item) -> bytes:
    """The path is part of the key, so that a user's link to a file of root does not find that file's lines."""
    return hashlib.sha256(os.fsencode(path + item.sha256)).hexdigest()[:32].encode()


def _build_row(syntax: Syntax, path: str, item: Item, content: Optional[bytes]) -> bytes:
    from . import excerpt, statements  # noqa: PLC0415 - most runs find no change

    if content is None or hashlib.sha256(content).hexdigest() != item.sha256:
        return b""
    found = statements.split(syntax, content)
    if found is None:
        return b""
    shown = [[digest, excerpt.show(syntax, text)] for digest, text in found]
    return b"%s %s\n" % (_make_key(path, item), json.dumps(shown, separators=(",", ":")).encode())
