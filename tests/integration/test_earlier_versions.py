# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The choice of a snapshot after someone has changed a versioned bucket of SeaweedFS. The archives are synthetic."""

import itertools
import time
from datetime import datetime, timezone
from functools import partial

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.tampering import (
    fetch_despite_tampering,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import SnapshotReader
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin, build_manifest
from integration.test_snapshot_stores import PREFIX, make_options
from lab import archives
from lab.stores import open_store
from pyrage import x25519

_numbers = itertools.count()


class Bucket:
    def __init__(self, server, directory):
        self.s3, self.directory = server.s3(), directory
        self.name = server.create_bucket(f"versions-{next(_numbers)}", locked=True)
        self.options = make_options(server, self.name, server_side_encryption="none")

    def back_up(self, age):
        taken_at = int(time.time()) - age
        moment = datetime.fromtimestamp(taken_at, timezone.utc)
        name, data, reader = f"prod-{moment:%Y%m%dT%H%M%SZ}.snap", archives.dated(taken_at, taken_at), SnapshotReader()
        reader.feed(data)
        store = open_store(self.options)
        with store.writer(name) as writer:
            writer.write(data)
        store.write_manifest(name, build_manifest(name, reader.finish(), Origin(), moment))
        return name

    def overwrite(self, name, data=b"Pay us."):
        self.s3.put_object(Bucket=self.name, Key=f"{PREFIX.strip('/')}/{name}", Body=data)

    def delete(self, name):
        self.s3.delete_object(Bucket=self.name, Key=f"{PREFIX.strip('/')}/{name}")

    def choose(self, name="latest"):
        fetch_from = partial(
            fetch, request=Request.parse(name), dest=self.directory, candidates=3, now=datetime.now(timezone.utc)
        )
        return fetch_despite_tampering([open_store(self.options)], fetch_from)


@pytest.fixture
def bucket(lab, tmp_path):
    return Bucket(lab.seaweedfs, tmp_path)


@pytest.mark.parametrize("suffixes", [[""], [".json"], ["", ".json"]], ids=["snapshot", "manifest", "both"])
@pytest.mark.parametrize("changes", [["delete"], ["overwrite"], ["overwrite", "overwrite", "delete"]], ids="+".join)
def test_the_newest_snapshot_is_found_although_an_older_one_is_untouched(bucket, suffixes, changes):
    bucket.back_up(900)
    newest = bucket.back_up(60)
    for change, suffix in itertools.product(changes, suffixes):
        getattr(bucket, change)(newest + suffix)
    found = bucket.choose()
    assert (found.copy.entry.name, found.manifest["sha256"]) == (newest, found.info.sha256)
    assert newest in found.tampering


def test_an_encrypted_snapshot_is_found_by_its_name(bucket):
    identity = x25519.Identity.generate()
    bucket.options.update(age_recipients=[str(identity.to_public())], age_identity=str(identity))
    name = bucket.back_up(60)
    open_store(bucket.options).delete(name)
    assert name in bucket.choose(name).tampering


def test_the_retention_and_a_cron_job_that_overwrites_are_no_tampering(bucket):
    with pytest.raises(SnapshotError, match="there is no snapshot"):
        bucket.choose()
    now = int(time.time())
    for age in (900, 60):
        bucket.overwrite("raft.snap", archives.dated(now - age))
    assert bucket.choose().tampering == ""
    for _number in range(25):
        bucket.overwrite("raft.snap")
    found = bucket.choose()
    assert (found.info.written_at, bool(found.tampering)) == (now - 60, True)

    open_store(bucket.options).delete(bucket.back_up(900))
    newest = bucket.back_up(30)
    assert (bucket.choose().copy.entry.name, bucket.choose().tampering) == (newest, "")


def test_the_listing_of_versions_has_several_pages(bucket):
    name = bucket.back_up(60)
    for _number in range(1001):
        bucket.overwrite(name)
    assert name in bucket.choose().tampering
