# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each default has one source, and `make format` writes its copies."""

from __future__ import annotations

import pytest
import yaml
from tools import defaults
from tools.checkout import ROOT

pytestmark = pytest.mark.slow


def test_each_copy_has_the_value_of_its_source():
    assert list(defaults.generate()) == [], "change the source that tools/defaults.py names, and run `make format`"


def test_a_changed_source_reaches_each_kind_of_copy(monkeypatch):
    changes = {
        "vault_snapshot_log_keep_days": 3,
        "vault_snapshot_kubernetes_security_context": {"runAsUser": 1},
        "vault_recovery_rto": 60.0,
        "vault_recovery_rpo": 70.0,
        "vault_recovery_lock_path": "/run/other",
        "vault_snapshot_list_limit": 8,
    }
    changed = defaults.list_defaults() | changes
    monkeypatch.setattr(defaults, "list_defaults", lambda: changed)
    texts = {str(path.relative_to(ROOT)): text for path, text in defaults.generate().items()}

    options = yaml.safe_load(texts["roles/vault_snapshot/meta/argument_specs.yml"])["argument_specs"]["main"]["options"]
    assert options["vault_snapshot_log_keep_days"]["default"] == 3
    assert options["vault_snapshot_kubernetes_security_context"]["default"] == {"runAsUser": 1}
    assert '{"runAsUser": 1}' in texts["roles/vault_snapshot/vars/main.yml"]
    assert "\nvault_snapshot_log_keep_days: 3\n" in texts["roles/vault_snapshot/defaults/main.yml"]
    assert "`vault_snapshot_log_keep_days`, by default 3." in texts["docs/reference/rpo.md"]
    assert "\nvault_recovery_rto: 60\n" in texts["roles/vault_recovery/defaults/main.yml"]
    assert "vault_rpo | default(70, true)" in texts["roles/vault_recovery/defaults/main.yml"]
    assert "default('/run/other')" in texts["roles/vault_quorum/vars/main.yml"]
    assert "snapshots to list. Default: 8." in texts["meta/variables.yml"]
