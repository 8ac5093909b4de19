# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options to connect to Vault."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for CONNECTION_SPEC in module_utils/module.py."""

    DOCUMENTATION = r"""
requirements:
  - hvac (Python library) 2.1.0 or newer
options:
  url:
    description:
      - Address of a Vault node, with scheme and port.
      - If not set, E(BAO_ADDR) or else E(VAULT_ADDR) is used.
    type: str
  ca_cert:
    description:
      - Path to a PEM file, or to a directory of hashed PEM files, with the CA certificates that Vault's certificate is
        verified against.
      - It overrides E(REQUESTS_CA_BUNDLE) and E(CURL_CA_BUNDLE).
      - If not set, E(BAO_CACERT) or else E(VAULT_CACERT) is used. If that is not set either, the trusted CA
        certificates of the system are used.
    type: path
    aliases: [cacert]
  validate_certs:
    description:
      - Whether to verify Vault's certificate. Do not disable it if the module sends a token.
    type: bool
    default: true
  namespace:
    description:
      - Namespace in Vault Enterprise, HCP Vault or OpenBao.
      - If not set, E(BAO_NAMESPACE) or else E(VAULT_NAMESPACE) is used.
    type: str
  timeout:
    description:
      - Read timeout in seconds.
    type: float
    default: 30.0
  connect_timeout:
    description:
      - Connection timeout in seconds.
    type: float
    default: 5.0
  retries:
    description:
      - Number of retries for a request that is safe to repeat. The module repeats no write that Vault processed.
      - Unless this is V(0), the module also repeats requests that a rate limit rejected, for up to 90 seconds each.
    type: int
    default: 2
  proxies:
    description:
      - Proxy URL by scheme. If not set, the proxy environment variables are used. V({}) disables proxies.
    type: dict
"""
