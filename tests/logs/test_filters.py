# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Redaction and the snippet option with a real Fluent Bit. Every secret here is made up."""

from __future__ import annotations

import base64
import hashlib
import json
import random
import re
import socket
import string
import textwrap
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import redact
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.entries import is_raw, parse_entry
from lab.local_pipeline import LocalPipeline, send
from lab.pki import Authority
from lab.processes import free_port, wait_for
from lab.receiver import Receiver

pytestmark = pytest.mark.usefixtures("fluent_bit_path")
FORMATS = pytest.mark.parametrize("config_format", ["yaml", "classic"])
RANDOM = "Zq7" * 8
AWS_SECRET = f"{RANDOM}/Zq7+{RANDOM[:11]}"
HEADER, FOOTER = "-----BEGIN PRIVATE KEY-----", "-----END PRIVATE KEY-----"
HMAC = f"hmac-sha256:{'5e' * 32}"
OWN = {"card": r"\b\d{4}[ -]?\d{4}[ -]?\d{4}[ -]?\d{4}\b", "email": r"[\w.+-]+@[\w.-]+", "pin": r"(?i)pin \$\{(\d+)\}"}
# Each line contains its secrets between « and ».
LINES = {
    "vault_token": [f"with «hvs.{RANDOM}».", f"«s.{RANDOM}» «b.AAAA{RANDOM}»", f"docs.{RANDOM}",
                    *(f"a{prefix}«{kind}{RANDOM}»" for kind in ("s.", "b.AAAA")
                      for prefix in (r"\n", r"\t", r"\u000a", "\x1b[32m", "\x1b[m", r"\u001b[0m", "%3D", "%20", "_",
                                     r"\x22", "#012"))],
    "aws_key": [f"id «AKIA{'Q7' * 8}», «ASIA{'Q7' * 8}»", f'"SecretAccessKey": "«{RANDOM}/{RANDOM}»"',
                f"?X-Amz-Security-Token=«{RANDOM}%2B{RANDOM}»&a=b", "«ASIAZQXWKVBJZQXWKVBJ»",
                *(f"{name}«{AWS_SECRET}»" for name in ('"secret_key":"', "secret_key    ", "fs.s3a.secret.key=",
                                                       "Secret access key: ", "--secret-key ", "security_token  ")),
                *(f'"Token" : "«{start}{AWS_SECRET}==»",' for start in ("IQoJb3JpZ2luX2Vj", "FwoGZXIvYXdzE"))],
    "authorization": ["Authorization: Basic «dTpw» ok", '{"authorization":["Bearer «a1»"]}', f"bearer «{RANDOM}»",
                      "the bearer of bad news", "authorization failed for user alice", "Authorization: denied by rule",
                      r"{\x22Authorization\x22:\x22Basic «dTpw»\x22}", "\x1b[1mAuthorization\x1b[0m: Basic «dTpw»",
                      f"?access=Bearer%20«{RANDOM}»",
                      f"Authorization: «{RANDOM}»", "Authorization: Bearer «changeme»",
                      "[(b'authorization', b'Basic «dTpw»')]", "'authorization', 'Basic «dTpw»'",
                      '{"Authorization":[]string{"Basic «dTpw»"}}', '{"name":"Authorization","value":"NTLM «dTpw»"}',
                      'Authorization: OAuth «realm="", oauth_token="a1"» ok', 'Authorization: Token «token="a1"»',
                      r'{"h":"Authorization: Digest «username=\"a b\", nc=1, response=\"a1\"»","n":"c"}',
                      "Authorization: AWS4-HMAC-SHA256 «Credential=a/b, SignedHeaders=a;b, Signature=a1» ok",
                      "failed authorization: Proxy-Authorization: Basic «YQ==» user=bob",
                      f"Bearer «production-service-account-internal-credential-{RANDOM}»"],
    "jwt": [f"id=«eyJ{RANDOM}.eyJ{RANDOM}.{RANDOM}» ok",
            *(f"id=«{start}{RANDOM}.eyAi{RANDOM}.{RANDOM}» ok" for start in ("eyAi", "ewog", "ew0K", "ewki"))],
    "url_password": ["postgres://app:«p@s:s»@db:5432/x redis://:«pw»@cache", r'"https:\/\/a:«pw»@b\/"',
                     "https://example.com:8443/users/a@b", "postgres://app:«12345»@db redis://:«1?a»@cache",
                     f"postgres://app:«ab/{RANDOM}»@db/x amqp://app:«/{RANDOM}=»@mq", f"https://«{RANDOM}»@git/x.git",
                     "jdbc:postgresql://db/x?user=u&password=«a;b»&ssl=true", "Server=db;Uid=u;Pwd=«a&b»;Encrypt=yes",
                     "jdbc:sqlserver://db:1433;user=a@b;password=«pw»", "host=db password=«pw» dbname=x",
                     "dbname=x password=«'a b'» user=u", '{"dsn":"app:«p@s:s/»@tcp(db:3306)/x"}',
                     "app:«pw»@unix(/run/db)/x", "mysql://app:«pw»@tcp(db)/x",
                     "jdbc:oracle:thin:scott/«pw»@db:1521/x", "Server=db;UID=u;PWD=«{a;b}»;", "UID=u;PWD=«/pw»;A=b",
                     "Server=db; User ID=sa; Password=«pw»;", "Password=«pw»;Data Source=db", "password=«pw» host=db",
                     r'{"u":"/x?user=a\u0026password=«pw»\u0026b=c"}', "GET /?a=b&Passwd=«pw» 200", "/l?pwd=«pw»&a=b"],
    "key_value": ["DB_PASSWORD=«a&b\"c» next", "GET /?api_key=«abc»&page=2", r'{"password": "«a \"b\\»", "n": 1}',
                  r'"{\"token\":\"«a\\\"b»\",\"n\":1}"', "secret => '«a b»' x", 'passwd="«no end»', "X-Api-Key: «abc»",
                  '{"msg":"token=«abc»","token":null}', "Failed password for root", "max_tokens=5 PWD=/root",
                  "\x1b[3mpassword\x1b[0m\x1b[2m=\x1b[0m'«a b»' x", r"password\u001b[0m=«abc»",
                  '{"token":[ "«a1", "b2»"],"n":"c"}', r'{\"token\":[\"«a1\",\"b2»\"]}', '{"token":"«a1»","n":"c"}'],
    "private_key": [rf'"-----BEGIN EC PRIVATE KEY-----«\n{RANDOM}\n»-----END EC PRIVATE KEY-----" ok'],
    "card": ["paid «4111 1111 1111 1111».", "id 41111111111111112"],
    "email": ["from «a.b@example.com» to «c@example.org»"],
    "pin": ["PIN ${«1234»}"],
}  # fmt: skip
HARMLESS = [
    "at r.processTicksAndRejections (x.js)", "at s.handleIncomingRequestError(app.js:1:2)",
    "at s.decodeUTF8ToBase64URLv2JSON (app.js:1:2)", "TypeError: r.getSelectedCustomerAddress is not a function",
    "region ASIAPACIFICSOUTHEAST ok", "surveyJsonSerializerConfigurationProvider failed",
    "org.springframeworkcontrib.security.web.FilterChainProxy", "Bearer authentication-scheme is unsupported",
    "secret_key /etc/application/credentials/production/main", 'WWW-Authenticate: Bearer error_description="expired"',
    "missing authorization bearer token", "authorization: token expired", "Authorization: Bearer token is missing",
    "authorization: insufficient_permissions", '{"authorization":"","request_1234567890":1}',
    "url=http://api:8080?mail=bob@example.com", "http://api:8080,bob@example.com,200", "http://[::1]:80?to=a@b",
    "http://api,12:00,bob@example.com", "http://host:port/users/bob@example.com", "file://C:/Users/bob@example",
    "docker://nginx:1.25@sha256:5e5e", "https://platform-infrastructure-team@git/x.git", "root@tcp(db:3306)/x",
    "Authorization: Bearer <missing>", "GET /js/s.3f786850e387550fdab836ed.js", "//r.googlesyndication12345678.com/x",
    "TTY=pts/0 ; PWD=/root ; USER=root", "HOME=/root;PWD=/root", "login password=missing",
    f"a key lies between {HEADER} and {FOOTER}", f"expected {HEADER} but found a certificate", "Started",
    "da39a3ee5e6b4b0d3255bfef95601890afd80709", "/var/lib/app/data/file", f"the file must begin with {HEADER}",
    "5e" * 32, "/var/lib/Application/data/customers/attachments/originals/file", f"digest {AWS_SECRET}Zq7=", "ok 1",
]  # fmt: skip
OWN_RULES = [{"name": name, "pattern": pattern} for name, pattern in OWN.items()]


