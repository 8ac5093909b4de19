# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write and read servers.json, which has the saved servers of a kit."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, get_args, get_origin, get_type_hints

from ...base.disk.files import read_json
from ...base.errors import FileError, NewerFormatError
from ...base.formats import check_format
from ...base.untrusted import DataError, check_types
from ...pki.own_pki import OwnPki
from ..node.server.saved import Entry, Kind, SavedServer, select

FILE = "servers.json"
FORMAT = 2

_NAME = re.compile(r"\w[\w.@:$\\-]*")
_PATTERNS = {
    "kind": "|".join(get_args(Kind)),
    "mode": "[0-7]{4}",
    "sha256": "[0-9a-f]{64}",
    "capabilities": "(?:[0-9a-f]{2})*",
}
_FIELDS: dict[str, tuple[str, ...]] = {
    "large": ("sha256", "size", "machine"),
    **dict.fromkeys(("parent", "directory", "secret", "script", "empty"), ()),
}
"""The further fields that an entry needs. The other kinds need their content."""


@dataclass(frozen=True)
class SavedServers:
    """The servers by inventory name, the reason for each other host, and the checksums of the uploaded files.

    `own_pki` is the mount of this cluster that has issued the certificates of the servers.
    """

    servers: dict[str, SavedServer] = field(default_factory=dict)
    unsaved: dict[str, str] = field(default_factory=dict)
    stored: list[str] = field(default_factory=list)
    own_pki: OwnPki | None = None

    def list_unstored(self) -> list[str]:
        """Return the paths of the programs and plugins that the operator must bring."""
        entries = [entry for server in self.servers.values() for entry in select(server["entries"], "large")]
        return sorted({entry["path"] for entry in entries if entry["sha256"] not in self.stored})

    def list_gaps(self) -> list[str]:
        """Return the instructions for everything that a recovery cannot install."""
        texts = [gap["text"] for server in self.servers.values() for gap in server["gaps"]]
        return list(dict.fromkeys(texts))


def collect_servers(results: Mapping[str, Mapping[str, Any]]) -> SavedServers:
    """Return the servers from the result of tasks/save_servers.yml on each host."""
    servers, unsaved = {}, {}
    for host, result in results.items():
        if not result.get("server"):
            unsaved[host] = result.get("reason") or "The host was not inspected."
            continue
        try:
            _check_server(result["server"])
            servers[host] = result["server"]
        except DataError as error:
            unsaved[host] = f"Cannot save the server: {error}."
    stored = {sha256 for result in results.values() for sha256 in result.get("stored", ())}
    return SavedServers(servers, unsaved, sorted(stored))


def format_servers(saved: SavedServers) -> str:
    """Return the text of the file."""
    return json.dumps({"format": FORMAT, **asdict(saved)}, indent=2, sort_keys=True) + "\n"


def read_servers(kit: Path) -> SavedServers:
    """Return the servers of a kit, which has none if it lacks the file. Raises FileError."""
    path = kit / FILE
    try:
        content = read_json(path, unique=True)
    except FileNotFoundError:
        return SavedServers()
    check_format(content, path, FORMAT)
    try:
        for name, schema in {"servers": dict, "unsaved": {str: str}, "stored": [str]}.items():
            check_types(content.get(name), schema, name)
        for server in content["servers"].values():
            if content.get("format") != FORMAT:
                _upgrade(server)
            _check_server(server)
        if content.get("own_pki") is not None:
            _check_type(content["own_pki"], OwnPki, "own_pki")
    except DataError as error:
        raise FileError(f"Cannot read {path}: {error}. Nothing was changed. Use another copy of the kit.") from error
    return SavedServers(content["servers"], content["unsaved"], content["stored"], content.get("own_pki"))


def recall_servers(kit: Path) -> SavedServers:
    """Return the servers for an update of the kit, which replaces a damaged file. Raises NewerFormatError."""
    try:
        return read_servers(kit)
    except NewerFormatError:
        raise
    except FileError:
        return SavedServers()


def _upgrade(server: SavedServer) -> None:
    """Add the fields that version 1 lacks."""
    check_types(server, dict, "server")
    server["gaps"] = []
    server["rotated_logs"] = []


def _check_server(server: SavedServer) -> None:
    _check_type(server, SavedServer, "server")
    account = server["account"]
    names = [server["service"], account["name"], *account["groups"]]
    if not account["groups"] or not all(map(_NAME.fullmatch, names)):
        raise DataError("the name of a unit, a user or a group is invalid")
    for entry in server["entries"]:
        _check_entry(entry, _FIELDS.get(entry.get("kind", ""), ("content",)))
    for tls in server["tls"]:
        _check_entry(tls["certificate"], ())
        _check_entry(tls["key"], ())
    if server["program"] not in [entry["path"] for entry in select(server["entries"], "large")]:
        raise DataError("the program has no entry")
    _check_path(server["data_path"])


def _check_entry(entry: Entry, fields: tuple[str, ...]) -> None:
    if missing := {"kind", "path", "owner", "group", "mode", *fields} - entry.keys():
        raise DataError(f"an entry has no {min(missing)}")
    _check_path(entry["path"])
    for name, value in entry.items():
        if name in _PATTERNS and not re.fullmatch(_PATTERNS[name], str(value)):
            raise DataError(f"{entry['path']} has an invalid value for {name}")


def _check_path(path: str) -> None:
    if not path.startswith("/") or not path.isprintable() or ".." in path.split("/"):
        raise DataError(f"the path {path!r:.100} is invalid")


def _check_type(value: Any, hint: Any, path: str) -> None:
    if get_origin(hint) is list:
        check_types(value, list, path)
        for item in value:
            _check_type(item, get_args(hint)[0], path)
    elif hasattr(hint, "__total__"):
        check_types(value, dict, path)
        for name, child in get_type_hints(hint).items():
            if name in hint.__required_keys__ or name in value:
                _check_type(value.get(name), child, f"{path}.{name}")
    else:
        check_types(value, str if hint == Kind else hint, path)
