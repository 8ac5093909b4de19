# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find audit entries in log lines, and read their fields.

An entry of a device with ``log_raw`` contains live tokens and secrets. A value that could be one is read only with
`get_digest`. Sources: Vault's documentation of the audit log schema, and the logs of Vault 1.21 and OpenBao 2.6.
"""

from __future__ import annotations

import hmac
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from enum import Enum
from typing import Any, NamedTuple, Optional, Union

from ...base.times import parse_exact_time
from ...base.untrusted import read_object_at
from ...logs.backends.search_queries import MESSAGE_FIELDS

HMAC = re.compile(r"hmac-sha256:[0-9a-f]{64}")
MAX_TEXT = 1024
"""Maximum number of characters of a path or a name."""

_TOKEN = re.compile(r"hv[sbr]\.[\w-]{20,}|\b[sbr]\.[A-Za-z0-9]{24,}")
_ENTRY_START = re.compile(r'\{\s*"(?:auth|time|type|request|error)"\s*:')
# The quotes can be escaped, or be those of Python.
_WHOLE = re.compile(r"""hmac-sha256:|\b(?:client_token_accessor|mount_accessor)\\*["']\s*:""")
_PART = re.compile(r'hmac-sha256|\{\s*\\*"(?:auth|time|request|error)\\*"\s*:|"type\\*":\\*"re(?:quest|sponse)\\*"')
_BLOB = re.compile(r"\[[\d.]+[BKMG] blob data\]\s*$")
_MAX_ATTEMPTS = _MAX_DEPTH = 8
_MESSAGES = (*MESSAGE_FIELDS, "line")
_EXPORTED_TEXTS = ("line", "_raw", "textPayload")
"""Fields in which the exports of Loki, Splunk and Google Cloud have a line, which can be a log shipper's record."""
_EXPORTED_RECORDS = ("hits", "_source", "data", "result", "results", "events", "jsonPayload")
"""Fields in which the exports of log stores have their records."""
_FIELDS = {"time", "type", "auth", "request", "response", "error", "forwarded", "forwarded_from", "forwarding"}
_DIGEST_KEY = os.urandom(32)
_EMPTY: Mapping[str, Any] = {}

Record = Union[str, Mapping[str, Any]]
"""A line, or a document of a backend or a log shipper."""


class Entry(NamedTuple):
    """One request or response. The mappings are untrusted, and must not be stored.

    Attributes:
        time: Unix time on the node that wrote the entry.
        envelope: the log shipper's record around the entry. Empty for a line as Vault wrote it.
    """

    id: str
    time: float
    is_response: bool
    has_failed: bool
    auth: Mapping[str, Any]
    request: Mapping[str, Any]
    response: Mapping[str, Any]
    envelope: Mapping[str, Any]


class Unread(Enum):
    """A reason why a line may hide an entry."""

    CUT = "cut"
    CONTINUED = "cut, and continued by a complete entry"
    OMITTED = "omitted by journalctl"
    UNKNOWN_FORMAT = "in an unknown format"


Found = Iterator[Union[Entry, Unread]]


class CutLineError(ValueError):
    """A line contains a part of an audit entry."""


