# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore the newest snapshot on an isolated node, check its content, and store the result.

The test covers the checksums, the unseal, the login, the canaries and the mounts. It reads no other secret, and counts
only those that its login can list. A canary must be a KV secret, because the node reaches no database.

By default, the test also fails if a KV mount with ten or more secrets has lost more than half of them.

A recovery skips a snapshot whose result is ``damaged``. The result ``failed`` does not change its choice, because the
cause can be the test's own host.

The node gets a written data directory. If anything fails on that, the server's own restore decides the result.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, NamedTuple, Optional, TypedDict, cast

from ...base.disk.files import read_own_json, write_json
from ...base.durations import SECONDS
from ...base.errors import (
    BusyError,
    ConfigError,
    ContentError,
    CustodesError,
    FileError,
    NodeStartError,
    RestoredNodeError,
    VaultPermissionError,
)
from ...base.formats import check_format
from ...base.host import textfile
from ...base.host.commands import run_program
from ...base.host.systemd import Systemd
from ...base.settings import Kind, read
from ...base.times import format_now
from ...base.untrusted import sanitize
from ...report.model import Note, OpenPoint, Remark
from ...vault_api.login.key_shares import is_refusal
from ...vault_api.mounts.secrets import check_secret
from ...vault_api.nodes.health import read_health
from ...vault_api.products import format_program
from ..backup.defaults import RESTORE_TEST_MAX_KEY_LOSS_PERCENT
from ..backup.restore_schedule import ROUND_SECONDS, end_schedule, find_overdue_time
from ..catalog.copies import isolate_store, iter_valid_copies, sort_newest_first
from ..catalog.fetch import FetchResult
from ..catalog.history import EMPTY, judge_newest, read_history
from ..catalog.inventory import get_likely_time, take_inventory
from ..catalog.passed_over import omit_described
from ..catalog.request import NEWEST, Request
from ..catalog.trials.evidence import add_trial, read_record, summarize_found
from ..catalog.trials.proven import (
    COUNTS,
    RESTORE,
    RESTORE_TEST,
    Servers,
    Trial,
    find_last_passed_test,
    list_own,
    list_writable_programs,
    make_trial,
)
from ..catalog.trials.restore_tests import DAMAGED, FAILED, PASSED, RESULTS
from ..node.agent import units as agent_units
from ..objects import secrets_compare, secrets_objects
from ..sandbox.local_server import LocalServer
from ..sandbox.node import Restored, restored_node
from ..sandbox.node_options import NODE_SPEC, NodeOptions
from ..sandbox.workspace import temporary_directory, workspace
from ..snapshot import manifest as manifests
from ..snapshot.authentication import Keyring, Record
from ..snapshot.manifest import Manifest, known_dependencies
from ..state.download import download
from ..stores import open_store
from ..stores.base import Store, get_restore_test_name
from ..stores.installed import read_tested_stores
from .mount_check import check_mounts
from .writer_trial import finish_trial

STATE_FORMAT = 1
MIN_COMPARED_SECRETS = 10
"""In a mount with fewer secrets, a loss of half of them can be ordinary work."""
_TYPES: dict[str, Kind] = {"list": list, "dict": dict, SECONDS: SECONDS}


class Report(TypedDict, total=False):
    """The report of a run. ``last_passed`` and ``secrets`` are from the last run that passed.

    ``warnings`` has the texts of ``remarks``. A report from before 2.0.0 has only those texts.
    """

    format: int
    last_passed: int
    seconds: int
    started: str
    result: str
    snapshot: str | None
    problem: str | None
    secrets: dict[str, int]
    remarks: list[dict[str, str]]
    warnings: list[str]


class _Outcome(NamedTuple):
    """What a restore that has passed has shown. These are fields of `Trial`."""

    secrets: dict[str, int]
    program: str
    server_mark: str
    method: str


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
            "max_key_loss_percent": (float, RESTORE_TEST_MAX_KEY_LOSS_PERCENT),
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
            [open_store(store) for store in read_tested_stores(values)],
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


def has_server_changed(settings: Settings) -> bool:
    """Return whether another program or seal on this node has ended the proof. False if that cannot be read."""
    with suppress(CustodesError, OSError):
        if settings.server:
            history, today = read_history(settings.stores[0]), settings.server.describe()
            return bool(judge_newest(history, 0, Servers()).proof and not judge_newest(history, 0, today).proof)
    return False


def clean(settings: Settings) -> None:
    """Remove what a killed run has left, unless a node is running. Raises FileError."""
    with suppress(BusyError), workspace(settings.node.directory, is_scheduled=True):
        pass


