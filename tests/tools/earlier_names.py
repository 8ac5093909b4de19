# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the table of earlier names in docs/reference/upgrading.md.

The page itself lists the systemd units and the detection rules, because users must adapt to their new names.
"""

from __future__ import annotations

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base import renamed
from tools.checkout import ROOT


def _read_redirects() -> dict[str, str]:
    """Return today's name of each renamed module, by its earlier name."""
    runtime = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text())
    routes = runtime["plugin_routing"]["modules"]
    targets = {name: route["redirect"].rpartition(".")[2] for name, route in routes.items() if "redirect" in route}
    return {name: target for name, target in targets.items() if target != name}


def earlier_names() -> str:
    """Return the table of the earlier names that keep working."""
    tables = {
        "variable": renamed.VARIABLES,
        "module": _read_redirects(),
        "setting of the agent": renamed.AGENT_SETTINGS,
        "part and tag of a drill": renamed.DRILL_PARTS,
        "alert": renamed.ALERTS,
        "metric": renamed.METRICS,
        "`evidence` of a finding": renamed.EVIDENCE,
        "details of a step in a recovery record": renamed.STEP_DETAILS,
    }
    tables |= {f"JSON output of `custodes {command}`": keys for command, keys in renamed.REPORTS.items()}
    tables |= {f"result of `{module}`": keys for module, keys in renamed.RESULTS.items()}
    rows = ["| where | earlier | today |", "| --- | --- | --- |"]
    for place, names in tables.items():
        for earlier, today in names.items():
            parent, dot, _key = earlier.rpartition(".")
            rows.append(f"| {place} | `{earlier}` | `{parent}{dot}{today}` |")
    rows += [f"| result of `{module}` | `{key}` | no successor |" for module, key in renamed.KEPT_RESULTS]
    return "\n".join(rows) + "\n"
