# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent's service on a fake host: the resulting files, rejected input, and recovery from killed runs."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.rollout import summarize_report
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state.records import BY_DIRECTORY
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.services import desired_state, service
from unit.services.fake_host import CONFIG, CREDENTIALS, SERVICE, TIMER, UNITS, FakeHost, Killed, backdate

AGENT, CONFIG_FILE = "/usr/local/bin/custodes", "/etc/custodes/detect.json"
SECRET = "/etc/custodes/credentials/chat-url"
CHANGES = ["agent", "credential chat-url", "configuration", f"unit {SERVICE}", f"unit {TIMER}"]


def build_agent(interpreter):
    """Building the agent takes 50 ms, and other tests already cover its content."""
    return f"#!{interpreter} -IS\nagent".encode()


@pytest.fixture
def host(tmp_path: Path) -> FakeHost:
    return FakeHost(tmp_path)


def make_service(host: FakeHost, *, check_mode: bool = False, **overrides: Any) -> service.Service:
    options: dict[str, Any] = {
        "command": "detect",
        "path": AGENT,
        "interpreter": None,
        "config": CONFIG,
        "credentials": CREDENTIALS,
        "units": UNITS,
        **overrides,
    }
    return service.Service(desired_state.DesiredState(**options), host.run, str(host.root), check_mode=check_mode)


