# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a command of the collection so that it can be pasted into a shell."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Sequence

COLLECTION = "custodes.security_dr"


def format_playbook(name: str, inventory: Sequence[str] = (), *, is_in_kit: bool) -> str:
    """Return the command that runs one playbook. A recovery kit has its own file for it."""
    playbook = f"{name.replace('_', '-')}.yml" if is_in_kit else f"{COLLECTION}.{name}"
    return shlex.join(["ansible-playbook", playbook, *(word for source in inventory for word in ("-i", source))])


def format_playbooks(*names: str, inventory: Sequence[str] = (), limit: str = "", **variables: str) -> str:
    """Return the command that runs these playbooks with these variables."""
    words = ["ansible-playbook", *(word for source in inventory for word in ("-i", source))]
    words += [f"{COLLECTION}.{name}" for name in names]
    if limit:
        words += ["--limit", limit]
    for name, value in variables.items():
        words += ["-e", format_variable(name, value)]
    return shlex.join(words)


def format_option(name: str, value: str) -> str:
    """Return the option of ansible-playbook that sets a variable."""
    return shlex.join(["-e", format_variable(name, value)])


def format_variable(name: str, value: str) -> str:
    """Return the argument of -e. Ansible splits NAME=VALUE at spaces, and reads quotes and backslashes in it."""
    return json.dumps({name: value}) if re.search(r"[\s'\"\\]", value) else f"{name}={value}"
