# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that Prometheus can use the address of an Alertmanager, without the operator's login and CA."""

from __future__ import annotations

import re
import ssl
from typing import Optional
from urllib.parse import urlsplit

from ...base.errors import AlertingError
from ...net.http_api import Connect
from ...net.transport import HttpError
from ..prometheus.api import Http
from ..prometheus.logins import has_login

_TRUST = r"(?m)^ +(ca|ca_file|ca_ref|insecure_skip_verify(?=: true)):"


def find_link_problem(
    url: str, alerting: str, working_url: str, context: Optional[ssl.SSLContext], connect: Optional[Connect] = None
) -> str:
    """Return why alerts may not arrive, or "".

    Args:
        url: the address that Prometheus uses.
        alerting: that section of its configuration.
        working_url: the address at which the assessment has read the Alertmanager.
        context: the operator's CAs, which stand for the CA file in `alerting`.
        connect: reaches the pods of a cluster.
    """
    has_trust = bool(re.search(_TRUST, alerting))
    try:
        http = Http(url, timeout=3, server_name="Alertmanager", context=context if has_trust else None, connect=connect)
        status, _body = http("GET", "/api/v2/receivers")
    except AlertingError as error:
        cause = error.__cause__
        if isinstance(cause, HttpError) and cause.certificate:
            return "" if has_trust else f"{url} needs a CA that the section alerting of prometheus.yml does not name"
        # The name of a container works only for Prometheus. Its host with another port is more likely a mistake.
        used, working = urlsplit(url), urlsplit(working_url)
        is_other_name = used.hostname != working.hostname and used.path == working.path
        return "" if is_other_name else f"Prometheus sends it to {url}, which does not respond from here"
    if status in (401, 403):
        lack = f"{url} needs a login that the section alerting of prometheus.yml does not have"
        return "" if has_login(alerting) else lack
    return "" if status == 200 else f"Prometheus sends it to {url}, which returns HTTP {status}"