def retire(settings: Settings) -> None:
    """Record in the stores that the test is being removed. Raises FileError."""
    for store in settings.stores:
        end_schedule(store)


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
    tests = [trial for trial in history["trials"] if trial["by"] == RESTORE_TEST]
    today = settings.server.describe()
    last_test = judge_newest({**history, "trials": tests}, settings.server.logins_since, today)
    is_recent = time.time() - last_test.proven_at < ROUND_SECONDS
    is_proven = judge_newest(history, 0, today).proof is not None
    is_due = not is_recent or not is_proven or Path(agent_units.RESTORE_TEST_REQUEST).exists()
    reason = settings.server.find_obstacle() if is_due else "a restore test has recently passed"
    if reason and settings.metrics_file:
        last = find_last_passed_test(tests, history["snapshot"])
        passed_at, seconds = (int(last["ended_at"]), last["seconds"]) if last else (0, 0)
        textfile.write(settings.metrics_file, _render(_describe_last_pass(passed_at, seconds)))
    return reason


def run(
    settings: Settings,
    environ: Mapping[str, str],
    *,
    accept_loss: bool = False,
    must_start: bool = True,
    is_scheduled: bool = True,
) -> Report:
    """Test the newest snapshot, write the state and the metrics, and return the report.

    Args:
        accept_loss: do not compare the number of secrets with the last run that passed.
        must_start: if False, raise NodeStartError and record nothing, because the KMS need not accept this machine.
        is_scheduled: whether the run of an operator may stop this process. It must not stop a worker of Ansible.

    Raises:
        BusyError: an operator uses the restored node. Nothing is recorded.
        FileError: the state or the metrics cannot be written.
    """
    started = time.monotonic()
    is_nightly = _is_started_by_timer(environ)
    previous: Report = sanitize(read_last_report(settings), {"last_passed": int, "secrets": {str: int}})
    report: Report = {**previous, "snapshot": None, "result": PASSED, "problem": None}
    remarks: list[Remark] = []
    report["format"] = STATE_FORMAT
    report["started"] = format_now()
    snapshot, outcome, checks, log_problem = None, None, [RESTORE], ""
    try:
        try:
            with workspace(settings.node.directory, is_scheduled=is_scheduled) as directory:
                snapshot = _download_newest(settings.stores, directory, report)
                outcome = _restore(settings, snapshot, environ, remarks)
        except CustodesError as error:
            if snapshot is None or not snapshot.replay:
                raise
            # Only a test of the stored snapshot itself may judge that snapshot.
            log_problem = str(error)
            with workspace(settings.node.directory, is_scheduled=is_scheduled) as directory:
                snapshot = download(settings.stores, Request.named(snapshot.copy.entry.name), directory)
                outcome = _restore(settings, snapshot, environ, remarks)
        baseline = {} if accept_loss else _find_baseline(settings.stores, snapshot, report, remarks)
        checks.append(COUNTS)
        _check_losses(baseline, outcome.secrets, settings.max_key_loss_percent)
        report.update({"last_passed": int(time.time()), "secrets": outcome.secrets})
    except BusyError:
        raise
    except CustodesError as error:
        if isinstance(error, NodeStartError) and not must_start:
            raise
        report.update({"result": DAMAGED if isinstance(error, ContentError) else FAILED, "problem": str(error)})
    report["seconds"] = round(time.monotonic() - started)
    trial = _make_trial(settings, snapshot, report, checks, outcome)
    remarks += _publish(settings.stores, snapshot, report, trial, is_nightly)
    if log_problem and report["result"] == PASSED:
        problem = f"{report['snapshot']} passes only without its archived log, so recover it by name. {log_problem}"
        report.update({"result": FAILED, "problem": problem})
    report["remarks"] = [remark.to_dict() for remark in dict.fromkeys(remarks)]
    report["warnings"] = list(map(str, dict.fromkeys(remarks)))
    if settings.metrics_file:
        textfile.write(settings.metrics_file, render_metrics(report))
    write_json(settings.state_file, report)
    return report


def _is_started_by_timer(environ: Mapping[str, str]) -> bool:
    """Return whether this process is the run of the service that the timer has started.

    Playbooks and operators start the same service, but the timer then remains in the state "waiting". The variable
    TRIGGER_UNIT would need systemd 252.
    """
    systemd, invocation = Systemd(run_program), environ.get("INVOCATION_ID")
    is_the_service = bool(invocation) and invocation == systemd.find(f"{agent_units.RESTORE_TEST}.service").invocation
    return is_the_service and systemd.find(f"{agent_units.RESTORE_TEST}.timer").sub_state == "running"


