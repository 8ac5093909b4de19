# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options, the hosts and the files of a seal, as the wrappers of go-kms-wrapping read them."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.bubblewrap import list_needed_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import METADATA_SERVICE, Seal

ARN = "arn:aws:kms:eu-north-1:111122223333:key/1"


@pytest.mark.parametrize(
    ("kind", "stanza", "environment", "key_id", "hosts"),
    [
        ("awskms", {"kms_key_id": ARN}, {}, "", ["kms.eu-north-1.amazonaws.com:443"]),
        ("awskms", {"kms_key_id": "alias/a"}, {}, ARN, ["kms.eu-north-1.amazonaws.com:443"]),
        ("awskms", {}, {"AWS_DEFAULT_REGION": "cn-north-1"}, "", ["kms.cn-north-1.amazonaws.com.cn:443"]),
        ("awskms", {"endpoint": "https://a"}, {"AWS_KMS_ENDPOINT": "http://b:1"}, "", ["b:1"]),
        (
            "awskms",
            {"endpoint": "vpce.example", "role_arn": "r", "region": "us-east-2"},
            {},
            "",
            ["vpce.example:443", "sts.us-east-2.amazonaws.com:443", "sts.amazonaws.com:443"],
        ),
        (
            "azurekeyvault",
            {},
            {"VAULT_AZUREKEYVAULT_VAULT_NAME": "v"},
            "",
            ["v.vault.azure.net:443", "login.microsoftonline.com:443"],
        ),
        ("awskms", {"region": "eusc-de-east-1"}, {}, "", ["kms.eusc-de-east-1.amazonaws.eu:443"]),
        (
            "awskms",
            {},
            {"AWS_USE_FIPS_ENDPOINT": "true"},
            "",
            ["kms.us-east-1.amazonaws.com:443", "kms-fips.us-east-1.amazonaws.com:443"],
        ),
        ("gcpckms", {}, {}, "", ["cloudkms.googleapis.com:443", "oauth2.googleapis.com:443"]),
        ("transit", {}, {"VAULT_ADDR": "https://t:8200"}, "", ["t:8200"]),
        ("transit", {"address": "https://t:8200"}, {"VAULT_ADDR": "https://self:8200"}, "", ["t:8200"]),
        ("static", {}, {"VAULT_ADDR": "https://self:8200"}, "", []),
    ],
)
def test_hosts(kind, stanza, environment, key_id, hosts):
    assert Seal.resolve(kind, stanza, environment, key_id).list_hosts() == hosts


def test_the_metadata_service_is_needed_only_without_credentials():
    seals = [Seal("awskms"), Seal("awskms", {}, {"AWS_ACCESS_KEY_ID": "a"}), Seal("transit")]
    assert [seal.list_metadata_hosts() for seal in seals] == [[METADATA_SERVICE], [], []]


def test_a_transit_seal_from_the_environment_keeps_its_ca_and_hides_its_token(tmp_path):
    (ca := tmp_path / "ca.pem").touch()
    environment = {"VAULT_CACERT": str(ca), "VAULT_TOKEN": "Sesame", "VAULT_TRANSIT_SEAL_KEY_NAME": "new"}
    seal = Seal.resolve("transit", {"key_name": "old", "mount_path": "/"}, environment)
    assert seal.options["token"] == "Sesame"
    assert seal.public_options == {"key_name": "new", "mount_path": "/", "tls_ca_cert": str(ca)}
    assert list_needed_paths(seal, f'plugin_directory = "{tmp_path}"') == [str(ca), str(tmp_path)]
    assert "Sesame" not in repr(seal) + str(seal.node_environment)


def test_the_proxy_is_not_used_for_local_and_excluded_hosts():
    seal = Seal("awskms", {}, {"HTTPS_PROXY": "http://proxy:3128", "no_proxy": ".internal"})
    hosts = ("kms.amazonaws.com", "kms.internal", "169.254.169.254", "localhost")
    assert list(map(seal.get_proxy, hosts)) == ["http://proxy:3128", "", "", ""]
