# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search the backends for a marker line. The drill runs this without a module, whose start would count as delay."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.durations import SECONDS
from ...base.errors import LogsError
from ...base.hiding.redaction import PRIVATE
from . import search
from .options import BACKEND_SPEC

SPEC: dict[str, Any] = {
    # Ansible logs the module's options on the host, which would create a line with the marker.
    "marker": {"type": "str", **PRIVATE},
    "backends": {"type": "list", "elements": "dict", "required": True, "options": BACKEND_SPEC},
    "wait": {"type": SECONDS, "default": 30.0},
    "since": {"type": "float"},
    "required": {"type": "bool", "default": True},
}


def list_secrets(backends: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the passwords and the tokens in options of BACKEND_SPEC."""
    return [backend[name] for backend in backends for name in ("password", "token") if backend.get(name)]


def search_marker(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the result for each of the ``backends``, and a ``summary``. Raises LogsError.

    A line that only mentions the marker, such as a logged query, does not count. Without a marker, this only checks
    that each backend can be searched. ``since`` is the Unix time at which the line was logged.
    """
    marker = options["marker"]
    targets = [search.Backend(**entry) for entry in options["backends"]]
    if marker is None:
        search.check_searches(targets)
        return {"changed": False, "backends": {}, "summary": "every backend can be searched"}
    search.check(targets, marker)
    since = time.time() - 600 if options["since"] is None else options["since"]
    started_at = time.time()
    responses = search.wait(targets, marker, since, options["wait"])
    results = {
        name: {**entry._asdict(), "age": round(started_at + entry.seconds - since, 3)}
        for name, entry in responses.items()
    }
    summary = ", ".join(
        f"{name} {'' if entry['found'] else 'not found '}after {entry['seconds']:g} s"
        for name, entry in results.items()
    )
    missing = [name for name, entry in results.items() if not entry["found"]]
    if missing and options["required"]:
        reasons = " ".join(
            results[name]["problem"] or f"{name} responded but did not return the line." for name in missing
        )
        if any(results[name]["problem"] for name in missing):
            reasons += f" {search.SEARCH_ADVICE}"
        elif any(target.name in missing and target.type in ("elasticsearch", "opensearch") for target in targets):
            reasons += " An index shows a line only after its refresh_interval, so log_pipeline_wait must be longer."
        error = LogsError(
            f"{', '.join(missing)} did not return the line {marker} within {options['wait']:g} seconds. {reasons} "
            "Check that the shipper runs, and read its log (systemctl status fluent-bit). See docs/guides/logs.md."
        )
        error.fields = {"backends": results, "summary": summary}
        raise error
    return {"changed": False, "backends": results, "summary": summary}
