# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A rollback revives access that a deletion or a write has withdrawn. It stays open until it is withdrawn again."""

import json
import time
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import job, summary
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import Connection, VaultClient
from lab.afternoon import read_review_policy
from lab.canary import enable_audit
from lab.processes import wait_for

pytestmark = pytest.mark.both_products

WIDE, NARROW = 'path "secret/*" { capabilities = ["read"] }', 'path "secret/a" { capabilities = ["read"] }\n'
USERS = "auth/userpass/users"
WITHDRAWALS = {
    f"{USERS}/leaked": ("POST", f"{USERS}/leaked/password", {"password": "new"}),
    f"{USERS}/whole": ("POST", f"{USERS}/Whole", {"password": "new"}),
    f"{USERS}/demoted": ("POST", f"{USERS}/demoted/policies", {"token_policies": "a,b"}),
    f"{USERS}/left": ("DELETE", f"{USERS}/left", {}),
    "auth/approle/role/old": ("DELETE", "auth/approle/role/old", {}),
    "auth/approle/role/ci": ("POST", "auth/approle/role/ci", {"token_policies": ["b", "a"], "token_ttl": "1000h"}),
    "sys/policies/acl/wide": ("POST", "sys/policy/wide", {"policy": NARROW}),
    "sys/policies/acl/old": ("DELETE", "sys/policies/acl/old", {}),
    "identity/group/name/admins": ("POST", "identity/group/name/admins", {"member_entity_ids": []}),
    "identity/group/name/owners": ("POST", "identity/group", {"name": "owners", "policies": "a"}),
    "identity/entity/name/eve": ("POST", "identity/entity/name/eve", {"policies": [], "disabled": False}),
    "transit/keys/orders": ("POST", "transit/keys/orders/rotate", {}),
    "transit/keys/old": ("POST", "transit/keys/old/config", {"min_decryption_version": 2}),
    "secret/metadata/leak": ("POST", "secret/destroy/leak", {"versions": ["1"]}),
    "secret/metadata/purged": ("DELETE", "secret/metadata/purged", {}),
    "sys/auth/door": ("DELETE", "sys/auth/door", {}),
    "sys/leases/revoke-prefix/auth/approle": ("POST", "sys/leases/revoke-prefix/auth/approle", {}),
}
"""The request that withdraws each object."""
HARMLESS = [
    ("POST", f"{USERS}/new", {"password": "new"}),
    ("POST", "sys/policies/acl/same", {"policy": WIDE}),
    ("POST", "sys/policies/acl/brief", {"policy": WIDE}),
    ("DELETE", "sys/policies/acl/brief", {}),
    ("POST", "identity/group", {"name": "new", "policies": "a"}),
]
SHOWN_BY_NO_READ = {f"{USERS}/leaked", f"{USERS}/whole", "sys/leases/revoke-prefix/auth/approle"}


