# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rewrite the unit of a saved server, so that it needs nothing that a new host lacks. This is pure."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Sequence

from ...node.server import texts as server_texts
from ...node.server.paths import is_on_every_host
from ...node.server.saved import SavedServer, select

_PATH_TEST = re.compile(r"(?:Condition|Assert)((?:Path|File|Directory)\w+)")
_MET_BY_AN_ENTRY = ("PathExists", "PathIsDirectory", "PathIsReadWrite", "FileNotEmpty", "FileIsExecutable")
_PATH_LIST = re.compile(r"(?:ReadWrite|ReadOnly|Inaccessible|Bind|BindReadOnly)(?:Paths|Directories)")
_WRITABLE_TMP = ("ReadWritePaths", "/tmp")  # noqa: S108 - the default directory of Go
_HOST_TESTS = ("ConditionHost", "AssertHost")


def allow_temporary_files(server: SavedServer) -> list[str]:
    """Let a hardened server write to /tmp, which it needs only for a restore. Return the note for the plan."""
    units = select(server["entries"], "unit")
    directives = [pair for unit in units for pair in server_texts.iter_directives(unit["content"])]
    settings = dict(directives)
    is_private = settings.get("PrivateTmp", "").lower() not in ("", "no", "false", "off", "0")
    if settings.get("ProtectSystem") != "strict" or is_private or _WRITABLE_TMP in directives:
        return []
    # PrivateTmp would hide a socket that the server uses there.
    directive = "=".join(_WRITABLE_TMP)
    units[-1]["content"] += f"\n[Service]\n{directive}\n"
    return [f"The unit gets {directive}, because the server needs a temporary file to restore a snapshot."]


class UnitRewriter:
    """Rewrites the files of one unit. `notes` and `todo` are as in `HostPlan`.

    Args:
        ips: the addresses of the nodes.
        lost_files: the files of a lost seal.
    """

    def __init__(self, server: SavedServer, ips: Sequence[str], lost_files: Sequence[str]) -> None:
        self._service, self._ips, self._lost_files = server["service"], ips, lost_files
        self._installed = {entry["path"] for entry in server["entries"]}
        for tls in server["tls"]:
            self._installed.update([tls["certificate"]["path"], tls["key"]["path"]])
        self.notes: list[str] = []
        self.todo: list[str] = []

    def rewrite(self, text: str) -> str:
        """Return the unit or the drop-in for the new host."""
        directives = server_texts.iter_directives(text)
        return server_texts.format_unit(self._convert(name, value) for name, value in directives)

    def _convert(self, name: str, value: str) -> tuple[str, str | None]:
        if name in _HOST_TESTS or value.rpartition(":")[2] in self._lost_files:
            return name, None
        if not value:
            return name, value
        if not self._is_met(name, value):
            self.todo.append(f"Add {name}={value} to the unit {self._service} again when the host meets it.")
            return name, None
        needs_other_unit = not all(unit.endswith(".target") for unit in value.split())
        if name in ("Requires", "Requisite", "BindsTo") and needs_other_unit:
            self.notes.append(f"The unit no longer requires {value}, because the recovery installs no other unit.")
            name = "Wants"
        elif name == "IPAddressAllow":
            value = " ".join([value, *self._ips])
        elif _PATH_LIST.fullmatch(name):
            value = " ".join(map(self._make_optional, value.split()))
        elif name in ("EnvironmentFile", "LoadCredentialEncrypted"):
            return self._convert_version_1(name, value)
        return name, value

    def _convert_version_1(self, name: str, value: str) -> tuple[str, str]:
        """Version 1 of servers.json lacks the environment files in /run, and has encrypted credentials."""
        if name == "LoadCredentialEncrypted":
            self.notes.append(f"The credential {value} must be decrypted, because only the old host had its key.")
            return "LoadCredential", value
        if value.startswith(("/run/", "/var/run/", "%t/")) and "*" not in value and not self._has(value):
            self.todo.append(f"Provide the environment file {value}, which the kit lacks.")
            return name, f"-{value}"
        return name, value

    def _has(self, path: str) -> bool:
        path = posixpath.normpath(server_texts.expand_specifiers(path, self._service))
        return path in self._installed or is_on_every_host(path)

    def _is_met(self, name: str, value: str) -> bool:
        test, path = _PATH_TEST.fullmatch(name), value.lstrip("|")
        if not test or path.startswith("!"):
            return True
        if test[1] == "DirectoryNotEmpty":
            return posixpath.normpath(path) in map(posixpath.dirname, self._installed)
        return test[1] in _MET_BY_AN_ENTRY and self._has(path)

    def _make_optional(self, word: str) -> str:
        is_missing = word.startswith(("/", "%")) and not self._has(word.partition(":")[0])
        return f"-{word}" if is_missing else word
