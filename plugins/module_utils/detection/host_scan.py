# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run all scanners, and compare the host with its baseline."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from contextlib import nullcontext
from typing import Any, NamedTuple, Optional

from ..base.errors import BaselineDamaged, BaselineMissing, BaselineTooNew, FileError
from . import allowlist, programs, sight, sweep
from .changes import added_places, administrators, baseline, earlier_baseline, own_files, returns
from .changes.baseline import Baseline
from .changes.inventory import Inventory, Reader, empty_inventory, merge
from .changes.items import Item
from .changes.known_lines import KnownLines
from .changes.packages import Database
from .findings import Finding, Scan, create_finding
from .limits.stalls import run_watched
from .programs import run_guarded
from .scanners import infrastructure, integrity, listeners, logs, persistence, privileges, schedules
from .settings import Settings
from .state import accepted, image
from .state.scan_state import ScanState

MAX_FILE_SECONDS = 45.0
"""Maximum duration of the file scan. A FUSE server that does not respond can block it forever."""


class ScanResult(NamedTuple):
    """Result of scanning the host.

    Attributes:
        scans: results by scanner name.
        log_store: one of infrastructure.STATES.
        baseline: the baseline's state, timestamp and item count, for the report.
        problems: a message if the first baseline could not be written.
        compared: the baseline with the adopted and accepted items, if there is one.
        items: the items that the scan has found.
    """

    scans: dict[str, Scan]
    log_store: str
    baseline: dict[str, Any]
    problems: list[str]
    compared: Optional[Baseline]
    items: Mapping[str, Item]


class Amendments:
    """The accepted findings of one baseline. If their record is unreadable, `problems` says so, and none applies."""

    def __init__(self, settings: Settings, old: Optional[Baseline]) -> None:
        self.problems: list[str] = []
        try:
            record = accepted.load(settings.state_directory)
        except FileError as error:
            record, self.problems = [], [str(error)]
        current = [one for one in record if old and one.baseline == old.timestamp]
        self.items = {path: row for one in current for path, row in one.items.items()}
        self.privileged = [path for one in current if one.rule == privileges.SETUID for path in one.items]
        self.listeners = [name for one in current for name in one.listeners]
        self.fingerprints = {one.fingerprint for one in current}


