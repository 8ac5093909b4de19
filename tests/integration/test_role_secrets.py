# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that roles refuse secrets for files that other users can read, and keep them out of the -vvv output."""

from __future__ import annotations

import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import yaml
from lab.archives import write_archive
from lab.playbook import Playbook
from unit.planted_secrets import SECRET


def include(role: str, tasks: str) -> dict[str, Any]:
    """Return a block that runs a task file of a role, and continues if a task fails."""
    task = {"ansible.builtin.include_role": {"name": f"custodes.security_dr.{role}", "tasks_from": tasks}}
    return {"block": [task], "rescue": [{"ansible.builtin.debug": {"msg": "refused"}}]}


def test_roles_refuse_inline_secrets_and_follow_no_redirect(tmp_path: Path) -> None:
    paths = []

    class Redirect(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            paths.append(self.path.partition("?")[0])
            self.send_response(302)
            self.send_header("Location", "/elsewhere")
            self.end_headers()

    tasks = [
        include("vault_snapshot", "kubernetes"),
        include("dr_drill", "schedule"),
        include("fluent_bit", "install"),
        include("vault_server", "unpack"),
    ]
    playbook, manifest = tmp_path / "play.yml", tmp_path / "cronjob.yml"
    # These two task files would change this machine if they did not refuse, so they run in check mode.
    tasks[1]["check_mode"] = tasks[2]["check_mode"] = True
    playbook.write_text(yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    with HTTPServer(("127.0.0.1", 0), Redirect) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        variables = {
            "vault_snapshot_kubernetes_image": "image",
            "vault_snapshot_kubernetes_manifest": str(manifest),
            "vault_snapshot_vault": {"url": "https://127.0.0.1:1", "role_id": "role", "secret_id": SECRET},
            "vault_snapshot_destinations": [{"type": "s3", "bucket": "bucket", "secret_key": SECRET}],
            "dr_drill_schedule_command": ["/bin/true", "-e", f"vault_token={SECRET}"],
            "fluent_bit_repository": f"https://user:{SECRET}@127.0.0.1:1",
            "vault_server_install_method": "archive",
            "vault_server_archive": f"http://127.0.0.1:{server.server_port}/vault.zip?token={SECRET}",
            "vault_server_checksum": f"sha256:{'0' * 64}",
        }
        try:
            finished = Playbook(variables, tmp_path / "run", None, str(playbook)).run("-vvv", "--diff")
        finally:
            server.shutdown()
    assert SECRET not in finished.output
    for message in (
        "would contain the secrets in destinations.secret_key, vault.secret_id",
        "dr_drill_schedule_command contains a secret",
        "fluent_bit_repository contains credentials",
        "Status code was 302",
    ):
        assert message in finished.flat_output, finished.output
    assert (paths, manifest.exists()) == (["/vault.zip"], False)


def test_a_failed_start_command_shows_its_reason_but_not_the_command(tmp_path: Path) -> None:
    playbook = tmp_path / "play.yml"
    start = {"host": "localhost", "name": "start", "options": {}}
    request = {"vault_quorum_result": {"request": {"title": "Start", "operations": [start]}}}
    play = {
        "hosts": "localhost",
        "gather_facts": False,
        "vars": request,
        "tasks": [include("vault_quorum", "on_hosts")],
    }
    playbook.write_text(yaml.safe_dump([play]))
    variables = {
        "ansible_become": False,
        "ansible_connection": "local",
        "vault_recovery_start_command": f": unrecognized; printf 'unit is masked \\033[2J %s' {SECRET} >&2; exit 5",
    }
    finished = Playbook(variables, tmp_path / "run", None, str(playbook)).run("-vvvv")
    for text in (SECRET, "unrecognized", "\x1b[2J"):
        assert text not in finished.output
    assert "failed with status 5: unit is masked \\x1b[2J (hidden)" in finished.flat_output, finished.output


def test_roles_refuse_mistakes_without_quoting_them(tmp_path: Path) -> None:
    tasks = [
        include("vault_snapshot", "kubernetes"),
        include("fluent_bit", "indices"),
        include("monitoring_rules", "check_rule_settings"),
    ]
    playbook = tmp_path / "play.yml"
    playbook.write_text(yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))
    variables = {
        "vault_snapshot_kubernetes_image": "image",
        "vault_snapshot_kubernetes_manifest": str(tmp_path / "cronjob.yml"),
        "vault_snapshot_heartbeat": {f"url:https://hc/{SECRET}": None},
        "fluent_bit_indices": [{"url": "https://127.0.0.1:1", f"password:{SECRET}": None}],
        "monitoring_rules_labels": {"note": "first line\ns." + "Ab1" * 8},
    }
    finished = Playbook(variables, tmp_path / "run", None, str(playbook)).run("-vvv")
    assert SECRET not in finished.output
    for message in ("has no value", "or an unknown option", "Cannot write the rules"):
        assert message in finished.flat_output, finished.output


def test_escrow_does_not_copy_from_a_shared_directory(tmp_path: Path) -> None:
    (shared := tmp_path / "shared").mkdir()
    shared.chmod(0o777)
    write_archive(shared / "prod-20261124T020000Z.snap")
    (link := tmp_path / "own.snap").symlink_to(shared / "prod-20261124T020000Z.snap")
    inventory = tmp_path / "inventory.yml"
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    inventory.write_text(yaml.safe_dump({"all": {"hosts": {"escrow": host}}}))
    variables = {
        "vault_escrow_snapshot": str(link),
        "vault_escrow_host": "escrow",
        "vault_key_shares": ["ab" * 33],
    }
    finished = Playbook(variables, tmp_path / "run", inventory, "playbooks/escrow_vault_snapshot.yml").run()
    assert "another user can write to its directory" in finished.flat_output, finished.output
