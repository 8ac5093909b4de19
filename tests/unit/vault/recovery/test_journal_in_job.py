# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the warning about a journal under ansible-runner. The job is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    DrillOptions,
    FailoverOptions,
    QuorumOptions,
)


@pytest.mark.parametrize(
    ("directory", "options", "variable"),
    [
        ("job/project/journal", {}, "vault_recovery_directory"),
        ("job/project/journal", {"procedure": QuorumOptions()}, "vault_quorum_directory"),
        ("job/project/journal", {"procedure": FailoverOptions("b")}, "vault_failover_directory"),
        ("job/project/journal", {"procedure": DrillOptions()}, None),
        ("lasting", {}, None),
    ],
)
def test_a_run_starts_with_a_warning_if_it_may_be_lost(
    start, tmp_path, monkeypatch, capsys, directory, options, variable
):
    (tmp_path / "job/project").mkdir(parents=True)
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", f"{tmp_path}/job/artifacts/7")
    start(directory=str(tmp_path / directory), **options)
    output = capsys.readouterr().out
    assert f"Set {variable} to" in output if variable else not output
