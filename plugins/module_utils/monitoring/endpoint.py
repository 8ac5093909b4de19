# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments with which a task reaches Prometheus or Alertmanager."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from ..base.door.marks import FilePath, Seconds, Secret
from .login.files import USERNAME, read_password
from .login.units import reach_locally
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
        return Http(*reach_locally(self.url, self.ca_cert), *login, self.timeout, **options)

    def open_locally(self, **options: Any) -> Http:
        """Return a client for this host's own server. Without a user name, it sends the host's generated login."""
        password = "" if self.url_username else read_password()
        endpoint = replace(self, url_username=USERNAME, url_password=password) if password else self
        return endpoint.open(**options)
