# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role fluent_bit applies and removes its ConfigMap. A simulated kubernetes.core.k8s records its options."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import ansible_collections.custodes.security_dr as collection
from lab.playbook import Playbook

_K8S = """#!/usr/bin/python
from pathlib import Path
from ansible.module_utils.basic import AnsibleModule
spec = {name: {"type": "str"} for name in ("src", "api_version", "kind", "name", "namespace", "state")}
module = AnsibleModule(spec, supports_check_mode=True)
with Path(RECORD).open("a") as file:
    file.write(f"{module.params['src'] or module.params['state']}\\n")
module.exit_json(changed=True)
"""


def test_applies_the_manifest_only_if_it_exists(tmp_path: Path) -> None:
    record = tmp_path / "record"
    modules = tmp_path / "collections/ansible_collections/kubernetes/core/plugins/modules"
    modules.mkdir(parents=True)
    (modules / "k8s.py").write_text(_K8S.replace("RECORD", repr(str(record))))
    role = {"name": "custodes.security_dr.fluent_bit", "tasks_from": "apply"}
    play = {"hosts": "localhost", "gather_facts": False, "tasks": [{"name": "Apply", "include_role": role}]}
    (tmp_path / "play.json").write_text(json.dumps([play]))
    variables = {"ansible_python_interpreter": sys.executable, "__fluent_bit_manifest": "manifest.yml"}
    collections_path = Path(next(iter(collection.__path__))).parents[2]
    env = {"ANSIBLE_COLLECTIONS_PATH": f"{tmp_path / 'collections'}:{collections_path}"}
    playbook = Playbook(variables, tmp_path / "run", None, str(tmp_path / "play.json"), env)
    for arguments, state in (((), "present"), ((), "absent"), (("--check",), "present")):
        result = playbook.run(*arguments, fluent_bit_state=state)
        assert result.rc == 0, result.output
    assert record.read_text().split() == ["manifest.yml", "absent"]
