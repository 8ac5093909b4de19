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
      - If not set, the module chooses the first destination that an input of C(fluent-bit.service) reads. The order is
        the systemd journal, a file with C(custodes-marker) in its name, a syslog or OTLP port without TLS, and an
        existing file that an input names without a wildcard.
      - For a pipeline that this collection did not write, the module uses no port, and falls back to the journal.
    type: path
  format:
    description:
      - Format of the line in O(file). Use V(cri), the format of container logs, for a file in C(/var/log/containers).
    type: str
    choices: [plain, cri]
    default: plain
  planned_inputs:
    description:
      - Inputs of a pipeline that is not installed yet, as for M(custodes.security_dr.fluent_bit_config).
      - If set, the module logs nothing. It only fails if neither O(file) nor one of these inputs could take the line.
    type: list
    elements: dict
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
  returned: unless O(planned_inputs) is set
  type: list
  elements: str
  sample: [loki (loki.example.com)]
destination:
  description: Destination of the line, as text for people. Empty in check mode if no input can take the line.
  returned: success
  type: str
  sample: /var/log/app/custodes-marker.log
inputs:
  description: Inputs of the pipeline before the line was logged. Empty if this collection did not write the pipeline.
  returned: unless O(planned_inputs) is set
  type: list
  elements: dict
  contains:
    name:
      description: Type of the input, with its paths or its port.
      type: str
      sample: files /var/log/app/*.log
    files:
      description:
        - Number of regular files that the input reads, without the marker's own file. Null if it reads no files.
        - The search for each path ends after 50,000 directory entries.
      type: int
    newest:
      description:
        - Unix time of the input's newest line in the last 16 MB of the local file, or null. Markers do not count.
        - Listeners of the same type share this time.
      type: float
    problem:
      description: A sentence for each path that matches no file, or an empty string.
      type: str
    is_wrong:
      description: Whether a path matches no file, although such files exist one or two directories deeper, unread.
      type: bool
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import marker as markers
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import input_rows, marker_destination
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note

SPEC: dict[str, dict[str, Any]] = {
    "file": {"type": "path"},
    "format": {"type": "str", "choices": [*markers.FORMATS], "default": "plain"},
    "planned_inputs": {"type": "list", "elements": "dict"},
}


def _check_plan(specs: list[dict[str, Any]], file: markers.File | None) -> dict[str, Any]:
    if file:
        file.check()
    destination = file or marker_destination.choose(marker_destination.build_planned(specs))
    if destination is None:
        raise LogsError(marker_destination.NO_DESTINATION)
    return {"changed": False, "destination": destination.describe()}


def _log(module: SecurityDrModule, service: Service, file: markers.File | None) -> dict[str, Any]:
    installed = find_installed(service)
    rows = input_rows.list_rows(installed) if installed else []
    result = {"changed": True, "inputs": [row._asdict() for row in rows], "lossy_outputs": service.list_lossy_outputs()}
    destination: markers.Destination | None
    if file:
        destination = file
    elif installed:
        destination = marker_destination.choose(installed.inputs)
    else:
        destination = marker_destination.choose_for_other(service.read_pipeline())
    if destination is None:
        if not module.check_mode:
            raise LogsError(marker_destination.NO_DESTINATION)
        # A deployment in check mode has not replaced the inputs yet.
        text = f"With the inputs that are installed now, a real run would fail. {marker_destination.NO_DESTINATION}"
        module.report(Note(text))
        return {**result, "destination": ""}
    result["destination"] = destination.describe()
    if module.check_mode:
        destination.check()
        return result
    marker = markers.new_marker()
    return {**result, "marker": marker, "time": destination.send(marker)}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False)

    def run(command: Any, _environment: Any) -> tuple[int, str]:
        if not module.get_bin_path(command[0]):
            return 127, ""
        code, output, _errors = module.run_command(list(command))
        return code, output

    def action() -> dict[str, Any]:
        params = module.params
        file = markers.File(params["file"], params["format"]) if params["file"] else None
        if params["planned_inputs"] is not None:
            return _check_plan(params["planned_inputs"], file)
        return _log(module, Service(run, "/"), file)

    module.run(action)


if __name__ == "__main__":
    main()
