# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Allowlists: matching, expiry, and invalid entries."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import allowlist
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Finding, create_finding

TODAY = "2026-07-01"


def make_finding(rule: str = "process.miner_name", subject: str = "/opt/xmrig") -> Finding:
    return create_finding(rule, subject, "It is.", {}, [subject])


@pytest.mark.parametrize(
    ("entry", "left"),
    [
        ({"rule": "process.miner_name", "subject": "/opt/xmrig"}, False),
        ({"rule": "process.*", "subject": "/opt/x*"}, False),
        ({"rule": "process.*"}, False),
        ({"rule": "*", "subject": "/opt/*"}, False),
        ({"rule": "process.*", "subject": "/OPT/*"}, True),
        ({"rule": "listener.*", "subject": "/opt/x*"}, True),
        ({"rule": "process", "subject": "*"}, True),
        ({"rule": "process.*", "subject": "opt"}, True),
    ],
)
def test_general_allowlist(entry: dict[str, str], left: bool) -> None:
    active_entries, expired = allowlist.read_general([{**entry, "reason": "We mine."}], TODAY)
    assert expired == []
    assert allowlist.apply([make_finding()], active_entries) == ([make_finding()] if left else [])


def test_host_entry_does_not_allow_a_finding_in_a_container() -> None:
    active_entries, _expired = allowlist.read_general([{"rule": "*", "subject": "/opt/*", "reason": "Ours."}], TODAY)
    assert allowlist.apply([make_finding(subject="container: /opt/xmrig")], active_entries)


def test_entry_applies_until_the_end_of_its_last_day() -> None:
    entry = {"rule": "process.*", "subject": "/opt/x*", "reason": "Until the move.", "expires": TODAY}
    assert allowlist.read_general([entry], TODAY)[1] == []
    active_entries, expired = allowlist.read_general([entry], "2026-07-02")
    assert active_entries == []
    assert (expired[0].rule, expired[0].severity) == ("allowlist.expired", "low")
    assert expired[0].subject == "allow: rule process.*, subject /opt/x*"
    assert "Until the move." in expired[0].summary
    edited_entry_findings = allowlist.read_general([{**entry, "reason": "Still.", "expires": "2026-06-01"}], TODAY)[1]
    assert edited_entry_findings[0].fingerprint == expired[0].fingerprint


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ({}, "must be a list"),
        (["x"], r"allow\[0\]' must be an object"),
        ([{"rule": "x"}], r"allow\[0\]' is missing 'reason'"),
        ([{"rule": "x", "reason": " "}], "is missing 'reason'"),
        ([{"reason": "x"}], "is missing 'rule'"),
        ([{"rule": "x", "reason": "x"}, {"rule": "x", "reason": "x", "why": 1}], r"option 'why' in .*allow\[1\]"),
        ([{"rule": "x", "reason": "x", "expires": "tomorrow"}], "invalid date"),
        ([{"rule": "x", "reason": "x", "expires": "2026-13-01"}], "invalid date"),
        ([{"rule": "x", "reason": "x", "expires": "2026-1-1"}], "invalid date"),
        ([{"rule": "x", "reason": "x", "expires": "2026-01-01\n"}], "invalid date"),
        ([{"rule": "x", "reason": "x", "expires": 20260101}], "must be a string"),
        ([{"rule": "*", "reason": "x"}], "every finding"),
        ([{"rule": "**", "subject": "*", "reason": "x"}], "every finding"),
    ],
)
def test_error_identifies_the_invalid_entry(entries: Any, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        allowlist.read_general(entries, TODAY)


def test_missing_list_is_empty() -> None:
    assert allowlist.read_general(None, TODAY) == ([], [])
    assert allowlist.apply([make_finding()], []) == [make_finding()]
