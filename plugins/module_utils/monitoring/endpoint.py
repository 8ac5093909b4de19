# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments with which a task reaches Prometheus or Alertmanager."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from ..door.marks import FilePath, Seconds, Secret
from .prometheus.api import Http


@dataclass(frozen=True)
class Endpoint:
    """One server. Without `ca_cert`, the system's trust store applies."""

    url: str
    ca_cert: FilePath | None = None
    url_username: str | None = None
    url_password: Secret[str] | None = None
    timeout: Seconds = 10.0

    def open(self, **options: Any) -> Http:
        """Return a client, which also gets the `options`. Raises AlertingError."""
        login = (self.url_username or "", self.url_password or "")
        return Http(self.url, self.ca_cert or "", *login, self.timeout, **options)
