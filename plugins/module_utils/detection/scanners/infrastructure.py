# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the security infrastructure from this host: Vault, the log store, Prometheus, Alertmanager, certificates.

An unreachable server and an unhealthy server are reported by separate rules. A server that could not be checked is a
blind spot.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple, Optional, Union

from ...base.disk.files import read_regular
from ...base.durations import DAYS, SECONDS
from ...base.errors import ConfigError
from ...base.settings import Kind, read
from ...net import transport
from ...net.addresses import normalize_address
from ...net.peer_chain import PeerChain
from ..findings import Finding, Scan, create_finding
from ..limits.child import Child

RETRY_DELAY_SECONDS = 0.5
"""Seconds before a second attempt, so that one lost packet causes no alert."""
GRACE_SECONDS = 2.0
"""Seconds to wait beyond the maximum duration of all attempts."""

_NAMES = {"log_store": "The log store", "vault": "Vault", "prometheus": "Prometheus", "alertmanager": "Alertmanager"}
_PATHS = {
    "loki": "/ready",
    "http": "",
    "vault": "/v1/sys/health",
    "prometheus": "/-/ready",
    "alertmanager": "/-/ready",
}
"""Path of the health check by server type. Source: the documentation of each server's HTTP API."""
_HTTP_REFUSED = 400
"""The answer of a server that has got TLS. By this name, the monitoring knows that a scanner accepts it."""
_VAULT_HEALTHY_STATUSES = (200, 429, 472, 473)
_VAULT_PROBLEM_BY_STATUS = {
    474: "is a standby that has no active node",
    501: "is not initialized",
    503: "is sealed",
    530: "was removed from its cluster",
}
"""Vault's documentation, /sys/health: 200 active, 429 standby, 472 DR secondary, 473 performance standby."""

STATES = ("ready", "unready", "unreachable", "unconfigured", "unknown")


class Probe(NamedTuple):
    """A server to check. `kind` is a key of _NAMES, `type` is a key of _PATHS, and `ca_cert` is a file path."""

    kind: str
    type: str
    name: str
    url: str
    ca_cert: Optional[str]


class Certificate(NamedTuple):
    """A certificate to check, by file path or by host and port. `days` is the minimum remaining validity."""

    name: str
    path: Optional[str]
    host: str
    port: int
    server_name: Optional[str]
    ca_cert: Optional[str]
    days: float


Target = Union[Probe, Certificate]


class Options(NamedTuple):
    """The servers and certificates to check. `timeout` is in seconds per attempt. `days` applies to the probes."""

    timeout: float
    attempts: int
    probes: tuple[Probe, ...]
    certificates: tuple[Certificate, ...]
    days: float

    @property
    def max_duration(self) -> float:
        """Seconds after which the scan stops waiting."""
        return self.attempts * self.timeout + (self.attempts - 1) * RETRY_DELAY_SECONDS + GRACE_SECONDS

    @property
    def targets(self) -> tuple[Target, ...]:
        return (*self.probes, *self.certificates)

    @classmethod
    def from_config(cls, config: Any) -> Options:
        """Validate the `infrastructure` section of the configuration. Raises ConfigError."""
        options = read(config, "infrastructure", _OPTIONS)
        probes = []
        if options["log_store"] is not None:
            store = read(options["log_store"], "infrastructure.log_store", _LOG_STORE)
            if store["type"] not in ("loki", "http"):
                raise ConfigError("Configuration option 'infrastructure.log_store.type' must be loki or http.")
            probes.append(_parse_probe("log_store", store["type"], "", store, "infrastructure.log_store"))
        for kind in ("vault", "prometheus", "alertmanager"):
            for number, entry in enumerate(options[kind]):
                option_path = f"infrastructure.{kind}[{number}]"
                server = read(entry, option_path, _SERVER)
                probes.append(_parse_probe(kind, kind, server["name"], server, option_path))
        certificates = [
            _parse_certificate(entry, f"infrastructure.certificates[{number}]", options["days"])
            for number, entry in enumerate(options["certificates"])
        ]
        certificates = list(_name_virtual_hosts(certificates))
        keys = [("certificate", target.name) for target in certificates] + [
            (target.kind, target.name) for target in probes
        ]
        for kind, name in keys:
            if keys.count((kind, name)) > 1:
                raise ConfigError(f"Configuration section 'infrastructure' lists the {kind} {name!r:.100} twice.")
        return cls(options["timeout"], options["attempts"], tuple(probes), tuple(certificates), options["days"])


_OPTIONS: dict[str, tuple[Kind, Any]] = {
    "timeout": (SECONDS, 5.0),
    "attempts": (int, 2),
    "log_store": (dict, None),
    "vault": (list, []),
    "prometheus": (list, []),
    "alertmanager": (list, []),
    "certificates": (list, []),
    "days": (DAYS, 14.0),
}
_LOG_STORE: dict[str, tuple[Kind, Any]] = {"url": (str, ...), "ca_cert": (str, None), "type": (str, "loki")}
_SERVER: dict[str, tuple[Kind, Any]] = {"name": (str, ...), "url": (str, ...), "ca_cert": (str, None)}
_CERTIFICATE: dict[str, tuple[Kind, Any]] = {
    "path": (str, None),
    "endpoint": (str, None),
    "server_name": (str, None),
    "ca_cert": (str, None),
    "days": (DAYS, None),
}


