# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure what a playbook prints with Ansible's default configuration."""

from .playbook import ROOT


def use_defaults(directory):
    """Return the environment for a Playbook."""
    config = directory / "defaults.cfg"
    config.write_text(f"[defaults]\ncollections_path = {ROOT}/.venv/collections\n")
    return {"ANSIBLE_CONFIG": str(config)}


def count_other_lines(output, headline):
    """Return the number of lines before and after an assessment's report, including the empty ones."""
    lines = output.splitlines()
    first = next(number for number, line in enumerate(lines) if headline in line)
    last = next(number for number, line in enumerate(lines) if line.startswith("JSON: "))
    return len(lines[:first] + lines[last + 1 :])
