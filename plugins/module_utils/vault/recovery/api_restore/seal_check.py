# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a server check a snapshot with its seal, without restoring it.

No seal has signed the result of a replay, so its restore is forced. The check of an unforced restore is therefore made
with its base. The server verifies the sealed checksums first, and the plain ones last. One more plain checksum, of a
file that does not exist, makes it refuse the upload, and it names that file only if the seal has accepted the rest.
Source: archive.go of hashicorp/raft-snapshot.
"""

from __future__ import annotations

import gzip
import io
import tarfile
from pathlib import Path

from ....base.errors import CustodesError, RecoveryError, VaultApiError, VaultUnreachableError
from ....vault_api.client import VaultClient
from ....vault_api.nodes.health import read_health
from ...backup.download import SNAPSHOT_API
from ...snapshot.archive import SUMS
from .upload import explain_refusal, verify_expected
from .verified_upload import VerifiedUpload, before_upload, mark_unchanged

_MISSING_FILE = "custodes-seal-check"


class _Body:
    """The additional checksum in a gzip member of its own, followed by the snapshot."""

    def __init__(self, snapshot: VerifiedUpload) -> None:
        line = f"{'0' * 64}  {_MISSING_FILE}\n".encode()
        header = tarfile.TarInfo(SUMS)
        header.size = len(line)
        self._start = io.BytesIO(gzip.compress(header.tobuf() + line.ljust(tarfile.BLOCKSIZE, b"\0")))
        self._snapshot = snapshot

    def __len__(self) -> int:
        return len(self._start.getvalue()) + len(self._snapshot)

    def read(self, size: int) -> bytes:
        return self._start.read(size) or self._snapshot.read(size)

    def seek(self, position: int) -> None:
        self._start.seek(position)
        self._snapshot.seek(max(0, position - len(self._start.getvalue())))


def check_seal(leader: VaultClient, path: Path, sha256: str, timeout: float, *, only_key: bool = False) -> None:
    """Raise the error with which the leader would refuse an unforced restore of this snapshot.

    Args:
        only_key: accept sealed checksums that do not match, if the seal decrypts them.
    """
    with before_upload():
        file = VerifiedUpload(path, verify_expected(path, sha256))
    try:
        with file:
            file.hash_blocks()
            leader.upload(SNAPSHOT_API, _Body(file), timeout)
    except VaultApiError as error:
        answer = " ".join(error.errors)
        if _MISSING_FILE in answer or (only_key and "hash check failed" in answer):
            return
        raise mark_unchanged(explain_refusal(error, read_health(leader))) from error
    except VaultUnreachableError as error:
        message = (
            f"Cannot check {path.name} ({len(file) / 1e6:.0f} MB) with the seal: {error} Nothing was restored. Vault "
            "aborts an upload that takes longer than the listener's http_read_timeout, by default 30 s. If this one "
            "took that long, increase the timeout and restart Vault."
        )
        raise mark_unchanged(type(error)(message).with_code(error.cause)) from error
    except CustodesError as error:
        mark_unchanged(error)
        raise
    raise RecoveryError(
        f"{leader.connection.url} has restored {path.name} although it should only check it. The cluster lacks the "
        "writes in the archived log. Report this together with the version of the server."
    )
