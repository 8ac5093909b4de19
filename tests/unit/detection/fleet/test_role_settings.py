# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The pace of a rollout, and the digest that spares it the rendering of the units."""

import re

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import rollout
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection import role_settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.functions import PLUGINS
from jinja2 import Environment, nodes

ROLE = PLUGINS.parent / "roles" / "host_detection"


def test_the_digest_covers_every_variable_of_the_units_and_of_the_request():
    used = set()
    for file in [*ROLE.glob("templates/*"), ROLE / "vars" / "main.yml"]:
        used |= {node.name for node in Environment().parse(file.read_text()).find_all(nodes.Name)}  # noqa: S701
    private = re.findall(r"(?m)^(__\w+):", (ROLE / "vars" / "main.yml").read_text())
    # `directory` is the variable of a loop, and `ansible_managed` is only in a comment.
    assert used - {*role_settings._NAMES, *private} == {"ansible_managed", "directory", "omit"}


def test_the_units_use_no_list_and_no_dictionary():
    """Hosts that differ only in such variables share the rendered units."""
    options = yaml.safe_load((ROLE / "meta" / "argument_specs.yml").read_text())["argument_specs"]["main"]["options"]
    text = "".join(file.read_text() for file in ROLE.glob("templates/*"))
    assert {options[name]["type"] for name in options if name in text}.isdisjoint({"dict", "list"})


@pytest.mark.parametrize(("hosts", "sizes"), [(7, [1, 3, 20]), (24, [1, 3, 20]), (1000, [1, 100, 250])])
def test_a_small_fleet_has_at_most_three_batches(hosts, sizes):
    assert rollout.choose_batches(hosts) == sizes


@pytest.mark.parametrize(
    ("seconds", "timeout", "limit"), [(1, "2min", 125), (40, "2min", 320), (1, "20min", 1205), (1, "soon", 125)]
)
def test_a_slow_host_and_a_long_scan_get_more_time(seconds, timeout, limit):
    assert rollout.choose_time_limit(seconds, timeout) == limit
