# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the local copies, the backends and the printed account. This file imports no code of the product."""

from __future__ import annotations

import calendar
import gzip
import json
import re
import time
from collections import Counter
from typing import NamedTuple

import requests

from .writer import WORD, simplify

SECOND = 10**9

_PAGE = 1000
_JOINED = 5 * SECOND
"""The account joins gaps that are at most this far apart."""
_LOCAL_LINE = re.compile(rb"files: \[(\d+)\.(\d{9}), (.*)\]")
_COUNTS = re.compile(r"(\w+) \| (primary|secondary) \| (\d+) lines: (\d+) arrived, (\d+) wait, (\d+) missing")
_GAP = re.compile(r"(\w+) \| (primary|secondary) \| gap from (\S+) to (\S+): (\d+) lines")
_PERIOD = re.compile(r"Period\W+(\S+Z) to (\S+Z)")


class Line(NamedTuple):
    """A line with its time in nanoseconds. `fields` is the JSON of all fields but the text."""

    time: int
    text: str
    fields: str


class Account(NamedTuple):
    """The account of one host and one backend. A gap is its first second, its last second, and its lines."""

    lines: int
    arrived: int
    waiting: int
    missing: int
    gaps: list


def parse_time(text):
    """Return the nanoseconds of a time in UTC."""
    whole, _dot, fraction = text.removesuffix("Z").partition(".")
    seconds = calendar.timegm(time.strptime(whole, "%Y-%m-%dT%H:%M:%S"))
    return seconds * SECOND + int(fraction.ljust(9, "0"))


def make_line(stamp, record):
    fields = {name: value for name, value in record.items() if name not in ("log", "loki_hour", "@timestamp")}
    return Line(stamp, record["log"], json.dumps(fields, sort_keys=True))


def count_texts(lines):
    """Return the writer's lines in the form of its ledger."""
    return Counter(simplify(line.text) for line in lines if WORD in line.text)


def read_local(directory):
    """Return the set of lines in a local copy."""
    lines = set()
    for file in directory.iterdir():
        content = file.read_bytes()
        if file.suffix == ".gz":
            content = gzip.decompress(content)
        # Fluent Bit may be writing the last line.
        for raw in content.split(b"\n")[:-1]:
            seconds, nanoseconds, text = _LOCAL_LINE.fullmatch(raw).groups()
            record = json.loads(text.decode(errors="replace"), strict=False)
            lines.add(make_line(int(seconds + nanoseconds), record))
    return lines


def read_loki(url, host):
    """Return how often Loki has each line of a host, and check the labels."""
    lines = Counter()
    for stamp, text, labels in read_loki_entries(url, host):
        hour = time.strftime("%Y-%m-%dT%H", time.gmtime(stamp // SECOND))
        assert dict(labels) == {"job": "fluent-bit", "service_name": "fluent-bit", "host": host, "hour": hour}
        lines[make_line(stamp, json.loads(text, strict=False))] += 1
    return lines


def read_loki_records(url, host):
    """Return the records that Loki has from a host."""
    return [json.loads(text, strict=False) for _stamp, text, _labels in read_loki_entries(url, host)]


def read_loki_entries(url, host):
    entries = set()
    start = time.time_ns() - 3600 * SECOND
    while True:
        page = _read_loki_page(url, host, start)
        entries.update(page)
        if len(page) < _PAGE:
            break
        start = max(stamp for stamp, _text, _labels in page)
    return entries


def _read_loki_page(url, host, start):
    parameters = {"query": f'{{host="{host}"}}', "start": start, "limit": _PAGE, "direction": "forward"}
    with requests.Session() as session:
        session.trust_env = False
        response = session.get(f"{url}/loki/api/v1/query_range", params=parameters, timeout=60)
    response.raise_for_status()
    page = []
    for stream in response.json()["data"]["result"]:
        labels = tuple(stream["stream"].items())
        page += [(int(stamp), text, labels) for stamp, text in stream["values"]]
    return page


def read_index(server, host):
    """Return how often OpenSearch has each line of a host."""
    documents = [document for document in server.documents() if document["hostname"] == host]
    return Counter(make_line(parse_time(document["@timestamp"]), document) for document in documents)


def parse_accounts(output):
    """Return the end of the period and the accounts, by host and backend, of the first report in an output."""
    report = output.partition("TASK [Refill")[0]
    accounts = {}
    for host, backend, *numbers in _COUNTS.findall(report):
        accounts[host, backend] = Account(*map(int, numbers), gaps=[])
    for host, backend, first, last, lines in _GAP.findall(report):
        gap = (parse_time(first) // SECOND, parse_time(last) // SECOND, int(lines))
        accounts[host, backend].gaps.append(gap)
    period = _PERIOD.search(report)
    assert period, output
    return parse_time(period[2]), accounts


def compute_account(local, end, arrived, arrived_later):
    """Return the true account. A line has waited if it has arrived later without a refill."""
    lines = sorted(line for line in local if line.time < end)
    absent = set(lines) - set(arrived)
    missing = absent - set(arrived_later)
    gaps = _find_gaps(lines, missing)
    return Account(len(lines), len(lines) - len(absent), len(absent) - len(missing), len(missing), gaps)


def _find_gaps(lines, missing):
    gaps = []
    is_interrupted = False
    for line in lines:
        if line not in missing:
            is_interrupted = True
            continue
        is_new = not gaps or (is_interrupted and line.time - gaps[-1][-1] > _JOINED)
        if is_new:
            gaps.append([])
        gaps[-1].append(line.time)
        is_interrupted = False
    return [(times[0] // SECOND, times[-1] // SECOND, len(times)) for times in gaps]
