# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of a drill, and the checks that run before it starts."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from ..base.errors import DrillError
from ..base.host.user import user_name
from ..base.times import normalize_time, parse_exact_time
from ..net.addresses import normalize_address
from ..vault.catalog.request import LATEST
from ..vault_api.nodes.addresses import spelled_as

Json = dict[str, Any]

# The variables that each part needs, without their prefix. The parts are in the order in which they run.
_REQUIRED = {
    "vault": ["vault_recovery_snapshot"],
    "logs": ["logs_fault", "logs_hosts", "logs_primary", "logs_secondary"],
    "certificates": ["certificates_fault", "certificates_endpoints", "certificates_ca_cert", "certificates_renew"],
    "alerting": ["alertmanagers"],
    "host_detection": ["host_detection_host", "host_detection_fault", "host_detection_receiver"],
    "monitoring": ["monitoring_fault", "alertmanagers", "receiver"],
    "failover": ["vault_recovery_canaries"],
}
_REQUIRED_BY_DR_CLUSTER = ["vault_hosts", "vault_unreachable", "vault_recovery_canaries"]
PARTS = list(_REQUIRED)
_DEFAULT_PARTS = [part for part in PARTS if part != "failover"]
_STOP_NOTHING = ("vault", "alerting")
FAULT_TYPES = ("systemd_unit", "kubernetes", "commands")


@dataclass(frozen=True)
class Settings:
    """The variables of the role dr_drill without their prefix, and the inventory.

    Attributes:
        vault_connection: the TLS options of the modules that query the DR nodes.
        production_hosts: the hosts of both sites.
        hostvars: the variables of each host.
    """

    parts: Sequence[str]
    tags: Sequence[str]
    skip_tags: Sequence[str]
    mode: str
    operator: str
    environment: str
    confirm: str
    window: Mapping[str, str]
    records: str
    has_signature: bool
    heartbeats: Json
    rollback_after: int
    fault_wait: int
    alertmanagers: Sequence[str]
    alertmanager_options: Json
    alertmanager_ca_cert: str
    abort_labels: Json
    abort_ignore: Sequence[str]
    abort_unreachable_after: int
    alert_resolve_wait: int
    receiver: Json
    vault_hosts: Sequence[str]
    vault_unreachable: Sequence[Json]
    vault_objective: int
    vault_connection: Json
    vault_recovery_canaries: Sequence[Any]
    vault_recovery_snapshot: str
    logs_fault: Json
    logs_hosts: Sequence[str]
    logs_primary: Json
    logs_secondary: Json
    logs_objective: int
    logs_outage: int
    logs_backlog_wait: int
    certificates_fault: Json
    certificates_endpoints: Sequence[Json]
    certificates_ca_cert: str
    certificates_renew: Json
    certificates_objective: int
    certificates_backdate: int
    alerting_labels: Json
    alerting_acknowledged: bool
    alerting_acknowledge_wait: int
    alerting_objective: int
    host_detection_host: str
    host_detection_fault: Json
    host_detection_command: Sequence[str]
    host_detection_receiver: Json
    host_detection_objective: int
    monitoring_fault: Json
    monitoring_labels: Json
    monitoring_objective: int
    failover_objective: int
    failover_directory: str
    production_hosts: Sequence[str]
    has_second_site: bool
    hostvars: Mapping[str, Mapping[str, Any]]

    @property
    def operator_name(self) -> str:
        """The operator, who is by default the user of the controller."""
        return self.operator.strip() or user_name()

    @property
    def has_dr_cluster(self) -> bool:
        """Whether the Vault part is meant for DR hosts. Otherwise, it restores on one isolated node."""
        return bool(self.vault_hosts or self.vault_unreachable)

    @property
    def wanted_parts(self) -> list[str]:
        """The parts that the user has named or has begun to configure. The failover joins only by its name."""
        parts = [*self.parts, *({"failover"} & set(self.tags) - set(self.parts))]
        has_own_list = list(self.parts) != _DEFAULT_PARTS or self.of_host("localhost", "dr_drill_parts")
        if has_own_list:
            return parts
        return [part for part in parts if part in self.tags or self._has_own_setting(part)]

    @property
    def scope(self) -> list[str]:
        """The wanted parts that the tags select."""
        return [part for part in self.wanted_parts if {"all", part} & set(self.tags) and part not in self.skip_tags]

    @property
    def not_drilled(self) -> dict[str, list[str]]:
        """The missing variables of each part that is left out and not configured."""
        missing = {part: self.list_missing(part) for part in _DEFAULT_PARTS if part not in self.scope}
        return {part: names for part, names in missing.items() if names}

    @property
    def affects_production(self) -> bool:
        """Whether the drill stops something, and so needs a window and a confirmation."""
        return self.mode == "drill" and self.has_stopping_part

    @property
    def has_stopping_part(self) -> bool:
        """Whether a drill of the selected parts would stop something."""
        return any(part not in _STOP_NOTHING for part in self.scope)

    def list_missing(self, part: str) -> list[str]:
        """Return the full names of the variables that a part still needs."""
        missing = [name for name in self._list_required(part) if not getattr(self, name)]
        return [name if name.startswith("vault_recovery_") else f"dr_drill_{name}" for name in missing]

    def _list_required(self, part: str) -> list[str]:
        if part == "vault" and self.has_dr_cluster:
            return _REQUIRED_BY_DR_CLUSTER + _REQUIRED[part]
        return _REQUIRED[part]

    def _has_own_setting(self, part: str) -> bool:
        """A variable that several parts share starts only the alerting part."""
        if part == "alerting":
            return bool(self.alertmanagers or self.receiver)
        own = {name for name in self._list_required(part) if name.startswith(part)}
        if self.host_detection_receiver == self.receiver:
            own.discard("host_detection_receiver")
        return any(getattr(self, name) for name in own)

    @property
    def alertmanager_login(self) -> Json:
        """The user name and the password for Alertmanager, as module options."""
        return {key: value for key, value in self.alertmanager_options.items() if key.startswith("url_")}

    def fault(self, part: str) -> Json:
        """Return the fault of a part. It is empty if the part stops nothing."""
        return getattr(self, f"{part}_fault", {})

    def objective(self, part: str) -> int:
        """Return the objective of a part, in seconds."""
        return int(getattr(self, f"{part}_objective"))

    def of_host(self, host: str, name: str, default: Any = "") -> Any:
        """Return an inventory variable."""
        return self.hostvars[host].get(name, default) if host in self.hostvars else default

    def addresses(self, hosts: Sequence[str]) -> list[str]:
        """Return the API addresses of Vault nodes."""
        return [normalize_address(str(self.of_host(host, "vault_api_addr") or "")) for host in hosts]


