# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every public variable, and the playbooks that read it.

A role declares its variables in its argument spec. meta/variables.yml declares all others.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class Playbook(NamedTuple):
    """An entry of meta/variables.yml, which describes these fields."""

    variables: Mapping[str, str] = {}
    roles: Sequence[str] = ()
    also: Sequence[str] = ()
    only_reads: bool = False


class Registry(NamedTuple):
    """The content of meta/variables.yml, and the variables of each role."""

    playbooks: Mapping[str, Playbook]
    roles: Mapping[str, Sequence[str]]
    shared: Mapping[str, str]
    written: Mapping[str, str]
    removed: Mapping[str, str]

    def list_read_by(self, name: str) -> list[str]:
        """Return the variables of a playbook."""
        playbook = self.playbooks[name]
        of_roles = [variable for role in playbook.roles for variable in self.roles[role]]
        return list(dict.fromkeys([*playbook.variables, *playbook.also, *of_roles]))

    def list_settings(self) -> set[str]:
        """Return the variables that a user sets today."""
        groups = [self.shared, *self.roles.values(), *(one.variables for one in self.playbooks.values())]
        return {name for group in groups for name in group}

    def list_names(self) -> set[str]:
        """Return the settings, and the variables that the collection writes."""
        return {*self.list_settings(), *self.written}
