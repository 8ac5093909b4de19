# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A webhook over HTTPS that also lists what it has received. The script runs on a host.

    python3 pager.py PORT IDENTITY DIRECTORY

`POST /NAME` stores the request, or returns 403 while DIRECTORY has the file `refuse-NAME`.
`GET /received` returns the newest requests. Like a pager, it omits the alerts that Alertmanager has resolved.
"""

from __future__ import annotations

import json
import ssl
import sys
import threading
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

MAX_LISTED = 300


def list_open(arrivals):
    listed = []
    for arrival in arrivals:
        body = arrival["body"]
        if body.get("status") == "resolved":
            listed = [earlier for earlier in listed if earlier["body"].get("groupKey") != body["groupKey"]]
        else:
            listed.append(arrival)
    return listed


class Handler(BaseHTTPRequestHandler):
    def handle(self):
        # Health checks close their connections without a request.
        with suppress(ConnectionError, ssl.SSLError):
            super().handle()

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refusal = self.server.directory / f"refuse-{self.path.strip('/')}"
        if refusal.exists():
            self._respond(403, {"error": "forbidden"})
            return
        arrival = {"time": time.time(), "path": self.path, "body": json.loads(body)}
        with self.server.lock, self.server.journal.open("a") as journal:
            journal.write(json.dumps(arrival) + "\n")
        self._respond(200, {})

    def do_GET(self):
        if self.path.partition("?")[0] != "/received":
            self._respond(404, {"error": "not found"})
            return
        with self.server.lock:
            lines = self.server.journal.read_text().splitlines()
        arrivals = [json.loads(line) for line in lines[-MAX_LISTED:]]
        self._respond(200, {"arrived": list_open(arrivals)})

    def log_message(self, *_arguments):
        """Log no requests, because they would put the test alerts into the log pipeline."""

    def _respond(self, status, answer):
        content = json.dumps(answer).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        self.wfile.write(content)


class Pager(ThreadingHTTPServer):
    def __init__(self, port, directory):
        super().__init__(("0.0.0.0", port), Handler)
        self.directory = directory
        self.journal = directory / "received.jsonl"
        self.lock = threading.Lock()
        directory.mkdir(exist_ok=True)
        self.journal.touch()


def main(port, identity, directory):
    pager = Pager(int(port), Path(directory))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity)
    pager.socket = context.wrap_socket(pager.socket, server_side=True, do_handshake_on_connect=False)
    pager.serve_forever()


if __name__ == "__main__":
    main(*sys.argv[1:])
