# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let each boot create the paths of a server again that a reboot deletes. This is pure. Source: tmpfiles.d(5)."""

from __future__ import annotations

import json
import posixpath
import re

from ...node.server import credentials as server_credentials
from ...node.server import texts as server_texts
from ...node.server.saved import Entry, SavedServer, is_within, make_root_entry, select

_RULES = "/etc/tmpfiles.d"
_SHARED = ("/run/lock", "/dev/shm", "/tmp")  # noqa: S108 - these paths are only compared
_CLEARED = ("/run", *_SHARED)
_OF_SYSTEMD = ("/run/systemd", "/run/credentials", "/run/user")
_TYPES = {"parent": "d", "directory": "d", "empty": "f", "link": "L"}
_UNITS = "/etc/systemd/system"
_NAME = "custodes-boot-files"
_DECRYPTED = f"/run/{_NAME}"
_UNIT = f"""\
[Unit]
Description=Decrypt the files of the Vault server that a reboot deletes
DefaultDependencies=no
After=local-fs.target
Before=systemd-tmpfiles-setup.service

[Service]
Type=oneshot
RemainAfterExit=yes
UMask=0077
RuntimeDirectory={_NAME}
RuntimeDirectoryMode=0700
"""
"""LoadCredentialEncrypted cannot replace this unit: the server needs its files at their original paths."""


def add_boot_rules(server: SavedServer) -> list[str]:
    """Add a file for systemd-tmpfiles to the server if it needs one. Return the instructions for the operator."""
    runtime = _list_runtime_directories(server)
    cleared = [entry for entry in server["entries"] if _is_cleared(entry, server)]
    if all(_resolve(entry["path"]) in runtime for entry in cleared):
        return []

    rules, todo = [], []
    for entry in cleared:
        path = entry["path"]
        if entry["kind"] == "large":
            todo.append(f"Move the program {path} to a permanent directory, because a reboot deletes it.")
            continue
        has_content = any(posixpath.dirname(other["path"]) == path for other in cleared)
        if entry["kind"] == "directory" and has_content and posixpath.dirname(_resolve(path)) in _SHARED:
            # Where every user can create a directory, root installs files only into its own.
            entry.update({"owner": "root", "group": server["account"]["groups"][0], "mode": "0770"})
        if entry["kind"] not in _TYPES:
            entry["boot_copy"] = _name_copy(path)
            todo.append(
                f"Set up the service that provided {path}, and then delete {entry['boot_copy']}.cred. Until then, "
                "each boot restores the file from that copy on the disk."
            )
        rules.append(_format_rule(entry))

    copied = [entry for entry in cleared if "boot_copy" in entry]
    if copied:
        server["entries"].insert(0, make_root_entry("parent", server_credentials.STORE, "0700"))
        server["entries"] += _describe_unit([entry["boot_copy"] for entry in copied])
    if any(is_within(_resolve(entry["path"]), *runtime) for entry in copied):
        # Otherwise, systemd deletes the file when the server stops.
        select(server["entries"], "unit")[-1]["content"] += "\n[Service]\nRuntimeDirectoryPreserve=yes\n"
    file = make_root_entry("file", f"{_RULES}/{server['service']}-rebuilt.conf", "0644")
    file["content"] = "".join(dict.fromkeys(rules))
    server["entries"] += [make_root_entry("parent", _RULES, "0755"), file]
    return todo


def _describe_unit(copies: list[str]) -> list[Entry]:
    """Return the entries of the enabled unit that provides the sources of the rules."""
    unit = make_root_entry("file", f"{_UNITS}/{_NAME}.service", "0644")
    unit["content"] = _UNIT
    for copy in copies:
        target = _locate_decrypted(copy)
        # A host without systemd-creds has a plain copy. The operator may have deleted either.
        script = f"systemd-creds decrypt --name= {copy}.cred {target} || cp {copy} {target}"
        unit["content"] += f"ExecStart=-/bin/sh -c '{script}'\n"
    wants = make_root_entry("parent", f"{_UNITS}/sysinit.target.wants", "0755")
    link = make_root_entry("link", f"{wants['path']}/{_NAME}.service", "0777")
    link["content"] = unit["path"]
    return [wants, unit, link]


def _locate_decrypted(copy: str) -> str:
    return f"{_DECRYPTED}/{posixpath.basename(copy)}"


def _resolve(path: str) -> str:
    path = re.sub(r"^/var/lock/", "/run/lock/", path)
    return re.sub(r"^/var/run/", "/run/", path)


def _is_cleared(entry: Entry, server: SavedServer) -> bool:
    path = _resolve(entry["path"])
    if entry["kind"] == "system_ca" or path in _CLEARED or is_within(path, *_OF_SYSTEMD):
        return False
    # Not every host clears /tmp, and a host that keeps its data there does not.
    places = [place for place in _CLEARED if not is_within(server["data_path"], place)]
    return is_within(path, *places)


def _list_runtime_directories(server: SavedServer) -> list[str]:
    """Return the directories that systemd creates at each start."""
    text = "".join(entry["content"] for entry in select(server["entries"], "unit"))
    names: list[str] = []
    for directive, value in server_texts.iter_directives(text):
        if directive == "RuntimeDirectory":
            added = server_texts.expand_specifiers(value, server["service"]).split()
            names = [*names, *added] if added else []
    return [posixpath.normpath(f"/run/{name.partition(':')[0]}") for name in names]


def _name_copy(path: str) -> str:
    # The escape keeps /run/a-b and /run/a/b apart.
    escaped = re.sub(r"[^A-Za-z0-9./]", lambda match: f"_{ord(match[0]):x}", path)
    return f"{server_credentials.STORE}/boot{escaped.replace('/', '-')}"


def _format_rule(entry: Entry) -> str:
    kind, path = entry["kind"], _resolve(entry["path"])
    if re.search(r"""[\s"'\\]""", path):
        path = json.dumps(path, ensure_ascii=False)
    # A parent can belong to another service.
    owner = "- -" if kind in ("parent", "link") else f"{entry['owner']} {entry['group']}"
    source = _locate_decrypted(entry["boot_copy"]) if "boot_copy" in entry else "-"
    argument = entry["content"] if kind == "link" else source
    rule = f"{_TYPES.get(kind, 'C')} {path} {entry['mode']} {owner} - {argument}\n"
    return rule.replace("%", "%%")
