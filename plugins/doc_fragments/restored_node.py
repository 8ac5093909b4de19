# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of an ephemeral node on which a snapshot is restored."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for NODE_SPEC in module_utils/vault/sandbox/node_options.py."""

    DOCUMENTATION = r"""
requirements:
  - for a restored node, Linux with bubblewrap and util-linux, and either root or unprivileged user namespaces
  - for a restored node, the Vault or OpenBao binary, at least as new as the snapshot
options:
  key_shares:
    description:
      - Unseal key shares, for a cluster with a Shamir seal and for an escrow snapshot.
      - Without O(restored_role_id), the module also uses these shares, or recovery key shares, to log in to the node.
    type: list
    elements: str
    default: []
  seal_options:
    description:
      - Parameters of the cluster's seal stanza, such as C(region) and C(kms_key_id). The seal type is read from the
        snapshot.
    type: dict
    default: {}
  seal_credentials:
    description:
      - Secret parameters of the seal stanza, such as C(secret_key), C(token) or C(current_key). The node also inherits
        the environment variables that start with C(AWS_), C(AZURE_) and C(GOOGLE_).
    type: dict
    default: {}
  restored_role_id:
    description:
      - Role ID of an AppRole in the snapshot. The node sees all requests as coming from 192.0.2.1. If you bind the
        AppRole to that address, it cannot log in to the live cluster.
    type: str
  restored_secret_id:
    description:
      - Secret ID of that AppRole. It must be older than the snapshot.
    type: str
  restored_mount_point:
    description:
      - Mount path of that AppRole.
    type: str
    default: approle
  allowed_hosts:
    description:
      - Addresses (C(host:port)) that the node can reach in addition to its KMS, such as STS or instance metadata.
      - B(Never list a system that Vault manages.) The node would revoke leases there that are still in use.
    type: list
    elements: str
    default: []
  read_only_paths:
    description:
      - Files and directories of this host that the node can read, such as the CA certificate of the KMS or plugins.
    type: list
    elements: path
    default: []
  vault_binary:
    description:
      - Path or name of the server binary. Defaults to C(bao) for a snapshot of OpenBao, and otherwise to C(vault).
      - It must be the program itself, because a wrapper script cannot reach other files of this host.
    type: str
  extra_config:
    description:
      - Additional HCL for the node, such as C(plugin_directory).
    type: str
    default: ""
  work_directory:
    description:
      - Directory for the node's data, which needs five times the uncompressed size of the snapshot. Only one node runs
        in it at a time. Defaults to C(/var/lib/custodes/restored) for root, and to C(~/.cache/custodes/restored).
    type: path
  restore_timeout:
    description:
      - Time limit for each step of the restore in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 600.0
"""
