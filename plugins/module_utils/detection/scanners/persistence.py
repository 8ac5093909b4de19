# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan for persistence mechanisms: keys, libraries, privileges, units, hooks, startup scripts and accounts."""

from __future__ import annotations

import fnmatch
import os
import re
import stat
from typing import Any, NamedTuple

from ...base.errors import ConfigError
from ...base.settings import read
from ..changes.inventory import Inventory, Reader, empty_inventory, merge
from . import accounts, places, privileges, python_hooks, sudoers, units

KEYS, SUDOERS = "persistence.authorized_keys", "persistence.sudoers"
MAX_INCLUDES = 1000
"""Maximum number of files in which the scan follows the include directives of sshd or sudo."""

_INCLUDES = {
    KEYS: r"(?im)^[ \t]*Include(?:[ \t]*=[ \t]*|[ \t]+)(.+)$",
    SUDOERS: r"(?m)^[ \t]*[#@]include(?:dir)?[ \t]+(.+)$",
}
_HISTORY_FILES = (".bash_history", ".zsh_history")


class Options(NamedTuple):
    """The directories to search for setuid files, and the directories to skip (such as home directories on NFS)."""

    setuid_directories: tuple[str, ...] = privileges.SETUID_DIRECTORIES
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
    places.scan(reader, inventory, "persistence.")
    _scan_history_files(reader, inventory, host_accounts.homes)
    sudo_rules = sudoers.Rules(_follow_includes(reader, inventory, SUDOERS))
    _scan_custom_key_files(reader, inventory, host_accounts.accounts)
    privileges.scan(reader, inventory, options.setuid_directories)
    accounts.add_items(reader, inventory, sudo_rules)
    all_units = reader.run_once(units.scan)
    non_timer_units = {path: item for path, item in all_units.items.items() if item.rule == units.UNIT}
    return merge(
        inventory,
        Inventory(non_timer_units, all_units.blind_spots, all_units.unscanned_paths),
        reader.run_once(python_hooks.scan),
        host_accounts.read_errors,
    )


def _scan_history_files(reader: Reader, inventory: Inventory, homes: list[str]) -> None:
    """Add the history files that cannot keep a history, such as a link to /dev/null."""
    for path in (f"{home.rstrip('/')}/{name}" for home in homes for name in _HISTORY_FILES):
        status = reader.get_status(path)
        if status and not stat.S_ISREG(status.st_mode):
            reader.add_file(inventory, path, "log.history", follow=False)


def _follow_includes(reader: Reader, inventory: Inventory, rule: str) -> dict[str, str]:
    """Add the files that sshd or sudo includes, and return all texts by path. Sources: sshd_config(5), sudoers(5)."""
    files = [path for path, item in inventory.items.items() if item.rule == rule and item.kind != "folder"]
    files = [path for path in files if path.startswith(("/etc/", "/usr/etc/")) and "authorized_keys" not in path]
    texts: dict[str, str] = {}
    for file in files:
        if len(texts) == MAX_INCLUDES:
            inventory.add_blind_spot(
                file, f"There are more than {MAX_INCLUDES} included files; the rest were not scanned."
            )
            break
        text = texts[file] = reader.read_text(inventory, file)
        for line in re.findall(_INCLUDES[rule], text)[:MAX_INCLUDES] if "include" in text.lower() else ():
            for quoted, word in re.findall(r'"([^"\0]*)"|((?:\\ |[^\s\0])+)', line):
                name = (quoted or word.replace("\\ ", " ")).replace("%h", os.uname().nodename.partition(".")[0])
                included = empty_inventory()._replace(
                    blind_spots=inventory.blind_spots, unscanned_paths=inventory.unscanned_paths
                )
                _add_matches(
                    reader, included, os.path.join("/etc/ssh" if rule == KEYS else os.path.dirname(file), name), rule
                )
                files += [path for path, item in included.items.items() if item.kind != "folder" and path not in files]
                inventory.items.update(included.items)
    return texts


def _add_matches(reader: Reader, inventory: Inventory, pattern: str, rule: str) -> None:
    """Add a file, the files of a directory, or the files that match a glob."""
    if not (glob := re.search(r"/([^/]*[*?[][^/]*)", pattern)):
        reader.add_file(inventory, pattern.rstrip("/"), rule)
        reader.add_directory(inventory, pattern, rule)
        return
    directory, entries = reader.list_directory(inventory, pattern[: glob.start()])
    for entry in entries:
        if fnmatch.fnmatchcase(entry.name, glob[1]):
            path, rest = f"{directory}/{entry.name}", pattern[glob.end() :]
            if not rest:
                reader.add_entry(inventory, path, entry, rule)
            elif not re.search(r"[*?[]", entry.name):
                _add_matches(reader, inventory, path + rest, rule)


def _scan_custom_key_files(reader: Reader, inventory: Inventory, host_accounts: list[accounts.Account]) -> None:
    """Read the key files that sshd_config specifies. Source: sshd_config(5), AuthorizedKeysFile and TOKENS."""
    texts = _follow_includes(reader, inventory, KEYS)
    patterns = [pattern for text in texts.values() for pattern in parse_key_file_patterns(text)]
    for pattern in dict.fromkeys(patterns):
        directory, _slash, name = pattern.rpartition("/")
        if pattern.startswith("/") and "%" not in directory and "%" in name:
            reader.add_directory(inventory, directory, KEYS)
            continue
        for path in {_expand_tokens(pattern, account) for account in host_accounts}:
            reader.add_file(inventory, path, KEYS)


def parse_key_file_patterns(text: str) -> list[str]:
    """Return the patterns of key files in an sshd_config, except the default ones."""
    options = "AuthorizedKeysFile|AuthorizedPrincipalsFile|TrustedUserCAKeys"
    lines = re.findall(rf"^[ \t]*(?:{options})(?:[ \t]*=[ \t]*|[ \t]+)(.+)$", text, re.MULTILINE | re.IGNORECASE)
    names = [name.strip('"') for line in lines for name in line.split()]
    default_pattern = re.compile(r"(%h/)?\.ssh/authorized_keys2?\Z|none\Z", re.IGNORECASE)
    return [name for name in names if name and not default_pattern.match(name) and "\0" not in name]


def _expand_tokens(pattern: str, account: accounts.Account) -> str:
    tokens = {"%%": "%", "%h": account.home, "%u": account.name, "%U": str(account.uid)}
    path = re.sub("%[%huU]", lambda token: tokens[token.group()], pattern)
    return path if path.startswith("/") else f"{account.home.rstrip('/')}/{path}"
