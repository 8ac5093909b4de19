# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read which certificates a host's files have after a renewal."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from ...base.door.marks import on_host
from ...formats.pem import to_der
from ..users import files as certificate_files


@on_host
def list_fingerprints(files: Sequence[str]) -> dict[str, Any]:
    """Return the SHA-256 ``fingerprints`` by path. A file that is missing or has no certificate is left out."""
    fingerprints = {}
    for path in files:
        with suppress(OSError):
            content = certificate_files.read_bytes(os.path.realpath(path), certificate_files.MAX_NAMED_BYTES)
            if found := certificate_files.describe(path, content):
                fingerprints[path] = list(map(get_fingerprint, found.certificates))
    return {"fingerprints": fingerprints}


def get_fingerprint(pem: str) -> str:
    """Return the fingerprint that tls_endpoint_info has for a certificate."""
    return hashlib.sha256(to_der(pem)).hexdigest()
