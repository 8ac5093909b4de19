# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test links in directories that a group can write to, and FIFOs in place of the files that modules read."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.action.drill_report import ActionModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import directories
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import textfile
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import TYPES
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import rule_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    _read_root_token,
)
from unit.local_attacker import UID, Attacker, start_attacker
from unit.modules.runner import Runner


@pytest.fixture
def attacker() -> Iterator[Attacker]:
    """Yield an attacker who can write to `home` only as a member of its group. Root has a link there."""
    with start_attacker() as started:
        os.chown(started.home, 0, UID)
        started.home.chmod(0o775)
        (started.home / "link").symlink_to(started.private)
        yield started


def test_link_that_a_group_member_renamed_is_refused(attacker: Attacker) -> None:
    attacker.run("mv link metrics")
    with pytest.raises(CustodesError, match="is a link"):
        textfile.write(attacker.home / "metrics/file", "metric 1\n")
    attacker.assert_no_harm()


def test_service_directory_in_a_group_writable_directory_is_accepted(attacker: Attacker) -> None:
    """On Ubuntu, the syslog group can write to /var/log."""
    attacker.run("mkdir service")
    textfile.write(attacker.home / "service/file", "metric 1\n")


@pytest.mark.parametrize(("mode", "gid"), [(0o755, UID), (0o1775, UID), (0o775, 0)])
def test_link_that_the_group_cannot_rename_is_followed(attacker: Attacker, mode: int, gid: int) -> None:
    os.chown(attacker.home, 0, gid)
    attacker.home.chmod(mode)
    textfile.write(attacker.home / "link/metrics", "metric 1\n")


@pytest.mark.parametrize(("uid", "is_followed"), [(0, False), (1000, True)])
def test_only_an_operator_trusts_supplementary_groups(
    attacker: Attacker, monkeypatch: pytest.MonkeyPatch, uid: int, is_followed: bool
) -> None:
    with directories.open_directory(attacker.home) as directory, monkeypatch.context() as patch:
        patch.setattr(os, "geteuid", lambda: uid)
        patch.setattr(os, "getgroups", lambda: [UID])
        assert bool(directories.read_trusted_link(directory, "link")) is is_followed


def test_alert_names_are_not_read_through_a_link_of_another_user(attacker: Attacker) -> None:
    attacker.run("ln -s ../private/file rules.yml")
    with pytest.raises(CustodesError, match="link that another user"):
        rule_files.read_rules(str(attacker.home / "rules.yml"))


@pytest.fixture
def fifo(tmp_path: Path) -> Iterator[Path]:
    """Yield a FIFO without a writer. The test fails if it blocks."""
    os.mkfifo(tmp_path / "fifo")
    handler = signal.signal(signal.SIGALRM, lambda _number, _frame: pytest.fail("The FIFO blocks the reader."))
    timer = signal.setitimer(signal.ITIMER_REAL, 10)
    yield tmp_path / "fifo"
    signal.signal(signal.SIGALRM, handler)
    signal.setitimer(signal.ITIMER_REAL, *timer)


def read_rules(path: Path) -> list[str]:
    return [rule.name for rule in rule_files.read_rules(str(path))]


def search_log(path: Path) -> bool:
    backend: Any = SimpleNamespace(name="local", url=str(path))
    return TYPES["file"](backend, "marker", 0)


def write_report(path: Path) -> bool:
    return ActionModule.__new__(ActionModule)._write(path, "report")


@pytest.mark.parametrize("read", [read_rules, search_log, write_report, _read_root_token])
def test_fifo_is_refused(fifo: Path, read: Callable[[Any], object]) -> None:
    with pytest.raises(CustodesError, match="not a regular file"):
        read(fifo)


def test_fifo_is_refused_as_a_trust_bundle(fifo: Path, capsys: pytest.CaptureFixture[str]) -> None:
    result = Runner(capsys, "tls_endpoint_info").fails(ca_cert=str(fifo), files=[str(fifo)])
    assert "not a regular file" in result["msg"]
