# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notice that Ansible has ended a value of -e NAME=VALUE at its first blank. The shell's quotes do not prevent that."""

from __future__ import annotations

import re
from collections.abc import Iterable

from ..base.errors import ConfigError
from ..base.times import parse_datetime, parse_time
from .declaration import Variables

_REST = "_raw_params"
"""The variable that gets the words after the blank. They may be a part of a secret."""
_START_OF_TIME = re.compile(r"\d{4}-\d\d-\d\d(T[\d:.]+)?")
_MESSAGE = "Ansible has cut a value of -e at a blank, and ignores the rest."


def check_cut_values(variables: Variables, own: Iterable[str]) -> list[str]:
    """Return a message for a cut value. Raises ConfigError if it is a time in one of the playbook's `own` variables."""
    if _REST not in variables:
        return []
    texts = {name: variables[name] for name in own if isinstance(variables.get(name), str)}
    names = [name for name, text in texts.items() if _START_OF_TIME.fullmatch(text)]
    # Of several cut values, Ansible keeps only the last rest.
    if len(names) == 1:
        [name] = names
        typed = f"{texts[name]} {variables[_REST]}"
        if parse_time(typed):
            time = parse_datetime(typed).isoformat().replace("+00:00", "Z")
            raise ConfigError(
                f"Cannot use {name}: Ansible has cut its time at the blank. Use -e {name}={time} instead."
            )
    return [_MESSAGE]
