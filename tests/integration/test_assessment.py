# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a real cluster, cause each disaster, and compare the outcome with the verdict.

The sites are simulated: everything runs on one machine, and the options of the store name two regions.
"""

import itertools
import json
import os
import shutil
import subprocess
import sys
from contextlib import suppress
from dataclasses import replace
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.offline import escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.offline.node import download, restored_node
from ansible_collections.custodes.security_dr.plugins.module_utils.offline.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.offline.workspace import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import access, names
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.assessment import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.assessment_stores import locate_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from botocore.exceptions import ClientError
from lab.cloud import SeaweedFS
from lab.playbook import ROOT, Playbook, make_origin, take_snapshot
from lab.processes import LabError, free_port, wait_for
from lab.quorum import QuorumRecovery
from lab.recovery import Recovery
from lab.restored import node_options

ROLE = names.get_role_path(names.RECOVERY)
_numbers = itertools.count()


class World:
    """A hand-made cluster and an empty bucket. `reset` brings both back after a disaster."""

    def __init__(self, lab, s3, name, **options):
        self.lab, self.s3 = lab, s3
        self.origin = make_origin(lab, name, database=False, wait_voters=True, **options)
        self.cluster = self.origin.cluster
        self.cluster.stop()
        self.configs = {node: node.config_file.read_text() for node in self.cluster.nodes}
        for node in self.cluster.nodes:
            shutil.copytree(node.data, node.directory / "original")
        self.is_dirty = True

    def reset(self, directory):
        cluster, origin = self.cluster, self.origin
        if self.is_dirty:
            cluster.destroy()
            cluster.root_token, cluster.keys, cluster.threshold = origin.root_token, list(origin.keys), origin.threshold
            for node, config in self.configs.items():
                shutil.copytree(node.directory / "original", node.data)
                node.config_file.write_text(config)
            cluster.start()
            if not cluster.auto_unseal:
                cluster.unseal_all()
            cluster.wait_ready_all()
            wait_for("every voter is healthy", self._is_healthy)
        self.is_dirty, self.directory, self.login = False, directory, {}
        self.use_bucket()
        return self

    def _is_healthy(self):
        state = self.cluster.client().read("sys/storage/raft/autopilot/state")["data"]
        return state["healthy"] and len(state["voters"]) == len(self.cluster.nodes)

    def use_bucket(self, **settings):
        s3 = self.s3
        self.store = {
            "type": "s3",
            "bucket": s3.create_bucket(f"assessed-{next(_numbers)}", **settings),
            "prefix": "prod",
            "region": s3.region,
            "vault_region": "site-a",
            "endpoint_url": s3.endpoint,
            "access_key": s3.access_key,
            "secret_key": s3.secret_key,
            "server_side_encryption": "none",
        }

    @property
    def connection(self):
        return Connection(self.cluster.addresses[0], str(self.cluster.ca_file), proxies={}, retries=0)

    def assess(self, token=None, stores=None):
        """Return the disasters and the findings by ID. An empty token means none."""
        token = self.origin.root_token if token is None else token
        # The developer's ~/.vault-token must not be found.
        with mock.patch.dict(os.environ, HOME=str(self.directory)):
            result = assess(self.connection, {"token": token or None}, {}, [self.store] if stores is None else stores)
        return {one["id"]: one for one in (*result["disasters"], *result["findings"])}

    def untouched(self):
        pass

    def cron(self):
        """Upload a snapshot as a script does: with a name of its own, and without a manifest."""
        file = take_snapshot(self.cluster, self.directory / "cron", manifest=False)
        self.s3.s3().put_object(Bucket=self.store["bucket"], Key="prod/raft.snap", Body=file.read_bytes())

    def protected(self):
        """Run the cores of protect_vault: create the logins, and take the first snapshot with one of them."""
        self.is_dirty = True
        admin = VaultClient(self.connection, self.origin.root_token).for_leader()
        for change in access.plan_objects(admin, ROLE):
            access.apply(admin, change)
        self.login = access.issue_login(admin, names.RECOVERY)
        vault = {"url": admin.connection.url, "ca_cert": str(self.cluster.ca_file), "proxies": {}}
        config = {
            "vault": {**vault, **access.issue_login(admin, names.SNAPSHOT)},
            "destinations": [self.store],
            "state_directory": str(self.directory / "state"),
            "recovery_role": ROLE,
        }
        assert run_job(config, {}).snapshot

    def locked(self):
        self.use_bucket(locked=True)
        self.store.update(object_lock_mode="COMPLIANCE", object_lock_days=1)
        self.protected()

    def escrowed(self):
        self.protected()
        options = node_options(self.lab, self.cluster, self.directory)
        request = escrow.Request(
            source=take_snapshot(self.cluster, self.directory / "source"),
            shares=self.origin.keys[:2],
            seal={self.cluster.seal_type: {**options["seal_options"], **options["seal_credentials"]}},
            stores=[open_store(locate_escrow(self.store))],
            canaries=[],
            must_not_reach=[],
            binary=options["vault_binary"],
            work_directory=self.directory,
            timeout=120,
        )
        escrow.run(request, os.environ, check_mode=False)

    def is_readable(self):
        with suppress(LabError):
            node = self.cluster.wait_active(30 if any(node.pid for node in self.cluster.nodes) else 0)
            return _read_secret(node.client(self.origin.root_token)) == self.origin.seed.value
        return False

    def recover(self, store, auth, **settings):
        """Destroy all nodes, and return whether a recovery verifies a canary."""
        self.is_dirty = True
        self.cluster.wipe_and_start()
        canary = names.CANARY if self.login else self.origin.seed.canary
        directory = self.directory / f"run-{next(_numbers)}"
        recovery = Recovery.of(self.origin, directory, snapshot="latest", store=store, auth=auth, canaries=[canary])
        outcome = recovery.run(**settings)
        sys.stdout.write(outcome.output)
        return outcome.rc == 0

    def cluster_lost(self):
        return self.recover(self.store, self.login or {"token": self.origin.root_token}) and self.is_readable()

    def no_login(self):
        """The operator has only the key shares, and the login that protect_vault has issued."""
        return self.recover(self.store, self.login)

    def node_lost(self):
        self.is_dirty = True
        node = self.cluster.leader()
        node.kill()
        shutil.rmtree(node.data)
        return self.is_readable()

    def site_lost(self):
        """Lose all nodes but one, and then that one too."""
        self.is_dirty = True
        for node in self.cluster.nodes[1:]:
            node.kill()
            shutil.rmtree(node.data)
            node.data.mkdir(mode=0o700)
        wait_for("the quorum is lost", lambda: self.cluster.nodes[0].health() != 200)
        quorum = QuorumRecovery.of_cluster(
            self.cluster,
            self.origin.inventory,
            self.directory / "quorum",
            quorum_lost=["vault-2", "vault-3"],
            key_shares=list(self.origin.keys[:2]),
            auth={"token": self.origin.root_token},
            canaries=[self.origin.seed.canary],
        ).run()
        assert quorum.rc == 0, quorum.output
        assert self.is_readable()
        return self.cluster_lost()

    def seal_key_lost(self):
        self.is_dirty = True
        if not self.cluster.auto_unseal:
            self.cluster.stop()
            self.cluster.start()
            self.cluster.unseal_all(self.origin.keys[1:])
            return self.is_readable()
        self.cluster.configure(seal=None)
        stores = (locate_escrow(self.store), self.store)
        return any(self.recover(store, self.login, seal="shamir") for store in stores) and self.is_readable()

    def secret_deleted(self):
        self.is_dirty = True
        client = self.cluster.client()
        client.delete("secret/metadata/dr/canary")
        assert _read_secret(client) is None
        options = node_options(self.lab, self.cluster, self.directory / "node")
        node = NodeOptions.from_options({**options, "key_shares": list(self.origin.keys[:2])})
        with suppress(CustodesError), workspace(node.directory) as directory:
            snapshot = download([open_store(self.store)], "latest", directory)
            with restored_node(node, snapshot, os.environ) as restored:
                client.secrets.kv.v2.create_or_update_secret("dr/canary", _read_secret(restored.client.hvac))
        return self.is_readable()

    def credentials_stolen(self):
        """Delete every version with the backup's credentials, and recover from what is left."""
        s3, bucket = self.s3.s3(), self.store["bucket"]
        for version in s3.list_object_versions(Bucket=bucket)["Versions"]:
            with suppress(ClientError):
                s3.delete_object(
                    Bucket=bucket, Key=version["Key"], VersionId=version["VersionId"], BypassGovernanceRetention=True
                )
        return self.cluster_lost()


