# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulated metrics for a fault that must fire an alert, and for a near miss that must not. Source: situations.yml.

A series has one value, or three: before the fault, after the fault, and after the near miss. A value is one of:

- a number, or null (``~``) for a series that does not exist
- ``+N``: the previous value changes by N per second
- ``now+N`` or ``fault-N``: a timestamp, relative to the sample or to the fault
- several of these, separated by spaces, for 10 s each. The last one stays, unless ``...`` repeats the sequence.

The fault and the near miss happen in two clusters with the same instance names. A rule that ignores `cluster` in a
join therefore fails its test.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import yaml

ROOT = Path(__file__).resolve().parents[2]
STEP = 10
"""Seconds between two samples."""
HISTORY = 330
"""Healthy seconds before the fault."""
_FILE = yaml.safe_load(Path(__file__).with_suffix(".yml").read_text())


class Target(NamedTuple):
    """The labels of a scrape target."""

    cluster: str
    job: str
    instance: str


class Series(NamedTuple):
    """One series of a target. `name` includes the series' own labels."""

    target: Target
    name: str
    before: str
    after: str

    def values(
        self, fault_time: float, steps_before: int, steps_after: int, delay: float = 0
    ) -> Iterator[float | None]:
        """Yield one value per STEP, or None if the series does not exist.

        `fault_time` is in epoch seconds. Each sample is taken `delay` seconds after the start of its step.
        """
        value = 0.0
        for step in range(-steps_before, steps_after):
            *tokens, last = (self.before if step < 0 else self.after).split()
            token = tokens[step % len(tokens)] if last == "..." else [*tokens, last][min(max(step, 0), len(tokens))]
            if token.startswith("+"):
                value += float(token[1:]) * STEP
            elif token.startswith("now"):
                value = fault_time + step * STEP + delay + float(token[3:])
            elif token.startswith("fault"):
                value = fault_time + float(token[5:])
            elif token != "~":
                value = float(token)
            yield None if token == "~" else value


@dataclass(frozen=True)
class Situation:
    """One entry of situations.yml.

    Attributes:
        alert: the name of the alert.
        fault, near_miss: descriptions of the two cases.
        job: the job of each series that does not name its own.
        series: the values by series.
        budget: maximum seconds from the fault to the receiver.
    """

    alert: str
    fault: str
    near_miss: str
    job: str
    series: dict[str, Any] = field(repr=False)
    budget: int = 120

    def simulate(self) -> Iterator[Series]:
        """Yield all series, including `up`, for the clusters ALERT and ALERT-near-miss."""
        for case, cluster in enumerate((self.alert, f"{self.alert}-near-miss"), start=1):
            series = {}
            for selector, values in {**_FILE["healthy"].get(self.job, {}), **self.series}.items():
                labels = dict(re.findall(r'(\w+)="([^"]*)"', selector))
                target = Target(cluster, labels.pop("job", self.job), labels.pop("instance", "host-1"))
                own_labels = ",".join(f'{name}="{value}"' for name, value in labels.items())
                name = f"{selector.partition('{')[0]}{{{own_labels}}}"
                cases = values if isinstance(values, list) else [values] * 3
                texts = ["~" if value is None else str(value) for value in cases]
                series[target, name] = Series(target, name, texts[0], texts[case])
                series.setdefault((target, "up{}"), Series(target, "up{}", "1", "1"))
            yield from series.values()


SITUATIONS = [Situation(**entry) for entry in _FILE["situations"]]
RULE_FILES = sorted(ROOT.glob("roles/*/files/*.rules.yml"))


def read_rules() -> list[dict[str, Any]]:
    """Return the alerting and recording rules of all roles."""
    groups = [group for file in RULE_FILES for group in yaml.safe_load(file.read_text())["groups"]]
    return [rule for group in groups for rule in group["rules"]]
