# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sandbox borrows from a pod. A script simulates kubectl, and a directory simulates the pod's /proc."""

import json
import os
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import KubectlError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import pod_loan
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.place import Place, SandboxHost
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.pod_loan import Loan, copy_programs
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.server import read_pod_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import StatefulSet
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.pod_program import install_program
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox.caller import Caller
from unit.door.controller import build_task

KUBECTL = r"""#!/bin/sh
while [ "$1" != -ec ]; do shift; done
script=$(printf %s "$2" | sed "s|/proc/|$POD/proc/|g"); shift 2
sh -ec "$script" "$@" | head -c "${CUT:-99999}"
exit "${STATUS:-0}"
"""
PROGRAM = "program " * 20
KEYS = {"AWS_ACCESS_KEY_ID": "dummy-id", "AWS_SECRET_ACCESS_KEY": "dummy-secret"}


@pytest.fixture
def server(tmp_path, monkeypatch):
    files = {
        "kubectl": KUBECTL,
        "bao": PROGRAM,
        "plug/kms": "plugin",
        "plug/kv_1.0.0_linux_amd64/metadata.json": "{}",
        "key": "the current key",
        "config/a.hcl": 'seal "static" {\n current_key = "file://key"\n previous_key = "env://OLD"\n}',
        "config/b.json": '{"plugin_directory": "plug", "storage": {"raft": {"retry_join": [{"auto_join": "x"}]}}}',
        "proc/1/cmdline": "sh\0-ec\0bao server -config=wrong\0",
        "proc/12/cmdline": "bao\0server\0-config\0config\0",
        "proc/12/environ": "OLD=/the+previous+key\0OTHER=1\0",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "kubectl").chmod(0o700)
    (tmp_path / "proc/12/exe").symlink_to(tmp_path / "bao")
    (tmp_path / "proc/12/cwd").symlink_to(tmp_path)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("POD", str(tmp_path))
    monkeypatch.setattr(pod_loan, "get_default_directory", lambda: tmp_path / "work")
    return read_pod_server(StatefulSet(Kubectl("n"), "vault", {"vault-0": ""}, "openbao", "data", "/data", True, ""))


def test_a_host_gets_the_programs_and_the_seal_only_during_its_job(server, tmp_path, monkeypatch):
    monkeypatch.setattr(SandboxHost, "adapt_node", lambda _host, node: node)
    loan, programs = Loan.read(server), copy_programs(server, tmp_path / "copies")
    sent = Place(SandboxHost("t"), loan, str(tmp_path / "copies"), loan.secrets, {path: path for path in programs})
    arrived = ArgumentSpecValidator(signature.read_spec(Place)).validate(json.loads(json.dumps(signature.dump(sent))))
    assert signature.load(Place, arrived.validated_parameters) == sent
    with sent.equip(NodeOptions(), {}) as node:
        key, program = Path(node.seal_options["current_key"].removeprefix("file://")), Path(node.vault_binary)
        assert (key.read_text(), node.seal_options["previous_key"]) == ("the current key", "/the+previous+key")
        assert (program.read_text(), (program.parent / "plugins/kms").read_text()) == (PROGRAM, "plugin")
        assert (program.parent / "plugins/kv_1.0.0_linux_amd64/metadata.json").read_text() == "{}"
        assert f"{program.parent}/plugins" in node.extra_config
    assert (key.exists(), program.exists(), server.has_retry_join) == (False, False, True)
    assert {"the current key", "/the+previous+key"} <= set(loan.secrets)


def test_the_seal_is_not_in_the_file_of_a_module_without_key_shares(server):
    task, loan, in_file, in_pipe = build_task(), Loan.read(server), [], []
    task.connection.has_pipelining = True
    task._send = lambda _function, arguments: in_file.append(arguments) or {}
    answer = {"rc": 0, "stdout": "custodes_options_pipe=/private/pipe"}
    task._low_level_execute_command = lambda _command, in_data, **_options: in_pipe.append(in_data) or answer
    Caller(task, Place(loan=loan, secrets=loan.secrets)).call("vault.sandbox_operations.create_escrow", {})
    assert ("previous+key" in str(in_file), "previous+key" in str(in_pipe)) == (False, True)


def test_output_that_kubectl_cuts_short_is_refused(server, tmp_path, monkeypatch):
    monkeypatch.setenv("CUT", "70")
    with pytest.raises(KubectlError, match="SHA-256"):
        server.copy_program(server.program, tmp_path / "copy")
    with pytest.raises(KubectlError, match="incomplete"):
        server.read_files(["bao"])


def test_a_copy_that_lacks_its_end_is_completed(server, tmp_path, monkeypatch):
    monkeypatch.setenv("CUT", str(len(PROGRAM) - 10))
    server.copy_program(server.program, tmp_path / "copy")
    assert (tmp_path / "copy").read_text() == PROGRAM


def test_an_error_does_not_quote_a_file(server, monkeypatch):
    monkeypatch.setenv("STATUS", "1")
    with pytest.raises(KubectlError, match=r"namespace n: exit code 1\.$"):
        server.read_files(["key"])


def test_a_host_keeps_only_an_intact_program(server, tmp_path):
    def run(command, **_options):
        done = subprocess.run(["sh", "-c", command], capture_output=True, check=False)
        return done.returncode, done.stdout, done.stderr

    def execute(command, **_options):
        status, out, error = run(command)
        return {"rc": status, "stdout": out.decode(), "stderr": error.decode()}

    def install(put_file):
        connection = SimpleNamespace(become=None, exec_command=run, put_file=put_file)
        return install_program(server, execute, connection, str(tmp_path), str(tmp_path / "host/server"))

    with pytest.raises(ProtectionError, match="FAILED"):
        install(lambda _source, dest: Path(dest).write_text("cut"))
    assert not list((tmp_path / "host").iterdir())
    assert [install(shutil.copy), install(shutil.copy)] == [True, False]


@pytest.mark.parametrize(
    ("host", "of_pod", "own", "reason"),
    [
        ("kms.example", KEYS, {}, ""),
        ("kms.example", {}, KEYS, ""),
        ("kms.example", {}, {}, "uses its cloud identity"),
        ("kms.vault.svc", KEYS, {}, "cannot connect to kms.vault.svc:443"),
        ("127.0.0.1", KEYS, {}, "an address inside the pod"),
    ],
)
def test_a_kms_that_only_the_pod_can_use_is_reported(host, of_pod, own, reason, tmp_path, monkeypatch):
    monkeypatch.setattr(pod_loan, "probe_ports", lambda addresses, _timeout: [addresses[0][0] == "kms.example"])
    loan = Loan("", "awskms", {"endpoint": f"https://{host}"}, of_pod, {})
    obstacle = loan.find_obstacle(NodeOptions(), {"HOME": str(tmp_path), **own})
    assert reason in obstacle if reason else not obstacle
