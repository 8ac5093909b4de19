# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover from a kit that was moved, as an operator who has only the Python packages and a terminal."""

import json
import os
import select
import shutil
import sys
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.stores import open_store
from integration.test_store_contract import put
from lab.playbook import ROOT, Playbook, Run, ansible_playbook, make_origin
from lab.processes import spawn, wait_for

PASSWORD = "pass {{ word }} ä"
TYPED_PASSWORD = ("Vault password", PASSWORD)
WRITE_KIT = """
- hosts: localhost
  gather_facts: false
  vars:
    password: "{{ lookup('env', 'KIT_PASSWORD') }}"
  tasks:
    - custodes.security_dr.vault_recovery_kit: &kit
        {path: kit, password: "{{ password }} ", cluster_id: id, cluster_name: kit, variables: "{{ given }}"}
    - custodes.security_dr.vault_recovery_kit_info: {path: kit, password: wrong}
      register: wrong
      ignore_errors: true
    - custodes.security_dr.vault_recovery_kit_info: {path: kit, password: "{{ password }}"}
      register: found
      no_log: true
    - custodes.security_dr.vault_recovery_kit: {<<: *kit, variables: "{{ found.variables }}"}
      register: again
    - assert: {that: [wrong.error_type == 'FileError', not again.changed]}
"""


def write_kit(lab, origin, directory):
    """Write a kit whose bucket has the snapshot, and move it through a ZIP file. Return its new path."""
    store = {
        "type": "s3",
        "bucket": lab.moto.create_bucket(origin.cluster.name),
        "region": lab.moto.region,
        "endpoint_url": lab.moto.endpoint,
        "addressing_style": "path",
        "access_key": lab.moto.access_key,
        "secret_key": "store-secret-key",
        "on_missing_protection": "warn",
    }
    put(opened := open_store(store), origin.snapshot.read_bytes(), origin.snapshot.name)
    opened.write_manifest(origin.snapshot.name, json.loads(origin.snapshot.with_suffix(".snap.json").read_text()))
    login = {"auth_method": "approle", "role_id": origin.seed.recovery.role_id}
    variables = {
        "vault_recovery_store": store,
        "vault_recovery_ca_cert": str(origin.cluster.ca_file),
        "vault_recovery_auth": {**login, "secret_id": origin.seed.recovery.secret_id},
        "vault_recovery_canaries": [origin.seed.canary],
    }
    (directory / "write.yml").write_text(WRITE_KIT)
    playbook = Playbook({"given": variables}, directory / "first", origin.inventory, str(directory / "write.yml"))
    playbook.env = {"KIT_PASSWORD": PASSWORD}
    written = playbook.run("-vvv")
    assert written.rc == 0, written.output[-5000:]
    assert not [one for one in (PASSWORD, store["secret_key"], origin.seed.recovery.secret_id) if one in written.output]
    shutil.unpack_archive(shutil.make_archive(directory / "kit", "zip", playbook.cwd / "kit"), directory / "moved kit")
    shutil.rmtree(playbook.cwd)
    return directory / "moved kit"


def run_in_kit(kit, command, *answers):
    """Run ansible-playbook with an empty home directory, and type each answer after its prompt."""
    (home := kit.with_name("home")).mkdir(exist_ok=True)
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    env = {"PATH": path, "HOME": str(home), "LANG": "C.UTF-8", "TERM": "xterm", "PYTHONUNBUFFERED": "1"}
    env["ANSIBLE_VERBOSITY"] = "3"
    keyboard, terminal = os.openpty()
    # The first terminal that a new session opens becomes its controlling terminal.
    shell = ["sh", "-c", f'exec "$@" <>{os.ttyname(terminal)}', "sh"]
    with (log_file := kit.with_name("output")).open("wb") as log:
        process = spawn([*shell, *ansible_playbook(), *command.split()], log, env=env, cwd=kit)
    run, screen = Run(process, log_file, kit / "vault-recovery"), bytearray()

    def is_answered(prompt, text):
        while select.select([keyboard], [], [], 0)[0]:
            screen.extend(os.read(keyboard, 4096))
        if prompt.encode() in screen:
            return os.write(keyboard, f"{text}\r".encode())
        _before, is_asked, after = run.output.partition(prompt)
        assert is_asked or process.poll() is None, run.output[-5000:]
        if is_asked and "TASK [" not in after and "PLAY RECAP" not in after:
            # Ansible discards the input that arrives just after the prompt of a task.
            os.write(keyboard, f"{text}\r".encode())
            return False
        return is_asked

    try:
        for prompt, text in answers:
            wait_for(prompt, lambda prompt=prompt, text=text: is_answered(prompt, text), 120)
        finished = run.finish()
    finally:
        if process.poll() is None:
            run.kill_all()
        os.close(keyboard)
        os.close(terminal)
    assert finished.rc == 0, finished.output[-5000:]
    assert PASSWORD not in finished.output
    return finished


def type_shares(origin, prompt="Enter the key shares"):
    return prompt, " ".join(origin.keys[: origin.threshold])


def test_a_moved_kit_recovers_the_cluster_without_an_argument(lab, tmp_path, request):
    origin = make_origin(lab, "kit", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.destroy)
    kit = write_kit(lab, origin, tmp_path)
    files = [file.read_text() for file in kit.rglob("*") if file.is_file()]
    assert not [text for text in (ROOT, sys.prefix, tmp_path, origin.cluster.ca_file) if str(text) in "".join(files)]
    origin.cluster.wipe_and_start()

    finished = run_in_kit(kit, "recover-vault.yml", TYPED_PASSWORD, type_shares(origin))

    assert finished.record["status"] == "recovered"
    assert origin.cluster.client(token=origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    assert not [key for key in origin.keys if key in finished.output + finished.record_file.read_text()]
    assert f"task path: {kit}/collections/" in finished.output
    assert f"task path: {ROOT}" not in finished.output
