# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare the operator's part of Alertmanager's configuration, which is in Alertmanager's own syntax.

Sources: Alertmanager's documentation, "Configuration", also for the options of type <secret>; its CHANGELOG.md for
0.35.0, and for the version that added each receiver type.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Optional
from urllib.parse import quote

from ...base.errors import AlertingError
from ...report.model import Note
from ...report.risks import Risk
from ..alerts.origin import COLLECTION_ALERTS, OTHER_ALERTS
from .files import PUBLIC_OPTION, PUBLIC_SECTIONS

# These patterns match the end of a path such as receivers.slack_configs.api_url.
_MASKED_OPTION = (
    r"[._](password|secret|secrets|token|token_id|credentials|webhook_url|(api|user|service|secret|certificate)_key)"
    r"|\.(slack_api_url|slack_configs\.api_url|webhook_configs\.url|pagerduty_configs\.routing_key|tls_config\.key)"
    r"|\.proxy_connect_header\.[^.]+"
)
_TEXT_OPTION = (
    r"[._](match|match_re|labels|details|headers|custom_fields|attributes)\.[^.]+"
    r"|\.(start_time|end_time|equal|group_by|phone_number|routing_key|room_id|corp_id|channel)"
)


ADDED_IN = {"msteams": 26, "msteamsv2": 28, "jira": 28, "rocketchat": 28, "incidentio": 29, "mattermost": 30}
"""The minor version that added each receiver type. Alertmanager 0.25 has all other types."""
HEARTBEAT_ALERTS = ("Watchdog", "DeadMansSwitch")
"""The usual names of an alert that always fires."""
INFO_INHIBITOR = "InfoInhibitor"
"""An alert of kube-prometheus that exists only to inhibit other alerts."""
TEST_LABEL = "delivery_test"
"""The label that routes the alert of a delivery test to one receiver."""
TEST_SECONDS = 15
"""The group_interval of a test route, after which Alertmanager counts an unanswered notification as failed."""

_LISTS = {"receivers": dict, "inhibit_rules": dict, "templates": str}


