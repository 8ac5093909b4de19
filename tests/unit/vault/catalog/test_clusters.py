# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery's choice among the snapshots of several clusters and products. The archives are synthetic."""

from dataclasses import replace
from datetime import datetime, timezone
from functools import partial

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import MixedClustersError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch, find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.retrieval import (
    choose_in_stores,
    require_one_cluster,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.requirements import (
    Source,
    check_version,
)
from lab import archives
from lab.stores import open_store

NOW, HOUR = 1_800_000_000, 3600
MOMENT = datetime.fromtimestamp(NOW, timezone.utc)


def write(directory, job, cluster, age, mounts="core/mounts", node="one"):
    entries = {mounts: b"x", "core/versions/2.0.1": b"x", "core/wrapping/jwtkey": cluster.encode()}
    state = b"".join(archives.encode_entry(*entry) for entry in entries.items())
    members = archives.members(
        state, archives.meta_json(len(state), Index=NOW - age, Configuration={"Servers": [{"ID": node}]})
    )
    file = directory / f"{job}-{datetime.fromtimestamp(NOW - age, timezone.utc):%Y-%m-%d_%H%M%S}.snap"
    file.write_bytes(archives.archive(replace(part, mtime=NOW - age) for part in members))
    return file.name


def from_store(directory, name="latest"):
    fetch_from = partial(
        fetch, request=Request.parse(name), dest=directory / "download", candidates=3, now=MOMENT, check=True
    )
    return choose_in_stores([open_store(str(directory))], 3, fetch_from).copy.entry.name


def from_directory(directory):
    return require_one_cluster(find(directory, 3, MOMENT), 3).copy.entry.name


@pytest.mark.parametrize("choose", [from_store, from_directory])
@pytest.mark.parametrize(
    ("job", "cluster", "age", "is_refused"),
    [
        ("vault", "b", 90, True),
        ("nightly", "b", 20 * HOUR, True),
        ("vault2", "b", 20 * HOUR, True),
        ("nightly", "a", 20 * HOUR, False),
        ("retired", "b", 100 * HOUR, False),
    ],
)
def test_latest_needs_one_cluster(tmp_path, choose, job, cluster, age, is_refused):
    newest, *_older = [write(tmp_path, "vault", "a", 60 * minutes) for minutes in range(1, 30)]
    other = write(tmp_path, job, cluster, age)
    if is_refused:
        with pytest.raises(MixedClustersError, match=f"{newest}.*{other}"):
            choose(tmp_path)
    else:
        assert choose(tmp_path) == newest
    assert from_store(tmp_path, other) == other


def test_a_restored_copy_is_another_cluster_but_a_move_to_new_nodes_is_not(tmp_path):
    write(tmp_path, "prod", "a", 900, node="lost")
    moved = write(tmp_path, "prod", "a", 600)
    assert from_store(tmp_path) == moved
    write(tmp_path, "staging", "a", 60, node="copy")
    with pytest.raises(MixedClustersError):
        from_store(tmp_path)


@pytest.mark.parametrize(("mounts", "product"), [("core/mounts", "Vault"), ("core/mounts/uuid", "OpenBao")])
@pytest.mark.parametrize("installed", ["Vault", "OpenBao"])
def test_the_entries_tell_the_product_without_a_manifest(tmp_path, mounts, product, installed):
    write(tmp_path, "vault", "a", 60, mounts)
    source = Source.of(find(tmp_path, 3, MOMENT).to_dict())
    nodes = [{"url": "https://node", "product": installed, "version": "2.7.2"}]
    assert bool(check_version(nodes, source.manifest, source.newest_version).risk) == (installed != product)
