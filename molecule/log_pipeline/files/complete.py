# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait until this log store has every line of one test run and host; print the time and the number of duplicates.

python3 complete.py STORE RUN HOST COUNT SECONDS      # exits with status 1 if lines are missing after SECONDS
python3 complete.py STORE RUN HOST                    # prints the current number of lines

STORE is loki or opensearch.
"""

from __future__ import annotations

import json
import re
import sys
import time
import urllib.parse
import urllib.request
from collections import Counter
from collections.abc import Iterator
from typing import Any


def request(path: str, body: Any = None) -> Any:
    """Return the log store's JSON response."""
    data, headers = body and json.dumps(body).encode(), {"Content-Type": "application/json"}
    with urllib.request.urlopen(
        urllib.request.Request(f"http://127.0.0.1:3100{path}", data, headers), timeout=30
    ) as response:
        return json.load(response)


def read_loki(run_name: str, host: str) -> Iterator[str]:
    """Yield the lines in Loki."""
    start = time.time_ns() - 1800 * 10**9
    while True:
        logql = f'{{host="{host}"}} |= `{run_name} line=`'
        query = {"query": logql, "start": start, "limit": 4000, "direction": "forward"}
        streams = request(f"/loki/api/v1/query_range?{urllib.parse.urlencode(query)}")["data"]["result"]
        values = [entry for stream in streams for entry in stream["values"]]
        yield from (text for _time, text in values)
        if len(values) < 4000:
            return
        start = max(int(value[0]) for value in values) + 1


def read_opensearch(run_name: str, host: str) -> Iterator[str]:
    """Yield the lines in OpenSearch."""
    request("/logs/_refresh")
    phrases = [{"match_phrase": {"hostname": host}}, {"match_phrase": {"log": f"{run_name} line"}}]
    page = request("/logs/_search?scroll=10s", {"size": 4000, "query": {"bool": {"filter": phrases}}})
    while page["hits"]["hits"]:
        yield from (hit["_source"]["log"] for hit in page["hits"]["hits"])
        page = request("/_search/scroll", {"scroll": "10s", "scroll_id": page["_scroll_id"]})


def count_lines(run_name: str, host: str) -> Counter[int]:
    """Return how many copies of each line the log store has, by line number."""
    texts = {"loki": read_loki, "opensearch": read_opensearch}[store](run_name, host)
    return Counter(int(number) for text in texts for number in re.findall(rf"{run_name} line=(\d+) ", text))


store, run_name, host = sys.argv[1:4]
if len(sys.argv) == 4:
    sys.stdout.write(f"{len(count_lines(run_name, host))}\n")
    sys.exit()
count, timeout = int(sys.argv[4]), float(sys.argv[5])
started_at = time.monotonic()
while True:
    try:
        delivered = count_lines(run_name, host)
    except OSError:
        delivered = Counter()
    missing = set(range(count)) - set(delivered)
    waited = time.monotonic() - started_at
    if not missing or waited > timeout:
        break
    time.sleep(0.25)
duplicates = sum(delivered.values()) - len(delivered)
sys.stdout.write(f"{host}, {run_name}: {count - len(missing)} of {count} lines, {duplicates} twice, {waited:.1f} s\n")
sys.exit(1 if missing or not count else 0)
