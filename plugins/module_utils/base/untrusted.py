# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read JSON from stores, servers and files, with limits on its size, depth and numbers, and with checked types.

This is the only file of the collection that calls the JSON parser. It uses only the standard library.
"""

from __future__ import annotations

import gzip
import io
import json
import os
import re
import sys
from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Any

MAX_ITEMS = 256
MAX_TEXT_LENGTH = 512
MAX_NUMBER = 2**37
"""Upper limit for numeric values, chosen so that each value can be converted to a date."""


MAX_BYTES = 64 * 1024 * 1024
"""Default size limit of a document in bytes."""
MAX_DEPTH = 100
"""Maximum number of nested lists and objects. Recursive code such as `copy.deepcopy` can process this depth."""
MAX_VALUES = 1_000_000
"""Maximum number of values for `check_value_count`. A value needs up to about 200 bytes of memory."""
MAX_DIGITS = 300
"""Maximum number of characters in an integer. Every such integer can be converted to a float."""
MAX_TIME = 2**37
"""Upper limit of Unix times, in the year 6325. Date arithmetic with a smaller time does not overflow."""

_DECODER = json.JSONDecoder(strict=False)
_MAX_LINE_BYTES = 64 * 1024
_TYPE_NAMES = {
    dict: "an object",
    list: "a list",
    str: "a string",
    bool: "a boolean",
    int: "an integer",
    float: "a number",
    type(None): "null",
}


def sanitize(value: object, schema: Any) -> Any:
    """Return the value with the structure of the schema. Missing and invalid values become empty or zero.

    Args:
        value: any JSON value.
        schema: `str`, `int`, ``[schema]`` for a list, ``{str: schema}`` for a map, or a dict of field schemas.
    """
    if schema is str:
        text = value[:MAX_TEXT_LENGTH] if isinstance(value, str) else ""
        return text if text.isprintable() else re.sub(r"[^ -~]", "?", text)
    if schema is int:
        return int(value) if isinstance(value, (int, float)) and 0 <= value < MAX_NUMBER else 0
    if isinstance(schema, list):
        return [sanitize(item, schema[0]) for item in value[:MAX_ITEMS]] if isinstance(value, list) else []
    fields = value if isinstance(value, dict) else {}
    if str in schema:
        return {sanitize(key, str): sanitize(item, schema[str]) for key, item in islice(fields.items(), MAX_ITEMS)}
    return {name: sanitize(fields.get(name), field_schema) for name, field_schema in schema.items()}


class DataError(ValueError):
    """The data is invalid. The message is a clause such as ``it is nested too deeply``, and quotes no value."""


class TooLargeError(DataError):
    """Compressed data would fill the memory."""

    def __init__(self) -> None:
        super().__init__(f"it decompresses to more than {MAX_BYTES // 2**20} MiB")


class ExactFloat(float):
    """A number with the digits that its document has, which `dump_exact_json` writes again."""

    def __init__(self, text: str = "0.0") -> None:
        _parse_float(text)
        self.text = text


def dump_exact_json(value: object, indent: int | None = None) -> str:
    """Return JSON with sorted keys, in which each `ExactFloat` has its original digits."""
    # The encoder has no hook for numbers, so they pass through it as strings with a mark that no value can have.
    mark = os.urandom(16).hex()

    def mark_numbers(item: object) -> object:
        if isinstance(item, Mapping):
            return {key: mark_numbers(child) for key, child in item.items()}
        if isinstance(item, (list, tuple)):
            return [mark_numbers(child) for child in item]
        return mark + item.text if isinstance(item, ExactFloat) else item

    first, *rests = json.dumps(mark_numbers(value), indent=indent, sort_keys=True).split(f'"{mark}')
    return first + "".join(rest.replace('"', "", 1) for rest in rests)


def gunzip(data: bytes) -> bytes:
    """Return the content of gzip data, which may have MAX_BYTES. Raises TooLargeError, and the errors of gzip."""
    with gzip.GzipFile(fileobj=io.BytesIO(data)) as file:
        content = file.read(MAX_BYTES + 1)
    if len(content) > MAX_BYTES:
        raise TooLargeError
    return content


def load_json(
    data: bytes | str,
    schema: Any = object,
    *,
    max_bytes: int = MAX_BYTES,
    surrogates: bool = False,
    nan: bool = False,
    unique: bool = False,
    exact: bool = False,
) -> Any:
    """Parse a JSON document.

    Args:
        data: the document, as text or in UTF-8.
        schema: the expected types. See `check_types`.
        max_bytes: size limit in bytes, or in characters if `data` is text.
        surrogates: accept lone surrogates, which Python uses for file names that are not valid UTF-8.
        nan: accept NaN and Infinity. Use this only if you check the range of every number that you use.
        unique: refuse duplicate keys. A person would read the first value, but the parser keeps the last.
        exact: return decimals as `ExactFloat`. Use this for the value of a secret.

    Raises:
        DataError: the document is invalid, exceeds a limit, contains NaN or Infinity, or has a wrong type.
    """
    if len(data) > max_bytes:
        raise DataError(f"it is larger than {max_bytes} bytes")
    try:
        text = data if isinstance(data, str) else data.decode()
        parse_float = float if nan else _parse_float
        value = json.loads(
            text,
            parse_int=_parse_int,
            parse_float=ExactFloat if exact else parse_float,
            parse_constant=parse_float,
            object_pairs_hook=_refuse_duplicates if unique else None,
        )
        if text.count("{") + text.count("[") > MAX_DEPTH:
            _check_depth(value)
        if not surrogates and ("\\ud" in text or "\\uD" in text):
            json.dumps(value, ensure_ascii=False).encode()
    except RecursionError:
        raise DataError("it is nested too deeply") from None
    except (UnicodeError, json.JSONDecodeError) as error:
        raise DataError(str(error)) from error
    check_types(value, schema)
    return value


def _refuse_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    if len(value := dict(pairs)) != len(pairs):
        raise DataError("it has a duplicate key")
    return value


def load_object_at(text: str, start: int) -> dict[str, Any] | None:
    """Return the JSON object that starts at an index of a text with a limited length, or None.

    This is several times faster than `load_json`, and checks nothing. Read only single fields, each by its type.
    """
    return found[0] if (found := read_object_at(text, start)) else None


def read_object_at(text: str, start: int) -> tuple[dict[str, Any], int] | None:
    """Return the result of `load_object_at` and the index after the object, or None."""
    try:
        value, end = _DECODER.raw_decode(text, start)
    except (ValueError, RecursionError):
        return None
    return (value, end) if isinstance(value, dict) else None


def check_value_count(data: bytes | str) -> None:
    """Raise DataError if an unparsed JSON document may have more than MAX_VALUES values.

    Use this if a MemoryError would hide the responses of other servers. Commas and brackets in strings count too.
    """
    content = data.encode(errors="replace") if isinstance(data, str) else data
    count = len(content) - len(content.translate(None, b"[{,"))
    if count > MAX_VALUES:
        raise DataError(f"it has more than {MAX_VALUES} values")


def check_types(value: object, schema: Any, path: str = "") -> None:
    """Check the types of a JSON value.

    Args:
        value: any JSON value.
        schema: `str`, `int`, `float` (any number), `bool`, `list`, `dict`, `object` (any value), ``[schema]`` for a
            list, ``{str: schema}`` for a map, or a dict of field schemas. A field may be missing or null, and other
            fields are ignored. The items of a list or a map must not be null.
        path: name of the value in the error message.

    Raises:
        DataError: a value has a wrong type. The message includes its path.
    """
    expected = schema if isinstance(schema, type) else type(schema)
    # Compare the exact types, because a bool is also an int in Python.
    actual = float if isinstance(value, ExactFloat) else type(value)
    if expected not in (object, actual) and (expected, actual) != (float, int):
        subject = f"its {path.lstrip('.')}" if path else "it"
        raise DataError(f"{subject} is {_TYPE_NAMES.get(actual, 'invalid')}, not {_TYPE_NAMES[expected]}")
    if isinstance(schema, list) and isinstance(value, list):
        for number, item in enumerate(value):
            check_types(item, schema[0], f"{path}[{number}]")
    elif isinstance(schema, dict) and isinstance(value, dict):
        for name, item in value.items():
            if str in schema:
                check_types(item, schema[str], f"{path}.*")
            elif name in schema and item is not None:
                check_types(item, schema[name], f"{path}.{name}")


def join_chunks(chunks: Iterable[bytes], max_bytes: int) -> bytes:
    """Return the content of a stream. Raises DataError as soon as the content is larger than `max_bytes` bytes."""
    data = bytearray()
    for chunk in chunks:
        data += chunk
        if len(data) > max_bytes:
            raise DataError(f"it is larger than {max_bytes} bytes")
    return bytes(data)


def estimate_memory(value: object) -> int:
    """Return the approximate memory of a parsed response in bytes. Use it to limit the total of a listing's pages."""
    size = sys.getsizeof(value)
    if isinstance(value, dict):
        return size + sum(map(len, value)) + sum(map(estimate_memory, value.values()))
    return size + sum(map(estimate_memory, value)) if isinstance(value, list) else size


