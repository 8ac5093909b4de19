# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate snapshot stores in memory, with configurable failures, and backup runs that use them."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report, run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.lineage import Identity, Line
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import taken_at
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.lifecycle import Lifecycle
from unit.vault_api.fake import URL, FakeVault

NOW = datetime(2026, 11, 24, 2, 0, tzinfo=timezone.utc)
CLUSTER_ID = "45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc"
LINE = Line(Identity(CLUSTER_ID))


class MemoryStore:
    """Store snapshots in dictionaries.

    Attributes:
        errors: the exception that the method with this name raises.
        checksum: returns the result of `checksum_matches`, by default True.
        operations: the operations and the names of their snapshots, in order.
    """

    def __init__(self, label: str) -> None:
        self.label = label
        self.data: dict[str, bytes] = {}
        self.manifests: dict[str, dict[str, Any]] = {}
        self.errors: dict[str, BaseException] = {}
        self.checksum: Callable[[], bool | None] = lambda: True
        self.on_write: Callable[[], object] = lambda: None
        self.operations: list[tuple[str, str]] = []
        self.lock = threading.Lock()
        self.lifecycle = Lifecycle()

    def _fail(self, method: str) -> None:
        if method in self.errors:
            raise self.errors[method]

    @contextmanager
    def writer(self, name: str) -> Iterator[MemoryStore]:
        self._fail("writer")
        if name in self.data:
            raise FileError(f"{name} exists already")
        self.buffer = bytearray()
        yield self
        self._fail("commit")
        self.data[name] = bytes(self.buffer)
        self.operations.append(("write", name))

    def write(self, data: bytes) -> None:
        self.on_write()
        self._fail("write")
        self.buffer += data

    def list_snapshots(self) -> list[StoredSnapshot]:
        self._fail("list_snapshots")
        entries = [
            StoredSnapshot(name, taken_at(name), len(data), name in self.manifests) for name, data in self.data.items()
        ]
        return sorted(entries, key=lambda entry: (entry.taken_at, entry.name), reverse=True)

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        self._fail("reader")
        self.operations.append(("read", name))
        yield iter([self.data[name][start : start + 1000] for start in range(0, len(self.data[name]), 1000)])

    def checksum_matches(self, name: str, sha256: str) -> bool | None:
        self._fail("checksum")
        return self.checksum()

    def look_up(self, name: str) -> StoredSnapshot:
        return StoredSnapshot(name, taken_at(name), len(self.data[name]), name in self.manifests)

    def check_protection(self, name: str) -> list[str]:
        self._fail("check_protection")
        return []

    def write_manifest(self, name: str, manifest: Mapping[str, Any]) -> None:
        self._fail("write_manifest")
        self.manifests[name] = dict(manifest)
        self.operations.append(("manifest", name))

    def read_manifest(self, name: str) -> dict[str, Any] | None:
        self._fail("read_manifest")
        return self.manifests.get(name)

    def list_locks(self) -> list[str]:
        return [name for name in self.manifests if name.startswith("recovery-lock-")]

    def delete(self, name: str) -> None:
        self._fail("delete")
        self.manifests.pop(name, None)
        del self.data[name]
        self.operations.append(("delete", name))

    def clean(self, older_than: timedelta) -> list[str]:
        self._fail("clean")
        self.operations.append(("clean", ""))
        return []

    def read_lifecycle(self) -> Lifecycle:
        return self.lifecycle

    def list_weaknesses(self) -> list[str]:
        return [f"{self.label} has no versioning."]

    def add(self, when: datetime, data: bytes = b"old", **manifest: Any) -> str:
        """Add a snapshot like a backup run does. If `manifest` has the key `none`, add no manifest."""
        name = f"prod-{when:%Y%m%dT%H%M%SZ}.snap"
        self.data[name] = data
        if "none" not in manifest:
            self.manifests[name] = {
                "name": name,
                "taken_at": when.isoformat(),
                "cluster_id": CLUSTER_ID,
                "index": 4000,
                "key_counts": {"core": 3},
                "flagged": None,
                **manifest,
            }
        return name

    def changes(self) -> list[str]:
        """Return the operations without the names."""
        return [operation for operation, _name in self.operations]


class World:
    """Run backups between a simulated Vault and simulated stores.

    Attributes:
        stores: the stores by label. They are created on first use.
        now: the time of the host.
    """

    def __init__(self, vault: FakeVault, directory: Path) -> None:
        self.vault = vault
        self.directory = directory
        self.stores: dict[str, MemoryStore] = {}
        self.now = NOW
        self.metrics = directory / "vault_snapshot.prom"

    def open_store(self, options: Mapping[str, Any], _log_days: float = 0) -> MemoryStore:
        """Replace stores.open_store."""
        return self.store(options["path"])

    def sleep(self, seconds: float) -> None:
        self.now += timedelta(seconds=seconds)

    def store(self, label: str) -> MemoryStore:
        return self.stores.setdefault(label, MemoryStore(label))

    def config(self, **overrides: Any) -> dict[str, Any]:
        return {
            "vault": {"url": URL, "retries": 0, "auth_method": "approle", "role_id": "r", "secret_id": "theSecretId"},
            "destinations": [{"type": "filesystem", "path": "a"}, {"type": "filesystem", "path": "b"}],
            "state_directory": str(self.directory / "state"),
            "metrics_file": str(self.metrics),
            **overrides,
        }

    def run(self, check: bool = False, **overrides: Any) -> Report:
        ticks = iter(range(100))
        return run_job(self.config(**overrides), {}, check, now=lambda: self.now, monotonic=lambda: next(ticks) * 1.0)

    def metric(self, name: str, labels: str = "") -> float | None:
        """Return a value from the metrics file."""
        for line in self.metrics.read_text().splitlines():
            if line.startswith(f"vault_snapshot_{name}{labels} "):
                return float(line.rpartition(" ")[2])
        return None