def _read_secret(client):
    return ((client.read("secret/data/dr/canary") or {}).get("data") or {}).get("data")


@pytest.fixture(scope="module")
def worlds(lab, tmp_path_factory):
    """Return a function that starts each kind of cluster once."""
    s3, started = SeaweedFS(tmp_path_factory.mktemp("seaweedfs")), {}
    kinds = {"one": {"nodes": 1}, "three": {"nodes": 3}, "shamir": {"nodes": 1, "awskms": False}}

    def get(kind):
        if kind not in started:
            started[kind] = World(lab, s3, f"assessed-{kind}", **kinds[kind])
        return started[kind]

    s3.start()
    yield get
    s3.kill()
    for world in started.values():
        world.cluster.stop()


@pytest.fixture
def world(worlds, tmp_path):
    return worlds("one").reset(tmp_path)


def extra(*values):
    return pytest.param(*values, marks=pytest.mark.extra)


def test_playbook_writes_the_report_and_nothing_else(world, tmp_path):
    world.cron()
    cluster, s3, bucket = world.cluster, world.s3.s3(), world.store["bucket"]

    def read_state():
        index = cluster.client().read("sys/leader")["raft_committed_index"]
        return index, s3.list_object_versions(Bucket=bucket)["Versions"]

    (tmp_path / "empty.cfg").touch()
    env = {
        "VAULT_ADDR": cluster.addresses[0],
        "VAULT_CACERT": str(cluster.ca_file),
        "VAULT_TOKEN": cluster.root_token,
        "ANSIBLE_CONFIG": str(tmp_path / "empty.cfg"),
        "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv/collections"),
    }
    variables = {"vault_store": world.store, "vault_rpo": "30m", "vault_assess_fail_on": "fails"}
    playbook = Playbook(variables, tmp_path / "run", name="custodes.security_dr.assess_vault", env=env)
    before = read_state()

    run = playbook.run()

    assert read_state() == before
    assert run.rc == 2, run.output
    files = [(playbook.cwd / f"vault-assessment.{kind}").read_text() for kind in ("json", "html")]
    result = json.loads(files[0])
    rows = {one["id"]: one for one in result["disasters"]}
    assert (result["format"], result["objective_seconds"]) == (1, 1800)
    assert (rows["cluster_lost"]["verdict"], rows["node_lost"]["verdict"]) == ("survives", "fails")
    assert all(row["fix"] in run.output and row["title"] in run.output for row in rows.values())
    assert world.s3.endpoint in rows["credentials_stolen"]["fix"]
    for secret in (cluster.root_token, world.s3.access_key, world.s3.secret_key):
        assert secret not in "".join([run.output, *files])


