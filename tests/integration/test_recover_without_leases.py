# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover real servers without the leases of a login path. moto simulates S3 and the KMS."""

import json
import secrets
from dataclasses import asdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import open_snapshot, rewrite
from lab.backup import back_up
from lab.disasters import start_worlds
from lab.playbook import make_origin, take_snapshot
from lab.processes import wait_for
from lab.raft_log import Agents, create_store, prepare, recover
from lab.recovery import Recovery, kill
from lab.seed import create_approle, enable_userpass

pytestmark = pytest.mark.both_products
PATH = "auth/approle/login"


@pytest.fixture
def origin(lab):
    origin = make_origin(lab, f"flood-{secrets.token_hex(3)}", nodes=1)
    yield origin
    origin.cluster.destroy()


def flood(origin, count=3):
    client = origin.cluster.client()
    role = create_approle(client, "flood", "flood", 'path "*" { capabilities = ["read", "update"] }')
    return [client.write(PATH, **asdict(role))["auth"]["client_token"] for _login in range(count)]


def list_valid(origin, *tokens):
    node = origin.cluster.wait_active()
    return [token for token in tokens if node.client(token).is_authenticated()]


def test_the_playbook_replaces_a_living_cluster_and_its_plan_holds(lab, origin, tmp_path):
    cluster, tokens = origin.cluster, flood(origin)
    child = cluster.client(token=tokens[0]).auth.token.create()["auth"]["client_token"]
    own_account, childs_account = (
        [cluster.client(token=token).read("database/creds/readonly")["data"]["username"]]
        for token in (tokens[0], child)
    )
    snapshot = take_snapshot(cluster, tmp_path / "store")
    stored = snapshot.read_bytes()

    result = origin.playbook(tmp_path, login=origin.seed.recovery).run(
        f"-evault_recovery_drop_leases={PATH}",
        vault_recovery_snapshot=str(snapshot),
        vault_recovery_confirm=cluster.name,
        vault_recovery_target_token=origin.root_token,
    )

    assert result.rc == 0, result.output
    dropped = result.record["snapshot"]["dropped_leases"]
    assert [dropped[name] for name in ("leases", "tokens", "child_tokens", "secret_leases")] == [{PATH: 3}, 3, 1, 1]
    assert snapshot.read_bytes() == stored
    assert list_valid(origin, *tokens, child) == [child]
    accounts = "SELECT rolname FROM pg_roles"
    assert own_account in lab.postgres.query(accounts)
    cluster.client().write("auth/token/tidy")
    wait_for("the account is revoked", lambda: own_account not in lab.postgres.query(accounts))
    assert childs_account in lab.postgres.query(accounts)
    assert list_valid(origin, child)


def test_the_accounts_of_a_token_that_expires_and_of_its_grandchild_can_be_kept(lab, origin, tmp_path):
    cluster, root = origin.cluster, origin.cluster.client()
    role = root.read("database/roles/readonly")["data"]
    options = {"db_name": role["db_name"], "creation_statements": role["creation_statements"], "default_ttl": "24h"}
    root.write(f"database/config/{role['db_name']}", allowed_roles="*")
    root.sys.create_or_update_policy("all", 'path "*" { capabilities = ["read", "update"] }')

    def create_token(parent, ttl):
        return cluster.client(token=parent.auth.token.create(policies=["all"], ttl=ttl)["auth"]["client_token"])

    def issue(name, client):
        root.write(f"database/roles/{name}", **options)
        return [client.read(f"database/creds/{name}")["data"]["username"]]

    short = create_token(root, "200s")
    accounts = [issue("own", short), issue("grandchild", create_token(create_token(short, "24h"), "24h"))]
    safe = issue("lasting", create_token(root, "24h"))
    back_up(root, cluster.ca_file, tmp_path)
    accessor = short.auth.token.lookup_self()["data"]["accessor"]
    recovery = Recovery.of(origin, tmp_path, snapshot=str(tmp_path / "snapshots"))
    cluster.wipe_and_start()
    paths = ["database/creds/grandchild", "database/creds/own"]

    refused = recovery.run()
    assert refused.rc != 0, refused.output
    assert json.dumps({"vault_recovery_drop_leases": paths}) in refused.flat_output
    outcome = recovery.run(drop_leases=paths)

    assert outcome.rc == 0, outcome.output
    assert "delete the old accounts" in outcome.flat_output
    # A revocation does the same as the token's expiry.
    root.auth.token.revoke_accessor(accessor)
    root.sys.revoke_prefix("database/creds/lasting")
    wait_for("the control is revoked", lambda: safe not in lab.postgres.query("SELECT rolname FROM pg_roles"))
    assert all(account in lab.postgres.query("SELECT rolname FROM pg_roles") for account in accounts)


