# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A small flood of real logins, from the metrics and the findings to the runbook. The limits are lowered."""

import json
import os
import shlex
import subprocess
import time

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import growth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab.documented import commands
from lab.playbook import ROOT, Playbook, make_origin
from lab.processes import wait_for
from lab.restored import create_login, node_options
from lab.stores import specs

LOGINS = 'vault_snapshot_leases{lease_path="auth/approle"}'


@pytest.fixture
def origin(lab):
    origin = make_origin(lab, "flooded", nodes=1, database=False)
    yield origin
    origin.cluster.stop()


def read_metrics(path):
    samples = [line.rsplit(" ", 1) for line in path.read_text().splitlines() if line.startswith("vault_")]
    return {name: float(value) for name, value in samples}


@pytest.mark.both_products
def test_a_flood_is_reported_and_the_runbook_ends_it(lab, origin, tmp_path, monkeypatch):
    cluster, client = origin.cluster, origin.cluster.client()
    vault = {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
    env = {"VAULT_ADDR": vault["url"], "VAULT_CACERT": vault["ca_cert"], "VAULT_TOKEN": vault["token"]}
    stores, metrics = [str(tmp_path / "store")], tmp_path / "metrics"
    node = {**node_options(lab, cluster, tmp_path / "work"), **create_login(cluster, "custodes-restore-test")}

    def back_up(**options):
        files = {"state_directory": str(tmp_path / "state"), "metrics_file": str(metrics)}
        assert run_job({"vault": vault, "destinations": stores, **files, **options}, {}).problem is None
        return read_metrics(metrics)

    before = back_up()
    if "approle/" not in client.sys.list_auth_methods():
        client.sys.enable_auth_method("approle")
    client.write("auth/approle/role/flood", role_id="flood")
    secret_id = client.write("auth/approle/role/flood/secret-id")["data"]["secret_id"]
    for _login in range(60):
        client.auth.approle.login("flood", secret_id, use_token=False)
    wait_for("a new snapshot name", lambda: time.time() > before["vault_snapshot_taken_timestamp_seconds"] + 1)
    flooded = back_up(data_directory=str(tmp_path))
    assert flooded[LOGINS] == before.get(LOGINS, 0) + 60
    assert flooded["vault_snapshot_database_bytes"] > before["vault_snapshot_database_bytes"]
    assert flooded["vault_snapshot_data_free_bytes"] > 0
    assert "vault_snapshot_data_free_bytes" not in before

    config = {"stores": stores, "node": node, "canaries": [origin.seed.canary], "state_directory": str(tmp_path)}
    report = restore_test.run(restore_test.Settings.from_config({**config, "metrics_file": str(metrics)}), os.environ)
    assert report["problem"] is None
    assert read_metrics(metrics)["vault_snapshot_last_restored_duration_seconds"] == report["seconds"]

    monkeypatch.setattr(growth, "MAX_NEW_LEASES", 50)
    result = assess(Connection.from_options(vault), vault, {}, specs(stores), free_bytes={"small-node": 1000})
    messages = {one["id"]: one["message"] for one in result["findings"] if one["checked"]}
    assert "auth/approle" in messages["leases_growing"]
    assert "small-node" in messages["disk_too_small"]
    assert "restore_too_slow" not in messages

    variables = {"vault_store": stores, "vault_recovery_rto": "0.5s"}
    playbook = Playbook(variables, tmp_path / "run", name="playbooks/assess_vault.yml", env=env)
    run = playbook.run()
    assert run.rc == 0, run.output
    findings = json.loads((playbook.cwd / "vault-assessment.json").read_text())["findings"]
    assert {(one["id"], one["checked"]) for one in findings} >= {("restore_too_slow", True), ("disk_too_small", False)}

    for command in commands((ROOT / "docs/runbooks/alerts/vault-leases-growing.md").read_text()):
        program, *arguments = shlex.split(command.text)
        if program == "vault":
            subprocess.run([cluster.server.path, *arguments], env={**env, "HOME": str(tmp_path)}, check=True)
    assert client.read("sys/quotas/rate-limit/flood")["data"]["path"] == "auth/approle/"
    wait_for("the revocation", lambda: not client.list("sys/leases/lookup/auth/approle/login"))
    assert LOGINS not in back_up()
