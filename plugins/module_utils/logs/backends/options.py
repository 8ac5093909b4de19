# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of a log backend, as an Ansible argument spec."""

from __future__ import annotations

from typing import Any

from ...base.durations import SECONDS
from .search import TYPES

BACKEND_SPEC: dict[str, Any] = {
    "name": {"type": "str", "required": True},
    "type": {"type": "str", "choices": [*TYPES], "required": True},
    "url": {"type": "str", "required": True},
    "query": {"type": "str", "default": ""},
    "user": {"type": "str"},
    "password": {"type": "str", "no_log": True},
    "token": {"type": "str", "no_log": True},
    "tenant": {"type": "str"},
    "ca_cert": {"type": "path"},
    "timeout": {"type": SECONDS, "default": 10.0},
}