def before(line: str) -> str:
    return re.sub("[«»]", "", line)


@pytest.mark.parametrize("rule", [*redact.RULES, "own"])
def test_each_rule_before_and_after(tmp_path: Path, rule: str) -> None:
    cases = [(name, line) for name in (OWN if rule == "own" else [rule]) for line in LINES[name]]
    with LocalPipeline(tmp_path, redact=[redact.NO_DEFAULTS, *(OWN_RULES if rule == "own" else [rule])]) as pipeline:
        pipeline.append(*(before(line) for _name, line in cases))
        after = [record["log"] for record in pipeline.wait_records(len(cases))]
    assert after == [re.sub("«.*?»", f"[REDACTED:{name}]", line) for name, line in cases]


@FORMATS
def test_no_secret_reaches_the_queue(tmp_path: Path, config_format: str) -> None:
    key = Authority(tmp_path / "ca").issue("server")[1].read_text().splitlines()
    lines = [line for name in redact.RULES for line in LINES[name]]
    with LocalPipeline(tmp_path, redact=["all", *OWN_RULES], format=config_format) as pipeline:
        pipeline.append(*map(before, lines), *key, *(f"12:00 {line}" for line in key), f"after {RANDOM * 2}")
        records = pipeline.wait_records(len(lines) + 2 * len(key) + 1)
        queue = pipeline.queued()
    assert records[-1]["log"] == f"after {RANDOM * 2}"
    for line, record in zip(lines, records):
        assert not any(secret in record["log"] for secret in re.findall("«(.{3,}?)»", line)), line
    assert b"[REDACTED:jwt]" in queue
    assert not any(secret.encode() in queue for secret in (*key[1:-1], f"hvs.{RANDOM}", "p@s:s"))


