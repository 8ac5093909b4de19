# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of a drill, and the parts and the hosts that follow from them."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Optional, TypedDict

from ..base.durations import WHOLE_SECONDS
from ..base.host.user import user_name
from ..net.addresses import format_host_port, normalize_address
from ..settings import declaration
from ..settings.declaration import declare
from ..settings.parsers import as_given, to_bool, to_dict, to_dicts, to_list, to_text
from .estate import Estate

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
STOP_NOTHING = ("vault", "alerting")
_DEFAULT_SCAN = ["systemctl", "start", "custodes-detection.service"]
_LOAD_PLAN = "its entry in drill.yml, loaded with -e @drill.yml"


class VaultConnection(TypedDict, total=False):
    """The options of the modules that query the nodes. Each path is absolute, and None selects the default.

    Attributes:
        namespace: always the root namespace, whatever the environment says.
        ca_cert: the CA certificates of the nodes.
        cert_auth_public_key, cert_auth_private_key: the client certificate of vault_recovery_auth.
    """

    namespace: str
    ca_cert: Optional[str]
    cert_auth_public_key: Optional[str]
    cert_auth_private_key: Optional[str]


def _to_parts(value: object) -> list[str]:
    return list(dict.fromkeys(to_list(value)))


def _to_hosts(value: object) -> list[str]:
    """The tasks of the role loop over this variable themselves."""
    if isinstance(value, str):
        raise TypeError("it must be a list")
    return to_list(value)


def _to_window(value: object) -> dict[str, str]:
    """YAML reads a time without quotes as an object, whose text is like 2026-11-27 20:00:00+00:00."""
    return {name: re.sub(r"^([\d-]{10}) ", r"\1T", str(time)) for name, time in to_dict(value).items()}


