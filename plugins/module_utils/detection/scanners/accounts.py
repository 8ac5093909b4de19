# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a host's accounts and home directories.

Only accounts in /etc/passwd are read. To cover LDAP and SSSD accounts, all directories in /home are also scanned.
"""

from __future__ import annotations

import os
import re
from typing import NamedTuple

from ..inventory import MAX_FILE_BYTES, Inventory, Reader, empty_inventory

PASSWD = "/etc/passwd"  # noqa: S105 - holds no password
MAX_HOMES = 5_000
"""Maximum number of home directories to scan. Each takes about 30 µs."""


_NUMBER = re.compile(r"\s*(?P<sign>[+-]?)(?P<digits>[0-9]+)")


class Account(NamedTuple):
    """A passwd entry. `uid` is parsed as in the C library. The `home` path may not exist."""

    name: str
    uid: int
    home: str


class Accounts(NamedTuple):
    """The accounts of a host.

    Attributes:
        accounts: the accounts in the order of the passwd file.
        homes: paths of the existing home directories. A path is resolved unless it contains a user's link.
        read_errors: an inventory that contains only the unreadable locations.
    """

    accounts: list[Account]
    homes: list[str]
    read_errors: Inventory


def read(reader: Reader) -> Accounts:
    """Return the accounts and homes of a host. Call this through `reader.run_once`."""
    inventory = empty_inventory()
    text = reader.read_text(inventory, PASSWD)
    if len(os.fsencode(text)) >= MAX_FILE_BYTES:
        inventory.add_blind_spot(
            PASSWD, f"{PASSWD} is longer than {MAX_FILE_BYTES} bytes; the remaining accounts were not read."
        )
    accounts = parse(text)
    if inventory.unscanned_paths:
        # Some home directories may be unknown, so missing files must not be reported as deleted.
        inventory.unscanned_paths.add("/")
    homes: dict[str, None] = {}
    for path in dict.fromkeys(["/root", *(account.home for account in accounts), *_list_homes(reader, inventory)]):
        if len(homes) >= MAX_HOMES:
            inventory.add_blind_spot(
                "/home", f"There are more than {MAX_HOMES} home directories; the rest were not scanned."
            )
            break
        try:
            homes[reader.resolve_trusted_path(path)] = None
        except OSError as error:
            reader.record_error(inventory, path, error)
    return Accounts(accounts, list(homes), inventory)


def parse(text: str) -> list[Account]:
    """Return the accounts in the text of a passwd file, and skip the lines that the C library skips.

    Format reference: passwd(5). User IDs are parsed as by strtoul(3): "00" and "+0" are 0 too. A line may end
    after the group ID: glibc treats the missing fields as empty.
    """
    accounts = []
    for line in text.split("\n"):
        fields = line.split(":")
        number = _NUMBER.match(fields[2]) if len(fields) > 3 and not line.startswith("#") else None
        if number is None:
            continue
        # Shorten the number first. The C library accepts thousands of digits (even leading zeros), but Python does not.
        uid = int(number["sign"] + (number["digits"].lstrip("0")[:20] or "0")) % 2**32
        home = fields[5] if len(fields) > 5 else ""
        accounts.append(Account(fields[0], uid, home if home.startswith("/") and "\0" not in home else "/"))
    return accounts


def _list_homes(reader: Reader, inventory: Inventory) -> list[str]:
    directory, entries = reader.list_directory(inventory, "/home")
    return [f"{directory}/{entry.name}" for entry in entries if entry.is_dir(follow_symlinks=False)]
