# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The secrets that a write sends. The entries and the reads are simulated, after the source of each engine."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.hidden import Side, decide

URL = "postgresql://vault:{}@{}/app"


def list_sent(intent):
    return {"/".join(field): value for field, value in intent.secrets.values()}


def aws(access_key, secret_key, region):
    shown = {"access_key": access_key, "region": region}
    return Side({**shown, "secret_key": secret_key}, shown)


def database(password, host):
    entry, shown = ({"connection_details": {"connection_url": URL.format(one, host)}} for one in (password, "xxxxx"))
    return Side(entry, shown)


@pytest.mark.parametrize(
    ("entry", "shown", "fields", "sent"),
    [
        ({"LDAP": {"binddn": "a", "bindpass": "a"}}, {"binddn": "a"}, ["binddn", "bindpass"], {"bindpass": "a"}),
        ({"CredentialsRaw": "{}", "TTL": 60}, {"ttl": 60}, ["credentials", "ttl"], {"credentials": "{}"}),
        (
            {"ClientTLSCert": "c", "ClientTLSKey": "k"},
            {},
            ["client_tls_cert", "client_tls_key"],
            {"client_tls_cert": "c", "client_tls_key": "k"},
        ),
        (
            {"provider_config": {"provider": "gsuite", "gsuite_service_account": "s"}},
            {"provider_config": {"provider": "gsuite"}},
            ["provider_config"],
            {"provider_config/gsuite_service_account": "s"},
        ),
        ({"static_account": {"username": "a", "password": "p"}}, {"username": "a"}, ["password"], {}),
    ],
)
def test_a_secret_is_found_under_its_stored_name(entry, shown, fields, sent):
    assert list_sent(decide(Side(entry, shown), None, frozenset(fields), replaces=False)) == sent


def test_a_rotated_key_stays_with_its_id():
    old, live = aws("OLD", "dead", "eu"), aws("NEW", "valid", "us")
    intent = decide(old, live, frozenset(old.entry), replaces=False)
    assert (intent.shown, list_sent(intent)) == ({"access_key": "NEW", "region": "eu"}, {"secret_key": "valid"})
    assert intent.list_deviations(live.entry) == ["region"]
    assert intent.list_deviations(old.entry) == ["access_key", "secret_key"]


def test_the_operator_can_choose_the_old_key():
    old = aws("OLD", "dead", "eu")
    intent = decide(old, aws("NEW", "valid", "eu"), frozenset(old.entry), replaces=True)
    assert (intent.shown, list_sent(intent)) == (old.shown, {"secret_key": "dead"})


@pytest.mark.parametrize(("password", "written"), [("old", URL.format("old", "a")), ("new", URL.format("new", "b"))])
def test_a_url_returns_only_if_its_password_is_the_same(password, written):
    intent = decide(database("old", "a"), database(password, "b"), frozenset(), replaces=False)
    assert list_sent(intent) == {"connection_details/connection_url": written}


def test_a_totp_key_stays_with_its_algorithm():
    old, live = (
        Side({"key": name, "algorithm": number}, {"algorithm": name}) for number, name in enumerate(["SHA1", "SHA256"])
    )
    assert decide(old, live, frozenset(old.entry), replaces=False).shown == live.shown
