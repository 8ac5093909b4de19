#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure Fluent Bit to ship every line to two backends, and verify that it runs with the configuration."""

from __future__ import annotations

DOCUMENTATION = r"""
module: fluent_bit_config
short_description: (Internal) Configure Fluent Bit to ship every log line to two backends
version_added: 1.0.0
description:
  - Rejects options that would silently drop log lines, and validates the configuration with C(fluent-bit --dry-run).
    Then writes the files, restarts Fluent Bit, and waits until both outputs appear in the Fluent Bit metrics.
  - If a step fails, the module restores all files. If Fluent Bit was running before, the module then restarts it. If
    Fluent Bit was not running, the module stops and disables the service.
  - If the service runs another configuration, that is the risk C(replace_fluent_bit). The module keeps the earlier unit
    and the state of its service in O(config_directory). It fails if a drop-in makes the service run another
    configuration.
  - If a run is interrupted, the next run completes the remaining steps.
  - C(docs/reference/log-limits.md) describes how each output type handles rejected lines.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.log_pipeline
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The options and the configuration are also validated in check mode.
  diff_mode:
    support: full
    details:
      - Shows the names of the secrets, but not their values.
  idempotent:
    support: full
notes:
  - Rotating the local file requires Fluent Bit 5.1 or newer. The module refuses older versions.
options:
  queue_max_bytes:
    description:
      - Maximum size of each output's queue on disk, in bytes. When a queue is full, Fluent Bit drops the oldest lines.
      - The module fails if the free disk space is less than the sum of all queues and the local files, plus a reserve.
      - The default is 3 GB. An installation that has queues of 5 GB keeps that size.
    type: int
    aliases: [bound_bytes]
  outage_seconds:
    description:
      - Longest backend outage to tolerate without losing lines, in seconds.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 14400
  bytes_per_second:
    description:
      - Highest average log volume that you expect, in bytes per second.
    type: int
    default: 100000
  storage_path:
    description:
      - Directory where Fluent Bit stores its queues and input read offsets.
    type: path
    default: /var/lib/fluent-bit/storage
  metrics_listen:
    description:
      - Metrics listen address. Defaults to V(127.0.0.1), or to V(0.0.0.0) if O(manifest) is set.
    type: str
  metrics_port:
    description:
      - Metrics port.
    type: int
    default: 2020
  secrets:
    description:
      - Tokens and passwords, keyed by environment variable name. The module writes them to C(custodes.env) in
        O(config_directory), with mode 0600.
    type: dict
    default: {}
  ca_certificates:
    description:
      - CA certificates in PEM, keyed by V(primary), V(secondary) or V(s3). The module writes them to
        O(config_directory), and uses them unless the output's C(ca_file) is an absolute path that exists on the host.
      - With O(manifest), it has an effect only if O(namespace) is set.
    type: dict
    default: {}
    version_added: 1.3.0
  format:
    description:
      - Format of the configuration.
    type: str
    choices: [yaml, classic]
    default: yaml
    aliases: [form]
  config_directory:
    description:
      - Directory for C(custodes.yaml) or C(custodes.conf).
    type: path
    default: /etc/fluent-bit
    aliases: [folder]
  binary:
    description:
      - Path to the Fluent Bit binary. If the binary does not exist and O(unit) is set, the module fails. In check
        mode, or if O(unit) is not set, a note says that the configuration was not validated.
    type: path
    default: /opt/fluent-bit/bin/fluent-bit
  unit:
    description:
      - Content of the systemd unit C(fluent-bit.service). If not set, the module does not manage the service.
    type: str
  is_new_service:
    description:
      - Whether this run has installed the package on a host without a pipeline. A service that the package has started
        is then no risk, and a removal does not start it again.
    type: bool
    default: false
    version_added: 2.0.0
  manifest:
    description:
      - Path to a Kubernetes manifest. The module writes the configuration as a ConfigMap into this file, and changes
        nothing else. The pods must provide the secrets as environment variables.
    type: path
  namespace:
    description:
      - Namespace of Fluent Bit's Helm chart. For the O(manifest) C(NAME.yaml), the module then also writes the
        chart's values to C(NAME-values.json). They contain only the names of the O(secrets).
    type: str
    version_added: 1.3.0
  state:
    description:
      - V(absent) removes the files, and stops Fluent Bit if O(unit) is set. The queues and the local file are kept.
        A host that had its own service gets it back.
    type: str
    choices: [present, absent]
    default: present
"""

