# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that playbooks/recover-vault.yml recovers real clusters."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import hvac
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_nodes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from lab import Lab
from lab.playbook import Finished, Origin, Playbook, accessors, make_origin
from lab.processes import wait_for
from lab.recovery import Recovery

STEPS = [
    "Choose the snapshot",
    "Preflight",
    "Stop the empty nodes",
    "Begin the restore",
    "Write the data directories",
    "Start the servers on the written data",
    "Wait for every node",
    "Read the canaries on every node",
    "Issue the dynamic canaries",
    "Check the dependencies",
    "Tolerates the loss of a node",
]
SECRET_KEY = "store-secret-key"
BUCKET = "recovery"


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    origin = make_origin(lab)
    yield origin
    origin.cluster.stop()


def assert_recovered(origin: Origin) -> None:
    """Check that every node has the source cluster's secrets, and that the database engine issues credentials."""
    for node in origin.cluster.nodes:
        client = origin.cluster.client(node, origin.root_token)
        assert client.read("secret/data/dr/canary")["data"]["data"] == origin.seed.value, node.name
        assert client.read(origin.seed.canary_v1)["data"] == origin.seed.value, node.name
    client = origin.cluster.client(token=origin.root_token)
    for path in origin.seed.dynamic_canaries:
        assert client.read(path)["data"]["username"].startswith("v-")


def assert_no_token_left(origin: Origin) -> None:
    """Check that only the source cluster's tokens exist, because the recovery has revoked its own tokens."""
    assert accessors(origin.cluster, origin.root_token) == list(origin.accessors)


# ---- total loss of a cluster, with a damaged newest snapshot in the store


