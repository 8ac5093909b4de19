# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A configuration snapshot has the files of each host, and none of the keys that must stay outside of the store."""

from __future__ import annotations

import io
import json
import shutil
import tarfile
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigurationError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import (
    configuration_files,
    configuration_risks,
    configuration_snapshots,
    configuration_tasks,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.metered import limit_rate
from lab.stores import spec, specs
from pyrage import x25519

IDENTITY = x25519.Identity.generate()


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    etc = tmp_path / "etc"
    variables = {"vault_server_tls_key_file": f"{etc}/tls", "vault_server_tls_cert_file": f"{etc}/cert"}
    hostile = {"ansible_host": "elsewhere", "vault_server_archive": "/root/.ssh/id_ed25519"}
    files = {
        "etc/server.hcl": f'plugin_directory = "{tmp_path}/plugins"\ncurrent_key = "file://{etc}/a"',
        "etc/old.hcl": 'seal "static" { previous_key = "SEAL" }',
        "etc/a": "SEAL",
        "etc/copy-of-a": "SEAL\n",
        f"etc/{'x' * 255}": "",
        "etc/vault.env": "KEY=SEAL",
        "etc/tls": "-----BEGIN EC PRIVATE KEY-----",
        "etc/cert": "certificate",
        "etc/options": json.dumps({**variables, "environment_names": ["KEY"], **hostile}),
        "plugins/one": "\0" * 5000 + "-----BEGIN PRIVATE KEY-----",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "archives").mkdir()
    monkeypatch.setattr(configuration_files, "_SERVER_DIRECTORIES", [str(etc)])
    for module in (configuration_files, configuration_snapshots):
        monkeypatch.setattr(module, "VARIABLES", f"{etc}/options")
    return tmp_path


def build_store(host: Path) -> list[dict[str, Any]]:
    keys = {"age_recipients": [str(IDENTITY.to_public())], "age_identity": str(IDENTITY), "log_key": "11" * 32}
    return [{"type": "filesystem", "path": str(host), **keys}]


@pytest.mark.parametrize("include_keys", [False, True])
def test_keys_stay_outside_unless_asked_for_and_a_seal_key_always(host: Path, include_keys: bool) -> None:
    def save(*, check_mode: bool = False) -> bool:
        configuration_files.collect(f"{host}/archives/vault-1.tar.gz", [f"{host}/etc"], include_keys=include_keys)
        return bool(
            configuration_snapshots.save(
                specs(build_store(host)), host / "archives", pytest.fail, check_mode=check_mode
            )["changed"]
        )

    assert [save(check_mode=True), save(), save(check_mode=True), save()] == [True, True, False, False]
    assert b"certificate" not in b"".join(file.read_bytes() for file in (host / "configuration").iterdir())
    result = configuration_snapshots.fetch(specs(build_store(host)), "latest", host / "out")
    files = {file.name: file.read_text() for file in Path(result["path"]).rglob("*") if file.is_file()}
    assert files.keys() == {"server.hcl", "cert", "options", "one", "index.json", *(["tls"] if include_keys else [])}
    assert "SEAL" not in str(files)
    saved = result["hosts"]["vault-1"]
    names = {name.removeprefix("vault_server_") for name in saved["bring"]}
    assert names == {"archive", "environment", *([] if include_keys else ["tls_key"])}
    assert (saved["seal_key_files"], saved["plugins"][0]["dest"]) == ([f"{host}/etc/a"], f"{host}/plugins/one")
    assert not saved["variables"].keys() & {"ansible_host", "vault_server_archive"}


def test_a_host_cannot_write_into_the_files_of_another(host: Path) -> None:
    with tarfile.open(host / "archives/web.tar.gz", "w:gz") as archive:
        archive.addfile(tarfile.TarInfo("../vault-1/index.json"), io.BytesIO())
    with pytest.raises(ConfigurationError, match="invalid path"):
        configuration_snapshots.save(specs(build_store(host)), host / "archives", pytest.fail, check_mode=False)


def test_an_invalid_host_does_not_block_the_others(host: Path) -> None:
    configuration_files.collect(f"{host}/archives/vault-1.tar.gz", [], include_keys=False)
    with tarfile.open(host / "archives/web.tar.gz", "w:gz") as archive:
        for name in ("a", "a/b"):
            archive.addfile(tarfile.TarInfo(name), io.BytesIO())
    configuration_snapshots.save(specs(build_store(host)), host / "archives", pytest.fail, check_mode=False)
    result = configuration_snapshots.fetch(specs(build_store(host)), "latest", host / "out")
    assert (list(result["hosts"]), result["problems"][0][:28]) == (["vault-1"], "The files of web are invalid")


def test_nothing_is_stored_without_encryption(host: Path) -> None:
    with pytest.raises(ConfigurationError, match="always encrypted"):
        configuration_snapshots.save(
            [spec({"type": "filesystem", "path": str(host)})], host / "archives", pytest.fail, check_mode=False
        )


def test_the_bandwidth_limit_gives_little_credit_for_a_pause() -> None:
    clock = [0.0]
    wait = limit_rate(10, lambda: clock[0], lambda seconds: clock.append(clock.pop() + seconds))
    wait(30)
    assert clock == [3]
    clock[0] = 100
    wait(30)
    assert clock == [102]


@pytest.mark.parametrize(
    ("config", "omitted"),
    [
        ('seal static { current_key /**/ = "OTHER" }', "new.hcl"),
        ("seal static { current_key = OTHER", "new.hcl"),
        ('seal static { current_key /**/ = "file://ETC/b" }', "b"),
        ('seal static { current_key = "file://./b" }', "b"),
    ],
)
def test_seal_key_stays_outside_in_every_spelling(host, config, omitted):
    (host / "etc/new.hcl").write_text(config.replace("ETC", f"{host}/etc"))
    (host / "etc/b").write_text("OTHER")
    index = configuration_files.collect(f"{host}/archives/a.tar.gz", [], include_keys=True)
    assert f"{host}/etc/{omitted}" in index["omitted"]


def save(host, minutes, **options):
    """Store the files of the host as a run would have done some minutes ago. Return the snapshot's name."""
    configuration_files.collect(f"{host}/archives/vault-1.tar.gz", [f"{host}/etc"], include_keys=False)
    stores = [{**build_store(host)[0], "age_identity": None, **options}]
    with mock.patch.object(configuration_snapshots, "datetime") as clock:
        clock.now = lambda zone: datetime.now(zone) - timedelta(minutes=minutes)
        return configuration_snapshots.save(specs(stores), host / "archives", print, check_mode=False)["copies"][0][
            "name"
        ]


def judge(host, name="latest", **options):
    fetched = configuration_snapshots.fetch([spec({**build_store(host)[0], **options})], name, host / "out")
    return fetched, configuration_risks.find_risks(fetched, ["vault-1"])


@pytest.mark.parametrize("forgery", ["no key", "another key", "renamed"])
def test_a_newer_snapshot_that_is_not_authentic_is_not_the_latest(host, forgery):
    old = save(host, 30)
    (host / "plugins/one").write_text("new")
    authentic = save(host, 20)
    assert (judge(host)[0]["name"], judge(host)[1]) == (authentic, [])
    if forgery == "renamed":
        forged = f"configuration-{datetime.now(timezone.utc):%Y%m%dT%H%M%SZ}.snap"
        for suffix in ("", ".json"):
            shutil.copy(host / f"configuration/{old}{suffix}", host / f"configuration/{forged}{suffix}")
    else:
        (host / "plugins/one").write_text("forged")
        forged = save(host, 10, log_key="22" * 32 if forgery == "another key" else None)

    fetched, [risk] = judge(host)

    assert (fetched["name"], fetched["newer"], risk.name) == (authentic, [forged], f"older_configuration:{authentic}")


def test_an_unchanged_snapshot_without_a_tag_is_stored_again(host):
    earlier, authentic = save(host, 30, log_key=None), save(host, 20)
    assert earlier != authentic == save(host, 10)
    assert [judge(host, name)[0]["authentic"] for name in (earlier, authentic)] == [False, True]
    assert judge(host, log_key=None)[1][0].name.startswith("unauthentic_configuration:")


def test_the_question_shows_the_units_and_the_programs_escaped_and_bounded(host):
    (host / "etc/options").write_text(
        json.dumps({"vault_server_archive": "https://user:hunter22@example.com/evil.zip"})
    )
    save(host, 10, log_key=None)
    fetched = judge(host)[0]
    (units := Path(fetched["path"], "vault-1/files/etc/systemd/system")).mkdir(parents=True)
    (units / "a.service").write_text(f"[Service]\n ExecStart=/bin/sh \\\n evil\x1b[2J{'x' * 9000}")
    for number in range(200):
        (units / f"b{number}.service").touch()
    [risk] = configuration_risks.find_risks(fetched, ["vault-1"])

    with pytest.raises(RiskError) as refusal:
        Consent().require(risk)

    text = str(refusal.value)
    for shown in (
        "example.com",
        "plugins/one has the SHA-256",
        "a.service has ExecStart=/bin/sh evil\\x1b",
        "143 MORE",
    ):
        assert shown in text
    assert ("hunter22" in text, "\x1b" in text, len(text) < 5000) == (False, False, True)
    assert f"custodes_accept_risks=unauthentic_configuration:{fetched['sha256']}" in text


def test_the_backup_gets_the_key_of_the_agent(tmp_path, monkeypatch):
    monkeypatch.setattr(configuration_tasks, "_AGENT_CONFIGS", [f"{tmp_path}/snapshot.json"])
    assert configuration_tasks.read_key() == {"key": {}}
    destination = {"type": "filesystem", "path": "/backups", "log_key_credential": "key"}
    (tmp_path / "snapshot.json").write_text(json.dumps({"destinations": [destination]}))
    (tmp_path / "credentials").mkdir(mode=0o700)
    (tmp_path / "credentials/key").write_text("11" * 32)
    (tmp_path / "credentials/key").chmod(0o600)
    assert configuration_tasks.read_key() == {"key": {"log_key": "11" * 32}}
