# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Transit keys of every type, and CAs with a history, work after a restore. KEYS_SEED chooses other transit keys."""

import base64
import os
import random
import re
from contextlib import nullcontext, suppress
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SecretsError,
    VaultApiError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines import (
    pki,
    revocations,
    transit,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.sides import Mounts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import (
    Cluster,
    Collection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from cryptography import x509
from integration.test_key_recovery import TEXT, compare, restore
from integration.test_snapshot_reader import connect
from lab.playbook import make_origin, take_snapshot
from lab.processes import wait_for
from lab.restored import node_options
from lab.stores import open_store

pytestmark = pytest.mark.both_products
SEED = int(os.environ.get("KEYS_SEED", "1"))
SLOW_TYPES = {"rsa-3072", "rsa-4096"}
UNDESCRIBED_TYPES = {"hmac", "chacha20-poly1305", "xchacha20-poly1305", "aes128-cbc", "aes256-cbc", "aes256-cmac"}
COMMON_TYPES = {"rsa-2048", "aes256-gcm96", "chacha20-poly1305", "ed25519", "ecdsa-p521", "hmac"}
"""Every server has these types, so a refusal of one is a fault of the test."""
CA = {"key_type": "ec", "ttl": "700h"}
MANY = 15
"""Enough revocations for an import with auto_rebuild."""


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "kinds", nodes=1, awskms=False, database=False)
    yield origin
    origin.cluster.stop()


def back_up(lab, origin, directory):
    """Take a snapshot, and return a job that restores from it."""
    take_snapshot(origin.cluster, directory / "store")
    node = node_options(lab, origin.cluster, directory / "work") | {"key_shares": list(origin.keys)}
    stores = [open_store({"type": "filesystem", "path": str(directory / "store")})]
    client = connect(origin)
    return single_secrets.Job(lambda: nullcontext(client), stores, NodeOptions.from_options(node), directory, 0, {})


def list_key_types(client, mount):
    """Return the types that the server names, and those that its description may omit."""
    schemas = client.request("GET", f"{mount}/", params={"help": 1})["openapi"]["components"]["schemas"]
    fields = [schema.get("properties", {}).get("type", {}) for schema in schemas.values()]
    quoted = {name for field in fields for name in re.findall(r'"([a-z0-9_-]+)"', field.get("description", ""))}
    listed = {name for field in fields for name in field.get("enum", ())}
    return quoted | listed | UNDESCRIBED_TYPES


def create_key(live, path, key_type, dice):
    """Create a key with random settings. Return false if the server refuses the type."""
    settings = {"type": key_type, "exportable": dice.choice([True, False])}
    if key_type == "hmac":
        settings["key_size"] = dice.randint(32, 512)
    for is_derived in (dice.choice([True, False]), False):
        with suppress(VaultApiError):
            live.write(path, {**settings, "derived": is_derived})
            return True
    return False


def use_key(live, mount, name):
    """Return a request for each use of the key's latest version, with the field and the value of a good answer."""
    key = live.read(f"{mount}/keys/{name}")
    context = {"context": TEXT} if key["derived"] else {}
    mac = live.write(f"{mount}/hmac/{name}", {"input": TEXT})["hmac"]
    checks = [(f"{mount}/verify/{name}", {"input": TEXT, "hmac": mac}, "valid", True)]
    if key["supports_encryption"]:
        ciphertext = live.write(f"{mount}/encrypt/{name}", {"plaintext": TEXT, **context})["ciphertext"]
        checks.append((f"{mount}/decrypt/{name}", {"ciphertext": ciphertext, **context}, "plaintext", TEXT))
    if key["supports_signing"]:
        signature = live.write(f"{mount}/sign/{name}", {"input": TEXT, **context})["signature"]
        checks.append((f"{mount}/verify/{name}", {"input": TEXT, "signature": signature, **context}, "valid", True))
    return checks


@pytest.mark.parametrize("is_slow", [False, True], ids=["fast", "slow"])
def test_every_type_of_transit_key_works_after_its_mount_was_deleted(lab, origin, tmp_path, is_slow):
    client, dice, mount = connect(origin), random.Random(SEED), "all-types"  # noqa: S311
    live, created, checks = Cluster(client), set(), []
    live.write(f"sys/mounts/{mount}", {"type": "transit"})
    key_types = sorted(one for one in list_key_types(client, mount) if (one in SLOW_TYPES) == is_slow)
    for name in key_types:
        if not create_key(live, f"{mount}/keys/{name}", name, dice):
            continue
        created.add(name)
        checks += use_key(live, mount, name)
        for _rotation in range(dice.randint(0, 2)):
            live.write(f"{mount}/keys/{name}/rotate", {})
            checks += use_key(live, mount, name)
    print(f"created: {sorted(created)}; refused: {sorted(set(key_types) - created)}")  # noqa: T201 - for -rP
    assert created >= (SLOW_TYPES if is_slow else COMMON_TYPES)
    job = back_up(lab, origin, tmp_path)
    client.request("DELETE", f"sys/mounts/{mount}")
    restore(job, compare(job, [f"{mount}/"]))
    assert [path for path, body, field, value in checks if live.write(path, body)[field] != value] == []
    client.request("DELETE", f"sys/mounts/{mount}")


def create_root(live, mount, name):
    return live.write(f"{mount}/root/generate/internal", {**CA, "common_name": name, "issuer_name": name})


def create_intermediate(live, mount):
    csr = live.write(f"{mount}/intermediate/generate/internal", {**CA, "common_name": "Issuing"})["csr"]
    signed = live.write(f"{mount}/root/sign-intermediate", {"csr": csr, "ttl": "100h"})
    imported = live.write(f"{mount}/intermediate/set-signed", {"certificate": signed["certificate"]})
    return {**signed, "issuer_id": imported["imported_issuers"][0]}


def get_serial(issued):
    return int(issued["serial_number"].replace(":", ""), 16)


def revoke_new(live, mount, count):
    """Return the serial numbers of new revoked certificates."""
    live.write(f"{mount}/roles/web", {"allow_localhost": True, "key_type": "ec"})
    issued = [live.write(f"{mount}/issue/web", {"common_name": "localhost", "ttl": "1h"}) for _number in range(count)]
    for one in issued:
        live.write(f"{mount}/revoke", {"serial_number": one["serial_number"]})
    return set(map(get_serial, issued))


def read_revoked(live, mount, issuer):
    """Publish a CRL, as the last step of a restore does. Return its serial numbers."""
    live.read(f"{mount}/crl/rotate")
    crl = x509.load_pem_x509_crl(live.read(f"{mount}/issuer/{issuer}/crl")["crl"].encode())
    return {one.serial_number for one in crl}


def fill_twins(live):
    first = create_root(live, "twins", "first")
    revoked = revoke_new(live, "twins", 2)
    renewal = {"common_name": "first", "issuer_name": "second", "key_ref": first["key_id"], "ttl": "700h"}
    second = live.write("twins/root/generate/existing", renewal)
    return SimpleNamespace(first=first["issuer_id"], second=second["issuer_id"], revoked=revoked)


def fill_chain(live):
    root = create_root(live, "chain", "root")["issuer_id"]
    child = create_intermediate(live, "chain")["issuer_id"]
    live.write(f"chain/issuer/{child}", {"issuer_name": "child", "manual_chain": ["self", "root"]})
    return SimpleNamespace(root=root, child=child)


def fill_withdrawn(live):
    root, child = create_root(live, "withdrawn", "root"), create_intermediate(live, "withdrawn")
    live.write(f"withdrawn/issuer/{child['issuer_id']}/revoke", {})
    live.write("withdrawn/tidy", {"tidy_revoked_cert_issuer_associations": True})
    wait_for("the tidy has ended", lambda: live.read("withdrawn/tidy-status")["state"] == "Finished")
    return SimpleNamespace(root=root["issuer_id"], child=child["issuer_id"], serial=get_serial(child))


def fill_many(live):
    root = create_root(live, "many", "root")["issuer_id"]
    return SimpleNamespace(root=root, revoked=revoke_new(live, "many", MANY))


def fill_transit(live, product):
    live.write("transit/keys/mac", {"type": "hmac", "key_size": 32})
    live.write("transit/keys/orders", {})
    if product == "OpenBao":
        live.write("transit/keys/retired", {})
    return SimpleNamespace(hmac=live.write("transit/hmac/mac", {"input": TEXT})["hmac"])


@pytest.fixture(scope="module")
def world(lab, origin, tmp_path_factory):
    """Provide one restored node for all cases, and the facts of each mount by its name."""
    client, product = connect(origin), origin.cluster.server.product
    live = Cluster(client)
    fillers = {"twins": fill_twins, "chain": fill_chain, "withdrawn": fill_withdrawn, "many": fill_many}
    facts = {}
    for mount, fill in fillers.items():
        live.write(f"sys/mounts/{mount}", {"type": "pki"})
        facts[mount] = fill(live)
    live.write("sys/mounts/transit", {"type": "transit"})
    facts["transit"] = fill_transit(live, product)
    if product == "OpenBao":
        client.request("DELETE", "transit/keys/retired/soft-delete")
    job = back_up(lab, origin, tmp_path_factory.mktemp("kinds"))
    with job.open_sides(NEWEST, lambda _snapshot: None) as sides:
        yield SimpleNamespace(origin=origin, client=client, live=live, snapshot=sides.snapshot, **facts)


def empty_mount(world, mount):
    """Replace a live mount with an empty one. Return both sides."""
    old = world.snapshot.read_mounts()[f"sys/mounts/{mount}"]
    world.client.request("DELETE", f"sys/mounts/{mount}")
    world.live.write(f"sys/mounts/{mount}", {"type": old["type"]})
    source = Collection(old["type"], f"{mount}/", old["uuid"], old["type"])
    return Mounts(world.snapshot, source, world.live, source._replace(uuid="new"))


def list_offers(mounts):
    return [one.path.removeprefix(mounts.target.path) for one in pki.compare(mounts, Selection(["*"])) if one.action]


def restore_offers(mounts):
    for path in list_offers(mounts):
        pki.restore(mounts, path)


def compare_key(mounts, name):
    (result,) = transit.compare(mounts, Selection([f"transit/keys/{name}"]))
    return result


class Watched(Cluster):
    """A live cluster that calls a function with the path and the body before each write."""

    def __init__(self, client, watch):
        super().__init__(client)
        self.watch = watch

    def write(self, path, body):
        self.watch(path, body)
        return super().write(path, body)


def kill_after(world, mounts, is_last):
    """Return sides whose connection ends permanently after the first write for which `is_last` is true."""
    last = []

    def watch(path, body):
        if last:
            raise VaultUnreachableError("killed")
        if is_last(path, body):
            last.append(path)

    return mounts._replace(live=Watched(world.client, watch))


@pytest.mark.parametrize("name", ["first", "second"])
def test_either_twin_of_a_renewed_ca_returns_with_all_revocations(world, name):
    mounts = empty_mount(world, "twins")
    pki.restore(mounts, f"issuer/{getattr(world.twins, name)}")
    assert read_revoked(world.live, "twins", name) == world.twins.revoked


@pytest.mark.parametrize("order", [("root", "child"), ("child", "root")], ids="-".join)
def test_an_issuer_returns_with_its_manual_chain(world, order):
    mounts = empty_mount(world, "chain")
    for name in order:
        pki.restore(mounts, f"issuer/{getattr(world.chain, name)}")
    child, root = (world.live.read(f"chain/issuer/{name}") for name in ("child", "root"))
    assert child["key_id"]
    assert child["manual_chain"] == [child["issuer_id"], root["issuer_id"]]


def test_a_second_run_sets_the_chain_after_a_kill_behind_the_key(world):
    mounts = empty_mount(world, "chain")
    pki.restore(mounts, f"issuer/{world.chain.root}")
    dying = kill_after(world, mounts, lambda path, _body: path == "chain/keys/import")
    with pytest.raises(VaultUnreachableError):
        pki.restore(dying, f"issuer/{world.chain.child}")
    restore_offers(mounts)
    assert len(world.live.read("chain/issuer/child")["manual_chain"]) == 2
    assert list_offers(mounts) == []


@pytest.mark.parametrize("order", [("child", "root"), ("root", "child"), ("root",)], ids="-".join)
def test_a_revoked_intermediate_stays_revoked_and_lets_its_root_return(world, order):
    mounts = empty_mount(world, "withdrawn")
    for name in order:
        pki.restore(mounts, f"issuer/{getattr(world.withdrawn, name)}")
    assert read_revoked(world.live, "withdrawn", "root") == {world.withdrawn.serial}
    issuers = [world.live.read(f"withdrawn/issuer/{one}") for one in world.live.list_keys("withdrawn/issuers")]
    assert sum(issuer["revoked"] for issuer in issuers) == order.count("child")


def test_many_revocations_do_not_each_rebuild_the_crl(world, monkeypatch):
    monkeypatch.setattr(revocations, "_PROGRESS_STEP", MANY)
    progress, deferred = [], []
    mounts = empty_mount(world, "many")._replace(show_progress=progress.append)
    # The server refuses auto_rebuild with this expiry and the default grace period.
    world.live.write("many/config/crl", {"expiry": "2h", "auto_rebuild_grace_period": "13h"})
    before = world.live.read("many/config/crl")

    def watch(path, _body):
        if path == "many/revoke":
            deferred.append(world.live.read("many/config/crl")["auto_rebuild"])

    pki.restore(mounts._replace(live=Watched(world.client, watch)), f"issuer/{world.many.root}")
    assert deferred == [True] * MANY
    assert progress == [f"many/: revoked {MANY} of {MANY} certificates again."]
    assert world.live.read("many/config/crl") == before
    assert read_revoked(world.live, "many", "root") == world.many.revoked


@pytest.mark.parametrize("has_issuer", [False, True], ids=["with-the-issuer", "into-a-working-ca"])
def test_a_second_run_turns_auto_rebuild_off_after_a_kill(world, has_issuer):
    mounts, issuer = empty_mount(world, "many"), world.snapshot.read("many/issuer/root")
    if has_issuer:
        key = world.snapshot.read_entry(mounts.source, f"config/key/{issuer['key_id']}")["private_key"]
        imported = mounts.write("issuers/import/bundle", pem_bundle=f"{key}\n{issuer['certificate']}")
        mounts.write(f"issuer/{imported['imported_issuers'][0]}", issuer_name="root")
        for _rotation in range(2 * MANY):
            mounts.read_live("crl/rotate")
    before, left = world.live.read("many/config/crl"), set(world.many.revoked)

    def is_last(path, body):
        if path == "many/revoke":
            left.remove(x509.load_pem_x509_certificate(body["certificate"].encode()).serial_number)
        return not left

    with pytest.raises(VaultUnreachableError):
        restore_offers(kill_after(world, mounts, is_last))
    assert world.live.read("many/config/crl")["auto_rebuild"]
    restore_offers(mounts)
    assert world.live.read("many/config/crl") == before
    assert read_revoked(world.live, "many", "root") == world.many.revoked
    assert list_offers(mounts) == []


def test_a_recreated_hmac_key_is_not_taken_for_the_old_one(world):
    mounts = empty_mount(world, "transit")
    mounts.write("keys/mac", type="hmac", key_size=32)
    assert compare_key(mounts, "mac").action
    transit.restore(mounts, "keys/mac")
    assert mounts.write("verify/mac-restored", input=TEXT, hmac=world.transit.hmac)["valid"]
    assert compare_key(mounts, "mac").status == "same"
    mounts.write("keys/mac-restored/rotate")
    assert compare_key(mounts, "mac").status == "newer"
    mounts.write("keys/mac-restored/config", min_decryption_version=2)
    assert compare_key(mounts, "mac").action


def test_a_token_that_may_only_read_compares_all_keys_but_hmac_keys(world):
    mounts, root = empty_mount(world, "transit"), world.origin.cluster.client()
    mounts.write("keys/mac", type="hmac", key_size=32)
    root.sys.create_or_update_policy("reader", 'path "transit/*" { capabilities = ["list", "read"] }')
    client = connect(world.origin)
    client.token = root.auth.token.create(policies=["reader"])["auth"]["client_token"]
    mounts = mounts._replace(live=Cluster(client))
    assert [compare_key(mounts, name).status for name in ("mac", "orders")] == ["unreadable", "missing"]


@pytest.mark.openbao
@pytest.mark.parametrize("name", ["orders", "mac"])
def test_a_soft_deleted_key_is_reported_with_the_way_back(world, name):
    mounts = empty_mount(world, "transit")
    transit.restore(mounts, f"keys/{name}")
    world.client.request("DELETE", f"transit/keys/{name}/soft-delete")
    result = compare_key(mounts, name)
    assert (result.status, result.action) == ("changed", "")
    world.live.write(re.findall(r"transit/\S+/soft-delete-restore", result.detail)[0], {})
    assert compare_key(mounts, name).status == "same"


@pytest.mark.openbao
def test_a_key_that_was_soft_deleted_in_the_snapshot_returns_so(world):
    mounts = empty_mount(world, "transit")
    assert "soft-delete-restore" in transit.restore(mounts, "keys/retired").todo.advice
    assert mounts.read_live("keys/retired")["soft_deleted"]


@pytest.mark.vault
def test_a_backup_above_the_limit_names_the_option_of_the_listener(world):
    def pad(_path, body):
        """Simulate thousands of versions with white space."""
        body["backup"] = base64.b64encode(base64.b64decode(body["backup"]) + b" " * 2**20).decode()

    mounts = empty_mount(world, "transit")._replace(live=Watched(world.client, pad))
    with pytest.raises(SecretsError, match="max_json_string_value_length"):
        transit.restore(mounts, "keys/orders")
