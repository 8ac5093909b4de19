# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open and update the recovery kits that released commits wrote.

`kit.write_kit` of each commit wrote its sample, with invented credentials and the password "password". That of e9f57ceb
is from protect_vault on a cluster of the lab. A sample lacks the copy of the collection. Each file has the added suffix
.txt, which hides it from the linters. That of 7d3df535 is for Kubernetes. A sample with the directory kit_store has a
kit key, and that store has its next content.
"""

from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory as kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import COLLECTION, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.published import Published
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.secrets import recall_key
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.fetching import read_newer
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import (
    read_kit,
    read_kit_hosts,
    read_secrets,
)
from lab.stores import spec
from unit.vault.kit.test_kit import CERTIFICATE, Cipher, path, plant, read_all, source  # noqa: F401

RELEASED = Path(__file__).parents[3] / "released"
VARIABLES = {
    "vault_recovery_store": {"type": "s3", "bucket": "backups", "access_key": "key", "secret_key": "{{ text"},
    "vault_recovery_auth": {"auth_method": "approle", "role_id": "recovery", "secret_id": "invented"},
    "vault_recovery_canaries": ["custodes/canary"],
    "vault_recovery_rpo": 3600,
}
REAL_PASSWORD = "correct horse battery staple"


def get_password(commit):
    return "password" if commit in ("736b05f8", "06d71445", "61c9e4dd", "7d3df535") else REAL_PASSWORD


def plant_sample(directory, commit):
    sample = {name.removesuffix(".txt"): data.decode() for name, data in read_all(RELEASED / commit / "kit").items()}
    plant(directory, {**sample, f"collections/{COLLECTION}/plugins/modules/earlier.py": ""})
    return sample


def open_real_kit(directory):
    plant_sample(directory, "e9f57ceb")
    return read_kit(directory, Cipher(REAL_PASSWORD))["variables"]


@pytest.mark.parametrize(("commit", "site_b"), [("736b05f8", []), ("06d71445", ["b1"]), ("61c9e4dd", [])])
def test_kit_opens_whole_and_is_updated(path, source, commit, site_b):  # noqa: F811
    sample = plant_sample(path, commit)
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


def test_kit_of_a_real_cluster_opens_whole_and_is_updated(path, source):  # noqa: F811
    variables, cipher = open_real_kit(path), Cipher(REAL_PASSWORD)
    hosts = read_kit_hosts(path)
    assert hosts["old-1.vault.test"]["vault_recovery_service"] == "secrets"
    assert variables["vault_secrets_node"]["seal_options"]["region"] == "eu-central-1"
    assert len(variables["vault_recovery_store"]["secret_key"]) == 32

    request = Request("03425e86-c9f7-75f6-2d82-2971edded1e8", "prod", variables, hosts)
    kit.write_kit(path, request, cipher, source, check_mode=False)

    hosts["old-1.vault.test"]["vault_product"] = "vault"
    assert (read_kit(path, cipher)["variables"], read_kit_hosts(path)) == (variables, hosts)
    assert (path / "dr-drill.yml").exists()
    assert not (path / kit.EDITED).exists()


@pytest.mark.parametrize("store", sorted(RELEASED.glob("*/kit_store")), ids=lambda store: store.parent.name)
def test_a_copy_fetches_the_content_that_a_release_has_published(path, store):  # noqa: F811
    plant_sample(path, store.parent.name)
    key = recall_key(read_secrets(path, Cipher(REAL_PASSWORD)))
    kit.install_content(path, read_newer(path, Published([spec({"type": "filesystem", "path": str(store)})], key)))
    assert (list(read_kit_hosts(path)), kit.list_damaged(path)) == (["a2"], [])
