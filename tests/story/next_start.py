# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An event that shows only at the next start."""

from lab.handmade import KEY
from lab.processes import wait_for

_CHECK = "custodes start-check || true"
_PENDING = 'ALERTS{alertname="VaultWouldNotStart"}'


def half_renewed_certificate(year):
    """A script replaces the key of a node, but not its certificate. The operator follows vault-would-not-start.md."""
    estate = year.estate
    host = year.random.choice(estate.hosts)
    _certificate, key = estate.issue(host)
    estate.run(host, f'cp {KEY} /root/former.key; printf %s "$1" > {KEY}', key.read_text())
    assert estate.run(host, "systemctl is-active custodes-start-check.timer").strip() == "active"
    assert estate.run(host, _CHECK).startswith("failed")
    # The story does not wait for the 15 minutes after which the alert fires.
    wait_for("the alert is pending", lambda: year.operator._query(_PENDING), 180)
    estate.run(host, f"cat /root/former.key > {KEY}; rm /root/former.key")
    assert estate.run(host, _CHECK).startswith("passed")
