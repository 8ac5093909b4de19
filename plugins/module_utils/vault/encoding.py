# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decode the content encoding that a proxy added to a download. The snapshot itself stays in its gzip format."""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator

from ..base.errors import VaultConfigError, VaultUnreachableError

CHUNK = 256 * 1024
"""Maximum number of bytes to read from the socket at a time."""


def decode_chunks(chunks: Iterable[bytes], encoding: str, context: str) -> Iterator[bytes]:
    """Yield the decoded body, in chunks of at most CHUNK bytes.

    Args:
        chunks: the body as it arrives.
        encoding: Content-Encoding of the response. Vault itself sends none (tested with 1.21.0 and OpenBao 2.6.2).
        context: request and address, for messages.

    Raises:
        VaultConfigError: the encoding is unknown.
        VaultUnreachableError: the body is damaged or ends early.
    """
    encoding = encoding.strip().lower()
    if encoding == "identity":
        yield from chunks
        return
    prefix = f"{context}: the response has the Content-Encoding {encoding}"
    advice = "Vault does not encode responses. Configure the proxy or load balancer to leave them unchanged."
    if encoding not in ("gzip", "x-gzip", "deflate"):
        raise VaultConfigError(f"{prefix}, which cannot be decoded here. {advice}")
    # Adding 32 makes zlib detect the format from the header: gzip, or zlib (which HTTP calls deflate).
    decoder = zlib.decompressobj(zlib.MAX_WBITS | 32)
    try:
        for chunk in chunks:
            data = chunk
            while data and not decoder.eof:
                yield decoder.decompress(data, CHUNK)
                data = decoder.unconsumed_tail
        yield decoder.flush()
    except zlib.error as error:
        raise VaultUnreachableError(f"{prefix} and is damaged ({error}). {advice}") from error
    if not decoder.eof:
        raise VaultUnreachableError(f"{prefix} and ended early. Run this again. {advice}")
