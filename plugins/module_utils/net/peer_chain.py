# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the certificate chain of a TLS connection with the standard library.

The public method for this exists only since Python 3.13. Python 3.10 has it as a private one, and Python 3.9 shows the
chain only to a callback for handshake messages.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, NamedTuple, Optional

from ..base.untrusted import replace_private
from ..formats.pem import to_der

if TYPE_CHECKING:
    import ssl

HAS_VERIFIED_CHAIN = sys.version_info >= (3, 10)
_HANDSHAKE, _CERTIFICATE = 22, 11


class PeerChain(NamedTuple):
    """Certificates in DER format.

    Attributes:
        certificates: the server's own certificate, followed by its issuers.
        trusted: None if `certificates` is the verified path. Otherwise, the client's CA certificates, and
            `certificates` has all that the server sent, including any that the client does not use.
    """

    certificates: list[bytes]
    trusted: Optional[list[bytes]] = None


class ChainReader:
    """Reads the chain of the only connection of a context. Create it before the handshake."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._message = b""
        if not HAS_VERIFIED_CHAIN:
            replace_private(context, "_msg_callback", self._record)

    def _record(self, _sock: object, direction: str, _version: int, content: int, kind: int, data: bytes) -> None:
        if (direction, content, kind) == ("read", _HANDSHAKE, _CERTIFICATE):
            self._message = data

    def read(self, sock: Any) -> PeerChain:
        """Return the chain of an ssl.SSLSocket after its handshake."""

        if not HAS_VERIFIED_CHAIN:
            served = split_certificates(self._message, is_tls13=sock.version() == "TLSv1.3")
            trusted = sock.context.get_ca_certs(binary_form=True)
            return PeerChain(served or [sock.getpeercert(binary_form=True)], trusted)
        if hasattr(sock, "get_verified_chain"):
            return PeerChain(sock.get_verified_chain())
        path = sock._sslobj.get_verified_chain()  # noqa: SLF001 - see above
        return PeerChain([to_der(one.public_bytes()) for one in path])


def split_certificates(message: bytes, *, is_tls13: bool) -> list[bytes]:
    """Split a Certificate message that OpenSSL has accepted. Sources: RFC 5246, 7.4.2, and RFC 8446, 4.4.2."""
    certificates = []
    # The list follows the type and two lengths. TLS 1.3 adds an empty request context.
    offset = 8 if is_tls13 else 7
    while offset < len(message):
        start = offset + 3
        offset = start + int.from_bytes(message[offset:start], "big")
        certificates.append(message[start:offset])
        if is_tls13:
            extension_bytes = int.from_bytes(message[offset : offset + 2], "big")
            offset += 2 + extension_bytes
    return certificates
