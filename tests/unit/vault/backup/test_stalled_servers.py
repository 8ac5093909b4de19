# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a stalled optional destination cannot hold a backup."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import take
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import Download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Destination
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Origin
from unit.vault.backup.world import NOW, MemoryStore
from unit.vault.catalog.test_fetch import make_snapshot


@pytest.fixture
def release(monkeypatch: pytest.MonkeyPatch) -> Iterator[threading.Event]:
    monkeypatch.setattr(take, "OPTIONAL_WAIT_SECONDS", 0.01)
    event = threading.Event()
    yield event
    event.set()


def store_everywhere(*uploads: take.Upload) -> None:
    data = make_snapshot(1)
    chunks = [data[start : start + 4] for start in range(0, len(data), 4)]
    download = Download(iter(chunks), Origin("prod"), auto_unseal=False)
    source = Mock(origin=download.origin, download=Mock(return_value=nullcontext(download)))
    take.store_snapshot(source, uploads, NOW, 1, Mock(return_value={"sha256": "0"}), False)


@pytest.mark.parametrize("step", ["on_write", "checksum"])
@pytest.mark.slow
def test_stalled_optional_upload_is_abandoned(release: threading.Event, step: str) -> None:
    stalled = MemoryStore("b")
    setattr(stalled, step, lambda: release.wait(10) or release.set() or True)
    required = take.Upload(Destination(MemoryStore("a")))
    optional = take.Upload(Destination(stalled, required=False))
    store_everywhere(required, optional)
    release.set()
    optional.join()
    assert (required.verified, optional.verified) == (True, False)
    assert "too slow" in (optional.problem or "")


@pytest.mark.slow
def test_slow_required_upload_is_awaited(release: threading.Event) -> None:
    store = MemoryStore("a")
    store.on_write = lambda: release.wait(0.5) or release.set()
    upload = take.Upload(Destination(store))
    store_everywhere(upload)
    assert upload.verified


@pytest.mark.parametrize("required", [True, False])
def test_only_optional_maintenance_is_abandoned(release: threading.Event, required: bool) -> None:
    upload = take.Upload(Destination(MemoryStore("a"), required=required))
    upload.maintain(lambda: release.wait(0.1 if required else 30))
    assert bool(upload.prune_problem) == bool(upload.remarks) == (not required)


@pytest.mark.parametrize("has_required", [True, False])
@pytest.mark.slow
def test_optional_upload_cannot_pause_the_download_for_a_required_one(
    monkeypatch: pytest.MonkeyPatch, has_required: bool
) -> None:
    monkeypatch.setattr(take, "OPTIONAL_PAUSE_SECONDS", 0.01, raising=False)
    resume = threading.Event()
    store = MemoryStore("b")
    store.on_write = lambda: resume.wait(5 if has_required else 0.5) or resume.set()
    required = [take.Upload(Destination(MemoryStore("a")))] if has_required else []
    optional = take.Upload(Destination(store, required=False))
    store_everywhere(optional, *required)
    resume.set()
    optional.join()
    assert all(upload.verified for upload in required)
    assert optional.verified is not has_required
