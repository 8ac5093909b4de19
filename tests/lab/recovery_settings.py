# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Change the settings of a recovery, wherever an option lives."""

from dataclasses import replace


def change_settings(settings, **options):
    """Return new settings. An option that `Settings` does not have belongs to its procedure."""
    shared = {name: value for name, value in options.items() if name in vars(settings)}
    own = {name: value for name, value in options.items() if name not in shared}
    settings = replace(settings, **shared)
    return replace(settings, procedure=replace(settings.procedure, **own))
