# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test SPIRE authorities with the recorded answers of a real spire-server, and simulated time and clients."""

from __future__ import annotations

import json
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire import Spire
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire_clients import Clients
from cryptography.hazmat.primitives.serialization import Encoding
from unit.pki.spire_replay import RENEWAL_SECONDS, Replay
from unit.pki.test_endpoints import make_unreadable

SHOW = "localauthority x509 show"
LONGEST_TTL = 5400


def test_rotation_is_idempotent() -> None:
    server = Replay()
    spire, old, new = server.spire(), server.old, server.new
    assert [spire.prepare(dry_run=True), spire.prepare(), spire.prepare()] == [(None, True), (new, True), (new, False)]
    assert [issuer["state"] for issuer in spire.describe_issuers()] == ["active", "standby"]
    assert [spire.activate(new, dry_run=True), spire.activate(new), spire.activate(new)] == [True, True, False]
    assert [issuer["state"] for issuer in spire.describe_issuers()] == ["active", "old"]
    assert [spire.retire(old, dry_run=True), spire.retire(old), spire.retire(old)] == [True, True, False]
    assert list(server.changes) == ["prepare", "activate", "taint", "revoke"]
    assert [(row["id"], bool(row["subject"])) for row in spire.describe_issuers()] == [(new, True), (old, False)]


def test_activation_waits_for_every_agent_and_its_next_sync() -> None:
    server = Replay("prepare")
    server.spire().activate(server.new)
    assert server.changes["activate"] > RENEWAL_SECONDS


@pytest.mark.parametrize(("phase", "changes"), [("prepare", []), ("activate", ["taint"]), ("taint", [])])
def test_stopped_agent_is_named_even_after_its_svid_expires(phase: str, changes: list[str]) -> None:
    server = Replay(phase)
    server.stopped = {1}
    spire = server.spire()
    with pytest.raises(CaError) as raised:
        spire.activate(server.new) if phase == "prepare" else spire.retire(server.old)
    assert [server.agent_id(index) in str(raised.value) for index in range(3)] == [False, True, False]
    assert list(server.changes) == changes
    assert raised.value.fields.get("changed", False) == bool(changes)


def test_expired_and_evicted_agents_do_not_block() -> None:
    server = Replay("activate")
    server.stopped = {0, 1}
    server.agents[0]["x509svid_expires_at"] = "1000"
    server.on_sleep = lambda: server.agents.__delitem__(slice(1, None))
    spire = server.spire()
    assert spire.retire(server.old)
    assert spire.expired_agents == [server.agent_id(0)]


@pytest.mark.parametrize("expiry", [None, "0", "soon"])
def test_agent_with_an_invalid_expiry_blocks(expiry: str | None) -> None:
    server = Replay("prepare")
    server.stopped = {0}
    server.agents[0]["x509svid_expires_at"] = expiry
    with pytest.raises(CaError, match=server.agent_id(0)):
        server.spire().activate(server.new)


@pytest.mark.parametrize(("phase", "changes"), [("activate", ["taint", "revoke"]), ("taint", ["revoke"])])
def test_revocation_waits_for_the_longest_ttl_also_after_a_killed_run(phase: str, changes: list[str]) -> None:
    server = Replay(phase)
    assert server.spire().retire(server.old)
    assert list(server.changes) == changes
    assert server.changes["revoke"] > LONGEST_TTL


def test_revocation_waits_for_the_default_ttl() -> None:
    server = Replay("activate")
    server.answers["activate"]["entry show"]["entries"] = []
    server.spire().retire(server.old)
    assert 3500 < server.changes["revoke"] < LONGEST_TTL


@pytest.mark.parametrize(("dry_run", "workloads"), [(True, []), (False, []), (False, ["other:443"])])
def test_limit_shorter_than_a_ttl_fails_before_the_taint(dry_run: bool, workloads: list[str]) -> None:
    server = Replay("activate")
    with pytest.raises(CaError, match=r"spiffe://example\.org/db can be valid for 5400 s"):
        server.spire(timeout=4000, workloads=workloads, fetch=lambda _address: server.svid("activate")).retire(
            server.old, dry_run
        )
    assert not server.changes


