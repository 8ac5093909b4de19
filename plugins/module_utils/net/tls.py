# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify servers: load the CA certificates, and explain why a certificate was rejected.

OpenSSL gets only the content of a CA file, because it would follow links and block on a FIFO.
"""

from __future__ import annotations

import os
import re
import ssl
from contextlib import ExitStack
from functools import cache
from typing import IO

from ..base.errors import ConfigError
from ..base.files import read_regular
from ..base.text_files import decode_certificates
from ..base.untrusted import MAX_BYTES

_MEMORY_FILES = ExitStack()
"""They stay open until the process ends, because each new connection reads them."""
_EXPLANATIONS = {
    ("has expired",): "the server's certificate has expired. Renew it.",
    ("not yet valid",): "the server's certificate is not valid yet. Compare the clocks of both hosts.",
    ("mismatch", "doesn't match", "not valid for"): (
        "the server's certificate is for another host name. Use a host name that the certificate lists."
    ),
    ("unable to get local issuer", "unable to get issuer", "self-signed", "self signed"): (
        "the server's certificate was not issued by a trusted CA. Set {option} to the CA that issued it."
    ),
}


def explain_certificate_error(text: str, option: str = "ca_cert") -> str | None:
    """Return the cause and the next step, or None if the error is not recognized.

    Args:
        text: Message of the TLS error.
        option: Name of the option that sets the trusted CA certificates.
    """
    for phrases, explanation in _EXPLANATIONS.items():
        if any(phrase in text for phrase in phrases):
            return explanation.format(option=option)
    return None


def find_system_trust_store() -> str | bool:
    """Return the path of OpenSSL's CA bundle. If there is none, return True, which selects the library's bundle."""
    # requests and botocore would use their own bundles, which lack the roots of a company.
    paths = ssl.get_default_verify_paths()
    bundles = (paths.openssl_cafile, os.path.join(paths.openssl_capath, "ca-certificates.crt"))
    return next((path for path in bundles if os.path.isfile(path)), True)


def prepare_ca_file(path: str | None) -> str | None:
    """Return the path for a library that lets OpenSSL read the CA file: a temporary copy, if OpenSSL needs one."""
    pem = _convert(path)
    return _keep_copy(pem).name if pem else path


def prepare_client_file(path: str, *, is_key: bool = False) -> str:
    """Return the path of a client certificate or key for OpenSSL. A copy exists only in memory. Raises ConfigError."""
    pem = _convert(path, is_key)
    try:
        return _keep_in_memory(pem) if pem else path
    except OSError as error:
        raise ConfigError(
            f"Cannot use {path}: OpenSSL cannot read its encoding, and the conversion in memory failed "
            f"({error.strerror}). Save the file as PEM in UTF-8, without a byte order mark and without indentation."
        ) from error


def _convert(path: str | None, is_key: bool = False) -> bytes | None:
    """Return the content of a file as plain PEM, or None if OpenSSL gets the file itself."""
    try:
        data = read_regular(path, MAX_BYTES) if path else b""
    except OSError:
        # The library reads a directory itself, and reports any other problem.
        return None
    if is_key and data.startswith(b"\x30\x82"):  # A key in DER would be labeled as a certificate.
        return None
    pem = decode_certificates(data).encode()
    readable = re.findall(rb"(?m)^-----BEGIN [^\r\n]*\r?$", data)
    return None if len(readable) >= pem.count(b"-----BEGIN ") else pem


@cache
def _keep_in_memory(pem: bytes) -> str:
    from ..base.memory_files import write_to_memory  # noqa: PLC0415 - few files need a copy

    return f"/proc/self/fd/{write_to_memory(_MEMORY_FILES, pem)}"


@cache
def _keep_copy(pem: bytes) -> IO[bytes]:
    import tempfile  # noqa: PLC0415 - few files need a copy

    # Not through base/: the file is new, private and temporary, and its content is public.
    file = tempfile.NamedTemporaryFile(prefix="custodes-ca-", suffix=".pem")  # noqa: SIM115 - removed at the exit
    file.write(pem)
    file.flush()
    return file


def create_tls_context(ca_file: str | None) -> ssl.SSLContext:
    """Return a client context that trusts only the certificates in the PEM file, or the system's CAs without a file.

    Raises:
        OSError: the file is refused or unreadable, or has no certificate (ssl.SSLError).
    """
    if not ca_file:
        return ssl.create_default_context()
    text = decode_certificates(read_regular(ca_file, MAX_BYTES))
    # Reject an empty file, because Python would then trust the system's CAs instead.
    if not text:
        raise ssl.SSLError(0, "it has no certificate")
    return ssl.create_default_context(cadata=text)
