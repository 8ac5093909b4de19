# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe a changed file or account as a finding. Its text and its ID come from the same reading of the change."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable
from typing import Any, Optional

from ...base.host.budgets import LimitExceededError
from .. import keyed, shown
from ..findings import Finding, create_finding
from ..rules import RULES
from ..scanners import accounts
from . import line_changes, statements
from .inventory import Reader
from .items import Change, Item
from .known_lines import KnownLines
from .line_changes import Content

_MAX_MASKED_BYTES = 64 * 2**10
"""The search for secrets reads only the lines that a finding shows, which are fewer bytes than this."""
_MASK_COST = 8
"""That search is slow, so each byte counts this many times against the user's budget."""
_UNKNOWN_BEFORE = "The earlier content is not recorded, so these are the lines of the whole file, not the changed ones."


def describe_change(change: Change, reader: Reader) -> str:
    """Describe a change in one line: "A cron job was added: /etc/cron.d/x (root, 0644)"."""
    item = change.item
    noun = "A directory" if item.kind == "folder" else RULES[item.rule].noun
    action = (
        change.differences[0]
        if change.after is None or change.before is None
        else f"changed ({', '.join(change.differences)})"
    )
    return f"{noun} was {action}: {_describe_item(change.path, item, reader)}"


def _describe_item(path: str, item: Item, reader: Reader) -> str:
    if item.kind == "account":
        return path.rpartition(":")[2] + (f" ({item.note})" if item.note else "")
    if item.kind == "link" and not item.sha256:
        return f"{path} -> {item.note}"
    place = f"{path} -> {item.note}" if item.kind == "link" else path
    return f"{place} ({_name_owners(item, reader)}, {item.mode:04o})"


def _find_owner(item: Item, reader: Reader) -> Optional[accounts.Account]:
    return next((account for account in reader.run_once(accounts.read).accounts if account.uid == item.uid), None)


def _name_owner(item: Item, reader: Reader) -> str:
    owner = _find_owner(item, reader)
    return owner.name if owner else str(item.uid)


def _name_owners(item: Item, reader: Reader) -> str:
    """Return the owner, and the group unless it is the owner's. The numbers of both can differ between hosts."""
    owner = _find_owner(item, reader)
    if owner and (owner.gid or "0") == str(item.gid):
        return owner.name
    group = reader.run_once(accounts.read_group_names).get(str(item.gid), str(item.gid))
    return f"{_name_owner(item, reader)}:{group}"


def make_change_finding(change: Change, reader: Reader, known: Optional[KnownLines], explanation: str) -> Finding:
    """Return the finding. It has low severity if there is an explanation."""
    item, summary = change.item, describe_change(change, reader)
    evidence = _Evidence(change, reader, known).collect(is_explained=bool(explanation))
    if explanation:
        key = _make_key(change.path, item, explanation)
        return create_finding(item.rule, change.path, f"{summary}. {explanation}", evidence, key, "low")
    is_deleted = change.after is None
    severity = RULES[item.rule].deletion_severity if is_deleted else None
    key = _make_key(change.path, item, "deleted" if is_deleted else "")
    return create_finding(item.rule, change.path, summary, evidence, key, severity)


def make_permanent_finding(path: str, item: Item, reader: Reader) -> Finding:
    """Return the finding about an item that no baseline makes legitimate."""
    is_account = item.kind == "account"
    problem = "An account other than root has user ID 0" if is_account else "Libraries are preloaded into every program"
    evidence = _Evidence(Change(path, None, item, ("added",)), reader, None).collect(is_explained=False)
    del evidence["differences"]
    summary = f"{problem}: {_describe_item(path, item, reader)}"
    return create_finding(item.rule, path, summary, evidence, _make_key(path, item, ""))


def make_package_finding(change: Change, package: str) -> Finding:
    """Return the finding about a change that matches its package."""
    summary = f"Package {package} has {'added' if change.before is None else 'changed'} {change.path}"
    evidence = {"package": package, "sha256": change.item.sha256, "rule": change.item.rule}
    key = _make_key(change.path, change.item, "")
    return create_finding("package.changed", change.path, summary, evidence, key)


