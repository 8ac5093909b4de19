# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The directory of the rules, and the edit of an operator's prometheus.yml."""

from __future__ import annotations

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.plan import choose_reload
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.rule_paths import (
    MAIN_FILE,
    add_entries,
    choose_directory,
    list_missing_entries,
)

ENTRY, CONFIG = "/p/rules/*.yml", "/p/prometheus.yml"


@pytest.mark.parametrize(
    "text",
    [
        "# ü\nrule_files:\n  # - first.yml\n\nglobal: {}\n",
        "rule_files:  # ours\n- a.yml\n",
        "---\r\nrule_files:\r\n    # why\r\n    - 'a.yml'\r\n",
        "\ufeffrule_files: [a.yml] # ours\n",
        "rule_files: []\n",
        "rule_files:",
        "global: {}\n# rule_files:\n# These hosts are managed by another team.",
        '{"global": {}}',
    ],
)
def test_the_entry_is_added_once_and_every_character_stays(text):
    edited = add_entries(text, [ENTRY], CONFIG)
    assert ENTRY in yaml.safe_load(edited)["rule_files"]
    remaining = iter(edited)
    assert all(character in remaining for character in text)
    assert add_entries(edited, [ENTRY], CONFIG) == edited


@pytest.mark.parametrize(
    "text",
    [
        "#\n# Ansible managed\n#\na: b\n",
        "---\n# Managed by Puppet\na: b\n",
        "a: &x [b]\nrule_files: *x\n",
        "a: [sesame",
        "",
    ],
)
def test_a_refusal_names_the_entry_and_quotes_no_value(text):
    with pytest.raises(AlertingError) as caught:
        add_entries(text, [ENTRY], CONFIG)
    assert ENTRY in str(caught.value)
    assert "sesame" not in str(caught.value)


def test_an_entry_that_the_owner_has_added_needs_only_the_reload():
    text = "# Ansible managed\nrule_files: [rules/*.yml]\n"
    assert add_entries(text, [ENTRY], CONFIG) == text


def test_a_directory_that_prometheus_reads_is_used_unless_a_file_would_be_lost(tmp_path):
    patterns = ["/p/a/*.rules", f"{tmp_path}/*.yml"]
    assert choose_directory(patterns, CONFIG) == str(tmp_path)
    (tmp_path / "vault-snapshot.yml").touch()
    assert choose_directory(patterns, CONFIG) == "/p/rules"
    (tmp_path / MAIN_FILE).touch()
    assert choose_directory(["/p/new/*.yml", *patterns], CONFIG) == str(tmp_path)


def test_an_entry_loads_no_other_file_and_no_file_twice(tmp_path):
    paths = [tmp_path / MAIN_FILE]
    assert list_missing_entries(paths, ["/a/*.yml"], [], is_local=True) == [f"{tmp_path}/*.yml"]
    assert list_missing_entries(paths, ["/a/*.yml"], [], is_local=False) == []
    (tmp_path / "disabled.yml").touch()
    assert list_missing_entries(paths, [], [], is_local=True) == [f"{tmp_path}/monitoring-health*.yml"]
    with pytest.raises(AlertingError):
        list_missing_entries(paths, ["/a/*.yml"], [f"/a/{MAIN_FILE}"], is_local=True)


@pytest.mark.parametrize(
    ("pid", "service_pid", "has_lifecycle", "method"),
    [(7, 7, True, "service"), (None, 8, True, "service"), (7, 8, True, "http"), (7, None, False, "signal")],
)
def test_the_reload_method(pid, service_pid, has_lifecycle, method):
    assert choose_reload(pid, service_pid, has_lifecycle) == method
