#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List what has changed between two snapshots."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_snapshot_diff_info
short_description: (Internal) List what has changed between two Vault snapshots
version_added: 1.0.0
description:
  - Compares two snapshots, for example after a compromise. The module needs no live cluster, and returns no value.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.store
  - custodes.security_dr.restored_node
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  old:
    description:
      - The earlier snapshot. V(previous), a snapshot name, or a time that selects the newest snapshot before it.
      - A URL or an absolute path selects its own store. It gets the credentials of a similar store in O(stores).
    type: str
    default: previous
  new:
    description:
      - The later snapshot. V(latest), a snapshot name, a time, a URL or an absolute path.
    type: str
    default: latest
  depth:
    description:
      - V(storage) compares the encrypted storage entries, and needs neither a key nor a server. It names policies,
        roles, users and KV version 1 secrets. For KV version 2, identities, leases and tokens, it returns counts.
      - V(objects) restores the snapshots one after the other, and compares them as
        M(custodes.security_dr.vault_secrets_compare) does. Only this depth uses the options of the node.
    type: str
    choices: [storage, objects]
    default: storage
  paths:
    description:
      - Objects to compare for O(depth=objects). C(*) matches any text, also slashes.
    type: list
    elements: str
    default: ["*"]
  namespace:
    description:
      - Namespace to compare for O(depth=objects).
    type: str
"""

EXAMPLES = r"""
- name: List what has changed between Monday and Tuesday
  custodes.security_dr.vault_snapshot_diff_info:
    stores: [{type: s3, bucket: example-vault-snapshots, prefix: prod}]
    old: prod-20261123T020000Z.snap
    new: prod-20261124T020000Z.snap
"""

RETURN = r"""
snapshots:
  description: Names of the two snapshots.
  returned: success
  type: list
  elements: str
  sample: [prod-20261123T020000Z.snap, prod-20261124T020000Z.snap]
differences:
  description: Kind, path and status of each difference, with the number of storage C(entries) or a C(detail).
  returned: success
  type: list
  elements: dict
  sample: [{kind: policy, path: app, status: rewritten, entries: 1}]
counts:
  description: Number of entries or objects by status. C(omitted) counts those beyond the limit of 10,000.
  returned: success
  type: dict
  sample: {added: 3, removed: 0, rewritten: 1, omitted: 0}
table:
  description: The first differences and the totals, as lines for a terminal.
  returned: success
  type: list
  elements: str
  sample: ["rewritten  policy        app"]
"""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import diff
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import compare_snapshots
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import (
    get_default_directory,
    workspace,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox_operations import (
    DIFF_SPEC,
    find_diff_sources,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store


def _compare(module: SecurityDrModule) -> Mapping[str, Any]:
    options = module.params
    sources = [([*map(open_store, stores)], name) for stores, name in find_diff_sources(options)]
    if options["depth"] == "objects":
        module.need_hvac()
        return compare_snapshots(sources, NodeOptions.from_options(options), Selection(options["paths"]), os.environ)
    with workspace(Path(options["work_directory"] or get_default_directory())) as directory:
        return diff.compare(sources, directory)


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        DIFF_SPEC,
        vault=False,
    )
    module.run(lambda: {"changed": False, **_compare(module)})


if __name__ == "__main__":
    main()
