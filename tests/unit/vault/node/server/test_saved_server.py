# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Save a server, rewrite it and install it. The files are real; the process and systemd are simulated."""

from __future__ import annotations

import json
import os
import platform
import shutil
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    RecoveryError,
    ServiceError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.units import Unit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import (
    collect_servers,
    format_servers,
    read_servers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host import (
    blank_host,
    system_cas,
    unused_server,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import public_config
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import (
    surroundings as server_surroundings,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.capture import Capture
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.install import Installer
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.program import (
    find_program_problem,
    read_binary,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.saved import (
    describe_footprint,
    get_program_entry,
    select,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import program
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite import (
    NewHost,
    plan_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite_secrets import (
    fill_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import (
    Configuration,
    parse_environment,
)
from unit.fake_systemd import FakeSystemd

CERTIFICATE = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
FILES = {
    "release/vault": "#!/bin/sh\necho Vault v1.21.4\n",
    "plugins/kms": "\x7fELF kms",
    "plugins/aws": "\x7fELF aws",
    "plugins/official/metadata.json": "{}",
    "plugins/official/metadata.json.sig": "signature",
    "plugins/official/notes.txt": "hush",
    "start.sh": "#!/bin/sh\n# hush\nset -eu\nexport PIN='hush 1'\nexport VAULT_RAFT_NODE_ID=$(hostname)\n"
    'exec ROOT/vault server -config=ROOT/conf "$@"\n',
    "conf/main.hcl": """# hush
        api_addr = "https://192.0.2.1:8200"
        plugin_directory = "ROOT/plugins"
        license_path = "ROOT/license"
        listener "tcp" { address = "192.0.2.1:8200" tls_cert_file = "ROOT/tls/pem" tls_key_file = "ROOT/tls/pem" }
        listener "tcp" { address = "127.0.0.1:8200" tls_disable = true }
        seal "awskms" { region = "eu-west-1" secret_key = "hush" shared_creds_filename = "ROOT/aws" }
        plugin "kms" "awskms" { command = "kms" }
        plugin "secret" "aws" { command = "aws" }
        service_registration "consul" { token = "hush" }
        initialize "users" { request "one" { data = { pw = "hush" } } }
    """,
    "conf/raft.json": """{"storage": {"raft": {"path": "ROOT/data", "node_id": "old", "retry_join_as_non_voter": true,
        "retry_join": [{"auto_join": "provider=aws key=hush"}, {"leader_api_addr": "https://192.0.2.2:8200",
        "leader_tls_servername": "vault.example", "leader_ca_cert_file": "ROOT/tls/ca"}]}}}""",
    "unit.service": """[Unit]
        Requires=consul.service
        [Service]
        ; hush
        Environment=GOGC=300 "OTHER=hush 2" \\
          VAULT_CLUSTER_ADDR=https://192.0.2.1:8201
        MISPLACED=hush
        SetCredential=pin:hush
        SystemCallFilter=@system-service
        ExecStart=ROOT/start.sh
        ExecStartPost=ROOT/vault operator unseal hush
        ExecReload=/bin/kill --signal HUP $MAINPID
    """,
    "env": "#A=hush\nAWS_SECRET_ACCESS_KEY=/hush/x\nhush==\nVAULT_SEAL_TYPE=awskms\nVAULT_ADDR=https://192.0.2.1:8200\n",
    "tls/pem": f"{CERTIFICATE}-----BEGIN PRIVATE KEY-----\nhush\n",
    "tls/ca": CERTIFICATE,
    **dict.fromkeys(("license", "aws", "data/vault.db", "audit/log"), "hush"),
}
HOSTS = [NewHost("a", "a.example", "198.51.100.1"), NewHost("b", "2001:db8::2", "2001:db8::2"), NewHost("c", "c")]


@pytest.fixture
def root(tmp_path):
    return tmp_path / "host"


@pytest.fixture
def saved(root, monkeypatch):
    monkeypatch.setattr(system_cas, "ROOT", str(root))
    monkeypatch.setattr(server_surroundings, "iter_held_files", lambda _pid: [])
    for name, text in FILES.items():
        (root / name).parent.mkdir(0o750, parents=True, exist_ok=True)
        (root / name).write_text(text.replace("ROOT", str(root)))
        (root / name).chmod(0o755 if text.startswith("#!") else 0o640)
    (root / "vault").symlink_to("release/vault")
    arguments = [f"{root}/vault", "server", "-config", f"{root}/conf"]
    process = ServerProcess(os.getpid(), os.geteuid(), [os.getegid()], arguments, {"HOME": str(root)}, "/")
    files = {"FragmentPath": f"{root}/unit.service", "EnvironmentFiles": f"{root}/env (ignore_errors=no)"}
    unit = Unit("unit.service", properties=files)
    return Capture(process, unit, {}).describe(8200, [f"{root}/audit/log", "stdout"])


def make_plan(saved, host="a", *, is_seal_lost=False):
    return plan_hosts({"old-1": saved}, HOSTS, is_seal_lost=is_seal_lost)[host]


def read_config(job):
    return Configuration((entry["path"], entry["content"]) for entry in select(job["entries"], "config"))


def join_texts(job):
    return "".join(entry.get("content", "") for entry in job["entries"])


def test_only_the_names_of_secrets_leave_the_node(saved):
    assert "hush" not in json.dumps(saved)
    assert {Path(need["name"]).name: need["is_for_seal"] for need in saved["needs"]} == {
        **dict.fromkeys(("seal.awskms.secret_key", "AWS_SECRET_ACCESS_KEY", "aws"), True),
        **dict.fromkeys(("OTHER", "PIN", "SetCredential", "ExecStartPost", "license", "notes.txt"), False),
    }
    assert saved["tls"][0]["old_certificate"] == CERTIFICATE


@pytest.mark.parametrize("command", ["/bin/login --pin 1234", "env PIN=root vault server", "vault server -token=/a1b2"])
def test_a_command_with_an_unknown_value_is_secret(command):
    assert not public_config.is_public_command(command, [])


def test_a_new_node_knows_only_the_new_cluster(saved):
    job = fill_secrets(make_plan(saved), {})
    config, texts = read_config(job), join_texts(job)
    old = ("192.0.2.", "auto_join", "non_voter", "initialize", "service_registration", "Requires", "withheld")
    assert [word for word in old if word in texts] == []
    assert (config.api_addr, config.raft_options["node_id"]) == ("https://a.example:8200", "a")
    assert {join["leader_api_addr"]: join["leader_tls_servername"] for join in config.raft_options["retry_join"]} == {
        "https://[2001:db8::2]:8200": "vault.example",
        "https://c:8200": "vault.example",
    }
    assert "export VAULT_RAFT_NODE_ID=a\n" in texts
    assert make_plan(saved)["server"]["names"] == ["a.example", "vault.example"]


@pytest.mark.parametrize(
    ("host", "addresses"), [("a", ["198.51.100.1:8200", "127.0.0.1:8200"]), ("c", ["0.0.0.0:8200"])]
)
def test_listeners_move_without_a_conflict(saved, host, addresses):
    listeners = read_config(make_plan(saved, host)["server"]).list_stanzas("listener")
    assert [listener.options["address"] for listener in listeners] == addresses


def test_a_lost_seal_is_left_out(saved):
    server = make_plan(saved, is_seal_lost=True)["server"]
    assert "awskms" not in join_texts(server)
    assert not any(need["is_for_seal"] for need in server["needs"])
    assert [Path(entry["path"]).name for entry in select(server["entries"], "large")][:2] == ["vault", "aws"]
    assert not any(entry["path"].endswith("/kms") for entry in server["entries"])


def test_an_official_plugin_is_saved_with_its_signed_metadata(saved):
    files = [Path(entry["path"]) for entry in select(saved["entries"], "large")]
    assert [file.name for file in files if file.parent.name == "official"] == ["metadata.json", "metadata.json.sig"]


@pytest.mark.parametrize(
    ("text", "value"),
    [("a,\\\nb", "a,b"), ('"a,\\\nb"', "a,b"), ("'a,\\\nb'", "a,\\\nb"), ("a\\\\", "a\\"), ("a\\ b ", "a b")],
)
def test_a_backslash_in_an_environment_file_works_as_in_systemd(text, value):
    assert parse_environment(f"NO_PROXY={text}\nNEXT=1\n") == {"NO_PROXY": value, "NEXT": "1"}


def test_secrets_are_quoted_for_their_file(saved):
    secret, plan = 'hush "${x}" \\ 5%', make_plan(saved)
    job = fill_secrets(plan, dict.fromkeys(("seal.awskms.secret_key", "AWS_SECRET_ACCESS_KEY", "OTHER", "PIN"), secret))
    assert read_config(job).get_stanza("seal").options == {"region": "eu-west-1", "secret_key": secret}
    assert parse_environment(select(job["entries"], "environment")[0]["content"])["AWS_SECRET_ACCESS_KEY"] == secret
    assert r'Environment="OTHER=hush \"${x}\" \\ 5%%"' in join_texts(job)
    assert f"PIN='{secret}'" in join_texts(job)
    assert "hush" not in json.dumps(plan)


def test_the_program_must_fit_the_snapshot_and_the_host(saved, root):
    get_program_entry(saved)["machine"] = "x86_64"
    stored = [get_program_entry(saved)["sha256"]]
    assert not find_program_problem(saved, "x86_64", "1.21.4+ent", stored)
    for case in (("x86_64", "1.21.10", stored), ("aarch64", "", stored), ("x86_64", "", [])):
        assert find_program_problem(saved, *case)
    binary = read_binary(sys.executable)
    chosen = program.choose_programs(make_plan(saved), platform.machine(), [], binary)["server"]
    assert [(one["path"], one["sha256"]) for one in select(chosen["entries"], "large")] == [
        (saved["program"], binary["sha256"])
    ]
    with pytest.raises(RecoveryError, match="sparc"):
        program.choose_programs(make_plan(saved), "sparc", [], binary)
    with pytest.raises(RecoveryError):
        read_binary(f"{root}/license")


def test_the_kit_reads_only_valid_servers(saved, root):
    servers = collect_servers({"one": {"server": saved}, "two": {"reason": "container"}})
    text = format_servers(servers)
    (root / "servers.json").write_text(text)
    assert (read_servers(root).servers, read_servers(root).unsaved) == ({"one": saved}, {"two": "container"})
    for damage in (
        ('"format": 2', '"format": 3'),
        ('"sha256": "', '"sha256": "../'),
        ('"port"', '"p"'),
        ('"mode"', '"m"'),
    ):
        (root / "servers.json").write_text(text.replace(*damage))
        with pytest.raises(FileError):
            read_servers(root)


@pytest.fixture
def units(tmp_path, monkeypatch):
    """Hide this machine's own servers. Return the directory of the units."""
    monkeypatch.setattr(blank_host, "MARKER", f"{tmp_path}/marker")
    monkeypatch.setattr(blank_host, "_COMMAND_LINES", "")
    monkeypatch.setattr(blank_host, "USUAL_DATA_PATHS", ())
    monkeypatch.setattr(unused_server, "_UNIT_DIRECTORIES", (f"{tmp_path}/units",))
    monkeypatch.setattr(unused_server, "_AGENT_CONFIGS", (f"{tmp_path}/snapshot.json",))
    (tmp_path / "units").mkdir()
    return tmp_path / "units"


def make_job(saved, root):
    plan = make_plan(saved)
    job = {**plan, **fill_secrets(plan, {f"{root}/license": "base64:/wA="})}
    return {**job, "entries": [entry for entry in job["entries"] if entry["path"].startswith(str(root))]}


@pytest.mark.parametrize(
    ("files", "state"),
    [
        ({}, "unused"),
        ({"other/core/_keyring": ""}, "stopped"),
        ({"other/raft/raft.db": ""}, "stopped"),
        ({"conf.d/own.hcl": 'storage "consul" {}'}, "stopped"),
        ({"conf.d/own.hcl": "storage {{"}, "stopped"),
        ({"snapshot.json": "{}"}, "stopped"),
    ],
)
def test_an_installed_server_is_unused_only_if_it_has_no_data(saved, root, units, tmp_path, files, state):
    shutil.rmtree(root)
    installed = {
        "units/any.service": f'[Service]\nExecStart=/bin/vault server \\\n  "-config={tmp_path}/conf.d"\n',
        "conf.d/own.hcl": f'storage "file" {{ path = "{tmp_path}/other" }}',
    }
    for name, text in (installed | files).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert blank_host.survey(describe_footprint([saved]), "id", "127.0.0.1")["state"] == state


def test_an_unused_server_keeps_a_copy_of_each_file_in_the_way(saved, root, units):
    shutil.rmtree(root / "data")
    (units / "unit.service.d").mkdir()
    others = [root / "conf/package.hcl", units / "unit.service.d/old.conf", units / "vault.service"]
    for path in others:
        path.write_text("# package")
    (root / "env.before-recovery").write_text("earlier")
    before = {path: path.read_text() for path in (*others[:2], root / "conf/main.hcl", root / "tls/pem")}
    job, commands = make_job(saved, root), []
    (note,) = [one for one in blank_host.survey(job["footprint"], "id", "127.0.0.1")["notes"] if "package.hcl" in one]
    assert "old.conf" in note
    assert "main.hcl" not in note

    for _run in range(2):
        blank_host.claim(
            lambda command, **_options: commands.append(command[-1]) or Completed(0), job, job["server"], "id"
        )
        blank_host.install(Installer(pytest.fail), job, {})

    copies = {str(path) for path in root.parent.rglob("*.before-recovery*")}
    assert {path: Path(f"{path}.before-recovery").read_text() for path in before} == before
    assert [path for path in before if path.exists()] == [root / "conf/main.hcl"]
    assert (root / "env.before-recovery").read_text() == "earlier"
    assert [name for name in copies if name.endswith("-2")] == [f"{root}/env.before-recovery-2"]
    assert not [name for name in copies if "plugins" in name or "release" in name]
    assert commands == ["vault.service"]


@pytest.mark.skipif(os.geteuid(), reason="only root can give a link to another user")
def test_a_data_directory_behind_a_foreign_link_is_refused_before_any_change(saved, root, units, tmp_path):
    shutil.rmtree(root / "data")
    (root / "data").symlink_to(tmp_path / "disk")
    os.lchown(root / "data", 65534, 65534)
    assert f"{root}/data is a link" in " ".join(blank_host.survey(describe_footprint([saved]), "id", "::1")["problems"])


@pytest.mark.parametrize(("own", "taken"), [([8200], [8201]), ([8200, 8201], []), ([], [])])
def test_a_resumed_recovery_finds_another_program_on_the_cluster_port(monkeypatch, own, taken):
    def list_sockets(pids=None):
        return [SimpleNamespace(port=port) for port in (own if pids else [22, 8200, 8201])]

    monkeypatch.setattr(blank_host, "list_tcp_sockets", list_sockets)
    monkeypatch.setattr(blank_host, "run_program", FakeSystemd())
    problems = blank_host._iter_problems(blank_host.HostState.BUILDING, {"ports": [8200, 8201], "services": ["vault"]})
    assert [text for text in problems if "port" in text] == [f"another program listens on port {one}" for one in taken]


def test_a_data_directory_in_memory_is_refused():
    footprint = {"ports": [], "data_paths": ["/dev/shm/missing/data", "/usr/missing/data"]}
    problems = blank_host._iter_problems(blank_host.HostState.BLANK, footprint)
    assert [text.split()[0] for text in problems if "in memory" in text] == footprint["data_paths"][:1]


def test_installation_needs_a_blank_host_and_resumes(saved, root, tmp_path, units):
    job = make_job(saved, root)
    uploads = {one["sha256"]: shutil.copy(one["path"], tmp_path) for one in select(job["entries"], "large")}

    def install(files):
        installer = Installer(pytest.fail)
        blank_host.claim(pytest.fail, job, job["server"], "id")
        blank_host.install(installer, job, files)
        return installer.changes

    with pytest.raises(RecoveryError, match="has the data"):
        install(uploads)
    shutil.rmtree(root)
    with pytest.raises(FileError, match="SHA-256"):
        install(dict.fromkeys(uploads, f"{tmp_path}/kms"))
    assert list((root / "release").iterdir()) == []

    assert install(uploads)
    assert install({}) == []
    assert (root / "vault").readlink().read_text() == FILES["release/vault"]
    assert (root / "license").read_bytes() == b"\xff\0"
    assert (root / "audit").stat().st_mode & 0o777 == 0o750
    found = blank_host.survey(describe_footprint([saved]), "id", "127.0.0.1")
    assert (found["state"], found["secret_files"], found["large_files"]) == (
        "building",
        [f"{root}/license"],
        [*uploads],
    )


def test_an_existing_user_keeps_its_home(saved):
    commands = []
    account = {**saved["account"], "home": "/another/home", "shell": "/another/shell"}
    Installer(lambda command: commands.append(list(command)) or Completed(0)).add_account(account, corrects=True)
    assert commands == [["usermod", "-s", "/another/shell", account["name"]]]


def test_a_failed_start_shows_the_journal():
    with pytest.raises(ServiceError, match="no KMS"):
        blank_host.start(FakeSystemd(journal="no KMS"), "v", 8200)
