# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The catalog has exactly the kinds that the code names."""

import re

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report import risk_kinds
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risk_kinds import BY_JOB, KINDS, Rule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from tools.checkout import ROOT

FILES = [*ROOT.glob("plugins/**/*.py"), *ROOT.glob("playbooks/*.yml")]
SOURCE = "\n".join(file.read_text() for file in FILES if not file.samefile(risk_kinds.__file__))


def test_each_kind_is_declared_once_and_used():
    assert sum(map(len, BY_JOB.values())) == len(KINDS)
    assert [name for name in KINDS if not re.search(f'"{name}[:"]|name: {name}\n', SOURCE)] == []


def test_each_named_risk_is_declared_and_has_an_object_if_its_kind_needs_one():
    for name, colon in re.findall(r'\bRisk\(\s*f?"(\w+)(:?)', SOURCE):
        assert bool(colon) == bool(KINDS[name].subject) or KINDS[name].rule is Rule.STANDING, name
    with pytest.raises(ValueError, match="not declared"):
        Risk("unheard_of", "Harm.")


def test_a_harm_that_nobody_has_ordered_has_a_remedy():
    assert [name for name, kind in KINDS.items() if not kind.remedy and kind.rule is not Rule.PURPOSE] == []
