# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the progress and the results of test layers that run side by side. Their whole output is in their logs."""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

LOGS = Path("build", "test-logs")
HEADER = f"{'layer':<23} {'result':<8} {'seconds':>8} {'CPU min':>8}  summary"

_PYTEST_SUMMARY = re.compile(r"((?:\d+ [a-z]+, )*\d+ (?:passed|failed|skipped|errors?)\b.*?) in [\d.]+s")
_COUNT = re.compile(r"(\d+) (passed|failed|skipped|error)")
_PYTEST_FAILURES = re.compile(r"=+ (FAILURES|ERRORS) =+$")
_ANSIBLE_FAILURE = re.compile(r"(fatal|failed): \[")
_PERCENT = re.compile(r"\[ *(\d+%)\]")


@dataclass
class Outcome:
    """The outcome of a layer.

    Attributes:
        result: not run, running, ok, skipped or failed.
        seconds: wall time.
        cpu: CPU time in seconds, of every process that the layer started.
        failures: the output of each step that has failed.
        counts: the number of tests by result.
    """

    layer: str
    result: str = "not run"
    seconds: float = 0.0
    cpu: float = 0.0
    output: list[str] = field(default_factory=list)
    failures: list[list[str]] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)

    @property
    def has_failed(self) -> bool:
        return self.result not in ("ok", "skipped")

    @property
    def log(self) -> Path:
        """The file with its whole output, relative to the checkout."""
        return LOGS / f"{self.layer}.log"

    def list_needs(self) -> list[str]:
        """Return the distinct reasons for which the layer, or a part of it, was skipped."""
        reasons = re.findall(
            r"(?m)^(?:SKIPPED \[\d+\] \S+|Skipping (?:scenario|check) \S+) (.+)", "\n".join(self.output)
        )
        if self.result != "skipped" and os.geteuid():
            # Hundreds of tests need root, for a dozen reasons.
            reasons = ["it needs root" if "root" in one.split() else one for one in reasons]
        return list(dict.fromkeys(reasons))


def count_tests(output: Sequence[str]) -> Counter[str]:
    """Return the counts of pytest's last summary line, or else the number of skipped checks and scenarios."""
    for line in reversed(output):
        if summary := _PYTEST_SUMMARY.search(line):
            return Counter({result: int(number) for number, result in _COUNT.findall(summary[1])})
    return Counter("skipped" for line in output if re.search(r"Skipping (sanity test|scenario|check) ", line))


def format_result(outcome: Outcome, failure_lines: int) -> str:
    """Return the row of a layer that has ended, with at most `failure_lines` of each command that has failed."""
    lines = [_format_row(outcome.layer, outcome.result, outcome.seconds, outcome.cpu, outcome.counts)]
    for output in outcome.failures:
        lines += [f"    {line}" for line in _select_failure(output, failure_lines)]
    return "\n".join(lines)


def format_progress(outcomes: Sequence[Outcome], seconds: float) -> str:
    """Return one line with the running layers."""
    running = []
    for outcome in outcomes:
        if outcome.result == "running":
            percentages = _PERCENT.findall("\n".join(outcome.output))
            running.append(" ".join([outcome.layer, *percentages[-1:]]))
    return f"  ... after {seconds:.0f} s: {', '.join(running)}"


def format_total(outcomes: Sequence[Outcome], seconds: float) -> str:
    """Return what was skipped, the closing count, and the logs of the layers that have failed."""
    failed = [outcome for outcome in outcomes if outcome.has_failed]
    counts = sum((outcome.counts for outcome in outcomes), Counter())
    cpu = sum(outcome.cpu for outcome in outcomes)
    lines = _describe_needs(outcomes)
    lines.append(_format_row("total", "failed" if failed else "ok", seconds, cpu, counts))
    lines += [f"The full log of {outcome.layer} is {outcome.log}" for outcome in failed]
    return "\n".join(lines)


def _format_row(name: str, result: str, seconds: float, cpu: float, counts: Counter[str]) -> str:
    summary = ", ".join(f"{number} {kind}" for kind, number in counts.items())
    return f"{name:<23} {result:<8} {seconds:>8.1f} {cpu / 60:>8.1f}  {summary}".rstrip()


def _select_failure(output: list[str], limit: int) -> list[str]:
    """Return the beginning of a command's failure, and the end of its output, which has the summary."""
    of_pytest = [number for number, line in enumerate(output) if _PYTEST_FAILURES.match(line)]
    # A scenario also has tasks that are expected to fail, so only the last one is the cause.
    of_ansible = [number for number, line in enumerate(output) if _ANSIBLE_FAILURE.search(line)]
    [start] = of_pytest[:1] or of_ansible[-1:] or [0]
    lines = [line for line in output[start:] if not line.startswith("SKIPPED ")]
    if len(lines) <= limit:
        return lines
    half = limit // 2
    return [*lines[:half], f"... {len(lines) - 2 * half} more lines are in the log ...", *lines[-half:]]


def _describe_needs(outcomes: Sequence[Outcome]) -> list[str]:
    layers: dict[str, list[str]] = {}
    for outcome in outcomes:
        for need in outcome.list_needs():
            layers.setdefault(need, []).append(
                outcome.layer if outcome.result == "skipped" else f"a part of {outcome.layer}"
            )
    return [f"Skipped {', '.join(names)}: {need}" for need, names in layers.items()]
