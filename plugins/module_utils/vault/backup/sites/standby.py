# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a host of the standby site ready for a failover, and report to Prometheus how recent its data is."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ....base.errors import CustodesError, VaultError
from ....base.host import textfile
from ....base.untrusted import sanitize
from ....report.model import Remark
from ....report.outcome import Outcome
from ....vault_api.client import VaultClient
from ....vault_api.connection import Connection
from ....vault_api.sites import record as sites
from ....vault_api.sites.callers import remember_callers
from ...stores.installed import read_destinations
from ..schedule import DEFAULT_RPO, read_rpo
from .own_site import read_own_record
from .staging import list_staged, open_sources, stage_newest

MAX_LAG_SECONDS = 10
"""A non-voter that needs longer to apply the leader's current state lags."""
MAX_CHECK_AGE = 180
"""Seconds for which a successful comparison with the leader counts. The timer runs every minute."""


@dataclass
class Report:
    """Result of a run. `copy_time` is the time up to which this host has the data, in seconds since the Unix epoch."""

    summary: str
    copy_time: float | None = None
    problems: list[str] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)

    @property
    def outcome(self) -> Outcome:
        """The end of the run."""
        return Outcome(self.remarks, " ".join(self.problems))


def run_standby(config: Mapping[str, Any], sleep: Callable[[float], None] = time.sleep) -> Report:
    """Do what the site record asks of this host, and write the metrics. `config` is that of the backup.

    Raises CustodesError if the configuration, the record or a local directory is unusable.
    """
    if not (record := read_own_record(config)):
        return Report("This host belongs to no second site.")
    site, host = record["site"], config.get("site_host") or ""
    report = Report(f"Site {site.upper()} is {'active' if site == record['active'] else 'the standby'}.")
    try:
        if site != record["active"] and not record.get("follows"):
            _stage(config, record, report)
        elif site != record["active"] and host not in record["outdated"]:
            now = time.time()
            _wait_for_leader_state(VaultClient(Connection.from_options(config.get("vault") or {})), sleep)
            report.copy_time = now
    except CustodesError as error:
        report.problems.append(str(error))
    _write_metrics(config, record, report.copy_time)
    return report


def _stage(config: Mapping[str, Any], record: sites.SiteRecord, report: Report) -> None:
    directory, now = sites.STAGE_DIRECTORY, datetime.now(timezone.utc)
    staged = list_staged(directory, now)
    report.copy_time = staged[0].entry.taken_at.timestamp() if staged else None
    # A download can be long, and the alerts must know now that this server is stopped on purpose.
    _write_metrics(config, record, report.copy_time)
    report.problems, report.remarks = stage_newest(open_sources(read_destinations(config)), directory, now)
    if staged := list_staged(directory, now):
        report.copy_time = staged[0].entry.taken_at.timestamp()
        report.summary += f" {Path(directory, staged[0].entry.name)} is staged."


def _wait_for_leader_state(node: VaultClient, sleep: Callable[[float], None]) -> None:
    """Wait until the node has applied everything that the leader has applied by now. Raises VaultError."""
    leader = node.for_leader()
    state = _read_state(leader)
    if not (state["is_self"] and state["raft_applied_index"]):
        raise VaultError(
            f"{node.connection.url} follows {leader.connection.url}, which reports no Raft index as a leader."
        )
    # The nodes of a cluster usually have the same Raft port, and no request returns this node's own.
    remember_callers(state.get("leader_cluster_address") or "")
    for _second in range(MAX_LAG_SECONDS):
        if (behind := state["raft_applied_index"] - _read_state(node)["raft_applied_index"]) <= 0:
            return
        sleep(1)
    raise VaultError(
        f"After {MAX_LAG_SECONDS} s, {node.connection.url} is still {behind} Raft entries behind "
        f"{leader.connection.url}. Check the network between the sites, and the node's disk and log."
    )


def _read_state(node: VaultClient) -> dict[str, Any]:
    answer = node.request("GET", "sys/leader")
    return {
        **sanitize(answer, {"raft_applied_index": int, "leader_cluster_address": str}),
        "is_self": answer.get("is_self") is True,
    }


def _write_metrics(config: Mapping[str, Any], record: sites.SiteRecord, copy_time: float | None) -> None:
    if config.get("metrics_file"):
        path = Path(config["metrics_file"])
        textfile.write(path.with_name(f"{path.stem}_site.prom"), render_metrics(config, record, copy_time))


def render_metrics(config: Mapping[str, Any], record: sites.SiteRecord, copy_time: float | None) -> str:
    """Return the content of the metrics file. For `copy_time`, see `Report`."""
    is_active = record["site"] == record["active"]
    is_stopped = not is_active and sites.must_stay_stopped(record, record["site"], config.get("site_host") or "")
    max_age = MAX_CHECK_AGE if record.get("follows") else read_rpo(config.get("rpo"), "rpo") or DEFAULT_RPO
    labels = {"vault": str(config["name"])} if config.get("name") else {}
    # The alerts find the scrape targets of a stopped server by these names. A loopback address names no host.
    names = {config.get("site_host"), urlsplit((config.get("vault") or {}).get("url") or "").hostname}
    names -= {None, "", "localhost", "127.0.0.1", "::1"}
    stopped = [({**labels, "vault_host": str(name)}, 1) for name in sorted(names, key=str) if is_stopped]
    families: list[textfile.Family] = [
        ("active", "Whether the record of this host names its own site as active.", [(labels, is_active)]),
        ("stopped", "A name of this host, whose server is a stopped standby.", stopped),
        ("copy_timestamp_seconds", "Time up to which this standby has the data.", [(labels, copy_time)]),
        ("copy_max_age_seconds", "Maximum acceptable age of that time.", [(labels, None if is_active else max_age)]),
    ]
    return textfile.render_gauges("vault_site_", families)
