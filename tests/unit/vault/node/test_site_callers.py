# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The addresses that are connected to a node's Raft port. The output of ss is simulated."""

from types import SimpleNamespace

from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import site_tasks


def test_callers_are_spelled_as_resolved_addresses(monkeypatch):
    peers = ("192.0.2.1:4", "[::ffff:192.0.2.2]:4", "[2001:db8::1]:4", "[fe80::1]%eth0:4", "127.0.0.1:4")
    output = Completed(0, "".join(f"0  0  *:9201  {peer}\n" for peer in peers))
    node = SimpleNamespace(
        result={"cluster_address": "b1:9201"}, run=lambda command: {"sport = :9201": output}[command[-1]]
    )
    monkeypatch.setattr(site_tasks, "is_own", "127.0.0.1".__eq__)
    assert site_tasks.SiteNode._list_callers(node) == ["192.0.2.1", "192.0.2.2", "2001:db8::1", "fe80::1"]
