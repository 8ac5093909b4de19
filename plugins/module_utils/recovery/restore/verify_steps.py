# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps that prove a recovery: every node serves requests, returns the canaries, and votes."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

from ...base.errors import (
    Code,
    CustodesError,
    RecoveryError,
    VaultAuthError,
    VaultError,
    VaultMissedRestoreError,
    VaultUnreachableError,
)
from ...base.files import read_json
from ...snapshot.chosen import ChosenSnapshot
from ...vault.canaries import Reads, read_secrets
from ...vault.cluster import read_cluster, wait_for
from ...vault.health import Autopilot
from ...vault.join import HalfJoinedError, join_and_unseal, join_empty_nodes
from ...vault.operator import promote
from ..common.postcheck import check_cluster
from ..custom_playbook import CANARY_STEP
from ..engine.context import Context
from ..engine.facts import Restart
from ..engine.journal import INIT_FILE
from .decide import can_rejoin
from .marker import check_marker


def join(context: Context) -> None:
    """Run `join_nodes`. If a restart or an empty data directory can repair a node, note that instead of failing."""
    run = context.run
    if not run.get("repair"):
        try:
            join_nodes(context)
        except HalfJoinedError as error:
            if not can_rejoin(context.state, error.urls):
                raise
            run["rejoin"], run["hung"] = error.urls, {}
        except VaultMissedRestoreError:
            if context.plan["seal_type"] == "shamir":
                raise
            run["repair"] = Restart.MISSED_KEYS.name
        except VaultUnreachableError:
            if not can_rejoin(context.state, list(run.get("hung", ()))):
                raise


def join_again(context: Context) -> None:
    """Run `join_nodes` after a restart. Note the nodes that were down during the restore, and are now locked out.

    Such a node has read the temporary cluster's ID from its own data, and has only that cluster's Raft keys.
    """
    try:
        join_nodes(context)
    except VaultMissedRestoreError:
        nodes, temporary = read_cluster(context.pollers(context.nodes)).nodes, context.state.get("temporary_cluster_id")
        urls = [node.url for node in nodes if node.cluster_id == temporary]
        active = [node.url for node in nodes if node.http_status == 200]
        if not active or set(active) & set(urls) or not can_rejoin(context.state, urls):
            raise
        context.run["rejoin"] = urls


def join_nodes(context: Context) -> None:
    """Let every node join and unseal, and wait until all serve requests."""
    timeout, shamir = context.settings.wait_timeout, context.plan["seal_type"] == "shamir"
    first, *others = nodes = context.pollers(context.nodes)
    wait_for(nodes, "reachable", timeout, 0.1)
    if shamir:
        # The first node tests the key shares, because a wrong one makes a standby hang until it is restarted.
        unseal_node(context, context.nodes[0], None)
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda url: _unseal_follower(context, url), context.nodes[1:]))
    else:
        for problem in join_empty_nodes(first, others, timeout):
            context.warn(problem)
    cluster = wait_for(nodes, "serving", timeout, 0.1)
    # A sealed node reports no cluster ID. Without a manifest, a later run recognizes the cluster by this entry.
    cluster_id = context.clean(next(filter(None, (node.cluster_id for node in cluster.nodes)), None))
    context.record("Unseal every node" if shamir else "Wait for every node", {"restored_cluster_id": cluster_id})


def _unseal_follower(context: Context, url: str) -> None:
    try:
        unseal_node(context, url, context.nodes[0])
    except VaultUnreachableError as error:
        context.run.setdefault("hung", {})[url] = context.hide(error)
        raise


