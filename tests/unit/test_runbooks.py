# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the index and structure of the runbooks, and the links in the documentation."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.declarations import name_runbook
from tools.checkout import find_runbook_pointers, role_defaults
from tools.declared_alerts import DECLARED, RUNBOOK_OF

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "runbooks" / "README.md"
PAGES = sorted(
    [
        *ROOT.glob("*.md"),
        ROOT / "playbooks/README.md",
        *DOCS.rglob("*.md"),
        *ROOT.glob("roles/*/README.md"),
        *ROOT.glob("tests/*/README.md"),
    ]
)
POINTERS = find_runbook_pointers()
RUNBOOKS = sorted(set(DOCS.glob("runbooks/*/*.md")) - POINTERS.keys())
DISASTER_RUNBOOKS = [page for page in RUNBOOKS if page.parent.name == "disasters"]
SECTIONS = ["Symptom", "Impact", "Diagnosis", "Resolution", "Verification", "Escalation"]


def find_anchors(text: str) -> set[str]:
    """Return the anchors that GitHub generates for the headings."""
    headings = re.findall(r"^#+ (.+)$", text, re.MULTILINE)
    return {re.sub(r"[^a-z0-9_ -]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_relative_links_resolve(page: Path) -> None:
    for link in re.findall(r"\]\((?!https?:)([^)\s]+)\)", page.read_text()):
        name, _separator, anchor = link.partition("#")
        target = (page.parent / name).resolve() if name else page
        assert target.exists(), link
        assert not anchor or anchor in find_anchors(target.read_text()), link


def test_links_to_this_repository_resolve() -> None:
    """Alerts, systemd units and error messages also link to the documentation."""
    command = [
        "git",
        "grep",
        "--untracked",
        "-Ioh",
        "-E",
        r"docs/(guides|reference|runbooks)/[a-zA-Z/-]+\.md(#[a-z0-9_-]+)?",
        "--",
        ":!tests",
    ]
    for link in set(subprocess.check_output(command, cwd=ROOT, text=True).split()):
        name, _separator, anchor = link.partition("#")
        assert anchor in find_anchors((ROOT / name).read_text()) | {""}, link


def test_examples_use_no_variable_that_the_implicit_localhost_lacks() -> None:
    """Plays on the controller read most variables. Only the Vault hosts read those of the vault_server role."""
    missing = re.compile(r"{{[^}]*\b(inventory_dir|inventory_file|ansible_host|ansible_facts)\b")
    lines = [line.strip() for page in PAGES for line in page.read_text().splitlines()]
    assert [line for line in lines if missing.search(line) and not line.startswith("vault_server_")] == []


def test_index_lists_every_disaster_runbook() -> None:
    linked_pages = {(INDEX.parent / link).resolve() for link in re.findall(r"\]\(([^)#\s]+\.md)\)", INDEX.read_text())}
    assert DISASTER_RUNBOOKS
    assert [page.name for page in DISASTER_RUNBOOKS if page not in linked_pages] == []


@pytest.mark.parametrize("page", RUNBOOKS, ids=lambda page: page.name)
def test_runbook_has_the_standard_sections(page: Path) -> None:
    _title, *parts = re.split(r"^## (.+)\n", page.read_text(), flags=re.MULTILINE)
    assert parts[::2] == SECTIONS
    assert all(part.strip() for part in parts)


def test_titles_of_the_runbooks_name_exactly_the_alerts_that_link_to_them() -> None:
    titles = {page.stem: page.read_text().splitlines()[0] for page in RUNBOOKS if page.parent.name == "alerts"}
    named = {(alert, page) for page, title in titles.items() for alert in re.findall(r"\w+", title)}
    assert named == {(rule["alert"], rule["runbook"]) for rule in DECLARED}


def test_page_with_the_name_of_an_alert_leads_to_its_runbook() -> None:
    """The installed rules of earlier releases link to these pages."""
    for alert in RUNBOOK_OF:
        page = DOCS / "runbooks" / "alerts" / f"{name_runbook(alert)}.md"
        assert POINTERS.get(page, page).stem == RUNBOOK_OF[alert], alert


def test_drill_guide_lists_each_part_with_its_default_objective() -> None:
    rows = re.findall(r"^\| `(\w+)` \|.*\| (\d+) s \|$", (DOCS / "guides" / "drills.md").read_text(), re.MULTILINE)
    defaults = role_defaults("dr_drill")
    assert rows == [(part, str(defaults[f"dr_drill_{part}_objective"])) for part in defaults["dr_drill_parts"]]
