# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbooks of configuration snapshots. The hosts are simulated by local connections."""

import io
import json
import re
import tarfile

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import configuration_snapshots
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from lab.pki import Authority
from lab.playbook import Playbook
from pyrage import x25519


def test_a_failed_upload_leaves_no_archive(tmp_path):
    inventory, temporary = tmp_path / "hosts", tmp_path / "tmp"
    inventory.write_text("[ca]\na\nb\n")
    temporary.mkdir()
    variables = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
        "configuration_hosts": "ca",
        "configuration_paths": [str(inventory)],
        "configuration_age_recipients": ["invalid"],
        "vault_store": str(tmp_path / "store"),
    }
    name = "playbooks/back_up_configuration.yml"

    run = Playbook(variables, tmp_path / "run", inventory, name, {"TMPDIR": str(temporary)}).run()

    assert run.rc == 2
    assert "Encrypt and store" in run.output
    assert list(temporary.glob("ansible.*")) == []


LOCAL = {
    "ansible_connection": "local",
    "ansible_become": False,
    "ansible_python_interpreter": "{{ ansible_playbook_python }}",
}
IDENTITY = x25519.Identity.generate()
KEY = "11" * 32


def test_the_backup_authenticates_its_snapshot(tmp_path):
    (inventory := tmp_path / "hosts").write_text("[ca]\na\n")
    store = {"type": "filesystem", "path": str(tmp_path), "log_key": KEY}
    variables = {**LOCAL, "configuration_hosts": "ca", "configuration_paths": [str(inventory)], "vault_store": store}
    variables["configuration_age_recipients"] = [str(IDENTITY.to_public())]

    run = Playbook(variables, tmp_path / "run", inventory, "playbooks/back_up_configuration.yml").run()

    assert (run.rc, KEY in run.output) == (0, False), run.output
    fetched = configuration_snapshots.fetch(
        [StoreSpec({**store, "age_identity": str(IDENTITY)})], "latest", tmp_path / "out"
    )
    assert fetched["authentic"]


def save_node(tmp_path, files, log_key=None, **options):
    """Store a snapshot of the node `a`. Return a function that runs rebuild_vault with an inventory."""
    options |= {"product": "openbao", "seal_type": "shamir", "config_directory": "/etc/vault.d"}
    options |= {"tls_cert_file": "/cert", "tls_key_file": "/key", "data_path": str(tmp_path)}
    saved = {f"vault_server_{name}": value for name, value in options.items()}
    files = {configuration_snapshots.VARIABLES: json.dumps(saved), **files}
    members = {"index.json": json.dumps({"files": files}), **{f"files{path}": text for path, text in files.items()}}
    with tarfile.open(tmp_path / "a.tar.gz", "w:gz") as archive:
        for name, text in members.items():
            (member := tarfile.TarInfo(name)).size = len(text)
            archive.addfile(member, io.BytesIO(text.encode()))
    store = {"type": "filesystem", "path": str(tmp_path)}
    writer = [StoreSpec({**store, "age_recipients": [str(IDENTITY.to_public())], "log_key": log_key})]
    configuration_snapshots.save(writer, tmp_path, print, check_mode=False)
    variables = {**LOCAL, "vault_store": {**store, "log_key": KEY}, "vault_recovery_age_identity": str(IDENTITY)}
    variables["vault_recovery_directory"] = str(tmp_path / "recovery")

    def rebuild(hosts, *arguments, **more):
        (inventory := tmp_path / "hosts").write_text(f"[vault]\n{hosts}\n")
        name, environment = "playbooks/rebuild_vault.yml", {"ANSIBLE_LOCAL_TEMP": str(tmp_path / "private")}
        return Playbook(variables | more, tmp_path / "run", inventory, name, environment).run(*arguments)

    return rebuild


def test_a_rebuild_stops_at_a_forged_snapshot_and_leaves_no_decrypted_file(tmp_path):
    rebuild = save_node(tmp_path, {"/etc/vault.d/ca.pem": "CA"}, package="evil")

    refused = rebuild("a")
    assert (refused.rc, "vault_server_package is evil" in refused.output) == (2, True), refused.output
    assert "Show what the operator must bring" not in refused.output
    assert list((tmp_path / "private").iterdir()) == []
    risk = re.search(r"unauthentic_configuration:\w+", refused.output)[0]
    accepted = rebuild("a", "--check", custodes_accept_risks=risk)
    assert accepted.rc == 0, accepted.output
    assert {path.name: path.read_text() for path in (tmp_path / "recovery").iterdir()} == {"saved-ca.pem": "CA"}


def test_a_saved_certificate_serves_only_the_hosts_that_it_names(tmp_path):
    authority = Authority(tmp_path / "ca")
    paths = dict(zip(("/cert", "/key"), authority.issue("a", ["a"]), strict=True))
    paths["/etc/vault.d/ca.pem"] = authority.ca_file
    rebuild = save_node(tmp_path, {name: path.read_text() for name, path in paths.items()}, KEY)

    finished = rebuild("a\nnew", "--check")

    assert finished.rc == 0, finished.output
    lists = dict(re.findall(r"(?s)ok: \[(a|new)\] =>(.*?)old node", finished.output))
    assert {host: "temporary CA" in text for host, text in lists.items()} == {"a": False, "new": True}


def test_a_host_cannot_choose_a_file_of_the_controller_as_its_program(tmp_path):
    rebuild = save_node(tmp_path, {}, KEY, install_method="binary", binary="/bin/true")

    refused = rebuild("new", "--check")
    assert (refused.rc, "Set vault_binary" in refused.output) == (2, True), refused.output
    assert rebuild("new", "--check", vault_binary="/bin/true").rc == 0


def test_a_second_run_needs_no_program_file(tmp_path):
    rebuild = save_node(tmp_path, {}, KEY, install_method="binary", binary="/bin/true")
    (tmp_path / "vault.db").touch()

    finished = rebuild("a", "--check")

    assert finished.rc == 0, finished.output


def test_with_two_sites_only_the_active_one_is_rebuilt(tmp_path):
    rebuild = save_node(tmp_path, {}, KEY)

    finished = rebuild("a\n[vault_site_b]\nb", "--check", vault_active_site="b")

    assert finished.rc == 0, finished.output
    assert re.findall(r"(?s)ok: \[(a|b)\] =>[^(]*?old node", finished.output) == ["b"]
