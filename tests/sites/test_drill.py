# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the failover part of dr_drill on six hosts with systemd."""

import json
from datetime import datetime, timedelta, timezone

import jsonschema
import pytest
from lab.alertmanager import Alertmanager
from lab.estate import SECRET
from lab.failover import TIMEOUT, read_layout
from lab.playbook import ROOT
from lab.sites import check

# A drill treats both products alike, and a failover of OpenBao has fewer tasks.
pytestmark = pytest.mark.openbao

SCHEMA = json.loads((ROOT / "docs/reference/schemas/drill-record.schema.json").read_text())


@pytest.fixture
def drill(sites, tmp_path):
    alertmanager = Alertmanager(tmp_path / "alertmanager", "http://127.0.0.1:1")
    alertmanager.start()
    now = datetime.now(timezone.utc)
    yield sites.playbook(
        "dr_drill",
        tmp_path / "run",
        dr_drill_parts=["failover"],
        dr_drill_mode="drill",
        dr_drill_operator="alice",
        dr_drill_environment="lab",
        dr_drill_confirm="lab",
        dr_drill_window={"begin": f"{now:%Y-%m-%dT%H:%MZ}", "end": f"{now + timedelta(hours=1):%Y-%m-%dT%H:%MZ}"},
        dr_drill_records=str(tmp_path / "records"),
        dr_drill_alertmanagers=[alertmanager.url],
        vault_failover_directory=str(tmp_path / "failover"),
        vault_failover_command=f"echo $VAULT_ACTIVE_SITE >> {tmp_path / 'moves'}; test $VAULT_ACTIVE_SITE = a",
        vault_key_shares=sites.key_shares,
        vault_recovery_canaries=[SECRET],
    )
    alertmanager.stop()


def read_part(directory):
    record = json.loads(max(directory.glob("records/drill-*.json")).read_text())
    jsonschema.validate(record, SCHEMA)
    return record["parts"][0]


def list_verdicts(part):
    return [part["verdict"], part["measurements"]["failover_verdict"], part["measurements"]["failback_verdict"]]


def test_rehearsal_moves_nothing_and_the_drill_returns_after_a_failover_that_failed_halfway(sites, drill, tmp_path):
    layout = read_layout(sites)
    check(drill.run(dr_drill_mode="rehearsal"))
    assert (read_part(tmp_path)["verdict"], (tmp_path / "moves").exists()) == ("passed", False)

    finished = drill.run(timeout=TIMEOUT)
    part = read_part(tmp_path)
    assert finished.rc != 0
    assert list_verdicts(part) == ["failed", "failed", "passed"], finished.output
    assert part["measured"] == part["measurements"]["failback_seconds"]
    assert (tmp_path / "moves").read_text().split() == ["b", "a"]
    assert read_layout(sites) == layout
