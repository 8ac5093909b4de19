# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore the newest snapshot on an isolated node, check its content, and store the result beside the snapshot."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, Optional, TypedDict, cast

from ..backup.catalog import isolate_store, iter_valid_copies, sort_newest_first
from ..backup.fetch import FetchResult
from ..backup.history import EMPTY, read_history
from ..backup.inventory import get_likely_time, take_inventory
from ..backup.restore_tests import DAMAGED, FAILED, PASSED, RESULTS
from ..base import textfile
from ..base.durations import SECONDS
from ..base.errors import (
    BusyError,
    ConfigError,
    ContentError,
    CustodesError,
    FileError,
    RestoredNodeError,
    VaultPermissionError,
)
from ..base.files import read_own_json, write_json
from ..base.formats import check_format
from ..base.settings import Kind, read
from ..base.times import format_now
from ..base.untrusted import sanitize
from ..snapshot import manifest as manifests
from ..snapshot.manifest import known_dependencies
from ..stores import open_store
from ..stores.base import Store, get_restore_test_name
from ..stores.options import parse_stores
from ..vault.secrets import check_secret
from . import secrets_compare, secrets_objects
from .local_server import LocalServer
from .mount_check import check_mounts
from .node import Restored, download, restored_node
from .node_options import NODE_SPEC, NodeOptions
from .workspace import workspace

STATE_FORMAT = 1
MIN_COMPARED_SECRETS = 10
"""In a mount with fewer secrets, a loss of half of them can be ordinary work."""
_TYPES: dict[str, Kind] = {"list": list, "dict": dict, SECONDS: SECONDS}


class Report(TypedDict, total=False):
    """The report of a run. ``last_passed`` and ``secrets`` are from the last run that passed."""

    format: int
    last_passed: int
    seconds: int
    started: str
    result: str
    snapshot: str | None
    problem: str | None
    secrets: dict[str, int]
    warnings: list[str]


@dataclass(frozen=True)
class Settings:
    """The configuration of the restore test. `max_key_loss_percent` is the largest loss of secrets in one mount.

    `server` is set on a Vault node.
    """

    stores: Sequence[Store]
    node: NodeOptions
    canaries: Sequence[str]
    max_key_loss_percent: float
    state_file: Path
    metrics_file: Optional[str]
    server: Optional[LocalServer] = None

    def get_node(self) -> NodeOptions:
        """Return the options of the restored node. Raises CustodesError."""
        return self.server.complete(self.node) if self.server else self.node

    @classmethod
    def from_config(cls, config: Mapping[str, Any]) -> Settings:
        """Validate a configuration. Raises ConfigError and StoreError."""
        spec: dict[str, tuple[Kind, Any]] = {
            "stores": ((list, dict, str), []),
            "node": (dict, {}),
            "canaries": (list, []),
            "max_key_loss_percent": (float, 50),
            "state_directory": (str, "/var/lib/custodes/restore-test"),
            "metrics_file": (str, None),
            "server": (dict, None),
        }
        values = read(config, "", spec)
        node_spec = {name: (_TYPES.get(option["type"], str), None) for name, option in NODE_SPEC.items()}
        node = read(values["node"], "node", {**node_spec, "namespace": (str, None)})
        if node["key_shares"]:
            raise ConfigError(
                "An unattended restore test accepts no key shares, because this host would then hold the keys to all "
                "secrets. Use a cluster with auto-unseal, or test it in the quarterly drill."
            )
        for name in ("stores", "canaries"):
            if not values[name]:
                raise ConfigError(f"Configuration option '{name}' is empty. A restore test needs at least one entry.")
        return cls(
            [open_store(store) for store in parse_stores(values["stores"], "stores")],
            NodeOptions.from_options(node),
            list(map(str, values["canaries"])),
            values["max_key_loss_percent"],
            Path(values["state_directory"], "state.json"),
            values["metrics_file"],
            LocalServer.from_config(values["server"]) if values["server"] else None,
        )


