# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the second server leaves out never passes unseen. systemd, the resolver and that server are SIMULATED."""

import socket
import time
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start import (
    boot,
    check,
    left_out,
    on_disk,
    trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test

CONFIG = """
storage "raft" { path = "HERE/data" node_id = "a" retry_join { leader_api_addr = "https://peer" } }
telemetry { prometheus_retention_time = "1h" }
audit "file" "main" { options { file_path = "HERE/audit.log" } }
"""
UNIT = """[Unit]
Requires=network-online.target
After=network-online.target prepare.service
[Service]
Type=notify
ExecStart=/bin/vault server -config=HERE/server.hcl
"""
PREPARE = "Type=oneshot\nExecStart={ path=%s ; argv[]=prepare ; ignore_errors=no ; pid=0 }"
EDITED = CONFIG.replace("options {", 'options { elide_list_responses = "true"')
PREFIXED = 'audit "syslog" "new" { options { prefix = "a" } }'
PID = 'pid_file = "/run/by-hand/pid"'


@pytest.fixture
def node(tmp_path, monkeypatch):
    state = SimpleNamespace(started=time.time() + 60, prepare=PREPARE % "/bin/sh", journal="", invocation="one")

    state.environment, state.output = "LANG=C\n", "==> OpenBao server configuration:"

    def run(command, environment=None):
        if command[:2] == ["systemctl", "show"] and command[-1] == "multiuser.target":
            return Completed(0, "Id=multiuser.target\nLoadState=not-found\n")
        if command[:2] == ["systemctl", "show"]:
            own = state.prepare if command[-1] == "prepare.service" else f"MainPID=7\nInvocationID={state.invocation}"
            started = time.strftime("ExecMainStartTimestamp=%a %Y-%m-%d %H:%M:%S UTC", time.gmtime(state.started))
            return Completed(0, f"Id={command[-1]}\nLoadState=loaded\n{started}\n{own}\n")
        if command[:2] == ["systemctl", "show-environment"]:
            return Completed(0, state.environment)
        return Completed(0, state.journal if command[0] == "journalctl" else "enabled")

    def resolve(host, _port):
        host.encode("idna")
        if host == "gone":
            raise socket.gaierror(socket.EAI_NONAME, "unknown")

    def judge(config=CONFIG, unit=""):
        (tmp_path / "server.hcl").write_text(config.replace("HERE", str(tmp_path)))
        (tmp_path / "vault.service").write_text((UNIT + unit).replace("HERE", str(tmp_path)))
        state.outcome = check.check_start(run, "vault")
        return state.outcome.result

    (tmp_path / "data/raft").mkdir(parents=True)
    monkeypatch.setattr(on_disk, "UNIT_DIRECTORIES", (str(tmp_path),))
    monkeypatch.setattr(boot, "UNIT_DIRECTORIES", (str(tmp_path),))
    monkeypatch.setattr(check, "_try_start", lambda *_arguments: ("Unsealed", state.output))
    monkeypatch.setattr(boot, "_iter_mount_problems", lambda *_arguments: [])
    monkeypatch.setattr(boot, "is_in_memory", lambda _run, path: path.startswith("/run/"))
    monkeypatch.setattr(left_out, "_RECORD", f"{tmp_path}/{{}}.json")
    monkeypatch.setattr(left_out, "socket", SimpleNamespace(getaddrinfo=resolve))
    state.judge = judge
    return state


@pytest.mark.parametrize(
    ("config", "unit", "result", "cause"),
    [
        ("", "", "passed", "Unsealed"),
        (PID, "", "failed", "/run/by-hand"),
        (PID, "RuntimeDirectory=by-hand", "passed", ""),
        ('listener "unix" { address = "/run/by-hand/api" }', "", "failed", "/run/by-hand"),
        ('log_file = "/run/by-hand/log"', "", "not checked", "/run/by-hand"),
        ('telemetry { dogstatsd_addr = "gone:8125" }', "", "failed", "dogstatsd_addr"),
        ('telemetry { dogstatsd_addr = "two..dots:8125" }', "", "failed", "dogstatsd_addr"),
        ('telemetry { dogstatsd_addr = "here:8125" statsd_address = "gone:1" }', "", "passed", ""),
        ('plugin "secret" "a" { command = "gone" }', "", "not checked", "is missing"),
        (
            'service_registration "consul" { tls_cert_file = "HERE/a" tls_key_file = "HERE/b" }',
            "",
            "not checked",
            "pair",
        ),
        ("", "ExecStartPost=/bin/register", "not checked", "ExecStartPost"),
        ("", "WatchdogSec=30", "not checked", "WatchdogSec"),
        ("", "StandardOutput=append:HERE/gone/log", "not checked", "output"),
    ],
)
def test_a_part_that_is_left_out_is_judged(node, config, unit, result, cause):
    assert node.judge(CONFIG + config, unit) == result, node.outcome
    assert cause in node.outcome.detail


def test_only_the_settings_of_the_running_server_pass(node):
    assert node.judge() == "passed"
    node.started = 0
    assert node.judge(f"ui = true\n{CONFIG}") == "passed"
    assert node.judge(CONFIG.partition("audit")[0]) == "passed"
    assert node.judge(CONFIG.replace("main", "new")) == "not checked"
    assert "try audit file new," in node.outcome.detail
    assert node.judge(CONFIG.replace("peer", "other")) == "not checked"
    node.invocation = "two"
    assert node.judge() == "not checked"


@pytest.mark.parametrize(
    ("config", "result"),
    [
        (EDITED, "failed"),
        (CONFIG.replace('"file"', '"socket"'), "failed"),
        (CONFIG.replace("options {", "local = true options {"), "failed"),
        (CONFIG.replace("options {", 'description = "new" options {'), "failed"),
        (CONFIG + 'audit "syslog" "main/" {}', "failed"),
        (CONFIG + PREFIXED, "failed"),
        (f"allow_audit_log_prefixing = true\n{CONFIG}{PREFIXED}", "not checked"),
        (CONFIG.replace("options {", 'local = false description = "" misplaced = 1 options {'), "not checked"),
    ],
)
def test_an_audit_stanza_that_openbao_refuses_fails(node, config, result):
    assert node.judge() == "passed"
    node.started = 0
    assert [node.judge(config), node.judge(config), node.judge()] == [result, result, "passed"]
    node.output = "==> Vault server configuration:"
    assert node.judge(config) == "not checked"


@pytest.mark.parametrize(
    ("journal", "result"),
    [
        ("core: post-unseal setup failed", "not checked"),
        ("[INFO]  core: disabled audit backend: path=main/", "not checked"),
        ('{"@message":"disabled audit backend","@module":"core","path":"main/"}', "not checked"),
        ("[INFO]  core: disabled audit backend: path=other/", "failed"),
    ],
)
def test_an_edit_fails_only_while_the_server_has_the_former_device(node, journal, result):
    assert node.judge() == "passed"
    node.started, node.journal = 0, journal
    assert node.judge(EDITED) == result
    node.journal = ""
    assert node.judge(EDITED) == result


def test_a_server_that_has_failed_to_unseal_proves_nothing(node):
    node.journal = "core: post-unseal setup failed"
    assert node.judge() == "not checked"
    node.journal += "\ncore: post-unseal setup complete"
    assert node.judge() == "passed"


@pytest.mark.parametrize(("text", "result"), [("[{},]", "failed"), ('[{"id": "a"}]', "not checked")])
def test_a_left_over_list_of_peers_never_passes(node, tmp_path, text, result):
    (tmp_path / "data/raft/peers.json").write_text(text)
    assert node.judge() == result
    assert "peers.json" in node.outcome.detail


@pytest.mark.parametrize(
    ("properties", "result"),
    [
        (PREPARE % "/bin/sh", "passed"),
        (PREPARE % "/gone", "failed"),
        ((PREPARE % "/gone").replace("=no", "=yes"), "passed"),
        ("Result=exit-code", "not checked"),
        ("NeedDaemonReload=yes", "not checked"),
    ],
)
def test_a_required_unit_must_be_able_to_start(node, properties, result):
    node.prepare = properties
    assert node.judge(unit="[Unit]\nRequires=prepare.service") == result, node.outcome


def test_an_unmet_condition_is_named():
    systemd = SimpleNamespace(read=lambda _name: SimpleNamespace(result="success", active_state="inactive"))
    start = on_disk.NextStart("vault", [], [("[Unit]", "ConditionPathExists", "/gone")])
    assert "ConditionPathExists=/gone" in str(trial._explain_failure(systemd, start, "", ""))


@pytest.mark.parametrize(("mark", "has_changed"), [("old", False), ("new", True)])
def test_the_last_report_knows_of_another_server(monkeypatch, mark, has_changed):
    monkeypatch.setattr(restore_test, "read_history", lambda _store: {})
    monkeypatch.setattr(
        restore_test, "judge_newest", lambda _history, _since, today: SimpleNamespace(proof="new" not in today.marks)
    )
    server = SimpleNamespace(describe=lambda: restore_test.Servers(marks=[mark]))
    assert restore_test.has_server_changed(SimpleNamespace(server=server, stores=[None])) == has_changed


@pytest.mark.parametrize(("target", "result"), [("multi-user.target", "passed"), ("multiuser.target", "failed")])
def test_a_unit_must_be_enabled_for_a_target_that_exists(node, tmp_path, target, result):
    (tmp_path / f"{target}.wants").mkdir()
    (tmp_path / f"{target}.wants/vault.service").symlink_to("../vault.service")
    assert node.judge() == result


@pytest.mark.parametrize(("unit", "result"), [("", "not checked"), ("Environment=VAULT_TOKEN=own", "passed")])
def test_a_variable_of_the_manager_does_not_outlast_a_reboot(node, unit, result):
    node.environment += "VAULT_TOKEN=secret-value\n"
    assert node.judge(unit=unit) == result
    assert "secret-value" not in node.outcome.detail


def test_a_required_unit_must_not_wait_for_the_server(node):
    node.prepare += "\nAfter=vault.service"
    assert node.judge(unit="[Unit]\nRequires=prepare.service") == "failed"


@pytest.mark.parametrize(
    ("second", "overlaps"), [("127.0.0.1:8200", True), ("[::]:8200", True), ("[::1]:8200", False), (":8300", False)]
)
def test_two_listeners_must_not_need_one_port(second, overlaps):
    text = "".join(f'listener "tcp" {{ address = "{address}" }}\n' for address in ("0.0.0.0:8200", second))
    with pytest.raises(on_disk.StartError) if overlaps else nullcontext():
        check._check_overlap(check.list_tcp_listeners(on_disk.Configuration([("a.hcl", text)])))


def test_a_listener_needs_a_valid_name():
    config = on_disk.Configuration.parse('listener "tcp" { address = "two..dots:8200" }')
    with pytest.raises(on_disk.StartError, match="cannot listen"):
        check._check_address(check.list_tcp_listeners(config)[0], None)
