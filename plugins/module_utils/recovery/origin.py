# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check whether the source cluster, which a snapshot was taken from, is still running.

Uses only the standard library, because fresh nodes have no hvac.
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import urlsplit

from ..base.untrusted import load_json
from ..net import http_api, transport
from ..net.addresses import normalize_address

MAX_RESPONSE_BYTES = 64 * 1024
"""Maximum number of bytes to read from a sys/health response."""

PASSED, FAILED, NOT_CHECKED = "passed", "failed", "not checked"

REMOVED_BY_ORIGIN = (
    "A restored node leaves its cluster (status 530) if the source cluster is still running and the node can reach it. "
    "If the source cluster works, do not recover it. If you want a copy, block traffic from the new nodes to the "
    "source cluster. Then stop Vault on every new node, move its data aside, start Vault, and run the playbook again."
)

_UNKNOWN = {"reachable": False, "cluster_id": None, "cluster_name": None, "sealed": None, "problem": None}


def query_node(url: str, ca_pem: str | None, timeout: float) -> dict[str, Any]:
    """Query the cluster ID of one node, without a token and without a proxy.

    No proxy is used, because a restored node would also connect to the source cluster directly. Any status code is
    accepted. A standby returns 429 and the ID, and a sealed node returns 503 and no ID (see Vault's API documentation
    of sys/health).

    Args:
        url: scheme, host and port.
        ca_pem: CA certificates to verify the node's certificate. None uses the system trust store.
        timeout: timeout of each step of the request in seconds.

    Returns:
        url, reachable, cluster_id, cluster_name and sealed (None if not reported), and problem (None if there is none).
    """
    result: dict[str, Any] = {"url": url, **_UNKNOWN}
    try:
        parts = urlsplit(normalize_address(url))
        # Python rejects text that is not ASCII, but the comments of a CA bundle may contain such text.
        ca_text = ca_pem and ca_pem.encode("ascii", "replace").decode()
        context = ssl.create_default_context(cadata=ca_text) if parts.scheme == "https" else None
    except ssl.SSLError as error:
        return {**result, "reachable": True, "problem": f"TLS failed: {error.reason or error}"}
    except ValueError as error:
        return {**result, "problem": str(error)}
    return {**result, **_query_health(f"{parts.scheme}://{parts.netloc}/v1/sys/health", context, timeout)}


def query_nodes(urls: Sequence[str], ca_pem: str | None, timeout: float) -> list[dict[str, Any]]:
    """Query all nodes simultaneously with `query_node`."""
    with ThreadPoolExecutor(len(urls) or 1) as pool:
        return list(pool.map(lambda url: query_node(url, ca_pem, timeout), urls))


def _query_health(url: str, context: ssl.SSLContext | None, timeout: float) -> dict[str, Any]:
    try:
        body = load_json(http_api.request("GET", url, timeout, MAX_RESPONSE_BYTES, context=context).body)
    except transport.HttpError as error:
        if not isinstance(error.__cause__, ssl.SSLCertVerificationError) or not (context and context.check_hostname):
            return {"reachable": not error.absent and error.kind != "request", "problem": error.reason}
        # An unverified server may lie. That is safe here, because the request contains no secret, and a false
        # response can only stop a recovery.
        unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        problem = f"its certificate does not verify: {error.__cause__.verify_message}"
        return {**_query_health(url, unverified, timeout), "problem": problem}
    except ValueError as error:
        return {"reachable": True, "problem": str(error)}
    if not isinstance(body, dict):
        return {"reachable": True, "problem": "its response is not from a Vault server"}
    identity = {name: str(body.get(name) or "") or None for name in ("cluster_id", "cluster_name")}
    return {"reachable": True, **identity, "sealed": body.get("sealed") is True}


def check_origin(
    responses: Sequence[Mapping[str, Any]], origin_urls: Sequence[str], cluster_id: str | None, isolated: bool
) -> tuple[str, str]:
    """Determine whether the source cluster is running. Return a result (PASSED, FAILED or NOT_CHECKED) and a sentence.

    Args:
        responses: results of `query_node`, each with `from`, the host that sent the query.
        origin_urls: addresses of the source cluster, except the addresses of the nodes to recover.
        cluster_id: ID of the source cluster, or None if the manifest has none.
        isolated: the operator confirmed that the nodes to recover cannot reach the source cluster.
    """
    alive = [response for response in responses if cluster_id and response["cluster_id"] == cluster_id]
    if alive:
        locations = ", ".join(sorted({f"{response['url']} (queried from {response['from']})" for response in alive}))
        if isolated:
            return PASSED, f"The source cluster is running at {locations}, and vault_recovery_origin_isolated is set"
        return FAILED, (
            f"The source cluster, which the snapshot was taken from, is still running: {locations} reports its cluster "
            f"ID {cluster_id}. A restored copy would be a second cluster with that ID and older data. The copy would "
            "revoke leases that are in use. If the restored nodes can reach the source cluster, they "
            "permanently leave their own cluster. If the source cluster works, do not recover it. If it has "
            "lost its quorum, use recover_vault_quorum.yml. If you want a copy, isolate the new nodes from the source "
            "cluster and set vault_recovery_origin_isolated to true."
        )
    if not origin_urls and not cluster_id:
        return (NOT_CHECKED, "Cannot check whether the source cluster is running: no manifest records its cluster ID")
    if not origin_urls:
        return PASSED, "The source cluster has no known address other than the nodes being recovered"
    if not responses:
        return NOT_CHECKED, f"{', '.join(origin_urls)} could not be queried"
    reasons = {
        f"{response['url']} {'is sealed' if response['sealed'] else response['problem'] or 'reports no ID'}"
        for response in responses
        if response["reachable"] and (response["problem"] or not response["cluster_id"])
    }
    explanation = "; ".join(sorted(reasons)) or ("" if cluster_id else "the manifest has no cluster ID")
    sentences = [f"Cannot check whether the source cluster is running: {explanation}"] if explanation else []
    # This is normal for a rebuilt cluster, so it does not stop the recovery. However, the manifest may have a false ID.
    if others := sorted({response["url"] for response in responses if response["cluster_id"]}):
        sentences.append(
            f"A cluster is running at {', '.join(others)}, but its ID is not in the manifest. Check that it is not "
            "the source cluster, because anyone who can write to the store can change the manifest"
        )
    if sentences:
        return NOT_CHECKED, ". ".join(sentences)
    hosts = ", ".join(sorted({str(response["from"]) for response in responses}))
    return PASSED, f"No node of the source cluster responds at {', '.join(origin_urls)} (queried from {hosts})"