def check(settings: Settings, now: datetime) -> Json:
    """Return the values for the record, and the ``failover_hosts`` and ``sandbox_hosts`` if those plays must run.

    Raises DrillError with every problem of the settings.
    """
    problems = list(_find_problems(settings, now))
    if problems:
        raise DrillError(f"{' '.join(problems)} The drill was not started.")
    window = f"{settings.window['begin']} to {settings.window['end']}" if settings.affects_production else ""
    hosts: Json = {}
    if "failover" in settings.scope:
        hosts["failover_hosts"] = ["localhost", *settings.production_hosts]
    if "vault" in settings.scope and not settings.has_dr_cluster:
        # As a list, this pattern collides with another one in the cache of Ansible, and matches no host.
        hosts["sandbox_hosts"] = "all:localhost"
    return {
        "scope": settings.scope,
        "not_drilled": settings.not_drilled,
        "operator": settings.operator_name,
        "window": window,
        **hosts,
    }


def _find_problems(settings: Settings, now: datetime) -> Iterator[str]:
    scope = settings.scope
    if settings.mode not in ("rehearsal", "drill"):
        yield f"dr_drill_mode is {settings.mode}. Set it to rehearsal or drill."
    if settings.parts and not settings.wanted_parts:
        yield "No part is configured. Run dr-drill.yml in a recovery kit, or set vault_store (docs/guides/drills.md)."
        return
    if not scope or set(scope) - set(PARTS):
        yield (
            f"No part is selected, or a selected part does not exist: {scope}. The drill parts are {', '.join(PARTS)}. "
            "Select them with dr_drill_parts and --tags."
        )
        return
    if settings.affects_production:
        yield from _check_approval(settings, now)
    # Ansible's filters and loops would print the credentials.
    nodes = settings.addresses(settings.vault_hosts) if "vault" in scope else []
    if "@" in "".join(nodes) or re.search("://[^:]*:.*@", settings.logs_primary.get("url", "")):
        yield (
            "The vault_api_addr of a DR node, or the url of dr_drill_logs_primary, contains a password. "
            "Use the options for credentials instead."
        )
    if "vault" in scope and settings.has_dr_cluster:
        yield from _check_dr_cluster(settings)
    elif "vault" in scope and settings.vault_recovery_snapshot not in ("", LATEST):
        yield (
            "Without hosts in the group vault_dr, the drill restores only the newest snapshot of a store. Set "
            "vault_recovery_snapshot to latest, or set dr_drill_vault_hosts."
        )
    for part in scope:
        yield from _check_part(settings, part)


