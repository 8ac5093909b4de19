# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the manual's commands for other programs, such as `vault` and `aws`. Each is read from its page."""

from __future__ import annotations

import json
import re
import shutil

import hvac
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import AUTH_MOUNT, SNAPSHOT
from cryptography import x509
from integration.manual_shell import AWS_CLI, Shell
from lab.binaries import binary
from lab.documented import ROOT, commands, pages
from lab.drill_records import sample_records
from lab.processes import wait_for
from lab.seed import enable_database, seed
from lab.vault import audit_stanza
from tools import dist, docs
from tools.artefact import DEFINITION
from unit.vault_api.granting import Granter

MANUAL = [command.text for page in pages() for command in commands(page.read_text())]
DIAGNOSIS = {
    command.text
    for page in ROOT.glob("docs/runbooks/*/*.md")
    for section in re.findall(r"(?s)\n## Diagnosis\n(.*?)\n## ", page.read_text())
    for command in commands(section)
    # The shared cluster has no audit device, PKI or leases, and the text names `vault kv` commands without arguments.
    if re.match(r"vault (?!audit|kv|read pki/|list sys/leases/)", command.text)
}


def find(start):
    """Return the one command of the manual that is this one, or else begins like it. Several pages may have it."""
    if start in MANUAL:
        return start
    [text] = {text for text in MANUAL if text.startswith(start)}
    return text


@pytest.fixture
def shell(tmp_path):
    return Shell(tmp_path)


@pytest.fixture
def node(lab, shell, tmp_path):
    """Provide a single node with an audit device, and log the shell in to it."""
    cluster = lab.cluster(tmp_path.name, nodes=1, awskms=False, start=False)
    if cluster.server.product == "OpenBao":
        cluster.configure(audit=audit_stanza(tmp_path))
    cluster.start()
    cluster.initialize()
    if cluster.server.product == "Vault":
        cluster.client().sys.enable_audit_device("file", path="main", options={"file_path": f"{tmp_path}/audit.log"})
    shell.connect(cluster)
    yield cluster
    cluster.destroy()


@pytest.mark.parametrize("text", sorted(DIAGNOSIS))
def test_a_diagnosis_command_answers(cluster, shell, text):
    shell.connect(cluster)
    assert shell.run(text).strip()


@pytest.mark.both_products
def test_a_leaked_secret_id_is_destroyed_and_replaced(node, shell):
    connection = {"url": node.addresses[0], "ca_cert": str(node.ca_file)}
    deploy = Granter(connection, node.root_token, role=SNAPSHOT, approle_mount=AUTH_MOUNT, new_secret_id=True)

    def log_in(login):
        node.client().auth.approle.login(login["role_id"], login["secret_id"], mount_point=AUTH_MOUNT)

    log_in(leaked := deploy())
    _title, _rule, accessor = shell.run(find("vault list auth/custodes/")).split()
    shell.run(find("vault write auth/custodes/"), {"ACCESSOR": accessor})
    with pytest.raises(hvac.exceptions.InvalidRequest):
        log_in(leaked)
    log_in(deploy(current_secret_id=leaked["secret_id"]))


@pytest.mark.both_products
def test_a_ca_is_rebuilt_extended_and_replaced(node, shell):
    def read(path):
        return x509.load_pem_x509_certificate(node.client().read(path)["data"]["certificate"].encode())

    shell.run(find("vault secrets enable -max-lease-ttl"))
    shutil.copy(node.ca_file, shell.home / "old-root.pem")
    shell.run(find("ansible localhost -m custodes.security_dr.ca_issuer"), {"root-2027": "root-2026"})
    shell.run(find("vault write pki/issuers/generate/"))
    shell.run(find("vault read -field=certificate"))
    old, new = read("pki/issuer/root-2026"), x509.load_pem_x509_certificate((shell.home / "new-root.pem").read_bytes())
    assert new != old
    assert (new.subject, new.public_key()) == (old.subject, old.public_key())
    assert (new.not_valid_after_utc - new.not_valid_before_utc).days == 3650

    shell.run(find("vault write pki/root/rotate/"), {"…": "common_name=next key_type=ec"})
    assert read("pki/issuer/next").public_key() != old.public_key()
    assert read("pki/issuer/default") == old

    node.client().write("pki/roles/web", allow_any_name=True)
    assert "ca_chain" in shell.run(find("vault read pki/issuer/ISSUER"), {"ISSUER": "root-2026"})
    assert "issuer_ref" in shell.run(find("vault read pki/roles/"), {"ROLE": "web"})
    shell.run(find("vault read pki/crl/rotate"))
    shell.run(find("vault write pki/config/crl"))
    assert re.search(r"auto_rebuild +true", shell.run(find("vault read pki/config/crl")))


@pytest.mark.both_products
def test_a_lost_node_is_replaced_and_the_leader_steps_down(lab, shell, tmp_path, request):
    cluster = lab.cluster(tmp_path.name, awskms=False)
    request.addfinalizer(cluster.destroy)
    cluster.initialize()
    shell.connect(cluster)
    leader = cluster.leader()
    lost = next(node for node in cluster.nodes if node is not leader)
    lost.kill()
    shell.run(find("vault operator raft remove-peer"), {"NAME": lost.name})
    assert cluster.voters() == 2

    shutil.rmtree(lost.data)
    lost.data.mkdir()
    config = json.loads(lost.config_file.read_text())
    del config["storage"]["raft"]["retry_join"]
    lost.config_file.write_text(json.dumps(config))
    lost.start()
    shutil.copy(cluster.ca_file, shell.home / "ca.pem")
    addresses = {"https://vault-3:8200": lost.address, "https://vault-1:8200": leader.address}
    shell.run(find("vault operator raft join -address"), addresses)
    for share in cluster.keys[: cluster.threshold]:
        shell.run(f"VAULT_ADDR={lost.address} {find('vault operator unseal')}", typed=share)
    cluster.wait_voters()

    def has_new_leader():
        return any(node.health() == 200 for node in cluster.nodes if node is not leader)

    shell.run(find("vault operator step-down"))
    wait_for("another node is the leader", has_new_leader)


