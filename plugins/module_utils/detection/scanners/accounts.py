# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a host's accounts and home directories.

Only accounts in /etc/passwd are read. To cover LDAP and SSSD accounts, all directories in /home are also scanned.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections import Counter, defaultdict
from typing import NamedTuple

from ..changes.inventory import MAX_FILE_BYTES, Inventory, Reader, empty_inventory
from ..changes.items import Item
from .sudoers import Rules

PASSWD = "/etc/passwd"  # noqa: S105 - holds no password
SHADOW, GROUP, GSHADOW = "/etc/shadow", "/etc/group", "/etc/gshadow"
ROOT_GROUPS = ("root", "sudo", "wheel", "admin", "docker", "lxd", "incus-admin", "libvirt", "disk", "shadow", "kmem")
"""Groups whose members can become root."""
ADMINISTRATOR = ", who can become root"
"""The end of the path of the item with the password of a member of ROOT_GROUPS, or of a user of sudo."""
IN_SUDOERS = " in the rules of sudo"
"""The end of the path of the item for a user of sudo outside of ROOT_GROUPS. Root always has that item."""
MAX_HOMES = 5_000
"""Maximum number of home directories to scan. Each takes about 30 µs."""

_NO_SHELL = re.compile(r"(?:/usr)?/s?bin/(?:nologin|false|true|sync|shutdown|halt)|/dev/null")
_CHANGED = Item("account.changed", "account", "", 0, 0, 0)
_MEMBER = Item("account.group", "account", "", 0, 0, 0)
_NUMBER = re.compile(r"\s*(?P<sign>[+-]?)(?P<digits>[0-9]+)")


class Account(NamedTuple):
    """A passwd entry. `uid` is parsed as in the C library. The `home` path may not exist."""

    name: str
    uid: int
    home: str
    gid: str = ""
    password: str = "x"  # noqa: S105 - refers to /etc/shadow
    shell: str = ""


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
        home, shell = (*fields, "", "", "")[5:7]
        home = home if home.startswith("/") and "\0" not in home else "/"
        accounts.append(Account(fields[0], uid, home, fields[3].strip(" +").lstrip("0"), fields[1], shell))
    return accounts


def read_group_names(reader: Reader) -> dict[str, str]:
    """Return the name of each group by its ID. Call this through `reader.run_once`."""
    return {row[2]: row[0] for row in reversed(_read_rows(reader, empty_inventory(), GROUP, 3))}


def add_items(reader: Reader, inventory: Inventory, sudo_rules: Rules) -> None:
    """Add an item for each account, and for each administrator. Format references: shadow(5), group(5)."""
    host_accounts, errors = reader.run_once(read)[::2]
    rows = _read_rows(reader, errors, SHADOW, 2)
    passwords = {row[0]: row[1] for row in reversed(rows)}
    # The C library skips a malformed line, so a second line for a name may be the one that counts.
    for path, names in ((SHADOW, (row[0] for row in rows)), (PASSWD, (account.name for account in host_accounts))):
        for name, count in Counter(names).items():
            if count > 1:
                inventory.items[f"{path}:{name} has {count} lines"] = _CHANGED
    for path, unsafe_bits in ((PASSWD, 0o022), (GROUP, 0o022), (SHADOW, 0o026), (GSHADOW, 0o026)):
        if (status := reader.get_status(path)) and status.st_mode & unsafe_bits:
            inventory.items[f"{path}:{path} has the mode {status.st_mode & 0o7777:04o}"] = _CHANGED
    ordinary_passwords = {}
    for account in reversed(host_accounts):
        password = passwords.get(account.name, "!") if account.password == "x" else account.password  # noqa: S105
        state = _describe_password(password)
        has_shell = not _NO_SHELL.fullmatch(account.shell)
        is_system = account.uid < 1000 or account.uid == 65534
        is_risky = not account.uid or state == "empty" or (is_system and (has_shell or state == "set"))
        note = f"user ID {account.uid}, {'login' if has_shell else 'no'} shell, password {state}"
        digest = _digest_password(password) if is_system else ""
        is_password_read = account.password != "x" or account.name in passwords  # noqa: S105
        if not is_system and is_password_read:
            ordinary_passwords[account.name] = password
        rule = "account.changed" if is_risky else "account.added"
        inventory.items[f"{SHADOW}:{account.name}"] = Item(rule, "account", digest, 0, 0, 0, note)
        if account.uid == 0:
            inventory.items[f"{PASSWD}:{account.name}"] = Item("persistence.uid0", "account", "", 0, 0, 0)
    groups = _read_rows(reader, errors, GROUP, 4)
    gids = {row[2].strip(" +").lstrip("0") for row in groups if row[0] in ROOT_GROUPS}
    # newgrp also admits the administrators and members in gshadow(5).
    shadow_members = {row[0]: f"{row[2]},{row[3]}" for row in _read_rows(reader, errors, GSHADOW, 4)}
    administrators = set()
    for name, _password, number, members, *_rest in groups:
        if (gid := number.strip(" +").lstrip("0")) in gids:
            primary = (account.name for account in host_accounts if account.gid == gid)
            listed = f"{members},{shadow_members.get(name, '')}".split(",")
            for member in filter(None, (*map(str.strip, listed), *primary)):
                inventory.items[f"{GROUP}:{member} in {name}"] = _MEMBER
                administrators.add(member)
    # A rule can name a group or a future account, so a new user of sudo needs no change of the rules.
    sudo_users = _find_sudo_users(host_accounts, groups, sudo_rules)
    for name in (sudo_users - administrators) | {"root"}:
        inventory.items[f"{GROUP}:{name}{IN_SUDOERS}"] = _MEMBER
    for name in (administrators | sudo_users).intersection(ordinary_passwords):
        inventory.items[f"{SHADOW}:{name}{ADMINISTRATOR}"] = _make_password_item(ordinary_passwords[name])


