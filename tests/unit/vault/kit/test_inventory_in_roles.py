# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The defaults of the roles follow the inventory of a released kit."""

from __future__ import annotations

from pathlib import Path

import jinja2
import pytest
import yaml
from ansible.plugins.filter.core import regex_replace

HOST = {"vault_product": "OpenBao", "vault_recovery_service": "secrets", "vault_quorum_node_id": "node1"}


@pytest.mark.parametrize(
    ("role", "name", "expected"),
    [
        ("vault_server", "vault_server_product", "openbao"),
        ("vault_server", "vault_server_service", "secrets"),
        ("vault_server", "vault_server_node_id", "node1"),
        ("dr_drill", "dr_drill_vault_data_path", "/opt/openbao/data"),
    ],
)
def test_default(role, name, expected):
    defaults = yaml.safe_load((Path(__file__).parents[4] / "roles" / role / "defaults/main.yml").read_text())
    environment = jinja2.Environment(undefined=jinja2.ChainableUndefined, autoescape=True)
    environment.filters["regex_replace"] = regex_replace
    assert environment.from_string(defaults[name]).render(HOST, hostvars={"localhost": HOST}) == expected
