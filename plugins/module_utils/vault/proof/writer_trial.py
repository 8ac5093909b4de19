# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Try a server program on a written data directory, whose format is internal. Recoveries rely on this evidence."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import RestoredNodeError, VaultPermissionError
from ...report.model import Note, Remark
from ...vault_api.mounts.secrets import check_secret
from ..backup.download import SNAPSHOT_API, Source
from ..sandbox.node import Restored


def finish_trial(node: Restored, canaries: Sequence[str], timeout: float, remarks: list[Remark]) -> bool:
    """Restart a node that has started on written data, and take a snapshot. Raises CustodesError if either fails.

    The login has written a token, so a read after the restart shows that the node keeps its writes.

    Returns:
        False if the login may take no snapshot.
    """
    node.restart("", timeout)
    if problems := [str(one.problem) for path in canaries if not (one := check_secret(node.client, path)).readable]:
        raise RestoredNodeError(f"The node cannot read a canary after its restart: {' '.join(problems)}")
    try:
        with Source(node.client).download(timeout) as download:
            taken = download.verify(len)
    except VaultPermissionError:
        text = f"Recoveries use the server's API, because the test's login cannot read {SNAPSHOT_API} on its node."
        remarks.append(Note(f"{text} Allow that, or run protect_vault."))
        return False
    if node.snapshot.info and taken.index <= node.snapshot.info.index:
        raise RestoredNodeError("The node's snapshot is not newer than the one that it has started with.")
    return True
