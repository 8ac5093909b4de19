# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a function behind the door in a process of its own, without Ansible."""

import sys
from pathlib import Path

_UTILS = "ansible_collections.custodes.security_dr.plugins.module_utils"


def build_command(function: str, arguments: Path) -> list[str]:
    """Return the command. The file `arguments` is JSON with the key ANSIBLE_MODULE_ARGS."""
    return [sys.executable, "-c", f"from {_UTILS} import loader; loader.run(loader.load({function!r}))", str(arguments)]
