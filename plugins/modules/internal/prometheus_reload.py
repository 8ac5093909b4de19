#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reload Prometheus if its files have changed, and verify that it uses them."""

from __future__ import annotations

DOCUMENTATION = r"""
module: prometheus_reload
short_description: (Internal) Reload Prometheus if needed, and verify that it has loaded the rule files
version_added: 1.0.0
description:
  - Compares the last reload time and the loaded rules with the files on disk. If Prometheus has not loaded the
    current files, the module reloads it and waits until Prometheus evaluates the rules. The module never restarts
    Prometheus.
  - A rule file counts as loaded if Prometheus has the same rules from any path, such as a relative path, a link or a
    path in a container. The module compares names, expressions, C(for), C(keep_firing_for), labels and annotations.
  - If a run is interrupted before the reload, the next run reloads Prometheus.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.alerts
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - Check mode also verifies that Prometheus responds and accepts a reload.
  diff_mode:
    support: none
  idempotent:
    support: full
options:
  url:
    description:
      - Address of Prometheus as seen from the host, with the path prefix if there is one.
    type: str
    default: http://127.0.0.1:9090
  rules:
    description:
      - Rule files that Prometheus must have loaded. If a listed file does not exist, the module verifies that
        Prometheus has unloaded the rules from that file.
    type: list
    elements: path
    default: []
  contents:
    description:
      - The lists of rule groups in O(rules), by file name without the extension. The module reads the other files
        with PyYAML. If the host has no PyYAML, the module compares only their alert names and modification times.
    type: dict
    default: {}
  files:
    description:
      - Other files that Prometheus reads, such as its configuration.
    type: list
    elements: path
    default: []
  force:
    description:
      - Whether to reload even if no change is detected. Set this option if a file may have changed in the same second
        as the last reload, because the module cannot detect such a change.
    type: bool
    default: false
  method:
    description:
      - How to reload Prometheus. V(service) uses C(systemctl reload), which sends a signal. V(http) sends a request,
        which Prometheus accepts only if it was started with C(--web.enable-lifecycle).
      - V(signal) sends SIGHUP to the process, which must not run in a container. It was added in version 1.3.0.
    type: str
    choices: [service, http, signal]
    default: service
  service:
    description:
      - Name of the Prometheus systemd service.
    type: str
    default: prometheus
  jobs:
    description:
      - Jobs whose targets should be scraped at least every 10 seconds. The module notes a longer interval,
        because alerts for these jobs may then take more than two minutes to fire.
    type: list
    elements: str
    default: []
  cluster_jobs:
    description:
      - Jobs whose active targets need a C(cluster) or a C(namespace) label. If a target has neither, the module
        fails before the reload, also in check mode.
    type: list
    elements: str
    default: []
  components:
    description:
      - Components of the role C(monitoring_rules) to check after the reload, such as V(prometheus) and V(vault). The
        module reports if Prometheus lacks the targets or the series that their rules read.
      - The module waits up to 75 seconds for the first scrapes. Check mode skips the check if a reload is needed.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  job_names:
    description:
      - Your job names for O(components), by the job names in the rules. A value is one name or a list.
    type: dict
    default: {}
    version_added: 1.1.0
  timeout:
    description:
      - Maximum time in seconds for one request, and for the reload.
      - Also accepts a duration, such as V(90s).
    type: raw
    default: 30.0
"""

EXAMPLES = r"""
- name: Reload Prometheus if its rules have changed
  custodes.security_dr.prometheus_reload:
    rules: [/etc/prometheus/rules/monitoring-health.yml]
    files: [/etc/prometheus/prometheus.yml]
"""

RETURN = r"""
alerts:
  description: Names of the expected alerts, by rule file.
  returned: success
  type: dict
  sample: {/etc/prometheus/rules/monitoring-health.yml: [Watchdog, PrometheusDown]}
slow_scrapes:
  description: Scrape interval in seconds for each job in O(jobs) that is scraped less often than every 10 seconds.
  returned: success
  type: dict
  sample: {vault: 60.0}
"""

