# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Deleted mounts and keys come back to a live cluster that is in use."""

import base64
import json
import socket
import ssl
import threading
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SecretsError,
    VaultApiError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.plan import Plan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.writer import (
    Writer,
    sort_for_restore,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from cryptography import x509
from integration.comparison import run_comparison
from integration.test_snapshot_reader import connect, wait_until_served
from lab.operator_shell import create_home, type_command
from lab.playbook import Playbook, make_origin, take_snapshot
from lab.restored import create_login, node_options, read_policy
from lab.stores import open_store

pytestmark = pytest.mark.both_products
TEXT = base64.b64encode(b"card 4242").decode()
MOUNTS = {"transit": "transit", "pki": "pki", "pki_int": "pki", "ssh": "ssh", "team": "kv"}
PATHS = [f"{mount}/" for mount in MOUNTS]
TRANSIT_KEYS = {
    "orders": {},
    "convergent": {"derived": True, "convergent_encryption": True},
    "orders-restored": {},
    "signer": {"type": "ecdsa-p256"},
    "mac": {"type": "hmac", "key_size": 32},
}
URLS = {"crl_distribution_points": ["http://pki.example.com/{{issuer_id}}/crl"], "enable_templating": True}


def enable(live, mount):
    options = {"version": "2"} if mount == "team" else {}
    config = {"max_lease_ttl": "87600h", "audit_non_hmac_request_keys": ["common_name"]}
    live.write(
        f"sys/mounts/{mount}", {"type": MOUNTS[mount], "description": mount, "config": config, "options": options}
    )


def issue(live):
    return live.write("pki_int/issue/web", {"common_name": "localhost", "ttl": "1h"})


def fill(client):
    """Return what the applications keep."""
    live = Cluster(client)
    for mount in MOUNTS:
        enable(live, mount)
    wait_until_served(client, "team")
    live.write("team/config", {"max_versions": 4})
    live.write("team/data/db", {"data": {"password": "hunter2"}})
    for name, settings in TRANSIT_KEYS.items():
        live.write(f"transit/keys/{name}", settings)
    ciphertext = live.write("transit/encrypt/orders", {"plaintext": TEXT})["ciphertext"]
    live.write("transit/keys/orders/rotate", {})
    live.read("transit/wrapping_key")
    public_key = live.read("transit/keys/signer")["keys"]["1"]["public_key"]
    live.write("transit/keys/public/import", {"type": "ecdsa-p256", "public_key": public_key})
    live.write("transit/config/keys", {"disable_upsert": True})
    ca = {"key_type": "ec", "ttl": "8760h"}
    live.write("pki/root/generate/internal", {**ca, "common_name": "Spare", "issuer_name": "spare"})
    root = live.write(
        "pki/root/generate/internal", {**ca, "common_name": "Root", "issuer_name": "root", "key_name": "k"}
    )
    live.write("pki/config/issuers", {"default": "root", "default_follows_latest_issuer": True})
    live.write("pki/keys/generate/internal", {"key_type": "ec", "key_name": "next"})
    csr = live.write("pki_int/intermediate/generate/internal", {"common_name": "Issuing", "key_type": "ec"})["csr"]
    signed = live.write("pki/root/sign-intermediate", {"csr": csr, "format": "pem_bundle", "ttl": "720h"})
    live.write("pki_int/intermediate/set-signed", {"certificate": f"{signed['certificate']}\n{root['certificate']}"})
    live.write("pki/issuer/root", {"issuer_name": "root", "manual_chain": ["self", "spare"]})
    issuer_id = live.read("pki_int/config/issuers")["default"]
    live.write(f"pki_int/issuer/{issuer_id}", {"issuer_name": "issuing", "leaf_not_after_behavior": "truncate"})
    live.write("pki_int/config/urls", URLS)
    live.write("pki_int/config/crl", {"expiry": "24h"})
    live.write("pki_int/config/auto-tidy", {"enabled": True, "tidy_cert_store": True})
    live.write("pki_int/roles/web", {"allow_localhost": True, "key_type": "ec", "issuer_ref": issuer_id})
    revoked = issue(live)
    live.write("pki_int/revoke", {"serial_number": revoked["serial_number"]})
    for _rotation in range(12):
        live.read("pki_int/crl/rotate")
    ssh_key = live.write("ssh/config/ca", {"key_type": "ssh-ed25519"})["public_key"]
    live.write("ssh/roles/ops", {"key_type": "ca", "allow_user_certificates": True, "allowed_users": "*", "ttl": "5m"})
    return SimpleNamespace(
        ciphertext=ciphertext, root=root["certificate"], revoked=revoked, crl=read_crl(live), ssh_key=ssh_key
    )


def read_crl(live, issuer="default"):
    return live.read(f"pki_int/issuer/{issuer}/crl")["crl"]


def get_number(crl):
    return x509.load_pem_x509_crl(crl.encode()).extensions.get_extension_for_class(x509.CRLNumber).value.crl_number


def describe(live):
    """Return what must be as before."""
    paths = [
        "team/config",
        "team/data/db",
        "transit/config/keys",
        "ssh/roles/ops",
        "pki/cert/ca_chain",
        "pki_int/cert/ca_chain",
    ]
    paths += [f"pki_int/config/{name}" for name in ("urls", "crl", "auto-tidy")]
    state = {path: live.read(path) for path in paths}
    del state["team/data/db"]["metadata"]
    state |= {name: live.read(f"transit/keys/{name}") | {"restore_info": None} for name in TRANSIT_KEYS}
    state |= {mount: live.read_mounts()[f"sys/mounts/{mount}"] | {"uuid": None} for mount in MOUNTS}
    for kind in ("issuer", "key"):
        state[kind] = sorted(one[f"{kind}_name"] for one in live.list_keys(f"pki/{kind}s").values())
    return state | {"issuing": live.read("pki_int/issuer/issuing")["leaf_not_after_behavior"]}


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    directory = tmp_path_factory.mktemp("keys")
    origin = make_origin(lab, "keys", nodes=1, awskms=False, database=False)
    namespace = "unit" if origin.cluster.server.product == "OpenBao" else ""
    if namespace:
        connect(origin).request("POST", f"sys/namespaces/{namespace}")
    kept = {name: fill(connect(origin, name)) for name in {"", namespace}}
    live = Cluster(connect(origin))
    node = node_options(lab, origin.cluster, directory / "work") | {"key_shares": list(origin.keys)}
    login = create_login(origin.cluster)
    take_snapshot(origin.cluster, directory / "store")
    store = {"type": "filesystem", "path": str(directory / "store")}
    yield SimpleNamespace(
        origin=origin,
        live=live,
        kept=kept,
        node=node,
        login=login,
        store=store,
        namespace=namespace,
        before=describe(live),
    )
    origin.cluster.stop()


def destroy(world, namespace=""):
    for mount in (*MOUNTS, "ssh-restored"):
        connect(world.origin, namespace).request("DELETE", f"sys/mounts/{mount}")


def make_job(world, directory, namespace="", client=None, **options):
    node = replace(NodeOptions.from_options(world.node), namespace=namespace, **options)
    client = client or connect(world.origin, namespace)
    return single_secrets.Job(lambda: nullcontext(client), [open_store(world.store)], node, directory, 0, {})


def compare(job, paths=PATHS):
    return run_comparison(job, NEWEST, Selection(paths), allow_other_cluster=True)


def restore(job, comparison, grants=None):
    grants = comparison["grants"] if grants is None else grants
    arguments = (comparison["comparison_id"], comparison["confirmation"], grants, "")
    result = single_secrets.run_restore(job, *arguments, check_mode=False)
    assert "failed" not in result, result["msg"]
    return result


@contextmanager
def writing(live):
    stop, written = threading.Event(), []

    def write():
        while not stop.wait(0.1):
            live.write(f"kv1/busy/{len(written)}", {"value": "x"})
            written.append(str(len(written)))

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    assert set(live.list_keys("kv1/busy/")) == set(written) != set()


def shake_hands(directory, root, crl, issued):
    """Connect a client that trusts the root, and checks the CRL, with a server that has this certificate."""
    (directory / "server.pem").write_text(
        "\n".join([issued["private_key"], issued["certificate"], issued["issuing_ca"]])
    )
    (directory / "trust.pem").write_text(f"{root}\n{crl}")
    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=directory / "trust.pem")
    server.load_cert_chain(directory / "server.pem")
    client.verify_flags = ssl.VERIFY_CRL_CHECK_LEAF
    near, far = socket.socketpair()

    def serve():
        with suppress(OSError), server.wrap_socket(far, server_side=True) as connection:
            connection.recv(1)

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        client.wrap_socket(near, server_hostname="localhost").close()
    finally:
        thread.join()


