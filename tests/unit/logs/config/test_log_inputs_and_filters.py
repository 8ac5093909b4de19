# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The listening inputs, redaction rules and snippets that the module refuses, and the examples in their guide."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import listeners, redact
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPT, Consent, RiskError
from lab.pki import Authority
from unit.fake_systemd import FakeSystemd

ROOT = Path(__file__).resolve().parents[4]
GUIDE = (ROOT / "docs/guides/logs.md").read_text()
SYSLOG = {"type": "syslog", "framing": "newline"}
POD = {"inputs": [{"type": "containers"}], "manifest": "/a.yaml"}
SECRET = "hunter2"
TOKEN = "Zq7" * 8


def configure(directory: Path, accepted_risks: str = "", **changed: Any) -> dict[str, Any]:
    params = {
        "inputs": [SYSLOG], "primary": {"type": "loki", "host": "10.0.0.1", "port": 1},
        "secondary": {"type": "loki", "host": "10.0.0.2", "port": 1}, "local_file": {"max_bytes": 1000},
        "queue_max_bytes": 10_000_000, "outage_seconds": 60, "bytes_per_second": 1000, "storage_path": "/storage",
        "metrics_listen": None, "metrics_port": 2020, "secrets": {"SET": "x"}, "format": "yaml",
        "config_directory": "/etc", "binary": "/nonesuch", "unit": None, "manifest": None, "state": "present",
    }  # fmt: skip
    options = {**params, **changed}
    consent = Consent(read={ACCEPT: accepted_risks}.get)
    return pipeline.configure(options, FakeSystemd(), consent, check_mode=True, root=str(directory))


def output(**options: Any) -> dict[str, Any]:
    return {"snippet": {"outputs": [{"name": "http", **options}]}}


def rule(pattern: str) -> dict[str, Any]:
    return {"redact": [{"name": "own", "pattern": pattern}]}


REFUSED = [
    ({"inputs": [{"type": "syslog"}]}, "must set framing"),
    ({"inputs": [{**SYSLOG, "listen": "10.0.0.3"}]}, "needs absolute paths in cert_file and key_file"),
    ({"inputs": [{**SYSLOG, "client_ca_file": "/a"}]}, "needs absolute paths in cert_file and key_file"),
    ({"inputs": [{**SYSLOG, "listen": "8.8.8.8", "tls": "false"}]}, "public address"),
    ({"inputs": [{**SYSLOG, "tls": False, "client_ca_file": "/a"}]}, "also sets client_ca_file"),
    ({"inputs": [{**SYSLOG, "cert_file": "/a", "key_file": "/b"}]}, "cannot use /a, /b: No such file"),
    ({"inputs": [{**SYSLOG, "listen": "localhost"}]}, "not an IP address"),
    ({"inputs": [{**SYSLOG, "port": 0}]}, "Set a port"),
    ({"inputs": [{**SYSLOG, "port": "2020"}]}, "the metrics endpoint both use the port 2020"),
    ({"inputs": [SYSLOG, {"type": "opentelemetry", "port": 5140, "listen": "::", "tls": False}]}, "both use the port"),
    ({"inputs": [{**SYSLOG, "path": "/a"}]}, "sets path, which the type syslog does not support"),
    ({"inputs": [{"type": "journal", "port": 1}]}, "sets port, which the type journal does not support"),
    ({"manifest": "/a.yaml"}, "No other pod can reach"),
    *(
        ({"secondary": {"type": kind, "host": "10.0.0.2", "port": 1, "token_env": "SET"}, **where}, "With an API key")
        for kind in ("es", "opensearch")
        for where in ({}, POD)
    ),
    ({"redact": ["vault"]}, "rule 0 is unknown"),
    ({"redact": [{"name": "a b", "pattern": "a"}]}, "needs exactly two keys"),
    *((rule(pattern), "could stall") for pattern in ("a.*b", r"\w+\d", r"\d*x", r"k=[^&]+&", "a?ab", r"a\w+\b")),
    *((rule(pattern), "not supported") for pattern in ("a|b", "(a+)+b", "^a", "a+?", "(?:a)", "(a)(b)", r"(a)\1")),
    (rule("a*"), "empty string"),
    (rule("a{3,1}"), "not a valid regular expression"),
    (rule("[[:digit:]]"), "not supported"),
    (rule("a{1,12}b"), "more than 8 optional"),
    (rule(f"hvs.{TOKEN}"), "seems to be a secret"),
    ({"snippet": {"inputs": []}}, "its keys must be"),
    ({"snippet": {"filters": [{"name": "rewrite_tag"}]}}, "a queue of its own"),
    ({"snippet": {"filters": [{"name": "Multiline"}]}}, "a queue of its own"),
    ({"snippet": {"filters": [{"name": "parser", "parser": "json"}]}}, "unknown parser json"),
    ({"snippet": {"filters": [{"name": "modify", "add": f"password {SECRET}"}]}}, "add seems to contain a secret"),
    *((output(Alias=alias), "already in use") for alias in ("primary", "Local", "heartbeat", "syslog.0")),
    (output(alias="${SET}"), "its alias may only"),
    (output(**{"a\n[INPUT]": 1}), "a name without spaces"),
    (output(uri="/\n[INPUT]"), "one line"),
    (output(**{"storage.total_limit_size": "off"}), "unlimited queue"),
    (output(workers=0), "must be from 1 to 32"),
    (output(header="Authorization Bearer ${UNSET}"), "variable UNSET, which is not set"),
    *(
        (output(**{name: value}), f"{name} seems to contain a secret")
        for name, value in [
            ("http_passwd", SECRET), ("header", ["A b", f"Authorization Bearer {SECRET}"]), ("shared_key", SECRET),
            ("header", f"X-Api-Key {SECRET}"), ("uri", f"/?token={SECRET}"), ("uri", f"/v1/{TOKEN}"),
            ("proxy", f"http://a:{SECRET}@b"), ("rdkafka.sasl.password", SECRET), ("license_key", SECRET),
            ("http_passwd", f"${{SET:-{SECRET}}}"), ("http_passwd", f"${{SET}}{SECRET}"), ("host", f"a:{SECRET}@b"),
        ]
    ),
]  # fmt: skip


