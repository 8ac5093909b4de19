# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the reference pages list exactly the metrics and playbooks that exist."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.backup import metrics as snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.backup import pki_metrics, standby
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import METRICS
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import metrics as detection
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import record
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import canary
from ansible_collections.custodes.security_dr.plugins.module_utils.offline import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import vault_deadlines as pki
from ansible_collections.custodes.security_dr.plugins.module_utils.raft_log import metrics as log_metrics
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.report import summary as recovery
from tools.reference import BUILDING_BLOCK

ROOT = Path(__file__).resolve().parents[2]
REFERENCE = ROOT / "docs" / "reference"


def test_documented_metrics_match_the_exported_metrics() -> None:
    audit = {"primary": {"found": True, "log_raw": False}}
    run_metrics, destination_metrics = (
        dict.fromkeys(snapshot._RUN_METRICS, 1),
        {**dict.fromkeys(snapshot._DESTINATION_METRICS, 1), "previous_generations": [[ROOT / "old.snap"]]},
    )
    report = {
        "findings": [],
        "blind_spots": [],
        "duration": 1,
        "log_store": "ready",
        "baseline": {"written": "2026-11-27T20:00:00Z"},
        "delivery": dict.fromkeys(detection._DELIVERY, 1),
    }
    deadlines = pki.Deadlines(
        [], [pki.IssuerDeadline("a", "b", "c", 1, 1)], [pki.CrlDeadline("a", "b", 1, True, True, 1)]
    )
    exposition = (
        snapshot.render("success", {**run_metrics, "leases": {}, "product": "OpenBao"}, [("s3", destination_metrics)])
        + pki_metrics.render(deadlines)
        + log_metrics.render(defaultdict(int), {"s3": defaultdict(int)}, "")
        + detection.render(report, 1.0)
        + record.render_metrics([])
        + recovery.render_metrics({"status": "failed", "nodes": []}, 1.0)
        + canary.render_metrics({"name": "a", "failed_step": None, "steps": {"login": 1}, "audit": audit}, ["login"])
        + canary.render_metrics({"name": "a", "steps": {}, "standby": True}, [])
        + standby.render_metrics({"site_host": "b1"}, {"site": "b", "active": "a", "outdated": []}, 1)
        + restore_test.render_metrics({"result": "passed", "last_passed": 1, "seconds": 1})
    )
    documented_names = re.findall(r"^\| `([\w:]+)` \|", (REFERENCE / "metrics.md").read_text(), re.MULTILINE)
    assert sorted([*documented_names, *METRICS]) == sorted(set(re.findall(r"# TYPE (\w+)", exposition)))


def test_documented_playbooks_match_the_playbook_files() -> None:
    documented_names = re.findall(r"^\| `([\w-]+\.yml)` \|", (REFERENCE / "contents.md").read_text(), re.MULTILINE)
    assert sorted(documented_names) == sorted(
        path.name
        for path in (ROOT / "playbooks").glob("*.yml")
        if path.name != "recover_vault.yml" and not path.is_symlink()
    )


def test_exactly_the_modules_for_the_roles_are_marked_as_internal() -> None:
    sources = {path.stem: path.read_text() for path in (ROOT / "plugins" / "modules").glob("*.py")}
    internal = {name for name, text in sources.items() if name.startswith("_") or BUILDING_BLOCK in text}
    marked = {name for name, text in sources.items() if "short_description: (Internal) " in text}
    assert marked == internal
