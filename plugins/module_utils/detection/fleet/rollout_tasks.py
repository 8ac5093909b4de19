# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect one host of a rollout. `digest` and `directory` are the arguments of `installation.inspect`.

`pad` encrypts the host's ``key`` in the answer.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.door.marks import Private, Secret, on_host
from ...base.door.tasks import HostTask
from ..health import SERVICE, Scanner
from . import fitness, installation
from .calls import open_scanner


@on_host
def check(
    task: HostTask,
    digest: Private[str],
    pad: Secret[str],
    installs: bool,
    private_directories: Sequence[str],
    directory: str = "",
    interpreter: str = "",
) -> dict[str, str]:
    """Inspect the host, and fail if it needs a change that it cannot take."""
    scanner = open_scanner(task)
    fitness.check_systemd(scanner)
    found = installation.inspect(scanner, digest, directory, record=False)
    if installs and not found["is_current"]:
        fitness.check_installation(scanner, private_directories, interpreter)
    return _answer_with_key(found, scanner, pad)


@on_host
def inspect(task: HostTask, digest: Private[str], pad: Secret[str], directory: str = "") -> dict[str, str]:
    """Return whether the host needs the installation."""
    scanner = open_scanner(task)
    return _answer_with_key(installation.inspect(scanner, digest, directory, record=False), scanner, pad)


def _answer_with_key(found: Mapping[str, Any], scanner: Scanner, pad: str) -> dict[str, str]:
    return {"answer": json.dumps({**found, "key": installation.apply_pad(installation.read_key(scanner), pad)})}


@on_host
def confirm(task: HostTask, digest: Private[str], verify: bool, directory: str = "") -> dict[str, str]:
    """Record the installation, and return the scanner's problems. With `verify`, repeat a bad scan first."""
    scanner = open_scanner(task)
    if verify and any(scanner.check_last_scan()):
        scanner.systemd.attempt("start", SERVICE)
        scanner = open_scanner(task)
    found = installation.inspect(scanner, digest, directory, record=True)
    return {"answer": json.dumps(found)}
