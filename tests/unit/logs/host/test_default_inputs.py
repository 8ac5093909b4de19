# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The inputs of a host without fluent_bit_inputs."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit, option_types
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import input_rows, rotation
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.default_inputs import (
    Observation,
    check_given,
    choose,
    describe_installed,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import read_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.marker_destination import build_planned
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.read_files import describe_tails
from tools.checkout import ROOT

JOURNAL = {"type": "journal"}
BLANK = Observation()
STANDBY = Observation(product="vault")
LEADER = Observation(product="vault", audit_files=["/srv/audit/vault.json"])


def render(inputs, config_format="yaml", **options):
    backend = {"type": "loki", "host": "loki.test", "port": 3100}
    options.update(inputs=inputs, outputs={"primary": backend, "secondary": backend}, queue_max_bytes=10**9)
    options = rotation.exclude_rotated({**options, "local_file": {"path": "/nonexistent/local"}}, None)[0]
    return fluent_bit.render(options, config_format)


def install(inputs, config_format="yaml"):
    return Observation(**describe_installed(render(inputs, config_format)))


def find_paths(choice, content="vault_audit"):
    return [one["path"] for one in choice.inputs if one.get("content") == content]


def test_every_host_reads_the_journal_and_the_alerts():
    choice = choose({"vault_server_audit_file": "/var/log/vault/audit.log"}, [])
    assert choice.inputs[0] == JOURNAL
    assert [one["path"] for one in choice.inputs[1:]] == ["/var/log/security/alerts.log"]
    assert len(choice.derived) == len(choice.inputs)
    moved = choose({"host_detection_log_directory": "/srv/alerts/"}, [])
    assert find_paths(moved, "detection_alerts") == ["/srv/alerts/alerts.log"]


@pytest.mark.parametrize(
    ("variables", "cluster", "path"),
    [
        ({}, [BLANK], "/var/log/vault/audit.log,/var/log/openbao/audit.log"),
        ({"vault_product": "OpenBao"}, [BLANK], "/var/log/openbao/audit.log"),
        ({"vault_server_log_directory": "/logs"}, [BLANK], "/logs/audit.log"),
        ({"vault_server_audit_file": ""}, [STANDBY], "/var/log/vault/audit.log"),
        ({}, [STANDBY, LEADER], "/srv/audit/vault.json"),
        ({"vault_server_audit_file": "/logs/a.log"}, [STANDBY, LEADER], "/logs/a.log"),
        ({}, [Observation(product="vault", audit_files=["/etc/*", "/a,/etc/shadow"])], "/var/log/vault/audit.log"),
    ],
)
def test_a_node_reads_the_audit_file(variables, cluster, path):
    choice = choose(variables, cluster)
    assert find_paths(choice) == [path]
    assert path.split(",")[0] in choice.derived[-1]


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_a_later_run_keeps_the_audit_file_while_vault_is_down(config_format):
    first = choose({}, [LEADER])
    stopped = install(first.inputs, config_format)
    assert choose({}, [stopped]).inputs == first.inputs
    assert choose({}, [BLANK, stopped]).inputs == first.inputs


def test_a_server_that_comes_later_replaces_the_guess_but_no_existing_file(tmp_path):
    (tmp_path / "audit.log").touch()
    for variables, kept in (({}, ""), ({"vault_server_log_directory": str(tmp_path)}, f"{tmp_path}/audit.log")):
        host = install(choose(variables, [BLANK]).inputs)
        (paths,) = find_paths(choose({}, [host, LEADER]))
        assert set(paths.split(",")) == {*LEADER.audit_files, kept} - {""}


def test_a_pipeline_with_only_the_journal_gets_the_inputs_of_a_new_one():
    assert choose({}, [install([JOURNAL]), LEADER]) == choose({}, [BLANK, LEADER])


@pytest.mark.parametrize("name", ["custodes.yaml.txt", "custodes.conf.txt"])
@pytest.mark.parametrize("commit", ["38bdca7f", "a6cb43ae"])
def test_the_inputs_of_a_released_configuration_are_not_taken_for_an_audit_log(commit, name):
    installed = describe_installed((ROOT / "tests/released" / commit / "fluent_bit" / name).read_text())
    assert installed["shipped_audit_files"] == []


@pytest.mark.parametrize(
    ("given", "notes"),
    [
        (JOURNAL, True),
        ({"type": "files", "path": "/srv/audit/*"}, False),
        ({"type": "files", "path": "/srv/audit/*", "exclude": "vault.json"}, True),
        ({"type": "files", "path": "/srv/*.json"}, True),
    ],
)
def test_set_inputs_without_the_audit_file_get_a_note(given, notes):
    host = Observation(tails=describe_tails(build_planned([given])))
    assert len(check_given({}, host, [host, LEADER]).risks) == notes
    assert check_given({}, host, [host, STANDBY]).risks == []


def test_an_input_reads_the_audit_file_through_a_link(tmp_path):
    (tmp_path / "link").symlink_to(tmp_path / "real")
    tails = describe_tails(build_planned([{"type": "files", "path": f"{tmp_path}/link/*.log"}]))
    host = Observation(audit_files=[f"{tmp_path}/real/audit.log"], tails=tails)
    assert check_given({}, host, [host]).risks == []


def test_a_missing_derived_file_does_not_fail_the_proof(tmp_path):
    (tmp_path / "deeper").mkdir()
    (tmp_path / "deeper/audit.log").touch()
    plain = {"type": "files", "path": f"{tmp_path}/audit.log"}
    rows = []
    for spec in (plain, {**plain, "content": "vault_audit"}):
        (tmp_path / "custodes.yaml").write_text(render([spec]))
        rows += input_rows.list_rows(read_installed(str(tmp_path / "custodes.yaml"), ""), {})
    assert [(row.files, row.is_wrong, bool(row.problem)) for row in rows] == [(0, True, True), (0, False, False)]


@pytest.mark.parametrize("spec", [{"type": "files", "content": "audit"}, {**JOURNAL, "content": "vault_audit"}])
def test_a_wrong_content_is_refused(spec):
    with pytest.raises(LogsError, match="content"):
        option_types.convert_input(0, spec)
