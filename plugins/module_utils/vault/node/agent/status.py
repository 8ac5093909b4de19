# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the backup agent of a recovered node works."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path

from ....base.disk.files import read_json
from ....base.errors import FileError
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ....base.text import shorten_output
from ....services.program import AGENT
from .messages import SNAPSHOT_DONE
from .units import name_raft_log_service

HOME = Path("/etc/custodes")


def find_agent() -> Path | None:
    """Return the configuration of the agent that backs up the cluster on this host."""
    for path in (HOME / "snapshot.json", *sorted(HOME.glob("snapshot-*/snapshot.json"))):
        with suppress(FileError, OSError):
            config = read_json(path)
            is_for_other_cluster = config.get("name") and not config.get("only_on_leader")
            if not is_for_other_cluster:
                return path
    return None


def name_agent(config: Path) -> str:
    """Return ``snapshot`` or ``snapshot-NAME`` for a result of `find_agent`."""
    return "snapshot" if config.parent == HOME else config.parent.name


def find_problem(config: Path, run: Runner, checks_login: bool) -> str:
    """Return why this agent takes no snapshots, or ""."""
    name = name_agent(config)
    if not Systemd(run).find(f"custodes-{name}.timer").is_active:
        return f"custodes-{name}.timer is not active"
    check = "--check-login" if checks_login else "--check-config"
    result = run([AGENT, "snapshot", check, "--config", str(config)])
    return (
        f"{AGENT} snapshot {check} exits with {result.status}: {shorten_output(result.output)}" if result.status else ""
    )


def find_access_problem(config: Path, run: Runner) -> str | None:
    """Let an agent test its login and its stores now. Return the problem, "", or None if it has no such test."""
    unit = f"custodes-{name_agent(config)}"
    if problem := _find_start_problem(unit, run):
        return problem
    result = run([AGENT, "snapshot", "--check-access", "--config", str(config)])
    if result.output.lstrip().startswith("usage:"):
        return None
    if result.status:
        return shorten_output(result.output) or f"The agent exits with {result.status}."
    # The test takes no snapshot, and lacks the environment of the unit.
    if _has_last_backup_failed(f"{unit}.service", run):
        return f"The last run of {unit}.service has failed. See journalctl -u {unit}.service, and start it again."
    return ""


def _has_last_backup_failed(service: str, run: Runner) -> bool:
    """An open point also fails the service, such as a lost ping of the heartbeat, but that run has done its backup."""
    systemd = Systemd(run)
    if systemd.find(service).result in ("", "success"):
        return False
    return not re.search(SNAPSHOT_DONE, systemd.read_last_run(service, lines=200))


def _find_start_problem(unit: str, run: Runner) -> str:
    """An active timer is no proof that the agent starts."""
    service = Systemd(run).find(f"{unit}.service")
    was_due = service.get("ConditionTimestampMonotonic") not in ("", "0")
    if service.load_state not in ("", "loaded"):
        return f"{unit}.service is {service.load_state}. See: systemctl status {unit}.service"
    if was_due and "no" in (service.get("ConditionResult"), service.get("AssertResult")):
        return f"A condition of {unit}.service has prevented its last start. See: systemctl status {unit}.service"
    if Systemd(run).find(f"{unit}.timer").sub_state == "elapsed":
        return f"{unit}.timer has no next start. See: systemctl cat {unit}.timer"
    return ""


def find_timer_problem(name: str, run: Runner) -> str:
    """Return "stopped", "disabled" or "" for the timer of an agent. `name` is ``snapshot`` or ``snapshot-NAME``."""
    return _find_unit_problem(f"custodes-{name}.timer", run)


def find_archiver_problem(name: str, run: Runner) -> str:
    """Return "stopped", "disabled" or "" for the service that archives the log. `name` is vault_snapshot_name."""
    return _find_unit_problem(name_raft_log_service(name), run)


def _find_unit_problem(unit: str, run: Runner) -> str:
    state = Systemd(run).find(unit)
    if not state.is_active:
        return "stopped"
    return "" if state.is_enabled else "disabled"
