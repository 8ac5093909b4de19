# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the variables of the role vault_restore_test into the job of a host."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ..base.errors import ConfigError
from ..node.agent_jobs import RestoreTestJob
from ..node.agent_units import RestoreTestUnits
from ..stores.options import parse_stores
from .agent_settings import convert, to_io_class, to_time_span
from .storage import Options

PREFIX = "vault_restore_test_"
SERVER = f"{PREFIX}server"
"""Not a variable of the role: protect_vault adds the section ``server`` for a Vault node."""
POD_PROGRAM = "/var/lib/custodes/restore-test/pod-server"
"""The copy of a pod's program on a host of the restore test."""
DEFAULTS: Options = {
    f"{PREFIX}{name}": value
    for name, value in {
        "state": "present",
        "stores": [],
        "node": {},
        "canaries": [],
        "credentials": {},
        "max_key_loss_percent": 50,
        "on_calendar": "*-*-* 04:00:00",
        "timeout": "2h",
        "io_class": "idle",
        "memory_max": "50%",
        "metrics_directory": "/var/lib/prometheus/node-exporter",
        "verify": True,
    }.items()
}
"""The values of roles/vault_restore_test/defaults/main.yml."""


def describe_units(variables: Mapping[str, Any], documentation: str) -> RestoreTestUnits:
    """Return the units for the variables that are set. Raises ConfigError."""
    values = {**DEFAULTS, **variables}
    return RestoreTestUnits(
        on_calendar=str(values[f"{PREFIX}on_calendar"]),
        timeout=convert(values, f"{PREFIX}timeout", to_time_span),
        memory_max=str(values[f"{PREFIX}memory_max"]),
        io_class=convert(values, f"{PREFIX}io_class", to_io_class),
        documentation=documentation,
        is_on_node=SERVER in values,
    )


def build_job(variables: Mapping[str, Any], documentation: str) -> RestoreTestJob:
    """Return the job for the variables that are set. Raises CustodesError."""
    values = {**DEFAULTS, **variables}
    credentials, metrics = values[f"{PREFIX}credentials"], values[f"{PREFIX}metrics_directory"]
    if not all(name.startswith("restore-") for name in credentials):
        raise ConfigError(
            f'Cannot install the restore test: each name in {PREFIX}credentials must begin with "restore-", because '
            "all agent commands share /etc/custodes/credentials. Nothing was changed. Rename the credentials."
        )
    config = {
        "stores": parse_stores(values[f"{PREFIX}stores"], f"{PREFIX}stores"),
        "node": values[f"{PREFIX}node"],
        "canaries": values[f"{PREFIX}canaries"],
        "max_key_loss_percent": convert(values, f"{PREFIX}max_key_loss_percent", lambda value: int(float(value))),
        "state_directory": "/var/lib/custodes/restore-test",
        "metrics_file": f"{metrics}/vault_restore_test.prom" if metrics else None,
    }
    if SERVER in values:
        config["server"] = values[SERVER]
    return {
        "config": config,
        "credentials": {name: str(value) for name, value in credentials.items()},
        "units": describe_units(variables, documentation).format_all(),
        "is_wanted": values[f"{PREFIX}state"] != "absent",
    }
