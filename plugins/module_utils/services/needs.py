# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check what a service of the agent needs from its host, if it does not run as root."""

from __future__ import annotations

from ..base.errors import ServiceError
from ..base.host.commands import Runner
from ..base.host.systemd import Systemd
from .program import AGENT, HOME

_LOAD_CREDENTIAL_SINCE = 247

FAPOLICYD_ADVICE = (
    f"fapolicyd is running, and its default rules let only root use {AGENT} and the files in {HOME}/. Unless you have "
    "done so, allow both paths in /etc/fapolicyd/rules.d."
)


def check_credential_support(systemd_version: int | None, host: str) -> None:
    """Raise ServiceError if systemd would ignore ``LoadCredential=``, so that the service gets no secrets."""
    if systemd_version and systemd_version < _LOAD_CREDENTIAL_SINCE:
        raise ServiceError(
            f"Cannot install the agent on {host}: it has systemd {systemd_version}, and the service needs "
            f"LoadCredential of systemd {_LOAD_CREDENTIAL_SINCE} for its secrets. Use a host with at least RHEL 9, "
            "Debian 11 or Ubuntu 22.04. For snapshots, vault_snapshot_hosts can name a host that is not a Vault node."
        )


def has_fapolicyd(run: Runner) -> bool:
    """Return whether fapolicyd is running."""
    return Systemd(run).find("fapolicyd.service").is_active
