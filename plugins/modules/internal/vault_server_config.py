#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate and write a Vault server configuration."""

from __future__ import annotations

DOCUMENTATION = r"""
module: vault_server_config
short_description: (Internal) Validate and write the configuration of a Vault server
version_added: 1.0.0
description:
  - Writes the configuration, the environment file, the certificates and the systemd unit of a Vault server. It replaces
    each file atomically, and neither starts nor restarts Vault.
  - Before any file is written, C(vault operator diagnose) validates the new configuration with the new certificates and
    the new environment, as the user that runs Vault. The validation tests the seal and rejects unknown options.
  - C(systemd-analyze verify) validates a new unit.
  - The validation uses its own data directory and ports, so it does not affect a running server.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Vault and systemd also validate the new files in check mode.
  diff_mode:
    support: full
    details:
      - Shows the configuration and the unit, but not the environment file or the certificates.
  idempotent:
    support: full
notes:
  - Requires systemd and root.
options:
  program:
    description: Path to the Vault binary. If it does not exist (for example, in check mode before installation),
      validation is skipped.
    type: path
    required: true
  user:
    description: User that runs Vault. Its group must have the same name. In check mode, the user need not exist.
    type: str
    required: true
  config_file:
    description: Path to the configuration. Root owns it, and the group of O(user) can read it.
    type: path
    default: /etc/vault.d/vault.hcl
  config:
    description: Content of O(config_file). Do not put secrets in this file.
    type: str
    required: true
  validation_config:
    description:
      - Configuration for the validation, which differs from O(config) in its paths and ports. The module replaces
        C(@STAGE@) with the path of a temporary directory, which contains the O(certificates) files and an empty C(data)
        directory.
    type: str
    required: true
  environment_file:
    description: Path to the environment file, which only root can read.
    type: path
    default: /etc/vault.d/vault.env
  environment_content:
    description: Content of O(environment_file), a systemd C(EnvironmentFile) that holds the seal credentials.
    type: str
    default: ""
  unit_file:
    description: Path to the systemd unit.
    type: path
    default: /etc/systemd/system/vault.service
  unit:
    description: Content of O(unit_file).
    type: str
    required: true
  certificates:
    description: Certificates and keys. Root owns them, and the group of O(user) can read them.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description: Path on the host.
        type: path
        required: true
      mode:
        description: Permissions in octal notation.
        type: str
        default: "0640"
      name:
        description: Name of the file in the temporary validation directory.
        type: str
        required: true
      content:
        description: Content in PEM format. If it is empty, the module does not change the file.
        type: str
        default: ""
  directories:
    description: Directories to create, in this order. They belong to the group of O(user).
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description: Path on the host.
        type: path
        required: true
      mode:
        description: Permissions in octal notation.
        type: str
        default: "0750"
      user_owned:
        description: Whether O(user) owns the directory. Otherwise root does.
        type: bool
        default: false
  protect_data:
    description: Whether to refuse a configuration that removes the static seal key or changes an C(audit) stanza.
    type: bool
    default: false
  backup_directory:
    description: Directory that gets a copy of each replaced file, in a subdirectory that only root can read.
    type: path
    version_added: 1.3.0
  started_file:
    description:
      - Path to a file that the unit touches as root when it starts Vault. Used to compute RV(newer_than_start).
      - If a user other than root owns the file, the module treats it as missing.
    type: path
    default: /run/vault.started
"""

