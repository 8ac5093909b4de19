# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The reader of snapshots gives what a real server gives. READER_SEED chooses other random secrets."""

import json
import os
import random
from contextlib import closing, suppress
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    SecretsError,
    UnknownFormatError,
    VaultError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.rescue import Finds
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.rescue_sources import (
    FileSource,
    NodeSource,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot import rewrite
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.keys import Keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.reader.storage import Storage
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.opening import require_root_key
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.test_prove import spoil
from lab.debian import install_programs
from lab.playbook import Playbook, make_origin, take_snapshot
from lab.processes import wait_for

pytestmark = pytest.mark.both_products
SEED = int(os.environ.get("READER_SEED", "1"))
PARTS = ("app", "db", "a b", "x|1", "data", "metadata", "ä\N{SNOWMAN}", "{{ 6 * 7 }}", "UP", "1.0", "app-2")
VALUES = (
    "",
    "hunter2",
    'a "b"\n\\',
    "ä\N{SNOWMAN}<&>",
    "x" * 70_000,
    0,
    -7,
    2.5,
    True,
    None,
    [1, "2"],
    {"a": {"b": []}},
)
MOUNTS = {"plain": "1", "team/versioned": "2", "local": "2", "upgraded": "1", "moved": "2", "empty": "2"}
FATES = ("kept", "kept", "deleted", "undeleted", "destroyed", "purged", "expired", "expiring", "only metadata")


def connect(origin, namespace=""):
    connection = Connection(origin.cluster.addresses[0], str(origin.cluster.ca_file), namespace=namespace, proxies={})
    return VaultClient(connection, origin.root_token)


def wait_until_served(client, mount):
    wait_for(f"{mount} is ready", lambda: is_served(client, mount))


def is_served(client, mount):
    with suppress(VaultError):
        return bool(client.request("GET", f"{mount}/config"))
    return False


def write_versions(client, mount, name, dice):
    fate = dice.choice(FATES)
    settings = {"delete_version_after": {"expired": "1s", "expiring": "24h"}.get(fate, "0s"), "max_versions": 3}
    client.request("POST", f"{mount}/metadata/{name}", json=settings)
    if fate == "only metadata":
        return
    for _version in range(dice.randint(1, 5)):
        last = client.request("POST", f"{mount}/data/{name}", json={"data": make_value(dice)})["data"]["version"]
    for action in {"deleted": ["delete"], "undeleted": ["delete", "undelete"], "destroyed": ["destroy"]}.get(fate, []):
        client.request("POST", f"{mount}/{action}/{name}", json={"versions": [last]})
    if fate == "purged":
        client.request("DELETE", f"{mount}/metadata/{name}")


def make_value(dice):
    return {dice.choice(PARTS): dice.choice(VALUES) for _field in range(dice.randint(1, 3))}


def fill(client, dice, count):
    for mount, version in MOUNTS.items():
        settings = {"type": "kv", "options": {"version": version}, "local": mount == "local"}
        client.request("POST", f"sys/mounts/{mount}", json=settings)
        if version == "2":
            wait_until_served(client, mount)
        names = {"/".join(dice.choices(PARTS, k=dice.randint(1, 3))) for _name in range(count * (mount != "empty"))}
        for name in sorted(names):
            if version == "2":
                write_versions(client, mount, name, dice)
            else:
                client.request("POST", f"{mount}/{name}", json=make_value(dice))
    client.request("POST", "sys/mounts/upgraded/tune", json={"options": {"version": "2"}})
    wait_until_served(client, "upgraded")
    client.request("POST", "sys/remount", json={"from": "moved", "to": "elsewhere"})
    wait_until_served(client, "elsewhere")


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    origin = make_origin(lab, "read", nodes=1, awskms=False, database=False)
    dice, root = random.Random(SEED), connect(origin)  # noqa: S311
    namespaces = ["", "unit", "unit/app"] if origin.cluster.server.product == "OpenBao" else [""]
    for namespace in namespaces:
        if namespace:
            parent, _slash, name = namespace.rpartition("/")
            connect(origin, parent).request("POST", f"sys/namespaces/{name}")
        fill(connect(origin, namespace), dice, 6 if namespace else 20)
        root.request("POST", "sys/rotate")
    root.request("POST", "secret/metadata/last", json={"delete_version_after": "1s"})
    root.request("POST", "secret/data/last", json={"data": {"a": "b"}})
    path = take_snapshot(origin.cluster, tmp_path_factory.mktemp("store"))
    server = NodeSource(SimpleNamespace(snapshot=None, client=root))
    wait_for("the short-lived versions expire", lambda: not Finds(server, ["secret/last"]).values)
    root_key = require_root_key(Keys.read_file(path), origin.keys, path.name)
    yield SimpleNamespace(origin=origin, path=path, root_key=root_key, namespaces=namespaces)
    origin.cluster.stop()


def read_file(world, patterns, namespace="", path=None):
    return Finds(FileSource(SimpleNamespace(path=path or world.path), world.root_key, namespace, patterns), patterns)


def test_the_reader_agrees_with_the_server(world):
    for namespace in world.namespaces:
        server = NodeSource(SimpleNamespace(snapshot=None, client=connect(world.origin, namespace)))
        everything = Finds(server, ["*"])
        assert everything.values
        assert everything.deleted
        single = [*list(everything.values)[::9], *everything.deleted[::3]]
        wrong = ["missing/a", "elsewhere/data/app", "plain/app/missing", "empty/", "team/"]
        for patterns in (["*"], ["plain/", "*/app"], [*single, *wrong]):
            assert vars(read_file(world, patterns, namespace)) | {"_source": None} == (
                vars(Finds(server, patterns)) | {"_source": None}
            ), f"seed {SEED}, namespace {namespace}"


def test_wrong_and_missing_shares_are_told_apart(world):
    keys, (first, second, _third) = Keys.read_file(world.path), world.origin.keys
    with pytest.raises(SecretsError, match="it needs 2 unseal key shares, and key_shares has 1"):
        require_root_key(keys, [first, first], "a.snap")
    with pytest.raises(SecretsError, match="decrypt its root key"):
        require_root_key(keys, [first, spoil(second)], "a.snap")


def test_an_entry_that_the_keyring_does_not_open_is_named(world, tmp_path):
    with closing(Storage(world.path)) as storage:
        name, value = next(one for one in storage.iter_below("logical/") if one[0].endswith("/salt"))
    changes = [(name.encode(), rewrite.encode_entry(name.encode(), value[::-1]))]
    rewrite.rewrite(rewrite.open_snapshot(world.path), changes, tmp_path / "wrapped.snap", growth=0)
    with pytest.raises(UnknownFormatError, match=name):
        read_file(world, ["*"], path=tmp_path / "wrapped.snap")
    with pytest.raises(UnknownFormatError, match="no namespace other/"):
        read_file(world, ["*"], "other")


def test_an_ordinary_user_without_user_namespaces_gets_a_password(world, tmp_path):
    install_programs({"bwrap": "bubblewrap"}, "The confined user")
    canary = world.origin.seed.canary
    variables = {
        "vault_store": {"type": "filesystem", "path": str(world.path.parent)},
        "vault_key_shares": list(world.origin.keys),
        "vault_secrets_node": {"work_directory": str(tmp_path / "work"), "vault_binary": "/missing/vault"},
        "vault_secrets_paths": [canary, "database/static-creds/app"],
        "vault_secrets_to": "rescued.json",
        "vault_secrets_directory": "records",
    }
    confined = ["bwrap", "--unshare-user", "--disable-userns", "--uid", "65534", "--dev-bind", "/", "/"]
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/recover_vault_secrets.yml", prefix=confined)
    run = playbook.run()
    assert "database/static-creds/app, which needs an isolated node. This machine cannot isolate" in run.flat_output
    assert json.loads((playbook.cwd / "rescued.json").read_text()) == read_file(world, [canary]).values != {}
