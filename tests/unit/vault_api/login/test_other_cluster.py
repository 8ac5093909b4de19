# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The shell's token goes only to the cluster of VAULT_ADDR. The servers are simulated on loopback."""

import http.server
import json
import socket
import threading
from contextlib import ExitStack, nullcontext

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultAuthError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth

CLUSTERS = {"node": "prod", "balancer": "prod", "staging": "staging", "sealed": None}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.tokens.append(self.headers.get("X-Vault-Token"))
        body = json.dumps({"cluster_id": self.server.cluster_id}).encode()
        self.send_response(200 if self.server.cluster_id else 503)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def tokens():
    """The token of each request that any server has got."""
    return []


@pytest.fixture
def urls(tokens, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / ".vault-token").write_text("saved")
    with ExitStack() as stack:
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        addresses = {"unset": "", "down": f"http://127.0.0.1:{closed.getsockname()[1]}"}
        for name, cluster_id in CLUSTERS.items():
            server = stack.enter_context(http.server.HTTPServer(("127.0.0.1", 0), Handler))
            server.cluster_id, server.tokens = cluster_id, tokens
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            stack.callback(server.shutdown)
            addresses[name] = f"http://127.0.0.1:{server.server_port}"
        yield addresses


@pytest.mark.parametrize(
    ("shell", "variables", "options", "token", "requests"),
    [
        ("staging", {"VAULT_TOKEN": "exported"}, {}, None, 2),
        ("staging", {}, {"auth_method": "token"}, None, 2),
        ("staging", {}, {"token": "own"}, "own", 0),
        ("staging", {}, {"token_file": ".vault-token"}, "saved", 0),
        ("balancer", {}, {}, "saved", 2),
        ("sealed", {}, {}, "saved", 2),
        ("down", {}, {}, "saved", 1),
        ("node", {}, {}, "saved", 0),
        ("unset", {}, {}, "saved", 0),
    ],
)
def test_a_login_refuses_only_the_token_of_another_cluster(urls, tokens, shell, variables, options, token, requests):
    client = VaultClient(Connection(urls["node"]))
    with nullcontext() if token else pytest.raises(VaultAuthError, match="another cluster"):
        auth.authenticate(client, options, {"VAULT_ADDR": urls[shell], **variables})
    assert (client.token or None, tokens) == (token, [None] * requests)
