# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Configuration of a backup, validated before the run starts."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ...base.durations import HOURS, SECONDS
from ...base.errors import ConfigError
from ...base.settings import read_duration
from ...vault_api.connection import Connection
from ...vault_api.environment import SOURCES, read_option
from ...vault_api.login.approle import check_role_path
from ..catalog.escrows import locate_escrow
from ..stores import open_store
from ..stores.base import Store
from ..stores.installed import read_destinations
from ..stores.spec import StoreSpec
from .defaults import FIRST_BYTE_TIMEOUT, LOG_KEEP_DAYS, MAX_KEY_LOSS_PERCENT, READ_BACK_EVERY
from .lock_times import get_lock_days, get_longest_days
from .retention import Retention
from .schedule import read_rpo

_NUMERIC_OPTIONS = {
    "first_byte_timeout": (float(FIRST_BYTE_TIMEOUT), 0.0),
    "max_key_loss_percent": (float(MAX_KEY_LOSS_PERCENT), 0.0),
    "read_back_every": (READ_BACK_EVERY, 0),
    "min_interval": (0.0, 0.0),
}
"""Default and minimum of each option."""

_KNOWN_OPTIONS = {
    "name",
    "vault",
    "destinations",
    "state_directory",
    "metrics_file",
    "data_directory",
    "program",
    "service",
    "only_on_leader",
    "accept_flagged",
    "seal_key_id",
    "recovery_role",
    "raft_log",
    "rpo",
    "site_host",
    *_NUMERIC_OPTIONS,
}


@dataclass(frozen=True)
class Destination:
    """A store for a copy of the snapshot.

    Attributes:
        required: whether the run fails if this store does not get a verified copy.
        retention: retention rules. If None, no snapshot is deleted.
        interval: seconds between two copies. With 0, the store gets a copy in every run.
        escrow_store: the store's folder for escrow snapshots.
        log_days: days for which the store keeps an archived log, or 0.
        options: those from which the store was opened.
        lock_days: days of the object lock, or 0.
        longest_lock_days: days for which some snapshot stays locked, if the store can lock.
    """

    store: Store
    required: bool = True
    retention: Retention | None = None
    interval: float = 0
    escrow_store: Store | None = None
    log_days: float = 0
    options: StoreSpec = field(default_factory=StoreSpec)
    lock_days: float = 0
    longest_lock_days: float = 0


