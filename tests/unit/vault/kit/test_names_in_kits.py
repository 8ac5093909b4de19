# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each name of the collection in a stored kit still exists. On the day of a recovery, nobody can update the kit."""

import re

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.near_misses import find_near_misses
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import DEFAULTS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import ROOT, read_kit, read_kit_hosts
from unit.vault.kit.test_kit import Cipher, path, read_all, source, write  # noqa: F401
from unit.vault.kit.test_released_kit import RELEASED, get_password, plant_sample

COMMITS = sorted(kit.parent.name for kit in RELEASED.glob("*/kit"))
NAME = r"custodes\.security_dr\.(?:plays\.)?(\w+)"
PLACES = {
    rf"\| {NAME}": "plugins/filter/{}.py",
    rf"lookup\('{NAME}": "plugins/lookup/{}.py",
    rf"stdout_callback = {NAME}": "plugins/callback/{}.py",
    rf"vars_plugins_enabled = .*{NAME}": "plugins/vars/{}.py",
    r"import_playbook: custodes\.security_dr\.(\w+)\s": "playbooks/{}.yml",
    r"import_playbook: custodes\.security_dr\.plays\.(\w+)": "playbooks/plays/{}.yml",
    rf"ansible-playbook .*{NAME}": "playbooks/{}.yml",
    r"_kit_playbook', '(\w+)": "playbooks/{}.yml",
}
"""The file that Ansible loads for each kind of reference."""


def follow_redirects(text):
    routing = yaml.safe_load((ROOT / "meta/runtime.yml").read_text())["plugin_routing"]
    for name, route in routing["callback"].items():
        text = text.replace(f"custodes.security_dr.{name}", route["redirect"])
    return text


def list_needed_files(text):
    text = follow_redirects(text)
    needed = {place.format(name) for pattern, place in PLACES.items() for name in re.findall(pattern, text)}
    assert set(re.findall(NAME, text)) <= {re.split("[/.]", file)[-2] for file in needed}, "PLACES lacks a kind"
    return needed


def read_released(commit):
    return b"\n".join(read_all(RELEASED / commit / "kit").values()).decode()


@pytest.mark.parametrize("commit", COMMITS)
def test_each_plugin_and_playbook_of_a_released_kit_exists(commit):
    needed = list_needed_files(read_released(commit))
    assert "playbooks/recover_vault.yml" in needed
    assert [file for file in needed if not (ROOT / file).is_file()] == []


def test_a_new_kit_names_only_what_a_released_kit_keeps_alive(write, path):  # noqa: F811
    """A new name needs a new sample in tests/released, and must then stay."""
    write(
        variables={"vault_recovery_kubernetes": {"namespace": "vault"}},
        hosts={"b1": {"vault_api_addr": "https://b1"}},
        site_b=["b1"],
    )
    own = [data for name, data in read_all(path).items() if not name.startswith("collections/")]
    kept = list_needed_files("\n".join(map(read_released, COMMITS)))
    assert list_needed_files(b"\n".join(own).decode()) <= kept


@pytest.mark.parametrize("commit", COMMITS)
def test_each_variable_of_a_released_kit_is_still_read(commit, path):  # noqa: F811
    plant_sample(path, commit)
    of_hosts = [name for host in read_kit_hosts(path).values() for name in host if name.startswith("vault_")]
    defaults = yaml.safe_load((path / DEFAULTS).read_text())
    names = {*read_kit(path, Cipher(get_password(commit)))["variables"], *defaults, *of_hosts}
    registry = load_registry()
    assert names - registry.list_names() == set()
    for playbook in registry.playbooks:
        assert find_near_misses(names, playbook, registry) == {}
