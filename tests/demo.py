# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make demo`: assess a real cluster of three nodes, protect it, destroy all of it, and recover it from the kit."""

from __future__ import annotations

import argparse
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import own_objects
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit
from lab import Lab, LabError
from lab.binaries import OPENBAO_2_7, binary, server
from lab.cache import cache_directory
from lab.memory import memory_tmpdir
from lab.operator_shell import create_home
from lab.pki import write_private
from lab.playbook import ROOT
from lab.progress import Progress, check_not_masked, table
from lab.raft_log import Agents
from lab.seed import seed
from lab.vault import VaultCluster

BUCKET = "vault-snapshots"
PASSWORD = "password of the demo's kit"
OUTPUT = ROOT / "build" / "demo"
PAGE, ASSESSMENT_PAGE = OUTPUT / "recovery.html", OUTPUT / "vault-assessment.html"
ASSESSMENT = ASSESSMENT_PAGE.with_suffix(".json")
PARTS = 6
RPO = 10
LATE_SECRET = "secret/app/after-the-snapshot"
SERVER_CHOICES = ("LAB_SERVER", "VAULT_BIN", "BAO_BIN")


class Operator:
    """The user of the demo, with a shell, an inventory, the key shares and an empty bucket."""

    def __init__(self, lab: Lab, progress: Progress, cluster: VaultCluster) -> None:
        self._lab, self._progress, self._cluster = lab, progress, cluster
        self._home = lab.directory / "operator"
        self._store = f"s3://{BUCKET}/prod?endpoint_url={lab.moto.endpoint}"
        self._environment = {
            **create_home(self._home, has_collection=True),
            **lab.moto.environment,
            "VAULT_ADDR": cluster.addresses[0],
            "VAULT_CACERT": str(cluster.ca_file),
            "VAULT_TOKEN": cluster.root_token,
        }
        self._answers = {
            "(?i)password": PASSWORD,
            "key shares": " ".join(cluster.keys[: cluster.threshold]),
        }
        inventory = json.loads(lab.inventory(cluster).read_text())
        # No host gets the agent, because its timer needs systemd.
        inventory["all"]["vars"] = {"vault_snapshot_hosts": []}
        for host, node in zip(inventory["vault"]["hosts"].values(), cluster.nodes, strict=True):
            # Otherwise, the kit could name the data of a Vault service that runs on this machine.
            host["vault_recovery_data_path"] = str(node.data)
        (self._home / "inventory").write_text(json.dumps(inventory))
        shutil.copy(ROOT / "ansible.cfg", self._home)

    def assess(self) -> list[dict[str, Any]]:
        """Run assess_vault, and return its rows."""
        self._play("custodes.security_dr.assess_vault")
        return read_assessment(self._home)

    def assess_in_kit(self) -> list[dict[str, Any]]:
        """Do the same in the kit, which has the key of the log archive."""
        kit = self._home / "vault-kit"
        self._progress.type("ansible-playbook assess-vault.yml", kit, self._environment, self._answers)
        return read_assessment(kit)

    def protect(self) -> None:
        """Run protect_vault. Without an agent, it has no snapshot to prove, and needs no key shares."""
        answers = {
            "vault_kit_password": PASSWORD,
            "vault_store_credentials": self._lab.moto.get_key("agent"),
            "vault_kit_store_credentials": self._lab.moto.get_key("reader"),
            "vault_key_shares": [],
        }
        write_private(self._home / "answers.json", json.dumps(answers).encode())
        self._play(f"-i inventory custodes.security_dr.protect_vault -e @answers.json -e vault_rpo={RPO}s")

    def create_agents(self, program: bytes) -> Agents:
        """Return the real agents, with the login and the key of the log archive that protect_vault has created."""
        admin, role = self._cluster.client(), own_objects.get_role_path(own_objects.SNAPSHOT)
        login = {
            "auth_method": "approle",
            "mount_point": own_objects.AUTH_MOUNT,
            "role_id": admin.read(f"{role}/role-id")["data"]["role_id"],
            "secret_id": admin.write(f"{role}/secret-id")["data"]["secret_id"],
        }
        vault = VaultLib([("default", VaultSecret(PASSWORD.encode()))])
        kit = read_kit(self._home / "vault-kit", SimpleNamespace(decrypt=lambda text: vault.decrypt(text).decode()))
        [of_kit] = parse_stores(kit["variables"]["vault_recovery_store"], "the kit's store")
        store = {
            "type": "s3",
            "bucket": BUCKET,
            "prefix": "prod",
            "endpoint_url": self._lab.moto.endpoint,
            "server_side_encryption": "AES256",
            **self._lab.moto.get_key("agent"),
            "log_key": of_kit["log_key"],
        }
        recovery_role = own_objects.get_role_path(own_objects.RECOVERY)
        return Agents(self._cluster, login, store, RPO, program, recovery_role=recovery_role)

    def recover(self) -> None:
        """Recover from a moved kit, with an empty home directory, and keep the record."""
        other_machine = create_home(home := self._lab.directory / "other-machine", has_collection=False)
        kit = (self._home / "vault-kit").rename(home / "vault-kit")
        try:
            command = "ansible-playbook recover-vault.yml"
            self._progress.type(command, kit, other_machine, self._answers, shows_screen=True)
        finally:
            for file in kit.glob("vault-recovery/recovery-*"):
                if file.suffix in (".json", ".html"):
                    shutil.copy(file, PAGE.with_suffix(file.suffix))

    def _play(self, arguments: str) -> None:
        command = f"ansible-playbook {arguments} -e vault_store={shlex.quote(self._store)}"
        self._progress.type(command, self._home, self._environment, {})


