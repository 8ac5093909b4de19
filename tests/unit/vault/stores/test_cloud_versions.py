# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Versions, folders and lifecycle rules. The services are simulated, and the SDKs are real."""

import hashlib
import json
import re
from datetime import datetime, timedelta, timezone
from urllib.parse import parse_qsl, unquote, urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Backups, Snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.locks import observe_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.forecast import Usage, forecast_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import UNKNOWN_TIME
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.sdk import Properties
from lab.stores import open_store, spec
from unit.vault.raft_log import test_log_archive as log
from unit.vault.stores.test_cloud_faults import EXPIRED, LISTINGS, NAME
from unit.vault.stores.test_cloud_faults import service as service  # noqa: PLC0414 - a fixture

pytestmark = pytest.mark.slow

TIME = "2026-11-24T05:30:00.000Z"


class RobbedBucket:
    """A thief has overwritten and then deleted each object. Version 1 is the original."""

    def __init__(self):
        self.objects, self.queries, self.denies_reading = {}, [], False

    def answer(self, request, _body):
        url = urlsplit(request.path)
        query = dict(parse_qsl(url.query))
        self.queries.append(query)
        if "prefix" in query:
            return 200, {}, self.list(query)
        key = unquote(url.path).partition("/eu/")[2]
        version = query.get("generation") or query.get("versionid")
        if not version:
            return 404 if key else 200, {}, "{}"
        if self.denies_reading:
            return 403, {}, ""
        data = self.read(f"eu/{key}", version)
        start, end = map(int, re.findall(r"\d+", request.headers["x-ms-range"] or request.headers["Range"]))
        part = data[start : end + 1]
        span = f"bytes {start}-{start + len(part) - 1}/{len(data)}"
        return 206, {"Content-Range": span, "x-ms-blob-type": "BlockBlob", "ETag": version}, part.decode("latin-1")

    def read(self, key, version):
        return self.objects[key.removeprefix("eu/")] if version == "1" else b"Pay us."

    def list(self, query):
        has_versions = "versions" in query or "versions" in query.get("include", "")
        pattern = re.escape(query["prefix"]) + ("[^/]*/?" if "delimiter" in query else ".*")
        keys = {match[0] for key in self.objects if has_versions and (match := re.match(pattern, f"eu/{key}"))}
        folders = {key for key in keys if key.endswith("/")}
        rows = [(key, version, len(self.read(key, version))) for key in keys - folders for version in "12"]
        if "comp" in query:
            blobs = [format_blob(key, size, f"<VersionId>{version}</VersionId>") for key, version, size in rows]
            return format_listing(*blobs, *(f"<BlobPrefix><Name>{key}</Name></BlobPrefix>" for key in folders))
        times = {"timeCreated": TIME, "timeDeleted": TIME}
        items = [{"name": key, "generation": version, "size": size, **times} for key, version, size in rows]
        return json.dumps({"items": items, "prefixes": list(folders)})


def format_blob(key, size, more=""):
    properties = f"<Last-Modified>Tue, 24 Nov 2026 05:30:00 GMT</Last-Modified><Content-Length>{size}</Content-Length>"
    properties += "<BlobType>BlockBlob</BlobType>"
    return f"<Blob><Name>{key}</Name><Properties>{properties}</Properties>{more}</Blob>"


def format_listing(*blobs):
    return f"<EnumerationResults><Blobs>{''.join(blobs)}</Blobs><NextMarker/></EnumerationResults>"


@pytest.fixture(params=["gcs", "azure"])
def robbed(service, request):
    bucket = RobbedBucket()
    service.answer = bucket.answer
    bucket.store = service.open(request.param, prefix="eu", log_key=log.KEY, retries=0)
    bucket.options = {"type": request.param, **bucket.store.options}
    return bucket


def test_a_hidden_snapshot_is_read_without_listing_the_log(robbed):
    data = bytes(6 * 2**20)
    robbed.objects = {NAME: data, f"{NAME}.json": b'{"index": 7}', "2026/11/24/a.snap": b"a", "log/a/b": b"b"}
    assert robbed.store.list_snapshots() == []
    first, second = robbed.store.open_earlier(UNKNOWN_TIME, "")
    assert [query["prefix"] for query in robbed.queries if "delimiter" not in query] == ["eu/2026/"]
    assert (first.read_manifest(NAME), second.read_manifest(NAME)) == ({"index": 7}, None)
    with first.reader(NAME) as chunks:
        assert b"".join(chunks) == data
    assert second.list_files().sizes == {"2026/11/24/a.snap": 1}
    assert robbed.store.open_earlier(UNKNOWN_TIME, "w") == []
    assert robbed.store.open_earlier(datetime(2027, 1, 1, tzinfo=timezone.utc), "") == []


def test_a_hidden_program_is_downloaded(robbed, tmp_path):
    sha256 = hashlib.sha256(b"program").hexdigest()
    robbed.objects = {f"server-files/{sha256}-1.snap": b"program"}
    assert server_files.download([spec(robbed.options)], sha256, 7, tmp_path).read_bytes() == b"program"


def test_a_hidden_log_is_read(robbed, tmp_path):
    source = open_store({"type": "filesystem", "path": str(tmp_path), "log_key": log.KEY})
    log.ship(log.open_archive(source).begin(log.member(0), 1, 10), 2, 20)
    robbed.objects = {str(one.relative_to(tmp_path)): one.read_bytes() for one in tmp_path.rglob("*") if one.is_file()}
    assert log.read(log.open_archive(robbed.store)) == (log.entries(0, 20), "")


