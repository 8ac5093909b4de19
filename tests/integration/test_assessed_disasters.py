# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build an estate, assess it, cause disasters, and compare their outcomes with the verdicts."""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Regions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.binaries import server
from lab.disasters import start_worlds

ROWS = ("node_lost", "site_lost", "cluster_lost", "seal_key_lost", "secret_deleted", "no_login", "credentials_stolen")
"""The last disaster changes the bucket."""
VERDICTS = {"s": "survives", "?": "unknown", "F": "fails"}


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "judged") as get:
        yield get


def unprotected(_world, _worlds):
    pass


def protected(world, _worlds):
    world.protected()


def locked_and_escrowed(world, _worlds):
    world.locked()
    world.escrowed()


def static_key_rotated(world, _worlds):
    world.protected()
    world.static_key_rotated()


def without_a_kit(world, _worlds):
    world.generate_root_allowed(is_allowed=True)
    world.cron()


def transit_in_the_site(world, _worlds):
    world.protected()
    world.regions = Regions(seal="site-a")


def without_places(world, _worlds):
    del world.store["vault_region"]
    world.cron()
    world.generate_root_allowed(is_allowed=False)


def old_manifest_and_fresh_cron(world, _worlds):
    world.protected(hours_ago=30)
    world.cron()


def stopped_backups(world, _worlds):
    world.protected(hours_ago=25, rpo=1800)


def shared_prefix(world, worlds):
    world.cron("ours.snap")
    world.cron("theirs.snap", worlds("shamir").reset(world.directory).cluster)


def compare(world, expected, rows):
    assessed = world.assess()
    verdicts = {name: assessed[name]["verdict"] for name in ROWS}
    assert verdicts == dict(zip(ROWS, map(VERDICTS.get, expected))), [assessed[name]["why"] for name in ROWS]
    world.save("assessed")
    for name in rows:
        if verdicts[name] != "unknown":
            world.rewind("assessed")
            outcome = "survives" if getattr(world, name)() else "fails"
            assert outcome == verdicts[name], (name, assessed[name]["why"])


def on_both_products(*values):
    return pytest.param(*values, marks=pytest.mark.both_products)


@pytest.mark.parametrize(
    ("kind", "history", "expected", "disasters"),
    [
        ("one", unprotected, "FFFFF?F", ROWS),
        on_both_products("one", locked_and_escrowed, "Fssssss", ROWS),
        ("static", static_key_rotated, "F??F??F", ("seal_key_lost",)),
        on_both_products("one", without_a_kit, "FssFssF", ("no_login", "secret_deleted")),
        on_both_products("one", without_places, "F?sFs?F", ("cluster_lost", "secret_deleted")),
        ("one", old_manifest_and_fresh_cron, "FFFFFsF", ("cluster_lost", "secret_deleted", "no_login")),
        ("one", stopped_backups, "FFFFFsF", ("cluster_lost", "secret_deleted")),
        ("no-shares", without_a_kit, "FssF??F", ("cluster_lost",)),
        on_both_products("transit", transit_in_the_site, "FFsFssF", ("site_lost", "cluster_lost", "secret_deleted")),
        ("shamir", protected, "FsssssF", ("cluster_lost", "secret_deleted", "credentials_stolen")),
        on_both_products("three", protected, "sssFssF", ("node_lost", "site_lost", "seal_key_lost")),
    ],
    ids=lambda value: getattr(value, "__name__", None),
)
def test_no_verdict_is_wrong(worlds, tmp_path, kind, history, expected, disasters):
    """Compare every verdict, and cause those disasters whose outcome depends on this cluster and its history."""
    if server().product != "OpenBao" and kind in ("static", "no-shares"):
        pytest.skip("Only OpenBao has a static seal, and can do without recovery keys.")
    if history is without_places and server().version.startswith("1."):
        pytest.skip("Vault 1 always generates a root token from key shares.")
    world = worlds(kind).reset(tmp_path)
    history(world, worlds)
    compare(world, expected, disasters)


def test_a_locked_bucket_survives_a_thief_and_the_recovery_reports_the_theft(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.locked()
    compare(world, "FssFsss", ("credentials_stolen",))
    assert "tampered with" in world.outcome.record["required_actions"][0]
    assert "store_tampered" in world.assess()


def test_a_shared_prefix_is_refused_before_any_change(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    shared_prefix(world, worlds)
    compare(world, "FFFFF?F", ("secret_deleted", "cluster_lost"))
    assert (world.outcome.failed_step, world.cluster.nodes[0].health()) == (Step.CHOOSE, 501)
    assert world.recover(world.store, {"token": world.origin.root_token}, snapshot="ours.snap")
