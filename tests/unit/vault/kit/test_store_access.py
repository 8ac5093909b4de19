# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the choice of a kit's store and key. The bucket is simulated."""

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, S3Error, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import store_access
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec

OLD, NEW = {"access_key": "old", "secret_key": "old"}, {"access_key": "new", "secret_key": "new"}
URL = StoreSpec({"type": "s3", "bucket": "backups", "prefix": "prod"})
PLACE = StoreSpec({**URL, "endpoint_url": "https://store"})
KIT = PLACE | OLD
EXPORTED = {"AWS_ACCESS_KEY_ID": "exported"}


@pytest.fixture(autouse=True)
def errors(monkeypatch):
    errors = {"old": S3Error("403", "InvalidAccessKeyId", 403)}

    def open_store(options):
        return Mock(list_snapshots=Mock(side_effect=errors.get(options.get("access_key"))))

    monkeypatch.setattr(store_access, "open_store", open_store)
    return errors


def make_access(credentials=None, environ=(), typed=(), is_required=True):
    return store_access.StoreAccess(credentials, is_required, dict(environ), Mock(side_effect=typed), print)


@pytest.mark.parametrize(
    ("options", "given", "key"),
    [
        ({"typed": ["old", "old", "new", "new\n"]}, [], NEW),
        ({"typed": ["new", "new"]}, [URL], NEW),
        ({"typed": ["new", "new"], "credentials": "ask", "is_required": False}, [], NEW),
        ({"credentials": NEW}, [], NEW),
        ({}, [URL | NEW], NEW),
        ({"credentials": "role"}, [], {}),
        ({"environ": EXPORTED}, [], {}),
        ({"environ": EXPORTED, "is_required": False}, [], {}),
        ({"is_required": False}, [], OLD),
    ],
)
def test_a_rotated_key_is_replaced_once_for_the_snapshots_and_the_escrow(options, given, key):
    access = make_access(**options)
    assert access.choose([KIT], given) == [PLACE | key]
    assert access.renew([KIT | {"bucket": "escrow"}]) == [PLACE | key | {"bucket": "escrow"}]


@pytest.mark.parametrize("error", [None, StoreError("no response"), S3Error("403", "RequestTimeTooSkewed", 403)])
def test_a_key_that_is_not_refused_stays(errors, error):
    errors["old"] = error
    assert make_access(environ=EXPORTED).choose([KIT], []) == [KIT]


def test_another_server_does_not_get_the_key():
    other = URL | {"endpoint_url": "https://other"}
    assert make_access().choose([KIT], [other]) == [other]


def test_a_second_store_lets_an_unattended_run_continue():
    assert make_access(typed=[None]).choose([KIT, URL | NEW], []) == [KIT, URL | NEW]


@pytest.mark.parametrize("credentials", [None, "ask", "typo", OLD, {"sas_token": "x"}])
def test_without_a_terminal_the_error_names_the_variable(credentials):
    with pytest.raises(CustodesError, match="set vault_store_credentials"):
        make_access(credentials, typed=[None]).choose([KIT], [])
