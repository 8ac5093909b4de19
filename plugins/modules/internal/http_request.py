#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send an HTTP request and return only the status code."""

from __future__ import annotations

DOCUMENTATION = r"""
module: http_request
short_description: (Internal) Send an HTTP request and return only the status code
version_added: 1.0.0
description:
  - Sends one request, for example to a webhook. The module follows no redirects and does not read the response body.
  - Unlike C(ansible.builtin.uri), the module does not copy response headers into its result. A server can use such
    headers to stop a playbook.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The module sends no request in check mode.
  diff_mode:
    support: none
  idempotent:
    support: none
options:
  url:
    description:
      - HTTP or HTTPS URL.
    type: str
    required: true
  method:
    description:
      - HTTP method.
    type: str
    default: GET
  headers:
    description:
      - Additional request headers.
    type: dict
    default: {}
  body:
    description:
      - JSON body of the request. The module sends a string unchanged.
    type: raw
  ca_cert:
    description:
      - Path to a PEM file with CA certificates. The default is the system trust store.
    type: path
  use_proxy:
    description:
      - Whether to use the proxy that the environment specifies.
    type: bool
    default: true
  status_codes:
    description:
      - Status codes that count as success.
    type: list
    elements: int
    default: [200, 201, 202, 204]
  timeout:
    description:
      - Timeout for each read and write in seconds. To limit the total time, set the C(timeout) keyword of the task.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 10.0
"""

EXAMPLES = r"""
- name: Notify a webhook
  custodes.security_dr.http_request:
    url: "{{ webhook_url }}"
    method: POST
    body: {text: The drill has started.}
  no_log: true
"""

RETURN = r"""
status:
  description: Status code of the response.
  returned: if the server responded
  type: int
  sample: 200
"""

import json
from collections.abc import Mapping
from typing import Any
from urllib.error import HTTPError

from ansible.module_utils.urls import open_url
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE, hide_url
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.net.deadline import SlowResponseError, finish_in_time


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "url": {"type": "str", "required": True},
            "method": {"type": "str", "default": "GET"},
            "headers": {"type": "dict", "default": {}, **PRIVATE},
            "body": {"type": "raw", **PRIVATE},
            "ca_cert": {"type": "path"},
            "use_proxy": {"type": "bool", "default": True},
            "status_codes": {"type": "list", "elements": "int", "default": [200, 201, 202, 204]},
            "timeout": {"type": SECONDS, "default": 10.0},
        },
        vault=False,
    )

    def action() -> dict[str, object]:
        if module.check_mode:
            return {"changed": False}
        try:
            status = finish_in_time(lambda: _send(module.params), module.params["timeout"])
        except SlowResponseError as error:
            raise CustodesError(f"Cannot use the response of {hide_url(module.params['url'])}: {error}.") from None
        if status not in module.params["status_codes"]:
            advice = "Check the url and headers options, and the log of that server."
            module.fail_json(msg=f"{hide_url(module.params['url'])} returned HTTP {status}. {advice}", status=status)
        return {"changed": False, "status": status}

    module.run(action)


def _send(options: Mapping[str, Any]) -> int:
    url, body = options["url"], options["body"]
    if not url.lower().startswith(("http://", "https://")):
        raise CustodesError("Cannot send the request: the URL must start with http:// or https://.")
    headers = {name: str(value) for name, value in (options["headers"] or {}).items()}
    if body is not None:
        body = (body if isinstance(body, str) else json.dumps(body)).encode()
        if "content-type" not in map(str.lower, headers):
            headers["Content-Type"] = "application/json"
    try:
        with open_url(
            url,
            data=body,
            headers=headers,
            method=options["method"],
            ca_path=options["ca_cert"],
            use_proxy=options["use_proxy"],
            timeout=options["timeout"],
            http_agent="custodes",
            # A redirect would send the headers to another server.
            follow_redirects="none",
            decompress=False,
            # An entry in ~/.netrc would replace the Authorization header.
            use_netrc=False,
        ) as response:
            return int(response.status)
    except HTTPError as error:
        return error.code
    except Exception as error:  # noqa: BLE001 - a crafted header makes http.client raise unrelated types
        # Omit the full text of the error, because it may contain the URL or data from the server.
        cause = error.args[0] if error.args and isinstance(error.args[0], OSError) else error
        reason = getattr(cause, "strerror", None) or type(cause).__name__
        raise CustodesError(
            f"Cannot send the request to {hide_url(url)}: {reason}. Check the url option and the server."
        ) from None


if __name__ == "__main__":
    main()