def scan_host(
    settings: Settings,
    scan_state: ScanState,
    now: float,
    *,
    record: bool,
    root: str = "/",
    probes: Optional[infrastructure.BackgroundScan] = None,
    has_run: bool = False,
) -> ScanResult:
    """Run all scanners, and update their notes in `scan_state`. This process must have no other thread.

    Args:
        record: write a baseline if the host has none.
        probes: the running scan of the infrastructure. By default, this function starts it.
        has_run: the log shows earlier scans, so a baseline has existed.
    """
    problems: list[str] = []
    scan_state.use_key(settings.digest_key)
    has_run = has_run or bool(scan_state.scan_count or scan_state.load_error)
    is_new_machine = image.is_prepared(settings)
    old, state, findings = _load_baseline(settings.baseline_file, has_run=has_run and not is_new_machine)
    waits_for_setup = is_new_machine and not image.is_set_up()
    last_sweep = sweep.load(settings.sweep_file, old)
    amendments = Amendments(settings, old)
    known = frozenset([*old.listeners, *amendments.listeners] if old else ())
    if settings.idle:
        probes = infrastructure.BackgroundScan(settings.infrastructure, now, None)
    with nullcontext(probes) if probes else infrastructure.start(settings.infrastructure, now) as running_probes:
        with programs.start(settings, root, known, last_sweep.pids) as running_programs:
            reader, inventory = collect_inventory(settings, root, old, last_sweep.privileged + amendments.privileged)
            scans = running_programs.finish()
        if state == "none" and record and not waits_for_setup:
            try:
                old = write_baseline(settings, reader, inventory.items, list_listeners(scans["listeners"]), now)
                state = "written"
            except FileError as error:
                problems.append(str(error))
        if state == "written" or is_new_machine:
            scans["listeners"] = Scan(list(settings.listeners.expired), scans["listeners"].blind_spots)
        if old and record:
            image.finish(settings)
        if old:
            old = complete_baseline(old, amendments, inventory, reader, scan_state.notes, now)
            findings += added_places.describe(settings.baseline_file, scan_state.notes)
        if old and old.version == 1:
            findings.append(earlier_baseline.describe(settings.baseline_file, scan_state.notes))
            # The release that wrote this baseline had no sweep, so the first one is due after the upgrade.
            last_sweep = last_sweep._replace(time=max(last_sweep.time, scan_state.notes[earlier_baseline.NOTE]["time"]))
        elif old:
            scan_state.notes.pop(earlier_baseline.NOTE, None)
        database = reader.run_once(Database)
        database.previous = scan_state.notes.get("packages", {})
        accept = settings.accept_package_changes

        def compare_files() -> Scan:
            lines = KnownLines(settings.state_directory)
            found = baseline.compare(old, inventory, reader, lines, accept_package_changes=accept)
            if old and record:
                returns.remember(old, inventory, reader, lines, scan_state.notes)
                lines.refresh(old.items, inventory.items, reader, scan_state.notes)
            return Scan(found, [])

        changed = run_guarded("files", compare_files)
        # Without a baseline it is unknown whether earlier changes still exist, so their findings stay open.
        scans["files" if old else "files_without_baseline"] = Scan(
            changed.findings, [*inventory.blind_spots, *changed.blind_spots]
        )
        if old:
            # This resolves the findings of the scans that had no usable baseline.
            scans["files_without_baseline"] = Scan([], [])
            since = old.timestamp
            scans["packages"] = run_guarded(
                "packages",
                lambda: integrity.scan(reader, since, last_sweep.modified, amendments.fingerprints, scan_state.notes),
            )
        if accept:
            scans = _apply_exceptions(scans, database)
        scan_state.notes["packages"] = database.answers
        if is_new_machine:
            # The setup of a new machine may empty the image's logs.
            scan_state.notes.pop("logs", None)
        scans["logs"] = run_guarded(
            "logs", lambda: logs.scan(reader.root, scan_state.notes.setdefault("logs", {}), now)
        )
        scans["sweep"] = Scan([], [*last_sweep.list_blind_spots(now, time.monotonic()), *database.problems[:1]])
        scans["allowlist"] = Scan(settings.expired, [])
        scans["baseline"] = Scan(
            findings + (_describe_baseline(settings.baseline_file, old) if old else []), amendments.problems
        )
        scans["infrastructure"], store_state = running_probes.finish()
    scans = {
        name: Scan(allowlist.apply(scan.findings, settings.allow), scan.blind_spots) for name, scan in scans.items()
    }
    report = {"state": state, **({"written": old.written, "items": len(old.items)} if old else {})}
    return ScanResult(scans, store_state, report, problems, old, inventory.items)


def complete_baseline(
    old: Baseline, amendments: Amendments, inventory: Inventory, reader: Reader, notes: dict[str, Any], now: float
) -> Baseline:
    """Return the baseline with everything that has become legitimate since it was written, or has ceased to be."""
    old = added_places.complete(old, inventory, reader, notes)
    if old.version == 1:
        old = earlier_baseline.complete(old, inventory, reader, notes, now)
    old = old.amend(amendments.items)._replace(listeners=[*old.listeners, *amendments.listeners])
    old = administrators.complete(old, inventory, notes)
    old = returns.complete(old, inventory, reader, notes)
    return own_files.complete(old, inventory, reader.root, notes)


