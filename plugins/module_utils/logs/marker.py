# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log a line with a unique ID through the normal logging path, to the journal, a file or a listener.

Sources: systemd's "Native Journal Protocol"; Kubernetes' format of container logs, "CRI logging"; RFC 5424 and
RFC 6587 for syslog; the OTLP specification, "JSON Protobuf Encoding".
"""

from __future__ import annotations

import json
import os
import re
import secrets
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from typing import NamedTuple, Union

from ..base.disk.directories import open_directory
from ..base.disk.paths import open_file, split
from ..base.errors import LogsError
from ..base.times import format_exact_time
from ..net import http_api, transport
from ..net.addresses import format_host_port

JOURNAL = "/run/systemd/journal/socket"
PREFIX = "custodes-marker-"
"""Start of each ID from new_marker(). Such an ID counts only as part of the complete message."""
FILE_NAME = "custodes-marker"
"""Part of the name of each file that is created only for marker lines."""
_TIMEOUT = 10
_MAX_RESPONSE = 4096

_QUESTION = re.compile(
    r"""\bquery[\\"' ]*[=:]|\bq=|\bsource\[|/_search|\bCOMMAND=|\bInvoked with |did not return the line """
)
"""Text that precedes a marker in a logged search: in a query log, an access log, sudo's log or Ansible's log."""


def new_marker() -> str:
    """Return a unique ID that cannot be guessed."""
    return f"{PREFIX}{secrets.token_hex(16)}"


def is_marker_line(record: object, marker: str, field: str = "") -> bool:
    """Return whether a line or a parsed record is the marker line, and not a line that only mentions the marker."""
    if isinstance(record, dict):
        return any(is_marker_line(value, marker, name) for name, value in record.items())
    if isinstance(record, list):
        return any(is_marker_line(value, marker, field) for value in record)
    before, found, _after = str(record).partition(format_message(marker) if marker.startswith(PREFIX) else marker)
    return bool(found) and not _QUESTION.search(f"{field}={before}")


class Journal:
    """The systemd journal."""

    def describe(self) -> str:
        """Return the destination as text for people."""
        return "the journal"

    def check(self) -> None:
        """Raise LogsError if no line could be logged. Writes nothing."""
        with _connect_to_journal(JOURNAL):
            pass

    def send(self, marker: str) -> float:
        """Log the line, and return the time in seconds since the epoch. Raises LogsError."""
        return write_to_journal(marker)


class File(NamedTuple):
    """A log file. It has the methods of Journal."""

    path: str
    line_format: str

    def describe(self) -> str:
        return self.path

    def check(self) -> None:
        if not self._can_be_created():
            _append(self.path, b"", 0)

    def send(self, marker: str) -> float:
        return append_to_file(marker, self.path, self.line_format)

    def _can_be_created(self) -> bool:
        parent, _name = split(self.path)
        with suppress(OSError), open_directory(parent):
            return not os.path.lexists(self.path) and os.access(parent, os.W_OK)
        return False


class Listener(NamedTuple):
    """An input of the `kind` syslog or opentelemetry on this host, without TLS. It has the methods of Journal."""

    kind: str
    host: str
    port: int
    framing: str

    def describe(self) -> str:
        return f"{self.kind} port {self.port}"

    def check(self) -> None:
        """Check nothing, because a deployment in check mode has not started the listener."""

    def send(self, marker: str) -> float:
        now = time.time()
        try:
            if self.kind == "syslog":
                self._send_syslog(format_message(marker), now)
            else:
                self._send_otlp(format_message(marker), now)
        except transport.HttpError as error:
            raise self._explain(error.reason) from error
        except OSError as error:
            raise self._explain(error.strerror or str(error)) from error
        return now

    def _send_syslog(self, text: str, now: float) -> None:
        message = f"<14>1 {format_exact_time(now)} {socket.gethostname()} custodes - - - {text}".encode()
        frame = b"%d %s" % (len(message), message) if self.framing == "octet_counting" else message + b"\n"
        with socket.create_connection((self.host, self.port), _TIMEOUT) as connection:
            connection.sendall(frame)

    def _send_otlp(self, text: str, now: float) -> None:
        record = {"timeUnixNano": str(int(now * 1e9)), "body": {"stringValue": text}}
        body = json.dumps({"resourceLogs": [{"scopeLogs": [{"logRecords": [record]}]}]}).encode()
        url = f"http://{format_host_port(self.host, self.port)}/v1/logs"
        response = http_api.request("POST", url, _TIMEOUT, _MAX_RESPONSE, body, {"Content-Type": "application/json"})
        if response.status != HTTPStatus.OK:
            raise self._explain(f"HTTP status {response.status}")

    def _explain(self, reason: str) -> LogsError:
        return LogsError(
            f"Cannot send a line to the {self.describe()} of {self.host}: {reason}. Nothing was changed. Check that "
            "Fluent Bit runs: systemctl status fluent-bit."
        )


Destination = Union[Journal, File, Listener]


def write_to_journal(marker: str, path: str = JOURNAL) -> float:
    """Log the line as the program ``custodes``; return the time in seconds since the epoch. Raises LogsError."""
    now = time.time()
    fields = f"MESSAGE={format_message(marker)}\nPRIORITY=6\nSYSLOG_IDENTIFIER=custodes\n"
    with _connect_to_journal(path) as journal:
        journal.send(fields.encode())
    return now


@contextmanager
def _connect_to_journal(path: str) -> Iterator[socket.socket]:
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
            journal.settimeout(_TIMEOUT)
            journal.connect(path)
            yield journal
    except OSError as error:
        raise LogsError(
            f"Cannot log to the journal at {path}: {error.strerror or error}. Is systemd-journald running? On a host "
            "without journald, specify a file that Fluent Bit reads."
        ) from error


def append_to_file(marker: str, path: str, line_format: str = "plain") -> float:
    """Append the line to the file, and create the file if needed; return the time. Raises LogsError.

    Args:
        path: path of a regular file in an existing directory. Symbolic links are not followed.
        line_format: plain, or cri for the format of container logs.
    """
    now = time.time()
    stamp = format_exact_time(now, "microseconds")
    line = (
        f"{stamp} stdout F {format_message(marker)}\n"
        if line_format == "cri"
        else f"{stamp} {format_message(marker)}\n"
    )
    _append(path, line.encode(), os.O_CREAT)
    return now


def _append(path: str, data: bytes, flags: int) -> None:
    try:
        handle = open_file(path, os.O_WRONLY | os.O_APPEND | flags, 0o644)
        try:
            # Use a single write so that the line is not interleaved with output from other programs.
            os.write(handle, data)
        finally:
            os.close(handle)
    except OSError as error:
        raise LogsError(
            f"Cannot append a line to {path}: {error.strerror}. Specify a regular file in an existing directory. "
            "The file must be one that Fluent Bit reads, and must not be a symbolic link."
        ) from error


def format_message(marker: str) -> str:
    """Return the text of the marker line."""
    return f"custodes: log delivery check {marker}"
