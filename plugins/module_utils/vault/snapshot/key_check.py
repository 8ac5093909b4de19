# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check Shamir key shares against a snapshot, without a server.

Vault encrypts its root key as the JSON text ``["<base64>="]`` with AES-GCM, using the key that is reconstructed from
the shares. Five bytes of that text are always the same. The nonce and the ciphertext of those bytes form the *key check
value*, which identifies the correct key but contains no part of the root key.

Sources: Vault's vault/seal.go and shamir/shamir.go.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence

_NONCE, _TAG, _KEY = 12, 16, 32
_TEMPLATE = b'["' + bytes(43) + b'="]'


def key_check_value(ciphertext: bytes) -> str:
    """Return the key check value (hex) of an encrypted root key. Empty if the ciphertext has an unknown format."""
    if len(ciphertext) != _NONCE + len(_TEMPLATE) + _TAG:
        return ""
    return (ciphertext[: _NONCE + 2] + ciphertext[-_TAG - 3 : -_TAG]).hex()


def shares_match(key_shares: Sequence[str], key_check: str) -> bool | None:
    """Return whether all key shares (hex or base64) belong to the key. None if that cannot be checked."""
    try:
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM  # noqa: PLC0415 - backups do not need it
    except ImportError:
        return None
    if not re.fullmatch("[0-9a-f]{34}", key_check):
        return None
    nonce = bytes.fromhex(key_check)[:_NONCE]
    try:
        key = _combine(list({_decode(share.strip()) for share in key_shares}))
    except ValueError:
        return False
    return key_check_value(nonce + AESGCM(key).encrypt(nonce, _TEMPLATE, None)) == key_check


def decrypt_root_key(key_shares: Sequence[str], ciphertext: bytes) -> bytes | None:
    """Return the root key, or None if the key shares do not decrypt it. Raises ImportError without cryptography."""
    text = decrypt_with_shares(key_shares, ciphertext)
    return base64.b64decode(text[2:-2]) if text and len(text) == len(_TEMPLATE) else None


def decrypt_with_shares(key_shares: Sequence[str], ciphertext: bytes) -> bytes | None:
    """Return a value that a Shamir seal has encrypted, or None for other key shares. Raises ImportError."""
    try:
        key = _combine(list({_decode(share.strip()) for share in key_shares}))
    except ValueError:
        return None
    return _decrypt(key, ciphertext, None)


def opens_entry(root_key: bytes, name: bytes, value: bytes) -> bool:
    """Return whether the root key decrypts a storage entry. Source: Vault's vault/barrier_aes_gcm.go."""
    # The value starts with four bytes for the term and one for the version. Version 2 authenticates the name.
    has_name = value[4:5] == b"\x02"
    return _decrypt(root_key, value[5:], name if has_name else None) is not None


def _decrypt(key: bytes, ciphertext: bytes, associated: bytes | None) -> bytes | None:
    from cryptography.exceptions import InvalidTag  # noqa: PLC0415 - backups do not need it
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM  # noqa: PLC0415

    try:
        return AESGCM(key).decrypt(ciphertext[:_NONCE], ciphertext[_NONCE:], associated)
    except (InvalidTag, ValueError):
        return None


def _decode(share: str) -> bytes:
    return bytes.fromhex(share) if len(share) >= 2 * _KEY else base64.b64decode(share, validate=True)


def _combine(shares: Sequence[bytes]) -> bytes:
    """Interpolate the key in GF(256). The last byte of a share is its x coordinate. Raises ValueError."""
    if [len(share) for share in shares] == [_KEY]:
        return shares[0]
    if {len(share) for share in shares} != {_KEY + 1} or len({share[-1] for share in shares}) < len(shares):
        raise ValueError("these are not shares of one key")
    key = bytes(_KEY)
    for share in shares:
        weight = 1
        for other_x in (other[-1] for other in shares if other is not share):
            quotient = next(value for value in range(256) if _multiply(value, share[-1] ^ other_x) == other_x)
            weight = _multiply(weight, quotient)
        key = bytes(total ^ _multiply(byte, weight) for total, byte in zip(key, share))
    return key


def _multiply(left: int, right: int) -> int:
    product = 0
    for bit in range(7, -1, -1):
        product = (product << 1) ^ (product >> 7) * 0x11B ^ (right >> bit & 1) * left
    return product
