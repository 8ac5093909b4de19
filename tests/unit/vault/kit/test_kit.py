# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a recovery kit holds, and that an update loses nothing. Ansible itself reads the kit back."""

import hashlib
import json
import os
import re
import shutil
import sys
from dataclasses import replace
from pathlib import Path

import pytest
import yaml
from ansible import constants
from ansible.config.manager import ConfigManager
from ansible.parsing.dataloader import DataLoader
from ansible.parsing.vault import VaultSecret
from ansible.plugins.filter import encryption
from ansible.plugins.loader import connection_loader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory as kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import (
    COLLECTION,
    ENTRY_POINTS,
    LOCK,
    RUNBOOKS,
    UPDATE,
    VARIABLES,
    Request,
    read_collection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.secrets import SECRETS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers, read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import with_token
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import (
    ROOT,
    read_hosts,
    read_kit,
    read_kit_hosts,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain

CERTIFICATE = "-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n"
STORE = {"type": "s3", "bucket": "backups", "prefix": "prod", "access_key": "key", "secret_key": "store-secret"}
HOSTS = {f"vault-{number}": {"vault_api_addr": f"https://vault-{number}:8200"} for number in (1, 2, 3)}
REQUEST = Request("id-1", "prod", {"vault_recovery_store": STORE}, HOSTS)
PLAYBOOK = "playbooks/recover_vault.yml"


class Cipher:
    """Call the two filters without a templar."""

    def __init__(self, password="password"):
        self.password = password

    def encrypt(self, text):
        return encryption.do_vault(text, self.password, vault_id="default")

    def decrypt(self, content):
        try:
            return encryption.do_unvault(content, self.password, vault_id="default")
        except Exception:  # noqa: BLE001
            return None


def plant(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)


def read_all(directory):
    return {str(file.relative_to(directory)): file.read_bytes() for file in directory.rglob("*") if file.is_file()}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "kit"


@pytest.fixture
def source(tmp_path):
    plant(tmp_path / "source", {PLAYBOOK: "# custodes.security_dr.recover_vault", "plugins/modules/a.py": "1"})
    return tmp_path / "source"


@pytest.fixture
def write(path, source):
    def write(*, password="password", check_mode=False, variables=(), **changes):
        request = replace(REQUEST, variables={**REQUEST.variables, **dict(variables)}, **changes)
        return kit.write_kit(path, request, Cipher(password), source, check_mode=check_mode)

    return write


def load_variables(path):
    loader = DataLoader()
    loader.set_vault_secrets([("default", VaultSecret(b"password"))])
    variables = {}
    # Ansible reads the files in this order.
    for file in sorted((path / VARIABLES).parent.glob("*.yml")):
        variables |= loader.load_from_file(str(file), trusted_as_template=True)
    # The other variables need an inventory or the collection's filters.
    names = variables.keys() & {f"vault_recovery_{name}" for name in ("store", "canaries", "rpo")}
    return to_plain(Templar(loader, variables).template({name: variables[name] for name in names}))


def load_hosts(path):
    inventory = DataLoader().load_from_file(str(path / "inventory.yml"))
    return inventory["vault"]["hosts"]


def test_check_mode_and_a_second_run_change_nothing(write, path):
    planned = write(check_mode=True)
    assert (planned["changed"], path.exists()) == (True, False)
    assert write() == planned
    plant(path / "collections" / COLLECTION, {"plugins/modules/__pycache__/a.pyc": ""})
    before = read_all(path)
    assert not write()["changed"]
    assert read_all(path) == before
    assert path.stat().st_mode & 0o777 == 0o700
    assert load_hosts(path) == HOSTS


def test_a_ca_file_that_a_rotation_has_changed_is_no_damage(write, path):
    write()
    before = json.loads((path / "kit.json").read_text())
    (path / "vault-ca.pem").write_text("both roots")
    kit.record_ca_files(path, ["vault-ca.pem"])
    after = json.loads((path / "kit.json").read_text())
    assert kit.list_damaged(path) == []
    assert after["files"] == {**before["files"], "vault-ca.pem": hashlib.sha256(b"both roots").hexdigest()}
    assert (kit.UNPUBLISHED in before, kit.UNPUBLISHED in after) == (False, True)
    write()
    assert kit.UNPUBLISHED not in kit.read_marker(path)


def test_a_second_site_adds_its_group_and_its_playbooks_to_an_existing_kit(write, path):
    write()
    assert not list(path.glob("fail-*"))
    assert read_kit_hosts(path) == HOSTS
    site_b = {"b-1": {"vault_api_addr": "https://b-1:8200"}}
    variables = {"groups": {"vault": list(HOSTS), "vault_site_b": ["b-1"]}, "hostvars": {**HOSTS, **site_b}}
    write(hosts=read_hosts(variables, {}), site_b=["b-1"])
    inventory = DataLoader().load_from_file(str(path / "inventory.yml"))
    assert inventory == {"vault": {"hosts": HOSTS}, "vault_site_b": {"hosts": site_b}}
    assert read_kit_hosts(path) == {**HOSTS, **site_b}
    assert sorted(file.name for file in path.glob("fail-*")) == ["fail-back-vault.yml", "fail-over-vault.yml"]
    assert not (path / kit.EDITED).exists()


def test_a_run_is_inside_the_kit_of_its_directory_or_of_its_inventory(write, path, tmp_path, monkeypatch):
    write()
    plant(tmp_path, {"kit.json": '{"of": "another program"}'})
    monkeypatch.chdir(tmp_path)
    assert find_kit([str(tmp_path / "hosts"), "a,b,"]) is None
    assert find_kit([str(path / "new-hosts")]) == path
    monkeypatch.chdir(path)
    assert find_kit([str(tmp_path / "hosts")]) == path


def test_new_hosts_get_the_login_that_all_old_hosts_had(write, path):
    write(
        hosts={name: {**host, "ansible_user": "ops", "ansible_private_key_file": name} for name, host in HOSTS.items()}
    )
    config = (path / "ansible.cfg").read_text()
    assert "\nremote_user = ops\n" in config
    assert "private_key_file" not in config


def test_the_saved_servers_stay_until_a_request_replaces_them(write, path):
    write(servers=SavedServers(unsaved={"a": "It runs in a container."}))
    assert not write()["changed"]
    assert "It runs in a container." in (path / "README.md").read_text()
    write(servers=SavedServers(unsaved={"b": ""}))
    assert read_servers(path).unsaved == {"b": ""}
    assert not (path / kit.EDITED).exists()


def test_no_planted_secret_reaches_the_kit(write, path, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    plant(tmp_path, {"ca.pem": f"-----BEGIN PRIVATE KEY-----\nPLANTED\n-----END PRIVATE KEY-----\n{CERTIFICATE}"})
    plant(tmp_path, {"id": "PLANTED"})
    secrets = ("ansible_password", "ansible_become_pass", "ansible_private_key", "ansible_private_key_passphrase")
    host = {
        **dict.fromkeys((*secrets, "vault_token", "vault_key_shares", "anything"), "PLANTED"),
        "ansible_ssh_common_args": "-o ProxyCommand='sshpass -p PLANTED ssh -W %h:%p jump'",
        "vault_recovery_stop_command": "VAULT_TOKEN=PLANTED stop-vault",
        "ansible_private_key_file": str(tmp_path / "id"),
        "ansible_python_interpreter": sys.executable,
        "ansible_port": 2222,
    }
    hosts = read_hosts({"groups": {"vault": ["vault-1"]}, "hostvars": {"vault-1": host}}, HOSTS)
    seal = {"region": "eu-central-1", "secret_key": "PLANTED", "token": "PLANTED", "current_key": "PLANTED"}
    variables = {"vault_recovery_ca_cert": str(tmp_path / "ca.pem"), "vault_secrets_node": {"seal_options": seal}}

    notes = write(hosts=hosts, variables=variables, seal="awskms")["notes"]

    plain = b"".join(read_all(path).values()).decode()
    everything = plain + json.dumps([Cipher().decrypt((path / VARIABLES).read_text()), notes])
    assert not [text for text in ("PLANTED", str(tmp_path), sys.executable) if text in everything]
    assert STORE["secret_key"] not in plain
    assert len(notes) == 2
    assert load_hosts(path)["vault-1"] == {
        **HOSTS["vault-1"],
        "ansible_port": 2222,
        "ansible_python_interpreter": "auto_silent",
        "ansible_ssh_private_key_file": "~/id",
    }
    assert (path / "vault-ca.pem").read_text() == CERTIFICATE
    page = (path / "README.md").read_text()
    assert all(value in page for value in ("~/id", "eu-central-1", "https://vault-1:8200", "backups/prod"))


@pytest.mark.parametrize(
    "changes",
    [
        {"variables": {"vault_recovery_auth": {"token": "PLANTED"}}},
        {"variables": {"vault_recovery_target_token": "PLANTED"}},
        {"variables": {"vault_key_shares": ["PLANTED"]}},
        {"variables": {"vault_secrets_node": {"seal_credentials": {"current_key": "PLANTED"}}}},
        {"variables": {"vault_recovery_store": None}},
        {"variables": {"vault_recovery_ca_cert": "/missing/ca.pem"}},
        {"hosts": {"vault-1": {}}},
        {"hosts": {}},
    ],
)
def test_refuses_a_kit_with_a_key_or_one_that_cannot_work(write, path, changes):
    with pytest.raises(CustodesError) as raised:
        write(**changes)
    assert "PLANTED" not in str(raised.value)
    assert not path.exists()


@pytest.mark.parametrize(
    "text", ["{{ 7 * 7 }}", "{% x", '{"a": 1}', "#jinja2:x", "0123", "no", "a\n\"'\\ b ", "ä\U0001f511\x85\u2028\x7f"]
)
def test_text_stays_text(write, path, text):
    variables = {"vault_recovery_store": {**STORE, "secret_key": text}, "vault_recovery_canaries": [text]}
    write(variables=variables)
    assert load_variables(path) == read_kit(path, Cipher())["variables"] == variables


def test_only_the_secrets_are_encrypted(write, path):
    """ansible-core 2.22 masks every value of an encrypted file in its output."""
    login = {"auth_method": "approle", "mount_point": "custodes", "role_id": "role", "secret_id": "login-secret"}
    write(variables={"vault_recovery_auth": login, "vault_recovery_canaries": ["custodes/canary"]})
    encrypted = yaml.safe_load(Cipher().decrypt((path / VARIABLES).read_text()))
    assert sorted(encrypted[SECRETS].values()) == [b"password".hex(), "login-secret", "role", "store-secret"]
    assert list(encrypted) == [SECRETS]


def test_variables_that_were_read_back_give_the_same_kit(write, path, tmp_path):
    plant(tmp_path, {"a.pem": CERTIFICATE, "b/b.pem": CERTIFICATE.replace("QUJD", "REVG")})
    stores = [{**STORE, "ca_cert": str(tmp_path / name), "retention": {}} for name in ("a.pem", "b")]
    assert read_kit(path, Cipher()) == {"exists": False, "variables": {}}
    write(variables={"vault_recovery_store": stores, "vault_recovery_ca_cert": str(tmp_path / "a.pem")})
    assert read_kit(path, None) == {"exists": True, "variables": {}}
    variables = read_kit(path, Cipher())["variables"]
    assert ["REVG" in Path(store["ca_cert"]).read_text() for store in variables["vault_recovery_store"]] == [
        False,
        True,
    ]
    assert not write(variables=variables)["changed"]


@pytest.mark.parametrize("case", ["password", "cluster", "format", "not a kit"])
def test_a_directory_that_is_not_this_kit_stays_unchanged(write, path, case):
    write()
    if case == "format":
        (path / kit.MARKER).write_text(
            json.dumps({**json.loads((path / kit.MARKER).read_text()), "format": kit.FORMAT + 1})
        )
    if case == "not a kit":
        (path / kit.MARKER).unlink()
    before = read_all(path)
    with pytest.raises(CustodesError):
        write(seal="awskms", **{"password": {"password": "wrong"}, "cluster": {"cluster_id": "id-2"}}.get(case, {}))
    assert read_all(path) == before


def test_an_update_keeps_the_records_and_the_users_files(write, path, source):
    write()
    own = {
        "vault-recovery/journal.json": "{}",
        "group_vars/all/local.yml": "a: 1",
        "collections/ansible_collections/other/one/x": "x",
    }
    plant(path, {**own, "inventory.yml": "edited"})
    (source / "plugins/modules/a.py").rename(source / "plugins/modules/b.py")
    write(variables={"vault_recovery_rpo": 60})
    assert {name: (path / name).read_text() for name in own} == own
    assert list(read_all(path / kit.EDITED).values()) == [b"edited"]
    assert read_all(path / "collections" / COLLECTION) == read_all(source)
    assert (load_hosts(path), load_variables(path)["vault_recovery_rpo"]) == (HOSTS, 60)


@pytest.mark.parametrize("is_update", [False, True])
def test_the_kit_works_after_every_step_of_a_write(write, path, source, tmp_path, monkeypatch, is_update):
    """A copy of the directory before each rename and removal simulates a kill at that point."""
    versions, copies = [read_all(source)], []
    if is_update:
        write()
    plant(source, {"plugins/modules/a.py": "2", "plugins/modules/b.py": "2"})
    versions.append(read_all(source))

    def copy_before(function):
        def call(*args, **kwargs):
            copies.append(shutil.copytree(path, tmp_path / f"copy-{len(copies)}"))
            return function(*args, **kwargs)

        return call

    with monkeypatch.context() as patch:
        patch.setattr(kit, "_WRITERS", 1)
        for name in ("replace", "rmdir"):
            patch.setattr(os, name, copy_before(getattr(os, name)))
        write(variables={"vault_recovery_rpo": 60})

    assert len(copies) > 5
    for copy in copies:
        if is_update:
            found = next(
                copy / name / COLLECTION for name in ("collections", UPDATE) if (copy / name / COLLECTION).exists()
            )
            assert read_all(found) in versions
            assert load_variables(copy)["vault_recovery_store"] == STORE
        kit.write_kit(copy, REQUEST, Cipher(), source, check_mode=False)
        assert read_all(copy / "collections" / COLLECTION) == versions[1]
        assert not (copy / UPDATE).exists()
        assert load_variables(copy) == REQUEST.variables


def test_the_copy_of_a_clone_has_none_of_its_private_files(source):
    expected = read_all(source)
    names = (".venv/a.py", ".git/config", "tests/a.py", "inventory", "vault-kit/kit.json", "playbooks/secrets.yml")
    plant(source, dict.fromkeys((*names, "playbooks/group_vars/all.yml", "roles/a/files/.password"), "private"))
    plant(source, {"docs/examples/rollout/drill.yml": "private"})
    (source / "playbooks/recover-vault.yml").symlink_to("recover_vault.yml")
    assert read_collection(source) == expected


def test_the_copy_has_all_that_runs_and_all_that_the_page_names():
    running = {
        str(file.relative_to(ROOT))
        for pattern in ("plugins/**/*.*", "roles/**/*.*", "playbooks/*_*.yml", "playbooks/tasks/*")
        for file in ROOT.glob(pattern)
        if file.suffix not in (".pyc", ".md")
    }
    named = {f"{RUNBOOKS}/{entry.runbook}" for entry in ENTRY_POINTS if entry.runbook}
    named |= {LOCK, *(f"playbooks/{entry.playbook}.yml" for entry in ENTRY_POINTS)}
    assert (running | named) - read_collection(ROOT).keys() == set()


def find_links(page):
    return re.findall(r"\]\((?!https?:)([^)#\s]+)", page.read_text())


def test_no_relative_link_in_a_kit_is_dead(path):
    kit.write_kit(path, REQUEST, Cipher(), ROOT, check_mode=False)
    links = [(page, link) for page in path.rglob("*.md") for link in find_links(page)]
    assert [(page.name, link) for page, link in links if not (page.parent / link).is_file()] == []
    runbook = f"{RUNBOOKS}/vault-lost.md"
    assert find_links(path / "collections" / COLLECTION / runbook) == find_links(ROOT / runbook)
    assert not kit.write_kit(path, REQUEST, Cipher(), ROOT, check_mode=True)["changed"]


def test_a_link_to_a_file_that_the_kit_omits_becomes_its_path(source):
    kept = "[b](b.md#c) [d](#d) [e](https://example.com/e)"
    plant(source, {"docs/guides/a.md": f"{kept} [vars](../examples/vars.yml)", "docs/guides/b.md": ""})
    page = read_collection(source)["docs/guides/a.md"].decode()
    assert page == f"{kept} vars (`docs/examples/vars.yml` in the full collection)"


@pytest.mark.parametrize(
    ("answer", "login"),
    [(None, {}), ("", {"auth_method": "token"}), (" s.a\r", {"auth_method": "token", "token": "s.a"})],
)
def test_a_typed_token_replaces_the_login(answer, login):
    options = {"url": "https://vault-1:8200", "auth_method": "approle"}
    assert with_token(options, answer) == {**options, **login}


def test_the_connection_options_of_ansible_cfg_reach_old_and_new_hosts(write, path, tmp_path, monkeypatch):
    def use_config(file):
        config = ConfigManager(str(file))
        config.initialize_plugin_configuration_definitions("connection", "ssh", definitions)
        monkeypatch.setattr(constants, "config", config)

    def read(**host):
        return read_hosts({"groups": {"vault": ["vault-1"]}, "hostvars": {"vault-1": host}}, HOSTS)

    connection_loader.get("ssh", class_only=True)
    definitions = constants.config.get_configuration_definitions("connection", "ssh")
    jump = '-o ProxyCommand="ssh -W %h:%p jump"'
    own = tmp_path / "own.cfg"
    own.write_text(f"[defaults]\nremote_port=23\n[ssh_connection]\nssh_args={jump}\nssh_common_args=-F ssh.cfg\n")
    monkeypatch.chdir(tmp_path)
    use_config(own)
    inventory = {"ansible_ssh_port": 24, "ansible_aws_ssm_region": "eu-west-1"}

    notes = write(hosts=read(**inventory, ansible_aws_ssm_secret_access_key="secret"))["notes"]

    common = {**HOSTS["vault-1"], "ansible_ssh_args": jump, "ansible_ssh_common_args": f"-F {tmp_path}/ssh.cfg"}
    assert load_hosts(path)["vault-1"] == {**common, **inventory}
    assert f"SSH needs {tmp_path}/ssh.cfg" in " ".join(notes)
    use_config(path / "ansible.cfg")
    assert read()["vault-1"] == common


@pytest.mark.parametrize(("variable", "is_kept"), [("laptop.conf", False), ("other.conf", True), ("", True)])
def test_does_not_pin_the_kubeconfig_of_the_environment(write, path, tmp_path, monkeypatch, variable, is_kept):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("KUBECONFIG", variable)
    pods = {"namespace": "vault", "kubeconfig": str(tmp_path / "laptop.conf")}
    write(variables={"vault_recovery_kubernetes": pods}, hosts={}, url="https://vault-0:8200")
    assert ("laptop.conf" in (path / "group_vars/all/cluster.yml").read_text()) == is_kept


@pytest.mark.parametrize(
    ("name", "if_removed", "if_changed"),
    [
        ("recover-vault.yml", "recover-vault.yml", "recover-vault.yml"),
        ("group_vars/all/cluster.yml", "group_vars/all/cluster.yml", "group_vars/all/cluster.yml"),
        (f"collections/{COLLECTION}/{PLAYBOOK}", "collections", "collections"),
        ("inventory.yml", "inventory.yml", ""),
        ("README.md", "", ""),
    ],
)
def test_a_damaged_file_is_found(write, path, name, if_removed, if_changed):
    write()
    assert kit.list_damaged(path) == []
    (path / name).write_text((path / name).read_text() + "#\n")
    assert kit.list_damaged(path) == if_changed.split()
    (path / name).unlink()
    assert kit.list_damaged(path) == if_removed.split()


def test_a_checksum_guards_every_other_file(write, path, tmp_path):
    plant(tmp_path, {"ca.pem": CERTIFICATE})
    write(variables={"vault_recovery_ca_cert": str(tmp_path / "ca.pem")}, servers=SavedServers(unsaved={"a": ""}))
    names = {str(file.relative_to(path)) for file in path.rglob("*") if file.is_file()}
    guarded = names - {"kit.json", "ansible.cfg", "inventory.yml", "README.md", VARIABLES}
    assert {"servers.json", "vault-ca.pem"} < guarded
    for name in guarded:
        content = (path / name).read_bytes()
        expected = ["collections" if name.startswith("collections/") else name]
        (path / name).write_bytes(content + b"#")
        assert kit.list_damaged(path) == expected
        (path / name).unlink()
        assert kit.list_damaged(path) == expected
        (path / name).write_bytes(content)


def test_a_new_password_is_no_damage(write, path):
    write()
    (path / VARIABLES).write_text(Cipher("new").encrypt("---"))
    assert kit.list_damaged(path) == []
