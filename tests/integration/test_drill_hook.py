# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a webhook cannot stop a drill."""

from __future__ import annotations

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from lab.playbook import ROOT, Playbook

HOOK = ROOT / "roles/dr_drill/tasks/hook.yml"


class HeaderHandler(BaseHTTPRequestHandler):
    """Respond with the header that the path names."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header(self.path[1:], "data")
        self.end_headers()


def test_response_headers_do_not_stop_the_drill(tmp_path: Path) -> None:
    with HTTPServer(("127.0.0.1", 0), HeaderHandler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        tasks = [
            {"import_tasks": str(HOOK), "vars": {"__dr_drill_hook": {"url": f"{url}/{header}", "body": {}}}}
            for header in ("Ansible-Facts", "Unreachable", "Ansible-Stats")
        ]
        variables = {"ansible_python_interpreter": sys.executable}
        play = {"hosts": "localhost", "gather_facts": False, "vars": variables, "tasks": tasks}
        (tmp_path / "play.yml").write_text(json.dumps([play]))
        run = Playbook({}, tmp_path / "run", None, str(tmp_path / "play.yml")).run()
        server.shutdown()
    assert run.rc == 0, run.output
    assert "request failed with status" not in run.output
