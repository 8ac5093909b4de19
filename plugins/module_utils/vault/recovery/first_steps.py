# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps with which every procedure begins: find the nodes, and open the journal.

They change nothing, so their failure gets no record.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress

from ...base.disk.files import read_json
from ...base.errors import CustodesError, RecoveryError
from ...vault_api.login.own_token import require_own_token
from ...vault_api.sites.record import GROUPS
from ..kit.location import MARKER, find_kit
from ..kit.namespace import read_namespace
from ..kit.servers import read_servers, recall_servers
from .engine import discovery, opening
from .engine.context import Context
from .engine.procedure_options import ReplaceOptions
from .engine.run import Operation
from .engine.step import BaseStep, OnHosts, Work, skip_passed
from .rebuild import client_steps, namespace_steps, old_machines, survey
from .rebuild.clients import get_address
from .rebuild.conversion import read_converted
from .rebuild.progress import KitRun, NamespaceRun, RebuildRun
from .rebuild.questions import is_converted
from .replace import survey as replace_survey
from .replace.progress import ReplaceRun
from .restore.progress import RestoreRun

_HAS_PROGRAM = "Each host without data has got the server's program, and the rotation of its audit log."


def decide(context: Context) -> FirstStep:
    """Return the next step of a run that is not open yet."""
    return next(skip_passed(_find_nodes(context), context.run.done), FirstStep.OPEN)


def _find_nodes(context: Context) -> Iterator[FirstStep]:
    if isinstance(context.settings.procedure, ReplaceOptions):
        yield FirstStep.FIND_NEW_HOST
        return
    yield FirstStep.CHECK_INVENTORY
    yield FirstStep.SURVEY
    if discovery.list_hosts_to_ask(context.settings):
        yield from (FirstStep.RECALL_ADDRESSES, FirstStep.DISCOVER)
    if context.settings.kubernetes and not context.settings.is_quorum:
        yield FirstStep.SURVEY_NAMESPACE
    yield FirstStep.IDENTIFY_KIT


def _check_inventory(context: Context) -> None:
    settings = context.settings
    lacks_variables = not (settings.snapshot or settings.is_quorum or settings.is_in_kit)
    if lacks_variables and (kit := find_kit()):
        raise RecoveryError(
            f"Cannot start the recovery: Ansible reads the kit's variables only for an inventory file in {kit}. "
            "Nothing was changed. Copy your inventory there, and name that copy with -i."
        )
    old_machines.check(settings, context.inventory.kit)


def _read_servers(context: Context) -> RebuildRun:
    kit, hostvars = context.inventory.kit, context.inventory.hostvars
    converted = {host.name: one for host in context.settings.hosts if (one := read_converted(hostvars, host.name))}
    if converted:
        return RebuildRun(
            servers={host: one.server for host, one in converted.items()},
            own_pki=recall_servers(kit).own_pki if kit else None,
            node_ids={host: one.node_id for host, one in converted.items()},
            urls={host: one.url for host, one in converted.items()},
            tls_names={host: one.tls_name for host, one in converted.items()},
            files={sha256: path for one in converted.values() for sha256, path in one.files.items()},
        )
    if kit is None:
        return RebuildRun()
    saved = read_servers(context.inventory.earlier_kit or kit)
    return RebuildRun(saved.servers, saved.stored, saved.own_pki)


def _request_survey(context: Context) -> list[Operation]:
    if is_converted(context):
        context.run.preparations.append(_HAS_PROGRAM)
    try:
        servers = _read_servers(context).servers
    except CustodesError as error:
        context.note(f"This recovery needs running servers, because it cannot build them. {error}")
        return []
    may_build = survey.may_build(context.settings) or is_converted(context)
    if servers and may_build and survey.may_be_blank(context.settings):
        return survey.request_survey(context.settings, servers, context.inventory.hostvars)
    return []


def _note_survey(context: Context) -> None:
    if survey.finds_blank_host(context.settings, context.answers):
        rebuild = _read_servers(context)
        context.settings = survey.accept_hosts(context.settings, rebuild, context.answers, context.inventory.hostvars)
        context.journal.put(rebuild)
    elif stopped := survey.list_stopped(context.settings, context.answers):
        context.note(
            f"{' '.join(stopped)} If that is your cluster, start its servers. To make a host blank instead, move its "
            "data aside."
        )


def _request_addresses(context: Context) -> list[Operation]:
    return discovery.request_reports(discovery.list_hosts_to_ask(context.settings), context.inventory.hostvars)