def _parse_probe(kind: str, server_type: str, name: str, options: Mapping[str, Any], option_path: str) -> Probe:
    url, path = normalize_address(options["url"], server_type), _PATHS[server_type]
    transport.parse_url(url, f"{option_path}.url")
    if path and not url.endswith(path):
        url = url.rstrip("/") + path
    return Probe(kind, server_type, name, url, options["ca_cert"])


def _parse_certificate(entry: Any, option_path: str, days: float) -> Certificate:
    options = read(entry, option_path, _CERTIFICATE)
    path, endpoint, days = options["path"], options["endpoint"], options["days"] or days
    if (path is None) == (endpoint is None):
        raise ConfigError(f"Configuration section '{option_path}' must set either 'path' or 'endpoint'.")
    if path is not None:
        return Certificate(path, path, "", 0, None, None, days)
    url = transport.parse_url(f"https://{endpoint}", f"{option_path}.endpoint")
    if url.target != "/":
        raise ConfigError(f"Configuration option '{option_path}.endpoint' must have the form host:port.")
    return Certificate(url.address, None, url.host, url.port, options["server_name"], options["ca_cert"], days)


def _name_virtual_hosts(certificates: Iterable[Certificate]) -> Iterator[Certificate]:
    """Tell the entries of one endpoint apart. The first keeps its name, which identifies its findings."""
    first_server_names: dict[str, Optional[str]] = {}
    for target in certificates:
        is_further = first_server_names.setdefault(target.name, target.server_name) != target.server_name
        yield target._replace(name=f"{target.name} ({target.server_name})") if is_further else target


class Outcome(NamedTuple):
    """Result for one target. `state` is one of STATES. `blind_spot` explains why the check could not run."""

    state: str
    blind_spot: str = ""
    findings: tuple[Finding, ...] = ()


def scan(
    options: Options,
    now: float,
    get: Callable[..., transport.Response] = transport.get,
    get_certificate: Callable[..., PeerChain] = transport.peer_certificate,
    sleep: Callable[[float], None] = time.sleep,
) -> tuple[Scan, str]:
    """Check all targets simultaneously. Return the scan and the state of the log store (one of STATES).

    Args:
        options: the targets.
        now: seconds since the epoch.
        get, get_certificate, sleep: replacements for transport.get, transport.peer_certificate and time.sleep in tests.
    """
    import threading  # noqa: PLC0415 - only needed for infrastructure checks

    outcomes: dict[int, Outcome] = {}
    threads = []
    for number, target in enumerate(options.targets):

        def work(number: int = number, target: Target = target) -> None:
            outcomes[number] = _check_target(target, options, now, get, get_certificate, sleep)

        thread = threading.Thread(target=work, daemon=True)
        try:
            thread.start()
        except RuntimeError:
            # An overloaded host may have no free thread. In that case, check the target in this thread.
            work()
        else:
            threads.append(thread)
    deadline = time.monotonic() + options.max_duration
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
    timeout_reason = f"no result within {options.max_duration:g} seconds"
    return _combine_outcomes(
        options,
        [outcomes.get(number) or _make_unknown_outcome(t, timeout_reason) for number, t in enumerate(options.targets)],
    )


def _combine_outcomes(options: Options, outcomes: list[Outcome]) -> tuple[Scan, str]:
    state = "unconfigured"
    if options.probes and options.probes[0].kind == "log_store":
        state = outcomes[0].state
    # Servers behind one address have the same certificate.
    findings = {(one.rule, one.key): one for outcome in outcomes for one in outcome.findings}
    return Scan(list(findings.values()), [outcome.blind_spot for outcome in outcomes if outcome.blind_spot]), state


def _format_title(target: Target) -> str:
    if isinstance(target, Certificate):
        return f"The certificate {target.name}"
    return f"{_NAMES[target.kind]} {target.name}".strip()


def _make_unknown_outcome(target: Target, reason: str) -> Outcome:
    return Outcome("unknown", f"{_format_title(target)} could not be checked: {reason}.")


def _check_target(
    target: Target,
    options: Options,
    now: float,
    get: Callable[..., transport.Response],
    get_certificate: Callable[..., PeerChain],
    sleep: Callable[[float], None],
) -> Outcome:
    outcome = _make_unknown_outcome(target, "it was not queried")
    for attempt in range(options.attempts):
        if attempt:
            sleep(RETRY_DELAY_SECONDS)
        try:
            if isinstance(target, Probe):
                response = get(target.url, target.ca_cert, options.timeout)
                outcome = _evaluate_response(target, response)
                outcome = _add_expiry(outcome, target, response.chain, options, now)
            else:
                outcome = _check_expiry(target, options.timeout, now, get_certificate)
        except transport.HttpError as error:
            outcome = _evaluate_error(target, error)
        if outcome.state in ("ready", "unknown"):
            break
    return outcome


