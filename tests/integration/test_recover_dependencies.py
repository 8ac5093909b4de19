# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover a cluster whose keys, credentials, hosts and databases changed after the snapshot.

tests/compat/test_dependencies.py covers the sandbox of a systemd unit, sockets and plugins.
"""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from lab import Lab
from lab.backup import RECOVERY_ROLE, back_up, documented_recovery_policy, rekey
from lab.playbook import Origin, make_origin
from lab.processes import free_port, wait_for
from lab.recovery import Recovery


def recovery_of(origin: Origin, directory: Path, method: str = "write") -> Recovery:
    origin.cluster.client().sys.create_or_update_policy("recovery-verify", documented_recovery_policy())
    return Recovery.of(origin, directory, snapshot=str(directory / "snapshots"), dynamic_canaries=[], method=method)


def test_recovery_handles_a_rekey_a_lost_audit_directory_and_an_interrupted_upload(
    lab: Lab, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    origin = make_origin(lab, "rekeyed", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.stop)
    cluster, client, recovery = origin.cluster, origin.cluster.client(), recovery_of(origin, tmp_path, "api")
    cluster.configure(unsafe_allow_api_audit_creation=True)
    cluster.stop()
    cluster.start()
    cluster.unseal_all()
    cluster.wait_active()
    for name in ("kept", "lost"):
        (tmp_path / name).mkdir()
        client.sys.enable_audit_device("file", path=name, options={"file_path": str(tmp_path / name / "audit.log")})
    back_up(client, cluster.ca_file, tmp_path)
    client.write("sys/rotate")
    # The lease of this token must not stop the recovery.
    client.read(origin.seed.canary_v1, wrap_ttl="2m")
    before = back_up(client, cluster.ca_file, tmp_path)
    assert before.remarks == []
    new_keys = rekey(client, origin.keys, cluster.server.product == "OpenBao")
    [note] = back_up(client, cluster.ca_file, tmp_path).remarks
    assert f"to {before.snapshot['name']}. Keep the previous key shares" in str(note)
    assert f'newest="{before.snapshot["name"]}"' in (tmp_path / "metrics.prom").read_text()

    # The server writes an uploaded snapshot to this directory.
    cluster.nodes[0].env["TMPDIR"] = str(tmp_path / "missing")
    cluster.wipe_and_start()
    shutil.rmtree(tmp_path / "lost")
    (tmp_path / "lost").touch()
    old = str(tmp_path / "snapshots" / before.snapshot["name"])
    refused = recovery.run(snapshot=old, key_shares=new_keys)
    assert "do not unseal this snapshot. This snapshot is from before the rekey" in refused.record["problem"]
    assert "The audit device lost/ cannot log" in refused.flat_output
    assert not any(key in refused.output for key in new_keys)
    assert cluster.nodes[0].health() == 501

    record = recovery.run(snapshot=old).record
    assert "The leader refused the snapshot" in record["problem"]
    assert record["restore"] is None

    # A run that is killed during the upload leaves this state. The restart seals the node, as a restore would.
    Journal.load(recovery.directory).record_facts(restore="begun")
    (tmp_path / "missing").mkdir()
    cluster.stop()
    cluster.start()
    finished = recovery.run(snapshot=old)
    assert (finished.rc, finished.record["status"]) == (2, "recovered"), finished.output
    assert "audit device lost/" in finished.flat_output.partition("Open points:")[2], finished.output
    [problem] = finished.record["postcheck"]["problems"]
    assert "audit device lost/ is enabled but not running" in problem
    assert finished.record["postcheck"]["unchecked"] == []

    again = recovery.run(snapshot=old)
    assert (again.action, again.commands, again.record_file) == ("nothing", (), finished.record_file)
    assert (again.rc, "which this run has not checked" in again.flat_output) == (2, True)


def test_recovery_handles_an_expired_lease_a_newer_secret_id_and_a_quota(
    lab: Lab, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    origin = make_origin(lab, "leases", nodes=1)
    request.addfinalizer(origin.cluster.stop)
    if not origin.seed.dynamic_canaries:
        pytest.skip("this build of the server has no database engine")
    cluster, client, recovery = origin.cluster, origin.cluster.client(), recovery_of(origin, tmp_path)
    client.write_data("sys/quotas/rate-limit/logins", data={"path": "auth/approle/login", "rate": 1, "interval": "4s"})
    expiring, lasting = (client.read("database/creds/readonly") for _number in range(2))
    client.sys.renew_lease(expiring["lease_id"], increment=20)
    back_up(client, cluster.ca_file, tmp_path)
    client.sys.renew_lease(expiring["lease_id"], increment=3600)
    newer_login = {**recovery.settings.auth, **client.write(f"{RECOVERY_ROLE}/secret-id")["data"]}
    newer_login = {name: newer_login[name] for name in ("auth_method", "role_id", "secret_id")}
    rekey(client, origin.keys, cluster.server.product == "OpenBao")
    assert "Keep the previous key shares" in str(back_up(client, cluster.ca_file, tmp_path).remarks)
    max((tmp_path / "snapshots").glob("*.snap")).unlink()

    cluster.wipe_and_start()
    plan = recovery.run(check=True)
    assert plan.rc != 0
    assert "database/creds/readonly: 1 of 2" in plan.flat_output
    assert "accepts only secret IDs issued at or before" in plan.flat_output
    without_terminal = recovery.run()
    assert "custodes_accept_risks=leases" in without_terminal.record["problem"]
    assert cluster.nodes[0].health() == 501
    recovery.typed["risks"] = "yes"
    refused = recovery.run(auth=newer_login)
    assert "knows only the credentials and policies that existed at" in refused.record["problem"]

    def has_account(lease: dict[str, dict[str, str]]) -> bool:
        return [lease["data"]["username"]] in lab.postgres.query("SELECT rolname FROM pg_roles")

    wait_for("the restored cluster revokes the renewed lease", lambda: not has_account(expiring))
    assert has_account(lasting)

    listener = json.loads(cluster.nodes[0].config_file.read_text())["listener"]
    address = f"127.0.0.1:{free_port()}"
    temporary = {**listener["tcp"], "address": address, "cluster_address": f"127.0.0.1:{free_port()}"}
    temporary["disable_unauthed_generate_root_endpoints"] = False
    cluster.configure(listener=[listener, {"tcp": temporary}], enable_unauthenticated_access=["generate-root"])
    cluster.restart()
    accessors, login_file = client.list("auth/token/accessors")["data"], tmp_path / "login.json"
    created = replace(origin.playbook(tmp_path), name="playbooks/recover_vault_login.yml").run(
        "-vvv", vault_login_url=f"https://{address}", vault_login_role=RECOVERY_ROLE, vault_login_file=str(login_file)
    )
    assert created.rc == 0, created.output
    login = json.loads(login_file.read_text())
    assert not any(secret in created.output for secret in (*origin.keys, login["vault_recovery_auth"]["secret_id"]))
    assert client.list("auth/token/accessors")["data"] == accessors

    def set_password(password: str) -> None:
        lab.postgres.query(f"ALTER ROLE {lab.postgres.user} PASSWORD '{password}'")

    # Other tests use the same database.
    request.addfinalizer(lambda: set_password(lab.postgres.password))
    set_password("rotated-after-the-snapshot")
    finished = recovery.run(auth=login["vault_recovery_auth"])
    assert (finished.rc, finished.record["status"]) == (2, "recovered"), finished.output
    [connection] = finished.record["postcheck"]["problems"]
    assert "1 of 2 were revoked" in " ".join(finished.record["required_actions"])
    assert "password authentication failed" in connection
