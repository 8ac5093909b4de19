# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the servers that a host has already. The alerts wait only for a server that is still to be installed."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Optional

from ..base.host.commands import Runner
from ..base.host.programs import find_installed
from ..base.host.systemd import Systemd

_VAULT_NAMES = ("vault", "openbao", "bao")
_VAULT_JOBS = ("vault", "vault-health")
_SHIPPER = "fluent-bit"


def observe(run: Runner) -> dict[str, bool]:
    """Return the facts of this host for `may_await`."""
    systemd = Systemd(run)
    shipper = systemd.find(_SHIPPER)
    return {
        "has_vault": any(find_installed(name) or systemd.find(name).load_state == "loaded" for name in _VAULT_NAMES),
        # A shipper that runs may listen only on loopback, until deploy_log_pipeline runs again.
        "has_stopped_shipper": shipper.is_enabled and not shipper.is_active,
    }


def may_await(job: str, seen: Optional[Mapping[str, Any]]) -> bool:
    """Return whether a job's target on a host can be new, so that its failure must not page yet.

    Args:
        seen: the result of the task that has called `observe` on that host, or None if the run omits the host.
    """
    if seen and seen.get("unreachable"):
        return False
    facts = seen or {}
    if job in _VAULT_JOBS:
        return not facts.get("has_vault", True)
    return not (job == _SHIPPER and facts.get("has_stopped_shipper"))
