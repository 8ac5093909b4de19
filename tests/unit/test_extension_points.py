# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the lists that a new store or detection rule must extend. See CONTRIBUTING.md."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.config import SECRET_OPTIONS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.places import PLACES
from ansible_collections.custodes.security_dr.plugins.module_utils.stores.options import OPTIONS

NO_LOG = {name for options in OPTIONS.values() for name, option in options.items() if option.get("no_log")}
# These options contain a secret only by mistake, or inside a URL.
SECRETS = sorted(NO_LOG - {"age_recipients", "proxies", "agent_proxies"})


@pytest.mark.parametrize("name", SECRETS)
def test_agent_protects_each_secret_of_a_store(name: str) -> None:
    assert name in SECRET_OPTIONS
    assert "open-sesame" not in Redactor({name: "open-sesame"}).text("refused open-sesame")


def test_a_scanner_reads_each_location() -> None:
    assert {rule.partition(".")[0] for rule in PLACES} == {"persistence", "schedule"}
