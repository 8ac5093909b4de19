# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select lines from a changed file that help to assess the change. Leave out lines that may contain a secret."""

from __future__ import annotations

import base64
import binascii
import hashlib
import re

from . import commands

MAX_LINES = 10
MAX_COMMAND_LENGTH = 2048
"""Maximum characters of a command line. This limits the time for the search for secrets."""

_UNIT_LINE = re.compile(r"(?:Exec\w+|On\w+|Listen\w+|Path\w+|Unit|User|Group|WantedBy|EnvironmentFile)\s*=")
_ASSIGNMENT = re.compile(r"((?:export\s+)?[A-Za-z_]\w*\s*=).*", re.DOTALL)
_AT_PREAMBLE = re.compile(r"^cd .*\|\| \{\n(?:.*\n){2}\}\n(?:\$\{SHELL:-/bin/sh\} <<.*\n)?", re.MULTILINE)
_SUDOERS_SYNTAX = r"(\b(?:NO)?PASSWD\s*:|^\w+_Alias\s+\w+\s*=|(?<!\\),)"
_KEY_TYPE = re.compile(r"(?:ssh|ecdsa|sk-ssh|sk-ecdsa)-[\w@.-]+\Z")


def extract_lines(rule: str, text: str) -> list[str]:
    """Return at most MAX_LINES lines that show the purpose of the content, or [] if it may contain secrets."""
    excerpt = _EXTRACTORS.get(rule, _extract_nothing)(commands.mask_private_keys(text))
    if rule in _COMMAND_RULES:
        if excerpt and _EXTRACTORS[rule] is not _extract_unit:  # The excerpt of a unit has no continuation lines.
            # Join the lines after the selection, so that a comment or a variable cannot hide the next line.
            excerpt = "\n".join(excerpt).replace(" \\\n", " ").replace("\\\n", " ").split("\n")
        excerpt[:MAX_LINES] = [_mask_line(rule, line) for line in excerpt[:MAX_LINES]]
    return excerpt if len(excerpt) <= MAX_LINES else [*excerpt[:MAX_LINES], f"… {len(excerpt) - MAX_LINES} more lines"]


def _mask_line(rule: str, line: str) -> str:
    if (variable := _ASSIGNMENT.match(line)) and line == f"{variable[1]}…":
        return line
    if len(line) > MAX_COMMAND_LENGTH:
        line = f"{line[:MAX_COMMAND_LENGTH].rpartition(' ')[0]} …"
    if rule != "persistence.sudoers":
        return commands.mask_command(line)
    # The word after NOPASSWD: looks like a password, so mask only the text between the elements of the syntax.
    parts = re.split(_SUDOERS_SYNTAX, line)
    parts[::2] = map(_mask_sudoers_command, parts[::2])
    return "".join(parts)


def _mask_sudoers_command(text: str) -> str:
    command = re.sub(r"\\([:=,])", r"\1", text)
    masked = commands.mask_command(command)
    return text if masked == command else masked


def _extract_plain(text: str) -> list[str]:
    """Return the lines that are not comments. Hide the values of variables, because they may be passwords."""
    stripped = (line.strip() for line in text.split("\n"))
    selected_lines = [
        line for line in stripped if line and (not line.startswith("#") or line.startswith(("#!", "#include")))
    ]
    return [_ASSIGNMENT.sub(r"\1…", line) if _ASSIGNMENT.match(line) else line for line in selected_lines]


def _extract_sudoers(text: str) -> list[str]:
    stripped = (line.strip() for line in text.split("\n"))
    return [line for line in stripped if line and (not line.startswith("#") or line.startswith("#include"))]


def _extract_unit(text: str) -> list[str]:
    stripped = (line.strip() for line in text.split("\n"))
    return [line for line in stripped if _UNIT_LINE.match(line)]


def _extract_at_job(text: str) -> list[str]:
    """Return the lines after the `at` preamble, which contains the complete environment of the user."""
    start = _AT_PREAMBLE.search(text)
    return _extract_plain(text[start.end() :]) if start else []


def _extract_keys(text: str) -> list[str]:
    """Return each key's type, fingerprint (as in `ssh-keygen -l`) and comment. Omit key options, which may be secret.

    For sshd_config, return the settings that specify key files.
    """
    selected_lines = []
    for line in text.split("\n"):
        words = line.split()
        if line.startswith("#"):
            continue
        if words and words[0].lower().startswith("authorizedkeys"):
            selected_lines.append(_mask_line("", line.strip()))
        for position, word in enumerate(words[:-1]):
            if _KEY_TYPE.match(word):
                try:
                    blob = base64.b64decode(words[position + 1], validate=True)
                except (binascii.Error, ValueError):
                    continue
                digest = base64.b64encode(hashlib.sha256(blob).digest()).decode().rstrip("=")
                selected_lines.append(" ".join([word, f"SHA256:{digest}", *words[position + 2 :]]))
                break
    return selected_lines


def _extract_nothing(_text: str) -> list[str]:
    return []


_EXTRACTORS = {
    "schedule.cron": _extract_plain,
    "schedule.at": _extract_at_job,
    "schedule.timer": _extract_unit,
    "persistence.unit": _extract_unit,
    "persistence.authorized_keys": _extract_keys,
    "persistence.ld_preload": _extract_plain,
    "persistence.library": _extract_plain,
    "persistence.sudoers": _extract_sudoers,
}
_COMMAND_RULES = ("schedule.cron", "schedule.at", "schedule.timer", "persistence.unit", "persistence.sudoers")
"""Rules whose excerpts show command lines, which may contain passwords."""
