# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A host on which Fluent Bit already runs. systemd and /proc are simulated."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPT, Consent, RiskError
from unit.logs.host.test_fluent_bit_install import host

__all__ = ["host"]

OURS = "/etc/fluent-bit/custodes.yaml"
UNIT = f"# Ansible managed\n[Service]\nExecStart=/bin/fluent-bit -c {OURS}\n"
UNIT_FILE = "/etc/systemd/system/fluent-bit.service"
OLD_UNIT = "[Service]\nEnvironment=TOKEN=hunter2\nExecStart=/bin/fluent-bit -c /etc/old/main.conf\n"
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


def accept(host):
    host.consent = Consent(read={ACCEPT: "replace_fluent_bit"}.get)


def find_risk(host, **options):
    with pytest.raises(RiskError) as raised:
        host.configure(unit=UNIT, **options)
    (risk,) = raised.value.risks
    return risk


@pytest.mark.parametrize("check_mode", [True, False])
@pytest.mark.parametrize("files", [CLASSIC, YAML])
def test_the_run_stops_before_any_change_and_names_what_would_stop(host, files, check_mode):
    write(host, files)
    before = host.files()
    start(host, next(iter(files)))
    risk = find_risk(host, check_mode=check_mode)
    assert "These inputs stop: tail (/a.log). These outputs stop: splunk (siem)." in risk.text
    assert "fluent_bit_snippet" in risk.fix.advice
    assert (host.files(), set(host.list_verbs())) == (before, {"show"})


def test_a_stopped_service_counts_only_if_it_starts_at_boot(host):
    command = "{ path=/bin/fluent-bit ; argv[]=/bin/fluent-bit -c /etc/old/main.conf ; ignore_errors=no }"
    host.state.update(ExecStart=command)
    assert host.configure(unit=UNIT, check_mode=True)["changed"]
    host.state.update(UnitFileState="enabled")
    assert find_risk(host).name == "replace_fluent_bit"


@pytest.mark.parametrize(("child", "words"), [("/etc/old/main.conf", "splunk"), (None, "none were recognized")])
def test_a_script_that_starts_fluent_bit_is_a_risk(host, child, words):
    write(host, CLASSIC)
    start(host, "")
    write(host, {"/proc/7/cmdline": "/bin/sh\0/usr/local/bin/start-logs\0"})
    if child:
        write(host, {"/proc/7/task/7/children": "8", "/proc/8/cmdline": f"/bin/fluent-bit\0-c\0{child}\0"})
    assert words in find_risk(host).text


def test_the_example_of_the_package_is_no_risk(host):
    write(host, {"/etc/fluent-bit/fluent-bit.conf": "[INPUT]\n  name cpu\n[OUTPUT]\n  name stdout\n  match *\n"})
    start(host, "/etc/fluent-bit/fluent-bit.conf")
    assert host.configure(unit=UNIT)["restarted"]


def test_a_service_that_our_own_package_has_started_is_no_risk_and_does_not_come_back(host):
    write(host, CLASSIC)
    before = host.files()
    start(host, "/etc/old/main.conf")
    host.configure(unit=UNIT, is_new_service=True)
    host.configure(unit=UNIT, state="absent")
    assert (host.files(), list_changes(host)) == (before, ["disable"])


def test_a_second_run_and_a_change_of_our_own_pipeline_are_no_risk(host):
    take_over(host)
    assert host.configure(unit=UNIT)["remarks"] == []
    assert host.configure(unit=UNIT.replace(".yaml", ".conf"), format="classic")["restarted"]


def take_over(host, unit=OLD_UNIT, **state):
    """Return the earlier files."""
    write(host, {**CLASSIC, **({UNIT_FILE: unit} if unit else {})})
    before = host.files()
    start(host, "/etc/old/main.conf")
    host.state.update(state)
    accept(host)
    assert "hunter2" not in str(host.configure(unit=UNIT))
    host.consent = Consent()
    start(host, OURS)
    return before


