# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read logrotate's configuration, and derive the names that logrotate gives to rotated files.

Sources: logrotate(8), and tests with logrotate 3.21. This code runs neither logrotate nor the scripts in its
configuration.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from pathlib import Path, PurePath
from typing import NamedTuple

from ...base.disk.files import explain
from ...base.disk.paths import open_for_reading
from ...report.model import Note

CONFIG = "/etc/logrotate.conf"
DIRECTORY = "/etc/logrotate.d"
MAX_BYTES = 1_000_000
MAX_FILES = 2000
MAX_DEPTH = 16

_DIGIT = "[0-9]"
_DATE_DIGITS = {"Y": 4, "m": 2, "d": 2, "H": 2, "M": 2, "S": 2, "V": 2, "s": 10}
_COMPRESSORS = {"gzip": ".gz", "bzip2": ".bz2", "xz": ".xz", "zstd": ".zst", "compress": ".Z", "zip": ".zip"}
_SCRIPTS = ("prerotate", "postrotate", "firstaction", "lastaction", "preremove")
_INTERVALS = ("hourly", "daily", "weekly", "monthly", "yearly", "size")
_TABOO = (
    ",v .bak .cfsaved .disabled .dpkg-bak .dpkg-del .dpkg-dist .dpkg-new .dpkg-old .dpkg-tmp .rhn-cfg-tmp-* .rpmnew "
    ".rpmorig .rpmsave .swp .ucf-dist .ucf-new .ucf-old ~"
)
_DIRECTIVE = re.compile(r"([A-Za-z]+)\s*=?\s*(.*)")


class Rule(NamedTuple):
    """One path or pattern of a stanza, with the values of the directives that apply to it."""

    pattern: str
    directives: Mapping[str, str]

    def covers(self, path: str) -> bool:
        """Return whether logrotate rotates this file because of the rule, under any name of its directory."""
        return PurePath(path).match(self.pattern) or _resolve_parent(path).match(str(_resolve_parent(self.pattern)))

    def keeps_lines(self) -> bool:
        """Return whether logrotate only copies the file."""
        return "copy" in self.directives and "copytruncate" not in self.directives

    def list_rotated(self, path: str, *, repeated: bool = False) -> list[str]:
        """Return patterns for all names that rotation gives to `path`.

        If `repeated` is true, include the names that result when logrotate rotates a rotated file again.
        """
        directory, name = os.path.split(path)
        directory = os.path.normpath(os.path.join(directory, self.directives.get("olddir", "")))
        ending = self.directives.get("addextension", "")
        name = name.removesuffix(ending)
        if self.directives.get("extension") and name.endswith(self.directives["extension"]):
            ending = self.directives["extension"]
            name = name.removesuffix(ending)
        stamps = self._list_stamps()
        stamps += [f"{stamp}{stamps[0]}*" for stamp in stamps] if repeated else []
        compressor = _COMPRESSORS.get(os.path.basename(self.directives.get("compresscmd", "")), ".gz")
        endings = [ending]
        endings += [ending + self.directives.get("compressext", compressor)] if "compress" in self.directives else []
        names = [f"{directory}/{name}{stamp}{ending}" for stamp in stamps for ending in endings]
        return names + ([f"{path}.tmp"] if "renamecopy" in self.directives else [])

    def _list_stamps(self) -> list[str]:
        if "dateext" in self.directives:
            default = "-%Y%m%d%H" if self.directives.get("interval") == "hourly" else "-%Y%m%d"
            date_format = self.directives.get("dateformat") or default
            return [re.sub("%([YmdHMSVs])", lambda match: _DIGIT * _DATE_DIGITS[match[1]], date_format)]
        start, count = self.directives.get("start", "1"), self.directives.get("rotate", "0")
        is_limited = re.fullmatch(r"[0-9]{1,6} [0-9]{1,6}", f"{start} {count}")
        width = len(str(int(start) + int(count))) if is_limited else 4
        return [f".{_DIGIT * digits}" for digits in range(1, width + 1)]


