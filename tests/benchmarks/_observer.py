# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Watch a recovery as a client would, in the same way for each side of a comparison."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass

import requests
from benchmarks._measure import BenchmarkError

INTERVAL = 0.2


@dataclass(frozen=True)
class Moments:
    """Seconds until one node has accepted a login and returned a secret, until each has, and until all vote."""

    first_secret: float
    all_nodes: float
    voters: float

    def shift(self, seconds):
        return Moments(self.first_secret + seconds, self.all_nodes + seconds, self.voters + seconds)

    def __str__(self):
        return f"first secret {self.first_secret:.1f} s, all nodes {self.all_nodes:.1f} s, voters {self.voters:.1f} s"


def observe(origin, recover, timeout):
    """Call `recover`, and return its result and the moments of the recovery."""
    nodes, start = origin.cluster.nodes, time.monotonic()
    deadline = start + timeout

    def await_answer(node, path, is_good=bool, body=None):
        with requests.Session() as session:
            session.trust_env = False
            session.headers["X-Vault-Token"] = origin.root_token
            while time.monotonic() < deadline:
                with suppress(requests.RequestException):
                    url, method = f"{node.address}/v1/{path}", "POST" if body else "GET"
                    response = session.request(method, url, json=body, verify=str(node.ca_file), timeout=2)
                    if response.ok and is_good(response.json()):
                        return time.monotonic() - start
                time.sleep(INTERVAL)
        raise BenchmarkError(f"{node.name} has not returned the expected {path} in {timeout:g} s.")

    def await_secret(node):
        # A standby of OpenBao answers reads before the first election. A login needs a leader.
        role = origin.seed.recovery
        await_answer(node, "auth/approle/login", body={"role_id": role.role_id, "secret_id": role.secret_id})
        return await_answer(node, origin.seed.canary_v1)

    def do_all_vote(answer):
        return sum(server["voter"] for server in answer["data"]["config"]["servers"]) == len(nodes)

    def watch():
        seconds = list(pool.map(await_secret, nodes))
        voters = await_answer(nodes[0], "sys/storage/raft/configuration", do_all_vote)
        return Moments(min(seconds), max(seconds), voters)

    with ThreadPoolExecutor(len(nodes) + 1) as pool:
        moments = pool.submit(watch)
        try:
            return recover(), moments.result()
        finally:
            deadline = 0
