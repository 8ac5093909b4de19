# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Encrypt a file with the key of this host. Source: systemd-creds(1)."""

from __future__ import annotations

from .commands import Runner


def encrypt_for_host(run: Runner, path: str) -> bytes | None:
    """Return the encrypted content of a file, or None if the host cannot encrypt it, as before systemd 250."""
    # The default adds the TPM, whose key a firmware update can lock.
    result = run(["systemd-creds", "encrypt", "--with-key=host", "--name=", path, "-"])
    return None if result.status else result.stdout.encode()
