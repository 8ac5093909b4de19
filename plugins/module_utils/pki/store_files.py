# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bundle files: their options, content, identity, permissions and diff. Source of the PEM labels: RFC 7468."""

from __future__ import annotations

import grp
import hashlib
import os
import pwd
import re
import ssl
from collections.abc import Iterable, Mapping
from contextlib import nullcontext, suppress
from dataclasses import replace
from typing import Any, NamedTuple, Optional

from ..base.disk.owned_files import Change, Content
from ..base.disk.service_paths import read, resolve
from ..base.errors import FileError, TlsError
from ..formats.pem import (
    BEGIN,
    CERTIFICATE,
    CERTIFICATE_LABELS,
    TRUSTED_CERTIFICATE,
    find_blocks,
    find_complete,
    to_pem,
)
from .roots import Root, split_bundle

MAX_STORE_BYTES = 64 * 1024 * 1024
"""Maximum size of a keystore or of the system's bundle in bytes."""

MAX_PEM_BYTES = 4 * 1024 * 1024
"""Maximum size of a PEM file that another user may own. The public roots take about 220 kB."""

HEADER = b"# Written by custodes.security_dr.trust_store, which replaces it whole.\n"


_COMMENT = re.compile(rb"(#.*)?\n")
_DESCRIPTION = re.compile(
    rb"Certificate:\n +Data:\n(?:(?:[ \t].*)?\n)*"  # openssl x509 -text
    rb"|(?:subject|issuer|serial|notBefore|notAfter|\w+ Fingerprint)=.*\n"  # openssl x509, openssl pkcs7
    rb"|Bag Attributes.*\n(?: .*\n)*"  # openssl pkcs12
    rb"|.+\n={3,}\n"  # The headings in curl's bundle
)


class BundleFile(NamedTuple):
    """A PEM file that contains the roots.

    Attributes:
        path: path of the file.
        system: whether the file also contains the system roots.
        mode: permissions.
        uid, gid: owner and group; if None, the existing owner or group is kept.
        create_directory: whether to create missing parent directories.
        neighbors: other files from which the same client reads roots.
    """

    path: str
    system: bool = False
    mode: int = 0o644
    uid: Optional[int] = None
    gid: Optional[int] = None
    create_directory: bool = False
    neighbors: tuple[str, ...] = ()

    @classmethod
    def from_options(cls, options: Mapping[str, Any]) -> BundleFile:
        """Create a BundleFile from the options `path`, `system`, `mode`, `owner` and `group`. Raises TlsError."""
        path, owner, group, mode = (options[name] for name in ("path", "owner", "group", "mode"))
        try:
            # YAML parses 0644 as a number.
            permissions = mode if isinstance(mode, int) else int(str(mode), 8)
            uid = None if owner is None else pwd.getpwnam(owner).pw_uid
            gid = None if group is None else grp.getgrnam(group).gr_gid
        except ValueError as error:
            raise TlsError(
                f"The mode {mode!r:.40} of {path} is not an octal number. Use a mode such as '0644'."
            ) from error
        except KeyError as error:
            raise TlsError(f"The owner or group of {path} does not exist on this host: {error.args[0]}.") from error
        return cls(path, options["system"], permissions, uid, gid)


def parse_replaceable(data: bytes, source: str) -> dict[str, bytes]:
    """Return the certificates of a file that will be replaced or removed, by fingerprint.

    The file may contain only PEM certificates, comments, and descriptions that tools print before a certificate.
    Raises TlsError for any other content. The message does not quote the content, which may be a secret.
    """
    # Files that were concatenated can have a byte order mark at the start of any line.
    text = b"".join(line.removeprefix(b"\xef\xbb\xbf").rstrip(b" \t") + b"\n" for line in data.splitlines())
    complete = find_complete(text.decode("latin-1"), CERTIFICATE)
    plain = {block.start: block.end + 1 for block in complete if block.normalize() and text[block.end] == ord("\n")}
    blocks, position, unexplained = [], 0, None
    while position < len(text):
        if position in plain:
            blocks.append(text[position : plain[position]])
            position, unexplained = plain[position], None
        else:
            comment = _COMMENT.match(text, position)
            match = comment or _DESCRIPTION.match(text, position)
            if not match or BEGIN.encode() in match[0] or b"\0" in match[0]:
                unexplained = position
                break
            # Text is only known to be about certificates if the file has one. A description precedes its certificate.
            if unexplained is None and match[0].strip() and not (comment and blocks):
                unexplained = position
            position = match.end()
    if unexplained is not None:
        number = text.count(b"\n", 0, unexplained) + 1
        raise TlsError(
            f"Cannot replace or remove {source}: the content from line {number} is not a plain PEM certificate (BEGIN "
            "CERTIFICATE) or a comment on one, and would be lost. Nothing was changed. Move that content to another "
            "file, or configure another destination."
        )
    return split_bundle(b"".join(blocks), source)