@dataclass(frozen=True, repr=False)
class Settings(declaration.Settings):
    """The variables of the role dr_drill, which its argument spec describes, and the inventory. Times are in seconds.

    Attributes:
        production_hosts: the hosts of both sites.
        hostvars: the variables of each host.
        estate: the fields of `Estate`.
        logs_problem: the reason why the log backends do not follow from Fluent Bit's outputs.
        planned_parts, host_detection_hosts, host_detection_by_timer: values that only dr_drill_plan has.
        has_planned_labels: whether `alerting_labels` are those of the plan.
        started_parts: with a plan, the result that `list_started_parts` had without it.
    """

    PREFIX = "dr_drill_"

    parts: Sequence[str] = declare(_DEFAULT_PARTS, _to_parts, may_be_empty=True)
    plan: Json = declare({}, as_given)
    mode: str = declare("rehearsal", to_text)
    operator: str = declare("", to_text)
    environment: str = declare("", to_text)
    window: Mapping[str, str] = declare({}, _to_window)
    heartbeats: Json = declare({}, to_dict)
    rollback_after: int = declare(600, WHOLE_SECONDS)
    fault_wait: int = declare(60, WHOLE_SECONDS)
    alertmanagers: Sequence[str] = declare([], to_list)
    alertmanager_options: Json = declare({}, to_dict)
    abort_labels: Json = declare({"severity": "critical"}, to_dict)
    abort_ignore: Sequence[str] = declare(["Watchdog", "DR_DRILL_TEST"], to_list, may_be_empty=True)
    abort_unreachable_after: int = declare(30, WHOLE_SECONDS)
    alert_resolve_wait: int = declare(180, WHOLE_SECONDS)
    receiver: Json = declare({}, to_dict)
    vault_hosts: Sequence[str] = declare([], _to_hosts)
    vault_unreachable: Sequence[Json] = declare([], to_dicts)
    vault_objective: int = declare(300, WHOLE_SECONDS)
    vault_recovery_canaries: Sequence[Any] = declare([], as_given, variable="vault_recovery_canaries")
    vault_recovery_snapshot: str = declare("", to_text, variable="vault_recovery_snapshot", may_be_empty=True)
    logs_fault: Json = declare({}, to_dict)
    logs_hosts: Sequence[str] = declare([], to_list)
    logs_marker_file: str = declare("", to_text)
    logs_primary: Json = declare({}, to_dict)
    logs_secondary: Json = declare({}, to_dict)
    logs_objective: int = declare(30, WHOLE_SECONDS)
    logs_outage: int = declare(75, WHOLE_SECONDS)
    logs_backlog_wait: int = declare(120, WHOLE_SECONDS)
    certificates_fault: Json = declare({}, to_dict)
    certificates_endpoints: Sequence[Json] = declare([], to_dicts)
    certificates_ca_cert: str = declare("", to_text)
    certificates_renew: Json = declare({}, to_dict)
    certificates_objective: int = declare(120, WHOLE_SECONDS)
    certificates_backdate: int = declare(900, WHOLE_SECONDS)
    alerting_labels: Json = declare({"severity": "critical"}, to_dict)
    alerting_acknowledged: bool = declare(False, to_bool)
    alerting_acknowledge_wait: int = declare(900, WHOLE_SECONDS)
    alerting_objective: int = declare(120, WHOLE_SECONDS)
    host_detection_host: str = declare("", to_text)
    host_detection_fault: Json = declare({}, to_dict)
    host_detection_command: Sequence[str] = declare(_DEFAULT_SCAN, to_list)
    host_detection_directory: str = declare("/var/tmp", to_text)  # noqa: S108 - the miner gets its own directory in it
    host_detection_receiver: Json = declare({}, to_dict)
    host_detection_objective: int = declare(120, WHOLE_SECONDS)
    monitoring_fault: Json = declare({}, to_dict)
    monitoring_labels: Json = declare({"alertname": "PrometheusDown"}, to_dict)
    monitoring_objective: int = declare(120, WHOLE_SECONDS)
    failover_objective: int = declare(300, WHOLE_SECONDS)
    failover_directory: str = declare("vault-failover", to_text, variable="vault_failover_directory")
    tags: Sequence[str] = ()
    skip_tags: Sequence[str] = ()
    records: str = ""
    has_signature: bool = False
    alertmanager_ca_cert: str = ""
    login_lenders: Sequence[str] = ()
    lent_password: str = ""
    vault_connection: VaultConnection = field(default_factory=VaultConnection)
    production_hosts: Sequence[str] = ()
    has_second_site: bool = False
    hostvars: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    estate: Json = field(default_factory=dict)
    logs_problem: str = ""
    planned_parts: Sequence[str] = ()
    host_detection_hosts: Sequence[str] = ()
    host_detection_by_timer: bool = False
    has_planned_labels: bool = False
    started_parts: Optional[Sequence[str]] = None

    @cached_property
    def found(self) -> Estate:
        """The result of the search of the hosts."""
        return Estate(**self.estate)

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
        """The parts that the user has named or has begun to configure, and those of the plan that lack nothing.

        The failover joins only by its name.
        """
        parts = [*self.parts, *({"failover"} & set(self.tags) - set(self.parts))]
        has_own_list = list(self.parts) != _DEFAULT_PARTS or self.of_host("localhost", "dr_drill_parts")
        if has_own_list:
            return parts
        planned = [part for part in self.planned_parts if not self.list_missing(part)]
        return [part for part in parts if part in (*self.tags, *self.list_started_parts(), *planned)]

    def list_started_parts(self) -> Sequence[str]:
        """Return the parts that the user has begun to configure."""
        if self.started_parts is not None:
            return self.started_parts
        return [part for part in PARTS if self._has_own_setting(part)]

    @property
    def scope(self) -> list[str]:
        """The wanted parts that the tags select."""
        return [part for part in self.wanted_parts if {"all", part} & set(self.tags) and part not in self.skip_tags]

    @property
    def not_drilled(self) -> dict[str, list[str]]:
        """What each part lacks that is left out and not configured. The list is empty if no host has the part."""
        left_out = [part for part in _DEFAULT_PARTS if part not in self.scope and self.list_missing(part)]
        return {part: [] if part in self.found.absent else self.list_lacks(part) for part in left_out}

    def list_lacks(self, part: str) -> list[str]:
        """Return what a part still needs. For a part that the search has found, that is only one thing."""
        if part in self.planned_parts or part not in self.found.found:
            return self.list_missing(part)
        return [self.found.lacks.get(part, _LOAD_PLAN)]

    @property
    def affects_production(self) -> bool:
        """Whether the drill stops something, and so needs a window and a confirmation."""
        return self.mode == "drill" and self.has_stopping_part

    @property
    def has_stopping_part(self) -> bool:
        """Whether a drill of the selected parts would stop something."""
        return any(part not in STOP_NOTHING for part in self.scope)

    def list_missing(self, part: str) -> list[str]:
        """Return the full names of the variables that a part still needs."""
        missing = [name for name in self._list_required(part) if not getattr(self, name)]
        return [name if name.startswith("vault_recovery_") else f"dr_drill_{name}" for name in missing]

    def _list_required(self, part: str) -> list[str]:
        if part == "vault" and self.has_dr_cluster:
            return _REQUIRED_BY_DR_CLUSTER + _REQUIRED[part]
        if part == "host_detection" and self.host_detection_hosts:
            return []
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

    def list_watching_urls(self, part: str) -> Sequence[str]:
        """Return the Alertmanagers that the hosts of a part's fault query for its stop condition."""
        fault = self.fault(part)
        return list(fault.get("alertmanagers", self.alertmanagers)) if fault else []

    def to_alertmanager(self, **options: object) -> Json:
        """Return the options of a module that calls Alertmanager."""
        return {**self.alertmanager_login, "ca_cert": self.alertmanager_ca_cert or None, **options}

    @property
    def has_own_scan_command(self) -> bool:
        """Whether the operator's command replaces the installed service of the scanner."""
        return list(self.host_detection_command) != _DEFAULT_SCAN

    @property
    def waits_for_scan(self) -> bool:
        """Whether the scanner's own timer finds the simulated miner."""
        return self.host_detection_by_timer and not self.has_own_scan_command and not self.host_detection_host

    @property
    def queries_emergency_receiver(self) -> bool:
        """Whether the drill asks a receiver about the miner. The plan does not know whose webhook a scanner calls."""
        return bool(self.host_detection_host) or self.host_detection_receiver != self.receiver

    @property
    def renewal_commands(self) -> dict[str, list[str]]:
        """The forced renewal of each host. A command without a host is for each host with an endpoint."""
        renew = self.certificates_renew
        if "command" not in renew:
            return dict(renew.get("commands", {}))
        hosts = [renew["host"]] if "host" in renew else self._list_owners()
        return {host: list(renew["command"]) for host in hosts}

    def find_owner(self, endpoint: Json) -> str:
        """Return the host of the inventory that serves a TLS endpoint, or ""."""
        name = str(endpoint.get("host"))
        return self.found.owners.get(get_address(endpoint)) or (name if name in self.found.served else "")

    def _list_owners(self) -> list[str]:
        return list(dict.fromkeys(filter(None, map(self.find_owner, self.certificates_endpoints))))

    def list_hosts(self, part: str) -> list[str]:
        """Return the hosts that get a verdict in the part logs, certificates or host_detection."""
        if part == "logs":
            return list(self.logs_hosts)
        if part == "host_detection":
            return [self.host_detection_host] if self.host_detection_host else list(self.host_detection_hosts)
        # The nodes of Vault get their certificates from an operator, with install_vault_certificates.
        owners = [host for host in self._list_owners() if host not in self.production_hosts]
        return list(dict.fromkeys([*self.renewal_commands, *owners]))

    def list_fault_hosts(self, part: str) -> list[str]:
        """Return the hosts on which the fault of a part is injected."""
        fault = self.fault(part)
        if "host" in fault:
            return [fault["host"]]
        if not fault or part == "monitoring":
            return []
        return list(self.renewal_commands) if part == "certificates" else self.list_hosts(part)

    def get_become(self, part: str, host: str) -> Any:
        """Return whether the steps of a part run as root on a host."""
        if part == "logs":
            return self.of_host(host, "ansible_become", True)
        return (self.certificates_renew if part == "certificates" else self.fault(part)).get("become", True)

    def describe_stopped_prometheus(self) -> str:
        """Return the name of the server that the monitoring part takes away."""
        fault = self.monitoring_fault
        return ", ".join(fault.get("unreachable", ())) or fault.get("kubernetes", {}).get("workload") or fault["host"]

    def fault(self, part: str) -> Json:
        """Return the fault of a part. It is empty if the part stops nothing."""
        return getattr(self, f"{part}_fault", None) or {}

    def objective(self, part: str) -> int:
        """Return the objective of a part, in seconds."""
        return int(getattr(self, f"{part}_objective"))

    def of_host(self, host: str, name: str, default: Any = "") -> Any:
        """Return an inventory variable."""
        return self.hostvars[host].get(name, default) if host in self.hostvars else default

    def addresses(self, hosts: Sequence[str]) -> list[str]:
        """Return the API addresses of Vault nodes."""
        return [normalize_address(str(self.of_host(host, "vault_api_addr") or "")) for host in hosts]


