# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Prometheus from Debian's package."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import requests

from .debian import debian_program
from .processes import Server, free_port


class Prometheus(Server):
    """One Prometheus on loopback.

    Args:
        directory: directory for its data, configuration and log.
        name: name that distinguishes it from other servers.
        lifecycle: whether it accepts reload requests by HTTP.
    """

    def __init__(self, directory: Path, name: str = "prometheus", *, lifecycle: bool = True) -> None:
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.config_file = directory / f"{name}.json"
        self._config: dict[str, Any] = {"global": {"scrape_interval": "10s", "evaluation_interval": "10s"}}
        command = [
            str(debian_program("prometheus", "prometheus")),
            f"--config.file={self.config_file}",
            f"--storage.tsdb.path={directory / name}",
            f"--web.listen-address=127.0.0.1:{self.port}",
            *(["--web.enable-lifecycle"] if lifecycle else []),
            "--log.level=warn",
        ]
        super().__init__(name, command, directory, ready=self.ready)

    def configure(
        self,
        jobs: Mapping[str, Sequence[str] | Mapping[str, Any]],
        rules: Iterable[Path] = (),
        alertmanagers: Sequence[str] = (),
        **timing: Any,
    ) -> None:
        """Set the configuration for the next start or reload.

        Args:
            jobs: maps each job name to its target addresses, or to a whole scrape_config without job_name.
            rules: paths of rule files.
            alertmanagers: addresses.
            timing: options for the section "global", such as scrape_interval="5s" and external_labels.
        """
        scrapes = [
            {
                "job_name": job,
                **(spec if isinstance(spec, Mapping) else {"static_configs": [{"targets": list(spec)}]}),
            }
            for job, spec in jobs.items()
        ]
        self._config = {
            "global": {"scrape_interval": "10s", "evaluation_interval": "10s", **timing},
            "rule_files": [str(file) for file in rules],
            "alerting": {"alertmanagers": [{"static_configs": [{"targets": list(alertmanagers)}]}]},
            "scrape_configs": scrapes,
        }

    def launch(self) -> None:
        """Write the configuration, then start the server."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        # JSON is YAML.
        self.config_file.write_text(json.dumps(self._config, indent=2))
        super().launch()

    def ready(self) -> bool:
        """Return whether ``/-/ready`` answers 200."""
        try:
            return self._get("/-/ready").status_code == 200
        except requests.RequestException:
            return False

    def query(self, expression: str) -> list[dict[str, Any]]:
        """Return the vector of an instant query; each element has "metric" and "value"."""
        response = self._get("/api/v1/query", {"query": expression})
        response.raise_for_status()
        result: list[dict[str, Any]] = response.json()["data"]["result"]
        return result

    def rules(self) -> list[dict[str, Any]]:
        """Return the loaded rule groups."""
        groups: list[dict[str, Any]] = self._get("/api/v1/rules").json()["data"]["groups"]
        return groups

    def loaded_at(self) -> str:
        """Return the time of the last configuration load."""
        return str(self._get("/api/v1/status/runtimeinfo").json()["data"]["lastConfigTime"])

    def firing(self) -> set[str]:
        """Return the names of the firing alerts."""
        return {row["metric"]["alertname"] for row in self.query('ALERTS{alertstate="firing"}')}

    def _get(self, path: str, parameters: Mapping[str, str] | None = None) -> requests.Response:
        with requests.Session() as session:
            session.trust_env = False
            return session.get(self.url + path, params=parameters, timeout=30)
