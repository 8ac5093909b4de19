# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A configuration snapshot has the files of each host, and none of the keys that must stay outside of the store."""

from __future__ import annotations

import io
import json
import tarfile
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigurationError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import (
    configuration_files,
    configuration_snapshots,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.metered import limit_rate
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
    keys = {"age_recipients": [str(IDENTITY.to_public())], "age_identity": str(IDENTITY)}
    return [{"type": "filesystem", "path": str(host), **keys}]


@pytest.mark.parametrize("include_keys", [False, True])
def test_keys_stay_outside_unless_asked_for_and_a_seal_key_always(host: Path, include_keys: bool) -> None:
    def save(*, check_mode: bool = False) -> bool:
        configuration_files.collect(f"{host}/archives/vault-1.tar.gz", [f"{host}/etc"], include_keys=include_keys)
        return bool(
            configuration_snapshots.save(build_store(host), host / "archives", pytest.fail, check_mode=check_mode)[
                "changed"
            ]
        )

    assert [save(check_mode=True), save(), save(check_mode=True), save()] == [True, True, False, False]
    assert b"certificate" not in b"".join(file.read_bytes() for file in (host / "configuration").iterdir())
    result = configuration_snapshots.fetch(build_store(host), "latest", host / "out")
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
        configuration_snapshots.save(build_store(host), host / "archives", pytest.fail, check_mode=False)


def test_an_invalid_host_does_not_block_the_others(host: Path) -> None:
    configuration_files.collect(f"{host}/archives/vault-1.tar.gz", [], include_keys=False)
    with tarfile.open(host / "archives/web.tar.gz", "w:gz") as archive:
        for name in ("a", "a/b"):
            archive.addfile(tarfile.TarInfo(name), io.BytesIO())
    configuration_snapshots.save(build_store(host), host / "archives", pytest.fail, check_mode=False)
    result = configuration_snapshots.fetch(build_store(host), "latest", host / "out")
    assert (list(result["hosts"]), result["problems"][0][:28]) == (["vault-1"], "The files of web are invalid")


def test_nothing_is_stored_without_encryption(host: Path) -> None:
    with pytest.raises(ConfigurationError, match="always encrypted"):
        configuration_snapshots.save(
            [{"type": "filesystem", "path": str(host)}], host / "archives", pytest.fail, check_mode=False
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
