# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the parser for HCL and its JSON form, with examples and with seeded properties."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import DataError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import hcl
from hypothesis import given, seed
from hypothesis import strategies as st

PARTS = [*'{}[]=:,"\\#\n\r $aé1', "${", "/*", "*/", "<<E\n", "\nE\n", "true", "a = ", "\0", "\U0001f511"]
TEXTS = st.lists(st.sampled_from(PARTS), max_size=8).map("".join)
SCALARS = TEXTS | st.booleans() | st.integers(-(2**63), 2**63 - 1) | st.floats(allow_nan=False, allow_infinity=False)
OPTIONS = st.dictionaries(TEXTS, SCALARS, min_size=1, max_size=4)
GAPS = st.sampled_from([" ", "\r\n", ' # "}\n', " // a = 1\n", " /* {\n */ "])


def read(text):
    return hcl.decode(hcl.parse(text))


def spell(options, gap):
    tokens = [
        token for key, value in options.items() for token in (hcl.format_scalar(key), "=", hcl.format_scalar(value))
    ]
    return gap.join(["seal", "x", "{", *tokens, "}"])


@pytest.mark.parametrize(
    ("text", "value"),
    [
        (r'a = "\"\\\t\101\xc3\xa9\u00e9 # //"', '"\\\tAéé # //'),
        (r'a = "${f("\n", {})}\n"', '${f("\\n", {})}\n'),
        ('a = <<E\r\n "b" # c\r\nE\r\n', ' "b" # c\n'),
        ("a = <<-E\n   b\n  c\n  E\n", " b\nc\n"),
        ("a = <<-E\n   b\nc\n  E\n", "   b\nc\n"),
        ("a = [0x1f, 010, -1.5e1, true, [],]", [31, 8, -15.0, True, []]),
        ('a = 1, "a" = 2', 2),
        ("a = { b = 1 } a { b = 2 }", [{"b": 1}, {"b": 2}]),
        ('{"a": [{"b": null}, {"b": "${",}]}', [{"b": ""}, {"b": "${"}]),
    ],
)
def test_values(text, value):
    assert read(text) == {"a": value}


@pytest.mark.parametrize(
    "text",
    [
        *("s3cret", "a = s3cret", 'a = "s3cret\n"', "a {", "}", "a b = {}", "/*", r'a = "\q"', "a = [1 2]", "a = 09"),
        *("a = <<E\ns3cret", "# \udc80", '{"a": 1 "b": 2}', '{"a": 1', "a = 1e999", "a = " + "9" * 5000),
        *("a {" * 2000, "a = " + "[" * 2000, '{"a":' * 2000, "a " * 2000 + "{}"),
    ],
    ids=lambda text: ascii(text[:16]),
)
def test_an_error_has_the_line_and_no_content(text):
    with pytest.raises(DataError, match="line 2") as raised:
        hcl.parse(f"\n{text}")
    assert "s3cret" not in str(raised.value)


@seed(1)
@given(OPTIONS, GAPS)
def test_hcl_json_and_the_written_form_agree(options, gap):
    for text in (spell(options, gap), json.dumps({"seal": [{"x": options}]}, ensure_ascii=False)):
        [item] = hcl.parse(text).items
        assert (item.keys, hcl.decode(item.value)) == (("seal", "x"), options)
        assert read(hcl.format_item(item)) == read(text)


@seed(2)
@given(OPTIONS, GAPS, SCALARS)
def test_a_replacement_changes_nothing_else(options, gap, value):
    text = spell(options, gap)
    item = list(hcl.walk(hcl.parse(text)))[-1]
    assert hcl.replace(text, [(item.value, value)]) == spell({**options, item.keys[0]: value}, gap)


@seed(3)
@given(OPTIONS, GAPS, st.integers(0))
def test_a_block_that_is_cut_off_is_an_error(options, gap, cut):
    for text in (spell(options, gap), json.dumps(options)):
        with pytest.raises(DataError):
            hcl.parse(text[: 1 + cut % (len(text) - 1)])
