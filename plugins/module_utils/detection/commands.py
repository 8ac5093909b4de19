# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Split command lines from /proc into arguments, and mask the passwords in them for display."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator

HIDDEN = "***"
READ = 2 * 1024 * 1024
"""Maximum bytes to read from a command line. This is the kernel's default limit for a program's arguments."""
MOST = 10_000
"""Maximum number of arguments to scan. This limits the time spent on a malicious command line."""
SHOWN = 4096
"""Maximum bytes of a command line to show; the number of remaining bytes is appended."""

_CONFIDENTIAL = (
    r"(?:pass(?!ive|enger|through|-through)|pwd|secret|token|credential|api[_-]?key|access[_-]?key|"
    r"private[_-]?key|authori[sz]ation)"
)
_VALUE = r"""["']?(?:(?:bearer|basic|token)\s{1,3})?[^\s&;"',]+"""
# Every repetition has a limit, so that malicious input cannot make the search slow.
# Compiled on demand: most hosts never need them.
_OPTION = rf"(?i)-{{1,2}}(?:[\w.-]{{0,40}}{_CONFIDENTIAL}[\w.-]{{0,40}}|(?:[\w-]{{0,40}}-)?(?:pass|auth|key)|p)"
_NAMED = rf"""(?i)({_CONFIDENTIAL}[\w.-]{{0,40}}["']?\s{{0,3}}[=:]\s{{0,3}}){_VALUE}"""
_FOLLOWED = rf"(?i)(-{_CONFIDENTIAL}[\w.-]{{0,40}}\s{{1,3}}|(?<!\S)--?pass[=:\s]){_VALUE}"
# curl -u and similar options. Two numbers are a user ID and a group ID, not a password.
_USER = r"((?<!\S)(?:-u|-U|--user|--proxy-user)[\s=]?[^\s:=@/]{1,100}[:%])(?!\d+(?:\s|$))[^\s\"']+"
_ACCOUNT = ("-u", "-U", "--user", "--proxy-user")
_GLUED = r"((?<!\S)-p)(?!(?:ools?|orts?|id|idfile|ath|refix|rofile|ass)\b)[^\s=/-][^\s]*"
_IN_URL = r"(?i)\b([a-z][\w+.-]{0,30}://[^\s/@:]*):[^\s/@]+@"
_ALONE_IN_URL = r"(?i)\b(https?://)[^\s/@:]+(?=@)"


def arguments(command: bytes) -> Iterator[str]:
    """Yield up to MOST arguments of a command line. A process title is a single string and is split on spaces."""
    text = command.rstrip(b"\0")
    for argument in text.split(b"\0", MOST)[:MOST] if b"\0" in text else text.split(None, MOST)[:MOST]:
        yield os.fsdecode(argument)


def too_long(command: bytes) -> bool:
    """Return whether the command line is longer than the part that is scanned."""
    if len(command) <= MOST:
        return False
    return len(command) >= READ or max(command.rstrip(b"\0").count(b"\0"), command.count(b" ")) >= MOST


def shown(command: bytes) -> str:
    """Return the start of a command line for display, with ``***`` in place of passwords, tokens and keys."""
    parts: list[str] = []
    secret, before = False, ""
    for argument in command[:SHOWN].rstrip(b"\0").split(b"\0"):
        text = os.fsdecode(argument)
        if secret and not text.startswith("/"):
            parts.append(HIDDEN)
        elif before in _ACCOUNT:
            parts.append(masked(f"{before} {text}")[len(before) + 1 :])
        else:
            parts.append(masked(text))
        before = text
        secret = bool(re.fullmatch(_OPTION, text))
    if len(command) > SHOWN:
        parts.append(f"…({len(command) - SHOWN} more bytes)")
    return " ".join(parts)


def masked(argument: str) -> str:
    """Replace passwords, tokens and credentials in URLs with ``***`` in one argument."""
    text = re.sub(_IN_URL, rf"\1:{HIDDEN}@", argument)
    for pattern in (_ALONE_IN_URL, _NAMED, _FOLLOWED, _USER, _GLUED):
        text = re.sub(pattern, rf"\1{HIDDEN}", text)
    return text
