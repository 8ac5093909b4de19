# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that end a takeover: move the clients, and wait until they work. A later run can complete the record."""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta, timezone
from pathlib import Path

from ....base import activity
from ....base.errors import CustodesError, FileError
from ....base.times import parse_datetime
from ....report.model import Fix, OpenPoint
from ....vault_api.client import VaultClient
from ....vault_api.nodes.health import read_health
from ....vault_api.sites.record import GROUPS
from ..common import end_steps
from ..engine.context import Context
from ..failover.command import move_clients
from ..report.builder import complete_record, find_clients
from ..report.files import save_record
from ..report.record import CLIENTS_STEP, COMMAND_STEP, Clients, RecoveryRecord, find_last_restore
from .clients import Probe, get_address, save_real_cas
from .progress import RebuildRun

_GRACE_SECONDS = 10.0
"""A load balancer that already has the new nodes needs this long for its health checks."""
_PROMPT_SECONDS = 15
_OPEN_FOR = timedelta(days=7)
"""Later, the same command is for another incident, and must not succeed without a restore."""
_UNKNOWN_ADDRESS = "The kit does not know their address."


def is_needed(context: Context) -> bool:
    """Return whether the run has to show that the clients work. A rehearsal moves no client."""
    settings = context.settings
    return bool(context.takes_over and ("rebuild" in context.state or get_address(settings) or settings.move_command))


def is_open(context: Context) -> bool:
    """Return whether the clients have an address, and have failed there."""
    clients = find_clients(context.journal.data)
    return bool(clients and clients["url"] and not clients["served_at"])


def move(context: Context) -> None:
    """Run the team's command, and wait for the clients. The data is readable, so no problem fails the step."""
    probe = _start_probe(context)
    failure = _run_command(context)
    if context.settings.move_command:
        context.record(COMMAND_STEP, problem=failure)
    if not get_address(context.settings):
        # The clients of pods may use a Service, which the controller cannot reach.
        is_expected = context.inventory.kit and context.run.hosts and "rebuild" in context.state
        _record(context, Clients(url="", served_at=None, problem=failure or (_UNKNOWN_ADDRESS if is_expected else "")))
    elif _has_temporary_certificates(context):
        # The playbook that replaces them needs the updated kit, so the wait follows the backups.
        _record(context, _test(context, context.settings.canaries, probe=probe))
    else:
        _record(context, _await(context, context.settings.canaries, failure, probe))


def test_again(context: Context) -> None:
    """Test the clients after the backups have started. Only now can the operator replace temporary certificates."""
    rebuild, advice = context.state.get("rebuild", {}), ""
    if _has_temporary_certificates(context):
        context.say([*rebuild["actions"], f"  {rebuild['command']}"])
        advice = f"Install the certificates in another terminal. {_advise(context)}"
    _record(context, _test(context, context.settings.canaries, advice=advice))
    if advice and _has_real_certificates(context):
        rebuild.update({"temporary_ca": "", "actions": [], "has_certificate_problem": False})


def _record(context: Context, clients: Clients) -> None:
    context.record(CLIENTS_STEP, url=clients["url"], served_at=clients["served_at"], failure=clients["problem"])


def _has_temporary_certificates(context: Context) -> bool:
    return bool(context.state.get("rebuild", {}).get("temporary_ca"))


def _has_real_certificates(context: Context) -> bool:
    with suppress(CustodesError):
        ca_cert = save_real_cas(context, context.settings.ca_cert)
        nodes = [replace(context.connection(url), ca_cert=ca_cert).for_polling() for url in context.nodes]
        return all(read_health(VaultClient(node)).reachable for node in nodes)
    return False


def _start_probe(context: Context) -> Probe | None:
    """The clients may work long before the team's command ends. After an error, `_test` tries again."""
    with suppress(CustodesError):
        return Probe(context) if get_address(context.settings) else None
    return None


def _run_command(context: Context) -> str:
    """Return how the command has failed, or ""."""
    if not context.settings.move_command:
        return ""
    sites = context.inventory.hostvars.get("localhost", {}).get("__vault_sites") or {}
    site = "b" if sites.get("group") == GROUPS["b"] else "a"
    return context.hide(move_clients(context.settings.move_command, site, context.nodes))


