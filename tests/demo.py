# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make demo`: back up a real cluster of three nodes to S3, destroy all of it, and recover it with the playbook."""

from __future__ import annotations

import argparse
import json
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.charts import duration
from ansible_collections.custodes.security_dr.plugins.module_utils.lost_window.summary import summarize
from lab import Lab, LabError
from lab.afternoon import run_canary
from lab.binaries import server
from lab.cache import cache_directory
from lab.canary import enable_audit
from lab.playbook import RECOVER_VAULT, ROOT, Playbook
from lab.progress import Progress, table
from lab.restored import create_login, node_options
from lab.seed import AppRole, Seed, seed
from lab.vault import VaultCluster

BACK_UP_VAULT = "tests/lab/playbooks/back-up-vault.yml"
RECOVER_SECRETS = "playbooks/recover_vault_secrets.yml"
REVIEW_LOST_WINDOW = "playbooks/review_lost_window.yml"
BUCKET = "vault-snapshots"
OUTPUT = ROOT / "build" / "demo"
PAGE = OUTPUT / "recovery.html"
PARTS = 8


def login(role: AppRole) -> dict[str, str]:
    """Return the options of an AppRole login."""
    return {"auth_method": "approle", "role_id": role.role_id, "secret_id": role.secret_id}


def create_store(lab: Lab) -> dict[str, Any]:
    """Create a bucket, and return its options for the modules."""
    cloud = lab.moto
    return {
        "type": "s3",
        "bucket": cloud.create_bucket(BUCKET, versioned=True),
        "prefix": "prod",
        "region": cloud.region,
        "endpoint_url": cloud.endpoint,
        "addressing_style": "path",
        "access_key": cloud.environment["AWS_ACCESS_KEY_ID"],
        "secret_key": cloud.environment["AWS_SECRET_ACCESS_KEY"],
        "kms_key_id": cloud.key_id,
    }


def start(lab: Lab, progress: Progress) -> tuple[VaultCluster, Seed]:
    """Start the cluster, and fill it with realistic data."""
    with progress.task("Start S3 and a KMS (moto)"):
        lab.moto.start()
    with (
        progress.task("Start and initialize three nodes: TLS, Raft, auto-unseal by the KMS"),
        ThreadPoolExecutor() as pool,
    ):
        cluster = lab.cluster("prod")
        # PostgreSQL starts while the nodes elect a leader. If that fails, `seed` tries again and reports the error.
        pool.submit(lambda: lab.postgres)
        cluster.initialize(wait_voters=False)
        # By default, a new node must be healthy for 10 s before it votes. The snapshot includes this setting.
        cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    with progress.task("Enable the audit log, write secrets and logins, and connect a database"):
        enable_audit(cluster, cluster.directory)
        seeded = seed(cluster, lab)
        cluster.client().secrets.kv.v2.create_or_update_secret("custodes-canary/read", {"value": "any"})
    if not seeded.dynamic_canaries:
        progress.note(f"This {cluster.server} has no database engine: the demo leaves out database credentials.")
    return cluster, seeded


def back_up(lab: Lab, progress: Progress, inventory: Path, seeded: Seed, store: dict[str, Any]) -> None:
    """Run the backup that a scheduled job runs."""
    variables = {
        "backup_role_id": seeded.snapshot.role_id,
        "backup_secret_id": seeded.snapshot.secret_id,
        "backup_state_directory": str(lab.directory / "backup-state"),
        "backup_store": store,
    }
    progress.play(Playbook(variables, lab.directory / "backup", inventory, BACK_UP_VAULT))


def recover(lab: Lab, progress: Progress, inventory: Path, seeded: Seed, store: dict[str, Any]) -> dict[str, Any]:
    """Run the recovery and return its record. Copy the record and the page to OUTPUT, even if the recovery fails."""
    directory = lab.directory / "recovery"
    variables = {
        "vault_recovery_snapshot": "latest",
        "vault_recovery_store": store,
        "vault_recovery_directory": str(directory),
        "vault_recovery_auth": login(seeded.recovery),
        "vault_recovery_canaries": [seeded.canary, seeded.canary_v1],
        "vault_recovery_dynamic_canaries": list(seeded.dynamic_canaries),
    }
    progress.note(
        f"recovery.json: vault_recovery_snapshot=latest, vault_recovery_store=s3://{store['bucket']}/{store['prefix']},"
        " a login, canaries"
    )
    try:
        progress.play(Playbook(variables, directory, inventory, RECOVER_VAULT))
    finally:
        publish(directory)
    record: dict[str, Any] = json.loads(PAGE.with_suffix(".json").read_text())
    return record


