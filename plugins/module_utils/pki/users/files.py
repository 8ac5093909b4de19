# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the files that contain certificates or CRLs, by their content. Private keys are only noticed."""

from __future__ import annotations

import binascii
import json
import os
import re
import stat
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice

from ...base.text_files import decode_text
from ...formats.pem import BEGIN, CERTIFICATE, CRL, TRUSTED_CERTIFICATE, Block, find_complete, has_private_key, to_pem
from ...formats.x509 import measure_der
from .found import File, Gaps

MAX_DEPTH, MAX_ENTRIES, MAX_SECONDS = 8, 100_000, 30
MAX_BYTES = 2**20
"""The size of a file that the walk reads."""
MAX_NAMED_BYTES = 16 * 2**20
"""The size of a file that a service or a setting names. A CRL can be large."""
NEEDS_ROOT = {"protected files": "they cannot be read without root"}

_CODE = (".py", ".pyc", ".pyi", ".so", ".a", ".h", ".js", ".map", ".ts", ".class", ".jar", ".gz", ".png", ".html")
_HASH_LINK = re.compile(r"[0-9a-f]{8}\.r?[0-9]+")
_KERNEL_FILES = ("/proc/", "/sys/")
_JAVA_KEYSTORES = (b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce")
_KEYSTORE_ENTRY = re.compile(rb"\x00\x05X\.509(....)", re.DOTALL)
_KEYSTORE_DIGEST_BYTES = 20
_DER_CERTIFICATE = re.compile(rb"\x30\x82..\x30(?:\x81.|\x82..)\xa0\x03\x02\x01", re.DOTALL)
# RFC 7292: a sequence that begins with the version 3, and the object identifiers of PKCS #7 for its contents.
_PKCS12 = re.compile(rb"\x30.{1,5}\x02\x01\x03\x30.{1,5}\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07", re.DOTALL)
_ENCRYPTED_DATA = bytes.fromhex("06092a864886f70d010706")
# A value in Base64, which may continue on further lines.
_ENCODED = re.compile(rb"""[A-Za-z0-9+/]{16,}(?:\r?\n[ \t]*[A-Za-z0-9+/]+(?![^\r\n="']))*""")
_ENCODED_MARKS = (b"LS0t", b"IBAz", b"AQMw", b"/u3+7Q", b"zs7Ozg")
"""Base64 has one of these for the dashes of PEM at any offset, for the version of PKCS #12, and for a Java keystore."""


def read_bytes(path: str, max_bytes: int) -> bytes:
    """Return the content of a regular file, or nothing for any other entry or a larger file. Raises OSError."""
    if path.startswith(_KERNEL_FILES) or not stat.S_ISREG(os.lstat(path).st_mode):
        return b""
    # The owner of the directory can replace the file meanwhile.
    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY), "rb") as file:
        status = os.fstat(file.fileno())
        is_readable = stat.S_ISREG(status.st_mode) and status.st_size <= max_bytes
        return file.read(status.st_size) if is_readable else b""


def find_trust_blocks(text: str) -> list[Block]:
    """Return the certificates and the CRLs of a text."""
    return find_complete(text, CERTIFICATE, TRUSTED_CERTIFICATE, CRL)


def describe(path: str, data: bytes) -> File | None:
    """Return the certificates and the CRLs in a file's content, or None if it has neither, and no key."""
    if _DER_CERTIFICATE.match(data):
        size = measure_der(data)
        return File(path, [to_pem(data[:size])]) if size <= len(data) else File(path, is_damaged=True)
    if data.startswith(_JAVA_KEYSTORES):
        return _describe_keystore(path, data)
    if _PKCS12.match(data):
        # Java's trust stores without a password have their certificates in the clear.
        return File(path, [to_pem(der) for der in _iter_der_certificates(data)])
    if values := list(_iter_decoded(data)):
        texts = [value for value in values if not _is_keystore(value)]
        texts += [to_pem(der).encode() for one in filter(_is_keystore, values) for der in _iter_der_certificates(one)]
        if file := _describe_text(path, b"\n".join([data, *texts])):
            return replace(file, is_appendable=_is_plain_pem(data.decode(errors="replace")), is_encoded=True)
    return _describe_text(path, data)


def is_encrypted(data: bytes) -> bool:
    """Return whether a file has PKCS #12 that needs a password for its certificates. Most files NAME.jks do."""
    return any(_PKCS12.match(value) and _ENCRYPTED_DATA in value for value in (data, *_iter_decoded(data)))


def _is_keystore(data: bytes) -> bool:
    return data.startswith(_JAVA_KEYSTORES) or bool(_PKCS12.match(data))