def _restore(settings: Settings, snapshot: FetchResult, environ: Mapping[str, str], remarks: list[Remark]) -> _Outcome:
    """Restore and check a snapshot. Raises CustodesError."""
    remarks += map(Note, snapshot.describe_skipped())
    remarks += map(Note, omit_described(snapshot.log_notes, snapshot.to_dict()))
    options, problem = replace(settings.get_node(), method="write"), ""
    try:
        with restored_node(options, snapshot, environ) as node:
            return _check_node(node, settings, options, remarks)
    except CustodesError as error:
        if is_refusal(error):
            raise
        problem = str(error)
    options = replace(options, method="api")
    with temporary_directory(snapshot.path.parent) as other, restored_node(options, snapshot, environ, other) as node:
        outcome = _check_node(node, settings, options, remarks)
    text = f"Recoveries with {outcome.program} use the server's API, because it has failed on a written data directory."
    remarks.append(Note(f"{text} The snapshot is sound. {problem}"))
    return outcome


def _check_node(node: Restored, settings: Settings, options: NodeOptions, remarks: list[Remark]) -> _Outcome:
    _check_content(node, settings.canaries, remarks)
    counts = _count_secrets(secrets_objects.Cluster(node.client), remarks)
    health = read_health(node.client, use_token=False)
    program = format_program(health.product, health.version)
    method = options.method
    needs_trial = method == "write" and not _is_writable(program, settings.stores)
    if needs_trial and not finish_trial(node, settings.canaries, options.restore_timeout, remarks):
        method = "api"
    return _Outcome(counts, program, options.server_mark, method)


def _is_writable(program: str, stores: Sequence[Store]) -> bool:
    """A snapshot of a large database takes minutes, so only the first test with each program takes one."""
    with suppress(FileError):
        return program in list_writable_programs(read_record(stores[0], Keyring.of(stores)))
    return False


def _download_newest(stores: Sequence[Store], directory: Path, report: Report) -> FetchResult:
    """Download the recovery's choice. If that has fallen back to an older snapshot, try the newest one instead."""
    newest = report["snapshot"] = _find_newest(stores)
    found = download(stores, NEWEST, directory)
    chosen = found.copy.entry.name
    if chosen != newest and any(rejection["name"] == newest for rejection in found.rejected):
        return download(stores, Request.named(newest), directory)
    report["snapshot"] = chosen
    return found


def _find_newest(stores: Sequence[Store]) -> str:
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


def _check_content(node: Restored, canaries: Sequence[str], remarks: list[Remark]) -> None:
    manifest, info = node.snapshot.manifest or {}, node.snapshot.info
    problems = [str(one.problem) for path in canaries if not (one := check_secret(node.client, path)).readable]
    if any("decryption failed" in problem for problem in problems):
        raise ContentError(f"The snapshot was restored, but a canary cannot be decrypted: {' '.join(problems)}")
    if info and manifest.get("key_counts") not in (None, info.key_counts):
        problems.append("The numbers of storage keys differ from those in the manifest.")
    dependencies = known_dependencies(manifest)
    expected = {mount["path"] for mount in dependencies["mounts"] or ()}
    if node.snapshot.replay and "mounts" in dependencies["unreadable"]:
        remarks.append(Note(f"The mounts were not compared. {dependencies['unreadable']['mounts']}"))
    elif expected and not node.client.connection.namespace:
        with suppress(VaultPermissionError):
            found = (
                key.removeprefix("sys/").removeprefix("mounts/")
                for key in secrets_objects.Cluster(node.client).read_mounts()
            )
            if missing := expected - {f"{path}/" for path in found}:
                problems.append(f"The manifest lists mounts that the snapshot lacks: {', '.join(sorted(missing))}.")
    else:
        remarks.append(Note("The mounts were not compared, because the manifest does not list them."))
    mounts = check_mounts(node)
    remarks += mounts.notes
    if problems := [*problems, *mounts.problems]:
        raise RestoredNodeError(f"The snapshot was restored, but it failed a check. {' '.join(problems)}")


def _count_secrets(cluster: secrets_objects.Cluster, remarks: list[Remark]) -> dict[str, int]:
    """Return the number of secrets in each KV mount that the login can list."""
    try:
        collections = secrets_objects.list_collections(cluster.read_mounts())
    except VaultPermissionError:
        remarks.append(
            Note("Mounts and secrets were not compared, because the login cannot read sys/mounts and sys/auth.")
        )
        return {}
    counts = {}
    for collection in (one for one in collections if one.kind in (secrets_objects.KV1, secrets_objects.KV2)):
        count = hidden = 0
        for name in secrets_compare.walk([(cluster, collection)], secrets_compare.Selection(["*"]), collection.path):
            count, hidden = count + isinstance(name, str), hidden + (not isinstance(name, str))
        counts[collection.path] = count
        if hidden:
            remarks.append(Note(f"The login cannot list {hidden} directories in {collection.path}."))
    return counts