class _Evidence:
    """The evidence of one change. If a user links to a file that they cannot read, it omits the hash and the lines."""

    def __init__(self, change: Change, reader: Reader, known: Optional[KnownLines]) -> None:
        self._change, self._reader, self._known = change, reader, known
        after = change.after
        has_content = after is not None and after.sha256 and after.kind != "account"
        self._content = reader.read_evidence(change.path) if has_content else None
        self._is_scanned_content = False
        self._shows_hash = False
        if after is not None and self._content is not None:
            self._is_scanned_content = hashlib.sha256(self._content).hexdigest() == after.sha256
            # A user may have replaced a link since the scan, so the hash may belong to another file.
            is_known_file = self._is_scanned_content or not reader.find_users(change.path)
            self._shows_hash = is_known_file and self._content.startswith(keyed.PROGRAM_START)

    def collect(self, *, is_explained: bool) -> dict[str, Any]:
        change = self._change
        evidence: dict[str, Any] = {"differences": list(change.differences)}
        if change.before is not None:
            evidence["before"] = self._collect_facts(change.before, shows_hash=False)
        if change.after is not None:
            evidence["after"] = self._collect_facts(change.after, shows_hash=self._shows_hash)
        content = self._read_content(is_explained=is_explained)
        item = change.item
        lines = [item.note] if item.kind == "file" and item.note else []
        if lines := [*lines, *content.lines]:
            evidence["lines"] = lines
        owners = _name_owners(item, self._reader)
        meaning = [_hash_name(change.path), change.differences, item.kind, owners, item.mode, item.note]
        evidence[shown.KEY] = shown.describe([meaning, content.meaning], caveat=content.caveat)
        return evidence

    def _collect_facts(self, item: Item, *, shows_hash: bool) -> dict[str, Any]:
        facts = {
            "kind": item.kind,
            "sha256": item.sha256 if shows_hash else "",
            "owner": _name_owner(item, self._reader),
            "uid": item.uid,
            "gid": item.gid,
            "mode": f"{item.mode:04o}",
            "target" if item.kind == "link" else "note": item.note,
        }
        return {name: value for name, value in facts.items() if value != ""}

    def _read_content(self, *, is_explained: bool) -> Content:
        before, after, item = self._change.before, self._change.after, self._change.item
        has_both = before is not None and after is not None
        if not item.sha256 or (before is not None and after is not None and before.sha256 == after.sha256):
            return Content(None)
        if item.kind == "account":
            return Content(item.sha256, caveat="Not shown, but part of this ID: the hash of the password.")
        # The lines of a copy from /etc/skel or of a removed package's file would only fill the report.
        content = self._compare_lines() if has_both or not is_explained else None
        if content:
            return content
        name = f", with the SHA-256 {item.sha256}" if self._shows_hash else ""
        return Content(item.sha256, caveat=f"Not shown, but part of this ID: the content{name}.")

    def _compare_lines(self) -> Optional[Content]:
        path, before, after, _differences = self._change
        syntax = statements.find_syntax(self._change.item.rule, path)
        if syntax is None:
            return None
        old = self._known.find(path, before) if before and self._known else None
        if after is None:
            return line_changes.compare(syntax, old, []) if old else None
        new = self._read_statements(syntax)
        if new is None:
            return None
        if old is not None:
            return line_changes.compare(syntax, old, new)
        whole = line_changes.list_whole(syntax, new)
        had_content = before is not None and before.sha256
        return whole._replace(caveat=f"{_UNKNOWN_BEFORE} {whole.caveat}".strip()) if had_content else whole

    def _read_statements(self, syntax: statements.Syntax) -> Optional[list[statements.Statement]]:
        """Only the content that the scan has hashed counts, because an acceptance records that hash."""
        if self._content is None or not self._is_scanned_content or len(self._content) > statements.MAX_BYTES:
            return None
        cost = _MASK_COST * min(len(self._content), _MAX_MASKED_BYTES)
        try:
            self._reader.text_budget.spend(self._reader.find_payer(self._change.path), extra=cost)
        except LimitExceededError:
            return None
        return statements.split(syntax, self._content)


def _make_key(path: str, item: Item, state: str) -> tuple[str, ...]:
    name = _hash_name(path)
    return (path, name, state, item.kind, item.sha256, f"{item.uid}:{item.gid}", f"{item.mode:o}", item.note)


def _hash_name(path: str) -> str:
    # Two different names that look the same when printed must produce separate findings.
    return hashlib.sha256(os.fsencode(path)).hexdigest()


def find_path(finding: Finding, paths: Iterable[str]) -> str:
    """Return the path that a finding is about. Its subject may be shortened or escaped."""
    return next(path for path in paths if _hash_name(path) == finding.key[1])