def _iter_der_certificates(data: bytes) -> Iterator[bytes]:
    position = 0
    while match := _DER_CERTIFICATE.search(data, position):
        position = match.start() + measure_der(match[0])
        if position <= len(data):
            yield data[match.start() : position]


def _iter_decoded(data: bytes) -> Iterator[bytes]:
    """Yield the PEM texts and the keystores that a file has in Base64."""
    if not any(mark in data for mark in _ENCODED_MARKS):
        return
    # In JSON, a line break has two characters.
    for match in _ENCODED.finditer(data.replace(b"\\n", b"\n")):
        value = b"".join(match[0].split())
        # A preceding word can be part of the match, and shift the groups of four characters.
        for shifted in (value[start:] for start in range(4)):
            decoded = binascii.a2b_base64(shifted[:-1] if len(shifted) % 4 == 1 else shifted + b"==")
            if BEGIN.encode() in decoded or _is_keystore(decoded):
                yield decoded


def _describe_text(path: str, data: bytes) -> File | None:
    is_utf8 = BEGIN.encode() in data
    if not is_utf8 and not json.detect_encoding(data).startswith(("utf-16", "utf-32")):
        return None
    # A binary file can contain PEM, and its first NULs would make it look like UTF-16.
    text = decode_text(data.replace(b"\0", b"?") if is_utf8 else data, "replace")
    # In JSON, a line break has two characters.
    blocks = list(dict.fromkeys(map(Block.normalize, find_trust_blocks(text.replace("\\n", "\n")))))
    certificates = [block for block in blocks if block.startswith(BEGIN + CERTIFICATE)]
    crls = [block for block in blocks if block.startswith(BEGIN + CRL)]
    has_key = has_private_key(text.replace("OPENSSH PRIVATE KEY", ""))
    if not certificates and not crls and not has_key:
        return None
    return File(path, certificates, crls, has_key, is_utf8 and _is_plain_pem(text))


def _describe_keystore(path: str, data: bytes) -> File:
    """Read each byte once, because a damaged length can make the entries overlap. Source: OpenJDK's JavaKeyStore."""
    file, position = File(path), 0
    while entry := _KEYSTORE_ENTRY.search(data, position):
        position, size = entry.end(), int.from_bytes(entry[1], "big")
        fits = position + size + _KEYSTORE_DIGEST_BYTES <= len(data)
        header = data[position : position + 4]
        if fits and header.startswith((b"\x30\x81", b"\x30\x82")) and measure_der(header) == size:
            file.certificates.append(to_pem(data[position : position + size]))
            position += size
        else:
            file.is_damaged = True
    # Only the second format can have entries without a certificate.
    if data.startswith(_JAVA_KEYSTORES[0]):
        file.is_damaged |= len(file.certificates) < int.from_bytes(data[8:12], "big")
    return file


def _is_plain_pem(text: str) -> bool:
    """Tell a bundle from a configuration file that contains a certificate."""
    blocks = find_trust_blocks(text)
    if not blocks:
        return False
    are_unindented = all(text[block.start - 1 : block.start] in ("", "\n") for block in blocks)
    last_lines = text[blocks[-1].end :].splitlines()
    return are_unindented and all(line.startswith("#") or not line.strip() for line in last_lines)


def is_hash_link(path: str) -> bool:
    """Return whether a path has the name by which OpenSSL finds a CA or a CRL in a directory."""
    return bool(_HASH_LINK.fullmatch(os.path.basename(path)))


def walk(directories: Iterable[str], gaps: Gaps) -> Iterator[str]:
    """Yield the regular files and the hash links, the shallow ones first. Other links and mounts are skipped."""
    deadline, count = time.monotonic() + MAX_SECONDS, 0
    pending = deque((path, 1) for path in dict.fromkeys(map(os.path.realpath, directories)))
    while pending:
        directory, depth = pending.popleft()
        for entry in _list_entries(directory, gaps):
            count += 1
            if count > MAX_ENTRIES or time.monotonic() > deadline:
                gaps["files"] = f"the search reached its limit in {directory}"
                return
            with suppress(OSError):
                is_data = entry.is_file(follow_symlinks=False) and not entry.name.endswith(_CODE)
                if is_data or is_hash_link(entry.path):
                    yield entry.path
                elif entry.is_dir(follow_symlinks=False) and depth < MAX_DEPTH and not os.path.ismount(entry.path):
                    pending.append((entry.path, depth + 1))


def _list_entries(directory: str, gaps: Gaps) -> list[os.DirEntry[str]]:
    try:
        with os.scandir(directory) as entries:
            return list(islice(entries, MAX_ENTRIES + 1))
    except PermissionError:
        gaps.update(NEEDS_ROOT)
    except OSError:
        pass
    return []
