# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write PEM (RFC 7468) with the standard library. x509.py reads the content of a block."""

from __future__ import annotations

import binascii
import re
from typing import NamedTuple

from ..base.text_files import decode_text
from .x509 import is_der_sequence, measure_der

CERTIFICATE, CRL, PUBLIC_KEY = "CERTIFICATE", "X509 CRL", "PUBLIC KEY"
TRUSTED_CERTIFICATE = "TRUSTED CERTIFICATE"
"""OpenSSL's form of a certificate with trust settings. Go ignores it."""
CERTIFICATE_LABELS = (CERTIFICATE, TRUSTED_CERTIFICATE, "X509 CERTIFICATE")
BEGIN = "-----BEGIN "

# The body ends at the next five dashes. The headers of an encrypted key, such as Proc-Type, have single ones.
_BLOCK = re.compile(r"-----BEGIN ([A-Z0-9 ]{1,40})-----([^-]*(?:-(?!----)[^-]*)*)(-----END \1-----)?")
_BASE64 = re.compile(r"[A-Za-z0-9+/]*={0,2}")
_LINE_END = re.compile(r"[ \t\r]*(?:\n|\Z)")
_LINE_LENGTH = 64


class Block(NamedTuple):
    """A part of a text that begins with a BEGIN line.

    Attributes:
        label: the words after BEGIN.
        body: the text between the two boundaries.
        text: the block as it is written, without a final line break.
        start, end: its position in the whole text.
        is_complete: whether it has its END line.
    """

    label: str
    body: str
    text: str
    start: int
    end: int
    is_complete: bool

    def decode(self) -> bytes:
        """Return the content in DER, without the trust settings of a certificate. Raises ValueError."""
        if not self.is_complete:
            raise ValueError("it is truncated")
        encoded = "".join(self.body.split())
        if not _BASE64.fullmatch(encoded):
            raise ValueError("it is not Base64")
        der = binascii.a2b_base64(encoded)
        return der[: measure_der(der)] if self.label == TRUSTED_CERTIFICATE else der

    def normalize(self) -> str:
        """Return a certificate or a CRL as `to_pem` writes it, or "" if it is damaged."""
        try:
            return to_pem(self.decode(), CRL if self.label == CRL else CERTIFICATE)
        except ValueError:
            return ""


def find_blocks(text: str, *labels: str) -> list[Block]:
    """Return the blocks with these labels, or all, wherever they are in a line. The truncated ones are included."""
    blocks = [Block(one[1], one[2], one[0], *one.span(), bool(one[3])) for one in _BLOCK.finditer(text)]
    return [block for block in blocks if block.label in labels or not labels]


def find_complete(text: str, *labels: str) -> list[Block]:
    """Return the results of `find_blocks` that have their END line, and are not commented out."""
    return [block for block in find_blocks(text, *labels) if block.is_complete and "#" not in block.body]


def find_like_a_client(data: bytes, *labels: str) -> list[Block]:
    """Return the blocks of a file that OpenSSL and Go notice. They read a boundary only as a whole line.

    A block that lacks one of its line breaks is not complete. An indented or quoted one is left out.
    """
    text = data.removeprefix(b"\xef\xbb\xbf").decode("latin-1")
    blocks = []
    for block in find_blocks(text, *labels):
        begins_line = block.start == 0 or text[block.start - 1] == "\n"
        follows_block = text.endswith("-----", 0, block.start)
        has_breaks = begins_line and _LINE_END.match(block.body) and _LINE_END.match(text, block.end)
        if begins_line or follows_block:
            blocks.append(block._replace(is_complete=block.is_complete and bool(has_breaks)))
    return blocks


def remove_blocks(text: str, blocks: list[Block]) -> str:
    """Return a text without some of its blocks, which must be in their order, and without their final line breaks."""
    parts, position = [], 0
    for block in blocks:
        parts.append(text[position : block.start])
        position = block.end + text.startswith("\n", block.end)
    return "".join([*parts, text[position:]])


def split_certificates(text: str) -> list[str]:
    """Return each certificate of a text as it is written."""
    return [f"{block.text}\n" for block in find_complete(text, CERTIFICATE)]


def select_certificates(text: str) -> str:
    """Return each certificate of a text once, without the private key that the text may also have."""
    blocks = find_complete(text, CERTIFICATE, TRUSTED_CERTIFICATE)
    return "".join(dict.fromkeys(f"{block.text}\n" for block in blocks))


def has_private_key(text: str) -> bool:
    """Return whether a text has a private key, or only the end of one."""
    return "PRIVATE KEY-----" in text


def find_private_key(text: str) -> str:
    """Return the first complete private key of a text, or ""."""
    return next((f"{block.text}\n" for block in find_complete(text) if block.label.endswith("PRIVATE KEY")), "")


def decode_certificates(data: bytes) -> str:
    """Return a certificate file as PEM in ASCII, without indentation. Windows exports a certificate as DER."""
    if is_der_sequence(data):
        return to_pem(data)
    return re.sub(r"(?m)^[ \t]+", "", decode_text(data, "replace").encode("ascii", "ignore").decode())


def to_der(text: str) -> bytes:
    """Return the content of the first block. Raises ValueError."""
    blocks = find_blocks(text)
    if not blocks:
        raise ValueError("it is not PEM")
    return blocks[0].decode()


def to_pem(der: bytes, label: str = CERTIFICATE) -> str:
    """Return a block in the layout that OpenSSL writes."""
    text = binascii.b2a_base64(der, newline=False).decode()
    lines = [text[start : start + _LINE_LENGTH] for start in range(0, len(text), _LINE_LENGTH)]
    return "\n".join([f"-----BEGIN {label}-----", *lines, f"-----END {label}-----", ""])
