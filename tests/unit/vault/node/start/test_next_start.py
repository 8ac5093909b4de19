# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The second server's files, the schedule and the verdict. tests/rebuild/test_restart.py has the real starts."""

import socket
import time
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import restart
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Elector,
    Unknown,
    Voters,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.hosts import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import checks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start import (
    check,
    daily,
    failover,
    on_disk,
    second_server,
    trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start.trial import Success
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import Member, write_entries
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.next_start import inspect_start
from lab.pki import Authority

CONFIG = """
pid_file = "/run/vault.pid"
storage "raft" { path = "/srv/real" retry_join { leader_api_addr = "https://peer" } }
listener "tcp" { address = "127.0.0.1:0" tls_disable = true }
seal "transit" { key_name = "seal" disable_renewal = "false" }
service_registration "consul" {}
telemetry { statsd_address = "peer:8125" prometheus_retention_time = "1h" }
audit "file" "main" { options { file_path = "/srv/real/audit.log" } }
"""
RESTART = check.Scope(reboots=False)


def run(_command, environment=None):
    return Completed(0, "enabled")


@pytest.fixture
def units(tmp_path, monkeypatch):
    monkeypatch.setattr(on_disk, "UNIT_DIRECTORIES", (str(tmp_path),))
    (tmp_path / "server.hcl").write_text(CONFIG)
    (tmp_path / "env").write_text(f"VAULT_TOKEN=the-seals-s3cret\nOPTIONS=-config {tmp_path}/server.hcl\n")
    (tmp_path / "vault.service").write_text(
        f"[Service]\nUser=vault\nEnvironmentFile={tmp_path}/env\nExecStart=/bin/vault server $OPTIONS\n"
        "RuntimeDirectory=vault\nExecStopPost=/bin/deregister\nLoadCredential=key:/etc/%N.key\nRestart=always\n"
    )
    (tmp_path / "vault.service.d").mkdir()
    return tmp_path


def test_the_second_server_reaches_nothing_of_the_first(units):
    start = on_disk.read_start("vault")
    text = "".join(second_server.format_configs(start, 1))
    assert [word for word in ("peer", "/srv/real", "consul", "vault.pid") if word in text] == []
    config = Configuration.parse(text)
    assert config.get_stanza("seal").options == {"key_name": "seal", "disable_renewal": "true"}
    assert config.get_stanza("telemetry").options == {"prometheus_retention_time": "1h"}
    unit = second_server.format_unit(start, ["/run/0.hcl"], [], "/run/work", 5).splitlines()
    assert {"User=vault", "LoadCredential=key:/etc/vault.key"} <= set(unit)
    assert "ExecStart=/bin/vault server -config=/run/0.hcl" in unit
    assert not {"RuntimeDirectory=vault", "ExecStopPost=/bin/deregister", "Restart=always"} & set(unit)


@pytest.mark.parametrize(
    ("drop_in", "fails", "result"),
    [
        ("", False, "passed"),
        ("", True, "failed"),
        ("ExecStartPre=/bin/fetch-token", False, "not checked"),
        ("ExecStartPre=/bin/fetch-token", True, "not checked"),
        ("ExecStartPre=/bin/fetch-token\nExecStartPre=", True, "failed"),
        ("ExecStart=\nExecStart=/bin/wrapper", False, "not checked"),
        ("DynamicUser=yes", False, "not checked"),
    ],
)
def test_a_part_that_is_not_copied_leaves_the_result_open(units, monkeypatch, drop_in, fails, result):
    def run_trial(*_arguments):
        if fails:
            raise on_disk.StartError("cannot use the-seals-s3cret")
        return Success("Unsealed", "")

    monkeypatch.setattr(check, "run_trial", run_trial)
    monkeypatch.setattr(check, "find_server", lambda *_pid, **_port: None)
    monkeypatch.setattr(check, "list_tcp_sockets", lambda _pids: [])
    (units / "vault.service.d/new.conf").write_text(f"[Service]\n{drop_in}\n")
    outcome = check.check_start(run, "vault", RESTART)
    assert outcome.result == result, outcome
    assert "s3cret" not in outcome.detail


def test_the_timer_checks_daily_after_a_change_and_after_a_failure(units, monkeypatch):
    clock, results, states = SimpleNamespace(now=6000.0), ["passed"], {}
    sleep = lambda seconds: setattr(clock, "now", clock.now + seconds)  # noqa: E731
    monkeypatch.setattr(daily, "time", SimpleNamespace(time=lambda: clock.now, sleep=sleep))
    monkeypatch.setattr(daily, "check_start", lambda *_arguments: check.Outcome(results[-1], ""))
    monkeypatch.setattr(daily, "read_membership", lambda *_service: check.Membership("c", ("a", "b", "c"), ("c",)))
    monkeypatch.setattr(daily, "write_json", states.__setitem__)
    monkeypatch.setattr(daily, "read_own_json", lambda name: states.get(name, {}))

    def has_checked():
        return daily.run_check(run, "vault", str(units / "start.prom"), {}, if_due=True) is not None

    assert [has_checked(), has_checked()] == [True, False]
    assert clock.now == 6120, "the third node waits two minutes"
    sleep(86400)
    assert [has_checked(), has_checked()] == [True, False]
    results.append("failed")
    (units / "vault.service.d/new.conf").touch()
    assert [has_checked(), has_checked()] == [True, True]
    assert "vault_start_check_failed 1" in (units / "start.prom").read_text()


PASSES, OPEN = check.Outcome("passed", ""), check.Outcome("not checked", "")
MAY_FAIL = check.Outcome("not checked", "", has_failed=True)


@pytest.mark.parametrize(
    ("outcomes", "is_edited", "pid", "is_in_doubt"),
    [
        ([OPEN, OPEN], False, 7, False),
        ([MAY_FAIL, MAY_FAIL], False, 7, False),
        ([OPEN], True, 7, True),
        ([OPEN], True, 0, False),
        ([PASSES], True, 7, False),
        ([PASSES, OPEN, OPEN], False, 7, True),
        ([OPEN, MAY_FAIL], False, 7, True),
        ([PASSES, OPEN, PASSES], False, 7, False),
    ],
)
def test_a_change_that_leaves_the_result_open_is_reported(units, monkeypatch, outcomes, is_edited, pid, is_in_doubt):
    started = time.strftime("%a %Y-%m-%d %H:%M:%S UTC", time.gmtime(0 if is_edited else time.time() + 60))
    unit, states = f"Id=vault.service\nMainPID={pid}\nInvocationID=one\nExecMainStartTimestamp={started}\n", {}
    monkeypatch.setattr(daily, "read_membership", lambda *_service: check.Membership())
    monkeypatch.setattr(daily, "write_json", states.__setitem__)
    monkeypatch.setattr(daily, "read_own_json", lambda name: states.get(name, {}))

    def show(_command, environment=None):
        return Completed(0, unit)

    def call(outcome, *, if_due):
        monkeypatch.setattr(daily, "check_start", lambda *_arguments: outcome)
        return daily.run_check(show, "vault", str(units / "start.prom"), {}, if_due=if_due)

    for outcome in outcomes:
        call(outcome, if_due=False)
    assert f"vault_start_check_in_doubt {is_in_doubt:d}" in (units / "start.prom").read_text()
    assert (call(outcomes[-1], if_due=True) is not None) == is_in_doubt, "the timer repeats the check"


def test_an_expired_certificate_hides_no_other_defect(units, monkeypatch):
    def fail(*_arguments):
        raise on_disk.StartError("private key does not match")

    certificate, _key = Authority(units / "ca").issue("node", expired=True)
    (units / "server.hcl").write_text(CONFIG.replace("tls_disable = true", f'tls_cert_file = "{certificate}"'))
    monkeypatch.setattr(check, "run_trial", fail)
    monkeypatch.setattr(check, "find_server", lambda *_pid, **_port: None)
    result, detail, *_rest = check.check_start(run, "vault", RESTART)
    assert (result, "is valid only" in detail, "does not match" in detail) == ("failed", True, True), detail


@pytest.mark.parametrize(("variable", "error"), [("", on_disk.StartError), ("HTTPS_PROXY=proxy", ServiceError)])
def test_a_kms_that_hangs_is_a_failure_unless_the_server_uses_a_proxy(units, monkeypatch, variable, error):
    systemd = SimpleNamespace(
        attempt=lambda *_words: Completed(0, ""),
        read=lambda _name: SimpleNamespace(has_ended=False),
        lift_start_limit=lambda _name: None,
    )
    monkeypatch.setattr(trial, "_UNIT_FILE", str(units / "second.service"))
    monkeypatch.setattr(trial, "DIRECTORY", str(units / "second"))
    monkeypatch.setattr(trial, "_ask_status", lambda _port: {})
    monkeypatch.setattr(checks, "CONNECT_TIMEOUT", 0.2)
    (units / "vault.service.d/new.conf").write_text(f"[Service]\nEnvironment={variable}\n")
    # The kernel accepts the connection, and nothing answers.
    with socket.create_server(("127.0.0.1", 0)) as kms:
        address = f'address = "http://127.0.0.1:{kms.getsockname()[1]}"'
        (units / "server.hcl").write_text(CONFIG.replace('key_name = "seal"', address))
        with pytest.raises(error, match="not ready after 0 s"):
            trial.run_trial(systemd, on_disk.read_start("vault"), {}, [], 0)


def test_a_slow_server_proves_nothing_while_its_kms_answers(units, monkeypatch):
    (units / "server.hcl").write_text(CONFIG.replace('key_name = "seal"', 'address = "http://127.0.0.1:1"'))
    monkeypatch.setattr(trial, "check_kms", lambda _url: {"clock_offset": 0})
    assert isinstance(trial._explain_timeout(on_disk.read_start("vault"), 1), ServiceError)


@pytest.mark.parametrize(
    ("results", "verdict"),
    [("ppp", "survives"), ("ppf", "survives"), ("pff", "fails"), ("pfn", "unknown"), ("p", "unknown"), ("", "unknown")],
)
def test_a_quorum_of_the_voters_must_start(results, verdict):
    words = {"p": "passed", "f": "failed", "n": "not checked"}
    # The node d does not vote.
    nodes = {**dict(zip("abc", results, strict=False)), "d": "p"}
    hosts = [
        Host(name, name, start={"result": words[result], "detail": "", "node_id": name, "voters": list("abc")})
        for name, result in nodes.items()
    ]
    cluster = SimpleNamespace(storage="raft", pods=None, voters=Unknown(""), keys=Unknown(""), seal="transit")
    estate = SimpleNamespace(cluster=cluster, hosts=hosts)
    assert restart.restart_all(estate).verdict == verdict
    assert len(list(restart.check_starts(estate))) == results.count("f")


@pytest.mark.parametrize(
    ("claims", "existing", "verdict"),
    [([{}], "secret/tls", "unknown"), ([{}], "", "fails"), ([], "secret/tls", "fails")],
)
def test_pods_need_their_secrets_and_a_disk(claims, existing, verdict):
    volumes = [{"secret": {"secretName": "tls"}}, {"configMap": {"name": "extra", "optional": True}}, {"emptyDir": {}}]
    found = {"spec": {"volumeClaimTemplates": claims, "template": {"spec": {"volumes": volumes}}}}
    kubectl = SimpleNamespace(
        get=lambda *_names, **_options: found, run=lambda *words: existing * (words[-1] == existing)
    )
    cluster = SimpleNamespace(storage="raft", pods=SimpleNamespace(start=inspect_start(kubectl, "vault")))
    assert restart.restart_all(SimpleNamespace(cluster=cluster)).verdict == verdict


def test_a_node_with_a_broken_configuration_counts_against_the_quorum(units, monkeypatch):
    with (units / "vault.db").open("wb") as file:
        write_entries({b"core/keyring": b"1"}, Member("a", "a:8201"), file)
    (units / "server.hcl").write_text("storage {")
    monkeypatch.setattr(check, "find_server", lambda *_pid, **_port: None)
    monkeypatch.setattr(check, "find_data_directory", lambda _server: str(units))
    outcome = check.check_start(run, "vault", RESTART)
    metrics = daily.render_metrics(outcome, check.read_membership(run, "vault"), {}, 0).splitlines()
    assert {f"vault_start_check_{name} 1" for name in ("failed", "is_voter", "voters")} <= set(metrics)


@pytest.mark.parametrize("node_id", ["", "typo"])
def test_all_nodes_fail_although_their_files_hide_their_ids(node_id):
    start = {"result": "failed", "detail": "", "node_id": node_id, "voters": []}
    hosts = [Host(name, node_id, start=start) for name in "abc"]
    voters = Voters([*"abc"], electors=[Elector(f"id-{name}", name, True) for name in "abc"])
    estate = SimpleNamespace(cluster=SimpleNamespace(storage="raft", pods=None, voters=voters), hosts=hosts)
    assert restart.restart_all(estate).verdict == "fails"


@pytest.mark.parametrize(
    ("seal", "key_id", "result"),
    [
        ('seal "static" { current_key_id = "one" current_key = "env://KEY" }', "one", "passed"),
        ('seal "static" { current_key_id = "one" current_key = "env://KEY" }', "two", "failed"),
        ('seal "awskms" { kms_key_id = "arn:aws:kms:r:1:key/one" }', "arn:aws:kms:r:1:key/two", "not checked"),
        ("", "one", "failed"),
    ],
)
def test_a_standby_compares_its_key_with_that_of_an_encrypted_snapshot(units, monkeypatch, seal, key_id, result):
    (units / "server.hcl").write_text(f'storage "raft" {{ path = "/srv/real" }}\n{seal}\n')
    monkeypatch.setattr(failover, "check_start", lambda *_arguments: check.Outcome("passed", "Started."))
    found = failover.check_standby(run, "vault", {"name": "a.snap", "encrypted": True, "key_id": key_id})
    assert found["result"] == result, found