def test_the_precise_rules_apply_without_a_setting(tmp_path: Path) -> None:
    cases = [(name, line) for name in redact.RULES if name != "key_value" for line in LINES[name]]
    with LocalPipeline(tmp_path) as pipeline:
        pipeline.append("invalid token: expired", *(before(line) for _name, line in cases))
        harmless, *after = (record["log"] for record in pipeline.wait_records(len(cases) + 1))
        queue = pipeline.queued()
    assert harmless == "invalid token: expired"
    assert after == [re.sub("«.*?»", f"[REDACTED:{name}]", line) for name, line in cases]
    assert b"[REDACTED:vault_token]" in queue
    assert b"hvs." not in queue


def test_the_precise_rules_keep_harmless_lines(tmp_path: Path) -> None:
    with LocalPipeline(tmp_path) as pipeline:
        pipeline.append(*HARMLESS)
        assert [record["log"] for record in pipeline.wait_records(len(HARMLESS))] == HARMLESS


def test_random_tokens_are_not_kept_as_words(tmp_path: Path) -> None:
    generator = random.Random(0)  # noqa: S311
    tokens = ["".join(generator.choices(string.ascii_letters + string.digits, k=24)) for _number in range(5000)]
    with LocalPipeline(tmp_path) as pipeline:
        pipeline.append(*(f"s.{token} Bearer {token}" for token in tokens))
        after = {record["log"] for record in pipeline.wait_records(len(tokens))}
    assert after == {"[REDACTED:vault_token] Bearer [REDACTED:authorization]"}


def test_an_own_rule_replaces_words_under_any_name(tmp_path: Path) -> None:
    with LocalPipeline(tmp_path, redact=[{"name": "authorization", "pattern": r"code (\w+)"}]) as pipeline:
        pipeline.append("code correct_horse_staple")
        assert pipeline.wait_records(1)[0]["log"] == "code [REDACTED:authorization]"


def test_a_wrapped_key_loses_each_line_and_keeps_the_text_around_it(tmp_path: Path) -> None:
    forms = ["§", "12:00 INFO §", r'{"log": "§\n", "stream": "stdout"}', 'id="a1" msg="§" app="b2"', '    "§",']
    lines, expected = [], []
    for form in forms:
        # The last line has 4, 24, 56 or 64 characters.
        for size in (97, 114, 138, 144):
            body = textwrap.wrap(base64.b64encode(hashlib.shake_128().digest(size)).decode(), 64)
            lines += [form.replace("§", part) for part in (HEADER, *body, FOOTER, "a1")]
            expected += [form.replace("§", part) for part in (HEADER, *["[REDACTED:private_key]"] * 3, FOOTER, "a1")]
    with LocalPipeline(tmp_path) as pipeline:
        pipeline.append(*lines)
        assert [record["log"] for record in pipeline.wait_records(len(lines))] == expected


def format_entry(**request: object) -> str:
    """Return a simulated audit entry. Vault hashes no path, no name of a field, and no number."""
    fields = {"client_token": HMAC, "id": "1", "operation": "update", "path": "app/a", **request}
    entry = {"auth": {"accessor": HMAC}, "request": fields, "time": "2027-01-01T00:00:00Z", "type": "request"}
    return json.dumps(entry, separators=(",", ":"))


