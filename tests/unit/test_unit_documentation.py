# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The systemd units link to guides that exist, below the address in custodes_docs_url."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.texts import unit_documentation

ROOT = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize(
    ("url", "link"),
    [
        ("https://wiki.example/docs/", "https://wiki.example/docs/guides/logs.md"),
        ("http://wiki.example:8080/our%20docs", "http://wiki.example:8080/our%%20docs/guides/logs.md"),
        # Another default would change the units of released versions, and restart their services.
        ("", "https://github.com/custodes/security_dr/blob/main/docs/guides/logs.md"),
    ],
)
def test_link(url: str, link: str) -> None:
    assert unit_documentation(url, "logs") == link


@pytest.mark.parametrize(
    "url", ["wiki/sesame", "https://a:sesame@wiki/", "https://wiki/?token=sesame", "https://wiki/\nUser=sesame"]
)
def test_invalid_url_is_refused_and_not_shown(url: str) -> None:
    with pytest.raises(ValueError, match="custodes_docs_url") as error:
        unit_documentation(url, "logs")
    assert "sesame" not in str(error.value)


def test_every_unit_follows_the_setting_and_links_to_a_guide() -> None:
    units = "".join(file.read_text() for file in ROOT.glob("roles/*/templates/*.service"))
    links = re.findall(r"(?m)^Documentation=(.*)", units)
    assert links
    for link in links:
        [guide] = re.findall(r"custodes_docs_url .*unit_documentation', '(.+)'\)", link)
        assert (ROOT / "docs" / "guides" / f"{guide}.md").exists()
