# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find scheduled jobs: cron, anacron, at, and systemd timers with the services that they start.

Sources: crontab(5) and cron(8) of Debian, cronie and SUSE; anacrontab(5); at(1) and atd(8); systemd.timer(5).
Not scanned: /var/spool/anacron, which contains only the times of the last runs.
"""

from __future__ import annotations

from ..changes.inventory import Inventory, Reader, empty_inventory, merge
from . import accounts, places, units


def scan(reader: Reader) -> Inventory:
    """Return every scheduled job on this host, keyed by file path."""
    inventory = empty_inventory()
    places.scan(reader, inventory, "schedule.")
    all_units = reader.run_once(units.scan)
    timer_units = {path: item for path, item in all_units.items.items() if item.rule == units.TIMER}
    return merge(
        inventory,
        Inventory(timer_units, all_units.blind_spots, all_units.unscanned_paths),
        reader.run_once(accounts.read).read_errors,
    )