class TestPresent:
    def test_install_is_idempotent_and_matches_check_mode(self, host: FakeHost) -> None:
        before = host.tree()
        preview = make_service(host, check_mode=True).install(build_agent)
        assert host.tree() == before
        assert not any(call.startswith("systemctl") and "show" not in call for call in host.calls)
        result = make_service(host).install(build_agent)
        after = host.tree()
        assert preview.changes == result.changes
        assert preview.diff == result.diff
        assert (preview.report, preview.ran, result.ran) == (None, False, True)
        assert [change for change in result.changes if not change.startswith("directory ")] == [
            *CHANGES,
            "timer enabled",
            "timer started",
        ]
        for check_mode in (True, False):
            host.calls.clear()
            rerun = make_service(host, check_mode=check_mode).install(build_agent)
            assert (rerun.changes, rerun.diff, rerun.ran) == ([], [], False)
            assert rerun.report == result.report
            assert len(host.calls) == 2, "one call to systemd and one to the agent"
        assert host.tree() == after

    def test_installed_files_and_states(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        for path, mode in ((AGENT, 0o755), (CONFIG_FILE, 0o600), (SECRET, 0o600)):
            assert host.file(path).stat().st_mode & 0o7777 == mode
        assert host.file(f"/etc/systemd/system/{TIMER}").stat().st_mode & 0o7777 == 0o644
        assert host.file("/etc/custodes/credentials").stat().st_mode & 0o7777 == 0o700
        assert host.file("/var/lib/custodes/detection").stat().st_mode & 0o7777 == 0o700
        assert host.file("/var/log/security").stat().st_mode & 0o7777 == 0o700
        assert host.file("/var/lib/metrics").stat().st_mode & 0o7777 == 0o755
        assert json.loads(host.file(CONFIG_FILE).read_text()) == CONFIG
        assert host.file(AGENT).read_text().startswith("#!/usr/bin/python3 -IS\n")
        assert (host.active, host.enabled) == (True, True)
        assert list(host.file("/run").iterdir()) == [host.file("/run/systemd")], "validation leaves no temporary files"

    def test_all_files_are_validated_before_the_installation(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        order = [
            next(n for n, call in enumerate(host.calls) if part in call) for part in ("--check", "verify", "enable")
        ]
        assert order == sorted(order)
        assert json.loads(host.validated_files["config"]) == CONFIG
        assert host.validated_files["credentials"] == "chat-url"
        # The agent does not exist before the first installation, so the validated unit names Python instead.
        assert "ExecStart=/usr/bin/python3 detect" in host.validated_files["service"]
        make_service(host, units={**UNITS, SERVICE: UNITS[SERVICE] + "Nice=1\n"}).install(build_agent)
        assert f"ExecStart={AGENT} detect" in host.validated_files["service"]

    def test_no_secret_in_results_or_calls(self, host: FakeHost) -> None:
        config = {
            **CONFIG,
            "delivery": {"destinations": [{"name": "a", "url": "https://x/s3cr3t", "token": "s3cr3t2"}]},
        }
        result = make_service(host, config=config).install(build_agent)
        output = json.dumps([result.diff, result.changes, host.calls])
        assert "s3cr3t" not in output
        assert desired_state.MASK in output
        assert set(desired_state.inline_secrets(config)) == {"https://x/s3cr3t", "s3cr3t2"}
        # A URL that cannot contain a secret stays visible, because it helps the operator.
        assert "https://loki" in desired_state.format_for_diff(
            {"infrastructure": {"log_store": {"url": "https://loki"}}}
        )

    def test_existing_directories_keep_their_mode(self, host: FakeHost) -> None:
        host.file("/var/log/security").mkdir(parents=True)
        host.file("/var/log/security").chmod(0o750)
        make_service(host).install(build_agent)
        assert host.file("/var/log/security").stat().st_mode & 0o7777 == 0o750

    def test_interpreter_of_an_installed_agent_is_kept(self, host: FakeHost) -> None:
        host.file(AGENT).parent.mkdir(parents=True)
        host.file(AGENT).write_text("#!/opt/custodes/venv/bin/python -IS\nolder agent")
        make_service(host).install(build_agent)
        assert host.file(AGENT).read_text().startswith("#!/opt/custodes/venv/bin/python -IS\n")
        result = make_service(host, interpreter="/usr/bin/python3.11").install(build_agent)
        assert result.changes == ["agent"]
        assert host.file(AGENT).read_text().startswith("#!/usr/bin/python3.11 -IS\n")

    def test_changed_mode_is_corrected(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        host.file(SECRET).chmod(0o644)
        assert make_service(host).install(build_agent).changes == ["credential chat-url"]
        assert host.file(SECRET).stat().st_mode & 0o7777 == 0o600

    def test_link_is_replaced_and_not_followed(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        elsewhere = host.file("/elsewhere")
        elsewhere.write_bytes(host.file(CONFIG_FILE).read_bytes())
        elsewhere.chmod(0o600)
        host.file(CONFIG_FILE).unlink()
        host.file(CONFIG_FILE).symlink_to(elsewhere)
        assert make_service(host).install(build_agent).changes == ["configuration"]
        assert not host.file(CONFIG_FILE).is_symlink()

    def test_unused_credential_is_removed_unless_another_command_needs_it(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        host.file("/etc/custodes/snapshot.json").write_text(json.dumps({"vault": {"secret_id_credential": "chat-url"}}))
        no_credentials = {"config": {**CONFIG, "delivery": {}}, "credentials": {}}
        assert make_service(host, **no_credentials).install(build_agent).changes == ["configuration"]
        host.file("/etc/custodes/snapshot.json").unlink()
        make_service(host).install(build_agent)
        assert make_service(host, **no_credentials).install(build_agent).changes == [
            "configuration",
            "credential chat-url removed",
        ]
        assert not host.file(SECRET).exists()

    def test_credential_from_another_source_is_used(self, host: FakeHost) -> None:
        host.file(SECRET).parent.mkdir(parents=True)
        host.file(SECRET).write_text("by hand")
        make_service(host, credentials={}).install(build_agent)
        assert host.validated_files["credentials"] == "chat-url"
        assert host.file(SECRET).read_text() == "by hand"

    def test_stopped_or_changed_timer_is_restored(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        host.active = host.enabled = False
        assert make_service(host).install(build_agent).changes == ["timer enabled", "timer started"]
        result = make_service(host, units={**UNITS, TIMER: "[Timer]\nOnCalendar=hourly\n"}).install(build_agent)
        assert result.changes == [f"unit {TIMER}", "timer restarted"]
        assert host.loaded[TIMER] == "[Timer]\nOnCalendar=hourly\n"

    def test_systemd_output_about_units_becomes_a_note(self, host: FakeHost) -> None:
        line = f"{host.root}/run/custodes-detect.new/units/{TIMER}:3: Unknown key name 'X', ignoring."
        host.stderr_by_program["systemd-analyze"] = f"{line}\n/lib/systemd/system/other.service:1: what is this\n"
        assert make_service(host).install(build_agent).remarks == [Note(f"{TIMER}:3: Unknown key name 'X', ignoring.")]


class TestVerify:
    def test_failed_first_run_is_reported_with_the_journal(self, host: FakeHost) -> None:
        host.problem = "Cannot write to /var/log/security."
        with pytest.raises(
            ServiceError, match=r"first run failed: Cannot write.*\nEnd of the journal:\nline of the journal"
        ) as caught:
            make_service(host).install(build_agent)
        assert f"systemctl start {SERVICE}" in str(caught.value)
        assert (host.active, host.enabled) == (True, True)

    def test_problem_of_an_older_run_is_not_reported(self, host: FakeHost) -> None:
        host.problem = "older problem"
        with pytest.raises(ServiceError):
            make_service(host).install(build_agent)
        host.failures[f"start -- {SERVICE}"] = "new problem"
        with pytest.raises(ServiceError, match="new problem") as caught:
            make_service(host).install(build_agent)
        assert "older" not in str(caught.value)

    def test_failed_last_run_is_repeated(self, host: FakeHost) -> None:
        host.problem = "x"
        with pytest.raises(ServiceError):
            make_service(host).install(build_agent)
        with pytest.raises(ServiceError):
            make_service(host).install(build_agent)
        host.problem = None
        result = make_service(host).install(build_agent)
        assert (result.changes, result.ran) == ([], True)
        assert make_service(host).install(build_agent).ran is False

    def test_killed_last_run_is_repeated(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        host.result = "timeout"
        assert make_service(host).install(build_agent).ran is True

    def test_service_runs_again_if_its_last_run_is_older_than_the_last_change(self, host: FakeHost) -> None:
        make_service(host).install(build_agent)
        assert host.report is not None
        host.report["started"] = "2026-01-01T00:00:00Z"
        assert make_service(host).install(build_agent).ran is True
        os.utime(host.file(CONFIG_FILE), (4e9, 4e9))
        assert make_service(host).install(build_agent).ran is True
        backdate(host, 60)
        os.utime(host.file(CONFIG_FILE), (1e9, 1e9))
        assert make_service(host).install(build_agent).ran is False

    def test_waits_for_a_run_in_progress(self, host: FakeHost) -> None:
        host.activating = True
        make_service(host).install(build_agent)
        assert host.calls.count(f"systemctl start {SERVICE}") == 2

    def test_service_is_not_run_if_verify_is_false(self, host: FakeHost) -> None:
        host.problem = "x"
        result = make_service(host).install(build_agent, verify=False)
        assert (result.report, result.ran) == (None, False)
        assert f"systemctl start {SERVICE}" not in host.calls

    def test_missing_report_is_a_failure(self, host: FakeHost) -> None:
        host.failures["--last"] = "no run yet"
        with pytest.raises(ServiceError, match="The run wrote no report"):
            make_service(host).install(build_agent)


class TestRefusals:
    def assert_rejected(self, host: FakeHost, match: str, **options: Any) -> None:
        before = host.tree()
        for check_mode in (True, False):
            with pytest.raises(ServiceError, match=match):
                make_service(host, check_mode=check_mode, **options).install(build_agent)
            assert host.tree() == before

    def test_host_without_systemd(self, host: FakeHost) -> None:
        host.file("/run/systemd/system").rmdir()
        self.assert_rejected(host, "systemd is not running on this host")

    def test_old_python(self, host: FakeHost) -> None:
        host.failures["sys.version_info"] = "SyntaxError"
        self.assert_rejected(host, r"/usr/bin/python3 is not a working Python 3\.9")

    def test_configuration_that_the_agent_rejects(self, host: FakeHost) -> None:
        host.failures["--check-config"] = f"custodes detect: {host.root}/run/custodes-detect.new/config/new.json: no x"
        self.assert_rejected(host, r"The configuration is invalid: custodes detect: /etc/custodes/detect\.json: no x")

    def test_missing_credential_is_reported_with_its_final_path(self, host: FakeHost) -> None:
        """The error must not show the path in the temporary directory, which no longer exists."""
        missing = f"{host.root}/run/custodes-detect.new/credentials/chat"
        host.failures["--check-config"] = f"custodes detect: Cannot read {missing} (set by url_credential)"
        self.assert_rejected(host, r"Cannot read /etc/custodes/credentials/chat \(set by url_credential\)")

    def test_units_that_systemd_rejects(self, host: FakeHost) -> None:
        host.failures["systemd-analyze"] = f"{host.root}/run/custodes-detect.new/units/{TIMER}:2: Bad value"
        self.assert_rejected(host, f"systemd rejects .*: {TIMER}:2: Bad value")

    def test_value_that_systemd_would_ignore(self, host: FakeHost) -> None:
        line = (
            f"{host.root}/run/custodes-detect.new/units/{TIMER}:6: Failed to parse calendar specification, ignoring: x"
        )
        host.stderr_by_program["systemd-analyze"] = f"Cannot find x.device, ignoring\n{line}\n"
        self.assert_rejected(host, f"systemd rejects .*: {TIMER}:6: Failed to parse")

    @pytest.mark.parametrize(
        ("options", "match"),
        [
            ({"units": {"a.service": ""}}, "one service and one timer"),
            ({"units": {"../a.service": "", "a.timer": ""}}, "is not a valid name"),
            ({"credentials": {"../../shadow": "x"}}, "is not a valid name"),
            ({"credentials": {"a": " "}}, "credential a is empty"),
            ({"command": "a/b"}, "is not a valid name"),
        ],
    )
    def test_invalid_options(self, host: FakeHost, options: dict[str, Any], match: str) -> None:
        self.assert_rejected(host, match, **options)

    def test_simultaneous_runs(self, host: FakeHost) -> None:
        first = make_service(host)
        with first._staging_directory(), pytest.raises(ServiceError, match="Another run"):
            make_service(host).install(build_agent)
        make_service(host).install(build_agent)

    def test_credential_name_outside_the_directory(self, host: FakeHost) -> None:
        assert desired_state.credential_names({"x_credential": "../../shadow", "y_credential": "good"}) == {"good"}


class TestAbsent:
    def uninstall(self, host: FakeHost, *, purge: bool = False) -> list[str]:
        before = host.tree()
        preview = make_service(host, check_mode=True).uninstall(purge=purge, job_files=BY_DIRECTORY)
        assert host.tree() == before
        result = make_service(host).uninstall(purge=purge, job_files=BY_DIRECTORY)
        assert (preview.changes, preview.diff) == (result.changes, result.diff)
        after = host.tree()
        for check_mode in (True, False):
            assert (
                make_service(host, check_mode=check_mode).uninstall(purge=purge, job_files=BY_DIRECTORY).changes == []
            )
        assert host.tree() == after
        assert (host.active, host.enabled, host.loaded) == (False, False, {})
        return sorted(after)

    @pytest.fixture
    def installed_host(self, host: FakeHost) -> FakeHost:
        make_service(host).install(build_agent)
        for path in ("lib/custodes/detection/baseline.json", "lib/metrics/host_detection.prom"):
            host.file(f"/var/{path}").write_text("x")
        for name in ("alerts.log", "alerts.log.1", "degraded-mode.log", "of-others.log"):
            host.file(f"/var/log/security/{name}").write_text("x")
        return host

    def test_findings_are_kept(self, installed_host: FakeHost) -> None:
        assert self.uninstall(installed_host) == [
            "var/lib/custodes/detection/baseline.json",
            *(
                f"var/log/security/{name}"
                for name in ("alerts.log", "alerts.log.1", "degraded-mode.log", "of-others.log")
            ),
        ]
        assert not installed_host.file("/etc/custodes").exists()

    def test_purge_removes_everything(self, installed_host: FakeHost) -> None:
        assert self.uninstall(installed_host, purge=True) == ["var/log/security/of-others.log"]
        assert not installed_host.file("/var/lib/custodes").exists()

    def test_removal_deletes_the_state_in_memory(self, installed_host: FakeHost) -> None:
        with installed_host.file("/etc/systemd/system/custodes-detection.service").open("a") as unit:
            unit.write("\nRuntimeDirectory=custodes-spare-x\n")
        installed_host.file("/run/custodes-spare-x").mkdir()
        installed_host.file("/run/custodes-spare-x/state.json").touch()
        self.uninstall(installed_host)
        assert not installed_host.file("/run/custodes-spare-x").exists()

    def test_agent_and_credential_are_kept_if_another_command_uses_them(self, installed_host: FakeHost) -> None:
        other = installed_host.file("/etc/custodes/snapshot.json")
        other.write_text(json.dumps({"vault": {"secret_id_credential": "chat-url"}}))
        remaining_files = self.uninstall(installed_host)
        assert {"usr/local/bin/custodes", SECRET[1:], "etc/custodes/snapshot.json"} <= set(remaining_files)

    def test_removal_changes_nothing_if_not_installed(self, host: FakeHost) -> None:
        assert make_service(host).uninstall(purge=True, job_files=BY_DIRECTORY).changes == []

    def test_unrelated_files_are_kept(self, installed_host: FakeHost) -> None:
        for name in ("notes", "baseline.json.d/file"):
            installed_host.file(f"/var/lib/custodes/detection/{name}").parent.mkdir(exist_ok=True)
            installed_host.file(f"/var/lib/custodes/detection/{name}").write_text("x")
        remaining_files = self.uninstall(installed_host, purge=True)
        assert {"var/lib/custodes/detection/notes", "var/lib/custodes/detection/baseline.json.d/file"} <= set(
            remaining_files
        )

    def test_directories_come_from_the_existing_configuration(self, installed_host: FakeHost) -> None:
        config = json.loads(installed_host.file(CONFIG_FILE).read_text())
        installed_host.file(CONFIG_FILE).write_text(json.dumps({**config, "state_directory": "/srv/state"}))
        installed_host.file("/srv/state").mkdir(parents=True)
        installed_host.file("/srv/state/state.json").write_text("x")
        make_service(installed_host).uninstall(purge=True, job_files=BY_DIRECTORY)
        assert not installed_host.file("/srv/state").exists()


class Killer:
    """Kills the run after `remaining_steps` program calls, writes and removals. None disables the kill."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.remaining_steps: int | None = None
        for owner, name in ((FakeHost, "run"), (desired_state.Host, "write"), (service.Service, "_remove")):
            monkeypatch.setattr(owner, name, self._counting(getattr(owner, name)))

    def _counting(self, action: Any) -> Any:
        def wrapper(*arguments: Any, **options: Any) -> Any:
            result = action(*arguments, **options)
            if self.remaining_steps is not None:
                self.remaining_steps -= 1
                if self.remaining_steps == 0:
                    raise Killed
            return result

        return wrapper

    def survives(self, kill_after: int, action: Callable[..., Any], **options: Any) -> bool:
        self.remaining_steps = kill_after
        try:
            action(**options)
        except Killed:
            return False
        finally:
            self.remaining_steps = None
        return True


@pytest.mark.slow
def test_next_run_completes_an_installation_that_was_killed_at_any_point(
    host: FakeHost, tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch
) -> None:
    make_service(host).install(build_agent)
    killer = Killer(monkeypatch)
    for kill_after in range(1, 60):
        new_host = FakeHost(tmp_path_factory.mktemp("killed"))
        if killer.survives(kill_after, make_service(new_host).install, build_agent=build_agent):
            break
        result = make_service(new_host).install(build_agent)
        assert new_host.tree() == host.tree()
        assert (new_host.active, new_host.enabled, new_host.loaded) == (True, True, UNITS)
        assert result.report is not None
    assert 12 < kill_after < 59


@pytest.mark.slow
def test_killed_upgrade_is_completed(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch, host: FakeHost
) -> None:
    new_units = {name: f"{content}# newer\n" for name, content in UNITS.items()}
    killer = Killer(monkeypatch)
    for kill_after in range(1, 60):
        new_host = FakeHost(tmp_path_factory.mktemp("killed"))
        make_service(new_host).install(build_agent)
        if killer.survives(kill_after, make_service(new_host, units=new_units).install, build_agent=build_agent):
            break
        new_host.calls.clear()
        make_service(new_host, units=new_units).install(build_agent)
        assert (new_host.active, new_host.loaded) == (True, new_units), f"killed after {kill_after}"
    assert 5 < kill_after < 59


def test_units_that_systemd_has_not_loaded_yet(host: FakeHost) -> None:
    make_service(host).install(build_agent)
    host.loaded = dict.fromkeys(UNITS, "older")
    assert make_service(host, check_mode=True).install(build_agent).changes == ["systemd reloaded", "timer restarted"]
    assert make_service(host).install(build_agent).changes == ["systemd reloaded", "timer restarted"]
    assert host.loaded == UNITS
    assert make_service(host).install(build_agent).changes == []


@pytest.mark.slow
def test_killed_removal_is_completed(
    tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch, host: FakeHost
) -> None:
    killer = Killer(monkeypatch)
    for kill_after in range(1, 60):
        new_host = FakeHost(tmp_path_factory.mktemp("killed"))
        make_service(new_host).install(build_agent)
        new_host.file("/var/lib/metrics/host_detection.prom").write_text("x")
        # Removal gets fewer options than installation, so the existing files determine what to remove.
        if killer.survives(kill_after, make_service(new_host, config={}, credentials={}).uninstall, purge=True):
            break
        make_service(new_host, config={}, credentials={}).uninstall(purge=True, job_files=BY_DIRECTORY)
        assert new_host.tree() == {}
        assert (new_host.active, new_host.loaded) == (False, {})
    assert 8 < kill_after < 59


def test_rollout_result_is_short() -> None:
    findings = [
        {"rule": "r", "severity": severity, "evidence": "much"} for severity in ("low", "critical", "info", "high")
    ] * 5
    summary = summarize_report({"version": "1", "findings": findings, "blind_spots": ["x"] * 30, "counts": {"low": 5}})
    assert [finding["severity"] for finding in summary["findings"]] == ["critical"] * 5 + ["high"] * 5
    assert "evidence" not in summary["findings"][0]
    assert (len(summary["blind_spots"]), summary["baseline"], summarize_report(None)["version"]) == (10, None, None)
