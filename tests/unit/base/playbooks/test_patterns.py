# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host's name selects only that host, by the judgment of Ansible's own inventory."""

import json
from pathlib import Path

import pytest
import yaml
from ansible.inventory.manager import InventoryManager
from ansible.parsing.dataloader import DataLoader
from ansible_collections.custodes.security_dr.plugins.module_utils.base.playbooks.patterns import (
    format_limit,
    protect_names,
)

NAMES = ["Web Server 1", "web:prod", "a,b", "db*", "db[1]", "!x", "&x", "~x", "@x", "::1", "O'Hare", "é 1", "a\u2003.b"]
DECOYS = ["Web", "Server", "1", "web", "prod", "a", "b", "db1", "x", "Web Server 10", "a\u2003xb"]
PLAYBOOKS = [path for path in (Path(__file__).parents[4] / "playbooks").rglob("*.yml") if path.parent.name != "tasks"]


@pytest.fixture
def inventory():
    manager = InventoryManager(DataLoader(), parse=False)
    for name in NAMES + DECOYS:
        manager.add_host(name, "ungrouped")
    return manager


@pytest.mark.parametrize("name", NAMES + DECOYS)
def test_a_name_selects_only_its_host(inventory, name):
    assert [host.name for host in inventory.get_hosts(protect_names([name], NAMES + DECOYS))] == [name]
    inventory.subset(format_limit([name, "prod"]))
    assert {host.name for host in inventory.get_hosts("all")} == {name, "prod"}


def test_a_pattern_stays_a_pattern():
    assert protect_names(["web:!prod", "db?", "!all"], NAMES) == ["web:!prod", "db?", "!all"]


@pytest.mark.slow
def test_each_computed_list_of_hosts_passes_the_filter():
    plays = [(path.name, play.get("hosts")) for path in PLAYBOOKS for play in yaml.safe_load(path.read_text())]
    computed = [(name, hosts) for name, hosts in plays if "{{" in json.dumps(hosts)]
    assert computed
    assert [one for one in computed if not one[1].endswith("._call('inputs.hosts.patterns') }}")] == []
