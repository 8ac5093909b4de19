# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbooks of configuration snapshots. The hosts are simulated by local connections."""

import io
import json
import re
import tarfile

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import configuration_snapshots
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
    fetched = configuration_snapshots.fetch([{**store, "age_identity": str(IDENTITY)}], "latest", tmp_path / "out")
    assert fetched["authentic"]


def test_a_rebuild_stops_at_a_forged_snapshot_and_leaves_no_decrypted_file(tmp_path):
    (inventory := tmp_path / "hosts").write_text("[vault]\na vault_api_addr=https://127.0.0.1:1\n")
    options = {"package": "evil", "product": "openbao", "seal_type": "shamir", "data_path": str(tmp_path / "data")}
    options |= {"config_directory": "/etc/vault.d", "tls_cert_file": "/cert", "tls_key_file": "/cert"}
    saved = {f"vault_server_{name}": value for name, value in options.items()}
    files = {configuration_snapshots.VARIABLES: json.dumps(saved), "/cert": "", "/etc/vault.d/ca.pem": "CA"}
    members = {"index.json": json.dumps({"files": files}), **{f"files{path}": text for path, text in files.items()}}
    with tarfile.open(tmp_path / "a.tar.gz", "w:gz") as archive:
        for name, text in members.items():
            (member := tarfile.TarInfo(name)).size = len(text)
            archive.addfile(member, io.BytesIO(text.encode()))
    store = {"type": "filesystem", "path": str(tmp_path)}
    forger = [{**store, "age_recipients": [str(IDENTITY.to_public())]}]
    configuration_snapshots.save(forger, tmp_path, print, check_mode=False)
    variables = {**LOCAL, "vault_store": {**store, "log_key": KEY}, "vault_recovery_age_identity": str(IDENTITY)}
    variables["vault_recovery_directory"] = str(tmp_path / "recovery")

    def rebuild(*arguments, **more):
        return Playbook(variables | more, tmp_path / "run", inventory, "playbooks/rebuild_vault.yml").run(*arguments)

    refused = rebuild()
    assert (refused.rc, "vault_server_package is evil" in refused.output) == (2, True), refused.output
    assert "Check whether the host has Raft data" not in refused.output
    risk = re.search(r"unauthentic_configuration:\w+", refused.output)[0]
    accepted = rebuild("--check", custodes_accept_risks=risk)
    assert accepted.rc == 0, accepted.output
    assert {path.name: path.read_text() for path in (tmp_path / "recovery").iterdir()} == {"saved-ca.pem": "CA"}