def _evaluate_response(probe: Probe, response: transport.Response) -> Outcome:
    status = response.status
    accepted = {"vault": status in _VAULT_HEALTHY_STATUSES, "http": 200 <= status < 300}
    # Their login can silence alerts, so a scanned host does not get it. A refusal shows that the server runs.
    is_refused = status == 401 or (status == _HTTP_REFUSED and probe.url.startswith("http://"))
    accepted.update(dict.fromkeys(("prometheus", "alertmanager"), status == 200 or is_refused))
    if accepted.get(probe.type, status == 200):
        return Outcome("ready")
    problem = _VAULT_PROBLEM_BY_STATUS.get(status) if probe.type == "vault" else None
    summary = f"{_format_title(probe)} {problem or 'is not ready'} (HTTP {status})."
    return Outcome("unready", findings=(_make_finding("infrastructure.unhealthy", probe, summary, {"status": status}),))


def _add_expiry(outcome: Outcome, probe: Probe, chain: Optional[PeerChain], options: Options, now: float) -> Outcome:
    """Add the finding about the chain of an HTTPS server. The state of the server stays the same."""
    address = transport.parse_url(probe.url, "url").address
    has_own_entry = any(one.name == address for one in options.certificates)
    if chain is None or has_own_entry:
        return outcome
    from . import certificates  # noqa: PLC0415 - not needed in every run

    try:
        findings = certificates.check_server(address, chain, now, options.days)
    except ValueError as error:
        return outcome._replace(blind_spot=f"The certificate {address} could not be checked: {error}.")
    return outcome._replace(findings=(*outcome.findings, *findings))


def _evaluate_error(target: Target, error: transport.HttpError) -> Outcome:
    if error.kind == "ca":
        return _make_unknown_outcome(target, str(error).rstrip("."))
    if isinstance(target, Certificate) and error.certificate:
        from . import certificates  # noqa: PLC0415 - not needed in every run

        severity = "critical" if error.expired else "high"
        evidence = {"endpoint": target.name}
        return Outcome("unready", findings=(certificates.make_finding(target.name, str(error), evidence, severity),))
    summary = f"{_format_title(target)} cannot be reached: {error}"
    return Outcome(
        "unreachable", findings=(_make_finding("infrastructure.unreachable", target, summary, {"problem": error.kind}),)
    )


def _make_finding(rule: str, target: Target, summary: str, evidence: dict[str, Any]) -> Finding:
    if isinstance(target, Certificate):
        return create_finding(rule, target.name, summary, evidence, ("certificate", target.name))
    address = transport.parse_url(target.url, "url").address
    return create_finding(
        rule, target.name or address, summary, {"address": address, **evidence}, (target.kind, target.name)
    )


def _check_expiry(
    target: Certificate, timeout: float, now: float, get_certificate: Callable[..., PeerChain]
) -> Outcome:
    """Check the expiry of a certificate file, or of the chain of an endpoint. Raises HttpError."""
    from datetime import datetime, timezone  # noqa: PLC0415 - only for runs that check certificates

    from . import certificates  # noqa: PLC0415

    try:
        if target.path is not None:
            times = certificates.read_expiry_dates(read_regular(target.path, transport.MAX_PEM))
        else:
            chain = get_certificate(target.host, target.port, target.ca_cert, timeout, target.server_name)
            times = list(map(certificates.get_expiry, certificates.read_path(chain)))
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else str(error)
        return _make_unknown_outcome(target, reason or str(error))
    today = datetime.fromtimestamp(now, timezone.utc)
    return Outcome("ready", findings=tuple(certificates.check_expiry(target.name, times, today, target.days)))


class BackgroundScan:
    """A scan that runs in a child process. Use it as a context manager to stop the child process on exit."""

    def __init__(self, options: Options, now: float, child: Optional[Child]) -> None:
        self._options, self._now, self._child = options, now, child

    def __enter__(self) -> BackgroundScan:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def finish(self) -> tuple[Scan, str]:
        """Wait for scan(). If the child fails or times out, every target is a blind spot. Call this once."""
        if self._child is None:
            return scan(self._options, self._now)
        results = self._child.results()
        if not results:
            outcomes = [
                _make_unknown_outcome(target, "the scanning process died or did not finish")
                for target in self._options.targets
            ]
            return _combine_outcomes(self._options, outcomes)
        scan_json, state = results[0]
        return Scan.from_json(scan_json), state

    def stop(self) -> None:
        """Stop the child process if it is still running."""
        if self._child is not None:
            self._child.stop()


def start(options: Options, now: float) -> BackgroundScan:
    """Start a scan in a child process, unless there are no targets. This process must have no other thread.

    If the child process cannot be started, finish() runs the scan in this process.
    """

    try:
        child = Child(lambda: [scan(options, now)], options.max_duration + GRACE_SECONDS) if options.targets else None
        return BackgroundScan(options, now, child)
    except OSError:
        return BackgroundScan(options, now, None)
