# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make a statement of a scanned file fit to leave its host: hide each part that may be a secret."""

from __future__ import annotations

import base64
import binascii
import hashlib
import re
from collections.abc import Callable

from ...base.hiding.secret_patterns import TOKEN
from ...proc import commands
from ..findings import one_line
from .statements import Syntax

HIDDEN = "…"
MAX_COMMAND_LENGTH = 2048
"""Maximum characters of a command line. This limits the time for the search for secrets."""

_PUBLIC_NAMES = (
    r"PATH|SHELL|MAILTO|HOME|ENV|BASH_ENV|PROMPT_COMMAND|HIST[A-Z]+|LD_[A-Z_]+|Exec|MODE|OWNER|GROUP|PROGRAM|GOTO|LABEL"
)
"""Variables, and keys of udev and of desktop entries, whose values show the purpose of a change."""
_PRIVATE_NAME = rf"(?!(?:{_PUBLIC_NAMES})\b)[A-Za-z_]\w*"
_FIRST_VARIABLE = rf"(?:export\s+)?{_PRIVATE_NAME}\s*=(?!=)"
_ANY_VARIABLE = rf"""(?<![^\s;&|("'])(?:{_PRIVATE_NAME}=(?!=)|(?:setenv|set -\w*[xgU]\w*|set(?= \w+ =)) \w+ )"""
_SECRET_WORD = r"(?i)(?<!/etc/)pass|secret|token|psk|credential|api.?key|login|kinit|sudo -S"  # noqa: S105 - a pattern
_SUDOERS_SYNTAX = r"(\b(?:NO)?PASSWD\s*:|^\w+_Alias\s+\w+\s*=|(?<!\\),)"
_KEY = r"(?<!\S)((?:ssh|ecdsa|sk-ssh|sk-ecdsa)-[\w@.-]+) +([A-Za-z0-9+/=]+)(?!\S)"
_QUOTED = r'"(?:[^"\\]|\\.)*"?'
_PLAIN_VALUE = r"-?\d{1,5}|(?:/[\w.-]+)+/?|yes|no|true|false|ok|done|bad|die|ignore|reset|allow|deny"


def show(syntax: Syntax, text: str) -> str:
    """Return one printable line for the text of a statement."""
    text = re.sub(r"\t+", " ", text)
    if len(text) > MAX_COMMAND_LENGTH and syntax is not Syntax.KEYS:
        # An incomplete last word may be a part of a secret, which the search would not recognize.
        text = f"{text[:MAX_COMMAND_LENGTH].rpartition(' ')[0]} {HIDDEN}"
    return one_line(_MASKS[syntax](text)) if text else ""


def is_partial(line: str) -> bool:
    """Return whether a result of `show` may hide something."""
    return HIDDEN in line or commands.MASK in line


def _mask_job(text: str) -> str:
    variable = re.match(_FIRST_VARIABLE, text)
    if variable:
        return variable[0] + HIDDEN
    has_public_variable = re.match(rf"(?:export\s+)?(?:{_PUBLIC_NAMES})\s*=", text)
    return _mask_script(text) if has_public_variable else commands.mask_command(text)


def _mask_script(text: str) -> str:
    """Startup files and hooks have secrets in many languages, so hide the rest of a line that may have one."""
    if text.startswith("#") and not re.match(r"#(?:!|include|clear)", text):
        return f"# {HIDDEN}"
    variable = re.match(_FIRST_VARIABLE, text) or re.search(_ANY_VARIABLE, text)
    start = text[: variable.start()] if variable else text
    if re.search(_SECRET_WORD, start):
        program = re.match(r"[\w./:-]{1,80}(?= )|", text)
        return f"{_mask_tokens(program[0] if program else '')} {HIDDEN}".lstrip()
    rest = variable[0] + HIDDEN if variable else ""
    return _mask_tokens(start) + rest


def _mask_tokens(text: str) -> str:
    return re.sub(TOKEN, commands.MASK, commands.mask_command(text))


def _mask_unit(text: str) -> str:
    name, _equals, value = text.partition("=")
    if name.strip() == "Environment":
        return f"{name}={_mask_script(value.strip())}"
    if re.match(r"SetCredential|StandardInput(?:Text|Data)", name):
        return f"{name}={HIDDEN}"
    return commands.mask_command(text)


def _mask_sudoers(text: str) -> str:
    # The word after NOPASSWD: looks like a password, so mask only the text between the elements of the syntax.
    parts = re.split(_SUDOERS_SYNTAX, text)
    parts[::2] = map(_mask_sudoers_command, parts[::2])
    return "".join(parts)


def _mask_sudoers_command(text: str) -> str:
    command = re.sub(r"\\([:=,])", r"\1", text)
    masked = commands.mask_command(command)
    return text if masked == command else masked


def _mask_pam(text: str) -> str:
    """The arguments of a module can be passwords, or the command line of pam_exec."""

    def mask_value(argument: re.Match[str]) -> str:
        is_plain = re.fullmatch(_PLAIN_VALUE, argument[2]) and not re.search(r"(?i)pass|pw|secret|key|pin", argument[1])
        return argument[0] if is_plain else f"{argument[1]}={HIDDEN}"

    rule = re.match(r"-?(?:auth|account|password|session) +(?:\w+|\[[\w =]*\]) +\S+", text)
    start = rule[0] if rule else ""
    arguments = text[len(start) :]
    if re.search(r"""\[|["']""", arguments):
        # Such an argument can contain blanks.
        return start + _mask_script(arguments)
    return start + _mask_tokens(re.sub(r"(?<!\S)([\w-]+)=(\S+)", mask_value, arguments))


def _mask_key(text: str) -> str:
    """Return a key's options, type, fingerprint (as in `ssh-keygen -l`) and comment."""
    without_values = re.sub(_QUOTED, lambda value: "_" * len(value[0]), text)
    key = re.search(_KEY, without_values)
    try:
        blob = base64.b64decode(key[2] if key else "", validate=True)
    except binascii.Error:
        blob = b""
    if not key or not blob:
        return f"{HIDDEN} (not a key)"
    options = re.sub(rf"(?i)(?:(from|principals|expiry-time)=)?{_QUOTED}", _mask_key_option, text[: key.start()])
    digest = base64.b64encode(hashlib.sha256(blob).digest()).decode().rstrip("=")
    return f"{options}{key[1]} SHA256:{digest}{text[key.end() :]}"


def _mask_key_option(value: re.Match[str]) -> str:
    return value[0] if value[1] else HIDDEN


def _mask_sshd(text: str) -> str:
    condition, _newline, setting = text.rpartition("\n")
    if re.search(_KEY, setting):
        shown = _mask_key(setting)
    elif parts := re.fullmatch(r"([A-Za-z]\w{1,40})[ =]+(.*)", setting):
        # Keywords such as PasswordAuthentication look like the names of secrets.
        mask = _mask_script if parts[1].lower() == "setenv" else _mask_tokens
        shown = f"{parts[1]} {mask(parts[2])}"
    else:
        shown = _mask_script(setting)
    return f"{condition}: {shown}" if condition else shown


_MASKS: dict[Syntax, Callable[[str], str]] = {
    Syntax.CRONTAB: _mask_job,
    Syntax.JOB: _mask_job,
    Syntax.AT_JOB: _mask_job,
    Syntax.SCRIPT: _mask_script,
    Syntax.SETTINGS: _mask_script,
    Syntax.SUDOERS: _mask_sudoers,
    Syntax.UNIT: _mask_unit,
    Syntax.KEYS: _mask_key,
    Syntax.SSHD: _mask_sshd,
    Syntax.PAM: _mask_pam,
}