def unseal_node(context: Context, url: str, leader: str | None) -> None:
    """Unseal a node. If it is empty, it first joins `leader`."""
    settings = context.settings
    status = join_and_unseal(
        context.client(url), leader, settings.shares, settings.wait_timeout, context.warn, reset=True
    )
    # A node that has enough key shares stays sealed for a moment while it joins.
    if status.get("sealed") and status.get("progress"):
        raise RecoveryError(
            f"Cannot unseal {url}: Vault needs {status.get('t')} key shares and got {len(settings.shares)}. Provide "
            "the missing key shares and run the playbook again. If your cluster needs fewer key shares, restart Vault "
            "on that node first, because the node still has the threshold of the temporary cluster."
        )


def read_canaries(context: Context) -> None:
    """Read every canary on every node. If a restart can repair a node, note that instead of failing."""
    try:
        reads = _read(context)
    except VaultError as error:
        if not isinstance(error, VaultAuthError) and _missed_keys(context):
            return
        raise
    if not reads.readable and _missed_keys(context):
        return
    if reads.stale_nodes and context.plan["standby_reads"] and (context.run["controls"] or context.run["kubernetes"]):
        context.run["repair"] = Restart.STALE_NODE.name
        return
    _record(context, reads)


def read_again(context: Context) -> None:
    """Read the canaries when no repair can follow."""
    _record(context, _read(context))


def _missed_keys(context: Context) -> bool:
    """Note and return whether a node missed the restored keys. Its reads (OpenBao) or logins (Vault) then fail."""
    if context.plan["seal_type"] != "shamir":
        try:
            wait_for(context.pollers(context.nodes), "serving", context.settings.wait_timeout)
        except VaultMissedRestoreError:
            context.run["repair"] = Restart.MISSED_KEYS.name
    return bool(context.run.get("repair"))


def _read(context: Context) -> Reads:
    settings, token = context.settings, None
    # No node may still accept the root token of the temporary cluster.
    with suppress(FileNotFoundError):
        if context.state.get("temporary_cluster_id"):
            token = read_json(context.directory / INIT_FILE).get("root_token")
    # If the restore has failed, a failed login or a missing canary is only a symptom.
    _check_marker(context)
    try:
        namespace = settings.namespace or context.login_namespace
        return read_secrets(
            context.session, context.nodes, settings.canaries, namespace, settings.wait_timeout, True, token
        )
    except VaultAuthError as error:
        raise VaultAuthError(
            f"{error} Vault serves the recovered data, but no canary was read. Correct vault_recovery_auth and run the "
            "playbook again: it continues with the canaries."
        ) from error
    finally:
        if context.run.get("marker_problem"):
            _check_marker(context)


def _check_marker(context: Context) -> None:
    """Raise RecoveryError if the restore has not replaced the data."""
    try:
        if context.state.get("restore"):
            context.run["marker_problem"] = check_marker(context.pollers(context.nodes), context.directory, time.time())
    except RecoveryError:
        context.record("The restore did not replace the data", {"restore": None, "snapshot": None})
        _revoke_restore_token(context)
        raise


def _revoke_restore_token(context: Context) -> None:
    """Revoke the root token that sent the snapshot. A failed restore keeps it, but seals the node at first."""
    if accessor := context.run.get("root_accessor"):
        try:
            with context.root_token(context.settings.target_shares) as token:
                client = context.client(context.nodes[0], token)
                client.request("POST", "auth/token/revoke-accessor", json={"accessor": accessor})
        except VaultError as error:
            context.warn(
                f"Cannot revoke a root token that this recovery generated ({error}). Run 'vault token revoke "
                f"-accessor {accessor}'."
            )


def _record(context: Context, reads: Reads) -> None:
    if reads.stale_nodes:
        raise RecoveryError(
            f"The recovery is not complete: {' '.join(reads.stale_nodes)} Stop Vault on all nodes, then start it on "
            "all nodes. Do not delete their data. Then run the playbook again: it continues with the canaries."
        )
    context.run["canary_code"] = _get_code(reads)
    context.record(CANARY_STEP, {"secrets": _describe(context, reads)})


