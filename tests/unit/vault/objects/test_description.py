# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The paths that a mount's description lets a restore call, and the objects that each confirmation covers."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SecretsError, VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import confirmation, description
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines import entries, mounts
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.writer import Writer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Difference
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import Collection

BOTH = {"get": {}, "post": {}}
LISTING = {"get": {"parameters": [{"name": "list"}]}}
PATHS = {
    "/config/lease": BOTH,
    "/config/connection": {"post": {}},
    "/config/rotate-root": BOTH,
    "/rotate-root": BOTH,
    "/creds/{name}": BOTH,
    "/roles/": LISTING,
    "/roles/{name}": BOTH,
    "/roles/{name}/key": BOTH,
}
CLOUD = Collection("cloud", "cloud/", "1", "cloud")


def test_no_path_that_may_act_is_a_setting_or_a_directory():
    found = description.parse({"paths": PATHS}, "cloud")
    assert (list(found.settings), list(found.directories)) == (["config/lease"], ["roles/"])


def test_an_entry_without_a_path_that_reads_and_writes_it_is_named():
    found = description.parse({"paths": PATHS}, "cloud")
    stored = ["config/connection", "config/lease", "role/a", "tokens/a"]
    assert [name for name in stored if not entries.is_described(name, found)] == ["config/connection", "tokens/a"]


def test_the_question_says_that_an_untested_engine_may_act():
    role = Difference("cloud/roles/a", "role", "missing", source=CLOUD.locate("role", "roles/"))
    assert "MAY CHANGE AN OUTSIDE SYSTEM" in confirmation.format_question(role)


def test_no_issuer_returns_after_a_setting_of_its_mount_has_failed(monkeypatch):
    pki = Collection("pki", "pki/", "1", "pki")
    monkeypatch.setattr(mounts, "restore", Mock(side_effect=SecretsError("refused")))
    writer = Writer(Mock(), Mock(), Mock())
    with pytest.raises(SecretsError, match="refused"):
        writer.write(Difference("sys/mounts/pki", "mount", "missing", source=pki, target=pki))
    with pytest.raises(SecretsError, match="a setting of pki/ has failed"):
        writer.write(Difference("pki/issuer/1", "issuer", "missing", source=pki, target=pki))


def test_a_zero_that_the_server_refuses_is_left_out():
    live = Mock()
    live.write.side_effect = [VaultApiError("given value is too small", 400, ["too small"]), {}]
    assert not mounts._write_setting(live, "pki/config/auto-tidy", {"enabled": False, "buffer": 0})
    assert live.write.call_args.args[1] == {"enabled": False}
