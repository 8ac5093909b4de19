# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start what needs the first snapshot: the standby site's service, and the restore test."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from ...base.disk.files import write_json
from ...base.disk.paths import remove_file
from ...base.errors import ServiceError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...base.untrusted import load_json
from ...services.program import AGENT
from ..node.agent.messages import SKIPPED
from ..node.agent.units import RESTORE_TEST, RESTORE_TEST_COMMAND, RESTORE_TEST_REQUEST


class Verdict(NamedTuple):
    """A result for people. `remarks` are those of a restore test, in their form for JSON."""

    text: str
    has_failed: bool = False
    remarks: Sequence[Mapping[str, str]] = ()


def stage(run: Runner, service: str) -> None:
    """Run the service of the standby site. On the active site, it does nothing. Raises ServiceError."""
    systemd = Systemd(run)
    status, _out, error = systemd.attempt("start", service)
    if status:
        journal = systemd.read_last_run(service)
        raise ServiceError(f"The agent is installed, but {service} has failed: {journal or error}")


def prove_again(run: Runner, host: str) -> Verdict:
    """Run the restore test, even if a node has recently passed. Raises FileError."""
    write_json(RESTORE_TEST_REQUEST, {})
    try:
        return prove(run, host)
    finally:
        remove_file(RESTORE_TEST_REQUEST)


def prove(run: Runner, host: str) -> Verdict:
    """Run the restore test as its timer does. The text is empty if another node has recently passed."""
    service = f"{RESTORE_TEST}.service"
    systemd = Systemd(run)
    systemd.await_run(service)
    previous = _read_report(run)
    status, _out, error = systemd.attempt("start", service)
    report = _read_report(run)
    if report != previous and not report.get("problem"):
        text = f"Proven: {report['snapshot']} was restored on an isolated node on {host} in {report['seconds']} s."
        return Verdict(text, remarks=report["remarks"])
    journal = systemd.read_last_run(service)
    if not status and SKIPPED in journal:
        return Verdict("")
    problem = report["problem"] if report != previous else journal or error
    return Verdict(f"Not proven: the restore test on {host} has failed. {problem}", has_failed=True)


def prove_log(run: Runner, host: str, config_file: str) -> Verdict:
    """Prove the archive of the Raft log. The text is empty if another node ships it."""
    status, out, error = run([AGENT, "raft-log", "--config", config_file, "--prove"])
    try:
        answer = load_json(out, dict)
    except ValueError:
        answer = {"result": "failed", "problem": f"The agent has exited with {status}: {(error or out).strip()}"}
    texts = {
        "skipped": "",
        "proven": f"The log archive is proven: on {host}, a snapshot plus its log gave the next snapshot.",
        "idle": f"The log archive on {host} had no write to compare. It proves itself after the next write.",
    }
    if answer["result"] in texts:
        return Verdict(texts[answer["result"]])
    return Verdict(f"The log archive on {host} is not proven. {answer['problem']}", has_failed=True)


def check_lock(run: Runner, host: str, config_file: str) -> Verdict:
    """Let the agent test its stores for the risk unlocked_store, because the controller has no access to them."""
    status, out, error = run([AGENT, "snapshot", "--check-lock", "--config", config_file])
    if not status:
        return Verdict(f"With its role, {host} cannot destroy the backups.")
    return Verdict(
        f"{host} has tested the stores with its role. {(out or error).strip()} Protect the bucket, or accept this with "
        "-e custodes_accept_risks=unlocked_store.",
        has_failed=True,
    )


def _read_report(run: Runner) -> dict[str, Any]:
    status, out, _error = run([*RESTORE_TEST_COMMAND, "--last", "--json"])
    return {} if status else dict(load_json(out, surrogates=True))
