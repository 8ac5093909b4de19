# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answer prove_log_pipeline on a host. Each function raises CustodesError.

A ``period`` has the fields of a `Period`, and ``run`` is the ID of the account's temporary files.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Mapping, Sequence
from typing import IO, Any, Optional

from ...base.disk.files import explain
from ...base.door.marks import Private, on_host
from ...base.door.tasks import HostTask
from ...base.errors import LogsError
from ..account.backlog import Backlog
from ..account.host import HostAccount
from ..account.period import CLOCK_TOLERANCE, SECOND, Period
from ..account.search import search_backend
from ..backends.marker_search import list_secrets
from ..backends.search import Backend
from ..host import rotation_losses
from ..host.installed import Installed, find_installed
from ..host.takeover import Service

Json = dict[str, Any]

_LOOPBACK = re.compile(r"127\.[\d.]+|::1|localhost")


@on_host
def count(task: HostTask, period: Sequence[Any], run: str, logged_at: float, has_notes: bool = False) -> Json:
    """Return the state of the ``pipeline``.

    With a period, also return the ``damaged`` files of the queue, and the ``local`` lines unless the run `has_notes`.
    """
    installed = _find_pipeline(task)
    if installed is None:
        return {"pipeline": {}}
    backends = {alias: _describe_backend(alias, one, installed) for alias, one in installed.describe_backends().items()}
    pipeline = {
        "backends": backends,
        "backlog": Backlog(installed).describe(logged_at),
        "has_private_metrics": bool(_LOOPBACK.fullmatch(installed.service["http_listen"])),
    }
    if not period:
        return {"pipeline": pipeline}
    pipeline["rotation_losses"] = rotation_losses.describe(installed.inputs, period[0] / SECOND, period[1] / SECOND)
    account = _open_account(installed, period, run)
    local = {} if has_notes else account.count()
    return {"pipeline": pipeline, "local": local, "damaged": account.note_queue(logged_at)}


@on_host
def compare(
    task: HostTask,
    period: Sequence[Any],
    run: str,
    searches: Json,
    files: Mapping[str, str],
    refills: bool,
    is_last: bool,
) -> Json:
    """Return the ``accounts`` of the backends. `files` has the keys of each one's lines.

    The notes stay for a refill and its check, unless this comparison `is_last`.
    """
    with_keys = {alias: {**search, "keys": files[alias]} for alias, search in searches.items()}
    account = _open_account(_find_pipeline(task), period, run)
    accounts = account.compare(with_keys, refills=refills)
    may_continue = refills or any(one["missing"] for one in accounts.values())
    if is_last or not may_continue:
        account.discard()
    return {"accounts": accounts}


@on_host
def discard(task: HostTask, period: Sequence[Any], run: str) -> None:
    """Delete the notes that `compare` has kept."""
    _open_account(_find_pipeline(task), period, run).discard()


@on_host
def export(task: HostTask, period: Sequence[int], result_file: str) -> Json:
    """Write the lines of the period to the empty `result_file`."""
    # The controller has ended the period now. This host's clock can be behind or ahead.
    (start, end), now = period, time.time_ns()
    if end - now > CLOCK_TOLERANCE * SECOND:
        start -= end - now
    account = _open_account(_find_pipeline(task), [start, max(end, now)], "")
    with _open_result(result_file) as file:
        return {"answer": account.export(file)}


@on_host
def search(task: HostTask, backend: Private[Json], request: Private[Json], result_file: str) -> Json:
    """Run `write_keys` on the host that can reach the backend."""
    task.mask_only(list_secrets([backend]))
    return {"answer": write_keys(backend, request, result_file)}


def write_keys(backend: Mapping[str, Any], request: Mapping[str, Any], result_file: str) -> Json:
    """Write the keys of a backend's lines to the empty `result_file`."""
    try:
        with _open_result(result_file) as file:
            return search_backend(Backend(**backend), request, file)
    except OSError as error:
        raise LogsError(f"Cannot write {result_file}: {explain(error)}.") from error


def _find_pipeline(task: HostTask) -> Optional[Installed]:
    return find_installed(Service(task.run_program, "/"))


def _describe_backend(alias: str, backend: Json, installed: Installed) -> Json:
    label = re.search(r"(?:^|, )host=([^,]+)", str(installed.outputs[alias].get("labels", "")))
    return {**{name: backend[name] for name in ("type", "host", "port")}, "host_label": label[1] if label else ""}


def _open_account(installed: Optional[Installed], period: Sequence[Any], run: str) -> HostAccount:
    if installed is None:
        raise LogsError("The host has no pipeline of this collection, and so no local copy.")
    return HostAccount(installed, Period(*period), run)


def _open_result(path: str) -> IO[bytes]:
    """The user of the connection has created the file in a private directory, and fetches it from there."""
    try:
        # Not through base/: this creates no file, and follows no link.
        return os.fdopen(os.open(path, os.O_WRONLY | os.O_NOFOLLOW | os.O_TRUNC), "wb")
    except OSError as error:
        raise LogsError(f"Cannot write {path}: {explain(error)}.") from error
