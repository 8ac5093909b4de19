# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The note that a recovery leaves on its hosts, so that their backups do not take the restore for a loss of data.

It is a file of root, because in a store, any writer could use it to hide such a loss.

With the note, the cluster counts as the successor of the snapshot's source, even with other nodes and another name. A
drill and a rehearsal leave none. Without vault_recovery_takeover, the nodes get it if one of them still has its agent,
and vault_recovery_origin_isolated is not set. A separate backup host never gets it, and a CronJob only in a takeover.
"""

from __future__ import annotations

import json
import os
from dataclasses import asdict, dataclass

from ...base.disk.files import damaged_file_error, explain, read_json
from ...base.disk.owned_files import Content, put
from ...base.disk.paths import set_up_directory
from ...base.errors import FileError
from ...base.formats import check_format
from ...base.times import parse_time
from ...base.untrusted import DataError, check_types
from ..snapshot.manifest import Manifest

NOTE_FILE = "/etc/custodes/restored.json"
FORMAT = 1
_FIELDS = {
    "cluster_id": str,
    "snapshot": str,
    "key_counts": {str: int},
    "names": [str],
    "restored_at": int,
    "lasting_keys": int,
}


@dataclass(frozen=True)
class RestoreNote:
    """The last restore of the cluster on this host.

    Attributes:
        snapshot, key_counts: the name and the content of the restored snapshot.
        names: the name and the former names of the cluster that it was taken from.
        restored_at: Unix time on this host.
        lasting_keys: from the passport of the restored snapshot, or 0 if it is unknown.
    """

    cluster_id: str
    snapshot: str
    key_counts: dict[str, int]
    names: list[str]
    restored_at: int
    lasting_keys: int = 0

    def supersedes(self, manifest: Manifest) -> bool:
        """Return whether a snapshot has data that the restore has replaced."""
        return parse_time(manifest.get("taken_at")) < self.restored_at

    def make_baseline(self) -> Manifest:
        """Return the manifest with which a new snapshot is compared, in place of one that is superseded."""
        return Manifest(
            name=f"the restored {self.snapshot}",
            cluster_id=self.cluster_id,
            key_counts=self.key_counts,
            passport={"lasting_keys": self.lasting_keys},
        )


def read_note(cluster_id: object) -> RestoreNote | None:
    """Return the note of this host, if it is about this cluster. Raises FileError."""
    if not os.path.exists(NOTE_FILE):
        return None
    content = read_json(NOTE_FILE)
    check_format(content, NOTE_FILE, FORMAT)
    try:
        check_types(content, _FIELDS)
        note = RestoreNote(**{name: content[name] for name in _FIELDS if content.get(name) is not None})
    except (DataError, TypeError) as error:
        raise damaged_file_error(NOTE_FILE, str(error)) from error
    return note if note.cluster_id == cluster_id else None


def write_note(note: RestoreNote) -> None:
    """Replace the note of this host, which may have no agent yet. Raises FileError."""
    directory = os.path.dirname(NOTE_FILE)
    try:
        if not os.path.isdir(directory):
            set_up_directory(directory, 0o755)
    except OSError as error:
        raise FileError(f"Cannot create {directory}: {explain(error)}.") from error
    put(NOTE_FILE, Content(json.dumps({"format": FORMAT, **asdict(note)}).encode(), 0o644))