def _note_addresses(context: Context) -> None:
    try:
        context.settings = discovery.complete_hosts(context.settings, context.answers, context.inventory.hostvars)
    except RecoveryError as error:
        if not (survey.may_build(context.settings) and _has_saved_servers(context)):
            raise
        raise RecoveryError(
            f"{error} If a new host runs only the empty server of its image, stop that server. The recovery then "
            "replaces it."
        ) from error


def _has_saved_servers(context: Context) -> bool:
    with suppress(CustodesError):
        return bool(_read_servers(context).servers)
    return False


def _read_cluster(context: Context) -> replace_survey.Kit:
    path, read_hosts = context.inventory.kit, context.inventory.read_kit_hosts
    if path is None:
        raise replace_survey.refuse("Run this playbook in the recovery kit, which protect_vault writes.")
    hosts = read_hosts(path, GROUPS["a"])
    urls = {name: host["vault_api_addr"] for name, host in hosts.items() if "vault_api_addr" in host}
    has_second_site = bool(read_hosts(path, GROUPS["b"]))
    return replace_survey.Kit(read_json(path / MARKER)["cluster_id"], urls, has_second_site)


def _request_new_host(context: Context) -> list[Operation]:
    kit, rebuild = _read_cluster(context), _read_servers(context)
    return replace_survey.request_survey(context.settings, kit, rebuild, context.inventory.hostvars)


def _note_new_host(context: Context) -> None:
    kit, rebuild = _read_cluster(context), _read_servers(context)
    hostvars = context.inventory.hostvars
    context.settings, progress = replace_survey.accept_hosts(context.settings, kit, rebuild, context.answers, hostvars)
    context.journal.put(rebuild)
    context.journal.put(progress)


def _survey_namespace(context: Context) -> None:
    kit = context.inventory.kit
    try:
        saved = read_namespace(kit) if kit else None
    except CustodesError as error:
        context.note(f"This recovery needs running pods, and does not start the backups. {error}")
        return
    if not (kit and saved):
        return
    context.settings, pods = namespace_steps.survey(context.settings, kit, saved)
    context.journal.put(pods)
    if pods.lost_context:
        current = context.settings.kubernetes["context"]
        context.note(f"The kubeconfig lacks the kit's context {pods.lost_context}, so this run uses {current}.")


def _identify_kit(context: Context) -> None:
    settings, inventory = context.settings, context.inventory
    if edition := inventory.find_edition():
        records = inventory.read_former_records(settings.stores) if settings.store and not settings.is_quorum else {}
        former = {label: record._asdict() for label, record in records.items()}
        context.journal.put(KitRun(edition._asdict(), former))


def _check_shell_token(context: Context) -> None:
    """Only a kit with the clients' address can tell the cluster's own lost load balancer from another cluster."""
    settings, kit = context.settings, context.inventory.kit
    if kit and settings.login and (url := get_address(settings)):
        in_kit = [host.get("vault_api_addr") or "" for host in context.inventory.read_kit_hosts(kit, "").values()]
        addresses = [*settings.nodes, *(host.url for host in settings.production), *in_kit]
        require_own_token({**settings.login, "url": url, "ca_cert": settings.ca_cert or None}, addresses, os.environ)


def _open(context: Context) -> None:
    _check_shell_token(context)
    missing_pods = context.journal.get(NamespaceRun).missing_urls
    opened = opening.start(context.settings, context.terminal, context.run.check_mode, missing_pods)
    for kind in (KitRun, NamespaceRun, RebuildRun, ReplaceRun):
        opened.journal.put(context.journal.get(kind))
    if (pods := context.journal.get(NamespaceRun)).kit:
        restore = opened.journal.get(RestoreRun)
        restore.living_pods, restore.unseen_pods = pods.living_source, pods.unseen_source
    context.settings, context.journal = opened.settings, opened.journal


class FirstStep(BaseStep):
    """No run goes back in this list. Only OPEN saves the addresses, so no request follows a step that finds them."""

    FIND_NEW_HOST = Work(1, _note_new_host, OnHosts("Look for the blank host", _request_new_host))
    CHECK_INVENTORY = Work(1, _check_inventory)
    SURVEY = Work(1, _note_survey, OnHosts("Look for a server", _request_survey))
    RECALL_ADDRESSES = Work(1, client_steps.recall_addresses)
    DISCOVER = Work(1, _note_addresses, OnHosts("Read the address of each server", _request_addresses))
    SURVEY_NAMESPACE = Work(1, _survey_namespace, title="Look for the StatefulSet")
    IDENTIFY_KIT = Work(1, _identify_kit)
    OPEN = Work(1, _open)
