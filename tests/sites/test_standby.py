# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that OpenBao's standby site has no vote, and that a blocked replication is reported."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from lab.failover import TIMEOUT
from lab.processes import wait_for
from lab.site_network import NAMES, ROUTER
from lab.sites import Sites, check
from lab.writer import MOUNT

pytestmark = pytest.mark.openbao

A, B = list(NAMES["a"]), list(NAMES["b"])
WIPE = "systemctl stop openbao; find /opt/openbao/data -mindepth 1 -delete"
# Only a start that follows reset-failed can succeed. systemd keeps the counter of an enabled unit.
USE_UP_STARTS = r"""
mkdir -p /etc/systemd/system/openbao.service.d
printf '[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=1\n' > /etc/systemd/system/openbao.service.d/limit.conf
systemctl daemon-reload
systemctl restart openbao || true
systemctl stop openbao
! systemctl start openbao
"""
STARTED_AND_JOINED = """
journalctl --output=short-unix _SYSTEMD_INVOCATION_ID="$(systemctl show --value -p InvocationID openbao)" |
    sed -n -e '1p' -e '/vault is unsealed/p' | cut -d ' ' -f 1
"""
BLOCK = """
nft "table ip lab { chain forward { type filter hook forward priority 0; ip daddr { $1 } tcp dport 8201 drop; }; }"
"""


def assess(sites: Sites, directory: Path) -> dict[str, Any]:
    """Return the disasters and the findings by their IDs."""
    playbook = sites.playbook("assess_vault", directory / "assess", vault_assess_directory=str(directory))
    check(playbook.run(timeout=TIMEOUT))
    result = json.loads((directory / "vault-assessment.json").read_text())
    return {one["id"]: one for one in (*result["disasters"], *result["findings"])}


def test_the_agent_records_the_address_from_which_the_leader_connects(sites: Sites) -> None:
    address = sites.network.hosts[sites.wait_leader("a")]["address"]
    script = "systemctl start custodes-standby.service; cat /var/lib/custodes-standby/.raft-callers"
    for text in sites.network.run(B, script).values():
        assert address in json.loads(text)["addresses"]


def test_nodes_join_in_turn_and_a_voter_is_reported_and_demoted(sites: Sites, tmp_path: Path) -> None:
    voter, first, second = B
    leader = sites.wait_leader("a")
    assert sites.ask(leader, "sys/storage/raft/promote", {"server_id": voter})["status"] in (200, 204)
    sites.network.run([first], USE_UP_STARTS)
    sites.network.run([first, second], WIPE)
    for name in (first, second):
        assert sites.ask(leader, "sys/storage/raft/remove-peer", {"server_id": name})["status"] in (200, 204)
    # This node runs, is empty, cannot join, and needs a restart for its new files.
    sites.network.run([second], "sed -i 's/:8200\"/:8209\"/' /etc/openbao/openbao.hcl; systemctl start openbao")
    wait_for("the fourth voter", lambda: voter in sites.list_voters("a"), 120)

    deploy = sites.playbook("deploy_vault", tmp_path / "deploy", vault_server_unseal_keys=sites.key_shares)
    without_token = replace(deploy, env={name: value for name, value in deploy.env.items() if "TOKEN" not in name})
    refused = without_token.run("--limit=vault_site_b", timeout=TIMEOUT)
    assert refused.rc != 0
    assert f"raft demote {voter}" in " ".join(refused.output.split()), refused.output[-3000:]
    times = sites.network.run([first, second], STARTED_AND_JOINED)
    first_joined, second_started = float(times[first].split()[1]), float(times[second].split()[0])
    assert first_joined < second_started
    assert assess(sites, tmp_path)["standby_votes"]["fix"].split()[-1] == voter

    check(deploy.run(f"--limit={first}", timeout=TIMEOUT))
    assert sites.read_peers(sites.wait_leader("a")) == {name: name in A for name in A + B}


def test_a_standby_that_sends_heartbeats_but_gets_no_data_is_not_up_to_date(sites: Sites, tmp_path: Path) -> None:
    leader = sites.wait_leader("a")

    def is_healthy() -> bool:
        return bool(sites.ask(leader, "sys/storage/raft/autopilot/state").get("healthy"))

    wait_for("autopilot to report healthy nodes", is_healthy, 120)
    addresses = ", ".join(sites.network.hosts[name]["address"] for name in B)
    sites.network.run([ROUTER], BLOCK, addresses)
    for number in range(20):
        assert sites.ask(leader, f"{MOUNT}/blocked/{number}", {"value": "x"})["status"] == 204

    rows = assess(sites, tmp_path)
    assert is_healthy(), "the heartbeats must still arrive"
    assert rows["standby_not_ready"]["checked"]
    assert "standby_votes" not in rows
    # VaultStandbySiteLagging fires when this command keeps failing.
    assert "entries behind" in sites.network.run(B[:1], "! custodes standby 2>&1")[B[0]]
