# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decode text as editors and shells save it. Windows PowerShell writes UTF-16, and Notepad a byte order mark (BOM)."""

from __future__ import annotations

import json
import re

UTF_16_ADVICE = "If it comes from a UTF-16 file, add the filter custodes.security_dr.file_text to the lookup."
"""For a value with a NUL. Ansible's file lookup reads every file as UTF-8."""

_NOT_TEXT = "it is not text in UTF-8 or UTF-16"
_PADDING = " \t\n\v\f\r\x85\xa0\u2028\u2029\u202f\u205f\u2060\u3000\ufeff" + "".join(map(chr, range(0x2000, 0x2010)))
_QUOTE_PAIRS = ('""', "''", "\u201c\u201d", "\u2018\u2019", "\u201e\u201c")


def decode_text(data: bytes, errors: str = "strict") -> str:
    """Return the text of a file in UTF-8 or UTF-16, without BOMs and with LF line ends.

    Args:
        errors: ``replace`` suits a format that has its own checks, such as PEM, whose comments can be in any encoding.

    Raises:
        ValueError: the data is not such text. The message is a clause that quotes nothing. The caller names the file.
    """
    try:
        text = data.decode(json.detect_encoding(data), errors)
    except UnicodeDecodeError:
        raise ValueError(_NOT_TEXT) from None
    # A file with two encodings may decode without an error, but then it has NULs.
    if errors == "strict" and "\0" in text:
        raise ValueError(_NOT_TEXT)
    # A file that was converted twice has CR CR LF. Joined files have a BOM at the start of a line.
    return re.sub(r"\r\r\n|\r\n?", "\n", text).replace("\n\ufeff", "\n")


def trim_pasted(text: str) -> str:
    """Return a name or an address without the blanks, zero-width characters and quotes that a copy brings along."""
    value = text.strip(_PADDING)
    if len(value) > 1 and value[0] + value[-1] in _QUOTE_PAIRS:
        return value[1:-1].strip(_PADDING)
    return value
