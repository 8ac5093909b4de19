# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A responder runs the printed commands until the list is empty. LAB_SEED selects the intruder's random calls."""

import json
import os
import random
import re
import secrets
import shlex
import subprocess
import time
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, SecretsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion import job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.rows import Period
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.workspace import workspace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state.opening import KeyHolders
from integration.comparison import run_comparison
from integration.intruder import PRIZE, Intruder, Victim
from integration.test_mount_recovery import SEED
from integration.test_snapshot_reader import connect
from lab.playbook import Playbook, make_origin, take_snapshot
from lab.processes import wait_for
from lab.restored import node_options
from lab.seed import has_database
from lab.stores import open_store

pytestmark = pytest.mark.both_products

INVISIBLE = "not visible"
MAX_RUNS = 5


def pass_second():
    """A snapshot's name and a token's time have whole seconds."""
    second = int(time.time())
    wait_for("the next second has begun", lambda: time.time() > second + 1)
    return second + 1


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    directory = tmp_path_factory.mktemp("intrusion")
    origin = make_origin(lab, "intrusion", nodes=1, awskms=False)
    victim = Victim(origin.cluster, directory / "audit.log")
    # OpenBao takes its audit devices only from its configuration.
    has_audit = bool(victim.send("POST", "sys/audit/trail", type="file", options={"file_path": str(victim.audit_file)}))
    for name in ("retired", "renewed", "trimmed"):
        victim.write(f"transit/keys/{name}")
        victim.write(f"transit/keys/{name}/config", deletion_allowed=True)
    if has_static_role := has_database(origin.cluster):
        account = f"retired_{secrets.token_hex(4)}"
        lab.postgres.query(f"CREATE ROLE {account} LOGIN; GRANT {account} TO {lab.postgres.user} WITH ADMIN OPTION")
        victim.write("database/config/postgres", allowed_roles="*")
        victim.write("database/static-roles/retired", db_name="postgres", username=account, rotation_period="100h")
    pass_second()
    take_snapshot(origin.cluster, directory / "store")
    start, intruder = pass_second(), Intruder(victim, random.Random(SEED))  # noqa: S311 - test data
    intruder.call("GET", "kv1/old")
    intruder.call("DELETE", "sys/audit/trail")
    intruder.steal_values()
    for _login in range(20):
        assert all(victim.use())
    intruder.plant_known_doors()
    intruder.hide_traces()
    intruder.destroy_values()
    ssh_issuer = intruder.call("POST", "ssh/issuers/import", generate_signing_key=True, key_type="ed25519").get(
        "issuer_id"
    )
    intruder.call_at_random(200)
    assert intruder.accepted > 60
    intruder.log_in()
    period = Period(start, pass_second())
    take_snapshot(origin.cluster, directory / "store")
    pass_second()
    # The intruder comes back after the period, and the team changes some secrets without changing their values.
    intruder.come_back()
    victim.write("auth/people/users/afterward", password="x")
    victim.write("secret/data/app/copy", data=victim.read("kv1/web"))
    victim.write("kv1/web", password=secrets.token_hex(8))
    victim.send("DELETE", "kv1/retired")
    for name in ("retired", "renewed"):
        victim.send("DELETE", f"transit/keys/{name}")
    victim.write("transit/keys/renewed")
    victim.write("transit/keys/trimmed/rotate")
    victim.write("transit/keys/trimmed/config", min_decryption_version=2)
    victim.send("DELETE", "database/static-roles/retired")
    victim.write("secret/metadata/trap/afterward", delete_version_after="1h")
    victim.write("secret/data/app/old", data=victim.read("secret/data/app/old?version=1")["data"])
    take_snapshot(origin.cluster, directory / "store")
    store = {"type": "filesystem", "path": str(directory / "store")}
    node = {**node_options(lab, origin.cluster, directory / "work"), "key_shares": origin.keys}
    yield SimpleNamespace(**locals())
    origin.cluster.stop()


