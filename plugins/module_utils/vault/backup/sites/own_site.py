# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let only the active one of two sites take snapshots.

A site that was unreachable during a failover still has the record that names it active. It learns of the failover from
the manifests in the stores, which have the site and the generation of the record that they were taken with.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from ....base.errors import FileError, SnapshotError
from ....vault_api.sites import record as sites
from ...catalog.copies import Copy
from ...snapshot.manifest import Manifest
from ..take import Upload

COMPARED = 3
"""Number of manifests to read in each store. If both sites upload simultaneously, the newest can be the old site's."""


def read_own_record(config: Mapping[str, Any]) -> sites.SiteRecord | None:
    """Return the site record for an agent's configuration, or None if there is only one site. Raises FileError."""
    # Such an agent backs up another cluster than the one on this host.
    if config.get("name") and not config.get("only_on_leader"):
        return None
    record = sites.read_site(sites.RECORD_FILE) if os.path.exists(sites.RECORD_FILE) else None
    # Only the hosts of a site A that was built manually can lack a record.
    return record or ({**sites.INITIAL, "site": "a"} if config.get("site_host") else None)


@dataclass(frozen=True)
class OwnSite:
    """The site of the host that runs a backup. See `job.Site`."""

    config: Mapping[str, Any]

    def get_skip_reason(self) -> str | None:
        record = read_own_record(self.config)
        if record and sites.must_stay_stopped(record, record["site"], self.config.get("site_host") or ""):
            return f"this host is a stopped standby, and site {record['active'].upper()} is active"
        return None

    def claim(self, uploads: Sequence[Upload], cluster_id: object) -> tuple[str | None, int | None]:
        if not (record := read_own_record(self.config)):
            return None, None
        site, other = record["site"], sites.get_other(record["site"])
        stored = [one for one in _read_newest(uploads) if one[1].get("cluster_id") == cluster_id or not cluster_id]
        # A host of the active site may have missed a change of the record, or have none.
        generation = max([record["generation"], *(_get_generation(manifest, site) for _copy, manifest in stored)])
        for copy, manifest in stored:
            if (newer := _get_generation(manifest, other)) <= generation:
                continue
            if not self.config.get("accept_flagged"):
                raise SnapshotError(
                    f"Cannot take a snapshot on site {site.upper()}: site {other.upper()} has taken over. It stored "
                    f"{copy.entry.name} in {copy.store.label} with generation {newer} of the site record, and this "
                    f"site has generation {generation}. Nothing was uploaded. This site may accept writes that the "
                    "active site never gets: see docs/runbooks/disasters/vault-site-lost.md. If this site was rebuilt "
                    "and is the only active one, run the backup once with --accept-flagged."
                )
            generation = newer
        return site, generation


def _get_generation(manifest: Manifest, site: str) -> int:
    return (manifest.get("site_generation") or 0) if manifest.get("site") == site else 0


def _read_newest(uploads: Sequence[Upload]) -> Iterator[tuple[Copy, Manifest]]:
    for upload in uploads:
        copies = [Copy(upload.store, entry) for entry in upload.entries if entry.has_manifest and not upload.problem]
        for copy in copies[:COMPARED]:
            # The scan of the destination reports unreadable manifests.
            with suppress(FileError):
                yield copy, copy.manifest() or {}
