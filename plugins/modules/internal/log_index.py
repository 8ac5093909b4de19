#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up an index for logs in Elasticsearch or OpenSearch."""

from __future__ import annotations

DOCUMENTATION = r"""
module: log_index
short_description: (Internal) Set up an index for logs in Elasticsearch or OpenSearch
version_added: 1.0.0
description:
  - Installs the index template C(custodes-INDEX), and creates the index or data stream. With this template, the first
    value of a field does not set its type, so the server does not reject later lines.
  - Reads everything back, and verifies with the server that no other template takes precedence.
  - Never changes a template, policy or index that it did not create, and never deletes one. Fails if an existing index
    has a mapping that rejects lines.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The server validates the template. It does not validate a new retention policy.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  url:
    description:
      - Base URL of the server. The module detects the product.
    type: str
    required: true
  index:
    description:
      - Name of the index or data stream. Use the C(index) option of the Fluent Bit output.
    type: str
    default: logs
  data_stream:
    description:
      - Whether to create a data stream instead of a single index.
      - If O(fields) or O(retention) changes, the module rolls the data stream over to a new backing index.
    type: bool
    default: false
  retention:
    description:
      - Minimum time to keep a line. The server deletes the line up to one day later. Requires O(data_stream).
      - Uses ISM in OpenSearch and ILM in Elasticsearch. A data stream with a retention cannot return to V(none).
    type: str
    choices: [none, 7d, 30d]
    default: none
  fields:
    description:
      - Additional fields to make searchable as text, such as C(resource.service_name).
      - The message and the common fields of each input are always searchable. Other fields are only stored.
    type: list
    elements: str
    default: []
  priority:
    description:
      - Priority of the index template. It must be higher than that of every other template that matches the index.
    type: int
    default: 500
  user:
    description:
      - User for basic authentication. The account must be allowed to manage templates, policies and the index.
    type: str
  password:
    description:
      - Password for basic authentication.
    type: str
  token:
    description:
      - Bearer token.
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
    default: 60.0
notes:
  - Templates and indices were tested with OpenSearch 2.19 and Elasticsearch 7.17, and data streams with OpenSearch.
    ISM, ILM and the data streams of Elasticsearch follow the documentation, and were not tested with a real server.
"""

EXAMPLES = r"""
- name: Set up a data stream that keeps lines for 30 days
  custodes.security_dr.log_index:
    url: https://search.example.net:9200
    index: logs
    data_stream: true
    retention: 30d
    user: admin
    password: "{{ search_admin_password }}"
"""

RETURN = r"""
changes:
  description: Steps that the module ran. In check mode, the steps that it would run.
  returned: success
  type: list
  elements: str
  sample: [write the index template custodes-logs, create the data stream logs]
product:
  description: Product of the server, V(opensearch) or V(elasticsearch).
  returned: success
  type: str
  sample: opensearch
"""

import time
from functools import partial
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import index, retention
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

_CONNECTION = ("url", "user", "password", "token", "ca_cert", "timeout")


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "url": {"type": "str", "required": True},
            "index": {"type": "str", "default": "logs"},
            "data_stream": {"type": "bool", "default": False},
            "retention": {"type": "str", "choices": ["none", *retention.PRESETS], "default": "none"},
            "fields": {"type": "list", "elements": "str", "default": []},
            "priority": {"type": "int", "default": 500},
            "user": {"type": "str"},
            "password": {"type": "str", "no_log": True},
            "token": {"type": "str", "no_log": True},
            "ca_cert": {"type": "path"},
            "timeout": {"type": SECONDS, "default": 60.0},
        },
        vault=False,
    )

    def action() -> dict[str, Any]:
        options = module.params
        server = backends.Backend("The server", "opensearch", **{name: options[name] for name in _CONNECTION})
        backends.validate_backend(server)
        wanted = index.Wanted(*(options[name] for name in ("index", "data_stream", "retention", "fields", "priority")))
        result = index.ensure(partial(backends.call_api, server), wanted, module.check_mode, time.sleep)
        module.report(*result.pop("remarks"))
        return result

    module.run(action)


if __name__ == "__main__":
    main()
