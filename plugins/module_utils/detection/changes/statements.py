# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Split a scanned file into the statements that have an effect. Two files with equal statements mean the same.

Sources: crontab(5), at(1), sudoers(5), systemd.syntax(7), sshd_config(5), sshd(8) and pam.conf(5).
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from typing import NamedTuple, Optional

from ...proc import commands

MAX_BYTES = 256 * 2**10
MAX_LINES = 5000
"""A longer file is compared only as a whole."""
VARIABLE = r"(?:export\s+)?[A-Za-z_]\w*\s*="

_AT_PREAMBLE = r"(?m)^cd .*\|\| \{\n(?:.*\n){2}\}\n(?:\$\{SHELL:-/bin/sh\} <<.*\n)?"
# Some programs end a line at a carriage return, or continue a comment after a backslash.
_COMMENT = r"#(?![!]|include|clear)[^\r]*(?<!\\)\r?"
_OPEN_VALUE = r"""\w=(?:(")[^"]*|(')[^']*|(\()[^)]*)\Z"""


class Syntax(Enum):
    """The kind of a text file."""

    CRONTAB = auto()
    JOB = auto()
    """A script that cron runs."""
    AT_JOB = auto()
    SCRIPT = auto()
    """Any other file that may be a program."""
    SETTINGS = auto()
    SUDOERS = auto()
    UNIT = auto()
    KEYS = auto()
    SSHD = auto()
    PAM = auto()

    def depends_on_place(self, text: str) -> bool:
        """Return whether a statement can grant more at another place. The first or the last setting often wins."""
        if self is Syntax.CRONTAB:
            return bool(re.match(VARIABLE, text))
        return self not in (Syntax.KEYS, Syntax.SETTINGS)


_PROGRAMS = (Syntax.JOB, Syntax.AT_JOB, Syntax.SCRIPT)
_SYNTAXES = {
    "schedule.cron": Syntax.CRONTAB,
    "schedule.at": Syntax.AT_JOB,
    "schedule.timer": Syntax.UNIT,
    "persistence.unit": Syntax.UNIT,
    "persistence.authorized_keys": Syntax.SSHD,
    "persistence.ld_preload": Syntax.SETTINGS,
    "persistence.library": Syntax.SETTINGS,
    "persistence.kernel_module": Syntax.SETTINGS,
    "persistence.sudoers": Syntax.SUDOERS,
    "persistence.pam": Syntax.PAM,
    "persistence.profile": Syntax.SCRIPT,
    "persistence.hook": Syntax.SCRIPT,
}
_EXCEPTIONS = {
    Syntax.CRONTAB: {r"/cron\.(?:hourly|daily|weekly|monthly|yearly)/|/periodic/": Syntax.JOB},
    Syntax.AT_JOB: {r"\A/etc/at\.": Syntax.SETTINGS},
    Syntax.UNIT: {r"/init\.d/|/rc\.local\Z": Syntax.SCRIPT},
    Syntax.SSHD: {r"authorized_keys": Syntax.KEYS, r"/default/ssh\Z|/sysconfig/sshd\Z": Syntax.SCRIPT},
}
"""The paths at which a rule has files of another syntax."""


class Statement(NamedTuple):
    """`digest` identifies the whole statement. `text` is empty if no part of it may be shown."""

    digest: str
    text: str


def find_syntax(rule: str, path: str) -> Optional[Syntax]:
    """Return the syntax of a scanned file, or None if the rule is not about text."""
    if rule not in _SYNTAXES:
        return None
    usual = _SYNTAXES[rule]
    return next((other for place, other in _EXCEPTIONS.get(usual, {}).items() if re.search(place, path)), usual)


