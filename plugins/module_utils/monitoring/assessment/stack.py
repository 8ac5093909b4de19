# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find all Prometheus servers and Alertmanagers from one address, and read their state."""

from __future__ import annotations

import re
import ssl
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Optional, Union
from urllib.parse import urlsplit

from ...base.errors import AlertingError
from ...base.times import parse_exact_time
from ...base.untrusted import DataError, load_json
from ...base.waiting import attempts
from ...net.http_api import Connect
from ...net.kubernetes_objects import get_field
from ..alertmanager.counters import Counters, read_counters
from ..alertmanager.routing import select_routing, select_sections
from ..login.files import USERNAME, WHERE_TO_FIND
from ..pods.servers import Servers
from ..prometheus.api import Http, Prometheus, Response, Target
from ..prometheus.coverage import DISCOVERY_SECONDS
from ..prometheus.logins import get_alerting, has_generated_login, split_pools
from ..prometheus.matchers import Labels, format_selector, require
from .discovery import Systems, discover
from .links import find_link_problem
from .prediction.rulebook import Rulebook

MAX_SERVERS = 8
_TIMEOUT = 10
_SETTLE_SECONDS = 20
"""Maximum time after a reload to wait for the first scrapes and evaluations."""
_STARTUP_SECONDS = 5
"""Maximum difference between the start of a process, and the start time in its API."""
_SERVER_PATHS = ("/api/v1/status/runtimeinfo", "/api/v1/status/config", "/api/v1/alertmanagers")
_ONLY_PROMETHEUS = (
    "The assessment needs the API of a Prometheus server. Thanos Query, VictoriaMetrics and Amazon Managed Service "
    "for Prometheus have only a part of it. Set monitoring_prometheus to a Prometheus that evaluates the rules."
)
_STATUS = {"uptime": str, "config": {"original": str}, "cluster": {"peers": list}}
_ALERT = {"labels": {str: str}, "receivers": [{"name": str}], "status": {"state": str}}
_SILENCE = {"id": str, "status": dict, "startsAt": str, "endsAt": str, "matchers": [{"name": str, "value": str}]}


@dataclass(frozen=True)
class Access:
    """The operator's addresses and login. `alertmanagers` replace addresses that only Prometheus can reach.

    `generated` is the password of the login that the roles generate, or "". `holders` are the operator's addresses
    whose hosts have that password.
    """

    prometheus: Sequence[str]
    alertmanagers: Sequence[str] = ()
    context: Optional[ssl.SSLContext] = None
    username: str = ""
    password: str = field(default="", repr=False)
    pods: Optional[Servers] = None
    generated: str = field(default="", repr=False)
    holders: Sequence[str] = ()

    def list_prometheus(self) -> Sequence[str]:
        """Return the operator's addresses, or else those of the pods. Raises AlertingError."""
        return self.pods.list_ready_urls() if self.pods and not self.prometheus else self.prometheus

    def list_alertmanager_pods(self) -> list[str]:
        """Return the addresses of the ready pods."""
        return [pod.url for pod in self.pods.alertmanagers if pod.is_ready] if self.pods else []

    def get_connect(self, url: str) -> Optional[Connect]:
        """Return the way to an address, or None for a direct connection."""
        is_given = url in self.prometheus or url in self.alertmanagers
        return self.pods.connect if self.pods and not is_given else None


@dataclass(eq=False)
class Notifier:
    """An Alertmanager. `config` is the parsed `config_text`, and `peers` counts the other members of its cluster.

    Attributes:
        busy_receivers: the receivers of the alerts that fire now, and are not suppressed.
        counters: None if /metrics cannot be read.
    """

    url: str
    started_at: float
    config_text: str
    peers: int
    silences: list[Mapping[str, Any]]
    alerts: list[Labels]
    expired_silences: list[Mapping[str, Any]] = field(default_factory=list)
    busy_receivers: set[str] = field(default_factory=set)
    counters: Optional[Counters] = None
    config: Mapping[str, Any] = field(default_factory=dict)


