# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the availability of a Vault cluster for its clients during a change.

    python -m lab.watch CA_FILE TOKEN_FILE SECRET STOP_FILE NODE...

It reads a secret from every node in a loop until STOP_FILE exists, and then prints the result as JSON.
"""

from __future__ import annotations

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import requests

_ROUND_SECONDS = 0.2
_MAX_WATCH_SECONDS = 900.0
_ROUNDS_PER_READ = 5
"""A restart is short, so every round checks the health. A read costs Vault more, and gaps count in seconds."""


def _can_read(session: requests.Session, node: str, secret: str) -> bool:
    """Return whether a node returns the secret, either directly or through its leader."""
    try:
        return session.get(f"{node}/v1/{secret}", timeout=3).status_code == 200
    except requests.RequestException:
        return False


def _is_down(session: requests.Session, node: str) -> bool:
    """Return whether a node is stopped or sealed. A slow node is not down, because only restarts are counted."""
    try:
        return session.get(f"{node}/v1/sys/health", timeout=3).status_code not in (200, 429, 473)
    except requests.ConnectTimeout:
        return False
    except requests.ConnectionError:
        return True
    except requests.RequestException:
        return False


def watch(nodes: list[str], ca_file: str, token: str, secret: str, stop_file: Path) -> dict[str, Any]:
    """Watch the nodes until `stop_file` exists.

    Returns the number of rounds, the longest time in seconds during which no node returned the secret, the maximum
    number of nodes that were down simultaneously, and the nodes in the order in which they first went down.
    """
    session = requests.Session()
    session.trust_env = False
    session.verify = ca_file
    session.headers["X-Vault-Token"] = token
    start_time = last_success = time.monotonic()
    rounds, gap, max_down, order = 0, 0.0, 0, list[str]()
    with ThreadPoolExecutor(max_workers=2 * len(nodes)) as pool:
        while not stop_file.exists() and time.monotonic() - start_time < _MAX_WATCH_SECONDS:
            down = pool.map(lambda node: _is_down(session, node), nodes)
            readers = nodes if rounds % _ROUNDS_PER_READ == 0 else []
            reads = list(pool.map(lambda node: _can_read(session, node, secret), readers))
            now, stopped = time.monotonic(), [node for node, is_down in zip(nodes, down) if is_down]
            gap = max(gap, now - last_success)
            if any(reads):
                last_success = now
            rounds, max_down = rounds + 1, max(max_down, len(stopped))
            order += [node for node in stopped if node not in order]
            time.sleep(_ROUND_SECONDS)
    return {"rounds": rounds, "longest_gap": round(gap, 1), "most_down": max_down, "down_in_order": order}


if __name__ == "__main__":
    ca, token_file, path, stop, *addresses = sys.argv[1:]
    print(json.dumps(watch(addresses, ca, json.loads(Path(token_file).read_text())["root_token"], path, Path(stop))))