def _check_approval(settings: Settings, now: datetime) -> Iterator[str]:
    if not settings.environment or settings.confirm != settings.environment:
        moves = ", and moves the production Vault to site B and back" if "failover" in settings.scope else ""
        stopping = [part for part in settings.scope if part not in _STOP_NOTHING]
        yield (
            f"This drill stops services in '{settings.environment}' ({', '.join(stopping)}){moves}. Set "
            "dr_drill_environment, and set dr_drill_confirm to the same name. To run only the checks, without stopping "
            "a service, use dr_drill_mode=rehearsal."
        )
    window, minute = settings.window, f"{now.astimezone(timezone.utc):%Y-%m-%dT%H:%MZ}"
    times = {name: parse_exact_time(normalize_time(time)) for name, time in window.items()}
    if not all(times.values()):
        yield "dr_drill_window has an invalid time. Use UTC times such as 2026-11-27T20:00Z."
    elif not ("begin" in times and times["begin"] <= now.timestamp() < times.get("end", 0)):
        yield (
            f"The current time {minute} is outside the maintenance window {window.get('begin', '(no begin)')} to "
            f"{window.get('end', '(no end)')}. Set dr_drill_window, in UTC."
        )
    if not settings.alertmanagers:
        yield (
            "Set dr_drill_alertmanagers. The drill queries these Alertmanager instances, and aborts if a real alert is "
            "firing."
        )


def _check_dr_cluster(settings: Settings) -> Iterator[str]:
    hosts, production = settings.vault_hosts, settings.production_hosts
    addresses = settings.addresses(production)
    if set(hosts) & set(production):
        yield (
            "dr_drill_vault_hosts contains hosts from production (group vault or vault_site_b). The drill would "
            "destroy their data. Remove these hosts."
        )
    elif unknown := [host for host in (*hosts, *production) if not settings.of_host(host, "vault_api_addr")]:
        yield f"Set vault_api_addr (https://HOST:PORT) in the inventory for {', '.join(unknown)}."
    elif set(spelled_as(settings.addresses(hosts), addresses)) & set(addresses):
        yield (
            "Hosts in dr_drill_vault_hosts share addresses with production (group vault or vault_site_b). The "
            "drill would destroy production data. Correct vault_api_addr."
        )


def _check_part(settings: Settings, part: str) -> Iterator[str]:
    if names := settings.list_missing(part):
        yield (
            f"The {part} part needs {', '.join(names)}. Set these variables (docs/guides/drills.md), or skip the part "
            f"with --skip-tags {part}."
        )
    fault = settings.fault(part)
    if fault and (not fault.get("host") or len(fault.keys() & FAULT_TYPES) != 1):
        yield (
            f"dr_drill_{part}_fault needs a host and exactly one of systemd_unit, kubernetes or commands. "
            f"Found: {', '.join(fault)}."
        )
    primary, secondary = settings.logs_primary, settings.logs_secondary
    is_one_backend = "url" in primary and all(primary.get(key) == secondary.get(key) for key in ("url", "tenant"))
    if part == "logs" and is_one_backend:
        yield "dr_drill_logs_secondary has the url of dr_drill_logs_primary, which the drill stops. Correct the url."
    renew = settings.certificates_renew
    if part == "certificates" and renew and "certificate" not in renew and not {"host", "command"} <= renew.keys():
        yield "dr_drill_certificates_renew needs either a certificate, or a host and a command."
    if part == "failover" and not settings.has_second_site:
        yield "The failover part needs hosts in the inventory group vault_site_b (docs/guides/second-site.md)."
    if part == "monitoring" and not settings.monitoring_labels.get("alertname"):
        yield "dr_drill_monitoring_labels needs an alertname."
