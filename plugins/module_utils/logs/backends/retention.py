# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and verify the retention policy of a data stream: ISM in OpenSearch, ILM in Elasticsearch.

A policy starts a new backing index every day. It deletes an index when the newest line in it has reached the age limit.
Sources: the API documentation of both products. The tests of this file use a simulated ISM and ILM.
"""

from __future__ import annotations

from typing import Any, Protocol
from urllib.parse import quote

from ...base.errors import HttpError, LogsError
from ...base.waiting import attempts

OWNER = "custodes.security_dr"
PRESETS = ("7d", "30d")
OLD_INDICES = "Those without a retention policy are never deleted, and OpenSearch does not update their policy."
WAIT_SECONDS = 20
"""Number of checks, one second apart, that the policy applies. ISM attaches a policy in the background."""

_DESCRIPTION = f"Managed by {OWNER}"


class Api(Protocol):
    """Sends a request and returns the parsed response. Raises LogsError."""

    def __call__(self, method: str, path: str, body: Any = None, /) -> Any: ...


def build_policy(product: str, stream: str, age: str) -> dict[str, Any]:
    """Return the policy that keeps each line for at least `age`, one of PRESETS."""
    if product == "elasticsearch":
        hot = {"actions": {"rollover": {"max_age": "1d", "max_primary_shard_size": "30gb"}}}
        # After a rollover, min_age counts from the time of the rollover.
        phases = {"hot": hot, "delete": {"min_age": age, "actions": {"delete": {}}}}
        return {"_meta": {"description": _DESCRIPTION}, "phases": phases}
    rollover = {"rollover": {"min_index_age": "1d", "min_primary_shard_size": "30gb"}}
    expired = {"state_name": "delete", "conditions": {"min_rollover_age": age}}
    return {
        "description": _DESCRIPTION,
        "default_state": "hot",
        "states": [
            {"name": "hot", "actions": [rollover], "transitions": [expired]},
            {"name": "delete", "actions": [{"delete": {}}], "transitions": []},
        ],
        "ism_template": [{"index_patterns": [stream], "priority": 500}],
    }


def plan(api: Api, product: str, stream: str, name: str, age: str, had_policy: bool) -> list[tuple[str, str, str, Any]]:
    """Return the steps (see index.Step) that write the policy `name`. Raises LogsError."""
    if age == "none":
        if had_policy:
            raise LogsError(
                f"The retention option is none, but the policy {name} still deletes old lines. Set the previous "
                "retention. To keep all new lines, use another index."
            )
        return []
    is_ism = product == "opensearch"
    path = f"/_plugins/_ism/policies/{name}" if is_ism else f"/_ilm/policy/{name}"
    policy = build_policy(product, stream, age)
    try:
        response = api("GET", path)
    except HttpError as error:
        if error.status != 404:
            raise LogsError(f"Retention needs {'the ISM plugin' if is_ism else 'ILM'}. {error}") from None
    else:
        actual = (response if is_ism else response[name])["policy"]
        if (actual if is_ism else actual.get("_meta") or {}).get("description") != _DESCRIPTION:
            raise LogsError(f"The policy {name} exists, and this collection did not create it. Use another index.")
        if _includes(actual, policy) and set(actual.get("phases", ())) == set(policy.get("phases", ())):
            return []
        if is_ism:
            path += f"?if_seq_no={response['_seq_no']}&if_primary_term={response['_primary_term']}"
    return [(f"write the retention policy {name}", "PUT", path, {"policy": policy})]


def _includes(actual: Any, wanted: Any) -> bool:
    """Return whether the values are equal, except for additional keys, in which the server shows its defaults."""
    if isinstance(wanted, dict):
        return isinstance(actual, dict) and all(_includes(actual.get(key), value) for key, value in wanted.items())
    if isinstance(wanted, list):
        return isinstance(actual, list) and len(actual) == len(wanted) and all(map(_includes, actual, wanted))
    return bool(actual == wanted)


def verify(api: Api, product: str, index: str, name: str) -> None:
    """Raise LogsError unless the server reports that the policy `name` manages the backing index."""
    actual, segment = None, quote(index, safe="")
    for _attempt in attempts(WAIT_SECONDS, 1):
        if product == "opensearch":
            status = api("GET", f"/_plugins/_ism/explain/{segment}").get(index) or {}
            actual = status.get("index.plugins.index_state_management.policy_id")
        else:
            actual = api("GET", f"/{segment}/_ilm/explain")["indices"][index].get("policy")
        if actual:
            break
    if actual != name:
        found = f"the policy {actual}" if actual else "no policy"
        raise LogsError(f"The backing index {index} has {found} instead of {name}, so the retention does not apply.")
