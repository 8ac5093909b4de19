# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run ansible-lint, with its syntax checks in forks of one process that has already loaded Ansible.

ansible-lint starts ansible-playbook for each of about a hundred playbooks and roles, which takes most of its CPU time.
It also repeats work for each rule and each use of a role, see `_avoid_repeated_work`.
"""

from __future__ import annotations

import gc
import os
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

import black
from ansible.parsing import dataloader
from ansiblelint import file_utils, utils
from ansiblelint.__main__ import _run_cli_entrypoint
from ansiblelint.rules import AnsibleLintRule
from lab.ansible_caches import share_strings
from lab.fork_server import ForkedProcess

_run = subprocess.run
_match_lines = AnsibleLintRule.matchlines


def _run_syntax_check_in_fork(command: Any, **options: Any) -> Any:
    """Like `subprocess.run`. A failed check runs again as a process, because ansible-lint reads its output."""
    is_syntax_check = command[:2] == ["ansible-playbook", "--syntax-check"]
    if is_syntax_check and ForkedProcess(command, Path(os.devnull), options["env"], Path.cwd()).wait() == 0:
        return subprocess.CompletedProcess(command, 0, "", "")
    return _run(command, **options)


def _match_lines_if_needed(rule: AnsibleLintRule, file: file_utils.Lintable) -> Any:
    """Like `matchlines`, which reads every line even for a rule that does not look at lines."""
    has_line_check = type(rule).match is not AnsibleLintRule.match
    # Reading the lines also reports outdated names of rules in these comments.
    return _match_lines(rule, file) if has_line_check or "# noqa" in file.content else []


def _avoid_repeated_work() -> None:
    """Compute only once what cannot change during a run. Every rule still checks every file."""
    gc.set_threshold(200_000)
    share_strings()
    # Each rule gets its own copy of each task, which Ansible's loader now makes faster than `copy` does.
    vars(utils)["copy"] = dataloader.copy
    # The files of a role are classified again for each task that includes the role.
    file_utils.kind_from_path = cache(file_utils.kind_from_path)
    file_utils.find_role_dir = cache(file_utils.find_role_dir)
    # The same Jinja expressions occur in many tasks.
    black.format_str = cache(black.format_str)  # type: ignore[assignment]
    AnsibleLintRule.matchlines = _match_lines_if_needed  # type: ignore[assignment,method-assign]


if __name__ == "__main__":
    subprocess.run = _run_syntax_check_in_fork  # type: ignore[assignment]
    _avoid_repeated_work()
    sys.argv[0] = "ansible-lint"
    _run_cli_entrypoint()
