# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict the routes and the silences that match an alert, without sending it.

Source: Alertmanager's documentation, "Configuration", <route> and <matcher>.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any, NamedTuple

from ...base.errors import AlertingError
from ..prometheus.api import parse_duration
from ..prometheus.matchers import Labels, Matcher, matches, parse_matchers
from .own import list_integrations

try:
    import yaml
except ImportError:
    HAS_YAML = False
else:
    HAS_YAML = True

_INHERITED = {"receiver": "", "group_wait": "30s", "group_interval": "5m", "repeat_interval": "4h", "group_by": ()}
_SILENCE_OPERATORS = {(True, False): "=", (False, False): "!=", (True, True): "=~", (False, True): "!~"}
_MAX_EXAMPLES = 3
_WAKE_NOBODY = (
    *("email", "jira", "discord", "mattermost", "msteams", "msteamsv2"),
    *("rocketchat", "slack", "telegram", "webex", "wechat"),
)
"""The integrations for mails, tickets and chats."""
_BRIDGE = re.compile("|".join((*_WAKE_NOBODY, "chat", "dingtalk", "feishu")), re.IGNORECASE)
_PAGER = re.compile("page|on.?call|opsgenie|victorops", re.IGNORECASE)
_EMPTY_REGEX = re.compile(r"(?m)^([ -]*regex: )null$")
_parse_matchers = lru_cache(maxsize=4096)(parse_matchers)


class Route(NamedTuple):
    """A matching route. `integrations` has the type of each integration of its receiver. Times are in seconds.

    Alerts with an equal `group` share their notifications. The last two fields name time intervals.
    """

    receiver: str
    integrations: list[str]
    group_wait: float
    group_interval: float
    repeat_interval: float
    group: tuple[Any, ...]
    muted_during: list[str]
    active_during: list[str]


def can_page(receiver: str, integrations: Iterable[str]) -> bool:
    """Return whether a receiver can wake a person. Alertmanager hides a webhook's URL, so only its name tells."""
    is_bridge = _BRIDGE.search(receiver) and not _PAGER.search(receiver)
    return any(kind not in _WAKE_NOBODY and not (is_bridge and kind == "webhook") for kind in integrations)


def select_sections(config: str, *names: str) -> str:
    """Return top-level sections of YAML in the form that both servers print."""
    return "".join(section for section in re.split(r"(?m)^(?=\w)", config) if section.partition(":")[0] in names)


def select_routing(config: str) -> str:
    """Return Alertmanager's configuration without the settings of the receivers, which may contain secrets."""
    lines = re.findall(r"(?m)^(?:- name: .*|  \w+_configs:$)", select_sections(config, "receivers"))
    receivers = "\n".join(f"{line} [hidden]" if line.startswith(" ") else line for line in lines)
    routing = select_sections(config, "route", "inhibit_rules", "time_intervals", "mute_time_intervals")
    return f"{routing}receivers:\n{receivers}\n"


def parse_config(text: str) -> Any:
    """Return the YAML that a server has printed, with each scalar as text. Needs PyYAML. Raises AlertingError."""
    # Prometheus prints an empty regular expression as null. It puts the word "null" in quotes.
    text = _EMPTY_REGEX.sub(r'\1""', text)
    try:
        return yaml.load(text, yaml.BaseLoader)  # noqa: S506 - this loader builds only text
    except (yaml.YAMLError, ValueError, RecursionError):
        # The error can quote the configuration, which may contain webhook URLs.
        raise AlertingError("Cannot read the configuration that the server has returned: it is not YAML.") from None


def find_routes(config_text: str, labels: Mapping[str, str]) -> list[Route]:
    """Return the routes of an alert, from the normalized YAML of /api/v2/status. Raises AlertingError."""
    if not HAS_YAML:
        raise AlertingError("Cannot read Alertmanager's routes without PyYAML. No alert was sent. Install PyYAML.")
    try:
        return route_alert(parse_config(config_text), labels)
    except AlertingError as error:
        raise AlertingError(f"{error} No alert was sent.") from None


def route_alert(config: Mapping[str, Any], labels: Labels) -> list[Route]:
    """Return the routes of an alert, from the result of `parse_config`. Raises AlertingError."""
    try:
        receivers = {receiver["name"]: receiver for receiver in config["receivers"]}
        leaves = _descend(config["route"], _INHERITED, labels, ())
        return [_to_route(leaf, receivers[leaf["receiver"]], labels) for leaf in leaves]
    except (AttributeError, LookupError, TypeError, ValueError, RecursionError):
        raise AlertingError("Cannot read the routes in Alertmanager's /api/v2/status.") from None


