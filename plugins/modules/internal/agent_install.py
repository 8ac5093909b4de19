#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the agent, built from the code that Ansible sends with this module."""

from __future__ import annotations

DOCUMENTATION = r"""
module: agent_install
short_description: (Internal) Install the agent, C(custodes), as one executable file
version_added: 1.0.0
description:
  - Installs the command-line tool for unattended jobs, such as C(custodes snapshot), as a single executable zip file
    (PEP 441). The file is built from the code that Ansible sends to the host with the module. Nothing else is
    downloaded or copied.
  - The file is reproducible. The same versions of the collection and of Python create the same bytes on every host.
  - The agent runs on Python 3.9 or newer. C(custodes snapshot) needs hvac, boto3 and requests installed for that
    interpreter. C(custodes detect) needs only the standard library.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
    details:
      - Shows the hashes of the files in the agent.
  idempotent:
    support: full
options:
  path:
    description:
      - Path to the agent. The file is created with mode 0755. Its directory must already exist.
    type: path
    default: /usr/local/bin/custodes
  interpreter:
    description:
      - Python interpreter that runs the agent, in isolated mode (C(-I)).
      - Defaults to the installed agent's interpreter, or to C(/usr/bin/python3) on a first installation.
    type: path
  compiled:
    description:
      - Whether to include bytecode for O(interpreter), which makes the agent start faster.
    type: bool
    default: true
  snapshot_only:
    description:
      - Whether to build a compressed agent that has only C(custodes snapshot), and fits into a Kubernetes ConfigMap.
      - This agent has no bytecode, and needs a writable temporary directory and Python's module C(lzma).
        Its bytes depend on the version of that library.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Install the agent
  custodes.security_dr.agent_install:
    interpreter: /opt/custodes/venv/bin/python
"""

RETURN = r"""
path:
  description: Path to the agent.
  returned: success
  type: str
  sample: /usr/local/bin/custodes
sha256:
  description: SHA-256 of the file.
  returned: success
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
"""

import hashlib
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.services import program


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "default": "/usr/local/bin/custodes"},
            "interpreter": {"type": "path"},
            "compiled": {"type": "bool", "default": True},
            "snapshot_only": {"type": "bool", "default": False},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        path = Path(module.params["path"])
        content, mode = program.read_installed(path)
        interpreter = module.params["interpreter"] or program.parse_interpreter(content) or "/usr/bin/python3"
        if module.params["snapshot_only"]:
            new_content = zipapp.build_for_pod(interpreter)
        else:
            new_content = zipapp.build(interpreter, compiled=module.params["compiled"])
        changed = content != new_content or mode != program.MODE
        if changed and not module.check_mode:
            program.write(path, new_content)
        return {
            "changed": changed,
            "path": str(path),
            "sha256": hashlib.sha256(new_content).hexdigest(),
            "diff": {
                "before_header": str(path),
                "after_header": str(path),
                "before": program.describe(content),
                "after": program.describe(new_content),
            },
        }

    module.run(action)


if __name__ == "__main__":
    main()
