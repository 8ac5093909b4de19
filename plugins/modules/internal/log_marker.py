#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log a line with a unique ID."""

from __future__ import annotations

DOCUMENTATION = r"""
module: log_marker
short_description: (Internal) Log a line with a unique ID
version_added: 1.0.0
description:
  - Logs one line with a random ID, in the same way as any other program on the host.
    M(custodes.security_dr.log_marker_info) can then search for this line in the log backends.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Check mode logs nothing and returns no marker.
  diff_mode:
    support: none
  idempotent:
    support: none
    details:
      - Each run logs a new line.
options:
  file:
    description:
      - Log file to append the line to. Use a file that Fluent Bit reads. The module creates a missing file, but not a
        missing directory. Symbolic links are refused.
      - If not set, the module writes the line to the systemd journal.
    type: path
  format:
    description:
      - Format of the line. Use V(cri), the format of container logs, for a file in C(/var/log/containers).
    type: str
    choices: [plain, cri]
    default: plain
"""

EXAMPLES = r"""
- name: Log a marker line
  custodes.security_dr.log_marker:
  register: sent

- name: Check that the line reached both backends
  custodes.security_dr.log_marker_info:
    marker: "{{ sent.marker }}"
    since: "{{ sent.time }}"
    backends:
      - {name: primary, type: loki, url: "https://loki.example.com:3100", token: "{{ loki_token }}"}
      - {name: secondary, type: opensearch, url: "https://search.example.net:9200", query: logs}
  delegate_to: localhost
"""

RETURN = r"""
marker:
  description: Unique ID in the line.
  returned: when a line was logged
  type: str
  sample: custodes-marker-0f6a5dd0c6bb4a5d8a2a07cbe1cf7d4e
time:
  description: Time when the line was logged, in seconds since the Unix epoch, according to the host's clock.
  returned: when a line was logged
  type: float
  sample: 1795550423.118
lossy_outputs:
  description: Outputs of the running C(fluent-bit.service) that drop lines after at most three retries.
  returned: when a line was logged
  type: list
  elements: str
  sample: [loki (loki.example.com)]
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker as markers
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {"file": {"type": "path"}, "format": {"type": "str", "choices": [*markers.FORMATS], "default": "plain"}},
        vault=False,
    )

    def run(command: Any, _environment: Any) -> tuple[int, str]:
        if not module.get_bin_path(command[0]):
            return 127, ""
        code, output, _errors = module.run_command(list(command))
        return code, output

    def action() -> dict[str, Any]:
        if module.check_mode:
            markers.check_destination(module.params["file"])
            return {"changed": True}
        lossy_outputs = Service(run, "/").list_lossy_outputs()
        marker, file = markers.new_marker(), module.params["file"]
        sent = (
            markers.append_to_file(marker, file, module.params["format"]) if file else markers.write_to_journal(marker)
        )
        return {"changed": True, "marker": marker, "time": sent, "lossy_outputs": lossy_outputs}

    module.run(action)


if __name__ == "__main__":
    main()
