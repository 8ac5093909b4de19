# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the hosts of a play. Each play uses this file, so it imports little."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible import constants

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.playbooks.patterns import protect_names

LEFT_OUT = Path(constants.DEFAULT_LOCAL_TMP, "custodes-left-out")
"""Exists while --tags leaves out the running playbook. Its plays then have no hosts, because Ansible would otherwise
gather facts and validate the arguments of roles. Ansible removes the directory at the end of the run."""


@as_filter
def patterns(terms: object, *, variables: Mapping[str, Any]) -> list[str]:
    """Return host patterns in which Ansible cannot read the name of a host as a pattern."""
    # The arguments of the next playbook's first task are rendered before that task has removed the mark.
    is_for_play = "inventory_hostname" not in variables
    if is_for_play and LEFT_OUT.exists():
        return ["!all"]
    listed = terms if isinstance(terms, Iterable) and not isinstance(terms, str) else [terms]
    return protect_names(map(str, listed), variables["groups"]["all"])
