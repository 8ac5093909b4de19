# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the roles' dictionaries with each value of Ansible's setting hash_behaviour."""

import json
import re
from pathlib import Path

from lab.playbook import ROOT, Playbook


def test_empty_dictionary_turns_a_default_off_if_ansible_merges_dictionaries(tmp_path: Path) -> None:
    names = ("vault_server_telemetry", "monitoring_rules_kubernetes_labels")
    roles = ("vault_server", "monitoring_rules")
    for role in roles:
        directory = tmp_path / "roles" / role
        directory.mkdir(parents=True)
        for name in ("defaults", "vars"):
            (directory / name).symlink_to(ROOT / "roles" / role / name)
    lengths = "".join(f"{{{{ __{name} | length }}}}" for name in names)
    show = {"ansible.builtin.debug": {"msg": f"{{{{ inventory_hostname }}}}={lengths}."}}
    (tmp_path / "play.json").write_text(
        json.dumps([{"hosts": "all", "gather_facts": False, "roles": roles, "tasks": [show]}])
    )
    hosts = {"unset": {}, "empty": {name: {} for name in names}, "added": {name: {"a": "b"} for name in names}}
    (inventory := tmp_path / "inventory.json").write_text(json.dumps({"all": {"hosts": hosts}}))
    for behavior, added in (("merge", "33"), ("replace", "11")):
        env = {"ANSIBLE_HASH_BEHAVIOUR": behavior}
        output = Playbook({}, tmp_path / behavior, inventory, str(tmp_path / "play.json"), env).run().flat_output
        sizes = dict(re.findall(r"(unset|empty|added)=(\d+)\.", output))
        assert sizes == {"unset": "22", "empty": "00", "added": added}, output
