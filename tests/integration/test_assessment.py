# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a real cluster: the playbook, its permissions and its findings. See also test_assessed_disasters.py."""

import json
import secrets
import subprocess
from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Regions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.fixes import PLACEHOLDER
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.report import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    write_kit_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.directory import write_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import SNAPSHOT
from lab.binaries import server
from lab.disasters import start_worlds
from lab.playbook import ROOT, Playbook, take_snapshot
from lab.processes import free_port
from lab.reports import as_words
from lab.stores import open_store, spec


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "assessed") as get:
        yield get


@pytest.fixture
def world(worlds, tmp_path):
    return worlds("one").reset(tmp_path)


def test_playbook_writes_the_report_and_nothing_else(world, tmp_path):
    world.cron()
    cluster, s3, bucket = world.cluster, world.s3.s3(), world.store["bucket"]

    def read_state():
        index = cluster.client().read("sys/leader")["raft_committed_index"]
        return index, s3.list_object_versions(Bucket=bucket)["Versions"]

    (tmp_path / "empty.cfg").touch()
    env = {
        "VAULT_ADDR": cluster.addresses[0],
        "VAULT_CACERT": str(cluster.ca_file),
        "VAULT_TOKEN": cluster.root_token,
        "ANSIBLE_CONFIG": str(tmp_path / "empty.cfg"),
        "ANSIBLE_COLLECTIONS_PATH": str(ROOT / ".venv/collections"),
    }
    variables = {"vault_store": world.store, "vault_rpo": "30m", "vault_assess_fail_on": "fails"}
    playbook = Playbook(variables, tmp_path / "run", name="custodes.security_dr.assess_vault", env=env)
    before = read_state()

    run = playbook.run()

    assert read_state() == before
    assert run.rc == 2, run.output
    files = [(playbook.cwd / f"vault-assessment.{kind}").read_text() for kind in ("json", "html")]
    result = json.loads(files[0])
    rows = {one["id"]: one for one in result["disasters"]}
    assert (result["format"], result["objective_seconds"]) == (1, 1800)
    assert (rows["cluster_lost"]["verdict"], rows["node_lost"]["verdict"]) == ("survives", "fails")
    assert all(row["fix"] in run.output and row["title"] in run.output for row in rows.values())
    assert world.s3.endpoint in rows["credentials_stolen"]["fix"]
    for secret in (cluster.root_token, world.s3.access_key, world.s3.secret_key):
        assert secret not in "".join([run.output, *files])


@pytest.mark.parametrize("place", ["in the kit", "beside the kit", "beside the locked kit"])
def test_playbook_finds_the_store_in_the_kit(world, tmp_path, place):
    world.protected()
    cluster, kit = world.cluster, tmp_path / "vault-kit"
    admin = VaultClient(world.connection, cluster.root_token)
    health = admin.status("sys/health")[1]
    servers = admin.request("GET", "sys/storage/raft/configuration")["data"]["config"]["servers"]
    nodes = {one["node_id"]: one["address"] for one in servers}
    write_kit_record(
        open_store(world.store), describe_kit(health["cluster_id"], [health["version"]], nodes, "", True), 1
    )
    variables = {
        "vault_recovery_store": world.store,
        "vault_recovery_rpo": "45m",
        "vault_recovery_ca_cert": str(cluster.ca_file),
        "vault_protect_spare_auth": access.issue_login(admin, SNAPSHOT),
    }
    request = Request(health["cluster_id"], "prod", variables, {"a": {"vault_api_addr": cluster.addresses[0]}})
    cipher = SimpleNamespace(
        password="password", encrypt=lambda text: VaultLib().encrypt(text, VaultSecret(b"password")).decode()
    )
    write_kit(kit, request, cipher, tmp_path / "no collection", check_mode=False)
    (tmp_path / "password").write_text("password")
    playbook = Playbook({"vault_assess_directory": str(tmp_path)}, tmp_path / "run", name="playbooks/assess_vault.yml")

    env = {"VAULT_ADDR": cluster.addresses[0], "VAULT_CACERT": str(cluster.ca_file), "VAULT_TOKEN": admin.token}
    env["PWD"] = str(tmp_path)

    if place == "in the kit":
        run = replace(playbook, env={"PWD": str(kit)}).run("-vvv", "-iinventory.yml", "--vault-pass-file=../password")
    elif place == "beside the kit":
        run = replace(playbook, env=env).run("-vvv", vault_kit_password="password")
    else:
        refused = replace(playbook, env=env).run()
        assert (refused.rc, "Set vault_kit_password" in refused.flat_output) == (2, True), refused.output
        env.update(AWS_ACCESS_KEY_ID=world.s3.access_key, AWS_SECRET_ACCESS_KEY=world.s3.secret_key)
        run = replace(playbook, env=env).run("-vvv")

    assert run.rc == 0, run.output
    result = json.loads((tmp_path / "vault-assessment.json").read_text())
    rows = {one["id"]: one for one in (*result["disasters"], *result["findings"])}
    assert (rows["cluster_lost"]["verdict"], result["kit_rebuilds"]) == ("survives", "yes")
    assert result["objective_seconds"] == 2700
    assert "kit_outdated" not in rows
    assert world.s3.secret_key not in run.output
    assert variables["vault_protect_spare_auth"]["secret_id"] not in run.output