@pytest.mark.both_products
def test_audit_devices_are_checked_and_tokens_revoked(node, shell):
    assert "audit.log" in shell.run(find("vault audit list"))
    assert "hmac-sha256:" in shell.run(find("vault write sys/audit-hash/"), {"DEVICE": "main"})
    other, own = (node.client().auth.token.create()["auth"]["client_token"] for _ in range(2))
    del shell.env["VAULT_TOKEN"]
    assert own not in shell.run(find("vault login -no-print"), typed=own)
    shell.run(find("vault token revoke TOKEN"), {"TOKEN": other})
    shell.run(find("vault token revoke -self"))
    assert not any(node.client(token=token).is_authenticated() for token in (other, own))


@pytest.mark.both_products
def test_a_plugin_is_reloaded(node, shell):
    node.client().sys.enable_secrets_engine("kv")
    assert "Success" in shell.run(find("vault plugin reload"), {"NAME": "kv"})


def test_a_database_mount_is_repaired(lab, node, shell):
    client, postgres = node.client(), lab.postgres
    enable_database(client, postgres)
    lease = client.read("database/creds/readonly")

    client.write("database/config/postgres", password="outdated", verify_connection=False)
    shell.run(find("vault lease revoke -force"))
    with pytest.raises(hvac.exceptions.InvalidRequest):
        client.sys.read_lease(lease["lease_id"])
    assert postgres.query("SELECT 1", user=lease["data"]["username"], password=lease["data"]["password"])

    (shell.home / "password").write_text(postgres.password)
    shell.run(find("vault write database/config/"), {"NAME": "postgres", "FILE": "password"})
    shell.run(find("vault write -force database/reset/"), {"NAME": "postgres"})
    assert client.read("database/creds/readonly")["data"]["username"]


def test_ansible_vault_encrypts_and_shows_secrets(node, shell):
    seeded = seed(node)
    secret = seeded.value["value"]
    (shell.home / "password").write_text("password")
    (shell.home / "recovery.yml").write_text(secret)
    (shell.home / "inventory/group_vars/all").mkdir(parents=True)
    shell.env |= {"ANSIBLE_VAULT_PASSWORD_FILE": "password", "EDITOR": "cp recovery.yml"}
    # The editor only starts if the output is a terminal.
    shell.run(f"{find('ansible-vault create inventory')} >&0")
    shell.run(f"{find('ansible-vault create secrets.yml')} >&0")
    shell.run(find("vault kv get -format=json"), {"PATH": seeded.canary})
    for name in ("inventory/group_vars/all/secrets.yml", "secrets.yml", "NAME.vault"):
        assert secret not in (shell.home / name).read_text()
        assert secret in shell.run(f"{find('ansible-vault view')} {name}")


def test_the_deletion_of_a_simulated_kms_key_is_canceled(lab, shell):
    key = {"KEY_ID": lab.moto.create_kms_key()}
    shell.env |= {**lab.moto.environment, "PYTHONPATH": str(binary(AWS_CLI).parents[1])}
    aws = 'aws() { python -m awscli --endpoint-url "$AWS_ENDPOINT_URL" "$@"; }; '
    shell.run(f"{aws} aws kms schedule-key-deletion --key-id KEY_ID", key)
    describe = f"{aws} aws kms describe-key --key-id KEY_ID --query KeyMetadata.KeyState"
    repairs = [aws + text for text in MANUAL if text.startswith("aws kms ")]
    states = [json.loads(shell.run(describe, key))]
    for repair in repairs:
        shell.run(repair, key)
        states.append(json.loads(shell.run(describe, key)))
    assert states == ["PendingDeletion", "Disabled", "Enabled"]


def test_an_auditor_creates_the_drill_report(shell):
    (shell.home / "records").mkdir()
    for name, record in (records := sample_records(2)):
        (shell.home / "records" / name).write_text(json.dumps(record))
    shell.run(find("ansible localhost -m custodes.security_dr.drill_report"))
    for name in ("report.html", "report.md"):
        assert records[-1][1]["id"] in (shell.home / name).read_text()


def test_ansible_builder_finds_the_definition_and_the_artifact(shell):
    """Only create the build context, because `build` pulls a base image. tests/matrix builds on another image."""
    artifact = dist.build(shell.home / "build" / "dist")
    (shell.home / DEFINITION).parent.mkdir(parents=True)
    shutil.copy(ROOT / DEFINITION, shell.home / DEFINITION)
    docs.install()
    (shell.home / "bin" / "ansible-builder").symlink_to(docs.VENV / "bin" / "ansible-builder")
    command, _tag = find("ansible-builder").split(" -t ")
    assert re.search(r"\s-t\b", shell.run("ansible-builder build --help"))
    shell.run(command, {"ansible-builder build": "ansible-builder create"})
    assert (shell.home / "build/context/_build/dist" / artifact.name).is_file()
