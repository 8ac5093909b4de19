# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write values as YAML that Ansible reads unchanged."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping


class Template(str):
    """Text that Ansible must evaluate, unlike any other text in a kit."""

    __slots__ = ()


def format_yaml(value: object) -> str:
    """Return a value as one line of YAML. Ansible must not evaluate braces in a password as a template."""
    if isinstance(value, Mapping):
        return f"{{{', '.join(f'{format_yaml(str(key))}: {format_yaml(item)}' for key, item in value.items())}}}"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(format_yaml, value))}]"
    # YAML has no surrogate pairs, and reads some other characters as line breaks.
    text = re.sub("[^ -~]", lambda match: f"\\U{ord(match[0]):08x}", json.dumps(value, ensure_ascii=False))
    return f"!unsafe {text}" if re.search("{|#jinja2:", text) and not isinstance(value, Template) else text
