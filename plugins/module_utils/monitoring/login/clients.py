# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the clients of Prometheus and Alertmanager on this host that lack the login or TLS, and move them to TLS.

A port serves either HTTP or HTTPS. Prometheus therefore has a relabeling rule for the servers that lack TLS, and each
server is taken out of that rule right after its restart. The other servers keep working meanwhile.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import replace

from ...base.code_bundle import read_agent_sources
from ...base.disk import owned_files
from ...base.host.receipts import DETECTION_CONFIG
from ...base.untrusted import MAX_BYTES, load_json
from ...services.config import read_config
from ..prometheus.api import Prometheus
from ..prometheus.logins import get_alerting, has_login, split_pools
from .files import USERNAME, read_text
from .units import PACKAGES

WATCHDOG_CONFIG = "/etc/custodes/watchdog.json"
PROMETHEUS_CONFIG = "/etc/prometheus/prometheus.yml"
WITHOUT_TLS = {kind: f"{kind}-without-tls" for kind in PACKAGES}
EXPORTERS_WITH_TLS = "exporters-with-tls"
"""Each is the first alternative in the pattern of a relabeling rule, and marks that rule. The addresses follow."""


def list_open_sections(server: Prometheus) -> dict[str, list[str]]:
    """Return the parts of the loaded configuration without a login, by kind of server. Raises AlertingError."""
    config = server.get_config_text()
    pools, targets = split_pools(config), server.list_targets()
    sections = {}
    for kind in PACKAGES:
        # The operator chooses the names of the jobs, so a metric identifies them.
        instances = server.find_instances(f"last_over_time({kind}_build_info[1d])")
        jobs = {target.pool for target in targets if (target.job, target.instance) in instances}
        sections[kind] = [f"the job {job}" for job in sorted(jobs & pools.keys()) if not has_login(pools[job])]
    alerting = get_alerting(config)
    if "alertmanagers:" in alerting and not has_login(alerting):
        sections["alertmanager"].append("the section alerting")
    return sections


def list_watchdog_passwords() -> dict[str, list[str]]:
    """Return the password for each server, or "", except for the operator's own logins. Raises ConfigError."""
    config = read_config(WATCHDOG_CONFIG, {}) if os.path.exists(WATCHDOG_CONFIG) else {}
    return {
        kind: [one.get("password") or "" for one in config.get(kind, ()) if one.get("username") in (None, USERNAME)]
        for kind in PACKAGES
    }


def list_plain_clients(*, is_sender: bool) -> dict[str, list[str]]:
    """Return the clients that `switch_to_tls` could not move, by kind of server. Raises CustodesError."""
    config = read_text(PROMETHEUS_CONFIG) if is_sender else ""
    watchdog = load_json(read_text(WATCHDOG_CONFIG) or "{}", dict)
    clients: dict[str, list[str]] = {kind: [] for kind in PACKAGES}
    for kind, names in clients.items():
        if is_sender and WITHOUT_TLS[kind] not in config:
            names.append("Prometheus")
        if any(one["url"].startswith("http://") and not one.get("ca_cert") for one in watchdog.get(kind, ())):
            names.append("the watchdog")
    return clients


def list_tls_exporters() -> list[str]:
    """Return the patterns of the node_exporters with TLS, from an earlier run. Raises FileError."""
    match = re.search(rf"regex: {EXPORTERS_WITH_TLS}\|(\S+)", read_text(PROMETHEUS_CONFIG))
    return match[1].split("|") if match else []


def switch_to_tls(addresses: Sequence[str]) -> list[str]:
    """Let the clients use TLS for each HOST:PORT, as their roles would. Return the changed files. Raises FileError."""
    replacements = {
        PROMETHEUS_CONFIG: {f"|{re.escape(address)}": "" for address in addresses},
        WATCHDOG_CONFIG: {f'"http://{address}': f'"https://{address}' for address in addresses},
    }
    changed = []
    for path, pairs in replacements.items():
        if not (content := owned_files.read(path, MAX_BYTES)):
            continue
        data = content.data
        for old, new in pairs.items():
            data = data.replace(old.encode(), new.encode())
        if data != content.data:
            owned_files.put(path, replace(content, data=data))
            changed.append(path)
    return changed


def list_outdated_probes() -> list[str]:
    """Return the kinds of servers that host detection checks, if its agent would take their TLS for a failure."""
    checks = load_json(read_text(DETECTION_CONFIG) or "{}", dict).get("infrastructure") or {}
    kinds = [kind for kind in PACKAGES if checks.get(kind)]
    if kinds and b"_HTTP_REFUSED" not in b"".join(read_agent_sources(["detection/scanners/infrastructure.py"])):
        return kinds
    return []
