# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let files follow a rotation: add or remove single CAs and CRLs, keep all other content, and reload the readers."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from ...base.disk.owned_files import Content
from ...base.disk.service_paths import Permissions, ensure_directory, put, read, resolve
from ...base.errors import TlsError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...formats.pem import remove_blocks
from .files import MAX_NAMED_BYTES, find_trust_blocks
from .found import HASHED_COPY

MARKERS = "/run/custodes-ca-rotation"
"""Has the digest of the files that each unit has loaded, so that a reload is neither lost nor repeated."""


@dataclass(frozen=True)
class Edit:
    """The certificates and CRLs that a file or a directory must have, and those that it must not have."""

    path: str
    present: Sequence[str] = ()
    absent: Sequence[str] = ()


@dataclass(frozen=True)
class Changes:
    """The work on one host. See `apply_edit`, `apply_to_directory` and `reload_units`."""

    edits: Sequence[Edit]
    directories: Sequence[Edit]
    files_by_unit: Mapping[str, Sequence[str]]
    restarted: Sequence[str]


def apply_edit(edit: Edit, *, check_mode: bool = False) -> bool:
    """Return whether the file changes. It keeps its owner and its mode. Raises FileError and TlsError."""
    path = resolve(edit.path)
    before = read(path, MAX_NAMED_BYTES)
    if before is None:
        raise TlsError(f"Cannot update {edit.path}: it no longer exists. Run the playbook again.")
    text = before.data.decode("latin-1")
    blocks = {block: block.normalize() for block in find_trust_blocks(text)}
    existing = set(blocks.values())
    text = remove_blocks(text, [block for block, pem in blocks.items() if pem in edit.absent])
    if missing := [pem for pem in edit.present if pem not in existing]:
        text += "".join(missing if text.endswith("\n") else ["\n", *missing])
    after = replace(before, data=text.encode("latin-1"))
    if after != before and not check_mode:
        put(path, after)
    return after != before


def apply_to_directory(edit: Edit, run: Runner, *, check_mode: bool = False) -> bool:
    """Give each CA and CRL its own file in a directory with hash links. Return whether that changes anything.

    OpenSSL links only a file with one entry. So this must precede the change to a file that such a link leads to.
    """
    changes = {}
    for pem in (*edit.present, *edit.absent):
        path = f"{edit.path}/{HASHED_COPY}{hashlib.sha256(pem.encode()).hexdigest()[:16]}.pem"
        if os.path.lexists(path) != (pem in edit.present):
            changes[path] = Content(pem.encode(), 0o644) if pem in edit.present else None
    if check_mode:
        return bool(changes)
    for path, content in changes.items():
        put(path, content)
    # An interrupted run may have written the files without their links.
    result = run(["openssl", "rehash", resolve(edit.path)])
    if result.status:
        raise TlsError(f"openssl rehash {edit.path} has failed: {result.reason} Its files were updated.")
    return bool(changes)


def reload_units(files_by_unit: Mapping[str, Sequence[str]], restarted: Sequence[str], run: Runner) -> bool:
    """Reload each unit whose files have changed since its last reload. Return whether there was one.

    The units in `restarted` are restarted instead. Raises FileError and TlsError.
    """
    is_changed = False
    for unit, paths in files_by_unit.items():
        verb = "try-restart" if unit in restarted else "try-reload-or-restart"
        marker, digest = f"{MARKERS}/{os.path.basename(unit)}", _digest(verb, paths)
        recorded = read(marker, len(digest))
        if recorded is None or recorded.data != digest:
            Systemd(run, TlsError).require(verb, unit)
            ensure_directory(MARKERS, Permissions(0o700))
            put(marker, Content(digest, 0o600))
            is_changed = True
    return is_changed


def forget_reload(unit: str) -> None:
    """Let the next call of `reload_units` reload a unit. Raises FileError."""
    if os.path.isdir(MARKERS):
        put(f"{MARKERS}/{os.path.basename(unit)}", None)


def _digest(verb: str, paths: Sequence[str]) -> bytes:
    contents = filter(None, (read(path, MAX_NAMED_BYTES) for path in sorted(paths)))
    return hashlib.sha256(b"".join([verb.encode(), *(content.data for content in contents)])).hexdigest().encode()
