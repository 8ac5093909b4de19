#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypt and store the configuration of all hosts."""

from __future__ import annotations

DOCUMENTATION = r"""
module: configuration_snapshot
short_description: (Internal) Encrypt and store the configuration of all hosts
version_added: 1.0.0
description:
  - Merges the archives of M(custodes.security_dr.configuration_archive), encrypts them for the C(age_recipients) of
    each store, and reads the copy back. It stores nothing if the newest copy has the same content.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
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
  directory:
    description:
      - Directory with one archive C(HOST.tar.gz) for each host.
    type: path
    required: true
"""

EXAMPLES = r"""
- name: Store the configuration
  custodes.security_dr.configuration_snapshot:
    stores: [{type: s3, bucket: example-vault-snapshots, prefix: prod, age_recipients: ["{{ age_recipient }}"]}]
    directory: /root/archives
"""

RETURN = r"""
copies:
  description: The current copy in each store.
  returned: success
  type: list
  elements: dict
  sample: [{store: s3://example/prod/configuration, name: configuration-20261124T020000Z.snap}]
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.configuration_snapshots import save
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import STORES_SPEC


def main() -> None:
    """Entry point."""
    module = SecurityDrModule({**STORES_SPEC, "directory": {"type": "path", "required": True}}, vault=False)
    options = module.params
    module.run(lambda: save(options["stores"], Path(options["directory"]), module.report, check_mode=module.check_mode))


if __name__ == "__main__":
    main()
