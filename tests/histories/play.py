# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Play one history: its events, a disaster, the end of all disturbances, and another disaster."""

import os
import time
import traceback
from contextlib import ExitStack, suppress

from lab import Lab
from lab.processes import LabError, Server, wait_for

from . import events, trials
from .estate import Estate
from .generator import parse
from .ledger import Trial

SURVIVES = "the cluster survives again"


def play(history):
    """Return the first violation with its evidence, or ""."""
    setup, names = parse(history)
    os.environ.update(LAB_SERVER=setup[0], AWS_EC2_METADATA_DISABLED="true")
    Server.base_env = {"GOMAXPROCS": "1", "GOGC": "300"}
    estate = None
    with Lab() as lab, ExitStack() as stack:
        try:
            kms = lab.cluster("kms", nodes=1, awskms=False)
            kms.initialize(wait_voters=False)
            kms.client().sys.enable_secrets_engine("transit")
            estate = Estate(lab, kms, stack, setup)
            _protect(estate)
            _disturb(estate, names)
            _survive(estate)
        except trials.ViolationError as error:
            lines = [str(error)]
        except Exception:  # noqa: BLE001 - the other histories continue
            lines = [f"the history runs to its end: {traceback.format_exc()}"]
        else:
            return ""
        lab.keep = bool(os.environ.get("LAB_KEEP"))
        if estate:
            markers = {one.name: round(one.sent, 3) for branch in estate.ledger.branches for one in branch.markers}
            lines += [f"Markers: {markers}", "The agent's log:", estate.agent.log_tail(8)]
        return "\n".join([*lines, lab.logs("python -m histories")])


def _protect(estate):
    estate.mark("created")
    estate.start_agent()
    if estate.has_log:
        estate.wait_archived(estate.agent, 60)
        estate.agent.run("raft-log", "--prove")
    else:
        estate.agent.run("snapshot", "--once")
    estate.survey()
    estate.mark("protected")
    estate.wait_archived(estate.agent)


def _disturb(estate, names):
    lasting, moments = {}, []
    for name in names:
        end = getattr(events, name)(estate)
        # The marker of a clone is on the clone, so that production is idle until the next event.
        if not name.startswith("clone"):
            moments.append(estate.mark(name))
        estate.wait_archived(estate.agent)
        estate.survey()
        if "step_clock" not in (name, *lasting):
            _judge_metric(estate)
        lasting.pop(name, None)
        for end_previous in lasting.values():
            end_previous()
        lasting = {name: end} if end else {}
    middle = (len(moments) - 1) // 2
    requests = [Trial(), *map(Trial, estate.moments or moments[middle : middle + 1])]
    if estate.ledger.escrow_keys:
        requests.append(Trial(is_seal_lost=True))
    if estate.is_upgraded:
        requests.append(Trial(has_old_version=True))
    if len(estate.buckets) > 1:
        requests.append(Trial(has_old_kit=True))
    trials.lose_cluster(estate, requests)
    for end in lasting.values():
        end()


def _judge_metric(estate):
    def judge():
        return list(
            estate.ledger.judge_metric(estate.agent.read_metric("complete_until"), time.time(), estate.absent_since)
        )

    if estate.agent.running:
        # The file may be from before the end of a clock step.
        with suppress(LabError):
            wait_for("the agent writes its metrics", lambda: not judge(), 10)
        trials.require(judge())


def _wait_for_chain_with_true_time(estate):
    """After a step of the clock, the agent replaces its chain with a delay. The new chain needs its own proof."""

    def is_replaced():
        if not estate.is_chain_ahead():
            return True
        # The request ends the agent's pause before a new chain. The proof fails if the old chain ends meanwhile.
        with suppress(LabError):
            estate.agent.run("raft-log", "--prove")
        return False

    wait_for("the agent replaces the chain that is dated ahead", is_replaced, 180)


def _survive(estate):
    """The operator removes the snapshots of other clusters, and accepts a new backup. Then nothing may be lost."""
    estate.bucket.delete("prod/staging", "prod/kms")
    estate.mark("calm")
    estate.run_backup(estate.agent, "--accept-flagged")
    if estate.has_log:
        _wait_for_chain_with_true_time(estate)
        estate.agent.run("raft-log", "--prove")
        estate.mark("last")
        if not estate.wait_archived(estate.agent, 60):
            raise trials.ViolationError(f"{SURVIVES}: the metric of the log does not reach the present")
    if estate.has_failed_proof:
        # Only a new proof ends the failure of an earlier one.
        events.prove(estate)
    trials.require_survival(estate, "cluster_lost", SURVIVES)
    trial, names = Trial(), [marker.name for marker in estate.ledger.list_markers()]
    trials.lose_cluster(estate, [trial], carries_on=True)
    if trial.found != names:
        raise trials.ViolationError(f"{SURVIVES}: found {trial.found}, but production had {names}\n{trial}")