def test_logins_in_the_log_are_dropped_and_later_backups_do_not_bring_them_back(lab, origin, tmp_path):
    cluster, store = origin.cluster, create_store(lab.moto)
    recovery = Recovery.of(origin, tmp_path, store=store, snapshot="latest", drop_leases=[PATH])
    with Agents(cluster, prepare(cluster), store, 5) as agents:
        agents.wait_archived()
        tokens = flood(origin)
        kept = cluster.client().auth.token.create()["auth"]["client_token"]
        agents.wait_archived()
        cluster.nodes[0].kill()
        assert "data aside" in recovery.run(check=True).output
        cluster.wipe_and_start()
        plan = recovery.run(check=True)
        assert (plan.rc, list(tmp_path.rglob("*.snap"))) == (0, []), plan.output

        assert recovery.run(before={Step.READ_CANARIES: kill}).rc == -9
        agents.wait_archived()
        assert recovery.run(drop_leases=[]).failed_step is Step.DROP_LEASES
        resumed = recovery.run()

        assert (resumed.rc, resumed.action) == (0, "verify"), resumed.output
        assert f"{resumed.record['snapshot']['dropped_leases']['tokens']} at {PATH}" in plan.flat_output
        assert list_valid(origin, *tokens, kept) == [kept]
        agents.wait_archived()
    recover(origin, store)
    assert list_valid(origin, *tokens, kept) == [kept]


def test_a_path_that_is_added_after_the_restore_needs_another_restore(origin, tmp_path):
    cluster, seed, paths = origin.cluster, origin.seed, ["auth/userpass/login"]
    enable_userpass(cluster, seed)
    token = cluster.client().auth.userpass.login(seed.user, seed.password)["auth"]["client_token"]
    recovery = Recovery.of(origin, tmp_path, snapshot=str(take_snapshot(cluster, tmp_path / "store").parent))
    cluster.wipe_and_start()
    assert paths[0] in recovery.run(check=True, drop_leases=["auth/userpass"]).output
    assert recovery.run(before={Step.READ_CANARIES: kill}).rc == -9

    assert recovery.run(drop_leases=paths).failed_step is Step.PLAN
    outcome = recovery.run(drop_leases=paths, confirm=cluster.name, target_token=origin.root_token)

    assert (outcome.rc, list_valid(origin, token)) == (0, []), outcome.output
    assert recovery.run(drop_leases=paths).action == "nothing"


def test_the_seal_still_refuses_a_snapshot_that_was_modified(origin, tmp_path):
    cluster, tokens, modified = origin.cluster, flood(origin), tmp_path / "modified.snap"
    rewrite(open_snapshot(take_snapshot(cluster, tmp_path / "store")), [], modified, growth=0, meta={"Term": 99})
    recovery = Recovery.of(origin, tmp_path, snapshot=str(modified), drop_leases=[PATH])

    outcome = recovery.run(confirm=cluster.name, target_token=origin.root_token)

    assert outcome.failed_step is Step.RESTORE, outcome.output
    assert list_valid(origin, *tokens) == tokens


def test_the_escrow_opens_the_copy(lab, tmp_path):
    with start_worlds(lab, "flood") as worlds:
        world = worlds("one").reset(tmp_path)
        world.protected()
        world.escrowed()
        tokens = flood(world.origin)
        world.backed_up()
        world.cluster.configure(seal=None)
        world.cluster.wipe_and_start()
        recovery = Recovery.of(world.origin, tmp_path, store=world.store, snapshot="latest", drop_leases=[PATH])

        for outcome in (recovery.run(check=True), recovery.run()):
            assert outcome.rc == 0, outcome.output
            assert f"3 at {PATH}" in outcome.flat_output
        assert list_valid(world.origin, *tokens) == []
