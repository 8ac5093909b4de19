# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the PKI metrics of a backup against a simulated Vault. test_protect.py uses real servers."""

from __future__ import annotations

import re
import threading
from datetime import timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.x509 import read_crl_updates
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import pki_metrics
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ed25519
from cryptography.hazmat.primitives.serialization import Encoding
from unit.vault.backup.test_job import API, DAY, world  # noqa: F401 - fixture
from unit.vault.backup.world import NOW
from unit.vault_api.fake import URL, Answer, errors

KEY = ed25519.Ed25519PrivateKey.generate()
HOUR = timedelta(hours=1)


def name(text):
    return x509.Name.from_rfc4514_string(f"CN={text}")


def certificate(subject, issuer, days):
    builder = x509.CertificateBuilder(name(issuer), name(subject), KEY.public_key(), 1, NOW - DAY, NOW + days * DAY)
    return builder.sign(KEY, None).public_bytes(Encoding.PEM).decode()


def crl(age=HOUR, revoked=0):
    entries = [x509.RevokedCertificateBuilder(serial + 1, NOW).build() for serial in range(revoked)]
    builder = x509.CertificateRevocationListBuilder(name("ca"), NOW - age, NOW - age + 3 * DAY, [], entries)
    return builder.sign(KEY, None).public_bytes(Encoding.DER)


def to_days(timestamp):
    return (timestamp - NOW.timestamp()) / 86400


ISSUER = {"key_id": "k", "usage": "crl-signing,issuing-certificates", "leaf_not_after_behavior": "err"}
DATA = {
    "sys/mounts": {"pki/": {"type": "pki"}},
    "sys/mounts/pki/tune": {"default_lease_ttl": 86400, "max_lease_ttl": 20 * 86400},
    "pki/issuers": {"keys": ["id"], "key_info": {"id": {"is_default": True}}},
    "pki/issuer/id": {**ISSUER, "certificate": certificate("ca", "ca", 100)},
    "pki/config/crl": {"disable": False, "expiry": "72h", "auto_rebuild_grace_period": "12h"},
    "pki/roles": {"keys": ["web"]},
    "pki/roles/web": {"ttl": 0, "max_ttl": 0, "issuer_ref": "default"},
}
CRL = "pki/issuer/id/crl/der"


@pytest.fixture
def site(world, monkeypatch):  # noqa: F811
    monkeypatch.setattr(pki_metrics, "TIME_LIMIT", 600)
    for path, data in DATA.items():
        world.vault.on("GET", path, {"data": data})
    world.vault.on("GET", "pki/cert/ca_chain", {"data": {}})
    world.vault.on("GET", CRL, crl()).on("GET", "sys/auth", {"data": {}})
    return world


def change(site, path, **fields):
    site.vault.clear("GET", path).on("GET", path, {"data": {**DATA[path], **fields}})


def read(site, metric, labels=""):
    return [
        float(value)
        for value in re.findall(rf"(?m)^vault_pki_{metric}\w*{{.*{labels}.*}} (.*)", site.metrics.read_text())
    ]


@pytest.mark.parametrize(
    ("chain", "days"),
    [
        ([], 100),
        ([("middle", "root", 50), ("root", "root", 20000)], 50),
        ([("middle", "root", 500), ("root", "root", 10)], 10),
        ([("middle", "root", 500), ("root", "root", 10), ("root", "root", 70)], 70),
        ([("middle", "root", 500), ("root", "old", 500), ("old", "old", 1), ("root", "root", 80)], 80),
        ([("middle", "root", 60), ("root", "middle", 40)], 40),
    ],
)
def test_the_longest_path_of_a_chain_counts(site, chain, days):
    parents = [certificate(*one) for one in chain]
    change(site, "pki/issuer/id", certificate=certificate("ca", "middle", 100), ca_chain=parents)
    site.run()
    assert list(map(to_days, read(site, "issuer_expiry"))) == [days]


