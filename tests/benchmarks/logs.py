# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the catch-up after an outage for each type of output, and the cost of our Fluent Bit configuration.

    python -m benchmarks.logs [LINES]

The cost is compared with a configuration that has one input, one Loki output and Fluent Bit's defaults. The backends
share the machine with Fluent Bit. Both backends of the comparison are simulated. A backlog's row says whether its
backend is simulated; its speed then says nothing about a real server. The cost of the default redaction is compared
with our configuration without it, for short lines and for simulated entries of the audit log and the journal.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import formats, redact
from benchmarks._measure import Cost, Row, main, note
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.local_pipeline import LocalPipeline
from lab.log_backends import TYPES, HttpBackend, simulated_types
from lab.log_backlog import DELIVERED, number_lines, run_backlog
from lab.processes import wait_for

RATE, ENTRY_RATE, SECONDS = 5000, 500, 30


def format_audit_entries(start: int, end: int) -> list[str]:
    """Return simulated entries of Vault's audit log, of about 1 KB each."""
    entries = []
    for number in range(start, end):
        hmac = f"hmac-sha256:{hashlib.sha256(str(number).encode()).hexdigest()}"
        policies = ["default", "shop"]
        auth = {"accessor": hmac, "client_token": hmac, "display_name": "approle", "policies": policies}
        auth |= {"token_policies": policies, "token_issue_time": "2027-01-01T00:00:00Z", "token_type": "service"}
        request = {"client_token": hmac, "client_token_accessor": hmac, "id": f"{number:036}", "mount_type": "kv"}
        request |= {"operation": "read", "path": f"secret/data/shop/{number}", "remote_address": "192.0.2.1"}
        response = {"data": {"data": {"password": hmac, "user": hmac}}, "mount_type": "kv"}
        entry = {"auth": auth, "request": request, "response": response, "time": "2027-01-01T00:00:00.123456789Z"}
        entries.append(json.dumps({**entry, "type": "response"}, separators=(",", ":")))
    return entries


def format_journal_entries(start: int, end: int) -> list[str]:
    """Return simulated entries of the journal as JSON, with the 21 fields of a service's output."""
    fields = dict.fromkeys(("BOOT_ID", "MACHINE_ID", "STREAM_ID", "SYSTEMD_INVOCATION_ID"), "5e" * 16)
    fields |= {"PID": "812", "UID": "998", "GID": "998", "PRIORITY": "6", "SYSLOG_FACILITY": "3", "CAP_EFFECTIVE": "0"}
    fields |= {"COMM": "shop", "SYSLOG_IDENTIFIER": "shop", "EXE": "/usr/bin/shop", "TRANSPORT": "stdout"}
    fields |= {"CMDLINE": "/usr/bin/shop --config /etc/shop/shop.yml", "HOSTNAME": "web-1", "RUNTIME_SCOPE": "system"}
    fields |= {"SYSTEMD_UNIT": "shop.service", "SYSTEMD_SLICE": "system.slice"}
    fields |= {"SYSTEMD_CGROUP": "/system.slice/shop.service"}
    return [json.dumps({**fields, "MESSAGE": line}) for line in number_lines(start, end)]


def measure_cost(
    directory: Path,
    *,
    plain: bool = False,
    rules: Sequence[str] = (),
    format_lines: Callable[[int, int], Sequence[str]] = number_lines,
    rate: int = RATE,
) -> Cost:
    """Return Fluent Bit's CPU time and memory for SECONDS at `rate` lines per second."""
    first, second = HttpBackend("loki"), HttpBackend("loki", "127.0.0.2")
    has_fields = format_lines is format_journal_entries
    snippet = {"parsers": [{"name": "fields", "format": "json"}]} if has_fields else {}
    outputs = {**first.options, "secondary": second.options["primary"]}
    pipeline = LocalPipeline(directory, redact=rules, snippet=snippet, **outputs)
    if has_fields:
        # The input must parse the lines, because the filters of a snippet run after the redaction.
        before, option, after = pipeline.config.read_text().partition("      path_key:")
        assert option
        pipeline.config.write_text(f"{before}      parser: fields\n{option}{after}")
    if plain:
        sections = {
            "service": {"http_server": "on", "http_listen": "127.0.0.1", "http_port": pipeline.params["metrics_port"]},
            "inputs": [{"name": "tail", "path": str(pipeline.log), "read_from_head": "on"}],
            "outputs": [{"name": "loki", "alias": "primary", "match": "*", "host": "127.0.0.1", "port": first.port}],
        }
        pipeline.config.write_text(formats.render_yaml({**sections, "parsers": [], "filters": []}))
    with ExitStack() as stack:
        for backend in (first, second):
            stack.callback(backend.kill)
            backend.start()
        fluent_bit = stack.enter_context(pipeline).fluent_bit
        start_time, step = time.monotonic(), rate // 10
        for number in range(0, rate * SECONDS, step):
            time.sleep(max(0, start_time + number / rate - time.monotonic()))
            pipeline.append(*format_lines(number, number + step))
        wait_for("all lines", lambda: fluent_bit.count(DELIVERED, "primary") >= rate * SECONDS)
        return Cost(cpu=fluent_bit.cpu_seconds(), mib=fluent_bit.peak_mib())


def measure(lines: int) -> Iterator[Row]:
    if fluent_bit_binary() is None:
        note(f"The log benchmark was skipped, because Fluent Bit is not installed. {WHERE_FROM}")
        yield Row("logs: skipped", 0, "lines")
        return
    for kind in TYPES:
        with tempfile.TemporaryDirectory(prefix="custodes-logs-") as directory:
            result = run_backlog(kind, Path(directory), lines)
        cost = Cost(result.seconds, mib=result.peak_mib)
        backend = f"{kind} (simulated)" if kind in simulated_types() else kind
        yield Row(f"backlog of {lines} lines, {backend}", lines / result.seconds, "lines/s", ours=cost)
        yield Row(f"backlog, {backend}, lost", result.lost, "lines", 0)
        yield Row(f"backlog, {backend}, duplicated", result.duplicates, "lines", 0)
    yield from compare_costs()


def compare_costs() -> Iterator[Row]:
    def measure_once(**options: Any) -> Cost:
        with tempfile.TemporaryDirectory(prefix="custodes-logs-") as directory:
            return measure_cost(Path(directory), **options)

    def compare(what: str, ours: Cost, theirs: Cost) -> Row:
        return Row(what, (ours.cpu or 0) / (theirs.cpu or 1), "x", ours=ours, theirs=theirs)

    ours, unredacted = measure_once(), {"rules": [redact.NO_DEFAULTS]}
    what = f"Fluent Bit at {RATE} lines/s for {SECONDS} s, CPU vs"
    yield compare(f"{what} one output with defaults", ours, measure_once(plain=True))
    yield compare(f"{what} no redaction", ours, measure_once(**unredacted))
    for kind, format_lines in (("audit", format_audit_entries), ("journal", format_journal_entries)):
        entries = {"format_lines": format_lines, "rate": ENTRY_RATE}
        what = f"Fluent Bit at {ENTRY_RATE} {kind} entries/s (simulated), CPU vs no redaction"
        yield compare(what, measure_once(**entries), measure_once(**entries, **unredacted))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("lines", nargs="?", type=int, default=1_000_000, help="size of each backlog")
    sys.exit(main(lambda: measure(parser.parse_args().lines)))
