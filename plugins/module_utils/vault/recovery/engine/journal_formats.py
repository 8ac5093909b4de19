# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the journals of all releases.

Format 1 exists in two layouts: the first had fewer facts and other names. The content shows the difference. Format 2
of the journal adds the nodes that a recovery has stopped or restarted, and the progress of the run. The layout of that
progress is not part of the format: only discovery.py reads it in a later run, and asks for vault_api_addr without it.
Format 3 has the nodes whose data directory is written, in place of the stopped ones.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ....base.disk.files import damaged_file_error, read_own_json
from ....base.formats import check_format
from ....base.times import parse_datetime

JOURNAL_FORMAT = 3
_JOURNAL_FIELDS = ("format", "started_at", "last_at", "runs", "steps")


def read_journal(path: Path) -> dict[str, Any]:
    """Return a journal with today's facts. Raises FileNotFoundError and FileError."""
    journal = read_own_json(path)
    check_format(journal, path, JOURNAL_FORMAT)
    if missing := [name for name in _JOURNAL_FIELDS if name not in journal]:
        raise damaged_file_error(path, f"it has no {', '.join(missing)}")
    # A run whose first step has `not_used` did not record that it creates the temporary keys. Its plan shows that.
    earlier_runs = {step["run"] for step in journal["steps"] if "not_used" in step["detail"]}
    actions = {step["detail"].get("action") for step in journal["steps"] if step["run"] in earlier_runs}
    if actions & {"initialize", "continue"}:
        journal.setdefault("initializing", True)
    if earlier_runs or journal.get("quorum"):
        journal["nodes"] = [url.rstrip("/") for url in journal["nodes"]]
    if "serves" in journal:
        journal.setdefault("survivors_served", journal["serves"])
    if journal.get("quorum") and "timestamp" not in journal["quorum"]:
        journal["quorum"]["timestamp"] = f"{parse_datetime(journal['started_at']):%Y%m%dT%H%M%SZ}"
    if journal["format"] == 1:
        # Only a restart after the last restore counts. The first layout has another name for that step.
        prefixes = ("Begin the restore", "Restart ")
        last = next((step["name"] for step in reversed(journal["steps"]) if step["name"].startswith(prefixes)), "")
        journal["restarted"] = last.startswith("Restart ") and journal.get("restore") == "done"
    journal.pop("one_node", None)
    stopped = journal.pop("stopped", None)
    if stopped and not any(journal.get(fact) for fact in ("initializing", "temporary_cluster_id", "restore")):
        # Without a restore, this fact only says that the recovery has stopped these nodes. A later fact implies that.
        journal["written"] = stopped
    journal["format"] = JOURNAL_FORMAT
    return journal
