# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chain of hashes detects every kind of tampering with the drill records."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from hypothesis import given
from hypothesis import strategies as st

Records = list[tuple[str, dict[str, Any]]]
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=8,
)
KEYS = st.text(min_size=1, max_size=5)
# The key `id` is not free content, because it must match the name of the record's file.
CONTENTS = st.dictionaries(KEYS.filter(lambda key: key != "id"), VALUES, max_size=4)


def make_records(*contents: dict[str, Any]) -> Records:
    linked_records: Records = []
    for number, content in enumerate(contents):
        linked_records.append(
            (f"drill-{number:03}.json", chain.link(content, linked_records[-1] if linked_records else None))
        )
    return linked_records


RECORDS = make_records(*({"verdict": "passed", "seconds": number} for number in range(5)))


def test_intact_records_have_no_problems() -> None:
    assert chain.find_problems(RECORDS) == []
    assert chain.find_problems(RECORDS, RECORDS[-1][1]["sha256"]) == []
    assert chain.find_problems([]) == []


@pytest.mark.parametrize("index", range(5))
def test_modified_record(index: int) -> None:
    changed = [
        (name, {**record, "verdict": "failed"} if n == index else record) for n, (name, record) in enumerate(RECORDS)
    ]
    assert f"drill-00{index}.json was modified" in chain.find_problems(changed)[0]


@pytest.mark.parametrize("index", range(4))
def test_modified_record_with_a_new_hash(index: int) -> None:
    name, record = RECORDS[index]
    rewritten = {**record, "verdict": "failed"}
    rewritten["sha256"] = chain.digest(rewritten)
    changed = [*RECORDS[:index], (name, rewritten), *RECORDS[index + 1 :]]
    (problem,) = chain.find_problems(changed)
    assert re.findall(r"drill-\d+\.json", problem) == [f"drill-00{index + 1}.json", name]


@pytest.mark.parametrize("index", range(4))
def test_removed_record(index: int) -> None:
    (problem,) = chain.find_problems([*RECORDS[:index], *RECORDS[index + 1 :]])
    assert re.search(rf"previous record (of drill-\d+\.json is )?drill-00{index}\.json", problem)


def test_detecting_removal_of_the_newest_record_needs_a_known_hash() -> None:
    assert chain.find_problems(RECORDS[:3]) == [], "the other records are intact"
    assert "the newest records were removed" in chain.find_problems(RECORDS[:3], RECORDS[-1][1]["sha256"])[0]


def test_swapped_records() -> None:
    swapped = [RECORDS[0], (RECORDS[1][0], RECORDS[2][1]), (RECORDS[2][0], RECORDS[1][1]), *RECORDS[3:]]
    assert len(chain.find_problems(swapped)) == 3


def test_added_record() -> None:
    added = ("drill-0015.json", chain.link({"verdict": "passed"}, RECORDS[1]))
    assert any(
        "previous record of drill-002.json is drill-001.json" in problem
        for problem in chain.find_problems([*RECORDS[:2], added, *RECORDS[2:]])
    )


def test_hash_does_not_cover_the_signature() -> None:
    assert chain.find_problems([(name, {**record, "signature": {"value": "x"}}) for name, record in RECORDS]) == []


@given(st.lists(CONTENTS, max_size=4))
def test_hash_of_any_content_survives_a_json_round_trip(contents: list[dict[str, Any]]) -> None:
    linked_records = make_records(*contents)
    assert chain.find_problems([(name, json.loads(json.dumps(record))) for name, record in linked_records]) == []


@given(CONTENTS, KEYS, VALUES)
def test_any_change_is_detected(content: dict[str, Any], key: str, value: Any) -> None:
    ((name, record),) = make_records(content)
    changed = {**record, key: value}
    same = json.dumps(changed, sort_keys=True) == json.dumps(record, sort_keys=True)
    assert (chain.find_problems([(name, changed)]) == []) is (same or key == "signature")


def test_value_that_is_not_valid_json() -> None:
    with pytest.raises(DrillError, match="a value that is not valid JSON"):
        chain.digest({"seconds": float("nan")})


def test_read_ignores_other_files(tmp_path: Path) -> None:
    for name, record in RECORDS:
        (tmp_path / name).write_text(json.dumps(record))
    (tmp_path / "drill-004.json.open").write_text("{")
    assert chain.read_records(tmp_path) == RECORDS
    (tmp_path / "drill-002.json").write_text("{")
    with pytest.raises(DrillError, match=r"drill-002\.json"):
        chain.read_records(tmp_path)


def test_lists_the_tampering_that_the_hashes_cannot_show() -> None:
    assert "No known hash" in chain.list_unchecked(RECORDS, None)[0]
    assert f"belongs to {RECORDS[0][0]}" in chain.list_unchecked(RECORDS, RECORDS[0][1]["sha256"])[0]
    assert chain.list_unchecked(RECORDS, RECORDS[-1][1]["sha256"]) == []


def test_newest_record_cannot_be_renamed() -> None:
    ((name, record),) = make_records({"id": "000"})
    assert chain.find_problems([(name, record)]) == []
    assert "was renamed" in chain.find_problems([("drill-999.json", record)])[0]
