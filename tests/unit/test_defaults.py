# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each default has one source, and `make format` writes its copies."""

from __future__ import annotations

import pytest
import yaml
from tools import defaults
from tools.checkout import ROOT, role_defaults

pytestmark = pytest.mark.slow


def test_each_copy_has_the_value_of_its_source():
    assert list(defaults.generate()) == [], "change the source that tools/defaults.py names, and run `make format`"


def test_a_changed_source_reaches_each_kind_of_copy(monkeypatch):
    changes = {
        "vault_snapshot_log_keep_days": 3,
        "vault_snapshot_kubernetes_security_context": {"runAsUser": 1},
        "vault_recovery_rto": 60.0,
    }
    changed = defaults.list_defaults() | changes
    monkeypatch.setattr(defaults, "list_defaults", lambda: changed)
    texts = {str(path.relative_to(ROOT)): text for path, text in defaults.generate().items()}

    options = yaml.safe_load(texts["roles/vault_snapshot/meta/argument_specs.yml"])["argument_specs"]["main"]["options"]
    assert options["vault_snapshot_log_keep_days"]["default"] == 3
    assert options["vault_snapshot_kubernetes_security_context"]["default"] == {"runAsUser": 1}
    assert '{"runAsUser": 1}' in texts["roles/vault_snapshot/vars/main.yml"]
    assert "\nvault_snapshot_log_keep_days: 3\n" in texts["roles/vault_snapshot/defaults/main.yml"]
    assert "\nvault_recovery_rto: 60\n" in texts["roles/vault_recovery/defaults/main.yml"]


def test_the_templates_of_the_recoveries_fall_back_to_the_declared_defaults():
    declared = defaults.list_defaults()
    assert role_defaults("vault_recovery")["vault_recovery_rpo"] == declared["vault_recovery_rpo"]
    assert declared["vault_recovery_lock_path"] in (ROOT / "roles/vault_quorum/vars/main.yml").read_text()
