# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the users of the old root, and the settings that handle the open ones."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Sequence

from ...base.text import count, join_names
from ...report.model import Fix, Level, Report, Section, Table, Verdict
from ..users import files, listeners
from .issued import Issued
from .run import Run
from .state import ISSUED, Rotation
from .users import Handling, Kind, Remedy, User

_MAX_SETTLED_ROWS = 20
"""A real run shows this many. A run with --check shows all."""
_IN_VAULT = (Kind.INTERMEDIATE, Kind.ROLE, Kind.LOGIN, Kind.ISSUED)


def to_pattern(text: str) -> str:
    """Return a pattern for a name from a host. In the operator's variables, Ansible would run a template in it."""
    return re.sub(r"[^\w@%+=:,./ ()-]", "?", text)


def name_users(users: Iterable[User]) -> list[str]:
    """Return the patterns that select exactly these users."""
    return list(dict.fromkeys(to_pattern(f"{user.place}:{user.subject}") for user in users))


def describe_users(users: Sequence[User]) -> str:
    """Return the names of the first users, for a sentence."""
    return join_names(list(dict.fromkeys(f"{user.place}:{user.subject}" for user in users)), 10)


def format_setting(name: str, *lists: Iterable[str]) -> str:
    """Return a line of YAML. It has the present values too, because it replaces them."""
    return f"{name}: {json.dumps(list(dict.fromkeys(value for values in lists for value in values)))}"


def build_plan(run: Run, users: Sequence[User], issued: Issued, further_steps: Sequence[Fix]) -> Report:
    """Return the list that begins each run."""
    rotation = run.rotation
    counts = [(handling, sum(user.handling is handling for user in users)) for handling in Handling]
    summary = ", ".join(f"{number} {handling.value}" for handling, number in counts if number) or "no user was found"
    is_open = any(user.handling is Handling.OPEN for user in users)
    return Report(
        "Who depends on the old root?",
        Verdict(_describe_work(rotation), Level.DOUBTFUL if is_open else Level.NEUTRAL),
        summary,
        scope=[_describe_scope(run, issued)],
        sections=[
            Section("Users of the old root", table=tabulate(users, None if run.check_mode else _MAX_SETTLED_ROWS)),
        ],
        next_steps=[*_iter_remedies(rotation, users), *filter(None, further_steps)],
    )


def _describe_work(rotation: Rotation) -> str:
    old, new = rotation.old_name, rotation.settings.new
    if not new:
        return f"The users of the root {old}"
    if rotation.is_recovery:
        return f"Replace the lost root {old} by {new}" if old else f"Distribute {new}, without knowing the lost root"
    return f"Replace the root {old} by {new}{', and retire it' if rotation.retires else ''}"


def _describe_scope(run: Run, issued: Issued) -> str:
    scope = f"Searched {count(len(run.hosts), 'host')}{' and the PKI mounts of Vault' if run.vault else ''}."
    if run.check_mode:
        scope += (
            f" On each host: the files that services name, up to {files.MAX_ENTRIES:,} entries in "
            f"ca_rotation_directories ({files.MAX_DEPTH} levels, 1 MiB each, {files.MAX_SECONDS} s), and up to "
            f"{listeners.MAX_LISTENERS} listeners. STARTTLS is tried only on the usual ports."
        )
    if excluded := sorted(set(run.rotation.hosts).difference(host.name for host in run.hosts)):
        scope += f" --limit excludes {join_names(excluded)}."
    if issued.renewed:
        scope += f" Not listed: {count(issued.renewed, 'certificate')} whose names a newer one has."
    return scope


def tabulate(users: Sequence[User], max_settled: int | None = None) -> Table:
    """Return the users, the open ones first. Equal users on several hosts share a row."""
    places: dict[tuple[Handling, str, str], list[str]] = {}
    for user in sorted(users, key=lambda user: (list(Handling).index(user.handling), list(Kind).index(user.kind))):
        services = f" ({join_names(user.services, 2)})" if user.services and user.kind is not Kind.SYSTEM else ""
        key = (user.handling, f"{user.kind.value} {user.subject}{services}", user.note)
        hosts = places.setdefault(key, [])
        if user.kind not in _IN_VAULT and user.place not in hosts:
            hosts.append(user.place)
    rows = [[handling.value, title, join_names(hosts), note] for (handling, title, note), hosts in places.items()]
    limit = len(rows) if max_settled is None else sum(key[0] is Handling.OPEN for key in places) + max_settled
    if len(rows) > limit:
        rows[limit:] = [[f"A run with --check lists {len(rows) - limit} more."]]
    return Table((), rows, len(rows), len(rows))


def _iter_remedies(rotation: Rotation, users: Sequence[User]) -> Iterator[Fix]:
    settings, pending = rotation.settings, [user for user in users if user.handling is Handling.OPEN]
    by_remedy = {remedy: [user for user in pending if user.remedy is remedy and not user.fix] for remedy in Remedy}
    if by_remedy[Remedy.FILES]:
        yield offer_files(rotation, (user.subject for user in by_remedy[Remedy.FILES]))
    if stuck := by_remedy[Remedy.RESTART]:
        advice = "Leave out a service that reads its roots for each connection. To let the run restart the others, set:"
        yield Fix(advice, format_setting(Remedy.RESTART.value, settings.restart, name_users(stuck)))
    if own := by_remedy[Remedy.OWN_RESTART]:
        yield Fix(f"When the hosts have the new root, the run stops, so that you can restart {describe_users(own)}.")
    if by_remedy[Remedy.INTERMEDIATES]:
        advice = "To let the run replace the intermediates, with new keys, set:"
        yield Fix(advice, f"{Remedy.INTERMEDIATES.value}: true")
    if hosts := list(dict.fromkeys(user.place for user in by_remedy[Remedy.RENEWAL])):
        yield Fix(f"Set {Remedy.RENEWAL.value} to a task file that renews the certificates of {join_names(hosts)}.")
    yield from (user.fix for user in pending if user.fix)
    if others := by_remedy[Remedy.OPERATOR]:
        subject = "the holders of these certificates" if all(user.place == ISSUED for user in others) else "these users"
        root = rotation.locate("new.pem")
        advice = f"Give {subject} the new root yourself. A real run writes it to {root}. Then set:"
        yield Fix(advice, format_setting(Remedy.OPERATOR.value, settings.leave_out, name_users(others)))


def offer_files(rotation: Rotation, paths: Iterable[str]) -> Fix:
    """Return the setting with which the run updates these files."""
    advice = "To let the run update the CAs and the CRLs in these files, and reload their services, set:"
    return Fix(advice, format_setting(Remedy.FILES.value, rotation.settings.files, sorted(map(to_pattern, paths))))