@pytest.mark.parametrize(("changed", "reason"), REFUSED, ids=[reason for _changed, reason in REFUSED])
def test_an_option_is_refused(tmp_path: Path, changed: dict[str, Any], reason: str) -> None:
    with pytest.raises(LogsError, match=re.escape(reason)) as error:
        configure(tmp_path, **changed)
    assert SECRET not in str(error.value)
    assert TOKEN not in str(error.value)


def test_a_key_must_match_its_certificate(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    for name in "ab":
        authority.issue(name)
    configure(tmp_path, inputs=[{**SYSLOG, "cert_file": "/a.pem", "key_file": "/a.key", "client_ca_file": "/ca.pem"}])
    with pytest.raises(LogsError, match="does not match the certificate"):
        configure(tmp_path, inputs=[{**SYSLOG, "cert_file": "/a.pem", "key_file": "/b.key"}])


def test_an_output_keeps_its_own_options_and_gets_the_others(tmp_path: Path) -> None:
    changed = output(Retry_Limit=3, tls=True, header=["Authorization Bearer ${SET}"], http_passwd="${SET}")
    result = configure(tmp_path, inputs=[{"type": "journal"}], manifest="/a.yaml", **changed)
    config = yaml.safe_load(yaml.safe_load(result["config_map"])["data"]["fluent-bit.yaml"])
    names = ("alias", "match", "retry_limit", "storage.total_limit_size", "tls.verify_hostname")
    assert [config["pipeline"]["outputs"][-1][name] for name in names] == [
        "snippet-output-0",
        "*",
        "3",
        "10000000",
        "on",
    ]


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_the_examples_in_the_guide_are_valid(tmp_path: Path, config_format: str) -> None:
    blocks = re.findall(r"```yaml\n(.*?)```", GUIDE, re.DOTALL)
    examples = [text for text in blocks if "fluent_bit_redact" in text or "fluent_bit_snippet" in text]
    assert examples
    for text in examples:
        example = {name.removeprefix("fluent_bit_"): value for name, value in yaml.safe_load(text).items()}
        changed = {"inputs": [{"type": "journal"}], **example, "manifest": "/a.yaml", "format": config_format}
        assert yaml.safe_load(configure(tmp_path, **changed)["config_map"])


def test_the_role_documents_every_option_and_rule() -> None:
    documented = re.findall(r"[CV]\((\w+)\)", (ROOT / "roles/fluent_bit/meta/argument_specs.yml").read_text())
    assert {*listeners.OPTIONS, *listeners.FRAMINGS, *redact.RULES, redact.NO_DEFAULTS} <= set(documented)


def list_risks(directory: Path, **changed: Any) -> list[str]:
    try:
        configure(directory, **changed)
    except RiskError as error:
        return [risk.name for risk in error.risks]
    return []


@pytest.mark.parametrize("manifest", [None, "/a.yaml"])
@pytest.mark.parametrize("kind", [SYSLOG, {"type": "opentelemetry"}])
def test_a_listener_beyond_loopback_needs_client_certificates(tmp_path, kind, manifest) -> None:
    Authority(tmp_path).issue("a")
    tls = {"cert_file": "/a.pem", "key_file": "/a.key"}
    listening = [
        {"listen": "0.0.0.0", "tls": False},
        {"listen": "10.0.0.3", **tls},
        {"listen": "::", **tls},
        {"listen": "0.0.0.0", **tls, "client_ca_file": "/ca.pem"},
        {"listen": "127.0.0.2"},
        {"listen": "::1"},
    ]
    inputs = [{**kind, "port": port, **options} for port, options in enumerate(listening, 1)]
    risks = list_risks(tmp_path, inputs=inputs, manifest=manifest, queue_max_bytes=20_000_000)
    assert risks == [f"open_log_listener:{port}" for port in (1, 2, 3)]


@pytest.mark.parametrize("where", [{}, POD])
@pytest.mark.parametrize(
    ("options", "is_risk"),
    [
        ({}, True),
        ({"endpoint": "https://10.0.0.3", "ca_file": "/ca.pem"}, True),
        ({"endpoint": "http://10.0.0.3:9000"}, True),
        ({"endpoint": "http://127.0.0.1:9000"}, False),
        ({"endpoint": "https://localhost"}, False),
    ],
)
def test_a_copy_in_s3_beyond_loopback_is_a_risk(tmp_path, where, options, is_risk) -> None:
    Authority(tmp_path)
    risks = list_risks(tmp_path, s3={"bucket": "logs", "region": "eu", **options}, **where)
    assert risks == (["unverified_s3_copy"] if is_risk else [])


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ([], set(redact.PRECISE_RULES)),
        ([{"name": "own", "pattern": "a"}], {*redact.PRECISE_RULES, "own"}),
        (["all"], set(redact.RULES)),
        (["no_defaults", "jwt"], {"jwt"}),
        (["no_defaults"], set()),
    ],
)
def test_the_listed_rules_add_to_the_precise_ones_for_every_line_of_a_pod(tmp_path, rules, expected) -> None:
    config = yaml.safe_load(configure(tmp_path, redact=rules, **POD)["config_map"])["data"]["fluent-bit.yaml"]
    filters = [one for one in yaml.safe_load(config)["pipeline"]["filters"] if one.get("alias") == "redact"]
    assert [one["match"] for one in filters] == (["*"] if expected else [])
    assert {name for one in filters for name in re.findall(r'{name = "(\w+)"', one["code"])} == expected


def test_an_otlp_input_narrows_only_the_outputs_that_match_every_tag() -> None:
    outputs: list[Any] = [{"name": "loki", "match": "*"}, {"name": "file", "match": "audit.*"}]
    narrowed = {"name": "loki", "match_regex": listeners.LOGS_ONLY}
    assert listeners.route_logs_only(outputs, ["opentelemetry"]) == [narrowed, outputs[1]]
    assert listeners.route_logs_only(outputs, ["syslog"]) == outputs