def read_last_report(settings: Settings) -> Report:
    """Return the report of the last run, or {}. Raises FileError if a later release wrote it."""
    try:
        report = read_own_json(settings.state_file)
    except (FileNotFoundError, FileError):
        return {}
    check_format(report, settings.state_file, STATE_FORMAT)
    return cast("Report", report)


def clean(settings: Settings) -> None:
    """Remove what a killed run has left, unless a node is running. Raises FileError."""
    with suppress(BusyError), workspace(settings.node.directory, is_scheduled=True):
        pass


def skip_unless_due(settings: Settings) -> str:
    """Return why this node leaves the test to another node, or "". Raises CustodesError.

    The metrics of such a node show the last test of any node, so that an alert fires if no node runs the test.
    """
    if settings.server is None:
        return ""
    history = EMPTY
    # The test itself reports a store that does not work.
    with suppress(FileError):
        history = read_history(settings.stores[0])
    is_proven = settings.server.is_proven(history, time.time())
    reason = f"{history['proven']} has recently passed" if is_proven else settings.server.find_obstacle()
    if reason and settings.metrics_file:
        textfile.write(settings.metrics_file, _render([_describe_last_pass(history["tested_at"])]))
    return reason


def run(settings: Settings, environ: Mapping[str, str], *, accept_loss: bool = False) -> Report:
    """Test the newest snapshot, write the state and the metrics, and return the report.

    Args:
        accept_loss: do not compare the number of secrets with the last run that passed.

    Raises:
        BusyError: an operator uses the restored node. Nothing is recorded.
        FileError: the state or the metrics cannot be written.
    """
    started = time.monotonic()
    previous: Report = sanitize(read_last_report(settings), {"last_passed": int, "secrets": {str: int}})
    report: Report = {**previous, "snapshot": None, "result": PASSED, "problem": None, "warnings": []}
    report["format"] = STATE_FORMAT
    report["started"] = format_now()
    snapshot = None
    try:
        with workspace(settings.node.directory, is_scheduled=True) as directory:
            name = report["snapshot"] = _find_newest(settings.stores)
            snapshot = download(settings.stores, name, directory)
            with restored_node(settings.get_node(), snapshot, environ) as node:
                _check_content(node, settings.canaries, report["warnings"])
                counts = _count_secrets(secrets_objects.Cluster(node.client), report["warnings"])
        _check_losses({} if accept_loss else previous["secrets"], counts, settings.max_key_loss_percent)
        report.update({"last_passed": int(time.time()), "secrets": counts})
    except BusyError:
        raise
    except CustodesError as error:
        report.update({"result": DAMAGED if isinstance(error, ContentError) else FAILED, "problem": str(error)})
    report["seconds"] = round(time.monotonic() - started)
    # A listing shows a result only with a manifest, and the tool that made the snapshot would never delete it.
    if snapshot and snapshot.manifest is not None:
        _publish(settings.stores, snapshot, report)
    if settings.metrics_file:
        textfile.write(settings.metrics_file, render_metrics(report))
    write_json(settings.state_file, report)
    return report


def _find_newest(stores: Sequence[Store]) -> str:
    """Return the name of the newest snapshot. A download of "latest" would fall back to an older one, and pass."""
    inventory, now = take_inventory(stores), datetime.now(timezone.utc)
    for copy, _manifest in iter_valid_copies(inventory.own, now):
        return copy.entry.name
    if inventory.foreign and not inventory.own:
        likely = (
            replace(copy, entry=replace(copy.entry, taken_at=get_likely_time(copy))) for copy in inventory.foreign
        )
        return sort_newest_first(likely, now, verified_only=False)[0].entry.name
    problem = f"There is no verified snapshot in {', '.join(store.label for store in stores)}."
    raise RestoredNodeError(" ".join([problem, *inventory.notes]))


