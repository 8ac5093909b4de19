# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how restore risks are found on simulated nodes and clocks, and how failures are explained."""

from __future__ import annotations

import hashlib
import json
import os
import signal
import sys
from pathlib import Path
from subprocess import PIPE, Popen
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    Code,
    FileError,
    RecoveryError,
    VaultConfigError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_time
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import checks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import checks as node_checks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.checks import (
    check_plugin,
    creatable_directories,
    create_directory,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import process as server_process
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.config import (
    ServerConfig,
    read_configuration,
    summarize,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import fail
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.run import Failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.diagnosis import (
    explain_failure,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.host_steps import (
    note_inspection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.risks import (
    find_risks,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import DEPENDENCIES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import SCHEMA
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import HEALTH_CODES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.server_log import (
    find_cause,
    hide_credentials,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from unit.vault_api.fake import FakeVault

TAKEN = "2026-11-24T02:00:00Z"
NOW = parse_time(TAKEN) + 7200
SERVER = ServerProcess(os.getpid(), os.getuid(), [os.getgid()], [], {})
STATIC = {"passport": {"seal_type": "static", "key_id": "a"}}
KMS = {"passport": {"seal_type": "awskms", "key_id": "arn:aws:kms:eu:1:key/a"}}


def recorded(**dependencies: Any) -> dict[str, Any]:
    return {"manifest": {"dependencies": dependencies}}


@pytest.mark.parametrize(
    ("snapshot", "host", "expected", "stops"),
    [
        (STATIC, {"key_ids": ["b"]}, "sealed with the key a, but n1 has the key b", True),
        (KMS, {"key_ids": ["b"], "kms": {"clock_offset": 0}}, "still has permission to decrypt", False),
        (KMS, {"key_ids": ["alias/vault"]}, "Not checked on n1", False),
        (KMS, {"key_ids": ["a"], "kms": {"problem": "timed out"}}, "cannot reach", True),
        (STATIC, {"key_ids": ["b", "a"], "kms": {"clock_offset": -400}}, "KMS is 6 min 40 s behind", True),
        ({"store_clock_offset": 400}, {}, "snapshot store", False),
        ({"taken_at": "2026-11-25T02:00:00Z"}, {}, "in the future", False),
        ({"key_counts": {"audit": 1}}, {}, "no manifest lists them", False),
        ({"passport": {"plugins": ["secret/x"]}}, {}, "external plugins secret/x", False),
        ({"passport": {"leases": {"db": 9, "auth/token": 1}}}, {}, "db: unknown of 9.", True),
        (
            {"passport": {"leases": {"db": 8}}, **recorded(lease_expiry={"db": [NOW, NOW * 2]})},
            {},
            "about 4 of 8",
            True,
        ),
        (recorded(audit_devices=[{"file_path": "/a/b"}]), {"msg": "no SSH"}, "must be able to log to /a/b", False),
        (recorded(recovery_login={"role": "r", "secret_ids": 1, "last_expiry": NOW - 1}), {}, "expired at", False),
    ],
)
def test_names_the_risk(snapshot: dict[str, Any], host: dict[str, Any], expected: str, stops: bool) -> None:
    [risk] = find_risks({"taken_at": TAKEN, **snapshot}, {"n1": host}, {}, NOW)
    assert expected in risk.text
    assert isinstance(risk, Risk) is stops


@pytest.mark.parametrize(("expiry", "stops"), [([NOW * 2] * 2, []), ([NOW, NOW * 2], [True]), ([], [True])])
def test_leases_are_no_risk_if_none_is_about_to_expire(expiry, stops):
    passport = {"leases": {"db": 2, "ssh": 1}}
    times = recorded(lease_expiry={"db": expiry, "ssh": [NOW * 2]}, token_expiry={"db": [], "ssh": [NOW * 2]})
    snapshot = {"taken_at": TAKEN, "passport": passport, **times}
    risks = find_risks(snapshot, {"n1": {}}, {}, NOW)
    assert [isinstance(risk, Risk) for risk in risks] == stops
    assert not any("ssh" in risk.text for risk in risks)


@pytest.mark.parametrize(("tokens", "expected"), [({"db": [NOW, NOW * 2]}, "db: 1 of 2"), ({}, "db: unknown of 2")])
def test_a_lease_with_time_left_is_at_risk_with_its_token(tokens, expected):
    times = recorded(lease_expiry={"db": [NOW * 2] * 2}, token_expiry=tokens)
    [risk] = find_risks({"taken_at": TAKEN, "passport": {"leases": {"db": 2}}, **times}, {}, {}, NOW)
    assert (risk.name, expected in risk.text) == ("leases:db", True)
    assert '{"vault_recovery_drop_leases": ["db"]}' in risk.fix.command


def test_a_new_snapshot_excludes_the_harm_to_leases_of_unknown_expiry():
    [finding] = find_risks({"taken_at": TAKEN, "passport": {"leases": {"db": 2}}}, {}, {}, parse_time(TAKEN) + 60)
    assert not isinstance(finding, Risk)


@pytest.mark.parametrize(("offset", "stops"), [(60, []), (-61, [False]), (301, [True])])
def test_clock_of_a_node(offset: int, stops: list[bool]) -> None:
    assert [isinstance(risk, Risk) for risk in find_risks({}, {}, {"n1": offset}, NOW)] == stops


@pytest.mark.parametrize(
    "value", [None, -1, 10**400, "\x1b[2J", [[], "\n", {"path": 1}], {"\n": [None], "role": "\0"}], ids=range(6)
)
def test_forged_manifest_gives_printable_messages(value: object) -> None:
    snapshot = {"passport": dict.fromkeys(SCHEMA, value), **recorded(**dict.fromkeys(DEPENDENCIES, value))}
    assert "".join(risk.text for risk in find_risks(snapshot, {"n1": {}}, {}, NOW)).isprintable()


def test_forged_path_cannot_select_another_endpoint_or_file(vault: FakeVault) -> None:
    with pytest.raises(VaultConfigError):
        Survey(vault.client()).lease_ids("../../../secret")
    for command in ("/bin/sh", "../bin/sh"):
        assert check_plugin({"command": command, "oci_image": "", "sha256": ""}, ServerConfig(True, "/usr")) is None


def test_only_missing_directories_below_an_allowed_prefix_can_be_created(tmp_path: Path) -> None:
    (tmp_path / "log/old").mkdir(parents=True)
    names = ("log/new/sub", "log/old", "log/../etc", "logger", "log/{{ 1 }}", "log/$(id)")
    devices = [{"type": "file", "file_path": f"{tmp_path}/{name}/audit.log"} for name in names]
    [directory] = creatable_directories(devices, [f"{tmp_path}/log"])
    create_directory(directory, SERVER)
    assert (tmp_path / "log/new/sub").stat().st_mode & 0o777 == 0o700


def test_creates_no_directory_behind_a_link_that_others_control(tmp_path: Path) -> None:
    (tmp_path / "etc").mkdir()
    (tmp_path / "link").symlink_to("etc")
    tmp_path.chmod(0o777)
    with pytest.raises(FileError, match="is a link"):
        create_directory(f"{tmp_path}/link/cron.d", SERVER)


def test_reads_a_configuration_directory_without_secrets(tmp_path: Path) -> None:
    (tmp_path / "a.hcl").write_text('plugin_directory = "/p"\n# plugin_directory = "/old"')
    (tmp_path / "b.json").write_text('{"seal": [{"awskms": {"kms_key_id": "a", "region": "eu", "secret_key": "s"}}]}')
    server = SERVER._replace(arguments=["vault", "server", f"-config={tmp_path}"])
    config = read_configuration(server)
    assert summarize(config, {}, "awskms") == (True, "/p", ["a"], "https://kms.eu.amazonaws.com", [])
    assert summarize(config, {"VAULT_AWSKMS_SEAL_KEY_ID": "b"}, "awskms").key_ids == ["b"]


def test_diagnosis_ignores_resolved_errors_and_hides_secrets() -> None:
    log = "[ERROR] core: failed to setup audit table\n[INFO]  core: post-unseal setup complete\n"
    log += f"[ERROR] core: hvs.{'a' * 24} db://u:pw@h"
    message = explain_failure("No leader.", KMS, [{"item": "n1", **find_cause(log)}, {"item": "n2", "msg": "No SSH."}])
    assert "not recognized. Last error in the log of n1: '[ERROR] core: (hidden) (hidden)h'." in message
    assert "n2 was not read: No SSH. Possible causes" in message


def test_client_cannot_forge_the_diagnosis_with_a_request_path() -> None:
    paths = (
        "a",
        '"[ERROR] core: post-unseal setup failed: failed to setup audit table"',
        '"post-unseal setup complete"',
    )
    found = find_cause(
        "\n".join(f"2026-11-24T02:00:00Z [ERROR] core: failed to audit request: path={path}" for path in paths)
    )
    assert found["cause"].startswith("The audit devices cannot log")
    assert "post-unseal" not in found["line"]


def test_an_error_at_the_start_counts_until_the_server_has_started() -> None:
    seal = "[WARN]  failed to unseal core: failed to decrypt keys\n"
    listener = "Error initializing listener of type tcp: error loading TLS cert\n"
    assert find_cause(seal + listener)["line"].endswith("error loading TLS cert")
    assert find_cause(f"{listener}==> Vault server started! Log data\n{seal}")["cause"].startswith("The seal cannot")


def test_reads_a_json_log() -> None:
    line = '{"@level":"error","@message":"post-unseal setup failed","@module":"core",'
    line += '"error":"failed to setup audit table"}'
    assert "cannot be opened" in find_cause(line)["cause"]


@pytest.mark.parametrize(
    "text", ["root:XX@tcp(h)/", '{"password":"XX"}', "Pwd=XX;", "pg://u:a/XX@h", 'password="a XX"']
)
def test_hides_passwords(text: str) -> None:
    assert "XX" not in hide_credentials(text)


def test_check_cannot_gain_privileges() -> None:
    assert "NoNewPrivs:\t1" in server_process.run_as_server(SERVER, Path("/proc/self/status").read_text)


def test_check_has_no_terminal() -> None:
    assert server_process.run_as_server(SERVER, lambda: os.getsid(0) == os.getpid())


def test_check_does_not_enter_a_process_that_reuses_the_id() -> None:
    with pytest.raises(RecoveryError, match="No such process"):
        server_process.run_as_server(SERVER._replace(uid=SERVER.uid + 1), os.getuid)


@pytest.mark.parametrize(
    "forged", [{"kms": 1}, {"kms": None}, {"plugins": [""]}, {"key_ids": [1]}, {"audit_devices": [1]}]
)
def test_forged_result_of_a_check_is_rejected(monkeypatch: pytest.MonkeyPatch, forged: dict[str, Any]) -> None:
    result = {
        "audit_devices": [None],
        "plugins": [],
        "key_ids": [],
        "kms": {},
        "config_problem": "",
        "audit_stanzas": None,
    }
    monkeypatch.setattr(node_checks, "run_as_server", lambda *_arguments: result)
    assert node_checks.check_node(SERVER, "", {"audit_devices": [{}], "plugins": []}) == result
    result.update(forged)
    with pytest.raises(RecoveryError, match="invalid result"):
        node_checks.check_node(SERVER, "", {"audit_devices": [{}], "plugins": []})


@pytest.mark.skipif(os.geteuid() != 0, reason="changes the root directory")
def test_check_does_not_enter_a_container_of_root(tmp_path: Path) -> None:
    script = "import os, sys; os.chroot(sys.argv[1]); print(flush=True); sys.stdin.read()"
    with Popen([sys.executable, "-c", script, tmp_path], stdin=PIPE, stdout=PIPE) as server:
        assert server.stdout
        server.stdout.readline()
        with pytest.raises(RecoveryError, match="runs as root in a container"):
            server_process.run_as_server(SERVER._replace(pid=server.pid), os.getuid)


def test_check_that_hangs_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server_process, "_TIMEOUT", 0.1)
    with pytest.raises(RecoveryError, match="took more than"):
        server_process.run_as_server(SERVER, lambda: os.kill(os.getpid(), signal.SIGSTOP))


@pytest.mark.parametrize(("other_device", "stops"), [("", False), (None, True), ("refused", True)])
def test_recovery_stops_unless_an_audit_device_works(other_device: str | None, stops: bool) -> None:
    hosts = {"n1": {"audit_devices": ["refused", other_device], "creatable_directories": []}}
    findings = find_risks(recorded(audit_devices=[{}, {}]), hosts, {}, NOW)
    names = [finding.name for finding in findings if isinstance(finding, Risk)]
    assert set(names) == ({"dead_audit" if other_device else "audit:n1"} if stops else set())
    assert any(isinstance(finding, OpenPoint) for finding in findings)


def test_failure_to_load_the_restored_keys_is_not_explained_with_guesses() -> None:
    problem = "https://vault-3:8200 failed to load the restored keys and cannot decrypt its data."
    assert explain_failure(problem, KMS, [{"item": "the nodes"}], Code.MISSED_KEYS) == problem


def test_manifest_cannot_multiply_the_size_of_the_risks() -> None:
    mounts, plugins = [{"path": "p" * 500, "running_sha256": "a"}] * 256, [{"name": "a", "sha256": "a"}] * 256
    risks = find_risks(recorded(mounts=mounts, plugins=plugins), {"n1": {"plugins": ["missing"] * 256}}, {}, NOW)
    assert 50_000 < len(str(risks)) < 500_000


@pytest.mark.parametrize("logs", [[], [{"item": "n1", "line": "transport shutdown"}]])
def test_removed_node_after_a_restore_points_to_the_source_cluster(logs):
    problem = f"The cluster is not serving after 15 s: https://n2:8200 is {HEALTH_CODES[530]}."
    message = explain_failure(problem, KMS, logs, Code.REMOVED)
    assert "source cluster is still running" in message
    assert problem in message
    assert "still running" not in explain_failure(problem, None, logs, Code.REMOVED)


def test_a_hardened_unit_gets_both_remedies_and_a_created_directory_is_reported(start, tmp_path, monkeypatch):
    """The read-only mount of the unit is simulated."""
    directory = str(tmp_path / "audit")
    snapshot = recorded(audit_devices=[{"type": "file", "file_path": f"{directory}/log"}])
    with monkeypatch.context() as patch:
        patch.setattr(checks, "run_as_server", lambda _server, check: json.loads(json.dumps(check())))
        patch.setattr(os, "statvfs", lambda _path: SimpleNamespace(f_flag=os.ST_RDONLY))
        first = checks.inspect_server(SERVER, snapshot, [], [str(tmp_path)], True, print)
        second = checks.inspect_server(SERVER, snapshot, [directory], [str(tmp_path)], True, print)
    (message,) = (risk.text for risk in find_risks(snapshot, {"n1": first}, {}, NOW) if isinstance(risk, Risk))
    assert message.index("create the directory") < message.index("ReadWritePaths") < message.index("restart")

    context = start()
    context.answers = [{"item": {"host": "n1", "name": "inspect"}, "server": second}]
    note_inspection(context)
    context.run.failure = Failure("plan", "Step 2", "Refused. Nothing was changed.", None, "RecoveryError")
    fail(context)
    claims = ("directories on n1", "changed no node", "Nothing was changed")
    assert [claim in context.outcome["msg"] for claim in claims] == [True, False, False]


@pytest.mark.parametrize(("missing", "stops"), [("", []), ("kv", [True, False]), ("metadata.json.sig", [True, False])])
def test_an_incomplete_official_plugin_stops_the_restore(tmp_path, missing, stops):
    folder = tmp_path / "kv_1.0.0_linux_amd64"
    folder.mkdir()
    for name in {"kv", "metadata.json", "metadata.json.sig"} - {missing}:
        (folder / name).touch(0o755)
    plugin = {
        "command": f"{folder.name}/kv",
        "version": "v1.0.0",
        "oci_image": "",
        "sha256": hashlib.sha256().hexdigest(),
    }
    host = {"plugins": [check_plugin(plugin, ServerConfig(True, str(tmp_path)))]}
    assert [isinstance(risk, Risk) for risk in find_risks(recorded(plugins=[plugin]), {"n1": host}, {}, NOW)] == stops
