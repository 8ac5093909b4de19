# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A hand-made cluster with a bucket: give it a history, assess it, and cause each disaster.

The sites are simulated: everything runs on one machine, and the options of the store name two regions.
"""

import base64
import itertools
import json
import os
import secrets
import shutil
import sys
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta, timezone
from unittest import mock

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Regions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node import restored_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.download import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import own_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection

from .backup import rekey
from .cloud import steal
from .playbook import make_origin, take_snapshot
from .processes import LabError, wait_for
from .quorum import QuorumRecovery
from .recovery import Recovery
from .restored import node_options
from .stores import locate_escrow, open_store, specs

ROLE = own_objects.get_role_path(own_objects.RECOVERY)
ANY_AGE = 10**9
_numbers = itertools.count()


class World:
    """A cluster and an empty bucket. `reset` brings both back after a disaster.

    Attributes:
        shares: the key shares that the operator has today.
        login: the login in the operator's kit, if there is one.
        transit: the cluster that has the key of a transit seal. It is in the same site.
    """

    def __init__(self, lab, s3, name, *, transit=False, **options):
        self.lab, self.s3, self.transit = lab, s3, None
        if transit:
            options["seal"] = self._start_transit(f"{name}-transit")
        self.origin = make_origin(lab, name, database=False, wait_voters=True, **options)
        self.cluster, self.shares = self.origin.cluster, list(self.origin.keys[:2])
        self._saved = {}
        self.save("original")

    def _start_transit(self, name):
        transit = self.transit = self.lab.cluster(name, nodes=1)
        transit.initialize(wait_voters=False)
        transit.client().sys.enable_secrets_engine("transit")
        transit.client().write("transit/keys/seal")
        address = transit.addresses[0].replace("127.0.0.1", "localhost")
        seal = {"address": address, "mount_path": "transit", "key_name": "seal", "tls_ca_cert": str(transit.ca_file)}
        return {"transit": {**seal, "token": transit.root_token}}

    def save(self, name):
        """Stop the cluster, and keep its state for `rewind`."""
        self.cluster.stop()
        configs = {node: node.config_file.read_text() for node in self.cluster.nodes}
        self._saved[name] = (configs, self.shares, self.cluster.seal)
        for node in self.cluster.nodes:
            shutil.rmtree(node.directory / name, ignore_errors=True)
            shutil.copytree(node.data, node.directory / name)
        self.is_dirty = True

    def rewind(self, name):
        """Start the cluster in a saved state."""
        cluster = self.cluster
        configs, self.shares, cluster.seal = self._saved[name]
        cluster.destroy()
        cluster.root_token, cluster.keys, cluster.threshold = self.origin.root_token, self.shares, len(self.shares)
        for node, config in configs.items():
            shutil.copytree(node.directory / name, node.data)
            shutil.rmtree(node.config_file.with_name("recovery.lock"), ignore_errors=True)
            node.config_file.write_text(config)
        if self.transit and not self.transit.nodes[0].pid:
            self.transit.start()
            self.transit.wait_active()
        cluster.start()
        if not cluster.auto_unseal:
            cluster.unseal_all()
        cluster.wait_ready_all()
        wait_for("every voter is healthy", self._is_healthy)

    def reset(self, directory):
        if self.is_dirty:
            self.rewind("original")
        self.is_dirty, self.directory, self.login = False, directory, {}
        self.objective, self.regions = 26 * 3600, Regions()
        self.use_bucket()
        return self

    def stop(self):
        for cluster in filter(None, (self.cluster, self.transit)):
            cluster.stop()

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
        stores = [self.store] if stores is None else stores
        # The developer's ~/.vault-token must not be found.
        with mock.patch.dict(os.environ, HOME=str(self.directory)):
            result = assess(self.connection, {"token": token or None}, {}, specs(stores), regions=self.regions)
        return {one["id"]: one for one in (*result["disasters"], *result["findings"])}

    # The histories.

    def cron(self, name="raft.snap", cluster=None):
        """Upload a snapshot as a script does: with a name of its own, and without a manifest."""
        file = take_snapshot(cluster or self.cluster, self.directory / f"cron-{next(_numbers)}", manifest=False)
        self.s3.s3().put_object(Bucket=self.store["bucket"], Key=f"prod/{name}", Body=file.read_bytes())

    def protected(self, hours_ago=0, rpo=None):
        """Run the cores of protect_vault: create the logins, and take the first snapshot with one of them."""
        self.is_dirty = True
        admin = VaultClient(self.connection, self.origin.root_token).for_leader()
        for change in access.plan_objects(admin, ROLE):
            access.apply(admin, change)
        self.login = access.issue_login(admin, own_objects.RECOVERY)
        vault = {"url": admin.connection.url, "ca_cert": str(self.cluster.ca_file), "proxies": {}}
        self._backup = {
            "vault": {**vault, **access.issue_login(admin, own_objects.SNAPSHOT)},
            "destinations": [self.store],
            "state_directory": str(self.directory / "state"),
            "recovery_role": ROLE,
            "metrics_file": str(self.directory / "metrics"),
            "rpo": rpo,
        }
        self.objective = rpo or self.objective
        then = datetime.now(timezone.utc) - timedelta(hours=hours_ago)
        assert run_job(self._backup, {}, now=lambda: then).snapshot

    def backed_up(self):
        """Run the backup of `protected` again, and return its report."""
        report = run_job(self._backup, {})
        assert report.result == "success", report
        return report

    def root_key_rotated(self):
        self.is_dirty = True
        rotate_root_key(self.cluster, self.shares)

    def locked(self):
        self.use_bucket(locked=True)
        self.s3.expire_versions(self.store["bucket"])
        self.store.update(object_lock_mode="COMPLIANCE", object_lock_days=1)
        self.protected()

    def escrowed(self):
        store_escrow(self.lab, self.cluster, self.shares, self.store, self.directory)

    def rekeyed(self, shares=3, threshold=2):
        """Replace the key shares, and destroy the previous ones."""
        self.is_dirty = True
        is_openbao = self.cluster.server.product == "OpenBao"
        self.shares = rekey(self.cluster.client(), self.shares, is_openbao, shares, threshold)[:threshold]

    def static_key_rotated(self):
        """Rotate the key as OpenBao's documentation describes it, and then remove the previous one."""
        self.is_dirty = True
        previous = self.cluster.seal["static"]
        current = make_static_key("second")
        both = {**current, "previous_key_id": previous["current_key_id"], "previous_key": previous["current_key"]}
        for options in (both, current):
            self.cluster.seal = {"static": options}
            self.cluster.configure(seal=self.cluster.seal)
            self.cluster.restart()

    def generate_root_allowed(self, *, is_allowed):
        self.is_dirty = True
        listener = json.loads(self.cluster.nodes[0].config_file.read_text())["listener"]
        listener["tcp"]["disable_unauthed_generate_root_endpoints"] = not is_allowed
        self.cluster.configure(listener=listener, enable_unauthenticated_access=["generate-root"] * is_allowed or None)
        self.cluster.restart()

    # The disasters. Each returns whether the operator gets the data back.

    def is_readable(self):
        with suppress(LabError):
            node = self.cluster.wait_active(30 if any(node.pid for node in self.cluster.nodes) else 0)
            return _read_secret(node.client(self.origin.root_token)) == self.origin.seed.value
        return False

    def recover(self, store, auth, **settings):
        """Destroy all nodes, and return whether a recovery verifies a canary and meets the objective."""
        self.is_dirty = True
        try:
            self.cluster.wipe_and_start()
        except LabError:
            assert self.transit, "Only a node without its transit cluster does not start."
            return False
        canary = own_objects.CANARY if self.login else self.origin.seed.canary
        directory = self.directory / f"run-{next(_numbers)}"
        recovery = Recovery.of(self.origin, directory, snapshot="latest", store=store, auth=auth, canaries=[canary])
        # The operator keeps the configuration of the nodes, so that this setting is true.
        settings.setdefault("generate_root_enabled", not auth)
        self.outcome = recovery.run(**{"key_shares": self.shares, "rpo": self.objective, **settings})
        sys.stdout.write(self.outcome.output)
        if self.outcome.rc and "was tampered with" in self.outcome.flat_output:
            # The thief's key is an open point, but the data is back.
            record = self.outcome.record
            points = [remark for remark in record["remarks"] if remark["kind"] == "open_point"]
            return record["status"] == "recovered" and len(points) == 1 and record["rpo_met"]
        return self.outcome.rc == 0 and self.outcome.record["rpo_met"]

    def cluster_lost(self):
        return self.recover(self.store, self.login or {"token": self.origin.root_token}) and self.is_readable()

    def no_login(self):
        """The operator has only the key shares, and the login that protect_vault has issued."""
        return self.recover(self.store, self.login, rpo=ANY_AGE)

    def node_lost(self):
        self.is_dirty = True
        node = self.cluster.leader()
        node.kill()
        shutil.rmtree(node.data)
        return self.is_readable()

    def site_lost(self):
        """Lose all nodes but one, and then that one too, with all else that is in the site."""
        self.is_dirty = True
        if len(self.cluster.nodes) > 1:
            self._lose_quorum()
        if self.transit:
            self.transit.stop()
        return self.cluster_lost()

    def _lose_quorum(self):
        for node in self.cluster.nodes[1:]:
            node.kill()
            shutil.rmtree(node.data)
            node.data.mkdir(mode=0o700)
        wait_for("the quorum is lost", lambda: self.cluster.nodes[0].health() != 200)
        quorum = QuorumRecovery.of_cluster(
            self.cluster,
            self.origin.inventory,
            self.directory / "quorum",
            lost=["vault-2", "vault-3"],
            key_shares=self.shares,
            auth={"token": self.origin.root_token},
            canaries=[self.origin.seed.canary],
        ).run()
        assert quorum.rc == 0, quorum.output
        assert self.is_readable()

    def seal_key_lost(self, **settings):
        self.is_dirty = True
        if not self.cluster.auto_unseal:
            self.cluster.stop()
            self.cluster.start()
            self.cluster.unseal_all(self.shares)
            return self.is_readable()
        self.cluster.configure(seal=None)
        return self.recover(self.store, self.login, rpo=ANY_AGE, **settings) and self.is_readable()

    def secret_deleted(self):
        self.is_dirty = True
        client = self.cluster.client()
        client.delete("secret/metadata/dr/canary")
        assert _read_secret(client) is None
        options = node_options(self.lab, self.cluster, self.directory / "node")
        options["read_only_paths"] = [str(self.cluster.ca_file)]
        with suppress(CustodesError), workspace(self.directory / "node") as directory:
            node = NodeOptions.from_options({**options, "key_shares": self.shares})
            snapshot = download([open_store(self.store)], NEWEST, directory)
            if datetime.now(timezone.utc) - snapshot.copy.entry.taken_at > timedelta(seconds=self.objective):
                return False
            with restored_node(node, snapshot, os.environ) as restored:
                client.secrets.kv.v2.create_or_update_secret("dr/canary", _read_secret(restored.client.hvac))
        return self.is_readable()

    def credentials_stolen(self):
        steal(self.s3.s3(), self.store["bucket"])
        return self.cluster_lost()


