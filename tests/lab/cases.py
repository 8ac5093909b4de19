# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a role for several failing cases in one ansible-playbook run, to save the startup time for each case."""

from __future__ import annotations

import json
import re
import tempfile
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from .pki import write_private
from .playbook import Playbook
from .processes import LabError


def refusals(
    playbook: Playbook, role: str, cases: Mapping[str, Mapping[str, Any]], *arguments: str, hosts: str = "all"
) -> dict[str, str]:
    """Run a role once for each case, on one host. Return the output of each run on one line.

    Args:
        playbook: the variables, inventory and environment. Its variables become play variables, because extra variables
            would override those of a case.
        role: name of the role without the collection.
        cases: maps each case name to its variable overrides.
        arguments: arguments of ansible-playbook.
        hosts: hosts of the play.

    Raises:
        LabError: the role did not fail in a case.
    """
    tasks: list[dict[str, Any]] = []
    for case, overrides in cases.items():
        run = {"ansible.builtin.include_role": {"name": f"custodes.security_dr.{role}"}, "vars": dict(overrides)}
        rescue_task = {"name": f"{case}: refused", "ansible.builtin.debug": {"msg": "The role has failed."}}
        tasks.append({"name": case, "block": [{"name": f"{case}: begin", **run}], "rescue": [rescue_task]})
    play = {"hosts": hosts, "gather_facts": False, "vars": dict(playbook.variables), "tasks": tasks}
    file = Path(tempfile.mkdtemp(prefix="cases-", dir=playbook.directory.parent)) / "play.json"
    write_private(file, json.dumps([play]).encode())
    result = replace(playbook, variables={}, name=str(file)).run(*arguments)
    outputs = {}
    for case in cases:
        match = re.search(rf"TASK \[{case}: begin\].*?TASK \[{case}: refused\]", result.output, re.DOTALL)
        if result.rc or not match:
            raise LabError(f"The role {role} did not fail in the case '{case}':\n{result.output}")
        outputs[case] = " ".join(match[0].split())
    return outputs
