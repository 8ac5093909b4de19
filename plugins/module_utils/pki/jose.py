# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decrypt the key of a step-ca JWK provisioner, and sign a one-time token with it.

Supports only the step CLI defaults: PBES2-HS256+A128KW with AES-GCM, and keys on NIST curves. Sources: RFC 7515, RFC
7516, RFC 7518 (4.8 and 5.3), RFC 7519.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from typing import Any, Optional

from ..base.errors import CaError
from ..base.untrusted import load_json

try:
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM
    from cryptography.hazmat.primitives.kdf.pbkdf2 import PBKDF2HMAC
    from cryptography.hazmat.primitives.keywrap import InvalidUnwrap, aes_key_unwrap
except ImportError as error:
    CRYPTOGRAPHY_IMPORT_ERROR: Optional[ImportError] = error
else:
    CRYPTOGRAPHY_IMPORT_ERROR = None

_ALGORITHM = "PBES2-HS256+A128KW"
_CONTENT_CIPHERS = ("A128GCM", "A192GCM", "A256GCM")
_SUPPORTED_HINT = f"Only {_ALGORITHM} with AES-GCM (the step default) is supported."
_CURVES = {"P-256": "ES256", "P-384": "ES384", "P-521": "ES512"}
MAX_ITERATIONS = 10_000_000
"""Upper limit on the PBKDF2 iteration count, which the server controls. The step CLI default is 600,000."""


def decrypt_key(encrypted: str, password: str) -> dict[str, Any]:
    """Decrypt the private JWK in the ``encryptedKey`` of a provisioner.

    Raises:
        CaError: the password is wrong, or the format is not supported. The message never contains the password.
    """
    try:
        jwk = load_json(_decrypt(encrypted, password))
    except (InvalidUnwrap, InvalidTag) as error:
        raise CaError(
            "The provisioner's key cannot be decrypted with this password. Check the provisioner password."
        ) from error
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise CaError(f"The provisioner's encrypted key is damaged. {_SUPPORTED_HINT}") from error
    if not isinstance(jwk, dict):
        raise CaError("The provisioner's encrypted key was decrypted, but it is not a JWK.")
    return jwk


def _decrypt(encrypted: str, password: str) -> bytes:
    protected, wrapped_key, nonce, ciphertext, tag = encrypted.split(".")
    header = load_json(base64url_decode(protected), {"alg": str, "enc": str, "p2s": str})
    algorithm, cipher, iterations = header["alg"], header["enc"], int(header["p2c"])
    if algorithm != _ALGORITHM or cipher not in _CONTENT_CIPHERS:
        raise CaError(f"The provisioner's key is encrypted with {algorithm} and {cipher}. {_SUPPORTED_HINT}")
    if not 1000 <= iterations <= MAX_ITERATIONS:
        raise CaError(
            f"The provisioner's key needs {iterations} PBKDF2 iterations. "
            f"The allowed range is 1000 to {MAX_ITERATIONS}."
        )
    salt = algorithm.encode() + b"\0" + base64url_decode(header["p2s"])
    wrapping_key = PBKDF2HMAC(hashes.SHA256(), 16, salt, iterations).derive(password.encode())
    key = aes_key_unwrap(wrapping_key, base64url_decode(wrapped_key))
    return AESGCM(key).decrypt(
        base64url_decode(nonce), base64url_decode(ciphertext) + base64url_decode(tag), protected.encode()
    )


def sign_jwt(claims: Mapping[str, Any], jwk: Mapping[str, Any]) -> str:
    """Return a JWT of the claims, signed with a private JWK on a NIST curve. Raises CaError for other keys."""
    algorithm = _CURVES.get(str(jwk.get("crv")))
    if jwk.get("kty") != "EC" or algorithm is None:
        raise CaError(
            f"The provisioner's key is of type {jwk.get('kty')} {jwk.get('crv') or ''}: only EC keys on "
            f"{', '.join(_CURVES)} are supported."
        )
    curves = {"ES256": ec.SECP256R1(), "ES384": ec.SECP384R1(), "ES512": ec.SECP521R1()}
    digests = {"ES256": hashes.SHA256(), "ES384": hashes.SHA384(), "ES512": hashes.SHA512()}
    try:
        scalar = int.from_bytes(base64url_decode(jwk["d"]), "big")
        private_key = ec.derive_private_key(scalar, curves[algorithm])
    except (ValueError, KeyError, TypeError) as error:
        # Keep the text of the original error out of the message, because it may contain the key.
        raise CaError("The provisioner's private key is damaged.") from error.with_traceback(None)
    header = {"alg": algorithm, "kid": str(jwk.get("kid", "")), "typ": "JWT"}
    body = ".".join(
        base64url_encode(json.dumps(part, separators=(",", ":")).encode()) for part in (header, dict(claims))
    )
    pair = decode_dss_signature(private_key.sign(body.encode(), ec.ECDSA(digests[algorithm])))
    size = (private_key.key_size + 7) // 8
    return f"{body}.{base64url_encode(b''.join(number.to_bytes(size, 'big') for number in pair))}"


def base64url_encode(raw: bytes) -> str:
    """Encode bytes as URL-safe base64 without padding."""
    return base64.urlsafe_b64encode(raw).rstrip(b"=").decode()


def base64url_decode(text: str) -> bytes:
    """Decode URL-safe base64 without padding. Raises ValueError."""
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))
