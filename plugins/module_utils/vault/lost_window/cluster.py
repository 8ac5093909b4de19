# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the review needs from the restored cluster: its mounts, its audit devices, and the HMACs of known values."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import islice
from typing import Any, NamedTuple, Optional

from ...base.errors import VaultApiError, VaultConfigError, VaultPermissionError
from ...report.model import OpenPoint, Remark
from ...vault_api.client import VaultClient
from ...vault_api.mounts.audit import MARKER
from ...vault_api.nodes.cluster_name import read_cluster_name
from ...vault_api.nodes.health import read_health
from ..objects.secrets_objects import Cluster
from .entries import digest, get_digest

THREADS = 8
MAX_NAMESPACES = 10_000
COMPARABLE, NOT_COMPARABLE = "comparable", "not comparable"
REFUSED = (VaultApiError, VaultConfigError, VaultPermissionError)
"""Errors that concern one object, and do not end the review."""

_FLAGS = {**dict.fromkeys(("true", "True", "1"), True), **dict.fromkeys(("false", "False", "0"), False)}
_MOUNTS = {str: {"type": str, "accessor": str, "options": dict}}


class Mount(NamedTuple):
    """A secrets engine or an auth method. The `type` of a KV version 1 engine is ``kv1``."""

    type: str
    accessor: str


class RestoredCluster(Cluster):
    """The cluster after its recovery. Every method raises VaultError.

    Attributes:
        identity: the cluster's ``name`` and ``id``.
        product: VAULT or OPENBAO, if the server shows it.
        own_token: the properties of this run's token.
        mounts: the mounts of all namespaces, by their full paths.
        devices: COMPARABLE, or NOT_COMPARABLE with the reason, by the path of each audit device.
        markers: the path of each comparable device, by its HMAC of MARKER.
        problems: remarks about the objects that could not be read.
    """

    def __init__(self, client: VaultClient, rate: float) -> None:
        leader = client.for_leader()
        # The paths in the audit log start at the root namespace.
        super().__init__(VaultClient(replace(leader.connection, namespace=None), leader.token), rate)
        health = read_health(leader)
        self.identity = {"name": read_cluster_name(leader, health) or "vault", "id": health.cluster_id}
        self.product = health.product
        self.own_token = self.read("auth/token/lookup-self", schema={"meta": dict}) or {}
        self.namespaces = [""]
        self.mounts: dict[str, Mount] = {}
        self.devices: dict[str, str] = {}
        self.markers = {digest(MARKER): "log_raw"}
        self.problems: dict[Remark, None] = {}
        self._flags = {digest(text): value for text, value in _FLAGS.items()}

    def load(self, recorded: Mapping[str, str]) -> None:
        """Read the mounts and the audit devices. `recorded` has each device's HMAC of MARKER from the manifest."""
        for namespace in self.namespaces:
            try:
                self._load_namespace(namespace)
            except REFUSED as error:
                if not namespace:
                    raise
                self.note(OpenPoint(f"Cannot read the namespace {namespace}: {error}"))
        self.devices = dict.fromkeys(recorded, f"{NOT_COMPARABLE}: the restored cluster does not have it")
        for device in self.read("sys/audit") or {}:
            try:
                marker = self._hash(device, MARKER)
            except VaultApiError as error:
                self.devices[device] = f"{NOT_COMPARABLE}: {error}"
                continue
            if (recorded.get(device) or marker) != marker:
                self.devices[device] = f"{NOT_COMPARABLE}: its salt has changed since the snapshot"
                continue
            self.devices[device], self.markers[marker] = COMPARABLE, device
            self._flags.update({self._hash(device, text): value for text, value in _FLAGS.items()})

    def _load_namespace(self, namespace: str) -> None:
        for table, prefix in (("sys/mounts", ""), ("sys/auth", "auth/")):
            for path, mount in (self.read(namespace + table, schema=_MOUNTS) or {}).items():
                kind, version = mount.get("type") or "", (mount.get("options") or {}).get("version")
                kind = "kv1" if kind in ("kv", "generic") and version != "2" else kind
                self.mounts[namespace + prefix + path] = Mount(kind, mount.get("accessor") or "")
        try:
            children = self.list_keys(f"{namespace}sys/namespaces")
        except VaultApiError:
            # Vault's community edition has no namespaces.
            return
        self.namespaces += [namespace + name for name in children][: MAX_NAMESPACES - len(self.namespaces)]

    def note(self, problem: Remark) -> None:
        """Remember a problem for the record. Notes do not displace an open point."""
        if sum(one.kind == problem.kind for one in self.problems) < 20:
            self.problems[problem] = None

    def find_mount(self, path: str) -> str:
        """Return the mount of a full path, or "" if the cluster has none."""
        prefixes = (path[: end + 1] for end, character in enumerate(path) if character == "/")
        return next((prefix for prefix in prefixes if prefix in self.mounts), "")

    def read_flag(self, data: Mapping[str, Any], name: str) -> Optional[bool]:
        """Return a boolean in an entry, or None. The command line sends it as a string, which the log HMACs."""
        value = data[name]
        return bool(value) if isinstance(value, int) else self._flags.get(get_digest(data, name))

    def hash_values(self, values: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str]]:
        """For each value and its name, yield every digest that the value can have in a log, with the name."""
        devices = [device for device, state in self.devices.items() if state == COMPARABLE]

        def hash_value(item: tuple[str, str]) -> list[tuple[str, str]]:
            return [(one, item[1]) for one in (digest(item[0]), *(self._hash(device, item[0]) for device in devices))]

        remaining = iter(values)
        with ThreadPoolExecutor(THREADS) as pool:
            while batch := list(islice(remaining, 16 * THREADS)):
                for digests in pool.map(hash_value, batch):
                    yield from digests

    def _hash(self, device: str, value: str) -> str:
        return str(self.write(f"sys/audit-hash/{device.rstrip('/')}", {"input": value}).get("hash"))
