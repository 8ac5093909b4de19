# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the same secrets on every node, and compare the nodes."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass, replace
from typing import Any

from ...base import activity
from ...base.errors import Code, VaultAuthError, VaultConfigError, VaultError
from ..client import VaultClient
from ..login.refusals import find_token_refusal
from .consistency import find_stale_nodes
from .secrets import SecretCheck, check_secret

UNREADABLE_RETRY_SECONDS = 10.0
"""Seconds to retry an unreadable secret. A node that is still loading a snapshot may not have the secret yet."""
LOGIN_RETRIES = 1
"""Number of retries after a refused login. After five refused logins, Vault locks the user for 15 minutes."""


@dataclass(frozen=True)
class Reads:
    """Each secret with the address of its node, and a message for each node that serves outdated data."""

    checks: list[tuple[str, SecretCheck]]
    stale_nodes: list[str]
    token_refusal: VaultAuthError | None = None

    @property
    def readable(self) -> bool:
        """Whether every node returned every secret."""
        return all(check.readable for _node, check in self.checks)

    def describe(self, values: bool = False) -> list[dict[str, Any]]:
        """Return the reads as they appear in results and records."""
        secrets = [
            {"node": node, **asdict(check), "values": check.values if values else None} for node, check in self.checks
        ]
        return [{name: value for name, value in secret.items() if name != "code"} for secret in secrets]


@activity.waiting("for each node to return the canaries")
def read_secrets(
    login: Callable[[], AbstractContextManager[VaultClient]],
    nodes: Sequence[str],
    paths: Sequence[str],
    namespace: str | None,
    timeout: float = 0.0,
    compare: bool = False,
    invalid_token: str | None = None,
) -> Reads:
    """Read the secrets, and retry for up to `timeout` seconds while the cluster starts. Raises VaultError.

    Args:
        nodes: addresses of the nodes. If empty, only the node of the login is read.
        compare, invalid_token: see `find_stale_nodes`.
    """

    def read_once() -> Reads:
        with login() as client:
            clients = [client.for_node(url) for url in nodes] or [client]
            readers = [VaultClient(replace(node.connection, namespace=namespace), client.token) for node in clients]
            with ThreadPoolExecutor(max_workers=min(16, len(clients))) as pool:
                results = list(pool.map(lambda node: [check_secret(node, path, True) for path in paths], readers))
            stale = list(find_stale_nodes(clients, results, invalid_token)) if compare else []
            checks = [(node.connection.url, one) for node, found in zip(clients, results) for one in found]
            is_denied = bool(checks) and all(one.code is Code.LOGIN_REFUSED for _node, one in checks)
            refusal = find_token_refusal(clients, is_new=client.owns_token) if is_denied else None
            return Reads(checks, stale, refusal)

    start_time, failed_logins, undecryptable_since = time.monotonic(), 0, float("inf")
    while True:
        timed_out = time.monotonic() >= start_time + timeout
        try:
            reads = read_once()
        except VaultConfigError:
            raise
        except VaultError as error:
            failed_logins += isinstance(error, VaultAuthError)
            # A node that missed the keys of a restored snapshot returns this text until it restarts.
            if "decryption failed" in str(error):
                undecryptable_since = min(undecryptable_since, time.monotonic())
            is_permanent = time.monotonic() >= undecryptable_since + UNREADABLE_RETRY_SECONDS
            if timed_out or is_permanent or failed_logins > LOGIN_RETRIES:
                raise
        else:
            passed = reads.readable and not reads.stale_nodes
            if passed or timed_out or time.monotonic() >= start_time + UNREADABLE_RETRY_SECONDS:
                if reads.token_refusal:
                    raise reads.token_refusal
                return reads
        time.sleep(3 if failed_logins else 0.25)
