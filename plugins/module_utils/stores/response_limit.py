# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the duration of S3 responses, and the size of those that botocore reads into memory, such as listings."""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import Any

from ..base.errors import StoreError
from ..base.untrusted import DataError, join_chunks, limit_chunks
from ..net.deadline import MIN_PROGRESS_BYTES, SlowResponseError, finish_in_time, require_progress

MAX_RESPONSE_BYTES = 16 * 1024 * 1024
"""Size limit in bytes. A listing page with 1,000 keys of the maximum length is smaller than 8 MiB."""
MAX_XML_NODES = 500_000
"""Maximum number of elements and attributes in a response. A listing page with 1,000 keys has about 12,000."""
MAX_NAMESPACE_LENGTH = 256


def _check_xml(body: bytes, status: int) -> None:
    """Raise DataError for XML that would expand in botocore's parser. botocore itself handles malformed XML."""
    from xml.parsers import expat  # noqa: PLC0415 - not needed for directories

    # botocore would report this page as HTTP 500.
    if status == 200 and body[:100].lstrip().lower().startswith((b"<!doctype html", b"<html")):
        raise DataError("it is a web page")
    nodes = 0

    def check_doctype(_name: str, _system_id: Any, _public_id: Any, has_declarations: int) -> None:
        # The HTML error page of a proxy has a DOCTYPE without declarations. Its status decides about a retry.
        if has_declarations:
            raise DataError("it contains a DTD")

    def check_element(_name: str, attributes: dict[str, str]) -> None:
        nonlocal nodes
        nodes += 1 + len(attributes)
        if nodes > MAX_XML_NODES:
            raise DataError(f"it has more than {MAX_XML_NODES} XML elements and attributes")
        for name, value in attributes.items():
            # ElementTree copies the namespace into every name.
            if name.startswith("xmlns") and len(value) > MAX_NAMESPACE_LENGTH:
                raise DataError(f"it has an XML namespace of more than {MAX_NAMESPACE_LENGTH} characters")

    # Use the same parser and encoding as botocore. A search for bytes would miss a DTD in UTF-16.
    parser = expat.ParserCreate("utf-8")
    parser.StartDoctypeDeclHandler = check_doctype
    parser.StartElementHandler = check_element
    with suppress(expat.ExpatError):
        parser.Parse(body, True)


def limit_responses(client: Any, label: str, timeout: float) -> None:
    """Make a botocore client raise StoreError for a response that is too large or too slow.

    Object downloads have no size limit. `timeout` is the client's read timeout in seconds.

    botocore has neither an option nor an event for this, so the function wraps the client's HTTP session.
    """
    from botocore.exceptions import ConnectionClosedError, ReadTimeoutError  # noqa: PLC0415 - optional dependency
    from urllib3 import exceptions  # noqa: PLC0415

    session = client._endpoint.http_session  # noqa: SLF001 - see above
    send = session.send

    def send_with_limit(request: Any) -> Any:
        is_download, request.stream_output = request.stream_output, True
        response = send(request)
        limit_chunks(getattr(response.raw, "_fp", None))
        if is_download and response.status_code < 300:
            require_progress(getattr(response.raw, "_fp", None), timeout)
            return response
        try:
            response._content = join_chunks(response.raw.stream(), MAX_RESPONSE_BYTES)  # noqa: SLF001 - no setter
            _check_xml(response.content, response.status_code)
        except DataError as error:
            response.raw.close()
            raise StoreError(
                f"Cannot use the response of {label} to a {request.method} request: {error}. Check that endpoint_url "
                "points to an S3 service."
            ) from error
        # botocore retries a request only after one of its own exceptions.
        except exceptions.ReadTimeoutError as error:
            raise ReadTimeoutError(endpoint_url=request.url, error=error) from error
        except exceptions.HTTPError as error:
            raise ConnectionClosedError(endpoint_url=request.url, error=error, request=request) from error
        return response

    def send_in_time(request: Any) -> Any:
        upload_bytes = int(request.headers.get("Content-Length") or 0)
        try:
            return finish_in_time(partial(send_with_limit, request), timeout * (1 + upload_bytes // MIN_PROGRESS_BYTES))
        except SlowResponseError as error:
            # A retry is not safe, because the abandoned request may still read from the same body.
            raise StoreError(
                f"Cannot use the response of {label} to a {request.method} request: {error}. Check the service and "
                "the network. If they are only slow, increase the timeout option of this store."
            ) from error

    session.send = send_in_time