def test_the_documented_policy_sees_what_a_weak_token_cannot(world):
    world.protected()
    world.regions = Regions(seal="site-b")
    admin = world.cluster.client()
    policy = (ROOT / "docs/reference/assessment.md").read_text().split("```hcl\n")[1].split("```")[0]
    admin.sys.create_or_update_policy("assess", policy)
    weak, enough = (
        admin.auth.token.create(policies=[name], no_default_policy=True)["auth"]["client_token"]
        for name in ("nothing", "assess")
    )
    for token in ("", weak, "hvs.invalid"):
        rows = world.assess(token)
        for name, path in (
            ("node_lost", "sys/storage/raft/autopilot/state"),
            ("cluster_lost", "sys/storage/raft/snapshot"),
        ):
            assert rows[name]["verdict"] == "unknown"
            assert path in rows[name]["permission"]
            assert ("token is not valid" in rows[name]["why"]) == (token == "hvs.invalid")
    verdicts = [{name: row.get("verdict") for name, row in world.assess(one).items()} for one in (enough, None)]
    assert verdicts[0] == verdicts[1]
    # No token shows the files of a host.
    assert [name for name, verdict in verdicts[0].items() if verdict == "unknown"] == ["all_restart"]


@pytest.mark.both_products
def test_a_token_that_has_ended_is_the_first_cause_and_stands_once(world):
    world.cron()
    tokens = world.cluster.client().auth.token
    token = tokens.create()["auth"]["client_token"]
    tokens.revoke(token)
    report = build_report(assess(world.connection, {"token": token}, {}, [spec(world.store)]))
    assert "token is not valid" in report.findings[0].text
    assert "login" in report.findings[0].fix.command
    assert as_words(report).count("token is not valid") == 1
    assert "Missing permission" not in as_words(report)


def test_an_unreachable_cluster_is_unknown(world):
    world.cron()
    connection = replace(world.connection, url=f"https://127.0.0.1:{free_port()}")
    result = assess(connection, {}, {}, [spec(world.store)])
    shown = as_words(build_report(result))
    assert (shown.count(result["cluster"]["problem"]), shown.count(" status -address")) == (1, 1)
    assert "survives" not in {row["verdict"] for row in result["disasters"]}


