# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the timers and the agents that renew certificates, and decide whether each one works."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from ...base.host.units import Unit
from ...base.times import format_utc
from .host import Host
from .pauses import compute_timer_pause, parse_span
from .renewal import AGENT, TIMER, Renewal
from .signs import Signs
from .units import check_program, check_sandbox, check_state, get_service_name, read_unit_sources

_OWN_PREFIX = "custodes-"
_MANY_RESTARTS, _STABLE_SECONDS = 3, 60


def find_timers(host: Host, signs: Signs, units: Mapping[str, Unit]) -> Iterator[Renewal]:
    """Yield the timers whose service renews certificates."""
    for name, timer in units.items():
        if not name.endswith(".timer") or name.startswith(_OWN_PREFIX):
            continue
        service_name = get_service_name(timer)
        service = units.get(service_name, Unit(""))
        sources = read_unit_sources(service, host, ("ExecStartPre", "ExecStart", "ExecStartPost"))
        renewal = signs.recognize(name, TIMER, sources, (name, service_name))
        if not renewal:
            continue
        renewal.max_pause = compute_timer_pause(host, timer)
        renewal.problem = _check_timer(host, timer, service, renewal.files)
        last_run = timer.get_time("LastTriggerUSec")
        if last_run:
            renewal.evidence = f"last ran at {format_utc(last_run)}"
        else:
            renewal.evidence = "was not yet due" if timer.is_active else "systemd has no record of a run"
        yield renewal


def find_agents(host: Host, signs: Signs, units: Mapping[str, Unit]) -> Iterator[Renewal]:
    """Yield the long-running services that renew certificates."""
    scheduled = {get_service_name(unit) for name, unit in units.items() if name.endswith(".timer")}
    for name, service in units.items():
        is_long_running = name.endswith(".service") and name not in scheduled and service.get("Type") != "oneshot"
        is_leftover = service.get("Transient") == "yes" and not service.is_active
        if not is_long_running or is_leftover or name.startswith(_OWN_PREFIX):
            continue
        # A server that gets a certificate in ExecStartPre does not renew it.
        renewal = signs.recognize(name, AGENT, read_unit_sources(service, host, ("ExecStart",)), (name,))
        if not renewal:
            continue
        renewal.problem = _check_agent(host, service, renewal.files)
        started = service.get_time("ActiveEnterTimestamp")
        if service.is_active:
            renewal.evidence = f"runs since {format_utc(started)}"
        else:
            renewal.evidence = f"last started at {format_utc(started)}" if started else "systemd has no record of a run"
        yield renewal


def _check_timer(host: Host, timer: Unit, service: Unit, files: Sequence[str]) -> str:
    subject = f"The timer {timer.name}"
    if state := check_state(timer):
        return f"{subject} {state}."
    if service.load_state != "loaded":
        return f"{subject} cannot start {get_service_name(timer)}: the service is missing, masked or invalid."
    if cause := check_program(service, host):
        return f"{subject} cannot run: {cause}."
    if cause := check_sandbox(service, host, files):
        return f"{subject} cannot renew: {cause}."
    if service.result not in ("success", "exec-condition"):
        return f"{subject} starts {service.name}, and its last run failed with the result {service.result}."
    if service.sub_state == "exited":
        return f"{subject} has no next run, because {service.name} remains active after its exit."
    if timer.sub_state == "elapsed":
        return f"{subject} has no next run."
    return ""


def _check_agent(host: Host, service: Unit, files: Sequence[str]) -> str:
    subject = f"The agent {service.name}"
    if cause := check_program(service, host):
        return f"{subject} cannot start: {cause}."
    if cause := check_sandbox(service, host, files):
        return f"{subject} cannot renew: {cause}."
    awaits_restart = service.sub_state.startswith("auto-restart")
    is_loop = service.result == "success" and parse_span(service.get("RestartUSec")) >= _STABLE_SECONDS
    if awaits_restart and is_loop:
        # Restart= with a long delay is the schedule of this service.
        return f"{subject} is not enabled." if service.file_state == "disabled" else ""
    restarts = int(service.get("NRestarts") or 0)
    is_young = host.now - service.get_time("ActiveEnterTimestamp") < _STABLE_SECONDS
    is_unstable = service.is_active and is_young and restarts >= _MANY_RESTARTS and not is_loop
    if awaits_restart or is_unstable:
        return f"{subject} does not keep running: it exits, and systemd restarts it (restarts: {restarts})."
    state = check_state(service)
    return f"{subject} {state}." if state else ""
