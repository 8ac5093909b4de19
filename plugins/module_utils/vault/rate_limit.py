# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait for a rate limit. Sources: RFC 6585, and Vault's documentation of resource quotas."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..base.times import parse_retry_after

MAX_WAIT = 90.0
"""Maximum total wait for one request, in seconds. This covers a quota with an interval of one minute."""

QUOTA_EXCEEDED = "rate limit quota exceeded"


def send_with_backoff(send: Callable[[], Any], sleep: Callable[[float], None], upload: Any = None) -> Any:
    """Repeat a request while a rate limit rejects it. Return the last `requests.Response`.

    A rate limit rejects a request before Vault processes it, so this is also safe for writes.
    `upload` is the open file that the request sends, if any.
    """
    waited = 0.0
    while True:
        response = send()
        retry_after = response.headers.get("Retry-After", "")
        # Check the body too. A 429 alone may come from sys/health on a standby, and a rate limit has a Retry-After
        # header only if the operator enabled that header. Do not use response.text: the server selects its codec.
        if response.status_code != 429 or not (retry_after or QUOTA_EXCEEDED.encode() in response.content):
            return response
        if b'"standby"' in response.content:
            return response
        requested = parse_retry_after(retry_after)
        delay = max(1.0, min(waited, 15.0) if requested is None else requested)
        waited += delay
        if waited > MAX_WAIT:
            return response
        sleep(delay)
        if hasattr(upload, "seek"):
            upload.seek(0)