def list_ordinary_receivers(config: Mapping[str, Any], heartbeat: Labels) -> set[str]:
    """Return the receivers of other alerts with a heartbeat's labels. None of them is a dead man's switch."""
    receivers: set[str] = set()
    for name in ("PrometheusDown", "Other"):
        for severity in ("critical", "warning", "info", ""):
            routes = route_alert(config, {**heartbeat, "alertname": name, "severity": severity})
            receivers.update(route.receiver for route in routes if route.integrations)
    return receivers


def is_silenced_by(silence: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    """Return whether an entry of /api/v2/silences suppresses the alert now. Raises AlertingError."""
    is_active = (silence.get("status") or {}).get("state") == "active"
    return is_active and matches(iter_silence_matchers(silence), labels)


def iter_silence_matchers(silence: Mapping[str, Any]) -> Iterator[Matcher]:
    """Yield the matchers of an entry of /api/v2/silences."""
    for item in silence.get("matchers") or []:
        operator = _SILENCE_OPERATORS[bool(item.get("isEqual", True)), bool(item.get("isRegex"))]
        yield Matcher(item.get("name"), operator, item.get("value") or "")


def iter_matchers(section: Mapping[str, Any], prefix: str = "") -> Iterator[Matcher]:
    """Yield the matchers of a route, or with a prefix such as ``source_``, of an inhibit rule. Raises AlertingError."""
    for key, operator in (("match", "="), ("match_re", "=~")):
        for name, value in section.get(prefix + key, {}).items():
            yield Matcher(name, operator, value)
    for text in section.get(f"{prefix}matchers", []):
        yield from _parse_matchers(text)


def shares_type(config: Mapping[str, Any], receiver: str, kind: str) -> bool:
    """Return whether another receiver has an integration of this type."""
    return any(kind in list_integrations(other) for other in config["receivers"] if other["name"] != receiver)


def iter_label_changes(route: Mapping[str, Any], labels: Labels) -> Iterator[Labels]:
    """Yield the changes with which an alert matches this route, and each route below it. Raises AlertingError.

    An earlier route can still take the alert, so check each result with `route_alert`.
    """
    unmet = next((matcher for matcher in iter_matchers(route) if not matcher.accepts(labels)), None)
    if not unmet:
        yield {}
        for child in route.get("routes") or []:
            yield from iter_label_changes(child, labels)
        return
    conditions = [matcher for matcher in iter_matchers(route) if matcher.name == unmet.name]
    values = [value for value in _list_examples(unmet) if matches(conditions, {unmet.name: value})]
    for value in values[:_MAX_EXAMPLES]:
        change = {unmet.name: value}
        yield from ({**change, **more} for more in iter_label_changes(route, {**labels, **change}))


def _list_examples(matcher: Matcher) -> list[str]:
    """Return values that may meet a condition. Of regular expressions, it knows alternatives and wildcards."""
    if matcher.operator == "=":
        return [matcher.value]
    if matcher.operator != "=~":
        return ["", "test"]
    pattern = re.sub(r"\.[*+]", "test", matcher.value)
    first_choices = re.sub(r"\|[^()]*(?=\))", "", pattern)
    texts = [*pattern.split("|"), first_choices]
    return list(dict.fromkeys(re.sub(r"\(\?i?:?|[()^$?\\]", "", text) for text in texts))


def _to_route(leaf: Mapping[str, Any], receiver: Mapping[str, Any], labels: Labels) -> Route:
    kinds = [kind for kind in list_integrations(receiver) for _section in receiver[f"{kind}_configs"]]
    grouping = sorted(labels) if "..." in leaf["group_by"] else leaf["group_by"]
    return Route(
        leaf["receiver"],
        kinds,
        parse_duration(leaf["group_wait"]),
        parse_duration(leaf["group_interval"]),
        parse_duration(leaf["repeat_interval"]),
        group=(leaf["place"], tuple((name, labels.get(name, "")) for name in grouping)),
        muted_during=leaf.get("mute_time_intervals", []),
        active_during=leaf.get("active_time_intervals", []),
    )


def _descend(
    route: Mapping[str, Any], inherited: Mapping[str, Any], labels: Labels, place: tuple[int, ...]
) -> list[dict[str, Any]]:
    settings = {key: route.get(key) or value for key, value in inherited.items()}
    leaves = []
    for number, child in enumerate(route.get("routes") or []):
        if matches(iter_matchers(child), labels):
            leaves += _descend(child, settings, labels, (*place, number))
            if child.get("continue") != "true":
                break
    return leaves or [{**route, **settings, "place": place}]
