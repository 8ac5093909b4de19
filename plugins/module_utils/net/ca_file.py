# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Load CA certificates from a file. Pass only the content to OpenSSL, which would follow links and block on a FIFO."""

from __future__ import annotations

import os
import ssl

from ..base.files import read_regular
from ..base.untrusted import MAX_BYTES


def find_system_trust_store() -> str | bool:
    """Return the path of OpenSSL's CA bundle. If there is none, return True, which selects the library's bundle."""
    # requests and botocore would use their own bundles, which lack the roots of a company.
    paths = ssl.get_default_verify_paths()
    bundles = (paths.openssl_cafile, os.path.join(paths.openssl_capath, "ca-certificates.crt"))
    return next((path for path in bundles if os.path.isfile(path)), True)


def create_tls_context(ca_file: str | None) -> ssl.SSLContext:
    """Return a client context that trusts only the certificates in the PEM file, or the system's CAs without a file.

    Raises:
        OSError: the file is refused or unreadable, or has no certificate (ssl.SSLError).
    """
    if not ca_file:
        return ssl.create_default_context()
    text = read_regular(ca_file, MAX_BYTES).decode("ascii", "ignore")
    # Reject an empty file, because Python would then trust the system's CAs instead.
    if not text:
        raise ssl.SSLError(0, "it has no certificate")
    return ssl.create_default_context(cadata=text)
