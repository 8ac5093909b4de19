# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery time includes Ansible's start. The age of its process is simulated."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    RestoreOptions,
)


@pytest.mark.parametrize(("is_in_kit", "age", "seconds"), [(True, 600, 600), (False, 600, 0), (True, float("inf"), 0)])
def test_a_restore_in_a_kit_begins_with_the_command(monkeypatch, is_in_kit, age, seconds):
    monkeypatch.setattr(opening.Proc, "read_age", lambda _self, _pid: age)
    beginning = opening._find_beginning(SimpleNamespace(is_in_kit=is_in_kit, procedure=RestoreOptions()))
    assert (datetime.now(UTC) - beginning).total_seconds() == pytest.approx(seconds, abs=60)