@dataclass(frozen=True)
class Settings:
    """Configuration of a run.

    Attributes:
        vault: connection and login options, with the same names as in the modules.
        state_directory: directory for the lock and for the state that the next run needs.
        metrics_file: path of the metrics file for node_exporter. If None, no metrics are written.
        only_on_leader: skip the run if the node at vault.url is not the leader.
        first_byte_timeout: seconds to wait for the first byte of the snapshot.
        max_key_loss_percent: maximum percentage of keys that may be lost between two snapshots.
        read_back_every: how often to verify the copies by downloading them in full, as a number of runs. 0 means never.
            Copies in a store that reports no checksums are always downloaded.
        min_interval: minimum time between backups, in seconds. The run is skipped if every required destination has a
            more recent valid snapshot.
        accept_flagged: accept a snapshot that would be flagged, for a single run.
        seal_key_id: seal key ID to record in the manifest. Vault does not report it.
        recovery_role: path of the AppRole used to log in during a recovery. The manifest records the age of its secret
            IDs.
        name: name of the cluster in the metrics, if this host backs up several clusters.
        rpo: recovery point objective in seconds, or None.
        data_directory, program: the paths of the server on this host, or "" if they are not known.
    """

    vault: Mapping[str, Any]
    connection: Connection
    destinations: list[Destination]
    state_directory: Path
    metrics_file: Path | None
    only_on_leader: bool
    first_byte_timeout: float
    max_key_loss_percent: float
    read_back_every: int
    min_interval: float
    accept_flagged: bool
    seal_key_id: str | None
    recovery_role: str | None
    name: str = ""
    rpo: float | None = None
    data_directory: str = ""
    program: str = ""

    @classmethod
    def from_config(cls, config: Mapping[str, Any], environ: Mapping[str, str]) -> Settings:
        """Validate a configuration. Raises ConfigError, StoreError or VaultConfigError."""
        unknown = sorted(set(config) - _KNOWN_OPTIONS)
        if unknown:
            raise ConfigError(
                f"Unknown configuration option '{unknown[0]}'. Valid options: {', '.join(sorted(_KNOWN_OPTIONS))}."
            )
        for name in ("only_on_leader", "accept_flagged"):
            if not isinstance(config.get(name), (bool, type(None))):
                raise ConfigError(f"Configuration option '{name}' is {config[name]!r} but must be true or false.")
        if not config.get("state_directory"):
            raise ConfigError("The configuration needs state_directory, a directory for the lock and the state.")
        vault = dict(config.get("vault") or {})
        for name in SOURCES:
            # Empty options do not fall back to the environment, because an empty namespace is the root namespace.
            if vault.get(name) is None:
                vault[name] = read_option(environ, name)
        return cls(
            vault=vault,
            connection=Connection.from_options(vault),
            destinations=_open_destinations(read_destinations(config), _read_log_days(config.get("raft_log"))),
            state_directory=Path(config["state_directory"]),
            metrics_file=cls.metrics_path(config),
            only_on_leader=bool(config.get("only_on_leader")),
            accept_flagged=bool(config.get("accept_flagged")),
            name=str(config.get("name") or ""),
            rpo=read_rpo(config.get("rpo"), "rpo"),
            data_directory=str(config.get("data_directory") or ""),
            program=str(config.get("program") or ""),
            seal_key_id=config.get("seal_key_id"),
            recovery_role=check_role_path(config["recovery_role"]) if config.get("recovery_role") else None,
            **{name: _read_number(config, name) for name in _NUMERIC_OPTIONS},
        )

    @staticmethod
    def metrics_path(config: Mapping[str, Any]) -> Path | None:
        """Return the path of the metrics file, even if other options are invalid."""
        return Path(config["metrics_file"]) if config.get("metrics_file") else None


def _read_number(config: Mapping[str, Any], name: str) -> Any:
    default, minimum = _NUMERIC_OPTIONS[name]
    value = default if config.get(name) is None else config[name]
    if name in ("first_byte_timeout", "min_interval") and isinstance(value, str):
        value = read_duration(value, name, SECONDS)
    if isinstance(value, bool) or not isinstance(value, (int, type(default))) or not value >= minimum:
        raise ConfigError(
            f"Configuration option '{name}' is {value!r} but must be a number greater than or equal to {minimum:g}."
        )
    return value


def _read_log_days(section: object) -> float:
    """The service of the log reports an invalid section, which must not stop the snapshots."""
    days = section.get("keep_days", LOG_KEEP_DAYS) if isinstance(section, dict) else 0
    return days if isinstance(days, (int, float)) else LOG_KEEP_DAYS


def _open_destinations(entries: list[StoreSpec], log_days: float) -> list[Destination]:
    if not entries:
        raise ConfigError("The configuration has no destination. Add a URL or a path to the destinations option.")
    destinations = []
    for options in entries:
        rule, hours = options.get("retention"), options.get("interval_hours") or 0
        hours = read_duration(hours, "interval_hours", HOURS) if isinstance(hours, str) else hours
        if isinstance(hours, bool) or not isinstance(hours, (int, float)) or not hours >= 0:
            raise ConfigError(f"The option interval_hours is {hours!r}, but must be a positive number.")
        destinations.append(
            Destination(
                store=open_store(options, log_days),
                required=options.get("required") is not False,
                retention=Retention.from_options(rule) if rule else None,
                interval=hours * 3600,
                escrow_store=open_store(locate_escrow(options)),
                log_days=log_days if options.get("log_key") else 0,
                options=options,
                lock_days=get_lock_days(options),
                longest_lock_days=get_longest_days(options),
            )
        )
    intervals = [destination.interval for destination in destinations]
    if any(intervals) and not any(one.required and not one.interval for one in destinations):
        raise ConfigError("One required destination must get every snapshot. Remove its option interval_hours.")
    labels = [destination.store.label for destination in destinations]
    duplicates = sorted({label for label in labels if labels.count(label) > 1})
    if duplicates:
        raise ConfigError(f"The configuration lists the destination {duplicates[0]} twice. Remove one entry.")
    return destinations
