# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the second server until it unseals or fails, and remove it. Its data has only the entries of the seal."""

from __future__ import annotations

import fcntl
import http.client
import io
import os
import re
import socket
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any, NamedTuple

from ....base.disk.directories import open_directory
from ....base.disk.owned_files import Content, put
from ....base.disk.paths import discard_tree, open_for_reading, set_up_directory
from ....base.errors import ServiceError
from ....base.host.staging import staging_directory
from ....base.host.systemd import Systemd
from ....base.untrusted import MAX_BYTES, load_json
from ....base.waiting import attempts
from ...snapshot.database import Member, write_entries
from ..checks import check_kms
from ..raft_data import DATABASE
from ..server.config import summarize
from . import second_server
from .on_disk import NextStart, StartError
from .second_server import DIRECTORY, NAME

MIGRATION = "The configuration has another seal than the data, so the server would wait for a seal migration"

_UNIT = f"{NAME}.service"
_UNIT_FILE = f"/run/systemd/system/{_UNIT}"
"""systemd reads the file of a unit that it has not loaded, without a reload."""
_UNSEAL_FAILED = "failed to unseal core"
"""The server logs this, stays sealed, and tries again."""
_FAILURE = re.compile(r"(?i)\b(?:error|failed|invalid|unknown log|cannot|must be)\b")
_ROUTINE = re.compile(r"(?m)^.*\[(?:TRACE|DEBUG|INFO)\].*$")


class Success(NamedTuple):
    """A sentence about how far the second server came, and its output, which may contain secrets."""

    evidence: str
    output: str


def run_trial(
    systemd: Systemd, start: NextStart, entries: Mapping[bytes, bytes], tests: Sequence[str], seconds: int
) -> Success:
    """Raise StartError if the second server fails, and another CustodesError if that shows nothing. Needs root.

    Args:
        entries: those of the seal. Without them, the server is not initialized.
        tests: see `second_server.format_unit`.
    """
    with _alone(systemd), staging_directory("start-check", ServiceError) as work:
        port = _find_free_port()
        configs = _write_directory(start, entries, port)
        put(f"{work}/environment", Content(second_server.format_environment(start).encode(), 0o600))
        put(f"{work}/output", Content(b"", 0o600))
        put(_UNIT_FILE, Content(second_server.format_unit(start, configs, tests, work, seconds).encode(), 0o600))
        refusal = systemd.attempt("start", _UNIT).reason
        for _attempt in attempts(seconds, 0.25):
            has_ended, status = systemd.read(_UNIT).has_ended, _ask_status(port)
            with open_for_reading(f"{work}/output") as file:
                output = file.read(MAX_BYTES).decode(errors="replace")
            if has_ended or (entries and _UNSEAL_FAILED in output):
                raise _explain_failure(systemd, start, output, refusal)
            if evidence := _judge_status(status, has_entries=bool(entries)):
                return Success(evidence, output)
    raise _explain_timeout(start, seconds)


@contextmanager
def _alone(systemd: Systemd) -> Iterator[None]:
    """Wait for another check on this host. A killed one leaves its unit's file, whose server ends by itself."""
    with open_directory(os.path.dirname(_UNIT_FILE)) as directory:
        fcntl.flock(directory.handle, fcntl.LOCK_EX)
        _remove(systemd)
        try:
            yield
        finally:
            _remove(systemd)


def _remove(systemd: Systemd) -> None:
    if os.path.exists(_UNIT_FILE):
        systemd.attempt("stop", _UNIT)
        systemd.lift_start_limit(_UNIT)
        put(_UNIT_FILE, None)
    discard_tree(DIRECTORY)


def _find_free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def _write_directory(start: NextStart, entries: Mapping[bytes, bytes], port: int) -> list[str]:
    """Return the paths of the configuration."""
    for path in (DIRECTORY, f"{DIRECTORY}/data"):
        set_up_directory(path, 0o700)
    if entries:
        database = io.BytesIO()
        # A lone voter contacts no other node.
        write_entries(entries, Member(NAME, "127.0.0.1:1"), database)
        put(f"{DIRECTORY}/data/{DATABASE}", Content(database.getvalue(), 0o600))
    texts = second_server.format_configs(start, port)
    paths = [f"{DIRECTORY}/{number}.hcl" for number in range(len(texts))]
    for path, text in zip(paths, texts):
        put(path, Content(text.encode(errors="surrogateescape"), 0o600))
    return paths


def _ask_status(port: int) -> dict[str, Any]:
    """Return the answer of sys/seal-status, or nothing."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=2)
    with closing(connection), suppress(OSError, ValueError, http.client.HTTPException):
        connection.request("GET", "/v1/sys/seal-status")
        return dict(load_json(connection.getresponse().read(MAX_BYTES), dict))
    return {}


def _judge_status(status: Mapping[str, Any], *, has_entries: bool) -> str:
    """Return the evidence of a successful start, or "" while the server is on its way."""
    if "sealed" not in status:
        return ""
    if status.get("migration"):
        return MIGRATION
    if not status["sealed"]:
        return "A second server has unsealed with the files on the disk"
    if status.get("type") == "shamir" and not status.get("recovery_seal"):
        return "A second server has started with the files on the disk, and waits for the key shares"
    return "" if has_entries else "A second server has started and loaded its seal, but had no data to unseal"


def _explain_failure(systemd: Systemd, start: NextStart, output: str, refusal: str) -> Exception:
    unit = systemd.read(_UNIT)
    if unit.result == "oom-kill" and not start.list_values("MemoryMax"):
        return ServiceError(f"the second server needs more memory than {second_server.MEMORY_MAX}")
    output = _ROUTINE.sub("", output)
    if failure := _FAILURE.search(output):
        reason = output[output.rfind("\n", 0, failure.start()) + 1 :]
    elif unit.active_state == "failed":
        reason = f"{output[-300:]} {systemd.read_last_run(_UNIT, 5)} ({unit.result})"
    else:
        conditions = [f"{name}={value}" for _section, name, value in start.directives if name.startswith("Condition")]
        reason = output[-300:] or refusal or f"A condition of the unit is not met: {' or '.join(conditions)}"
    return StartError(f"A second server has failed: {reason}")


def _explain_timeout(start: NextStart, seconds: int) -> Exception:
    """Return a StartError if the KMS does not answer this process either. A slow host alone proves nothing."""
    environment = start.process.environment
    seal_type = next((seal.type for seal in start.config.list_seals(environment)), "")
    url = summarize(start.config, environment, seal_type).kms_url
    uses_proxy = any(name.lower() in ("https_proxy", "http_proxy") for name in environment)
    if url and not uses_proxy and (problem := check_kms(url).get("problem")):
        return StartError(f"A second server was not ready after {seconds} s. Its KMS does not answer: {url}: {problem}")
    return ServiceError(f"the second server was not ready after {seconds} s")