def replace_private(owner: object, name: str, value: object) -> None:
    """Replace a private member of a library's object. Raise AttributeError if this version of the library lacks it.

    A plain assignment would then succeed without an effect.
    """
    getattr(owner, name)
    setattr(owner, name, value)


def get_http_response(response: Any) -> Any:
    """Return the `http.client.HTTPResponse` below a response of urllib3, only to put limits on it."""
    return response._fp  # noqa: SLF001 - there is no public way, and a version without it fails here


def limit_chunks(response: Any) -> None:
    """Make an `http.client.HTTPResponse` reject a chunk with a negative size, and limit the lines between chunks.

    http.client and urllib3 pass the size to ``read()`` unchecked. With -1, they read without any limit. Other negative
    sizes raise ValueError or OverflowError. Neither library has an option for this, but both call ``_safe_read``.
    urllib3 1.26, the last version for Python 3.9, also reads the line with the size without a limit.
    """
    if not getattr(response, "chunked", False):
        return
    from http.client import HTTPException  # noqa: PLC0415 - the caller has already imported it

    read = response._safe_read  # noqa: SLF001 - see above

    def read_checked(size: int) -> Any:
        if size < 0:
            raise HTTPException("the response has a negative chunk size")
        return read(size)

    response._safe_read = read_checked  # noqa: SLF001 - see above
    if stream := response.fp:
        read_line = stream.readline
        stream.readline = lambda size=_MAX_LINE_BYTES: read_line(size)