def rotate_root_key(cluster, shares):
    client = cluster.client()
    if cluster.server.product == "OpenBao":
        client.write("sys/rotate/root")
        return
    nonce = client.write("sys/rekey/init", secret_shares=1, secret_threshold=1)["nonce"]
    for share in shares:
        client.write("sys/rekey/update", key=share, nonce=nonce)


def store_escrow(lab, cluster, shares, store, directory):
    node = NodeOptions(key_shares=shares, **node_options(lab, cluster, directory))
    source = take_snapshot(cluster, directory / "source")
    escrow.run(escrow.Request(str(source), node, [open_store(locate_escrow(store))]), os.environ)


def make_static_key(name):
    return {"current_key_id": name, "current_key": base64.b64encode(secrets.token_bytes(32)).decode()}


def _read_secret(client):
    return ((client.read("secret/data/dr/canary") or {}).get("data") or {}).get("data")


KINDS = {
    "one": {"nodes": 1},
    "three": {"nodes": 3},
    "shamir": {"nodes": 1, "awskms": False},
    "static": {"nodes": 1, "seal": {"static": make_static_key("first")}},
    "transit": {"nodes": 1, "transit": True},
    "three-static": {"nodes": 3, "seal": {"static": make_static_key("first")}},
    "three-transit": {"nodes": 3, "transit": True},
    "no-shares": {"nodes": 1, "shares": 0},
}


@contextmanager
def start_worlds(lab, name):
    """Yield a function that returns the world of one of KINDS, and starts each once."""
    started = {}

    def get(kind):
        # The nodes of an idle cluster still use CPU time for each other. `reset` starts them again.
        for other, world in started.items():
            if other != kind and len(world.cluster.nodes) > 1:
                world.stop()
                world.is_dirty = True
        if kind not in started:
            started[kind] = World(lab, lab.seaweedfs, f"{name}-{kind}", **KINDS[kind])
        return started[kind]

    try:
        yield get
    finally:
        for world in started.values():
            world.stop()
