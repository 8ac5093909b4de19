# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the number of required key shares is read from a snapshot."""

from __future__ import annotations

import io
import tarfile
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.snapshot.seal_info import (
    RECOVERY,
    SEAL,
    read_seal_info,
)


def encode_entry(key: bytes, value: bytes) -> bytes:
    body = bytes([0x0A, len(key), *key, 0x12, len(value), *value])
    return bytes([len(body), *body])


SHAMIR = encode_entry(SEAL, b'{"type": "shamir", "secret_threshold": 3}')
KMS = encode_entry(SEAL, b'{"type": "awskms", "secret_threshold": 1}')
RECOVERY_KEYS = encode_entry(RECOVERY, b'{"secret_threshold": 2}')


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        (encode_entry(b"auth/x", KMS) + RECOVERY_KEYS + SHAMIR, 3),
        (RECOVERY_KEYS + KMS, 2),
        (KMS, None),
        (encode_entry(SEAL, b"[]"), None),
        (b"", None),
        (b"\xff" * 9, None),
    ],
)
def test_reads_the_threshold_of_the_seal_in_use(tmp_path: Path, state: bytes, expected: int | None) -> None:
    member = tarfile.TarInfo("state.bin")
    member.size = len(state)
    with tarfile.open(tmp_path / "a.snap", "w:gz") as archive:
        archive.addfile(member, io.BytesIO(state))
    assert read_seal_info(str(tmp_path / "a.snap")).threshold == expected