def review(world, name, shares=None, **options):
    """Return the report and the open rows."""
    request = job.Review([open_store(world.store)], world.period, NEWEST, world.directory / name, **options)
    with workspace(world.directory / "work") as work:
        report = job.run(request, KeyHolders([], shares or world.origin.keys, lambda *_: []), work, check_mode=False)
    return report, list(map(json.loads, (request.directory / "open.jsonl").read_text().splitlines()))


def run_commands(world, commands):
    """Run Vault's commands in a shell. One restore stands for all calls of recover_vault_secrets."""
    cluster, calls = world.origin.cluster, []
    environment = {
        "VAULT_ADDR": cluster.addresses[0],
        "VAULT_CACERT": str(cluster.ca_file),
        "HOME": str(world.directory),
    }
    environment |= {"VAULT_TOKEN": cluster.root_token, "PATH": os.defpath}
    for program, *words in map(shlex.split, commands):
        if program == "ansible-playbook":
            calls.append(dict(word.split("=", 1) for word in words if "=" in word))
        else:
            assert program == ("bao" if cluster.server.product == "OpenBao" else "vault")
            # An earlier command may have ended this one's object too.
            subprocess.run([cluster.server.path, *words], env=environment, capture_output=True, check=False)
    if calls:
        put_back(world, calls)


def put_back(world, calls):
    node, stores = NodeOptions.from_options(world.node), [open_store(world.store)]
    restore = single_secrets.Job(
        lambda: nullcontext(connect(world.origin)), stores, node, world.directory / "out", 0, {}
    )
    paths, old = (
        [call[name] for call in calls if name in call] for name in ("vault_secrets_paths", "vault_secrets_old_secrets")
    )
    request = Request.parse(calls[0]["vault_secrets_snapshot"])
    plan = run_comparison(restore, request, Selection(paths, old_secrets=old), allow_other_cluster=False)
    single_secrets.run_restore(
        restore, plan["comparison_id"], plan["confirmation"], plan["grants"], "pw", check_mode=False
    )


def change_secret(victim, row):
    if row["fields"] == ["role_id"]:
        victim.write(f"{row['path']}/role-id", role_id=secrets.token_hex(8))
        return
    is_versioned = row["path"].startswith("secret/")
    path = row["path"].replace("secret/", "secret/data/", 1) if is_versioned else row["path"]
    fields = victim.read(path)["data"] if is_versioned else victim.read(path)
    if "secret_id" in fields:
        victim.write("auth/approle/role/deploy/secret-id/destroy", secret_id=fields["secret_id"])
    fields.update({name: secrets.token_hex(8) for name in row["fields"]})
    victim.write(path, **({"data": fields} if is_versioned else fields))


def test_the_playbook_fails_on_one_screen_and_shows_no_value(world):
    variables = {"vault_store": world.store, "vault_key_shares": world.origin.keys}
    variables["vault_secrets_node"] = {"work_directory": world.node["work_directory"]}
    variables["vault_diff_intrusion"] = str(world.period)
    variables["vault_lost_window_sources"] = [
        {"name": "node", "type": "audit_file", "url": str(world.victim.audit_file)}
    ]
    playbook = Playbook(variables, world.directory / "run", None, "playbooks/diff_vault_snapshots.yml")
    run = playbook.run()
    assert run.rc == 2, run.output
    screen = re.search(r"(?s)Still open:.*?(?=\[ERROR\]|fatal:)", run.output)[0]
    assert len(screen.splitlines()) <= 40
    (directory,) = playbook.cwd.glob("vault-intrusion-*")
    texts = "\n".join([run.output, *(file.read_text() for file in directory.iterdir())])
    hidden = [*world.intruder.values, *world.intruder.tokens, *world.origin.keys, "of-the-intruder"]
    assert [value for value in hidden if value in texts] == []
    rows = list(map(json.loads, (directory / "open.jsonl").read_text().splitlines()))
    (logins,) = [
        row for row in rows if row["text"].startswith("token of web (") and row["policies"] == ["app", "default"]
    ]
    assert len(logins["commands"]) >= 20
    assert rows.index(logins) > max(rows.index(row) for row in rows if row["path"] == "auth/token/create-orphan")
    if world.has_audit:
        first = next(row for row in rows if row["list"] == "secrets")
        assert (first["path"], first["read_by"]) == ("kv1/old", ["token from 127.0.0.1"])
        assert f"trail disabled at {format_utc(world.period.start)[:13]}" in " ".join(screen.split())
    (directory / "record.json").write_text('{"decisions": [{"list": "access", "reason": "Ours."}]}')
    assert "decisions[0].pattern is missing" in playbook.run().flat_output


