# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the nodes that cannot take the key shares of the restored snapshot.

A restore seals a node with other keys, but the node keeps the threshold of its previous data in memory until it
restarts. With a lower threshold, it combines too few shares, and refuses them. With a higher one, it waits for more.
"""

from __future__ import annotations

from contextlib import suppress

from ....base.errors import VaultError
from ....vault_api.client import VaultClient
from ....vault_api.nodes.operator import seal_status
from ...snapshot.passport import get_passport
from ..engine.context import Context


def has_old_threshold(context: Context) -> bool:
    """Return whether a sealed node must restart before the operator's key shares can unseal it."""
    state = context.state
    if not context.run.is_shamir or not state.get("restore"):
        return False
    needed = get_passport(state["chosen"])["threshold"]
    if not needed:
        return False
    usable = range(needed, max(needed, len(context.settings.shares)) + 1)
    thresholds = map(_read_threshold, context.pollers(context.nodes))
    return any(threshold and threshold not in usable for threshold in thresholds)


def _read_threshold(node: VaultClient) -> int:
    """Return 0 for a node that needs no key share yet, or that does not respond."""
    with suppress(VaultError):
        status = seal_status(node)
        if status.get("sealed") and status.get("initialized"):
            return int(status.get("t") or 0)
    return 0
