# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create private keys and signing requests with the libcrypto that Python's ssl uses. Source: OpenSSL's manual.

A blank host has neither the program openssl nor `cryptography`. OpenSSL 1.1.1 and 3 both export these functions.
"""

from __future__ import annotations

import _ssl
import ctypes
import re
from collections.abc import Sequence
from contextlib import ExitStack
from typing import Any

from ....base.errors import TlsError
from ....net.addresses import is_address

# The numbers are from obj_mac.h and bio.h.
_ALGORITHMS = {"rsa": 6, "ec": 408, "ed25519": 1087}
_SUBJECT_ALT_NAME = 85
_BIO_CTRL_INFO = 3


class _Libcrypto(ExitStack):
    """Calls that raise TlsError if they fail. The end of the block frees their objects."""

    def call(self, name: str, *arguments: Any, returns: Any = ctypes.c_int) -> int:
        """Call a function whose result is positive if it succeeds."""
        result = int(_find(name, returns)(*arguments) or 0)
        if result <= 0:
            code = _find("ERR_get_error", ctypes.c_ulong)()
            reason = _find("ERR_reason_error_string", ctypes.c_char_p)(ctypes.c_ulong(code)) or b"no reason"
            _find("ERR_clear_error", None)()
            raise TlsError(f"OpenSSL's {name} failed ({reason.decode()})")
        return result

    def create(self, kind: str, name: str, *arguments: Any) -> ctypes.c_void_p:
        """Call a function that returns a new object of this kind."""
        pointer = ctypes.c_void_p(self.call(name, *arguments, returns=ctypes.c_void_p))
        self.callback(_find(f"{kind}_free", None), pointer)
        return pointer

    def write_pem(self, name: str, *arguments: Any) -> str:
        """Return the text that a function writes to its first argument."""
        in_memory = ctypes.c_void_p(self.call("BIO_s_mem", returns=ctypes.c_void_p))
        output = self.create("BIO", "BIO_new", in_memory)
        self.call(name, output, *arguments)
        start = ctypes.c_void_p()
        size = self.call(
            "BIO_ctrl", output, _BIO_CTRL_INFO, ctypes.c_long(), ctypes.byref(start), returns=ctypes.c_long
        )
        return ctypes.string_at(start, size).decode()


def _find(name: str, returns: Any) -> Any:
    try:
        # The search includes the libraries of _ssl. If that module has no file, it is a part of the interpreter.
        function = ctypes.CDLL(getattr(_ssl, "__file__", None))[name]
    except (OSError, AttributeError) as error:
        raise TlsError(f"this Python does not provide OpenSSL's {name}") from error
    function.restype = returns
    return function


def create_key(key_type: str) -> str:
    """Return a new key in PEM. `key_type` is ``rsa-BITS``, ``ec-BITS`` or ``ed25519``. Raises TlsError."""
    algorithm, _dash, bits = key_type.partition("-")
    if algorithm not in _ALGORITHMS:
        raise TlsError(f"the key type {key_type!r} is unknown")
    with _Libcrypto() as library:
        context = library.create("EVP_PKEY_CTX", "EVP_PKEY_CTX_new_id", _ALGORITHMS[algorithm], None)
        library.call("EVP_PKEY_keygen_init", context)
        if algorithm == "rsa":
            library.call("EVP_PKEY_CTX_ctrl_str", context, b"rsa_keygen_bits", bits.encode())
        if algorithm == "ec":
            library.call("EVP_PKEY_CTX_ctrl_str", context, b"ec_paramgen_curve", f"P-{bits}".encode())
        key = library.create("EVP_PKEY", "EVP_PKEY_new")
        library.call("EVP_PKEY_keygen", context, ctypes.byref(key))
        return library.write_pem("PEM_write_bio_PrivateKey", key, None, None, 0, None, None)


def create_request(key_pem: str, names: Sequence[str]) -> str:
    """Return a signing request in PEM for DNS names and addresses. The CA sets the subject. Raises TlsError."""
    alt_names = ",".join(map(_format_name, names)).encode()
    key_data = key_pem.encode()
    with _Libcrypto() as library:
        source = library.create("BIO", "BIO_new_mem_buf", key_data, len(key_data))
        # Without the empty passphrase, OpenSSL would prompt for that of an encrypted key.
        key = library.create("EVP_PKEY", "PEM_read_bio_PrivateKey", source, None, None, b"")
        extension = library.create("X509_EXTENSION", "X509V3_EXT_conf_nid", None, None, _SUBJECT_ALT_NAME, alt_names)
        extensions = library.create("OPENSSL_sk", "OPENSSL_sk_new_null")
        library.call("OPENSSL_sk_push", extensions, extension)
        request = library.create("X509_REQ", "X509_REQ_new")
        library.call("X509_REQ_set_pubkey", request, key)
        library.call("X509_REQ_add_extensions", request, extensions)
        # OpenSSL chooses the digest: SHA-256, or none for Ed25519.
        library.call("X509_REQ_sign", request, key, None)
        return library.write_pem("PEM_write_bio_X509_REQ", request)


def _format_name(name: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9_.:*-]+", name):
        raise TlsError(f"{name!r} is neither a DNS name in ASCII nor an address")
    return f"IP:{name}" if is_address(name) else f"DNS:{name}"
