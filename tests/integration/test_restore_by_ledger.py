# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parts of directories and versions are deleted, with backups in between. One run makes the ledger whole again.

LAB_SEED selects the losses. The ledger has what the clients have written, and only the API is its judge.
"""

import random
import signal
import time
from contextlib import nullcontext
from dataclasses import dataclass, field
from itertools import count

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultUnreachableError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import last_state, versioned_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Job, run_restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from integration.test_mount_recovery import SEED
from integration.test_snapshot_reader import connect, wait_until_served
from lab.playbook import make_origin, take_snapshot
from lab.restored import create_login, node_options, read_policy

DEFAULTS = {"max_versions": 0, "cas_required": False, "delete_version_after": "0s", "custom_metadata": {}}
SETTINGS = [{}, {"max_versions": 2}, {"cas_required": True}, {"custom_metadata": {"team": "pay"}}, {"max_versions": 20}]
POLICY = {"policy": 'path "secret/*" { capabilities = ["read"] }'}


@dataclass
class Entry:
    """A secret of KV version 2. None is a version that was destroyed or removed on purpose."""

    settings: dict
    versions: list = field(default_factory=list)


class World:
    """A store of its own, and the ledger of the writes to a cluster that other tests use too."""

    def __init__(self, lab, origin, directory, namespace=""):
        self.origin, self.directory = origin, directory
        self.client = connect(origin, namespace)
        self.live, self.ledger, self.plain, self.numbers = Cluster(self.client), {}, {}, count()
        self.node = node_options(lab, origin.cluster, directory / "work") | {"namespace": namespace}
        self.login = {"key_shares": list(origin.keys)}

    def create(self, name, versions, **settings):
        self.live.write(f"secret/metadata/{name}", {**DEFAULTS, **settings})
        self.ledger[name] = Entry({**DEFAULTS, **settings})
        for _version in range(versions):
            self.write(name)

    def write(self, name):
        entry, value = self.ledger[name], {"value": next(self.numbers)}
        self.live.write(f"secret/data/{name}", {"data": value, "options": {"cas": len(entry.versions)}})
        kept = entry.settings["max_versions"] or 10
        entry.versions = [None] * (len(entry.versions) + 1 - kept) + [*entry.versions, value][-kept:]

    def write_plain(self, path, value):
        self.live.write(path, value)
        self.plain[path] = value

    def delete(self, path):
        self.client.request("DELETE", path)

    def change(self, operation, name, *versions):
        self.live.write(f"secret/{operation}/{name}", {"versions": versions})

    def back_up(self):
        take_snapshot(self.origin.cluster, self.directory / "store")
        # The name of a snapshot has whole seconds.
        time.sleep(1.05)

    def open_job(self):
        store = open_store(StoreSpec.of_directory(str(self.directory / "store")))
        node = NodeOptions.from_options(self.node | self.login)
        return Job(lambda: nullcontext(self.client), [store], node, self.directory / "out", 0, {})

    def compare(self, *paths, **options):
        return last_state.compare(self.open_job(), NEWEST, last_state.Wish(paths, **options))

    def restore(self, *paths):
        plan = self.compare(*paths)
        assert [one["text"] for one in plan["remarks"] if one["kind"] == "open_point"] == []
        answers = (plan["comparison_id"], plan["confirmation"], plan["grants"], "of-the-copies")
        return plan, run_restore(self.open_job(), *answers, check_mode=False)

    def read(self, name):
        metadata = self.live.read(f"secret/metadata/{name}")
        if metadata is None:
            return None
        numbers = range(1, metadata["current_version"] + 1)
        values = [(self.live.read(f"secret/data/{name}", f"?version={one}") or {}).get("data") for one in numbers]
        return Entry({key: metadata[key] or default for key, default in DEFAULTS.items()}, values)

    def list_wrong(self):
        wrong = [name for name, entry in self.ledger.items() if self.read(name) != entry]
        reads = {path: self.live.read(path) or {} for path in self.plain}
        return wrong + [path for path, value in self.plain.items() if not value.items() <= reads[path].items()]


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "ledger", nodes=1, database=False)
    yield origin
    origin.cluster.stop()


@pytest.fixture
def world(lab, origin, tmp_path):
    return World(lab, origin, tmp_path)


@pytest.mark.both_products
def test_the_ledger_is_whole_after_random_losses_between_backups(world):
    generator = random.Random(SEED)  # noqa: S311 - test data
    names = [f"shop/{directory}s{number}" for directory in ("", "deep/", "deep/er/") for number in range(5)]
    for name in names:
        world.create(name, generator.choice([2, 3, 12]), **generator.choice(SETTINGS))
        world.write_plain(f"kv1/{name}", {"value": name})
    for name in ("shop/old-versions", "shop/leaked", "shop/tuned", "unselected/db"):
        world.create(name, 3)
    world.change("destroy", "shop/leaked", 2)
    world.ledger["shop/leaked"].versions[1] = None
    world.write_plain("sys/policies/acl/shop-gone", POLICY)
    world.write_plain("sys/policies/acl/shop-kept", POLICY)
    generator.shuffle(names)

    for number in (1, 2, 3):
        for name in generator.sample(names, 3):
            world.write(name)
        world.back_up()
        purged, deleted, thinned = names.pop(), names.pop(), names.pop()
        world.delete(f"secret/metadata/{purged}")
        world.delete(f"secret/data/{deleted}")
        world.change("delete", thinned, len(world.ledger[thinned].versions) - 1)
        world.delete(f"kv1/{purged}")
        if number < 3:
            world.change("delete", "shop/old-versions", number)
            world.write("shop/old-versions")
        if number == 1:
            for path in ("secret/metadata/shop/leaked", "secret/metadata/unselected/db", "sys/policies/acl/shop-gone"):
                world.delete(path)
    world.back_up()
    del world.ledger["unselected/db"]
    world.live.write(
        "secret/metadata/shop/tuned", {"delete_version_after": "1h", "custom_metadata": {"by": "stranger"}}
    )
    wrong = world.list_wrong()
    assert len(wrong) == 3 * 4 + 4

    paths = ("secret/shop/", "kv1/shop/", "sys/policies/acl/shop-*")
    plan, result = world.restore(*paths)

    assert world.list_wrong() == [], f"LAB_SEED={SEED}"
    assert (plan["restorable"], plan["counts"]["missing"]) == (len(wrong), len(wrong) - 1)
    assert sum(plan["counts"].values()) == len(world.ledger) + len(world.plain)
    assert "read 4 of 4 states" in " ".join(plan["table"])
    assert ({row["result"] for row in result["objects"]}, result["open_points"]) == ({"restored"}, [])
    assert world.read("unselected/db") is None
    assert [row["path"] for row in result["objects"] if row["copy"]] == ["secret/shop/tuned"]
    assert world.compare(*paths)["restorable"] == 0


@pytest.mark.both_products
def test_a_killed_restore_continues_after_a_backup_and_hides_what_was_hidden(world, monkeypatch):
    world.create("kill/db", 6, max_versions=4, delete_version_after="24h0m0s")
    world.create("kill/kept", 1)
    world.change("delete", "kill/db", 4)
    world.back_up()
    world.delete("secret/metadata/kill/db")
    write = versioned_secrets.Secret.write

    def write_and_die(secret, version, value):
        write(secret, version, value)
        if version == 3:
            raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        patch.setattr(versioned_secrets.Secret, "write", write_and_die)
        world.restore("secret/kill/db")
    world.back_up()

    world.restore("secret/kill/")
    assert world.read("kill/db").versions[3] is None
    world.change("undelete", "kill/db", 4)
    assert world.list_wrong() == []


def test_the_write_of_a_client_at_the_end_of_a_replay_stays(world, monkeypatch):
    world.create("race", 2)
    world.back_up()
    world.delete("secret/metadata/race")
    write = versioned_secrets.Secret.write

    def write_before_client(secret, version, value):
        write(secret, version, value)
        if version == 2:
            world.write("race")

    monkeypatch.setattr(versioned_secrets.Secret, "write", write_before_client)
    world.restore("secret/race")
    assert world.list_wrong() == []


@pytest.mark.both_products
def test_each_version_keeps_its_expiry_and_a_secret_without_versions_returns(world):
    world.create("ttl/empty", 0, custom_metadata={"team": "pay"})
    world.create("ttl/db", 1)
    for duration in ("10h", "0s", "30m"):
        world.live.write("secret/metadata/ttl/db", {"delete_version_after": duration})
        world.write("ttl/db")
    world.ledger["ttl/db"].settings["delete_version_after"] = "30m0s"

    def read_expiries():
        versions = world.live.read("secret/metadata/ttl/db")["versions"]
        return {number: parse_time(one["deletion_time"]) for number, one in versions.items()}

    before = read_expiries()
    world.back_up()
    for name in ("empty", "db"):
        world.delete(f"secret/metadata/ttl/{name}")
    world.back_up()
    world.restore("secret/ttl/")
    assert (read_expiries(), world.list_wrong()) == (pytest.approx(before, abs=3), [])


def test_an_earlier_expiry_is_in_the_plan_and_an_open_point(world):
    world.live.write("sys/mounts/brief", {"type": "kv", "options": {"version": "2"}})
    wait_until_served(world.client, "brief")
    for name in ("gone", "gone", "hidden", "hidden", "replaced"):
        world.live.write(f"brief/data/{name}", {"data": {"value": next(world.numbers)}})
    world.live.write("brief/metadata/short", {"delete_version_after": "30m"})
    world.live.write("brief/data/short", {"data": {"value": "old"}})
    world.back_up()
    for name in ("gone", "short"):
        world.delete(f"brief/metadata/{name}")
    world.live.write("brief/delete/hidden", {"versions": [1]})
    world.live.write("brief/data/replaced", {"data": {"value": "wrong"}})
    world.live.write("brief/config", {"delete_version_after": "1h"})
    plan, result = world.restore("brief/gone", "brief/hidden", "brief/replaced", "brief/short")
    warned = {one["path"] for one in plan["differences"] if "expire earlier" in one["detail"]}
    points = {row["path"]: row["open_point"] for row in result["objects"] if row["open_point"]}
    assert warned == set(points) == {"brief/gone", "brief/hidden", "brief/replaced"}
    for path, versions in (("gone", "1,2"), ("hidden", "1"), ("replaced", "3")):
        assert f"kv undelete -versions={versions} " in str(points[f"brief/{path}"])

    world.live.write("brief/config", {"delete_version_after": "0s"})
    world.live.write("brief/undelete/gone", {"versions": [1, 2]})
    assert not any(one["deletion_time"] for one in world.live.read("brief/metadata/gone")["versions"].values())


@pytest.mark.parametrize(("name", "newer_versions", "limit"), [("raised", 5, 20), ("unused", 0, 3)])
def test_the_restored_limit_costs_no_version_at_the_next_write(world, name, newer_versions, limit):
    world.create(name, 1, max_versions=3)
    world.back_up()
    world.live.write(f"secret/metadata/{name}", {"max_versions": 20})
    world.ledger[name].settings["max_versions"] = 20
    for _version in range(newer_versions):
        world.write(name)

    (row,) = world.restore(f"secret/{name}")[1]["objects"]

    world.live.write(f"secret/data/{name}", {"data": {"value": "next"}})
    assert None not in world.read(name).versions
    assert world.read(name).settings["max_versions"] == limit
    assert ("-max-versions=3" in str(row)) == bool(newer_versions)


def test_a_failed_replay_leaves_no_old_value_current(world, monkeypatch):
    world.create("refused", 2)
    world.back_up()
    world.delete("secret/metadata/refused")
    write = versioned_secrets.Secret.write

    def write_only_the_first(secret, version, value):
        if version > 1:
            raise VaultUnreachableError("simulated")
        write(secret, version, value)

    with monkeypatch.context() as patch:
        patch.setattr(versioned_secrets.Secret, "write", write_only_the_first)
        assert "The current version is deleted" in world.restore("secret/refused")[1]["msg"]
    assert world.read("refused").settings["max_versions"] == 10
    assert world.live.read("secret/data/refused") is None

    world.restore("secret/refused")
    assert world.list_wrong() == []


def test_a_signal_waits_for_the_last_version(world, monkeypatch):
    world.create("signal", 3)
    world.back_up()
    world.delete("secret/metadata/signal")
    write = versioned_secrets.Secret.write

    def write_after_signal(secret, version, value):
        signal.raise_signal(signal.SIGTERM)
        write(secret, version, value)

    monkeypatch.setattr(versioned_secrets.Secret, "write", write_after_signal)
    with pytest.raises(SystemExit):
        world.restore("secret/signal")
    assert world.list_wrong() == []


def test_a_secret_that_was_created_again_is_an_open_point_unless_a_restore_did_that(world):
    for name in ("other", "restored"):
        world.create(f"again/{name}", 2)
    world.back_up()
    for name in ("other", "restored"):
        world.delete(f"secret/metadata/again/{name}")
    world.restore("secret/again/restored")
    world.create("again/other", 1)
    world.back_up()
    for path in ("secret/again/", "secret/again/other"):
        plan = world.compare(path)
        (text,) = [one["text"] for one in plan["remarks"] if one["kind"] == "open_point"]
        assert (text.startswith("Deleted and created again: secret/again/other. "), plan["restorable"]) == (True, 0)


def test_a_named_secret_gets_a_version_that_was_deleted_before_the_newest_backup(world):
    world.create("named", 3)
    world.back_up()
    world.change("delete", "named", 1)
    world.back_up()
    world.restore("secret/named")
    assert world.list_wrong() == []

    world.change("destroy", "named", 2)
    assert world.compare("secret/named")["unrestorable"] == 1
    world.change("delete", "named", 3)
    assert [one["kind"] for one in world.compare("secret/named")["remarks"]].count("open_point") == 1


@pytest.mark.both_products
def test_the_logins_of_the_guide_need_no_key_shares(world):
    cluster = world.origin.cluster
    world.login = create_login(cluster)
    cluster.client().sys.create_or_update_policy("write-back", read_policy("custodes-write-back"))
    token = cluster.client().auth.token.create(policies=["custodes-restored", "write-back"])["auth"]["client_token"]
    for name in ("purged", "deleted", "kept"):
        world.create(f"keyless/{name}", 3)
    world.change("destroy", "keyless/purged", 1)
    world.ledger["keyless/purged"].versions[0] = None
    world.back_up()
    world.delete("secret/metadata/keyless/purged")
    world.delete("secret/data/keyless/deleted")
    world.back_up()
    world.client = VaultClient(world.client.connection, token)

    plan, result = world.restore("secret/keyless/")
    assert (plan["counts"]["missing"], plan["counts"]["same"], result["open_points"]) == (2, 1, [])
    assert world.list_wrong() == []


@pytest.mark.openbao
def test_a_role_and_a_whole_mount_return_in_a_namespace(lab, origin, tmp_path):
    Cluster(connect(origin)).write("sys/namespaces/team", {})
    world = World(lab, origin, tmp_path, "team")
    world.live.write("sys/mounts/secret", {"type": "kv", "options": {"version": "2"}})
    world.live.write("sys/mounts/kv1", {"type": "kv"})
    world.live.write("sys/auth/approle", {"type": "approle"})
    wait_until_served(world.client, "secret")
    world.create("db", 2)
    world.write_plain("kv1/db", {"value": "x"})
    world.write_plain("auth/approle/role/app", {"token_ttl": 60})
    world.back_up()
    for path in ("secret/metadata/db", "sys/mounts/kv1", "auth/approle/role/app"):
        world.delete(path)
    world.back_up()

    world.restore("*")
    assert world.list_wrong() == []
