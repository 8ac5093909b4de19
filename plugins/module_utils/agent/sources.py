# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the files of this package that a module needs, without importing them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

FileReader = Callable[[str], bytes]

_RELATIVE_IMPORT = re.compile(r"from (\.+)([\w.]*) import (\((?:#.*\n|[^)#])*\)|.*)")
"""Fits the formatted code of this package. Parsing all of it would take a second in each installation."""


def collect_files(read: FileReader, modules: set[tuple[str, ...]]) -> dict[str, bytes]:
    """Return the modules and their imports by path. A module is given as the parts of its name in this package."""
    files: dict[str, bytes] = {}
    pending_modules = set(modules)
    seen = set()
    while pending_modules:
        name = pending_modules.pop()
        if name in seen:
            continue
        seen.add(name)
        for path in ("/".join(name) + ".py", "/".join((*name, "__init__.py"))):
            try:
                code = read(path)
            except OSError:
                continue
            files[path] = code
            package = name if path.endswith("/__init__.py") else name[:-1]
            pending_modules.update(find_imports(code, package))
            pending_modules.update(name[:length] for length in range(1, len(name)))
            break
    # zipimport needs an __init__.py in every package, but most packages in the repository do not have one.
    for path in list(files):
        for directory in _list_parents(path):
            files.setdefault(f"{directory}__init__.py", b"")
    return files


def _list_parents(path: str) -> Iterator[str]:
    parts = path.split("/")[:-1]
    return ("".join(f"{part}/" for part in parts[:length]) for length in range(len(parts) + 1))


def find_imports(code: bytes, package: tuple[str, ...]) -> set[tuple[str, ...]]:
    """Return a file's relative imports, including those inside functions. Some of the names may not be modules."""
    imports: set[tuple[str, ...]] = set()
    for dots, module, names in _RELATIVE_IMPORT.findall(code.decode()):
        parent = package[: len(package) - len(dots) + 1]
        base = (*parent, *module.split(".")) if module else parent
        imports.add(base)
        imports.update((*base, name) for name in re.findall(r"#.*|\bas \w+|(\w+)", names) if name)
    return imports - {()}
