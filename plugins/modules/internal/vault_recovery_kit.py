#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Documentation for the action plugin that writes a recovery kit."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_recovery_kit
short_description: (Internal) Write a directory from which another machine can recover Vault
version_added: 1.1.0
description:
  - The kit has the hosts of the inventory group C(vault), an C(ansible.cfg), the CA certificates, the encrypted
    variables, a copy of this collection, a playbook for each kind of recovery, and a page of instructions.
  - If the group C(vault_site_b) has hosts, the kit also has them, and the playbooks of the failover and the failback.
  - Of the hosts' variables, the kit takes only addresses, connection settings without passwords, and the commands and
    paths that a recovery uses.
  - An update keeps all other files in the directory. If you have edited a file of the kit, the update keeps your
    version in C(edited). An interrupted update leaves a working kit.
  - The task changes nothing if the password does not open the existing kit, if the kit belongs to another cluster, or
    if the directory is neither empty nor a kit.
  - No role or playbook uses this module any more, but it keeps working. Its successor is the playbook C(protect_vault),
    which writes the kit itself.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  action:
    support: full
    description: An action plugin with the same name does all work on the controller.
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  path:
    description: Directory on the controller. A relative path begins in the directory in which you started Ansible.
    type: str
    required: true
  password:
    description: Password for Ansible Vault.
    type: str
    required: true
  cluster_id:
    description: ID of the cluster.
    type: str
    required: true
  cluster_name:
    description: Name of the cluster, for the page.
    type: str
    required: true
  variables:
    description:
      - Variables to encrypt, such as C(vault_recovery_store), which is required, C(vault_recovery_auth) and
        C(vault_recovery_canaries). Text is never evaluated as a template.
      - The kit copies the certificates from each file in a variable or an option whose name ends in C(ca_cert).
      - A token, a key share or C(seal_credentials) is an error. Of C(seal_options), the kit keeps only the parameters
        that name the key.
    type: dict
    required: true
  hosts:
    description: Variables by host name, such as C(vault_api_addr). The inventory overrides them.
    type: dict
    default: {}
  seal:
    description: Seal type of the cluster, for the page.
    type: str
    default: shamir
  url:
    description:
      - Address for single secrets and the lost window. The default is the first node of the inventory that the
        operator uses then. For Kubernetes, set the address of a pod.
    type: str
    default: ""
  audit_logs:
    description: Paths of the audit logs on the nodes, for the page.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Write the recovery kit
  custodes.security_dr.vault_recovery_kit:
    path: vault-kit
    password: "{{ vaulted_kit_password }}"
    cluster_id: 5d0c1f7a-93b2-4c1e-8a55-0f6e2b7d4c10
    cluster_name: prod
    variables:
      vault_recovery_store: s3://example-vault-snapshots/prod
      vault_recovery_canaries: [secret/dr/canary]
      vault_recovery_auth: {auth_method: approle, role_id: recovery, secret_id: "{{ vaulted_secret_id }}"}
"""

RETURN = r"""
path:
  description: Absolute path of the kit.
  returned: success
  type: str
  sample: /home/ops/vault-kit
files:
  description: Changed files of the kit. V(collections) stands for the copy of the collection.
  returned: success
  type: list
  elements: str
  sample: [inventory.yml, kit.json]
notes:
  description: Things that the kit lacks, and edited files that the update has replaced.
  returned: success
  type: list
  elements: str
  sample: ["The kit omits ansible_ssh_common_args of vault-1, because it has a secret. Set it with -e."]
"""
