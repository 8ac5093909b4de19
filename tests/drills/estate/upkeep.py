# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hide a defect for the time of a test, and leave an estate in which the next test finds no trace of it."""

from __future__ import annotations

import re
from contextlib import ExitStack, contextmanager

from lab.processes import wait_for

from . import monitors, web
from .layout import HOSTS, PAGER_DIRECTORY, PAGER_HOST


@contextmanager
def hidden(estate, changes):
    """Apply the changes inside the context."""
    with ExitStack() as repairs:
        repairs.callback(settle, estate)
        for change in changes:
            change.hide(estate)
            repairs.callback(change.repair, estate)
        yield


def settle(estate):
    """Wait until the estate is healthy, and forget its alerts."""
    machines = estate.machines
    web.wait_until_served(machines)
    for host in HOSTS:
        wait_for(f"the scanner of {host} uses its webhook", lambda host=host: _uses_webhook(machines, host), 600)
    monitors.reset(machines)
    machines.hosts.run(PAGER_HOST, "truncate", "--size=0", f"{PAGER_DIRECTORY}/received.jsonl")


def list_firewall_tables(estate):
    """Return the tables of nftables on the hosts that have any. The healthy estate has none."""
    tables = {host: estate.machines.hosts.run(host, "nft", "list", "tables") for host in HOSTS}
    return {host: text for host, text in tables.items() if text}


def _uses_webhook(machines, host):
    """After a refusal, the scanner pauses before it uses the webhook again."""
    return not re.search("Next attempt in [1-9]", machines.shell(host, "custodes detect --last || true"))
