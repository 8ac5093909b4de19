# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the agent and the other playbooks after an unplanned failover, on six hosts with systemd."""

import json

import pyrage
import pytest
import yaml
from lab.estate import SECRET
from lab.failover import (
    TIMEOUT,
    assert_stopped_permanently,
    assert_switched,
    bring_up_to_date,
    list_snapshots,
    take_snapshot,
)
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.site_network import NAMES
from lab.sites import check

A, B = list(NAMES["a"]), list(NAMES["b"])
WIPE = r"""
get() { sed -n "s/.*\"$1\": \"\(.*\)\".*/\1/p" /etc/custodes/site.json; }
unit=$(get service) data=$(get data_path)
systemctl stop "$unit"
find "${data:?}" -mindepth 1 -delete
"""


def lose_site_a(sites, failover, **changes):
    sites.network.power_off("a")
    assert_switched(failover("b", lost=A).run(**changes), "b", planned=False)


@pytest.mark.openbao
def test_the_agent_and_the_playbooks_act_on_site_b(sites, failover, tmp_path):
    def run(name, *arguments, **variables):
        return check(sites.playbook(name, tmp_path / name, **variables).run(*arguments, timeout=TIMEOUT))

    bring_up_to_date(sites)
    with sites.pause_store():
        lose_site_a(sites, failover, vault_store=sites.state["store"])
    take_snapshot(sites, "b")

    # The old site returns, and believes that it is active.
    old_snapshots = list_snapshots(sites, "a")
    sites.network.boot("a")
    sites.unseal(A)
    old_leader = sites.wait_leader("a")
    script = "! systemctl start custodes-snapshot.service; journalctl --boot --unit=custodes-snapshot.service"
    assert "site B has taken over" in sites.network.run([old_leader], script)[old_leader]
    assert list_snapshots(sites, "a") == old_snapshots

    run("snapshot_vault", vault_snapshot_dest=f"{tmp_path}/snapshots/")
    (manifest,) = tmp_path.glob("snapshots/*.snap.json")
    assert sites.network.hosts[sites.wait_leader("b")]["address"] in json.loads(manifest.read_text())["node"]

    reported = check(failover("b").run())
    assert all(host in " ".join(reported.record["required_actions"]) for host in A)
    assert_stopped_permanently(sites, A)
    sites.protect()
    assert sites.list_serving() == B

    sites.network.run(B, f'{WIPE}systemctl start "$unit"')
    wait_for("empty nodes", lambda: all(sites.ask(host, "sys/health").get("status") == 501 for host in B))
    run(
        "recover_vault",
        vault_recovery_store=sites.state["store"],
        vault_recovery_snapshot="latest",
        vault_recovery_directory=str(tmp_path / "recover_vault"),
        vault_recovery_auth={"token": sites.state["token"]},
        vault_key_shares=sites.key_shares,
        vault_recovery_canaries=[SECRET],
    )
    assert (sites.list_serving(), sites.list_voters("b")) == (B, B)

    # Somebody has reinstalled one host of site A, and has started its empty server.
    forget = 'rm -r /etc/custodes/site.json "/etc/systemd/system/$unit.service.d"; systemctl daemon-reload'
    sites.network.run(A[2:], f'{WIPE}{forget}; systemctl enable --now "$unit"')
    wait_for("the empty server listens", lambda: "status" in sites.ask(A[2], "sys/health"))
    check(failover("a").run())
    assert sites.list_voters("a") == A


def test_site_b_is_lost_while_active_and_deploy_vault_replaces_a_host(sites, failover, tmp_path):
    check(failover("b").run())
    if not sites.follows:
        take_snapshot(sites, "b")
        sites.network.run(A, "systemctl start custodes-standby.service")
    sites.network.power_off("b")
    check(failover("a", lost=B).run())
    assert sites.list_voters("a") == A

    sites.network.boot("b")
    remove = 'systemctl disable "$unit"; rm -r /etc/custodes/site.json /etc/systemd/system/"$unit".service*'
    sites.network.run(B[2:], f"{WIPE}{remove}; systemctl daemon-reload")
    check(sites.playbook("deploy_vault", tmp_path / "deploy").run(f"--limit={B[2]}", timeout=TIMEOUT))
    assert B[2] not in sites.list_serving()
    check(failover("b").run())
    assert sites.list_voters("b") == B


@pytest.mark.vault
def test_an_encrypted_staged_snapshot_restores_and_its_lost_window_is_repaired(sites, failover, tmp_path):
    sites.network.run(A, "systemctl stop custodes-snapshot.timer custodes-snapshot.service")
    sites.network.run(B, "systemctl stop custodes-standby.timer custodes-standby.service")
    leader, identity = sites.wait_leader("a"), pyrage.x25519.Identity.generate()
    audit = {"type": "file", "options": {"file_path": "/tmp/audit.log"}}
    assert sites.ask(leader, "sys/audit/file", audit)["status"] == 204
    accessor = {"accessor": sites.ask(leader, "auth/token/create", {"policies": ["default"]})["auth"]["accessor"]}

    # The controller encrypts, because the hosts of the lab have no optional packages.
    store = {"type": "s3", "bucket": "backups", "prefix": "prod", "server_side_encryption": "AES256"}
    store |= {"endpoint_url": sites.state["store"].partition("endpoint_url=")[2], **sites.state["store_keys"]}
    options = {"url": f"https://{sites.network.hosts[leader]['address']}:8200"}
    options["stores"] = [{**store, "age_recipients": [str(identity.to_public())]}]
    tasks = [{"custodes.security_dr.vault_snapshot_backup": options}]
    (file := tmp_path / "backup.yml").write_text(yaml.safe_dump([{"hosts": "localhost", "tasks": tasks}]))
    check(Playbook({}, tmp_path / "backup", name=str(file), env=sites.playbook_env).run())
    script = 'systemctl start custodes-standby.service; head -c 14 "$(ls /var/lib/custodes-standby/*.snap | tail -n 1)"'
    assert set(sites.network.run(B, script).values()) == {"age-encryption"}

    assert sites.ask(leader, "auth/token/revoke-accessor", accessor)["status"] == 204
    (log := tmp_path / "audit.log").write_text(sites.network.run([leader], "cat /tmp/audit.log")[leader] + "\n")
    with sites.pause_store():
        lose_site_a(sites, failover, options={"age_identity": str(identity)})
    leader = sites.wait_leader("b")
    assert sites.ask(leader, "auth/token/lookup-accessor", accessor)["status"] == 200

    review = sites.playbook(
        "review_lost_window",
        tmp_path / "review",
        vault_lost_window_vault={"url": f"https://{sites.network.hosts[leader]['address']}:8200"},
        vault_lost_window_sources=[{"name": "nodes", "type": "audit_file", "url": str(log)}],
        vault_failover_directory=str(tmp_path / "failover"),
        vault_lost_window_until="end",
        vault_lost_window_confirm="1 prod",
    )
    check(review.run())
    assert "invalid accessor" in str(sites.ask(leader, "auth/token/lookup-accessor", accessor).get("errors"))


@pytest.mark.vault
def test_vault_store_replaces_a_missing_staged_snapshot(sites, failover):
    bring_up_to_date(sites)
    sites.network.run(
        B, "systemctl stop custodes-standby.timer custodes-standby.service; rm /var/lib/custodes-standby/*"
    )
    lose_site_a(sites, failover, vault_store=sites.state["store"])
    assert sites.list_serving() == B
