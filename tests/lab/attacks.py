# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Attack variants that host detection must report, or that are out of scope. Source: attacks.yml."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import yaml

_FILE = yaml.safe_load(Path(__file__).with_suffix(".yml").read_text())


@dataclass(frozen=True)
class Attack:
    """One variant. It has either `rule` and `run`, or `out_of_scope`.

    Attributes:
        technique: the ID and the name of the MITRE ATT&CK technique.
        variant: a description for the documentation.
        rule: the rule that must report the variant.
        severity: the severity of the finding, if it differs from that of the rule.
        run: a bash script that imitates the variant harmlessly. It can use FUNCTIONS, and `subject` as $f.
        prepare: a script that runs before the baseline is written.
        subject: a part of the finding's subject. Without it, the finding must name a process that `run` has started.
        scan: the scan that follows `run`: "first", "second", "sweep" (a sweep and then a scan), or "own". A variant
            with its own scan starts with a new state, after three scans.
        out_of_scope: the reason why no rule reports the variant.
    """

    technique: str
    variant: str
    rule: str = ""
    severity: str = ""
    run: str = ""
    prepare: str = ""
    subject: str = ""
    scan: str = "first"
    out_of_scope: str = ""


FUNCTIONS: str = _FILE["functions"]
ATTACKS = [Attack(technique, **entry) for technique, entries in _FILE["techniques"].items() for entry in entries]