EXAMPLES = r"""
- name: Validate and write the Vault configuration
  custodes.security_dr.vault_server_config:
    program: /usr/local/bin/vault
    user: vault
    config: "{{ lookup('ansible.builtin.template', 'vault.hcl.j2') }}"
    validation_config: "{{ lookup('ansible.builtin.template', 'vault.hcl.j2', template_vars={'stage': '@STAGE@'}) }}"
    environment_content: |
      AWS_SECRET_ACCESS_KEY="{{ vaulted_secret_key }}"
    unit: "{{ lookup('ansible.builtin.template', 'vault.service.j2') }}"
    certificates:
      - name: server.pem
        path: /etc/vault.d/tls/server.pem
        content: "{{ lookup('ansible.builtin.file', 'server.pem', rstrip=false) }}"
      - name: server.key
        path: /etc/vault.d/tls/server.key
        content: "{{ lookup('ansible.builtin.file', 'server.key', rstrip=false) }}"
    directories:
      - {path: /etc/vault.d, mode: "0755"}
      - {path: /etc/vault.d/tls, mode: "0750"}
      - {path: /opt/vault/data, mode: "0700", user_owned: true}
"""

RETURN = r"""
changed_paths:
  description: Paths of the files and directories that were changed, or would be changed in check mode.
  returned: success
  type: list
  elements: str
  sample: [/etc/vault.d/vault.hcl]
newer_than_start:
  description:
    - Whether the binary, the environment, the configuration or the unit on the host was changed after Vault started.
      V(true) if Vault was never started.
  returned: success
  type: bool
  sample: true
"""

from collections.abc import Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import PRIVATE
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.files import (
    Certificate,
    DesiredState,
    Directory,
    ServerFiles,
    TextFile,
    account,
    parse_mode,
)

CERTIFICATE: dict[str, dict[str, Any]] = {
    "path": {"type": "path", "required": True},
    "mode": {"type": "str", "default": "0640"},
    "name": {"type": "str", "required": True},
    "content": {"type": "str", "default": "", **PRIVATE},
}
DIRECTORY: dict[str, dict[str, Any]] = {
    "path": {"type": "path", "required": True},
    "mode": {"type": "str", "default": "0750"},
    "user_owned": {"type": "bool", "default": False},
}
SPEC: dict[str, dict[str, Any]] = {
    "program": {"type": "path", "required": True},
    "user": {"type": "str", "required": True},
    "config_file": {"type": "path", "default": "/etc/vault.d/vault.hcl"},
    "config": {"type": "str", "required": True},
    "validation_config": {"type": "str", "required": True},
    "environment_file": {"type": "path", "default": "/etc/vault.d/vault.env"},
    "environment_content": {"type": "str", "default": "", **PRIVATE},
    "unit_file": {"type": "path", "default": "/etc/systemd/system/vault.service"},
    "unit": {"type": "str", "required": True},
    "certificates": {"type": "list", "elements": "dict", "default": [], "options": CERTIFICATE},
    "directories": {"type": "list", "elements": "dict", "default": [], "options": DIRECTORY},
    "protect_data": {"type": "bool", "default": False},
    "backup_directory": {"type": "path"},
    "started_file": {"type": "path", "default": "/run/vault.started"},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)
    options = module.params

    def run(command: Sequence[str]) -> Any:
        # Vault's user must not inherit the terminal through which the result returns.
        return module.run_command(["sh", "-c", 'exec "$@" </dev/null', "sh", *command])

    def action() -> dict[str, Any]:
        desired = DesiredState(
            program=options["program"],
            user=account(options["user"], check=module.check_mode),
            directories=[
                Directory(entry["path"], parse_mode(entry["mode"]), entry["user_owned"])
                for entry in options["directories"]
            ],
            certificates=[
                Certificate(entry["name"], entry["path"], entry["content"], parse_mode(entry["mode"]))
                for entry in options["certificates"]
                if entry["content"]
            ],
            environment=TextFile(options["environment_file"], options["environment_content"]),
            config=TextFile(options["config_file"], options["config"]),
            validation_config=options["validation_config"],
            unit=TextFile(options["unit_file"], options["unit"]),
            backup_directory=options["backup_directory"] or "",
        )
        files = ServerFiles(desired, run, check=module.check_mode)
        result = files.apply(options["protect_data"])
        return {
            "changed": bool(result.changed),
            "changed_paths": result.changed,
            "diff": result.diff,
            "newer_than_start": files.newer_than(options["started_file"]),
        }

    module.run(action)


if __name__ == "__main__":
    main()
