# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the product what it can recover, let it recover, and show both to the ledger."""

import json
import math
import re
import shutil
import time
from datetime import datetime, timezone

from ansible_collections.custodes.security_dr.plugins.module_utils.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from lab.recovery import Recovery

from .agent_host import CLOCK_STEP


class ViolationError(Exception):
    """The message begins with the name of the rule and a colon."""


def require(violations, *evidence):
    if violations := list(violations):
        raise ViolationError("\n".join([*violations, *evidence]))


class RecoveryBesideAgent(Recovery):
    """Keeps the note that a recovery leaves for the agent of its host."""

    note = None

    def answer(self, operation, terminal, check):
        if note := operation["options"].get("note"):
            self.note = {"format": 1, **note, "restored_at": int(time.time())}
        answer = super().answer(operation, terminal, check)
        return {**answer, "has_agent": True} if operation["name"] == "inspect" else answer


def assess_disasters(estate):
    connection = Connection(estate.node.address, str(estate.node.ca_file), proxies={}, retries=0)
    return {row["id"]: row for row in assess(connection, {"token": estate.token}, {}, [estate.store])["disasters"]}


def require_survival(estate, disaster, rule):
    row = assess_disasters(estate)[disaster]
    if row["verdict"] != "survives":
        raise ViolationError(f"{rule}: the verdict of {disaster} is '{row['verdict']}'. {row['why']}")


def lose_cluster(estate, trials, *, carries_on=False):
    """Judge each trial on an empty node. Continue with the last recovery if `carries_on`, or else with the old disk."""
    assessed_at = time.time()
    rows = assess_disasters(estate)
    estate.agent.kill()
    estate.node.kill()
    estate.note_snapshots()
    lost_at = time.time()
    disk = estate.node.data.rename(estate.make_directory("disk") / "data")
    listing = summarize_stores([open_store(estate.store)], 20, datetime.now(timezone.utc))
    for trial in trials:
        row = rows["seal_key_lost" if trial.is_seal_lost else "cluster_lost"]
        if not trial.has_old_version:
            _add_promises(trial, row, assessed_at, listing)
        note = _recover(estate, trial)
        require(estate.ledger.judge(trial), trial.output, f"Assessment: {row}", *listing["table"])
    if carries_on and trial.found:
        estate.ledger.fork(lost_at, trial.found)
        estate.keys, estate.cluster.root_token = estate.ledger.get_keys(), estate.token
        (estate.agent.directory / "restored.json").write_text(json.dumps(note))
        shutil.rmtree(disk)
    else:
        estate.cluster.destroy()
        disk.rename(estate.node.data)
        estate.install(estate.cluster, estate.seal, is_upgraded=estate.is_upgraded)
        estate.start(estate.cluster)
    estate.start_agent()


def _add_promises(trial, row, assessed_at, listing):
    periods = [
        (_parse(period["start"]), _parse(period["end"])) for period in listing["periods"] if not period.get("refusal")
    ]
    if any(start <= trial.until <= end for start, end in periods):
        trial.promises["the listing"] = trial.until
    if trial.until < math.inf:
        return
    trial.is_called_lost = row["verdict"] == "fails" and row["data_at_risk"] == "all"
    needs_other_nodes = "needs nodes without a seal" in row["why"] and not trial.is_seal_lost
    if row["verdict"] == "survives" and not needs_other_nodes:
        # The assessment rounds to seconds.
        trial.promises["the assessment"] = assessed_at - row["seconds_at_risk"] - 1
        if listing["latest"] and not trial.is_seal_lost:
            trial.promises["the listing"] = max([_parse(listing["latest"]["taken_at"]), *(end for _, end in periods)])


def _recover(estate, trial):
    """Run --check and the recovery, and fill in the trial. Return the note for the agent."""
    seal = {} if trial.is_seal_lost else estate.seal
    estate.install(estate.cluster, seal, is_upgraded=estate.is_upgraded and not trial.has_old_version)
    estate.cluster.wipe_and_start()
    request = "latest" if trial.until == math.inf else datetime.fromtimestamp(trial.until, timezone.utc).isoformat()
    settings = {"snapshot": request, "store": estate.store, "generate_root_enabled": False, "wait_timeout": 30}
    recovery = RecoveryBesideAgent.of(estate.origin, estate.make_directory("recovery"), **settings)
    objects = estate.list_objects()
    plan = recovery.run(check=True, key_shares=estate.ledger.choose_keys(trial))
    if not plan.rc:
        trial.planned = _parse(re.findall(r"(?:Taken:|Log: replayed until) ([^\s,]+)", plan.output)[-1])
        if trial.planned > time.time() and "in the future" in plan.output:
            # The plan has warned about the date, so the operator corrects it.
            trial.planned -= CLOCK_STEP
    run = recovery.run(key_shares=estate.ledger.choose_keys(trial))
    trial.changes = [*run.commands, *(objects.items() ^ estate.list_objects().items())]
    if estate.node.health() != 501:
        trial.changes.append("the node is initialized")
    if not run.rc:
        trial.found = estate.read_markers()
        loss = run.record["rpo_seconds"]
        trial.stated = 0 if loss is None else _parse(run.record["started_at"]) - loss
    trial.output = f"Request: {request}, {trial}\n--check:\n{plan.output}\nRun:\n{run.output}"
    if run.rc:
        # A failed run keeps its locks so that it can resume, but the next trial is independent.
        shutil.rmtree(estate.node.config_file.with_name("recovery.lock"), ignore_errors=True)
        estate.delete_objects("prod/recovery-lock")
    return recovery.note


def _parse(text):
    return datetime.fromisoformat(text).timestamp()
