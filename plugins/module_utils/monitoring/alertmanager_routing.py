# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict the routes and the silences that match an alert, without sending it.

Source: Alertmanager's documentation, "Configuration", <route> and <matcher>.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from ..base.errors import AlertingError
from ..base.untrusted import load_json
from .alertmanager_own import list_integrations
from .prometheus import parse_duration

try:
    import yaml
except ImportError:
    HAS_YAML = False
else:
    HAS_YAML = True

_MATCHER = re.compile(r'"?(.+?)"?(=~|!~|!=|=)(".*")')
_DEFAULTS = {"receiver": "", "group_wait": "30s", "group_interval": "5m"}


class Route(NamedTuple):
    """A matching route. `integrations` has the type of each integration of its receiver. Times are in seconds."""

    receiver: str
    integrations: list[str]
    group_wait: float
    group_interval: float


def find_routes(config_text: str, labels: Mapping[str, str]) -> list[Route]:
    """Return the routes of an alert, from the normalized YAML of /api/v2/status. Raises AlertingError."""
    if not HAS_YAML:
        raise AlertingError("Cannot read Alertmanager's routes without PyYAML. No alert was sent. Install PyYAML.")
    try:
        config = yaml.load(config_text, yaml.BaseLoader)  # noqa: S506 - this loader builds only text
        receivers = {receiver["name"]: receiver for receiver in config["receivers"]}
        return [_to_route(leaf, receivers[leaf["receiver"]]) for leaf in _descend(config["route"], _DEFAULTS, labels)]
    except (yaml.YAMLError, AttributeError, LookupError, TypeError, ValueError, RecursionError):
        # The error can quote the configuration, which may contain webhook URLs.
        raise AlertingError("Cannot read the routes in Alertmanager's /api/v2/status. No alert was sent.") from None


def is_silenced_by(silence: Mapping[str, Any], labels: Mapping[str, str]) -> bool:
    """Return whether an entry of /api/v2/silences suppresses the alert now. Raises AlertingError."""
    is_active = (silence.get("status") or {}).get("state") == "active"
    return is_active and all(
        _equals(labels.get(item.get("name"), ""), item.get("value") or "", item.get("isRegex"))
        == item.get("isEqual", True)
        for item in silence.get("matchers") or []
    )


def _to_route(leaf: Mapping[str, str], receiver: Mapping[str, Any]) -> Route:
    kinds = [kind for kind in list_integrations(receiver) for _section in receiver[f"{kind}_configs"]]
    return Route(leaf["receiver"], kinds, parse_duration(leaf["group_wait"]), parse_duration(leaf["group_interval"]))


def _descend(route: Mapping[str, Any], inherited: Mapping[str, str], labels: Mapping[str, str]) -> list[dict[str, str]]:
    settings = {key: route.get(key) or value for key, value in inherited.items()}
    leaves = []
    for child in route.get("routes") or []:
        if all(_test_matchers(child, labels)):
            leaves += _descend(child, settings, labels)
            if child.get("continue") != "true":
                break
    return leaves or [settings]


def _test_matchers(route: Mapping[str, Any], labels: Mapping[str, str]) -> Iterator[bool]:
    for key in ("match", "match_re"):
        for name, value in route.get(key, {}).items():
            yield _equals(labels.get(name, ""), value, key == "match_re")
    for text in route.get("matchers", []):
        name, operator, value = _MATCHER.findall(text)[0]
        is_equal = _equals(labels.get(name, ""), load_json(value), "~" in operator)
        yield is_equal != operator.startswith("!")


def _equals(value: str, expected: str, is_regex: bool) -> bool:
    try:
        return bool(re.fullmatch(expected, value)) if is_regex else value == expected
    except re.error as error:
        raise AlertingError(f"Cannot evaluate the matcher {expected!r:.100}: {error}. No alert was sent.") from error