def publish(directory: Path) -> None:
    """Copy the record and the page of a recovery, those that exist, to OUTPUT."""
    OUTPUT.mkdir(parents=True, exist_ok=True)
    for file in directory.glob("recovery-*"):
        if file.suffix in (".json", ".html"):
            shutil.copy(file, PAGE.with_suffix(file.suffix))


def verify_secrets(lab: Lab, cluster: VaultCluster, root_token: str, seeded: Seed) -> list[str]:
    """Read the data from before the disaster with a token of the lost cluster.

    Raises:
        LabError: a secret is missing or has changed.
    """
    for node in cluster.nodes:
        response = node.request("GET", seeded.canary.replace("secret/", "secret/data/"), token=root_token)
        if not response.ok or response.json()["data"]["data"] != seeded.value:
            raise LabError(f"{node.address} answered {response.status_code} to {seeded.canary}: {response.text[:300]}")
    proofs = [f"{seeded.canary} has the same value as before the disaster on each of {len(cluster.nodes)} nodes"]
    for path in seeded.dynamic_canaries:
        credentials = cluster.client(token=root_token).read(path)["data"]
        lab.postgres.query("SELECT 1", user=credentials["username"], password=credentials["password"])
        proofs.append(f"{path} issued a user that PostgreSQL accepted")
    return proofs


def restore_secret(lab: Lab, progress: Progress, cluster: VaultCluster, variables: dict[str, Any]) -> str:
    """Delete a secret with all its versions, and restore it. Raises LabError if it does not come back."""
    kv = cluster.client(token=variables["vault_secrets_vault"]["token"]).secrets.kv.v2
    before = kv.read_secret_version("app/database", raise_on_deleted_version=True)["data"]["data"]
    with progress.task("Delete secret/app/database with all its versions"):
        kv.delete_metadata_and_all_versions("app/database")
    progress.play(Playbook(variables, lab.directory / "secrets", None, RECOVER_SECRETS))
    if kv.read_secret_version("app/database", raise_on_deleted_version=True)["data"]["data"] != before:
        raise LabError("secret/app/database has another value than before its deletion.")
    return "secret/app/database was deleted, and is back with its old value"


def change_cluster(lab: Lab, cluster: VaultCluster, token: dict[str, str]) -> None:
    """Make the changes that the recovery will lose, and run the canary once."""
    client = cluster.client()
    client.secrets.kv.v2.create_or_update_secret("app/api", {"token": "rotated"})
    client.auth.token.revoke_accessor(token["accessor"])
    run_canary(cluster, cluster.root_token, lab.directory, write_path="secret/custodes-canary/write/demo")


def review_window(lab: Lab, progress: Progress, cluster: VaultCluster, vault: dict[str, str], token: str) -> list[str]:
    """Review and repair the lost window, and return its summary. Raises LabError if the token stays valid."""
    statuses = [cluster.leader().request("GET", "auth/token/lookup-self", token=token).status_code]
    variables = {
        "vault_lost_window_vault": vault,
        "vault_lost_window_sources": [{"name": "nodes", "type": "audit_file", "url": f"{cluster.directory}/audit.log"}],
        "vault_lost_window_recovery": str(lab.directory / "recovery"),
        "vault_lost_window_directory": str(directory := lab.directory / "lost-window"),
        "vault_lost_window_until": "end",
        "vault_lost_window_confirm": "1 prod",
    }
    progress.play(Playbook(variables, directory, None, REVIEW_LOST_WINDOW))
    statuses.append(cluster.leader().request("GET", "auth/token/lookup-self", token=token).status_code)
    if statuses != [200, 403]:
        raise LabError(f"The revoked token got {statuses} before and after the repair, not 200 and 403.")
    shutil.copy(directory / "lost-window.html", OUTPUT)
    record = json.loads((directory / "lost-window.json").read_text())
    paths = sorted(one["path"] for group in record["changes"] for one in group["paths"])
    if paths != ["auth/token/revoke-accessor", "secret/app/api"] or len(record["withdrawals"]) != 1:
        raise LabError(f"The review lists more or less than the demo has changed: {paths}, {record['withdrawals']}")
    return summarize(record)


