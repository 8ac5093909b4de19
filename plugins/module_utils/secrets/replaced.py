# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the values that a restore replaces, in files that ``ansible-vault view`` decrypts.

Source of the format: Ansible's documentation, "Ansible Vault payload format 1.1 - 1.2". A module cannot import
Ansible's own implementation.
"""

from __future__ import annotations

import hashlib
import hmac
import os

from ..base.errors import SecretsError


def encrypt(plaintext: bytes, password: str) -> bytes:
    """Return the content of an Ansible Vault file. Raises SecretsError if the package cryptography is missing."""
    try:
        from cryptography.hazmat.primitives import ciphers, padding  # noqa: PLC0415 - most restores replace nothing
    except ImportError as error:
        raise SecretsError(
            "Cannot encrypt a copy of the live value. Install the Python package cryptography."
        ) from error
    salt = os.urandom(32)
    keys = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 10_000, 80)
    padder = padding.PKCS7(128).padder()
    encryptor = ciphers.Cipher(ciphers.algorithms.AES(keys[:32]), ciphers.modes.CTR(keys[64:])).encryptor()
    ciphertext = encryptor.update(padder.update(plaintext) + padder.finalize()) + encryptor.finalize()
    parts = (salt, hmac.digest(keys[32:64], ciphertext, "sha256"), ciphertext)
    payload = "\n".join(part.hex() for part in parts).encode().hex()
    lines = (payload[start : start + 80] for start in range(0, len(payload), 80))
    return "".join(f"{line}\n" for line in ("$ANSIBLE_VAULT;1.1;AES256", *lines)).encode()