@dataclass(eq=False)
class Monitor:
    """A Prometheus server.

    Attributes:
        pools: the text of each scrape job, which may contain secrets. The jobs of scrape_config_files are missing.
        notifiers: the Alertmanagers that get its alerts. `unread_notifiers` has the errors of the others.
        unread_urls: the addresses of those others.
        link_problems: for each Alertmanager, a reason why the alerts may not arrive, or "".
    """

    url: str
    started_at: float
    config_text: str
    api: Prometheus
    rulebook: Rulebook
    systems: Systems
    targets: dict[tuple[str, str], Target]
    pools: dict[str, str] = field(repr=False)
    notifiers: list[Notifier] = field(default_factory=list)
    unread_notifiers: list[str] = field(default_factory=list)
    unread_urls: list[str] = field(default_factory=list)
    link_problems: dict[Notifier, str] = field(default_factory=dict)
    config: Mapping[str, Any] = field(default_factory=dict)
    version: str = ""

    def list_targets(self, kind: str) -> list[Target]:
        """Return the targets of a kind that this server scrapes itself."""
        return [self.targets[key] for key in sorted(self.systems.instances[kind]) if key in self.targets]

    def resolve(self, url: str) -> str:
        """Return an address of this server's configuration without its query, and with its host for loopback."""
        host = re.sub(r":\d+$", "", urlsplit(self.url).netloc)
        loopback = r"(?<=://)(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])(?=[:/]|$)"
        return re.sub(loopback, lambda _match: host, url.partition("?")[0], count=1)


Server = Union[Monitor, Notifier]


