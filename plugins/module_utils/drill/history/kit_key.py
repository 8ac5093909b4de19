# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The SSH key with which a recovery kit signs its drill records, if the user has named no other key."""

from __future__ import annotations

from pathlib import Path

from ...base.disk.files import explain, new_file, read_regular
from ...base.disk.paths import make_directory
from ...base.errors import DrillError
from ...base.text import shorten_output
from ...base.untrusted import MAX_BYTES
from .signature import run_command

DIRECTORY, IDENTITY = "dr-drill-key", "dr-drill"
"""The key is not beside the records, because auditors get a copy of those. verify_drill_records.yml has both names."""


def provide_key(kit: Path) -> dict[str, str]:
    """Create the key if it is missing, and return the options of drill_signature. Raises DrillError, FileError."""
    key, signers = kit / DIRECTORY / "id_ed25519", kit / DIRECTORY / "allowed_signers"
    try:
        if not key.exists():
            make_directory(key.parent)
            _write(key.with_name(".gitignore"), f"{key.name}\n".encode())
            _run_keygen(key, "-q", "-t", "ed25519", "-N", "", "-C", IDENTITY)
        elif key.stat().st_mode & 0o077:
            # A ZIP file loses the mode, and ssh-keygen refuses a key that others can read.
            _write(key, read_regular(key, MAX_BYTES))
        entry = f"{IDENTITY} {_run_keygen(key, '-y').strip()}".encode()
        # The earlier records still need the entry of a lost key.
        entries = read_regular(signers, MAX_BYTES).splitlines() if signers.exists() else []
        if entry not in entries:
            _write(signers, b"\n".join([*entries, entry, b""]))
    except OSError as error:
        raise DrillError(f"Cannot prepare the signing key {key}: {explain(error)}.") from error
    return {"method": "ssh", "key": str(key)}


def _run_keygen(key: Path, *arguments: str) -> str:
    status, output, stderr = run_command(["ssh-keygen", *arguments, "-f", str(key)], b"")
    if status != 0:
        raise DrillError(f"Cannot prepare the signing key {key} with ssh-keygen: {shorten_output(stderr)}.")
    return output


def _write(path: Path, content: bytes) -> None:
    with new_file(path) as file:
        file.write(content)
