# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A restored secret has the snapshot's digits, and no concurrent write is lost to its copy. Vault is simulated."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import reserved_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import secrets_objects
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines import default_issuer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import compare_object
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import (
    KV1,
    Cluster,
    Collection,
    Digests,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_write_back import (
    RESTORED,
    KeepCopy,
    write_back,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection

OLD, LIVE = Collection(KV1, "old/"), Collection(KV1, "live/")


class Storage(BaseHTTPRequestHandler):
    """Keep each body as it was sent, as KV version 1 keeps the digits of a number."""

    values: dict[str, str]

    def do_GET(self) -> None:
        body = f'{{"data": {self.values[self.path]}}}'.encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        self.values[self.path] = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.send_response(204)
        self.end_headers()


@pytest.fixture(params=["fast reader", "client"])
def cluster(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    Storage.values = {}
    # The fast reader stays unused behind a proxy.
    monkeypatch.setattr(VaultClient, "uses_proxy", request.param == "client")
    with ThreadingHTTPServer(("127.0.0.1", 0), Storage) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield Cluster(VaultClient(Connection(f"http://127.0.0.1:{server.server_port}"), "token"))
        server.shutdown()


def restore(cluster: Cluster, keep_copy: KeepCopy) -> str:
    difference = compare_object(cluster, cluster, OLD, LIVE, "app")
    assert difference
    return write_back(cluster, cluster, difference, keep_copy).result


@pytest.mark.parametrize("number", ["1.10", "3.14159265358979323846264338", "1E5", "0.5"])
def test_a_decimal_keeps_its_digits(cluster: Cluster, number: str) -> None:
    wanted = f'{{"a": [{{"b": {number}}}], "text": "1.10"}}'
    Storage.values.update({"/v1/old/app": wanted, "/v1/live/app": '{"a": 1}'})
    assert restore(cluster, lambda _path, _content: "copy") == RESTORED
    assert Storage.values["/v1/live/app"] == wanted


def test_a_secret_that_differs_only_in_late_digits_is_restored(cluster: Cluster) -> None:
    Storage.values.update({"/v1/old/app": '{"a": 0.10000000000000000001}', "/v1/live/app": '{"a": 0.1}'})
    assert restore(cluster, lambda _path, _content: "copy") == RESTORED


def test_a_rescued_decimal_keeps_its_digits(cluster: Cluster, tmp_path: Path) -> None:
    Storage.values["/v1/old/app"] = '{"a": 1.10}'
    with reserved_json(tmp_path / "file") as write:
        write({"old/app": cluster.read("old/app")})
    assert '"a": 1.10\n' in (tmp_path / "file").read_text()


def test_a_write_during_the_safety_copy_is_not_replaced(cluster: Cluster) -> None:
    def write_as_client(_path: str, _content: Any) -> str:
        Storage.values["/v1/live/app"] = '{"a": 3}'
        return "copy"

    Storage.values.update({"/v1/old/app": '{"a": 1}', "/v1/live/app": '{"a": 2}'})
    with pytest.raises(SecretsError, match="has changed"):
        restore(cluster, write_as_client)
    assert Storage.values["/v1/live/app"] == '{"a": 3}'


@pytest.mark.parametrize("present", ['{"a": 2}', '{"a": 3}'])
def test_another_process_sees_a_write_since_the_comparison(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch, present: str
) -> None:
    monkeypatch.setattr(Digests, "run_key", b"key")
    Storage.values.update({"/v1/old/app": '{"a": 1}', "/v1/live/app": '{"a": 2}'})
    difference = compare_object(cluster, cluster, OLD, LIVE, "app")
    assert difference
    monkeypatch.setattr(secrets_objects, "_PROCESS_KEY", b"another process")
    Storage.values["/v1/live/app"] = present
    if present == '{"a": 2}':
        assert write_back(cluster, cluster, difference, lambda _path, _content: "copy").result == RESTORED
    else:
        with pytest.raises(SecretsError, match="has changed"):
            write_back(cluster, cluster, difference, lambda _path, _content: "copy")
        assert Storage.values["/v1/live/app"] == present


def test_a_stored_fingerprint_confirms_no_guess_after_the_run(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    Storage.values["/v1/live/app"] = '{"a": 2}'
    fingerprints = set()
    for key in (b"one run", b"another run"):
        monkeypatch.setattr(Digests, "run_key", key)
        fingerprints.add(secrets_objects.fingerprint(KV1, cluster.describe(LIVE, "app")))
    assert len(fingerprints) == 2


def test_a_default_issuer_that_changes_during_the_safety_copy_stays(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def write_as_client(_path: str, _content: Any) -> str:
        Storage.values["/v1/live/config/issuers"] = '{"default": "theirs"}'
        return "copy"

    monkeypatch.setattr(default_issuer, "_read_wanted", lambda *_: {"default": "old"})
    Storage.values["/v1/live/config/issuers"] = '{"default": "new"}'
    (difference,) = default_issuer.compare(cluster, OLD, cluster, LIVE)
    with pytest.raises(SecretsError, match="has changed"):
        default_issuer.restore(cluster, OLD, cluster, difference, write_as_client)
    assert "theirs" in Storage.values["/v1/live/config/issuers"]
