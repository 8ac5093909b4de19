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
from ....report.outcome import Outcome
from ....vault_api.client import VaultClient
from ....vault_api.nodes.health import read_health
from ....vault_api.route import Route
from ....vault_api.sites.record import GROUPS
from ..common import end_steps
from ..engine.context import Context
from ..engine.journal import ABANDONED_AFTER, Journal
from ..engine.operations import get_host, on_hosts
from ..engine.run import Operation
from ..failover.command import move_clients
from ..report.builder import complete_record, find_clients
from ..report.files import save_record
from ..report.next_steps import advise_on_clients
from ..report.record import CLIENTS_STEP, COMMAND_STEP, Clients, RecoveryRecord, find_last_restore
from ..report.remarks import read_remarks
from ..restore.recheck_steps import check_data
from .clients import Probe, get_address, save_real_cas
from .plan_steps import NO_FIREWALL, report_missing_firewall
from .progress import RebuildRun

_GRACE_SECONDS = 10.0
"""A load balancer that already has the new nodes needs this long for its health checks."""
_PROMPT_SECONDS = 15
_OPEN_FOR = timedelta(days=7)
"""Later, the same command is for another incident, and must not succeed without a restore."""
_UNKNOWN_ADDRESS = "The kit does not know their address."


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
    rebuild, advice = context.state.get("rebuild", {}), None
    if _has_temporary_certificates(context):
        context.say([*rebuild["actions"], f"  {rebuild['command']}"])
        advice = "Install the certificates in another terminal."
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


def _await(context: Context, canaries: Sequence[str], failure: str, probe: Probe | None) -> Clients:
    has_moved = context.settings.move_command and not failure
    if not has_moved:
        context.say([f"{failure} {advise_on_clients(get_address(context.settings), context.nodes)}".strip()])
    seconds = context.settings.wait_timeout if has_moved else min(_GRACE_SECONDS, context.settings.wait_timeout)
    return _test(context, canaries, seconds, "", probe)


def _test(
    context: Context, canaries: Sequence[str], seconds: float = 0, advice: str | None = None, probe: Probe | None = None
) -> Clients:
    """Wait for the clients for some seconds. Unless `advice` is None, then go on waiting for an operator."""
    url = get_address(context.settings)
    try:
        probe = probe or Probe(context)
        with activity.waiting(f"until {url} leads to the recovered cluster"):
            probe.wait(seconds)
        # A terminal at which no operator sits must not delay the backups for ever.
        deadline = time.monotonic() + context.settings.rto
        while advice is not None and not probe.reached_at and time.monotonic() < deadline:
            steps = f"{advice} {advise_on_clients(url, context.nodes, probe.problem)}".strip()
            text = f"{probe.problem}\n{steps} Waiting for the clients. To go on without them, press Enter."
            if not context.terminal.pause(context.hide(text).strip(), _PROMPT_SECONDS):
                break
        return Clients(url=url, served_at=probe.finish(canaries), problem="")
    except CustodesError as error:
        return Clients(url=url, served_at=None, problem=context.hide(error))


def find_open_record(context: Context) -> tuple[Path, RecoveryRecord] | None:
    """Return the record of the last recovery, if that was a takeover, and this run only repeats its command."""
    is_building = context.journal.get(RebuildRun).reports or context.journal.may_have_changed_nodes()
    if is_building or context.takes_over is False:
        return None
    confirm = context.settings.restore.confirm
    # A damaged record, or one of a later release, must not prevent a recovery.
    with suppress(FileError, OSError, LookupError, TypeError, ValueError):
        if found := find_last_restore(context.directory):
            record = found[1]
            is_same = record["wish"] == (context.run.wish or [context.settings.snapshot, confirm])
            has_same_nodes = not context.run.is_open or set(record["nodes"]) == set(context.nodes)
            age = datetime.now(timezone.utc) - parse_datetime(record["finished_at"])
            is_recent = age < (_OPEN_FOR if _can_close(context, record) else ABANDONED_AFTER)
            # A command that confirms a cluster asks for its replacement.
            if is_same and has_same_nodes and is_recent and (_awaits_clients(context, record) or not confirm):
                return found
    return None


