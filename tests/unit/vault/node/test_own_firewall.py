# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a host's firewall in simulated listings of nft and iptables-save."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.firewall import has_own_firewall


def table(name, hook, policy, rule=""):
    head = f"type filter hook {hook} priority 0; policy {policy};"
    return f"table {name} {{\n\tchain c {{\n\t\t{head}\n\t\t{rule}\n\t}}\n}}\n"


@pytest.mark.parametrize(
    ("nft", "iptables", "expected"),
    [
        ("", "", False),
        (table("inet filter", "input", "accept") + table("ip docker", "forward", "drop"), "", False),
        (table("inet custodes_fence", "input", "accept", "ip saddr 192.0.2.1 drop"), "", False),
        (table("inet filter", "input", "drop"), "", True),
        (table("inet firewalld", "input", "accept", "reject with icmpx admin-prohibited"), "", True),
        ("", ":INPUT ACCEPT [0:0]\n:FORWARD DROP [0:0]\n-A INPUT -i lo -j ACCEPT\n", False),
        ("", ":INPUT DROP [0:0]\n", True),
        ("", "-A INPUT -j ufw-before-input\n", True),
    ],
)
def test_only_rules_that_can_refuse_incoming_packets_count(nft, iptables, expected):
    assert has_own_firewall(lambda command: Completed(0, nft if command[0] == "nft" else iptables)) is expected