def collect_inventory(
    settings: Settings, root: str, old: Optional[Baseline], suspects: Iterable[str] = ()
) -> tuple[Reader, Inventory]:
    """Scan the files. `suspects` are the privileged files that the sweep has found."""

    def collect(reader: Reader) -> Inventory:
        try:
            inventory = merge(schedules.scan(reader), persistence.scan(reader, settings.persistence))
            sight.add_hidden_places(reader, inventory)
            if old:
                # These searches are incomplete, so a file that the baseline lacks may still be older than the baseline.
                found = (
                    privileges.walk(reader, top, privileges.MAX_DATA_ENTRIES) for top in privileges.DATA_DIRECTORIES
                )
                new = (path for paths in found for path in paths if old.is_older_than(reader, path))
                recorded = (path for path, item in old.items.items() if item.rule == privileges.SETUID)
                privileges.add_files(reader, inventory, {*new, *recorded, *suspects} - inventory.items.keys())
        except Exception as error:  # noqa: BLE001 - a bug must not stop the other scanners
            return _fail(f"failed because of a bug: {type(error).__name__}: {error}")
        return inventory

    reader = Reader(root, settings.persistence.skip_directories, old.timestamp if old else 0)
    reader.known_files = settings.idle.files if settings.idle else {}
    if inventory := run_watched(lambda: collect(reader), MAX_FILE_SECONDS):
        return reader, inventory
    # The abandoned thread may still use the first reader.
    return Reader(root, settings.persistence.skip_directories), _fail("did not finish: a file system does not respond.")


def write_baseline(
    settings: Settings, reader: Reader, items: Mapping[str, Item], known: list[str], now: float
) -> Baseline:
    """Write and return a baseline with the items and the `known` listeners. Raises FileError."""
    files = [
        path
        for path, item in items.items()
        if item.kind == "file" and path.startswith(("/etc/", "/usr/", "/lib", "/bin/", "/sbin/"))
    ]
    packaged = [path for path, verdict in Database(reader).look_up(files).items() if verdict.package]
    return baseline.write(settings.baseline_file, items, now, None, known, packaged)


def list_listeners(scan: Scan) -> list[str]:
    """Return the listeners of a scan as the baseline records them."""
    found = (finding for finding in scan.findings if finding.rule.startswith("listener."))
    return [record for finding in found for record in listeners.list_records(finding)]


def _fail(reason: str) -> Inventory:
    inventory = empty_inventory()
    inventory.add_blind_spot("/", f"The file scanner {reason}")
    return inventory


def _load_baseline(path: str, *, has_run: bool) -> tuple[Optional[Baseline], str, list[Finding]]:
    """Return the baseline, its state for the report, and the findings about it."""
    try:
        return baseline.load(path), "compared", []
    except (BaselineDamaged, BaselineTooNew) as error:
        return None, "damaged", [create_finding("baseline.damaged", path, str(error), {}, [])]
    except BaselineMissing as error:
        if has_run:
            return None, "missing", [create_finding("baseline.missing", path, str(error), {}, [])]
        return None, "none", []


def _describe_baseline(path: str, old: Baseline) -> list[Finding]:
    summary = f"A baseline was written at {old.written}. It treats everything on the host at that time as legitimate."
    return [create_finding("baseline.written", path, summary, {"items": len(old.items)}, [old.written])]


def _apply_exceptions(scans: dict[str, Scan], database: Database) -> dict[str, Scan]:
    """Lower the severity of the findings whose file a package confirms. See Finding.unless_packaged."""
    exceptions = {tuple(one.unless_packaged) for scan in scans.values() for one in scan.findings if one.unless_packaged}
    packages = database.confirm(exceptions)

    def apply(finding: Finding) -> Finding:
        if package := packages.get(tuple(finding.unless_packaged)):
            summary = f"{finding.summary} This is expected: the file at that path matches the package {package}."
            finding = finding._replace(severity="info", summary=summary, key=(*finding.key, "packaged"))
        return finding._replace(unless_packaged=())

    return {name: Scan(list(map(apply, scan.findings)), scan.blind_spots) for name, scan in scans.items()}