def list_changes(host):
    return [verb for verb in host.list_verbs() if verb not in ("show", "daemon-reload")]


@pytest.mark.parametrize("unit", [OLD_UNIT, None], ids=["own unit", "unit of the package"])
@pytest.mark.parametrize(
    ("state", "verbs"),
    [({}, ["enable", "start"]), ({"UnitFileState": "disabled"}, ["start"]), ({"ActiveState": "inactive"}, ["enable"])],
)
def test_a_removal_gives_the_earlier_service_back(host, unit, state, verbs):
    before = take_over(host, unit, **state)
    host.configure(unit=UNIT, queue_max_bytes=20_000_000)
    installed = host.files()
    assert host.configure(unit=UNIT, state="absent", check_mode=True)["changed"]
    assert (host.files(), list_changes(host)) == (installed, [])
    removed = host.configure(unit=UNIT, state="absent")
    assert (host.files(), list_changes(host), removed["remarks"]) == (before, ["disable", *verbs], [])
    assert "hunter2" not in str(removed)
    assert not host.configure(unit=UNIT, state="absent")["changed"]
    assert list_changes(host) == []


def test_the_earlier_unit_gets_its_mode_back(host):
    write(host, {UNIT_FILE: OLD_UNIT})
    unit_file = host.root / UNIT_FILE.lstrip("/")
    unit_file.chmod(0o640)
    take_over(host)
    host.configure(unit=UNIT, state="absent")
    assert unit_file.stat().st_mode & 0o777 == 0o640


def test_a_masked_service_is_masked_again(host):
    host.state.update(UnitFileState="masked")
    host.configure(unit=UNIT)
    host.configure(unit=UNIT, state="absent")
    assert list_changes(host) == ["disable", "mask"]


@pytest.mark.parametrize("is_refused", [True, False], ids=["refused", "crashed"])
def test_an_earlier_service_that_does_not_start_is_an_open_point_until_it_does(host, is_refused):
    before = take_over(host)
    host.failing_commands = {"start"} if is_refused else set()
    host.state["ActiveState"] = "failed"
    assert list(map(type, host.configure(unit=UNIT, state="absent")["remarks"])) == [OpenPoint]
    host.failing_commands = set()
    start(host, "/etc/old/main.conf")
    assert host.configure(unit=UNIT, state="absent")["remarks"] == []
    assert (host.files(), list_changes(host)) == (before, ["enable", "start"])


def test_the_unit_that_an_earlier_release_has_replaced_comes_back_with_a_note(host):
    before = take_over(host)
    (host.root / "etc/fluent-bit/fluent-bit.service.orig.json").unlink()
    (note,) = host.configure(unit=UNIT, state="absent")["remarks"]
    assert (host.files(), note.fix.command) == (before, "systemctl enable --now fluent-bit.service")


def test_a_unit_that_the_operator_has_written_since_is_a_risk_and_survives_a_removal(host):
    host.configure(unit=UNIT)
    write(host, {UNIT_FILE: OLD_UNIT})
    start(host, "/etc/old/main.conf")
    assert find_risk(host).name == "replace_fluent_bit"
    host.configure(unit=UNIT, state="absent")
    assert (host.files(), list_changes(host)) == ({UNIT_FILE: OLD_UNIT}, [])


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

    def run_script(command, environment=None):
        result = run(command, environment)
        if command[1] == "restart":
            start(host, "/etc/old/main.conf")
        return result

    monkeypatch.setattr(host, "run", run_script)
    with pytest.raises(LogsError, match=f"does not run {OURS}. The drop-in {DROP_IN}.*were restored"):
        host.configure(unit=UNIT)


def test_the_service_restarts_after_the_drop_in_is_removed(host):
    host.configure(unit=UNIT)
    start(host, "/etc/old/main.conf")
    accept(host)
    assert host.configure(unit=UNIT)["restarted"]
    commands = host.list_verbs()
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
    assert find_risk(host).text.partition("restore them: ")[2].split("; ") == [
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
    assert "fields" not in find_risk(host).text
