# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restore a snapshot with one audit device on an isolated node. The origin, too, runs in a sandbox without a route."""

from __future__ import annotations

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RestoredNodeError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import SNAPSHOT_API
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.bubblewrap import Sandbox
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node import open_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import get_passport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal
from lab.binaries import vault_binary
from lab.debian import install_programs
from lab.restored import deny_capabilities, restore

NAME = "store/vault-20260101T000000Z.snap"
TCP = {"address": "127.0.0.1:9090"}
RARE = {
    "name": ("socket", {"address": "logs.invalid:9090"}),
    "udp": ("socket", {"address": "192.0.2.7:514", "socket_type": "udp"}),
    "ipv6": ("socket", {"address": "[2001:db8::7]:9090"}),
    "unix": ("socket", {"address": "/run/logs/audit.sock", "socket_type": "unix"}),
    "abstract": ("socket", {"address": "@audit", "socket_type": "unixgram"}),
    "unix-in-usr": ("socket", {"address": "/usr/local/custodes-lab/audit.sock", "socket_type": "unix"}),
    "unix-in-dev": ("socket", {"address": "/dev/custodes-lab", "socket_type": "unix"}),
    "syslog": ("syslog", {}),
    "file": ("file", {"file_path": "/srv/logs/audit.log"}),
    "file-in-usr": ("file", {"file_path": "/usr/local/custodes-lab/audit.log"}),
}


def take_snapshot(directory, kind, options):
    """Store a snapshot without a manifest, and return the key shares. The origin gets its target as from a manifest."""
    (directory / "store").mkdir()
    install_programs({"bwrap": "bubblewrap"}, "Restored nodes")
    origin = NodeOptions(vault_binary=str(vault_binary()), extra_config="unsafe_allow_api_audit_creation = true")
    with open_node(origin, Seal("shamir"), {}, directory / "origin") as node:
        node._sandbox.discard_audit_logs([options])
        keys, client = node.start_empty(get_passport({})), node.admin
        client.request("PUT", "sys/audit/only", json={"type": kind, "options": options})
        with client.download(SNAPSHOT_API, 60) as chunks:
            (directory / NAME).write_bytes(b"".join(chunks))
    return keys["unseal_keys_b64"]


def read_devices(directory, shares):
    options = {"vault_binary": str(vault_binary()), "work_directory": str(directory / "work"), "restore_timeout": 60}
    with restore(directory / "store", key_shares=shares, **options) as client:
        return client.request("GET", "sys/audit")["data"]


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        pytest.param("socket", TCP, id="tcp"),
        *(pytest.param(*case, id=name, marks=pytest.mark.vault) for name, case in RARE.items()),
    ],
)
def test_the_node_serves_requests_without_a_manifest(tmp_path, kind, options):
    shares = take_snapshot(tmp_path, kind, options)
    assert read_devices(tmp_path, shares)["only/"]["type"] == kind


@pytest.mark.both_products
def test_the_node_writes_its_audit_file_with_a_simulated_apparmor_profile(tmp_path, monkeypatch):
    shares = take_snapshot(tmp_path, *RARE["file"])
    monkeypatch.setenv("PATH", f"{deny_capabilities(tmp_path)}:{os.environ['PATH']}")
    assert read_devices(tmp_path, shares)["only/"]["type"] == "file"


def test_the_error_names_a_target_that_the_node_cannot_get(tmp_path, monkeypatch):
    shares = take_snapshot(tmp_path, "socket", TCP)
    monkeypatch.setattr(Sandbox, "provide", lambda *_arguments: False)
    with pytest.raises(RestoredNodeError, match=f"audit device .* tcp socket {TCP['address']}"):
        read_devices(tmp_path, shares)