@pytest.fixture(scope="module")
def store(lab: Lab, origin: Origin) -> dict[str, Any]:
    """Return the options of a bucket that holds a valid snapshot of the source cluster and a newer, damaged one."""
    bucket, s3 = lab.moto.create_bucket(BUCKET), lab.moto.s3()
    content = origin.snapshot.read_bytes()
    manifest = json.loads(origin.snapshot.with_name(f"{origin.snapshot.name}.json").read_text())
    damaged = bytearray(content)
    damaged[len(damaged) // 2] ^= 0xFF
    for name, body in ((origin.snapshot.name, content), (damaged_snapshot_name(origin), bytes(damaged))):
        s3.put_object(Bucket=bucket, Key=f"prod/{name}", Body=body)
        s3.put_object(Bucket=bucket, Key=f"prod/{name}.json", Body=json.dumps({**manifest, "name": name}).encode())
    return {
        "type": "s3",
        "bucket": bucket,
        "prefix": "prod",
        "region": lab.moto.region,
        "endpoint_url": lab.moto.endpoint,
        "addressing_style": "path",
        "access_key": lab.moto.access_key,
        "secret_key": SECRET_KEY,
    }


def damaged_snapshot_name(origin: Origin) -> str:
    """Return the name of the damaged snapshot."""
    taken_at = datetime.strptime(origin.snapshot.stem.rpartition("-")[2] + "+0000", "%Y%m%dT%H%M%SZ%z")
    return f"prod-{taken_at + timedelta(minutes=1):%Y%m%dT%H%M%SZ}.snap"


@dataclass
class TotalLossRecovery:
    """A recovery after a total loss, with its verbose output, its logs and its files."""

    origin: Origin
    checked: Finished
    checked_health: list[int | None]
    checked_left: bool
    finished: Finished
    temporary_secrets: list[str]
    database_passwords: list[str]
    left_open: str
    journal: str
    log: str
    others: dict[str, str] = field(default_factory=dict)


@pytest.fixture(scope="module")
def total(
    lab: Lab, origin: Origin, store: dict[str, Any], tmp_path_factory: pytest.TempPathFactory
) -> TotalLossRecovery:
    """Run the playbook in check mode, and then recover."""
    return recover_total_loss(lab, origin, tmp_path_factory.mktemp("total"), store)


def recover_total_loss(
    lab: Lab, origin: Origin, directory: Path, store: dict[str, Any], **variables: str
) -> TotalLossRecovery:
    if origin.seed.dynamic_canaries:
        lab.postgres.query("ALTER SYSTEM SET log_statement = 'ddl'")
        lab.postgres.query("SELECT pg_reload_conf()")
    origin.cluster.wipe_and_start()
    playbook = origin.playbook(
        directory, login=origin.seed.recovery, vault_recovery_snapshot="latest", vault_recovery_store=store, **variables
    )
    risks = ["ignored:vault_recover_snapshot", f"skipped_unreadable:{origin.snapshot.name}"]
    playbook.variables = {**playbook.variables, "vault_recover_snapshot": "previous", "custodes_accept_risks": risks}
    check_run = playbook.run("--check", "-vvv")
    checked_health, checked_left = [node.health() for node in origin.cluster.nodes], playbook.directory.exists()

    playbook.env = {"ANSIBLE_LOG_PATH": str(directory / "ansible.log")}
    run = playbook.start("-vvv")
    init_file, journal_file = playbook.directory / "init.json", playbook.directory / "journal.json"
    contents = {init_file: set(), journal_file: set()}

    def read_files_until_the_end():
        for file, texts in contents.items():
            with suppress(FileNotFoundError):
                assert file.stat().st_mode & 0o777 == 0o600, file
                texts.add(file.read_text().strip())
        return run.has_ended

    wait_for("the playbook ends", read_files_until_the_end, 600)
    assert contents[journal_file], run.output
    answers = [json.loads(text) for text in contents[init_file] if text]
    finished = run.finish()
    home = playbook.directory.with_name("recovery-home")
    logged = lab.postgres.log_file.read_text() if origin.seed.dynamic_canaries else ""
    return TotalLossRecovery(
        origin=origin,
        checked=check_run,
        checked_health=checked_health,
        checked_left=checked_left,
        finished=finished,
        temporary_secrets=[secret for one in answers for secret in (one["root_token"], *one["recovery_keys_b64"])],
        database_passwords=re.findall(r"CREATE ROLE .*? PASSWORD '([^']+)'", logged),
        left_open="".join(
            file.read_text(errors="replace")
            for file in home.rglob("*")
            if file.is_file() and file.name != "variables.json"
        ),
        journal="".join(contents[journal_file]),
        log=(directory / "ansible.log").read_text(),
        others={
            file.name: file.read_text(errors="replace")
            for file in playbook.directory.rglob("*")
            if file.is_file() and file.suffix != ".snap"
        },
    )


def test_check_mode_reports_the_plan_and_changes_nothing(total: TotalLossRecovery) -> None:
    assert total.checked.rc == 0, total.checked.output
    assert f"Method write the data directory of {total.origin.cluster.addresses[0]}" in total.checked.flat_output
    assert "temporary cluster" not in total.checked.flat_output
    # Check mode cannot detect that the newest snapshot is damaged.
    assert (
        f"Snapshot: s3://{BUCKET}/prod/{damaged_snapshot_name(total.origin)} (cluster prod)"
        in total.checked.flat_output
    )
    assert "If it is damaged, the recovery uses an older one" in total.checked.flat_output
    assert "Login: approle" in total.checked.flat_output
    assert set(re.findall(r"changed=(\d+)", total.checked.flat_output)) == {"0"}
    assert set(total.checked_health) == {501}
    assert not total.checked_left


def test_recovers_all_secrets_of_a_lost_cluster(total: TotalLossRecovery) -> None:
    assert total.finished.rc == 0, total.finished.output
    assert_recovered(total.origin)
    assert not list(total.origin.cluster.directory.glob("*/recovery.lock"))


def test_every_node_reports_the_cluster_id_of_the_manifest(total: TotalLossRecovery) -> None:
    """A recovery recognizes a live source cluster by this ID. See test_recover_vault_living.py."""
    cluster, manifest = total.origin.cluster, json.loads(Path(f"{total.origin.snapshot}.json").read_text())
    responses = query_nodes(cluster.addresses, cluster.ca_file.read_text(), 3.0)
    assert [response["cluster_id"] for response in responses] == [manifest["cluster_id"]] * len(cluster.nodes)


def steps(total: TotalLossRecovery) -> list[str]:
    """Return the expected steps of the record."""
    skipped = () if total.origin.seed.dynamic_canaries else ("Issue the dynamic canaries",)
    return [step for step in STEPS if step not in skipped]


def test_skips_and_reports_the_damaged_snapshot(total: TotalLossRecovery) -> None:
    record, fetched = total.finished.record, total.finished.directory / "downloads" / total.origin.snapshot.name
    assert record["snapshot"]["path"] == str(fetched)
    [rejected] = record["rejected_snapshots"]
    assert rejected["path"] == f"s3://{BUCKET}/prod/{damaged_snapshot_name(total.origin)}"
    assert "state.bin" in rejected["problem"] or "gzip" in rejected["problem"], rejected
    assert f"LEFT BEHIND: {damaged_snapshot_name(total.origin)}" in total.finished.output


def test_the_result_and_the_record_repeat_an_accepted_risk(total):
    [note] = [one["text"] for one in total.finished.record["remarks"] if "vault_recover_snapshot" in one["text"]]
    assert note in total.finished.flat_output.partition("has served secrets")[2]


def test_record_has_all_steps_and_checks(total: TotalLossRecovery) -> None:
    record = total.finished.record
    assert (record["status"], record["problem"], record["runs"]) == ("recovered", None, 1)
    assert [step["name"] for step in record["steps"]] == steps(total)
    assert all(step["seconds"] >= 0 for step in record["steps"])
    assert not [item for item in record["postcheck"]["unchecked"] if "restore" in item]
    assert record["redundant"] is (len(total.origin.cluster.nodes) > 2)
    assert {check["name"]: check["result"] for check in record["checks"]} == {
        "every node responds": "passed",
        "every node runs the snapshot's product, at the same or a newer version": "passed",
        "the nodes have the snapshot's seal type": "passed",
        "free space on every node": "passed",
        "the source cluster is not running": "passed",
        "the nodes may be overwritten": "passed",
        "key shares can generate a root token": "passed",
    }


def test_record_compares_the_times_with_the_objectives(total: TotalLossRecovery) -> None:
    record = total.finished.record
    started = datetime.fromisoformat(record["started_at"])
    taken_at = datetime.fromisoformat(record["snapshot"]["taken_at"])
    assert record["rpo_seconds"] == pytest.approx((started - taken_at).total_seconds(), abs=0.01)
    canary_step = next(step for step in record["steps"] if step["name"] == steps(total)[-3])
    ended = (datetime.fromisoformat(canary_step["started_at"]) - started).total_seconds() + canary_step["seconds"]
    assert record["rto_seconds"] == pytest.approx(ended, abs=0.01)
    assert (record["rto_objective_seconds"], record["rto_met"]) == (900, True)


def test_record_has_every_canary(total: TotalLossRecovery) -> None:
    seed, nodes = total.origin.seed, total.origin.cluster.addresses
    secrets = total.finished.record["secrets"]
    assert {(secret["path"], secret["node"]) for secret in secrets} == {
        *((path, node) for path in (seed.canary, seed.canary_v1) for node in nodes),
        *((path, nodes[0]) for path in seed.dynamic_canaries),
    }
    assert all(secret["readable"] and secret["fields"] and secret["values"] is None for secret in secrets)
    dynamic = [secret["lease_revoked"] for secret in secrets if secret["kind"] == "dynamic"]
    assert dynamic == [True] * len(seed.dynamic_canaries)


def test_record_is_private_and_has_a_markdown_version(total: TotalLossRecovery) -> None:
    record = total.finished.record_file
    page = record.with_suffix(".md")
    assert [file.stat().st_mode & 0o777 for file in (record, page)] == [0o600, 0o600]
    # The newest snapshot in the store is damaged.
    assert "RECOVERED WITHOUT THE NEWEST DATA.**" in page.read_text()
    assert all(step in page.read_text() for step in steps(total))
    assert str(page.with_suffix("")) in total.finished.flat_output


def test_leaves_only_the_record(total: TotalLossRecovery) -> None:
    remaining_files = {file.name for file in total.finished.directory.rglob("*")}
    record = total.finished.record_file
    records = {file.name for file in total.finished.directory.glob(f"{record.stem}.*")}
    assert remaining_files == {"recovery.lock"} | records


def test_output_logs_and_files_contain_no_secrets(total: TotalLossRecovery) -> None:
    origin = total.origin
    assert bool(total.database_passwords) is bool(origin.seed.dynamic_canaries), (
        "the log of the database has no passwords to search for"
    )
    secrets = [
        SECRET_KEY,
        origin.root_token,
        *origin.keys,
        origin.seed.recovery.secret_id,
        *origin.seed.value.values(),
        *total.temporary_secrets,
        *total.database_passwords,
    ]
    sources = {
        "output": total.finished.output,
        "output of check mode": total.checked.output,
        "ansible.log": total.log,
        "journal": total.journal,
        "files of Ansible": total.left_open,
        **total.others,
    }
    leaks = [
        (source, number) for source, text in sources.items() for number, secret in enumerate(secrets) if secret in text
    ]
    assert leaks == []
    # Search for unknown tokens, too.
    assert [source for source, text in sources.items() if re.search(r"\b(hv)?[sb]\.\w{20,}", text)] == []


@pytest.mark.vault
def test_total_loss_on_vault(total: TotalLossRecovery) -> None:
    """Repeat the checks that can depend on the product."""
    test_check_mode_reports_the_plan_and_changes_nothing(total)
    test_recovers_all_secrets_of_a_lost_cluster(total)
    test_every_node_reports_the_cluster_id_of_the_manifest(total)
    test_record_has_all_steps_and_checks(total)
    test_record_has_every_canary(total)
    test_leaves_only_the_record(total)
    test_output_logs_and_files_contain_no_secrets(total)


def test_the_api_hides_and_removes_the_keys_of_its_temporary_cluster(
    lab: Lab, origin: Origin, store: dict[str, Any], total: TotalLossRecovery, tmp_path: Path
) -> None:
    assert total.temporary_secrets == []
    by_api = recover_total_loss(lab, origin, tmp_path, store, vault_recovery_method="api")
    assert "Method the server's API, because vault_recovery_method is api" in by_api.checked.flat_output
    test_recovers_all_secrets_of_a_lost_cluster(by_api)
    test_leaves_only_the_record(by_api)
    test_output_logs_and_files_contain_no_secrets(by_api)
    with pytest.raises(hvac.exceptions.Forbidden):
        origin.cluster.client(token=by_api.temporary_secrets[0]).read("auth/token/lookup-self")


# ---- a target with data


@pytest.fixture
def serving(origin: Origin) -> Origin:
    """Return a running cluster with a secret that is not in the snapshot."""
    later = {"written": "after the snapshot"}
    client = origin.cluster.client(token=origin.root_token)
    client.secrets.kv.v1.create_or_update_secret("later", later, mount_point="kv1")
    return origin


def test_repeated_command_has_nothing_to_do(
    total: TotalLossRecovery, serving: Origin, store: dict[str, Any], tmp_path: Path
) -> None:
    """The operator uses a kit as the agent of 2.0.0 wrote it, without an inventory."""
    directory, kit = total.finished.directory, tmp_path / "kit"
    kit.mkdir()
    (kit / "vault-ca.pem").write_bytes(serving.cluster.ca_file.read_bytes())
    options = "".join(f"  {name}: {json.dumps(value)}\n" for name, value in store.items())
    (kit / "recovery.yml").write_text(
        f"---\nvault_recovery_snapshot: latest\nvault_recovery_store:\n{options}"
        """vault_recovery_ca_cert: "{{ 'vault-ca.pem' | custodes.security_dr.controller_path }}"\n"""
        "vault_recovery_canaries: []\n"
    )
    variables = {"vault_recovery_nodes": serving.cluster.addresses, "vault_recovery_directory": str(directory)}
    check = {"vault_recovery_auth": {"token": serving.root_token}, "vault_recovery_canaries": [serving.seed.canary]}
    playbook = Playbook(variables, directory, env={"PWD": str(kit)})
    before = sorted(directory.iterdir())
    rerun = playbook.run(
        "-e", f"@{kit}/recovery.yml", "-e", json.dumps(check), "custodes.security_dr.list_vault_snapshots"
    )
    assert rerun.rc == 0, rerun.output
    assert re.search(rf"{serving.snapshot.name} [\d.]+ (s|min)( \d+ s)? \d+ KiB \w+ verified", rerun.flat_output)
    assert rerun.flat_output.count("Nothing to do: every node still returns every canary") == 1
    assert "host pattern" not in rerun.flat_output
    assert sorted(directory.iterdir()) == before
    assert serving.cluster.client(token=serving.root_token).read("kv1/later") is not None


@pytest.mark.parametrize(("confirm", "check"), [("", False), ("staging", False), ("staging", True)])
def test_does_not_replace_data_without_the_name_of_the_cluster(serving, tmp_path, confirm, check):
    finished = Recovery.of(serving, tmp_path).run(check=check, confirm=confirm)
    assert (finished.failed_step, finished.commands) == (Step.PLAN, ()), finished.output
    if confirm:
        assert "holds the data of the cluster 'prod' (vault_recovery_confirm is 'staging')" in finished.flat_output
        assert "vault_recovery_confirm=" not in finished.flat_output
    else:
        assert "add: -e vault_recovery_confirm=prod" in finished.flat_output
        assert "If its data is correct, there is nothing to do" in finished.flat_output
    for node in serving.cluster.nodes:
        client = serving.cluster.client(node, serving.root_token)
        assert client.read("kv1/later")["data"] == {"written": "after the snapshot"}
    assert_no_token_left(serving)


def assert_replaced(origin: Origin, finished: Finished) -> None:
    """Check that later data is only in the safety snapshot, and that the recovery has revoked its tokens."""
    assert finished.rc == 0, finished.output
    assert_recovered(origin)
    assert origin.cluster.client(token=origin.root_token).read("kv1/later") is None
    assert_no_token_left(origin)
    record = finished.record
    names = [step["name"] for step in record["steps"]]
    assert names.index("Safety snapshot") < names.index("Begin the restore")
    safety, restored = verify_file(record["safety_snapshot"]), verify_file(str(origin.snapshot))
    assert Path(record["safety_snapshot"]).parent == finished.directory
    assert safety.index > restored.index
    assert sum(safety.key_counts.values()) > sum(restored.key_counts.values())


def test_replaces_the_data_of_a_copy_even_if_it_advertises_the_origin_address(
    lab, serving, tmp_path, request, monkeypatch
):
    """A rehearsal copy has the source cluster's ID and tokens. A cloned configuration also gives it the api_addr."""
    cluster = lab.cluster("copy", nodes=1)
    request.addfinalizer(cluster.destroy)
    monkeypatch.setenv("VAULT_TOKEN", serving.root_token)
    recovery = Recovery.of(serving, tmp_path, nodes=cluster.addresses, origin_isolated=True)
    copied = recovery.run()
    assert copied.rc == 0, copied.output
    cluster.stop()
    cluster.configure(api_addr=serving.cluster.leader().address)
    cluster.start()
    client = cluster.wait_active().client(serving.root_token)
    client.write("kv1/later", written="only in the copy")

    replaced = recovery.run(
        directory=str(tmp_path / "replace"),
        confirm=client.sys.read_health_status(method="GET")["cluster_name"],
        target_token=serving.root_token,
    )
    assert_replaced(replace(serving, cluster=cluster), replaced)
    for node in serving.cluster.nodes:
        assert node.client(serving.root_token).read("kv1/later")["data"] == {"written": "after the snapshot"}


@pytest.mark.vault
def test_generates_root_tokens_from_key_shares_without_a_login(serving: Origin, tmp_path: Path) -> None:
    """The safety snapshot needs a token for the target cluster. The canaries need a token for the restored cluster."""
    wrong_shares = [base64.b64encode(letter * 33).decode() for letter in (b"v", b"w")]
    recovery = Recovery.of(serving, tmp_path, auth={}, confirm="prod", target_key_shares=list(serving.keys))
    failed = recovery.run(key_shares=wrong_shares)
    assert failed.rc == 2, failed.output
    assert "refused key share" in failed.flat_output
    assert [share for share in wrong_shares if share in failed.output] == []
    finished = recovery.run()
    assert_replaced(serving, finished)
    secrets = finished.record["secrets"]
    assert [secret["readable"] for secret in secrets if secret["kind"] != "dynamic"] == [True] * 2 * len(
        serving.cluster.nodes
    )