def test_the_start_of_a_crl_is_enough_and_less_is_refused():
    der = crl(DAY, revoked=500)
    assert list(map(to_days, read_crl_updates(der[:200]))) == [-1, 2]
    for size in range(60):
        with pytest.raises(ValueError, match="DER"):
            read_crl_updates(der[:size])


@pytest.mark.parametrize(
    ("path", "fields", "days"),
    [
        ("pki/roles/web", {}, 99),
        ("pki/roles/web", {"ttl": 50 * 86400}, 80),
        ("pki/roles/web", {"ttl": 50 * 86400, "max_ttl": 40 * 86400}, 60),
        ("pki/roles/web", {"not_after": (NOW + 50 * DAY).isoformat()}, 100),
        ("pki/roles/web", {"not_after": (NOW + 150 * DAY).isoformat()}, -50),
        ("pki/issuer/id", {"key_id": ""}, to_days(0)),
        ("pki/issuer/id", {"revoked": True}, to_days(0)),
        ("pki/issuer/id", {"usage": "crl-signing"}, to_days(0)),
    ],
)
def test_the_deadline_of_an_issuer(site, path, fields, days):
    change(site, path, **fields)
    site.run(name="prod")
    assert list(map(to_days, read(site, "issuer_usable_until", 'vault="prod"'))) == [days]


@pytest.mark.parametrize(
    ("is_automatic", "hours", "is_overdue"), [(False, 35, 0), (False, 37, 1), (True, 60, 0), (True, 61, 1)]
)
def test_a_crl_is_overdue_after_its_rebuild_was_due(site, is_automatic, hours, is_overdue):
    change(site, "pki/config/crl", auto_rebuild=is_automatic)
    site.vault.clear("GET", CRL).on("GET", CRL, crl(hours * HOUR))
    site.run()
    assert read(site, "crl_overdue") == [is_overdue]


@pytest.mark.parametrize("path", [*list(DATA)[1:], CRL])
@pytest.mark.parametrize(
    "answer",
    [
        Answer(403, errors("permission denied")),
        Answer(500, errors("x")),
        Answer(200, {"data": {"keys": 1, "ttl": "x"}}),
    ],
)
def test_a_failed_read_is_exported_and_does_not_fail_the_backup(site, path, answer):
    site.vault.clear("GET", path).on("GET", path, call=lambda _request: answer)
    report = site.run()
    assert (report.result, len(report.remarks)) == ("success", 1)
    assert read(site, "read_success", 'mount="pki/"') == [0]
    assert not (read(site, "issuer_usable_until") and read(site, "crl_next_update"))


def test_a_policy_for_the_snapshot_alone_is_exported_as_not_seen(world):  # noqa: F811
    assert world.run().remarks == []
    assert read(world, "read_success") == [0]


def test_a_stalled_request_does_not_hold_the_backup(site, monkeypatch):
    monkeypatch.setattr(pki_metrics, "TIME_LIMIT", 0.5)
    released, answered = threading.Event(), threading.Event()

    def stall(_request):
        released.wait(100)
        answered.set()
        return Answer(200, crl())

    site.vault.clear("GET", CRL).on("GET", CRL, call=stall)
    result, has_waited = site.run().result, answered.is_set()
    released.set()
    assert (result, has_waited) == ("success", False)
    assert 0 in read(site, "read_success")


def test_only_the_host_with_the_newest_snapshot_keeps_its_reading(site):
    site.run()
    expected = read(site, "")
    assert len(expected) == 6
    site.now += HOUR
    assert site.run(min_interval="2h").result == "skipped"
    site.vault.clear("GET", API).on("GET", API, errors("x"), 500)
    assert site.run().result == "failed"
    assert read(site, "") == expected
    site.vault.clear("GET", "sys/leader", URL).on("GET", "sys/leader", {"leader_address": "https://other:8200"}, at=URL)
    assert site.run(only_on_leader=True).result == "skipped"
    assert read(site, "") == []
