# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a server's log for the reason why the server does not serve requests.

The audit, seal and start patterns were tested with text logs of Vault 1.21 and OpenBao 2.6. The other patterns and the
JSON format were not tested with a server.
"""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
from contextlib import suppress

from ..base.errors import ConfigError
from ..base.hiding.command_output import hide_arguments
from ..base.hiding.redaction import HIDDEN, Redactor, describe_command, hide_in_file
from ..base.untrusted import load_json, sanitize

HALF_INITIALIZED = (
    "The initialization was interrupted, so the server cannot use its data. Stop Vault on that node, move its data "
    "aside, and start Vault."
)
_CAUSES = (
    ("barrier reports initialized but no seal configuration found", "no seal configuration", HALF_INITIALIZED),
    (r"^\[ERROR\] core: start: ", "core: start: ", "The server exits when it starts. Correct the error that it logs."),
    (
        "failed to setup audit table",
        "failed to create audit entry|sanity check failed|syslog",
        (
            "An audit device cannot be opened, so no node can become the leader. Make the device's target "
            "available on every node. Do not disable the audit device."
        ),
    ),
    (
        "failed to audit request",
        "dial |no space left|broken pipe|i/o timeout",
        (
            "The audit devices cannot log, so Vault refuses every request. Make the devices' targets available on "
            "every node. Do not disable any audit device."
        ),
    ),
    (
        "failed to decrypt (encrypted stored )?keys|error decrypting data encryption key",
        "error decrypting",
        "The seal cannot decrypt the keys of the snapshot. Give every node access to the snapshot's seal key.",
    ),
    (
        "failed to set up declarative plugins",
        "declarative plugins",
        "A plugin stanza does not match the snapshot's plugin catalog. Use the plugin stanzas of the source cluster.",
    ),
    ("no space left on device", "no space left", "A disk is full. Free up space."),
    (
        "tls: unrecognized name",
        "tls: unrecognized name",
        "A node has lost its Raft connection. Restart Vault on all nodes simultaneously.",
    ),
)
"""Pattern of each cause, pattern of the line with its details, and advice. Earlier causes can lead to later ones."""

ADVICE = tuple(advice for _pattern, _details, advice in _CAUSES)
# Servers quote connection strings without a scheme and shortened tokens, which `redaction` does not recognize.
_SECRETS = re.compile(
    r"""\b(?:hv)?[sbr]\.[\w-]{20,}|(?<!\S)[^\s:]*:\S*@|"""
    r"""(?:password|pwd|token|secret)\\?"?(?:=|: ?(?=\\?"))(?:\\?"[^"]*"|'[^']*'|\S+)""",
    re.IGNORECASE,
)
_RECORD = re.compile(r"\[(?:ERROR|WARN|INFO|DEBUG|TRACE)\] .*")
# The server prints these lines without a level. An error in the syntax of its configuration could quote a secret.
_START_ERROR = re.compile(r"Error (initializing|parsing Seal configuration|configuring seal|creating KMS)\b")
_STARTED = re.compile(r"==> \w+ server started!")
_START_PREFIX = "[ERROR] core: start: "
_SERVER_ERROR = re.compile(r"\[(ERROR|WARN)\] +(core|audit|storage|seal|failed to unseal)\b")
_REQUEST_PATH = re.compile(r'\b(?:request_)?path=(?:"(?:[^"\\]|\\.)*"|\S*)')


def search_log(command: str) -> dict[str, str]:
    """Run a command that prints a server's log, without a shell. Return `find_cause`. Raises ConfigError."""
    try:
        argv = [os.path.expanduser(os.path.expandvars(word)) for word in shlex.split(command)] or [""]
    except ValueError as error:
        raise ConfigError(f"Cannot parse the command: {error}. Correct its quotes.") from None
    failure = f"Cannot run {describe_command(shlex.split(command)[:1])}"
    if not shutil.which(argv[0]):
        raise ConfigError(f"{failure}: the program was not found. The command does not run in a shell.")
    try:
        # pylint: disable-next=ansible-bad-function
        process = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, check=False, timeout=120)
    except OSError as error:
        raise ConfigError(f"{failure}: {error.strerror}.") from None
    except subprocess.TimeoutExpired:
        raise ConfigError(f"{failure}: it did not end within 120 s. It must print the log, not follow it.") from None
    output, errors = (stream.decode(errors="replace") for stream in (process.stdout, process.stderr))
    if process.returncode or not (output + errors).strip():
        reason = hide_credentials(Redactor({"command": command}).text(errors)) or "no message"
        raise ConfigError(f"The command printed no log (exit code {process.returncode}: {reason}).")
    return find_cause(output + errors)


def find_cause(log: str) -> dict[str, str]:
    """Return ``cause`` (one of ADVICE, or empty) and ``line`` (the evidence, or else the server's last error)."""
    lines: list[str] = []
    for record in reversed(_parse_records(log)):
        # Ignore errors from before the last successful start, because they are already resolved.
        if re.match(r"\[INFO\] +core: post-unseal setup complete", record):
            break
        # Skip errors from secrets engines, which may contain secrets. Remove request paths, which any client can set.
        if _SERVER_ERROR.match(record):
            lines.append(_REQUEST_PATH.sub("", record))
    for pattern, details, advice in _CAUSES:
        if line := _find_line(lines, pattern):
            return {"cause": advice, "line": _find_line(lines, details) or line}
    return {"cause": "", "line": _find_line(lines, r"^\[ERROR")}


def _parse_records(log: str) -> list[str]:
    """Return each record as one line that begins with its level."""
    records: list[str] = []
    for line in re.sub(r"\n[ \t]+\|?", " ", log).split("\n"):
        if line.startswith("{"):
            with suppress(ValueError, LookupError):
                item = load_json(line)
                records.append(
                    f"[{str(item['@level']).upper()}] {item['@module']}: {item['@message']} {item.get('error', '')}"
                )
        elif line.startswith("Failed to initiate raft retry join"):
            # The server prints this line without a level, and exits.
            records.append(f"[ERROR] core: {line}")
        elif _START_ERROR.match(line):
            records.append(_START_PREFIX + line)
        elif _STARTED.match(line):
            records = [record for record in records if not record.startswith(_START_PREFIX)]
        elif match := _RECORD.search(line):
            records.append(match[0])
    return records


def hide_credentials(text: str) -> str:
    """Return one short, printable line without tokens and passwords."""
    return str(sanitize(hide_in_server_error(text), str))


def hide_in_server_error(text: str) -> str:
    """Return an error of a server as one line, without tokens and passwords."""
    line = _SECRETS.sub(HIDDEN, " ".join(hide_arguments(text).split()))
    return hide_in_file(Redactor(None).text(line), is_message=True)


def _find_line(lines: list[str], pattern: str) -> str:
    return next((hide_credentials(line) for line in lines if re.search(pattern, line)), "")
