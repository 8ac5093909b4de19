# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide from the answers of its nodes whether the source cluster of a snapshot is still running.

The candidates are the node in the manifest, the hosts of the inventory, and the members that the snapshot lists.
Only a manifest has the cluster ID. Without one, any cluster that runs at these addresses may be the source.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ....report.risks import Risk
from ...node.check_results import FAILED, NOT_CHECKED, PASSED
from ..engine.settings import LIVING_SOURCE

UNSEEN = "unseen"
"""The result for pods whose source may run in a place that the controller cannot ask."""


def describe_unseen_source(reason: str) -> Risk:
    """Return the risk of pods that may be a copy beside the source cluster."""
    return Risk("unseen_source", f"{reason} If the source cluster still runs, the pods revoke leases that are in use.")


def describe_living_source(finding: str) -> Risk:
    """Return the risk of a copy beside the source cluster. `finding` says where that cluster runs."""
    text = (
        f"{finding} A restored copy is a second cluster with the same ID and older data. It revokes leases that are "
        "in use. If the restored nodes can reach the source cluster, they permanently leave their own cluster."
    )
    return Risk(LIVING_SOURCE, text)


def check_origin(
    responses: Sequence[Mapping[str, Any]],
    origin_urls: Sequence[str],
    cluster_id: str | None,
    isolated: bool,
    unasked: Sequence[str] = (),
) -> tuple[str, str]:
    """Determine whether the source cluster is running. Return a result (PASSED, FAILED or NOT_CHECKED) and a sentence.

    Args:
        responses: results of `query_node`, each with `from`, the host that sent the query.
        origin_urls: addresses of the source cluster, except the addresses of the nodes to recover.
        cluster_id: ID of the source cluster, or None if the manifest has none.
        isolated: a drill has shown that the nodes to recover cannot reach the source cluster.
        unasked: the members of the source cluster that have no known API address.
    """
    alive = [one for one in responses if one["cluster_id"] and cluster_id in (None, "", one["cluster_id"])]
    if alive:
        locations = ", ".join(sorted({f"{response['url']} (queried from {response['from']})" for response in alive}))
        if isolated:
            return PASSED, f"The source cluster is running at {locations}, and the nodes are isolated from it"
        if not cluster_id:
            return FAILED, (
                f"The source cluster may still be running: a cluster responds at its address {locations}, and no "
                "manifest has the ID that would tell them apart."
            )
        return FAILED, (
            f"The source cluster, which the snapshot was taken from, is still running: {locations} reports its cluster "
            f"ID {cluster_id}."
        )
    if not origin_urls and not cluster_id:
        return (NOT_CHECKED, "Cannot check whether the source cluster is running: no manifest records its cluster ID")
    if not origin_urls and not unasked:
        return PASSED, "The source cluster has no known address other than the nodes being recovered"
    if origin_urls and not responses:
        return NOT_CHECKED, f"{', '.join(origin_urls)} could not be queried"
    reasons = {
        f"{response['url']} {'is sealed' if response['sealed'] else response['problem'] or 'reports no ID'}"
        for response in responses
        if response["reachable"] and (response["problem"] or not response["cluster_id"])
    }
    reasons.update(f"the member {member} has no API address that this run can query" for member in unasked)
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
