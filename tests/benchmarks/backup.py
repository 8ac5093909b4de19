# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a backup run with a cron job and with a plain download, and measure the retention of many objects.

    python -m benchmarks.backup [MEBIBYTES]

In one pass, the backup takes the snapshot, verifies it, uploads it with SSE-KMS, compares the stored checksum and
writes the manifest. The cron job runs `vault operator raft snapshot save`, `inspect`, and boto3's upload_file with
SSE-KMS in sequence. With OpenBao, whose CLI has no `inspect`, it runs `gzip --test`. The plain download is curl
to /dev/null.
"""

from __future__ import annotations

import argparse
import json
import statistics
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import (
    Retention,
    select_for_deletion,
)
from benchmarks._measure import BenchmarkError, Cost, Row, Run, cpu_ratio, main, note, ratio, run, vault_version
from lab import Lab
from lab.binaries import vault_binary
from lab.pki import write_private
from lab.seed import fill, seed
from lab.stores import open_store
from lab.vault import VaultCluster

SHELL_GOAL = 0.75
GET_GOAL = 1.25
RSS_GOAL = 96.0
OBJECTS, OBJECTS_GOAL = 10_000, 5.0
SMALL_MIB = 64
RUNS = 3
BUCKET = "backup"

BACKUP_SCRIPT = """
import json, sys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
report = run_job(json.load(open(sys.argv[1])), {})
print(json.dumps(report.to_dict()))
"""
CRON_SCRIPT = """set -eu
umask 077
"$1" operator raft snapshot save "$2"
if [ -n "$OPENBAO" ]; then gzip --test "$2"; else "$1" operator raft snapshot inspect "$2" >/dev/null; fi
"$3" -c '
import boto3, sys
path, bucket, key = sys.argv[1:]
extra = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": key}
boto3.client("s3").upload_file(path, bucket, "cron/vault.snap", ExtraArgs=extra)
' "$2" "$4" "$5"
"""


def destination(lab: Lab, prefix: str) -> dict[str, Any]:
    """Return the options of the bucket as a destination."""
    return {
        "type": "s3",
        "bucket": BUCKET,
        "prefix": prefix,
        "region": lab.moto.region,
        "endpoint_url": lab.moto.endpoint,
        "access_key": lab.moto.environment["AWS_ACCESS_KEY_ID"],
        "secret_key": lab.moto.environment["AWS_SECRET_ACCESS_KEY"],
        "kms_key_id": lab.moto.key_id,
    }


def run_backup(lab: Lab, cluster: VaultCluster) -> Run:
    """Run a backup like the agent does, in its own process and with a configuration file."""
    config = {
        "vault": {"url": cluster.leader().address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token},
        "destinations": [{**destination(lab, "ours"), "retention": {"max_age_days": 0, "min_count": 1}}],
        "state_directory": str(lab.directory / "state"),
        "metrics_file": str(lab.directory / "vault.prom"),
        "read_back_every": 0,
    }
    file = lab.directory / "config.json"
    file.unlink(missing_ok=True)
    write_private(file, json.dumps(config).encode())
    result = run([sys.executable, "-c", BACKUP_SCRIPT, str(file)])
    report = json.loads(result.output)
    if report["result"] != "success" or report["destinations"][0]["verification_method"] != "checksum":
        raise BenchmarkError(f"the backup failed: {report}")
    return result


def run_cron_job(lab: Lab, cluster: VaultCluster) -> Run:
    """Run the three steps of the cron job."""
    env = {
        **lab.moto.environment,
        "VAULT_ADDR": cluster.leader().address,
        "VAULT_CACERT": str(cluster.ca_file),
        "VAULT_TOKEN": cluster.root_token,
        "OPENBAO": "yes" if vault_version().startswith("OpenBao") else "",
    }
    snapshot = lab.directory / "cron.snap"
    snapshot.unlink(missing_ok=True)
    arguments = [str(vault_binary()), str(snapshot), sys.executable, BUCKET, lab.moto.key_id]
    return run(["sh", "-c", CRON_SCRIPT, "sh", *arguments], env)


def run_curl(cluster: VaultCluster, directory: Path) -> Run:
    """Download a snapshot with curl. The token is in a file, so it is not in the process list."""
    header = directory / "header"
    header.unlink(missing_ok=True)
    write_private(header, f"X-Vault-Token: {cluster.root_token}\n".encode())
    url = f"{cluster.leader().address}/v1/sys/storage/raft/snapshot"
    return run(["curl", "-sSf", "--cacert", str(cluster.ca_file), "-H", f"@{header}", "-o", "/dev/null", url])


def compare(lab: Lab, cluster: VaultCluster, runs: int) -> list[tuple[Run, Run, Run]]:
    """Run the backup, the cron job and the plain download alternately."""
    return [
        (run_backup(lab, cluster), run_cron_job(lab, cluster), run_curl(cluster, lab.directory))
        for _unused in range(runs)
    ]


def put_many(lab: Lab) -> datetime:
    """Fill a prefix of the bucket with OBJECTS objects, half of them manifests. Return the time of the newest one."""
    s3, now = lab.moto.s3(), datetime.now(timezone.utc).replace(microsecond=0)

    def put(number: int) -> None:
        name = f"many/prod-{now - timedelta(hours=6 * number):%Y%m%dT%H%M%SZ}.snap"
        s3.put_object(Bucket=BUCKET, Key=name, Body=b"x")
        s3.put_object(Bucket=BUCKET, Key=f"{name}.json", Body=b'{"flagged": null}')

    with ThreadPoolExecutor(8) as pool:
        for _unused in pool.map(put, range(OBJECTS // 2)):
            pass
    return now


def time_retention(lab: Lab, now: datetime) -> Cost:
    """Return the cost of listing the objects of `put_many` and planning their retention."""
    start, cpu = time.perf_counter(), time.process_time()
    store = open_store(destination(lab, "many"))
    entries = store.list_snapshots()
    rule = Retention(max_age_days=30, min_count=7, daily=30, weekly=8, monthly=12)
    expired = select_for_deletion(
        entries, now, rule, lambda entry: not (store.read_manifest(entry.name) or {})["flagged"]
    )
    cost = Cost(time.perf_counter() - start, time.process_time() - cpu)
    if not len(entries) == OBJECTS // 2 > len(expired) > OBJECTS // 3:
        raise BenchmarkError(f"the plan is wrong: {len(expired)} of {len(entries)} snapshots would be deleted")
    return cost


def time_listing(lab: Lab) -> Cost:
    """Return the cost of the simplest script: list the objects with boto3."""
    start, cpu = time.perf_counter(), time.process_time()
    pages = lab.moto.s3().get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix="many/", Delimiter="/")
    object_count = sum(len(page["Contents"]) for page in pages)
    cost = Cost(time.perf_counter() - start, time.process_time() - cpu)
    if object_count != OBJECTS:
        raise BenchmarkError(f"boto3 lists {object_count} of {OBJECTS} objects")
    return cost


def measure_retention(lab: Lab) -> Iterator[Row]:
    now = put_many(lab)
    pairs = [(time_retention(lab, now), time_listing(lab)) for _unused in range(RUNS)]
    backup, baseline = (
        Cost(*(statistics.median(getattr(pair[side], name) for pair in pairs) for name in ("seconds", "cpu")))
        for side in (0, 1)
    )
    label = f"listing {OBJECTS} objects and planning the retention"
    yield Row(
        f"{label}, beside boto3's listing alone", backup.seconds or 0, "s", OBJECTS_GOAL, ours=backup, theirs=baseline
    )
    median_ratio = statistics.median((pair[0].seconds or 0) / (pair[1].seconds or 1) for pair in pairs)
    yield Row("the same as a ratio", median_ratio, "x")


def measure(mebibytes: int, *, headline: bool) -> Iterator[Row]:
    runs = 1 if headline else RUNS
    with Lab() as lab:
        note(vault_version())
        lab.moto.create_bucket(BUCKET)
        if not headline:
            yield from measure_retention(lab)
        cluster = lab.cluster(nodes=1)
        cluster.initialize()
        seed(cluster)
        fill(cluster, SMALL_MIB)
        small = compare(lab, cluster, runs)
        fill(cluster, mebibytes)
        large = compare(lab, cluster, runs)
    label = f"backup of {mebibytes} MiB to S3"
    cron_ratio = ratio(f"{label} vs save, inspect, upload", [(backup, job) for backup, job, _get in large], SHELL_GOAL)
    yield cron_ratio
    yield cpu_ratio(cron_ratio)
    yield ratio(f"{label} vs curl to /dev/null", [(backup, curl) for backup, _job, curl in large], GET_GOAL)
    peak = max(backup.peak_mib for backup, _job, _get in [*small, *large])
    yield Row(f"backup, peak memory at {SMALL_MIB} and {mebibytes} MiB", peak, "MiB", RSS_GOAL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("mebibytes", nargs="?", type=int, default=512)
    parser.add_argument("--headline", action="store_true", help="one run of each size, and no retention")
    sys.exit(main(lambda: measure(**vars(parser.parse_args()))))
