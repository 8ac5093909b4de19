# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the patterns for outside data take linear time. A quadratic pattern needs hours for these inputs."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import rule_files
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import chain, roots
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import config_changes

pytestmark = pytest.mark.slow


def test_bundle_without_end_lines() -> None:
    pem = b"-----BEGIN CERTIFICATE-----\n" * 200_000
    assert roots.split_bundle(pem, "bundle") == {}
    with pytest.raises(chain.TlsError, match="truncated"):
        chain.parse_certificates(pem, "bundle")


def test_rules_with_blank_lines(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rule_files, "HAS_YAML", False)
    (tmp_path / "rules.yml").write_text("\n" * 500_000 + "rules:\n  - alert: A\n  -\n    alert: B\n")
    assert [rule.name for rule in rule_files.read_rules(str(tmp_path / "rules.yml"))] == ["A", "B"]


def test_vault_configuration() -> None:
    for part in ("a", "/* ", '\\"', 'seal "a" {', 'audit "', 'token="'):
        text = part * (300_000 // len(part))
        for start in ("", 'a = "${', "a = <<E\n", '{"a": "'):
            assert "cannot be read" in config_changes.hide_secrets(start + text)
        assert config_changes.hide_in_text(text)
