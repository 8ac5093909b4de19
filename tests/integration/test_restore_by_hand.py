# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow the runbook that restores a backup without the collection. S3 and the KMS are simulated."""

import json
import shutil
from types import SimpleNamespace

import pytest
from integration.manual_shell import AWS_CLI, Shell
from integration.run_ansible import task
from lab.binaries import binary, vault_binary
from lab.debian import debian_program
from lab.documented import ROOT, commands
from lab.processes import wait_for
from lab.seed import seed
from lab.stores import locate_escrow
from pyrage import x25519

pytestmark = pytest.mark.both_products

PAGE = ROOT / "docs/runbooks/disasters/vault-without-the-collection.md"
COMMANDS = list(dict.fromkeys(command.text for command in commands(PAGE.read_text())))
AWS = 'aws() { python -m awscli --endpoint-url "$AWS_ENDPOINT_URL" "$@"; }; '


def find(part):
    [text] = [text for text in COMMANDS if part in text]
    return text


@pytest.fixture
def shell(lab, tmp_path):
    shell = Shell(tmp_path)
    shell.env |= {**lab.moto.environment, "PYTHONPATH": str(binary(AWS_CLI).parents[1])}
    (tmp_path / "bin/vault").symlink_to(vault_binary())
    (tmp_path / "bin/age").symlink_to(debian_program("age", "age"))
    shutil.copy(lab.authority.ca_file, tmp_path / "ca.pem")
    shell.env["VAULT_CACERT"] = "ca.pem"
    return shell


@pytest.fixture
def store(lab, tmp_path):
    moto = lab.moto
    bucket = moto.create_bucket(tmp_path.name.replace("_", "-"))
    login = {"access_key": moto.access_key, "secret_key": moto.secret_key}
    server = {"endpoint_url": moto.endpoint, "region": moto.region}
    return {"type": "s3", "bucket": bucket, "prefix": "prod", **server, **login}


def back_up_and_lose(lab, ansible, store, *, has_kms):
    cluster = lab.cluster(f"old-{store['bucket']}", nodes=1, awskms=has_kms)
    cluster.initialize()
    lost = SimpleNamespace(seed=seed(cluster), token=cluster.root_token, shares=cluster.keys[: cluster.threshold])
    lost.seal_type, lost.seal = cluster.seal_type, cluster.seal
    backup = task("vault_snapshot_backup", stores=[store], state_directory=str(cluster.directory / "state"))
    [result] = ansible.run([backup], url=cluster.addresses[0], ca_cert=str(cluster.ca_file), token=lost.token)
    assert not result.get("failed"), result
    cluster.destroy()
    return lost


def download(shell, place):
    listing = shell.run(AWS + find("aws s3 ls"), {"BUCKET/PREFIX": place})
    [name] = [word.removesuffix(".snap") for word in listing.split() if word.endswith("Z.snap")]
    for target in (" vault.snap", " manifest.json"):
        [command] = [text for text in COMMANDS if text.startswith("aws s3 cp") and text.endswith(target)]
        shell.run(AWS + command, {"BUCKET/PREFIX/NAME": f"{place}/{name}"})


def compare_checksums(shell):
    checksum, _name = shell.run(find("sha256sum")).split()
    assert f'"sha256": "{checksum}"' in shell.run(find("grep -E"))


def unseal(shell, shares):
    for share in shares:
        shell.run(find("operator unseal"), typed=share)


def restore(lab, shell, lost, *, has_seal):
    cluster = lab.cluster(f"new-{shell.home.name}", nodes=2, awskms=has_seal, start=False)
    first, second = cluster.nodes
    shares = [] if has_seal else lost.shares
    for node in cluster.nodes:
        config = json.loads(node.config_file.read_text())
        del config["storage"]["raft"]["retry_join"]
        node.config_file.write_text(json.dumps(config))
        node.data.mkdir()

    first.start()
    shell.env["VAULT_ADDR"] = first.address
    temporary = json.loads(shell.run(f"{find('operator init')} -format=json"))
    unseal(shell, temporary["unseal_keys_b64"][:3])
    wait_for("the node is active", lambda: first.health() == 200)
    assert "active" in shell.run(find("vault status"))
    shell.run(find("vault login"), typed=temporary["root_token"])
    shell.run(find("snapshot restore"), None if has_seal else {" restore ": " restore -force "})
    wait_for("the data is loaded", lambda: "restored user snapshot" in first.log_file.read_text())
    first.stop()
    first.start()
    unseal(shell, shares)
    wait_for("the node is active again", lambda: first.health() == 200)

    second.start()
    shell.env["VAULT_ADDR"] = second.address
    shell.run(find("raft join"), {"https://FIRST_NODE:8200": first.address})
    unseal(shell, shares)
    cluster.wait_ready_all()

    shell.env["VAULT_ADDR"] = first.address
    shell.run(find("vault login"), typed=lost.token)
    assert second.name in shell.run(find("list-peers"))
    assert not first.client(temporary["root_token"]).is_authenticated()
    assert second.client(lost.token).read(lost.seed.canary_v1)["data"] == lost.seed.value
    cluster.destroy()


def test_a_cluster_with_auto_unseal_comes_back(lab, ansible, shell, store):
    lost = back_up_and_lose(lab, ansible, store, has_kms=True)
    download(shell, f"{store['bucket']}/prod")
    compare_checksums(shell)
    restore(lab, shell, lost, has_seal=True)


def test_a_shamir_cluster_comes_back_from_an_encrypted_store(lab, ansible, shell, store):
    key = x25519.Identity.generate()
    (shell.home / "key.txt").write_text(str(key))
    lost = back_up_and_lose(lab, ansible, {**store, "age_recipients": [str(key.to_public())]}, has_kms=False)
    download(shell, f"{store['bucket']}/prod")
    assert "age" in json.loads((shell.home / "manifest.json").read_text())
    shell.run(find("mv vault.snap"))
    shell.run(find("age --decrypt"))
    compare_checksums(shell)
    restore(lab, shell, lost, has_seal=False)


def test_an_escrow_snapshot_comes_back_without_the_seal(lab, ansible, shell, store, tmp_path):
    lost = back_up_and_lose(lab, ansible, store, has_kms=True)
    download(shell, f"{store['bucket']}/prod")
    source = tmp_path / "source/prod-20270104T000000Z.snap"
    source.parent.mkdir()
    (shell.home / "vault.snap").rename(source)
    escrow = task(
        "_call",
        on_host="vault.sandbox_operations.create_escrow",
        snapshot=str(source),
        key_shares=lost.shares,
        seal_type=lost.seal_type,
        seal_options=lost.seal[lost.seal_type],
        seal_credentials={name: store[name] for name in ("access_key", "secret_key")},
        stores=[locate_escrow(store)],
        work_directory=str(source.parent),
        canaries=[lost.seed.canary],
        vault_binary=str(vault_binary()),
    )
    [result] = ansible.run([escrow])
    assert not result.get("failed"), result
    download(shell, f"{store['bucket']}/prod/escrow")
    compare_checksums(shell)
    restore(lab, shell, lost, has_seal=False)
