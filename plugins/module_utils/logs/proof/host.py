# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answer prove_log_pipeline on a host. Each function raises CustodesError."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Mapping
from typing import IO, Any, Optional

from ...base.disk.files import explain
from ...base.errors import LogsError
from ..account.backlog import Backlog
from ..account.host import HostAccount
from ..account.period import CLOCK_TOLERANCE, SECOND, Period
from ..account.search import search_backend
from ..backends.search import Backend
from ..host.installed import Installed

Json = dict[str, Any]

_LOOPBACK = re.compile(r"127\.[\d.]+|::1|localhost")


def count(installed: Optional[Installed], request: Mapping[str, Any]) -> Json:
    """Return the state of the ``pipeline``, and with a period the ``local`` lines."""
    if installed is None:
        return {"pipeline": {}}
    answer = {"local": _open_account(installed, request).count()} if request["period"] else {}
    backends = {alias: _describe_backend(alias, one, installed) for alias, one in installed.describe_backends().items()}
    pipeline = {
        "backends": backends,
        "backlog": Backlog(installed).describe(request["logged_at"]),
        "has_private_metrics": bool(_LOOPBACK.fullmatch(installed.service["http_listen"])),
    }
    return {**answer, "pipeline": pipeline}


def compare(installed: Optional[Installed], request: Mapping[str, Any]) -> Json:
    """Return the account of each backend. ``files`` has the path of its keys on this host."""
    searches = {alias: {**search, "keys": request["files"][alias]} for alias, search in request["searches"].items()}
    return _open_account(installed, request).compare(searches)


def export(installed: Optional[Installed], request: Mapping[str, Any]) -> Json:
    """Write the lines of the period to the empty file ``files.result``."""
    # The controller has ended the period now. This host's clock can be behind or ahead.
    (start, end), now = request["period"], time.time_ns()
    if end - now > CLOCK_TOLERANCE * SECOND:
        start -= end - now
    account = _open_account(installed, {**request, "period": [start, max(end, now)]})
    with _open_result(request) as file:
        return account.export(file)


def search(backend: Mapping[str, Any], request: Mapping[str, Any]) -> Json:
    """Write the keys of a backend's lines to the empty file ``files.result``."""
    try:
        with _open_result(request) as file:
            return search_backend(Backend(**backend), request, file)
    except OSError as error:
        raise LogsError(f"Cannot write {request['files']['result']}: {explain(error)}.") from error


def _describe_backend(alias: str, backend: Json, installed: Installed) -> Json:
    label = re.search(r"(?:^|, )host=([^,]+)", str(installed.outputs[alias].get("labels", "")))
    return {**{name: backend[name] for name in ("type", "host", "port")}, "host_label": label[1] if label else ""}


def _open_account(installed: Optional[Installed], request: Mapping[str, Any]) -> HostAccount:
    if installed is None:
        raise LogsError("The host has no pipeline of this collection, and so no local copy.")
    return HostAccount(installed, Period(*request["period"]), request["run"])


def _open_result(request: Mapping[str, Any]) -> IO[bytes]:
    """The user of the connection has created the file in a private directory, and fetches it from there."""
    path = request["files"]["result"]
    try:
        # Not through base/: this creates no file, and follows no link.
        return os.fdopen(os.open(path, os.O_WRONLY | os.O_NOFOLLOW | os.O_TRUNC), "wb")
    except OSError as error:
        raise LogsError(f"Cannot write {path}: {explain(error)}.") from error
