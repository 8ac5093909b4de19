# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test root CA rotation in Vault's PKI secrets engine."""

from __future__ import annotations

import functools
import tempfile
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError, VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.authority import NewRoot
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki, parse_duration
from lab.pki import Authority


@functools.cache
def make_root_certificate(name="old"):
    """Return a PEM root certificate that is valid for 60 days."""
    with tempfile.TemporaryDirectory() as directory:
        return Authority(Path(directory), name).ca_file.read_text()


class FakePkiMount:
    """Simulated PKI mount that follows Vault's API documentation."""

    def __init__(self):
        self.issuers = {"id-old": self.row("id-old", "old")}
        self.default = "id-old"
        self.follows_latest = False
        self.stores_default = True
        self.posts = []
        self.issue_response = {}
        self.roles = {}
        self.forbidden_paths = ()

    @staticmethod
    def row(key, name, key_id="key"):
        return {
            "issuer_id": key,
            "issuer_name": name,
            "certificate": make_root_certificate(name),
            "key_id": key_id,
            "revoked": False,
        }

    def __call__(self, method, path, json=None, params=""):
        path = path.removeprefix("pki/")
        if method == "POST":
            self.posts.append((path, json))
        if path in self.forbidden_paths or path.startswith("sys/"):
            raise VaultApiError("Permission denied", 403)
        if path == "roles" and not self.roles:
            raise VaultApiError("Not found", 404)
        if path.startswith("roles"):
            return {"data": {"keys": list(self.roles)} if path == "roles" else {"issuer_ref": self.roles[path[6:]]}}
        if "list=true" in params:
            return {"data": {"keys": list(self.issuers)}}
        if path == "config/issuers":
            if method == "POST" and self.stores_default:
                self.default = json["default"]
                self.follows_latest = json["default_follows_latest_issuer"]
            return {"data": {"default": self.default, "default_follows_latest_issuer": self.follows_latest}}
        if path == "config/urls":
            return {"data": {}}
        if path.startswith("issue/"):
            return {"data": {"certificate": f"for {json['common_name']}", "issuing_ca": "root", **self.issue_response}}
        if path == "root/rotate/internal":
            self.key = json["key_type"], json["key_bits"]
            self.issuers["id-new"] = self.row("id-new", json["issuer_name"])
            if self.follows_latest:
                self.default = "id-new"
            return {"data": {"issuer_id": "id-new"}}
        key = path.split("/")[1]
        row = next(row for row in self.issuers.values() if key in (row["issuer_id"], row["issuer_name"]))
        if path.endswith("/revoke"):
            row["revoked"] = True
        return {"data": dict(row)}


def test_rotation_is_idempotent():
    mount = FakePkiMount()
    pki = VaultPki(mount)
    assert pki.prepare(NewRoot("new", "Root 2", "1000h")) == ("id-new", True)
    assert pki.prepare(NewRoot("new", "Root 2", "1000h")) == ("id-new", False)
    assert mount.default == "id-old"
    assert [pki.activate("new"), pki.activate("new")] == [True, False]
    assert mount.default == "id-new"
    assert [pki.retire("old"), pki.retire("old")] == [True, False]
    assert [path for path, body in mount.posts] == ["root/rotate/internal", "config/issuers", "issuer/id-old/revoke"]
    assert mount.posts[1][1]["default_follows_latest_issuer"] is False


def test_new_root_does_not_sign_before_activation():
    mount = FakePkiMount()
    mount.follows_latest = True
    VaultPki(mount).prepare(NewRoot("new", "Root 2", "1000h"))
    assert (mount.default, mount.follows_latest) == ("id-old", False)


def test_first_issuer_of_a_mount_becomes_the_default():
    mount = FakePkiMount()
    mount.issuers, mount.default, mount.follows_latest = {}, "", True
    VaultPki(mount).prepare(NewRoot("new", "Root 1", "1000h"))
    assert mount.default == "id-new"


def test_key_size_of_a_root():
    mount = FakePkiMount()
    VaultPki(mount).prepare(NewRoot("new", "Root 2", "1000h", "ec"))
    assert mount.key == ("ec", 384)
    mount = FakePkiMount()
    VaultPki(mount).prepare(NewRoot("new", "Root 2", "1000h"))
    assert mount.key == ("rsa", 4096)


@pytest.mark.parametrize(("ttl", "refused"), [("719h", False), ("30d", False), ("61d", True), ("87600h", True)])
def test_root_with_a_shorter_lifetime_than_requested_fails(ttl, refused):
    mount = FakePkiMount()
    if not refused:
        assert VaultPki(mount).prepare(NewRoot("old", "Root 1", ttl)) == ("id-old", False)
        return
    with pytest.raises(CaError, match=f"valid for 60 days, not for {ttl}"):
        VaultPki(mount).prepare(NewRoot("old", "Root 1", ttl))


@pytest.mark.parametrize(("name", "usage"), [("old", "already"), ("new", "not")])
def test_short_lifetime_error_says_whether_the_root_signs(name, usage):
    with pytest.raises(CaError, match=f"This root is {usage} the default issuer"):
        VaultPki(FakePkiMount()).prepare(NewRoot(name, name, "87600h"))


