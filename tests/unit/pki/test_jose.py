# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the JOSE functions that step-ca provisioners need. No error message may contain a secret."""

from __future__ import annotations

import base64
import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.jose import (
    base64url_decode,
    base64url_encode,
    decrypt_key,
    sign_jwt,
)
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature
from hypothesis import given
from hypothesis import strategies as st
from lab.step_ca import provisioner_key


def replace_header(jwe: str, **header: object) -> str:
    """Return the JWE with a changed protected header."""
    first, rest = jwe.split(".", 1)
    fields = json.loads(base64url_decode(first))
    for name, value in header.items():
        if value is None:
            del fields[name]
        else:
            fields[name] = value
    return f"{base64url_encode(json.dumps(fields).encode())}.{rest}"


@pytest.mark.parametrize("content", ["A128GCM", "A192GCM", "A256GCM"])
def test_decrypt_key(content: str) -> None:
    public, encrypted = provisioner_key("open sesame", content)
    private_jwk = decrypt_key(encrypted, "open sesame")
    assert set(private_jwk) - set(public) == {"d"}
    assert {name: private_jwk[name] for name in public} == public


def test_wrong_password_or_damaged_key_fails() -> None:
    _public, encrypted = provisioner_key("open sesame")
    protected, wrapped, nonce, text, tag = encrypted.split(".")
    other = provisioner_key("open sesame")[1].split(".")
    for arguments in (
        (encrypted, "another-password"),
        (f"{protected}.{wrapped}.{nonce}.{text}.{other[4]}", "open sesame"),
        (f"{protected}.{other[1]}.{nonce}.{text}.{tag}", "open sesame"),
        (replace_header(encrypted, extra="x"), "open sesame"),
    ):
        with pytest.raises(CaError, match="cannot be decrypted with this password") as caught:
            decrypt_key(*arguments)
        assert "another-password" not in str(caught.value)


@pytest.mark.parametrize(
    ("header", "message"),
    [
        ({"alg": "dir"}, "with dir and A256GCM. Only PBES2"),
        ({"enc": "A128CBC-HS256"}, "A128CBC-HS256. Only PBES2"),
        ({"p2c": 2**31}, "2147483648 PBKDF2 iterations"),
        ({"p2c": 1}, "1 PBKDF2 iterations"),
        ({"p2c": "many"}, "is damaged"),
        ({"p2s": None}, "is damaged"),
        ({"p2s": 7}, "is damaged"),
    ],
)
def test_unsupported_header_fails(header: dict[str, object], message: str) -> None:
    with pytest.raises(CaError, match=message):
        decrypt_key(replace_header(provisioner_key("x")[1], **header), "x")


@given(st.text(alphabet=st.characters(codec="ascii"), max_size=60))
def test_arbitrary_text_raises_only_ca_error(text: str) -> None:
    for jwe in (text, f"{text}....", f"{base64url_encode(text.encode())}.a.b.c.d"):
        with pytest.raises(CaError):
            decrypt_key(jwe, "x")


@given(st.dictionaries(st.text(max_size=9), st.text(max_size=9), max_size=4))
def test_signature_verifies_with_the_key(claims: dict[str, str]) -> None:
    key = ec.derive_private_key(7, ec.SECP256R1())
    jwk = {"kty": "EC", "crv": "P-256", "kid": "one", "d": base64url_encode((7).to_bytes(32, "big"))}
    head, body, signature = sign_jwt(claims, jwk).split(".")
    assert json.loads(base64url_decode(head)) == {"alg": "ES256", "kid": "one", "typ": "JWT"}
    assert json.loads(base64url_decode(body)) == claims
    raw = base64url_decode(signature)
    pair = encode_dss_signature(int.from_bytes(raw[:32], "big"), int.from_bytes(raw[32:], "big"))
    key.public_key().verify(pair, f"{head}.{body}".encode(), ec.ECDSA(hashes.SHA256()))
    with pytest.raises(InvalidSignature):
        key.public_key().verify(pair, f"{head}.{body}x".encode(), ec.ECDSA(hashes.SHA256()))


@pytest.mark.parametrize(
    "jwk",
    [
        {"kty": "oct", "k": "secret-k"},
        {"kty": "OKP", "crv": "Ed25519", "d": "secret-d"},
        {"kty": "EC", "crv": "P-256"},
        {"kty": "EC", "crv": "P-256", "d": "AA"},
        {"kty": "EC", "crv": "P-256", "d": 5},
    ],
)
def test_unsupported_key_fails_without_revealing_it(jwk: dict[str, object]) -> None:
    with pytest.raises(CaError, match=r"only EC keys|is damaged") as caught:
        sign_jwt({}, jwk)
    assert "secret" not in str(caught.value)


@given(st.binary(max_size=40))
def test_base64url(raw: bytes) -> None:
    assert base64url_decode(base64url_encode(raw)) == raw
    assert base64url_encode(raw) == base64.urlsafe_b64encode(raw).decode().rstrip("=")