def test_workload_that_answers_shortens_only_the_wait_for_its_own_id() -> None:
    server = Replay("activate")
    entries = server.answers["activate"]["entry show"]["entries"]
    next(entry for entry in entries if entry["x509_svid_ttl"] == LONGEST_TTL)["spiffe_id"]["path"] = "/custodes/probe"
    server.spire(workloads=["db:443"], fetch=lambda _address: server.svid("activate")).retire(server.old)
    assert 3500 < server.changes["revoke"] < LONGEST_TTL


def test_old_and_unreachable_workloads_are_named() -> None:
    server = Replay("activate")

    def fetch(address: str) -> str:
        if address == "down:1":
            raise ConnectionRefusedError("refused")
        return server.svid("fresh" if address == "old:1" else "activate")

    with pytest.raises(CaError, match=r"workloads: down:1 \(.*refused\), old:1 \(no remaining authority"):
        server.spire(workloads=["down:1", "new:1", "old:1"], fetch=fetch).retire(server.old)
    assert list(server.changes) == ["taint"]


@pytest.mark.parametrize("address", ["web", "web:x", "::1:443", "https://web:443", "web:443/x"])
def test_invalid_address_fails_before_the_taint(address: str) -> None:
    server = Replay("activate")
    with pytest.raises(CaError, match="not HOST:PORT"):
        server.spire(workloads=[address]).retire(server.old)
    assert not server.changes


def test_authority_that_leaves_its_slot_during_the_wait_is_reported() -> None:
    server = Replay("activate")
    server.on_sleep = lambda: server.answers["taint"][SHOW].pop("old")
    with pytest.raises(CaError, match=r"is tainted, but was not revoked\. It left the old slot"):
        server.spire().retire(server.old)


@pytest.mark.parametrize("phase", ["activate", "taint"])
def test_prepare_keeps_an_unrevoked_authority_in_its_slot_until_it_expires(phase: str) -> None:
    server = Replay(phase)
    with pytest.raises(CaError, match=f"still trust the old authority {server.old}"):
        server.spire().prepare(dry_run=True)
    server.elapsed = 2 * 86400
    assert server.spire().prepare(dry_run=True) == (None, True)


def test_peers_must_be_checked() -> None:
    server = Replay("prepare")
    server.answers["prepare"]["bundle list"]["bundles"] = [{"trust_domain": "peer.example"}]
    for phase in ("prepare", "activate"):
        for entry in server.answers[phase]["entry show"]["entries"]:
            entry["downstream"] = entry["spiffe_id"]["path"] == "/web"
    with pytest.raises(CaError, match=r"ask them: peer\.example, spiffe://example\.org/web\."):
        server.spire(checked_peers=["spiffe://example.org/WEB"]).activate(server.new, dry_run=True)
    assert server.spire(checked_peers=["spiffe://Peer.example", "spiffe://example.org/web"]).activate(server.new)
    with pytest.raises(CaError, match=r"ask them: spiffe://example\.org/web\."):
        server.spire().retire(server.old)


def test_id_in_the_notation_of_openssl_is_the_same_id() -> None:
    server = Replay("activate")
    old, new = (bytes.fromhex(key).hex(":").upper() for key in (server.old, server.new))
    assert not server.spire().activate(new)
    with pytest.raises(CaError, match="it is the active authority"):
        server.spire().retire(new)
    assert server.spire().retire(old)


