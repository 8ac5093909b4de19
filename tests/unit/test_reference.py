# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the reference pages list exactly the metrics, fields, formats and playbooks that exist."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from tools import stored_formats
from tools.checkout import find_plugins
from tools.metric_tables import TABLES
from tools.reference import FORMATS, METRICS, regenerate

ROOT = Path(__file__).resolve().parents[2]
REFERENCE = ROOT / "docs" / "reference"


def test_documented_metrics_match_the_exported_metrics() -> None:
    page = METRICS.read_text()
    for table in TABLES.values():
        assert f"\n{table()}\n" in page, "run `make format`"


def test_each_writer_of_metrics_has_a_table() -> None:
    call = re.compile(r"(?<!def )render_gauges\(")
    writers = {path for path in ROOT.glob("plugins/**/*.py") if call.search(path.read_text())}
    assert writers == {Path(str(module.__file__)).resolve() for module in TABLES}


@pytest.mark.parametrize("page", FORMATS, ids=lambda page: page.name)
def test_documented_fields_and_formats_match_the_code(page: Path) -> None:
    assert page.read_text() == regenerate(page), "run `make format`"


def test_each_version_of_a_format_has_a_row() -> None:
    package = ROOT / "plugins" / "module_utils"
    assignment = re.compile(r"(?m)^(?:[A-Z]\w*, )?((?:[A-Z]\w*_)?(?:FORMAT|VERSION)) = (?:.*, )?\d+$")
    in_code = set()
    for path in package.rglob("*.py"):
        module = ".".join(path.relative_to(package).with_suffix("").parts)
        in_code.update(f"{module}.{name}" for name in assignment.findall(path.read_text()))
    in_table = {row.constant for row in stored_formats.read_rows() if row.constant}
    assert in_table == in_code, "edit tests/tools/stored_formats.yml"


def test_documented_playbooks_match_the_playbook_files() -> None:
    documented_names = re.findall(r"(?m)^\| \**`(\w+\.yml)`\** \|", (ROOT / "playbooks/README.md").read_text())
    assert sorted(documented_names) == sorted(
        path.name for path in ROOT.glob("playbooks/*.yml") if "-" not in path.name
    )


def test_the_door_is_the_only_private_module_filter_and_lookup() -> None:
    named_by_kits = {"controller_kubeconfig", "_kit_playbook"}
    for kind in ("modules", "filter", "lookup"):
        private = {name for name, path in find_plugins(kind).items() if "(Internal) " in path.read_text()}
        assert private - named_by_kits == {"_call"}
    assert set(find_plugins("action")) <= set(find_plugins("modules"))
