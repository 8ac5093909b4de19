# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover of Vault around the recovery: its snapshot, and the way back before the old site stops."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any, cast

from ...backup.description import describe as describe_snapshot
from ...backup.download import take_snapshot
from ...base.errors import RecoveryError, SnapshotError
from ...base.files import write_json
from ...base.paths import remove_file
from ...node.export import LAST_SNAPSHOT
from ...snapshot.manifest import Manifest, manifest_path
from ...vault import auth
from ..engine.context import Context
from ..engine.facts import NEW_NODES
from ..engine.journal import INIT_FILE
from ..restore import preflight_steps as prepare
from ..restore.host_steps import list_problems
from ..restore.observation import archive_keys
from .operations import get_facts, get_plan, get_urls, require, save_facts
from .preflight_steps import get_age_identity, needs_stores

_SNAPSHOT_SECONDS = 600.0


def choose(context: Context) -> None:
    """Choose the snapshot: a trial snapshot of the old site, its last snapshot, or the staged copy."""
    settings, found = context.settings, get_plan(context)
    directory = context.directory / get_facts(context)["timestamp"]
    options: dict[str, Any] = {"snapshot": str(directory), "store": {}, "other_stores": []}
    if found["hands_over"]:
        connection = context.connection(get_urls(context, [found["leader"]])[0], context.login_namespace)
        with auth.session(connection, settings.login) as client:
            options["snapshot"] = str(take_snapshot(client, directory / "trial.snap", _SNAPSHOT_SECONDS).path)
    elif found["planned"]:
        options["snapshot"] = str(directory / LAST_SNAPSHOT)
    elif settings.snapshot != "latest":
        options = {}
    elif (encrypted := (found["staged"] or {}).get("encrypted")) or needs_stores(context):
        store = {"type": "filesystem", "path": str(directory)}
        store |= {"age_identity": get_age_identity(context)} if encrypted else {}
        options = {"store": store, "other_stores": settings.stores if needs_stores(context) else []}
    try:
        prepare.choose(replace(context, settings=replace(settings, **options)))
    except SnapshotError as error:
        raise SnapshotError(
            f"{error} To use another snapshot, set vault_recovery_snapshot to its name or path."
        ) from error
    # The fence replaces the recovery's own search for the source cluster, which would wait for every lost host.
    context.run["origin_urls"] = []


def plan_restore(context: Context) -> None:
    """Run the preflight of the recovery. A planned change omits its plan, which would announce the loss of writes."""
    quiet = replace(context.terminal, say=lambda _text: None)
    prepare.plan(replace(context, terminal=quiet) if get_plan(context)["planned"] else context)


def note_last_snapshot(context: Context) -> None:
    """Verify the last snapshot, and let it replace the trial snapshot. From here on, the old site stops."""
    require("block the clients, and take the last snapshot")(context)
    trial, path = context.state["chosen"], context.directory / get_facts(context)["timestamp"] / LAST_SNAPSHOT
    remove_file(manifest_path(path))
    last = describe_snapshot(path)
    if not last["verified"]:
        raise RecoveryError(f"Cannot use the last snapshot: {last['problem']}")
    content = {
        name: last.get(name) for name in ("taken_at", "index", "term", "size", "sha256", "key_counts", "passport")
    }
    manifest = cast(Manifest, {**(trial.get("manifest") or {}), **content, "name": LAST_SNAPSHOT})
    write_json(manifest_path(path), manifest)
    chosen = trial | last | {"name": LAST_SNAPSHOT, "manifest": manifest}
    context.state["chosen"] = context.clean(chosen)
    save_facts(context, {"stopping": True})
    for file in (Path(trial["path"]), manifest_path(Path(trial["path"]))):
        remove_file(file)


def note_roll_back(context: Context) -> None:
    """Forget the attempt, or say that the clients are still blocked."""
    failure = context.run["failure"]
    if problems := list_problems(context.answers):
        failure["message"] += (
            f" The rollback failed, too, so the clients may still be blocked: {context.hide(problems)}"
        )
        return
    if (context.directory / INIT_FILE).exists():
        archive_keys(context.directory / INIT_FILE)
    failure["message"] += " The old site is still active and serves its clients. The other site is stopped again."
    for host, path in context.state.get("outdated_data", {}).items():
        failure["message"] += f" The outdated data of {host} is in {path}."
    failure["needs_logs"] = False
    context.record("Roll back", {**NEW_NODES, "stopped": [], "failover": None})
