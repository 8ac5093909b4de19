# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build Alertmanager's configuration: receivers, two paths for critical alerts, and the heartbeat.

Source: Alertmanager's documentation, "Configuration". Version 0.25 supports every key that is used here. Alertmanager
reads all secrets from files except the URL of a webhook, which 0.25 accepts only in the configuration itself.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional
from urllib.parse import urlsplit

from ...base.errors import AlertingError
from ...base.hiding.redaction import find_inline_secrets, looks_like_token
from ...base.hiding.secret_values import clean_secret
from ...base.playbooks.module_options import list_unknown
from ...report.model import Note
from ...report.risks import Risk
from ..alerts.origin import COLLECTION_ALERTS
from .api import API, OPSGENIE_ENDS
from .own import (
    HEARTBEAT_ALERTS,
    INFO_INHIBITOR,
    asks_for,
    build_test_routes,
    check_heartbeat_receivers,
    guard_inhibit_rule,
    guard_route,
    is_imported,
    list_integrations,
    resolve_own_config,
    split_inhibit_rule,
)
from .templates import OPSGENIE, PAGERDUTY, SLACK

NULL_RECEIVER = "null"
JSM = "https://api.atlassian.com/jsm/ops/integration/"
"""Jira Service Management serves an Opsgenie-compatible API at this base URL."""
GROUP_BY = {"critical": ["..."], "warning": ["alertname", "cluster", "namespace", "job", "instance"]}
"""Critical alerts are not grouped, because an alert that joins an existing group has to wait for group_interval."""
GROUP_REPLICAS_BY = (
    *("alertname", "severity", "prometheus", "cluster", "env", "environment", "region", "datacenter", "team"),
    *("namespace", "exported_namespace", "job", "instance", "service", "node", "pod", "container", "name"),
    *("alertmanager", "backend", "destination", "device", "filepath", "integration", "mountpoint", "part"),
    *(
        "persistentvolumeclaim",
        "reason",
        "route",
        "rule",
        "rule_group",
        "secret_key",
        "secret_name",
        "secret_namespace",
    ),
    *("status", "tenant", "vault"),
)
"""Replaces "..." for alerts with a prometheus_replica label. Alertmanager cannot group by all labels except one."""
GROUP_WAIT = {"critical": "10s", "warning": "10s"}
"""This delay counts toward the two-minute budget between a fault and its notification."""
REPEAT_INTERVAL = {"critical": "1h", "warning": "12h"}
GROUP_INTERVAL = "30s"
"""Also the time limit of a notification. AlertmanagerDeliveryFailing needs two of them to detect a hanging receiver."""
HEARTBEAT = {"group_wait": "0s", "group_interval": GROUP_INTERVAL, "repeat_interval": "50s"}
"""One heartbeat a minute. In tests, a repeat_interval of exactly one minute delayed it by another group_interval."""
SMTP = ("smarthost", "from", "hello", "auth_username", "auth_identity", "require_tls")
"""Non-secret email options. They go in Alertmanager's `global` section with an smtp_ prefix."""

Receiver = dict[str, Any]