def test_a_client_of_vault_cannot_damage_audit_entries(tmp_path: Path) -> None:
    kept = [
        format_entry(data={HEADER: HMAC}),
        format_entry(data={"authorization": 10**20, "session_token": 10**50, "secret_key": 10**50}),
        format_entry(data={"authorization": [-(10**20)], "?password=": HMAC, "a:b": "@tcp("}),
        format_entry(path=f"app/AKIA{'Q7' * 8}", headers={"authorization": [HMAC]}),
    ]
    names = [f'{HEADER}"', f"{HEADER}\\", f"\r.{RANDOM}", f"\x1eyJ{RANDOM * 2}", f"authorization:\n{RANDOM}"]
    starts = ("authorization: OAuth a=", 'authorization: OAuth a="b', "?password=a", "dbname=a password='", "a://b:c/D")
    names += [f"{start}{end}" for start in starts for end in ("", "\\", '"', '\\"@', "\n@tcp(")]
    lines = [*(format_entry(data={name: HMAC}) for name in names), *kept]
    with LocalPipeline(tmp_path) as pipeline:
        pipeline.append(*lines)
        after = [record["log"] for record in pipeline.wait_records(len(lines))]
    assert after[len(names) :] == kept
    for line in after[: len(names)]:
        entry = json.loads(line)
        assert list(entry["request"].pop("data").values()) == [HMAC]
        assert entry == json.loads(format_entry())


@pytest.mark.parametrize("rules", [[], ["all"]])
def test_a_raw_audit_entry_loses_its_secrets_and_is_still_recognized(tmp_path: Path, rules: list[str]) -> None:
    key = Authority(tmp_path / "ca").issue("server")[1].read_text()
    with LocalPipeline(tmp_path, redact=rules) as pipeline:
        pipeline.append(format_entry(client_token=f"hvs.{RANDOM}", data={"pem": key}), format_entry())
        raw, hashed = (record["log"] for record in pipeline.wait_records(2))
    assert not any(secret in raw for secret in (RANDOM, *key.splitlines()[1:-1]))
    assert hashed == format_entry()
    # VaultAuditLogRaw depends on this answer.
    assert [is_raw(parse_entry(line)) for line in (raw, hashed)] == [True, False]


def test_redaction_precedes_truncation(tmp_path: Path) -> None:
    port = free_port()
    inputs = [{"type": "syslog", "port": port, "framing": "newline"}]
    with LocalPipeline(tmp_path, inputs=inputs, redact=["all"]) as pipeline:
        send(port, f"{'x' * (192 * 1024 - 16)} hvs.{RANDOM} {'x' * 100}\n".encode())
        (record,) = pipeline.wait_records(1)
    assert record["log"].endswith("x [REDACTED:vault")


def test_a_marker_survives_every_rule(tmp_path: Path) -> None:
    rules = ["all", {"name": "hex", "pattern": "[0-9a-f]{8,}"}, {"name": "word", "pattern": "[a-z]+"}]
    with LocalPipeline(tmp_path, redact=rules) as pipeline:
        marker.append_to_file(name := marker.new_marker(), str(pipeline.log))
        assert pipeline.wait_records(1)[0]["log"].endswith(f" custodes: log delivery check {name}")


@pytest.mark.parametrize(
    "start",
    ["@tcp( dbname= PRIVATE KEY authorization: oauth ", format_entry(), f"{HEADER}\nauthorization token"],
    ids=["plain", "audit_entry", "open_key"],
)
def test_hostile_lines_do_not_stall_the_pipeline(tmp_path: Path, start: str) -> None:
    # With quadratic time, each of these lines would take about a minute.
    units = ["a", "1", " ", "\\", '"', "a@", "://", "://a:", "://a:@", "eyJ", "s.", "token", "token=", 'token="',
             "token=&", 'token"=', 'token=\\\\"\\"', 'token=a",', "token=[REDACTED:a]", "bearer ", "authorization: ",
             "-----BEGIN ", "-----BEGIN PRIVATE KEY-----", "A" * 39 + " ", "1111 ", "authorization=", "ewo", "a:",
             "authorization: token ", "authorization: oauth a=", "a=b,", "://aa:A/", "jdbc:oracle:a:a/", "password=",
             "password='", ";pwd=/", "https://", ".eyJ", "s.handleIncomingRequestError ", "/"]  # fmt: skip
    port = free_port()
    inputs = [{"type": "syslog", "port": port, "framing": "newline"}]
    unrotated = {"path": str(tmp_path / "local"), "max_bytes": 50_000_000}
    with LocalPipeline(tmp_path, inputs=inputs, redact=["all", *OWN_RULES], local_file=unrotated) as pipeline:
        send(port, "".join(f"{start}{unit * (300_000 // len(unit))}\n" for unit in units).encode())
        count = len(units) * len(start.splitlines())
        assert len(pipeline.wait_records(count)) == count


