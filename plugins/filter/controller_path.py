# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve a path that the operator typed."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

DOCUMENTATION = r"""
name: controller_path
short_description: Resolve a path relative to the directory in which ansible-playbook was started
version_added: 1.0.0
description:
  - By default, modules resolve relative paths against the playbook directory, which is inside the installed collection.
    This filter uses the directory in which you started C(ansible-playbook) instead.
  - The filter also expands C(~). An empty path stays empty. A URL is an error.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Path on the controller.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the absolute path of a CA file
  ansible.builtin.debug:
    msg: "{{ 'ca.pem' | custodes.security_dr.controller_path }}"
"""

RETURN = r"""
_value:
  description: Absolute path, or an empty string.
  type: str
"""


def controller_path(path: str) -> str:
    """Return the absolute path. A trailing slash stays, because it marks a directory."""
    if not path:
        return ""
    if "://" in str(path):
        # An error about the missing file would show the credentials of the URL, in a form that no pattern recognizes.
        raise ValueError("Cannot use a URL as a path on the controller. Download the file, and use its path.")
    resolved = Path(_find_working_directory(), Path(str(path)).expanduser())
    return f"{resolved}/" if path.endswith("/") else str(resolved)


def _find_working_directory() -> Path:
    """Prefer $PWD, which keeps symbolic links as the operator typed them. Only a shell keeps it up to date."""
    logical = Path(os.environ.get("PWD", ""))
    with suppress(OSError):
        if logical.is_absolute() and logical.samefile("."):
            return logical
    return Path.cwd()


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[[str], str]]:
        """Return the filter by its name."""
        return {"controller_path": controller_path}
