# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give TLS to a node_exporter that the role has installed. Only the certificate of Prometheus can log in.

Any host could read a password from the scrapes that it gets, so the exporters demand a client certificate.
"""

from __future__ import annotations

import json
import os
import time
from typing import Any

from ...base.disk.paths import set_up_directory
from ...base.door.marks import Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import AlertingError
from ...base.host.systemd import Systemd
from . import files
from .units import WEB_OPTION, Package, Unit

DIRECTORY = "/etc/custodes/node-exporter"
"""It marks the host's exporter as the role's. Any other one is the team's, and stays as it is."""
_NAME = "prometheus-node-exporter"
_CONFIG, _CA, _IDENTITY = (f"{DIRECTORY}/{name}" for name in ("web.yml", "ca.pem", "server.pem"))


def is_ours() -> bool:
    """Return whether the role has installed the host's exporter."""
    return os.path.isdir(DIRECTORY)


@on_host
def claim(task: HostTask) -> dict[str, Any]:
    """Mark the exporter before its installation, so that the next run completes an interrupted one."""
    if not task.check_mode:
        set_up_directory(DIRECTORY, 0o755)
    return {"changed": True}


@on_host
def secure(task: HostTask, ca: str = "", identity: Secret[str] = "") -> dict[str, Any]:
    """Set the arguments of the exporter, and return whether it ``has_tls``. Without an `identity`, it is open."""
    # Before version 1.5, the option has a shorter name.
    usage = task.run_program([f"/usr/bin/{_NAME}", "--help"]).output
    option = WEB_OPTION if WEB_OPTION in usage else "--web.config"
    unit = Unit(Package(_NAME, "custodes-tls.conf", {option: _CONFIG}), _NAME, task.run_program)
    arguments = unit.list_guards() if identity and not unit.has_own_command else []
    settings = {"cert_file": _IDENTITY, "key_file": _IDENTITY, "client_ca_file": _CA}
    config = json.dumps({"tls_server_config": {**settings, "client_auth_type": "RequireAndVerifyClientCert"}})
    texts = {_CA: ca, _IDENTITY: identity, _CONFIG: config} if arguments else {}
    has_new_files = files.store_tls_files(texts, check_mode=task.check_mode)
    needs_restart = unit.differs(arguments)
    if needs_restart and not task.check_mode:
        unit.apply(arguments, lambda: _check_start(task))
    return {"changed": has_new_files or needs_restart, "has_tls": bool(arguments)}


def _check_start(task: HostTask) -> None:
    time.sleep(1)
    if not Systemd(task.run_program).find(_NAME).is_active:
        raise AlertingError("It has exited.")
