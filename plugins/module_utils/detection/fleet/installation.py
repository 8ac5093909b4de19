# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect a host before and after the role installs the scanner.

Building the agent takes seconds. After an installation, the host therefore keeps a digest of the request and of the
status of the installed files. While that digest is the same and the scanner works, the role has nothing to do.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.disk.files import read_own_json, write_json
from ...base.disk.paths import open_for_reading
from ...base.errors import FileError
from ...base.host.exporter import DEFAULT_DIRECTORY, choose_directory
from .. import keyed
from ..health import AGENT, FILES, Scanner
from .rollout import summarize_report

FORMAT = 1
KEY_PATTERN = "[0-9a-f]{64}"
_NAME = "installed.json"
_CREDENTIALS = "/etc/custodes/credentials"


def inspect(scanner: Scanner, request: str, directory: str, *, record: bool) -> dict[str, Any]:
    """Return whether the host has this installation, and the scanner's problems. Raises DetectionError and FileError.

    Args:
        request: the controller's digest of the role's variables and of the collection's files.
        directory: the role's directory for the metrics.
        record: whether the role has just installed this request.
    """
    path = os.path.join(scanner.state_directory, _NAME)
    recorded: dict[str, Any] = {}
    with suppress(FileNotFoundError, FileError):
        recorded = read_own_json(path)
    installed = os.path.dirname(scanner.config.get("metrics_file") or "") or DEFAULT_DIRECTORY
    must_move = False
    if directory == DEFAULT_DIRECTORY:
        directory = choose_directory(scanner.exporter_directories, installed)
        must_move = directory != installed
    result = {
        "has_exporter": bool(directory) and os.path.realpath(directory) in scanner.exporter_directories,
        "is_current": False,
        "problems": [],
        "was_failing": False,
    }
    if not scanner.is_installed:
        return result
    current = {"format": FORMAT, "digest": _digest_host(scanner, request)}
    if record and current != recorded:
        write_json(path, current)
    found = list(scanner.check_last_scan())
    problems = [message for _kind, message in found]
    result["was_failing"] = any(kind == "scan failing" for kind, _message in found) and _has_passed(scanner, path)
    needs_reload = any(unit.is_stale for unit in scanner.units.values())
    needs_repair = needs_reload or any(scanner.check_files()) or any(scanner.check_timers())
    report = {**scanner.state.last_run, "findings": scanner.state.list_open_findings()}
    is_current = current == recorded and not needs_repair and not problems and not must_move
    return {**result, "is_current": is_current, "problems": problems, "report": summarize_report(report)}


def _has_passed(scanner: Scanner, record: str) -> bool:
    """Return whether a rollout has ended well since the files last changed. If not, our change may be the cause."""
    with suppress(OSError):
        return all(os.stat(scanner.root + path).st_ctime_ns <= os.stat(record).st_mtime_ns for path in FILES)
    return False


def _digest_host(scanner: Scanner, request: str) -> str:
    paths = [scanner.root + path for path in FILES]
    with suppress(OSError), open_for_reading(scanner.root + AGENT) as file:
        # Another version of Python needs other byte code.
        paths.append(os.fsdecode(file.readline(4096)[2:].partition(b" ")[0]))
    paths += sorted(map(str, Path(scanner.root + _CREDENTIALS).glob("*")))
    facts: list[object] = [request]
    for path in paths:
        with suppress(OSError, ValueError):
            status = os.stat(path)
            facts.append([path, status.st_ino, status.st_ctime_ns])
    directories = (scanner.log_directory, os.path.dirname(str(scanner.config.get("metrics_file"))))
    facts += map(os.path.isdir, directories)
    # The request contains the credentials.
    return keyed.replace_digest(read_key(scanner), hashlib.sha256(json.dumps(facts).encode()).hexdigest())


def read_key(scanner: Scanner) -> str:
    """Return the key that a rollout has installed, or ""."""
    key = str(scanner.config.get("digest_key"))
    return key if re.fullmatch(KEY_PATTERN, key) else ""


def apply_pad(key: object, pad: str) -> str:
    """Encrypt or decrypt a key with a one-time pad, because -vvv prints the answer of a host. No key gives ""."""
    if not isinstance(key, str) or not re.fullmatch(KEY_PATTERN, key):
        return ""
    return f"{int(key, 16) ^ int(pad, 16):064x}"
