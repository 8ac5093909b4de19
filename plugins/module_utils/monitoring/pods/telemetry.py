# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the settings to Vault's configuration with which Prometheus can scrape every node."""

from __future__ import annotations

from typing import Any

from ...base.untrusted import DataError
from ...formats import hcl
from ...net.kubernetes_objects import Object


def enable_telemetry(config: str, port: int) -> str:
    """Return the HCL with the missing settings, and the rest as it was. Raises DataError."""
    if config.lstrip().startswith("{"):
        raise DataError("it is JSON")
    config = _set(config, _find_listener(config, port), "unauthenticated_metrics_access", True)
    config = _set(config, hcl.parse(config), "disable_hostname", True)
    # With a telemetry block, the default is 24 hours.
    retention = hcl.decode(hcl.parse(config).find("telemetry")[0].value).get("prometheus_retention_time", "24h")
    if not str(retention).strip("0smh"):
        config = _set(config, hcl.parse(config), "prometheus_retention_time", "24h")
    return config


def build_values(config: str) -> Object:
    """Return the values that give the chart of Vault or of OpenBao this configuration."""
    # The charts treat it as a template.
    value = {"config": config.replace("{{", '{{ "{{" }}')}
    storages = [item.keys[-1] for item in hcl.parse(config).find("storage")]
    if "file" in storages:
        return {"server": {"standalone": value}}
    return {"server": {"ha": {"raft": value} if "raft" in storages else value}}


def _find_listener(config: str, port: int) -> hcl.Body:
    for _keys, body in hcl.parse(config).find("listener"):
        if isinstance(body, hcl.Body):
            address = str(hcl.decode(body).get("address", ""))
            if address.endswith(f":{port}") and not address.startswith(("127.", "localhost", "[::1]")):
                return body
    raise DataError(f"it has no listener on the port {port}")


def _set(config: str, parent: hcl.Body, name: str, value: Any) -> str:
    """Return the text with a setting in the telemetry block of `parent`."""
    setting = f"{name} = {hcl.format_scalar(value)}"
    blocks = [item.value for item in parent.find("telemetry") if isinstance(item.value, hcl.Body)]
    if not blocks:
        return _append(config, parent, "telemetry {", f"  {setting}", "}")
    literals = [item.value for item in blocks[0].find(name) if isinstance(item.value, hcl.Literal)]
    if not literals:
        return _append(config, blocks[0], setting)
    return hcl.replace(config, [(one, value) for one in literals if str(one.value).lower() != str(value).lower()])


def _append(config: str, body: hcl.Body, *lines: str) -> str:
    is_file = body.start == 0
    end, indent = (body.end, "") if is_file else (body.end - 1, "  ")
    added = "".join(f"{indent}{line}\n" for line in lines)
    return f"{config[:end].rstrip()}\n{added}{config[end:]}"
