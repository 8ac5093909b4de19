# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep Fluent Bit from shipping a line twice because two names lead to it.

Fluent Bit 5.1.1 forgets its position in a file `rotate_wait` seconds after the file was renamed. If a path matches the
new name, or a copy, Fluent Bit ships the file again. The `files` inputs therefore exclude the names that logrotate
produces. A wrong exclusion loses lines, whereas a missing one only duplicates them, so every doubt leads to a note.
For the files that other programs rename, see positions.py.

Fluent Bit expands `path` with glob(3), where * stops at a slash. It matches `exclude_path` with fnmatch(3), where *
does not.
"""

from __future__ import annotations

import glob
import inspect
import json
import os
import re
import shlex
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from itertools import combinations, product
from typing import Any, NamedTuple, Optional

from ...base.disk import service_paths
from ...base.errors import FileError
from ...report.model import Note
from ...report.risks import Risk
from ..config import file_patterns, inputs
from . import logrotate, namespaces, positions, resume

SCRIPT = "custodes-rotated.sh"
ROTATED_SUFFIX = "[.-][0-9]*"
"""Matches the number or the date that rotation appends to the name of a file with a known `content`."""
MAX_EXCLUSIONS = 400
"""Limit for one input. Fluent Bit compares every file with every exclusion once a second."""
MAX_LINKS = 500
"""Limit for one input and one start. Any user who can write to a log directory can create files with rotated names."""

_DIRECTIVES = ("olddir", "create", "renamecopy", "start", "rotate", "dateext")
"""The directives of logrotate that resume.py needs."""
_TOKEN = re.compile(r"\[!?\]?[^\]]*\]|.", re.DOTALL)
_MAGIC = re.compile(r"[*?\[]")
_SAFE = re.compile(r"[\w ./@+=:~*?!\[\]-]{1,1000}(?<! )")
"""Patterns that mean the same in both configuration formats. A comma or ${NAME} would not."""
_STAMP = re.compile(r"[-._][0-9][-._0-9]*(?=(\.[A-Za-z]+)?$)")
_TAIL = re.compile(r"(?m)^ +path:? +'?(.*?)'?\n +exclude_path.*\n(?:.*\n){1,2} +db:? +'?(.*)\.db'?$")
"""The path and the state path of a tail input, in both configuration formats."""

# See render_script(). Fluent Bit writes its database after each read, and when it stops.
_SCRIPT = """\
# Fluent Bit excludes rotated files. This script links the files that were rotated while Fluent Bit was down, so that it
# reads their last lines. Run it without an argument before the start, and with the process ID after the start.
# Before the start, it also makes Fluent Bit keep its position in a renamed file that is not excluded.
# It gives each journal namespace an input. With --restart, it only restarts a Fluent Bit that lacks such an input.
IFS=,
pid=$1
seconds=20

matches() {
    set -f
    set -- $1
    set +f
    for pattern; do
        case $file in $pattern) return 0 ;; esac
    done
    return 1
}

# Arguments: the database, the prefix of the links, the rotated names, the exclusions, the number of links to
# create at most.
catch_up() {
    if [ -n "$pid" ]; then
        for link in "$2"*; do
            # Remove a link once Fluent Bit has opened its file. A link that remains is read after the next start.
            while [ -e "$link" ] && [ -z "$(find -L "/proc/$pid/fd" -maxdepth 1 -samefile "$link" 2>/dev/null)" ]; do
                [ -d "/proc/$pid" ] && [ $((seconds -= 1)) -ge 0 ] || exit 0
                sleep 1
            done
            rm -f "$link"
        done
        return
    fi
    stamp=$1
    [ -e "$stamp" ] || return 0
    if [ -s "$1-wal" ]; then stamp=$1-wal; fi
    # Fluent Bit stops reading some seconds before it closes the database.
    since=$(($(stat -c %Y "$stamp") - 60))
    left=$5
    for file in $3; do
        if [ -s "$file" ] && ! matches "$4"; then
            inode=$(find "$file" -maxdepth 0 -type f -cnewer "$stamp" -newermt "@$since" -printf %i 2>/dev/null)
            [ -n "$inode" ] || continue
            if [ $((left -= 1)) -lt 0 ]; then
                echo "More than $5 files in $3 were rotated. Fluent Bit reads only the first $5." >&2
                return
            fi
            ln -sfn "$file" "$2$inode.${file##*/}"
        fi
    done
}

