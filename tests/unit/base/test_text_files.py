# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Text gives the same result however an editor or a shell has saved it."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text

TEXT = '{"name": "Zürich"}\n\nsecond\n'


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r", "\r\r\n"])
@pytest.mark.parametrize("bom", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_encodings_and_line_ends(encoding, bom, line_end):
    assert decode_text((bom + TEXT.replace("\n", line_end)).encode(encoding)) == TEXT


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_concatenated_files(encoding):
    assert decode_text(TEXT.encode(encoding) * 2) == TEXT * 2


def test_the_hole_of_a_truncated_log_is_not_utf_16():
    assert decode_text(b"\0\0\0{}\n") == "\0\0\0{}\n"


def test_invalid_bytes_are_replaced_or_refused():
    assert decode_text(b"a\xfcb") == "a\ufffdb"
    with pytest.raises(UnicodeDecodeError):
        decode_text(b"a\xfcb", "strict")
