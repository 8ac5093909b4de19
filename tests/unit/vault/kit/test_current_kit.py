# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a run inside a kit. Ansible's variables are simulated."""

import shutil
from dataclasses import asdict
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory, sealing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import VARIABLES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.sealing import get_generation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import SavedServers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit.in_vault import Entry
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.questions import ask_for_token
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.second_site import describe_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.takeover import Gap
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import own_token
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit import current_kit, recalling, this_run
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import run_reader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.run_reader import Hosts, RunReader
from unit.vault.kit.test_kit import CERTIFICATE, HOSTS, REQUEST, STORE, Cipher, path, plant, source, write  # noqa: F401


@pytest.fixture
def variables(write, path, source, monkeypatch):  # noqa: F811
    write()
    monkeypatch.chdir(path)
    monkeypatch.setattr(current_kit, "ROOT", source)
    monkeypatch.setattr(current_kit, "VaultCipher", lambda _templar, password: Cipher(password))
    hostvars = {**HOSTS, "localhost": yaml.safe_load(Cipher().decrypt((path / VARIABLES).read_text()))}
    return {"ansible_inventory_sources": [], "groups": {"vault": list(HOSTS)}, "hostvars": hostvars}


@pytest.fixture
def kit(variables):
    return current_kit.CurrentKit(None, variables)


def test_the_kit_knows_its_password_until_a_rekey(kit):
    assert (kit.find_password(), kit.list_takeover_gaps()) == ("password", [Gap.SPARE_LOGIN])
    file = kit.path / VARIABLES
    file.write_text(Cipher("new").encrypt(Cipher().decrypt(file.read_text())))
    assert (kit.list_takeover_gaps(), kit.list_takeover_gaps("new")) == ([Gap.PASSWORD], [Gap.SPARE_LOGIN])


def test_a_run_inside_the_kit_says_that_it_cannot_add_a_log_backend(kit, variables, tmp_path):
    variables["playbook_dir"] = str(tmp_path)
    (note,) = kit.advise_on_backends()
    assert f"vault_kit_directory={kit.path}" in note.fix.command
    variables["hostvars"]["vault-1"] = {
        **HOSTS["vault-1"],
        "fluent_bit_primary": {"type": "opensearch", "host": "a.test", "port": 9200},
    }
    kit.write("password", asdict(REQUEST))
    assert kit.advise_on_backends() == []


def test_the_server_corrects_the_inventory_but_not_the_users_command(kit, variables):
    own = {"vault_recovery_stop_command": "drain-and-stop"}
    outdated = describe_server("https://old:8200", {"service": "old", "node_id": "old"})
    reported = describe_server("https://new:8200", {"service": "new", "node_id": "new"})
    variables["hostvars"]["vault-1"] = {**outdated, **own, "vault_product": "OpenBao"}
    kit.write("password", {**asdict(REQUEST), "hosts": {"vault-1": reported}})
    assert read_kit_hosts(kit.path)["vault-1"] == {**reported, **own, "vault_product": "openbao"}


@pytest.fixture
def read_run(variables, monkeypatch):
    variables["hostvars"]["a"] = {"__vault_snapshot_inspection": {"host": {}}, **HOSTS["vault-1"]}
    monkeypatch.setattr(RunReader, "_read_role_variables", lambda _self, host, _names: variables["hostvars"][host])
    return lambda settings: RunReader(None, variables).read_run(Hosts(["a"], [], []), settings, Consent())


@pytest.mark.parametrize(("variable", "used"), [("vault-ca.pem", "exported.pem"), ("chosen.pem", "chosen.pem")])
def test_the_environment_wins_only_over_the_kits_own_ca(kit, read_run, monkeypatch, variable, used):
    monkeypatch.setenv("VAULT_CACERT", "exported.pem")
    site = read_run({"vault_recovery_ca_cert": variable})
    assert (site.admin["ca_cert"], site.settings.kit_directory) == (str(kit.path / used), str(kit.path))


