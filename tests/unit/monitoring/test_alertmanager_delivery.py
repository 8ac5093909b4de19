# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verdicts of the delivery test for simulated counters, and invalid forms of the operator's configuration."""

from __future__ import annotations

import hashlib
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import (
    Secrets,
    build_alertmanager_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import Counts, judge
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.setup import _is_packaged
from unit.fake_systemd import answer

CASES = {
    "alone": ("webhook", (0, 0, 0), (1, 1, 0), "accepted", "accepted"),
    "with other traffic": ("webhook", (0, 0, 0), (3, 3, 0), "accepted", "accepted"),
    "nothing sent": ("webhook", (4, 4, 0), (4, 4, 0), None, "failed"),
    "rejected": ("webhook", (0, 0, 0), (1, 0, 1), None, "failed"),
    "rejected while another is accepted": ("webhook", (0, 0, 0), (2, 1, 1), None, "inconclusive"),
    "after a dropped resolved notification": ("webhook", (1, 0, 0), (2, 1, 0), None, "accepted"),
    "mail hangs while another is accepted": ("email", (0, 0, 0), (2, 1, 0), None, "inconclusive"),
}


@pytest.mark.parametrize("case", CASES)
def test_other_notifications_never_count_as_a_success(case: str) -> None:
    kind, before, after, *expected = CASES[case]
    assert [judge(kind, 1, Counts(*before), Counts(*after), timed_out) for timed_out in (False, True)] == expected


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        ({"config": {"receivers": {"a": {}}}}, "'receivers' in 'config' must be a list"),
        ({"config": {"route": [{}]}}, "'route' in 'config' must be a dictionary"),
        ({"config": {"route": {"routes": ["a"]}}}, "'routes' in 'config' must be a list"),
        ({"config": {"receivers": [{"name": None}]}}, "needs a name"),
        ({"config": {"receivers": [{"name": "page"}]}}, "name page in 'config' is already in use"),
        ({"config": {"receivers": [{"name": "a"}]}, "critical": ["a"]}, "a, which has no integration"),
        ({"config": {"global": {"slack_api_url": {"secret": "a"}}}}, "uses the secret a, which does not exist"),
        ({"config": {"global": {"smtp_from": "a"}}, "smtp": {"smarthost": "a:1", "from": "b"}}, "Both .* smtp_from"),
        ({"templates": {"../a.tmpl": ""}}, "not a valid template name"),
    ],
)
def test_an_invalid_configuration_is_refused(changed: dict[str, Any], message: str) -> None:
    receivers = {"page": {"type": "webhook", "url": "https://a"}}
    options = {"receivers": receivers, "critical": ["page"], "default": [], "watchdog": []}
    with pytest.raises(AlertingError, match=message):
        build_alertmanager_config({**options, **changed}, Secrets({}, "/secrets"))


def test_only_the_unchanged_file_of_the_package_is_replaced_without_asking() -> None:
    output = f" /etc/default/a 0\n /etc/a.yml {hashlib.md5(b'example', usedforsecurity=False).hexdigest()}"
    assert [_is_packaged("/etc/a.yml", data, answer(0, output)) for data in (b"example", b"own")] == [True, False]
