# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up indices and find markers in a real OpenSearch. tests/logs repeats this with Elasticsearch."""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import index as log_index
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.marker import new_marker
from integration.run_ansible import Ansible, task
from lab.processes import wait_for
from lab.search import SearchServer

Json = dict[str, Any]
KEYWORDS = {"dynamic_templates": [{"all": {"match_mapping_type": "string", "mapping": {"type": "keyword"}}}]}
WIDE = {"properties": {f"f{number:04}": {"type": "keyword" if number % 25 == 24 else "text"} for number in range(1500)}}
CONFLICTS: list[Json] = [
    {"log": "2026-11-28"}, {"log": "not a date"},
    {"status": 200}, {"status": "OK"}, {"status": 2**70},
    {"host": {"name": "a"}}, {"host": "a"},
    {"labels": {"app": "a"}}, {"labels": {"app.kubernetes.io/name": "a"}},
    {"PID": "1"}, {"PID": ["1", "x", 2]}, {"mixed": [1, "a", {"b": 2}]},
    {"file": "\U0001f600" * 10_000, "log": "x" * 200_000},
    {f"field{number}": "x" for number in range(1500)},
    {"deep": json.loads('{"a":' * 30 + "1" + "}" * 30)},
]  # fmt: skip
"""Records of which the default mapping rejects some."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchServer]:
    node = SearchServer(tmp_path_factory.mktemp("opensearch"))
    node.start()
    yield node
    node.kill()


def write(server: SearchServer, index: str, *records: Json) -> int:
    """Send records as Fluent Bit does, and return the number of rejected records."""
    now = {"@timestamp": datetime.now(UTC).isoformat()}
    body = "".join(f'{{"create": {{}}}}\n{json.dumps({**now, **record})}\n' for record in records)
    items = server.request("POST", f"/{index}/_bulk?refresh=true", body)["items"]
    return sum("error" in item["create"] for item in items)


def set_up(ansible: Ansible, server: SearchServer, index: str, **options: Any) -> Json:
    (result,) = ansible.run(
        [task("_call", on_host="logs.backends.tasks.ensure_index", url=server.url, index=index, **options)]
    )
    return result


def search(ansible: Ansible, server: SearchServer, index: str, marker: str, since: float | None = None) -> Json:
    backend = {"name": "x", "type": server.product, "url": server.url, "query": index, "timeout": 120}
    # By default, no record is newer than `since`, so only a query can find the line.
    options = {"marker": marker, "since": since or time.time() + 60, "wait": 0, "required": False}
    return dict(
        ansible.run([task("_call", on_host="logs.tasks.find_marker", backends=[backend], **options)])[0]["backends"][
            "x"
        ]
    )


def test_the_template_accepts_what_the_default_mapping_rejects(server: SearchServer, ansible: Ansible) -> None:
    assert write(server, "default", *CONFLICTS) >= 7
    runs = [set_up(ansible, server, "logs", check=check, fields=["a.b"]) for check in (True, False, True, False)]
    assert [run.get("changed") for run in runs] == [True, True, False, False], runs
    assert runs[0]["changes"] == runs[1]["changes"]
    assert runs[0]["product"] == server.product
    assert write(server, "logs", *CONFLICTS, {"@timestamp": "yesterday"}, {"a": {"b": "one two", "c": 1}}) == 0
    assert server.request("GET", "/logs/_count?q=a.b:two")["count"] == 1
    # The guide lists these limits.
    assert write(server, "logs", {"": "x"}, {"a": "text"}) == 2
    assert write(server, "logs", {"log": {"a": 1}}, {"_id": "x"}) == (2 if server.product == "elasticsearch" else 0)


def test_an_existing_index_is_reported_and_not_changed(server: SearchServer, ansible: Ansible) -> None:
    write(server, "dated", {"log": "2026-11-28"})
    write(server, "plain", {"log": "text"})
    server.request("PUT", "/dated/_alias/renamed")
    for name in ("dated", "renamed"):
        message = set_up(ansible, server, name)["msg"]
        assert "The index dated rejects some lines, because it maps log as date. Set a new index name" in message
        assert message.endswith("Nothing was changed.")
    assert "plain exists and is not a data stream" in set_up(ansible, server, "plain", data_stream=True)["msg"]
    assert "does not apply to the existing index plain" in set_up(ansible, server, "plain")["msg"]
    assert "custodes-dated" not in str(server.request("GET", "/_index_template"))


def test_other_templates_are_respected(server: SearchServer, ansible: Ansible) -> None:
    server.request("PUT", "/_index_template/custodes-taken", {"index_patterns": ["elsewhere"]})
    server.request("PUT", "/_index_template/theirs", {"index_patterns": ["app*"], "priority": 600})
    before = server.request("GET", "/_index_template")
    assert "this collection did not create it" in set_up(ansible, server, "taken")["msg"]
    assert "theirs also matches, and its priority is 600" in set_up(ansible, server, "apps")["msg"]
    assert server.request("GET", "/_index_template") == before
    assert "will not apply to apps: theirs" in str(set_up(ansible, server, "apps", priority=601)["remarks"])
    # The module repairs its own template.
    ours = server.request("GET", "/_index_template/custodes-apps")["index_templates"][0]["index_template"]
    server.request("PUT", "/_index_template/custodes-apps", {**ours, "template": {}})
    assert set_up(ansible, server, "apps", priority=601)["changes"] == ["write the index template custodes-apps"]


def test_retention_without_ism_or_ilm_changes_nothing(server: SearchServer, ansible: Ansible) -> None:
    message = set_up(ansible, server, "kept", data_stream=True, retention="7d")["msg"]
    assert ("Retention needs the ISM plugin" if server.product == "opensearch" else "index.lifecycle.name") in message
    assert message.endswith("Nothing was changed.")


def test_a_data_stream_rolls_over_to_a_new_mapping(server: SearchServer, ansible: Ansible) -> None:
    assert set_up(ansible, server, "stream", data_stream=True)["changes"][-1] == "create the data stream stream"
    assert write(server, "stream", *CONFLICTS) == 0
    assert write(server, "stream", {"@timestamp": "yesterday"}) == 1
    runs = [set_up(ansible, server, "stream", data_stream=True, fields=["extra"]) for _run in range(2)]
    assert [run["changes"][-1:] for run in runs] == [["roll over the data stream stream"], []]
    write(server, "stream", {"extra": "marker-in-a-stream"})
    assert search(ansible, server, "", "marker-in-a-stream")["found"]
    assert "stream exists and is a data stream" in set_up(ansible, server, "stream")["msg"]


def test_retention_with_a_simulated_ism(server: SearchServer) -> None:
    """The data stream is real. Like ISM, the simulation attaches a policy only to an index that is newer."""
    policy: Json = {}
    managed: list[str] = []

    def api(method: str, path: str, body: Any = None) -> Any:
        name = path.rpartition("/")[2]
        if path.startswith("/_plugins/_ism/explain/"):
            return {name: {"index.plugins.index_state_management.policy_id": "custodes-ism" * (name in managed)}}
        if path.startswith("/_plugins/_ism/policies/"):
            policy.update({**body, "_seq_no": 0, "_primary_term": 1} if body else {})
            # The real server responds with 404 if there is no policy yet.
            return policy or api("GET", "/missing")
        response = backends.call_api(backends.Backend("x", "opensearch", server.url), method, path, body)
        managed.extend([response["new_index"]] if policy and name == "_rollover" else [])
        return response

    def ensure(retention: str) -> list[str]:
        return list(log_index.ensure(api, log_index.Wanted("ism", True, retention), False)["changes"])

    ensure("none")
    for retention in ("7d", "30d"):
        assert [step.split()[-2] for step in ensure(retention)] == ["policy", "template", "stream"]
        assert policy["policy"]["states"][0]["transitions"][0]["conditions"] == {"min_rollover_age": retention}
        assert ensure(retention) == []
    with pytest.raises(LogsError, match="still deletes old lines"):
        ensure("none")


@pytest.mark.parametrize(
    ("settings", "mappings", "field"),
    [
        ({}, KEYWORDS, "MESSAGE"),
        ({"query.default_field": "other"}, {}, "body"),
        ({"mapping.total_fields.limit": 2000}, WIDE, "f1498"),
        ({"mapping.total_fields.limit": 2000}, WIDE, "f1499"),
        ({}, {"properties": {"log": {"type": "text", "analyzer": "whitespace"}}}, "log"),
    ],
    ids=["keyword", "default_field", "wide_text", "wide_keyword", "analyzer"],
)
def test_the_line_is_found_with_any_mapping(
    server: SearchServer, ansible: Ansible, settings: Json, mappings: Json, field: str
) -> None:
    index, ours, theirs = uuid.uuid4().hex, new_marker(), "Drill_run.u0041-u"
    server.request("PUT", f"/{index}", {"settings": settings, "mappings": mappings})
    write(server, index, {field: f"custodes: log delivery check {ours}"}, {field: f"with {theirs} in it"})
    results = [search(ansible, server, index, marker) for marker in (ours, theirs, theirs.lower())]
    assert [(result["found"], result["problem"]) for result in results] == [(True, ""), (True, ""), (False, "")]


def test_a_line_that_is_not_indexed_is_found_by_its_time(server: SearchServer, ansible: Ansible) -> None:
    mappings = {"dynamic": False, "properties": {"@timestamp": {"type": "date"}}}
    server.request("PUT", "/stored", {"mappings": mappings})
    write(server, "stored", *[{"@timestamp": "2020-01-01", "log": "old"}] * 200)
    since = time.time()
    write(server, "stored", {"log": "only-in-the-source"})
    assert search(ansible, server, "stored", "only-in-the-source", since)["found"]


def test_the_slow_log_is_not_the_line(server: SearchServer, ansible: Ansible) -> None:
    marker = f"drill-{uuid.uuid4()}"
    server.request("PUT", "/slow", {"settings": {"search.slowlog.threshold.query.warn": "0ms"}, "mappings": KEYWORDS})

    def ship_slow_log() -> str:
        lines = [line for line in server.log_file.read_text().splitlines() if "[slow][0]" in line]
        assert write(server, "slow", {"log": "first"}, *({"log": line} for line in lines)) == 0
        return "\n".join(lines)

    ship_slow_log()
    search(ansible, server, "slow", marker)
    wait_for("the module's queries in the slow log", lambda: "query_string" in ship_slow_log())
    assert marker not in ship_slow_log()
    result = search(ansible, server, "slow", marker)
    assert (result["found"], result["problem"]) == (False, "")
    # An operator searches manually.
    server.request("GET", f"/slow/_search?q={marker}")
    wait_for("the operator's query in the slow log", lambda: marker in ship_slow_log())
    assert "mention the marker" in search(ansible, server, "slow", marker)["problem"]
    write(server, "slow", {"log": marker})
    assert search(ansible, server, "slow", marker)["found"]


def test_a_search_that_cannot_be_complete_is_reported(server: SearchServer, ansible: Ansible) -> None:
    server.request("PUT", "/part-a")
    nowhere = {"settings": {"routing.allocation.require._name": "none"}}
    server.request("PUT", "/part-b?wait_for_active_shards=0", nowhere)
    problem = search(ansible, server, "part-*", "marker-123")["problem"]
    server.request("DELETE", "/part-b")
    assert "searched only some shards" in problem
    assert "no such index [missing]" in search(ansible, server, "missing", "marker-123")["problem"]
