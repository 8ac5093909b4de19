# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from the rules of sudo and doas who may run a command as root. Sources: sudoers(5), doas.conf(5).

The hosts and the commands of a rule do not matter, because many harmless-looking commands can start a shell.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence

# A number after "#" is an ID, as in "#1000 ALL = ALL".
_COMMENT = re.compile(r"(?m)#(?!\d).*")
# sudo skips a file in a directory if its name has a dot or ends with a tilde.
_IGNORED_FILE = re.compile(r"/sudo\.conf\Z|/sudoers\.d/[^/]*[.~]")
# For example: "permit nopass :wheel as root"
_DOAS_RULE = re.compile(r"permit(?: (?:nopass|nolog|persist|keepenv|setenv ?\{[^{}]*\}))* (\S+)(?: as (\S+))?")
_SPACE_IN_NAME = r"\x20"
"""One of sudo's three spellings. The others are a backslash before the space, and quotes around the name."""
_ROOT = ("root", "#0", "ALL")


class Rules:
    """The rules in some files, which are given as texts by path."""

    def __init__(self, files: Mapping[str, str]) -> None:
        self._aliases: dict[tuple[str, str], list[str]] = {}
        self._grants: list[tuple[list[str], list[str]]] = []
        self._asks_for_other_password = False
        for path, text in files.items():
            lines = [] if _IGNORED_FILE.search(path) else _COMMENT.sub("", text).replace("\\\n", " ").split("\n")
            for line in lines:
                self._add_line(_normalize(line), is_doas=path.endswith("/doas.conf"))
        self._user_lists = [users for users, targets in self._grants if self._matches("Runas", targets, _ROOT)]

    def allows_root(self, names: Collection[str]) -> bool:
        """Return whether a rule applies to an account, given its names: ada, #1000, %staff and %#50."""
        # SUSE lets ALL run anything, but only with root's password.
        everyone = () if self._asks_for_other_password else ("ALL",)
        spelled = {name.replace(" ", _SPACE_IN_NAME) for name in (*names, *everyone)}
        return any(self._matches("User", users, spelled) for users in self._user_lists)

    def _add_line(self, line: str, *, is_doas: bool) -> None:
        keyword, _space, rest = line.partition(" ")
        if is_doas:
            if rule := _DOAS_RULE.match(line):
                self._grants.append(([rule[1].replace(":", "%")], [rule[2] or "root"]))
        elif keyword.startswith("Defaults"):
            self._asks_for_other_password |= keyword == "Defaults" and bool({"targetpw", "rootpw"} & {*_split(rest)})
        elif keyword.endswith("_Alias"):
            for definition in rest.split(":"):
                name, _equals, members = definition.partition("=")
                self._aliases[keyword.removesuffix("_Alias"), name.strip()] = _split(members)
        elif "=" in line:
            users_and_hosts, _equals, commands = re.sub(r" ?, ?", ",", line).partition("=")
            users = _split(users_and_hosts.replace("! ", "!").partition(" ")[0])
            targets = [_split(one.partition(":")[0]) for one in re.findall(r"\(([^()]*)\)", commands)]
            if not commands.lstrip().startswith("("):
                targets.append(["root"])
            self._grants += [(users, one) for one in targets]

    def _matches(self, kind: str, entries: Sequence[str], names: Collection[str]) -> bool:
        """Return whether a list includes one of the names. As in sudo, the last matching entry decides."""
        pending, expanded = [(entry, True) for entry in entries], set()
        # By default, sudo ignores the case of a user's or a group's name.
        folded = {name.lower() for name in names}
        while pending:
            entry, is_included = pending.pop()
            name = entry.lstrip("! ")
            is_included ^= entry.count("!") % 2 == 1
            if name.lower() in folded and (kind, name) not in self._aliases:
                return is_included
            if name not in expanded:
                expanded.add(name)
                pending += [(member, is_included) for member in self._aliases.get((kind, name), ())]
        return False


def _normalize(line: str) -> str:
    unquoted = re.sub(r'"([^"]*)"', lambda quoted: quoted[1].replace(" ", _SPACE_IN_NAME), line)
    return " ".join(unquoted.replace("\\ ", _SPACE_IN_NAME).split())


def _split(text: str) -> list[str]:
    return [entry.strip() for entry in text.split(",")]
