# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An option that is accepted works, and an option without effect is a risk."""

from __future__ import annotations

import re

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from unit.logs.config.test_log_inputs_and_filters import configure

FILES = {"type": "files", "path": "/logs/*/*.log"}
JSON = {"parsers": [{"name": "app", "format": "json"}]}
PARSE = {"name": "parser", "key_name": "log", "parser": "app"}


def primary(kind, **options):
    return {"primary": {"type": kind, "host": "10.0.0.1", "port": 1, **options}}


def render(directory, **changed):
    result = configure(directory, "forged_origin", **{"inputs": [FILES], "manifest": "/a.yaml", **changed})
    return yaml.safe_load(yaml.safe_load(result["config_map"])["data"]["fluent-bit.yaml"])["pipeline"]


@pytest.mark.parametrize(
    ("exclude", "patterns"),
    [
        (["*.gz", "/logs/a/b.log"], "*.gz,/logs/a/b.log"),
        ("*.gz\n/logs/a/b.log\n", "*.gz,/logs/a/b.log"),
        ("*.gz *.tmp /logs/a/my app *.log", "*.gz,*.tmp,/logs/a/my app *.log"),
        ("*.{gz,tmp}, *.1", "*.gz,*.tmp,*.1"),
        ("secret.log", "*/secret.log"),
        ("/logs/private/", "/logs/private/*"),
        ("/logs/private", "/logs/private,/logs/private/*"),
        ("/logs//./private", "/logs/private,/logs/private/*"),
        ("*.gz, *.tmp", "*.gz, *.tmp"),
    ],
)
def test_each_form_of_exclude_reaches_fluent_bit(tmp_path, exclude, patterns):
    section = render(tmp_path, inputs=[{**FILES, "exclude": exclude}])["inputs"][0]
    assert f"/local/*,{patterns},*.bz2" in section["exclude_path"]


def test_a_list_of_paths_is_the_same_input_as_its_text(tmp_path):
    as_list, as_text = (render(tmp_path, inputs=[{**FILES, "path": path}]) for path in (["/a", "/b"], "/a,/b"))
    assert as_list == as_text


@pytest.mark.parametrize(("uri", "sent"), [("ingest/logs", "/ingest/logs"), ("/in", "/in"), ("${SET}", "${SET}")])
def test_a_uri_starts_with_a_slash(tmp_path, uri, sent):
    assert render(tmp_path, **primary("loki", uri=uri))["outputs"][0]["uri"] == sent


@pytest.mark.parametrize(
    ("changed", "words"),
    [
        ({"inputs": [{"type": "journal", "exclude": "sshd"}]}, "Input 0 sets exclude, which has no effect"),
        ({"inputs": [{"type": "journal", "path": "/j"}]}, "Input 0 sets path, which has no effect"),
        ({"inputs": [{**FILES, "path": "/logs/**/*.log"}]}, "** matches only one level"),
        ({"inputs": [{**FILES, "path": "/logs/"}]}, "matches no file"),
        ({"inputs": [{**FILES, "path": "logs/*.log"}]}, "Use an absolute path"),
        ({"inputs": [{**FILES, "exclude": "a.log b.log"}]}, "as one name with a space"),
        (primary("http", time_key="hostname"), "sets time_key, which has no effect"),
        (primary("loki", index="logs"), "sets index, which has no effect"),
        (primary("http", labels={"a": "b"}), "sets labels, which has no effect"),
        (primary("opensearch", uri="/search?pipeline=a"), "a query in uri, which has no effect"),
        (primary("opentelemetry", tenant="a"), "sets tenant, which has no effect"),
        (primary("http", dataset="a"), "sets dataset, which has no effect"),
        (primary("loki", user="a"), "sends no credentials"),
        (primary("loki", tls="false", ca_file="/ca.pem"), "sets ca_file, which has no effect"),
        ({"local_file": {"max_bytes": 0}}, "sets max_bytes, which has no effect"),
        ({"snippet": {**JSON, "filters": [PARSE]}}, "Set reserve_data to true"),
        ({"secrets": {"https_proxy": "http://proxy:3128"}}, "reads only HTTP_PROXY"),
        ({"secrets": {"HTTP_PROXY": "http://proxy:3128", "NO_PROXY": "a,.example.com"}}, "List each host"),
    ],
)
def test_an_option_without_effect_is_one_risk(tmp_path, changed, words):
    with pytest.raises(RiskError) as raised:
        configure(tmp_path, **changed)
    (risk,) = raised.value.risks
    assert words in f"{risk.text} {risk.fix}"


