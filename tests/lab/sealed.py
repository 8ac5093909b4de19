# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulated snapshots whose keys are encrypted as a server encrypts them, with a single key share."""

import base64
import json
import os

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from .archives import uvarint

SHARE_KEY = bytes(range(32))
SHARE = SHARE_KEY.hex()
ROOT_KEY = bytes(range(1, 33))


def _encrypt(key, text, associated=None):
    nonce = os.urandom(12)
    return nonce + AESGCM(key).encrypt(nonce, text, associated)


def _list_common(root_key):
    keyring = b"\0\0\0\1\2" + _encrypt(root_key, b"{}", b"core/keyring")
    return {"core/keyring": keyring, "core/mounts": b"m", "core/recovery-key": b"r", "core/wrapping/jwtkey": b"w"}


def list_kms_entries(root_key=ROOT_KEY):
    """Return the first entries of a cluster with auto-unseal."""
    entries = {
        "auth/1/role": b"before the keys",
        "core/hsm/barrier-unseal-keys": b"\x0a\x20" + root_key[::-1],
        "core/recovery-config": b'{"type":"shamir","secret_shares":5,"secret_threshold":3}',
        "core/seal-config": b'{"type":"awskms"}',
    }
    return sorted({**entries, **_list_common(root_key)}.items())


def list_escrow_entries(root_key=ROOT_KEY):
    """Return the first entries of that cluster's escrow snapshot, which SHARE unseals."""
    stored = _encrypt(SHARE_KEY, json.dumps([base64.b64encode(root_key).decode()]).encode())
    entries = {
        "core/hsm/barrier-unseal-keys": b"\x0a" + uvarint(len(stored)) + stored,
        "core/seal-config": b'{"type":"shamir","secret_shares":1,"secret_threshold":1}',
    }
    return sorted({**entries, **_list_common(root_key)}.items())