def check_encoding(headers: Any) -> None:
    """Raise DataError for a response that is compressed more than once. urllib3 1.26 would expand it without limit."""
    if "," in headers.get("Content-Encoding", ""):
        raise DataError("it is compressed more than once")


def read_response(response: Any, max_bytes: int) -> bytes:
    """Return at most `max_bytes` bytes of the body of an `http.client.HTTPResponse`. Raises OSError, HTTPException."""
    limit_chunks(response)
    data = bytearray()
    # Read in small pieces. One large read needs about 90 bytes of memory per HTTP chunk, even for one-byte chunks.
    while len(data) < max_bytes and (part := response.read(min(8192, max_bytes - len(data)))):
        data += part
    # http.client does not report an early end. A search would take the missing part as empty.
    if len(data) < max_bytes and getattr(response, "length", None):
        raise OSError("the connection was closed before the end of the response")
    return bytes(data)


def limit_response(max_bytes: int) -> dict[str, Any]:
    """Return the ``hooks`` argument that makes `requests` raise DataError for a body of more than `max_bytes` bytes.

    The limit applies after decompression. It does not apply to a successful response that the caller streams.
    ``stream=True`` alone is not sufficient, because `requests` always reads the complete body of a redirect.
    """

    def read_body(response: Any, stream: bool = False, **_options: Any) -> None:
        limit_chunks(get_http_response(response.raw))
        check_encoding(response.headers)
        if not stream or response.status_code >= 300:
            with response:
                replace_private(response, "_content", join_chunks(response.iter_content(16 * 1024), max_bytes))

    return {"response": read_body}


def restrict_session(session: Any) -> None:
    """Make a `requests` session ignore the headers Location and Set-Cookie."""
    from http.cookiejar import CookieJar, DefaultCookiePolicy  # noqa: PLC0415 - requests has already imported it

    # Parsing Location can raise ValueError, even with allow_redirects=False.
    session.get_redirect_target = lambda _response: None
    # The cookies of many responses would add up beyond every size limit.
    session.cookies = CookieJar(DefaultCookiePolicy(allowed_domains=[]))


def _parse_int(text: str) -> int:
    if len(text) > MAX_DIGITS:
        raise DataError(f"it contains a number with more than {MAX_DIGITS} digits")
    return int(text)


def _parse_float(text: str) -> float:
    number = float(text)
    if not abs(number) < float("inf"):
        raise DataError("it contains a value that cannot be encoded as JSON or UTF-8: NaN or an infinite number")
    return number


def _check_depth(value: object) -> None:
    level: list[Any] = [value] if isinstance(value, (dict, list)) else []
    for _depth in range(MAX_DEPTH):
        level = [
            child
            for parent in level
            for child in (parent.values() if isinstance(parent, dict) else parent)
            if isinstance(child, (dict, list))
        ]
        if not level:
            return
    raise DataError("it is nested too deeply")
