# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which site a playbook acts on, and what a deployment does with each host of two sites."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.active import (
    find_active_site,
    get_active_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.plan import Host, plan_deployment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL

A, B = ["a1", "a2"], ["b1", "b2"]
NAMES = {"a": A, "b": B}
FAILED_OVER = {"active": "b", "generation": 2}


def answer(server="inactive", **record):
    """Return the output of a host through a terminal, with a record if any field is given."""
    text = f"@record\n{json.dumps({**INITIAL, 'site': 'a', **record}, indent=2)}\n" if record else ""
    return f"Welcome\n@server {server}\n{text}@end\n".replace("\n", "\r\n")


def answers(a, b):
    return {**dict.fromkeys(A, a), **dict.fromkeys(B, b)}


class TestActiveSite:
    def test_is_site_a_without_a_record(self):
        sites, notes = find_active_site(NAMES, answers(answer(), answer()), strict=True)
        assert (sites["group"], sites["hosts"], sites["running"], notes) == ("vault", A, [], [])

    def test_newest_record_wins_and_a_returned_host_is_reported(self):
        outputs = answers(answer(follows=True), answer("active", **FAILED_OVER, follows=True, outdated=A))
        outputs["a2"] = answer("inactive active", follows=True)
        sites, (note,) = find_active_site(NAMES, outputs, strict=True)
        assert (sites["group"], sites["hosts"]) == ("vault_site_b", B)
        assert ("a1" in note.text, "a2" in note.text) == (False, True)

    @pytest.mark.parametrize(
        "outputs",
        [
            answers("", ""),
            answers(answer(follows=True), ""),
            answers("", answer(**FAILED_OVER)),
            answers(answer(), answer(**FAILED_OVER, complete=False)),
            answers(answer(), "@server inactive\n@record\ncat: Permission denied\n@end"),
            answers(answer(), answer(format=99)),
        ],
    )
    def test_doubt_stops_only_a_strict_playbook_until_the_operator_names_the_site(self, outputs):
        assert find_active_site(NAMES, outputs)[1]
        with pytest.raises(ConfigError, match="vault_active_site"):
            find_active_site(NAMES, outputs, strict=True)
        assert find_active_site(NAMES, outputs, "b", strict=True)[0]["hosts"] == B

    @pytest.mark.parametrize(("record", "active"), [({"follows": False}, "a"), ({**FAILED_OVER, "outdated": A}, "b")])
    def test_silence_of_the_active_site_or_of_lost_hosts_is_no_doubt(self, record, active):
        sites, notes = find_active_site(NAMES, answers("", answer(**record)), strict=True)
        assert (sites["active"], notes) == (active, [])

    def test_recovery_needs_a_stopped_standby(self):
        find_active_site(NAMES, answers(answer("active"), answer(follows=True)), alone=True)
        with pytest.raises(ConfigError, match="fail_over_vault"):
            find_active_site(NAMES, answers(answer(), answer("active", follows=True)), "a", alone=True)

    @pytest.mark.parametrize(
        ("survivor", "advice"),
        [(70, "Recommended: recover_vault_quorum"), (50, "Recommended: fail_over_vault"), (None, "Cannot tell")],
    )
    def test_refusal_recommends_the_newer_copy(self, survivor, advice):
        indexes = {"a1": survivor, "b1": 40, "b2": 50}
        nodes = {host: NodeHealth(host, True, initialized=True, raft_committed_index=n) for host, n in indexes.items()}
        with pytest.raises(ConfigError, match=advice):
            find_active_site(
                NAMES,
                answers(answer(), answer("active", follows=True)),
                alone=True,
                read_nodes=lambda hosts: {host: nodes[host] for host in hosts if host in nodes},
            )

    def test_refuses_a_host_in_both_groups(self):
        with pytest.raises(ConfigError, match="b1"):
            find_active_site({"a": A + B, "b": B}, {})

    def test_actions_get_the_hosts(self):
        found = {"localhost": {"__vault_sites": {"group": "vault_site_b"}}}
        assert get_active_hosts({"groups": {"vault": A, "vault_site_b": B}, "hostvars": found}) == B
        assert get_active_hosts({"groups": {"vault": A}}) == A


HAND_MADE = answers(answer("active"), answer())


