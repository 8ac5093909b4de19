# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let `promtool test rules` play a failure, and read which alerts fire.

promtool prints results only for a test that fails, so the test expects that nothing fires.
"""

from __future__ import annotations

import json
import math
import os
import re
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Optional

from ....base.disk.files import new_file
from ....base.errors import AlertingError
from ....base.text import shorten_output
from ...prometheus.matchers import BRACES, Labels, format_selector, parse_matchers, require
from .expressions import move_clock
from .rulebook import LoadedRule
from .series import Line

_RULE_LABEL, _FIRED = "custodes_rule", "custodes:fired"
_TIMEOUT = 60


class Timing(NamedTuple):
    """The seconds between evaluations and between samples, and the seconds before and after the failure."""

    step: int
    spacing: int
    before: int
    after: int


class Course(NamedTuple):
    """A series before and after the failure. None means that it is absent.

    It begins `age` seconds before the failure, and ends `lasts` seconds after it.
    """

    labels: Labels
    before: Optional[Line]
    after: Optional[Line]
    lasts: float = math.inf
    age: float = math.inf


class Fired(NamedTuple):
    """An alert, with the seconds from the failure to the first and to the last evaluation in which it fires."""

    rule: LoadedRule
    labels: Labels
    first: float
    last: float


class Promtool:
    """Plays failures that happen at the Unix time `now`, on a server with these external labels."""

    def __init__(self, program: str, now: float, external_labels: Labels) -> None:
        self._program = program
        self._now = now
        self._external_labels = dict(external_labels)
        self._outputs: dict[tuple[str, str], str] = {}

    def play(self, durations: Mapping[LoadedRule, int], courses: Sequence[Course], timing: Timing) -> list[Fired]:
        """Return the alerts after the failure. `durations` has the rules in order, with their `for`.

        Raises AlertingError.
        """
        rules = list(durations)
        files = (_dump(self._build_rules(durations, timing)), _dump(self._build_test(courses, timing)))
        if files not in self._outputs:
            self._outputs[files] = self._run(*files)
        firsts, lasts = _parse_output(self._outputs[files])
        fired = []
        for text, first in firsts.items():
            labels = {matcher.name: matcher.value for matcher in parse_matchers(text) if matcher.name != "alertstate"}
            rule = rules[int(labels.pop(_RULE_LABEL))]
            fired.append(Fired(rule, labels, first - timing.before, lasts[text] - timing.before))
        return fired

    def _build_rules(self, durations: Mapping[LoadedRule, int], timing: Timing) -> dict[str, Any]:
        rules: list[dict[str, Any]] = []
        for number, (rule, duration) in enumerate(durations.items()):
            expression = move_clock(rule.expression, self._now - timing.before)
            if rule.is_alert:
                labels = {**rule.labels, _RULE_LABEL: str(number)}
                rules.append({"alert": rule.name, "expr": expression, "for": f"{duration}s", "labels": labels})
            else:
                rules.append({"record": rule.name, "expr": expression, "labels": dict(rule.labels)})
        firing = f'ALERTS{{alertstate="firing",{_RULE_LABEL}!=""}}'
        rules.append({"record": _FIRED, "expr": f"{firing} * time() >= {timing.before}"})
        return {"groups": [{"name": "copy", "rules": rules}]}

    def _build_test(self, courses: Sequence[Course], timing: Timing) -> dict[str, Any]:
        end = f"{timing.before + timing.after + 1}s"
        test = {
            "interval": f"{timing.spacing}s",
            "external_labels": self._external_labels,
            "input_series": [
                {"series": format_selector(require(course.labels)), "values": _format_course(course, timing)}
                for course in courses
            ],
            "promql_expr_test": [
                {"expr": f"{function}_over_time({_FIRED}[{end}])", "eval_time": end} for function in ("min", "max")
            ],
        }
        # A real evaluation never meets a sample exactly. If it did, a range would hold one sample more.
        return {"rule_files": ["rules.yml"], "evaluation_interval": f"{timing.step}s1ms", "tests": [test]}

    def _run(self, rules: str, test: str) -> str:
        # Not through base/: the directory is new and private.
        with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
            for name, text in (("rules.yml", rules), ("test.yml", test)):
                with new_file(Path(directory, name), sync=False) as file:
                    file.write(text.encode())
            try:
                # pylint: disable-next=ansible-bad-function
                result = subprocess.run(
                    [self._program, "test", "rules", "test.yml"],
                    cwd=directory,
                    # Fewer garbage collections save CPU time.
                    env={"GOGC": "400", **os.environ, "TMPDIR": directory},
                    capture_output=True,
                    timeout=_TIMEOUT,
                    check=False,
                )
            except (OSError, subprocess.TimeoutExpired) as error:
                raise AlertingError(f"Cannot run promtool: {error}.") from error
        return (result.stdout + result.stderr).decode(errors="replace")


def _dump(document: Mapping[str, Any]) -> str:
    # JSON is YAML, except for its escaped surrogate pairs.
    return json.dumps(document, ensure_ascii=False)


def _parse_output(output: str) -> list[dict[str, int]]:
    results = re.findall(r"(?m)^ *got: ?(.*)$", output)
    if len(results) == 2:
        sample = re.compile(rf"({BRACES}) ([\d.E+-]+)")
        return [{labels: int(float(value)) for labels, value in sample.findall(result)} for result in results]
    if re.search(r"(?m)^ *SUCCESS$", output):
        return [{}, {}]
    raise AlertingError(f"promtool failed: {shorten_output(output.rpartition('FAILED:')[2], 300)}")


def _format_course(course: Course, timing: Timing) -> str:
    count = timing.before // timing.spacing
    if course.before is None:
        before = " ".join("_" * count)
    else:
        # The rules must see the healthy series at least once.
        age = min(timing.before, max(course.age, timing.step + timing.spacing))
        present = int(age // timing.spacing)
        start = Line(course.before.value - course.before.slope * present * timing.spacing, course.before.slope)
        before = "_ " * (count - present) + _format_line(start, timing.spacing, present)
    if course.after is None or not course.lasts:
        return f"{before} stale"
    if course.lasts <= timing.after:
        return (
            f"{before} {_format_line(course.after, timing.spacing, max(1, int(course.lasts / timing.spacing)))} stale"
        )
    return f"{before} {_format_line(course.after, timing.spacing, timing.after // timing.spacing + 2)}"


def _format_line(line: Line, spacing: int, count: int) -> str:
    if not math.isfinite(line.value):
        return " ".join([str(line.value)] * count)
    return f"{line.value:.9f}{line.slope * spacing:+.9f}x{count - 1}"