def test_the_documented_policy_sees_what_a_weak_token_cannot(world):
    world.cron()
    admin = world.cluster.client()
    policy = (ROOT / "docs/reference/assessment.md").read_text().split("```hcl\n")[1].split("```")[0]
    admin.sys.create_or_update_policy("assess", policy)
    weak, enough = (
        admin.auth.token.create(policies=[name], no_default_policy=True)["auth"]["client_token"]
        for name in ("nothing", "assess")
    )
    for token in ("", weak, "hvs.invalid"):
        rows = world.assess(token)
        for name, path in (("node_lost", "sys/storage/raft/autopilot/state"), ("cluster_lost", "sys/mounts")):
            assert rows[name]["verdict"] == "unknown"
            assert path in rows[name]["permission"]
    verdicts = [{name: row.get("verdict") for name, row in world.assess(one).items()} for one in (enough, None)]
    assert verdicts[0] == verdicts[1]
    assert "unknown" not in verdicts[0].values()


def test_an_unreachable_cluster_is_unknown(world):
    world.cron()
    connection = replace(world.connection, url=f"https://127.0.0.1:{free_port()}")
    result = assess(connection, {}, {}, [world.store])
    assert result["cluster"]["problem"]
    assert "survives" not in {row["verdict"] for row in result["disasters"]}


def test_a_listener_certificate_from_the_cluster_itself_is_found(world):
    assert not {"certificate_from_cluster", "certificate_expires"} & set(world.assess())
    world.is_dirty = True
    admin, node = world.cluster.client(), world.cluster.nodes[0]
    admin.sys.enable_secrets_engine("pki", path="internal-ca")
    admin.write("internal-ca/root/generate/internal", common_name="root", key_type="ec", not_before_duration="24h")
    admin.write("internal-ca/roles/node", allow_any_name=True, key_type="ec", not_before_duration="10h")
    issued = admin.write("internal-ca/issue/node", common_name="localhost", ip_sans="127.0.0.1", ttl="1h")["data"]
    config = json.loads(node.config_file.read_text())
    for name, content in (
        ("cert", issued["certificate"]),
        ("key", issued["private_key"]),
        ("ca", issued["issuing_ca"]),
    ):
        (world.directory / name).write_text(content)
    port = free_port()
    files = {f"tls_{name}_file": str(world.directory / name) for name in ("cert", "key")}
    world.cluster.configure(listener=[config["listener"], {"tcp": {"address": f"127.0.0.1:{port}", **files}}])
    world.cluster.restart()

    connection = Connection(f"https://127.0.0.1:{port}", str(world.directory / "ca"), proxies={})
    findings = assess(connection, {"token": world.origin.root_token}, {})["findings"]

    assert [(one["id"], one["checked"]) for one in findings if one["id"] != "no_audit_device"] == [
        ("certificate_expires", True),
        ("certificate_from_cluster", True),
    ]


