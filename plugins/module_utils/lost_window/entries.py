# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find audit entries in log lines, and read their fields.

An entry of a device with ``log_raw`` contains live tokens and secrets. A value that could be one is read only with
`get_digest`. Sources: Vault's documentation of the audit log schema, and the logs of Vault 1.21 and OpenBao 2.6.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple, Optional, Union

from ..base.times import parse_exact_time
from ..base.untrusted import load_object_at
from ..logs.search_queries import MESSAGE_FIELDS

HMAC = re.compile(r"hmac-sha256:[0-9a-f]{64}")
MAX_TEXT = 1024
"""Maximum number of characters of a path or a name."""

_TOKEN = re.compile(r"hv[sbr]\.[\w-]{20,}|\b[sbr]\.[A-Za-z0-9]{24,}")
_ENTRY_START = re.compile(r'\{"(?:auth|time|request|error)":')
_MESSAGES = (*MESSAGE_FIELDS, "line")
_FIELDS = {"time", "type", "auth", "request", "response", "error", "forwarded", "forwarded_from"}
_DIGEST_KEY = os.urandom(32)
_EMPTY: Mapping[str, Any] = {}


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


def get_digest(parent: Mapping[str, Any], name: str) -> str:
    """Return the HMAC in a field, or the `digest` of a value in clear text. Empty if it is missing or redacted."""
    value = parent.get(name)
    if not isinstance(value, str) or not value:
        return ""
    return value if HMAC.fullmatch(value) else "" if "REDACTED" in value else digest(value)


def digest(value: str) -> str:
    """Return a keyed hash that replaces a value in clear text. It can be compared only within this process."""
    return "clear:" + hashlib.blake2b(value.encode(errors="replace"), key=_DIGEST_KEY, digest_size=16).hexdigest()


def is_raw(entry: Entry) -> bool:
    """Return whether the entry has its token in clear text."""
    return get_digest(entry.request, "client_token").startswith("clear:")


def parse_entry(record: Union[str, Mapping[str, Any]]) -> Optional[Entry]:
    """Return the audit entry in a line or in a backend's document. None for another line or a read request.

    The entry can follow a prefix, or be the message of a log shipper's record.

    Raises:
        CutLineError: the line contains an incomplete entry.
    """
    document = _decode(record) if isinstance(record, str) else record
    is_wrapped = not isinstance(document.get("request"), dict)
    envelope = document if is_wrapped or not document.keys() <= _FIELDS else _EMPTY
    if is_wrapped:
        document = _decode(next((text for name in _MESSAGES if isinstance(text := envelope.get(name), str)), ""))
    request, kind = get_object(document, "request"), document.get("type")
    if kind not in ("request", "response") or not (request_id := get_text(request, "id")):
        return None
    if (time := parse_exact_time(document.get("time") or document.get("@timestamp"))) < 1:
        raise CutLineError
    response = get_object(document, "response")
    data = get_object(response, "data")
    status = data.get("http_status_code")
    has_failed = bool(document.get("error")) or ("error" in data and len(data) < 3)
    has_failed = has_failed or (isinstance(status, int) and status >= 400)
    auth = get_object(document, "auth")
    return Entry(request_id, time, kind == "response", has_failed, auth, request, response, envelope)


def _decode(line: str) -> Mapping[str, Any]:
    # Skip the lines of other programs without parsing them.
    if "operation" not in line and "hmac-sha256" not in line:
        return _EMPTY
    # The request of a plain read adds nothing to its response, and such requests are almost half of a log.
    is_read_request = '"operation":"read"' in line and '"type":"response"' not in line and line.endswith(("}", "}\n"))
    if is_read_request and not ("creds/" in line or "snapshot" in line or "callback" in line):
        return _EMPTY
    for start in _find_starts(line):
        if (document := load_object_at(line, start)) is not None:
            return document
    if _ENTRY_START.search(line) or "hmac-sha256" in line:
        raise CutLineError
    return _EMPTY


def _find_starts(line: str) -> Iterator[int]:
    if (first := line.find("{")) >= 0:
        yield first
        # After a crash, the next entry continues the cut line.
        if starts := [match.start() for match in _ENTRY_START.finditer(line, first + 1)]:
            yield from starts[:4]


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
