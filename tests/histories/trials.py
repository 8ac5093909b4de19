# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the product what it can recover, let it recover, and show both to the ledger."""

import json
import math
import re
import shutil
import time
from dataclasses import replace
from datetime import datetime, timezone

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab.recovery import Recovery
from lab.stores import open_store, spec

from .agent_host import CLOCK_STEP
from .ledger import PassedOver


class ViolationError(Exception):
    """The message begins with the name of the rule and a colon."""


def require(violations, *evidence):
    if violations := list(violations):
        raise ViolationError("\n".join([*violations, *evidence]))


class RecoveryBesideAgent(Recovery):
    """Keeps the note that a recovery leaves for the agent of its host, and the facts in its journal."""

    note = facts = None

    def _call(self, context, answers=()):
        self.facts = context.state
        return super()._call(context, answers)

    def answer(self, operation, terminal, check):
        if note := operation["options"].get("note"):
            self.note = {"format": 1, **note, "restored_at": int(time.time())}
        answer = super().answer(operation, terminal, check)
        return {**answer, "has_agent": True} if operation["name"] == "inspect" else answer


def assess_disasters(estate):
    connection = Connection(estate.node.address, str(estate.node.ca_file), proxies={}, retries=0)
    return {
        row["id"]: row for row in assess(connection, {"token": estate.token}, {}, [spec(estate.store)])["disasters"]
    }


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
    estate.survey()
    lost_at = time.time()
    disk = estate.node.data.rename(estate.make_directory("disk") / "data")
    for trial in trials:
        note = _judge(estate, trial, rows, assessed_at)
        is_plain = trial.until == math.inf and not (trial.is_seal_lost or trial.has_old_version or trial.has_old_kit)
        if is_plain and trial.found and not carries_on and (offer := estate.ledger.follow_offer(trial)):
            _judge(estate, offer, rows, assessed_at)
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


def _judge(estate, trial, rows, assessed_at):
    """Recover from the store of the requested time or of the old kit. Return the note for the agent."""
    buckets = [bucket for bucket in estate.buckets if bucket.since <= trial.until]
    bucket = buckets[-2 if trial.has_old_kit else -1]
    if bucket is not estate.bucket:
        trial.next_store = estate.buckets[estate.buckets.index(bucket) + 1].name
    trial.stored = bucket.survey(estate.ledger.get_branch())
    listing = summarize_stores([open_store(bucket.options)], 20, datetime.now(timezone.utc))
    row = rows["seal_key_lost" if trial.is_seal_lost else "cluster_lost"]
    if not (trial.has_old_version or trial.has_old_kit or trial.offer):
        escrow_needs = rows["seal_key_lost"]["needs"] if estate.seal else []
        _add_promises(trial, row, assessed_at, listing, escrow_needs)
    note, output = _recover(estate, trial, bucket)
    require(estate.ledger.judge(trial), str(trial), output, f"Assessment: {row}", *listing["table"])
    return note


def _add_promises(trial, row, assessed_at, listing, escrow_needs):
    periods = [
        (_parse(period["start"]), _parse(period["end"])) for period in listing["periods"] if not period.get("refusal")
    ]
    if any(start <= trial.until <= end for start, end in periods):
        trial.promises["the listing"] = trial.until
    if trial.until < math.inf:
        return
    trial.is_called_lost = row["verdict"] == "fails" and row["data_at_risk"] == "all"
    relies_on_escrow = escrow_needs and set(escrow_needs) <= set(row["needs"])
    needs_other_nodes = relies_on_escrow and not trial.is_seal_lost
    if row["verdict"] == "survives" and not needs_other_nodes:
        # The assessment rounds to seconds.
        trial.promises["the assessment"] = assessed_at - row["seconds_at_risk"] - 1
        if listing["latest"] and not trial.is_seal_lost:
            trial.promises["the listing"] = max([_parse(listing["latest"]["taken_at"]), *(end for _, end in periods)])


def _recover(estate, trial, bucket):
    """Run --check and the recovery, and fill in the trial. Return the note for the agent, and the output."""
    seal = {} if trial.is_seal_lost else estate.seal
    estate.install(estate.cluster, seal, is_upgraded=estate.is_upgraded and not trial.has_old_version)
    estate.cluster.wipe_and_start()
    request = "latest" if trial.until == math.inf else datetime.fromtimestamp(trial.until, timezone.utc).isoformat()
    request = trial.offer or request
    settings = {"snapshot": request, "store": bucket.options, "generate_root_enabled": False, "wait_timeout": 30}
    recovery = RecoveryBesideAgent.of(estate.origin, estate.make_directory("recovery"), **settings)
    objects = bucket.list_objects()
    # The operator goes on with the old store and with the older state.
    recovery.typed["state"] = "older"
    plan = recovery.run(check=True, key_shares=estate.ledger.choose_keys(trial))
    expected = r"moved_backups|older_state|skipped_\w+" + ("|possible_copy" if estate.ledger.is_suspect else "")
    if risks := re.findall(rf"(?:{expected}):[^\s,]+", plan.output):
        recovery.settings = replace(recovery.settings, accept_risks=risks)
        plan = recovery.run(check=True, key_shares=estate.ledger.choose_keys(trial))
    if not plan.rc:
        trial.planned = _date_choice(estate, trial, recovery.facts["chosen"])
        trial.announced = _read_passed_over(recovery.facts["chosen"])
        if trial.planned > time.time() and any("clock" in risk["message"] for risk in recovery.facts["risks"]):
            # The plan has named the date, so the operator corrects it.
            trial.planned -= CLOCK_STEP
    run = recovery.run(key_shares=estate.ledger.choose_keys(trial))
    trial.changes = [*run.commands, *(objects.items() ^ bucket.list_objects().items())]
    if estate.node.health() != 501:
        trial.changes.append("the node is initialized")
    if run.record["snapshot"]["taken_at"]:
        trial.chosen = _date_choice(estate, trial, recovery.facts["chosen"])
        if trial.chosen > time.time():
            trial.chosen -= CLOCK_STEP
    _read_record(trial, run.record)
    if not run.rc:
        trial.found = estate.read_markers()
    else:
        # A failed run keeps its locks so that it can resume, but the next trial is independent.
        shutil.rmtree(estate.node.config_file.with_name("recovery.lock"), ignore_errors=True)
        bucket.delete("prod/recovery-lock")
    return recovery.note, f"Request: {request}\n--check:\n{plan.output}\nRun:\n{run.output}"


def _date_choice(estate, trial, chosen):
    """The date of a snapshot is a whole second, which can be before its last marker."""
    date = chosen["replay"]["recovered_to"] if "replay" in chosen else chosen["taken_at"]
    names = [name for one in trial.stored if one.name == chosen["name"] for name in one.markers]
    return max([_parse(date), *(marker.sent for marker in estate.ledger.look_up(names))])


def _read_record(trial, record):
    loss = record["rpo_seconds"]
    trial.stated = 0 if loss is None else _parse(record["started_at"]) - loss
    trial.passed_over = _read_passed_over(record["snapshot"])
    trial.rejected = {one["path"].rpartition("/")[2] for one in record["rejected_snapshots"]}
    trial.moved_to = record.get("moved_to", [])


def _read_passed_over(snapshot):
    return [
        PassedOver(one["name"], one["reason"], one["until"] and _parse(one["until"]), one["request"])
        for one in snapshot.get("passed_over", ())
    ]


def _parse(text):
    return datetime.fromisoformat(text).timestamp()
