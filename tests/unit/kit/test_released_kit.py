# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open and update the recovery kits that released commits wrote.

`kit.write_kit` of each commit wrote its sample, with invented credentials and the password "password". A sample lacks
the copy of the collection. Each file has the added suffix .txt, which hides it from the linters.
"""

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit_info import read_kit, read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.module_utils.kit import directory as kit
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.content import COLLECTION, Request
from unit.kit.test_kit import CERTIFICATE, Cipher, path, plant, read_all, source  # noqa: F401

RELEASED = Path(__file__).parents[2] / "released"
VARIABLES = {
    "vault_recovery_store": {"type": "s3", "bucket": "backups", "access_key": "key", "secret_key": "{{ text"},
    "vault_recovery_auth": {"auth_method": "approle", "role_id": "recovery", "secret_id": "invented"},
    "vault_recovery_canaries": ["custodes/canary"],
    "vault_recovery_rpo": 3600,
}


@pytest.mark.parametrize(("commit", "site_b"), [("736b05f8", []), ("06d71445", ["b1"]), ("61c9e4dd", [])])
def test_kit_opens_whole_and_is_updated(path, source, commit, site_b):  # noqa: F811
    sample = {name.removesuffix(".txt"): data.decode() for name, data in read_all(RELEASED / commit / "kit").items()}
    plant(path, {**sample, f"collections/{COLLECTION}/plugins/modules/earlier.py": ""})
    variables = {**VARIABLES, "vault_recovery_ca_cert": str(path / "vault-ca.pem")}
    hosts = {name: {"ansible_user": "admin", "vault_api_addr": f"https://{name}:8200"} for name in ("a1", *site_b)}
    assert (read_kit(path, Cipher(), "id-1")["variables"], read_kit_hosts(path)) == (variables, hosts)

    variables["vault_recovery_rpo"] = 60
    kit.write_kit(path, Request("id-1", "prod", variables, hosts, site_b=site_b), Cipher(), source, check_mode=False)

    assert (read_kit(path, Cipher(), "id-1")["variables"], read_kit_hosts(path)) == (variables, hosts)
    assert (path / "vault-ca.pem").read_text() == CERTIFICATE
    assert read_all(path / "collections" / COLLECTION) == read_all(source)
    assert sample.keys() <= read_all(path).keys()
    assert not (path / kit.EDITED).exists()
