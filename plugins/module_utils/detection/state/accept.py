# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Accept single findings on this host, or the changes that a play has declared."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from typing import Any

from ...base.disk.run_lock import locked
from ...base.errors import BusyError, DetectionError
from ...base.waiting import attempts
from ..changes import change_findings, own_files, returns
from ..changes.baseline import Baseline
from ..changes.inventory import Reader
from ..changes.items import Item
from ..changes.known_lines import KnownLines
from ..findings import Finding, Scan, one_line
from ..host_scan import scan_host
from ..rules import RULES
from ..scanners import infrastructure, listeners
from ..settings import Settings
from . import accepted, declared
from .accepted import Acceptance
from .scan_state import ScanState

_MAX_LOCK_SECONDS = 120


def accept(settings: Settings, ids: Collection[str], operator: str, now: float, root: str = "/") -> list[Acceptance]:
    """Scan now, and accept the findings with these IDs. Return them. Raises DetectionError and FileError.

    A file that has changed again since the operator saw it has another ID, and stays a finding.
    """
    return _accept(settings, lambda _scans: ids, operator, now, root)


def begin_changes(settings: Settings, operator: str, now: float, seconds: float, root: str = "/") -> str:
    """Scan now, and declare all changes of the next `seconds`. Return the token. Raises DetectionError, FileError."""
    result = scan_host(_omit_servers(settings), ScanState.load(settings.state_file), now, record=False, root=root)
    if result.compared is None:
        raise DetectionError(f"Cannot declare changes: {settings.baseline_file} is missing or damaged.")
    declaration = declared.Declaration.create(one_line(operator), now, seconds, result.scans)
    with _lock_between_scans(settings.state_directory):
        declared.save(settings.state_directory, [*declared.load(settings.state_directory), declaration], now)
    return declaration.token


def end_changes(settings: Settings, token: str, now: float, root: str = "/") -> list[Acceptance]:
    """Scan now, and accept the changes since `begin_changes`. Return them. Raises DetectionError and FileError."""
    own = next((one for one in declared.load(settings.state_directory) if one.token == token), None)
    if own is None:
        return []
    acceptances = _accept(_omit_servers(settings), lambda scans: own.select(scans, root), own.by, now, root)
    with _lock_between_scans(settings.state_directory):
        others = [one for one in declared.load(settings.state_directory) if one.token != token]
        declared.save(settings.state_directory, others, now)
    return acceptances


def _omit_servers(settings: Settings) -> Settings:
    """The play may be the one that repairs a server, and must not wait for its timeouts."""
    return settings._replace(infrastructure=infrastructure.Options.from_config({}))


def _accept(
    settings: Settings, select: Callable[[Mapping[str, Scan]], Collection[str]], operator: str, now: float, root: str
) -> list[Acceptance]:
    """`select` returns the IDs or the fingerprints of the findings to accept."""
    scan_state = ScanState.load(settings.state_file)
    result = scan_host(settings, scan_state, now, record=False, root=root)
    if result.compared is None:
        raise DetectionError(
            f"Cannot accept a finding: {settings.baseline_file} is missing or damaged. Nothing was changed. For the "
            "details, run: custodes detect"
        )
    seen = {finding.fingerprint for scan in result.scans.values() for finding in scan.findings}
    scan_state.update(result.scans, now, os.uname().nodename, settings.reminder_seconds)
    opened = {entry.fingerprint: entry.finding for entry in scan_state.open_findings.values()}
    acceptances, findings, selected = [], [], select(result.scans)
    for shown in scan_state.list_open_findings():
        finding = opened[shown["fingerprint"]]
        if shown["id"] not in selected and finding.fingerprint not in selected:
            continue
        _check_acceptable(shown["id"], finding, is_seen=finding.fingerprint in seen)
        is_listener = finding.rule.startswith("listener.")
        acceptance = Acceptance(
            id=shown["id"],
            fingerprint=finding.fingerprint,
            rule=finding.rule,
            subject=finding.subject,
            by=one_line(operator),
            time=now,
            baseline=result.compared.timestamp,
            items=_select_item(finding, result.compared, result.items),
            listeners=[listeners.get_exact_record(finding)] if is_listener else [],
        )
        acceptances.append(acceptance)
        findings.append(finding)
    if acceptances:
        with _lock_between_scans(settings.state_directory):
            _record(settings, acceptances, findings)
            amended = result.compared.amend({path: row for one in acceptances for path, row in one.items.items()})
            KnownLines(settings.state_directory).update(
                amended.items, Reader(root, settings.persistence.skip_directories)
            )
    return acceptances


def _check_acceptable(finding_id: str, finding: Finding, *, is_seen: bool) -> None:
    accepted.check_rule(finding_id, finding.rule)
    # A blind spot keeps a finding open, although the file may have changed again.
    if not is_seen and not RULES[finding.rule].is_past_event:
        raise DetectionError(
            f"Cannot accept {finding_id}: the scan is incomplete, and has not found that change to {finding.subject} "
            "again. Nothing was changed. For the details, run: custodes detect"
        )


def _select_item(finding: Finding, old: Baseline, items: Mapping[str, Item]) -> dict[str, Any]:
    is_about_item = bool(RULES[finding.rule].noun)
    if not is_about_item:
        return {}
    path = change_findings.find_path(finding, [*items, *old.items])
    return {path: items.get(path)}


def _lock_between_scans(directory: str) -> ExitStack:
    stack = ExitStack()
    for _attempt in attempts(_MAX_LOCK_SECONDS, 0.2):
        try:
            stack.enter_context(locked(directory, "scan"))
            return stack
        except BusyError as error:
            refusal = error
    raise refusal


def _record(settings: Settings, acceptances: Sequence[Acceptance], findings: Sequence[Finding]) -> None:
    scan_state = ScanState.load(settings.state_file)
    scan_state.use_key(settings.digest_key)
    accepted.add(settings.state_directory, acceptances)
    for acceptance, finding in zip(acceptances, findings):
        for path in acceptance.items:
            own_files.forget(path, scan_state.notes)
            returns.forget(path, scan_state.notes)
        scan_state.close_accepted(acceptance, finding, os.uname().nodename)
    # The next scan must still find a damaged state, and report it.
    if not scan_state.load_error:
        scan_state.save(settings.state_file)
