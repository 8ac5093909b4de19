# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options for connecting to Prometheus, Alertmanager or an alert receiver."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for HTTP_SPEC in module_utils/module.py."""

    DOCUMENTATION = r"""
options:
  ca_cert:
    description:
      - Path to the CA certificates on the host. Defaults to the system trust store.
    type: path
  url_username:
    description:
      - Username for HTTP basic authentication.
    type: str
  url_password:
    description:
      - Password for O(url_username).
    type: str
  timeout:
    description:
      - Request timeout in seconds.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 10.0
"""
