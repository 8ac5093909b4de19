# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the hosts that a view lacks, with the real ansible-inventory."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import selection
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection import fleet


@pytest.mark.parametrize(
    ("pattern", "count"),
    [
        ("web,dbb", 1),
        ("web:dbb", 1),
        ("web, db", 0),
        ("web:!dbb:&web", 0),
        ("web[0:2]", 0),
        ("2001:db8::1", 0),
        ("", 0),
    ],
)
def test_each_part_of_a_pattern_must_match(pattern, count):
    def match(term):
        return ["host"] * (term in ("web", "db", "web[0:2]", "2001:db8::1"))

    assert len(list(selection.find_empty_patterns([pattern], match))) == count


def test_each_host_in_the_file_of_a_limit_must_match(tmp_path):
    (tmp_path / "limit").write_text("web\ngone\n")
    (problem,) = selection.find_empty_patterns([f"@{tmp_path}/limit"], lambda term: [term] * (term == "web"))
    assert "gone" in problem


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "word"),
    [
        ("[all:vars]\nonly=variables\n", ""),
        ("$ANSIBLE_VAULT;1.1;AES256\n00\n", ""),
        ("#!/bin/sh\nexit 1\n", "second"),
        ("web\n[broken ansible_password=Sesame\n", "second"),
        ("worked-only-now\n", "worked-only-now"),
    ],
)
def test_a_second_source_must_be_read_completely(tmp_path, text, word):
    first, second = tmp_path / "first", tmp_path / "second"
    first.write_text("web\n")
    second.write_text(text)
    second.chmod(0o700 if text.startswith("#!") else 0o600)
    problems = list(selection.find_unread_sources([str(first), str(second)], ["web"]))
    assert [word in problem for problem in problems] == [True] * bool(word), problems
    assert "Sesame" not in str(problems)


@pytest.mark.parametrize(
    ("text", "is_sound"),
    [
        ("[web]\nweb-1\n", True),
        ('{"all": {"hosts": {"web-1": {}}}}', True),
        ("web-1\n[broken\n", False),
        ("#!/bin/sh\necho {}\n", False),
        ("plugin: ansible.builtin.constructed\n", False),
    ],
)
def test_only_a_static_file_that_ansible_can_read_needs_no_second_process(tmp_path, text, is_sound):
    (source := tmp_path / "hosts").write_text(text)
    source.chmod(0o700 if text.startswith("#!") else 0o600)
    assert fleet._are_sound_files([str(source)]) == is_sound
