# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a drill reads the variables of its role."""

from datetime import datetime, timezone

import pytest
from ansible import constants
from ansible.parsing.dataloader import DataLoader
from ansible.template import trust_as_template
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, DrillError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.drill.settings import reading_settings
from unit.door.controller import build_task
from unit.drill.samples import ROLE
from unit.planted_secrets import SECRET


@pytest.fixture
def make_task(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    variables = {"groups": {}, "hostvars": {"localhost": {}}, "ansible_run_tags": ("all",), "ansible_skip_tags": ()}
    variables["playbook_dir"] = str(tmp_path / "play")
    variables |= DataLoader().load_from_file(str(ROLE / "defaults/main.yml"), trusted_as_template=True)
    variables |= DataLoader().load_from_file(str(ROLE / "vars/main.yml"), trusted_as_template=True)
    # These call filters of the collection, which only a playbook can load.
    variables |= {"__dr_drill_directory": "/records", "__dr_drill_vault_ca_cert": ""}
    return lambda **given: build_task(variables | given)


@pytest.fixture
def read(make_task):
    def read_given(**given):
        with reading_settings(make_task(**given)) as settings:
            return settings

    return read_given


def test_texts_of_the_command_line_and_times_without_quotes_are_converted(read):
    settings = read(
        dr_drill_rollback_after="15m",
        dr_drill_logs_outage=0,
        dr_drill_alerting_acknowledged="yes",
        dr_drill_window={"begin": datetime(2027, 1, 1, 8, tzinfo=timezone.utc)},
    )
    assert (settings.rollback_after, settings.logs_outage, settings.alerting_acknowledged) == (900, 0, True)
    assert settings.window == {"begin": "2027-01-01T08:00:00+00:00"}


@pytest.mark.parametrize(("name", "value"), [("dr_drill_fault_wait", "soon"), ("dr_drill_vault_hosts", "dr-1")])
def test_a_mistake_names_its_variable(read, name, value):
    with pytest.raises(ConfigError, match=name):
        read(**{name: value})


@pytest.mark.parametrize(
    "name", ["receiver", "host_detection_receiver", "certificates_renew", "logs_primary", "logs_secondary"]
)
def test_the_options_of_a_module_get_absolute_paths(read, tmp_path, name):
    settings = read(**{f"dr_drill_{name}": {"ca_cert": "ca.pem"}})
    assert getattr(settings, name) == {"ca_cert": str(tmp_path / "ca.pem")}


@pytest.mark.parametrize("name", ["abort_labels", "alerting_labels"])
@pytest.mark.parametrize(("behavior", "kept"), [("merge", {"severity": "critical"}), ("replace", {})])
def test_labels_follow_the_hash_behaviour_and_can_be_turned_off(read, monkeypatch, name, behavior, kept):
    monkeypatch.setattr(constants, "DEFAULT_HASH_BEHAVIOUR", behavior)
    assert getattr(read(**{f"dr_drill_{name}": {"a": "b"}}), name) == {**kept, "a": "b"}
    assert getattr(read(**{f"dr_drill_{name}": {}}), name) == {}


def test_the_backends_follow_from_the_outputs_of_the_hosts(read):
    output = {"type": "loki", "host": "localhost", "port": 3100}
    settings = read(dr_drill_logs_hosts=["one"], hostvars={"localhost": {}, "one": {"fluent_bit_primary": output}})
    assert (settings.logs_primary["url"], settings.logs_secondary) == ("https://localhost:3100", {})


def test_a_store_selects_the_newest_snapshot_without_its_secrets(read):
    store = {"url": "s3://bucket/prod", "secret_key": trust_as_template("{{ of_another_file }}")}
    assert (read().vault_recovery_snapshot, read(vault_store=store).vault_recovery_snapshot) == ("", "latest")


def test_an_error_does_not_show_a_secret_of_the_settings(make_task):
    task = make_task(dr_drill_receiver={"type": "pagerduty", "token": SECRET})
    with pytest.raises(DrillError, match="refuses") as caught, reading_settings(task):
        raise DrillError(f"The receiver refuses {SECRET}.")
    assert SECRET not in str(caught.value)
