# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan the files that the system's Python runs at each start. Source: the documentation of the module `site`.

The scan omits __pycache__, because Python rewrites it after each upgrade, and dpkg has no checksums for it.
"""

from __future__ import annotations

import os
import re

from ..changes.inventory import Inventory, Reader, empty_inventory

RULE = "persistence.hook"

_PARENTS = ("/usr/lib", "/usr/lib64", "/usr/local/lib", "/usr/local/lib64", "/etc")
_SEARCH_PATH = ("", "/site-packages", "/dist-packages", "/lib-dynload")
_MODULES = ("sitecustomize", "usercustomize")


def scan(reader: Reader) -> Inventory:
    """Return the hooks of each installed Python 3. Call this through `reader.run_once`."""
    inventory = empty_inventory()
    for parent in _PARENTS:
        directory, entries = reader.list_directory(inventory, parent, select=_is_python)
        for entry in entries:
            path = f"{directory}/{entry.name}"
            if entry.name.endswith(".zip"):
                # This archive comes first in the search path, so it can supply the modules.
                reader.add_entry(inventory, path, entry, RULE)
                continue
            for subdirectory in _SEARCH_PATH:
                _add_hooks(reader, inventory, path + subdirectory)
    return inventory


def _add_hooks(reader: Reader, inventory: Inventory, path: str) -> None:
    directory, entries = reader.list_directory(inventory, path, select=_is_hook)
    if directory:
        # This item also shows that a baseline covers the directory, even if it has no hook.
        reader.add_file(inventory, directory, RULE)
    for entry in entries:
        hook = f"{directory}/{entry.name}"
        reader.add_entry(inventory, hook, entry, RULE)
        if entry.name in _MODULES:
            reader.add_directory(inventory, hook, RULE)


def _is_python(entry: os.DirEntry[str]) -> bool:
    return entry.name.startswith("python3") and bool(re.fullmatch(r"python[\d.]+t?(?:\.zip)?", entry.name))


def _is_hook(entry: os.DirEntry[str]) -> bool:
    return entry.name.endswith(".pth") or entry.name.partition(".")[0] in _MODULES