def test_a_listener_certificate_from_the_cluster_itself_is_found(world):
    assert not {"certificate_from_cluster", "certificate_expires"} & set(world.assess())
    world.is_dirty = True
    admin, node = world.cluster.client(), world.cluster.nodes[0]
    admin.sys.enable_secrets_engine("pki", path="internal-ca")
    admin.write("internal-ca/root/generate/internal", common_name="root", key_type="ec", not_before_duration="24h")
    admin.write("internal-ca/roles/node", allow_any_name=True, key_type="ec", not_before_duration="10h")
    issued = admin.write("internal-ca/issue/node", common_name="localhost", ip_sans="127.0.0.1", ttl="1h")["data"]
    config = json.loads(node.config_file.read_text())
    for name, content in (
        ("cert", issued["certificate"]),
        ("key", issued["private_key"]),
        ("ca", issued["issuing_ca"]),
    ):
        (world.directory / name).write_text(content)
    port = free_port()
    files = {f"tls_{name}_file": str(world.directory / name) for name in ("cert", "key")}
    world.cluster.configure(listener=[config["listener"], {"tcp": {"address": f"127.0.0.1:{port}", **files}}])
    world.cluster.restart()

    connection = Connection(f"https://127.0.0.1:{port}", str(world.directory / "ca"), proxies={})
    findings = assess(connection, {"token": world.origin.root_token}, {})["findings"]

    assert [(one["id"], one["checked"]) for one in findings if one["id"].startswith("certificate_")] == [
        ("certificate_expires", True),
        ("certificate_from_cluster", True),
    ]


def test_a_snapshot_of_another_cluster_and_a_sealed_cluster(worlds, world, tmp_path):
    other = worlds("shamir").reset(tmp_path)
    other.cron()
    assert world.assess(stores=[other.store])["cluster_lost"]["verdict"] == "fails"
    node = other.cluster.nodes[0]
    assert verify_file(other.origin.snapshot).passport["nodes"] == [f"{node.name} 127.0.0.1:{node.cluster_port}"]
    other.is_dirty = True
    other.cluster.client().sys.seal()
    rows = other.assess()
    assert {rows[name]["verdict"] for name in ("node_lost", "cluster_lost", "no_login")} == {"unknown"}


def test_file_storage_is_found(worlds, tmp_path):
    world = worlds("shamir").reset(tmp_path)
    world.is_dirty = True
    world.cluster.destroy()
    world.cluster.configure(storage={"file": {"path": str(tmp_path / "files")}}, cluster_addr=None)
    world.cluster.start()
    node = world.cluster.nodes[0].client()
    keys = node.sys.initialize(secret_shares=1, secret_threshold=1)
    node.sys.submit_unseal_key(keys["keys"][0])
    world.cluster.wait_active()
    rows = world.assess(keys["root_token"])
    assert "not_raft" in rows
    assert [rows[name]["verdict"] for name in ("node_lost", "cluster_lost", "seal_key_lost")] == [
        "fails",
        "unknown",
        "fails",
    ]


