# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the payload that ansible-playbook builds for each module contains all of its imports.

Most other tests run modules from the checkout, where every import works.
"""

from __future__ import annotations

import re

from integration.run_ansible import Ansible, Task, task
from tools.checkout import find_plugins
from unit.planted_secrets import SECRET, plant_everywhere, read_spec

# Exclude modules that an action plugin of the same name implements on the controller.
MODULES = sorted(find_plugins("modules").keys() - find_plugins("action").keys())
VALIDATION_ERROR = (
    r"Unsupported parameters for|missing required arguments:|\S+ is \S+ but|parameters are |one of the following is"
)


def test_every_module_starts_and_rejects_unknown_options(ansible: Ansible) -> None:
    """Also plant a secret in every option that can hold one. `run_by_playbook` searches the -vvv output for it."""
    ansible.secrets.append(SECRET)
    options = {
        name: {**plant_everywhere(read_spec(name), str(ansible.home)), "no_such_option": SECRET} for name in MODULES
    }
    # A loop runs in one worker process. With a task for each module, each worker would load Ansible's plugins again.
    loop = Task(
        "run_module",
        {"name": "custodes.security_dr.{{ item }}", "options": "{{ planted[item] }}"},
        {"loop": MODULES, "vars": {"planted": options}, "ignore_errors": True},
    )
    # The loop bypasses the action plugin that meta/runtime.yml assigns to some modules, such as this one.
    routed = task("vault_generate_root")._replace(options=options["vault_generate_root"])
    looped, routed_result = ansible.run_by_playbook([loop, routed], typed_failures=False)
    for name, result in zip([*MODULES, routed.module], [*looped["results"], routed_result], strict=True):
        assert result["failed"] is True, name
        # This message comes from argument validation. A missing import would cause a traceback before that.
        assert re.match(VALIDATION_ERROR, result["msg"]), result
