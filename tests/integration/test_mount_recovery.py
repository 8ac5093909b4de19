# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A deleted mount or auth method comes back working. LAB_SEED selects the values of the random mounts."""

import base64
import json
import os
import random
import time
from contextlib import nullcontext, suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.plan import Plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import (
    Cluster,
    list_mounts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from integration import random_mounts
from integration.comparison import run_comparison
from integration.test_snapshot_reader import connect
from lab.playbook import make_origin, take_snapshot
from lab.processes import wait_for
from lab.restored import node_options
from lab.seed import has_database
from lab.stores import open_store

pytestmark = pytest.mark.both_products

SEED = int(os.environ.get("LAB_SEED", "137"))
PASSWORD = "only-alice-knows"
ALICE, CI = "auth/people/users/alice", "auth/jwt/role/ci"
SIGNER = rsa.generate_private_key(65537, 2048)
PUBLIC_KEY = (
    SIGNER.public_key()
    .public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    .decode()
)
BOOKKEEPING = ("hmac_key", "HMACKey", "version", "name")


def make_jwt():
    now = int(time.time())
    claims = {"sub": "ci", "aud": "ci", "groups": ["builders"], "nbf": now, "exp": now + 600}
    parts = [encode(json.dumps(part).encode()) for part in ({"alg": "RS256"}, claims)]
    return ".".join([*parts, encode(SIGNER.sign(".".join(parts).encode(), padding.PKCS1v15(), hashes.SHA256()))])


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def get_key(mount):
    return f"sys/{mount}" if mount.startswith("auth/") else f"sys/mounts/{mount}"


def fill_logins(live):
    """Each login has its policy only through the identity engine."""
    live.write("sys/auth/people", {"type": "userpass"})
    live.write("sys/auth/jwt", {"type": "jwt"})
    accessors = {path: method["accessor"] for path, method in live.read("sys/auth").items()}
    live.write(ALICE, {"password": PASSWORD})
    entity = live.write("identity/entity", {"name": "alice", "policies": ["payroll"]})["id"]
    live.write(
        "identity/entity-alias", {"name": "alice", "canonical_id": entity, "mount_accessor": accessors["people/"]}
    )
    own_path = f"secret/data/{{{{identity.entity.aliases.{accessors['people/']}.name}}}}"
    live.write("sys/policies/acl/own", {"policy": f'path "{own_path}" {{ capabilities = ["read"] }}'})
    live.write("auth/jwt/config", {"jwt_validation_pubkeys": [PUBLIC_KEY]})
    live.write(CI, {"role_type": "jwt", "user_claim": "sub", "groups_claim": "groups", "bound_audiences": ["ci"]})
    group = live.write("identity/group", {"name": "builders", "type": "external", "policies": ["build"]})["id"]
    live.write("identity/group-alias", {"name": "builders", "canonical_id": group, "mount_accessor": accessors["jwt/"]})


def fill_random(origin, live):
    """Return the objects of each mount. The lab may have built Vault without some engines."""
    live.write("sys/mounts/ca", {"type": "pki"})
    root = {"common_name": "CA", "key_type": "ec", "issuer_name": "root"}
    ca = live.write("ca/root/generate/internal", root)["certificate"]
    live.write("ca/roles/any", {"allow_any_name": True, "key_type": "ec", "ttl": "1h"})
    offered = live.read("sys/plugins/catalog")
    generator, mounts, accepted = random.Random(SEED), {}, 0  # noqa: S311 - test data
    for (mount, kind), objects in random_mounts.list_objects(ca, PUBLIC_KEY).items():
        is_offered = kind in offered["auth" if mount.startswith("auth/") else "secret"]
        if is_offered or (kind == "database" and has_database(origin.cluster)):
            live.write(get_key(mount), {"type": kind})
            accepted += random_mounts.fill(origin.cluster.client(), mount, objects, generator)
            mounts[mount] = objects
    assert accepted > 10 * len(mounts)
    live.write("auth/r-approle/role/random/secret-id", {})
    return mounts


def fill_others(live):
    live.write("sys/mounts/old", {"type": "kv"})
    live.write("old/a", {"a": "b"})
    live.write("sys/auth/fixed", {"type": "approle"})
    live.write("auth/fixed/role/app", {"role_id": "fixed", "token_ttl": 60})
    live.write("auth/fixed/role/app/secret-id", {})
    live.write("sys/mounts/strict", {"type": "kv", "options": {"version": "2"}})
    wait_for("the mount has upgraded its storage", lambda: is_ready(live, "strict/config"))
    live.write("strict/data/app", {"data": {"a": "b"}})
    live.write("strict/metadata/app", {"custom_metadata": {"owner": "team"}})
    live.write("strict/config", {"metadata_cas_required": True})
    live.write("sys/mounts/limited", {"type": "kv"})
    live.write("limited/a", {"a": "b"})
    live.write("auth/token/roles/old", {"period": "48h", "explicit_max_ttl": "100h"})
    for name, path in (("generous", "old/"), ("limited", "limited/")):
        live.write(f"sys/quotas/rate-limit/{name}", {"rate": 100000, "path": path})
    erin, _dave, twin = (live.write("identity/entity", {"name": name})["id"] for name in ("erin", "dave", "twin"))
    admins = live.write("identity/group", {"name": "admins", "policies": ["admin"], "member_entity_ids": [erin]})["id"]
    live.write("identity/group", {"name": "staff", "member_group_ids": [admins], "member_entity_ids": [twin]})
    method = live.write("identity/mfa/method/totp", {"issuer": "lab"})["method_id"]
    live.write("identity/mfa/login-enforcement/admins", {"mfa_method_ids": [method], "identity_group_ids": [admins]})


def fill_aws(live):
    """Nothing here contacts AWS."""
    live.write("sys/auth/aws", {"type": "aws"})
    principal = "arn:aws:iam::111122223333:role/app"
    live.write("auth/aws/role/app", {"bound_iam_principal_arn": principal, "resolve_aws_unique_ids": False})
    entity = live.write("identity/entity", {"name": "app", "policies": ["machines"]})["id"]
    alias = {"name": live.read("auth/aws/role/app")["role_id"], "canonical_id": entity}
    live.write("identity/entity-alias", {**alias, "mount_accessor": live.read("sys/auth")["aws/"]["accessor"]})


def is_ready(live, path):
    with suppress(VaultApiError):
        return live.read(path)
    return False


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    directory = tmp_path_factory.mktemp("mounts")
    origin = make_origin(lab, "mounts", nodes=1, awskms=False)
    live = Cluster(connect(origin))
    methods = live.read("sys/plugins/catalog")["auth"]
    has_logins = {"jwt", "userpass"} <= set(methods)
    if has_logins:
        fill_logins(live)
    if has_database(origin.cluster):
        lab.postgres.query(
            f"CREATE ROLE static LOGIN PASSWORD 'x'; GRANT static TO {lab.postgres.user} WITH ADMIN OPTION"
        )
        live.write("database/config/postgres", {"allowed_roles": ["*"]})
        live.write("database/static-roles/app", {"db_name": "postgres", "username": "static", "rotation_period": "24h"})
    fill_others(live)
    if "aws" in methods:
        fill_aws(live)
    mounts = fill_random(origin, live)
    live.write("sys/auth/devices", {"type": "cert"})
    live.write("auth/devices/crls/revoked", {"crl": live.read("ca/cert/crl")["certificate"]})
    take_snapshot(origin.cluster, directory / "store")
    node = NodeOptions.from_options(node_options(lab, origin.cluster, directory / "work") | {"key_shares": origin.keys})
    stores = [open_store({"type": "filesystem", "path": str(directory / "store")})]
    job = single_secrets.Job(lambda: nullcontext(connect(origin)), stores, node, directory / "out", 0, {})
    yield SimpleNamespace(origin=origin, live=live, job=job, mounts=list(mounts), objects=mounts, has_logins=has_logins)
    origin.cluster.stop()


@pytest.fixture
def logins(world):
    if not world.has_logins:
        pytest.skip("This server lacks the auth methods JWT and userpass.")


def disable(world, *mounts):
    for mount in mounts:
        connect(world.origin).request("DELETE", get_key(mount))


def compare(world, *paths):
    return run_comparison(world.job, NEWEST, Selection(paths), allow_other_cluster=False)


def restore(world, comparison, declined=()):
    grants = [path for path in comparison["grants"] if path not in declined]
    arguments = (comparison["comparison_id"], comparison["confirmation"], grants, "password")
    result = single_secrets.run_restore(world.job, *arguments, check_mode=False)
    assert "failed" not in result, result["msg"]
    return result


def log_in(world, path, **body):
    return connect(world.origin).request("POST", path, json=body)["auth"]["policies"]


def read_entries(job, mounts, world):
    """Return the stored settings and roles of the newest snapshot, and the results that a comparison still has."""
    entries = {}
    with job.open_sides(NEWEST, lambda _snapshot: None) as sides:
        storage = sides.snapshot
        pending = [(one, "") for one in list_mounts(storage.read_mounts()) if one.path.rstrip("/") in mounts]
        for mount, directory in pending:
            raw = f"sys/raw/{'auth' if mount.is_auth else 'logical'}/{mount.uuid}/{directory}"
            for name in (directory + one for one in storage.list_keys(raw)):
                if name.endswith("/"):
                    pending.append((mount, name))
                elif name.endswith(("random", "config")) or name.startswith("config/"):
                    entries[mount.path + name] = storage.find_entry(mount, name) or {}
        plan = Plan(storage, world.live, Selection([f"{mount}/" for mount in mounts]), "")
        return entries, [one for one in plan.compare() if one.action]


def normalize(entries):
    """An empty list equals a missing one. The other entries are bookkeeping."""
    settings = {path: one for path, one in entries.items() if "crls/" not in path and "igration" not in path}
    return {
        (path, field): value
        for path, entry in settings.items()
        for field, value in entry.items()
        if value and field not in BOOKKEEPING and not path.endswith("last-run")
    }


def check_entries(world, directory):
    """A new snapshot has the entries of the first one, and a further comparison offers nothing."""
    before, left = read_entries(world.job, world.mounts, world)
    take_snapshot(world.origin.cluster, directory)
    after_job = replace(world.job, stores=[open_store({"type": "filesystem", "path": str(directory)})])
    after, _left = read_entries(after_job, world.mounts, world)
    assert normalize(after) == normalize(before), f"LAB_SEED={SEED}"
    assert left == []


def test_changed_random_mounts_return_with_equal_stored_entries(world, tmp_path):
    generator = random.Random(SEED + 1)  # noqa: S311 - test data
    for mount, objects in world.objects.items():
        # An existing user keeps the password, and each write of it makes another hash.
        changes = {"users/random": {}} if mount == "auth/r-userpass" else objects
        random_mounts.fill(world.origin.cluster.client(), mount, changes, generator)
    comparison = compare(world, *(f"{mount}/" for mount in world.mounts))
    assert comparison["counts"]["changed"] >= len(world.mounts)
    restore(world, comparison)
    check_entries(world, tmp_path)


def test_deleted_random_mounts_return_with_equal_stored_entries(world, tmp_path):
    disable(world, *world.mounts)
    comparison = compare(world, *map(get_key, world.mounts))
    result = restore(world, comparison)
    check_entries(world, tmp_path)
    # Each other entry is known to be bookkeeping.
    assert comparison["unrestorable"] == 0
    assert [text.partition(" in the snapshot")[0] for text in result["open_points"]] == [
        "auth/r-approle/role/random: None of its secret IDs"
    ]
    texts = [json.dumps([comparison, result]), *(file.read_text() for file in world.job.directory.iterdir())]
    assert not [text for text in texts if "only-stored" in text]


@pytest.mark.usefixtures("logins")
def test_logins_work_again_with_the_policies_of_their_identities(world):
    disable(world, "auth/people", "auth/jwt")
    # The operator has enabled this one again, and names only a role.
    world.live.write("sys/auth/jwt", {"type": "jwt"})
    comparison = compare(world, ALICE, CI)
    assert comparison["confirmation"] == "6 mounts"
    assert len(comparison["grants"]) == 6
    summary = " ".join(map(str.strip, restore(world, comparison)["summary"]))
    assert "payroll" in log_in(world, "auth/people/login/alice", password=PASSWORD)
    assert "build" in log_in(world, "auth/jwt/login", role="ci", jwt=make_jwt())
    assert "sys/policies/acl/own" in summary


@pytest.mark.usefixtures("logins")
def test_a_second_run_moves_the_alias_that_a_login_has_created_meanwhile(world):
    disable(world, "auth/people")
    restore(world, compare(world, "auth/people/"), declined=["auth/people/aliases"])
    assert "payroll" not in log_in(world, "auth/people/login/alice", password=PASSWORD)
    restore(world, compare(world, "auth/people/"))
    assert "payroll" in log_in(world, "auth/people/login/alice", password=PASSWORD)


def test_a_database_issues_credentials_again_and_rotates_nothing_unasked(world, lab):
    if not has_database(world.origin.cluster):
        pytest.skip("This server lacks the database engine.")
    static = world.live.read("database/static-creds/app")["password"]
    disable(world, "database")
    comparison = compare(world, "database/")
    assert "ROTATES THE PASSWORD" in comparison["questions"]["database/static-roles/app"]
    restore(world, comparison, declined=["database/static-roles/app"])
    issued = world.live.read("database/creds/readonly")
    assert lab.postgres.query("SELECT 1", user=issued["username"], password=issued["password"]) == [["1"]]
    assert lab.postgres.query("SELECT 1", user="static", password=static) == [["1"]]


@pytest.mark.usefixtures("logins")
def test_without_a_snapshot_of_the_live_cluster_a_password_is_unknown_and_its_write_is_a_risk(world):
    policy = 'path "*" { capabilities = ["read", "list"] }\npath "sys/storage/*" { capabilities = ["deny"] }'
    world.live.write("sys/policies/acl/no-snapshot", {"policy": policy})
    client = connect(world.origin)
    client.token = client.request("POST", "auth/token/create", json={"policies": ["no-snapshot"]})["auth"][
        "client_token"
    ]
    limited = SimpleNamespace(job=replace(world.job, log_in=lambda: nullcontext(client)))
    comparison = compare(limited, ALICE)
    assert [one["status"] for one in comparison["differences"]] == ["unknown"]
    assert comparison["unrestorable"] == 1
    assert "read on sys/storage/raft/snapshot" in " ".join(comparison["limits"])
    chosen = run_comparison(limited.job, NEWEST, Selection([ALICE], old_secrets=[ALICE]), allow_other_cluster=False)
    assert chosen["unknown_secrets"] == [ALICE]
    world.live.write(ALICE, {"token_ttl": 60})
    assert compare(limited, ALICE)["unknown_secrets"] == [ALICE]
    comparison = compare(world, ALICE)
    assert (comparison["unknown_secrets"], list_details(comparison)[ALICE]) == (
        [],
        "differs in token_ttl; password_hash is the same",
    )
    restore(world, comparison)


@pytest.mark.usefixtures("logins")
def test_a_write_that_loses_a_hidden_secret_is_not_restored(world, monkeypatch):
    """The loss is simulated: the request lacks the field."""
    path, write = "auth/r-kubernetes/config", Cluster.write
    world.live.write(
        path,
        {"kubernetes_host": "https://127.0.0.1:2", "kubernetes_ca_cert": world.live.read(path)["kubernetes_ca_cert"]},
    )
    comparison = compare(world, path)
    with monkeypatch.context() as patch:
        patch.setattr(Cluster, "write", lambda live, to, body: write(live, to, {**body, "token_reviewer_jwt": "a.b.d"}))
        result = restore(world, comparison)
    assert [row["result"] for row in result["objects"]] == ["not restored"]
    assert result["open_points"] == [
        f"{path}: It was written, but its stored entry lacks the intended token_reviewer_jwt."
    ]


def test_a_wildcard_names_what_cannot_return(world):
    connect(world.origin).request("DELETE", "sys/quotas/rate-limit/generous")
    connect(world.origin).request("DELETE", "auth/devices/crls/revoked")
    comparison = compare(world, "sys/*", "auth/devices/")
    details = list_details(comparison)
    assert "cannot return" in details["sys/quotas/rate-limit/generous"]
    assert "REVOKED CERTIFICATES CAN LOG IN" in details["auth/devices/crls/revoked"]


def test_the_quota_of_a_deleted_mount_is_named(world):
    disable(world, "limited")
    assert "sys/quotas/rate-limit/limited" in list_details(compare(world, "limited/"))


def test_a_group_that_was_created_again_joins_its_parent_and_its_lost_mfa_is_named(world):
    connect(world.origin).request("DELETE", "identity/group/name/admins")
    world.live.write("identity/group", {"name": "admins"})
    comparison = compare(world, "identity/group/name/admins")
    assert "identity/mfa/login-enforcement/admins" in comparison["questions"]["identity/group/name/admins"]
    (point,) = restore(world, comparison)["open_points"]
    assert "identity/mfa/login-enforcement/admins" in point
    assert len(world.live.read("identity/entity/name/erin")["group_ids"]) == 2
    assert compare(world, "identity/group/name/admins")["unrestorable"] == 1


def test_the_restore_of_merged_entities_takes_the_memberships_apart(world):
    paths = ["identity/entity/name/dave", "identity/entity/name/twin"]
    dave, twin = (world.live.read(path)["id"] for path in paths)
    world.live.write("identity/entity/merge", {"from_entity_ids": [twin], "to_entity_id": dave})
    assert restore(world, compare(world, *paths))["open_points"] == []
    assert [len(world.live.read(path)["group_ids"]) for path in paths] == [0, 1]


def test_an_added_alias_is_named_and_a_role_returns_with_what_it_needs(world):
    erin, accessor = (
        world.live.read("identity/entity/name/erin")["id"],
        world.live.read("sys/auth")["fixed/"]["accessor"],
    )
    alias = world.live.write(
        "identity/entity-alias", {"name": "evil", "canonical_id": erin, "mount_accessor": accessor}
    )
    connect(world.origin).request("DELETE", "r-ssh/roles/random")
    world.live.write("auth/token/roles/old", {"token_period": "1m"})
    result = restore(world, compare(world, "identity/entity/name/erin", "r-ssh/roles/random", "auth/token/roles/old"))
    assert result["unrestorable"] == [f"identity/entity-alias/id/{alias['id']}"]
    assert world.live.read("r-ssh/config/zeroaddress")["roles"] == ["random"]


@pytest.mark.parametrize("deleted", ["auth/aws/role/app", "sys/auth/aws"])
def test_the_alias_of_an_aws_role_follows_its_new_id(world, deleted):
    if "aws/" not in world.live.read("sys/auth"):
        pytest.skip("This server lacks the auth method AWS.")
    connect(world.origin).request("DELETE", deleted)
    restore(world, compare(world, "auth/aws/role/app"))
    accessor = world.live.read("sys/auth")["aws/"]["accessor"]
    login = {"alias_name": world.live.read("auth/aws/role/app")["role_id"], "alias_mount_accessor": accessor}
    assert world.live.write("identity/lookup/entity", login)["policies"] == ["machines"]
    assert compare(world, "auth/aws/role/app")["restorable"] == 0


def test_metadata_returns_to_a_mount_that_demands_check_and_set(world):
    if "metadata_cas_required" not in world.live.read("strict/config"):
        pytest.skip("Only OpenBao has check-and-set for metadata.")
    connect(world.origin).request("DELETE", "strict/metadata/app")
    restore(world, compare(world, "strict/app"))
    assert world.live.read("strict/metadata/app")["custom_metadata"] == {"owner": "team"}


def list_details(comparison):
    return {one["path"]: one["detail"] for one in comparison["differences"]}


def test_a_disabled_issuer_issues_again_and_a_revoked_one_is_reported(world):
    world.live.write("ca/issuer/default", {"issuer_name": "root", "usage": "read-only,crl-signing"})
    restore(world, compare(world, "ca/issuer/root"))
    assert world.live.write("ca/issue/any", {"common_name": "web"})["certificate"]
    world.live.write("ca/issuer/root/revoke", {})
    comparison = compare(world, "ca/")
    assert [detail for detail in list_details(comparison).values() if "was revoked" in detail]
    assert comparison["unrestorable"] == 1


def test_a_moved_mount_is_reported_also_in_the_result(world):
    world.live.write("sys/remount", {"from": "old", "to": "new"})
    wait_for("the mount has moved", lambda: "new/" in world.live.read("sys/mounts"))
    connect(world.origin).request("DELETE", "new/a")
    comparison = compare(world, "old/a")
    assert "was moved to new/" in list_details(comparison)["old/"]
    result = restore(world, comparison)
    assert result["unrestorable"] == ["old/"]
    assert "1 restored, 1 not restorable" in " ".join(result["summary"])


@pytest.mark.usefixtures("logins")
def test_lost_secret_ids_are_named_and_a_deleted_entity_returns_with_its_method(world):
    role = "auth/fixed/role/app"
    connect(world.origin).request("DELETE", role)
    world.live.write(role, {"role_id": "fixed", "token_ttl": 60})
    connect(world.origin).request("DELETE", "identity/entity/name/alice")
    comparison = compare(world, role, "auth/people/")
    assert f"{role}: None of its secret IDs" in " ".join(comparison["limits"])
    restore(world, comparison)
    assert "payroll" in log_in(world, "auth/people/login/alice", password=PASSWORD)


def test_a_changed_setting_is_found_and_other_objects_are_named(world):
    world.live.write("secret/config", {"max_versions": 3})
    comparison = compare(world, "secret/config", "identity/mfa/method/totp/1", "sys/namespaces/team")
    rows = {one["path"]: one for one in comparison["differences"]}
    assert "MFA method" in rows["identity/mfa/method/totp/1"]["detail"]
    assert "set namespace" in rows["sys/namespaces/team"]["detail"]
    restore(world, comparison)
    assert world.live.read("secret/config")["max_versions"] == 0
