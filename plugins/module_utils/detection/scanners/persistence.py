# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan for persistence mechanisms: keys, preloaded libraries, privileges, units, startup scripts, accounts.

The following are not scanned, because they are rare, large or constantly changing: /etc/pam.d, udev rules, kernel
module lists, file capabilities, /etc/ld.so.conf.d, NetworkManager dispatcher scripts, apt and dnf hooks, polkit rules,
and desktop autostart entries.
"""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Sequence
from typing import Any, NamedTuple

from ...errors import ConfigError
from ...host.options import read
from ..inventory import Inventory, Item, Reader, empty_inventory, merge
from . import accounts, units

KEYS, PRELOAD, SUDOERS = "persistence.authorized_keys", "persistence.ld_preload", "persistence.sudoers"
SETUID, PROFILE, UID0 = "persistence.setuid", "persistence.profile", "persistence.uid0"

LD_PRELOAD = "/etc/ld.so.preload"
SSHD_CONFIG, SSHD_DIRECTORY = "/etc/ssh/sshd_config", "/etc/ssh/sshd_config.d"

FILES = {
    LD_PRELOAD: PRELOAD,
    SSHD_CONFIG: KEYS,
    "/etc/ssh/sshrc": PROFILE,
    "/etc/sudoers": SUDOERS,
    "/etc/rc.local": units.UNIT,
    "/etc/rc.d/rc.local": units.UNIT,
    **dict.fromkeys(
        (
            "/etc/profile",
            "/etc/bash.bashrc",
            "/etc/bashrc",
            "/etc/environment",
            "/etc/zshenv",
            "/etc/zshrc",
            "/etc/zprofile",
            "/etc/zlogin",
            "/etc/zlogout",
            "/etc/bash.bash_logout",
            "/etc/ksh.kshrc",
            "/etc/csh.cshrc",
            "/etc/csh.login",
        ),
        PROFILE,
    ),
}
DIRECTORIES = {
    SSHD_DIRECTORY: KEYS,
    "/etc/ssh/authorized_keys.d": KEYS,
    "/etc/sudoers.d": SUDOERS,
    "/etc/init.d": units.UNIT,
    "/etc/systemd/system-generators": units.UNIT,
    "/usr/local/lib/systemd/system-generators": units.UNIT,
    "/etc/profile.d": PROFILE,
    "/etc/update-motd.d": PROFILE,
    "/etc/zsh": PROFILE,
}
SSH_FILES = {"authorized_keys": KEYS, "authorized_keys2": KEYS, "rc": PROFILE}
HOME_STARTUP_FILES = (
    ".bashrc",
    ".bash_profile",
    ".bash_login",
    ".bash_logout",
    ".bash_aliases",
    ".profile",
    ".zshenv",
    ".zprofile",
    ".zshrc",
    ".zlogin",
    ".zlogout",
    ".kshrc",
    ".cshrc",
    ".tcshrc",
)
SETUID_DIRECTORIES = (
    "/bin",
    "/sbin",
    "/usr/bin",
    "/usr/sbin",
    "/usr/local/bin",
    "/usr/local/sbin",
    "/usr/lib/openssh",
    "/usr/lib/dbus-1.0",
    "/usr/lib/polkit-1",
    "/usr/libexec",
    "/tmp",  # noqa: S108 - is scanned, not used
    "/var/tmp",  # noqa: S108
    "/dev/shm",  # noqa: S108
)
"""Directories to search for setuid files, with their direct subdirectories. All of /usr/lib would be too large."""
MAX_DIRECTORIES = 1_000
"""Maximum number of subdirectories to scan in each setuid directory."""


class Options(NamedTuple):
    """The directories to search for setuid files, and the directories to skip (such as home directories on NFS)."""

    setuid_directories: tuple[str, ...] = SETUID_DIRECTORIES
    skip_directories: tuple[str, ...] = ()

    @classmethod
    def from_config(cls, config: Any) -> Options:
        """Validate the "persistence" section. Raises ConfigError."""
        values = read(config, "persistence", {"setuid_directories": (list, None), "skip_directories": (list, None)})
        return cls(**{name: _validate_paths(name, value) for name, value in values.items() if value is not None})


def _validate_paths(name: str, value: list[Any]) -> tuple[str, ...]:
    for path in value:
        if not isinstance(path, str) or not path.startswith("/") or "\0" in path:
            raise ConfigError(
                f"Configuration option 'persistence.{name}' must contain absolute paths, not {path!r:.80}."
            )
    return tuple(value)


def scan(reader: Reader, options: Options) -> Inventory:
    """Return everything on this host that these rules cover."""
    inventory = empty_inventory()
    host_accounts = reader.run_once(accounts.read)
    for path, rule in FILES.items():
        reader.add_file(inventory, path, rule)
    for path, rule in DIRECTORIES.items():
        reader.add_directory(inventory, path, rule)
    for home in host_accounts.homes:
        _scan_home(reader, inventory, home.rstrip("/"))
    _scan_custom_key_files(reader, inventory, host_accounts.accounts)
    visited: set[tuple[str, int]] = set()
    # If one configured directory is inside another, scan the inner one first. Otherwise, the scan of the outer
    # directory would mark the inner one as visited, and the inner one's subdirectories would be skipped.
    for path in sorted(
        options.setuid_directories,
        key=lambda directory: _contains_other_directory(directory, options.setuid_directories),
    ):
        _scan_setuid(reader, inventory, path, visited)
    _add_uid0_accounts(inventory, host_accounts.accounts)
    all_units = reader.run_once(units.scan)
    non_timer_units = {path: item for path, item in all_units.items.items() if item.rule == units.UNIT}
    return merge(
        inventory,
        Inventory(non_timer_units, all_units.blind_spots, all_units.unscanned_paths),
        host_accounts.read_errors,
    )


def _scan_home(reader: Reader, inventory: Inventory, home: str) -> None:
    directory, entries = reader.list_directory(inventory, f"{home}/.ssh", select=lambda entry: entry.name in SSH_FILES)
    for entry in entries:
        reader.add_entry(inventory, f"{directory}/{entry.name}", entry, SSH_FILES[entry.name])
    for name in HOME_STARTUP_FILES:
        reader.add_file(inventory, f"{home}/{name}", PROFILE)


def _scan_custom_key_files(reader: Reader, inventory: Inventory, host_accounts: list[accounts.Account]) -> None:
    """Read the key files that sshd_config specifies. Source: sshd_config(5), AuthorizedKeysFile and TOKENS."""
    files = [SSHD_CONFIG, *(path for path in inventory.items if path.startswith(f"{SSHD_DIRECTORY}/"))]
    patterns = [pattern for path in files for pattern in parse_key_file_patterns(reader.read_text(inventory, path))]
    for pattern in dict.fromkeys(patterns):
        directory, _slash, name = pattern.rpartition("/")
        if pattern.startswith("/") and "%" not in directory and "%" in name:
            reader.add_directory(inventory, directory, KEYS)
            continue
        for path in {_expand_tokens(pattern, account) for account in host_accounts}:
            reader.add_file(inventory, path, KEYS)


def parse_key_file_patterns(text: str) -> list[str]:
    """Return the patterns of AuthorizedKeysFile in an sshd_config, except the default ones."""
    lines = re.findall(r"^[ \t]*AuthorizedKeysFile(?:[ \t]*=[ \t]*|[ \t]+)(.+)$", text, re.MULTILINE | re.IGNORECASE)
    names = [name.strip('"') for line in lines for name in line.split()]
    default_pattern = re.compile(r"(%h/)?\.ssh/authorized_keys2?\Z|none\Z", re.IGNORECASE)
    return [name for name in names if name and not default_pattern.match(name) and "\0" not in name]


def _expand_tokens(pattern: str, account: accounts.Account) -> str:
    tokens = {"%%": "%", "%h": account.home, "%u": account.name, "%U": str(account.uid)}
    path = re.sub("%[%huU]", lambda token: tokens[token.group()], pattern)
    return path if path.startswith("/") else f"{account.home.rstrip('/')}/{path}"


def _contains_other_directory(directory: str, directories: Sequence[str]) -> bool:
    return any(
        path.startswith(f"{directory.rstrip('/')}/") and path.rstrip("/") != directory.rstrip("/")
        for path in directories
    )


def _scan_setuid(
    reader: Reader, inventory: Inventory, path: str, visited: set[tuple[str, int]], *, recurse: bool = True
) -> None:
    """Add the setuid and setgid files of a directory and of its direct subdirectories."""

    def select(entry: os.DirEntry[str]) -> bool:
        if entry.is_file(follow_symlinks=False):
            return bool(entry.stat(follow_symlinks=False).st_mode & (stat.S_ISUID | stat.S_ISGID))
        return recurse and entry.is_dir(follow_symlinks=False)

    directory, entries = reader.list_directory(inventory, path, visited, select=select)
    subdirectory_count = 0
    for entry in entries:
        if entry.is_file(follow_symlinks=False):
            reader.add_entry(inventory, f"{directory}/{entry.name}", entry, SETUID)
        else:
            subdirectory_count += 1
            if subdirectory_count <= MAX_DIRECTORIES:
                _scan_setuid(reader, inventory, f"{directory}/{entry.name}", visited, recurse=False)
    if subdirectory_count > MAX_DIRECTORIES:
        inventory.add_blind_spot(
            directory, f"{directory} contains more than {MAX_DIRECTORIES} directories; the rest were not scanned."
        )


def _add_uid0_accounts(inventory: Inventory, host_accounts: list[accounts.Account]) -> None:
    for account in host_accounts:
        if account.uid == 0:
            inventory.items[f"{accounts.PASSWD}:{account.name}"] = Item(UID0, "account", "", 0, 0, 0)
