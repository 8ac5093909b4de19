# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the rules of the built-in fault. Its commands and the resolver are simulated, so nft never runs."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import unreachable_fault as module
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.unreachable_fault import (
    unreachable_fault,
)
from unit.fake_systemd import answer

NFT = "/simulated/nft"
IPS = {"loki": ["127.0.0.7", "::1"], "ca": ["127.0.0.8"]}


@pytest.fixture(autouse=True)
def _simulate_the_host(monkeypatch):
    monkeypatch.setattr(module, "find_nft", lambda: NFT)
    monkeypatch.setattr(module, "resolve_name", IPS.get)


def test_the_rules_reset_only_the_port_of_each_ip_address():
    fault = unreachable_fault("logs", ["loki:3100", "https://ca"]).prepare(answer(), ())
    statements = fault.inject[1].split("; add ")
    rules = [statement.partition(" output ")[2] for statement in statements if statement.startswith("rule")]
    assert rules == [
        "ip daddr 127.0.0.7 tcp dport 3100 reject with tcp reset",
        "ip6 daddr ::1 tcp dport 3100 reject with tcp reset",
        "ip daddr 127.0.0.8 tcp dport 443 reject with tcp reset",
    ]


def test_the_rollback_deletes_the_only_table_that_the_fault_changes():
    fault = unreachable_fault("host-detection", ["loki:3100"]).prepare(answer(), ())
    table = "custodes_drill_host_detection"
    assert fault.rollback == [NFT, "delete", "table", "inet", table]
    assert all(f" inet {table}" in statement for statement in fault.inject[1].split("; add "))


def test_the_preparation_only_checks():
    commands = []

    def run(argv):
        commands.append(argv)
        return Completed(0, "")

    fault = unreachable_fault("logs", ["loki:3100"]).prepare(run, ())
    assert commands == [fault.check, [NFT, "--check", fault.inject[1]]]


def test_an_address_that_is_already_unreachable_is_refused():
    def run(argv):
        return Completed(0, "") if argv[0] == NFT else Completed(1, "Connection refused")

    with pytest.raises(DrillError, match="Connection refused"):
        unreachable_fault("logs", ["loki:3100"]).prepare(run, ())


def test_a_kernel_that_refuses_the_rules_is_reported():
    def run(argv):
        return Completed(1, "Operation not supported") if argv[0] == NFT else Completed(0, "")

    with pytest.raises(DrillError, match="Operation not supported"):
        unreachable_fault("logs", ["loki:3100"]).prepare(run, ())


def test_a_host_without_nft_is_refused(monkeypatch):
    monkeypatch.setattr(module, "find_nft", lambda: "")
    with pytest.raises(DrillError, match="nftables"):
        unreachable_fault("logs", ["loki:3100"]).prepare(answer(), ())


@pytest.mark.parametrize("addresses", [[], ["loki"], ["loki:3100", "ca:port"], ["loki:3100; flush ruleset"]])
def test_an_invalid_address_is_refused(addresses):
    with pytest.raises(DrillError, match="HOST:PORT"):
        unreachable_fault("logs", addresses)
