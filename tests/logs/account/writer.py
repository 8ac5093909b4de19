# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An application that writes numbered lines, rotates its file, and keeps its own ledger."""

from __future__ import annotations

import re
from collections import Counter

WORD = "order="
"""Each line has this word once."""

_EQUAL = f"{WORD}none the same text again".encode()
_ENDINGS = (
    b"plain",
    "Gr\u00fc\u00dfe \u65e5\u672c\u8a9e \U0001f525".encode(),
    b"invalid \xff\xfe and cut \xe6\x97 bytes",
    b"a cut character at the end \xe6\x97",
    b"\"double\" 'single' back\\slash \\n \\u0041",
    b"{{ 6 * 7 }} {% raw %} ${HOSTNAME}",
    b"tab\t escape\x1b[31m bell\x07 delete\x7f return\r end",
    "separators \u2028 \u0085 end".encode(),
    b'files: [1.000000000, {"log":"nested"}]',
)


def simplify(text):
    """Return a text without its invalid UTF-8, whose bytes Fluent Bit maps to the private use area."""
    return re.sub("[\ue080-\ue0ff]", "", text)


class Writer:
    """Writes app.log in a directory. `ledger` counts the lines by their text."""

    def __init__(self, directory, random):
        self.ledger = Counter()
        self._directory = directory
        self._random = random
        self._file = directory / "app.log"
        self._rotations = 0
        directory.mkdir(parents=True)
        self._file.touch()

    def write(self, count, padding=b""):
        """Append lines. Some of them have equal text."""
        first = self.ledger.total()
        lines = [self._compose(number, padding) for number in range(first, first + count)]
        self.ledger.update(line.decode(errors="ignore") for line in lines)
        with self._file.open("ab") as file:
            file.write(b"\n".join(lines) + b"\n")

    def rotate(self, pattern):
        """Rename the file to a pattern such as app.{}.log, and start a new one."""
        self._rotations += 1
        self._file.rename(self._directory / pattern.format(self._rotations))
        self._file.touch()

    def _compose(self, number, padding):
        if self._random.random() < 0.1:
            return _EQUAL
        return f"{WORD}{number} ".encode() + padding + self._random.choice(_ENDINGS)
