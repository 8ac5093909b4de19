# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the clients of Prometheus and Alertmanager on this host that have no login yet."""

from __future__ import annotations

import os
import re

from ...base.host.commands import Runner
from ...base.host.receipts import DETECTION_CONFIG
from ...base.untrusted import load_json
from ...services.config import read_config
from ..prometheus.api import Prometheus
from ..prometheus.logins import get_alerting, has_login, split_pools
from .files import USERNAME, read_text
from .units import PACKAGES

WATCHDOG_CONFIG = "/etc/custodes/watchdog.json"
_AGENT = "/usr/local/bin/custodes"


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


def list_outdated_probes(version: str, run: Runner) -> list[str]:
    """Return the kinds of servers that host detection checks, if its agent is older than this version."""
    checks = load_json(read_text(DETECTION_CONFIG) or "{}", dict).get("infrastructure") or {}
    kinds = [kind for kind in PACKAGES if checks.get(kind)]
    if kinds and _parse_major(run([_AGENT, "--version"])[1]) < _parse_major(version):
        return kinds
    return []


def _parse_major(text: str) -> int:
    match = re.search(r"\b(\d{1,4})\.\d", text)
    return int(match[1]) if match else 0
