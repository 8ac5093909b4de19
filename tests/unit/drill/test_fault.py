# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that every injected fault has a rollback timer, is confirmed, and is rolled back."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import time
from collections.abc import Sequence
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import rollback_timer
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault_commands import (
    Fault,
    systemd_fault,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.signature import SshSigner
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.part import result_from_failure
from unit.fake_systemd import answer

LOKI = systemd_fault("logs", "loki.service")


class Host:
    """A simulated host with one systemd unit. Only sleep advances its clock."""

    def __init__(self) -> None:
        self.active = True
        self.commands_run: list[str] = []
        self.failing_commands: set[str] = set()
        self.ignored_commands: set[str] = set()
        self.time = datetime(2026, 11, 27, 9, tzinfo=timezone.utc)

    def run(self, argv: Sequence[str], **_options: object) -> Completed:
        command = " ".join(argv[:2])
        self.commands_run.append(command)
        if command in self.failing_commands:
            return Completed(1, "", "Failed: access denied.")
        if command == "systemctl stop" and "loki" in argv[2] and command not in self.ignored_commands:
            self.active = False
        if command == "systemctl start" and command not in self.ignored_commands:
            self.active = True
        if command == "systemctl is-active":
            return Completed((0 if self.active else 3), "")
        return Completed(0, "")

    def sleep(self, seconds: float) -> None:
        self.time += timedelta(seconds=seconds)

    def injector(self, directory: Path) -> FaultInjector:
        return FaultInjector(directory, self.run, lambda: self.time, self.sleep, systemd=True)


@pytest.fixture
def host() -> Host:
    return Host()


def test_timer_starts_before_the_fault_is_injected_and_confirmed(host: Host, tmp_path: Path) -> None:
    result = host.injector(tmp_path).inject(LOKI, 600, 5)
    checks = ["systemctl is-active", "systemctl show"]
    assert host.commands_run == [*checks, "systemd-run --quiet", "systemctl stop", "systemctl is-active"]
    assert result["changed"] is True
    assert result["fault"]["description"] == "systemctl stop loki.service"
    assert result["fault"]["confirmed_at"] == "2026-11-27T09:00:00.000Z"
    assert result["fault"]["rolled_back_at"] is None


def test_a_rehearsal_refuses_a_state_directory_that_it_cannot_create(
    host: Host, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    injector = host.injector(tmp_path / "faults")
    assert injector.would_inject(LOKI)
    # The denial is simulated, because root may write anywhere.
    monkeypatch.setattr("os.access", lambda path, _mode: path != tmp_path)
    with pytest.raises(FileError, match="become"):
        injector.would_inject(LOKI)


def test_second_injection_changes_nothing(host: Host, tmp_path: Path) -> None:
    first = host.injector(tmp_path).inject(LOKI, 600, 5)
    host.commands_run.clear()
    assert host.injector(tmp_path).inject(LOKI, 600, 5) == {**first, "changed": False}
    assert host.commands_run == ["systemctl is-active"]


def test_rollback_resets_the_start_limit_and_ignores_a_failure_of_that(host: Host) -> None:
    host.failing_commands.add("systemctl reset-failed")
    assert LOKI.undo(host.run) == ""
    assert host.commands_run == ["systemctl reset-failed", "systemctl start"]


@pytest.mark.slow
def test_the_timer_resets_the_start_limit(tmp_path: Path) -> None:
    systemctl = tmp_path / "systemctl"
    systemctl.write_text(f'#!/bin/sh\necho "$@" >> {shlex.quote(str(tmp_path))}/calls\n[ "$1" = start ]\n')
    systemctl.chmod(0o755)
    commands: list[Sequence[str]] = []

    def record(argv: Sequence[str]) -> Completed:
        commands.append(argv)
        return Completed(0)

    rollback_timer.RollbackTimer(record, systemd=True).start(LOKI, 1, tmp_path / "state", tmp_path / "done")
    (argv,) = commands
    environment = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    subprocess.run(argv[argv.index("/bin/sh") :], env=environment, check=True, timeout=60)
    assert (tmp_path / "calls").read_text().splitlines() == ["reset-failed loki.service", "start loki.service"]


def test_rollback_stops_the_timer(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.time += timedelta(seconds=7)
    result = host.injector(tmp_path).roll_back(LOKI, 5)
    assert host.active
    assert (result["fault"]["rolled_back_at"], result["fault"]["rolled_back_by"]) == (
        "2026-11-27T09:00:07.000Z",
        "drill",
    )
    assert host.commands_run[-1] == "systemctl stop"
    assert list(tmp_path.iterdir()) == []
    assert host.injector(tmp_path).roll_back(LOKI, 5) == {"changed": False, "fault": None}


@pytest.mark.slow
def test_rolled_back_by_the_timer(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.active = True
    (tmp_path / "logs.rolled-back").write_text("2026-11-27T09:10:00.000Z\n")
    result = host.injector(tmp_path).roll_back(LOKI, 5)
    assert (result["fault"]["rolled_back_at"], result["fault"]["rolled_back_by"]) == (
        "2026-11-27T09:10:00.000Z",
        "timer",
    )
    assert "systemctl start" in host.commands_run, "the timer's rollback may have failed"


def test_rollback_is_attributed_to_other_if_the_service_is_already_healthy(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.active = True
    assert host.injector(tmp_path).roll_back(LOKI, 5)["fault"]["rolled_back_by"] == "other"


def test_rollback_command_may_fail_if_the_service_is_healthy(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.active = True
    host.failing_commands.add("systemctl start")
    (tmp_path / "logs.rolled-back").write_text("2026-11-27T09:10:00.000Z\n")
    assert host.injector(tmp_path).roll_back(LOKI, 5)["fault"]["rolled_back_by"] == "timer"
    assert list(tmp_path.iterdir()) == []


def test_fault_can_be_injected_again_after_the_timer_rolled_it_back(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.active = True
    (tmp_path / "logs.rolled-back").write_text("2026-11-27T09:10:00.000Z\n")
    assert host.injector(tmp_path).inject(LOKI, 600, 5)["changed"] is True
    assert not (tmp_path / "logs.rolled-back").exists()


def test_another_fault_with_the_same_name(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    other = systemd_fault("logs", "elasticsearch.service")
    with pytest.raises(
        DrillError, match=r"another fault named logs is active on this host: systemctl stop loki\.service"
    ):
        host.injector(tmp_path).inject(other, 600, 5)
    host.commands_run.clear()
    host.injector(tmp_path).roll_back(other, 5)
    assert host.active, "the injected fault is rolled back, not the requested one"


@pytest.mark.parametrize(
    ("rollback", "check", "attempts", "is_rolled_back"),
    [
        ("[ $(wc -l <attempts) -ge 30 ]", "false", 30, True),
        ("false", "[ $(wc -l <attempts) -ge 3 ]", 3, True),
        ("[ $(wc -l <attempts) -ge 2 ] || sleep 600", "false", 2, True),
        ("rm state; false", "false", 1, False),
    ],
    ids=["fails for long", "repaired by hand", "hangs", "state deleted"],
)
@pytest.mark.slow
def test_timer_retries(tmp_path: Path, rollback: str, check: str, attempts: int, is_rolled_back: bool) -> None:
    """Run the shell script without delay between the attempts."""
    script = rollback_timer._ROLLBACK_SCRIPT.replace("sleep 5", ":")
    script = script.replace("limit=120", "limit=1") if "sleep" in rollback else script
    (tmp_path / "state").touch()
    commands = [shlex.join(["sh", "-c", command]) for command in (f"echo >>attempts; {rollback}", check)]
    subprocess.run(["sh", "-c", script, "sh", "state", "file", *commands], cwd=tmp_path, check=False, timeout=120)
    assert (tmp_path / "attempts").read_text() == "\n" * attempts
    assert (tmp_path / "file").exists() == is_rolled_back


def test_the_timer_prints_nothing_into_the_journal(tmp_path: Path) -> None:
    rollback = shlex.join(["sh", "-c", "echo password=s3cret; echo token=s3cret >&2"])
    argv = ["sh", "-c", rollback_timer._ROLLBACK_SCRIPT, "sh", "state", "file", rollback, "false"]
    process = subprocess.run(argv, cwd=tmp_path, capture_output=True, check=True, timeout=60)
    assert (process.stdout, process.stderr) == (b"", b"")
    assert (tmp_path / "file").exists()


def test_rollback_checks_the_injected_service(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.failing_commands.add("systemctl start")
    with pytest.raises(DrillError, match="Cannot roll back the fault within 5 s"):
        host.injector(tmp_path).roll_back(Fault("logs", "", ["true"], ["true"], ["true"]), 5)
    assert host.commands_run.count("systemctl start") > 1


def test_reason_at_the_end_of_a_long_output_is_shown(tmp_path: Path) -> None:
    output = "first line\n" + "a warning\n" * 2000 + "the reason"
    with pytest.raises(DrillError, match=r"status 1: first line .{900,1000} the reason\."):
        FaultInjector(tmp_path, answer(1, output)).check(LOKI)
    with pytest.raises(DrillError, match=r"first line .* the reason\."):
        SshSigner("key", run=answer(1, "", output)).sign("digest")


def test_no_fault_is_injected_into_an_unhealthy_service(host: Host, tmp_path: Path) -> None:
    host.active = False
    with pytest.raises(DrillError, match=r"Nothing was injected: 'systemctl is-active loki.service'"):
        host.injector(tmp_path).inject(LOKI, 600, 5)
    assert host.commands_run == ["systemctl is-active"]
    assert list(tmp_path.iterdir()) == []


def test_no_fault_is_injected_if_its_units_cannot_be_read(host: Host, tmp_path: Path) -> None:
    host.failing_commands.add("systemctl show")
    with pytest.raises(DrillError, match=r"Nothing was injected: .*access denied"):
        host.injector(tmp_path).inject(LOKI, 600, 5)
    assert host.active


def test_no_fault_is_injected_without_a_rollback_timer(host: Host, tmp_path: Path) -> None:
    host.failing_commands.add("systemd-run --quiet")
    with pytest.raises(
        DrillError, match=r"Nothing was injected: cannot start the rollback timer.*status 1: Failed: access denied\."
    ):
        host.injector(tmp_path).inject(LOKI, 600, 5)
    assert "systemctl stop" not in host.commands_run
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("failure_mode", "expected"),
    [
        ("ignored_commands", "After 5 s, .* still succeeds"),
        ("failing_commands", "'systemctl stop loki.service' failed with status 1"),
    ],
)
def test_fault_without_effect_is_rolled_back(host: Host, tmp_path: Path, failure_mode: str, expected: str) -> None:
    getattr(host, failure_mode).add("systemctl stop")
    with pytest.raises(DrillError, match=f"The fault had no effect and was rolled back: .*{expected}"):
        host.injector(tmp_path).inject(LOKI, 600, 5)
    assert "systemctl start" in host.commands_run
    assert list(tmp_path.iterdir()) == []


def test_failed_rollback_keeps_the_timer(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.failing_commands.add("systemctl start")
    with pytest.raises(DrillError, match=r"To roll back manually: systemctl start loki\.service"):
        host.injector(tmp_path).roll_back(LOKI, 5)
    assert (tmp_path / "logs.json").exists()
    host.failing_commands.clear()
    assert host.injector(tmp_path).roll_back(LOKI, 5)["changed"] is True


def test_service_that_stays_unhealthy_after_the_rollback(host: Host, tmp_path: Path) -> None:
    host.injector(tmp_path).inject(LOKI, 600, 5)
    host.ignored_commands.add("systemctl start")
    with pytest.raises(
        DrillError, match=r"not healthy after the rollback: .* After 5 s, .* failed with status 3"
    ) as error:
        host.injector(tmp_path).roll_back(LOKI, 5)
    assert error.value.fields == {"rollback_failed": True}
    host.active = True
    assert host.injector(tmp_path).roll_back(LOKI, 5)["fault"]["rolled_back_by"] == "drill"


@pytest.mark.parametrize("name", ["", "Logs", "../logs", "a b", "a" * 42, "1"])
def test_invalid_names(host: Host, tmp_path: Path, name: str) -> None:
    with pytest.raises(DrillError, match="is not a valid fault name"):
        host.injector(tmp_path).inject(systemd_fault(name, "loki.service"), 600, 5)


class TestWithoutSystemd:
    """Real processes, and a fault that deletes a file. The file exists while the service is healthy."""

    @pytest.fixture
    def fault(self, tmp_path: Path) -> Fault:
        file = tmp_path / "healthy"
        file.touch()
        return Fault("file", "rm healthy", ["rm", str(file)], ["touch", str(file)], ["test", "-e", str(file)])

    @pytest.mark.slow
    def test_rolled_back_by_the_timer(self, fault: Fault, tmp_path: Path) -> None:
        injector = FaultInjector(tmp_path / "state", systemd=False)
        injector.inject(fault, 3, 5)
        deadline = time.monotonic() + 60
        while not (tmp_path / "state/file.rolled-back").exists() and time.monotonic() < deadline:
            time.sleep(0.02)
        assert (tmp_path / "healthy").exists()
        assert injector.roll_back(fault, 5)["fault"]["rolled_back_by"] == "timer"

    def test_rollback_stops_the_timer_process(self, fault: Fault, tmp_path: Path) -> None:
        injector = FaultInjector(tmp_path / "state", systemd=False)
        injector.inject(fault, 600, 5)
        state = injector.state("file")
        assert state is not None
        assert not (tmp_path / "healthy").exists()
        injector.roll_back(fault, 5)
        assert (tmp_path / "healthy").exists()
        status = os.waitpid(state["timer_pid"], 0)[1]
        assert os.WTERMSIG(status) == signal.SIGTERM


def test_secrets_in_the_output_of_a_command_are_hidden(tmp_path: Path) -> None:
    output = "+ export PGPASSWORD=sesame\n> Authorization: Bearer sesame\nconnection refused"
    with pytest.raises(DrillError, match="connection refused") as error:
        FaultInjector(tmp_path, answer(1, output)).check(LOKI)
    assert "sesame" not in str(error.value) + str(result_from_failure({"failed": True, "stderr": output}))
