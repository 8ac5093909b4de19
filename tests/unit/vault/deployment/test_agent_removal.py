# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what the removal of the snapshot agent leaves on a host. systemd is simulated."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.deployment.removal import remove_agent
from unit.fake_systemd import FakeSystemd
from unit.vault.kit.test_kit import plant, read_all

SHARED = {"usr/local/bin/custodes": "", "opt/custodes/venv/bin/python": "", "etc/custodes/vault-ca.pem": ""}
OWN = {
    "etc/custodes/snapshot.json": '{"vault": {"secret_id_credential": "login"}}',
    "etc/custodes/restore-test.json": "{}",
    "etc/custodes/protect_vault.json": "{}",
    "etc/custodes/credentials/login": "secret",
    **{f"etc/systemd/system/custodes-{name}.timer": "" for name in ("snapshot", "standby", "restore-test")},
}


@pytest.mark.parametrize(
    "others",
    [
        {},
        {**SHARED, "etc/custodes/canary.json": '{"ca_cert": "/etc/custodes/vault-ca.pem"}'},
        {**SHARED, "etc/custodes/snapshot-other/snapshot.json": "{}", "etc/custodes/protect_vault.json": "{}"},
    ],
)
def test_only_the_snapshots_and_the_files_of_other_commands_stay(tmp_path, others):
    kept = {"run/systemd/system/running": "", "var/backups/vault/a.snap": "", **others}
    plant(tmp_path, {**SHARED, **OWN, **kept})
    changes = [remove_agent("", FakeSystemd(), str(tmp_path)) for _run in range(2)]
    assert [bool(one) for one in changes] == [True, False]
    assert read_all(tmp_path).keys() == kept.keys()