def summary(record: dict[str, Any], proofs: list[str]) -> list[str]:
    """Return the result in a few lines."""
    static = sorted({secret["path"] for secret in record["secrets"] if secret["kind"] != "dynamic"})
    snapshot = record["snapshot"]
    rows = [
        ("Readable again after", format_with_objective(record, "rto")),
        ("Age of the snapshot", format_with_objective(record, "rpo")),
        ("Snapshot", f"{snapshot['store']}/{Path(snapshot['path']).name}, verified"),
        ("Canaries read", f"{', '.join(static)} on each of {len(record['nodes'])} nodes"),
        ("Tolerates the loss of a node", {True: "yes", False: "not yet", None: "not known"}[record["redundant"]]),
        ("With a token of the lost cluster", proofs[0]),
        *(("", proof) for proof in proofs[1:]),
    ]
    return table(rows)


def format_with_objective(record: dict[str, Any], name: str) -> str:
    """Return a time of the record and its objective."""
    met = {True: "met", False: "MISSED", None: "not measured"}[record[f"{name}_met"]]
    return f"{duration(record[f'{name}_seconds'])} (objective {duration(record[f'{name}_objective_seconds'])}: {met})"


def demo(lab: Lab, progress: Progress) -> None:
    """Run all parts of the demo."""
    progress.part("Start a cluster and fill it")
    cluster, seeded = start(lab, progress)
    inventory, root_token, store = lab.inventory(cluster), cluster.root_token, create_store(lab)
    node = {**node_options(lab, cluster, lab.directory / "restored"), **create_login(cluster)}
    leaked = cluster.client().auth.token.create(display_name="leaked", policies=["default"])["auth"]
    progress.part("Back the cluster up to S3, with the module vault_snapshot_backup")
    back_up(lab, progress, inventory, seeded, store)
    progress.part("Lose the cluster")
    with progress.task("After the snapshot, rotate a secret and revoke a leaked token"):
        change_cluster(lab, cluster, leaked)
    with progress.task("Kill all three nodes, delete their data, start new, empty nodes"):
        cluster.wipe_and_start()
    progress.part("Recover the cluster from the newest snapshot in S3, with the playbook recover_vault.yml")
    record = recover(lab, progress, inventory, seeded, store)
    progress.part("Read secrets with a token that the lost cluster had issued")
    with progress.task("Read a secret from every node"):
        proofs = verify_secrets(lab, cluster, root_token, seeded)
    progress.part("Delete one secret, and bring it back with the playbook recover_vault_secrets.yml")
    vault = {"url": cluster.addresses[0], "ca_cert": str(cluster.ca_file), "token": root_token}
    variables = {
        "vault_secrets_vault": vault,
        "vault_secrets_store": store,
        "vault_secrets_node": node,
        "vault_secrets_paths": "secret/app/database",
        "vault_secrets_directory": str(lab.directory / "secrets"),
        "vault_secrets_confirm": "1 prod",
    }
    proofs.append(restore_secret(lab, progress, cluster, variables))
    progress.part("Find what the recovery has lost, with the playbook review_lost_window.yml")
    window = review_window(lab, progress, cluster, vault, leaked["client_token"])
    progress.part("Result")
    for line in summary(record, proofs):
        progress.line(line)
    progress.line()
    for line in window:
        progress.line(f"  {line}")
    progress.line(f"\n  The page of this recovery is {PAGE.relative_to(ROOT)}: open it in a browser.")
    progress.line("  The page of the lost window is lost-window.html in the same directory.")
    # A graceful stop takes seconds, and the data is deleted anyway.
    cluster.destroy()


def main(arguments: list[str]) -> int:
    """Run the demo. Returns the exit code."""
    parser = argparse.ArgumentParser(prog="make demo", description=__doc__)
    parser.add_argument("--verbose", action="store_true", help="show all of Ansible's output (make demo V=1)")
    progress = Progress(PARTS, verbose=parser.parse_args(arguments).verbose)
    # If the demo fails, the page of an earlier run must not remain.
    shutil.rmtree(OUTPUT, ignore_errors=True)
    try:
        vault_server = server(progress=progress.note)
        progress.line(f"This demo runs {vault_server.description}")
        progress.line(
            "Another server: make demo VAULT_BIN=/path/to/vault-or-bao. All output of Ansible: make demo V=1."
        )
        with Lab() as lab:
            try:
                demo(lab, progress)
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