def _walk_values(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yield each scalar and each reference to a secret, with the keys that lead to it."""
    if isinstance(value, list):
        for item in value:
            yield from _walk_values(item, path)
    elif isinstance(value, Mapping) and list(value) != ["secret"]:
        for key, item in value.items():
            yield from _walk_values(item, f"{path}.{key}" if path else str(key))
    else:
        yield path, value


def _list_inline_secrets(config: Mapping[str, Any]) -> list[str]:
    """Return the options that get a secret itself instead of the path of its file."""
    paths = (path for path, value in _walk_values(config) if isinstance(value, Mapping))
    return [path for path in paths if not path.endswith(("_file", "files"))]


def check_own_values(config: Mapping[str, Any]) -> None:
    """Raise AlertingError if the diff would show a secret, or if Ansible's YAML parser has converted a text."""
    for path in _list_inline_secrets(config):
        if path.partition(".")[0] in PUBLIC_SECTIONS or PUBLIC_OPTION.fullmatch(path.rpartition(".")[2]):
            raise AlertingError(
                f"Cannot use a secret for {path} in 'config': the module cannot keep this option secret, because the "
                "diff and Alertmanager's API show it. Nothing was changed. If that is acceptable, write the value "
                "itself."
            )
    for path, value in _walk_values(config):
        if not isinstance(value, (int, float)):
            continue
        # YAML 1.1 reads the range 1:3 as a number in base 60.
        is_range = path.endswith((".months", ".days_of_month", ".weekdays")) and value >= 60
        if is_range or re.search(f"({_TEXT_OPTION}|{_MASKED_OPTION})$", path):
            raise AlertingError(
                f"Cannot use {path} in 'config': Ansible has read a value as a number or a boolean, but Alertmanager "
                "needs the original text. Nothing was changed. Put the value in quotes, such as 'yes' or '17:00'."
            )


def describe_exposed_secrets(config: Mapping[str, Any], minor: Optional[int]) -> Iterator[Risk]:
    """Yield a risk for each way in which Alertmanager 0.`minor` shows secrets. See also describe_exposed_urls."""
    if paths := {path for path in _list_inline_secrets(config) if not re.search(f"({_MASKED_OPTION})$", path)}:
        yield Risk(
            "exposed_receiver_option",
            f"Alertmanager does not treat these options as secrets: {', '.join(sorted(paths))}. Anyone who can reach "
            "its API may be able to read them.",
        )
    names = [item["name"] for item in config.get("receivers") or [] if "telegram" in list_integrations(item)]
    if names and minor is not None and minor < 35:
        yield Risk(
            "exposed_telegram_token",
            f"Alertmanager 0.{minor} shows the Telegram bot token of these receivers in its log when a connection "
            f"fails: {', '.join(names)}.",
        )


def resolve_own_config(config: Mapping[str, Any], resolve: Callable[[str, str], str]) -> dict[str, Any]:
    """Return a copy without empty sections, in which `resolve(key, NAME)` replaces each ``key: {secret: NAME}``.

    Checks only the structure that this package reads; amtool checks the rest. Raises AlertingError.
    """
    own: dict[str, Any] = _resolve({key: value for key, value in config.items() if value}, "", resolve)
    for key, kind in _LISTS.items():
        _check_list(own.get(key, []), kind, key)
    for key in ("global", "route"):
        if not isinstance(own.get(key, {}), dict):
            raise AlertingError(f"'{key}' in 'config' must be a dictionary, as in alertmanager.yml.")
    if not all(isinstance(receiver.get("name"), str) for receiver in own.get("receivers", [])):
        raise AlertingError("Each receiver in 'config' needs a name that is a string. Write the name null in quotes.")
    return own


def _resolve(value: Any, key: str, resolve: Callable[[str, str], str]) -> Any:
    if isinstance(value, list):
        return [_resolve(item, key, resolve) for item in value]
    if not isinstance(value, Mapping):
        return value
    if list(value) == ["secret"]:
        return resolve(key, str(value["secret"]))
    return {name: _resolve(item, str(name), resolve) for name, item in value.items()}


def _check_list(value: Any, kind: type, key: str) -> list[Any]:
    if not isinstance(value, list) or not all(isinstance(item, kind) for item in value):
        items = "strings" if kind is str else "dictionaries"
        raise AlertingError(f"'{key}' in 'config' must be a list of {items}, as in alertmanager.yml.")
    return value


def list_integrations(receiver: Mapping[str, Any]) -> list[str]:
    """Return the types that a receiver in Alertmanager's syntax uses, such as ``webhook``."""
    return [key.removesuffix("_configs") for key, value in receiver.items() if key.endswith("_configs") and value]


def check_receiver_types(receivers: Sequence[Mapping[str, Any]], minor: int) -> None:
    """Raise AlertingError if Alertmanager 0.`minor` does not have the type of a receiver."""
    problems = [
        f"the receiver {receiver['name']} uses {kind}_configs, which needs Alertmanager 0.{ADDED_IN[kind]} or newer"
        for receiver in receivers
        for kind in list_integrations(receiver)
        if ADDED_IN.get(kind, 0) > minor
    ]
    if problems:
        raise AlertingError(
            f"Cannot configure Alertmanager: amtool has version 0.{minor}, but {'; '.join(problems)}. Nothing was "
            "changed. Upgrade Alertmanager and amtool, or use another receiver type."
        )


def _describe_matchers(section: Mapping[str, Any], prefix: str = "") -> str:
    """Return the matchers of all three syntaxes as one text, without quotes and spaces."""
    parts = [section.get(f"{prefix}{key}") for key in ("matchers", "match", "match_re")]
    return re.sub(r'[\\" ]', "", json.dumps(parts, default=str)).replace(":", "=")


def _add_matchers(section: Mapping[str, Any], key: str, matchers: Sequence[str]) -> dict[str, Any]:
    return {**section, key: [*_check_list(section.get(key) or [], str, key), *matchers]}


def _walk(route: Mapping[str, Any], receiver: str = "", matchers: str = "") -> Iterator[tuple[str, str]]:
    """Yield the receiver of each route, and the description of its matchers and those of its parents."""
    receiver, matchers = str(route.get("receiver") or receiver), f"{matchers},{_describe_matchers(route)}"
    yield receiver, matchers
    for child in _check_list(route.get("routes") or [], dict, "routes"):
        yield from _walk(child, receiver, matchers)


def find_alert_receivers(routes: Sequence[Mapping[str, Any]]) -> set[str]:
    """Return the receivers that can get other alerts than heartbeats from these routes."""
    name = f"({'|'.join(HEARTBEAT_ALERTS)})"
    only_heartbeats = rf"\balertname=~?[(^]*{name}(\|{name})*[)$]*[],}}]"
    found = _walk({"routes": list(routes)})
    return {receiver for receiver, matchers in found if not re.search(only_heartbeats, matchers)}


def check_heartbeat_receivers(options: Mapping[str, Any], own_route: Mapping[str, Any]) -> None:
    """Raise AlertingError if a dead man's switch could get an alert that is not its heartbeat."""
    used = {*options["critical"], *options["default"], *(name for name, _matchers in _walk(own_route))}
    heartbeats = {name for name, settings in options["receivers"].items() if settings["type"] == "heartbeat"}
    if names := used.intersection(options["watchdog"]) | (heartbeats & find_alert_receivers([own_route])):
        raise AlertingError(
            f"Cannot send other alerts to the heartbeat receiver {min(names)}: each alert would reset the dead man's "
            "switch, even during an outage. Nothing was changed. Remove the receiver from 'critical', 'default' and "
            "the routes in 'config'."
        )


def is_imported(config: Mapping[str, Any]) -> bool:
    """Return whether the operator's tree handles every alert, as the tree of a working alertmanager.yml does."""
    route = config.get("route") or {}
    if not route.get("receiver"):
        return False
    # A tree that notifies nobody relies on the role's routes.
    silent = {one.get("name") for one in config.get("receivers") or () if not list_integrations(one)}
    return bool(find_alert_receivers([route]) - silent - {"", "null"})


def asks_for(route: Mapping[str, Any], alert: str) -> bool:
    """Return whether a route in the tree matches the alert by its name."""
    return any(re.search(rf"alertname=~?[^,]*?\b{alert}\b", matchers) for _name, matchers in _walk(route))


def guard_route(route: Mapping[str, Any]) -> dict[str, Any]:
    """Return the operator's tree as a branch that consumes no alert. It gets Watchdog and InfoInhibitor if it asks."""
    unwanted = [f'alertname!="{name}"' for name in ("Watchdog", INFO_INHIBITOR) if not asks_for(route, name)]
    return {**_add_matchers(route, "matchers", unwanted), "continue": True}


def _list_restrictions(rule: Mapping[str, Any]) -> list[str]:
    """Return the target matchers that an inhibit rule lacks to spare critical alerts and other clusters."""
    target = _describe_matchers(rule, "target_")
    is_explicit = re.search(r"alertname=~?\(?\w|severity=~?([^,]*critical|[\w|()]+[],}])|severity!=critical\b", target)
    # Alertmanager considers a label equal if both alerts lack it. Alerts from hosts have a cluster but no namespace.
    equal = _check_list(rule.get("equal") or [], str, "equal")
    labels = [label for label in ("cluster", "namespace") if label in equal][:1]
    required = [f'{label}!=""' for label in labels if not re.search(rf"\b{label}!=[],]", target)]
    return required if is_explicit else ['severity!="critical"', *required]


def guard_inhibit_rule(rule: Mapping[str, Any]) -> dict[str, Any]:
    """Return the operator's rule with matchers that prevent accidents. Each added matcher only narrows the rule."""
    targets = ['alertname!="Watchdog"', *_list_restrictions(rule)]
    return _add_matchers(_add_matchers(rule, "target_matchers", targets), "source_matchers", [f'{TEST_LABEL}=""'])


def split_inhibit_rule(rule: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield rules that work as written among the operator's alerts, and are guarded for the collection's alerts."""
    for targets in COLLECTION_ALERTS:
        yield _add_matchers(guard_inhibit_rule(rule), "target_matchers", targets)
    # An alert of the collection inhibits the operator's alerts only if the rule names it.
    names_source = re.search(r"alertname=~?[(^]*\w", _describe_matchers(rule, "source_"))
    for targets in OTHER_ALERTS:
        narrowed = _add_matchers(rule, "target_matchers", targets)
        if names_source:
            yield narrowed
        else:
            yield from (_add_matchers(narrowed, "source_matchers", sources) for sources in OTHER_ALERTS)


def describe_narrowed_rules(config: Mapping[str, Any]) -> Iterator[Note]:
    """Yield a note for each inhibit rule that inhibits fewer real alerts than the operator has written."""
    if is_imported(config):
        return
    for number, rule in enumerate(config.get("inhibit_rules") or [], 1):
        if added := _list_restrictions(rule):
            advice = ' To inhibit critical alerts too, add severity=~"critical|warning".'
            yield Note(
                f"The module adds {' and '.join(added)} to the target_matchers of inhibit rule {number} in 'config'. "
                f"To remove this note, add the same yourself.{advice if 'critical' in added[0] else ''}"
            )


def encode_receiver(name: str) -> str:
    """Return the value of TEST_LABEL for a receiver. It needs no quoting in a matcher or in YAML."""
    return quote(name, safe="")


def build_test_routes(routes: Sequence[Mapping[str, Any]], receivers: Sequence[Mapping[str, Any]]) -> list[Any]:
    """Return a route for the delivery test of each receiver that `routes` use, unless it gets only heartbeats."""
    names = find_alert_receivers(routes)
    return [
        {
            "matchers": [f'{TEST_LABEL}="{encode_receiver(receiver["name"])}"'],
            "receiver": receiver["name"],
            "group_by": ["..."],
            "group_wait": "0s",
            "group_interval": f"{TEST_SECONDS}s",
        }
        for receiver in receivers
        if receiver["name"] in names and list_integrations(receiver)
    ]
