# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the review of a lost window: from a file, from OpenSearch, and with many live tokens.

python -m benchmarks.lost_window [ENTRIES [TOKENS]]
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import count, islice
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from benchmarks._measure import BenchmarkError, Row, Run, main, note
from benchmarks.restored import run_module
from lab import Lab
from lab.afternoon import Afternoon, index
from lab.playbook import make_origin
from lab.search import SearchServer

INDEXED = 200_000


def repeat(lines: list[str]) -> Iterator[str]:
    """Repeat real entries without end. Each round has its own request IDs and its own 100,000 paths."""
    ids = [json.loads(line)["request"]["id"] for line in lines]
    for number in count():
        for line, one in zip(lines, ids):
            yield line.replace(one, f"{number:08x}{one[8:]}").replace("/bench", f"/{number % 100_000}")


def measure() -> Iterator[Row]:
    entries, tokens = (*map(int, sys.argv[1:]), *(1_000_000, 10_000)[len(sys.argv) - 1 :])
    with Lab() as lab:
        afternoon = Afternoon(make_origin(lab, "window", nodes=1, database=False))
        directory, root, start = lab.directory, afternoon.origin.root_token, format_exact_time(time.time())
        login = {"url": afternoon.connection.url, "ca_cert": str(afternoon.cluster.ca_file), "token": root}

        def review(source: dict[str, Any]) -> tuple[Run, Any]:
            options = {
                "start": start,
                "end": format_exact_time(time.time()),
                "overlap": 0,
                "directory": f"{directory}/out",
            }
            result = run_module(directory, "vault.lost_window.tasks.review", {**login, **options, "sources": [source]})
            return result, json.loads(Path(directory, "out/lost-window.json").read_text())

        offset, role = afternoon.log.stat().st_size, afternoon.origin.seed.recovery
        token = afternoon.send("auth/approle/login", role_id=role.role_id, secret_id=role.secret_id)["client_token"]
        for _number in range(8):
            afternoon.send("secret/data/dr/canary", "GET", token)
        afternoon.send("secret/data/bench", data={"value": "x"})
        sample = afternoon.log.read_text()[offset:].splitlines()
        note(f"The entries are copies of real ones, with {len(''.join(sample)) // len(sample)} bytes on average.")
        note("Of ten requests, one is a login, one is a write, and eight are reads.")
        with (file := directory / "big.log").open("w") as output:
            output.writelines(f"{line}\n" for line in islice(repeat(sample), entries))
        result, record = review({"name": "file", "type": "audit_file", "url": str(file)})
        if sum(group["count"] for group in record["changes"]) != entries // 10:
            raise BenchmarkError(f"The review has missed changes: {record['sources']}")
        yield Row(f"review of {entries} entries in a file", result.seconds, "s", 60 * entries / 1e6)
        yield Row("the same, peak memory", result.peak_mib, "MiB", 100)
        file.unlink()

        server, lines = SearchServer(directory / "search"), repeat(sample)
        server.start()
        for _number in range(INDEXED // 5000):
            index(server, "logs", islice(lines, 5000))
        sum(1 for _document in server.documents())
        started = time.monotonic()
        total = sum(1 for _document in server.documents())
        bare = time.monotonic() - started
        result, record = review({"name": "search", "type": "opensearch", "url": server.url})
        if sum(group["count"] for group in record["changes"]) != total // 10:
            raise BenchmarkError(f"The review has missed entries: {record['sources']}")
        note(f"OpenSearch: {result.seconds:.1f} s and {result.peak_mib:.0f} MiB; bare scroll: {bare:.1f} s")
        yield Row(f"review of {total} entries in OpenSearch vs a bare scroll", result.seconds / bare, "x")
        server.kill()

        live = Cluster(VaultClient(afternoon.connection, root))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda _number: live.write("auth/token/create", {"policies": ["default"]}), range(tokens)))
        start, offset = format_exact_time(time.time()), afternoon.log.stat().st_size
        # No live token has this accessor any more, so the review hashes all of them.
        afternoon.send("auth/token/revoke-accessor", accessor=afternoon.tokens["kept"]["accessor"])
        file.write_text(afternoon.log.read_text()[offset:])
        result, _record = review({"name": "file", "type": "audit_file", "url": str(file)})
        if afternoon.log.read_text()[offset:].count("audit-hash/") < 2 * tokens:
            raise BenchmarkError("The review has not hashed every token.")
        yield Row(f"comparison of {tokens} live tokens, at 500 requests per second", result.seconds, "s", 60)
        afternoon.cluster.destroy()


if __name__ == "__main__":
    sys.exit(main(measure))