def read_assessment(directory: Path) -> list[dict[str, Any]]:
    """Keep the page and its data, and return the rows."""
    for file in (ASSESSMENT_PAGE, ASSESSMENT):
        shutil.copy(directory / file.name, file)
    rows: list[dict[str, Any]] = json.loads(ASSESSMENT.read_text())["disasters"]
    return rows


def show(progress: Progress, rows: list[dict[str, Any]], expected: str) -> None:
    """Print the verdicts, and each reason for a bad one once. Raises LabError unless a total loss has `expected`."""
    explained = set()
    for row, line in zip(rows, table((row["title"], row["verdict"]) for row in rows), strict=True):
        progress.note(line)
        if row["verdict"] != "survives" and row["why"] not in explained:
            explained.add(row["why"])
            progress.line(textwrap.indent(textwrap.fill(row["why"], 100, break_on_hyphens=False), " " * 8))
    (row,) = (row for row in rows if row["id"] == "cluster_lost")
    if row["verdict"] != expected:
        raise LabError(f"The verdict for the loss of the cluster is '{row['verdict']}', not '{expected}': {row['why']}")


def choose_server(progress: Progress) -> bool:
    """Select a server without a known vulnerability, unless the user has chosen one. Return whether the demo chose."""
    if any(map(os.environ.get, SERVER_CHOICES)):
        return False
    os.environ["BAO_BIN"] = str(binary(OPENBAO_2_7, progress.note))
    return True


def check_not_vulnerable() -> None:
    """Raise LabError if the last assessment flags the server's version."""
    for finding in json.loads(ASSESSMENT.read_text())["findings"]:
        if finding["id"] == "vulnerable_version":
            raise LabError(f"The demo needs a newer server in `choose_server`: {finding['message']}")


def summary(at_risk: float, proof: str) -> list[str]:
    """Return what only the demo knows: when the cluster died, and which secrets it had."""
    outcome = "met" if at_risk <= RPO else "missed"
    rows = [
        ("Writes at risk", f"those of the last {at_risk:.1f} s before the kill (objective {RPO} s, {outcome})"),
        ("", "The recovery cannot know when the nodes died, so its own figure includes the outage."),
        ("With a token of the lost cluster", proof),
    ]
    return table(rows)


def warm_up_ansible(lab: Lab) -> None:
    """Let Python compile Ansible, which a new .venv has only as source. The first playbook reports any failure."""
    home = lab.directory / "warm-up"
    environment = create_home(home, has_collection=False)
    command = ["ansible", "localhost", "-m", "debug"]
    subprocess.run(command, cwd=home, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=False)


