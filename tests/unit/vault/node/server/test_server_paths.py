# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each path of a server is saved, created at each boot, asked for or reported.

The files and the process are real. The server, systemd's answers and the place of /run are simulated.
"""

from __future__ import annotations

import base64
import json
import os
import re
import shlex
import shutil
import ssl
import stat
import subprocess
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import (
    NOT_STARTED,
    Completed,
    run_program,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.units import Unit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import (
    collect_servers,
    format_servers,
    read_servers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host import fapolicyd, system_cas
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import capture as server_capture
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (
    credentials as server_credentials,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (
    surroundings as server_surroundings,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.install import Installer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.saved import (
    make_root_entry,
    select,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit.saved_servers import (
    add_audit_gaps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import rewrite_boot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite import (
    NewHost,
    list_todo,
    plan_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite_secrets import (
    fill_secrets,
)
from unit.fake_systemd import answer

CA, PUBLIC_CA = (ssl.DER_cert_to_PEM_cert(name) for name in (b"own", b"public"))
CONFIG = """
api_addr = "http://192.0.2.1:8200"
cluster_addr = "https://192.0.2.1:8201"
listener "tcp" { address = "0.0.0.0:8200" tls_disable = true }
storage "raft" { path = "ROOT/data" }
"""
UNIT = """[Unit]
Documentation=https://developer.hashicorp.com/vault/docs
Requires=network-online.target
ConditionFileNotEmpty=ROOT/vault.hcl
[Service]
EnvironmentFile=ROOT/vault.env
ExecStart=ROOT/vault server -config=ROOT/vault.hcl
ExecReload=/bin/kill --signal HUP $MAINPID
"""
OF_SYSTEMD = {"PATH": "/usr/sbin:/usr/bin", "SHELL": "/bin/false", "NOTIFY_SOCKET": "/run/systemd/notify"}
PLUGINS = 'plugin_directory = "ROOT/plugins"'


class Host:
    def __init__(self, root):
        self.root = root
        self.environment = dict(OF_SYSTEMD)
        self.properties = {
            "Id": ["vault.service"],
            "FragmentPath": [f"{root}/vault.service"],
            "EnvironmentFiles": [f"{root}/vault.env"],
            "Requires": ["system.slice", "-.mount", "sysinit.target"],
            "After": ["systemd-journald.socket", "systemd-tmpfiles-setup.service"],
        }
        self.write({"vault": "#!/bin/sh\necho Vault v1.21.4\n"}, 0o755)
        self.write({"vault.env": "", "data/vault.db": "hush"})

    def write(self, files, mode=0o640):
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(0o750, parents=True, exist_ok=True)
            path.write_text(text.replace("ROOT", str(self.root)))
            path.chmod(mode)

    def save(self, config="", unit="", holds=""):
        self.write({"vault.hcl": CONFIG + config, "vault.service": UNIT + unit})
        command = ["/bin/sh", "-c", f"exec 2>&1 3<>data/vault.db {holds}; echo; read line"]
        with subprocess.Popen(command, cwd=self.root, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
            child.stdout.readline()
            arguments = [f"{self.root}/vault", "server", f"-config={self.root}/vault.hcl"]
            process = ServerProcess(child.pid, os.geteuid(), [os.getegid()], arguments, self.environment, "/")
            files = [f"{path} (ignore_errors=no)" for path in self.properties["EnvironmentFiles"]]
            properties = {
                key: "\n".join(values) for key, values in {**self.properties, "EnvironmentFiles": files}.items()
            }
            saved = server_capture.Capture(process, Unit(properties["Id"], properties=properties), {}).describe(
                8200, []
            )
        text = format_servers(collect_servers({"old": {"server": saved}}))
        assert "hush" not in text
        (self.root / "servers.json").write_text(text)
        return read_servers(self.root).servers["old"]

    def rebuild(self, saved, secrets=None, run=pytest.fail):
        entries = fill_secrets(plan(saved), secrets or {})["entries"]
        own = [one for one in entries if one["path"].startswith(str(self.root)) and one["kind"] != "large"]
        # Without root, the files that a recovery adds must belong to this user.
        own = [{**one, "owner": saved["account"]["name"], "group": saved["account"]["groups"][0]} for one in own]
        shutil.rmtree(self.root)
        installer = Installer(run)
        installer.add_entries(own, {})
        return installer

    def reboot(self):
        if not shutil.which("systemd-tmpfiles"):
            pytest.skip("needs systemd-tmpfiles")
        shutil.rmtree(self.root / "run")
        for unit in self.root.glob("system/sysinit.target.wants/*"):
            (self.root / "run" / re.search("RuntimeDirectory=(.+)", unit.read_text())[1]).mkdir(parents=True)
            for command in re.findall("ExecStart=-(.+)", unit.read_text()):
                subprocess.run(shlex.split(command), check=True)
        (rules,) = (self.root / "tmpfiles.d").iterdir()
        subprocess.run(["systemd-tmpfiles", "--create", rules], check=True)

    def read(self, name):
        return (self.root / name).read_text().replace(str(self.root), "ROOT")


@pytest.fixture
def host(tmp_path, monkeypatch):
    root = tmp_path / "host"
    monkeypatch.setattr(system_cas, "ROOT", str(root))
    monkeypatch.setattr(system_cas, "_PROGRAM_PATH", f"{root}/sbin")
    monkeypatch.setattr(server_capture, "_VOLATILE", (f"{root}/run/",))
    monkeypatch.setattr(server_credentials, "STORE", f"{root}/credstore")
    monkeypatch.setattr(server_credentials, "_OTHER_STORES", ())
    monkeypatch.setattr(server_surroundings.logrotate, "CONFIG", f"{root}/logrotate")
    monkeypatch.setattr(server_surroundings.logrotate, "DIRECTORY", f"{root}/logrotate.d")
    monkeypatch.setattr(server_surroundings, "_LOCAL_UNITS", str(root))
    monkeypatch.setattr(rewrite_boot, "_CLEARED", ("/run", f"{root}/run"))
    monkeypatch.setattr(rewrite_boot, "_RULES", f"{root}/tmpfiles.d")
    monkeypatch.setattr(rewrite_boot, "_UNITS", f"{root}/system")
    monkeypatch.setattr(rewrite_boot, "_DECRYPTED", rewrite_boot._DECRYPTED.replace("/run", f"{root}/run"))
    monkeypatch.setenv("SYSTEMD_CREDENTIAL_SECRET", str(tmp_path / "credential.secret"))
    monkeypatch.setattr(os.path, "ismount", lambda path: str(path).endswith("/disk"))
    return Host(root)


def plan(saved, *, is_seal_lost=False):
    return plan_hosts({"old": saved}, [NewHost("new", "new.example")], is_seal_lost=is_seal_lost)["new"]


def list_needs(saved):
    return [Path(need["name"]).name for need in saved["needs"]]


def test_the_layout_of_the_official_package_needs_nothing(host):
    host.write({"run/started": ""})
    saved = host.save(unit="ExecStartPre=+/usr/bin/touch ROOT/run/started")
    assert (saved["needs"], saved["gaps"], plan(saved)["todo"], plan(saved)["notes"]) == ([], [], [], [])
    assert select(plan(saved)["server"]["entries"], "file") == []


@pytest.mark.parametrize(
    "setting",
    [
        {"config": 'pid_file = "ROOT/run/vault/file"'},
        {"config": 'listener "unix" { address = "ROOT/run/vault/socket" }'},
        {"config": 'audit "file" "a" { options { file_path = "ROOT/run/vault/file" } }'},
        {"config": 'plugin_tmpdir = "ROOT/run/vault"'},
        {"unit": "StandardOutput=append:ROOT/run/vault/file"},
        {"unit": "Environment=TMPDIR=ROOT/run/vault"},
        {"holds": "4>>run/vault/file"},
    ],
)
def test_a_directory_in_run_is_back_after_a_reboot(host, setting):
    host.write({"run/vault/file": "hush"})
    saved = host.save(**setting)
    assert (saved["needs"], plan(saved)["todo"]) == ([], [])
    host.rebuild(saved)
    host.reboot()
    assert (host.root / "run/vault").stat().st_mode & 0o777 == 0o750


@pytest.mark.parametrize("is_deleted", [False, True])
def test_an_environment_file_in_run_is_asked_for_and_survives_a_reboot(host, is_deleted):
    host.write({} if is_deleted else {"run/seal/env": "VAULT_TOKEN=hush"}, 0o600)
    host.properties["EnvironmentFiles"].append(f"{host.root}/run/seal/env")
    saved = host.save('seal "transit" {}', "EnvironmentFile=ROOT/run/seal/env")
    (need,) = saved["needs"]
    if is_deleted and os.geteuid():
        pytest.skip("the file belongs to root")
    before_systemd_250 = answer(NOT_STARTED, "")
    installer = host.rebuild(saved, {need["name"]: 'VAULT_TOKEN="new"\n' if is_deleted else "new"}, before_systemd_250)
    host.reboot()
    assert host.read("run/seal/env") == 'VAULT_TOKEN="new"\n'
    files = [host.root / "run/seal/env", *(host.root / "credstore").iterdir()]
    assert [file.stat().st_mode & 0o777 for file in files] == [0o600, 0o600]
    assert "run/seal/env" in plan(saved)["todo"][0]
    assert installer.plain_copies == [str(files[1])]


def test_the_copy_of_a_secret_in_run_is_encrypted(host):
    if os.geteuid() or not shutil.which("systemd-creds"):
        pytest.skip("needs root and systemd-creds")
    host.write({"run/seal/key": "hush"}, 0o600)
    saved, key = host.save('seal "static" { current_key = "file://ROOT/run/seal/key" }'), b"\xff\x00the key\n"
    secrets = {saved["needs"][0]["name"]: f"base64:{base64.b64encode(key).decode()}"}
    assert host.rebuild(saved, secrets, run_program).plain_copies == []
    (copy,) = (host.root / "credstore").iterdir()
    assert key not in copy.read_bytes() + base64.b64decode(copy.read_bytes())
    host.reboot()
    assert (host.root / "run/seal/key").read_bytes() == key


def test_a_file_that_the_unit_writes_is_not_asked_for(host):
    host.write({"run/env": "VAULT_TOKEN=hush", "token": "hush"})
    host.properties["EnvironmentFiles"].append(f"{host.root}/run/env")
    saved = host.save(unit="ExecStartPre=/bin/sh -c 'cat ROOT/token > ROOT/run/env'\nEnvironmentFile=-ROOT/run/env")
    assert list_needs(saved) == ["token"]


def test_a_runtime_directory_needs_a_rule_only_for_a_saved_file(host):
    saved = host.save(unit="RuntimeDirectory=%N")
    saved["entries"].append(make_root_entry("directory", "/var/run/vault", "0750"))
    assert select(plan(saved)["server"]["entries"], "file") == []
    saved["entries"].append(make_root_entry("secret", "/var/run/vault/key", "0600"))
    entries = plan(saved)["server"]["entries"]
    assert "C /run/vault/key " in select(entries, "file")[-1]["content"]
    assert "RuntimeDirectoryPreserve=yes" in select(entries, "unit")[0]["content"]


@pytest.mark.parametrize(
    ("setting", "name"),
    [
        ({"config": 'seal "pkcs11" { lib = "ROOT/hsm.so" }'}, "hsm.so"),
        ({"config": 'audit "socket" "a" { options { address = "ROOT/socket" } }'}, "socket"),
        ({"config": 'new_option = "ROOT/other"'}, "other"),
        ({"unit": "ExecStartPre=/usr/bin/test -s ROOT/other/file"}, "other/file"),
        ({"unit": "NewDirective=ROOT/other/file"}, "other/file"),
        ({"unit": "BindReadOnlyPaths=ROOT/other:/inside"}, "other"),
        ({"unit": "RequiresMountsFor=ROOT/disk"}, "disk"),
        ({"holds": "4<other/file"}, "other/file"),
    ],
)
def test_any_other_path_is_reported(host, setting, name):
    host.write({"hsm.so": "\x7fELF", "other/file": "hush", "disk/file": ""})
    os.mknod(host.root / "socket", stat.S_IFSOCK)
    saved = host.save(**setting)
    (gap,) = saved["gaps"]
    assert f"{host.root}/{name}" in gap["text"]
    assert gap["text"] in plan(saved)["todo"]
    assert bool(plan(saved, is_seal_lost=True)["todo"]) == (name != "hsm.so")


def test_other_sources_of_settings_are_reported(host):
    host.write({"prepare.service": ""})
    host.properties["After"] += ["prepare.service", "missing.service"]
    host.properties["DropInPaths"] = [f"{host.root}/run/token.conf"]
    host.environment["VAULT_TOKEN"] = "hush"
    todo = plan(host.save())["todo"]
    assert all(name in text for name, text in zip(("token.conf", "prepare.service", "VAULT_TOKEN"), todo, strict=True))


def test_the_unit_requires_only_installed_paths(host):
    host.write({"flag": "", "other": "hush"})
    tests = "ConditionPathExists=ROOT/flag\nAssertPathExists=ROOT/other\nConditionPathIsMountPoint=ROOT/data\n"
    host.rebuild(host.save(unit=f"ReadOnlyPaths=ROOT/other ROOT/flag\n[Unit]\n{tests}"))
    assert host.read("vault.service").endswith("=-ROOT/other ROOT/flag\n\n[Unit]\nConditionPathExists=ROOT/flag\n")
    assert host.read("flag") == ""


def test_a_path_in_a_bind_mount_means_its_source(host):
    host.write({"source/key": "hush"})
    saved = host.save('seal "static" { current_key = "file:///inside/key" }', "BindPaths=ROOT/source:/inside")
    assert ([need["name"] for need in saved["needs"]], saved["gaps"]) == ([f"{host.root}/source/key"], [])


def test_directories_of_cas_are_saved(host):
    host.write({"a/ca.pem": CA, "b/ca.pem": CA, "c/ca.pem": CA, "vault.env": "SSL_CERT_DIR=ROOT/a:ROOT/b"})
    saved = host.save('seal "transit" { tls_ca_cert_dir = "ROOT/c" }')
    host.rebuild(saved)
    assert (saved["needs"], [host.read(f"{name}/ca.pem") for name in "abc"]) == ([], [CA] * 3)


@pytest.mark.parametrize(
    "files",
    [
        {"usr/share/ca-certificates/mozilla/a.crt": PUBLIC_CA, "etc/ssl/certs/ca-certificates.crt": PUBLIC_CA + CA},
        {"etc/pki/ca-trust/source/anchors/a": CA, "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem": PUBLIC_CA + CA},
        {"etc/ssl/certs/a.pem": CA, "etc/ssl/certs/ssl-cert-snakeoil.pem": PUBLIC_CA},
    ],
)
def test_only_the_added_cas_of_the_system_are_saved(host, files):
    host.write(files)
    host.rebuild(host.save())
    assert [file.read_text() for file in (host.root / "etc/ssl/certs").iterdir()] == [CA]


def test_a_saved_ca_goes_through_the_update_command_until_it_is_trusted(host):
    host.write({"sbin/update-ca-certificates": "", "etc/ssl/certs/ca-certificates.crt": PUBLIC_CA}, 0o755)
    entries, commands = [{**make_root_entry("system_ca", "/old/own.pem", "0644"), "content": CA}], []
    installer = Installer(lambda command: commands.append(Path(command[0]).name) or Completed(0))
    installer.add_entries(entries, {})
    host.write({"etc/ssl/certs/ca-certificates.crt": host.read("usr/local/share/ca-certificates/own.crt")})
    installer.add_entries(entries, {})
    assert commands == ["update-ca-certificates"]


def test_a_saved_ca_that_the_update_command_leaves_out_is_trusted_as_a_loose_file(host):
    host.write({"sbin/update-ca-certificates": "", "etc/ssl/certs/ca-certificates.crt": PUBLIC_CA}, 0o755)
    entries = [{**make_root_entry("system_ca", "/old/own.pem", "0644"), "content": CA}]
    Installer(answer(0, "")).add_entries(entries, {})
    assert host.read("etc/ssl/certs/own.crt") == CA


@pytest.mark.parametrize("mode", [0o755, 0o640])
def test_only_programs_and_official_files_of_the_plugin_directory_are_uploaded(host, mode):
    script = '#!/bin/sh\r\n# a comment\nPASSWORD="hush"\nVAULT_API_ADDR=http://192.0.2.1:8200\n\n'
    official = ["LICENSE.txt", "metadata.json", "metadata.json.sig"]
    host.write({"plugins/wrapper": script, "plugins/metadata.json": "hush", "plugins/a": "\x7fELF"}, mode)
    host.write({f"plugins/official/{name}": name for name in official})
    saved = host.save(PLUGINS)
    assert [Path(entry["path"]).name for entry in select(saved["entries"], "large")] == ["vault", "a", *official]
    assert list_needs(saved) == ["metadata.json", "wrapper"]
    wrapper = host.root / "plugins/wrapper"
    host.rebuild(saved, {str(wrapper): script})
    assert (wrapper.read_bytes(), wrapper.stat().st_mode & 0o777) == (script.encode(), mode)


def test_the_program_behind_a_plugins_wrapper_is_reported(host):
    host.write({"plugins/wrapper": "#!/bin/sh\nexec ROOT/real --pin hush", "real": "\x7fELF"}, 0o755)
    (gap,) = host.save(PLUGINS)["gaps"]
    assert f"{host.root}/real" in gap["text"]


@pytest.mark.parametrize(
    "directive",
    [
        "LoadCredentialEncrypted=key:ROOT/credstore.encrypted/key",
        "LoadCredentialEncrypted=key",
        "SetCredentialEncrypted=key:hush",
        "ImportCredential=k*",
    ],
)
def test_an_encrypted_credential_becomes_a_plain_file(host, directive):
    host.write({"credstore.encrypted/key": "hush"})
    saved = host.save('seal "static" { current_key = "file:///run/credentials/vault.service/key" }', directive)
    path = f"{host.root}/credstore/key"
    assert [(need["name"], need["is_for_seal"]) for need in saved["needs"]] == [(path, True)]
    (unit,) = select(fill_secrets(plan(saved), {path: "new"})["entries"], "unit")
    assert unit["content"].endswith(f"$MAINPID\nLoadCredential=key:{path}\n")


@pytest.mark.parametrize("files", [{"logrotate": "ROOT/log/*.log {\n daily\n}"}, {"log/audit.log.1": ""}])
def test_log_rotation_is_left_to_do(host, files):
    host.write({"log/audit.log": "hush", **files})
    (todo,) = plan(host.save(holds="4>>log/audit.log"))["todo"]
    assert "log/audit.log" in todo


@pytest.mark.parametrize(("names", "count"), [(["lb", "lb"], 1), (["lb"], 1), (["one", "two"], 0)])
def test_a_load_balancer_is_left_to_do(host, names, count):
    saved = {f"old-{n}": host.save(f'api_addr = "https://{name}.example"') for n, name in enumerate(names)}
    plans = plan_hosts(saved, [NewHost("a", "a"), NewHost("b", "b")], is_seal_lost=False)
    assert ["https://lb.example" in text for text in list_todo(plans.values())] == [True] * count


def test_a_load_balancer_is_left_to_do_if_only_one_node_still_advertises_it(host):
    saved = {"old": host.save('api_addr = "https://lb.example"'), "replaced": host.save()}
    plans = plan_hosts(saved, [NewHost("a", "a"), NewHost("b", "b")], is_seal_lost=False)
    assert ["https://lb.example" in text for text in list_todo(plans.values())] == [True]


@pytest.mark.parametrize(
    ("settings", "count"), [("", 1), ("PrivateTmp=no", 1), ("PrivateTmp=true", 0), ("ProtectSystem=full", 0)]
)
def test_a_hardened_server_gets_a_place_for_the_snapshot(host, settings, count):
    saved = host.save("", f"ProtectSystem=strict\n{settings}")
    plan = plan_hosts({"old": saved}, [NewHost("a", "a")], is_seal_lost=False)["a"]
    (unit,) = select(plan["server"]["entries"], "unit")
    assert unit["content"].count("ReadWritePaths=/tmp") == count


def test_only_local_audit_receivers_are_reported():
    addresses = {"unix/": "/run/audit.sock", "local/": "127.0.0.1:9090", "remote/": "logs.example:9090"}
    devices = {name: {"type": "socket", "options": {"address": address}} for name, address in addresses.items()}
    server = {"gaps": []}
    add_audit_gaps([server, server], {**devices, "syslog/": {"type": "syslog"}, "file/": {"type": "file"}})
    assert [gap["text"].split()[-1] for gap in server["gaps"]] == ["local/.", "syslog/.", "unix/."]


def test_a_server_of_version_1_also_survives_a_reboot(host):
    host.write({"run/vault/pid": "1"})
    saved = host.save('pid_file = "ROOT/run/vault/pid"', "EnvironmentFile=/run/not-saved")
    del saved["gaps"], saved["rotated_logs"]
    host.write({"servers.json": json.dumps({"format": 1, "servers": {"old": saved}, "unsaved": {}, "stored": []})})
    saved = read_servers(host.root).servers["old"]
    host.rebuild(saved)
    host.reboot()
    assert (host.root / "run/vault").is_dir()
    assert "/run/not-saved" in plan(saved)["todo"][0]


class SlowFapolicyd:
    """Simulates a daemon that has loaded its trust file only after a number of further commands."""

    def __init__(self, host, commands, *, owns_program=False):
        self.host, self.remaining, self.owns_program, self.loaded = host, commands, owns_program, ""

    def run(self, command):
        if "--update" in command:
            self.pending = self.host.read("trust")
            return Completed(0, "")
        self.remaining -= 1
        if self.remaining < 0:
            self.loaded = self.pending
        if "--dump-db" in command:
            return Completed(0, self.loaded)
        assert command[:3] == ["runuser", "-u", "vault"]
        return (
            Completed(0, "Vault v2")
            if self.loaded or self.owns_program
            else Completed(126, "env: Operation not permitted")
        )


@pytest.fixture
def allow_programs(host, monkeypatch):
    monkeypatch.setattr(fapolicyd, "_PIPE", f"{host.root}/pipe")
    monkeypatch.setattr(fapolicyd, "TRUST_FILE", f"{host.root}/trust")
    monkeypatch.setattr(fapolicyd, "attempts", lambda *_limits: range(10))
    large = {"kind": "large", "size": 7, "machine": "x86_64"}
    entries = [{**large, "path": f"{host.root}/{name}", "sha256": f"{name}-sum"} for name in ("vault", "plugin")]
    return lambda run: Installer(run).allow_programs(entries, "vault", f"{host.root}/vault")


@pytest.mark.parametrize("owns_program", [False, True])
def test_the_installation_waits_until_a_simulated_fapolicyd_has_reloaded(host, allow_programs, owns_program):
    allow_programs(pytest.fail)
    host.write({"pipe": ""})
    daemon = SlowFapolicyd(host, 5, owns_program=owns_program)
    allow_programs(daemon.run)
    assert daemon.loaded == "ROOT/vault 7 vault-sum\nROOT/plugin 7 plugin-sum\n"


def test_a_program_that_a_simulated_fapolicyd_keeps_denying_is_an_error(host, allow_programs):
    host.write({"pipe": ""})
    with pytest.raises(ServiceError, match="fapolicyd still denies"):
        allow_programs(SlowFapolicyd(host, 100).run)


def test_the_kit_names_the_log_shipper_and_the_scanner_of_the_previous_host(host):
    assert host.save()["companions"] == []
    host.write({"multi-user.target.wants/fluent-bit.service": "", "timers.target.wants/custodes-detection.timer": ""})
    host.write({"servers.json": format_servers(collect_servers({"old": {"server": host.save()}}))})
    saved = read_servers(host.root).servers["old"]
    assert saved["companions"] == ["fluent-bit.service", "custodes-detection.timer"]