def test_hidden_and_later_changes_are_named_and_a_read_is_no_change(world):
    rows = {(row["list"], row["path"]) for row in review(world, "hidden")[1]}
    assert ("secrets", "transit/keys/hidden") in rows
    assert {
        (INVISIBLE, "later/auth/people/users/afterward"),
        (INVISIBLE, "rewritten/sys/policies/acl/administrator"),
    } <= rows
    assert ("secrets", "auth/approle/role/open") in rows
    assert ("access", "auth/approle/role/open") not in rows


def test_closing_the_logins_of_a_client_leaves_the_other_tokens_of_its_path_open(world):
    rows = review(world, "closed")[1]
    assert len({row["name"] for row in rows}) == len(rows)
    first, *others = [row["name"] for row in rows if row["path"] == "auth/approle/login"]
    assert others
    with pytest.raises(ConfigError, match="several rows"):
        review(world, "closed", close=["auth/approle/login"], reason="Our CI.")
    assert review(world, "closed", close=[first], reason="Our CI.")[1] == [row for row in rows if row["name"] != first]


def test_a_damaged_newest_snapshot_is_an_open_point(world):
    time.sleep(1.05)  # The name of a snapshot has whole seconds.
    newest = take_snapshot(world.origin.cluster, world.directory / "store")
    newest.write_bytes(newest.read_bytes()[:-300])
    report = review(world, "damaged")[0]
    for file in newest.parent.glob(f"{newest.name}*"):
        file.unlink()
    assert any(newest.name in one.text for one in report.remarks if one.kind == "open_point")


def list_paths(rows, prefix):
    return {row["path"].removeprefix(prefix) for row in rows if row["path"].startswith(prefix)}


def test_a_value_that_is_gone_stays_open_and_one_that_the_team_has_changed_is_named(world):
    replaced = list_paths(review(world, "replaced")[1], "replaced/")
    versioned = {f"secret/lost/{name}" for name in ("overwritten", "purged", "recreated")}
    keys = {f"transit/keys/{name}" for name in ("purged", "recreated", "retired", "renewed")}
    roles = ["database/static-roles/retired"] if world.has_static_role else []
    assert replaced == {*versioned, "kv1/purged", "kv1/retired", *keys, *roles}
    changed = (world.directory / "replaced/open.txt").read_text().partition("### Changed in Vault")[2]
    assert changed.splitlines()[1:] == ["# kv1/web", "# secret/app/old", "# transit/keys/trimmed"]


def test_kv_settings_that_could_end_a_new_value_are_open(world):
    traps = {f"secret/trap/{name}" for name in ("max_versions", "cas_required", "delete_version_after", "afterward")}
    assert list_paths(review(world, "settings")[1], "settings/") == {"secret/config", *traps}


def test_the_list_asks_for_a_rewrap_before_it_ends_the_versions_of_a_key(world):
    review(world, "rewrap")
    text = (world.directory / "rewrap/open.txt").read_text()
    assert re.search(r"(?m)^# \S+ transit/keys/hidden: version.*REWRAP.*\n.*/rotate\n.*min_decryption_version", text)


@pytest.mark.openbao
def test_a_further_ssh_issuer_has_its_own_row(world):
    rows = [
        row
        for row in review(world, "ssh")[1]
        if row["list"] == "access" and re.match("ssh/(issuer|config)", row["path"])
    ]
    assert [row["commands"] for row in rows] == [[f"bao delete ssh/issuer/{world.ssh_issuer}"]]


