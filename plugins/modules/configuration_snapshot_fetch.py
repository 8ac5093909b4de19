#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fetch, decrypt and verify the configuration of all hosts."""

from __future__ import annotations

DOCUMENTATION = r"""
module: configuration_snapshot_fetch
short_description: Fetch, decrypt and verify the configuration of all hosts
version_added: 1.0.0
description:
  - Unpacks a snapshot of the playbook C(back_up_configuration). Each store needs C(age_identity).
  - Check RV(authentic) before you install the files.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
    details:
      - The module unpacks the files in check mode too.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  dest:
    description:
      - Directory in which the module creates a private directory for the files.
    type: path
    required: true
  name:
    description:
      - V(latest), or the name of a configuration snapshot.
      - V(latest) is the newest snapshot that the C(log_key) of a store authenticates, or else the newest one.
    type: str
    default: latest
"""

EXAMPLES = r"""
- name: Fetch the configuration
  custodes.security_dr.configuration_snapshot_fetch:
    stores: [{type: s3, bucket: example-vault-snapshots, prefix: prod, age_identity: "{{ vaulted_age_identity }}"}]
    dest: /root/incident-42
  no_log: true
"""

RETURN = r"""
name:
  description: Name of the snapshot.
  returned: success
  type: str
  sample: configuration-20261124T020000Z.snap
store:
  description: Store that has the copy.
  returned: success
  type: str
  sample: s3://example/prod/configuration
sha256:
  description: Checksum of the decrypted snapshot.
  returned: success
  type: str
  sample: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
  version_added: 2.0.0
authentic:
  description: Whether the C(log_key) of a store authenticates the snapshot. If not, a writer of the store can have
    forged it.
  returned: success
  type: bool
  sample: true
  version_added: 2.0.0
newer:
  description: Names of at most ten newer snapshots that are not authentic.
  returned: success
  type: list
  elements: str
  sample: []
  version_added: 2.0.0
path:
  description: Directory with C(HOST/files/PATH) and C(HOST/index.json).
  returned: success
  type: str
  sample: /root/incident-42/configuration-9f86d081884c
names:
  description: Names of the ten newest configuration snapshots.
  returned: success
  type: list
  elements: str
  sample: [configuration-20261124T020000Z.snap]
problems:
  description: Stores, copies and hosts that could not be used.
  returned: success
  type: list
  elements: str
  sample: []
hosts:
  description: For each host, the C(variables) of vault_server, the variables to C(bring), C(plugins) and
    C(seal_key_files).
  returned: success
  type: dict
  sample: {vault-1: {variables: {vault_server_ui: false}, bring: {}, plugins: [], seal_key_files: []}}
"""

from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers.configuration_snapshots import (
    fetch,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC, StoreSpec


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {**STORES_SPEC, "dest": {"type": "path", "required": True}, "name": {"type": "str", "default": "latest"}},
        vault=False,
    )
    options = module.params
    module.run(lambda: fetch([*map(StoreSpec, options["stores"])], options["name"], Path(options["dest"])))


if __name__ == "__main__":
    main()