EXAMPLES = r"""
- name: Ship the journal to Loki and to Axiom
  custodes.security_dr.fluent_bit_config:
    inputs:
      - type: journal
    primary: {type: loki, host: loki.example.com, port: 3100, token_env: LOKI_TOKEN}
    secondary: {preset: axiom, dataset: hosts, token_env: AXIOM_TOKEN}
    secrets:
      LOKI_TOKEN: "{{ vaulted_loki_token }}"
      AXIOM_TOKEN: "{{ vaulted_axiom_token }}"
    unit: "{{ lookup('ansible.builtin.template', 'fluent-bit.service') }}"
"""

RETURN = r"""
changed_files:
  description: Paths of the files that the module wrote or removed, or would write or remove in check mode.
  returned: success
  type: list
  elements: str
  sample: [/etc/fluent-bit/custodes.yaml]
config_map:
  description: Content of the manifest in YAML, also in check mode.
  returned: if O(manifest) is set and O(state=present)
  type: str
  sample: "apiVersion: v1\nkind: ConfigMap\n..."
validated:
  description: Whether Fluent Bit validated the configuration. V(false) if Fluent Bit is not installed.
  returned: success
  type: bool
  sample: true
restarted:
  description: Whether Fluent Bit was started or restarted, or would be in check mode.
  returned: success
  type: bool
  sample: true
"""

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import (
    RESULTS,
    deprecated_aliases,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule

# The directory that is used as "/". Tests replace it.
ROOT = "/"


SPEC: dict[str, dict[str, Any]] = {
    "inputs": {"type": "list", "elements": "dict", "default": []},
    "primary": {"type": "dict"},
    "secondary": {"type": "dict"},
    "s3": {"type": "dict", "default": {}},
    "local_file": {"type": "dict", "default": {}, **deprecated_aliases("buffer")},
    "redact": {"type": "list", "elements": "raw", "default": []},
    "snippet": {"type": "dict", "default": {}},
    "queue_max_bytes": {"type": "int", **deprecated_aliases("bound_bytes")},
    "dead_letter_max_bytes": {"type": "int", "default": 0},
    "outage_seconds": {"type": WHOLE_SECONDS, "default": 14400},
    "bytes_per_second": {"type": "int", "default": 100_000},
    "storage_path": {"type": "path", "default": "/var/lib/fluent-bit/storage"},
    "metrics_listen": {"type": "str"},
    "metrics_port": {"type": "int", "default": 2020},
    "secrets": {"type": "dict", "default": {}, "no_log": True},
    "ca_certificates": {"type": "dict", "default": {}},
    "format": {"type": "str", "choices": ["yaml", "classic"], "default": "yaml", **deprecated_aliases("form")},
    "config_directory": {"type": "path", "default": "/etc/fluent-bit", **deprecated_aliases("folder")},
    "binary": {"type": "path", "default": "/opt/fluent-bit/bin/fluent-bit"},
    "unit": {"type": "str"},
    "is_new_service": {"type": "bool", "default": False},
    "manifest": {"type": "path"},
    "namespace": {"type": "str"},
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        SPEC,
        vault=False,
        required_if=[("state", "present", ("inputs", "primary", "secondary"))],
        required_by={"namespace": "manifest"},
        mutually_exclusive=[("unit", "manifest")],
        earlier_keys=RESULTS["fluent_bit_config"],
    )
    for name in ("primary", "secondary"):
        if "bound_bytes" in (module.params[name] or {}):
            message = f"{name}.bound_bytes is deprecated. Use {name}.queue_max_bytes."
            module.warn_of_earlier_name(message)

    def run(command: Any, environment: Any) -> tuple[int, str]:
        try:
            code, out, err = module.run_command(list(command), environ_update=environment, handle_exceptions=False)
        except OSError as error:
            return 127, f"{command[0]}: {error.strerror}"
        return code, out + err

    def action() -> dict[str, Any]:
        result = pipeline.configure(module.params, run, module.consent, check_mode=module.check_mode, root=ROOT)
        module.report(*result.pop("remarks"))
        return result

    module.run(action)


if __name__ == "__main__":
    main()
