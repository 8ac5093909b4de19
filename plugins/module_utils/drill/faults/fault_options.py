# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments of `ensure_fault` for each part of a drill, with the alerts that its fault causes."""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from ...base.disk.files import explain, read_regular
from ...base.errors import FileError
from ...base.untrusted import MAX_BYTES
from ...formats.pem import decode_certificates
from ...monitoring.login.files import DRILL_USERNAME
from ...net.addresses import split_host_port
from ..settings import Json, Settings
from .fault_commands import FAULT_TYPES

_DELAYED_LOGS = [
    {"alertname": "LogPipeline(Down|Retrying)", "name": "primary"},
    {"alertname": "LogPipelineQueueFilling", "name": "primary|"},
    {"alertname": "LogPipeline(Primary|Secondary)Lagging"},
]
# The alerts about the stopped service.
_ON_TARGET = {
    "logs": [{"alertname": "LokiNotReady|LokiRequestsFailing|LokiCanaryMissingEntries"}],
    "certificates": [{"alertname": "VaultDown|VaultRequestsFailing|VaultAutopilotUnhealthy|VaultNoFailureTolerance"}],
    "host_detection": [*_DELAYED_LOGS, {"alertname": "HostDetection(Finding|Undelivered)"}],
    "monitoring": [{"alertname": "PrometheusDown|PrometheusNotIngesting|PrometheusRuleEvaluationsMissed"}],
}
# The alerts about any service that depends on the stopped one.
_ANYWHERE = {
    "logs": _DELAYED_LOGS,
    "certificates": [{"alertname": "CertificateNotReady|CertificateRenewalFailing"}],
    "host_detection": [],
    "monitoring": [{"alertname": "PrometheusRemoteWriteFailing"}],
}


def fault_options(part: str, settings: Settings, *, injects: bool = True) -> Json:
    """Return all options except the state. Raises FileError if the CA file of Alertmanager cannot be read.

    Only a host that `injects` the fault gets a password. A check and a rollback need none.
    """
    fault = settings.fault(part)
    urls = settings.list_watching_urls(part)
    login = settings.alertmanager_login
    if login and not injects:
        login = {"lacks_login": True}
    elif settings.login_lenders:
        login = {"url_username": DRILL_USERNAME, "url_password": settings.lent_password}
    options = {
        **{name: fault.get(name) for name in FAULT_TYPES},
        "name": part.replace("_", "-"),
        "directory": fault.get("directory"),
        "stop_condition": {"urls": urls, **login, **_stop_condition(part, settings)} if urls else None,
        "rollback_after": settings.rollback_after,
        "wait": settings.fault_wait,
    }
    return {name: value for name, value in options.items() if value is not None}


def read_ca(file: str) -> str:
    """Return the content of a CA file on the controller. Raises FileError."""
    try:
        return decode_certificates(read_regular(Path(file), MAX_BYTES))
    except OSError as error:
        raise FileError(f"Cannot read the CA file {file}: {explain(error)}.") from error


def _stop_condition(part: str, settings: Settings) -> Json:
    fault = settings.fault(part)
    on_target = [*_ON_TARGET[part], {"alertname": "MonitoringTarget(Down|Flapping|Vanished)"}]
    anywhere = [*_ANYWHERE[part], *fault.get("expected_alerts", [])]
    service = fault.get("systemd_unit") or fault.get("kubernetes", {}).get("workload", "")
    if part == "certificates" and re.search("vault|bao", service):
        anywhere.append({"alertname": "VaultRequestsFailing"})
    if part == "monitoring":
        on_target.append({"alertname": re.escape(settings.monitoring_labels["alertname"])})
    return {
        **({"ca_cert_content": read_ca(settings.alertmanager_ca_cert)} if settings.alertmanager_ca_cert else {}),
        **({"cluster": fault["cluster"]} if "cluster" in fault else {}),
        "labels": settings.abort_labels,
        "ignore": settings.abort_ignore,
        "unreachable_after": settings.abort_unreachable_after,
        "expected_alerts": anywhere,
        "target_alerts": on_target,
        "instances": [name for name in fault.get("instances", _instances(part, settings)) if name],
    }


def _instances(part: str, settings: Settings) -> list[str]:
    fault = settings.fault(part)
    # The host of a Kubernetes fault only runs kubectl.
    hosts = [] if "kubernetes" in fault else settings.list_fault_hosts(part)
    if part == "host_detection":
        hosts += settings.list_hosts(part)
    backend = urlsplit(settings.logs_primary.get("url", "")).hostname if part == "logs" else ""
    instances = [backend or "", *hosts, *(settings.of_host(host, "ansible_host") for host in hosts)]
    for address in fault.get("unreachable", ()):
        # The host reports an invalid address.
        with suppress(ValueError):
            instances.append(split_host_port(address)[0])
    return list(dict.fromkeys(instances))
