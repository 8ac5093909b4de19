# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait until this Loki has every line of one test run and host; print the time and the number of duplicates.

python3 complete.py RUN HOST COUNT SECONDS      # exits with status 1 if lines are missing after SECONDS
python3 complete.py RUN HOST                    # prints the current number of lines
"""

from __future__ import annotations

import json
import re
import sys
import time
import urllib.parse
import urllib.request
from collections import Counter


def count_lines(run_name: str, host: str) -> Counter[int]:
    """Return how many copies of each line Loki has, by line number."""
    found: Counter[int] = Counter()
    start = time.time_ns() - 1800 * 10**9
    while True:
        logql = f'{{host="{host}"}} |= `{run_name} line=`'
        query = {"query": logql, "start": start, "limit": 4000, "direction": "forward"}
        url = f"http://127.0.0.1:3100/loki/api/v1/query_range?{urllib.parse.urlencode(query)}"
        with urllib.request.urlopen(url, timeout=10) as response:
            values = [entry for stream in json.load(response)["data"]["result"] for entry in stream["values"]]
        found.update(int(number) for _time, text in values for number in re.findall(rf"{run_name} line=(\d+) ", text))
        if len(values) < 4000:
            return found
        start = max(int(value[0]) for value in values) + 1


run_name, host = sys.argv[1:3]
if len(sys.argv) == 3:
    sys.stdout.write(f"{len(count_lines(run_name, host))}\n")
    sys.exit()
count, timeout = int(sys.argv[3]), float(sys.argv[4])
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