def node(product="OpenBao", url="https://a1:8200", seal="shamir"):
    return {"url": url, "reachable": True, "serving": True, "product": product, "seal": {"type": seal}}


def plan(outputs, selected, nodes=(), chosen=None, a=None, b=None):
    settings = {"a": a or {}, "b": b or {}}
    hosts = [
        Host(name, site, **{"url": f"https://{name}:8200", **settings[site]}) for site in NAMES for name in NAMES[site]
    ]
    return plan_deployment(find_active_site(NAMES, outputs, chosen)[0], hosts, selected, nodes)


class TestDeployment:
    def test_openbao_follows_a_hand_made_site(self):
        result = plan(HAND_MADE, B, [node()])
        host = result["hosts"]["b1"]
        assert (result["active"], result["standby"], result["stopped"]) == ([], B, [])
        assert (host["product"], host["follower"]) == ("openbao", True)
        assert host["record"] == {**INITIAL, "site": "b", "follows": True}
        assert host["other_nodes"] == [{"url": f"https://{name}:8200", "tls_name": name} for name in A]

    def test_vault_stays_stopped_and_never_names_the_other_site(self):
        result = plan(HAND_MADE, B, [node("Vault")])
        assert result["stopped"] == B
        assert (result["hosts"]["b1"]["follower"], result["hosts"]["b1"]["other_nodes"]) == (False, [])

    def test_joins_at_the_address_from_the_environment(self):
        result = plan(HAND_MADE, B, [node(url="https://bao:443")], a={"url": ""})
        assert result["hosts"]["b1"]["other_nodes"] == [{"url": "https://bao:443", "tls_name": "bao"}]

    @pytest.mark.parametrize(
        ("record", "stopped"),
        [({"follows": False}, A), ({"follows": True}, []), ({"follows": True, "outdated": ["a1"]}, ["a1"])],
    )
    def test_replaced_host_after_a_failover(self, record, stopped):
        outputs = answers(answer(), answer("active deployed", **FAILED_OVER, **record))
        result = plan(outputs, ["a1"], a={"product": "openbao" if record["follows"] else ""})
        assert (result["standby"], result["stopped"]) == (["a1"], stopped)
        assert result["hosts"]["a1"]["record"] == {**INITIAL, **FAILED_OVER, **record, "site": "a"}

    def test_operator_names_the_site_if_every_record_is_lost(self):
        result = plan(answers("", answer()), B, chosen="b", b={"product": "vault"})
        record = result["hosts"]["b1"]["record"]
        assert (result["stopped"], record["active"]) == (A, "b")
        assert record["generation"] > INITIAL["generation"]

    def test_operator_can_take_a_hand_made_site_over(self):
        assert plan(HAND_MADE, A + B, [node("Vault")], a={"protected": False})["active"] == A

    @pytest.mark.parametrize(
        ("outputs", "selected", "options", "remedy"),
        [
            (HAND_MADE, A + B, {}, "--limit vault_site_b"),
            # The unit has an unknown name.
            (answers(answer(), answer()), A + B, {"nodes": [node("Vault")]}, "--limit vault_site_b"),
            (answers(answer(), answer()), A + B, {"a": {"url": ""}}, "--limit vault_site_b"),
            # A failover has stopped the hand-made site.
            (answers(answer(**FAILED_OVER), answer()), A + B, {}, "--limit vault_site_b"),
            (answers("", answer()), A + B, {}, "a1, a2"),
            (answers(answer(), answer("active deployed")), B, {}, "group vault_site_b"),
            (HAND_MADE, B, {"chosen": "b"}, "vault_active_site"),
            (HAND_MADE, B, {}, "vault_product"),
            (HAND_MADE, B, {"nodes": [node()], "b": {"product": "vault"}}, "vault_product to openbao"),
            (answers(answer(), answer()), A + B, {"b": {"product": "openbao"}}, "vault_product to vault"),
            (HAND_MADE, B, {"nodes": [node(seal="static")]}, "vault_server_seal_type"),
            (HAND_MADE, B, {"a": {"url": ""}, "b": {"product": "openbao"}}, "vault_api_addr"),
        ],
    )
    def test_refuses(self, outputs, selected, options, remedy):
        with pytest.raises(ConfigError, match=remedy):
            plan(outputs, selected, **options)