def test_invalid_changes_of_state_fail() -> None:
    server = Replay("prepare")
    spire = server.spire()
    with pytest.raises(CaError, match="it is the prepared authority"):
        spire.retire(server.new)
    with pytest.raises(CaError, match="is not the prepared one"):
        spire.activate("abcd")
    server.answers["prepare"]["bundle show"] = server.answers["fresh"]["bundle show"]
    with pytest.raises(CaError, match="it is not in the bundle"):
        spire.activate(server.new)
    server.phase = "activate"
    with pytest.raises(CaError, match="not the ID of a SPIRE authority"):
        spire.retire("root-2027")
    with pytest.raises(CaError, match="SPIRE does not know it"):
        spire.retire(server.old[:-2])
    server.answers["activate"][SHOW]["old"]["upstream_authority_subject_key_id"] = "ab"
    with pytest.raises(CaError, match="spire-server upstreamauthority"):
        spire.retire(server.old)
    del server.answers["activate"][SHOW]["old"]
    with pytest.raises(CaError, match="in no slot of this server"):
        spire.retire(server.old)
    assert not server.changes


def test_svid_from_the_old_key_fails() -> None:
    server = Replay("prepare")
    server.answers["activate"]["x509 mint"] = server.answers["fresh"]["x509 mint"]
    for change, authority in ((Spire.activate, server.new), (Spire.activate, server.new), (Spire.retire, server.old)):
        with pytest.raises(CaError, match="a new SVID does not verify"):
            change(server.spire(), authority)
    assert list(server.changes) == ["activate"]


@pytest.mark.parametrize(
    ("phase", "message"),
    [("fresh", "does not list it as prepared"), ("prepare", "another one as active"), ("taint", "still in the bundle")],
)
def test_change_without_effect_fails(phase: str, message: str) -> None:
    server = Replay(phase)
    server.ignores_changes = True
    spire = server.spire()
    changes = {"prepare": lambda: spire.activate(server.new), "taint": lambda: spire.retire(server.old)}
    with pytest.raises(CaError, match=message):
        changes.get(phase, spire.prepare)()


@pytest.mark.parametrize("answer", [{}, {"entries": None}, {"entries": [1]}, {"entries": [{"x509_svid_ttl": "1h"}]}])
def test_unrecognized_list_is_not_an_empty_list(answer: Any) -> None:
    server = Replay("activate")
    server.answers["activate"]["entry show"] = answer
    with pytest.raises(CaError, match="entry show"):
        server.spire().retire(server.old)
    assert not server.changes


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (
            (1, "", "Error: rpc error: code = Unavailable\n"),
            "exited with 1: Error: rpc.*on the SPIRE server's host",
        ),
        ((1, "", ""), "no output"),
        ((127, "", "spire-server: No such file or directory"), "set the spire_server option"),
        ((0, "pretty text", ""), "returned no JSON object"),
        ((0, "[]", ""), "returned no JSON object"),
    ],
)
def test_unexpected_response_fails(response: tuple[int, str, str], message: str) -> None:
    with pytest.raises(CaError, match=message):
        Spire(lambda _command: response).authorities()


@pytest.mark.parametrize("roots", [None, [{}], [{"asn1": "%"}], [{"asn1": "AAAA"}], ["x"]])
def test_unexpected_bundle_fails(roots: Any) -> None:
    with pytest.raises(CaError, match="bundle show"):
        Spire(lambda _command: (0, json.dumps({"x509_authorities": roots}), "")).bundle()


@pytest.mark.parametrize("entry", [{"asn1": "AAAA"}, {}, 1])
def test_invalid_root_does_not_hide_the_others(entry: Any) -> None:
    server = Replay()
    server.answers["fresh"]["bundle show"]["x509_authorities"].insert(0, entry)
    good, bad = server.spire().describe_issuers()
    assert (good["state"], good["error"], bad["certificate"]) == ("active", None, None)
    assert bad["error"]
    with pytest.raises(CaError, match="bundle show"):
        server.spire().retire(server.new)


def test_workload_with_an_unreadable_certificate_is_named() -> None:
    unknown_tls_feature = ("1.3.6.1.5.5.7.1.24", "3003020163")
    pem = make_unreadable([unknown_tls_feature]).public_bytes(Encoding.PEM).decode()
    (problem,) = Clients(workloads=["api:443"], fetch=lambda _address: pem).ask_workloads([])[1]
    assert problem.startswith("api:443 (cannot read its SVID")