@pytest.mark.parametrize(
    ("kind", "disaster", "stage", "expected"),
    [
        ("one", "node_lost", "untouched", "fails"),
        ("one", "cluster_lost", "untouched", "fails"),
        ("one", "cluster_lost", "protected", "survives"),
        ("one", "secret_deleted", "untouched", "fails"),
        ("one", "secret_deleted", "protected", "survives"),
        ("one", "credentials_stolen", "protected", "fails"),
        ("one", "credentials_stolen", "locked", "survives"),
        extra("one", "credentials_stolen", "cron", "fails"),
        extra("one", "cluster_lost", "cron", "survives"),
        # Whether key shares can generate a root token depends on the product.
        pytest.param("one", "no_login", "cron", None, marks=[pytest.mark.extra, pytest.mark.both_products]),
        extra("one", "no_login", "protected", "survives"),
        extra("one", "seal_key_lost", "cron", "fails"),
        extra("one", "seal_key_lost", "protected", "fails"),
        extra("one", "seal_key_lost", "escrowed", "survives"),
        extra("shamir", "seal_key_lost", "untouched", "survives"),
        extra("shamir", "cluster_lost", "protected", "survives"),
        extra("three", "node_lost", "untouched", "survives"),
        extra("three", "site_lost", "untouched", "fails"),
        extra("three", "site_lost", "protected", "survives"),
    ],
)
def test_the_verdict_is_the_outcome(worlds, tmp_path, kind, disaster, stage, expected):
    world = worlds(kind).reset(tmp_path)
    getattr(world, stage)()
    row = world.assess()[disaster]

    outcome = "survives" if getattr(world, disaster)() else "fails"

    assert row["verdict"] == outcome == (expected or outcome), row["why"]


@pytest.mark.extra
def test_a_snapshot_of_another_cluster_and_a_sealed_cluster(worlds, world, tmp_path):
    other = worlds("shamir").reset(tmp_path)
    other.cron()
    assert world.assess(stores=[other.store])["cluster_lost"]["verdict"] == "fails"
    other.is_dirty = True
    other.cluster.client().sys.seal()
    rows = other.assess()
    assert {rows[name]["verdict"] for name in ("node_lost", "cluster_lost", "no_login")} == {"unknown"}


@pytest.mark.extra
def test_file_storage_is_found(worlds, tmp_path):
    world = worlds("shamir").reset(tmp_path)
    world.is_dirty = True
    world.cluster.destroy()
    world.cluster.configure(storage={"file": {"path": str(tmp_path / "files")}}, cluster_addr=None)
    world.cluster.start()
    node = world.cluster.nodes[0].client()
    keys = node.sys.initialize(secret_shares=1, secret_threshold=1)
    node.sys.submit_unseal_key(keys["keys"][0])
    world.cluster.wait_active()
    rows = world.assess(keys["root_token"])
    assert "not_raft" in rows
    assert [rows[name]["verdict"] for name in ("node_lost", "cluster_lost", "seal_key_lost")] == [
        "fails",
        "unknown",
        "fails",
    ]


@pytest.mark.extra
@pytest.mark.vault
def test_the_pasted_fix_for_the_seal_key_works(world, tmp_path):
    """The additions replace the prompt, and select the lab's binary and KMS."""
    store = tmp_path / "my snapshots"
    take_snapshot(world.cluster, store)
    row = world.assess(stores=[str(store)])["seal_key_lost"]
    assert row["verdict"] == "fails"
    additions = tmp_path / "additions.json"
    shares, binary = world.origin.keys[:2], str(world.cluster.server.path)
    additions.write_text(json.dumps({"vault_escrow_key_shares": shares, "vault_escrow_binary": binary}))
    env = {"VAULT_CACERT": str(world.cluster.ca_file), "VAULT_TOKEN": world.origin.root_token}
    moto = world.lab.moto
    playbook = Playbook({}, tmp_path / "run", env={**env, **moto.environment})
    command = row["fix"].replace("vault_escrow_seal=", f"vault_escrow_seal=endpoint={moto.endpoint},")
    run = subprocess.run(
        ["sh", "-c", f"{command} -e @{additions}"],
        env=playbook.environment,
        cwd=playbook.cwd,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 0, run.stdout + run.stderr
    assert world.assess(stores=[str(store)])["seal_key_lost"]["verdict"] == "survives"
