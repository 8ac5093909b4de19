# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step for vault_recovery_drop_leases: replace the chosen snapshot with a copy that lacks some leases.

The dynamic secrets of the dropped tokens stay until they expire, or until auth/token/tidy or sys/leases/tidy runs.
"""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path

from ....base.disk.files import write_json
from ....base.disk.paths import discard_tree, make_temporary_directory
from ....base.errors import RecoveryError, SnapshotError
from ....report.model import Fact
from ...catalog.fetch import fetch
from ...catalog.request import Kind, Request
from ...snapshot.chosen import ChosenSnapshot, describe_content
from ...snapshot.manifest import Manifest, manifest_path, read_manifest
from ...snapshot.passport import get_passport
from ...stores import open_store
from ..common import one_plan
from ..engine.context import Context
from ..engine.facts import State
from ..engine.settings import Settings
from ..report.summary import describe_dropped
from .escrow_steps import list_escrow_stores
from .snapshot_choice import make_downloads, open_stores, repeat_replay, starts_over


def is_needed(state: State, settings: Settings) -> bool:
    """Return whether this run or the interrupted one drops leases, and the chosen snapshot still has them."""
    is_wanted = bool(settings.restore.drop_leases or _get_sent_paths(state))
    return is_wanted and "dropped_leases" not in state["chosen"]


def drop(context: Context) -> None:
    """Write the copy, and show what it lacks. Check mode keeps no file."""
    _compare_with_sent(context)
    if not context.settings.restore.drop_leases:
        return
    if context.run.check_mode:
        # /tmp is often too small for a snapshot.
        directory = Path(make_temporary_directory("/var/tmp", "custodes-"))  # noqa: S108 - the new directory is private
        try:
            chosen = _write_copy(context, _fetch_chosen(context, directory), directory)
        finally:
            discard_tree(directory)
    else:
        chosen = _write_copy(context, context.state["chosen"], make_downloads(context))
    one_plan.add(context, [Fact("Data", f"{name}: {text}") for name, text in describe_dropped(chosen)])
    context.record("Leave out the leases", {"chosen": context.clean(chosen)})


def _get_sent_paths(state: State) -> set[str]:
    dropped = (state.get("snapshot") or ChosenSnapshot()).get("dropped_leases")
    return set(dropped["leases"]) if dropped else set()


def _compare_with_sent(context: Context) -> None:
    """For the plan, other paths make another snapshot. A forgotten variable would therefore restore the flood."""
    state = context.state
    sent_name = (state.get("snapshot") or ChosenSnapshot()).get("name")
    sent_paths, paths = _get_sent_paths(state), set(context.settings.restore.drop_leases)
    if sent_name != state["chosen"]["name"] or sent_paths == paths or starts_over(context):
        return
    if sent_paths - paths:
        raise RecoveryError(
            f"Cannot resume: a previous run has sent {sent_name} without the leases of "
            f"{', '.join(sorted(sent_paths))}. This run has restored nothing. Set vault_recovery_drop_leases as in "
            "that run. To get those leases back, finish this recovery first, or start with empty nodes."
        )
    text = (
        f"A previous run has sent {sent_name} with the leases of {', '.join(sorted(paths - sent_paths))}. Leaving "
        "them out takes another restore, which needs vault_recovery_confirm or empty nodes."
    )
    # The plan refuses the run, or that other restore follows. Either way, no point stays open.
    context.note(text)


def _fetch_chosen(context: Context, directory: Path) -> ChosenSnapshot:
    """Return a file with the chosen state. In check mode, the previous steps have only described it."""
    chosen = context.state["chosen"]
    is_escrow = chosen.get("escrow") == f"{chosen['store']}/{chosen['name']}"
    if is_escrow:
        stores = [open_store(options) for options in list_escrow_stores(context)]
    elif context.settings.request.kind is Kind.FILE:
        return chosen
    else:
        stores = open_stores(context)
    found = fetch(stores, Request.named(chosen["name"]), directory, 1, datetime.now(timezone.utc))
    replayed = repeat_replay(context, found, directory)
    for note in replayed.log_notes:
        context.note(note)
    return replayed.to_dict()


def _write_copy(context: Context, source: ChosenSnapshot, directory: Path) -> ChosenSnapshot:
    from ...snapshot.login_leases import drop_leases  # noqa: PLC0415 - a Python without sqlite3 must still recover

    path = Path(source["path"])
    dest = directory / f"without-leases-{path.name}"
    try:
        info, dropped = drop_leases(path, source["sha256"], context.settings.restore.drop_leases, dest)
    except SnapshotError as error:
        raise RecoveryError(f"{error} This run has restored nothing. Check vault_recovery_drop_leases.") from error
    chosen = context.state["chosen"].copy()
    # The previous steps know more about the seal than the file shows.
    passport = {**get_passport(chosen), "leases": info.passport["leases"]}
    chosen.update(describe_content(info))
    chosen.update({"path": str(dest), "verified": True, "passport": passport, "dropped_leases": dropped})
    # The checks before the upload read the manifest beside the file.
    if stored := read_manifest(path):
        manifest: Manifest = {**stored, "sha256": info.sha256, "size": info.size}
        manifest.update({"key_counts": info.key_counts, "passport": info.passport})
        chosen["manifest"] = manifest
        write_json(manifest_path(dest), manifest)
    return chosen
