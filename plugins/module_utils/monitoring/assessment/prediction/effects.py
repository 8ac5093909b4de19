# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the changes that a failure makes to the series of a target."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Optional

from ...prometheus.matchers import Matcher, require
from ..nodes import Node, View
from .series import Effect, Line

Change = Callable[[Line], Optional[Line]]


def end(_line: Line) -> None:
    """End a series."""


def freeze(line: Line) -> Line:
    """Stop the growth of a series."""
    return Line(line.value)


def decrement(line: Line) -> Line:
    """Count one less."""
    return Line(max(0, line.value - 1))


def set_to(value: float) -> Change:
    """Return the change to a constant."""
    return lambda _line: Line(value)


def grow(slope: float) -> Change:
    """Return the change that adds to a counter's growth per second."""
    return lambda line: Line(line.value, line.slope + slope)


def change(view: View, changes: Mapping[str, Change], **labels: str) -> list[Effect]:
    """Return the effects on one target, or on all series with the `labels`. Each key is a pattern for metrics."""
    own = require(labels or {"instance": view.target.instance, "job": view.target.job})
    return [
        Effect(view.monitor, view.target, (*own, Matcher("__name__", "=~", names)), after)
        for names, after in changes.items()
    ]


def change_all(nodes: Iterable[Node], changes: Mapping[str, Change]) -> list[Effect]:
    """Return the effects on all targets of these processes."""
    return [effect for node in nodes for view in node.views for effect in change(view, changes)]


def stop(views: Iterable[View]) -> list[Effect]:
    """Return the effects of failed scrapes and probes."""
    effects = []
    for view in views:
        if view.is_probe:
            effects += change(view, {"probe_success|probe_http_status_code": set_to(0), "probe_ssl_.*": end})
        else:
            effects += change(view, {"up|scrape_.*": set_to(0), ".+": end})
    return effects
