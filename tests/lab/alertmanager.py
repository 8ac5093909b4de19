# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Alertmanager from Debian's package, alone or in a cluster."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import requests

from .debian import debian_program
from .processes import Server, free_port

PACKAGE = "prometheus-alertmanager"

# Debian's Alertmanager reads its template only from /usr/share. If the package is unpacked but not installed, this
# command mounts the template there, for this process only.
_MOUNT_TEMPLATE_SCRIPT = 'mount -t overlay overlay -o "lowerdir=$1:/usr/share" /usr/share && shift && exec "$@"'


class Alertmanager(Server):
    """One Alertmanager on loopback, which sends every alert to a webhook.

    Args:
        directory: directory for its data, configuration and log.
        webhook: URL of the webhook.
        config: another configuration, which replaces the default one.
        cluster: the cluster address of this instance, followed by those of its peers.
    """

    def __init__(
        self,
        directory: Path,
        webhook: str,
        config: Mapping[str, Any] | None = None,
        *,
        cluster: Sequence[str] = (),
    ) -> None:
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        self.url = f"http://{self.address}"
        self.config_file = directory / "alertmanager.json"
        self._config = config or {
            # Alertmanager's defaults, set explicitly because they determine how long an alert takes.
            "route": {"receiver": "webhook", "group_by": ["alertname"], "group_wait": "30s", "group_interval": "5m"},
            "receivers": [{"name": "webhook", "webhook_configs": [{"url": webhook}]}],
        }
        program = debian_program(PACKAGE, "prometheus-alertmanager")
        command = [
            *with_template(program),
            str(program),
            f"--config.file={self.config_file}",
            f"--storage.path={directory / 'alertmanager'}",
            f"--web.listen-address={self.address}",
            f"--cluster.listen-address={cluster[0] if cluster else ''}",
            *(f"--cluster.peer={peer}" for peer in cluster[1:]),
            "--log.level=warn",
        ]
        super().__init__("alertmanager", command, directory, ready=self.ready)

    def launch(self) -> None:
        """Write the configuration, then start the server."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        # JSON is YAML.
        self.config_file.write_text(json.dumps(self._config, indent=2))
        super().launch()

    def ready(self) -> bool:
        """Return whether ``/-/ready`` answers 200."""
        with requests.Session() as session:
            session.trust_env = False
            try:
                return session.get(f"{self.url}/-/ready", timeout=2).status_code == 200
            except requests.RequestException:
                return False


def with_template(program: Path) -> list[str]:
    """Return the command prefix that lets a program of Debian's package find its default template."""
    if Path("/usr/share/prometheus/alertmanager/default.tmpl").exists():
        return []
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    return ["unshare", *user, "--mount", "sh", "-c", _MOUNT_TEMPLATE_SCRIPT, "sh", str(program.parents[1] / "share")]
