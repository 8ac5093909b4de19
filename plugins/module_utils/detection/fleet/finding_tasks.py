# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and accept the findings of one host."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from typing import Any

from ...base.door.marks import Seconds, on_host
from ...base.door.tasks import HostTask
from ...base.errors import DetectionError
from ...report.model import Note
from ..health import CONFIG
from . import host
from .calls import open_scanner

_NOT_DECLARED = "Host detection will report the changes of this play as findings."
"""A broken scanner fails no play, because the play may be the one that repairs this host."""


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
def begin_changes(task: HostTask, operator: str, seconds: Seconds) -> dict[str, Any]:
    """Return the token of the ``declaration``, or "" on a host without a working scanner."""
    token = ""
    if os.path.exists(CONFIG) and not task.check_mode:
        try:
            token = host.begin_changes(open_scanner(task), operator, seconds)
        except DetectionError as error:
            task.report(Note(f"{_NOT_DECLARED} {error}"))
    return {"declaration": token}


@on_host
def end_changes(task: HostTask, declaration: str) -> dict[str, Any]:
    """Accept the changes since `begin_changes`, unless the play has removed the scanner."""
    scanner = open_scanner(task)
    try:
        lines = host.end_changes(scanner, declaration) if scanner.is_installed else []
    except DetectionError as error:
        task.report(Note(f"{_NOT_DECLARED} {error}"))
        lines = []
    task.report(*(Note(f"Host detection has accepted: {line}") for line in lines))
    return {"changed": bool(lines)}
