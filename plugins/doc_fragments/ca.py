# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options that select a certificate authority."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for CA_SPEC in module_utils/module.py."""

    DOCUMENTATION = r"""
requirements:
  - cryptography >= 42
options:
  pki_mount:
    description:
      - Mount path of Vault's PKI secrets engine.
    type: str
    default: pki
  spire_server:
    description:
      - Name or path of the C(spire-server) binary. For SPIRE, run the module on the SPIRE server host as a user with
        access to the API socket.
    type: str
    default: spire-server
  spire_socket:
    description:
      - Path of SPIRE's API socket. Defaults to the socket that C(spire-server) uses by default.
    type: path
"""