@pytest.mark.vault
def test_the_pasted_fix_for_the_seal_key_works(world, tmp_path):
    """The additions replace the prompt, and select the lab's binary."""
    store = tmp_path / "my snapshots"
    take_snapshot(world.cluster, store)
    row = world.assess(stores=[str(store)])["seal_key_lost"]
    assert row["verdict"] == "fails"
    additions = tmp_path / "additions.json"
    shares, binary = world.origin.keys[:2], str(world.cluster.server.path)
    additions.write_text(json.dumps({"vault_key_shares": shares, "vault_escrow_binary": binary}))
    env = {"VAULT_CACERT": str(world.cluster.ca_file), "VAULT_TOKEN": world.origin.root_token}
    moto = world.lab.moto
    playbook = Playbook({}, tmp_path / "run", env={**env, **moto.environment})
    (tmp_path / "seal.json").write_text(json.dumps({"vault_escrow_seal": world.cluster.seal["awskms"]}))
    command = row["fix"].replace("SEAL.yml", str(tmp_path / "seal.json"))
    run = subprocess.run(
        ["sh", "-c", f"{command} -e @{additions}"],
        env=playbook.environment,
        cwd=playbook.cwd,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert run.returncode == 0, run.stdout + run.stderr
    assert world.assess(stores=[str(store)])["seal_key_lost"]["verdict"] == "survives"


def run_fix(world, command, text="", **env):
    """Run a printed command in a shell that has the server's own client."""
    cluster, programs = world.cluster, world.directory / f"bin-{secrets.token_hex(4)}"
    programs.mkdir()
    (programs / ("bao" if cluster.server.product == "OpenBao" else "vault")).symlink_to(cluster.server.path)
    env = {"VAULT_ADDR": cluster.addresses[0], "VAULT_CACERT": str(cluster.ca_file), **world.s3.environment, **env}
    playbook = Playbook({}, programs / "run", env={"VAULT_TOKEN": cluster.root_token, **env})
    environment = {**playbook.environment, "PATH": f"{programs}:{playbook.environment['PATH']}"}
    options = {"env": environment, "cwd": playbook.cwd, "input": text, "capture_output": True, "text": True}
    run = subprocess.run(["sh", "-c", command], check=False, **options)
    assert run.returncode == 0, run.stdout + run.stderr
    return playbook.cwd, run.stdout


def read_rows(directory):
    return {row["id"]: row for row in json.loads((directory / "vault-assessment.json").read_text())["disasters"]}


def read_verdicts(directory):
    return {name: row["verdict"] for name, row in read_rows(directory).items()}


def test_the_printed_assessments_work(world):
    world.cron()
    del world.store["vault_region"]
    places = {"STORE_REGION": world.s3.region, "CLUSTER_REGION": "site-a", "SEAL_REGION": "site-b"}
    row = world.assess()["site_lost"]
    assert row["verdict"] == "unknown"
    command = PLACEHOLDER.sub(lambda word: places[word[0]], row["fix"])
    assert read_verdicts(run_fix(world, command)[0])["site_lost"] == "survives"

    # The shell has VAULT_ADDR, also for OpenBao, so a BAO_TOKEN would not be used.
    command = read_rows(run_fix(world, command, VAULT_TOKEN="")[0])["cluster_lost"]["fix"]
    assert command.startswith("VAULT_TOKEN=")
    # The client asks for a token only on a terminal. With a dash, it reads the token from its input.
    command = command.replace("-token-only", "-token-only -")
    directory, _output = run_fix(world, command, world.origin.root_token, VAULT_TOKEN="")
    assert read_verdicts(directory)["cluster_lost"] == "survives"


def test_the_printed_command_creates_recovery_keys(worlds, tmp_path):
    if server().product != "OpenBao":
        pytest.skip("Vault needs at least one recovery key share.")
    world = worlds("no-shares").reset(tmp_path)
    world.is_dirty = True
    world.cron()
    rows = world.assess()
    assert rows["secret_deleted"]["fix"] == rows["seal_key_lost"]["fix"]
    run_fix(world, rows["secret_deleted"]["fix"])
    world.cron()
    rows = world.assess()
    assert rows["secret_deleted"]["verdict"] == "survives"
    assert "protect_vault" in rows["seal_key_lost"]["fix"]


@pytest.mark.both_products
def test_the_printed_rekey_gives_spare_key_shares(worlds, tmp_path):
    world = worlds("shamir").reset(tmp_path)
    world.rekeyed(2, 2)
    row = world.assess()["seal_key_lost"]
    assert row["verdict"] == "fails"
    _directory, output = run_fix(world, row["fix"], VAULT_FORMAT="json")
    for share in world.shares:
        run_fix(world, f"{row['fix'].partition(' -init')[0]} -nonce={json.loads(output)['nonce']} -", share)
    assert world.assess()["seal_key_lost"]["verdict"] == "survives"


def test_the_cluster_accepts_writes_after_a_large_snapshot_was_cut_off(world):
    world.is_dirty = True
    client = world.cluster.client()
    for _round in range(2):
        # The second round makes the database grow, which would wait for a reader that is left open.
        for _number in range(60):
            client.secrets.kv.v2.create_or_update_secret(secrets.token_hex(8), {"value": secrets.token_hex(200_000)})
        world.cron()
        assert world.assess()["cluster_lost"]["verdict"] == "survives"