@pytest.mark.parametrize(
    ("cluster_id", "chosen", "used"),
    [
        (None, {}, "https://vault-1:8200"),
        ("id-1", {}, "https://exported:8200"),
        (None, {"url": "https://chosen:8200"}, "https://chosen:8200"),
    ],
)
def test_the_kits_node_replaces_only_a_dead_vault_addr(read_run, monkeypatch, cluster_id, chosen, used):
    monkeypatch.setenv("VAULT_ADDR", "https://exported:8200")
    monkeypatch.setattr(run_reader, "read_cluster_id", lambda _options: cluster_id)
    assert read_run({"vault_protect_vault": chosen}).admin["url"] == used


def test_the_token_for_a_dead_vault_addr_goes_only_to_the_same_cluster(read_run, variables, monkeypatch):
    monkeypatch.setenv("VAULT_TOKEN", "of the shell")
    monkeypatch.setattr(run_reader, "read_cluster_id", lambda _options: None)
    monkeypatch.setattr(own_token, "read_cluster_id", lambda _options: None)
    monkeypatch.setenv("VAULT_ADDR", "https://vault-1:8200/")
    assert read_run({}).admin["url"] == "https://vault-1:8200"
    monkeypatch.setenv("VAULT_ADDR", "https://staging:8200")
    assert read_run({"vault_protect_vault": {"token": "own"}}).admin["url"] == "https://vault-1:8200"
    with pytest.raises(VaultConfigError, match="unset VAULT_ADDR"):
        read_run({})
    variables["hostvars"]["localhost"]["vault_recovery_clients"] = {"url": "https://staging:8200"}
    assert read_run({}).admin["url"] == "https://vault-1:8200"


@pytest.mark.parametrize("is_in_kit", [True, False])
def test_the_token_for_another_cluster_does_not_go_to_the_pods(read_run, monkeypatch, is_in_kit):
    if not is_in_kit:
        monkeypatch.setattr(current_kit, "find_kit", lambda _sources: None)
    monkeypatch.setenv("VAULT_TOKEN", "of the shell")
    monkeypatch.setenv("VAULT_ADDR", "https://staging:8200")
    monkeypatch.setattr(run_reader, "select_pods", dict)
    monkeypatch.setattr(run_reader, "find_route", lambda _options: {"url": "https://vault-0:8200"})
    monkeypatch.setattr(own_token, "read_cluster_id", lambda options: options["url"])
    with pytest.raises(VaultConfigError, match="unset VAULT_ADDR"):
        read_run({"vault_recovery_kubernetes": {"namespace": "vault", "statefulset": "vault"}})


@pytest.mark.parametrize(
    ("changes", "is_outdated"),
    [
        ({"variables": {**REQUEST.variables, "vault_recovery_rpo": 60}}, False),
        ({"variables": {"vault_recovery_store": {**STORE, "log_key": "0" * 64}}}, False),
        ({"variables": {"vault_recovery_store": {**STORE, "bucket": "other"}}}, True),
        ({"variables": {"vault_recovery_store": {**STORE, "ca_cert": CERTIFICATE}}}, True),
        ({"variables": {"vault_recovery_store": {**STORE, "secret_key": "rotated"}}}, True),
        ({"variables": {**REQUEST.variables, "vault_recovery_ca_cert": CERTIFICATE}}, False),
        ({"hosts": {"vault-1": {"vault_api_addr": "https://new:8200"}}}, False),
        ({"servers": SavedServers()}, False),
    ],
)
def test_copies_need_replacing_only_if_they_cannot_fetch(kit, changes, is_outdated):
    kit.write("password", asdict(REQUEST))
    before = kit.fingerprint("password")
    plant(current_kit.ROOT, {"plugins/modules/newer.py": ""})
    assert kit.write("password", {**asdict(REQUEST), **changes})["changed"]
    assert bool(kit.advise_on_copies("password", before)) == is_outdated


