# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a bucket in which a lifecycle rule has moved manifests or snapshots to an archive storage class."""

from __future__ import annotations

import hashlib
import json
from datetime import timedelta
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.escrow import _find_existing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import NO_KEYS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from botocore.exceptions import ClientError
from botocore.response import StreamingBody
from unit.vault.backup.world import MemoryStore
from unit.vault.catalog.test_fetch import add, make_snapshot
from unit.vault.stores.test_s3_store import NOW, client, make_store

__all__ = ["client"]

NAMES = [f"prod-{NOW - timedelta(days=age):%Y%m%dT%H%M%SZ}.snap" for age in range(15)]
DATA = make_snapshot(1)


def make_bucket(client: Any, archived: list[str], data: bytes = DATA) -> S3Store:
    """Return a store with all NAMES and their manifests, which refuses to deliver the archived keys."""
    manifest = json.dumps({"sha256": hashlib.sha256(DATA).hexdigest(), "index": 1}).encode()
    objects = {f"eu/{name}{suffix}": body for name in NAMES for suffix, body in (("", data), (".json", manifest))}

    def get_object(**request: str) -> dict[str, Any]:
        if request["Key"].removeprefix("eu/") in archived:
            response: Any = {"Error": {"Code": "InvalidObjectState"}, "ResponseMetadata": {"HTTPStatusCode": 403}}
            raise ClientError(response, "GetObject")
        body = objects[request["Key"]]
        stream: Any = BytesIO(body)
        return {"Body": StreamingBody(stream, len(body))}

    entries = [{"Key": key, "Size": len(body), "LastModified": NOW} for key, body in objects.items()]
    client.get_object, client.list_objects_v2 = get_object, lambda **_request: {"Contents": entries}
    return make_store(client)


@pytest.mark.parametrize("check", [False, True])
def test_snapshot_is_fetched_by_name_without_its_manifest(client: Any, tmp_path: Path, check: bool) -> None:
    fetched = fetch([make_bucket(client, [f"{NAMES[0]}.json"])], Request.parse(NAMES[0]), tmp_path, 1, NOW, check)

    assert (fetched.manifest, fetched.rejected, fetched.to_dict()["verified"]) == (None, [], True)
    assert [file.read_bytes() for file in tmp_path.iterdir()] == ([] if check else [DATA])
    (warning,) = fetched.doubts
    assert "may be flagged" in warning
    assert "InvalidObjectState" in warning


def test_copy_with_a_readable_manifest_is_preferred(client: Any, tmp_path: Path) -> None:
    other = MemoryStore("other")
    name = add(other, NOW)

    assert (
        fetch([make_bucket(client, [f"{name}.json"]), other], Request.parse(name), tmp_path, 1, NOW).copy.store is other
    )


def test_damaged_snapshot_is_still_rejected(client: Any, tmp_path: Path) -> None:
    with pytest.raises(SnapshotError, match="Cannot find a valid snapshot"):
        fetch([make_bucket(client, [f"{NAMES[0]}.json"], DATA[:-1])], Request.parse(NAMES[0]), tmp_path, 1, NOW)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("suffix", ["", ".json"], ids=["snapshots", "manifests"])
def test_archived_objects_do_not_use_up_the_candidates(client: Any, tmp_path: Path, suffix: str) -> None:
    fetched = fetch([make_bucket(client, [name + suffix for name in NAMES[:4]])], NEWEST, tmp_path, 3, NOW)

    assert (fetched.copy.entry.name, [entry["name"] for entry in fetched.rejected]) == (NAMES[4], NAMES[:4])


def test_message_is_short_and_names_the_next_step_if_all_manifests_are_archived(client: Any, tmp_path: Path) -> None:
    with pytest.raises(SnapshotError, match="request the snapshot by name") as caught:
        fetch([make_bucket(client, [f"{name}.json" for name in NAMES])], NEWEST, tmp_path, 3, NOW)

    assert "5 more copies were rejected" in str(caught.value)
    assert f"{NAMES[7]} in" not in str(caught.value)


def test_archived_manifest_does_not_prevent_an_escrow_snapshot(client: Any) -> None:
    assert _find_existing(make_bucket(client, [f"{NAMES[-1]}.json"]), "0" * 64, NO_KEYS) is None
