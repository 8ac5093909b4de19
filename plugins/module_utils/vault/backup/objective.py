# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the settings of the snapshot agent from the recovery point objective (RPO)."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from ...base.durations import SECONDS, parse_duration
from ...base.errors import ConfigError
from ...base.settings import read_duration
from ...report.model import Note, Remark
from ..stores.spec import StoreSpec
from .defaults import FIRST_BYTE_TIMEOUT, READ_BACK_EVERY
from .schedule import DAY, HOUR, MIN_RPO, get_interval

Options = Mapping[str, Any]

_MIN_LOG_RPO = 5
"""Within the objective, the agent must notice an entry and upload it."""
_RPO_BESIDE_LOG = 1800.0


@dataclass(frozen=True)
class Objective:
    """The seconds of data that may be lost.

    Attributes:
        snapshots: the maximum age of the newest snapshot, or None without an objective.
        log: the maximum lag of the archive of the Raft log, or None if snapshots alone meet the objective.
    """

    snapshots: float | None = None
    log: float | None = None

    @classmethod
    def read(cls, value: object, name: str = "vault_rpo") -> Objective:
        """Return the objective that the user has given. None and "" mean that there is none. Raises ConfigError."""
        if value is None or value == "":
            return cls()
        seconds = read_duration(value, name, SECONDS)
        if seconds < _MIN_LOG_RPO:
            raise ConfigError(
                f"{name} is {seconds:g} seconds, but must be at least {_MIN_LOG_RPO}. Use a value such as 10s or 30m."
            )
        return cls.from_seconds(seconds)

    @classmethod
    def from_seconds(cls, seconds: float) -> Objective:
        """Return the objective for an accepted loss."""
        return cls(_RPO_BESIDE_LOG, seconds) if seconds < MIN_RPO else cls(seconds)

    @classmethod
    def from_config(cls, config: Options) -> Objective:
        """Return the objective of an installed agent."""
        log = config.get("raft_log") or {}
        return cls(config.get("rpo"), log.get("rpo"))

    @property
    def seconds(self) -> float | None:
        """The accepted loss."""
        return self.log or self.snapshots


@dataclass(frozen=True)
class Plan:
    """Defaults of the role vault_snapshot. Those of the class apply without an objective.

    Attributes:
        config: additional options of the agent.
        starting_deadline: seconds for which Kubernetes still starts a run that it has missed.
        destinations: the stores, each with its retention.
        remarks: notes on settings that endanger the objective or the stores.
        log_rpo: see `Objective.log`.
    """

    on_calendar: str = "*-*-* 02:00:00"
    kubernetes_schedule: str = "0 2 * * *"
    randomized_delay: str = "30m"
    read_back_every: int = READ_BACK_EVERY
    timeout: str = "4h"
    kubernetes_deadline: int = 14400
    first_byte_timeout: float = FIRST_BYTE_TIMEOUT
    starting_deadline: int = 21600
    config: Options = field(default_factory=dict)
    destinations: Sequence[StoreSpec] = ()
    remarks: Sequence[Remark] = ()
    log_rpo: float | None = None


@dataclass(frozen=True)
class Deployed:
    """The settings of an agent that is already installed. A setting that is absent or unreadable is empty."""

    config: Options = field(default_factory=dict)
    destinations: Sequence[StoreSpec] = ()
    timeout: str = ""

    def find(self, destination: StoreSpec) -> Options | None:
        """Return the retention for the same store. It is empty if the agent keeps everything, and None if unknown."""
        same = (one for one in self.destinations if one.identity == destination.identity)
        return next((one.get("retention") or {} for one in same), None)


def explain_refusal(reason: str) -> str:
    """Return the error for an objective that needs the archive of the Raft log."""
    return (
        f"Cannot archive the Raft log, which a vault_rpo below 2m needs: {reason}. "
        "To use only snapshots, set vault_rpo to 2m or more."
    )


