# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that Ansible hides secret options, and that modules return secrets only to tasks with no_log."""

from __future__ import annotations

import importlib
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils import module as glue
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import client as vault_client
from tools.checkout import get_import_name
from unit import planted_secrets
from unit.door.marked import load_main
from unit.vault_api.fake import URL, FakeVault

PLUGINS = Path(__file__).resolve().parents[2] / "plugins"
SECRET_OPTIONS = {
    "token",
    "secret_id",
    "password",
    "provisioner_password",
    "jwt",
    "aws_secret_key",
    "aws_security_token",
    "key_shares",
}


def run(name: str, capsys: pytest.CaptureFixture[str], /, **options: Any) -> dict[str, Any]:
    with patch_module_args(options), pytest.raises(SystemExit):
        load_main(name)()
    result: dict[str, Any] = json.loads(capsys.readouterr().out)
    return result


@pytest.fixture
def client(vault: FakeVault, monkeypatch: pytest.MonkeyPatch) -> FakeVault:
    """Connect every client that a module creates to the simulated Vault."""
    monkeypatch.setattr(vault_client, "VaultClient", lambda connection, token=None: vault.client(connection.url, token))
    for name in ("vault_operator_init", "vault_generate_root", "vault_unseal"):
        module = importlib.import_module(get_import_name(name))
        monkeypatch.setattr(module, "VaultClient", lambda connection, token=None: vault.client(connection.url, token))
    return vault


@pytest.mark.parametrize("module", planted_secrets.MODULES)
def test_every_secret_option_is_hidden(module: str) -> None:
    spec = planted_secrets.read_spec(module)
    for name in SECRET_OPTIONS & set(spec):
        if spec[name]["type"] != "int":  # In vault_operator_init, key_shares is a count.
            assert spec[name].get("no_log") is True, name


@pytest.mark.parametrize(
    ("name", "options"),
    [
        ("vault_operator_init", {}),
        ("vault_generate_root", {"key_shares": ["ab" * 33]}),
        ("vault_secret_info", {"path": ["secret/x"], "values": True, "token": "hvs.t"}),
    ],
)
def test_a_result_with_secrets_needs_no_log(
    client: FakeVault, capsys: pytest.CaptureFixture[str], name: str, options: dict[str, Any]
) -> None:
    client.on("GET", "sys/init", {"initialized": False})
    result = run(name, capsys, url=URL, **options)
    assert result["failed"] is True
    assert "no_log: true" in result["msg"]
    assert [request for request in client.seen if request.method != "GET"] == []


def test_operator_error_fails_the_task_with_its_error_type(
    client: FakeVault, capsys: pytest.CaptureFixture[str]
) -> None:
    result = run("vault_unseal", capsys, url="vault-1", key_shares=["ab" * 33])
    assert (result["failed"], result["error_type"]) == (True, "VaultConfigError")


@pytest.mark.parametrize(("error", "cause"), [(KeyError("pattern", "my-token"), "pattern"), (MemoryError(), "memory")])
def test_an_unexpected_exception_fails_with_its_cause(error, cause, capsys) -> None:
    def fail() -> dict[str, Any]:
        raise error

    with patch_module_args({"url": URL, "token": "my-token"}), pytest.raises(SystemExit):
        glue.SecurityDrModule({}).run(fail)
    result = json.loads(capsys.readouterr().out)
    result.pop("_ansible_new_secrets", None)
    assert (result["failed"], cause in result["msg"], "my-token" in str(result)) == (True, True, False)


@pytest.mark.slow
def test_no_planted_secret_reaches_syslog_or_a_result(clean: Path) -> None:
    isolated = ["unshare", "--map-root-user", "--mount", "--net"]
    if subprocess.run([*isolated, "true"], check=False).returncode:
        pytest.skip("this user cannot create namespaces")
    arguments = [str(clean), str(Path("/proc/self/ns/mnt").readlink())]
    command = [*isolated, sys.executable, "-m", planted_secrets.__name__, *arguments]
    runs = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True, cwd=clean).stdout)
    for entry in runs:
        # The child process has its own closed port.
        entry.update({key: re.sub(r"http://127\.0\.0\.1:\d+", planted_secrets.ORIGIN, entry[key]) for key in entry})
        # ansible-core 2.22 sends the no_log values to the controller in this key, so that the controller masks them.
        entry["output"] = re.sub(r'"_ansible_new_secrets": \[("[^"]*"(, )?)*\]', "", entry["output"])
        if entry["module"].startswith("vault"):
            # Roles connect to the Vault address that a module returns, so its path prefix has to stay.
            entry["output"] = entry["output"].replace(f'"url": "{planted_secrets.URLS[1]}"', "")
            # The assessment's commands need it for the same reason.
            entry["output"] = entry["output"].replace(f"vault status -address={planted_secrets.URLS[1]}", "")
    # Search for the first characters of the secret, because a message may have shortened it.
    leaks = [f"{run['module']}: {text}" for run in runs for text in run.values() if planted_secrets.SECRET[:8] in text]
    assert not leaks, "\n".join(leaks)
    logged = {run["module"] for run in runs if "Invoked with" in run["syslog"]}
    assert logged == set(planted_secrets.MODULES)
    assert any(f"url={planted_secrets.ORIGIN}/(hidden)" in run["syslog"] for run in runs)
