# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and accept the findings of one host."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from ...base.door.marks import Seconds, on_host
from ...base.door.tasks import HostTask
from . import host
from .calls import open_scanner


@on_host
def describe(task: HostTask, seconds: Seconds | None = None) -> dict[str, Any]:
    """Return the state of the scanner and its findings, also those of the last `seconds`."""
    return {"answer": json.dumps(host.describe(open_scanner(task), seconds))}


@on_host
def accept(task: HostTask, ids: Sequence[str], operator: str) -> dict[str, Any]:
    """Accept those of the findings that this host has."""
    answer = host.accept(open_scanner(task), ids, operator, check_mode=task.check_mode)
    return {"changed": bool(answer["accepted"]), "answer": json.dumps(answer)}


@on_host
def begin_changes(task: HostTask, operator: str, seconds: Seconds) -> dict[str, str]:
    """Answer with the token of a new declaration."""
    return {"answer": host.begin_changes(open_scanner(task), operator, seconds)}


@on_host
def end_changes(task: HostTask, declaration: str) -> dict[str, str]:
    """Accept the changes since `begin_changes`, if the scanner is still there. Answer with a line for each."""
    scanner = open_scanner(task)
    return {"answer": "\n".join(host.end_changes(scanner, declaration) if scanner.is_installed else [])}