def split(syntax: Syntax, content: bytes) -> Optional[list[Statement]]:
    """Return the statements, or None for a binary or long file. Their text may contain secrets, see excerpt.py."""
    if len(content) > MAX_BYTES or content.count(b"\n") > MAX_LINES or b"\0" in content:
        return None
    text = os.fsdecode(content)
    statements = []
    if syntax is Syntax.AT_JOB:
        # The preamble contains the complete environment of the user.
        preamble = re.search(_AT_PREAMBLE, text)
        end = preamble.end() if preamble else len(text)
        statements.append(_make_statement(text[:end], ""))
        text = text[end:]
    lines = _join_continued(syntax, zip(text.split("\n"), commands.mask_private_keys(text).split("\n")))
    if syntax in _PROGRAMS:
        return [*statements, *_iter_program(lines)]
    settings = _iter_settings(syntax, lines)
    if syntax is Syntax.SSHD:
        return list(_add_conditions(settings))
    if syntax is Syntax.UNIT:
        return list(_add_sections(settings))
    return sorted(settings) if syntax is Syntax.KEYS else list(settings)


def _make_statement(whole: str, text: str) -> Statement:
    return Statement(hashlib.sha256(os.fsencode(whole)).hexdigest()[:32], text.strip(" \t"))


def _join_continued(syntax: Syntax, lines: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    """Join the lines, each as it is and without private keys, so that the search for secrets sees whole commands."""
    wholes: list[str] = []
    texts: list[str] = []
    for whole, text in lines:
        text = text.strip(" \t")  # noqa: PLW2901 - the indentation is not needed again
        # A comment or a crontab's variable must not hide the next line.
        stands_alone = text.startswith("#") or (syntax is Syntax.CRONTAB and re.match(VARIABLE, text))
        can_continue = syntax not in (Syntax.KEYS, Syntax.SSHD) and (wholes or not stands_alone)
        is_continued = can_continue and whole.endswith("\\")
        wholes.append(whole)
        texts.append(text[:-1].rstrip() if is_continued else text)
        if not is_continued:
            yield "\n".join(wholes), " ".join(texts)
            wholes, texts = [], []
    yield "\n".join(wholes), " ".join(texts)


def _iter_program(lines: Iterable[tuple[str, str]]) -> Iterator[Statement]:
    """Only a comment before the first command has no effect for certain. A later one may be inside a string."""
    has_begun, closing = False, ""
    for whole, text in lines:
        if closing:
            closing = "" if closing in text else closing
            yield _make_statement(whole, "")
        elif re.fullmatch(_COMMENT, text):
            if has_begun or re.search(r"coding[:=]", text):
                yield _make_statement(whole, "")
        elif whole.strip(" \t"):
            has_begun = has_begun or not text.startswith("#!")
            # The further lines of a variable's value may be secret too.
            if opening := re.search(_OPEN_VALUE, text):
                closing = opening[1] or opening[2] or ")"
            yield _make_statement(whole, text)


def _iter_settings(syntax: Syntax, lines: Iterable[tuple[str, str]]) -> Iterator[Statement]:
    for whole, text in lines:
        is_user_id = syntax is Syntax.SUDOERS and re.match(r"#-?\d", text)
        comment = text.replace(";", "#", 1) if syntax is Syntax.UNIT else text
        if not whole.strip(" \t") or (re.fullmatch(_COMMENT, comment) and not is_user_id):
            continue
        has_quotes = re.search(r"""["'\\]""", whole)
        yield _make_statement(whole if has_quotes else re.sub(r"[ \t]+", " ", whole).strip(" "), text)


def _add_conditions(statements: Iterable[Statement]) -> Iterator[Statement]:
    """Put the enclosing Match line before each setting of sshd, because it decides who gets that setting."""
    condition = None
    for statement in statements:
        if re.match(r"(?i)Match\b", statement.text):
            condition = statement
            yield statement
        elif condition:
            yield _make_statement(condition.digest + statement.digest, f"{condition.text[:200]}\n{statement.text}")
        else:
            yield statement


def _add_sections(statements: Iterable[Statement]) -> Iterator[Statement]:
    """A setting of a unit has an effect only in its own section."""
    section = ""
    for statement in statements:
        if statement.text.startswith("["):
            section = statement.digest
        yield _make_statement(section + statement.digest, statement.text)