import os
import time
from collections.abc import Callable
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import HTTP_SPEC, SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import (
    Http,
    Prometheus,
    format_lifecycle_error,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.coverage import describe_gaps
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.process import (
    read_service,
    send_reload_signal,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.reload import (
    Reload,
    get_latest_mtime,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.rule_files import read_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note

SPEC = {
    "url": {"type": "str", "default": "http://127.0.0.1:9090"},
    **HTTP_SPEC,
    "rules": {"type": "list", "elements": "path", "default": []},
    "contents": {"type": "dict", "default": {}},
    "files": {"type": "list", "elements": "path", "default": []},
    "force": {"type": "bool", "default": False},
    "method": {"type": "str", "choices": ["service", "http", "signal"], "default": "service"},
    "service": {"type": "str", "default": "prometheus"},
    "jobs": {"type": "list", "elements": "str", "default": []},
    "cluster_jobs": {"type": "list", "elements": "str", "default": []},
    "components": {"type": "list", "elements": "str", "default": []},
    "job_names": {"type": "dict", "default": {}},
    "timeout": {"type": SECONDS, "default": 30.0},
}
SLOW_SECONDS = 10.0


def reload_with_systemd(module: SecurityDrModule) -> None:
    """Reload the service with systemd. Raises AlertingError."""
    service = module.params["service"]
    status, out, err = module.run_command(["systemctl", "reload", service], handle_exceptions=False)
    if status != 0:
        raise AlertingError(f"systemctl reload {service} failed: {(err or out).strip()}. Prometheus was not reloaded.")


def check_service(module: SecurityDrModule) -> None:
    """Raise AlertingError if systemd could not reload the service."""
    service = module.params["service"]
    found = read_service(service, module.run_program)
    if found.pid is None:
        raise AlertingError(
            f"Cannot reload the service {service}: {found.state}. Nothing was changed. Set "
            "monitoring_rules_service to a running unit with ExecReload, or monitoring_rules_reload to http."
        )


def reload_if_needed(module: SecurityDrModule) -> dict[str, object]:
    """Return the result of the module. Raises AlertingError."""
    options = module.params
    login = (options["url_username"] or "", options["url_password"] or "")
    http = Http(options["url"], options["ca_cert"] or "", *login, options["timeout"])
    server = Prometheus(http, http.url)
    if options["cluster_jobs"]:
        server.check_cluster_labels(options["cluster_jobs"])
    expected = {
        os.path.normpath(Path(path).absolute()): read_rules(path, options["contents"].get(Path(path).stem))
        for path in options["rules"]
    }
    attempt = Reload(server, expected, get_latest_mtime([*options["rules"], *options["files"]]))
    if options["method"] == "http" and not server.is_lifecycle_enabled():
        raise AlertingError(format_lifecycle_error(http.url))
    if options["method"] == "signal":
        send_reload_signal(server.get_flags(), check_mode=True)
    needed = options["force"] or attempt.is_needed()
    if options["force"] and module.check_mode and options["method"] == "service":
        check_service(module)
    if needed and not module.check_mode:
        triggers: dict[str, Callable[[], None]] = {
            "http": server.reload,
            "service": lambda: reload_with_systemd(module),
            "signal": lambda: send_reload_signal(server.get_flags()),
        }
        attempt.trigger_and_wait(triggers[options["method"]], time.time, time.sleep, options["timeout"])
        module.report(*attempt.list_notes())
    if options["components"] and not (needed and module.check_mode):
        module.report(*describe_gaps(server, options["components"], options["job_names"]))
    slow = {job: seconds for job, seconds in server.find_slow_scrapes(SLOW_SECONDS).items() if job in options["jobs"]}
    for job, interval in slow.items():
        module.report(
            Note(
                f"Targets of the job {job} are scraped every {interval:g} s: "
                "their alerts may take more than 2 minutes to fire."
            )
        )
    alerts = {path: [rule.name for rule in rules if rule.is_alert] for path, rules in expected.items()}
    return {"changed": needed, "alerts": alerts, "slow_scrapes": slow}


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(SPEC, vault=False, required_together=[("url_username", "url_password")])
    module.run(lambda: reload_if_needed(module))


if __name__ == "__main__":
    main()
