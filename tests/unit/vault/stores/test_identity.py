# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which spellings name the same store."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.identity import (
    has_same_bucket,
    identify,
    is_same_store,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import (
    locate_snapshot,
    parse_store,
)

KNOWN = parse_store("s3://backups/prod?endpoint_url=https://s3.example.com")


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (KNOWN, "s3://backups/prod/?endpoint_url=https://s3.example.com/"),
        (KNOWN, "s3://backups/prod?endpoint_url=HTTPS://S3.Example.com.:443"),
        ("s3://backups/prod", "s3://backups/prod?endpoint_url=https://s3.eu-central-1.amazonaws.com"),
        ("gs://backups", "gs://backups?endpoint_url=https://storage.googleapis.com/"),
        ("https://a.blob.core.windows.net/c/p", "az://c/p?endpoint_url=https://a.blob.core.windows.net/"),
        ("/mnt/backups", "/mnt//backups/"),
    ],
)
def test_spellings_of_one_store_have_one_identity(one, other):
    assert identify(parse_store(one)) == identify(parse_store(other))


@pytest.mark.parametrize(
    "endpoint",
    ["https://s3.example.com:9000", "http://s3.example.com", "https://s3.example.org", "https://s3.amazonaws.com"],
)
def test_credentials_of_one_server_are_not_offered_to_another(endpoint):
    assert not has_same_bucket({**KNOWN, "endpoint_url": endpoint}, KNOWN)


def test_a_server_of_your_own_on_aws_is_not_the_provider():
    assert identify({**KNOWN, "endpoint_url": "https://s3-lb.eu-central-1.elb.amazonaws.com"}).server


def test_a_store_without_a_server_names_the_known_one():
    assert is_same_store(parse_store("s3://backups/prod"), KNOWN)
    assert not is_same_store(KNOWN, parse_store("s3://backups/prod"))
    assert not is_same_store(parse_store("s3://backups/staging"), KNOWN)


def test_the_url_of_a_snapshot_gets_the_key_of_its_store_in_any_spelling():
    url = "s3://backups/prod?endpoint_url=https://S3.example.com:443"
    assert locate_snapshot(url, "the URL", [{**KNOWN, "secret_key": "key"}])[0]["secret_key"] == "key"
