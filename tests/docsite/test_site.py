# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the site that `make docs` has built, in a real browser and without a web server."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from urllib.parse import unquote

import pytest
from lab.browser import Browser
from lab.processes import wait_for
from tools.docs import OUTPUT

RUNBOOK = "docs/runbooks/disasters/vault-lost.html"


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with Browser() as instance:
        yield instance


def test_internal_links_and_anchors_exist() -> None:
    pages = {str(page): page.read_text() for page in OUTPUT.rglob("*.html")}
    links = {
        (os.path.normpath(f"{page}/../{unquote(name)}") if name else page, unquote(anchor))
        for page, html in pages.items()
        for name, anchor in re.findall(r' (?:href|src)="(?!\w+:)([^"#?]*)[^"#]*#?([^"]*)"', html)
    }
    assert (str(OUTPUT / RUNBOOK), "resolution") in links
    assert {name for name, _anchor in links} - set(map(str, OUTPUT.rglob("*"))) == set()
    assert [(name, anchor) for name, anchor in links if anchor and f'id="{anchor}"' not in pages[name]] == []


@pytest.mark.parametrize("page", ["docs/README.html", RUNBOOK, "collection/vault_raft_snapshot_module.html"])
def test_page_fits_a_phone_and_needs_no_network(browser: Browser, page: str) -> None:
    browser.open(OUTPUT / page, width=390)
    assert browser.value("document.documentElement.scrollWidth") <= 390
    assert browser.complaints == []


def test_printed_runbook_cuts_off_no_command(browser: Browser) -> None:
    browser.open(OUTPUT / RUNBOOK, width=700, media="print")
    hidden = "[...document.querySelectorAll('pre, .table-wrapper')].map(one => one.scrollWidth - one.clientWidth)"
    assert max(browser.value(hidden)) <= 1


def test_link_of_an_installed_rule_opens_the_shared_runbook() -> None:
    pointer = OUTPUT / "docs/runbooks/alerts/filesystem-filling-up.html"
    (target,) = re.findall(r'<meta content="0; url=(.+?)" http-equiv="refresh"', pointer.read_text())
    assert "FilesystemFillingUp:" in pointer.with_name(target).read_text()


def test_search_finds_an_alert(browser: Browser) -> None:
    browser.open(OUTPUT / "search.html", query="?q=VaultSealed")
    first = "document.querySelector('ul.search a')?.href"
    wait_for("a search result", lambda: browser.value(first))
    assert "alerts/vault-sealed.html" in browser.value(first)