class World:
    def __init__(self, cluster, directory):
        self.cluster, self.directory, self.log = cluster, directory, enable_audit(cluster, directory)
        for name, kind in (("auth/userpass", "userpass"), ("auth/door", "userpass"), ("auth/approle", "approle")):
            self.send("POST", f"sys/{name}", {"type": kind})
        self.send("POST", "sys/mounts/transit", {"type": "transit"})
        self.send("POST", "sys/mounts/secret", {"type": "kv", "options": {"version": "2"}})
        self.withdrawals = dict(WITHDRAWALS)
        if cluster.server.product == "OpenBao":
            self.send("POST", "transit/keys/soft", {})
            self.withdrawals["transit/keys/soft"] = ("DELETE", "transit/keys/soft/soft-delete", {})
        for name in ("wide", "old", "same"):
            self.send("POST", f"sys/policies/acl/{name}", {"policy": WIDE})
        for name in ("leaked", "whole", "demoted", "left"):
            self.send("POST", f"{USERS}/{name}", {"password": "old", "token_policies": "wide"})
        for path in ("auth/approle/role/old", "auth/approle/role/ci", "transit/keys/orders", "transit/keys/old"):
            self.send("POST", path, {"token_policies": "wide"})
        self.send("POST", "transit/keys/old/rotate", {})
        eve = self.send("POST", "identity/entity/name/eve", {"policies": ["wide"]}).json()["data"]["id"]
        for name in ("admins", "owners"):
            self.send("POST", f"identity/group/name/{name}", {"policies": ["wide"], "member_entity_ids": [eve]})
        self.send("POST", "sys/policies/acl/review", {"policy": read_review_policy()})
        self.token = self.send("POST", "auth/token/create-orphan", {"policies": ["review"]}).json()["auth"]
        self.accessor = self.send("POST", "auth/token/create-orphan", {"ttl": "1h"}).json()["auth"]["accessor"]
        for _version in range(2):
            self.send("POST", "secret/data/leak", {"data": {"a": "b"}})
            self.send("POST", "secret/data/purged", {"data": {"a": "b"}})
        self.send("POST", "sys/auth/moved", {"type": "userpass"})
        self.start = time.time()
        snapshot = self.send("GET", "sys/storage/raft/snapshot", {}).content
        for request in (*self.withdrawals.values(), *HARMLESS):
            self.send(*request)
        self.send("POST", "sys/remount", {"from": "auth/moved", "to": "auth/away/"})
        wait_for("the move has ended", lambda: "away/" in self.send("GET", "sys/auth", {}).json()["data"])
        self.send("DELETE", "sys/auth/away", {})
        self.withdrawals["sys/auth/moved"] = ("DELETE", "sys/auth/moved", {})
        self.revoke_token()
        assert not self.can_log_in()
        cluster.leader().request("POST", "sys/storage/raft/snapshot", token=cluster.root_token, data=snapshot)
        wait_for("the leaked password works again", self.can_log_in)
        self.end = time.time() + 0.01
        self.old_log = directory / "old.log"
        self.old_log.write_bytes(self.log.read_bytes())

    def send(self, method, path, body):
        response = self.cluster.leader().request(method, path, token=self.cluster.root_token, json=body or None)
        assert response.ok, response.text
        return response

    def revoke_token(self):
        self.send("POST", "auth/token/revoke-accessor", {"accessor": self.accessor})

    def can_log_in(self):
        return self.cluster.nodes[0].request("POST", "auth/userpass/login/leaked", json={"password": "old"}).ok

    def review(self, log, token=None, exclude_actors=(), checked=()):
        """Return the reason of each open withdrawal, and whether nothing else is open than the lost key."""
        connection = Connection(self.cluster.addresses[0], str(self.cluster.ca_file), proxies={})
        options = {"start": format_exact_time(self.start), "end": format_exact_time(self.end), "overlap": 300}
        options |= {"recovery": None, "until": None, "exclude_actors": exclude_actors, "protect": []}
        options |= {"look_back_days": 1, "max_requests_per_second": 0, "directory": str(self.directory / "out")}
        options["checked"] = checked
        options["sources"] = [{"name": "node", "type": "audit_file", "url": str(log)}]
        result = job.review(VaultClient(connection, token or self.token["client_token"]), options)
        reasons = {row["name"]: row["reason"] for row in result["record"]["withdrawals"]}
        assert not reasons or "none found" not in json.dumps(result)
        report = summary.build_report(result)
        # No repair brings back the key version of the lost rotation.
        (loss,) = (one for one in report.remarks if one.text.startswith("DATA LOSS: transit key rotated"))
        assert not judge(report).is_success
        return reasons, judge(replace(report, remarks=[one for one in report.remarks if one != loss])).is_success


def test_each_revived_access_is_open_until_it_is_withdrawn_again(lab, tmp_path, request):
    cluster = lab.cluster("revived", nodes=1, awskms=False)
    request.addfinalizer(cluster.stop)
    cluster.initialize()
    world = World(cluster, tmp_path)
    assert world.accessor in world.review(world.log)[0]
    # No canary shows the salt of this log, so only the later entry explains the token's absence.
    world.revoke_token()
    reasons, is_success = world.review(world.log, checked=list(world.withdrawals))
    assert (reasons.keys(), is_success) == (world.withdrawals.keys(), False)
    assert [name for name, reason in reasons.items() if "cannot be read" in reason] == []
    assert world.review(world.log, exclude_actors=["127.0.0.0/8"]) == ({}, True)

    # Another field, an empty password, the old value, a refused request and a login that cannot read repair nothing.
    world.send("POST", f"{USERS}/whole", {"password": "", "token_ttl": "1h"})
    world.send("POST", "sys/policies/acl/wide", {"policy": WIDE})
    world.send("POST", f"{USERS}/leaked", {"token_ttl": "1h"})
    assert not cluster.leader().request("POST", f"{USERS}/leaked/password", json={"password": "new"}).ok
    assert world.review(world.log)[0].keys() == world.withdrawals.keys()
    blind = read_review_policy().replace("sys/policies/acl/", "none/")
    world.send("POST", "sys/policies/acl/blind", {"policy": blind})
    token = world.send("POST", "auth/token/create-orphan", {"policies": ["blind"]}).json()["auth"]["client_token"]
    assert "unknown" in world.review(world.log, token)[0]["sys/policies/acl/same"]

    for one in world.withdrawals.values():
        world.send(*one)
    assert world.review(world.old_log)[0].keys() == {*SHOWN_BY_NO_READ, ""}
    assert world.review(world.log) == ({}, True)

    # Configuration management brings the old state back.
    world.send("POST", f"{USERS}/leaked/password", {"password": "old"})
    for name in ("wide", "old"):
        world.send("POST", f"sys/policies/acl/{name}", {"policy": WIDE})
    reasons = world.review(world.log)[0]
    assert reasons.keys() == {f"{USERS}/leaked", "sys/policies/acl/wide", "sys/policies/acl/old"}
    assert world.review(world.log, checked=list(reasons)) == ({}, True)
