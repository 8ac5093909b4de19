# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the choice between a staged snapshot that is too old, and a store. Both sites are simulated."""

from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials import evidence, proven
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover import (
    progress,
    snapshot_steps,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.failover.decide import FAILOVER
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import RestoreRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
from unit.vault.catalog.test_description import write_snapshot
from unit.vault.catalog.test_roll_forward import Cluster
from unit.vault.recovery.two_sites import STAGED, A, B, TwoSites

ENCRYPTED = {"type": "filesystem", "path": "/backups", "age_recipients": ["age1recipient"]}
INVALID = [{"type": "s3", "bucket": ""}, {"type": "filesystem", "path": "/backups", "typo": 1}]


@pytest.fixture
def sites(vault, tmp_path, start):
    return TwoSites(vault, tmp_path, "Vault").kill(A)


def choose(sites, **options):
    """Return the staged snapshot and the chosen one."""
    sites.run("fence", lost=A, **options)
    (directory := Path(progress.get_snapshot_directory(sites.context))).mkdir(exist_ok=True)
    staged = write_snapshot(directory, 1)
    snapshot_steps.choose(sites.context)
    return staged.name, sites.context.state["chosen"]["name"]


def test_a_newer_snapshot_in_vault_store_wins(sites, tmp_path):
    (store := tmp_path / "store").mkdir()
    newer = write_snapshot(store, 2)
    _staged, chosen = choose(sites, store={"type": "filesystem", "path": str(store)}, has_default_store=True)
    assert chosen == newer.name


def test_a_staged_snapshot_gets_the_evidence_for_the_writer_from_the_store(sites, tmp_path):
    (tmp_path / "store").mkdir()
    store = {"type": "filesystem", "path": str(tmp_path / "store")}
    trial = proven.make_trial(proven.RESTORE_TEST, 1, {}, passed=[proven.RESTORE])
    evidence.add_trial(open_store(store), {**trial, "program": "Vault 2.2.3", "method": "write"})
    staged, chosen = choose(sites, store=store, has_default_store=True)
    assert (chosen, sites.context.journal.get(RestoreRun).writable_programs) == (staged, ["Vault 2.2.3"])


def test_the_operator_can_choose_a_flagged_snapshot_in_vault_store(sites, tmp_path):
    cluster = Cluster(tmp_path / "store")
    cluster.back_up(named=False)
    cluster.apply(cluster.put("logical/b/later"))
    flagged = cluster.back_up(named=False, flagged="it has fewer keys")
    sites.run("fence", lost=A, store={"type": "filesystem", "path": str(cluster.path)})
    context = sites.context
    snapshot_steps.choose(context)
    context.run.done += ["fence", "choose"]
    context.settings = replace(context.settings, typed={"state": "newer"})
    FAILOVER.decide(context).perform(context)
    assert context.state["chosen"]["name"] == flagged


@pytest.mark.parametrize("store", INVALID)
def test_an_unusable_vault_store_is_only_a_note(sites, store):
    staged, chosen = choose(sites, store=store, has_default_store=True)
    assert chosen == staged
    assert "although vault_store may have a newer one" in sites.output


@pytest.mark.parametrize("store", INVALID)
def test_an_unusable_store_of_the_recovery_stops_it(sites, store):
    with pytest.raises(CustodesError):
        choose(sites, store=store)


@pytest.mark.parametrize(
    ("is_default", "confirm", "asks"), [(False, "site-b", True), (True, "", True), (True, "site-b", False)]
)
def test_only_an_unattended_run_does_without_the_key_of_vault_store(sites, is_default, confirm, asks):
    sites.run(
        "fence" if confirm else "inspect_sites_again",
        lost=A,
        store=ENCRYPTED,
        has_default_store=is_default,
        confirm=confirm,
    )
    assert progress.get_progress(sites.context).needs_age_key is asks
    assert ("vault_store is encrypted" in sites.output) is not asks


@pytest.mark.parametrize(("rpo", "is_too_old"), [(60, True), (1e12, False)])
def test_the_plan_announces_a_snapshot_from_the_store(sites, rpo, is_too_old):
    sites.run("fence", lost=A, store={"type": "filesystem", "path": "/backups"}, rpo=rpo)
    assert ("If the store has a newer one, the failover restores that" in sites.output) is is_too_old


def test_the_plan_does_not_call_a_snapshot_of_unknown_age_too_old(sites):
    sites.report(B, staged={**STAGED, "taken_at": None})
    sites.run("fence", lost=A, store={"type": "filesystem", "path": "/backups"})
    assert "The age of the staged snapshot is unknown" in sites.output
    assert "older than the RPO objective" not in sites.output


def test_a_key_alone_does_not_make_a_failover_wait_for_the_store(sites):
    sites.report(B, staged={**STAGED, "lacks_log": True})
    staged, chosen = choose(sites, store={**INVALID[0], "log_key": "5c" * 32}, rpo=1e12)
    assert chosen == staged
    assert "vault_store" not in sites.output


def test_a_recent_staged_snapshot_asks_for_the_log_but_does_not_need_it(sites):
    staged, chosen = choose(sites, store={**INVALID[0], "log_key": "5c" * 32}, rpo=1e12)
    assert chosen == staged
    assert "although vault_store may have a newer one" in sites.output
