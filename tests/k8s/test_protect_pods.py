# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""protect_vault for Vault in pods: the CronJob that it writes takes a snapshot. moto simulates S3."""

from __future__ import annotations

from lab.binaries import OPENBAO, binary, identify
from lab.lab import Lab
from lab.playbook import Playbook
from lab.vault_pods import VaultPods

from .test_applied_resources import count_changes
from .test_snapshot_cronjob import create_job, import_python, run_job


def test_the_cronjob_of_protect_vault_takes_a_snapshot(kubernetes, namespace, tmp_path):
    import_python(kubernetes, "lab/python")
    pods = VaultPods(kubernetes, namespace, tmp_path, identify(binary(OPENBAO)))
    pods.install()
    pods.initialize()
    # The charts point this Service at the leader. Here it may also reach a standby.
    service = {"selector": {"app": "vault"}, "ports": [{"port": 8200}]}
    kubernetes.create(f"/api/v1/namespaces/{namespace}/services", "vault-active", spec=service)
    with Lab(address=kubernetes.node.host_address) as lab:
        bucket = lab.moto.create_bucket("protected")
        variables = {
            "vault_recovery_kubernetes": {"namespace": namespace},
            "vault_store": f"s3://{bucket}/prod?endpoint_url={lab.moto.endpoint}",
            "vault_store_credentials": {"access_key": lab.moto.access_key, "secret_key": lab.moto.secret_key},
            "vault_kit_password": "the password",
            "vault_snapshot_kubernetes_image": "lab/python",
        }
        environment = {**kubernetes.environment, "VAULT_CACERT": str(pods.ca_file), "VAULT_TOKEN": pods.root_token}
        playbook = Playbook(variables, tmp_path / "run", None, "playbooks/protect_vault.yml", environment)
        assert count_changes(playbook.run())
        assert not count_changes(playbook.run(vault_store=None, vault_store_credentials=None))
        assert (playbook.cwd / "vault-kit/recover-vault.yml").exists()
        manifest, secret = playbook.cwd / "vault-cronjob.yml", playbook.cwd / "vault-cronjob-secret.json"
        assert lab.moto.secret_key not in manifest.read_text()
        kubernetes.kubectl("apply", "-f", str(secret), "-f", str(manifest))
        create_job(kubernetes, namespace, "first")
        assert f"{bucket}/prod" in run_job(kubernetes, namespace, "first")
        stored = lab.moto.s3().list_objects_v2(Bucket=bucket)["Contents"]
        assert len([entry for entry in stored if entry["Key"].endswith(".snap")]) >= 2
