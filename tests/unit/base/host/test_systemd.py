# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runner, and the reading of systemd's answers. The sample is in the form of systemd 252."""

import os
import shutil
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError, ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import commands
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.staging import staging_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.systemd import Systemd
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.units import Unit
from ansible_collections.custodes.security_dr.plugins.module_utils.services.unit_tasks import require_loaded
from unit.fake_systemd import FakeSystemd, answer

SCRIPT = "/bin/sh -c a; b\n\nId=other.service\nActiveState=failed"
SHOWN = f"""MainPID=7
ExecStart={{ path=/bin/sh ; argv[]={SCRIPT} ; ignore_errors=no ; start_time=[n/a] ; pid=0 ; status=0/0 }}
ExecStart={{ path=/bin/true ; argv[]=/bin/true ; ignore_errors=yes ; start_time=[n/a] ; pid=0 ; status=0/0 }}
Environment=A=1 "B=two \\"words\\" \\$x" "C=it's"
EnvironmentFiles=/etc/a b (ignore_errors=no)
EnvironmentFiles=/etc/*.env (ignore_errors=yes)
Id=vault.service
Requires=a.service "mnt-a\\\\x2db.mount"
ActiveState=reloading
ActiveEnterTimestamp=Thu 1970-01-01 00:01:40 UTC

Id=missing.service
LoadState=not-found
ActiveState=inactive
"""


def test_lists_quotes_and_scripts_keep_their_values():
    units = Systemd(answer(0, SHOWN, "Warning: a=b\n")).read_all(["alias", "missing"])
    assert list(units) == ["vault.service", "missing.service"]
    vault, missing = units.values()
    assert (vault.main_pid, vault.is_active, vault.get_time("ActiveEnterTimestamp")) == (7, True, 100)
    assert vault.list_commands("ExecStart") == [SCRIPT, "/bin/true"]
    assert vault.parse_environment() == {"A": "1", "B": 'two "words" $x', "C": "it's"}
    assert vault.list_environment_files() == [("/etc/a b", False), ("/etc/*.env", True)]
    assert vault.list_words("Requires", "Wants") == ["a.service", "mnt-a\\x2db.mount"]
    assert (missing.load_state, missing.has_ended, missing.main_pid) == ("not-found", True, 0)


def test_a_failure_has_the_type_of_the_job_and_quotes_no_property():
    systemd = Systemd(answer(1, "Environment=TOKEN=s3cret\n"), LogsError)
    with pytest.raises(LogsError, match="vault") as caught:
        systemd.read("vault")
    assert "s3cret" not in str(caught.value)
    assert systemd.find("vault") == Unit()


def test_no_name_is_no_question_about_the_manager_and_no_name_is_an_option():
    host = FakeSystemd()
    systemd = Systemd(host)
    assert (systemd.read_all([]), systemd.find(""), host.commands) == ({}, Unit(), [])
    systemd.require("disable --now", "--force")
    assert host.commands == [["systemctl", "disable", "--now", "--", "--force"]]


@pytest.mark.slow
def test_a_program_gets_its_input_and_a_failure_to_run_it_is_a_status():
    command = [sys.executable, "-c", "import os; print(input(), os.environ['A']); os.write(2, b'\\xff'); exit(3)"]
    assert commands.run_program(command, {"A": "b"}, "a") == (3, "a b\n", "\ufffd")
    assert commands.run_program(["/nonexistent"]).status == commands.NOT_STARTED
    assert commands.run_program(["sleep", "30"], timeout=0.01).status == commands.TIMED_OUT


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd-analyze")
def test_the_times_of_a_calendar_depend_on_the_zone_only_on_request(monkeypatch):
    monkeypatch.setenv("TZ", "JST-9")
    systemd = Systemd(commands.run_program)
    assert systemd.list_elapses("2100-01-01 00:00:00 UTC", 3) == [4102444800]
    assert systemd.list_elapses("2100-01-01", 1) == [4102444800]
    assert systemd.list_elapses("2100-01-01", 1, is_local=True) == [4102444800 - 9 * 3600]


@pytest.mark.skipif(os.geteuid(), reason="needs root")
def test_files_for_systemd_are_staged_in_run_whatever_tmpdir_says(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with staging_directory("test", LogsError) as directory:
        assert (str(Path(directory).parent), Path(directory).stat().st_mode & 0o777) == ("/run", 0o700)
    assert not Path(directory).exists()


@pytest.mark.parametrize("state", ["not-found", "masked"])
def test_a_role_refuses_a_unit_that_is_not_loaded(state):
    task = SimpleNamespace(run_program=FakeSystemd({"a": {}, "b": {"LoadState": state}}))
    assert require_loaded(task, ["a"]) == {"changed": False}
    with pytest.raises(ServiceError, match=state):
        require_loaded(task, ["a", "b"])