def _advise(context: Context) -> str:
    return f"Point {get_address(context.settings)} to {', '.join(context.nodes)}."


def _await(context: Context, canaries: Sequence[str], failure: str, probe: Probe | None) -> Clients:
    has_moved = context.settings.move_command and not failure
    if not has_moved:
        context.say([f"{failure} {_advise(context)}".strip()])
    seconds = context.settings.wait_timeout if has_moved else min(_GRACE_SECONDS, context.settings.wait_timeout)
    return _test(context, canaries, seconds, _advise(context), probe)


def _test(
    context: Context, canaries: Sequence[str], seconds: float = 0, advice: str = "", probe: Probe | None = None
) -> Clients:
    """Wait for the clients for some seconds. With `advice`, then go on waiting for an operator."""
    url = get_address(context.settings)
    try:
        probe = probe or Probe(context)
        with activity.waiting(f"until {url} leads to the recovered cluster"):
            probe.wait(seconds)
        # A terminal at which no operator sits must not delay the backups for ever.
        deadline = time.monotonic() + context.settings.rto
        while advice and not probe.reached_at and time.monotonic() < deadline:
            text = f"{probe.problem}\n{advice} Waiting for the clients. To go on without them, press Enter."
            if not context.terminal.pause(context.hide(text).strip(), _PROMPT_SECONDS):
                break
        return Clients(url=url, served_at=probe.finish(canaries), problem="")
    except CustodesError as error:
        return Clients(url=url, served_at=None, problem=context.hide(error))


def find_open_record(context: Context) -> tuple[Path, RecoveryRecord] | None:
    """Return the record of the last recovery, if this run repeats its command, and its clients are an open point."""
    is_building = context.journal.get(RebuildRun).reports or context.journal.may_have_changed_nodes()
    if is_building or context.takes_over is False:
        return None
    # A damaged record, or one of a later release, must not prevent a recovery.
    with suppress(FileError, OSError, LookupError, TypeError, ValueError):
        if found := find_last_restore(context.directory):
            record = found[1]
            is_same = record["wish"] == context.run.wish and set(record["nodes"]) == set(context.nodes)
            is_recent = datetime.now(timezone.utc) - parse_datetime(record["finished_at"]) < _OPEN_FOR
            if is_same and is_recent and record["clients"]["problem"]:
                return found
    return None


def close_record(context: Context) -> None:
    """Test the clients again, and end the run with the completed record. Nodes without that cluster need a restore."""
    found = find_open_record(context)
    if not (found and _has_cluster(context, found[1])):
        return
    path, record = found
    context.say([f"The takeover of {record['started_at']} waits for its clients. This run restores nothing."])
    if context.run.check_mode:
        context.report(OpenPoint("The clients were not shown to work.", Fix("Run this command without --check.")))
        end_steps.discard(context)
        return
    clients = record["clients"]
    if get_address(context.settings):
        canaries = context.settings.canaries or _list_static_canaries(record)
        clients = _test(context, canaries)
        if not clients["served_at"]:
            probe = _start_probe(context)
            if failure := _run_command(context):
                context.note(failure)
            clients = _await(context, canaries, failure, probe)
    has_replaced = bool(record.get("has_temporary_certificates")) and _has_real_certificates(context)
    now = datetime.now(timezone.utc)
    record = complete_record(record, clients, context.end_job(), now, has_replaced_certificates=has_replaced)
    result = save_record(record, path.with_suffix(""))
    context.journal.discard()
    end_steps.show_result(context, result, is_takeover=True, is_later=True)


def _has_cluster(context: Context, record: RecoveryRecord) -> bool:
    return any(read_health(node).cluster_id == record["cluster_id"] for node in context.pollers(context.nodes))


def _list_static_canaries(record: RecoveryRecord) -> list[str]:
    dynamic = {path.strip("/") for path in record["dynamic_canaries"]}
    return sorted({read["path"] for read in record["secrets"]} - dynamic)