def _describe(context: Context, reads: Reads) -> list[dict[str, Any]]:
    """Return the reads for the journal. A problem quotes the server, which may repeat the token."""
    return context.clean(
        [{**one, "problem": one["problem"] and context.hide(one["problem"])} for one in reads.describe()]
    )


def _get_code(reads: Reads) -> str | None:
    return next((check.code.value for _node, check in reads.checks if check.code), None)


def issue_credentials(context: Context) -> None:
    """Request test credentials from every dynamic canary, and revoke them."""
    settings = context.settings
    reads = read_secrets(context.session, [], settings.dynamic_canaries, settings.namespace or context.login_namespace)
    context.run["canary_code"] = context.run["canary_code"] or _get_code(reads)
    secrets = [*context.state["secrets"], *_describe(context, reads)]
    context.record("Issue the dynamic canaries", {"secrets": secrets})


def postcheck(context: Context) -> None:
    """Find the parts of the cluster that do not work, and fail if a canary was not readable."""
    state, run = context.state, context.run
    try:
        with context.session() as client:
            snapshot = state.get("snapshot") or ChosenSnapshot()
            found = check_cluster(client, context.nodes, snapshot, state["started_at"], databases=not run["drill"])
    except CustodesError as error:
        found = {"problems": [], "leases": [], "unchecked": [f"all dependencies: {context.hide(error)}"]}
    found = context.clean(found)
    found["problems"], found["unchecked"] = ([*map(context.hide, found[name])] for name in ("problems", "unchecked"))
    marker = [f"whether the restore replaced the data ({run['marker_problem']})"] if run.get("marker_problem") else []
    context.record(
        "Check the dependencies",
        {
            "generate_root_enabled": context.settings.generate_root_enabled,
            "postcheck": {
                "problems": found["problems"],
                "leases": found["leases"],
                "unchecked": [*marker, *found["unchecked"]],
            },
        },
    )
    if unreadable := [str(secret["problem"]) for secret in state["secrets"] if not secret["readable"]]:
        problems = " ".join([*unreadable, *found["problems"]])
        code = Code(run["canary_code"]) if run["canary_code"] else None
        raise RecoveryError(f"Vault serves the recovered data, but not every canary is readable: {problems}").with_code(
            code
        )


def _list_missing_voters(context: Context, autopilot: Autopilot) -> list[str]:
    """Return the non-voters in the active one of two sites. An emptied node of site B joins as a non-voter."""
    settings = context.settings
    if settings.drill or len(settings.production) <= len(settings.hosts):
        return []
    own = [host.node_id or host.name for host in settings.hosts if host.url in context.nodes]
    return [one["id"] for one in autopilot.get("servers", ()) if one["id"] in own and one["node_type"] == "non-voter"]


def wait_redundant(context: Context) -> None:
    """Wait until the cluster tolerates the loss of a node. The secrets are readable, so a timeout is only noted."""
    # A token from a child namespace can never read the autopilot state, and waiting promotes no node.
    voter_problem = context.run.get("voter_problem")
    timeout = 0 if context.login_namespace or voter_problem else context.settings.redundancy_timeout
    try:
        with context.session() as client:
            nodes = [client.for_node(url) for url in context.nodes]
            autopilot = wait_for(nodes, "redundant", timeout).autopilot or {}
            if node_ids := _list_missing_voters(context, autopilot):
                promote(client, node_ids, timeout)
                autopilot = wait_for(nodes, "redundant", timeout).autopilot or {}
        redundant, voters = bool(autopilot.get("failure_tolerance")), len(autopilot.get("voters", ()))
        context.run["voters"] = voters
        problem = "" if redundant else f"the number of voters is {voters}, and three are needed"
    except VaultError as error:
        # A node without the restored keys forwards reads, but it can never become the leader.
        if error.fields.get("missed_keys"):
            raise
        redundant, problem = False, context.hide(error)
    if voter_problem:
        redundant, problem = False, voter_problem
    context.record("Tolerates the loss of a node", {"redundant": redundant}, problem=problem)