def assert_all_is_back(live, kept, directory):
    assert live.write("transit/decrypt/orders", {"ciphertext": kept.ciphertext})["plaintext"] == TEXT
    shake_hands(directory, kept.root, read_crl(live), issue(live))
    with pytest.raises(ssl.SSLCertVerificationError, match="revoked"):
        shake_hands(directory, kept.root, read_crl(live), kept.revoked)
    assert get_number(read_crl(live)) > get_number(kept.crl)
    assert live.read("ssh/config/ca")["public_key"].split() == kept.ssh_key.split()
    assert live.write("ssh/sign/ops", {"public_key": kept.ssh_key, "valid_principals": "ops"})["signed_key"]


def test_the_playbook_brings_back_destroyed_mounts_under_a_writer(world, tmp_path):
    destroy(world)
    cluster = world.origin.cluster
    plan = compare(make_job(world, tmp_path / "plan"))
    assert sum("destroyed on purpose" in one for one in plan["questions"].values()) == len(TRANSIT_KEYS) + 6
    assert "pki_int/: Issuers and keys get new IDs" in " ".join(plan["table"])
    policies = ["custodes-restored", "custodes-write-back", "custodes-keys"]
    for name in policies:
        text = read_policy(name)
        others = text.replace('"pki/', '"pki_int/').replace('"secret/', '"team/')
        cluster.client().sys.create_or_update_policy(f"own-{name}", text + others)
    token = cluster.client().auth.token.create(policies=[f"own-{name}" for name in policies])["auth"]["client_token"]
    own = {"node": world.node, "paths": PATHS, "directory": str(tmp_path / "out")}
    own |= {"vault": {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": token}}
    own |= {"confirm": plan["confirmation"], "confirm_grants": plan["grants"]}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    with writing(world.live):
        run = Playbook(variables, tmp_path / "run", None, "playbooks/recover_vault_secrets.yml").run("-vvv")
    assert run.rc == 0, run.output[-5000:]
    assert "Its certificates have URLs with its old ID" in run.flat_output
    assert_all_is_back(world.live, world.kept[""], tmp_path)
    assert describe(world.live) == world.before
    texts = [run.output, *(file.read_text() for file in (tmp_path / "out").iterdir())]
    assert not [text for text in texts if "PRIVATE KEY" in text or "archived_keys" in text or "hunter2" in text]
    again = compare(make_job(world, tmp_path / "plan"), [path for path in PATHS if path != "team/"])
    assert again["differences"] == []


class Dying(Cluster):
    """Simulates a kill: the connection ends for good after some writes."""

    writes = 0

    def write(self, path, body):
        self.writes -= 1
        if self.writes < 0:
            raise VaultUnreachableError("killed")
        return super().write(path, body)


def test_a_run_that_dies_after_any_write_can_be_repeated(world, tmp_path):
    namespace, paths = world.namespace, Selection(["transit/", "pki/", "pki_int/", "ssh/"])
    destroy(world, namespace)
    dying, live = Dying(connect(world.origin, namespace)), Cluster(connect(world.origin, namespace))
    with make_job(world, tmp_path, namespace).open_sides(NEWEST, lambda _snapshot: None) as sides:
        writes, previous = 0, None
        for _run in range(200):
            left = [one for one in Plan(sides.snapshot, live, paths, "").compare() if one.action]
            if not left:
                break
            # Each run gets one write further than the one before it.
            writes = writes + 1 if left == previous else 1
            dying.writes, previous = writes, left
            writer = Writer(sides.snapshot, dying, None)
            with suppress(VaultUnreachableError):
                for one in sort_for_restore(left):
                    writer.write(one)
    assert not left
    assert_all_is_back(live, world.kept[namespace], tmp_path)
    assert live.read("pki/issuer/default")["issuer_name"] == "root"
    assert live.read("pki/config/issuers")["default_follows_latest_issuer"]
    assert live.read("pki_int/config/urls")["crl_distribution_points"] == URLS["crl_distribution_points"]


def test_new_keys_of_the_same_names_stay(world, tmp_path):
    destroy(world)
    live, kept = world.live, world.kept[""]
    for mount in ("transit", "pki", "ssh"):
        enable(live, mount)
    live.write("transit/keys/orders", {})
    live.write(
        "pki/root/generate/internal", {"common_name": "New", "key_type": "ec", "issuer_name": "root", "key_name": "k"}
    )
    live.write("pki/config/issuers", {"default": "root", "default_follows_latest_issuer": True})
    live.write("ssh/config/ca", {"key_type": "ssh-ed25519"})
    paths = ("transit/keys/orders", "pki/issuer/default", "pki/config/issuers", "ssh/config/ca")
    before = [live.read(path) for path in paths]
    job, selected = make_job(world, tmp_path, **world.login), ["transit/keys/orders", "pki/", "ssh/"]
    summary = " ".join(map(str.strip, restore(job, compare(job, selected))["summary"]))
    assert [live.read(path) for path in paths] == before
    assert "the live default was left alone" in summary
    assert live.write("transit/decrypt/orders-restored-2", {"ciphertext": kept.ciphertext})["plaintext"] == TEXT
    assert live.read("pki/issuer/root-restored")["certificate"].strip() == kept.root.strip()
    assert live.read("ssh-restored/config/ca")["public_key"].split() == kept.ssh_key.split()
    assert live.read("ssh-restored/roles/ops") == world.before["ssh/roles/ops"]
    assert compare(job, selected)["grants"] == ["pki/config/issuers"]


def test_a_call_that_names_no_key_restores_none(world, tmp_path):
    destroy(world)
    connect(world.origin).request("DELETE", "secret/metadata/app/api")
    job = make_job(world, tmp_path)
    comparison = compare(job, ["secret/app/api", "transit/"])
    assert comparison["confirmation"] == f"{len(TRANSIT_KEYS) + 3} keys"
    restored = [one["path"] for one in restore(job, comparison, grants=[])["objects"]]
    assert restored == ["sys/mounts/transit", "secret/app/api"]
    assert not list(world.live.list_keys("transit/keys"))
    restore(job, compare(job, ["transit/"]), grants=["transit/keys/signer"])
    assert list(world.live.list_keys("transit/keys")) == ["signer"]
    with pytest.raises(VaultApiError, match="not exportable"):
        world.live.read("transit/export/signing-key/signer")


def test_a_crl_is_not_restored_without_its_issuer(world, tmp_path):
    destroy(world)
    job = make_job(world, tmp_path)
    result = restore(job, compare(job, ["pki_int/"]), grants=[])
    assert {one["path"]: one["result"] for one in result["objects"]}["pki_int/crl"] == "not restored"


def test_unreadable_keys_are_an_error_if_their_mount_was_named(world, tmp_path):
    destroy(world)
    enable(world.live, "transit")
    root = world.origin.cluster.client()
    root.sys.create_or_update_policy("without-keys", read_policy("custodes-restored"))
    client = connect(world.origin)
    client.token = root.auth.token.create(policies=["without-keys"])["auth"]["client_token"]
    job = make_job(world, tmp_path, client=client)
    assert compare(job, ["secret/app/database", "transit/"])["unrestorable"] == 1
    assert compare(job, ["secret/app/database", "trans*"])["unrestorable"] == 0


def test_the_operator_answers_for_each_key_on_a_terminal(world, tmp_path):
    destroy(world)
    cluster, paths = world.origin.cluster, ["transit/keys/orders", "transit/keys/mac"]
    own = {"node": world.node, "paths": paths, "directory": str(tmp_path / "out")}
    own |= {"vault": {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": cluster.root_token}}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    (tmp_path / "own.json").write_text(json.dumps(variables))
    answers = {"Objects to write": "yes", r"orders \(transit key": "yes", r"mac \(transit key": "no"}
    command = "ansible-playbook custodes.security_dr.recover_vault_secrets -e @own.json"
    run = type_command(command, tmp_path, create_home(tmp_path, has_collection=True), answers)
    assert run.rc == 0, run.output
    assert list(world.live.list_keys("transit/keys")) == ["orders"]


def test_keys_go_to_no_other_cluster(world, lab, tmp_path):
    other = make_origin(lab, "other", nodes=1, awskms=False, database=False)
    with pytest.raises(SecretsError, match="only to the cluster that the snapshot is from"):
        compare(make_job(world, tmp_path, client=connect(other)), ["transit/"])
    other.cluster.stop()
