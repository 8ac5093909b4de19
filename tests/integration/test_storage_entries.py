# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real servers write the entries by which a backup knows expiring keys and a restore. moto simulates the KMS."""

import secrets
from contextlib import suppress

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from hvac.exceptions import VaultError
from lab.playbook import make_origin, take_snapshot
from lab.processes import wait_for

ROUNDS = 15


@pytest.fixture
def cluster(lab):
    cluster = make_origin(lab, f"expiring-{secrets.token_hex(3)}", nodes=1).cluster
    yield cluster
    cluster.destroy()


def set_up(client, prefix):
    client.write(f"{prefix}sys/auth/a", type="approle")
    client.write(f"{prefix}auth/a/role/r", role_id="r")
    for engine in ("kv", "pki", "ssh"):
        client.write(f"{prefix}sys/mounts/my-{engine}", type=engine)
    client.write(f"{prefix}my-pki/root/generate/internal", common_name="root", key_type="ec", ttl="10h")
    client.write(f"{prefix}my-pki/config/crl", auto_rebuild=True, enable_delta=True)
    client.write(f"{prefix}my-pki/roles/r", allow_any_name=True, key_type="ec", generate_lease=True)
    client.write(f"{prefix}my-ssh/roles/r", key_type="otp", default_user="u", cidr_list="127.0.0.0/8")


def use(cluster, prefix):
    """Write each kind of expiring key, and one secret with the name of a certificate."""
    client = cluster.client()
    secret_id = client.write(f"{prefix}auth/a/role/r/secret-id")["data"]["secret_id"]
    token = client.write(f"{prefix}auth/a/login", role_id="r", secret_id=secret_id)["auth"]["client_token"]
    cluster.client(token=token).write(f"{prefix}cubbyhole/note", value=1)
    client.write_data(f"{prefix}auth/token/create", data={"ttl": "1h"}, wrap_ttl="1h")
    client.write(f"{prefix}my-ssh/creds/r", ip="127.0.0.1")
    serial = client.write(f"{prefix}my-pki/issue/r", common_name="a", ttl="1h")["data"]["serial_number"]
    client.write(f"{prefix}my-pki/revoke", serial_number=serial)
    client.write(f"{prefix}my-kv/certs/{serial}", value=1)


@pytest.mark.parametrize(
    "prefix",
    [pytest.param("", marks=pytest.mark.vault), pytest.param("team/", marks=pytest.mark.openbao)],
    ids=["root", "namespace"],
)
def test_only_the_secrets_add_lasting_keys(cluster, tmp_path, prefix):
    if prefix:
        cluster.client().write("sys/namespaces/team")
    else:
        chosen = cluster.client().write("auth/token/create", id=secrets.token_hex())["auth"]["client_token"]
        cluster.client(token=chosen).write("cubbyhole/note", value=1)
    set_up(cluster.client(), prefix)
    use(cluster, prefix)
    before = verify_file(take_snapshot(cluster, tmp_path / "before"))
    for _round in range(ROUNDS):
        use(cluster, prefix)
    after = verify_file(take_snapshot(cluster, tmp_path / "after"))

    assert sum(after.key_counts.values()) - sum(before.key_counts.values()) > 20 * ROUNDS
    # A periodic job of the server can add a few keys.
    assert ROUNDS <= after.passport["lasting_keys"] - before.passport["lasting_keys"] < 2 * ROUNDS


def lacks_mount(client, path):
    with suppress(VaultError):
        return path not in client.sys.list_mounted_secrets_engines()["data"]
    return False


@pytest.mark.both_products
def test_only_a_restore_changes_the_mark_of_the_leader_within_a_term(cluster, tmp_path):
    client, file = cluster.client(), take_snapshot(cluster, tmp_path / "first")
    client.write("sys/mounts/later", type="kv")
    first, second = verify_file(file), verify_file(take_snapshot(cluster, tmp_path / "second"))
    client.sys.restore_raft_snapshot(file.read_bytes())
    wait_for("the restore", lambda: lacks_mount(client, "later/"))
    restored = verify_file(take_snapshot(cluster, tmp_path / "restored"))

    assert restored.term == second.term
    assert first.passport["leader_mark"] == second.passport["leader_mark"] != restored.passport["leader_mark"]