def get_object(parent: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    """Return a field that is an object, or an empty mapping."""
    value = parent.get(name)
    return value if isinstance(value, dict) else _EMPTY


def get_text(parent: Mapping[str, Any], name: str) -> str:
    """Return a field that is never secret, as printable text of a limited length. Empty if it is not a string."""
    value = parent.get(name)
    return clean_text(value) if isinstance(value, str) else ""


def clean_text(value: str) -> str:
    """Return printable text of a limited length, without any token that a user has pasted into a path."""
    text = (_TOKEN.sub("********", value) if len(value) > 22 and "." in value else value)[:MAX_TEXT]
    return text if text.isprintable() else ascii(text)[1:-1]


def is_unaltered(text: str) -> bool:
    """Return whether `clean_text` has certainly not masked, escaped or cut a text."""
    return len(text) < MAX_TEXT and "\\" not in text and "********" not in text


def get_digest(parent: Mapping[str, Any], name: str) -> str:
    """Return the HMAC in a field, or the `digest` of a value in clear text. Empty if it is missing or redacted."""
    value = parent.get(name)
    if not isinstance(value, str) or not value:
        return ""
    return value if HMAC.fullmatch(value) else "" if "REDACTED" in value else digest(value)


def digest(value: str) -> str:
    """Return a keyed hash that replaces a value in clear text. It can be compared only within this process."""
    return "clear:" + hmac.digest(_DIGEST_KEY, value.encode(errors="replace"), "sha256")[:16].hex()


def is_raw(entry: Entry) -> bool:
    """Return whether Vault wrote the entry's token in clear text. The log pipeline may have replaced it since."""
    is_replaced = str(entry.request.get("client_token")).startswith("[REDACTED:vault_token]")
    return is_replaced or get_digest(entry.request, "client_token").startswith("clear:")


def is_docker_record(record: Mapping[str, Any]) -> bool:
    """Return whether a record is from Docker's own log file."""
    return record.keys() - {"attrs"} == {"log", "stream", "time"}


def read_message(record: Mapping[str, Any]) -> Optional[str]:
    """Return the line in a log shipper's record. The journal has a list for bytes, and for a repeated field."""
    if isinstance(value := record.get("MESSAGE"), list):
        with suppress(TypeError, ValueError):
            return bytes(value).decode(errors="replace")
        with suppress(TypeError):
            return "\n".join(value)
    return next((text for name in _MESSAGES if isinstance(text := record.get(name), str)), None)


def parse_entry(record: Record) -> Optional[Entry]:
    """Return the first audit entry in a record. None for another line or a read request.

    Raises:
        CutLineError: the record has no entry that can be read, but may hide one.
    """
    found = list(find_entries(record))
    if (entry := next((one for one in found if isinstance(one, Entry)), None)) is None and found:
        raise CutLineError
    return entry


def find_entries(record: Record) -> Found:
    """Yield the audit entries in a record without plain read requests, and the reason for each unreadable part.

    An entry can follow a prefix, be the message of a log shipper's record, or be in the export of a log store.
    """
    return _search_text(record, _EMPTY, 0) if isinstance(record, str) else _search_document(record, _EMPTY, 0)


def _is_plain_read(text: str) -> bool:
    """Return whether a read request adds nothing to its response. Such requests are almost half of a log."""
    return not ("creds/" in text or "snapshot" in text or "callback" in text)


def _search_text(text: str, envelope: Mapping[str, Any], depth: Optional[int]) -> Found:
    """Search a line. `depth` counts the layers of an export, and is None in the message of a shipper's record."""
    # Skip the lines of other programs, and read requests in Vault's own spelling, without parsing them.
    if "operation" not in text and '"MESSAGE"' not in text and not _PART.search(text):
        yield from [Unread.OMITTED] if "blob data" in text and _BLOB.search(text) else ()
        return
    if '"operation":"read"' in text and '"type":"response"' not in text and text.endswith(("}", "}\n")):
        is_single = text.count('"operation":') == 1 and text.count('"auth":{') <= 1 and '"type":"request"' in text
        if is_single and _is_plain_read(text):
            return
    end, attempts, is_cut = 0, 0, False
    start = text.find("{")
    while start >= 0 and attempts < _MAX_ATTEMPTS:
        found = read_object_at(text, start)
        # After a crash, the next entry continues the cut line. The objects inside a cut entry are no records.
        if found and (not attempts or _is_entry(found[0])):
            is_cut = is_cut or bool(start and _PART.search(text, end, start))
            yield from _search_document(found[0], envelope, depth)
            end, start = found[1], text.find("{", found[1])
        else:
            attempts += 1
            start = match.start() if (match := _ENTRY_START.search(text, start + 1)) else -1
    if _PART.search(text, end) or (attempts and '"MESSAGE"' in text[end:]):
        yield Unread.CUT
    elif is_cut:
        yield Unread.CONTINUED


def _is_entry(document: Mapping[str, Any]) -> bool:
    return isinstance(document.get("request"), dict) and document.get("type") in ("request", "response")


def _search_document(document: Mapping[str, Any], envelope: Mapping[str, Any], depth: Optional[int]) -> Found:
    """Search only known fields. Another field can contain text that the client of any program has sent."""
    if _is_entry(document):
        if found := _read_entry(document, envelope or (_EMPTY if document.keys() <= _FIELDS else document)):
            yield found
        return
    if depth is not None and depth < _MAX_DEPTH:
        # The fields of the outer record cannot be set by the writer of the inner one.
        envelope = {**document, **envelope}
        has_message = bool(document.keys() & MESSAGE_FIELDS)
        if parts := [] if has_message else _list_exported(document):
            for part in parts:
                if isinstance(part, str):
                    yield from _search_text(part, envelope, depth + 1)
                else:
                    yield from _search_document(part, {**part, **envelope}, depth + 1)
            return
        if (message := read_message(document)) is None and "MESSAGE" in document:
            yield Unread.OMITTED
            return
        if message is not None:
            yield from _search_text(message, envelope, None)
            # A shipper can keep a copy of the entry beside the message.
            if _PART.search(message) or _WHOLE.search(message):
                return
    if _WHOLE.search(str(document)):
        yield Unread.UNKNOWN_FORMAT


def _list_exported(document: Mapping[str, Any]) -> list[Record]:
    parts: list[Record] = [text for name in _EXPORTED_TEXTS if isinstance(text := document.get(name), str)]
    if not parts and isinstance(rows := document.get("values"), list):
        # Loki's API has pairs of a time and a line.
        parts = [text for row in rows if isinstance(row, list) for text in row[1:2] if isinstance(text, str)]
    # In a record that a shipper has parsed, these fields belong to the program that wrote it.
    for name in () if parts or document.keys() & {"@timestamp", "time", "host"} else _EXPORTED_RECORDS:
        value = document.get(name)
        parts += [one for one in (value if isinstance(value, list) else [value]) if isinstance(one, dict)]
    return parts


def _read_entry(document: Mapping[str, Any], envelope: Mapping[str, Any]) -> Union[Entry, Unread, None]:
    request, kind = document["request"], document["type"]
    if kind == "request" and request.get("operation") == "read" and _is_plain_read(str(document)):
        return None
    request_id, time = get_text(request, "id"), parse_exact_time(document.get("time") or document.get("@timestamp"))
    # Vault logs some requests that change nothing, such as path-help, without an ID.
    if not request_id and request.get("operation") not in ("create", "update", "patch", "delete"):
        return None
    if not request_id or time < 1:
        return Unread.CUT
    response = get_object(document, "response")
    data = get_object(response, "data")
    status = data.get("http_status_code")
    # A standby that passes a request on logs an error, or since OpenBao 2.8 this flag. The leader logs the result.
    is_passed_on = document.get("forwarding") in (True, "true")
    has_failed = bool(document.get("error")) or is_passed_on or ("error" in data and len(data) < 3)
    has_failed = has_failed or (isinstance(status, int) and status >= 400)
    auth = get_object(document, "auth")
    return Entry(request_id, time, kind == "response", has_failed, auth, request, response, envelope)


def list_pairs(entry: Entry) -> Iterator[tuple[str, str]]:
    """Yield the digests of each token or secret ID that the entry shows together with its accessor."""
    request, response = entry.request, entry.response
    token = get_digest(request, "client_token")
    pairs = [(token, get_digest(request, "client_token_accessor"))]
    if response and not entry.has_failed:
        sent, data = get_object(request, "data"), get_object(response, "data")
        # If a login carries an old token, OpenBao logs that token with the new accessor.
        if (auth := get_object(response, "auth")) and (issued := get_digest(auth, "client_token")) != token:
            pairs.append((issued, get_digest(auth, "accessor")))
        if wrapping := get_object(response, "wrap_info"):
            pairs.append((get_digest(wrapping, "token"), get_digest(wrapping, "accessor")))
        # A client can add any field to a request, and controls the content of a secret or of a wrapped response.
        path = str(request.get("path"))
        if path == "auth/token/lookup":
            pairs.append((get_digest(sent, "token"), get_digest(data, "accessor")))
        elif request.get("mount_type") == "approle":
            secret_id = get_digest(sent if path.endswith("/secret-id/lookup") else data, "secret_id")
            pairs.append((secret_id, get_digest(data, "secret_id_accessor")))
    return (pair for pair in pairs if pair[0] and pair[1])
