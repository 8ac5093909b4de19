# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that plugins change the file system only through base/, through a descriptor, or with a stated reason."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

PLUGINS = Path(__file__).parents[4] / "plugins"
REASON = "# Not through base/: "

OS_FUNCTIONS = {
    *("chmod", "chown", "lchown", "link", "makedirs", "mkdir", "mkfifo", "mknod", "remove", "removedirs", "rename"),
    *("renames", "replace", "rmdir", "setxattr", "symlink", "truncate", "unlink", "utime"),
}
HARMLESS_FUNCTIONS = {"shutil.copyfileobj", "shutil.disk_usage", "shutil.which", "tempfile.gettempdir"}
METHODS = {
    *("chmod", "hardlink_to", "lchmod", "mkdir", "rmdir", "symlink_to", "touch", "unlink", "write_bytes", "write_text"),
    *("extract", "extractall", "atomic_move", "backup_local", "preserved_copy", "set_fs_attributes_if_different"),
}


def is_change_by_name(call: ast.Call, imported: dict[str, str]) -> bool:
    name = ast.unparse(call.func)
    name = imported.get(name, name)
    module, _dot, function = name.rpartition(".")
    if module not in ("os", "shutil", "tempfile") and function not in {"open", "rename", "replace", *METHODS}:
        return False
    arguments = [ast.unparse(argument) for argument in call.args]
    keywords = {keyword.arg: ast.unparse(keyword.value) for keyword in call.keywords}
    if name == "os.open":
        # Flags in a variable count as read-only only if the variable's definition says so.
        flags = imported.get(arguments[1], arguments[1])
        return "dir_fd" not in keywords and ("O_RDONLY" not in flags or "O_CREAT" in flags)
    if module == "os":
        by_descriptor = {"dir_fd", "src_dir_fd"} & set(keywords) or (arguments and arguments[0].endswith(".fileno()"))
        return function in OS_FUNCTIONS and not by_descriptor
    if module in ("shutil", "tempfile"):
        return name not in HARMLESS_FUNCTIONS
    if function == "open":
        modes = [text.strip("'") for text in (*arguments[:2], keywords.get("mode", "")) if text.startswith("'")]
        return any(set(mode) <= set("rwaxbt+") and set(mode) & set("wax+") for mode in modes)
    # Path.rename and Path.replace take one argument, unlike str.replace and the methods of Directory.
    return bool(module) and (function in METHODS or (function in ("rename", "replace") and len(arguments) == 1))


def find_unexplained_changes(source: str) -> list[int]:
    """Return the lines that modify a file through its path, unless a comment above them explains why."""
    nodes, lines = list(ast.walk(ast.parse(source))), ["", *source.splitlines()]
    imported = {}
    for node in nodes:
        if isinstance(node, ast.ImportFrom) and node.module in ("os", "shutil", "tempfile"):
            imported.update({alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names})
        elif isinstance(node, ast.Assign) and "os.O_" in source and "os.O_" in (value := ast.unparse(node.value)):
            imported[ast.unparse(node.targets[0])] = value
    calls = (node for node in nodes if isinstance(node, ast.Call) and is_change_by_name(node, imported))
    return [call.lineno for call in calls if REASON not in lines[call.lineno - 1]]


@pytest.mark.slow
def test_plugins_change_files_only_through_base() -> None:
    files = [file for file in PLUGINS.rglob("*.py") if not file.is_relative_to(PLUGINS / "module_utils" / "base")]
    assert len(files) > 100
    found = [f"{file}:{line}" for file in files for line in find_unexplained_changes(file.read_text())]
    assert found == [], f"Use module_utils/base, or put '{REASON}REASON' in the line above."


@pytest.mark.parametrize(
    "source",
    [
        "open(path, 'a')",
        "path.open(mode='r+b')",
        "os.open(path, flags)",
        "os.chown(path, 0, 0)",
        "path.replace(other)",
        "path.write_text('')",
        "tempfile.mkdtemp()",
        "from shutil import copy as duplicate; duplicate(a, b)",
    ],
)
def test_changing_a_file_through_its_path_needs_a_stated_reason(source: str) -> None:
    assert find_unexplained_changes(source) == [1]
    assert find_unexplained_changes(f"{REASON}it is a test.\n{source}") == []
