# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a role call a webhook, or check that a service is ready.

Ansible's uri module copies the response headers into its result, so a server could use them to stop a playbook.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from ..base.door.marks import EMPTY, FilePath, Private, Seconds, on_host
from ..base.door.tasks import HostTask
from ..base.errors import CustodesError, FileError
from ..base.hiding.redaction import hide_url
from ..net import http_api
from ..net.tls import create_tls_context
from ..net.transport import HttpError


@on_host
def send(
    task: HostTask,
    *,
    url: str,
    method: str = "GET",
    headers: Private[Mapping[str, Any]] = EMPTY,
    body: Private[object] = None,
    ca_cert: FilePath | None = None,
    use_proxy: bool = True,
    timeout: Seconds = 10.0,
) -> dict[str, Any]:
    """Send one request, and return its ``status``. Follow no redirect, and send nothing in check mode.

    Args:
        body: sent as JSON. A string is sent unchanged.
        timeout: of each step. The whole request may take TIMEOUTS_PER_REQUEST times as long.
    """
    if task.check_mode:
        return {}
    try:
        context = create_tls_context(ca_cert) if ca_cert else None
    except OSError as error:
        raise FileError(f"Cannot use the CA certificates in {ca_cert}: {error.strerror}.") from error
    text = body if body is None or isinstance(body, str) else json.dumps(body)
    try:
        status = http_api.request(
            method.upper(),
            url,
            timeout,
            0,
            None if text is None else text.encode(),
            _build_headers(url, headers, has_body=text is not None),
            context=context,
            use_proxy=use_proxy,
            use_plain_proxy=use_proxy,
        ).status
    except HttpError as error:
        raise CustodesError(
            f"Cannot send the request to {hide_url(url)}. {error} Check the URL and the server."
        ) from None
    if status not in (200, 201, 202, 204):
        refusal = CustodesError(
            f"{hide_url(url)} returned HTTP {status}. Check the URL, the headers, and the log of that server."
        )
        refusal.fields = {"status": status}
        raise refusal
    return {"status": status}


def _build_headers(url: str, given: Mapping[str, Any], *, has_body: bool) -> dict[str, str]:
    headers = {"Content-Type": "application/json"} if has_body else {}
    headers.update(http_api.read_login(url))
    headers.update({name.title(): str(value) for name, value in given.items()})
    return headers
