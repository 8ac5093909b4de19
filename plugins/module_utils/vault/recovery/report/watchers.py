# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List what has watched the lost nodes, and must now watch the new ones. A takeover and a replacement print it."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from ....report.commands import format_playbooks
from ....report.model import Fix
from ...kit.content import VAULT_CA
from ...node.server.saved import SavedServer
from ...node.server.surroundings import EXPORTER, OTHER_SHIPPERS, OWN_SHIPPER, SCANNER


class _Watcher(NamedTuple):
    unit: str
    playbook: str
    subject: str


_WATCHERS = (
    _Watcher(OWN_SHIPPER, "deploy_log_pipeline", "the shipping of the logs"),
    _Watcher(SCANNER, "deploy_host_detection", "the scanner, and the addresses that the other hosts' scanners check"),
    # This playbook comes last, because it ends with a check that Prometheus scrapes each node.
    _Watcher(EXPORTER, "deploy_monitoring", "node_exporter, and the targets of Prometheus"),
)


def list_companions(servers: Iterable[SavedServer]) -> list[str]:
    """Return the units that have watched the host of any of these servers."""
    return list(dict.fromkeys(unit for server in servers for unit in server.get("companions", ())))


def advise_on_watchers(units: Collection[object], hosts: Sequence[str], kit: Path | None) -> list[Fix]:
    """Return one command for the watchers that the previous hosts had as `units`, and a step for the others."""
    names = ", ".join(hosts)
    steps = []
    if found := [watcher for watcher in _WATCHERS if watcher.unit in units]:
        # The controller may be new too, and lack VAULT_CACERT.
        ca = {"vault_recovery_ca_cert": str(kit / VAULT_CA)} if kit and (kit / VAULT_CA).exists() else {}
        advice = (
            f"Nothing watches {names} yet. Replace the lost nodes in your own inventory. Then run this in its "
            f"directory, to renew {'; '.join(watcher.subject for watcher in found)}:"
        )
        playbooks = [watcher.playbook for watcher in found]
        steps.append(Fix(advice, format_playbooks(*playbooks, inventory=["inventory"], limit="", **ca)))
    others = [f"the shipping of the logs by {unit}" for unit in OTHER_SHIPPERS if unit in units]
    missing = [one for one in _WATCHERS if one not in found and not (others and one.unit == OWN_SHIPPER)]
    others += [f"{watcher.subject} ({watcher.playbook})" for watcher in missing]
    if others:
        steps.append(Fix(f"As far as the lost nodes had it, renew this for {names}: {'; '.join(others)}."))
    return steps
