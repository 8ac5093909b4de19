#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the defaults that fluent_bit_config uses for an installation."""

from __future__ import annotations

DOCUMENTATION = r"""
module: fluent_bit_defaults_info
short_description: (Internal) Report the default queue size and local directory of a Fluent Bit installation
version_added: 1.1.0
description:
  - Returns the values that M(custodes.security_dr.fluent_bit_config) uses if you set none. An upgraded installation
    keeps the defaults that it was installed with. The systemd unit must allow writing to the directory.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes.info
  - custodes.security_dr.building_block
options:
  config_directory:
    description:
      - Directory of C(custodes.yaml) or C(custodes.conf).
    type: path
    default: /etc/fluent-bit
  manifest:
    description:
      - Path to a Kubernetes manifest to read instead.
    type: path
"""

EXAMPLES = r"""
- name: Find the directory of the local file
  custodes.security_dr.fluent_bit_defaults_info:
    config_directory: /etc/fluent-bit
  register: fluent_bit_defaults
"""

RETURN = r"""
local_directory:
  description: Default directory of the local file.
  returned: success
  type: str
  sample: /var/lib/fluent-bit/local
queue_max_bytes:
  description: Default size of each queue, in bytes.
  returned: success
  type: int
  sample: 3000000000
"""

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"config_directory": {"type": "path", "default": "/etc/fluent-bit"}, "manifest": {"type": "path"}}, vault=False
    )
    module.run(lambda: {"changed": False, **defaults.choose(module.params, "/")._asdict()})


if __name__ == "__main__":
    main()
