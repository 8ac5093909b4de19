# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decode text as editors and shells save it. Windows PowerShell writes UTF-16, and Notepad a byte order mark (BOM)."""

from __future__ import annotations

import re

# Without a BOM, UTF-16 is recognized by two ASCII characters at the start. UTF-8 text has no NUL there.
_ENCODINGS = (
    (rb"\xff\xfe\0\0", "utf-32-le"),
    (rb"\0\0\xfe\xff", "utf-32-be"),
    (rb"\xff\xfe|(?:[\t-~]\0){2}", "utf-16-le"),
    (rb"\xfe\xff|(?:\0[\t-~]){2}", "utf-16-be"),
)

_PADDING = " \t\n\v\f\r\x85\xa0\u2028\u2029\u202f\u205f\u2060\u3000\ufeff" + "".join(map(chr, range(0x2000, 0x2010)))
_QUOTE_PAIRS = ('""', "''", "\u201c\u201d", "\u2018\u2019", "\u201e\u201c")


def detect_encoding(data: bytes) -> str:
    """Return the name of the codec for a file. Its first four bytes are enough. The codec keeps a BOM."""
    return next((name for start, name in _ENCODINGS if re.match(start, data)), "utf-8")


def decode_text(data: bytes, errors: str = "replace") -> str:
    """Return the text of a file without BOMs, and with LF line ends.

    Args:
        errors: as for `bytes.decode`. With ``strict``, the function raises UnicodeDecodeError.
    """
    return normalize_text(data.decode(detect_encoding(data), errors))


def normalize_text(text: str) -> str:
    """Return a text with LF line ends and without BOMs. Concatenated files have a BOM at the start of later lines."""
    # A file that was converted twice has CR CR LF.
    text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace("\r", "\n")
    return text.lstrip("\ufeff").replace("\n\ufeff", "\n")


def repair_text(text: str) -> str:
    """Decode a file that was read as plain UTF-8, as Ansible's file lookup does. Other text stays unchanged."""
    if "\0" in text:
        # The lookup strips a final line break, which is half of a character in big-endian UTF-16.
        return decode_text(text.encode(errors="surrogateescape")).rstrip("\ufffd")
    return normalize_text(text) if "\ufeff" in text else text


def decode_certificates(data: bytes) -> str:
    """Return a certificate file as PEM in ASCII, without indentation. Windows exports a certificate as DER."""
    if data.startswith(b"\x30\x82"):
        import ssl  # noqa: PLC0415 - most runs of the agent do not need it

        return ssl.DER_cert_to_PEM_cert(data)
    return re.sub(r"(?m)^[ \t]+", "", decode_text(data).encode("ascii", "ignore").decode())


def select_certificates(text: str) -> str:
    """Return each certificate of a PEM text once, without the private key that the text may also have."""
    blocks = re.findall(r"(?s)-----BEGIN (?:TRUSTED )?CERTIFICATE-----.*?CERTIFICATE-----", text)
    return "".join(f"{block}\n" for block in dict.fromkeys(blocks))


def trim_pasted(text: str) -> str:
    """Return a name or an address without the blanks, zero-width characters and quotes that a copy brings along."""
    value = repair_text(text).strip(_PADDING)
    if len(value) > 1 and value[0] + value[-1] in _QUOTE_PAIRS:
        return value[1:-1].strip(_PADDING)
    return value
