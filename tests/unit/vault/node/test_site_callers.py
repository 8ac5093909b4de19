# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The addresses that are connected to a node's Raft port, now and before the loss of their site."""

import socket

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.proc import network
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import callers, record

IPV4, MAPPED, IPV6 = "010200C0", "0000000000000000FFFF0000020200C0", "B80D0120000000000000000001000000"


@pytest.fixture(autouse=True)
def stage(tmp_path, monkeypatch):
    monkeypatch.setattr(record, "STAGE_DIRECTORY", str(tmp_path))
    return tmp_path


def test_only_established_callers_count_and_are_spelled_as_resolved_addresses(tmp_path, monkeypatch):
    rows = [(9201, peer, 4, 1) for peer in (IPV4, MAPPED, IPV6)]
    rows += [(9201, "030200C0", 4, 6), (4, "040200C0", 9201, 1), (9201, "00000000", 0, 10)]
    line = "   0: 090200C0:{:04X} {}:{:04X} {:02X} 00000000:00000000 00:00000000 00000000 100 0 7\n"
    (tmp_path / "tcp").write_text("".join(line.format(*row) for row in rows))
    monkeypatch.setattr(network, "_TCP_TABLES", [str(tmp_path / "tcp")])
    assert callers.list_callers("b1:9201") == ["192.0.2.1", "192.0.2.2", "2001:db8::1"]


def test_a_caller_is_remembered_after_its_connection_has_ended():
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = f"https://a1:{server.getsockname()[1]}"
        assert callers.list_callers(address) == []
        with socket.create_connection(server.getsockname(), 5, ("127.0.0.2", 0)), server.accept()[0]:
            callers.remember_callers(address)
    callers.remember_callers(address)
    assert callers.list_callers(address) == ["127.0.0.2"]


@pytest.mark.parametrize("content", ["{", '{"addresses": ["text"]}', '{"addresses": 1}', '{"addresses": [1]}'])
def test_a_damaged_record_does_not_stop_a_failover(stage, monkeypatch, content):
    monkeypatch.setattr(network, "_TCP_TABLES", [])
    (stage / ".raft-callers").write_text(content)
    assert callers.list_callers("") == []