@pytest.mark.parametrize(("days", "is_denied", "is_safe"), [(1, False, True), (1, True, False), (-1, False, False)])
def test_the_assessment_reads_the_locked_version(robbed, days, is_denied, is_safe):
    robbed.objects, robbed.denies_reading = {NAME: b"data"}, is_denied
    robbed.store.describe = lambda _key: Properties(4, None, "Locked", datetime.now(timezone.utc) + timedelta(days))
    found = observe_lock(Backups("", {}, Snapshot(NAME, 0, {}, {})), robbed.store, robbed.options)
    assert (found.lock.versions is None) is is_safe


def script(service, *responses):
    """Send these responses, and return the list that receives the requests."""
    seen = []

    def answer(request, _body):
        seen.append(f"{request.command} {unquote(request.path)}")
        return responses[len(seen) - 1]

    service.answer = answer
    return seen


@pytest.mark.parametrize(
    ("kind", "refusals", "names"),
    [("s3", [(501, {}, "")], ["start-after", "marker", "key-marker"]), ("gcs", [], ["startOffset"] * 2)],
)
def test_the_service_skips_the_names_before_the_bound(service, kind, refusals, names):
    seen = script(service, *refusals, *[(200, {}, LISTINGS[kind])] * 2)
    store = service.open(kind, prefix="eu", retries=0)
    store.list_folder("log/a/", "5")
    store.open_originals("log/a/", "5")
    store.delete_empty_folder("log/a/")
    assert [re.search(r"([\w-]+)=eu/log/a/5", request)[1] for request in seen] == names


def test_an_azure_directory_is_no_file(service):
    mark = "<Metadata><hdi_isfolder>true</hdi_isfolder></Metadata>"
    listing = format_listing(format_blob("2026/11", 0, mark), format_blob("2026/11/a.snap", 1, mark))
    script(service, (200, {}, format_listing(format_blob("2026", 0, mark))), (200, {}, listing))
    assert service.open("azure").list_files().sizes == {"2026/11/a.snap": 1}


DIRECTORY = (200, {"x-ms-meta-hdi_isfolder": "true"}, "")


@pytest.mark.parametrize("account", [(200, {"x-ms-is-hns-enabled": "true"}, ""), EXPIRED["azure"]])
@pytest.mark.parametrize(
    "responses",
    [[DIRECTORY, (202, {}, "")], [DIRECTORY, (409, {}, "")], [(404, {}, "")], [(200, {}, "")]],
    ids=["empty", "not empty", "missing", "file"],
)
def test_azure_deletes_only_a_directory(service, account, responses):
    seen = script(service, account, *responses)
    service.open("azure", retries=0).delete_empty_folder("log/a/")
    deletions = [request.partition("?")[0] for request in seen[2:]]
    assert deletions == ["DELETE /account/backups/log/a"] * responses.count(DIRECTORY)


def test_a_flat_azure_account_is_asked_only_for_its_type(service):
    seen = script(service, (200, {"x-ms-is-hns-enabled": "false"}, ""))
    store = service.open("azure", retries=0)
    store.delete_empty_folder("log/a/")
    store.delete_empty_folder("log/b/")
    assert len(seen) == 1


@pytest.mark.parametrize(
    ("is_versioned", "condition", "warns"),
    [
        (True, {"daysSinceNoncurrentTime": 7, "matchesPrefix": ["eu/"]}, False),
        (True, {"daysSinceNoncurrentTime": 7, "matchesPrefix": ["log/"]}, True),
        (True, {"age": 7, "isLive": True}, True),
        (True, {"numNewerVersions": 2}, True),
        (False, {"numNewerVersions": 2}, False),
    ],
)
def test_gcs_warns_of_growth_and_of_deletions(service, is_versioned, condition, warns):
    rule = {"action": {"type": "Delete"}, "condition": condition}
    settings = {"versioning": {"enabled": is_versioned}, "lifecycle": {"rule": [rule]}}
    script(service, (200, {}, json.dumps(settings)))
    usage = Usage.of({"prefix": "eu", "retention": {"max_age_days": 30, "min_count": 1}}, log_days=2)
    warnings = " ".join(forecast_store(service.open("gcs", prefix="eu"), usage).warnings)
    assert ("without limit" in warnings, "escrow" in warnings) == (warns, "age" in condition)


@pytest.mark.parametrize("kind", ["gcs", "azure"])
def test_a_lock_is_extended_but_not_shortened(service, kind):
    sent = []
    service.answer = lambda request, body: sent.append(f"{request.headers}{body}") or (200, {}, "{}")
    store = service.open(kind, object_lock_mode="COMPLIANCE", object_lock_days=14)
    store.describe = lambda _key: Properties(4, None, "locked", datetime(2090, 1, 1, tzinfo=timezone.utc))
    store.exists = lambda *_arguments: True
    for year in (2089, 2091):
        store.extend_lock(NAME, datetime(year, 1, 1, tzinfo=timezone.utc))
    of_snapshot_and_manifest = [text for text in sent if "Locked" in text]
    assert ["2091" in request for request in of_snapshot_and_manifest] == [True, True]
