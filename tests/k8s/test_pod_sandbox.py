# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Without a kit, vault_kubernetes gives the playbooks the address, the program and the seal. moto simulates AWS."""

from __future__ import annotations

import json

from lab.binaries import OPENBAO, binary, identify
from lab.lab import Lab
from lab.playbook import Playbook
from lab.vault_pods import VaultPods


def test_one_variable_serves_every_playbook(kubernetes, namespace, tmp_path):
    with Lab(address=kubernetes.node.host_address) as lab:
        server = identify(binary(OPENBAO))
        pods = VaultPods(kubernetes, namespace, tmp_path, server, kms=lab.moto, tls=False, retry_join=False)
        pods.install()
        pods.initialize()
        pods.vault("secrets", "enable", "kv")
        pods.vault("write", "kv/app", "password=before")
        store = f"{tmp_path}/store/"
        variables = {"vault_kubernetes": f"{namespace}/vault", "vault_store": store, "vault_key_shares": pods.keys}
        environment = {**kubernetes.environment, "VAULT_TOKEN": pods.root_token}

        def run(name, **more):
            result = Playbook(variables, tmp_path / name, None, f"playbooks/{name}.yml", environment).run("-v", **more)
            assert result.rc == 0, result.output[-3000:]
            assert lab.moto.secret_key not in result.output
            return result.output

        run("snapshot_vault", vault_snapshot_dest=store)
        run("escrow_vault_snapshot", vault_escrow_snapshot=store, vault_escrow_stores=f"{store}escrow")
        run("assess_vault", vault_assess_directory=str(tmp_path))
        assessment = json.loads((tmp_path / "vault-assessment.json").read_text())
        assert "no_retry_join" in [one["id"] for one in assessment["findings"] if one["checked"]]
        assert {one["id"]: one["verdict"] for one in assessment["disasters"]}["seal_key_lost"] == "survives"
        pods.vault("delete", "kv/app")
        run(
            "recover_vault_secrets",
            vault_secrets_paths="kv/app",
            vault_secrets_confirm=f"1 {assessment['cluster']['name']}",
            vault_secrets_directory=str(tmp_path / "secrets"),
        )
        assert pods.vault("read", "-field=password", "kv/app").strip() == "before"
        login = {"token": pods.root_token}
        run("prove_vault", vault_recovery_auth=login, vault_recovery_canaries=["kv/app"])
