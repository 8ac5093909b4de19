# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Account for each path that a server uses: save it, ask for it in a recovery, or report it.

A path is reported unless a rule here knows better. Only the paths that every host has, and those that this host lacks
too, need nothing. vault/recovery/rebuild/rewrite_boot.py creates the saved paths again that a reboot deletes.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from enum import IntEnum
from pathlib import Path
from typing import NamedTuple

from ....base.disk.files import MAX_SECRET_BYTES, read_regular
from ....base.text import escape_line
from ....formats.pem import BEGIN, select_certificates
from ..new_host import system_cas
from .large_files import is_compiled
from .saved import Entry, Gap, Need, is_within
from .tree import Tree

_OF_EVERY_HOST = re.compile(
    r"/|/dev|/(?:proc|sys|run/(?:systemd|credentials|dbus|user)|usr/share/zoneinfo|var/(?:lib/sss|\w+/nscd))(?:/.*)?|"
    r"/dev/(?:null|zero|u?random|std(?:in|out|err)|log|tty|console|(?:pts|fd)/\d+)|"
    r"/etc/(?:hostname|hosts|machine-id|os-release|localtime|passwd|group|resolv\.conf|nsswitch\.conf|ld\.so\.cache)|"
    r"(?:/usr)?/s?bin/(?:(?:ba|da)?sh|env|kill|test|true|false|echo|printf|cat|cp|mv|ln|rm|mkdir|install|touch|tee|"
    r"chown|chgrp|chmod|sleep|timeout|nice|grep|sed|awk|cut|tr|head|tail|find|date|hostname|logger|nologin|mountpoint|"
    r"systemctl|systemd-[a-z-]+)"
)
_SYSTEM_MOUNTS = re.compile(r"/(?:usr(?:/local)?|etc|home|opt|srv|tmp|run(?:/lock)?|dev/shm|var(?:/(?:lib|log|tmp))?)")


class Use(IntEnum):
    """The way in which a server uses a path. Of several uses, the lowest decides."""

    OUTPUT = 1
    """The server or its unit writes the file."""
    INPUT = 2
    """The server reads the file, or the files in the directory."""
    VERBATIM = 3
    """The server needs exactly these bytes."""
    PLACE = 4
    """Only the directory matters, not its content."""
    UNKNOWN = 5


class Reference(NamedTuple):
    """A path, and the setting that names it."""

    path: str
    origin: str
    use: Use
    is_for_seal: bool = False


def is_on_every_host(path: str) -> bool:
    """Return whether the path belongs to the operating system."""
    return bool(_OF_EVERY_HOST.fullmatch(path))


class Ledger:
    """The outcome for each path: an entry in the tree, a need, or a gap. Each method raises OSError."""

    def __init__(self, tree: Tree) -> None:
        self._tree = tree
        self._settled: set[str] = set()
        self.needs: dict[str, Need] = {}
        self.gaps: list[Gap] = []
        self.outputs: list[str] = []

    def ask(self, entry: Entry, description: str, *, is_for_seal: bool = False) -> None:
        """Add a file whose content the operator must bring."""
        path = entry["path"]
        self._tree.entries[path] = {**entry, "is_for_seal": is_for_seal}
        self.needs[path] = Need(name=path, description=description, is_file=True, is_for_seal=is_for_seal)

    def report(self, text: str, *, is_for_seal: bool = False) -> None:
        """Add an instruction for something that a recovery cannot install."""
        gap = Gap(text=escape_line(text), is_for_seal=is_for_seal)
        if gap not in self.gaps:
            self.gaps.append(gap)

    def settle(self, references: Iterable[Reference], data_path: str, listener_files: Iterable[str]) -> None:
        """Decide about each absolute path. A recovery creates the data and the files of the listeners."""
        data = [os.path.realpath(os.path.join(data_path, name)) for name in ("vault.db", "raft", "node-id")]
        self._settled.update(listener_files)
        directories = []
        for reference in sorted(references, key=lambda one: one.use):
            path = reference.path
            if is_on_every_host(path) or is_within(os.path.realpath(path), *data):
                continue
            if os.path.isdir(path):
                self._tree.add_directory(path)
                directories.append(reference)
            elif not self._is_settled(path, follows_links=reference.use is Use.UNKNOWN):
                self._settle_file(reference)
                self._settled.add(path)
        for reference in directories:
            if reference.use is Use.INPUT and reference.path not in (data_path, *system_cas.DIRECTORIES):
                self._settle_content(reference)
        self._report_mounts()

    def _is_settled(self, path: str, *, follows_links: bool = False) -> bool:
        known = {*self._settled, *self._tree.entries}
        return path in known or (follows_links and path in map(os.path.realpath, known))

    def _settle_file(self, reference: Reference) -> None:
        path, use = reference.path, reference.use
        if use is Use.OUTPUT:
            self._settle_output(reference)
        elif use is Use.PLACE or not os.path.exists(path):
            self._tree.add_directory(os.path.dirname(path))
        elif not os.path.isfile(path):
            self._report_path(reference, "the socket, pipe or device")
        elif not os.path.getsize(path):
            self._tree.add("empty", path)
        elif is_compiled(path):
            # A copy would lack the libraries and the settings of its package.
            self._report_path(reference, "the program or library")
        elif use is not Use.VERBATIM and (certificates := _read_only_certificates(path)):
            self._tree.add("certificate", path)["content"] = certificates
        elif use is Use.UNKNOWN or os.path.getsize(path) > MAX_SECRET_BYTES:
            self._report_path(reference, "the file")
        else:
            entry = self._tree.describe("secret", path)
            self.ask(entry, f"the file for {reference.origin}", is_for_seal=reference.is_for_seal)

    def _settle_output(self, reference: Reference) -> None:
        path, directory = reference.path, os.path.dirname(reference.path)
        self._tree.add_directory(directory)
        if Path(path).is_fifo() or Path(path).is_char_device():
            self._report_path(reference, "the pipe or device")
        elif os.path.isfile(path):
            self.outputs.append(path)
            entry = self._tree.describe("empty", path)
            is_the_servers = (entry["owner"], entry["group"]) != ("root", "root")
            # The server cannot create its file in a directory such as /var/log.
            if is_the_servers and self._tree.describe("directory", directory)["owner"] == "root":
                self._tree.add("empty", path)

    def _settle_content(self, reference: Reference) -> None:
        for name in sorted(os.listdir(reference.path)):
            path = os.path.join(reference.path, name)
            if self._is_settled(path) or not os.path.exists(path):
                continue
            if os.path.isfile(path) and (certificates := _read_only_certificates(path)):
                self._tree.add("certificate", path)["content"] = certificates
            else:
                self._report_path(reference, "the content of")

    def _report_path(self, reference: Reference, noun: str) -> None:
        text = f"Provide {noun} {reference.path}, which {reference.origin} uses."
        self.report(text, is_for_seal=reference.is_for_seal)

    def _report_mounts(self) -> None:
        for path in filter(os.path.isdir, self._tree.entries):
            if os.path.ismount(path) and not _SYSTEM_MOUNTS.fullmatch(path):
                self.report(f"Check that {path} is a separate file system, as on the saved server.")


def _read_only_certificates(path: str) -> str:
    """Return "" for a file with a private key, without a certificate, or with one as the value of a setting."""
    if os.path.getsize(path) > MAX_SECRET_BYTES:
        return ""
    text = read_regular(os.path.realpath(path), MAX_SECRET_BYTES).decode(errors="replace")
    is_embedded = any(quote + BEGIN in text for quote in "\"'")
    return "" if "PRIVATE KEY" in text or is_embedded else select_certificates(text)