def get_address(endpoint: Json) -> str:
    """Return HOST:PORT of an item of dr_drill_certificates_endpoints."""
    return format_host_port(str(endpoint.get("host")), endpoint.get("port") or 443)


def name_endpoints(endpoints: Sequence[Json]) -> list[str]:
    """Return the address of each endpoint, with its server name if it shares the address."""
    addresses = list(map(get_address, endpoints))
    return [
        f"{address} ({endpoint.get('server_name')})" if addresses.count(address) > 1 else address
        for address, endpoint in zip(addresses, endpoints)
    ]


def list_programs(renew: Json) -> list[str]:
    """Return the programs, scripts and started units in dr_drill_certificates_renew. Other words can be secrets."""
    by_host = renew["commands"] if isinstance(renew.get("commands"), Mapping) else {}
    names = set()
    commands: list[Any] = [renew.get("command"), *by_host.values()]
    for program, *arguments in filter(is_command, commands):
        starts_unit = program == "systemctl" and arguments[:1] in (["start"], ["restart"])
        pattern = r"[\w@.-]+\.service" if starts_unit else r"/[\w./-]+"
        names.update([str(program), *(word for word in map(str, arguments) if re.fullmatch(pattern, word))])
    return sorted(names)


def is_command(value: object) -> bool:
    return isinstance(value, list) and bool(value)
