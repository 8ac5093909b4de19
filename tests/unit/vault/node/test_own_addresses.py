# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The networks to which a secret ID is bound. /proc and the resolver are simulated."""

from __future__ import annotations

import socket

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import own_addresses

FILES = {
    "fib_trie": "".join(f"|-- {one}\n  /32 host LOCAL\n" for one in ("127.0.0.1", "192.0.2.7", "198.51.100.9")),
    "if_inet6": "20010db8000000000000000000000002 04 80 00 82 eth0\nfe800000000000000000000000000001 04 40 20 80 eth0",
    "route": "Iface\ntun0 00000000 00000000 1 0 0 0 00000000\neth0 000200C0 00000000 1 0 0 0 00FFFFFF\n"
    "eth0 006433C6 010200C0 3 0 0 0 00FFFFFF",
}
SUBNETS = ["127.0.0.1", "192.0.2.0/24", "198.51.100.9", "2001:db8::/64"]


@pytest.mark.parametrize(
    ("resolved", "expected"),
    [(["192.0.2.7"], SUBNETS), (["127.0.1.1"], SUBNETS), (["192.0.2.7", "192.0.2.8"], []), (None, [])],
)
def test_only_a_name_of_this_host_alone_gives_its_subnets(monkeypatch, resolved, expected):
    def resolve(_name, _port):
        if resolved is None:
            raise socket.gaierror
        return [(0, 0, 0, "", (address, 0)) for address in resolved]

    monkeypatch.setattr(own_addresses, "_read", FILES.get)
    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    assert own_addresses.list_source_networks("https://vault-1.example.com:8200") == expected
