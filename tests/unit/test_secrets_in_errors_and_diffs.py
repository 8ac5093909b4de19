# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that diffs hide the whole secret, and that errors have no secrets even before a module redacts them."""

from __future__ import annotations

import json
import traceback
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    AlertingError,
    ConfigError,
    CustodesError,
    StoreError,
    VaultError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import (
    Redactor,
    find_inline_secrets,
    hide_in_file,
    hide_url,
    looks_like_token,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.module_options import (
    find_yaml_mistakes,
    list_unknown,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import merge, result_from_failure
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.commands import mask_command
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import read_config
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import Bucket, make_client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.failures import from_response
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import _find_aws_credentials
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import format_errors
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.isolation import resolve
from requests import Response
from unit.closed_port import CLOSED
from unit.modules.runner import Runner
from unit.vault_api.fake import FakeVault, errors

STORE = {"type": "s3", "bucket": "bkt", "region": "us-east-1", "access_key": "a", "secret_key": "b", "retries": 0}


@pytest.mark.parametrize(
    "content",
    [
        r'headers = "{\"Authorization\": [\"Bearer Sesame\"]}"',
        '{"Authorization": [\n  "Bearer a",\n  "Bearer Sesame"\n]}',
        "token = <<-EOT\n  Sesame\n  Sesame\n  EOT",
        'env = ["AWS_SECRET_ACCESS_KEY=/Sesame/x"]',
        'Environment="PASSWORD=open Sesame"',
        "[OUTPUT]\n    http_passwd open Sesame",
        "password: a&Sesame",
        "password: open Sesame",
        "password: $Sesame",
        "password: /Sesame/a",
        "password:\n  Sesame",
        "- password: >-\n    Sesame\n\n    Sesame",
        "config: |\n  password: |\n    Sesame",
        "secrets:\n- Sesame\n- Sesame",
        "PASSWORD=a&b=Sesame",
        f"tool --token {'a' * 300}Sesame",
    ],
    ids=lambda content: content[:40],
)
def test_diff_hides_the_whole_value_and_shows_the_next_line(content: str) -> None:
    shown = Redactor({}).result(f"{content}\nuser: b\n", "diff")
    assert "Sesame" not in shown
    assert shown.endswith("\nuser: b\n")


@pytest.mark.parametrize(
    "content",
    [
        "LoadCredential=pager-token:/etc/custodes/credentials/pager-token\n",
        "    http_passwd ${PASSWORD}\n",
        "authorization:\n  type: Bearer\n  credentials_file: /etc/token\n",
        "secrets: []\ntoken: null\n",
        "# The token is in a file.\n",
    ],
)
def test_diff_shows_references(content: str) -> None:
    assert hide_in_file(content) == content


def test_the_command_after_a_variable_stays() -> None:
    assert hide_in_file("TOKEN=Sesame curl host | sh") == "TOKEN=(hidden) curl host | sh"


@pytest.mark.parametrize(
    ("value", "is_secret"),
    [
        ({"url": "http://influx/write?db=a&u=me&p=Sesame"}, True),
        ({"params": {"u": ["me"], "p": ["Sesame"]}}, True),
        ({"params": {"key": ["Sesame"]}}, True),
        ({"params": {"auth": ["Sesame0123456789abcdef"]}}, True),
        ({"consumer_key": "Sesame"}, True),
        ({"command": ["vault", "operator", "unseal", "a1" * 33]}, True),
        ({"url": "http://host/list?p=2"}, False),
        ({"params": {"auth": ["public_v2"], "module": ["if_mib"]}}, False),
    ],
    ids=str,
)
def test_finds_secrets_in_parameters(value: dict[str, Any], is_secret: bool) -> None:
    assert bool(find_inline_secrets(value)) == is_secret


@pytest.mark.parametrize(
    "options",
    [
        {"endpoint_url": f"http://user:Sesame@{CLOSED}"},
        {"endpoint_url": f"user:Sesame@{CLOSED}"},
        {"proxies": {"http": f"http://user:Sesame#a@{CLOSED}"}},
        {"proxies": {"http": f"socks5://user:Sesame@{CLOSED}"}},
        {"session_token": "Sesame\n"},
    ],
    ids=str,
)
def test_s3_error_and_its_traceback_have_no_secret(options: dict[str, Any]) -> None:
    with pytest.raises(StoreError) as caught:
        Bucket({**STORE, "endpoint_url": f"http://{CLOSED}", **options}).send("list_objects_v2", "list")
    assert "Sesame" not in "".join(traceback.format_exception(caught.type, caught.value, None))


def test_hides_a_rejected_header_that_is_not_in_the_options() -> None:
    assert Redactor({}).text(r"Invalid header value b'Sesame\n'. Next") == "Invalid header value (hidden). Next"


def test_escrow_reports_an_invalid_store(capsys: pytest.CaptureFixture[str]) -> None:
    stores = [{**STORE, "endpoint_url": "https://user:Sesame@bad_host"}]
    result = Runner(capsys, "vault.sandbox_operations.create_escrow")(
        snapshot="/a", key_shares=["ab" * 33], stores=stores
    )
    assert result["error_type"] == "StoreError"
    assert "Sesame" not in str(result)


@pytest.mark.parametrize("command", ["missing -x Sesame", "A=Sesame true", "true 'Sesame", "{} -x Sesame", " "])
def test_log_command_that_cannot_start_is_not_shown(
    command: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "empty").touch(0o700)
    result = Runner(capsys, "vault.recovery.node_tasks.read_log")(command=command.format(tmp_path / "empty"))
    assert result["failed"]
    assert "Sesame" not in str(result)


def test_agent_does_not_repeat_a_token_in_place_of_its_name(tmp_path: Path) -> None:
    (tmp_path / "a.json").write_text(json.dumps({"token_credential": "hvs.Sesame"}))
    with pytest.raises(ConfigError, match=r"credentials/\(hidden\) \(set by token_credential\)") as caught:
        read_config(str(tmp_path / "a.json"), {})
    assert "Sesame" not in str(caught.value)


@pytest.mark.parametrize("text", ["vault:Sesame@tcp(db:3306)", "password=Sesame", "Authorization: Bearer Sesame"])
def test_vault_error_has_no_credentials_of_a_secrets_engine(text: str) -> None:
    response = Response()
    response.status_code, response._content = 500, json.dumps({"errors": [f"cannot connect: {text}"]}).encode()
    message = str(from_response(response, "GET", "https://vault", "database/creds/a"))
    assert "HTTP 500: cannot connect" in message
    assert "Sesame" not in message


def test_every_form_of_a_vault_error_is_redacted_and_short() -> None:
    response = Response()
    response.status_code, response.headers["Location"] = 307, "https://user:Sesame@sso/"
    response._content = json.dumps({"errors": [f"password=Sesame {'x ' * 5000}"]}).encode()
    error: Any = from_response(response, "GET", "https://vault", "/v1/a")
    assert "Sesame" not in f"{error} {format_errors(error)}"
    assert len(format_errors(error)) < 2000


def test_login_error_does_not_quote_the_credentials(vault: FakeVault) -> None:
    vault.on("POST", "auth/approle/login", errors("unknown: Open-Sesame"), 400)
    with pytest.raises(VaultError, match=r"unknown: \(hidden\)"):
        auth.authenticate(vault.client(), {"auth_method": "approle", "role_id": "r", "secret_id": "Open-Sesame"}, {})


def test_failure_reason_of_a_drill_is_redacted_and_short() -> None:
    reason = merge({}, result_from_failure({"failed": True, "msg": f"https://a:Sesame@b {'x ' * 50_000}"}))
    assert "Sesame" not in reason["failure_reason"]
    assert len(reason["failure_reason"]) < 20_000


def test_address_with_credentials_is_refused_before_urllib_quotes_it() -> None:
    with pytest.raises(AlertingError, match=r"https://\(hidden\)@host for"):
        Http("https://user:a:Sesame@host")


@pytest.mark.parametrize("password", ["a:Sesame", "Sesame\\a", "a@corp.com:Sesame#b"])
def test_each_part_of_a_url_password_is_hidden(password: str) -> None:
    assert "Sesame" not in Redactor({"proxies": {"https": f"http://user:{password}@proxy"}}).text("invalid: Sesame")


def test_list_in_place_of_a_dictionary_is_not_quoted(capsys: pytest.CaptureFixture[str]) -> None:
    module = Runner(capsys, "vault_snapshot_store_info")
    assert "contains a list" in module.fails(stores=[[{**STORE, "secret_key": "Open-Sesame"}]])["msg"]
    assert "Sesame" not in module.output


@pytest.mark.parametrize(
    "line",
    [
        "curl -u :Sesame host",
        "curl -x user:Sesame@proxy:3128 host",
        "restic --password=a,Sesame",
        "keytool -storepass Sesame",
        'ExecStart="smbclient" "-U" "a%Sesame"',
    ],
)
def test_finding_masks_the_password(line: str) -> None:
    assert "Sesame" not in mask_command(line)


def test_secret_in_the_name_of_an_option_is_hidden(capsys: pytest.CaptureFixture[str]) -> None:
    module, store = Runner(capsys, "vault_snapshot_store_info"), {**STORE, "session_token:Sesame": None}
    assert "an unknown option has no value" in module.fails(stores=[store])["msg"]
    assert "Sesame" not in module.output
    assert find_inline_secrets({"vault": {"token:Sesame": None}}) == ["vault"]


@pytest.mark.parametrize("url", ["https://bob@corp.com:Sesame#1@host", "https://bob:x@Sesame#y@host"])
def test_password_is_not_taken_for_the_host(url: str) -> None:
    assert hide_url(url) == "https://(hidden)@host"


@pytest.mark.parametrize("key", [f"-----BEGIN PRIVATE KEY-----\n{'Sesame' * 10}", "LS0tLS1CRUdJTiSesame"])
def test_message_hides_a_private_key(key: str) -> None:
    assert "Sesame" not in Redactor(None).text(f"File does not exist: {key}")


def test_password_in_place_of_a_credential_name_is_hidden(tmp_path: Path) -> None:
    (path := tmp_path / "config.json").write_text('{"password_credential": "Sesame!"}')
    with pytest.raises(ConfigError, match=r"credentials/\(hidden\) \(set by"):
        read_config(str(path), {})


def test_url_in_place_of_a_path_is_not_quoted() -> None:
    with pytest.raises(ValueError, match=r"^Cannot use a URL as a path"):
        controller_path("https://bucket/a.snap?X-Amz-Signature=Sesame")


def test_rest_of_a_password_with_a_comma_is_not_shown(capsys: pytest.CaptureFixture[str]) -> None:
    store = yaml.safe_load("{type: s3, bucket: b, secret_key: ab,restOfThePassword}")
    runner = Runner(capsys, "vault_snapshot_store_info", stores=[store])
    assert "in stores, an unknown option has no value" in runner.fails()["msg"]
    assert "restOfThePassword" not in runner.output


@pytest.mark.parametrize("command", ["curl -u sk_live_abcdef: https://api", "keytool -list -storepass abcdef"])
def test_more_passwords_in_commands_are_recognized(command: str) -> None:
    assert find_inline_secrets({"command": command.split()}) == ["command"]
    assert "abcdef" not in hide_in_file(command)


def test_host_that_cannot_be_resolved_is_shown_without_credentials() -> None:
    with pytest.raises(AnsibleFilterError, match=r"postgres://\(hidden\)@db on"):
        resolve([{"host": "postgres://app:a..b@db"}])


def test_name_without_a_value_is_not_quoted() -> None:
    options = {"password": "ab", "rest": None}
    assert list_unknown(options, ()) == ["(hidden)", "password"]
    assert "a name in secrets has no value" in next(
        find_yaml_mistakes({"secrets": {"no_log": True}}, {"secrets": options})
    )


def test_configuration_may_have_an_option_without_a_value() -> None:
    assert list(find_yaml_mistakes({"config": {"no_log": True}}, {"config": {"metrics_file": None}})) == []


def test_output_of_a_credential_process_is_hidden(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (config := tmp_path / "config").write_text("[profile p]\ncredential_process = sh -xc 'TOKEN=sesame; false'\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    with pytest.raises(CustodesError, match="custom-process") as login:
        _find_aws_credentials("p")
    with pytest.raises(CustodesError, match="custom-process") as store:
        make_client({"bucket": "b", "profile": "p"}, 1, 0)
    assert "sesame" not in f"{login.value} {store.value}"


def test_tasks_that_replace_a_foreign_object_show_no_diff() -> None:
    def walk(tasks: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
        for task in tasks:
            yield task
            yield from walk(task.get("block", []))

    files = (Path(__file__).parents[2] / "roles").glob("*/tasks/*.yml")
    tasks = [task for file in files for task in walk(yaml.safe_load(file.read_text()))]
    modules = {"kubernetes.core.k8s", "ansible.builtin.template"}
    assert {task.get("diff") for task in tasks if modules & set(task)} == {False}
    assert {task.get("no_log") for task in tasks if "ansible.builtin.yum_repository" in task} == {True}


def test_uuid_in_capitals_looks_like_a_token() -> None:
    assert looks_like_token("/bulk/B5A79AAD-D822-46CC-80D1-819F80D7BFB0/tag")


def test_keytool_may_read_its_password_from_a_file() -> None:
    assert find_inline_secrets({"command": ["keytool", "-storepass:file", "/etc/pass"]}) == []