"""


class _Path(NamedTuple):
    """One path of an input. `real` starts with `real_directory`, which is `directory` with its links resolved."""

    directory: str
    real_directory: str
    real: str
    excluded: Sequence[str]

    def spell(self, real: str) -> str:
        """Return a real path as Fluent Bit sees it."""
        return self.directory + real.removeprefix(self.real_directory)

    def reads(self, real: str) -> bool:
        """Return whether Fluent Bit reads this file, or every file that this pattern matches."""
        is_excluded = any(overlap(self.spell(real), pattern) for pattern in self.excluded)
        return _matches_glob(real, self.real) and not is_excluded


def exclude_rotated(options: Mapping[str, Any], root: Optional[str]) -> tuple[dict[str, Any], list[Note]]:
    """Return the options with `rotated` and `rules` in each `files` input, and notes about duplicates.

    `rotated` lists the patterns to exclude. `rules` has the result of `_list_rules`.

    Args:
        options: as for fluent_bit.build_sections().
        root: the directory that is used as "/". None if the files are on other hosts.
    """
    specs = [dict(spec) for spec in options["inputs"]]
    paths = {
        number: _resolve_paths(spec, root) for number, spec in enumerate(specs) if spec.get("type") in inputs.TAILED
    }
    paths_of_files = {number: found for number, found in paths.items() if specs[number]["type"] == "files"}
    notes: list[Note] = []
    if root is not None and paths_of_files:
        config = logrotate.Configuration(root)
        notes += config.notes
        all_paths = [path for found in paths_of_files.values() for path in found]
        rotated = {name for rule in config.rules for name in _list_rotated(rule, all_paths, notes)}
        for number, found in paths_of_files.items():
            names = {path.spell(name) for path in found for name in rotated if _overlap_globs(name, path.real)}
            names.update(_list_known_rotated(specs[number]))
            # The owner of a link chooses its target, so these names apply only below that link.
            for path, rule in product(_follow_user_links(found), config.rules):
                own = _list_rotated(rule, [path], notes)
                names.update(path.spell(name) for name in own if _overlap_globs(name, path.real))
            specs[number]["rules"] = _list_rules(config.rules, found)
            specs[number]["rotated"] = sorted(filter(_SAFE.fullmatch, names))[:MAX_EXCLUSIONS]
            if len(specs[number]["rotated"]) < len(names):
                text = (
                    f"Input {number} matches rotated files that cannot be excluded, because they have special "
                    f"characters or need more than {MAX_EXCLUSIONS} patterns. Fluent Bit ships their lines twice. "
                    "Use a narrower path, or set exclude."
                )
                notes.append(Note(text))
    notes += _note_patterns(specs, paths)
    if root is not None:
        notes += _note_files(specs, paths)
    return {**options, "inputs": specs}, list(dict.fromkeys(notes))


def _list_rules(rules: Sequence[logrotate.Rule], paths: Sequence[_Path]) -> list[tuple[logrotate.Rule, list[str]]]:
    """Return the rules that rotate the files of one input, each with the patterns of those files' rotated names."""
    found = []
    for rule in rules:
        source = _resolve(rule.pattern)
        covered = [path for path in paths if _matches_glob(path.real, source) and path.reads(path.real)]
        rotates_its_results = any(_overlap_globs(name, source) for name in rule.list_rotated(source))
        # The names of a covered path also apply to the files that it matches in the future.
        general = [] if rotates_its_results else covered
        names = [_resolve(name) for path in general for name in rule.list_rotated(path.real)]
        names += _list_rotated(rule, [path for path in paths if path not in general], [])
        for path in _follow_user_links(paths):
            names += _list_rotated(rule, [path], [])
        if names or covered:
            found.append((rule, sorted(set(filter(_SAFE.fullmatch, names)))))
    return found