class Configuration:
    """The rules in logrotate's configuration, and a note for each file that was skipped.

    Args:
        root: the directory that is used as "/". The paths in the rules start with it.
        ignored: a file that does not count.
    """

    def __init__(self, root: str, ignored: str = "") -> None:
        self.rules: list[Rule] = []
        self.notes: list[Note] = []
        self._root = root.rstrip("/")
        self._ignored = ignored
        self._defaults: dict[str, str] = {}
        self._taboo = [f"*{ending}" for ending in _TABOO.split()]
        self._seen: set[str] = set()
        if os.path.lexists(self._root + CONFIG):
            self._include(self._root + CONFIG, 0)

    def include_directory(self) -> None:
        """Add the rules that apply as soon as the package of logrotate has installed its main file."""
        if not os.path.lexists(self._root + CONFIG) and os.path.isdir(self._root + DIRECTORY):
            self._include(self._root + DIRECTORY, 0)

    def _include(self, path: str, depth: int) -> None:
        if os.path.normpath(path) == self._ignored:
            return
        try:
            if not os.path.isdir(path):
                self._parse(self._read(path, depth), depth)
                return
            for name in sorted(os.listdir(path)):
                is_taboo = any(fnmatchcase(name, pattern) for pattern in self._taboo)
                if os.path.isfile(f"{path}/{name}") and not is_taboo:
                    self._include(f"{path}/{name}", depth)
        except (OSError, ValueError) as error:
            reason = explain(error) if isinstance(error, OSError) else str(error)
            text = (
                f"Cannot use the logrotate configuration {path!r:.200}: {reason}. If an input matches files that it "
                "rotates, Fluent Bit ships their lines twice. Correct the file, or set the input's exclude option."
            )
            self.notes.append(Note(text))

    def _read(self, path: str, depth: int) -> str:
        if path in self._seen or len(self._seen) >= MAX_FILES or depth > MAX_DEPTH:
            raise ValueError("it is included twice, or there are too many includes")
        self._seen.add(path)
        with open_for_reading(path) as stream:
            status, content = os.fstat(stream.fileno()), stream.read(MAX_BYTES + 1)
        # logrotate ignores such a file too. Its author could otherwise hide any log file from the backends.
        if status.st_mode & 0o022 or status.st_uid not in (0, os.geteuid()):
            raise ValueError("another user can write to it")
        if len(content) > MAX_BYTES:
            raise ValueError(f"it is larger than {MAX_BYTES} bytes")
        return os.fsdecode(content)

    def _parse(self, text: str, depth: int) -> None:
        stanza: dict[str, str] | None = None
        paths: list[str] = []
        for line in _split_statements(text):
            directive = _DIRECTIVE.fullmatch(line)
            if line == "{" and paths and stanza is None:
                stanza = dict(self._defaults)
            elif line == "}" and stanza is not None:
                if stanza.get("olddir", "").startswith("/"):
                    stanza["olddir"] = self._root + stanza["olddir"]
                self.rules += [Rule(self._root + path, stanza) for path in paths if path.startswith("/")]
                paths, stanza = [], None
            elif line[0] in "/\"'~" and stanza is None:
                paths += shlex.split(line)
            elif not directive or (paths and stanza is None):
                raise ValueError("it has a line that is neither a directive nor a path")
            elif directive[1] == "include" and stanza is None:
                self._include(self._root + directive[2], depth + 1)
            else:
                self._apply(self._defaults if stanza is None else stanza, directive[1], directive[2])
        if paths:
            raise ValueError("its last stanza is incomplete")

    def _apply(self, directives: dict[str, str], name: str, value: str) -> None:
        if name in ("tabooext", "taboopat"):
            patterns = [("*" if name == "tabooext" else "") + word for word in re.findall(r"[^\s,+]+", value)]
            self._taboo = [*(self._taboo if value.startswith("+") else []), *patterns]
        elif name in _INTERVALS:
            directives["interval"] = name
        elif name.startswith("no"):
            directives.pop(name[2:], None)
        else:
            directives[name] = value
            if name == "compresscmd" and os.path.basename(value) in _COMPRESSORS:
                directives.pop("compressext", None)


def _resolve_parent(path: str) -> Path:
    return Path(os.path.realpath(os.path.dirname(path)), os.path.basename(path))


def _split_statements(text: str) -> Iterator[str]:
    """Return the directives, lines of paths and braces, without comments and scripts."""
    in_script = False
    for line in map(str.strip, text.split("\n")):
        if in_script:
            in_script = line.split()[:1] != ["endscript"]
            continue
        before, brace, after = line.partition("{") if line[:1] in "/\"'~{" else ("", "", line)
        statements = [before, brace, *(["}"] if after.strip().startswith("}") else [after])]
        for statement in filter(None, map(str.strip, statements)):
            in_script = statement.split()[0] in _SCRIPTS
            if not in_script and not statement.startswith("#"):
                yield statement
