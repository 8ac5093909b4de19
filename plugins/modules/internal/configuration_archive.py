#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pack the configuration, certificates and plugins of a host."""

from __future__ import annotations

DOCUMENTATION = r"""
module: configuration_archive
short_description: (Internal) Pack the configuration, certificates and plugins of a host
version_added: 1.0.0
description:
  - Packs the files of Vault, OpenBao, step-ca, SPIRE, Prometheus, Alertmanager, Fluent Bit and this collection that
    exist in their usual places. C(docs/reference/backup-rules.md) lists them.
  - Never packs a static seal key or an environment file.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The module writes the archive in check mode too.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  dest:
    description:
      - Path of the archive. It is not encrypted, so its directory must be private.
    type: path
    required: true
  paths:
    description:
      - More files and directories, as absolute glob patterns.
    type: list
    elements: path
    default: []
  include_keys:
    description:
      - Whether to pack private keys too.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Pack the configuration
  custodes.security_dr.configuration_archive:
    dest: /root/configuration.tar.gz
    paths: [/srv/step]
"""

RETURN = r"""
files:
  description: Checksum, mode and owner of each packed file, by path.
  returned: success
  type: dict
  sample: {/etc/vault.d/ca.pem: {sha256: 9f86d081, mode: "0644", uid: 0}}
omitted:
  description: Reason for each file that was left out, by path.
  returned: success
  type: dict
  sample: {/etc/vault.d/tls/server.key: it is a private key or a password}
unstable:
  description: Files that changed during each of three attempts.
  returned: success
  type: list
  elements: str
  sample: []
seal_keys:
  description: Locations of the static seal keys.
  returned: success
  type: list
  elements: str
  sample: ["file:///etc/openbao/seal.key"]
plugin_directories:
  description: Plugin directories in Vault's configuration.
  returned: success
  type: list
  elements: str
  sample: [/usr/local/lib/vault-plugins]
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.configuration_files import (
    DEFAULT_PATHS,
    collect,
)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            "dest": {"type": "path", "required": True},
            "paths": {"type": "list", "elements": "path", "default": []},
            "include_keys": {"type": "bool", "default": False},
        },
        vault=False,
    )
    options = module.params
    module.run(
        lambda: collect(options["dest"], [*DEFAULT_PATHS, *options["paths"]], include_keys=options["include_keys"])
    )


if __name__ == "__main__":
    main()