def test_a_failing_rule_replaces_the_field_and_logs_an_error(tmp_path: Path) -> None:
    pipeline = LocalPipeline(tmp_path, redact=[{"name": "broken", "pattern": "hunter"}])
    # Simulate the failure with a malformed pattern, which the module never writes.
    pipeline.config.write_text(pipeline.config.read_text().replace('"()hunter()"', '"()hunter["'))
    with pipeline:
        pipeline.append("a hunter2", "harmless")
        assert [record["log"] for record in pipeline.wait_records(2)] == ["[REDACTED:error]", "harmless"]
        pipeline.wait_logged("a rule failed")


@FORMATS
def test_a_snippet_runs_after_redaction_and_its_output_retries(tmp_path: Path, config_format: str) -> None:
    with Receiver() as receiver:
        output = {
            "Name": "http", "host": "127.0.0.1", "port": receiver.http.rpartition(":")[2], "uri": "/own",
            "format": "json", "header": ["X-Probe Bearer ${TOKEN}", "X-Team a"],
        }  # fmt: skip
        snippet = {
            "parsers": [{"name": "app", "format": "json"}],
            "filters": [
                {"name": "grep", "exclude": ["log healthz", "log readyz"]},
                {"name": "parser", "key_name": "log", "parser": "app", "reserve_data": False},
            ],
            "outputs": [output],
        }
        receiver.answer("own", status=503)
        options = {"snippet": snippet, "secrets": {"TOKEN": "t0ken"}, "redact": ["all"], "format": config_format}
        with LocalPipeline(tmp_path, **options) as pipeline:
            pipeline.append("healthz", "readyz", json.dumps({"a": {"password": "x", "token": 12}, "b": None, "c": []}))
            hidden = "[REDACTED:key_value]"
            (record,) = pipeline.wait_records(1)
            assert [record[name] for name in "abc"] == [{"password": hidden, "token": hidden}, None, []]
            # By default, Fluent Bit gives up after the second attempt.
            wait_for("a third attempt", lambda: len(receiver.arrived("own")) > 2)
        assert "Bearer t0ken" in receiver.arrived("own")[0].headers.values()


@FORMATS
def test_a_deeply_nested_line_is_kept_and_not_parsed(tmp_path: Path, config_format: str) -> None:
    parser = {"name": "parser", "key_name": "log", "parser": "app", "reserve_data": True}
    snippet = {"parsers": [{"name": "app", "format": "json"}], "filters": [parser]}
    deep = ['{"a":' + start * depth + "1" + "]" * depth + "}" for start in ("[", r'["\"]",') for depth in (62, 63, 64)]
    with LocalPipeline(tmp_path, snippet=snippet, format=config_format) as pipeline:
        pipeline.append(*deep, json.dumps({"a": [[]] * 70, "b": "[" * 70}))
        *kept, parsed = pipeline.wait_records(len(deep) + 1)
    assert [record.get("log") for record in kept] == deep
    assert parsed["b"] == "[" * 70


def test_an_output_that_hangs_does_not_block_the_others(tmp_path: Path) -> None:
    inputs = [{"type": "syslog", "port": free_port(), "framing": "newline"} for _number in range(50)]
    with socket.create_server(("127.0.0.1", 0), backlog=500) as silent:
        snippet = {"outputs": [{"name": "http", "host": "127.0.0.1", "port": silent.getsockname()[1]}]}
        with LocalPipeline(tmp_path, inputs=inputs, snippet=snippet, outage_seconds=10) as pipeline:
            # Each round adds one chunk per input. By default, Fluent Bit keeps at most 128 chunks in memory.
            for count in range(50, 251, 50):
                for spec in inputs:
                    send(int(str(spec["port"])), b"line\n")
                pipeline.wait_records(count)


@pytest.mark.parametrize("entry", [{"name": "nonesuch"}, {"name": "http", "nonesuch": 1}])
def test_fluent_bit_validates_the_snippet(tmp_path: Path, entry: dict[str, object]) -> None:
    with pytest.raises(LogsError, match=r"--dry-run rejects .*nonesuch"):
        LocalPipeline(tmp_path, snippet={"outputs": [entry]})
    assert not (tmp_path / "custodes.yaml").exists()
