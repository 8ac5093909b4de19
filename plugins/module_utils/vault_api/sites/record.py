# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two sites of a cluster, and the record in which each of their hosts keeps the active one.

A host that was unreachable during a failover has an outdated record, so the record with the highest generation counts.
Without any record, site A is active.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from pathlib import Path
from typing import TypedDict, cast

from ...base.disk import service_paths
from ...base.disk.files import damaged_file_error, explain, read_json
from ...base.disk.owned_files import Content
from ...base.disk.paths import set_up_directory
from ...base.errors import FileError
from ...base.formats import check_format
from ...base.untrusted import DataError, check_types

GROUPS = {"a": "vault", "b": "vault_site_b"}
"""The inventory group of each site."""

PLAYBOOKS = {"a": "fail_back_vault", "b": "fail_over_vault"}
"""The playbook that makes each site active."""
RECORD_FILE, FORMAT = "/etc/custodes/site.json", 1
STAGE_DIRECTORY = "/var/lib/custodes-standby"
"""The directory store in which a host of a stopped site keeps the newest snapshots."""


class SiteRecord(TypedDict, total=False):
    """The content of RECORD_FILE.

    Attributes:
        site: the site of this host, ``a`` or ``b``.
        active: the site that serves the clients.
        generation: a number that grows with every change of `active`, `complete`, `outdated` or `blocked`.
        complete: False from the fence until the end of a failover.
        follows: whether the other site runs as non-voters (OpenBao). Otherwise it is stopped (Vault).
        outdated: hosts whose data is no longer part of the cluster. Only a failback starts them.
        blocked: those of them that the hosts of the active site block with nftables.
        service, data_path: the server's unit and data directory on this host, which a stopped server cannot report.
    """

    format: int
    site: str
    active: str
    generation: int
    complete: bool
    follows: bool
    outdated: list[str]
    blocked: list[str]
    service: str
    data_path: str


INITIAL: SiteRecord = {"active": "a", "generation": 0, "complete": True, "outdated": [], "blocked": []}


def get_other(site: str) -> str:
    """Return the other site."""
    return "a" if site == "b" else "b"


def choose_newest(records: Iterable[SiteRecord | None]) -> SiteRecord:
    """Return the fields that all hosts share, from the record with the highest generation."""
    newest = max(filter(None, records), key=lambda record: record["generation"], default=INITIAL)
    return cast("SiteRecord", {name: value for name, value in newest.items() if name in (*INITIAL, "follows")})


def must_stay_stopped(record: SiteRecord, site: str, host: str) -> bool:
    """Return whether only a failover or a failback may start the server on this host of `site`."""
    return host in record["outdated"] or (site != record["active"] and not record.get("follows"))


def read_site(path: str = RECORD_FILE) -> SiteRecord | None:
    """Return the record of this host, or None if it has none. Raises FileError."""
    try:
        return check_record(read_json(path), path)
    except FileNotFoundError:
        return None


def check_record(content: object, path: str) -> SiteRecord:
    """Return the parsed content of a record file. Raises FileError."""
    if not isinstance(content, dict):
        raise damaged_file_error(path, "it is not a JSON object")
    check_format(content, path, FORMAT)
    try:
        check_types(content, {"generation": int, "outdated": [str], "blocked": [str], "service": str, "data_path": str})
    except DataError as error:
        raise damaged_file_error(path, str(error)) from error
    if any(content.get(name) is None for name in INITIAL) or not all(
        content.get(name) in tuple(GROUPS) for name in ("site", "active")
    ):
        raise damaged_file_error(path, f"it needs the fields site, {', '.join(INITIAL)}, with the site a or b")
    return cast("SiteRecord", content)


def write_site(record: SiteRecord, path: str = RECORD_FILE, *, writes: bool = True) -> bool:
    """Update the record of this host with these fields, and return whether it differs. Raises FileError."""
    previous = read_site(path)
    content = {**(previous or INITIAL), **record, "format": FORMAT}
    if writes and content != previous:
        try:
            set_up_directory(Path(path).parent, 0o755)
        except OSError as error:
            raise FileError(f"Cannot create the directory of {path}: {explain(error)}.") from error
        # The snapshot agent, which is not root, reads the file.
        service_paths.put(path, Content(f"{json.dumps(content, indent=2, sort_keys=True)}\n".encode(), 0o644))
    return content != previous
