# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypt and authenticate the content of a kit with the kit key, which no node has.

A sealed content is a ZIP archive in a Fernet token. Its name has an HMAC, so a forged name costs no download. The
archive's kit.json repeats that name, so no content counts under another one.
"""

from __future__ import annotations

import hmac
import io
import time
import zipfile
from collections.abc import Mapping

from ...base.errors import FileError
from ...base.untrusted import load_json
from ..catalog.kit_content import Revision
from .location import MARKER

Files = Mapping[str, bytes]
"""The content of each file, by its path in the kit."""


def new_key(previous: str = "") -> str:
    """Return a random kit key, as ``GENERATION.FERNET_KEY``. Its generation is greater than that of `previous`."""
    from cryptography.fernet import Fernet  # noqa: PLC0415 - ansible-test lacks this dependency of Ansible

    return f"{max(get_generation(previous) + 1, int(time.time()))}.{Fernet.generate_key().decode()}"


def get_generation(key: str) -> int:
    """Return the number that says which of two keys is the later one, or 0 without a key. It is not secret."""
    return int(key.partition(".")[0] or 0)


def name_content(key: str, digest: str, previous: Revision | None) -> Revision:
    """Return the name of a content with this digest. It is `previous` if neither the content nor the key is new."""
    if previous and previous.digest == digest and is_authentic(key, previous):
        return previous
    now = int(time.time())
    unsigned = Revision(max(now, previous.number + 1 if previous else 0), now, digest, "")
    return unsigned._replace(tag=_sign(key, unsigned))


def is_authentic(key: str, revision: Revision) -> bool:
    """Return whether a holder of this key has made the name."""
    return hmac.compare_digest(revision.tag, _sign(key, revision))


def _sign(key: str, revision: Revision) -> str:
    return hmac.digest(key.encode(), revision._replace(tag="").name.encode(), "sha256").hex()[:32]


def seal(key: str, files: Files) -> str:
    """Return the token of a content."""
    from cryptography.fernet import Fernet  # noqa: PLC0415 - see new_key

    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return Fernet(key.partition(".")[2]).encrypt(buffer.getvalue()).decode()


def unseal(key: str, token: bytes, name: str) -> zipfile.ZipFile:
    """Return the archive in the token of the content with this name. Raises FileError."""
    from cryptography.fernet import Fernet, InvalidToken  # noqa: PLC0415 - see new_key

    try:
        archive = zipfile.ZipFile(io.BytesIO(Fernet(key.partition(".")[2]).decrypt(token)))
    except InvalidToken:
        raise FileError("It is damaged or forged.") from None
    if load_json(archive.read(MARKER))["revisions"][-1] != name:
        raise FileError("It was replaced with another content.")
    return archive


def read_files(archive: zipfile.ZipFile) -> dict[str, bytes]:
    """Return the files in the result of `unseal`."""
    return {name: archive.read(name) for name in archive.namelist()}
