# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The generated lines of the benchmark `account`, and its two sides. Each side runs in a process of its own."""

from __future__ import annotations

import gzip
import json
import sys
import time
import urllib.request
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account import host
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.host import HostAccount
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.keys import Key, make_key
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import (
    SECOND,
    Period,
    Span,
    join_gaps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.search import (
    read_lines,
    search_backend,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import Installed

Json = dict[str, Any]

MINUTES = 240
GAPS = 4
LINES_PER_FILE = 450_000
"""A file of the local copy has about 100 MB."""
ROTATION = {"rotate_max_files": "1000", "rotate_max_size": "100000000"}
CASES = {"complete": "nothing missing", "gaps": f"1 % missing in {GAPS} gaps", "scattered": "a loss in every minute"}


class Lines(NamedTuple):
    """Numbered lines, spread evenly over the four hours before `end`, which is in nanoseconds since the epoch."""

    total: int
    end: int

    @property
    def period(self) -> Period:
        return Period(self.end - MINUTES * 60 * SECOND, self.end)

    def get_time(self, number: int) -> int:
        length = MINUTES * 60 * SECOND
        return self.end - length + number * length // self.total

    def find_number(self, stamp: int) -> int:
        """Return the number of the first line at or after a time."""
        length = MINUTES * 60 * SECOND
        return -((self.end - length - stamp) * self.total // length)

    def list_missing(self, case: str) -> set[int]:
        """Return the numbers of the lines that the backend lacks."""
        if case == "scattered":
            return {self.find_number(self.period.start + minute * 60 * SECOND) for minute in range(MINUTES)}
        missing: set[int] = set()
        if case == "gaps":
            for gap in range(1, GAPS + 1):
                first = gap * self.total // (GAPS + 1)
                missing.update(range(first, first + self.total // 100 // GAPS))
        return missing


def make_record(number: int) -> dict[str, str]:
    """Return the fields of a line of 100 bytes."""
    text = f"{number:010} GET /api/v1/orders/{number * 7919 % 1_000_003} 200 ".ljust(100, "x")
    return {"file": "/var/log/app/app.log", "log": text, "hostname": "web1"}


def write_local_copy(directory: Path, lines: Lines) -> None:
    """Write the current file and its compressed archives."""
    (directory / "local").mkdir(mode=0o700)
    for first in range(0, lines.total, LINES_PER_FILE):
        last = min(first + LINES_PER_FILE, lines.total)
        rows = (_format_row(lines, number) for number in range(first, last))
        if last == lines.total:
            with (directory / "local" / "all.log").open("w") as file:
                file.writelines(rows)
        else:
            name = f"all.log.20260101_{first // LINES_PER_FILE:06}.gz"
            with gzip.open(directory / "local" / name, "wt", compresslevel=1) as archive:
                archive.writelines(rows)


def _format_row(lines: Lines, number: int) -> str:
    seconds, nanoseconds = divmod(lines.get_time(number), SECOND)
    record = json.dumps(make_record(number), separators=(",", ":"))
    return f"files: [{seconds}.{nanoseconds:09}, {record}]\n"


def make_document(lines: Lines, number: int) -> dict[str, str]:
    """Return a line as Fluent Bit's opensearch output writes it."""
    seconds, nanoseconds = divmod(lines.get_time(number), SECOND)
    second = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds))
    return {"@timestamp": f"{second}.{nanoseconds:09}Z", **make_record(number)}


class GeneratedBackend:
    """A simulated `Stored` that computes its lines, and so needs no memory for them."""

    def __init__(self, lines: Lines, case: str) -> None:
        self._lines, self._missing = lines, lines.list_missing(case)
        self.notes: list[str] = []

    def read_keys(self, spans: Sequence[Span]) -> Iterator[Key]:
        for number in (number for span in spans for number in self._select(span)):
            yield make_key(self._lines.get_time(number), make_record(number))

    def find_oldest(self, span: Span) -> int | None:
        return next(map(self._lines.get_time, self._select(span)), None)

    def _select(self, span: Span) -> Iterator[int]:
        first, last = map(self._lines.find_number, span)
        numbers = range(max(0, first), min(last, self._lines.total))
        return (number for number in numbers if number not in self._missing)


def account(
    directory: Path, lines: Lines, case: str, url: str, first: Json | None = None, *, refills: bool = False
) -> Json:
    """Return the account of the index `case` at `url`, or of a generated backend if `url` is empty.

    With the `first` account of a run, this reads only its gaps.
    """
    period = lines.period._replace(gaps=join_gaps([first], lines.end) if first else ())
    outputs = {"primary": {}, "local": {"path": str(directory / "local"), "file": "all.log", **ROTATION}}
    installed = Installed("", [], outputs, service={"storage.path": str(directory)})
    on_host = HostAccount(installed, period, "run")
    if not first:
        on_host.discard()
    senders = (first or on_host.count())["senders"]
    on_host.note_queue(time.time())
    keys = directory / "keys"
    with keys.open("wb") as file:
        if url:
            request = {"senders": senders, "period": period, "host_label": "", "retention": 0}
            search = search_backend(Backend("primary", "opensearch", url, case), request, file)
        else:
            search = read_lines(GeneratedBackend(lines, case), period, 0, file)
    search.update(keys=str(keys), may_wait=False, is_index=True, hidden_before=0)
    return {**on_host.compare({"primary": search}, refills=refills)["primary"], "senders": senders}


def account_and_refill(directory: Path, lines: Lines, case: str, url: str) -> Json:
    """Run the three stages of the playbook. The sending is simulated, so the check finds the same gaps."""
    first = account(directory, lines, case, url)
    with mock.patch.object(host, "Sender") as sender, mock.patch.object(Installed, "read_secrets"):
        sender.return_value.send = lambda _batches: (set(), "")
        sent = account(directory, lines, case, url, first, refills=True)["refill"]["sent"]
    return {**first, "missing": min(sent, account(directory, lines, case, url, first)["missing"])}


def export(directory: Path, index: str, url: str) -> dict[str, Any]:
    """Write each document of an index to a file, as a user's script would. Return the number that ``arrived``."""
    count = 0
    with (directory / "export.jsonl").open("w") as file:
        page = _call("POST", f"{url}/{index}/_search?scroll=5m", {"size": 5000, "sort": ["_doc"]})
        while hits := page["hits"]["hits"]:
            file.writelines(f"{json.dumps(hit['_source'])}\n" for hit in hits)
            count += len(hits)
            page = _call("POST", f"{url}/_search/scroll", {"scroll": "5m", "scroll_id": page["_scroll_id"]})
    _call("DELETE", f"{url}/_search/scroll", {"scroll_id": page["_scroll_id"]})
    return {"arrived": count}


def _call(method: str, url: str, body: dict[str, Any]) -> Any:
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode(), headers, method=method)
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(request, timeout=120) as response:
        return json.load(response)


def main(side: str, directory: str, total: str, end: str, case: str, url: str) -> None:
    """Run one side, and print its result."""
    if side == "export":
        result = export(Path(directory), case, url)
    else:
        function = account if side == "account" else account_and_refill
        result = function(Path(directory), Lines(int(total), int(end)), case, url)
    print(json.dumps(result))


if __name__ == "__main__":
    main(*sys.argv[1:])
