# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that secrets inside ordinary values are hidden or refused, and that the ordinary values stay."""

from __future__ import annotations

import base64
import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.common.parameters import PASS_VARS
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding import redaction
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import (
    fault,
    fault_commands,
    fault_tasks,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import DesiredState
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.secrets import hide_secrets
from unit.modules.runner import Runner
from unit.planted_secrets import SECRET
from unit.test_secrets_stay_hidden import run
from unit.test_task_paths import load_tasks

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(
    "value",
    [
        {"vault": {"secret_id": "sesame"}},
        {"destinations": [{"secret_key": "/sesame"}]},
        {"proxies": {"https": "user:sesame@proxy:3128"}},
        {"proxy_url": "http://user:ses/ame@proxy:3128"},
        {"proxy_url": "http://user:123/sesame@proxy:3128"},
        {"url": "https://sesame@host"},
        {"http_headers": {"X-Honeycomb-Team": {"values": ["sesame"]}}},
        {"http_headers": {"X-Vendor": {"values": ["sesame0123456789abcdef"]}}},
        {"headers": {"DD-APPLICATION-KEY": "sesame"}},
        {"config": "[OUTPUT]\n  Header DD-API-KEY sesame\n"},
        {"uri": "/ingest?api_key=sesame"},
        {"params": {"token": ["sesame"]}},
        {"oauth2": {"endpoint_params": {"client_assertion": "sesame"}}},
        {"params": {"target": ["exporter:sesame@tcp(db:3306)/"]}},
        {"params": {"target": ["host=db user=exporter password=sesame"]}},
        {"http_headers": {"X-Api-Key": {"values": ["sesame"]}}},
        {"tls_config": {"key": "-----BEGIN PRIVATE KEY-----\nsesame"}},
        {"unit": "[Service]\nEnvironment=VAULT_TOKEN=sesame\n"},
        {"unit": '[Service]\nEnvironment="HTTPS_PROXY=http://user:sesame@proxy"\n'},
        {"config": 'telemetry {\n  circonus_api_token = "sesame"\n}'},
        {"script": "login password=${PASSWORD} token=sesame"},
        {"command": ["curl", "-H", "Authorization: Bearer sesame"]},
        {"command": ["curl", "-u", "user:sesame"]},
        {"command": ["tool", "--password", "sesame"]},
        {"command": ["ansible-playbook", "-e", '{"vault_token": "sesame"}']},
    ],
    ids=str,
)
def test_finds_and_hides_a_secret(value: dict[str, Any]) -> None:
    locations = redaction.find_inline_secrets(value)
    assert locations
    assert "ame" not in str(locations) + redaction.Redactor(value).text(str(value)).replace("params", "")


@pytest.mark.parametrize(
    "value",
    [
        {"secret_id_credential": "vault-secret-id", "role_id": "name", "token_file": "name", "kms_key_id": "name"},
        {"authorization": {"type": "Bearer", "credentials_file": "/etc/token"}, "params": {"format": ["prometheus"]}},
        {"http_headers": {"X-Api-Key": {"files": ["/etc/key"]}, "X-Scope-OrgID": {"values": ["tenant"]}}},
        {"http_headers": {"X-Scope-OrgID": {"values": ["0123456789abcdef01234567"]}}},
        {"monitoring_rules_targets": {"node": ["onepassword:8080", "sts-token:9100"]}},
        {"uri": "/ingest?token=${TOKEN}&format=json", "token_env": "TOKEN", "current_key": "env://KEY"},
        {"unit": "LoadCredential=pager-token:/etc/custodes/credentials/pager-token\n"},
        {"command": ["ansible-playbook", "--vault-password-file", "/etc/password", "--private-key", "/etc/key"]},
        *({"unit": path.read_text()} for path in sorted(ROOT.glob("roles/*/templates/*.service*"))),
    ],
    ids=lambda value: str(value)[:50],
)
def test_accepts_references_to_secrets(value: dict[str, Any]) -> None:
    assert redaction.find_inline_secrets(value) == []


def test_ordinary_values_stay_in_results_and_messages(capsys: pytest.CaptureFixture[str]) -> None:
    options = {"url": "https://host/prometheus", "settings": {"region": "eu-west", "port": 1, "token": SECRET}}
    # Since ansible-core 2.21, a result has the invocation only on request.
    options |= {"_ansible_inject_invocation": True} if "inject_invocation" in PASS_VARS else {}
    with patch_module_args(options), pytest.raises(SystemExit):
        SecurityDrModule({"url": {}, "settings": {"type": "dict"}}, vault=False).fail_json(
            msg=f"https://host/prometheus in eu-west refused {SECRET}", url=options["url"], count=1
        )
    result = json.loads(capsys.readouterr().out)
    assert result["msg"] == "https://host/prometheus in eu-west refused (hidden)"
    assert (result["url"], result["count"]) == (options["url"], 1)
    assert result["invocation"]["module_args"] == {"url": "https://host/(hidden)", "settings": "(hidden)"}


def test_secrets_are_masked_before_ansible_gets_the_result(monkeypatch: pytest.MonkeyPatch) -> None:
    results: list[dict[str, Any]] = []
    monkeypatch.setattr(SecurityDrModule.__base__, "exit_json", lambda _self, **result: results.append(result))
    with patch_module_args({"pin": "sesame", "body": {"text": "passed"}}):
        module = SecurityDrModule({"pin": {"no_log": True}, "body": {"type": "raw", **redaction.PRIVATE}}, vault=False)
    module.exit_json(nodes=[{"echo": ("a sesame", "it passed")}])
    assert results[0]["nodes"] == [{"echo": ["a ********", "it ********"]}]
    assert module.validation_result._no_log_values == {"sesame"}


def test_traceback_of_a_failure_has_no_secret(monkeypatch):
    def refuse():
        raise ServiceError("refused") from OSError(f"cannot send {SECRET}")

    results = []
    monkeypatch.setattr(
        SecurityDrModule.__base__, "fail_json", lambda _self, **result: sys.exit(results.append(result))
    )
    with patch_module_args({"settings": {"token": SECRET}}), pytest.raises(SystemExit):
        SecurityDrModule({"settings": {"type": "dict"}}, vault=False).run(refuse)
    assert "OSError: cannot send (hidden)" in results[0]["exception"]
    assert SECRET not in str(results)


def test_results_that_roles_pass_on_stay_unchanged() -> None:
    redactor = redaction.Redactor({"snapshot": {"counts": {"token": 1234}}, "receivers": {"url_secret": "slack"}})
    result = {"msg": "1234 keys, slack", "values": {"kv/db": {"description": "postgres://user:sesame@db"}}}
    assert redactor.result(result) == result


def test_diff_hides_secrets_that_are_no_longer_in_the_options() -> None:
    before = 'api_token = "sesame"\nproxy = "http://user:sesame@proxy"\nurl = "https://host/x?k=sesame"\nui = true\n'
    (diff,) = redaction.Redactor({}).result({"diff": [{"before": before}]})["diff"]
    assert "sesame" not in diff["before"]
    assert "ui = true" in diff["before"]


@pytest.mark.parametrize("output", [{"uri": "/in?token=sesame"}, {"uri": f"/in/{SECRET}"}, {"token_env": SECRET}])
def test_fluent_bit_refuses_a_secret_in_its_config_map(
    output: dict[str, str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    outputs = {"primary": {"type": "http", "host": "127.0.0.1", **output}, "secondary": {"type": "loki", "host": "::1"}}
    write_manifest = Runner(capsys, "logs.pipeline_tasks.write_manifest")
    result = write_manifest(inputs=[{"type": "journal"}], manifest=str(tmp_path / "map"), **outputs)
    assert "seems to contain a secret" in result["msg"]
    assert not list(tmp_path.iterdir())


def test_agent_refuses_a_secret_in_a_unit() -> None:
    units = {"a.service": "Environment=HTTPS_PROXY=http://user:sesame@proxy", "a.timer": ""}
    with pytest.raises(ServiceError, match=r"a\.service: the unit contains a secret"):
        DesiredState("detect", "/agent", None, {}, {}, units).validate()


def test_alertmanager_does_not_repeat_a_secret_in_place_of_its_name(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    options = {"receivers": {"pager": {"type": "pagerduty", "key_secret": SECRET}}, "critical": ["pager"]}
    result = run(
        "monitoring.alertmanager.setup.configure",
        capsys,
        dest=str(tmp_path / "a.yml"),
        group="root",
        reload=False,
        **options,
    )
    assert "looks like a secret" in result["msg"]
    assert SECRET not in str(result)


def test_drill_fault_keeps_secrets_out_of_its_description_and_the_journal(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    calls: list[Any] = []

    def simulate(argv: Any, **_options: Any) -> Completed:
        calls.append(argv)
        return Completed(int(argv == ["check"] and any(call[0] == "stop" for call in calls)), "")

    injector = fault.FaultInjector(tmp_path, simulate, systemd=True)
    monkeypatch.setattr(fault_tasks, "FaultInjector", lambda _directory: injector)
    commands = {"inject": ["stop", "--token", "sesame"], "rollback": ["start"], "check": ["check"]}
    result = Runner(capsys, "drill.faults.fault_tasks.ensure_fault")(name="logs", state="injected", commands=commands)
    assert result["fault"]["description"] == "stop (hidden)"
    assert "sesame" not in str(result) + str(injector.state("logs"))
    (timer,) = (call for call in calls if call[0] == "systemd-run")
    assert "--description=Rollback of the drill fault logs" in timer


def _find_tasks(value: Any, module: str) -> list[dict[str, Any]]:
    if isinstance(value, dict):
        return [value[module]] if module in value else _find_tasks(list(value.values()), module)
    return [task for item in value for task in _find_tasks(item, module)] if isinstance(value, list) else []


def test_no_task_sends_credentials_through_a_redirect() -> None:
    texts = [path.read_text() for path in (*ROOT.glob("roles/*/*/*.yml"), *ROOT.glob("playbooks/**/*.yml"))]
    files = [yaml.safe_load(text) for text in texts if "builtin.uri" in text or "builtin.get_url" in text]
    assert {task.get("follow_redirects") for task in _find_tasks(files, "ansible.builtin.uri")} == {"none"}
    for task in _find_tasks(files, "ansible.builtin.get_url"):
        assert task["unredirected_headers"] == ["Authorization"]
        assert not {"headers", "url_password"} & set(task)


VAULT_TOKEN = f"hvs.{SECRET}"
KEY_SHARE = "Sesame0/Planted1+Key2Share3/Of4The5+TestOnly"


@pytest.mark.parametrize(
    "command",
    [
        ["vault", "operator", "unseal", KEY_SHARE],
        ["ansible-playbook", "-e", json.dumps({"vault_key_shares": [KEY_SHARE]})],
        ["vault", "login", VAULT_TOKEN],
        ["curl", f"https://host/services/{SECRET}"],
        ["tool", "--password=a&Sesame"],
        ["env", "PGPASSWORD=long;Sesame"],
        ["curl", "-H", "Authorization: ApiKey Sesame"],
        ["curl", "-H", "X-Auth-Key: Sesame"],
        ["curl", "-H", "X-Honeycomb-Team: Sesame"],
        ["curl", "-uuser:Sesame"],
        ["/usr/bin/mysql", "-u", "root", "-pSesame"],
        ["mysqldump", "-pOpen Sesame"],
        ["sh", "-c", "mysql -p'Open Sesame' db"],
        ["sshpass", "-p", "Sesame"],
        ["redis-cli", "-a", "Sesame"],
        ["docker", "login", "-p", "Sesame"],
    ],
    ids=lambda command: command[-1][:24],
)
def test_finds_and_hides_the_whole_secret_in_a_command(command: list[str]) -> None:
    assert redaction.find_inline_secrets({"command": command}) == ["command"]
    shown = redaction.Redactor({"command": command}).text(" ".join(command))
    assert "Sesame" not in shown
    assert "Planted" not in shown


def test_a_vault_token_is_recognized_under_any_name() -> None:
    assert redaction.find_inline_secrets({"unit": f"Environment=ID={VAULT_TOKEN}"}) == ["unit"]
    assert redaction.describe_options({"token_file": {}}, {"token_file": VAULT_TOKEN}) == {"token_file": "(hidden)"}
    assert redaction.Redactor({}).text(f"+ vault login {VAULT_TOKEN}") == "+ vault login (hidden)"


def test_shortened_output_of_a_command_keeps_no_part_of_a_secret() -> None:
    message = fault_commands.describe_failure(["tool", "--password", SECRET], 1, f"{'.' * 320} {SECRET} {'.' * 2000}")
    assert SECRET[:8] not in message.partition("failed with status")[2]


def test_diff_hides_private_keys_and_quoted_passwords() -> None:
    before = 'password = "$sesame"\n-----BEGIN EC PRIVATE KEY-----\nsesame\n-----END EC PRIVATE KEY-----\nui = true\n'
    assert redaction.Redactor({}).result(before, "diff") == 'password = "(hidden)"\n(hidden)\nui = true\n'


@pytest.mark.parametrize(
    "value",
    [
        {"vault": {"cert_auth_private_key": "/etc/tls/client.key"}},
        {"command": ["ansible-playbook", "--private-key", "~/.ssh/id_ed25519"]},
        {"command": ["sh", "-c", 'mysql -p"$PASSWORD" -P3306; mysql -p database; find . -print; ssh -p2222 host']},
        {"command": ["sshpass", "-f", "/etc/password", "ssh", "-p", "2222", "host"]},
        {"command": ["sh", "-c", 'TOKEN="$(cat /etc/token)" tool --password="$PASSWORD"']},
    ],
    ids=str,
)
def test_the_path_of_a_secret_is_accepted_and_shown(value: dict[str, Any]) -> None:
    assert redaction.find_inline_secrets(value) == []
    assert redaction.Redactor(value).text(str(value)) == str(value)


def test_messages_keep_the_cause_of_an_error() -> None:
    for message in ("open /etc/step/password: no such file or directory", "cannot create token: permission denied"):
        assert hide_secrets(message) == message
    assert hide_secrets("password: sesame, token: s3same was refused") == (
        "password: (hidden), token: (hidden) was refused"
    )
    url = "https://host/v1/sys/health?standbyok=true"
    assert redaction.Redactor({"command": ["curl", url]}).text(url) == "https://host/v1/sys/health?(hidden)"


def test_a_password_attached_to_an_option_of_an_unknown_program_is_hidden_but_not_refused() -> None:
    options = {"command": "tool -pSesame"}
    assert hide_secrets("tool -pSesame: refused Sesame", options) == "tool -p(hidden): refused (hidden)"
    assert redaction.find_inline_secrets(options) == []


@pytest.mark.parametrize(
    "options",
    [
        {"url_username": "user", "url_password": "open sesame?"},
        {"backends": [{"user": "user", "password": "open sesame?"}]},
        {"url": "https://user:open%20sesame%3F@host"},
        {"command": ["curl", "-u", "user:open sesame?"]},
    ],
    ids=str,
)
def test_hides_basic_credentials_that_a_server_repeats(options: dict[str, Any]) -> None:
    encoded = base64.b64encode(b"user:open sesame?").decode()
    assert redaction.Redactor(options).text(f"got {encoded}, {encoded[:-5]}") == "got (hidden), (hidden)"
    assert redaction.Redactor({}).text(f"Basic authentication: Basic {encoded}") == (
        "Basic authentication: Basic (hidden)"
    )


@pytest.mark.parametrize("password", ["Ses/ame", "123/Sesame", "/Sesame", "a@b/Sesame", "Ses/a/me", "Ses#ame"])
def test_hides_a_url_password_with_delimiters(password: str) -> None:
    url = f"https://user:{password}@host/path"
    assert redaction.hide_url(url) == "https://(hidden)@host/(hidden)"
    assert redaction.Redactor({}).text(f"GET {url}") == "GET https://(hidden)@host/path"
    assert "Ses" not in redaction.Redactor({"url": url}).text(
        f"nonnumeric port: '{password.split('/', maxsplit=1)[0]}'"
    )


@pytest.mark.parametrize("url", ["https://vault:8200/v1/login/a@b.c", "http://h:1/?q=a@b", "http://h:1/@scope/name"])
def test_an_at_sign_in_a_path_is_not_a_password(url: str) -> None:
    assert redaction.find_inline_secrets({"url": url}) == []
    assert redaction.Redactor({}).text(url) == url


def test_no_task_shows_a_command_of_the_operator() -> None:
    for file, task in load_tasks():
        if re.search(r"[_.]command\b", str([task.get(f"ansible.builtin.{name}") for name in ("raw", "shell")])):
            pytest.fail(f"{file}: -vvv shows a raw command even with no_log. Use hosts.commands.run.")
        if re.search(r"[_.]command\b", str(task.get("ansible.builtin.command"))):
            assert task.get("no_log") is True, file


def test_non_ascii_digits_are_not_base64() -> None:
    text = "server\uff10\uff11 is \u0663\u0663\u0663\u0663\u0663\u0663\u0663\u0663"
    assert redaction.Redactor({}).text(text) == text


@pytest.mark.parametrize("content", ["a:\n  password: |\n    {}\n  user: b\n", "client_secret: ab,{}\nuser: b\n"])
def test_diff_hides_the_whole_value(content: str) -> None:
    hidden = redaction.hide_in_file(content.format(SECRET))
    assert SECRET not in hidden
    assert hidden.endswith("user: b\n")


def test_message_shows_a_command_only_up_to_its_first_option() -> None:
    assert redaction.describe_command(["systemctl", "start", "loki.service"]) == "systemctl start loki.service"
    assert redaction.describe_command(["/bin/sh", "-c", f"X=a,{SECRET} false"]) == "/bin/sh (hidden)"
    assert redaction.describe_command(["tool", "--quiet", SECRET]) == "tool (hidden)"


@pytest.mark.parametrize("depth", [1, 2, 3])
@pytest.mark.parametrize("secret", ["Sesame", 'Open "Sesame", Sesame', "Sesame\\", "S\u00e9 Sesame"])
def test_finds_and_hides_a_secret_in_escaped_json(secret: str, depth: int) -> None:
    text = json.dumps({"secret_id": secret, "user": "alice"})
    for _level in range(depth):
        text = json.dumps({"body": text})
    options = {"command": ["curl", "-d", text]}
    assert redaction.find_inline_secrets(options) == ["command"]
    assert redaction.Redactor(options).text(f"refused {secret}") == "refused (hidden)"
    for shown in (redaction.Redactor(options).text(text), redaction.hide_in_file(text)):
        assert "Sesame" not in shown
        assert "alice" in shown


@pytest.mark.parametrize(
    "text",
    [
        r'Environment="LOGIN={\"password\":\"Sesame\"}"',
        r'{"url": "https:\/\/user:Sesame@host"}',
        r'{"env": "A=b\nSECRET_ID=Sesame\nC=d"}',
        r'{"body": "{\u0022token\u0022: \u0022Sesame\u0022}"}',
        r'{"run": "curl -H \"Authorization: Bearer Sesame\""}',
    ],
)
def test_json_escapes_do_not_conceal_a_secret(text: str) -> None:
    assert redaction.find_inline_secrets({"unit": text}) == ["unit"]
    assert redaction.Redactor({"unit": text}).text("refused Sesame") == "refused (hidden)"


@pytest.mark.parametrize("value", ["", "$TOKEN", r"\$TOKEN", '"$TOKEN"', "'$TOKEN'", "$(cat /etc/token)", "/etc/token"])
def test_accepts_a_reference_in_escaped_json(value: str) -> None:
    assert redaction.find_inline_secrets({"command": ["sh", "-c", rf'curl -d "{{\"token\": \"{value}\"}}"']}) == []


@pytest.mark.parametrize("field", ["remarks", "unaccepted_risks"])
def test_a_remark_and_a_risk_are_redacted_like_a_message(field: str) -> None:
    redactor = redaction.Redactor({"destinations": [{"type": "s3", "secret_key": "s3cret-of-the-store"}]})
    text = "The server has refused s3cret-of-the-store."
    hidden = redactor.text(text)
    assert "s3cret" not in hidden
    result = redactor.result({field: [{"kind": "note", "text": text, "advice": text, "fix": [text, ""]}]})
    assert result == {field: [{"kind": "note", "text": hidden, "advice": hidden, "fix": [hidden, ""]}]}
