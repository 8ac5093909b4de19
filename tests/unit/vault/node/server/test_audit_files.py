# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The audit files of a running server. The test's own process simulates the server."""

import os
from contextlib import ExitStack

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import audit_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess

ENTRY = '{"auth":{},"request":{"id":"1","operation":"read"},"type":"request"}\n'


def test_only_declared_files_and_open_files_with_entries_count(tmp_path):
    (config := tmp_path / "bao.hcl").write_text(
        'audit "file" "main" { options { file_path = "/srv/declared.log" } }\n'
        'audit "file" "out" { options { file_path = "stdout" } }\n'
    )
    server = ServerProcess(os.getpid(), os.geteuid(), [os.getegid()], ["bao", "server", f"-config={config}"], {}, "/")
    files = {
        "requests.json": (ENTRY, "a"),
        "rotated-audit.log": ("", "a"),
        "server.log": ('{"@level":"info","@message":"audit enabled"}\n', "a"),
        "raft.db": (ENTRY, "r+"),
        "deleted.log": (ENTRY, "a"),
    }
    with ExitStack() as stack:
        for name, (text, mode) in files.items():
            (tmp_path / name).write_text(text)
            stack.enter_context((tmp_path / name).open(mode))
        (tmp_path / "deleted.log").unlink()
        found = audit_files.list_audit_files(server)
    assert set(found) == {"/srv/declared.log", f"{tmp_path}/requests.json", f"{tmp_path}/rotated-audit.log"}


def test_a_server_of_a_local_user_counts_only_with_a_unit(monkeypatch):
    servers = [ServerProcess(pid, uid, [], ["vault", "server"], {}) for pid, uid in ((1, 0), (2, 54321), (3, 54321))]
    monkeypatch.setattr(audit_files, "list_servers", lambda: servers)
    monkeypatch.setattr(audit_files, "find_unit", lambda server, _run: "vault" if server.pid == 3 else "")
    assert [server.pid for server in audit_files.list_services(None)] == [1, 3]
