# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before ansible-core 2.19, any string can become a template, and any result of a template can become a string."""

from __future__ import annotations

import json
import re

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import lock
from lab import Lab
from lab.cloud import ACCEPTS_FULL_KEY
from lab.playbook import ROOT, Playbook, make_origin
from matrix.host import check

BRACES, RENDERED = "{{111111*111111}}", "12345654321"
PASSWORD = f'["password {BRACES}"]'
TYPES = """
- hosts: localhost
  gather_facts: false
  vars_files: FILES
  tasks:
    - custodes.security_dr._call: {on_controller: drill.job.check}
      vars:
        dr_drill_alertmanagers: ["http://127.0.0.1:1"]
        dr_drill_rollback_after: 10m
        dr_drill_window: {begin: 2027-01-01T08:00:00Z}
      register: drill
    - assert:
        that:
          - __host_detection_config.log_keep == 3
          - __host_detection_config.metrics_file is none
          - __host_detection_config.allow[0].expires == '2027-01-01'
          - drill.scope == ['alerting']
          - __watchdog_config.grace_period == 45
      vars:
        host_detection_log_keep: "3"
        host_detection_metrics_directory: ""
        host_detection_allow: [{expires: 2027-01-01}]
"""


def test_the_options_of_the_roles_keep_their_types(tmp_path):
    files = [str(file) for kind in ("defaults", "vars") for file in ROOT.glob(f"roles/*/{kind}/main.yml")]
    (play := tmp_path / "play.yml").write_text(TYPES.replace("FILES", json.dumps(files)))
    check(Playbook({}, tmp_path / "run", name=str(play)).run())


class Operator:
    """Runs playbooks for one node without an agent. The bucket is simulated."""

    def __init__(self, lab, directory):
        self.moto, self.directory = lab.moto, directory
        self.origin = make_origin(lab, nodes=1, awskms=False, database=False)
        self.cluster, self.kit = self.origin.cluster, directory / "vault-kit"
        self.bucket = self.moto.create_bucket("braces")
        (directory / "password").write_text(PASSWORD)
        (directory / "password.yml").write_text(f"vault_kit_password: !unsafe '{PASSWORD}'")

    def run(self, name, *arguments, **variables):
        env = {
            **self.moto.environment,
            "PWD": str(self.directory),
            "VAULT_ADDR": self.cluster.addresses[0],
            "VAULT_CACERT": str(self.cluster.ca_file),
            "VAULT_TOKEN": self.origin.root_token,
        }
        common = {
            "vault_store": f"s3://{self.bucket}/prod?endpoint_url={self.moto.endpoint}",
            "vault_store_credentials": {"access_key": self.moto.access_key, "secret_key": self.moto.secret_key},
            **ACCEPTS_FULL_KEY,
            "vault_snapshot_hosts": [],
            "vault_recovery_data_path": str(self.cluster.nodes[0].data),
        }
        playbook = Playbook(common, self.directory / "run", self.origin.inventory, f"playbooks/{name}.yml", env)
        return playbook.run("-v", *arguments, **variables)

    def run_in_kit(self, name, **variables):
        env = {"PWD": str(self.kit), "ANSIBLE_CONFIG": str(self.kit / "ansible.cfg"), "ANSIBLE_ASK_VAULT_PASS": "false"}
        shares = {"vault_key_shares": self.origin.keys[: self.origin.threshold]}
        playbook = Playbook(shares, self.directory / "run", name=f"custodes.security_dr.{name}", env=env)
        return playbook.run("-v", f"--vault-password-file={self.directory}/password", **variables)

    def back_up(self, **fields):
        """Upload a new snapshot, with these fields in its manifest."""
        check(self.run("snapshot_vault", vault_snapshot_dest=f"{self.directory}/backups/"))
        (snapshot,) = self.directory.glob("backups/*.snap")
        manifest = json.loads(snapshot.with_suffix(".snap.json").read_text()) | fields
        for suffix, content in (("", snapshot.read_bytes()), (".json", json.dumps(manifest))):
            self.moto.s3().put_object(Bucket=self.bucket, Key=f"prod/{snapshot.name}{suffix}", Body=content)


def test_braces_stay_text_from_the_assessment_to_the_recovery(tmp_path):
    with Lab() as lab:
        operator = Operator(lab, tmp_path)
        cluster, admin = operator.cluster, operator.cluster.client()
        admin.write(f"sys/mounts/mount{BRACES}", type="pki")
        admin.write(f"mount{BRACES}/root/generate/internal", common_name="root", key_type="ec", ttl="1h")
        check(operator.run("assess_vault"))
        assert f"mount{BRACES}" in (tmp_path / "vault-assessment.json").read_text()

        refused = operator.run("protect_vault", vault_kit_password="{{ a_mistyped_variable }}")
        assert re.search("Cannot use vault_kit_password|'a_mistyped_variable' is undefined", refused.flat_output)
        assert not operator.kit.exists()
        check(operator.run("protect_vault", "-e", "@password.yml"))
        operator.back_up(cluster_name=f"manifest{BRACES}")
        # The default directory holds one node at a time, and other layers run beside this one.
        node = {"vault_binary": str(cluster.server.path), "work_directory": str(lab.directory / "restored")}
        check(operator.run_in_kit("prove_vault", vault_secrets_node=node))

        cluster.wipe_and_start()
        holder = {"id": "00000000", "host": f"host{BRACES}", "user": "other", "directory": "/", "since": "2026-01-01"}
        lock.acquire(str(cluster.nodes[0].config_file.with_name("recovery.lock")), holder)
        failed = operator.run_in_kit("recover_vault")
        assert f"host{BRACES}" in failed.output.partition("fatal:")[2]
        check(recovered := operator.run_in_kit("recover_vault", vault_recovery_force_unlock=holder["id"]))
        assert f"Recover manifest{BRACES} onto" in recovered.output
        assert f"mount{BRACES}/" in admin.read("sys/mounts")["data"]
    files = [file for file in tmp_path.rglob("*") if file.is_file()]
    assert [file for file in files if RENDERED.encode() in file.read_bytes()] == []