def _check_content(node: Restored, canaries: Sequence[str], warnings: list[str]) -> None:
    manifest, info = node.snapshot.manifest or {}, node.snapshot.info
    problems = [str(one.problem) for path in canaries if not (one := check_secret(node.client, path)).readable]
    if any("decryption failed" in problem for problem in problems):
        raise ContentError(f"The snapshot was restored, but a canary cannot be decrypted: {' '.join(problems)}")
    if info and manifest.get("key_counts") not in (None, info.key_counts):
        problems.append("The numbers of storage keys differ from those in the manifest.")
    expected = {mount["path"] for mount in known_dependencies(manifest)["mounts"] or ()}
    if expected and not node.client.connection.namespace:
        with suppress(VaultPermissionError):
            found = (
                key.removeprefix("sys/").removeprefix("mounts/")
                for key in secrets_objects.Cluster(node.client).read_mounts()
            )
            if missing := expected - {f"{path}/" for path in found}:
                problems.append(f"The manifest lists mounts that the snapshot lacks: {', '.join(sorted(missing))}.")
    else:
        warnings.append("The mounts were not compared, because the manifest does not list them.")
    mounts = check_mounts(node)
    warnings += mounts.warnings
    if problems := [*problems, *mounts.problems]:
        raise RestoredNodeError(f"The snapshot was restored, but it failed a check. {' '.join(problems)}")


def _count_secrets(cluster: secrets_objects.Cluster, warnings: list[str]) -> dict[str, int]:
    """Return the number of secrets in each KV mount that the login can list."""
    try:
        collections = secrets_objects.list_collections(cluster.read_mounts())
    except VaultPermissionError:
        warnings.append("Mounts and secrets were not compared, because the login cannot read sys/mounts and sys/auth.")
        return {}
    counts = {}
    for collection in (one for one in collections if one.kind in (secrets_objects.KV1, secrets_objects.KV2)):
        count = hidden = 0
        for name in secrets_compare.walk([(cluster, collection)], secrets_compare.Selection(["*"]), collection.path):
            count, hidden = count + isinstance(name, str), hidden + (not isinstance(name, str))
        counts[collection.path] = count
        if hidden:
            warnings.append(f"The login cannot list {hidden} directories in {collection.path}.")
    return counts


def _check_losses(previous: Mapping[str, int], counts: Mapping[str, int], max_percent: float) -> None:
    losses = [
        f"{path} has {counts.get(path, 0)} instead of {before}"
        for path, before in previous.items()
        if before >= MIN_COMPARED_SECRETS and counts.get(path, 0) < before * (1 - max_percent / 100)
    ]
    if losses:
        raise RestoredNodeError(
            f"The snapshot was restored, but it has far fewer secrets than the last one that passed: "
            f"{'; '.join(losses)}. If that is expected, run: custodes restore-test --run --accept-loss"
        )


def _publish(stores: Sequence[Store], snapshot: FetchResult, report: Report) -> None:
    result = {name: report[name] for name in ("result", "seconds", "problem")}
    result.update(format=manifests.FORMAT, tested_at=report["started"], sha256=snapshot.to_dict()["sha256"])
    for store in stores:
        try:
            with isolate_store(store):
                if any(entry.name == report["snapshot"] for entry in store.list_snapshots()):
                    store.write_manifest(get_restore_test_name(snapshot.copy.entry.name), result)
        except CustodesError as error:
            report["warnings"].append(f"The result was not stored in {store.label}: {error}")


def render_metrics(report: Report) -> str:
    """Return the content of the metrics file."""
    results = [({"result": name}, name == report["result"]) for name in RESULTS]
    families: list[textfile.Family] = [
        _describe_last_pass(report["last_passed"]),
        ("restore_duration_seconds", "Duration of the last restore test.", [({}, report["seconds"])]),
        ("restore_result", "1 if the result label matches the last restore test, otherwise 0.", results),
    ]
    return _render(families)


def _describe_last_pass(passed_at: int) -> textfile.Family:
    return "last_restored_timestamp_seconds", "Time of the last restore test that passed, or 0.", [({}, passed_at)]


def _render(families: list[textfile.Family]) -> str:
    return textfile.render_gauges("vault_snapshot_", families)
