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
