# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the root of estates with real nginx, HAProxy, Prometheus and OpenBao, while a client keeps a ledger.

    pytest -s tests/pki/test_estates.py                # all three estates
    pytest -s tests/pki/test_estates.py -k recovery    # one: rotation, recovery or own_activation

SEED chooses other estates. ESTATE_CHECKOUT is the path of another checkout whose playbooks run instead, such as an
earlier release. The log stores are **simulated**, and the log line needs FLUENT_BIT_BIN.
"""

from __future__ import annotations

import os

import pytest
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from pki.estate.configs import SYSTEM_ROOTS
from pki.estate.plan import Procedure, choose_plans
from pki.estate.story import PARTNER, play

PLANS = choose_plans(int(os.environ.get("SEED") or 7))
MAX_LINES, MAX_OUTAGE_SECONDS = 80, 5

needs_fluent_bit = pytest.mark.skipif(not fluent_bit_binary(), reason=f"The log line needs Fluent Bit. {WHERE_FROM}")
each_stage = pytest.mark.parametrize("stage", ["replacement", "retirement"])


def estates(condition=lambda _plan: True):
    return pytest.mark.parametrize("record", [plan for plan in PLANS if condition(plan)], ids=str, indirect=True)


@pytest.fixture(scope="module")
def outcomes():
    """The record or the error of each estate. An estate takes minutes, so it is played only once."""
    return {}


@pytest.fixture
def record(request, outcomes, tmp_path_factory):
    plan = request.param
    if plan not in outcomes:
        try:
            outcomes[plan] = play(plan, tmp_path_factory.mktemp(plan.procedure.value))
        except Exception as error:  # noqa: BLE001
            outcomes[plan] = error
    if isinstance(outcomes[plan], Exception):
        raise outcomes[plan]
    return outcomes[plan]


def get_completed(record, name):
    stage = getattr(record, name)
    if not stage.is_complete:
        last_run = (stage.runs or record.replacement.runs)[-1]
        pytest.fail(f"The {name} did not complete. The last run printed:\n{last_run.output[-6000:]}", pytrace=False)
    return stage


def contains(text, certificate):
    return "".join(certificate.split()) in "".join(text.split())


@estates()
def test_only_the_host_with_the_broken_renewal_loses_requests(record):
    """The other servers include the login and the exporter, and the clients include Prometheus."""
    lost = record.replacement.lost + record.retirement.lost
    assert {(loss.server, loss.error) for loss in lost if loss.server != record.plan.leaf_only} == set()


@estates()
def test_a_broken_renewal_is_undone_within_seconds(record):
    assert [run.blames_renewal for run in record.replacement.runs].count(True) == 1
    times = [loss.at for loss in record.replacement.lost + record.retirement.lost]
    outage = max(times, default=0) - min(times, default=0)
    print(f"{record.plan}: requests have failed for {outage:.1f} s")
    assert outage <= MAX_OUTAGE_SECONDS


@estates()
def test_only_a_broken_renewal_stops_a_run_after_the_new_root_signs(record):
    for run in record.replacement.runs + record.retirement.runs:
        assert run.is_complete or run.blames_renewal or not run.has_changed_signer, run.output


@each_stage
@estates()
def test_the_printed_settings_lead_to_the_new_root(record, stage):
    assert get_completed(record, stage).unrenewed == []


@estates(lambda plan: plan.procedure is not Procedure.RECOVERY)
def test_the_first_run_names_the_certificate_that_no_host_has(record):
    """A rebuilt CA cannot know the certificates of the lost CA."""
    assert PARTNER in record.replacement.runs[0].output


@each_stage
@estates(lambda plan: plan.procedure is not Procedure.OWN_ACTIVATION)
def test_the_output_is_brief(record, stage):
    """The estate with its own activation uses Ansible's default callback. The lab prints each run's length."""
    output = get_completed(record, stage).runs[-1].output
    assert len(output.splitlines()) <= MAX_LINES, output


@each_stage
@estates()
def test_own_ca_files_keep_the_root_of_another_ca(record, stage):
    roots = get_completed(record, stage).roots
    own_files = {(host, path): text for (host, path), text in roots.items() if path != SYSTEM_ROOTS}
    assert [file for file, text in own_files.items() if not contains(text, record.other_root)] == []


@estates()
def test_no_host_trusts_the_retired_root(record):
    roots = get_completed(record, "retirement").roots
    assert [file for file, text in roots.items() if contains(text, record.old_root)] == []
    assert not contains(record.retirement.login_roots, record.old_root)


@pytest.mark.parametrize("part", ["backup", "kit", pytest.param("log line", marks=needs_fluent_bit)])
@each_stage
@estates(lambda plan: plan.has_agents)
def test_our_own_parts_still_work(record, stage, part):
    assert get_completed(record, stage).agent_problems[part] == ""


@each_stage
@estates()
def test_only_an_estate_with_a_kit_ends_with_an_open_point(record, stage):
    assert (get_completed(record, stage).runs[-1].rc != 0) == record.plan.has_agents
