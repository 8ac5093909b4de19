# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fluent Bit's configuration in both formats, and the options that preflight refuses."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.formats import PARSERS_FILE
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.inputs import INPUTS
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.outputs import build_output
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import preflight
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.pods import kubernetes
from lab.pki import Authority

LOKI = {"type": "loki", "host": "loki.example.com", "port": 3100, "token_env": "PRIMARY_TOKEN"}
HTTP = {"type": "http", "host": "logs.example.net", "port": 443, "uri": "/v1/ingest", "token_env": "SECONDARY_TOKEN"}
TOKENS = {"PRIMARY_TOKEN": "x", "SECONDARY_TOKEN": "y"}
SMALL = {"queue_max_bytes": 10_000_000, "outage_seconds": 0, "local_file": {"path": "/local", "max_bytes": 1000}}


def make_options(**overrides: Any) -> dict[str, Any]:
    return {
        "inputs": [{"type": "containers"}, {"type": "journal"}, {"type": "files", "path": "/var/log/app/*.log"}],
        "outputs": {"primary": LOKI, "secondary": HTTP},
        "local_file": {"path": "/var/lib/fluent-bit/local"},
        "queue_max_bytes": 5_000_000_000,
        "outage_seconds": 4 * 3600,
        "bytes_per_second": 100_000,
        **overrides,
    }


def with_output(alias: str, **overrides: Any) -> dict[str, Any]:
    outputs: dict[str, Any] = {"primary": LOKI, "secondary": HTTP}
    return make_options(outputs={**outputs, alias: {**outputs[alias], **overrides}})


def test_outputs_retry_forever_with_limited_queues() -> None:
    sections = fluent_bit.build_sections(make_options())
    assert all(section["storage.type"] == "filesystem" for section in sections["inputs"])
    first, second, local = sections["outputs"]
    for section in (first, second):
        assert (section["retry_limit"], section["storage.total_limit_size"]) == ("no_limits", "5000000000")
        assert (section["tls"], section["tls.verify"], section["tls.verify_hostname"]) == ("on", "on", "on")
    assert [section["alias"] for section in (first, second, local)] == ["primary", "secondary", "local"]
    service = fluent_bit.build_sections(make_options(outage_seconds=60))["service"]
    assert (service["scheduler.base"], service["scheduler.cap"]) == (1, 10)


def test_both_formats_have_the_same_content() -> None:
    sections = fluent_bit.build_sections(make_options())
    document = yaml.safe_load(fluent_bit.render(make_options(), "yaml"))
    assert document["service"] == sections["service"]
    assert document["parsers"] == sections["parsers"]
    assert document["pipeline"] == {name: sections[name] for name in ("inputs", "filters", "outputs")}
    classic = fluent_bit.render(make_options(), "classic")
    for kind, count in (("[INPUT]", 4), ("[FILTER]", len(sections["filters"])), ("[OUTPUT]", 3), ("[SERVICE]", 1)):
        assert classic.count(kind) == count
    pairs = {tuple(line.split(None, 1)) for line in classic.splitlines() if line.startswith("    ")}
    for section in (*sections["inputs"], *sections["outputs"]):
        assert {(name, str(value)) for name, value in section.items()} <= pairs


@pytest.mark.parametrize(
    ("given", "expected"), [({}, "off"), ({"read_from_tail": False}, "off"), ({"read_from_tail": True}, "on")]
)
def test_journal_start_position_is_configurable(given: dict[str, Any], expected: str) -> None:
    journal = fluent_bit.build_sections(make_options(inputs=[{"type": "journal", **given}]))["inputs"][0]
    assert journal["read_from_tail"] == expected


def test_an_unavailable_backend_does_not_block_the_other() -> None:
    """queues.py explains why. tests/logs/test_outages.py tests it with a real Fluent Bit."""
    for section in fluent_bit.build_sections(make_options())["inputs"]:
        # The value does not matter. Without a limit, waiting chunks stay in memory.
        assert section["mem_buf_limit"] == 1
        # A tag with an asterisk becomes one tag per file, and each tag creates a chunk at every flush.
        assert section["tag"] in (*INPUTS, "heartbeat")


@pytest.mark.parametrize(
    ("count", "hours", "flush"), [(1, 3, 1), (1, 4, 2), (2, 4, 3), (3, 4, 4), (1, 8, 3), (1, 0, 1), (4, 12, 4)]
)
def test_the_flush_interval_limits_the_waiting_chunks(count: int, hours: int, flush: int) -> None:
    inputs = [{"type": "files", "path": f"/var/log/{number}.log"} for number in range(count)]
    settings = make_options(inputs=inputs, outage_seconds=hours * 3600, bytes_per_second=1000)
    assert fluent_bit.build_sections(settings)["service"]["flush"] == flush


def test_the_local_file_is_limited_and_not_an_input() -> None:
    settings = make_options(local_file={"path": "/var/lib/fluent-bit/local", "max_bytes": 1000})
    sections = fluent_bit.build_sections(settings)
    local = sections["outputs"][2]
    assert (local["rotate"], local["rotate_max_size"], local["rotate_max_files"]) == ("on", "1000", 10)
    assert local["storage.total_limit_size"] == "5000000000"
    for section in sections["inputs"]:
        if section["name"] == "tail":
            assert "/var/lib/fluent-bit/local/*" in section["exclude_path"].split(",")


