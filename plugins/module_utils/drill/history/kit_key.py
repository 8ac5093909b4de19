# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The SSH key with which a recovery kit signs its drill records, if the user has named no other key.

Its passphrase is the kit's password. ssh-keygen reads that from standard input, because any user can read arguments.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from ...base.disk.files import explain, new_file, read_regular
from ...base.disk.paths import make_directory, remove_file, rename
from ...base.errors import DrillError, FileError
from ...base.text import shorten_output
from ...base.untrusted import MAX_BYTES
from .signature import SshSigner, run_command

DIRECTORY, IDENTITY = "dr-drill-key", "dr-drill"
"""The key is not beside the records, because auditors get a copy of those. verify_drill_records.yml has both names."""
_NAME = "id_ed25519"


def provide_key(kit: Path, passwords: Sequence[str]) -> None:
    """Create the key if it is missing, and list it in allowed_signers. Raises DrillError, FileError.

    Args:
        passwords: the kit's password, and then its earlier ones. Empty if the password is not known.
    """
    key, signers = kit / DIRECTORY / _NAME, kit / DIRECTORY / "allowed_signers"
    try:
        if not key.exists():
            make_directory(key.parent)
            _write(key.with_name(".gitignore"), f"{key.name}\n".encode())
            passphrase = passwords[0] if passwords else ""
            _run_keygen(key, ["-q", "-t", "ed25519", "-C", IDENTITY], [passphrase, passphrase])
        elif key.stat().st_mode & 0o077:
            # A ZIP file loses the mode, and ssh-keygen refuses a key that others can read.
            _write(key, read_regular(key, MAX_BYTES))
        public_key = _run_keygen(key, ["-y"], [_find_passphrase(key, passwords)])
        entry = f"{IDENTITY} {public_key.strip()}".encode()
        # The earlier records still need the entry of a lost key.
        entries = read_regular(signers, MAX_BYTES).splitlines() if signers.exists() else []
        if entry not in entries:
            _write(signers, b"\n".join([*entries, entry, b""]))
    except OSError as error:
        raise DrillError(f"Cannot prepare the signing key {key}: {explain(error)}.") from error


def protect_key(kit: Path, passwords: Sequence[str]) -> None:
    """Give the kit's password to a key that has none, or an earlier one. After a DrillError, it is unchanged."""
    key = kit / DIRECTORY / _NAME
    if not passwords:
        raise DrillError(f"Cannot encrypt the signing key {key}: the kit's password is not known.")
    previous, password = _find_passphrase(key, passwords), passwords[0]
    if previous == password:
        return
    # ssh-keygen overwrites the file in place, and a kill must not destroy the key.
    copy = key.with_suffix(".new")
    try:
        _write(copy, read_regular(key, MAX_BYTES))
        try:
            _run_keygen(copy, ["-p"], [previous, password, password] if previous else [password, password])
            if _find_passphrase(copy, [password]) != password:
                raise DrillError(f"Cannot encrypt the signing key {key}: ssh-keygen does not take the kit's password.")
            rename(copy, key.name)
        finally:
            if copy.exists():
                remove_file(copy)
    except (OSError, FileError) as error:
        reason = f"{explain(error)}." if isinstance(error, OSError) else error
        raise DrillError(f"Cannot encrypt the signing key {key}: {reason}") from error


def has_key(kit: Path) -> bool:
    """Return whether a drill has created the key."""
    return (kit / DIRECTORY / _NAME).exists()


def open_signer(kit: Path, passwords: Sequence[str]) -> SshSigner:
    """Return the signer with the key. Raises DrillError."""
    key = kit / DIRECTORY / _NAME
    return SshSigner(str(key), passphrase=_find_passphrase(key, passwords))


def _find_passphrase(key: Path, passwords: Sequence[str]) -> str:
    """Return the password that opens the key, or "" if it has no passphrase."""
    for passphrase in ("", *passwords):
        status, _output, stderr = run_command(["ssh-keygen", "-y", "-f", str(key)], stdin=f"{passphrase}\n")
        if status == 0:
            return passphrase
    raise DrillError(
        f"Cannot open the signing key {key} with the kit's password: {shorten_output(stderr)}. Run this in the kit. "
        f"If you have changed the kit's password, give the new one to the key: ssh-keygen -p -f {key}"
    )


def _run_keygen(key: Path, arguments: Sequence[str], answers: Sequence[str]) -> str:
    stdin = "".join(f"{answer}\n" for answer in answers)
    status, output, stderr = run_command(["ssh-keygen", *arguments, "-f", str(key)], stdin=stdin)
    if status != 0:
        raise DrillError(f"Cannot prepare the signing key {key} with ssh-keygen: {shorten_output(stderr)}.")
    return output


def _write(path: Path, content: bytes) -> None:
    with new_file(path) as file:
        file.write(content)
