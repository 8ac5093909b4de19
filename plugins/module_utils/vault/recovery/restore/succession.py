# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the backups of a restored cluster continue those of its source. See vault/backup/restore_note.py."""

from __future__ import annotations

from contextlib import suppress
from typing import Any

from ....base.errors import VaultError
from ...catalog.lineage import identify
from ...snapshot.manifest import Manifest
from ...snapshot.passport import get_passport
from ..common.backup_steps import request_check
from ..engine.context import Context
from ..engine.run import Operation
from .progress import RestoreRun


def request_backups(context: Context) -> list[Operation]:
    """Ask the hosts to test their agents. Only production gets the note, so that a copy gains nothing."""
    if context.takes_over:
        return request_check(context, note=describe_restore(context))
    reports = context.journal.get(RestoreRun).reports
    without_agent = [host for host, report in reports.items() if report.get("has_agent") is False]
    may_be_copy = context.takes_over is False or context.settings.origin_isolated
    # An agent that has survived shows that these hosts are production's own.
    has_survivor = any(report.get("has_agent") for report in reports.values())
    if has_survivor and not may_be_copy:
        return request_check(context, note=describe_restore(context))
    return request_check(context, skipped=without_agent)


def describe_restore(context: Context) -> dict[str, Any]:
    """Return the fields of a `RestoreNote`, without the time."""
    snapshot = context.state.get("snapshot") or context.state["chosen"]
    source = identify(snapshot.get("manifest") or Manifest())
    cluster_id = source.cluster_id
    with suppress(VaultError):
        cluster_id = context.client(context.nodes[0]).status("sys/health")[1].get("cluster_id") or cluster_id
    return {
        "cluster_id": cluster_id,
        "snapshot": snapshot.get("name") or snapshot["path"],
        "key_counts": snapshot.get("key_counts") or {},
        "lasting_keys": get_passport(snapshot)["lasting_keys"],
        "names": [name for name in (source.name, *source.former_names) if name],
    }
