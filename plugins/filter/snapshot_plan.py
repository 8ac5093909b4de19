# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the settings of the snapshot agent from the recovery point objective."""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timezone
from typing import Any

DOCUMENTATION = r"""
name: snapshot_plan
short_description: (Internal) Derive the schedule and the retention of snapshots from a recovery point objective
version_added: 1.1.0
description:
  - The role C(vault_snapshot) takes its defaults from this filter. C(docs/reference/rpo.md) has the rules.
author: the custodes.security_dr authors (@custodes)
positional: deployed, destinations, delay
options:
  _input:
    description: Objective, such as V(30m). If it is empty, the result has the settings for nightly snapshots.
    type: raw
    required: true
  deployed:
    description:
      - Registered loops of C(ansible.builtin.slurp) over the files of the installed agents. This host is the first.
    type: list
    elements: dict
    default: []
  destinations:
    description: Result of the filter P(custodes.security_dr.stores#filter).
    type: list
    elements: dict
    default: []
  delay:
    description: Random delay of the timer.
    type: raw
    default: 0
"""

EXAMPLES = r"""
- name: Show the schedule
  ansible.builtin.debug:
    msg: "{{ ('30m' | custodes.security_dr.snapshot_plan).on_calendar }}"
"""

RETURN = r"""
_value:
  description: Defaults of the role without the prefix C(vault_snapshot_).
  type: dict
"""


def snapshot_plan(
    rpo: object,
    deployed: Sequence[Mapping[str, Any]] = (),
    destinations: Sequence[Mapping[str, Any]] = (),
    delay: object = 0,
) -> dict[str, Any]:
    """Return the fields of the plan."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.objective import (
        Deployed,
        derive_plan,
    )

    files = ([b64decode(file.get("content", "")) for file in host.get("results", ())] for host in deployed)
    agents = [Deployed.from_text(b"\n".join(contents).decode(errors="replace")) for contents in files]
    plan = derive_plan(rpo, datetime.now(timezone.utc), destinations, agents, delay)
    defaults = {name: value for name, value in vars(plan).items() if name != "remarks"}
    return {**defaults, "destinations": list(plan.destinations)}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., dict[str, Any]]]:
        """Return the filter by its name."""
        return {"snapshot_plan": snapshot_plan}