def demo(lab: Lab, progress: Progress, background: ThreadPoolExecutor) -> None:
    """Run all parts of the demo. `background` works during the server's download and its first election."""
    OUTPUT.mkdir(parents=True)
    bucket = background.submit(lambda: lab.moto.expire_versions(lab.moto.create_bucket(BUCKET, locked=True)))
    background.submit(warm_up_ansible, lab)
    agent_program = background.submit(zipapp.build, sys.executable)
    has_own_server = choose_server(progress)
    progress.line(f"This demo runs {server(progress=progress.note).description}")
    progress.line("Another server: make demo VAULT_BIN=/path/to/vault-or-bao. All output of Ansible: make demo V=1.")
    progress.part("Start a cluster that has secrets, but no backup")
    with progress.task(
        "Start a simulated S3 (moto) with Object Lock, and three nodes with TLS, Raft and a Shamir seal"
    ):
        cluster = lab.cluster("prod", awskms=False, start=False)
        cluster.start_for_manual_join()
        cluster.initialize(wait_voters=False, join=True)
        bucket.result()
        # By default, a new node must be healthy for 10 s before it votes. The snapshot includes this setting.
        cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
        seeded, root_token, operator = seed(cluster, None), cluster.root_token, Operator(lab, progress, cluster)
        cluster.wait_voters()
    progress.part("Ask what it would survive")
    show(progress, operator.assess(), "fails")
    if has_own_server:
        check_not_vulnerable()
    progress.part("Protect it")
    operator.protect()
    progress.note("On real hosts, that one command also installs the agent, takes a snapshot and proves it.")
    progress.note("The demo has no systemd, so it starts the agents itself.")
    with operator.create_agents(agent_program.result()) as agents:
        with progress.task("Start `custodes raft-log` beside each node, and prove the log archive"):
            agents.leader.run("raft-log", "--prove")
        with progress.task(f"Write {LATE_SECRET}"):
            cluster.client().secrets.kv.v2.create_or_update_secret(LATE_SECRET.removeprefix("secret/"), seeded.value)
        written_at = time.time()
        rows = operator.assess_in_kit()
        progress.note("The demo's bucket is on this machine, so it does not show the loss of a site.")
        progress.note("Its servers have no systemd unit, so their next start is unknown.")
        show(progress, rows, "survives")
        verdicts = {row["id"]: row["verdict"] for row in rows if row["id"] != "site_lost"}
        expected = dict.fromkeys(verdicts, "survives") | {"all_restart": "unknown"}
        if gaps := [name for name in verdicts if verdicts[name] != expected[name]]:
            raise LabError(f"The defaults leave these disasters open: {', '.join(gaps)}.")
        agents.wait_archived(until=written_at)
        archived_until = max(agent.read_metric("complete_until") for agent in agents.by_node.values())
    at_risk = time.time() - archived_until
    progress.part("Lose the cluster")
    with progress.task("Kill all three nodes, delete their data, start new, empty nodes"):
        cluster.wipe_and_start()
    progress.part("Recover it in the kit's directory, with the kit's password and the key shares")
    operator.recover()
    for node, secret in product(cluster.nodes, (seeded.canary, LATE_SECRET)):
        response = node.request("GET", secret.replace("secret/", "secret/data/"), token=root_token)
        if not response.ok or response.json()["data"]["data"] != seeded.value:
            raise LabError(f"{node.address} answered {response.status_code} to {secret}: {response.text[:300]}")
    for file in OUTPUT.iterdir():
        check_not_masked(file.read_text(), file.name)
    progress.part("Result")
    for line in summary(at_risk, f"{LATE_SECRET} is back on each of {len(cluster.nodes)} nodes"):
        progress.line(line)
    progress.line(f"\n  Open these pages in a browser: {ASSESSMENT_PAGE.relative_to(ROOT)}, {PAGE.relative_to(ROOT)}")
    # A graceful stop takes seconds, and the data is deleted anyway.
    cluster.destroy()


def main(arguments: list[str]) -> int:
    """Run the demo. Returns the exit code."""
    parser = argparse.ArgumentParser(prog="make demo", description=__doc__)
    parser.add_argument("--verbose", action="store_true", help="show all of Ansible's output (make demo V=1)")
    progress = Progress(PARTS, verbose=parser.parse_args(arguments).verbose)
    # If the demo fails, the page of an earlier run must not remain.
    shutil.rmtree(OUTPUT, ignore_errors=True)
    tempfile.tempdir = memory_tmpdir().get("TMPDIR")
    try:
        with Lab() as lab, ThreadPoolExecutor(1) as background:
            try:
                demo(lab, progress, background)
            except LabError as error:
                raise LabError(f"{error}\n{lab.logs('make demo')}") from error
    except LabError as error:
        progress.line()
        sys.stderr.write(f"demo: {error}\n")
        if PAGE.exists():
            sys.stderr.write(f"The page of the recovery is {PAGE.relative_to(ROOT)}: open it in a browser.\n")
        return 1
    except KeyboardInterrupt:
        sys.stderr.write("\ndemo: interrupted. No server is left running.\n")
        return 130
    progress.line(
        "\nAll servers ran on the loopback interface and are stopped. "
        "These files remain: the pages, the record, .venv,\n"
        f"the package caches of pip and uv, and the programs in {cache_directory()}."
    )
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
