# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let files follow a rotation: add or remove single CAs and CRLs, keep all other content, and reload the readers."""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...base.disk.owned_files import Content
from ...base.disk.service_paths import Permissions, ensure_directory, put, read, resolve
from ...base.errors import TlsError
from ..store_files import Run
from .files import BLOCK, MAX_NAMED_BYTES, normalize_block

MARKERS = "/run/custodes-ca-rotation"
"""Has the digest of the files that each unit has loaded, so that a reload is neither lost nor repeated."""


class Edit(NamedTuple):
    """The certificates and CRLs that a file must have, and those that it must not have."""

    path: str
    present: Sequence[str] = ()
    absent: Sequence[str] = ()


def apply_edit(edit: Edit, *, check_mode: bool = False) -> bool:
    """Return whether the file changes. It keeps its owner and its mode. Raises FileError and TlsError."""
    path = resolve(edit.path)
    before = read(path, MAX_NAMED_BYTES)
    if before is None:
        raise TlsError(f"Cannot update {edit.path}: it no longer exists. Run the playbook again.")
    text = before.data.decode("latin-1")

    def keep(block: re.Match[str]) -> str:
        return "" if normalize_block(block) in edit.absent else block[0]

    existing = set(map(normalize_block, BLOCK.finditer(text)))
    text = BLOCK.sub(keep, text)
    if missing := [pem for pem in edit.present if pem not in existing]:
        text += "".join(missing if text.endswith("\n") else ["\n", *missing])
    after = replace(before, data=text.encode("latin-1"))
    if after != before and not check_mode:
        put(path, after)
    return after != before


def reload_units(files_by_unit: Mapping[str, Sequence[str]], restarted: Sequence[str], run: Run) -> dict[str, bool]:
    """Reload each unit whose files have changed since its last reload. Raises FileError and TlsError.

    Only the units in `restarted` are ever restarted, because a restart can drop connections or seal a Vault.

    Returns:
        Whether the reload was possible, for each unit that needed one.
    """
    outcomes = {}
    for unit, paths in files_by_unit.items():
        marker, digest = f"{MARKERS}/{os.path.basename(unit)}", _digest(paths)
        recorded = read(marker, len(digest))
        if recorded and recorded.data == digest:
            continue
        outcomes[unit] = unit in restarted or _systemctl(run, "show", "--property=CanReload", "--value", unit) == "yes"
        if outcomes[unit]:
            _systemctl(run, "try-restart" if unit in restarted else "try-reload-or-restart", unit)
            ensure_directory(MARKERS, Permissions(0o700))
            put(marker, Content(digest, 0o600))
    return outcomes


def _digest(paths: Sequence[str]) -> bytes:
    contents = (read(path, MAX_NAMED_BYTES) for path in sorted(paths))
    return hashlib.sha256(b"".join(content.data for content in contents if content)).hexdigest().encode()


def _systemctl(run: Run, *arguments: str) -> str:
    *words, unit = arguments
    code, output = run(["systemctl", *words, "--", unit])
    if code != 0:
        raise TlsError(
            f"systemctl {' '.join(arguments)} exited with {code}: {output.strip()[-500:]} The CA files of this host "
            f"were updated. Check journalctl -u {unit}, and run the playbook again."
        )
    return output.strip()