def test_the_conversion_and_a_new_password_give_the_kit_a_new_key(kit):
    released = kit.fingerprint("password")
    kit.may_convert = False
    kit.write("password", asdict(REQUEST))
    assert kit.read_key("password") == ""
    kit.may_convert = True
    kit.write("password", asdict(REQUEST))
    assert kit.advise_on_copies("password", released)
    key, converted = kit.read_key("password"), kit.fingerprint("password")
    assert not kit.write("password", asdict(REQUEST))["changed"]
    file = kit.path / VARIABLES
    file.write_text(Cipher("new").encrypt(Cipher().decrypt(file.read_text())))
    kit.write("new", asdict(REQUEST))
    assert get_generation(kit.read_key("new")) > get_generation(key) > 0
    assert kit.advise_on_copies("new", converted)


def test_a_rekeyed_copy_that_is_behind_names_the_cause_and_keeps_its_password(kit, monkeypatch, tmp_path):
    monkeypatch.setattr(this_run, "DIRECTORY", tmp_path / "run")
    kit.write("password", asdict(REQUEST))
    behind, key = shutil.copytree(kit.path, tmp_path / "behind"), kit.read_key("password")
    kit.write("password", {**asdict(REQUEST), "variables": {"vault_recovery_store": {**STORE, "log_key": "0" * 64}}})
    name, token = directory.read_marker(kit.path)["revisions"][-1], sealing.seal(key, directory.read_content(kit.path))
    monkeypatch.setattr(
        recalling.in_vault, "read", lambda *_admin, **_options: Entry(get_generation(key), "", name, token)
    )
    directory.change_password(behind, [VARIABLES], Cipher(), Cipher("new"))
    kit.path, kit.is_inside = behind, False
    run = Run({"vault_kit_password": "new"}, {}, None, print, None, None)
    with pytest.raises(ProtectionError, match="ansible-vault rekey"):
        recalling.recall_kit(kit, run, None, REQUEST.cluster_id)
    assert kit.read_key("new") == key


def test_the_conversion_asks_for_new_copies_before_a_later_step_can_fail(kit, monkeypatch, tmp_path):
    said = []
    monkeypatch.setattr(this_run, "DIRECTORY", tmp_path / "run")
    monkeypatch.setattr(recalling.in_vault, "read", lambda *_admin, **_options: None)
    monkeypatch.setattr(recalling.publishing, "remember", lambda *_arguments: None)
    monkeypatch.setattr(recalling, "Display", lambda: SimpleNamespace(display=said.append))
    run = Run({"vault_kit_password": "password"}, {}, None, print, None, None)
    recalling.recall_kit(kit, run, None, REQUEST.cluster_id).write_kit("password", asdict(REQUEST))
    assert said == ["Replace your copies of the kit, because this run has changed the kit's own key."]
    recalling.recall_kit(kit, run, None, REQUEST.cluster_id).write_kit("password", asdict(REQUEST))
    assert len(said) == 1


@pytest.mark.parametrize(
    ("admin", "token"), [({}, "typed"), ({"token": "own"}, "own"), ({"auth_method": "cert"}, None)]
)
def test_protect_asks_for_a_token_only_if_it_has_no_login(admin, token, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    site = Run({}, admin, lambda *_question: "typed", print, None, None, is_in_kit=True)
    assert ask_for_token(site).admin.get("token") == token


def test_a_job_may_update_a_kit_that_it_will_lose_but_may_not_create_one(kit, variables, monkeypatch):
    (kit.path.parent / "project").mkdir()
    monkeypatch.setenv("AWX_ISOLATED_DATA_DIR", f"{kit.path.parent}/artifacts/7")
    in_job = current_kit.CurrentKit(None, variables)
    assert in_job.write("password", {**asdict(REQUEST), "cluster_name": "other"})["changed"]
    with pytest.raises(current_kit.ConfigError, match="vault_kit_directory"):
        in_job.require_lasting_place()
