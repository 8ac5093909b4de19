# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the facts that are read from a snapshot without a key."""

from __future__ import annotations

import base64
import json
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.counts import EntryCounter
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.key_check import (
    key_check_value,
    shares_match,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import (
    KEY_ENTRIES,
    secret_leases,
)
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from hypothesis import given
from hypothesis import strategies as st
from lab.archives import encode_entry

SHAMIR = {"core/seal-config": b'{"type": "shamir", "secret_threshold": 3}'}
KMS = {"core/seal-config": b'{"type": "awskms", "secret_threshold": 1}'}
RECOVERY_KEYS = {"core/recovery-config": b'{"secret_threshold": 2}'}


def read(entries: dict[str, bytes], chunk: int = 1) -> dict[str, Any]:
    state = b"".join(encode_entry(*entry) for entry in entries.items())
    counter = EntryCounter(len(state))
    for start in range(0, len(state), chunk):
        counter.feed(state[start : start + chunk])
    assert sum(counter.finish().values()) == len(entries)
    return counter.passport.finish()


@pytest.mark.parametrize(
    ("entries", "expected"),
    [(RECOVERY_KEYS | SHAMIR, 3), (RECOVERY_KEYS | KMS, 2), (KMS, 0), ({"core/seal-config": b"[]"}, 0)],
)
def test_reads_the_threshold_of_the_seal_in_use(entries: dict[str, bytes], expected: int) -> None:
    assert read(entries)["threshold"] == expected


@given(st.dictionaries(st.sampled_from(sorted(map(bytes.decode, KEY_ENTRIES))), st.binary(), min_size=1))
def test_passport_does_not_depend_on_the_chunk_size(entries: dict[str, bytes]) -> None:
    assert read(entries) == read(entries, 4096)


def test_counts_leases_by_path_without_user_names() -> None:
    names = ["sys/expire/id/auth/ldap/login/alice/h1", "sys/expire/id/db/creds/a/1", "sys/expire/token/1/2"]
    passport = read(dict.fromkeys([*names, *(f"namespaces/u/{name}" for name in [*names, *SHAMIR])], b"x"))
    assert secret_leases(passport) == {"db/creds/a": 1, "namespaces/u/db/creds/a": 1}
    assert (passport["leases"]["auth/ldap"], passport["sealed_namespaces"], passport["seal_type"]) == (2, 1, "")


def test_size_is_bounded() -> None:
    prefixes = ("sys/expire/id", "core/versions", "core/plugin-catalog", "sys/quotas/rate-limit")
    passport = read(
        {f"{prefix}/{number}\x1b{'x' * number}/1": b"" for prefix in prefixes for number in range(600)}, 4096
    )
    assert sum(passport["leases"].values()) == 600
    assert len(json.dumps(passport)) < 150_000
    assert "u001b" not in json.dumps(passport)


def test_checks_key_shares() -> None:
    key, nonce = bytes(range(32)), bytes(12)
    root_key = json.dumps([base64.b64encode(b"r" * 32).decode()]).encode()
    check = key_check_value(nonce + AESGCM(key).encrypt(nonce, root_key, None))
    # These are points of the polynomial key + 0x57 * x. The products are from FIPS 197, section 4.2.
    products = {0x83: 0xC1, 0x13: 0xFE, 0x02: 0xAE}
    first, second, third = (bytes([*(byte ^ products[x] for byte in key), x]) for x in products)
    assert shares_match([first.hex(), base64.b64encode(second).decode(), third.hex()], check)
    assert shares_match([key.hex()], check)
    for wrong in ([first.hex()], [first.hex(), "ab" * 33], ["not a share"]):
        assert shares_match(wrong, check) is False
    assert shares_match([key.hex()], key_check_value(bytes(80))) is None