def scan_certificates(data: bytes) -> tuple[dict[str, bytes], int]:
    """Return the certificates of a file of another program by fingerprint, and the number of damaged certificates.

    The value is the certificate in PEM. It is empty for OpenSSL's TRUSTED CERTIFICATE, because a plain copy of such
    a certificate would lose its restrictions.
    """
    certificates: dict[str, bytes] = {}
    damaged = 0
    for block in find_blocks(data.decode("latin-1"), *CERTIFICATE_LABELS):
        try:
            der = block.decode()
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=der)
        except (ValueError, ssl.SSLError):
            damaged += 1
            continue
        key = hashlib.sha256(der).hexdigest()
        pem = b"" if block.label == TRUSTED_CERTIFICATE else to_pem(der).encode()
        certificates[key] = certificates.get(key) or pem
    return certificates, damaged


def find_files_with(root: Root, paths: Iterable[str], *, strict: bool = False) -> list[str]:
    """Return the files that contain the root. Raises FileError if `strict` is set and a file cannot be read."""
    found = []
    for path in paths:
        with nullcontext() if strict else suppress(FileError):
            content = read(path, MAX_PEM_BYTES)
            if content and root.fingerprint in scan_certificates(content.data)[0]:
                found.append(path)
    return found


def identify(path: str) -> str:
    """Return a value that is equal for all paths of one directory entry, which need not exist. Raises FileError.

    The value has the inode of the directory, because a bind mount gives a directory a second path without a link.
    """
    parent, name = os.path.split(resolve(path))
    while True:
        with suppress(OSError):
            status = os.stat(parent)
            return f"{status.st_dev}:{status.st_ino}/{name}"
        parent, missing = os.path.split(parent)
        name = f"{missing}/{name}"


def reject_unlisted(source: str, existing: Iterable[str], listed: set[str]) -> None:
    """Raise TlsError if one of the existing fingerprints is not listed."""
    unknown = [fingerprint for fingerprint in existing if fingerprint not in listed]
    if unknown:
        raise TlsError(
            f"{source} has a certificate that would be removed but is not listed in roots (fingerprint {unknown[0]}). "
            "Nothing was changed. Add it to the roots option under its own name, with state absent, or with "
            "state present if it is a root."
        )


def inherit_permissions(data: bytes, before: Optional[Content]) -> Content:
    """Return the data with the owner and mode of the existing file. A new file is readable by all users."""
    if before:
        return replace(before, data=data)
    return Content(data, 0o644, os.geteuid(), os.getegid())


def format_for_diff(change: Change) -> tuple[str, str]:
    """Return the text of a PEM file before and after the change.

    A comment in the existing file may contain a secret. Therefore, the diff shows only its certificates
    and the lines that the new file also contains.
    """
    before, after = (content.data if content else b"" for content in (change.before, change.after))
    certificates = b"".join(split_bundle(before, change.path).values())
    public_lines = {b"", *(HEADER + certificates + after).splitlines()}
    lines = before.splitlines()
    shown = [line + b"\n" for line in lines if line in public_lines]
    if len(shown) < len(lines):
        shown.append(b"# Lines that are not shown: %d\n" % (len(lines) - len(shown)))
    return b"".join(shown).decode(), after.decode()