def _list_known_rotated(spec: Mapping[str, Any]) -> list[str]:
    """Return the rotated names of an input with a known `content`, whose rotation may be set up after the pipeline.

    Only the script searches for them. For a wildcard in a directory that does not exist yet, Fluent Bit would log an
    error every second.
    """
    paths = file_patterns.split(spec.get("path")) if spec.get("content") else []
    return [path + ROTATED_SUFFIX for path in paths if not _MAGIC.search(path)]


def keep_positions(options: Mapping[str, Any], installed: str) -> tuple[dict[str, Any], list[Risk]]:
    """Return the options with `state` in each tail input, and the risks that files are shipped again.

    An input with an edited path takes over the database of the installed input that matched the same files.

    Args:
        options: as for fluent_bit.build_sections().
        installed: the text of the current configuration.
    """
    specs = [dict(spec) for spec in options["inputs"]]
    edited = {n: spec.get("path") or inputs.CONTAINERS for n, spec in enumerate(specs) if spec["type"] in inputs.TAILED}
    found = [[text.replace("''", "'") for text in match] for match in _TAIL.findall(installed)]
    old = {state: file_patterns.split(path.removesuffix(f",{state}.rotated.*")) for path, state in found}
    usable = [state for state in old if state.rpartition("/")[0] == inputs.get_storage_path(options)]
    for number, path in list(edited.items()):
        if state := next((state for state in usable if old.get(state) == file_patterns.split(path)), None):
            specs[number]["state"] = state
            del edited[number], old[state]
    risks = []
    for number, path in edited.items():
        taken = [spec.get("state") for spec in specs]
        related = [
            state
            for state, patterns in old.items()
            if any(
                _overlap_globs(_resolve(one), _resolve(other))
                for one in patterns
                for other in file_patterns.split(path)
            )
        ]
        free = [state for state in related if state in usable and state not in taken]
        state = free[0] if free else inputs.get_state_path(path, options)
        while not free and (state in taken or state in old):
            state += "x"
        specs[number]["state"] = state
        if lost := [pattern for other in related if other != state for pattern in old[other]]:
            text = (
                f"Input {number} cannot keep the read positions of {','.join(lost)!r:.200}, because inputs were merged "
                "or split, or storage_path changed. Fluent Bit ships the files that the input takes over from their "
                "start, so their lines arrive twice."
            )
            risks.append(Risk("duplicate_lines", text))
    return {**options, "inputs": specs}, risks


def render_script(options: Mapping[str, Any], root: str = "/") -> Optional[str]:
    """Return the script that the systemd unit runs around each start, or None if no input needs it.

    Fluent Bit identifies a file by its inode, so it continues a renamed file at the stored position. The script uses
    `root` as "/" for the journal.
    """
    journal, calls, updates = [], [], []
    for spec in options["inputs"]:
        if spec["type"] == "journal":
            arguments = [root, inputs.get_storage_path(options), "on" if spec.get("read_from_tail") else "off"]
            journal.append(f"namespaces={shlex.quote(inspect.getsource(namespaces))}\n\n")
            journal.append(f'python3 -I -c "$namespaces" "$pid" {shlex.join(arguments)}\n')
        if spec["type"] != "files":
            continue
        state = spec.get("state") or inputs.get_state_path(spec["path"], options)
        if "rotated" in spec:
            rules = spec.get("rules", [])
            # With copy alone, the log file keeps its lines.
            moved = [name for rule, names in rules if not rule.keeps_lines() for name in names]
            names = list(dict.fromkeys([*moved, *_list_known_rotated(spec)]))[:MAX_EXCLUSIONS]
            excluded = [*inputs.UNREADABLE, *file_patterns.split(spec.get("exclude"))]
            arguments = [f"{state}.db", f"{state}.rotated.", ",".join(names), ",".join(excluded), str(MAX_LINKS)]
            calls.append(f"catch_up {shlex.join(arguments)}\n")
            settings = {
                "paths": file_patterns.split(spec["path"]),
                "excluded": [*excluded, *inputs.exclude_gzip(spec["path"]), *spec["rotated"]],
                "rules": [
                    (
                        _resolve(rule.pattern),
                        {key: rule.directives[key] for key in _DIRECTIVES if key in rule.directives},
                    )
                    for rule, _names in rules
                ],
            }
            arguments = [state, json.dumps(settings)]
            updates.append(f'[ -n "$pid" ] || python3 -I -c "$resume" {shlex.join(arguments)}\n')
        if command := positions.render_command(f"{state}.db", file_patterns.split(spec["path"])):
            updates.append(f'[ -n "$pid" ] || {command}\n')
    if not updates and not journal:
        return None
    program = f"resume={shlex.quote(inspect.getsource(resume))}\n\n" if calls else ""
    # The updates come last, because catch_up needs the time at which Fluent Bit last changed a database.
    return "".join([_SCRIPT, *journal, '[ "$pid" != --restart ] || exit 0\n', program, *calls, *updates])