def _awaits_clients(context: Context, record: RecoveryRecord) -> bool:
    clients = record["clients"]
    return not clients["served_at"] and bool(clients["problem"] or get_address(context.settings))


def _can_close(context: Context, record: RecoveryRecord) -> bool:
    return bool(_awaits_clients(context, record) or record.get("has_temporary_certificates") or _list_exposed(record))


def _list_exposed(record: RecoveryRecord) -> list[str]:
    texts = [remark["text"] for remark in record.get("remarks", ()) if remark["text"].startswith(NO_FIREWALL)]
    return [host for text in texts for host in text.removeprefix(NO_FIREWALL).rstrip(".").split(", ")]


def recall_addresses(context: Context) -> None:
    """Take the hosts' addresses from such a record if its cluster responds there, because a node may be down now."""
    found, hosts = find_open_record(context), context.settings.hosts
    is_resumed = (previous := Journal.load(context.directory)) and previous.may_have_changed_nodes()
    if found and not is_resumed and set(urls := found[1].get("urls", {})) == {host.name for host in hosts}:
        for name, url in urls.items():
            Route.detour.assign(url, name)
        if _list_members(context, found[1]):
            hosts = [host._replace(url=host.url or urls[host.name]) for host in hosts]
            context.settings = replace(context.settings, hosts=hosts)


def request_firewalls(context: Context) -> list[Operation]:
    """Ask the hosts that had no firewall."""
    exposed = _list_exposed(found[1]) if (found := find_open_record(context)) else []
    return on_hosts(context, [host for host in context.run.hosts.values() if host in exposed], "check_firewall")


def close_record(context: Context) -> None:
    """Check the open points again, and end the run with the completed record. Other nodes need a restore."""
    found = find_open_record(context)
    if not (found and (members := _list_members(context, found[1]))):
        return
    path, record = found
    context.say([f"This run repeats the takeover of {record['started_at']}, and restores nothing."])
    # The login uses the first node.
    context.run.nodes = list(dict.fromkeys([*members, *context.nodes]))
    canaries = context.settings.canaries or _list_static_canaries(record)
    if context.run.check_mode or not _can_close(context, record):
        for point in Outcome(read_remarks(record)).open_points:
            context.report(point)
        if not context.run.check_mode:
            context.settings = replace(context.settings, canaries=canaries)
            check_data(context)
        end_steps.discard(context)
        return
    clients = record["clients"]
    if not clients["served_at"] and get_address(context.settings):
        clients = _test(context, canaries)
        if not clients["served_at"]:
            probe = _start_probe(context)
            if failure := _run_command(context):
                context.note(failure)
            clients = _await(context, canaries, failure, probe)
    protected = [get_host(answer) for answer in context.answers if answer.get("has_firewall")]
    report_missing_firewall(context, [host for host in _list_exposed(record) if host not in protected])
    record["remarks"] = [remark for remark in record["remarks"] if not remark["text"].startswith(NO_FIREWALL)]
    has_replaced = bool(record.get("has_temporary_certificates")) and _has_real_certificates(context)
    now = datetime.now(timezone.utc)
    record = complete_record(record, clients, context.end_job(), now, has_replaced_certificates=has_replaced)
    result = save_record(record, path.with_suffix(""))
    context.journal.discard()
    end_steps.show_result(context, result, is_takeover=True, is_later=True)


def _list_members(context: Context, record: RecoveryRecord) -> list[str]:
    nodes = map(read_health, context.pollers(record["nodes"]))
    return [node.url for node in nodes if node.cluster_id == record["cluster_id"]]


def _list_static_canaries(record: RecoveryRecord) -> list[str]:
    dynamic = {path.strip("/") for path in record["dynamic_canaries"]}
    return sorted({read["path"] for read in record["secrets"]} - dynamic)