def _find_baseline(
    stores: Sequence[Store], snapshot: FetchResult, report: Report, remarks: list[Remark]
) -> dict[str, int]:
    """Return the numbers of secrets of the last pass on any host. This host may have been unable to store its own."""
    trials: list[Trial] = []
    for store in stores:
        try:
            trials += read_record(store, Keyring.of(stores))
        except FileError as error:
            remarks.append(OpenPoint(f"The secrets were not compared with the tests in {store.label}: {error}"))
    counted = [trial for trial in list_own(trials, summarize_found(snapshot)) if COUNTS in trial["passed"]]
    is_newer = bool(counted) and counted[-1]["ended_at"] >= report["last_passed"]
    return counted[-1]["secrets"] if is_newer else report["secrets"]


def _check_losses(previous: Mapping[str, int], counts: Mapping[str, int], max_percent: float) -> None:
    losses = [
        f"{path} has {counts.get(path, 0)} instead of {before}"
        for path, before in previous.items()
        if before >= MIN_COMPARED_SECRETS and counts.get(path, 0) < before * (1 - max_percent / 100)
    ]
    if losses:
        raise RestoredNodeError(
            f"The snapshot was restored, but it has far fewer secrets than the last one that passed: "
            f"{'; '.join(losses)}. If that is expected, run `custodes restore-test --run --accept-loss` as root "
            "on a host of the restore test."
        )


def _make_trial(
    settings: Settings, snapshot: FetchResult | None, report: Report, checks: Sequence[str], outcome: _Outcome | None
) -> Trial:
    now = time.time()
    trial = make_trial(RESTORE_TEST, now, summarize_found(snapshot) if snapshot else {})
    trial["seconds"] = report["seconds"]
    if report["problem"]:
        trial.update({"failed": [*checks], "problem": report["problem"]})
    elif outcome:
        trial.update({"passed": [*checks], "secrets": outcome.secrets, "program": outcome.program})
        trial.update({"server_mark": outcome.server_mark, "method": outcome.method})
    if not settings.node.key_shares:
        trial["overdue_at"] = find_overdue_time(run_program, f"{agent_units.RESTORE_TEST}.timer", now)
    return trial


def _publish(
    stores: Sequence[Store], snapshot: FetchResult | None, report: Report, trial: Trial, is_nightly: bool
) -> Iterator[Remark]:
    for store in stores:
        keyring = Keyring.of([store, *stores])
        try:
            # A listing shows a result only with a manifest, and the tool that made the snapshot would never delete it.
            if snapshot and snapshot.manifest is not None:
                _write_beside(store, snapshot, report, keyring)
            add_trial(store, trial, keyring, is_nightly=is_nightly)
        except CustodesError as error:
            yield OpenPoint(f"The result was not stored in {store.label}: {error}")


def _write_beside(store: Store, snapshot: FetchResult, report: Report, keyring: Keyring) -> None:
    result = {name: report[name] for name in ("result", "seconds", "problem")}
    stored = snapshot.base or snapshot
    result.update(format=manifests.FORMAT, tested_at=report["started"], sha256=stored.to_dict()["sha256"])
    with isolate_store(store):
        if any(entry.name == report["snapshot"] for entry in store.list_snapshots()):
            record: Manifest = keyring.authenticate(cast("Manifest", result), Record.RESTORE_TEST)
            store.write_manifest(get_restore_test_name(snapshot.copy.entry.name), record)


def render_metrics(report: Report) -> str:
    """Return the content of the metrics file."""
    results = [({"result": name}, name == report["result"]) for name in RESULTS]
    seconds_of_pass = report["seconds"] if report["result"] == PASSED else 0
    families: list[textfile.Family] = [
        *_describe_last_pass(report["last_passed"], seconds_of_pass),
        ("restore_duration_seconds", "Duration of the last restore test.", [({}, report["seconds"])]),
        ("restore_result", "1 if the result label matches the last restore test, otherwise 0.", results),
    ]
    return _render(families)


def _describe_last_pass(passed_at: int, seconds: int) -> list[textfile.Family]:
    return [
        ("last_restored_timestamp_seconds", "Time of the last restore test that passed, or 0.", [({}, passed_at)]),
        ("last_restored_duration_seconds", "Duration of the last restore test that passed.", [({}, seconds or None)]),
    ]


def _render(families: list[textfile.Family]) -> str:
    return textfile.render_gauges("vault_snapshot_", families)