class Secrets:
    """The secrets by name, and the files from which Alertmanager reads them.

    Args:
        values: the secrets by name.
        directory: the directory that contains one file per secret, named after the secret.

    Attributes:
        used: the names of the secrets that the configuration reads from files.
    """

    def __init__(self, values: Mapping[str, Any], directory: str) -> None:
        self._values = values
        self._directory = directory
        self.used: set[str] = set()

    def resolve(self, key: str, name: str) -> str:
        """Return the path of the secret's file if Alertmanager's option `key` takes a file, or else the secret."""
        return (self.file if key.endswith(("_file", "files")) else self.value)(name, f"'{key}' in 'config'")

    def template_path(self, name: str) -> str:
        """Return the path of a template file. It shares the directory of the secrets. Raises AlertingError."""
        if not re.fullmatch(r"\w[\w.-]*\.tmpl", str(name), re.ASCII) or name in self._values:
            raise AlertingError(
                f"{name!r:.60} is not a valid template name: use letters, digits, _, - and ., end with .tmpl, and do "
                "not use the name of a secret."
            )
        return f"{self._directory}/{name}"

    def file(self, name: str, owner: str) -> str:
        """Return the path of the secret's file. Raises AlertingError."""
        self.value(name, owner)
        self.used.add(name)
        return f"{self._directory}/{name}"

    def value(self, name: str, owner: str) -> str:
        """Return the secret without surrounding whitespace, such as a trailing newline from a prompt or file.

        Raises AlertingError. The message includes the secret's name but never its value.
        """
        if str(name) not in self._values and ("://" in str(name) or looks_like_token(str(name))):
            raise AlertingError(
                f"{owner} has a value that looks like a secret in an option that takes the name of a secret. Move the "
                "value to the secrets option, give it a name there, and use that name instead of the value."
            )
        if not re.fullmatch(r"[A-Za-z0-9_-][A-Za-z0-9_.-]*", str(name)):
            raise AlertingError(
                f"{owner} uses a secret name that is not a valid file name: use letters, digits, _, - and . If the "
                "option holds the secret itself, move it to the secrets option, and use its name."
            )
        if name not in self._values:
            defined_names = ", ".join(sorted(self._values)) or "none"
            raise AlertingError(
                f"{owner} uses the secret {name}, which does not exist. Defined secrets: {defined_names}."
            )
        value = self._values[name]
        value = clean_secret(value) if isinstance(value, str) else value
        if not isinstance(value, str) or not value:
            raise AlertingError(f"{owner} needs the secret {name}, which is empty or not a string.")
        if len(value.splitlines()) > 1:
            # Fail now, because Alertmanager would report the line break only when it sends the next notification.
            raise AlertingError(
                f"{owner} uses the secret {name}, which has more than one line. Remove the line breaks."
            )
        return value


