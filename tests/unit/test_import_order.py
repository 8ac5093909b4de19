# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The imports of module_utils go down the levels in docs/development/code.md, and have no cycle."""

import ast
import graphlib
import re

import pytest
from tools.checkout import ROOT

pytestmark = pytest.mark.slow

UTILS = ROOT / "plugins" / "module_utils"


def list_imports(path):
    """Yield the files that a file imports. The door's protocols may name types of any room, which only mypy reads."""
    tree = ast.parse(path.read_bytes())
    for node in tree.body if path == UTILS / "base/door/tasks.py" else ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.level:
            source = path.parents[node.level - 1] / (node.module or "").replace(".", "/")
            for alias in node.names:
                candidates = (source / f"{alias.name}.py", source.with_suffix(".py"), source / "__init__.py")
                yield next(file for file in candidates if file.is_file())


@pytest.fixture(scope="module")
def imports():
    return {path: set(list_imports(path)) for path in UTILS.rglob("*.py")}


def read_floors(heading):
    """Return the floor of each room in a table of the map."""
    section = (ROOT / "docs/development/code.md").read_text().split(f"## {heading}\n")[1].split("\n#")[0]
    rows = re.findall(r"(?m)^\| (\d+) \| `([\w.]+)/?` \|", section)
    return {room: int(floor) for floor, room in rows}


def get_room(path, house):
    return path.relative_to(house).parts[0] if path.is_relative_to(house) else None


@pytest.mark.parametrize(
    ("heading", "house"), [("Packages of module_utils", UTILS), ("Packages of vault", UTILS / "vault")]
)
def test_a_room_imports_only_from_lower_floors(imports, heading, house):
    floors = read_floors(heading)
    assert set(floors) == {get_room(path, house) for path in house.rglob("*.py")}
    arrows = {(get_room(path, house), get_room(target, house)) for path in imports for target in imports[path]}
    between_rooms = {(source, target) for source, target in arrows if source and target and source != target}
    assert between_rooms
    assert {(source, target) for source, target in between_rooms if floors[source] <= floors[target]} == set()


def test_reading_an_object_needs_no_recovery(imports):
    needed = {path for path in imports if get_room(path, UTILS / "vault") in ("objects", "state")}
    while more := set().union(*map(imports.get, needed)) - needed:
        needed |= more
    assert UTILS / "vault/state/opening.py" in needed
    assert [path for path in needed if get_room(path, UTILS / "vault") == "recovery"] == []


def test_the_files_have_no_cycle(imports):
    graphlib.TopologicalSorter(imports).prepare()
