# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find systemd system and user units: their files, drop-ins and the links that enable them.

Sources: systemd.unit(5), "Unit File Load Path"; systemd.timer(5). Not scanned: units that generators write at each
boot (/run/systemd/generator*), and transient units other than timers and their services, which do not persist.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from typing import NamedTuple

from ..changes.inventory import Inventory, Reader, empty_inventory
from . import accounts

TIMER, UNIT = "schedule.timer", "persistence.unit"

SYSTEM_DIRECTORIES = (
    "/etc/systemd/system.control",
    "/run/systemd/system.control",
    "/run/systemd/transient",
    "/etc/systemd/system",
    "/etc/systemd/system.attached",
    "/run/systemd/system",
    "/run/systemd/system.attached",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
)
USER_DIRECTORIES = (
    "/etc/systemd/user",
    "/etc/xdg/systemd/user",
    "/run/systemd/user",
    "/usr/local/share/systemd/user",
    "/usr/share/systemd/user",
    "/usr/local/lib/systemd/user",
    "/usr/lib/systemd/user",
)
HOME_DIRECTORIES = (".config/systemd/user.control", ".config/systemd/user", ".local/share/systemd/user")
SESSION_DIRECTORIES = ("systemd/user.control", "systemd/transient", "systemd/user")

_MAX_TIMER_BYTES = 64 * 2**10
"""Maximum bytes of a timer file to search for its unit name. The name only determines the rule."""
_MAX_TIMER_TARGETS = 8

_TRANSIENT = re.compile(r"/run/(?:user/[^/]+/)?systemd/transient(?:/|\Z)")

_SUFFIX = re.compile(r"\.(?:service|socket|path|timer|mount|automount|target|slice|swap|device|scope)\Z")
_SUBDIRECTORY = re.compile(r"(?P<unit>.+)\.(?P<kind>d|wants|requires|upholds)\Z", re.DOTALL)
_UNIT = re.compile(r"^[ \t]*Unit[ \t]*=[ \t]*(\S+)", re.MULTILINE)


class _UnitFile(NamedTuple):
    """A directory entry that belongs to `unit`. If `follow` is true, the scan also reads the target of a link."""

    entry: os.DirEntry[str]
    directory: str
    unit: str
    follow: bool


def scan(reader: Reader) -> Inventory:
    """Return all units. Call this through `reader.run_once`.

    Timers and the units that they start get the rule TIMER. All other units get the rule UNIT.
    """
    inventory = empty_inventory()
    unit_files: list[_UnitFile] = []
    visited: set[tuple[str, int]] = set()
    for path in _list_unit_directories(reader):
        directory, entries = reader.list_directory(inventory, path, visited)
        if directory:
            reader.add_file(inventory, directory, UNIT)
        for entry in entries:
            name = entry.name
            if _SUFFIX.search(name):
                unit_files.append(_UnitFile(entry, directory, name, follow=True))
            elif match := _SUBDIRECTORY.match(name):
                unit_files.extend(_scan_subdirectory(reader, inventory, directory, entry, match["unit"], match["kind"]))
    timer_targets = _find_timer_targets(reader, inventory, unit_files)
    for file in unit_files:
        # A user's timer must not select the units of others. Root, for example, has a transient unit for each login.
        names = file.unit, _get_template_name(file.unit)
        belongs_to_timer = file.unit.endswith("timer") or not (
            timer_targets[0].isdisjoint(names) and timer_targets[reader.find_payer(file.directory)].isdisjoint(names)
        )
        if belongs_to_timer or not _TRANSIENT.match(file.directory):
            _add(reader, inventory, file, TIMER if belongs_to_timer else UNIT, visited)
    return inventory


def _list_unit_directories(reader: Reader) -> list[str]:
    homes = reader.run_once(accounts.read).homes
    sessions = [f"{path}/{name}" for path in _list_sessions(reader) for name in SESSION_DIRECTORIES]
    return [
        *SYSTEM_DIRECTORIES,
        *USER_DIRECTORIES,
        *(f"{home.rstrip('/')}/{name}" for home in homes for name in HOME_DIRECTORIES),
        *sessions,
    ]


def _list_sessions(reader: Reader) -> list[str]:
    """Return the runtime directories of logged-in users. Read errors are reported when the units in them are read."""
    directory, entries = reader.list_directory(empty_inventory(), "/run/user")
    return [f"{directory}/{entry.name}" for entry in entries]


def _scan_subdirectory(
    reader: Reader, inventory: Inventory, parent: str, subdirectory: os.DirEntry[str], unit: str, kind: str
) -> list[_UnitFile]:
    directory, entries = reader.list_directory(inventory, f"{parent}/{subdirectory.name}", entry=subdirectory)
    if kind == "d":
        return [_UnitFile(entry, directory, unit, follow=True) for entry in entries if entry.name.endswith(".conf")]
    # In .wants, .requires and .upholds, systemd uses only the name of a link, and loads the unit with that name.
    return [_UnitFile(entry, directory, entry.name, follow=False) for entry in entries]


def _find_timer_targets(reader: Reader, inventory: Inventory, unit_files: list[_UnitFile]) -> dict[int, set[str]]:
    """Return the units that the timers of each user start: each Unit= value, and the service with the timer's name."""
    timer_targets: dict[int, set[str]] = defaultdict(set)
    for file in unit_files:
        if not file.unit.endswith(".timer"):
            continue
        names = [f"{file.unit[: -len('.timer')]}.service"]
        if file.follow:
            text = reader.read_text(inventory, f"{file.directory}/{file.entry.name}", _MAX_TIMER_BYTES, file.entry)
            names += _UNIT.findall(text)[:_MAX_TIMER_TARGETS]
        timer_targets[reader.find_payer(file.directory)].update(names, map(_get_template_name, names))
    return timer_targets


def _get_template_name(name: str) -> str:
    """Return the template's name (`backup@.service`) for an instance (`backup@daily.service`), else the name itself."""
    before, at, after = name.partition("@")
    return f"{before}@.{after.rpartition('.')[2]}" if at else name


def _add(reader: Reader, inventory: Inventory, file: _UnitFile, rule: str, visited: set[tuple[str, int]]) -> None:
    """Add the item. For a link to another scanned unit, omit the content, because that unit is recorded separately."""
    path, follow = f"{file.directory}/{file.entry.name}", file.follow
    if follow and file.entry.is_symlink():
        try:
            directory = reader.resolve_path(path).rpartition("/")[0]
        except OSError:
            directory = ""
        # The scan of another user's directory may be incomplete, so only those of root and of this user count.
        follow = visited.isdisjoint(((directory, 0), (directory, reader.find_payer(file.directory))))
    reader.add_entry(inventory, path, file.entry, rule, follow=follow)
