# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the escrow snapshot and the recovery of a cluster that another cluster unseals."""

from __future__ import annotations

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code
from integration.run_ansible import Ansible
from lab import Lab
from lab.playbook import make_origin
from lab.recovery import Recovery
from lab.restored import node_options, restore


def test_transit_cluster_must_be_available_before_the_recovery(ansible: Ansible, tmp_path: Path) -> None:
    with Lab() as lab:
        transit = lab.cluster("transit", nodes=1, awskms=False)
        transit.initialize(wait_voters=False)
        transit.client().sys.enable_secrets_engine("transit")
        transit.client().write("transit/keys/seal")
        options = {
            "address": transit.addresses[0],
            "mount_path": "transit",
            "key_name": "seal",
            "tls_ca_cert": str(transit.ca_file),
        }
        origin = make_origin(lab, nodes=1, database=False, seal={"transit": {**options, "token": transit.root_token}})
        escrow = ansible.one(
            "_call",
            on_host="vault.sandbox_operations.create_escrow",
            snapshot=str(origin.snapshot),
            key_shares=list(origin.keys),
            seal_type="transit",
            seal_options=options,
            seal_credentials={"token": transit.root_token},
            stores=[{"type": "filesystem", "path": str(tmp_path)}],
            canaries=[origin.seed.canary],
            vault_binary=str(transit.server.path),
        )
        assert escrow.get("changed") is True, escrow

        # A restored node reaches the transit cluster by name, and reads its CA certificate from this host.
        node = {**node_options(lab, origin.cluster, tmp_path / "work"), "read_only_paths": [str(transit.ca_file)]}
        node["seal_options"]["address"] = node["seal_options"]["address"].replace("127.0.0.1", "localhost")
        with restore(origin.snapshots, **node, key_shares=origin.keys) as client:
            assert client.request("GET", origin.seed.canary_v1)["data"] == origin.seed.value

        origin.cluster.destroy()
        transit.client().sys.seal()
        recovery = Recovery.of(origin, tmp_path, method="api")
        recovery.settings.hosts[0] = recovery.settings.hosts[0]._replace(transit_url=options["address"])
        assert transit.addresses[0] in recovery.run().record["problem"]
        assert "If that cluster is lost too, recover it first" in recovery.run(transit_url="").flat_output

        # Another transit key cannot decrypt the snapshot. A forced restore would seal the node permanently.
        transit.unseal_all()
        transit.wait_active()
        transit.client().write("transit/keys/other")
        origin.cluster.configure(seal={"transit": {**origin.cluster.seal["transit"], "key_name": "other"}})
        origin.cluster.start()
        refused = recovery.run()
        assert (refused.code, refused.record["restore"]) == (Code.OTHER_SEAL_KEY, None), refused.output
        assert origin.cluster.nodes[0].health() == 200

        origin.cluster.configure(seal=origin.cluster.seal)
        origin.cluster.wipe_and_start()
        finished = recovery.run()
        assert (finished.rc, finished.details("forced")) == (0, [False]), finished.output
