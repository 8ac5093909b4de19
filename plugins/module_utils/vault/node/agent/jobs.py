# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work that the controller plans for a host, and that vault/deployment/job.py does there."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, TypedDict

from ....vault_api.sites.record import SiteRecord

SECRET_ID = "vault-secret-id"  # noqa: S105 - the name of a credential
SPARE_SECRET_ID = "vault-spare-secret-id"  # noqa: S105 - the name of a credential
"""The kit's secret ID after a takeover. Under the other name, the run that replaces it would also destroy it."""
ADDED_STORES = "/etc/custodes/protect_vault.json"
"""Lists the destinations that came from vault_store. Only those are removed when vault_store changes."""
ADDED_STORES_FORMAT = 1


class SnapshotJob(TypedDict):
    """The files of one snapshot agent.

    Attributes:
        directory, config, credentials, units: see `DesiredState`.
        directories: the stores that are directories.
        home: home directory of the user, if this creates the user.
        checks_login: log in to Vault before any file is replaced.
        verify: take a snapshot after a change.
        is_requested: the caller has changed something, so take that snapshot even if no file changes.
    """

    directory: str
    config: dict[str, Any]
    credentials: dict[str, str]
    units: dict[str, str]
    directories: list[str]
    home: str
    checks_login: bool
    verify: bool
    is_requested: bool


class RestoreTestJob(TypedDict):
    """The files of the restore test, as in `DesiredState`. Unless it `is_wanted`, it is removed."""

    config: dict[str, Any]
    credentials: dict[str, str]
    units: dict[str, str]
    is_wanted: bool


@dataclass(repr=False)
class Job:
    """The work on one host.

    Attributes:
        python: the interpreter for a new virtual environment.
        wheels: path of a ZIP file with the missing packages.
        files: the content of public files, by their path.
        site_record: the fields of the site record, for a host that has none.
        restore_note: the fields of a `RestoreNote` without its time, which the first snapshot needs.
        runs_test: run the restore test after a change of it.
        updates_kit: the run goes on to update the recovery kit, so an outdated one needs no note.
    """

    python: str = ""
    wheels: str = ""
    files: dict[str, str] = field(default_factory=dict)
    site_record: SiteRecord | None = None
    snapshot: SnapshotJob | None = None
    restore_test: RestoreTestJob | None = None
    restore_note: dict[str, Any] | None = None
    runs_test: bool = False
    updates_kit: bool = False


@dataclass
class FirstRuns:
    """The work on one host after all agents are installed.

    Attributes:
        host: its name in the inventory.
        standby_service: the unit that keeps a standby site ready.
        inspects_standby: report the staged snapshots.
        proves: run the restore test.
        is_forced: do that even if a node has recently passed.
        log_config: prove the archive of the Raft log with this configuration file.
        lock_config: test the lock of the stores with this configuration file.
    """

    host: str
    standby_service: str = ""
    inspects_standby: bool = False
    proves: bool = False
    is_forced: bool = False
    log_config: str = ""
    lock_config: str = ""
