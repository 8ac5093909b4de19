# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run ansible-lint, with its syntax checks in forks of one process that has already loaded Ansible.

ansible-lint starts ansible-playbook for each of about a hundred playbooks and roles, which takes most of its CPU time.
"""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from typing import Any

from ansiblelint.__main__ import _run_cli_entrypoint
from lab.ansible_caches import share_strings
from lab.fork_server import ForkedProcess

_run = subprocess.run


def _run_syntax_check_in_fork(command: Any, **options: Any) -> Any:
    """Like `subprocess.run`. A failed check runs again as a process, because ansible-lint reads its output."""
    is_syntax_check = command[:2] == ["ansible-playbook", "--syntax-check"]
    if is_syntax_check and ForkedProcess(command, Path(os.devnull), options["env"], Path.cwd()).wait() == 0:
        return subprocess.CompletedProcess(command, 0, "", "")
    return _run(command, **options)


if __name__ == "__main__":
    subprocess.run = _run_syntax_check_in_fork  # type: ignore[assignment]
    share_strings()
    sys.argv[0] = "ansible-lint"
    _run_cli_entrypoint()
