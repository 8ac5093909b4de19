# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Draw the charts of a report as SVG: a timeline and a trend, both to scale. The page sets their colors.

Source of the format: W3C, "Scalable Vector Graphics 2".
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from html import escape as escape_html
from typing import Optional

from .frame import printable

WIDTH = 900
"""Width of every chart in SVG units. The page scales it."""
LABEL_WIDTH = 150
"""Width of the label column on the left of a timeline."""
_RIGHT_MARGIN = 20
_ROW_HEIGHT, _LINE_HEIGHT = 34, 16
_TICK_STEPS = (1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14400, 28800, 86400)


@dataclass(frozen=True)
class Bar:
    """One row of a timeline. Times are in seconds from the start of the timeline.

    Attributes:
        label: text beside the bar. A line break makes the row higher.
        kind: CSS class that sets the color: ``passed``, ``failed``, ``aborted`` or ``skipped``.
        tooltip: tooltip of the bar.
        overlay: start, end and tooltip of a narrow bar on top of this one, or None.
    """

    label: str
    begin: float
    end: float
    kind: str
    tooltip: str
    overlay: Optional[tuple[float, float, str]] = None


def escape(text: str) -> str:
    """Return the text with special HTML characters escaped and control characters replaced."""
    return escape_html(printable(text))


def duration(value: Optional[float]) -> str:
    """Return a number of seconds as text, such as ``5 min 1 s``."""
    if value is None:
        return "-"
    if value < 120:
        return f"{value:.1f} s" if 0 < value < 10 else f"{value:.0f} s"
    minutes, rest = divmod(round(value), 60)
    hours, minutes = divmod(minutes, 60)
    days, hours = divmod(hours, 24)
    if days:
        return f"{days} d {hours} h" if hours else f"{days} d"
    if hours:
        return f"{hours} h {minutes} min" if minutes else f"{hours} h"
    return f"{minutes} min {rest} s" if rest else f"{minutes} min"


def timeline(
    bars: Sequence[Bar],
    total_seconds: float,
    title: str,
    *,
    label_width: int = LABEL_WIDTH,
    mark: Optional[tuple[float, str]] = None,
) -> str:
    """Draw a timeline with a row for each bar.

    Args:
        total_seconds: length of the timeline in seconds.
        title: text for screen readers.
        label_width: width of the label column.
        mark: time and name of an event, drawn as a vertical line through all rows.
    """
    total_seconds = max(total_seconds, 1.0)
    scale = (WIDTH - label_width - _RIGHT_MARGIN) / total_seconds
    top = 24 if mark else 6
    height = top + sum(map(_measure_row, bars)) + 34
    elements = []
    for moment in _compute_ticks(total_seconds):
        x = label_width + moment * scale
        elements.append(f'<line class="grid" x1="{x:.1f}" y1="{top}" x2="{x:.1f}" y2="{height - 30}"/>')
        elements.append(
            f'<text class="axis" x="{x:.1f}" y="{height - 12}" text-anchor="middle">{duration(moment)}</text>'
        )
    y = top + 4
    for span in bars:
        elements += _draw_label(span.label, label_width - 10, y + 16)
        width = (span.end - span.begin) * scale
        elements.append(_draw_rect(span.kind, label_width + span.begin * scale, y, width, 22, span.tooltip))
        if span.overlay:
            begin, end, tooltip = span.overlay
            elements.append(_draw_rect("fault", label_width + begin * scale, y + 15, (end - begin) * scale, 7, tooltip))
        y += _measure_row(span)
    if mark:
        moment, name = mark
        x = label_width + moment * scale
        anchor = "start" if moment < total_seconds / 2 else "end"
        elements.append(f'<line class="mark" x1="{x:.1f}" y1="{top - 6}" x2="{x:.1f}" y2="{height - 30}"/>')
        elements.append(
            f'<text class="axis mark-text" x="{x:.1f}" y="{top - 10}" text-anchor="{anchor}">{escape(name)}</text>'
        )
    return _render_svg(height, title, elements)


def _measure_row(span: Bar) -> int:
    return _ROW_HEIGHT + _LINE_HEIGHT * span.label.count("\n")


