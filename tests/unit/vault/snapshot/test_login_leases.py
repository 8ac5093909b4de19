# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which entries of a simulated snapshot are dropped."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.login_leases import drop_leases
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import open_snapshot
from lab.archives import write_archive

PATHS = {
    "h1": "auth/approle/login",
    "h2": "auth/approle/login",
    "h11": "auth/approle/login2/login",
    "h3": "auth/team/ldap/login/bob",
    "h4": "auth/team/ldap/login/alice",
    "h5": "auth/team/ldap/login/alice2",
    "h6": "auth/sso/oidc/callback",
    "h7": "auth/token/create/login",
    "h8": "auth/approle/role/app/secret-id",
}
OTHERS = [
    "namespaces/n/sys/expire/id/auth/approle/login/h9.n",
    "namespaces/n/sys/token/id/h9",
    "sys/expire/id/database/creds/login/a",
    *(f"sys/expire/token/{name}" for name in ("h1/a", "h1/b", "h2/c", "h11/d")),
    *(f"sys/token/parent/{name}" for name in ("h1/h7", "h11/h8")),
]


def list_entries(without=()):
    keys = list(OTHERS)
    for name in PATHS.keys() - without:
        keys += [f"sys/expire/id/{PATHS[name]}/{name}", f"sys/token/id/{name}"]
    return [(key, key.encode()) for key in sorted(keys)]


def drop(directory, *paths):
    source = directory / "source"
    write_archive(source, list_entries())
    return drop_leases(source, verify_file(source).sha256, paths, directory / "copy")[1]


@pytest.mark.parametrize(
    ("paths", "names"),
    [
        (["auth/approle/login"], ["h1", "h2"]),
        (["auth/team/ldap/login", "auth/team/ldap/login/bob"], ["h3", "h4", "h5"]),
        (["auth/team/ldap/login/alice", "auth/sso/oidc/callback"], ["h4", "h6"]),
    ],
)
def test_only_the_leases_of_the_paths_and_their_tokens_are_dropped(tmp_path, paths, names):
    assert drop(tmp_path, *paths)["tokens"] == len(names)

    with open_snapshot(tmp_path / "copy") as copy:
        assert [(key.decode(), value) for key, value, _size in copy.iter_entries()] == list_entries(without=names)


def test_a_role_loses_only_its_leases(tmp_path):
    dropped = drop(tmp_path, "database/creds/login")

    assert (dropped["leases"], dropped["tokens"]) == ({"database/creds/login": 1}, 0)
    with open_snapshot(tmp_path / "copy") as copy:
        kept = {key.decode() for key, _value, _size in copy.iter_entries()}
    assert dict(list_entries()).keys() - kept == {"sys/expire/id/database/creds/login/a"}


def test_the_children_and_the_secrets_of_the_dropped_tokens_are_counted(tmp_path):
    dropped = drop(tmp_path, "auth/approle/login", "auth/approle/login")

    assert (dropped["leases"], dropped["child_tokens"], dropped["secret_leases"]) == ({"auth/approle/login": 2}, 1, 3)


@pytest.mark.parametrize("path", ["auth/approle", "auth/jwt/login", "database/creds", PATHS["h7"], PATHS["h8"]])
def test_a_wrong_path_lists_the_login_paths_without_their_users(tmp_path, path):
    with pytest.raises(SnapshotError, match=r"auth/team/ldap/login \(3\), auth/approle/login \(2\)"):
        drop(tmp_path, "auth/approle/login", path)

    assert [file.name for file in tmp_path.iterdir()] == ["source"]
