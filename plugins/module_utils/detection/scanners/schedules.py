# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find scheduled jobs: cron, anacron, at, and systemd timers with the services that they start.

Sources: crontab(5) and cron(8) of Debian, cronie and SUSE; anacrontab(5); at(1) and atd(8); systemd.timer(5).
Not scanned: /var/spool/anacron, which contains only the times of the last runs.
"""

from __future__ import annotations

from ..inventory import Inventory, Reader, empty_inventory, merge
from . import accounts, units

CRON_FILES = ("/etc/crontab", "/etc/anacrontab", "/etc/cron.allow", "/etc/cron.deny")
CRON_DIRECTORIES = (
    "/etc/cron.d",
    "/etc/cron.hourly",
    "/etc/cron.daily",
    "/etc/cron.weekly",
    "/etc/cron.monthly",
    "/etc/cron.yearly",
    "/var/spool/cron",
    "/var/spool/cron/crontabs",
    "/var/spool/cron/tabs",
)
AT_FILES = ("/etc/at.allow", "/etc/at.deny")
AT_DIRECTORIES = ("/var/spool/cron/atjobs", "/var/spool/atjobs", "/var/spool/at")


def scan(reader: Reader) -> Inventory:
    """Return every scheduled job on this host, keyed by file path."""
    inventory = empty_inventory()
    for path in CRON_FILES:
        reader.add_file(inventory, path, "schedule.cron")
    for path in CRON_DIRECTORIES:
        reader.add_directory(inventory, path, "schedule.cron")
        if path.startswith("/var/spool/"):
            # Users can fill this directory beyond the limit of a listing, by killing crontab while it writes.
            reader.add_file(inventory, f"{path}/root", "schedule.cron")
    for path in AT_FILES:
        reader.add_file(inventory, path, "schedule.at")
    for path in AT_DIRECTORIES:
        reader.add_directory(inventory, path, "schedule.at", _is_at_job)
    all_units = reader.run_once(units.scan)
    timer_units = {path: item for path, item in all_units.items.items() if item.rule == units.TIMER}
    return merge(
        inventory,
        Inventory(timer_units, all_units.blind_spots, all_units.unscanned_paths),
        reader.run_once(accounts.read).read_errors,
    )


def _is_at_job(name: str) -> bool:
    """Return whether atd could run the file. This excludes the sequence counter and running jobs (queue "=")."""
    return name != ".SEQ" and not name.startswith("=")
