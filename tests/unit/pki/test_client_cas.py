# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the check of the client CAs that servers name, with OpenSSL as the server."""

from __future__ import annotations

import itertools
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificate_request import (
    Handshake,
    Observation,
    observe,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.client_cas import Verdict, identify_cas, judge
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.client_check import ClientCheck, Request, Stage
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.distinguished_names import normalize_name
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import Endpoint
from lab.mutual_tls import MutualTlsServer
from OpenSSL import SSL
from unit.closed_port import CLOSED
from unit.pki.test_chain import make_cert

OLD, NEW, OTHER = (make_cert(name, ca=True) for name in ("old", "new", "other"))
NAMESAKE = make_cert("OLD", ca=True)
INTERMEDIATE = make_cert("intermediate", OLD, ca=True)
OLD_CHAIN = (make_cert("server", INTERMEDIATE), INTERMEDIATE)
ENDPOINT = Endpoint("127.0.0.1", int(CLOSED.rpartition(":")[2]))
REQUEST = Request([ENDPOINT], Stage.TRUSTED, OLD.pem.decode(), NEW.pem.decode(), wait=3)


def observe_server(directory, client_cas, protocol=None, chain=OLD_CHAIN):
    file, ca_file = directory / "server.pem", directory / "clients.pem"
    file.write_bytes(chain[0].key_pem + b"".join(entry.pem for entry in chain))
    ca_file.write_bytes(b"".join(ca.pem for ca in client_cas or ()))
    with MutualTlsServer(file, None if client_cas is None else ca_file, protocol) as server:
        return observe(Endpoint("127.0.0.1", server.port), 30)


def find_verdict(observation, old, new):
    cas = identify_cas(old.pem.decode() if old else "", new.pem.decode() if new else "", [observation])
    return judge(observation, cas).verdict


@pytest.mark.parametrize("protocol", [SSL.TLS1_2_VERSION, SSL.TLS1_3_VERSION])
@pytest.mark.parametrize("old", [OLD, None], ids=["rotation", "lost root"])
@pytest.mark.parametrize(
    ("client_cas", "new", "verdict"),
    [
        (None, NEW, Verdict.NOT_ASKED),
        ([], NEW, Verdict.UNKNOWN),
        ([OLD], NEW, Verdict.LACKS_NEW_ROOT),
        ([OLD, OTHER], NEW, Verdict.LACKS_NEW_ROOT),
        ([OLD, NEW], NEW, Verdict.NAMES_NEW_ROOT),
        ([NEW], NEW, Verdict.NAMES_NEW_ROOT),
        ([OTHER], NEW, Verdict.UNKNOWN),
        ([INTERMEDIATE], NEW, Verdict.LACKS_NEW_ROOT),
        ([INTERMEDIATE, NEW], NEW, Verdict.NAMES_NEW_ROOT),
        ([INTERMEDIATE, OTHER], NEW, Verdict.UNKNOWN),
        ([OLD], NAMESAKE, Verdict.UNKNOWN),
        ([OLD, NAMESAKE], NAMESAKE, Verdict.UNKNOWN),
        ([OLD], None, Verdict.LACKS_NEW_ROOT),
    ],
)
def test_verdict_follows_the_named_cas(tmp_path, protocol, old, client_cas, new, verdict):
    assert find_verdict(observe_server(tmp_path, client_cas, protocol), old, new) is verdict


def test_both_protocols_are_read(tmp_path):
    handshakes = observe_server(tmp_path, [OLD]).handshakes
    assert [(entry.protocol, len(entry.client_cas)) for entry in handshakes] == [("TLSv1.3", 1), ("TLSv1.2", 1)]


@pytest.mark.parametrize(
    ("client_cas", "old", "verdict"),
    [
        ([OLD], OLD, Verdict.LACKS_NEW_ROOT),
        ([NEW], OLD, Verdict.NAMES_NEW_ROOT),
        ([OLD], None, Verdict.UNKNOWN),
        ([make_cert("new", ca=True)], None, Verdict.UNKNOWN),
    ],
)
def test_resumed_run_after_the_server_was_reissued(tmp_path, client_cas, old, verdict):
    observation = observe_server(tmp_path, client_cas, chain=[make_cert("server", NEW)])
    assert find_verdict(observation, old, NEW) is verdict


def test_string_type_of_a_name_does_not_matter():
    printable = bytes.fromhex("300d310b3009060355040313024341")
    bmp = bytes.fromhex("300f310d300b06035504031e0400630061")
    organization = bytes.fromhex("300d310b3009060355040a13024341")
    assert normalize_name(printable) == normalize_name(bmp) != normalize_name(organization)


def naming(*cas):
    names = frozenset(normalize_name(ca.certificate.subject.public_bytes()) for ca in cas)
    return Observation(ENDPOINT, (Handshake("TLSv1.3", names, ()),))


def run_check(request, *observations):
    """Return the summary and the warnings. The last observation repeats, and the clock is simulated."""
    answers = itertools.chain(observations, itertools.repeat(observations[-1]))
    warnings, sleeps = [], []
    check = ClientCheck(warnings.append, lambda _endpoints: [next(answers)], lambda: sum(sleeps), sleeps.append)
    return check.run(request), warnings


def test_the_worse_protocol_counts():
    observation = Observation(ENDPOINT, naming().handshakes + naming(OLD).handshakes)
    assert find_verdict(observation, OLD, NEW) is Verdict.LACKS_NEW_ROOT


@pytest.mark.parametrize("stage", [Stage.TRUSTED, Stage.REISSUED])
@pytest.mark.parametrize("later", [naming(OLD), Observation(ENDPOINT, (), "It is unreachable.")])
def test_missing_root_stops_the_run(stage, later):
    with pytest.raises(CaError, match=f"{CLOSED} .*CN=old.*trust_store_bundles"):
        run_check(replace(REQUEST, stage=stage), naming(OLD), later)


def test_check_waits_for_a_reload():
    summary, warnings = run_check(REQUEST, naming(OLD), naming(OLD), naming(OLD, NEW))
    assert (summary.startswith("1 of 1 "), warnings) == (True, [])


def test_check_mode_only_warns():
    _summary, (warning,) = run_check(replace(REQUEST, stage=Stage.PLANNED), naming(OLD), naming(OLD, NEW))
    assert CLOSED in warning
    assert "trust_store_bundles" in warning


def test_unreachable_endpoint_is_reported_as_unknown():
    warnings = []
    summary = ClientCheck(warnings.append).run(REQUEST)
    assert summary.startswith("0 of 1 ")
    assert CLOSED in warnings[0]
    assert warnings[0] in summary
