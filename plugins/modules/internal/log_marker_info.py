#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search log backends for a marker line."""

from __future__ import annotations

DOCUMENTATION = r"""
module: log_marker_info
short_description: (Internal) Check whether a marker line reached a log backend
version_added: 1.0.0
description:
  - Queries each backend until it returns a line with the marker, and reports how long that took.
  - A marker is text that no other line contains, such as the ID that M(custodes.security_dr.log_marker) returns.
  - The module reads each line that a backend returns. A line that only mentions the marker, such as a logged query,
    does not count. An ID from M(custodes.security_dr.log_marker) counts only with the complete message of that module.
  - The module's own log message and its queries do not contain the marker, except for the placeholder C({marker}).
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  marker:
    description:
      - Text to search for. Must be 8 to 128 characters long and contain only letters, digits, C(_), C(.) and C(-).
      - Without a marker, the module only checks that it can search each backend.
    type: str
  backends:
    description:
      - Log backends to search.
    type: list
    elements: dict
    required: true
    suboptions:
      name:
        description:
          - Name of the backend in the result.
        type: str
        required: true
      type:
        description:
          - Type of the backend.
        type: str
        choices: [loki, elasticsearch, opensearch, http, file]
        required: true
      url:
        description:
          - Base URL. For V(http), the full URL. For V(file), a path.
        type: str
        required: true
      query:
        description:
          - For V(loki), a stream selector. The default is C({job="fluent-bit"}).
          - For V(elasticsearch) and V(opensearch), an index. The default is all indexes.
          - For V(http), a JSON body. If a body is set, the module sends a POST request. Otherwise,
            it sends a GET request.
          - For V(http), the module replaces placeholders in O(backends[].url) and the body. The URL or the body must
            contain C({marker}) or C({pattern}). C({pattern}) expands to a regular expression that matches the marker,
            but does not contain the marker literally. C({since}) expands to O(since), in seconds since the Unix epoch.
            The response must include the log line and must not echo the query.
        type: str
        default: ""
      user:
        description:
          - User for basic authentication.
        type: str
      password:
        description:
          - Password for basic authentication.
        type: str
      token:
        description:
          - Bearer token.
        type: str
      tenant:
        description:
          - Loki's tenant, sent as C(X-Scope-OrgID).
        type: str
      ca_cert:
        description:
          - CA certificates. Defaults to the system trust store.
        type: path
      timeout:
        description:
          - Request timeout in seconds.
          - Also accepts a duration, such as V(90s).
        type: raw
        default: 10.0
  wait:
    description:
      - Seconds to wait for the line. V(0) queries each backend once.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
  since:
    description:
      - Time when the line was logged, in seconds since the Unix epoch. The default is ten minutes ago.
    type: float
  required:
    description:
      - Whether the task fails if a backend does not return the line in time.
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Check that the line reached both backends
  custodes.security_dr.log_marker_info:
    marker: drill-6f1c2f0e-8a7f-4d51-9c3e-2f5f1f0b7a11
    backends:
      - {name: primary, type: loki, url: "https://loki.example.com:3100", token: "{{ loki_token }}"}
      - {name: secondary, type: opensearch, url: "https://search.example.net:9200", query: logs}
"""

RETURN = r"""
backends:
  description: Result for each backend, by name. C(age) is the time from O(since) to the backend's last response, in
    seconds.
  returned: always
  type: dict
  sample:
    primary: {found: true, seconds: 0.8, age: 1.4, problem: ""}
    secondary: {found: false, seconds: 30.1, age: 30.7, problem: "secondary is not responding: timed out."}
summary:
  description: The result in one line.
  returned: always
  type: str
  sample: primary after 0.8 s, secondary not found after 30.1 s
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.marker_search import (
    SPEC,
    search_marker,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    module.run(lambda: _search(module))


def _search(module: SecurityDrModule) -> dict[str, Any]:
    # The marker is not a secret: the operator needs it to search manually.
    module.no_log_values.discard(module.params["marker"])
    return search_marker(module.params)


if __name__ == "__main__":
    main()
