# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options that select the trust stores of a host."""

from __future__ import annotations


class ModuleDocFragment:
    """Documentation for the destinations of the trust_store module."""

    DOCUMENTATION = r"""
options:
  system:
    description:
      - Whether to manage the roots in the system trust store.
    type: bool
    default: true
  java_keystores:
    description:
      - Java keystores to manage the roots in. A missing keystore is created.
      - The module removes a root with state V(absent) under every alias, but never removes a private key.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description:
          - Path to the keystore. The module fails if another user controls a symbolic link in this path.
        type: path
        required: true
      password_file:
        description:
          - File on the host that contains the keystore password on its first line.
        type: path
        required: true
  keytool:
    description:
      - Name or path of C(keytool), from the Java runtime that reads the keystores.
    type: str
    default: keytool
  bundles:
    description:
      - PEM files that contain exactly the listed roots. Each file is overwritten, or removed if it would be empty.
      - The module refuses a file that contains anything other than PEM certificates and comments on them.
    type: list
    elements: dict
    default: []
    suboptions:
      path:
        description:
          - Path to the file, in an existing directory. The module refuses a symbolic link that another user controls.
        type: path
        required: true
      system:
        description:
          - Whether the file also contains the system roots.
        type: bool
        default: false
      owner:
        description:
          - Owner of the file. Defaults to the existing owner.
        type: str
      group:
        description:
          - Group of the file. Defaults to the existing group.
        type: str
      mode:
        description:
          - File permissions in octal notation.
        type: raw
        default: "0644"
  environment_services:
    description:
      - systemd services that get E(REQUESTS_CA_BUNDLE) and E(NODE_EXTRA_CA_CERTS) through a drop-in. Both variables
        name a bundle of the listed roots and the system roots.
      - After a change, reload systemd and restart the services in RV(restart_pending).
    type: list
    elements: str
    default: []
  registries:
    description:
      - Container registries. The module writes the roots to C(custodes.crt) in the directory of each registry.
      - The module never changes a C(hosts.toml) of containerd. It fails if that file does not name C(custodes.crt).
    type: list
    elements: dict
    default: []
    suboptions:
      name:
        description:
          - Host of the registry, with the port if image names include it.
        type: str
        required: true
      runtime:
        description:
          - Program that pulls the images.
        type: str
        choices: [docker, containerd]
        required: true
      directory:
        description:
          - Path of the C(certs.d) directory. Defaults to C(/etc/docker/certs.d) or C(/etc/containerd/certs.d).
          - If this option is not set, the module checks that C(config_path) of containerd names the default.
        type: path
"""