def test_the_read_position_is_stored_by_path() -> None:
    """Inserting an input must not make Fluent Bit reread the inputs that follow it."""
    file_input = {"type": "files", "path": "/a"}
    db_before, db_after = (
        fluent_bit.build_sections(make_options(inputs=inputs))["inputs"][len(inputs) - 1]["db"]
        for inputs in ([file_input], [{"type": "journal"}, file_input])
    )
    assert db_before == db_after


@pytest.mark.parametrize(
    ("preset", "expected"),
    [
        (
            {"preset": "grafana_cloud", "host": "logs-prod-1.example.com", "user": "123"},
            {"name": "loki", "port": 443, "http_user": "123", "http_passwd": "${T}", "compress": "gzip"},
        ),
        (
            {"preset": "axiom", "dataset": "hosts"},
            {
                "name": "http", "host": "api.axiom.co", "uri": "/v1/datasets/hosts/ingest", "json_date_key": "_time",
                "header": "Authorization Bearer ${T}", "tls.verify_hostname": "on",
            },
        ),
        (
            {"preset": "better_stack", "host": "s1.example.com"},
            {"name": "http", "uri": "/", "json_date_key": "dt", "header": "Authorization Bearer ${T}"},
        ),
        ({"preset": "axiom", "dataset": "hosts", "host": "api.eu.axiom.co"}, {"host": "api.eu.axiom.co"}),
        ({"preset": "axiom", "dataset": "a#b/%"}, {"uri": "/v1/datasets/a%23b%2F%25/ingest"}),
        ({"preset": "axiom", "dataset": "${SET}"}, {"uri": "/v1/datasets/${SET}/ingest"}),
    ],
)  # fmt: skip
def test_presets(preset: dict[str, Any], expected: dict[str, Any]) -> None:
    assert expected.items() <= build_output("secondary", {**preset, "token_env": "T"}).items()


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"preset": "splunk"}, "has the unknown preset 'splunk'. Valid presets: grafana_cloud, axiom, better_stack"),
        ({"preset": "axiom", "token_env": "T"}, "does not set dataset, which the preset axiom requires"),
        ({"preset": "better_stack", "host": "x"}, "does not set token_env, which the preset better_stack requires"),
        ({"type": "loki", "host": "x", "port": 1, "labels": {"a": "b,c=d"}}, "has the label a with the value 'b,c=d'"),
    ],
)
def test_invalid_outputs_are_refused(given: dict[str, Any], message: str) -> None:
    with pytest.raises(LogsError, match=message):
        build_output("secondary", given)


def test_the_config_map_has_the_same_configuration_as_hosts() -> None:
    for config_format, name in (("yaml", "fluent-bit.yaml"), ("classic", "fluent-bit.conf")):
        settings = kubernetes.pod_options(make_options())
        manifest = yaml.safe_load(kubernetes.render_config_map(settings, config_format))
        assert manifest["metadata"] == {"name": "fluent-bit-config", "namespace": "logging"}
        assert manifest["data"][name] == fluent_bit.render(settings, config_format)
        assert manifest["data"].get(PARSERS_FILE, "") == (
            fluent_bit.render_parsers(settings) if config_format == "classic" else ""
        )
    assert "http_listen: '0.0.0.0'" in manifest["data"].get("fluent-bit.yaml", "http_listen: '0.0.0.0'")
    assert "host=${NODE_NAME}" in str(fluent_bit.build_sections(settings)["outputs"][0]["labels"])


def test_the_configuration_has_no_secrets() -> None:
    text = fluent_bit.render(make_options(), "yaml")
    assert "${PRIMARY_TOKEN}" in text
    assert "Authorization Bearer ${SECONDARY_TOKEN}" in text


@pytest.mark.parametrize("kind", ["loki", "http", "es", "opensearch", "opentelemetry"])
def test_every_type_supports_authentication(kind: str) -> None:
    settings = {"type": kind, "host": "x", "port": 1, "user": "u", "token_env": "T"}
    assert any("${T}" in str(value) for value in build_output("secondary", settings).values())


def test_opensearch_does_not_duplicate_repeated_chunks() -> None:
    section = build_output("secondary", {"type": "opensearch", "host": "x", "port": 1})
    # If timestamps had millisecond precision, identical lines in the same millisecond would become one document.
    assert (section["generate_id"], section["time_key_nanos"]) == ("on", "on")


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        (with_output("secondary", type="kafka"), "secondary output has the unknown type 'kafka'. Valid types: loki"),
        (with_output("primary", host=""), "primary output does not set host"),
        (make_options(inputs=[{"type": "files"}]), "which requires the path option"),
        (
            make_options(inputs=[{"type": "exec"}]),
            "has the unknown type 'exec'. Valid types: containers, journal, files",
        ),
        (with_output("primary", uri="/x\n[OUTPUT]\nname exec"), "more than one line"),
    ],
)
@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_invalid_options_are_refused(changed: dict[str, Any], message: str, config_format: str) -> None:
    with pytest.raises(LogsError, match=message):
        fluent_bit.render(changed, config_format)


