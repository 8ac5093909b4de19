# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Split command lines from /proc into arguments, and mask the passwords in them for display."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator

MASK = "***"
MAX_READ_BYTES = 2 * 1024 * 1024
"""Maximum bytes to read from a command line. This is the kernel's default limit for a program's arguments."""
MAX_ARGUMENTS = 10_000
"""Maximum number of arguments to scan. This limits the time spent on a malicious command line."""
MAX_DISPLAY_BYTES = 4096
"""Maximum number of bytes to show from a command line. The number of omitted bytes is appended."""

_CONFIDENTIAL = (
    r"(?:pass(?!ive|enger|through|-through)|pwd|secret|token|credential|api[_-]?key|access[_-]?key|"
    r"private[_-]?key|authori[sz]ation)"
)
_ARGUMENTS = r"(?: +[^\s;|&]+){0,40}?"
_JOB_PASSWORD = (
    rf"(?<![\w.-])((?:un)?zip{_ARGUMENTS} +-P +|snmp[a-z]+{_ARGUMENTS} +-[cAX] *|lftp{_ARGUMENTS} +-u +[\w.@-]{{1,80}},"
    r"|sqlplus(?: +-\w+){0,4} +\w{1,80}/|echo +(?=\S{1,256} *\| *(?:sudo +)?(?:chpasswd|sudo -S|passwd --stdin)\b))"
    r"[^\s;|&$`<>]{1,256}"
)
"""Programs of cron jobs that take a password. The match ends before anything that a shell would run."""
_VALUE = r"""["']?(?:(?:bearer|basic|token)\s{1,3})?[^\s&;"']+"""
# Every repetition has a limit, so that malicious input cannot make the search slow.
# The patterns are compiled on demand, because most hosts never need them.
_OPTION = rf"(?i)-{{1,2}}(?:[\w.-]{{0,40}}{_CONFIDENTIAL}[\w.-]{{0,40}}|(?:[\w-]{{0,40}}-)?(?:pass|auth|key)|p)"
_SECRET_ASSIGNMENT = rf"""(?i)({_CONFIDENTIAL}[\w.-]{{0,40}}["']?\s{{0,3}}[=:]\s{{0,3}}){_VALUE}"""
_SECRET_AFTER_OPTION = (
    rf"(?i)(-(?:store|key)?{_CONFIDENTIAL}[\w.-]{{0,40}}(?:\" \"|\s{{1,3}})|(?<!\S)--?pass[=:\s]){_VALUE}"
)
# Matches USER:PASSWORD after "curl -u" and similar options. A value such as 1000:1000 is UID:GID and is not masked.
_USER = r"((?<![^\s\"])(?:-u|-U|--user|--proxy-user)(?:\" \"|[\s=])?[^\s:=@/]{0,100}[:%])(?!\d+(?:\s|$))[^\s\"']+"
_USER_OPTIONS = ("-u", "-U", "--user", "--proxy-user")
_ATTACHED_VALUE = r"((?<!\S)-p)(?!(?:ools?|orts?|id|idfile|ath|refix|rofile|ass)\b)[^\s=/-][^\s]*"
_URL_CREDENTIALS = r"(?i)\b([a-z][\w+.-]{0,30}://[^\s/@:]*):[^\s/@]+@"
_URL_USER_ONLY = r"(?i)\b(https?://)[^\s/@:]+(?=@)"


def split_arguments(command: bytes) -> Iterator[str]:
    """Yield up to MAX_ARGUMENTS arguments of a command line. A process title (one string) is split on spaces."""
    text = command.rstrip(b"\0")
    for argument in (
        text.split(b"\0", MAX_ARGUMENTS)[:MAX_ARGUMENTS]
        if b"\0" in text
        else text.split(None, MAX_ARGUMENTS)[:MAX_ARGUMENTS]
    ):
        yield os.fsdecode(argument)


