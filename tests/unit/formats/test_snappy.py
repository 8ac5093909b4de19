# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each element of the format. The integration tests read the streams of real servers."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import DataError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.snappy import decompress
from hypothesis import given, strategies

START = b"\xff\x06\x00\x00sNaPpY"


def frame(kind, data):
    return bytes([kind]) + (len(data) + 4).to_bytes(3, "little") + bytes(4) + data


@pytest.mark.parametrize(
    ("block", "content"),
    [
        (b"\x07\x08xab\x01\x02", b"xababab"),
        (b"\x05\x08xab\x06\x03\x00", b"xabxa"),
        (b"\x04\x08xab\x03\x01\x00\x00\x00", b"xabb"),
        (b"\x46\xf0\x45" + b"y" * 70, b"y" * 70),
    ],
)
def test_literals_and_copies(block, content):
    assert decompress(START + frame(0, block) + frame(1, b"!")) == content + b"!"


@given(strategies.binary(max_size=40))
def test_any_block_is_bounded_or_refused(block):
    try:
        content = decompress(START + frame(0, block))
    except DataError:
        content = b""
    assert len(content) <= 2**17
