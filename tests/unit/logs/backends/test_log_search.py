# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lines that only mention a marker, invalid options of an index, and retention with a simulated ISM and ILM."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import index, retention
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from unit.closed_port import CLOSED
from unit.modules.runner import Runner

MENTIONS = [
    'took[1ms], source[{"query":{"match":{"log":"ID"}}}]',
    'level=info caller=metrics.go:237 query="{job=\\"fluent-bit\\"} |= `ID`"',
    '10.0.0.1 - - "GET /loki/api/v1/query_range?query=%7Bjob%7D+ID HTTP/1.1" 200',
    '10.0.0.1 - - "GET /logs/_search?q=ID HTTP/1.1" 200',
    "ops : TTY=pts/0 ; USER=root ; COMMAND=/usr/bin/grep ID /var/log/syslog",
    "ansible-ansible.legacy.command Invoked with _raw_params=grep ID",
    "primary did not return the line ID within 30 seconds.",
]


@pytest.mark.parametrize("kind", ["file", "http"])
@pytest.mark.parametrize("mention", MENTIONS)
def test_a_logged_search_is_not_the_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: str, mention: str
) -> None:
    file = tmp_path / "all.log"
    monkeypatch.setattr(backends, "_fetch", lambda *_request: file.read_bytes())
    file.write_text(json.dumps({"log": mention.replace("ID", "drill-1234")}) + "\n")
    backend = backends.Backend("x", kind, str(file))
    with pytest.raises(LogsError, match="mention the marker"):
        backends.contains_marker(backend, "drill-1234", 0)
    file.write_text(file.read_text() + json.dumps({"query": "other", "log": "test drill-1234"}))
    assert backends.contains_marker(backend, "drill-1234", 0)


def test_our_marker_counts_only_with_its_message() -> None:
    text = marker.new_marker()
    assert not marker.is_marker_line({"MESSAGE": f'ok: [web-1] => {{"marker": "{text}"}}'}, text)
    assert marker.is_marker_line({"body": {"lines": [f"custodes: log delivery check {text}"]}}, text)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"index": "logs-%Y.%m.%d"}, "is not a valid index name"),
        ({"index": "logs,*"}, "is not a valid index name"),
        ({"fields": ["_id"]}, "is not a valid field name"),
        ({"retention": "7d"}, "requires data_stream"),
        ({"url": "search:9200"}, "url option must have the form"),
        ({"user": "admin", "password": "s3cret-value"}, "Connection refused. Nothing was changed."),
    ],
)
def test_invalid_options_are_refused(capsys: pytest.CaptureFixture[str], options: dict[str, Any], message: str) -> None:
    module = Runner(capsys, "logs.backends.tasks.ensure_index", url=f"http://{CLOSED}")
    assert message in module.fails(**options)["msg"]
    assert "s3cret" not in module.output


@pytest.mark.parametrize("response", [[], {}, {"version": 1}, {"version": {}, "index_templates": [1]}])
def test_another_kind_of_server_is_reported(response: Any) -> None:
    with pytest.raises(LogsError, match="not from Elasticsearch or OpenSearch"):
        index.ensure(Mock(return_value=response), index.Wanted("logs"), False)


@pytest.mark.parametrize(
    ("tagline", "policies"),
    [("The OpenSearch Project: https://opensearch.org/", "/_plugins/_ism/"), ("You Know, for Search", "/_ilm/")],
)
def test_the_tagline_names_a_server_without_a_distribution(tagline: str, policies: str) -> None:
    about = {"version": {"number": "7.10.2"}, "tagline": tagline}
    api = Mock(side_effect=[about, {"index_templates": []}, {}, LogsError("Stopped.")])
    with pytest.raises(LogsError, match="Stopped"):
        index.ensure(api, index.Wanted("logs", data_stream=True, retention="7d"), True)
    assert api.call_args.args[1].startswith(policies)


@pytest.mark.parametrize("product", ["opensearch", "elasticsearch"])
def test_only_our_policy_is_updated(product: str) -> None:
    def plan(policy: dict[str, Any]) -> list[Any]:
        stored = {"policy": {**policy, "added_by_the_server": 1}, "_seq_no": 3, "_primary_term": 1}
        api = Mock(return_value=stored if product == "opensearch" else {"p": stored})
        return retention.plan(api, product, "logs", "p", "30d", True)

    assert plan(retention.build_policy(product, "logs", "30d")) == []
    ((_description, method, path, body),) = plan(retention.build_policy(product, "logs", "7d"))
    expected = (
        "/_plugins/_ism/policies/p?if_seq_no=3&if_primary_term=1" if product == "opensearch" else "/_ilm/policy/p"
    )
    assert (method, path, '"30d"' in json.dumps(body)) == ("PUT", expected, True)
    with pytest.raises(LogsError, match="did not create it"):
        plan({"description": "theirs", "phases": {}})


def test_the_policy_must_apply_to_the_index(monkeypatch: pytest.MonkeyPatch) -> None:
    def explain(*policies: str | None) -> Mock:
        return Mock(side_effect=[{"indices": {"i": {"policy": policy}}} for policy in policies])

    retention.verify(explain(None, "p"), "elasticsearch", "i", "p")
    monkeypatch.setattr(retention, "WAIT_SECONDS", 0)
    for api, message in ((explain("other"), "the policy other"), (explain(None), "no policy")):
        with pytest.raises(LogsError, match=f"has {message} instead of p"):
            retention.verify(api, "elasticsearch", "i", "p")
