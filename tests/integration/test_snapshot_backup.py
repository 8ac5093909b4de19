# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the backup of a real Vault to a directory and to S3, with all kinds of failures."""

from __future__ import annotations

import hashlib
import io
import itertools
import json
import random
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from functools import cached_property
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report, run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import (
    SnapshotReader,
    verify_file,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import Store, StoredSnapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.approle import SNAPSHOT_POLICY
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.canary import enable_audit
from lab.cloud import SMALL_PART_BYTES
from lab.faulty import FaultyS3
from lab.pki import write_private
from lab.seed import AppRole, create_approle, fill, seed
from lab.stores import open_store
from lab.vault import VaultCluster

LARGE_SNAPSHOT_MIB = 12
"""Minimum size of a snapshot that a test interrupts, more than a new connection buffers."""

BUCKET = "nightly"
RETENTION = {"max_age_days": 0, "min_count": 1}
"""Deletes everything except the newest valid snapshot."""

KILLS = 30
MIN_RETAINED = 3

_numbers = itertools.count()


@pytest.fixture(scope="module", autouse=True)
def small_parts() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(s3_upload, "PART", SMALL_PART_BYTES)
        yield


@contextmanager
def _start_node(lab: Lab, name: str) -> Iterator[VaultCluster]:
    cluster = lab.cluster(name, nodes=1, awskms=False)
    cluster.initialize(wait_voters=False)
    yield cluster
    cluster.destroy()


@pytest.fixture(scope="module")
def small(lab: Lab) -> Iterator[VaultCluster]:
    """Return a cluster of one node, which the tests share."""
    with _start_node(lab, "nightly") as cluster:
        yield cluster


@pytest.fixture
def disposable(lab: Lab) -> Iterator[VaultCluster]:
    """Return a cluster of one node with some data, for a test that kills it or deletes its data."""
    with _start_node(lab, f"nightly-{next(_numbers)}") as cluster:
        seed(cluster)
        yield cluster


@pytest.fixture(scope="module")
def login(small: VaultCluster) -> AppRole:
    """Fill the cluster, so that the upload of its snapshot has several small parts."""
    seeded = seed(small)
    fill(small, 1, value_kib=64)
    return seeded.snapshot


def _as_root(cluster: VaultCluster) -> dict[str, Any]:
    return {"url": cluster.nodes[0].address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token}


@dataclass
class BackupJob:
    """A backup with its configuration, its stores and its metrics."""

    config: dict[str, Any]
    metrics: Path

    def run(self, now: Callable[[], datetime] = lambda: datetime.now(timezone.utc), **changed: Any) -> Report:
        return run_job({**self.config, **changed}, {}, now=now)

    @cached_property
    def stores(self) -> list[Store]:
        return [open_store(options) for options in self.config["destinations"]]

    @property
    def names(self) -> list[list[str]]:
        return [[entry.name for entry in store.list_snapshots()] for store in self.stores]

    def destinations(self, **by_type: dict[str, Any]) -> list[dict[str, Any]]:
        """Return the destinations, with additional options by type."""
        return [{**destination, **by_type.get(destination["type"], {})} for destination in self.config["destinations"]]

    def metric(self, sample: str) -> float | None:
        for line in self.metrics.read_text().splitlines():
            if line.startswith(f"vault_snapshot_{sample} "):
                return float(line.rpartition(" ")[2])
        return None


BackupFactory = Callable[[Path, FaultyS3], BackupJob]


@pytest.fixture(scope="module")
def make(lab: Lab, small: VaultCluster, login: AppRole) -> BackupFactory:
    """Return a function that configures a backup to a directory and, through a proxy, to a bucket."""
    lab.moto.create_bucket(BUCKET)

    def configure(directory: Path, proxy: FaultyS3) -> BackupJob:
        metrics = directory / "vault_snapshot.prom"
        config = {
            "vault": {
                "url": small.nodes[0].address,
                "ca_cert": str(small.ca_file),
                "auth_method": "approle",
                "role_id": login.role_id,
                "secret_id": login.secret_id,
            },
            "destinations": [
                {"type": "filesystem", "path": str(directory / "backups"), "retention": RETENTION},
                {
                    "type": "s3",
                    "bucket": BUCKET,
                    "prefix": directory.name,
                    "region": lab.moto.region,
                    "endpoint_url": proxy.endpoint,
                    "access_key": lab.moto.environment["AWS_ACCESS_KEY_ID"],
                    "secret_key": lab.moto.environment["AWS_SECRET_ACCESS_KEY"],
                    "kms_key_id": lab.moto.key_id,
                    "timeout": 20,
                    "retries": 0,
                    "retention": RETENTION,
                },
            ],
            "state_directory": str(directory / "state"),
            "metrics_file": str(metrics),
        }
        return BackupJob(config, metrics)

    return configure


@pytest.fixture
def run(lab: Lab, make: BackupFactory, tmp_path: Path) -> Iterator[BackupJob]:
    """Return a backup that has not run yet."""
    with FaultyS3(lab.moto.endpoint) as proxy:
        yield make(tmp_path, proxy)


def _make_future_clock(minutes: int) -> Callable[[], datetime]:
    """Return a clock that runs ahead, because two runs in the same second would use the same snapshot name."""
    return lambda: datetime.now(timezone.utc) + timedelta(minutes=minutes)


def _read(store: Store, name: str) -> bytes:
    with store.reader(name) as chunks:
        return b"".join(chunks)


def _assert_all_valid(stores: list[Store], verified: set[tuple[str, StoredSnapshot]]) -> list[int]:
    """Check all snapshots and their manifests. Return the number of verified snapshots in each store."""
    counts = []
    for store in stores:
        entries = store.list_snapshots()
        for entry in entries:
            if (store.label, entry) not in verified:
                data, reader = _read(store, entry.name), SnapshotReader()
                reader.feed(data)
                assert reader.finish().size == entry.size
                verified.add((store.label, entry))
                if entry.has_manifest:
                    manifest = store.read_manifest(entry.name)
                    assert manifest is not None
                    assert manifest["sha256"] == hashlib.sha256(data).hexdigest()
        counts.append(sum(entry.has_manifest for entry in entries))
    return counts


# ---- successful runs


@pytest.mark.both_products
def test_every_destination_has_the_same_verified_snapshot(lab: Lab, run: BackupJob, small: VaultCluster) -> None:
    report = run.run(seal_key_id="none, it is Shamir's")
    assert (report.result, report.problem, report.remarks) == ("success", None, [])
    assert report.snapshot is not None
    name, directory, bucket = report.snapshot["name"], *run.stores
    assert run.names == [[name], [name]]
    assert [destination["verification_method"] for destination in report.destinations] == ["read back", "checksum"]
    assert _read(directory, name) == _read(bucket, name)
    assert verify_file(Path(directory.label, name)).sha256 == report.snapshot["sha256"]
    for store in (directory, bucket):
        assert store.read_manifest(name) == report.snapshot
    health = small.nodes[0].request("GET", "sys/health").json()
    assert report.snapshot["cluster_id"] == health["cluster_id"]
    assert (report.snapshot["seal_type"], report.snapshot["flagged"]) == ("shamir", None)
    stored = lab.moto.s3().head_object(Bucket=BUCKET, Key=f"{bucket.label.rpartition('/')[2]}/{name}")
    assert (stored["ServerSideEncryption"], stored["SSEKMSKeyId"]) == ("aws:kms", lab.moto.key_id)
    assert run.metric('last_run_result{result="success"}') == 1
    assert run.metric("size_bytes") == report.snapshot["size"] > 2 * SMALL_PART_BYTES
    assert run.metric(f'verified{{destination="{bucket.label}"}}') == 1
    assert run.metrics.stat().st_mode & 0o777 == 0o644
    assert small.client().lookup_token()["data"]["id"], "the backup revoked the root token"


def test_deletes_old_snapshots_after_the_verification(run: BackupJob) -> None:
    snapshots = [run.run(_make_future_clock(minutes)).snapshot for minutes in range(2)]
    old, new = (snapshot["name"] for snapshot in snapshots if snapshot is not None)
    assert run.names == [[new], [new]]
    destinations = run.destinations(s3={"retention": {**RETENTION, "min_count": 2}})
    report = run.run(_make_future_clock(2), destinations=destinations)
    assert [destination["pruned"] for destination in report.destinations] == [[new], []]
    assert old not in run.names[1]


def test_reads_back_every_copy_in_every_second_run(run: BackupJob) -> None:
    methods = [run.run(read_back_every=2).destinations[1]["verification_method"] for _unused in range(3)]
    assert methods == ["checksum", "read back", "checksum"]


# ---- a destination fails


@dataclass
class FaultyBackup:
    """A backup that has succeeded once, and a proxy that simulates failures of S3."""

    run: BackupJob
    proxy: FaultyS3
    verified: set[tuple[str, StoredSnapshot]]


@pytest.fixture(scope="module")
def failing(lab: Lab, make: BackupFactory, tmp_path_factory: pytest.TempPathFactory) -> Iterator[FaultyBackup]:
    with FaultyS3(lab.moto.endpoint) as proxy:
        run = make(tmp_path_factory.mktemp("failing"), proxy)
        assert run.run().outcome.is_success
        yield FaultyBackup(run, proxy, set())


@pytest.mark.parametrize(
    ("kind", "operation", "part"),
    [
        ("unavailable", "*", None),
        ("unavailable", "UploadPart", 2),
        ("slow_down", "CompleteMultipartUpload", None),
        ("hang", "UploadPart", 2),
        ("hang", "ListObjectsV2", None),
        ("cut", "UploadPart", 2),
        ("unavailable", "HeadObject", None),
        ("denied", "PutObject", None),
        ("corrupt", "UploadPart", 1),
    ],
)
def test_failure_of_s3_fails_the_run_and_deletes_nothing(
    failing: FaultyBackup, kind: str, operation: str, part: int | None
) -> None:
    run, proxy = failing.run, failing.proxy
    before = run.names
    proxy.fail(kind, operation, part)
    report = run.run(destinations=run.destinations(s3={"timeout": 4 if kind == "hang" else 20}))
    proxy.heal()
    assert (report.outcome.is_success, report.result) == (False, "failed")
    directory, bucket = report.destinations
    assert (directory["verified"], bucket["verified"]) == (True, False)
    assert f"s3://{BUCKET}/" in (report.problem or "")
    assert bucket["problem"] in (report.problem or "")
    assert run.metric('last_run_result{result="failed"}') == 1
    # The directory has the new snapshot, and both stores still have the old ones.
    assert [set(old) - set(new) for old, new in zip(before, run.names)] == [set(), set()]
    if kind != "corrupt":
        # Unlike S3, moto accepts a damaged part. The unverified copy stays in the bucket without a manifest.
        _assert_all_valid(run.stores, failing.verified)
    assert all("it has no manifest" in rejection["problem"] for rejection in _list_rejected(run))


def test_next_run_succeeds_after_the_failures_of_s3(failing: FaultyBackup) -> None:
    report = failing.run.run()
    assert (report.result, report.problem) == ("success", None)
    assert [destination["verified"] for destination in report.destinations] == [True, True]
    assert _list_rejected(failing.run) == []


def _list_rejected(run: BackupJob) -> list[dict[str, str]]:
    """Return the snapshots that are skipped when the latest snapshot is fetched from the bucket."""
    directory = Path(run.config["state_directory"]) / "fetched"
    directory.mkdir(exist_ok=True)
    return fetch(run.stores[1:], NEWEST, directory, 1, datetime.now(timezone.utc)).rejected


def test_unavailable_optional_destination_is_a_warning(run: BackupJob) -> None:
    down = run.destinations(s3={"endpoint_url": "http://127.0.0.1:9", "required": False})
    report = run.run(destinations=down)
    assert (report.result, report.problem) == ("success", None)
    assert len(report.remarks) == 1
    assert "The optional destination" in report.remarks[0].text
    assert "127.0.0.1:9" in report.remarks[0].text
    required = run.run(destinations=run.destinations(s3={"endpoint_url": "http://127.0.0.1:9"}))
    assert (required.result, required.destinations[0]["verified"]) == ("failed", True)


def test_full_disk_does_not_affect_the_copy_in_the_bucket(run: BackupJob, tiny: Path) -> None:
    filler = tiny / "fill"
    filler.write_bytes(bytes(4 * 2**20 - SMALL_PART_BYTES))
    report = run.run(destinations=run.destinations(filesystem={"path": str(tiny)}))
    assert report.result == "failed"
    assert f"[{tiny}] Cannot write {tiny}" in (report.problem or "")
    assert "No space left on device" in (report.problem or "")
    assert [destination["verified"] for destination in report.destinations] == [False, True]
    assert list(tiny.iterdir()) == [filler]


def test_a_full_metrics_disk_is_an_open_point(run: BackupJob, tiny: Path) -> None:
    (tiny / "fill").write_bytes(b"x" * 4 * 2**20)
    report = run.run(metrics_file=str(tiny / "x.prom"))
    assert report.result == "success"
    assert "Cannot write the metrics of this run" in report.outcome.open_points[0].text


# ---- Vault fails


def test_reports_a_destroyed_secret_id(run: BackupJob, small: VaultCluster) -> None:
    credentials = small.client().auth.approle.generate_secret_id("snapshot")["data"]
    small.client().auth.approle.destroy_secret_id("snapshot", credentials["secret_id"])
    vault = {**run.config["vault"], "secret_id": credentials["secret_id"]}
    report = run.run(vault=vault)
    assert report.result == "failed"
    assert "Login with auth_method approle (mount approle) was refused" in (report.problem or "")
    assert small.nodes[0].address in (report.problem or "")
    assert credentials["secret_id"] not in json.dumps(report.to_dict()) + run.metrics.read_text()
    assert run.names == [[], []]
    assert run.metric('last_run_result{result="failed"}') == 1


def test_reports_a_token_that_is_bound_to_another_network(run: BackupJob, small: VaultCluster, tmp_path: Path) -> None:
    bound = {"token_bound_cidrs": ["192.0.2.0/24"]}
    issued = small.client().write_data("auth/approle/role/snapshot/secret-id", data=bound)
    vault = {**run.config["vault"], "secret_id": issued["data"]["secret_id"]}
    report = run.run(vault=vault)
    assert report.result == "failed"
    assert "Vault accepted the login, but refuses the new token" in report.problem
    assert "policies" not in report.problem
    write_private(tmp_path / "agent.json", json.dumps({**run.config, "vault": vault}).encode())
    output = io.StringIO()
    assert cli.main(["snapshot", "--config", str(tmp_path / "agent.json"), "--check-login"], {}, output, output) != 0
    assert "token_bound_cidrs" in output.getvalue()


def test_handles_the_loss_of_the_leader_during_the_download(
    run: BackupJob, disposable: VaultCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, vault = disposable.nodes[0], _as_root(disposable)
    before = run.run(vault=vault).snapshot
    assert before is not None
    fill(disposable, LARGE_SNAPSHOT_MIB)

    class KillingReader(SnapshotReader):
        def feed(self, data: bytes) -> None:
            node.kill()
            super().feed(data)

    with monkeypatch.context() as patch:
        patch.setattr(download, "SnapshotReader", KillingReader)
        report = run.run(vault=vault)
    disposable.start()
    disposable.unseal_all()
    disposable.wait_ready_all()
    assert (report.result, report.snapshot) == ("failed", None)
    assert f"at {node.address}: the connection was lost" in (report.problem or "")
    assert run.names == [[before["name"]]] * 2
    assert not list(Path(run.stores[0].label).glob(".*"))
    after = run.run(vault=vault, destinations=run.destinations(s3={"part_size_mib": 8}))
    assert after.result == "success"
    assert after.snapshot is not None
    assert after.snapshot["size"] > LARGE_SNAPSHOT_MIB * 2**20


# ---- the clock


def test_clock_that_went_back_deletes_nothing(run: BackupJob) -> None:
    assert run.run().outcome.is_success
    before = run.names
    report = run.run(now=lambda: datetime.now(timezone.utc) - timedelta(days=400))
    assert report.result == "success"
    assert "are dated in the future" in report.remarks[0].text
    assert report.snapshot is not None
    assert run.names == [[*names, report.snapshot["name"]] for names in before]


# ---- the modules


def test_modules_store_list_and_download_a_snapshot(ansible: Ansible, run: BackupJob, tmp_path: Path) -> None:
    stores = run.config["destinations"]
    settings = {name: run.config[name] for name in ("state_directory", "metrics_file")}
    dest = tmp_path / "fetched"
    dest.mkdir()
    backup_options = {"stores": stores, "min_interval": 600, **settings}
    ansible.secrets = [stores[1]["secret_key"]]
    *backups, listed, check_run, fetched, rerun = ansible.run(
        [
            *(task("vault_snapshot_backup", check=check, **backup_options) for check in (True, False, True, False)),
            task("vault_snapshot_store_info", stores=stores),
            task("vault_snapshot_fetch", check=True, stores=stores, dest=str(dest)),
            task("vault_snapshot_fetch", stores=stores, dest=str(dest)),
            task("vault_snapshot_fetch", stores=stores, dest=str(dest)),
        ],
        **run.config["vault"],
    )
    assert [result["changed"] for result in backups] == [True, True, False, False]
    assert [result["result"] for result in backups] == ["success", "success", "skipped", "skipped"]
    name = backups[1]["snapshot"]["name"]
    assert listed["latest"]["name"] == name
    assert [(snapshot["name"], snapshot["verified"]) for snapshot in listed["snapshots"]] == [(name, True)] * 2
    assert any("versioning" in warning for warning in listed["stores"][1]["warnings"])
    assert [check_run["changed"], fetched["changed"], rerun["changed"]] == [True, True, False]
    path = Path(fetched["path"])
    assert (path, path.stat().st_mode & 0o777) == (dest / name, 0o600)
    assert verify_file(path).sha256 == fetched["sha256"] == backups[1]["snapshot"]["sha256"]
    assert json.loads(Path(f"{path}.json").read_text()) == backups[1]["snapshot"]


def test_fetch_skips_a_damaged_snapshot(lab: Lab, ansible: Ansible, run: BackupJob, tmp_path: Path) -> None:
    overrides = {"destinations": run.destinations(s3={"retention": None})}
    old, new = run.run(**overrides).snapshot, run.run(_make_future_clock(1), **overrides).snapshot
    assert old is not None
    assert new is not None
    directory, bucket = run.stores
    damaged = bytearray(_read(bucket, new["name"]))
    damaged[len(damaged) // 2] ^= 1
    key = f"{bucket.label.rpartition('/')[2]}/{new['name']}"
    lab.moto.s3().put_object(Bucket=BUCKET, Key=key, Body=bytes(damaged))
    stores = run.config["destinations"]
    one_store, both, by_name, before, nothing = ansible.run(
        [
            task("vault_snapshot_fetch", stores=stores[1:], dest=str(tmp_path / "1.snap")),
            task("vault_snapshot_fetch", stores=stores[::-1], dest=str(tmp_path / "2.snap")),
            task("vault_snapshot_fetch", stores=stores[1:], dest=str(tmp_path / "3.snap"), name=new["name"]),
            task("vault_snapshot_fetch", stores=stores[1:], dest=str(tmp_path / "4.snap"), name=old["taken_at"]),
            task("vault_snapshot_fetch", stores=stores[1:], dest=str(tmp_path / "5.snap"), name="2001-01-01T00:00:00Z"),
        ]
    )
    assert one_store["name"] == old["name"]
    assert [(snapshot["name"], snapshot["store"]) for snapshot in one_store["rejected"]] == [
        (new["name"], bucket.label)
    ]
    assert json.loads((tmp_path / "1.snap.json").read_text())["sha256"] == old["sha256"]
    assert (both["name"], both["store"]) == (new["name"], directory.label)
    assert by_name["error_type"] == "SnapshotError"
    assert not (tmp_path / "3.snap").exists()
    assert before["name"] == old["name"]
    assert before["rejected"] == []
    assert "there is no snapshot" in nothing["msg"]


# ---- killed runs


_RUNNER_SCRIPT = f"""
import gc, json, os, signal, sys, time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import s3_upload
import conftest  # With its caches, the first run loads botocore's data for all forks.
s3_upload.PART = {SMALL_PART_BYTES}
config = json.load(open(sys.argv[1]))
assert run_job(config, {{}}).outcome.is_success
gc.freeze()
for line in sys.stdin:
    began = time.monotonic()
    child = os.fork()
    if child == 0:
        os._exit(0 if run_job(config, {{}}).outcome.is_success else 1)
    if float(line) > 0:
        time.sleep(float(line))
        os.kill(child, signal.SIGKILL)
    status = os.waitpid(child, 0)[1]
    print(status, time.monotonic() - began, flush=True)
"""
"""Fork a run for each input line. The line gives the seconds until the run is killed, or 0 for never."""


def test_killed_runs_leave_only_valid_snapshots(run: BackupJob, small: VaultCluster, tmp_path: Path) -> None:
    config = tmp_path / "config.json"
    retention = {"retention": {"max_age_days": 0, "min_count": MIN_RETAINED}}
    destinations = run.destinations(filesystem=retention, s3=retention)
    write_private(config, json.dumps({**run.config, "vault": _as_root(small), "destinations": destinations}).encode())
    rng = random.Random(20261124)  # noqa: S311
    verified: set[tuple[str, StoredSnapshot]] = set()
    max_counts, killed = [0, 0], 0
    with subprocess.Popen(
        [sys.executable, "-c", _RUNNER_SCRIPT, str(config)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as runs:
        assert runs.stdin is not None
        assert runs.stdout is not None

        def run_and_kill(seconds: float) -> tuple[int, float]:
            runs.stdin.write(f"{seconds}\n")  # type: ignore[union-attr]
            runs.stdin.flush()  # type: ignore[union-attr]
            status, duration = runs.stdout.readline().split()  # type: ignore[union-attr]
            return int(status), float(duration)

        status, run_seconds = run_and_kill(0)
        assert status == 0
        for number in range(KILLS):
            status, duration = run_and_kill(0 if number % 10 == 9 else rng.uniform(0.01, run_seconds))
            killed += status == 9
            if status == 0:
                # Use the shortest duration. Otherwise, after a slow first run, most runs would end before the kill.
                run_seconds = min(run_seconds, duration)
            assert status in (0, 9)
            valid_counts = _assert_all_valid(run.stores, verified)
            assert all(now >= min(before, MIN_RETAINED) for now, before in zip(valid_counts, max_counts))
            max_counts = [max(pair) for pair in zip(valid_counts, max_counts)]
        runs.stdin.close()
    assert killed > KILLS // 2
    report = run.run(vault=_as_root(small))
    assert report.result == "success"
    assert not list(Path(run.stores[0].label).glob(".*"))
    assert _list_rejected(run) == []


# ---- new cluster


def test_flags_the_snapshot_of_a_reinitialized_vault(run: BackupJob, disposable: VaultCluster, tmp_path: Path) -> None:
    good = run.run(vault=_as_root(disposable)).snapshot
    assert good is not None
    disposable.wipe_and_start()
    disposable.initialize(wait_voters=False)
    before = run.names
    report = run.run(vault=_as_root(disposable))
    assert (report.outcome.is_success, report.result) == (False, "flagged")
    assert "its Raft index is lower than before" in (report.problem or "")
    assert "it is from another cluster" in (report.problem or "")
    assert report.snapshot is not None
    for names, old in zip(run.names, before):
        assert set(names) == {*old, report.snapshot["name"]}
    fetched = fetch(run.stores, NEWEST, tmp_path, 1, datetime.now(timezone.utc))
    assert fetched.copy.entry.name == good["name"]
    assert [snapshot["name"] for snapshot in fetched.rejected] == [report.snapshot["name"]] * 2
    by_name = fetch(run.stores, Request.parse(report.snapshot["name"]), tmp_path, 1, datetime.now(timezone.utc))
    assert "is flagged" in by_name.doubts[0]
    accepted = run.run(vault=_as_root(disposable), accept_flagged=True)
    assert accepted.result == "success"
    assert run.run(vault=_as_root(disposable)).remarks == []


# ---- audit devices


def _restart(cluster: VaultCluster) -> None:
    cluster.stop()
    cluster.start()
    cluster.unseal_all()
    cluster.wait_ready_all()


@pytest.mark.both_products
def test_reports_a_disabled_audit_device(disposable: VaultCluster, tmp_path: Path) -> None:
    login = create_approle(disposable.client(), "backup", "backup", SNAPSHOT_POLICY)
    vault = {"url": disposable.nodes[0].address, "ca_cert": str(disposable.ca_file), "auth_method": "approle"}
    vault.update(role_id=login.role_id, secret_id=login.secret_id)
    metrics = tmp_path / "vault_snapshot.prom"
    destinations = [{"type": "filesystem", "path": str(tmp_path / "backups")}]
    job = BackupJob({"vault": vault, "destinations": destinations, "metrics_file": str(metrics)}, metrics)

    def count_disabled(**options: Any) -> float | None:
        """Each run has an empty state, as on a new leader."""
        report = job.run(state_directory=str(tmp_path / f"state-{next(_numbers)}"), **options)
        assert report.result == "success", report.problem
        return job.metric("audit_devices_disabled")

    def disable() -> None:
        if disposable.server.product == "Vault":
            disposable.client().sys.disable_audit_device("file")
        else:
            disposable.configure(audit=None)
            _restart(disposable)

    assert count_disabled() == 0
    enable_audit(disposable, tmp_path)
    assert count_disabled() == 0

    only_snapshots = 'path "sys/storage/raft/snapshot" { capabilities = ["read"] }'
    disposable.client().sys.create_or_update_policy("backup", only_snapshots)
    disposable.client().sys.rotate_encryption_key()
    _restart(disposable)
    assert count_disabled() == 0, "a lost permission, a new encryption key and an election change no device"
    disable()
    assert count_disabled() == 1, "the snapshot shows the change"
    disposable.client().sys.create_or_update_policy("backup", SNAPSHOT_POLICY)
    assert count_disabled() == 1
    enable_audit(disposable, tmp_path)
    assert count_disabled() == 0

    disable()
    enable_audit(disposable, tmp_path)
    assert count_disabled() == 1, "the new salt shows the gap"
    assert count_disabled() == 0
    disable()
    assert [count_disabled(), count_disabled(accept_flagged=True), count_disabled()] == [1, 0, 0]
