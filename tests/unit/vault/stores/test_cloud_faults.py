# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""All cloud stores meet the same faults. The services are simulated, and the SDKs are real."""

import json
import os
import re
import threading
import time
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Backups, Snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.locks import observe_lock
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.buckets import (
    check_lock,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations.exposure import (
    find_write_refusal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.sdk import Properties
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab.stores import open_store, spec

pytestmark = pytest.mark.slow

NAME = "vault-20261124T053000Z.snap"
OPTIONS = {
    "s3": {"bucket": "backups", "region": "eu-1", "access_key": "dummy-id", "secret_key": "dummy-key"},
    "gcs": {"bucket": "backups", "access_token": "dummy-token"},
    "azure": {"container": "backups", "sas_token": "sv=1&sig=dummy"},
}
LISTINGS = {
    "s3": "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>",
    "gcs": "{}",
    "azure": "<EnumerationResults><Blobs/><NextMarker/></EnumerationResults>",
}
EXPIRED = {
    "s3": (400, {}, "<Error><Code>ExpiredToken</Code><Message>Too late</Message></Error>"),
    "gcs": (401, {}, '{"error": {"message": "Too late"}}'),
    "azure": (403, {}, "<Error><Code>AuthenticationFailed</Code><Message>Too late</Message></Error>"),
}
every_store = pytest.mark.parametrize("kind", OPTIONS)
every_step = pytest.mark.parametrize("method", ["GET", "PUT"], ids=["listing", "upload"])


class Handler(BaseHTTPRequestHandler):
    def do(self):
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        faults = self.server.faults.get(self.command)
        status, headers, text = faults.pop(0) if faults else self.server.answer(self, body)
        self.send_response(status)
        kind = "application/xml" if text.startswith("<") else "application/json"
        for name, value in {"Content-Type": kind, "Content-Length": len(text), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode("latin-1"))

    do_GET = do_HEAD = do_PUT = do_POST = do_PATCH = do_DELETE = do  # noqa: N815

    def log_message(self, *_arguments):
        pass


class Service(ThreadingHTTPServer):
    """An empty bucket that accepts one object."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.faults, self.data, self.is_complete, self.chunk_limit = {}, b"", False, None

    def open(self, kind, **options):
        self.kind, url = kind, self.url + ("/account" if kind == "azure" else "")
        return open_store({"type": kind, "endpoint_url": url, "part_size_mib": 5, **OPTIONS[kind], **options})

    def answer(self, request, body):
        if request.command != "PUT":
            return 200, {"Location": f"{self.url}/session"}, LISTINGS[self.kind]
        if self.kind == "gcs":
            start, total = re.fullmatch(r"bytes (\d+)-\d+/(.+)", request.headers["Content-Range"]).groups()
            assert int(start) == len(self.data)
            self.data += body[: self.chunk_limit]
            self.is_complete = total == str(len(self.data))
            stored = {"Range": f"bytes=0-{len(self.data) - 1}"} if self.data else {}
            return (200, {}, "{}") if self.is_complete else (308, stored, "")
        self.data += b"" if "blocklist" in request.path else body
        self.is_complete = self.kind == "s3" or "blocklist" in request.path
        return 200 if self.kind == "s3" else 201, {}, ""


@pytest.fixture
def service(monkeypatch):
    # Google's SDK reads the bucket in a background thread, which would consume a fault.
    monkeypatch.setenv("DISABLE_GCS_PYTHON_CLIENT_OTEL_BUCKET_METADATA", "true")
    with Service() as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(autouse=True)
def delays(monkeypatch):
    monkeypatch.setattr(time, "sleep", (recorded := []).append)
    return recorded


def put(store, data=b"data"):
    with store.writer(NAME) as writer:
        writer.write(data)


@every_store
@every_step
@pytest.mark.parametrize("status", [429, 503])
def test_an_overloaded_service_gets_the_configured_tries(service, delays, kind, method, status):
    fault = (status, {"Retry-After": "7"}, "")
    service.faults[method] = [fault] * 11
    store = service.open(kind, retries=5)
    with pytest.raises(StoreError, match=str(status)):
        put(store)
    assert (len(service.faults[method]), service.is_complete) == (5, False)
    put(store)
    assert (service.data, service.is_complete) == (b"data", True)
    assert status != 429 or delays == [7] * 10


@every_store
@every_step
def test_an_expired_token_is_reported_with_the_response(service, kind, method):
    # botocore repeats such a request, in case its credentials were refreshed.
    service.faults[method] = [EXPIRED[kind]] * 10
    with pytest.raises(StoreError, match=r"Too late.*expired"):
        put(service.open(kind))
    assert not service.is_complete


@pytest.mark.parametrize("kind", ["gcs", "azure"])
@pytest.mark.parametrize("is_refused", [True, False])
def test_a_small_upload_shows_whether_a_key_writes(service, kind, is_refused):
    store = StoreSpec({"type": kind, **service.open(kind).options})
    answer = EXPIRED[kind] if is_refused else (200 if kind == "gcs" else 201, {}, "{}")
    service.faults["PUT"] = [answer]
    assert bool(find_write_refusal(store)) == is_refused


def test_a_conflict_of_conditional_writes_is_retried(service):
    service.faults["PUT"] = [(409, {}, "<Error><Code>ConditionalRequestConflict</Code></Error>")]
    put(service.open("s3"))
    assert service.data == b"data"


@pytest.mark.parametrize("mib", [4, 10, 11])
def test_a_partly_acknowledged_chunk_is_resumed(service, mib):
    """Only Google's protocol can acknowledge a part of a request."""
    service.chunk_limit, data = 3 * 2**20, os.urandom(mib * 2**20)
    put(service.open("gcs", retries=0), data)
    assert (service.data == data, service.is_complete) == (True, True)


def test_an_upload_without_progress_fails(service):
    service.chunk_limit = 0
    with pytest.raises(StoreError, match="0 of 4 bytes"):
        put(service.open("gcs"))


POLICY = {"retentionPolicy": {"retentionPeriod": "86400"}}


@pytest.mark.parametrize(
    ("settings", "permissions", "warns"),
    [
        ({"versioning": {"enabled": True}}, (200, {}), True),
        ({"retentionPolicy": {"retentionPeriod": "86400", "isLocked": True}}, (403, {}), False),
        (POLICY, (200, {}), False),
        (POLICY, (200, {"permissions": ["storage.buckets.update"]}), True),
        (POLICY, (404, {}), True),
    ],
)
def test_gcs_warns_if_the_credentials_can_destroy_a_copy(service, settings, permissions, warns):
    service.faults["GET"] = [(200, {}, json.dumps(settings)), (permissions[0], {}, json.dumps(permissions[1]))]
    assert bool(service.open("gcs").list_weaknesses()) is warns


@pytest.mark.parametrize(
    ("features", "warns"),
    [
        (["immutable-storage-with-versioning-enabled"], True),
        (["immutable-storage-with-versioning-enabled", "has-immutability-policy"], True),
        (["has-immutability-policy"], False),
        (["has-legal-hold"], False),
    ],
)
def test_azure_warns_if_the_credentials_can_destroy_a_copy(service, features, warns):
    service.faults["GET"] = [(200, {f"x-ms-{name}": "true" for name in features}, "")]
    assert bool(service.open("azure").list_weaknesses()) is warns


@pytest.mark.parametrize("kind", ["gcs", "azure"])
@pytest.mark.parametrize(("mode", "warns"), [("GOVERNANCE", True), ("COMPLIANCE", False)])
def test_only_a_locked_retention_protects_a_copy(service, kind, mode, warns):
    assert bool(service.open(kind, object_lock_mode=mode, object_lock_days=1).list_weaknesses()) is warns


LOCKABLE = {
    "gcs": (200, {}, json.dumps({"objectRetention": {"mode": "Enabled"}, "location": "EUROPE-WEST3"})),
    "azure": (200, {"x-ms-immutable-storage-with-versioning-enabled": "true"}, ""),
}
PROTECTED = {
    "gcs": (200, {}, json.dumps({"retentionPolicy": {"retentionPeriod": "86400", "isLocked": True}})),
    "azure": (200, {"x-ms-has-immutability-policy": "true"}, ""),
}


@pytest.mark.parametrize("kind", ["gcs", "azure"])
@pytest.mark.parametrize("settings", [LOCKABLE, PROTECTED], ids=["lockable", "protected"])
def test_the_settings_show_whether_a_lock_is_possible_or_needed(service, monkeypatch, kind, settings):
    service.faults["GET"] = [settings[kind]] * 9
    store = service.open(kind)
    options = {"type": kind, **store.options}
    monkeypatch.setattr(store, "describe", lambda _key: Properties(4, None, None, None))
    found = observe_lock(Backups(store.label, {}, Snapshot(NAME, 0, {}, {})), store, options)
    assert (found.lock.is_available, found.lock.is_protected) == (settings is LOCKABLE, settings is PROTECTED)
    assert found.region == ("europe-west3" if settings[kind] is LOCKABLE["gcs"] else "")
    with nullcontext() if settings is LOCKABLE else pytest.raises(ProtectionError):
        check_lock(spec({**options, "object_lock_mode": "COMPLIANCE", "object_lock_days": 7}))