def is_too_long(command: bytes) -> bool:
    """Return whether the command line is longer than the part that is scanned."""
    if len(command) <= MAX_ARGUMENTS:
        return False
    return (
        len(command) >= MAX_READ_BYTES or max(command.rstrip(b"\0").count(b"\0"), command.count(b" ")) >= MAX_ARGUMENTS
    )


def format_command(command: bytes) -> str:
    """Return the start of a command line for display, with ``***`` in place of passwords, tokens and keys."""
    parts: list[str] = []
    expects_secret, previous = False, ""
    arguments = mask_private_keys(os.fsdecode(command[:MAX_DISPLAY_BYTES].rstrip(b"\0"))).split("\0")
    secrets = _find_known_secrets([" ".join(arguments), *(argument for argument in arguments if "=" in argument)])
    for argument in arguments:
        text = _replace(argument, secrets)
        if expects_secret and not text.startswith("/"):
            parts.append(MASK)
        elif previous in _USER_OPTIONS:
            parts.append(mask_secrets(f"{previous} {text}")[len(previous) + 1 :])
        else:
            parts.append(mask_secrets(text))
        previous = argument
        expects_secret = bool(re.fullmatch(_OPTION, argument))
    if len(command) > MAX_DISPLAY_BYTES:
        parts.append(f"…({len(command) - MAX_DISPLAY_BYTES} more bytes)")
    return _replace(" ".join(parts), secrets)


def mask_command(line: str) -> str:
    """Replace the secrets in a complete command line with ``***``."""
    line = re.sub(_JOB_PASSWORD, rf"\1{MASK}", mask_private_keys(line))
    # In a transient unit, systemd quotes each argument.
    unquoted = re.sub(r'(?<![^\s=])"([^\s"]+)"(?!\S)', r"\1", line)
    # The known secrets come first, because `mask_secrets` removes the quotes that show where a secret ends.
    return mask_secrets(_replace(line, _find_known_secrets([unquoted, line])))


def mask_private_keys(text: str) -> str:
    """Replace each Base64 line of a private key in PEM format with ``***``."""
    from ..base.hiding.secret_patterns import PRIVATE_KEY_BODY  # noqa: PLC0415 - most runs show no command

    return re.sub(PRIVATE_KEY_BODY, lambda body: re.sub(r"\S+", MASK, body[0]), text)


def _find_known_secrets(texts: list[str]) -> list[str]:
    """Return the secrets that modules also hide, such as key shares and password options, with the longest first."""
    from ..base.hiding.redaction import MIN_SECRET_LENGTH, find_secrets  # noqa: PLC0415 - most runs show no command

    # For `find_secrets`, the whole text is a secret if it has the marker of a private key. That would erase evidence.
    found = {secret for text in {*texts} for secret in find_secrets(("command",), text.replace("KEY-----", "KEY "))}
    # The user name in "-u USER:PASSWORD" is evidence, so only the password is masked.
    users = set(re.findall(r"""-(?:[fiksLSv]*[uU]|user)[ =]["']?([^\s:"']{1,100}:)""", texts[0]))
    found = {
        (secret.partition(":")[2] or secret) if secret[: secret.find(":") + 1] in users else secret for secret in found
    }
    return sorted((secret for secret in found if len(secret) >= MIN_SECRET_LENGTH), key=len, reverse=True)


def _replace(text: str, secrets: list[str]) -> str:
    for secret in secrets:
        text = text.replace(secret, MASK)
    return text


def mask_secrets(argument: str) -> str:
    """Replace passwords, tokens and credentials in URLs with ``***`` in one argument."""
    text = re.sub(_URL_CREDENTIALS, rf"\1:{MASK}@", argument)
    for pattern in (_URL_USER_ONLY, _SECRET_ASSIGNMENT, _SECRET_AFTER_OPTION, _USER, _ATTACHED_VALUE):
        text = re.sub(pattern, rf"\1{MASK}", text)
    return text
