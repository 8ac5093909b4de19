# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the user name in records, including for a container user that has no name."""

from __future__ import annotations

import getpass
import os
import pwd
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.user import user_name
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.builder import (
    RunResult,
    build_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import FAILED
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import taken_by
from unit.vault.backup.world import NOW


def test_user_with_a_name() -> None:
    assert user_name() == getpass.getuser()


@pytest.mark.parametrize("error", [KeyError, OSError])
def test_user_without_a_name(monkeypatch: pytest.MonkeyPatch, tmp_path: Path, error: type[Exception]) -> None:
    def raise_unknown_uid(_uid: int) -> object:
        raise error("uid not found: 54321")

    for name in ("LOGNAME", "USER", "LNAME", "USERNAME"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(pwd, "getpwuid", raise_unknown_uid)
    monkeypatch.setattr(os, "getuid", lambda: 54321)
    assert user_name() == "54321"
    assert taken_by()["user"] == "54321"
    record = build_record(Journal.new(tmp_path, [], NOW), RunResult(FAILED, 1), NOW)
    assert record["operator"].startswith("54321@")
