# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test SPIRE authorities against a simulated spire-server that follows the SPIRE documentation."""

from __future__ import annotations

import base64
import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.ca.certificates import subject_key_id
from ansible_collections.custodes.security_dr.plugins.module_utils.ca.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.ca.spire import Spire
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from lab.pki import Authority


class Server:
    """Simulated spire-server with authority slots, and a bundle of roots indexed by subject key ID."""

    def __init__(self, directory: Path) -> None:
        self.roots: dict[str, dict[str, Any]] = {}
        self.commands: list[str] = []
        self.slots: dict[str, dict[str, str]] = {}
        self.ignores_changes = False
        self._directory = directory
        self.slots["active"] = self.authority("first")

    def authority(self, name: str) -> dict[str, str]:
        pem = Authority(self._directory / name, name).ca_file.read_text()
        key = subject_key_id(pem, name)
        der = x509.load_pem_x509_certificate(pem.encode()).public_bytes(Encoding.DER)
        self.roots[key] = {"asn1": base64.b64encode(der).decode(), "tainted": False}
        return {"authority_id": key, "expires_at": "1001"}

    def __call__(self, command: Sequence[str]) -> tuple[int, str, str]:
        assert command[0] == "spire-server"
        args = [arg for arg in command[1:] if arg not in ("-output", "json", "-socketPath", "/s")]
        text = " ".join(args)
        self.commands.append(text)
        if text == "bundle show":
            return self.response({"trust_domain": "spiffe://x", "x509_authorities": list(self.roots.values())})
        if text != "localauthority x509 show" and not self.ignores_changes:
            self.change(args[2], args[-1])
        return self.response(self.slots)

    def change(self, verb: str, key: str) -> None:
        if verb == "prepare":
            self.slots["prepared"] = self.authority("second")
        elif verb == "activate":
            self.slots["old"], self.slots["active"] = self.slots["active"], self.slots.pop("prepared")
        elif verb == "taint":
            self.roots[key]["tainted"] = True
        else:
            assert self.roots.pop(key)["tainted"]

    @staticmethod
    def response(data: Any) -> tuple[int, str, str]:
        return 0, json.dumps(data), ""


@pytest.fixture
def server(tmp_path: Path) -> Server:
    return Server(tmp_path)


def list_changes(server: Server) -> list[str]:
    return [command.split()[2] for command in server.commands if not command.endswith("show")]


def test_rotation_is_idempotent(server: Server) -> None:
    spire = Spire(server, socket="/s")
    first = server.slots["active"]["authority_id"]
    assert spire.prepare(dry_run=True) == (None, True)
    second, created = spire.prepare()
    assert second is not None
    assert created
    assert spire.prepare() == (second, False)
    assert [issuer["state"] for issuer in spire.describe_issuers()] == ["active", "standby"]
    assert [spire.activate(second, dry_run=True), spire.activate(second), spire.activate(second)] == [True, True, False]
    assert [issuer["state"] for issuer in spire.describe_issuers()] == ["active", "old"]
    assert [spire.retire(first, dry_run=True), spire.retire(first), spire.retire(first)] == [True, True, False]
    assert list_changes(server) == ["prepare", "activate", "taint", "revoke"]
    issuers = spire.describe_issuers()
    assert [(issuer["id"], issuer["subject"]) for issuer in issuers] == [(second, "CN=second"), (first, None)]


def test_interrupted_between_taint_and_revoke(server: Server) -> None:
    spire = Spire(server)
    first = server.slots["active"]["authority_id"]
    second, _created = spire.prepare()
    spire.activate(str(second))
    server.roots[first]["tainted"] = True
    assert spire.retire(first)
    assert list_changes(server)[2:] == ["revoke"]


def test_invalid_changes_of_state_fail(server: Server) -> None:
    spire = Spire(server)
    first = server.slots["active"]["authority_id"]
    with pytest.raises(CaError, match="was not revoked because it is the active authority"):
        spire.retire(first)
    with pytest.raises(CaError, match="is not the prepared one"):
        spire.activate("other")
    second, _created = spire.prepare()
    with pytest.raises(CaError, match="was not revoked because it is the prepared authority"):
        spire.retire(str(second))
    spire.activate(str(second))
    server.slots["old"]["upstream_authority_subject_key_id"] = "up"
    with pytest.raises(CaError, match="spire-server upstreamauthority"):
        spire.retire(first)
    assert list_changes(server) == ["prepare", "activate"]


def test_change_without_effect_fails(server: Server) -> None:
    spire = Spire(server)
    first = server.slots["active"]["authority_id"]
    server.ignores_changes = True
    with pytest.raises(CaError, match="does not list it as prepared"):
        spire.prepare()
    server.ignores_changes = False
    second = str(spire.prepare()[0])
    server.ignores_changes = True
    with pytest.raises(CaError, match="shows another one as active"):
        spire.activate(second)
    server.ignores_changes = False
    spire.activate(second)
    server.ignores_changes = True
    with pytest.raises(CaError, match="still in the bundle"):
        spire.retire(first)


@pytest.mark.parametrize(
    ("response", "message"),
    [
        (
            (1, "", "Error: rpc error: code = Unavailable\n"),
            "exited with 1: Error: rpc.*on the SPIRE server's host",
        ),
        ((127, "", ""), "no output"),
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
def test_invalid_root_does_not_hide_the_others(server: Server, entry: Any) -> None:
    server.roots = {"bad": entry, **server.roots}
    good, bad = Spire(server).describe_issuers()
    assert (good["state"], good["error"], bad["certificate"]) == ("active", None, None)
    assert bad["error"]
    with pytest.raises(CaError):
        Spire(server).retire("bad")
