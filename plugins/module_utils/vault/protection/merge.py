# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge the sources of the settings. For each setting, the first of these that has a value wins:

1. the variables of this run;
2. the installed agent, where it differs from what the kit or the defaults would have installed;
3. the kit;
4. the presets of protect_vault, such as its own login;
5. the declared default, which may follow vault_rpo.

So a default still follows a new vault_rpo, and a choice stays. For a CronJob, the kit comes before the installed agent,
because the user may apply the manifest later. The options of a store have the same order: see store_choice.py.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ...settings.declaration import Basis, Kept, Options, Setting, Settings, Variables


@dataclass(frozen=True)
class Installed:
    """The settings that an installed agent shows, by the names of their fields.

    Attributes:
        defaults: those of the run that has installed it. A value without a default always counts as a choice.
    """

    values: Mapping[str, Any] = field(default_factory=dict)
    defaults: Mapping[str, Any] = field(default_factory=dict)

    def differs(self, setting: Setting, kit: Variables) -> bool:
        """Return whether the agent has another value than the kit and the defaults give. Raises CustodesError."""
        if setting.name not in self.values:
            return False
        if setting.name not in self.defaults:
            return True
        expected = setting.select(kit, self.defaults[setting.name])
        return bool(setting.read(self.values[setting.name]) != expected)


def merge(group: type[Settings], variables: Variables, installed: Installed, kit: Variables) -> Options:
    """Return the variables with the first three sources. `Settings.read` adds the others. Raises CustodesError."""
    merged = dict(variables)
    for setting in group.list_settings():
        if setting.variable in variables or setting.kept is Kept.NOWHERE:
            continue
        if installed.differs(setting, kit):
            merged[setting.variable] = installed.values[setting.name]
        elif setting.variable in kit:
            merged[setting.variable] = kit[setting.variable]
    return merged


def select_kept(group: type[Settings], variables: Variables, places: Kept) -> Options:
    """Return those variables of a group that persist in one of these places."""
    names = [setting.variable for setting in group.list_settings() if setting.kept & places]
    return {name: variables[name] for name in names if name in variables}


def drop_role_defaults(group: type[Settings], variables: Variables, of_inventory: list[str]) -> Options:
    """Return the variables of a role without its defaults, so that they do not hide the installed agent.

    A variable that equals its default counts as set only if the inventory or -e has it. The default of the
    destinations depends on the installed agent, so the role passes none.
    """
    chosen = dict(variables)
    for setting in group.list_settings():
        if setting.variable in of_inventory or setting.name == "destinations":
            continue
        default = setting.get_default(Basis(variables))
        # A default that is a template can arrive as text.
        if variables.get(setting.variable) in (default, str(default)):
            chosen.pop(setting.variable, None)
    return chosen
