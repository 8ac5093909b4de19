# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""rebuild_vault imports the recovery with a condition, so that its check mode skips every step."""

from __future__ import annotations

from lab.playbook import ROOT, Playbook


def test_a_recovery_that_is_skipped_does_nothing(tmp_path):
    file, directory = tmp_path / "playbook.yml", tmp_path / "recovery"
    file.write_text(f"- import_playbook: {ROOT}/playbooks/recover_vault.yml\n  when: not ansible_check_mode\n")
    finished = Playbook({"vault_recovery_directory": str(directory)}, directory, name=str(file)).run("--check")
    assert finished.rc == 0, finished.output
    assert "template error" not in finished.output
    assert not directory.exists()