def find_problems(settings: dict[str, Any], environment: dict[str, str] | None = None, **hosts: str) -> list[str]:
    addresses = {name.replace("_", "."): [address] for name, address in hosts.items()}
    return preflight.problems(
        settings, TOKENS if environment is None else environment, lambda host: addresses.get(host, [])
    )


def test_valid_options_have_no_problems() -> None:
    assert find_problems(make_options(), loki_example_com="10.0.0.1", logs_example_net="192.0.2.1") == []


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (with_output("secondary", uri="/loki/api/v1/push"), "drop every line"),
        (with_output("secondary", host="loki.example.com"), "Both outputs send to loki.example.com"),
        (with_output("secondary", host="93.184.216.34", tls=False), "a public address, without TLS"),
        (with_output("primary", labels={"app.kubernetes.io/name": "x"}), "which Loki rejects"),
        (make_options(queue_max_bytes=0), "no size limit"),
        (make_options(queue_max_bytes=1_000_000), "needs 2224673280"),
        (with_output("secondary", host="LOKI.example.com."), "Both outputs send to loki.example.com"),
        (with_output("secondary", host="https://logs.example.net/x"), "without a scheme, port or path"),
        (with_output("secondary", port=70000), "a port from 1 to 65535"),
        (with_output("secondary", queue_max_bytes=9_000_000), "A queue holds 9000000 bytes"),
        (make_options(queue_max_bytes=100, outage_seconds=0), "needs 8000000"),
        (make_options(outage_seconds=24 * 3600, bytes_per_second=1), "stops sending to every output"),
        (with_output("primary", labels={"team": "${TEAM}"}), "TEAM, which is not set"),
        (with_output("secondary", host="logs.example.net", tls=False), "does not resolve here"),
    ],
)
def test_options_that_would_lose_lines_are_refused(given: dict[str, Any], message: str) -> None:
    (problem,) = find_problems(given)
    assert message in problem


def test_an_unset_token_or_two_outputs_with_the_same_address_are_reported() -> None:
    (problem,) = find_problems(make_options(), {"PRIMARY_TOKEN": "x", "SECONDARY_TOKEN": ""})
    assert "SECONDARY_TOKEN, which is not set" in problem
    (problem,) = find_problems(make_options(), loki_example_com="10.0.0.1", logs_example_net="10.0.0.1")
    assert "have the same address, 10.0.0.1" in problem


@pytest.mark.parametrize(
    ("first", "second"),
    [("::1", "0:0:0:0:0:0:0:1"), ("::ffff:10.0.0.1", "10.0.0.1"), ("FE80::1", "fe80:0::1")],
)
def test_equivalent_addresses_are_detected(first: str, second: str) -> None:
    outputs = {"primary": {**LOKI, "host": first}, "secondary": {**HTTP, "host": second}}
    (problem,) = find_problems(make_options(outputs=outputs))
    assert "One failure would affect both" in problem


def test_connections_without_tls_are_allowed_in_private_networks() -> None:
    for host in ("10.1.2.3", "loki", "loki.logging.svc", "127.0.0.2"):
        assert find_problems(with_output("secondary", host=host, tls=False)) == []


@pytest.mark.parametrize("value", ["abc\n", "abc ", " abc", "a\nb"])
def test_a_secret_with_surrounding_whitespace_is_refused(value: str) -> None:
    (problem,) = find_problems(make_options(), {**TOKENS, "PRIMARY_TOKEN": value})
    assert "The secret PRIMARY_TOKEN has a line break, or leading or trailing whitespace" in problem
    assert "abc" not in problem


def resolve_nothing(_host: str) -> list[str]:
    return []


def test_the_variables_of_a_pod_are_not_checked() -> None:
    assert preflight.problems(make_options(), None, resolve_nothing) == []


@pytest.mark.parametrize(
    ("content", "message"),
    [(None, "No such file or directory"), (b"", "no valid PEM certificates"), (b"nonsense", "no valid PEM cert")],
)
def test_invalid_ca_file_is_rejected(tmp_path: Path, content: bytes | None, message: str) -> None:
    if content is not None:
        (tmp_path / "ca.pem").write_bytes(content)
    settings = with_output("primary", ca_file="/ca.pem")
    (problem,) = preflight.problems({**settings, **SMALL}, TOKENS, resolve_nothing, str(tmp_path))
    assert message in problem


def test_valid_ca_file_is_accepted(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    settings = with_output("primary", ca_file=str(authority.ca_file))
    assert preflight.problems({**settings, **SMALL}, TOKENS, resolve_nothing, "/") == []


def test_queues_larger_than_the_disk_are_rejected(tmp_path: Path) -> None:
    problem, *_ = preflight.problems(make_options(queue_max_bytes=10**18), TOKENS, resolve_nothing, str(tmp_path))
    assert "but the file system of" in problem
