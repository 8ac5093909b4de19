# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that this host is isolated from the systems that a restored copy of Vault would change.

Like the original Vault, a restored copy revokes expired leases. For example, it deletes database users that
applications still use. Vault has no option to disable revocation, so the network must block the copy's access.
"""

from __future__ import annotations

import re
import socket
from collections.abc import Callable, Sequence
from typing import Any

from ..base.errors import EscrowError
from ..net.ports import probe_ports

_TARGET = re.compile(r"\[?([^\[\]]+?)\]?:([0-9]{1,5})")


def check_isolation(
    targets: Sequence[str], timeout: float, connect: Callable[..., Any] = socket.create_connection
) -> None:
    """Open a TCP connection to all targets in parallel, and fail if one succeeds.

    Args:
        targets: ``host:port``, or ``[address]:port`` for IPv6.
        timeout: Timeout for each connection, in seconds.
        connect: Function that opens a connection.

    Raises:
        EscrowError: A target is reachable or invalid.
    """
    addresses = []
    for target in targets:
        match = _TARGET.fullmatch(target)
        if match is None or not 0 < int(match.group(2)) < 65536:
            raise EscrowError(f"'{target}' in must_not_reach is not HOST:PORT. Nothing was started. Fix that entry.")
        addresses.append((match.group(1), int(match.group(2))))

    reachable_targets = [
        target for target, reachable in zip(targets, probe_ports(addresses, timeout, connect)) if reachable
    ]
    if reachable_targets:
        raise EscrowError(
            f"This host can reach {', '.join(reachable_targets)}: a restored copy of Vault would revoke leases that "
            "are still in use on those systems. Nothing was started. Isolate this host so that it can reach only the "
            "KMS and the stores, or use another host."
        )


def format_isolation_warning(targets: Sequence[str], key_counts: dict[str, int]) -> str:
    """Return a warning about the systems whose isolation was not checked."""
    leases = sum(number for prefix, number in key_counts.items() if prefix.startswith("sys/expire"))
    summary = f"The snapshot has {leases} leases. The only check was that this host cannot reach {', '.join(targets)}"
    return (
        f"{summary if targets else 'must_not_reach is empty, so no isolation was checked'}. This host might be able to "
        "reach other systems on which a restored copy of Vault would revoke leases. Those systems cannot be listed, "
        "because the snapshot is encrypted."
    )