class Stack:
    """The servers. Raises AlertingError if one of the operator's addresses fails.

    Attributes:
        unread_monitors: the errors of the Prometheus servers that are up, but could not be read.
        identities: the server behind a target.
        given_notifiers: the Alertmanagers at the operator's addresses. Only these get the operator's login.
        open_urls: the servers that answer without any login.
        login_holders: the addresses that already know the generated password.
    """

    def __init__(self, access: Access) -> None:
        self._access = access
        self.pods = access.pods
        self.context = access.context
        self._errors: dict[str, AlertingError] = {}
        self.login_holders = set(access.holders)
        self.open_urls: set[str] = set()
        self.monitors: list[Monitor] = []
        self.notifiers: list[Notifier] = []
        self.unread_monitors: list[str] = []
        self.identities: dict[tuple[Monitor, Target], Server] = {}
        for url in access.list_prometheus():
            self._add_monitor(url)
        self.given_notifiers = [self._add_notifier(url) for url in access.alertmanagers]
        for url in [] if self.given_notifiers else access.list_alertmanager_pods():
            # If Prometheus uses this pod, `_find_notifiers` reports the error.
            with suppress(AlertingError):
                self._add_notifier(url)
        # The list grows while the servers name their peers.
        for monitor in self.monitors:
            self._find_notifiers(monitor, self.given_notifiers)
            self.unread_monitors += self._identify(monitor, "prometheus", self._add_monitor, self.monitors)
        for monitor in self.monitors:
            self._identify(monitor, "alertmanager", self._add_notifier, self.notifiers)

    def check_link(self, monitor: Monitor, url: str, working_url: str) -> str:
        """Return why alerts to `url` may not arrive at the Alertmanager at `working_url`, or ""."""
        connect = self._access.get_connect(url)
        return find_link_problem(url, monitor.config_text, working_url, self._access.context, connect)

    def _find_notifiers(self, monitor: Monitor, given: Sequence[Notifier]) -> None:
        found, errors = {}, {}
        for url in map(monitor.resolve, monitor.api.list_alertmanagers()[:MAX_SERVERS]):
            if has_generated_login(get_alerting(monitor.config_text)):
                self.login_holders.add(url)
            try:
                found[url] = self._add_notifier(url)
            except AlertingError as error:
                errors[url] = str(error)
        errors = {url: error for url, error in errors.items() if not self._is_deleted_pod(url, len(found))}
        replacements = [notifier for notifier in given if notifier not in found.values()]
        found.update(zip(errors, replacements))
        monitor.notifiers = list(found.values())
        monitor.unread_urls = [url for url in errors if url not in found]
        monitor.unread_notifiers = [errors[url] for url in monitor.unread_urls]
        for url, notifier in found.items():
            monitor.link_problems[notifier] = self.check_link(monitor, url, notifier.url)

    def _is_deleted_pod(self, url: str, working: int) -> bool:
        """Return whether an address is left over. Prometheus lists a deleted pod until its discovery catches up."""
        if not self.pods or not working:
            return False
        spec = self.pods.resource["spec"]
        services = get_field(spec, "alerting", "alertmanagers") or ()
        knows_all_pods = len(services) == 1 and not spec.get("additionalAlertManagerConfigs")
        return knows_all_pods and urlsplit(url).hostname not in [pod.address for pod in self.pods.alertmanagers]

    def _identify(
        self, monitor: Monitor, kind: str, add: Callable[[str], Server], known: Sequence[Server]
    ) -> list[str]:
        """Find the server behind each target of a kind, and return the errors."""
        errors = []
        for target in monitor.list_targets(kind):
            if target.error:
                continue
            url = monitor.resolve(target.url).removesuffix("/metrics")
            if has_generated_login(monitor.pools.get(target.pool, "")):
                self.login_holders.add(url)
            try:
                self.identities[monitor, target] = add(url)
            except AlertingError as error:
                # Behind a proxy or in a container, a server has another address than in the scrape job.
                if server := _match_start_time(monitor, target, known):
                    self.identities[monitor, target] = server
                else:
                    errors.append(str(error))
        return errors

    def _choose_login(self, url: str) -> tuple[str, str]:
        """Any scraped host can pose as a server, so a discovered address gets only a password that it already gets."""
        access = self._access
        is_given = url in access.prometheus or url in access.alertmanagers
        if is_given and access.username:
            return access.username, access.password
        generated = access.password if access.username == USERNAME else access.generated
        return (USERNAME, generated) if generated and url in self.login_holders else ("", "")

    def _open(self, url: str, name: str, username: str = "", password: str = "") -> Http:
        connect = self._access.get_connect(url)
        return Http(url, "", username, password, _TIMEOUT, name, context=self.context, connect=connect)

    def _check_openness(self, url: str, name: str, path: str) -> None:
        """Add a server that was just read to `open_urls`, if it needs no login for that path of its API."""
        http = self._open(url, name)
        with suppress(AlertingError):
            if not self._choose_login(url)[0] or http("GET", path)[0] == 200:
                self.open_urls.add(http.url)

    def _connect(self, url: str, name: str) -> tuple[Callable[[str, str], Response], str]:
        http = self._open(url, name, *self._choose_login(url))

        def send(method: str, path: str) -> Response:
            if url in self._errors:
                raise self._errors[url]
            try:
                status, body = http(method, path)
            except AlertingError as error:
                self._errors[url] = error
                raise
            if path in _SERVER_PATHS and status in (400, 404, 405, 501):
                raise AlertingError(f"{http.url}{path} returned HTTP {status}. Check the address. {_ONLY_PROMETHEUS}")
            if status in (401, 403):
                hint = _ONLY_PROMETHEUS if ".amazonaws.com" in url else WHERE_TO_FIND
                raise AlertingError(
                    f"{http.url} returned HTTP {status}. Check monitoring_username and monitoring_password, and that "
                    f"monitoring_{name.lower()} lists this address. {hint}"
                )
            return status, body

        return send, http.url

    def _add_monitor(self, address: str) -> Monitor:
        if len(self.monitors) + len(self._errors) >= 2 * MAX_SERVERS:
            raise AlertingError(f"The assessment tries at most {2 * MAX_SERVERS} addresses.")
        send, url = self._connect(address, "Prometheus")
        api = Prometheus(send, url)
        runtime = api.get_runtime()
        started_at = parse_exact_time(runtime.get("startTime"))
        if known := next((one for one in self.monitors if one.started_at == started_at), None):
            return known
        config = api.get_config_text()
        rulebook, targets = _read_when_settled(api, parse_exact_time(runtime.get("lastConfigTime")))
        monitor = Monitor(
            url,
            started_at,
            select_sections(config, "global", "alerting"),
            api,
            rulebook,
            discover(api),
            {(target.job, target.instance): target for target in targets},
            split_pools(config),
            version=api.get_version(),
        )
        self._check_openness(address, "Prometheus", "/api/v1/status/runtimeinfo")
        self.monitors.append(monitor)
        return monitor

    def _add_notifier(self, address: str) -> Notifier:
        send, url = self._connect(address, "Alertmanager")

        def get(name: str, schema: Any) -> Any:
            code, body = send("GET", f"/api/v2/{name}")
            try:
                return load_json(body if code == 200 else "", schema)
            except DataError:
                raise AlertingError(f"{url}/api/v2/{name} returned HTTP {code} without Alertmanager's data.") from None

        status = get("status", _STATUS)
        started_at = parse_exact_time(status.get("uptime"))
        if known := next((one for one in self.notifiers if one.started_at == started_at), None):
            return known
        members = (status.get("cluster") or {}).get("peers") or []
        silences, alerts = get("silences", [_SILENCE]), get("alerts", [_ALERT])
        active = _select_states(alerts, "active")
        notifier = Notifier(
            url,
            started_at,
            select_routing((status.get("config") or {}).get("original") or ""),
            peers=max(0, len(members) - 1),
            silences=_select_states(silences, "active", "pending"),
            alerts=[alert.get("labels") or {} for alert in alerts],
            expired_silences=_select_states(silences, "expired"),
            busy_receivers={one.get("name") for alert in active for one in alert.get("receivers") or []},
        )
        try:
            notifier.counters = read_counters(send, url)
        except AlertingError:
            # A proxy may pass only the API, which stays usable.
            self._errors.pop(address, None)
        self._check_openness(address, "Alertmanager", "/api/v2/silences")
        self.notifiers.append(notifier)
        return notifier