def _draw_label(label: str, x: int, y: int) -> list[str]:
    return [
        f'<text class="label" x="{x}" y="{y + number * _LINE_HEIGHT}" text-anchor="end">{escape(line)}</text>'
        for number, line in enumerate(label.split("\n"))
    ]


def _draw_rect(kind: str, x: float, y: float, width: float, height: int, tooltip: str) -> str:
    return (
        f'<rect class="{escape(kind)}" x="{x:.1f}" y="{y}" width="{max(width, 2):.1f}" height="{height}" rx="3">'
        f"<title>{escape(tooltip)}</title></rect>"
    )


def trend(points: Sequence[tuple[str, Optional[float], bool]], objective: Optional[float], name: str) -> str:
    """Draw how a value changes over all drills.

    Args:
        points: for each drill, oldest first: its date, the value in seconds or None, and whether the drill part passed.
        objective: value in seconds that is drawn as a horizontal line, or None.
        name: name of the value, for screen readers.
    """
    height, bottom, top = 220, 180, 16
    values = [value for _day, value, _passed in points if value is not None]
    axis_max = _round_up(max([*values, objective or 0.0, 1.0]))
    x_step = (WIDTH - 90 - _RIGHT_MARGIN) / max(len(points) - 1, 1)

    def scale_y(value: float) -> float:
        return bottom - value / axis_max * (bottom - top)

    elements = []
    for fraction in (0.0, 0.5, 1.0):
        y = scale_y(fraction * axis_max)
        elements.append(f'<line class="grid" x1="90" y1="{y:.1f}" x2="{WIDTH - _RIGHT_MARGIN}" y2="{y:.1f}"/>')
        elements.append(
            f'<text class="axis" x="82" y="{y + 4:.1f}" text-anchor="end">{duration(fraction * axis_max)}</text>'
        )
    if objective is not None:
        y = scale_y(objective)
        elements.append(f'<line class="objective" x1="90" y1="{y:.1f}" x2="{WIDTH - _RIGHT_MARGIN}" y2="{y:.1f}"/>')
        elements.append(
            f'<text class="axis objective-text" x="{WIDTH - _RIGHT_MARGIN}" y="{y - 5:.1f}" text-anchor="end">'
            f"objective {duration(objective)}</text>"
        )
    positions = [(90 + number * x_step, point) for number, point in enumerate(points)]
    path = " ".join(f"{x:.1f},{scale_y(value):.1f}" for x, (_day, value, _passed) in positions if value is not None)
    elements.append(f'<polyline class="trend" points="{path}"/>')
    label_interval = math.ceil(len(points) / 8)
    for number, (x, (day, value, passed)) in enumerate(positions):
        if number % label_interval == 0 or number == len(points) - 1:
            anchor = "end" if number == len(points) - 1 and number else "start" if number == 0 else "middle"
            elements.append(
                f'<text class="axis" x="{x:.1f}" y="{bottom + 20}" text-anchor="{anchor}">{escape(day)}</text>'
            )
        if value is not None:
            kind = "passed" if passed else "failed"
            elements.append(
                f'<circle class="{kind}" cx="{x:.1f}" cy="{scale_y(value):.1f}" r="5">'
                f"<title>{escape(day)}: {duration(value)}, {kind}</title></circle>"
            )
    return _render_svg(height, f"{name} over {len(points)} drills", elements)


def _compute_ticks(total_seconds: float) -> list[float]:
    step = next(
        (step for step in _TICK_STEPS if total_seconds / step <= 8), math.ceil(total_seconds / 8 / 86400) * 86400
    )
    return [number * step for number in range(int(total_seconds / step) + 1)]


def _round_up(value: float) -> float:
    """Round a duration up so that both the axis maximum and its midpoint are round values."""
    steps = [2 * step for step in _TICK_STEPS if 2 * step >= value]
    return float(steps[0]) if steps else 172800.0 * math.ceil(value / 172800)


def _render_svg(height: float, title: str, elements: Sequence[str]) -> str:
    return (
        f'<svg viewBox="0 0 {WIDTH} {height:.0f}" role="img" aria-label="{escape(title)}" '
        f'xmlns="http://www.w3.org/2000/svg">{"".join(elements)}</svg>'
    )
