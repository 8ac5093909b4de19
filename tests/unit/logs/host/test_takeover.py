# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host on which Fluent Bit already runs. systemd and /proc are simulated."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from unit.logs.host.test_fluent_bit_install import host

__all__ = ["host"]

OURS = "/etc/fluent-bit/custodes.yaml"
UNIT = f"# Ansible managed\n[Service]\nExecStart=/bin/fluent-bit -c {OURS}\n"
UNIT_FILE = "/etc/systemd/system/fluent-bit.service"
DROP_IN = f"{UNIT_FILE}.d/override.conf"
CLASSIC = {
    "/etc/old/main.conf": "[SERVICE]\r\n  Flush 1\r\n[INPUT]\r\n  Name tail\r\n  Path /a.log\r\n@INCLUDE *.out\r\n",
    "/etc/old/a.out": "#[OUTPUT]\n#  Name null\n[Output]\n  name splunk\n  host u:pw@siem\n  splunk_token hunter2\n",
}
YAML = {
    "/etc/old/main.yaml": (
        "includes:\n  - more.yaml\npipeline:\n  inputs:\n  - path: '/a.log'\n    name: tail\n"
        "    processors:\n      logs:\n        - name: lua\n  filters:\n  - name: grep\n"
    ),
    "/etc/old/more.yaml": "pipeline:\n  outputs:\n    - {name: splunk, host: siem, splunk_token: hunter2}",
}


def write(host, files):
    for path, text in files.items():
        file = host.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


def start(host, config):
    host.state.update(ActiveState="active", UnitFileState="enabled", MainPID="7")
    write(host, {"/proc/7/cmdline": f"/bin/fluent-bit\0-c\0{config}\0"})


@pytest.mark.parametrize("check_mode", [True, False])
@pytest.mark.parametrize("files", [CLASSIC, YAML])
def test_the_run_names_what_stops_and_keeps_the_files(host, files, check_mode):
    write(host, files)
    before = host.files()
    start(host, next(iter(files)))
    (warning,) = host.configure(unit=UNIT, check_mode=check_mode)["warnings"]
    assert "These inputs stop: tail (/a.log). These outputs stop: splunk (siem)." in warning
    assert "fluent_bit_snippet" in warning
    assert before.items() <= host.files().items()


@pytest.mark.parametrize(("unit_file_state", "count"), [("enabled", 1), ("disabled", 0)])
def test_a_stopped_service_counts_only_if_it_starts_at_boot(host, unit_file_state, count):
    command = "{ path=/bin/fluent-bit ; argv[]=/bin/fluent-bit -c /etc/old/main.conf ; ignore_errors=no }"
    host.state.update(UnitFileState=unit_file_state, ExecStart=command)
    assert len(host.configure(unit=UNIT, check_mode=True)["warnings"]) == count


def test_the_unit_of_the_operator_is_kept_and_not_shown(host):
    old_unit = "[Service]\nEnvironment=TOKEN=hunter2\nExecStart=/bin/fluent-bit -c /etc/old/main.conf\n"
    write(host, {UNIT_FILE: old_unit})
    assert not host.configure(unit=UNIT, state="absent")["changed"]
    assert "hunter2" not in str(host.configure(unit=UNIT))
    start(host, OURS)
    rerun = host.configure(unit=UNIT)
    assert (rerun["changed"], rerun["warnings"]) == (False, [])
    assert host.files()["/etc/fluent-bit/fluent-bit.service.orig"] == old_unit


@pytest.mark.parametrize("check_mode", [True, False])
def test_a_drop_in_with_another_configuration_is_named_before_any_change(host, check_mode):
    write(host, {DROP_IN: "[Service]\nExecStart=\nExecStart=/bin/fluent-bit \\\n --config=/etc/old/main.conf\n"})
    with pytest.raises(LogsError, match=f"{DROP_IN} overrides ExecStart.*/etc/old/main.conf"):
        host.configure(unit=UNIT, check_mode=check_mode)
    assert list(host.files()) == [DROP_IN]