def overlap(first: str, second: str) -> bool:
    """Return whether a name exists that matches both fnmatch patterns."""
    left, right = _TOKEN.findall(first), _TOKEN.findall(second)
    pending, seen = [(0, 0)], set()
    while pending:
        i, j = position = pending.pop()
        if position in seen:
            continue
        seen.add(position)
        one, other = "".join(left[i : i + 1]), "".join(right[j : j + 1])
        if "*" in (one, other):
            pending += [(min(i + 1, len(left)), j), (i, min(j + 1, len(right)))]
        elif one and other and _share_character(one, other):
            pending.append((i + 1, j + 1))
    return (len(left), len(right)) in seen


def _share_character(one: str, other: str) -> bool:
    if len(one) == len(other) == 1:
        return one == other or "?" in (one, other)
    return any(fnmatchcase(char, one) and fnmatchcase(char, other) for char in f"{one}{other}0123456789")


def _overlap_globs(first: str, second: str) -> bool:
    return first.count("/") == second.count("/") and all(map(overlap, first.split("/"), second.split("/")))


def _matches_glob(path: str, pattern: str) -> bool:
    return path.count("/") == pattern.count("/") and fnmatchcase(path, pattern)


def _matches_any(path: str, patterns: Iterable[str]) -> bool:
    return any(fnmatchcase(path, pattern) for pattern in patterns)


def _split_directory(pattern: str) -> tuple[str, str]:
    """Return the directory before the first wildcard, and the rest with its leading slash."""
    directory = _MAGIC.split(pattern)[0].rpartition("/")[0]
    return directory, pattern[len(directory) :]


def _resolve(pattern: str) -> str:
    directory, rest = _split_directory(pattern)
    # The result is an exclusion pattern, so the target of a user's link could exclude the files of other users.
    with suppress(FileError, ValueError):
        return service_paths.resolve(directory or "/").rstrip("/") + rest
    return pattern


def _resolve_paths(spec: Mapping[str, Any], root: Optional[str]) -> list[_Path]:
    paths = []
    for pattern in file_patterns.split(spec.get("path") or (inputs.CONTAINERS if spec["type"] == "containers" else "")):
        directory, rest = _split_directory(pattern)
        real = pattern if root is None else _resolve(root.rstrip("/") + pattern)
        paths.append(_Path(directory, real.removesuffix(rest), real, file_patterns.split(spec.get("exclude"))))
    return paths


def _follow_user_links(paths: Sequence[_Path]) -> Iterator[_Path]:
    """Yield the paths that contain the link of an application, with that link resolved."""
    for path in paths:
        with suppress(ValueError, RecursionError):
            target = os.path.realpath(path.real_directory or "/").rstrip("/")
            if target != path.real_directory and not _MAGIC.search(target):
                yield path._replace(real_directory=target, real=target + path.real.removeprefix(path.real_directory))


def _list_files(pattern: str) -> list[str]:
    with suppress(ValueError):
        return sorted(filter(os.path.isfile, glob.glob(pattern)))
    return []


def _filter_sorted(files: Sequence[str], pattern: str) -> list[str]:
    prefix = _MAGIC.split(pattern)[0]
    same_prefix = files[bisect_left(files, prefix) : bisect_left(files, prefix + chr(0x10FFFF))]
    return [file for file in same_prefix if _matches_glob(file, pattern)]