def test_missing_mount_fails_even_in_a_dry_run():
    def request(_method, path, **_options):
        raise VaultApiError(f'no handler for route "{path}". route entry not found.', 404)

    with pytest.raises(CaError, match=r"Vault has no mount pki.*vault secrets enable"):
        VaultPki(request).prepare(NewRoot("new", "Root 2", "1h"), dry_run=True)


@pytest.mark.parametrize("ttl", ["", "10x", "-1h", "1,5h", "1h30", "-1", "h"])
def test_invalid_ttl_fails_before_a_change(ttl):
    mount = FakePkiMount()
    with pytest.raises(CaError, match="is not a valid duration"):
        VaultPki(mount).prepare(NewRoot("new", "Root 2", ttl))
    assert mount.posts == []


def test_states_of_issuers():
    mount = FakePkiMount()
    for key, change in (("a", {}), ("b", {"key_id": ""}), ("c", {"revoked": True}), ("id-old", {})):
        mount.issuers[key] = {**mount.row(key, key), **change}
    states = {issuer["name"]: issuer["state"] for issuer in VaultPki(mount).describe_issuers()}
    assert states == {"id-old": "active", "a": "standby", "b": "trusted", "c": "retired"}


def test_parse_duration():
    assert [parse_duration(duration) for duration in ("90", "90s", "2m", "1h", "1d")] == [90, 90, 120, 3600, 86400]


def test_dry_run_changes_nothing():
    mount = FakePkiMount()
    mount.issuers["id-new"] = mount.row("id-new", "new")
    pki = VaultPki(mount)
    assert pki.prepare(NewRoot("third", "Root 3", "1h"), dry_run=True) == (None, True)
    assert pki.activate("new", dry_run=True)
    mount.default = "id-new"
    assert pki.retire("old", dry_run=True)
    assert mount.posts == []


def test_issue_a_certificate():
    mount = FakePkiMount()
    assert VaultPki(mount).issue("a.example.com", "servers", "5m") == ["for a.example.com", "root"]
    assert mount.posts == [("issue/servers", {"common_name": "a.example.com", "ttl": "5m"})]
    mount.issue_response = {"ca_chain": ["intermediate", "root"], "private_key": "secret"}
    assert VaultPki(mount).issue("b.example.com", "servers") == ["for b.example.com", "intermediate", "root"]
    assert "ttl" not in mount.posts[-1][1]


def test_default_issuer_is_not_retired():
    mount = FakePkiMount()
    with pytest.raises(CaError, match="still the default"):
        VaultPki(mount).retire("old")
    assert mount.posts == []


@pytest.mark.parametrize("reference", ["old", "id-old"])
def test_issuer_used_by_a_role_is_not_retired(reference):
    mount = FakePkiMount()
    mount.issuers["id-new"] = mount.row("id-new", "new")
    mount.default = "id-new"
    mount.roles = {"web": "default", "mail": reference, "new": "new", "ldap": reference}
    for dry_run in (True, False):
        with pytest.raises(
            CaError, match=r"old was not revoked .*: mail, ldap\. .* vault patch pki/roles/mail issuer_ref=default"
        ):
            VaultPki(mount).retire("old", dry_run)
    assert mount.posts == []


@pytest.mark.parametrize(
    ("change", "message"), [({"key_id": ""}, "has no key in this mount"), ({"revoked": True}, "is revoked")]
)
def test_issuer_that_cannot_sign_is_not_activated(change, message):
    mount = FakePkiMount()
    mount.issuers["id-new"] = {**mount.row("id-new", "new"), **change}
    with pytest.raises(CaError, match=message):
        VaultPki(mount).activate("new")
    assert mount.posts == []


def test_fails_if_vault_does_not_store_the_default_issuer():
    mount = FakePkiMount()
    mount.issuers["id-new"] = mount.row("id-new", "new")
    mount.stores_default = False
    with pytest.raises(CaError, match="reports a different default"):
        VaultPki(mount).activate("new")


@pytest.mark.parametrize("response", [{}, {"data": None}, {"data": []}, {"data": {"certificate": "x"}}, "text"])
def test_unexpected_response_fails(response):
    with pytest.raises(CaError, match=r"1\.11"):
        VaultPki(lambda *_args, **_kwargs: response).issuer("default")


@pytest.mark.parametrize("damage", [{"certificate": "no PEM"}, {"certificate": None}, {"issuer_name": ["x"]}])
def test_invalid_issuer_does_not_hide_the_others_and_is_not_activated(damage):
    mount = FakePkiMount()
    mount.issuers = {"bad": {**mount.row("bad", "bad"), **damage}, **mount.issuers}
    bad, good = VaultPki(mount).describe_issuers()
    assert (bad["id"], bad["certificate"], good["state"], good["error"]) == ("bad", None, "active", None)
    assert "invalid" in bad["error"]
    with pytest.raises(CaError, match="invalid"):
        VaultPki(mount).activate("bad")
    assert mount.posts == []


@pytest.mark.parametrize("data", [{"keys": 1}, {"keys": [{}]}, {"default": []}, {"ca_chain": 1}, {"issuer_ref": []}])
def test_wrong_type_in_a_response_fails(data):
    with pytest.raises(CaError, match="invalid response"):
        VaultPki(lambda *_args, **_options: {"data": data}).describe_issuers()
