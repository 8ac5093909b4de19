# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read what the scanner of this host can see, and what it has done about the simulated miner."""

from __future__ import annotations

import json
import time
from contextlib import suppress
from typing import Any

from ...base.host.commands import Runner
from ...base.times import parse_time
from ...base.waiting import attempts
from ...detection.health import Scanner
from ...net.addresses import format_host_port, split_host_port

Json = dict[str, Any]

_POLL_SECONDS = 1


def describe_scanner(scanner: Scanner) -> Json:
    """Return {} without a scanner. Its ``problems`` are those of assess_hosts. Raises DetectionError."""
    if not scanner.is_installed:
        return {}
    return {
        "problems": [f"{kind}: {message}" for kind, message in scanner.list_problems()],
        "webhook_problems": scanner.list_webhook_problems(),
        "has_webhook": bool((scanner.config.get("delivery") or {}).get("destinations")),
        "log_store": _find_log_store(scanner),
        "max_pause": scanner.max_pause,
    }


def _find_log_store(scanner: Scanner) -> str:
    store = (scanner.config.get("infrastructure") or {}).get("log_store") or {}
    with suppress(ValueError):
        return format_host_port(*split_host_port(str(store.get("url", ""))))
    return ""


def await_scan(run: Runner, marker: str, since: float, wait: float) -> Json:
    """Wait for a scan that has started after the Unix time `since`, and describe it. {} means that none has come."""
    for _attempt in attempts(since + wait - time.time(), _POLL_SECONDS):
        scanner = Scanner(run, time.time())
        # The record has whole seconds.
        is_later = parse_time(scanner.state.last_run.get("started")) > since
        if is_later or _list_findings(scanner, marker):
            return _describe_scan(scanner, marker)
    return {}


def _list_findings(scanner: Scanner, marker: str) -> list[str]:
    return [one["fingerprint"] for one in scanner.state.list_open_findings() if marker in json.dumps(one)]


def _describe_scan(scanner: Scanner, marker: str) -> Json:
    report, findings = scanner.state.last_run, _list_findings(scanner, marker)
    destinations = scanner.state.delivery.get("destinations") or {}
    return {
        "seconds": report.get("duration", 0),
        "log_store": report.get("log_store"),
        "is_reported": bool(findings),
        "accepted_by": [name for name, state in destinations.items() if set(findings) & set(state["open"])],
        "webhook_problems": scanner.list_webhook_problems(),
    }