def derive_plan(
    rpo: object,
    now: datetime,
    destinations: Sequence[StoreSpec] = (),
    deployed: Sequence[Deployed] = (),
    delay: object = 0,
) -> Plan:
    """Return the settings for an objective. No retention and no time limit is shorter than the deployed one.

    Args:
        rpo: the objective as the user gave it. None and "" mean that there is none.
        deployed: the agent of this host, followed by those of the other hosts.
        delay: the random delay of the timer that is in effect.

    Raises:
        ConfigError: the objective is invalid.
    """
    objective = Objective.read(rpo)
    seconds = objective.snapshots
    if seconds is None:
        return Plan(destinations=destinations)
    interval, nightly = get_interval(seconds), Plan()
    own, *peers = deployed or [Deployed()]
    default = {
        "max_age_days": math.ceil(2 * seconds / DAY),
        "min_count": 7,
        "hourly": math.ceil(3 * DAY / max(interval, HOUR)),
        "daily": 30,
        "monthly": 12,
        # The store may already have snapshots, whose retention is unknown.
        "keep_before": f"{now:%Y-%m-%dT%H:%M:%SZ}",
    }
    stores = [_add_retention(destination, default, own, peers) for destination in destinations]
    on_calendar, schedule = _format_schedules(interval)
    deadline = int(own.timeout) if own.timeout.isdecimal() else 0
    return Plan(
        on_calendar=on_calendar,
        kubernetes_schedule=schedule,
        randomized_delay="0",
        read_back_every=max(nightly.read_back_every, DAY // interval),
        timeout=max(nightly.timeout, own.timeout or "1", key=_get_limit),
        kubernetes_deadline=max(nightly.kubernetes_deadline, deadline),
        first_byte_timeout=max(nightly.first_byte_timeout, own.config.get("first_byte_timeout") or 1, key=_get_limit),
        # Kubernetes reports an error if it finds more than 100 missed runs within this time.
        starting_deadline=min(nightly.starting_deadline, 99 * interval),
        config={"rpo": seconds},
        destinations=stores,
        remarks=[Note(text) for text in _list_dangers(destinations, stores, seconds, delay)],
        log_rpo=objective.log,
    )


def _format_schedules(interval: int) -> tuple[str, str]:
    """Return the schedules for systemd and cron. In UTC, all nodes agree, and summer time leaves no gap."""
    if interval < HOUR:
        return f"*-*-* *:00/{interval // 60}:00 UTC", f"*/{interval // 60} * * * *"
    step = interval // HOUR
    hours = ",".join(map(str, range(2 % step, 24, step))) if step > 1 else "*"
    return f"*-*-* {hours}:00:00 UTC", f"0 {hours} * * *"


def _get_limit(value: object) -> float:
    """Return a time limit in seconds. For systemd, 0 is no limit, and its other spellings are months or longer."""
    with suppress(ValueError):
        return parse_duration(value) or math.inf
    return math.inf


def _add_retention(destination: StoreSpec, default: Options, own: Deployed, peers: Sequence[Deployed]) -> StoreSpec:
    existing = own.find(destination)
    was_slower = existing is not None and "rpo" not in own.config
    if "retention" in destination:
        rule = destination["retention"]
        if not isinstance(rule, Mapping) or "daily" in rule:
            return destination
        widened = _keep_days(rule)
        return destination | {"retention": widened} if was_slower or existing == widened else destination
    if existing is None:
        # A new node shares the stores of its cluster, and prunes them when it becomes the leader.
        rules = [rule for peer in peers if (rule := peer.find(destination)) is not None]
        existing = max(rules, key=lambda rule: _get_days(rule) if rule else math.inf, default=default)
        existing = _keep_days(existing)
    retention = _keep_days(existing) if was_slower else existing
    return destination | {"retention": retention} if retention else destination


def _get_days(rule: Options) -> float:
    """Return the number of days for which a rule keeps a snapshot of each day."""
    return max(parse_duration(rule.get("max_age_days") or 0, "d"), parse_duration(rule.get("daily") or 0, "d"))


def _keep_days(rule: Options) -> Options:
    """Return a rule that spans as many days as its `min_count` does with nightly snapshots."""
    count = rule.get("min_count")
    return {**rule, "daily": count} if isinstance(count, int) and count > max(_get_days(rule), 1) else rule


def _list_dangers(given: Sequence[StoreSpec], stores: Sequence[StoreSpec], rpo: float, delay: object) -> list[str]:
    interval = get_interval(rpo)
    dangers = [
        f"vault_snapshot_destinations[{number}] keeps every snapshot, like the installed agent, and gets up to "
        f"{DAY // interval} more each day. To delete old snapshots, set its option retention."
        for number, (before, store) in enumerate(zip(given, stores))
        if "retention" not in before and "retention" not in store
    ]
    if delay not in (0, "0") and interval + _get_limit(delay) >= rpo:
        dangers.append("With vault_snapshot_randomized_delay, a snapshot can be too late for vault_rpo. Remove it.")
    remote = [store for store in stores if not store.is_directory]
    if remote and all(parse_duration(store.get("interval_hours") or 0, "h") * HOUR > interval for store in remote):
        dangers.append(
            "Only a directory gets every snapshot, so the loss of its host can cost more data than vault_rpo allows. "
            "Remove interval_hours from one of the other destinations."
        )
    return dangers
