# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and confirm the removal of the agents, and of the objects that protect_vault has marked in Vault."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ...base.errors import KubectlError, ProtectionError
from ...report.model import Note, OpenPoint, Remark
from ...report.risks import Risk
from ...settings.parsers import to_bool
from ...vault_api.client import VaultClient
from ...vault_api.login import approle
from ...vault_api.nodes.health import read_health
from ...vault_api.own_objects import AUTH_MOUNT, KV_MOUNT, KV_SECRETS, MARK, ROLES, get_policy_name, get_role_path
from ..node.agent.jobs import ADDED_STORES
from . import access
from .nodes import Host
from .observation import check_hosts, check_namespace
from .pods import job
from .pods.manifest import NAME
from .pods.target import open_for_cronjob
from .run import Run

_KEPT = "The snapshots and the recovery kit stay, and the kit still recovers those snapshots."


@dataclass
class Removal:
    """The plan.

    Attributes:
        hosts: the value of vault_snapshot_name, for each host that has an agent or a restore test.
        objects: the description of each object, by the path that deletes it.
        resources: the objects in Kubernetes, as KIND/NAME.
        remarks: those that apply after the removal.
    """

    hosts: dict[str, str] = field(default_factory=dict)
    objects: dict[str, str] = field(default_factory=dict)
    resources: list[str] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)


def plan_removal(run: Run, client: VaultClient) -> Removal:
    """Return the plan once the user has confirmed it. This changes nothing. Raises CustodesError."""
    check_hosts(run)
    check_namespace(client)
    hosts = filter(_has_agent, (*run.nodes, *run.agents, *run.testers))
    removal = Removal({host.name: run.merge_agent(host).get("vault_snapshot_name", "") for host in hosts})
    _add_logins(removal, client)
    _add_policies(removal, client)
    _add_canary(removal, client)
    steps = _add_cronjob(removal, run) if run.is_in_pods else []
    cluster = str(read_health(client, use_token=False).cluster_name)
    if not (removal.hosts or removal.objects or removal.resources):
        removal.remarks.append(Note(f"{cluster} has no agent and no object that protect_vault would remove."))
        return removal
    needed = {path: "delete sudo" if path.startswith("sys/auth/") else "delete" for path in removal.objects}
    if needed:
        access.require_permissions(client, needed)
    steps += [f"Remove the agent from {', '.join(removal.hosts)}"] if removal.hosts else []
    steps += [f"Delete {name}" for name in removal.objects.values()]
    run.say("\n  - ".join([f"Plan to END THE BACKUPS of {cluster}. {_KEPT}", *steps]))
    if not run.check_mode:
        run.require(Risk(f"end_backups:{cluster}", f"This ends the backups of {cluster}."))
        removal.remarks += _iter_next_steps(run, cluster)
    return removal


def _has_agent(host: Host) -> bool:
    """The removal deletes ADDED_STORES last, so that file also shows an interrupted run."""
    return any(host.facts["configs"].values()) or ADDED_STORES in host.facts["files"]


def _add_cronjob(removal: Removal, run: Run) -> list[str]:
    """Return the lines of the plan."""
    by_hand = "Delete the snapshot CronJob of protect_vault, its ConfigMaps and its Secret yourself."
    if run.settings.apply is not None and not to_bool(run.settings.apply):
        removal.remarks.append(Note(by_hand))
        return []
    kubectl = open_for_cronjob(run)
    try:
        installed = job.list_installed(kubectl)
    except (KubectlError, ProtectionError) as error:
        removal.remarks.append(OpenPoint(f"{by_hand} {error}"))
        return []
    removal.resources = installed
    if installed and f"secret/{NAME}" not in installed:
        removal.remarks.append(Note("The CronJob's Secret stays, because it may be your own. Delete an unused one."))
    return [f"Delete in {kubectl.describe_place()}: {', '.join(installed)}"] if installed else []


def _is_marked(client: VaultClient, table: str, mount: str) -> bool:
    mounts = approle.read_data(client, table) or {}
    return bool(mounts.get(f"{mount}/", {}).get("description") == MARK)


def _add_logins(removal: Removal, client: VaultClient) -> None:
    if not _is_marked(client, "sys/auth", AUTH_MOUNT):
        return
    roles = access.list_if_allowed(client, f"auth/{AUTH_MOUNT}/role") or set()
    if others := sorted(roles - {*ROLES, access.SETUP}):
        removal.objects.update({get_role_path(role): f"the login {role}" for role in ROLES if role in roles})
        removal.remarks.append(Note(f"auth/{AUTH_MOUNT}/ stays, because it has other roles: {', '.join(others)}."))
    else:
        removal.objects[f"sys/auth/{AUTH_MOUNT}"] = f"the auth method auth/{AUTH_MOUNT}/, with all its logins"


def _add_policies(removal: Removal, client: VaultClient) -> None:
    for name in map(get_policy_name, ROLES):
        path = f"sys/policies/acl/{name}"
        policy = approle.read_data(client, path) or {}
        if policy.get("policy", "").startswith(f"# {MARK}\n"):
            removal.objects[path] = f"the policy {name}"


def _add_canary(removal: Removal, client: VaultClient) -> None:
    if not _is_marked(client, "sys/mounts", KV_MOUNT):
        return
    secrets = access.list_if_allowed(client, f"{KV_MOUNT}/metadata")
    if secrets and not secrets <= KV_SECRETS:
        removal.remarks.append(Note(f"The mount {KV_MOUNT}/ stays, because it has other secrets than the canary."))
        return
    content = "ALL its secrets, which this token cannot list" if secrets is None else "the canary and the kit's key"
    removal.objects[f"sys/mounts/{KV_MOUNT}"] = f"the mount {KV_MOUNT}/, with {content}"


def _iter_next_steps(run: Run, cluster: str) -> Iterator[Remark]:
    yield Note(f"{cluster} has no backups now. {_KEPT}")
    yield Note("Remove the heartbeat check and the alerts of these backups, if you have any.")
    if run.second and (outdated := run.second.sites["record"]["outdated"]):
        text = f"The outdated hosts {', '.join(outdated)} keep their agents. Run this again when they are back."
        yield OpenPoint(text)
