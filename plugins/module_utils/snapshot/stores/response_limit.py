# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the size of the S3 responses that botocore reads into memory, such as listings and error documents."""

from __future__ import annotations

from typing import Any

from ...host.untrusted import DataError, join_chunks, reject_negative_chunks
from ..errors import StoreError

MAX_RESPONSE_BYTES = 16 * 1024 * 1024
"""Size limit in bytes. A listing page with 1,000 keys of the maximum length is smaller than 8 MiB."""


def limit_responses(client: Any, label: str) -> None:
    """Make a botocore client raise StoreError for a response that is too large. Object downloads have no limit.

    botocore has neither an option nor an event for this, so the function wraps the client's HTTP session.
    """
    from botocore.exceptions import ConnectionClosedError, ReadTimeoutError  # noqa: PLC0415 - optional dependency
    from urllib3 import exceptions  # noqa: PLC0415

    session = client._endpoint.http_session  # noqa: SLF001 - see above
    send = session.send

    def send_with_limit(request: Any) -> Any:
        is_download, request.stream_output = request.stream_output, True
        response = send(request)
        reject_negative_chunks(getattr(response.raw, "_fp", None))
        if is_download and response.status_code < 300:
            return response
        try:
            response._content = join_chunks(response.raw.stream(), MAX_RESPONSE_BYTES)  # noqa: SLF001 - no setter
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

    session.send = send_with_limit
