# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe a cluster, and report which disasters it would survive."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from typing import Any

from ...base.durations import SECONDS
from ...base.errors import ConfigError
from ...base.times import format_utc
from ...vault_api.connection import Connection
from ..stores.spec import STORES_SPEC, StoreSpec
from . import disasters
from .cluster import observe_cluster
from .coverage import describe_coverage
from .estate import SURVIVES, Estate, Verdict
from .facts import Regions, Unread
from .findings import list_findings
from .hosts import Host
from .kit import judge_rebuild
from .proof import add_proof
from .restart import restart_all
from .sites import observe_sites
from .stores import observe_stores

ASSESSMENT_SPEC: dict[str, dict[str, Any]] = {
    "stores": {**STORES_SPEC["stores"], "required": False},
    "rpo": {"type": SECONDS},
    "cluster_region": {"type": "str"},
    "seal_region": {"type": "str"},
    "inventory": {"type": "list", "elements": "str", "default": []},
    "sites": {"type": "dict"},
}
FORMAT = 1
DISASTERS = (
    ("node_lost", "A node is lost", disasters.lose_node),
    ("site_lost", "The quorum or the site is lost", disasters.lose_site),
    ("cluster_lost", "The whole cluster is lost", disasters.lose_cluster),
    ("seal_key_lost", "The seal key is lost", disasters.lose_seal_key),
    ("secret_deleted", "A secret is deleted", disasters.delete_secret),
    ("no_login", "No login works after a restore", disasters.lose_logins),
    ("credentials_stolen", "The backup's credentials are stolen", disasters.lose_credentials),
    ("all_restart", "All nodes restart", restart_all),
)


def assess_options(
    options: Mapping[str, Any],
    environ: Mapping[str, str],
    hosts: Sequence[Host] = (),
    free_bytes: Mapping[str, int | None] | None = None,
    rto: float | None = None,
    unread: Sequence[Unread] = (),
) -> dict[str, Any]:
    """Return the result of vault_assessment_info for its validated options. Raises CustodesError."""
    if options["rpo"] is not None and options["rpo"] <= 0:
        raise ConfigError("Cannot use rpo: it must be longer than 0 seconds. Use a duration such as 30m.")
    stores, rpo, inventory = [*map(StoreSpec, options["stores"] or [])], options["rpo"], options["inventory"]
    regions = Regions((options["cluster_region"] or "").strip(), (options["seal_region"] or "").strip())
    connection = Connection.from_options(options)
    assessment = assess(
        connection, options, environ, stores, rpo, inventory, options["sites"], regions, hosts, free_bytes, rto, unread
    )
    return {"changed": False, "assessment": assessment}


def assess(
    connection: Connection,
    options: Mapping[str, Any],
    environ: Mapping[str, str],
    stores: Sequence[StoreSpec] = (),
    rpo: float | None = None,
    inventory: Sequence[str] = (),
    sites: Mapping[str, Any] | None = None,
    regions: Regions | None = None,
    hosts: Sequence[Host] | None = None,
    free_bytes: Mapping[str, int | None] | None = None,
    rto: float | None = None,
    unread: Sequence[Unread] = (),
) -> dict[str, Any]:
    """Observe a cluster and its stores, and return the assessment. Raises CustodesError only for invalid options."""
    standby, url = observe_sites(connection, sites) if sites else (None, connection.url)
    cluster = observe_cluster(replace(connection, url=url), options, environ, needs_keys=bool(stores or sites))
    backups = observe_stores(stores, cluster, time.time())
    estate = Estate(cluster, backups, time.time(), rpo, inventory, standby, regions or Regions(), hosts)
    return conclude(replace(estate, free_bytes=free_bytes or {}, rto=rto or estate.rto, unread=unread))


def conclude(estate: Estate) -> dict[str, Any]:
    """Return the assessment in the format FORMAT. This sends no request."""
    cluster, rebuild = estate.cluster, judge_rebuild(estate)
    rows = {}
    for name, title, judge in DISASTERS:
        way_out = "recover_vault_secrets" if name == "secret_deleted" else "recover_vault"
        readable = replace(estate, way_out=way_out)
        verdict = add_proof(readable, name, judge(readable))
        covers = describe_coverage(readable, name) if verdict.verdict == SURVIVES else ""
        rows[name] = {"id": name, "title": title, **_describe(verdict), "covers": covers}
    if estate.snapshots and not cluster.pods:
        rows["cluster_lost"]["why"] += f" {rebuild.why}"
    return {
        "format": FORMAT,
        "assessed_at": format_utc(estate.now),
        "objective_seconds": estate.objective,
        "cluster": {
            **{name: getattr(cluster, name) for name in ("url", "name", "id", "product", "version", "storage")},
            "seal": cluster.seal if isinstance(cluster.seal, str) else "",
            "problem": cluster.problem,
        },
        "stores": [store.label for store in estate.stores],
        "disasters": list(rows.values()),
        "kit_rebuilds": rebuild.answer,
        "findings": [asdict(finding) for finding in list_findings(estate)],
    }


def _describe(verdict: Verdict) -> dict[str, Any]:
    proven_at = format_utc(verdict.proven_at) if verdict.proven_at else None
    return {**asdict(verdict), "needs": list(verdict.needs), "proven_at": proven_at}
