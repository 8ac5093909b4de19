# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate several years of sample drill records for the tests, the benchmark and the report screenshot."""

from __future__ import annotations

import random
from datetime import datetime, timedelta, timezone
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain

PARTS = (
    ("vault", "Vault is restored from the newest snapshot", "time until the canaries are readable", 300, 19, 2),
    ("logs", "Logs tolerate the loss of the primary backend", "time until each line is in the secondary", 30, 1.4, 12),
    ("certificates", "Services tolerate the loss of the CA", "time from its return to a new certificate", 120, 3, 9),
    ("alerting", "Alerts reach the receiver", "time until DR_DRILL_TEST is at the receiver", 120, 11, 3),
    (
        "host_detection",
        "Host detection works without the log store",
        "time until its alert is at the receiver",
        120,
        2,
        8,
    ),
    ("monitoring", "Monitoring detects the loss of Prometheus", "time until its alert is at the receiver", 120, 39, 6),
)
"""Name, title, objective, maximum, typical value, and additional duration of each drill part, in seconds."""


def sample_records(count: int, seed: int = 7) -> list[tuple[str, dict[str, Any]]]:
    """Return `count` quarterly drills with random but reproducible values. The last drill has passed."""
    rng, records = random.Random(seed), list[tuple[str, dict[str, Any]]]()  # noqa: S311
    for number in range(count):
        started = datetime(2026, 11, 27, 20, tzinfo=timezone.utc) - timedelta(days=91 * (count - 1 - number))
        records.append(_link_record(_make_drill(started, rng, number, last=number == count - 1), records))
    return records


def _link_record(drill: dict[str, Any], before: list[tuple[str, dict[str, Any]]]) -> tuple[str, dict[str, Any]]:
    record = chain.link(drill, before[-1] if before else None)
    return f"drill-{drill['id']}.json", {**record, "signature": None}


def _make_drill(started: datetime, rng: random.Random, number: int, *, last: bool) -> dict[str, Any]:
    name, clock, parts = f"{started:%Y%m%dT%H%M%SZ}", started + timedelta(seconds=2), []
    failed_index = None if last or rng.random() > 0.25 else rng.randrange(len(PARTS))
    for index, (part, title, description, maximum, typical, extra) in enumerate(PARTS):
        measured = maximum * 1.2 if index == failed_index else typical * rng.uniform(0.8, 1.3)
        end = clock + timedelta(seconds=measured + extra)
        fault = None
        if part not in ("vault", "alerting"):
            injected, rolled_back = clock + timedelta(seconds=0.6), clock + timedelta(seconds=measured + 1)
            times = {
                "injected_at": format_exact_time(injected),
                "confirmed_at": format_exact_time(injected),
                "rolled_back_at": format_exact_time(rolled_back),
            }
            fault = {"description": f"systemctl stop {part}.service on {part}-1", **times, "rolled_back_by": "drill"}
        rto = {"rto_seconds": measured, "rpo_seconds": 3600 * rng.uniform(2, 22)} if part == "vault" else {}
        parts.append(
            {
                "name": part,
                "title": title,
                "objective": {"description": description, "maximum": maximum, "unit": "s"},
                "started_at": format_exact_time(clock),
                "finished_at": format_exact_time(end),
                "measured": measured,
                "measurements": rto,
                "verdict": "failed" if index == failed_index else "passed",
                "fault": fault,
                "evidence": [f"{part}: sample evidence"],
                "deviations": [],
            }
        )
        clock = end + timedelta(seconds=1)
    finding = {
        "id": f"F-{name}-1",
        "part": "logs",
        "text": "The runbook names a host that no longer exists.",
        "owner": "platform-team",
        "due": f"{started + timedelta(days=30):%Y-%m-%d}",
        "status": "open",
        "closed": None,
        "first_seen_in": name,
    }
    return {
        "schema_version": 1,
        "id": name,
        "mode": "drill",
        "scope": [part for part, *_rest in PARTS],
        "operator": f"operator-{number % 3 + 1}",
        "reason": f"Q{(started.month - 1) // 3 + 1} {started.year}",
        "versions": {"ansible": "2.19.0", "vault": "1.21.0"},
        "started_at": format_exact_time(started),
        "finished_at": format_exact_time(clock),
        "outcome": "completed",
        "abort_reason": None,
        "parts": parts,
        "verdict": "passed" if failed_index is None else "failed",
        "findings": [finding] if last else [],
    }