def test_stolen_keys_add_each_key_token_and_stored_password(world):
    plain, stolen = (review(world, "keys", has_keys=has_keys)[1] for has_keys in (False, True))
    added = [f"{row['list']} {row['path']}" for row in stolen if row not in plain]
    expected = ["secrets ca/key/", "secrets auth/people/users/alice", "access auth/token/root", "not visible kit"]
    assert [start for start in expected if not any(one.startswith(start) for one in added)] == []


def test_the_diff_of_objects_needs_no_server(world):
    first = min(file.name for file in (world.directory / "store").glob("*.snap"))
    variables = {"vault_store": world.store, "vault_key_shares": world.origin.keys, "vault_diff_depth": "objects"}
    variables["vault_secrets_node"] = {"work_directory": world.node["work_directory"], "vault_binary": "/missing"}
    playbook = Playbook(variables, world.directory / "diff", None, "playbooks/diff_vault_snapshots.yml")
    run = playbook.run(vault_diff_old=first)
    assert run.rc == 0, run.output
    assert "newer secret/app/copy created after the snapshot" in run.flat_output
    assert "changed secret/lost/recreated was deleted with all versions" in run.flat_output
    assert "changed auth/people/users/alice differs in PasswordHash" in run.flat_output


def test_an_empty_list_means_that_nothing_of_the_intruder_works(world, lab):
    victim, intruder = world.victim, world.intruder
    assert len(intruder.list_working(lab.postgres)) > 15
    review(world, "record")
    decision = {"close": ["#username"], "reason": "User names are public."}
    for _run in range(MAX_RUNS):
        report, rows = review(world, "record", **decision)
        decision = {}
        assert report.remarks[0].kind == "open_point"
        visible = [row for row in rows if row["list"] != INVISIBLE]
        if not visible:
            break
        run_commands(world, [command for row in visible for command in row["commands"]])
        for row in (row for row in visible if row["list"] == "secrets" and not row["commands"]):
            change_secret(victim, row)
        victim.use()
        pass_second()
        take_snapshot(world.origin.cluster, world.directory / "store")
    assert visible == [], f"LAB_SEED={SEED}"
    assert "way-in" in [row["path"] for row in rows]
    victim.write("auth/token/revoke-accessor", accessor=victim.administrator["accessor"])
    report, rows = review(world, "record", close=[row["name"] for row in rows], reason="Done.")
    assert (rows, list(report.remarks)) == ([], [])
    assert intruder.list_working(lab.postgres) == [], f"LAB_SEED={SEED}"
    assert all(victim.use())
    assert not victim.send(
        "GET",
        PRIZE,
        victim.send("POST", "auth/people/login/alice", "", password=victim.password)["auth"]["client_token"],
    )
    assert [alias["name"] for alias in victim.read(f"identity/entity/id/{victim.gus}")["aliases"]] == ["gus"]
    assert not world.has_audit or "trail/" in victim.read("sys/audit")
    record = json.loads((world.directory / "record/record.json").read_text())
    assert (record["decisions"][0]["pattern"], record["runs"][-1]["access"]) == ("#username", 0)


@pytest.mark.vault
def test_the_shares_of_both_sides_of_a_rekey_open_the_states(world):
    client, old = world.origin.cluster.client(), world.origin.keys
    nonce = client.sys.start_rekey(secret_shares=3, secret_threshold=2)["nonce"]
    new = client.sys.rekey_multi(old, nonce=nonce)["keys"]
    pass_second()
    take_snapshot(world.origin.cluster, world.directory / "store")
    with pytest.raises(SecretsError, match="After a rekey"):
        review(world, "rekey")
    assert review(world, "rekey", shares=[*old, *new])[1]
    node = NodeOptions.from_options({**world.node, "key_shares": [*old, *new]})
    restore = single_secrets.Job(
        lambda: nullcontext(connect(world.origin)), [open_store(world.store)], node, world.directory / "out", 0, {}
    )
    selection, state = Selection(["auth/people/users/alice"]), Request.parse(format_utc(world.period.start))
    assert run_comparison(restore, state, selection, allow_other_cluster=False)["counts"]["same"] == 1