def _select_states(items: Sequence[Mapping[str, Any]], *states: str) -> list[Mapping[str, Any]]:
    return [item for item in items if (item.get("status") or {}).get("state") in states]


def _read_when_settled(api: Prometheus, loaded_at: float) -> tuple[Rulebook, list[Target]]:
    """Return the rules and the targets. Right after a reload, wait for the first scrapes and evaluations."""
    for _attempt in attempts(_SETTLE_SECONDS, 1):
        age = read_clock(api) - loaded_at
        rulebook, targets = Rulebook(api.list_groups()), api.list_targets()
        has_results = all(one.scraped_at for one in targets) and all(rule.is_evaluated for rule in rulebook.rules)
        if age >= (DISCOVERY_SECONDS if has_results else _SETTLE_SECONDS):
            break
    return rulebook, targets


def read_clock(api: Prometheus) -> float:
    """Return the Unix time of a server. Raises AlertingError."""
    return next((sample.value for sample in api.query("vector(time())")), time.time())


def _match_start_time(monitor: Monitor, target: Target, known: Sequence[Server]) -> Optional[Server]:
    selector = format_selector(require({"job": target.job, "instance": target.instance}))
    samples = monitor.api.query(f"process_start_time_seconds{selector}")
    found = [one for one in known for sample in samples if abs(one.started_at - sample.value) < _STARTUP_SECONDS]
    return found[0] if len(found) == 1 else None