def build_alertmanager_config(options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    """Return the whole configuration, ready to serialize as YAML or JSON.

    Args:
        options: the module options. `receivers` maps names to receivers. `default`, `critical` and `watchdog` are
            lists of receiver names. `smtp` has the global mail options. `config` is the operator's own configuration.
            `templates` has template files by name. `mute_time_intervals` has interval names by list of receivers.
        secrets: the secrets that the receivers use.

    Raises AlertingError. The message identifies the receiver and the option.
    """
    own = resolve_own_config(options.get("config") or {}, secrets.resolve)
    receivers = [_build_receiver(name, settings, secrets) for name, settings in options["receivers"].items()]
    kinds = {name: settings["type"] for name, settings in options["receivers"].items()}
    if "opsgenie.default.description" in str(options.get("templates")):
        # The operator's own template takes precedence.
        for section in (section for receiver in receivers for section in receiver.get("opsgenie_configs", [])):
            del section["description"]
    for receiver in own.get("receivers", []):
        name, integrations = receiver["name"], list_integrations(receiver)
        if name in kinds or (name == NULL_RECEIVER and integrations):
            raise AlertingError(f"The receiver name {name} in 'config' is already in use. Choose another name.")
        if name != NULL_RECEIVER:
            receivers.append(receiver)
            kinds[name] = f"{integrations[0]}_configs" if integrations else ""
    for option in ("default", "critical", "watchdog"):
        _check_receiver_list(option, options[option], kinds)
    check_heartbeat_receivers(options, own.get("route", {}))
    for receiver in receivers:
        if receiver["name"] in options["watchdog"]:
            # The notification about a resolved Watchdog would count as one more heartbeat.
            receiver["webhook_configs"][0]["send_resolved"] = False
    if not options["critical"]:
        raise AlertingError(
            "No receiver gets critical alerts. List at least one receiver in 'critical', preferably two."
        )
    smtp = _build_smtp(options.get("smtp") or {}, secrets)
    if conflicts := smtp.keys() & own.get("global", {}).keys():
        raise AlertingError(f"Both 'smtp' and 'config' set {min(conflicts)}. Remove one of them.")
    settings = {**own.get("global", {}), **smtp}
    email_receivers = [name for name, kind in kinds.items() if kind == "email"]
    if email_receivers and "smtp_smarthost" not in settings:
        raise AlertingError(
            f"The receiver {email_receivers[0]} sends mail, but 'smtp' does not set 'smarthost' and 'from'."
        )
    _refuse_redirects(settings, receivers)
    routes = _build_routes(options, own)
    templates = [*own.get("templates", []), *map(secrets.template_path, options.get("templates") or {})]
    return {
        **own,
        "global": settings,
        **({"templates": templates} if templates else {}),
        "route": {
            "receiver": NULL_RECEIVER,
            "group_interval": GROUP_INTERVAL,
            "routes": [*build_test_routes(routes, receivers), *routes],
        },
        "receivers": [*receivers, {"name": NULL_RECEIVER}],
        "inhibit_rules": _build_inhibit_rules(own),
    }


def _refuse_redirects(settings: dict[str, Any], receivers: Sequence[Receiver]) -> None:
    """Turn redirects off, unless the operator's own configuration asks for them.

    The target of a redirect would get the receiver's token. After most redirects, it gets no alert, but the
    notification counts as delivered. An integration with an http_config inherits nothing from the global one.
    """
    lists = (value for receiver in receivers for value in receiver.values() if isinstance(value, list))
    sections = [section for value in lists for section in value if isinstance(section, dict)]
    settings["http_config"] = settings.get("http_config") or {}
    for section in (settings, *sections):
        if isinstance(section.get("http_config"), dict):
            section["http_config"].setdefault("follow_redirects", False)


def _build_inhibit_rules(own: Mapping[str, Any]) -> list[dict[str, Any]]:
    # While a node is down, suppress the alerts that its failure causes. Alertmanager considers a label equal
    # if both alerts lack it, so the rule requires a cluster.
    node_down = {
        "source_matchers": ['alertname="VaultDown"', 'cluster!=""'],
        "target_matchers": ['alertname=~"VaultAutopilotUnhealthy|VaultNoFailureTolerance"'],
        "equal": ["cluster", "namespace"],
    }
    rules = own.get("inhibit_rules", [])
    if not is_imported(own):
        return [node_down, *map(guard_inhibit_rule, rules)]
    node_down["target_matchers"].append('component="vault"')
    return [node_down, *(part for rule in rules for part in split_inhibit_rule(rule))]


def _build_routes(options: Mapping[str, Any], own: Mapping[str, Any]) -> list[dict[str, Any]]:
    own_route = own.get("route")
    routes = [_build_heartbeat_route(name, options["receivers"][name]) for name in options["watchdog"]]
    if own_route and is_imported(own):
        return routes + _divide_alerts(options, own_route)
    routes += [guard_route(own_route)] if own_route else []
    # Discard the alerts that are not meant for people. Otherwise, the routes below would send them on.
    discarded = "|".join((*HEARTBEAT_ALERTS, INFO_INHIBITOR))
    routes.append({"matchers": [f'alertname=~"{discarded}"'], "receiver": NULL_RECEIVER})
    return routes + _build_severity_routes(options)


def _divide_alerts(options: Mapping[str, Any], imported: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return routes that consume the collection's alerts, and then the imported tree for all other alerts."""
    consumed = ['alertname!="Watchdog"']
    if not options["default"]:
        consumed.append('severity="critical"')
    routes: list[dict[str, Any]] = [
        {"matchers": [*matchers, *consumed], "routes": _build_severity_routes(options)}
        for matchers in COLLECTION_ALERTS
    ]
    if not asks_for(imported, "Watchdog"):
        routes.append({"matchers": ['alertname="Watchdog"', 'component="prometheus"'], "receiver": NULL_RECEIVER})
    # The tree must inherit Alertmanager's default, not the interval of the new root.
    interval = imported.get("group_interval") or "5m"
    return [*routes, {**imported, "group_interval": interval}]


def _build_severity_routes(options: Mapping[str, Any]) -> list[dict[str, Any]]:
    muted = options.get("mute_time_intervals") or {}
    timing = _build_timing("critical", muted.get("critical"))
    timing["routes"] = [_build_replica_route(timing)]
    routes = [_build_route(name, 'severity="critical"', timing) for name in options["critical"]]
    timing = _build_timing("warning", muted.get("default"))
    # Alerts without a cluster may come from different clusters, so they must not share a notification. A child route
    # does not inherit time intervals.
    timing["routes"] = [
        _build_replica_route(timing, 'cluster=""'),
        {**timing, "matchers": ['cluster=""'], "group_by": ["..."]},
    ]
    return routes + [_build_route(name, 'severity!="critical"', timing) for name in options["default"]]


def _build_replica_route(timing: Mapping[str, Any], *matchers: str) -> dict[str, Any]:
    """Return a child route that puts the same alert from several Prometheus replicas into one notification."""
    return {**timing, "matchers": [*matchers, 'prometheus_replica!=""'], "group_by": list(GROUP_REPLICAS_BY)}


def describe_opsgenie_use(config: Mapping[str, Any]) -> Optional[Note]:
    """Return a note if a receiver in the built configuration sends alerts or heartbeats to Opsgenie."""
    default = config.get("global", {}).get("opsgenie_api_url") or API["opsgenie"]
    names = [
        receiver["name"]
        for receiver in config["receivers"]
        for key, option, fallback in (("opsgenie_configs", "api_url", default), ("webhook_configs", "url", ""))
        if isinstance(receiver.get(key), list)
        for section in receiver[key]
        if isinstance(section, Mapping)
        and re.match(r"https?://[\w.]+\.opsgenie\.com([:/]|$)", str(section.get(option) or fallback))
    ]
    return Note(f"These receivers use Opsgenie: {', '.join(dict.fromkeys(names))}. {OPSGENIE_ENDS}") if names else None


def read_minor_version(read_version: Callable[[], str]) -> Optional[int]:
    """Return 25 for amtool 0.25, or None if it is unknown. `read_version` returns what amtool --version prints."""
    try:
        version = re.search(r"version v?0\.(\d+)", read_version())
    except AlertingError:
        return None  # The check of a changed configuration reports a missing amtool.
    return int(version[1]) if version else None


def describe_exposed_urls(
    receivers: Mapping[str, Any], read_version: Callable[[], str], own_receivers: Sequence[Mapping[str, Any]] = ()
) -> Optional[Risk]:
    """Return a risk if Alertmanager publishes a secret URL. `read_version` returns what amtool --version prints."""
    names = [name for name, item in receivers.items() if item["type"] != "slack" and _has_secret_url(item)]
    names += [
        item["name"]
        for item in own_receivers
        if re.search(r'"url(_file)?": {"secret"', json.dumps(item.get("webhook_configs")))
    ]
    minor = read_minor_version(read_version) if names else None
    if minor is None or minor >= 28:
        return None
    api = "to each client of its API, and " if minor < 26 else ""
    return Risk(
        "exposed_receiver_url",
        f"Alertmanager 0.{minor} shows the secret URL of these receivers {api}in its log: {', '.join(names)}.",
    )


def _has_secret_url(receiver: Mapping[str, Any]) -> bool:
    return "url_secret" in receiver or bool(find_inline_secrets(receiver.get("url", "")))


def _check_receiver_list(option: str, names: Sequence[str], receivers: Mapping[str, str]) -> None:
    for name in names:
        if name not in receivers:
            defined_names = ", ".join(receivers) or "none"
            raise AlertingError(
                f"'{option}' refers to the receiver {name}, which does not exist. Defined receivers: {defined_names}."
            )
        kind = receivers[name]
        if not kind:
            raise AlertingError(f"'{option}' refers to the receiver {name}, which has no integration.")
        if option == "watchdog" and kind not in ("heartbeat", "webhook"):
            raise AlertingError(
                f"'watchdog' refers to the receiver {name} of type {kind}, which would notify on-call every minute. "
                "Use a receiver of type heartbeat or webhook."
            )
        if option != "watchdog" and kind == "heartbeat":
            raise AlertingError(
                f"'{option}' refers to the receiver {name} of type heartbeat, which does not notify on-call."
            )
    duplicate = next((name for name in names if list(names).count(name) > 1), None)
    if duplicate:
        raise AlertingError(f"'{option}' lists the receiver {duplicate} twice, which adds no redundancy.")


def _build_timing(severity: str, muted: Optional[Sequence[str]]) -> dict[str, Any]:
    return {
        "group_by": GROUP_BY[severity],
        "group_wait": GROUP_WAIT[severity],
        "group_interval": GROUP_INTERVAL,
        "repeat_interval": REPEAT_INTERVAL[severity],
        **({"mute_time_intervals": list(muted)} if muted else {}),
    }


def _build_route(name: str, matcher: str, timing: Mapping[str, Any]) -> dict[str, Any]:
    return {"matchers": [matcher], "receiver": name, "continue": True, **timing}


def _build_heartbeat_route(name: str, receiver: Mapping[str, Any]) -> dict[str, Any]:
    """Route Watchdog alerts, optionally for one Prometheus only, so a healthy server cannot hide a failed one."""
    route = _build_route(name, 'alertname="Watchdog"', HEARTBEAT)
    if "prometheus" in receiver:
        # Matchers are quoted like JSON strings.
        route["matchers"].append(f"prometheus={json.dumps(receiver['prometheus'], ensure_ascii=False)}")
    return route


def _build_smtp(settings: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    options = dict(settings)
    password = options.pop("auth_password_secret", None)
    unknown = list_unknown(options, SMTP)
    if unknown:
        raise AlertingError(
            f"Unknown option '{unknown[0]}' in 'smtp'. Valid options: {', '.join((*SMTP, 'auth_password_secret'))}."
        )
    missing = [name for name in ("smarthost", "from") if settings and not options.get(name)]
    if missing:
        raise AlertingError(f"'smtp' does not set {missing[0]}, which is required.")
    if password:
        options["auth_password_file"] = secrets.file(password, "'smtp'")
    return {f"smtp_{name}": value for name, value in options.items()}


def _build_receiver(name: str, settings: Any, secrets: Secrets) -> Receiver:
    if name == NULL_RECEIVER:
        raise AlertingError(f"The receiver name {name} is reserved for discarding alerts. Choose another name.")
    if not isinstance(settings, Mapping):
        raise AlertingError(f"The receiver {name} must be a dictionary with a type and its options.")
    options = dict(settings)
    kind = options.pop("type", None)
    if kind not in _KINDS:
        raise AlertingError(f"The receiver {name} has the unknown type {kind!r:.40}. Valid types: {', '.join(_KINDS)}.")
    key, required, optional, build_section = _KINDS[kind]
    missing = sorted(set(required) - options.keys())
    unknown = list_unknown(options, {*required, *optional})
    if missing:
        raise AlertingError(f"The receiver {name} does not set {missing[0]}, which is required.")
    if unknown:
        raise AlertingError(
            f"Unknown option '{unknown[0]}' for the receiver {name}. Valid options: "
            f"{', '.join((*required, *optional))}."
        )
    return {"name": name, key: [build_section(f"The receiver {name}", options, secrets)]}


def _validate_http_url(owner: str, url: Any, option: str) -> str:
    try:
        parts = urlsplit(url if isinstance(url, str) else "")
        is_valid = parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or re.search(r"\s", url):
        # The URL is not shown, because it may be a secret.
        raise AlertingError(f"{owner}: {option} is not an http:// or https:// URL with a host.")
    return str(url)


def _build_webhook(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    if ("url" in options) == ("url_secret" in options):
        raise AlertingError(f"{owner} needs either the url option or url_secret (the name of a secret).")
    secret = options.get("url_secret")
    url = _validate_http_url(owner, secrets.value(secret, owner) if secret else options["url"], secret or "url")
    token = options.get("token_secret")
    kind = options.get("token_type", "Bearer")
    authorization = {"type": kind, "credentials_file": secrets.file(token, owner)} if token else None
    return {"url": url, "send_resolved": True, **_build_http_config(authorization, options.get("ca_cert"))}


def _build_http_config(authorization: Optional[dict[str, str]], ca_cert: Optional[str]) -> dict[str, Any]:
    config: dict[str, Any] = {"authorization": authorization} if authorization else {}
    if ca_cert:
        config["tls_config"] = {"ca_file": ca_cert}
    return {"http_config": config} if config else {}


def _build_heartbeat(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    name = options.get("prometheus", "any")
    if not isinstance(name, str) or not name.strip():
        raise AlertingError(
            f"{owner}: 'prometheus' is not a valid name. Use the prometheus label from a Watchdog alert."
        )
    return {**_build_webhook(owner, options, secrets), "send_resolved": False}


def _build_slack(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    channel = {"channel": options["channel"]} if "channel" in options else {}
    _validate_http_url(owner, secrets.value(options["url_secret"], owner), options["url_secret"])
    return {"api_url_file": secrets.file(options["url_secret"], owner), "send_resolved": True, **SLACK, **channel}


def _build_pagerduty(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    return {"routing_key_file": secrets.file(options["key_secret"], owner), "send_resolved": True, **PAGERDUTY}


def _build_opsgenie(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    address = {"api_url": _validate_http_url(owner, options["api_url"], "api_url")} if "api_url" in options else {}
    return {"api_key_file": secrets.file(options["key_secret"], owner), "send_resolved": True, **OPSGENIE, **address}


def _build_jsm(owner: str, options: Mapping[str, Any], secrets: Secrets) -> dict[str, Any]:
    return _build_opsgenie(owner, {"api_url": JSM, **options}, secrets)


def _build_email(owner: str, options: Mapping[str, Any], _secrets: Secrets) -> dict[str, Any]:
    if not isinstance(options["to"], str) or "@" not in options["to"]:
        raise AlertingError(f"{owner}: 'to' is not an email address.")
    return {"to": options["to"], "send_resolved": True}


_WEBHOOK_OPTIONS = ("url", "url_secret", "token_secret", "token_type", "ca_cert")
_Kind = tuple[str, tuple[str, ...], tuple[str, ...], Callable[[str, Mapping[str, Any], Secrets], dict[str, Any]]]
_KINDS: dict[str, _Kind] = {
    "webhook": ("webhook_configs", (), _WEBHOOK_OPTIONS, _build_webhook),
    # For any service that expects regular POST requests: healthchecks.io, Dead Man's Snitch, Opsgenie's heartbeats.
    "heartbeat": ("webhook_configs", (), (*_WEBHOOK_OPTIONS, "prometheus"), _build_heartbeat),
    "slack": ("slack_configs", ("url_secret",), ("channel",), _build_slack),
    "pagerduty": ("pagerduty_configs", ("key_secret",), (), _build_pagerduty),
    "opsgenie": ("opsgenie_configs", ("key_secret",), ("api_url",), _build_opsgenie),
    "jsm": ("opsgenie_configs", ("key_secret",), ("api_url",), _build_jsm),
    "email": ("email_configs", ("to",), (), _build_email),
}
"""For each receiver type: the configuration key, required options, optional options, and builder function."""
