# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write MessagePack. The fixed examples follow its specification."""

from __future__ import annotations

from contextlib import suppress

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.messagepack import (
    Extension,
    decode,
    encode,
    skip,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import chunks
from hypothesis import given
from hypothesis import strategies as st

INTEGERS = st.integers(-(2**63), 2**64 - 1)
SCALARS = st.one_of(st.none(), st.booleans(), INTEGERS, st.floats(allow_nan=False), st.text(max_size=40))
VALUES = st.recursive(SCALARS, lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner), max_leaves=20)


@pytest.mark.parametrize(
    ("digits", "value"),
    [
        ("7f", 127),
        ("e0", -32),
        ("cd0100", 256),
        ("d1ff00", -256),
        ("ca3fc00000", 1.5),
        ("d90161", "a"),
        ("c5000161", "a"),
        ("dc0002c0c2", [None, False]),
        ("de0001a16101", {"a": 1}),
        ("d40561", Extension(5, b"a")),
        ("c702056162", Extension(5, b"ab")),
    ],
)
def test_the_forms_that_only_other_programs_write_are_read(digits, value):
    data = bytes.fromhex(digits)
    assert decode(data) == (value, len(data))
    assert skip(data, 0) == len(data)


@pytest.mark.parametrize("size", [15, 16, 31, 32])
def test_a_value_at_the_limit_of_a_short_form_is_read_back(size):
    value = ["a" * size, [0] * size, dict.fromkeys(map(str, range(size)))]
    assert decode(encode(value))[0] == value


@given(VALUES)
def test_a_value_is_read_back(value):
    data = encode(value)
    assert decode(data + b"next") == (value, len(data))
    assert skip(data + b"next", 0) == len(data)


@given(VALUES, st.integers(min_value=0))
def test_an_incomplete_value_is_refused(value, position):
    data = encode(value)
    incomplete = data[: position % len(data)]
    for read in (decode, skip):
        with pytest.raises(ValueError, match="incomplete"):
            read(incomplete, 0)


@given(st.integers(0, 2**31 * 10**9), st.dictionaries(st.text(), SCALARS))
def test_a_line_of_a_chunk_is_read_back(time, fields):
    content = chunks.pack("files", chunks.encode(time, fields))
    assert list(chunks.decode(chunks.unpack(content))) == [(time, fields)]


@given(st.binary(max_size=60))
def test_damaged_records_raise_only_value_error(records):
    with suppress(ValueError):
        list(chunks.decode(records))