def _list_rotated(rule: logrotate.Rule, paths: Sequence[_Path], notes: list[Note]) -> list[str]:
    """Return patterns for the rotated copies of the files that an input reads."""
    source = _resolve(rule.pattern)
    if not any(_overlap_globs(source, path.real) for path in paths):
        return []
    patterns = list(map(_resolve, rule.list_rotated(source)))
    if not _MAGIC.search(source):
        return patterns if any(path.reads(source) for path in paths) else []
    files = _list_files(source)
    # With `*.log` and `extension .log`, audit-20260101.log may be a rotated file, or a file of the application.
    repeated = any(_overlap_globs(pattern, source) for pattern in patterns)
    names = {
        file: list(map(_resolve, rule.list_rotated(file, repeated=repeated)))
        for file in files
        if not _MAGIC.search(file) and any(path.reads(file) for path in paths)
    }
    # List the directory only once. Its owner can create any number of files.
    rotated = {file for pattern in patterns for file in _list_files(pattern)}
    candidates = sorted({*files, *rotated})
    copies = {copy for found in names.values() for name in found for copy in _filter_sorted(candidates, name)}
    has_strangers = not rotated <= copies
    reaches_deeper = any(
        path.real.count("/") > pattern.count("/") and overlap(pattern, path.real)
        for pattern in patterns
        for path in paths
    )
    if not (repeated or has_strangers or reaches_deeper) and any(path.reads(source) for path in paths):
        return patterns
    exact = [name for file, found in names.items() if file not in copies for name in found]
    if any(_overlap_globs(pattern, path.real) for pattern in patterns for path in paths):
        text = (
            f"logrotate rotates {rule.pattern!r:.200} to names that an input matches, and that other log files could "
            "have too. Only the rotated names of the existing files are excluded. Run this task again after a new "
            "log file appears, or set olddir in the logrotate configuration."
        )
        notes.append(Note(text))
    return exact


def _note_patterns(specs: Sequence[Mapping[str, Any]], paths: Mapping[int, Sequence[_Path]]) -> Iterator[Note]:
    plain = [number for number in paths if not specs[number].get("exclude")]
    for number in plain:
        if not specs[number].get("rotated") and any(path.real.endswith("*") for path in paths[number]):
            yield Note(
                f"Input {number} has a path that ends with *, and no rotated names are excluded. If a program rotates "
                "the files, Fluent Bit ships their lines twice. End the path with the files' extension, or set exclude."
            )
    for first, second in combinations(plain, 2):
        if any(_overlap_globs(one.real, other.real) for one in paths[first] for other in paths[second]):
            yield _describe_overlap(first, second)


def _describe_overlap(first: int, second: int) -> Note:
    return Note(
        f"Inputs {first} and {second} match the same files, directly or through links, so Fluent Bit ships their lines "
        "twice. Put the paths into one input, separated by commas, or set exclude."
    )


def _note_files(specs: Sequence[Mapping[str, Any]], paths: Mapping[int, Sequence[_Path]]) -> Iterator[Note]:
    readers: dict[tuple[int, int], tuple[int, str]] = {}
    for number, found in paths.items():
        excluded = [
            *inputs.UNREADABLE,
            *file_patterns.split(specs[number].get("exclude")),
            *specs[number].get("rotated", []),
        ]
        excluded += inputs.exclude_gzip(specs[number].get("path"))
        files = {path.spell(file): file for path in found for file in _list_files(path.real)}
        files = {name: file for name, file in files.items() if not _matches_any(name, excluded)}
        suspects = []
        for name, file in files.items():
            with suppress(OSError):
                status = os.stat(file)
                reader, first_file = readers.setdefault((status.st_dev, status.st_ino), (number, file))
                if reader != number:
                    yield _describe_overlap(reader, number)
                elif first_file != file:
                    suspects.append(name)
            directory, base = os.path.split(name)
            original = f"{directory}/{_STAMP.sub('', base.removesuffix('.gz'), count=1)}"
            if name.endswith(".gz") or (original != name and original in files):
                suspects.append(name)
        if suspects:
            yield Note(
                f"Input {number} matches files that look like a rotated copy or a second name of a log file, such as "
                f"{suspects[0]!r:.200}. No logrotate rule produces this name, so the file is not excluded. If it "
                "repeats the lines of another file, add it to the input's exclude option."
            )