def _find_sudo_users(host_accounts: list[Account], groups: list[list[str]], rules: Rules) -> set[str]:
    names_by_gid: dict[str, list[str]] = defaultdict(list)
    gids_by_member: dict[str, list[str]] = defaultdict(list)
    for name, _password, gid, members, *_rest in groups:
        names_by_gid[gid].append(f"%{name}")
        for member in members.split(","):
            gids_by_member[member.strip()].append(gid)
    users = set()
    for account in host_accounts:
        # A process has only the IDs of its groups, and one ID can have several names.
        gids = [account.gid or "0", *gids_by_member[account.name]]
        group_names = [name for gid in gids for name in (f"%#{gid}", *names_by_gid[gid])]
        if rules.allows_root([account.name, f"#{account.uid}", *group_names]):
            users.add(account.name)
    return users


def list_logins(item: Item) -> set[str]:
    """Return the parts of an account's state that allow a login."""
    return {"login shell", "password set"}.intersection(item.note.split(", "))


def _describe_password(password: str) -> str:
    return "empty" if not password else "locked" if password[0] in "!*" else "set"


def _digest_password(password: str) -> str:
    # The hash in /etc/shadow has a random salt, so its digest does not help to guess the password.
    return hashlib.sha256(os.fsencode(password)).hexdigest() if _describe_password(password) == "set" else ""


def _make_password_item(password: str) -> Item:
    return _CHANGED._replace(sha256=_digest_password(password), note=f"password {_describe_password(password)}")


def _read_rows(reader: Reader, errors: Inventory, path: str, columns: int) -> list[list[str]]:
    text = reader.read_text(errors, path)
    if len(text) >= MAX_FILE_BYTES:
        errors.add_blind_spot(path, f"{path} is longer than {MAX_FILE_BYTES} bytes; the rest was not read.")
    return [row for line in text.split("\n") if len(row := line.strip().split(":")) >= columns]


def _list_homes(reader: Reader, inventory: Inventory, path: str = "/home") -> list[str]:
    directory, entries = reader.list_directory(inventory, path)
    homes = [f"{directory}/{entry.name}" for entry in entries if entry.is_dir(follow_symlinks=False)]
    # SSSD and Winbind create /home/example.com/user and /home/EXAMPLE/user, where root owns the domain's directory.
    named = (home for home in homes if path == "/home" and re.search(r"\.[^/]+\Z|/[A-Z0-9-]+\Z", home))
    domains = [home for home in named if (status := reader.get_status(home)) and not status.st_uid]
    return [*homes, *(home for domain in domains for home in _list_homes(reader, inventory, domain))]