@pytest.mark.parametrize("line", ["Nice=5", f"ExecStart=\nExecStart=/bin/nice /bin/fluent-bit -c {OURS}"])
def test_a_drop_in_that_keeps_the_configuration_is_accepted(host, line):
    write(host, {DROP_IN: f"[Service]\n{line}\n"})
    assert host.configure(unit=UNIT)["restarted"]


def test_a_script_in_a_drop_in_is_judged_by_its_process(host, monkeypatch):
    write(host, {DROP_IN: "[Service]\nExecStart=\nExecStart=/usr/local/bin/start-logs\n"})
    run = host.run

    def run_script(command, environment):
        result = run(command, environment)
        start(host, "/etc/old/main.conf")
        return result

    monkeypatch.setattr(host, "run", run_script)
    with pytest.raises(LogsError, match=f"does not run {OURS}. The drop-in {DROP_IN}.*were restored"):
        host.configure(unit=UNIT)


def test_the_service_restarts_after_the_drop_in_is_removed(host):
    host.configure(unit=UNIT)
    start(host, "/etc/old/main.conf")
    assert host.configure(unit=UNIT)["restarted"]
    commands = host.list_subcommands("systemctl")
    assert commands.index("daemon-reload") < commands.index("restart")


FIELDS_CLASSIC = {
    "/etc/old/main.conf": (
        "[SERVICE]\n Parsers_File parsers.conf\n[INPUT]\n Name tail\n Key message\n Path_Key source\n Parser web\n"
        "[INPUT]\n Name systemd\n Lowercase On\n"
        "[FILTER]\n Name modify\n Rename log text\n Add env hunter2\n Add team hunter2\n"
        "[OUTPUT]\n Name loki\n Labels job=hunter2, site=hunter2, $a['app']\n Line_Format key_value\n"
    ),
    "/etc/old/parsers.conf": "[PARSER]\n Name web\n Regex ^(?<code>\\d+) (?<url>.*)\n",
}
FIELDS_YAML = {
    "/etc/old/main.yaml": (
        "parsers:\n  - name: web\n    regex: '^(?<code>\\d+) (?<url>.*)'\n"
        "pipeline:\n  inputs:\n    - name: tail\n      key: message\n      path_key: source\n      parser: web\n"
        "    - {name: systemd, lowercase: true}\n"
        "  filters:\n    - name: modify\n      rename: log text\n      add:\n        - env hunter2\n"
        "        - 'team hunter2'\n"
        "  outputs:\n    - name: loki\n      labels: job=hunter2, site=hunter2, $a['app']\n"
        "      line_format: key_value\n"
    )
}


@pytest.mark.parametrize("files", [FIELDS_CLASSIC, FIELDS_YAML])
def test_the_run_names_each_field_that_changes_and_no_value(host, files):
    write(host, files)
    start(host, next(iter(files)))
    (warning,) = host.configure(unit=UNIT, check_mode=True)["warnings"]
    assert warning.partition("restore them: ")[2].split("; ") == [
        "message becomes log",
        "source becomes file",
        "the fields of the parser web (code, url) stay inside the text of the line",
        (
            "journal fields have capitals and no leading underscore (message becomes MESSAGE, priority becomes "
            "PRIORITY, _systemd_unit becomes SYSTEMD_UNIT, _hostname becomes HOSTNAME)"
        ),
        "text becomes log",
        "env is missing",
        "team is missing",
        "the label job gets the value fluent-bit",
        "the label site is missing",
        "the label app is missing",
        "each line in Loki becomes JSON, so queries need | json.",
    ]


def test_a_pipeline_with_the_same_fields_names_none(host):
    write(host, CLASSIC)
    start(host, "/etc/old/main.conf")
    (warning,) = host.configure(unit=UNIT, check_mode=True)["warnings"]
    assert "fields" not in warning
