# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the protobuf decoder."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import DataError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.protobuf import (
    Message,
    encode_field,
    encode_varint,
    read_field,
)
from hypothesis import given, seed
from hypothesis import strategies as st


@seed(1)
@given(st.integers(0, 2**64 - 1), st.integers(4, 2**29 - 1), st.binary(max_size=200))
def test_a_field_is_found_behind_fields_of_every_type(number, field, value):
    others = b"\x08" + encode_varint(number) + b"\x11" + number.to_bytes(8, "little") + b"\x1d\x07\0\0\0"
    data = others + encode_field(field, encode_field(1, value))
    assert [Message(data).get_number(one) for one in (1, 2, 3)] == [number, number, 7]
    assert read_field(data, field, 1) == value
    with pytest.raises(DataError):
        read_field(data[:-1], field)


@pytest.mark.parametrize("data", [b"\x08", b"\x08" + b"\xff" * 11, b"\x0f", b"\x0d\0", b"\x0a\x01\xff"])
def test_a_damaged_message_is_an_error(data):
    with pytest.raises(DataError):
        Message(data).get_text(1)