def test_options_with_an_effect_get_no_remark(tmp_path):
    changed = {
        "primary": {"preset": "axiom", "host": "10.0.0.1", "dataset": "hosts", "token_env": "SET", "index": None},
        "snippet": {**JSON, "filters": [{**PARSE, "match": "sys*", "reserve_data": True}]},
        "secrets": {"SET": "x", "HTTP_PROXY": "http://proxy:3128", "NO_PROXY": "loki.example.com"},
    }
    assert configure(tmp_path, binary="/bin/true", **changed)["remarks"] == []


def test_a_filter_for_the_inputs_of_other_hosts_gets_a_note(tmp_path):
    own = {"filters": [{"name": "grep", "match": "app.*", "exclude": "log a"}]}
    (note,) = configure(tmp_path, binary="/bin/true", snippet=own)["remarks"]
    assert "fits no tag" in note.text


@pytest.mark.parametrize(
    ("changed", "reason"),
    [
        *((primary("opensearch", index=name), "reject every line") for name in ("Logs", "a-%b", "a-%{+yyyy}", "a*")),
        (primary("es", index="%Y.%m"), "Put a name before the date"),
        (primary("loki", tenant=["a", "b"]), "tenant takes one value"),
        ({"inputs": [{**FILES, "exclude": {"a": "b"}}]}, "a pattern or a list of patterns"),
        ({"local_file": {"max_bytes": "100M"}}, "max_bytes is not a number"),
    ],
)
def test_a_value_that_would_lose_or_leak_lines_is_refused(tmp_path, changed, reason):
    with pytest.raises(LogsError, match=re.escape(reason)):
        configure(tmp_path, **changed)


@pytest.mark.parametrize(
    ("own", "is_renamed"),
    [
        ({**JSON, "filters": [PARSE]}, True),
        ({"filters": [{"name": "modify", "set": "hostname web"}]}, False),
        ({"parsers": [{"name": "app", "format": "regex", "regex": "^(?<hostname>[^ ]+)"}], "filters": [PARSE]}, False),
    ],
)
def test_only_the_operator_can_set_the_host_name(tmp_path, own, is_renamed):
    renames = [rule for section in render(tmp_path, snippet=own)["filters"] for rule in section.get("hard_rename", [])]
    assert ("hostname untrusted_hostname" in renames) == is_renamed


@pytest.mark.parametrize("output", [{"kind": "opensearch"}, {"kind": "es"}])
@pytest.mark.parametrize(("uri", "path"), [("a/b/", "/a/b"), ("/search/_bulk", "/search"), ("/_bulk", None)])
def test_the_uri_of_a_search_server_is_its_subpath(tmp_path, output, uri, path):
    assert render(tmp_path, **primary(**output, uri=uri))["outputs"][0].get("path") == path


@pytest.mark.parametrize(
    ("changed", "secret"),
    [
        (primary("opensearch", user="a", token_env="SET"), "a${hunter}b"),
        (primary("http", token_env="SET"), "hunter${HOSTNAME}"),
        (primary("loki", labels={"team": "${SET}"}), "hunter,b"),
        (primary("http", uri="/in/${SET}"), "hunter b"),
        (primary("http", uri="/{a}/${SET}"), "hunter"),
        ({"metrics_listen": "${UNSET}"}, "hunter"),
        ({"snippet": {"outputs": [{"name": "http", "header": ["X-A b", "X-Key ${SET}"]}]}}, "${hunter:-b}"),
    ],
)
def test_a_value_that_fluent_bit_would_change_is_refused(tmp_path, changed, secret):
    with pytest.raises(LogsError, match=r"secret SET|variable") as raised:
        configure(tmp_path, **changed, secrets={"SET": secret})
    assert "hunter" not in str(raised.value)


@pytest.mark.parametrize("changed", [{"inputs": [{"type": "forward", "port": 24224}]}, primary("forward", tag="a")])
def test_an_unknown_type_is_reported_before_its_options(tmp_path, changed):
    with pytest.raises(LogsError, match="unknown type 'forward'"):
        configure(tmp_path, **changed)
