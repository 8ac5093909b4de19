# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The verdicts for given facts, the commands that they recommend, and the report."""

import json
import shlex
from dataclasses import replace

import pytest
from ansible.parsing.splitter import parse_kv
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.crls import CrlDeadline
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.health.issuing import IssuerDeadline
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_deadlines import Deadlines
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page, write_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import (
    Backups,
    Certificate,
    Cluster,
    Elector,
    Follower,
    Growth,
    Lock,
    Login,
    Mount,
    NoSnapshot,
    Pods,
    Regions,
    Snapshot,
    Staged,
    Standby,
    Unknown,
    Voters,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.fixes import Fixes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.hosts import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.job import conclude
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import describe_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import PROOF, make_trial
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import get_passport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.lock_probe import Probe
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_store
from lab.reports import as_text, as_words

NOW, HOUR, DAY = 1_800_000_000, 3600, 86400
DENIED = Unknown("Permission denied.", "read on some/path")
KEY = "arn:aws:kms:eu-west-1:111122223333:key/1234"
LOGIN = Login("auth/custodes/role/recovery", 1, NOW - DAY)
KEYS = get_passport({"passport": {"seal_type": "awskms", "key_id": KEY, "threshold": 3, "shares": 5}})
KEYS.update(key_generation="g1", recovery_key_mark="r1", cluster_mark="c1", product="Vault", versions=["2.7.0"])
KEYS["nodes"] = ["a", "b", "c"]
SHAMIR_KEYS = {**KEYS, "seal_type": "shamir", "key_id": "", "key_generation": "g2"}
MANIFEST = {"cluster_id": "id", "vault_version": "2.7.0", "dependencies": {"recovery_login": LOGIN._asdict()}}
NOTHING = NoSnapshot("There is no snapshot.")
CLUSTER = Cluster(
    url="https://vault.example.com:8200",
    id="id",
    product="Vault",
    version="2.7.0",
    keys=KEYS,
    seal="awskms",
    voters=Voters(["a", "b", "c"]),
    mounts=[Mount("secret/", "kv")],
    login=LOGIN,
    generates_root=False,
    name="prod",
    storage="raft",
    threshold=3,
    shares=5,
)
SNAPSHOT = Snapshot("prod.snap", NOW - 600, KEYS, MANIFEST, was_read=True, growth=Growth(2**20, {}))
BUCKET = {"type": "s3", "bucket": "backups", "prefix": "prod"}
OWN_SERVER = {**BUCKET, "endpoint_url": "https://minio.example.com"}
DIRECTORY = {"type": "filesystem", "path": "/backups"}
STORE = Backups("s3://backups/prod", BUCKET, SNAPSHOT, lock=Lock("COMPLIANCE", NOW + DAY, True), region="eu-north-1")
ESCROWED = Snapshot("escrow.snap", NOW - 40 * DAY, SHAMIR_KEYS, {**MANIFEST, "escrow_of": {"index": 1}})
ESCROW = replace(STORE, label="escrow", snapshot=ESCROWED)
UNPLACED = {"regions": Regions()}
IN_VIRGINIA = {"voters": Voters(["ip-10-0-0-1.ec2.internal", "ec2-1.compute-1.amazonaws.com"]), **UNPLACED}
GOOGLE_KEY = "projects/p/locations/europe-west3/keyRings/r/cryptoKeys/k/cryptoKeyVersions/1"
NEED_SNAPSHOTS = ("site_lost", "cluster_lost", "secret_deleted", "credentials_stolen")


def store(**changes):
    return [replace(STORE, **changes)]


def probed(mode, probe):
    return store(lock=Lock(mode, NOW + DAY, is_versioned=True, probe=probe))


def snapshot(**changes):
    return store(snapshot=replace(SNAPSHOT, **changes))


def sealed(seal, **changes):
    """Return the facts of a cluster and of its snapshot, which have the same keys."""
    keys = {**KEYS, "seal_type": seal, **changes}
    return {"seal": seal, "keys": keys, "shares": keys["shares"], "stores": snapshot(passport=keys)}


def issuer_until(seconds):
    return Deadlines(issuers=[IssuerDeadline("pki/", "ca", "web", NOW + seconds, NOW + 90 * DAY)])


def crl_until(seconds, **state):
    return Deadlines(crls=[CrlDeadline("pki/", "ca", NOW + seconds, expiry=3 * DAY, **state)])


def recorded(login):
    return snapshot(manifest={**MANIFEST, "dependencies": {"recovery_login": login._asdict()}})


def assess(stores=(STORE, ESCROW), rpo=None, standby=None, regions=Regions("on-premises"), **changes):  # noqa: B008
    estate = Estate(replace(CLUSTER, **changes), stores, NOW, rpo, standby=standby, regions=regions)
    result = conclude(estate)
    # Only the last row gets hosts, which would otherwise need agents. test_next_start.py covers that row.
    voters = [elector.id for elector in CLUSTER.voters.electors] or ["a"]
    hosts = [Host(one, one, start={"result": "passed", "node_id": one, "voters": voters}) for one in voters]
    result["disasters"][-1] = conclude(replace(estate, hosts=hosts, stores=()))["disasters"][-1]
    # These facts have no disks and no timed restore. test_growth.py covers both.
    result["findings"] = [one for one in result["findings"] if one["id"] not in ("disk_too_small", "restore_too_slow")]
    return result


def row(name, **facts):
    return next(one for one in assess(**facts)["disasters"] if one["id"] == name)


@pytest.mark.parametrize("seal", ["awskms", "shamir"])
def test_protect_vault_proves_a_snapshot_with_any_seal(seal):
    assert "protect_vault" in row("cluster_lost", **sealed(seal))["fix"]


@pytest.mark.parametrize(
    ("disaster", "facts", "words"),
    [
        (
            "seal_key_lost",
            {"keys": {**KEYS, "recovery_key_mark": "new", "shares": 7}},
            "3 of the 5 recovery key shares",
        ),
        ("cluster_lost", {"keys": {**KEYS, "key_generation": "new", "key_id": "two"}}, KEY),
        ("cluster_lost", {"stores": snapshot(taken_at=NOW - 2 * DAY, newer="cron.snap")}, "cron.snap"),
    ],
)
def test_a_row_names_what_a_recovery_lacks(disaster, facts, words):
    assert words in row(disaster, **facts)["why"]


def tried(age, **checks):
    return make_trial(PROOF, NOW - age, {"passport": KEYS}, **checks)


def test_a_failure_in_one_store_ends_the_proof_in_another():
    stores = [*store(trials=[tried(DAY, passed=["restore"])]), *store(trials=[tried(HOUR, failed=["restore"])])]
    assert {row(name, stores=stores)["verdict"] for name in NEED_SNAPSHOTS} == {"unknown"}


@pytest.mark.parametrize(("age", "verdict"), [(DAY, "unknown"), (60, "survives")])
def test_a_new_escrow_snapshot_ends_the_failure_of_its_check(age, verdict):
    escrow = replace(ESCROW, snapshot=replace(ESCROWED, made_at=NOW - age))
    assert row("seal_key_lost", stores=[*store(trials=[tried(HOUR, failed=["escrow"])]), escrow])["verdict"] == verdict


def test_lost_secrets_are_lost_with_the_escrow_too_and_a_proof_does_not_find_them():
    trials = [tried(HOUR, failed=["restore", "secret_counts"]), tried(60, passed=["restore", "escrow"])]
    rows = [row(name, stores=[*store(trials=trials), ESCROW]) for name in ("cluster_lost", "seal_key_lost")]
    assert [(one["verdict"], one["fix"]) for one in rows] == [("unknown", "")] * 2


def test_the_manifest_shows_a_rotated_seal_key_of_a_large_cluster():
    stores = snapshot(passport={**KEYS, "newer_key_id": "v2"})
    assert {row(name, stores=stores)["verdict"] for name in NEED_SNAPSHOTS} == {"unknown"}


def test_the_escrow_folder_is_named_if_only_its_snapshot_is_usable():
    folder = replace(ESCROW, label=f"{STORE.label}/escrow", snapshot=replace(ESCROWED, taken_at=NOW))
    assert folder.label in row("cluster_lost", stores=[*snapshot(doubt=DENIED), folder])["why"]


def test_each_row_has_its_keys_and_its_proof():
    result = assess(stores=[*store(trials=[tried(HOUR, passed=["restore"])]), ESCROW])
    rows = {one["id"]: one for one in result["disasters"]}
    proven = {name for name, one in rows.items() if one["proven_at"] == "2027-01-15T07:00:00Z"}
    assert proven == {"site_lost", "cluster_lost", "secret_deleted"}
    assert {name for name, one in rows.items() if KEY in str(one["needs"])} == {
        *proven,
        "credentials_stolen",
        "all_restart",
    }
    assert "s3:GetObjectVersion" in str(rows["credentials_stolen"]["needs"])
    assert rows["seal_key_lost"]["needs"] == ["3 of the 5 recovery key shares"]
    for text in (as_words(report.build_report(result)), render_page(report.build_report(result))):
        assert (text.count("2027-01-15T07:00:00Z"), text.count("Not proven")) == (3, 5)


def test_no_row_or_fix_relies_on_recovery_keys_that_do_not_exist():
    facts = sealed("static", threshold=0, shares=0, product="OpenBao") | {"product": "OpenBao"}
    result = assess(**facts, generates_root=True, login=Login())
    assert "escrow_vault_snapshot" not in json.dumps(result)
    facts["stores"] = snapshot(passport=facts["keys"], manifest={})
    assert row("no_login", **facts, generates_root=True, login=Login())["verdict"] == "unknown"


@pytest.mark.parametrize(
    ("lock", "has_fix"),
    [
        (Lock(is_versioned=True), False),
        (Lock(is_versioned=True, is_available=True), True),
        (Lock(is_versioned=True, is_available=True, is_protected=True), False),
        (Lock("COMPLIANCE", NOW + DAY, is_versioned=True, is_available=True), False),
    ],
)
def test_another_cloud_is_offered_a_lock_only_if_it_needs_one_and_can_have_one(lock, has_fix):
    stores = store(options={"type": "gcs", "bucket": "b"}, lock=lock._replace(versions=Unknown("Not read.")))
    found = row("credentials_stolen", stores=stores)
    assert (found["verdict"], bool(found["fix"])) == ("unknown", has_fix)
    assert row("credentials_stolen", stores=[replace(stores[0], lock=Unknown("Refused."))])["fix"] == ""


@pytest.mark.parametrize(
    ("product", "version", "fixed"),
    [
        ("Vault", "1.21.12", "2.1.2"),
        ("Vault", "2.1.1", "2.1.2"),
        ("Vault", "2.1.2", None),
        ("Vault", "1.18.30+ent", "1.19.23"),
        ("Vault", "1.20.16+ent.hsm", "1.20.17"),
        ("Vault", "1.21.12+ent", None),
        ("Vault", "2.0.9+ent", "2.1.2"),
        ("OpenBao", "2.5.5", "2.6.3"),
        ("OpenBao", "2.6.2", "2.6.3"),
        ("OpenBao", "2.6.3", None),
        ("OpenBao", "2.7.0-beta20260901", "2.7.0"),
        ("OpenBao", "2.10.0", None),
    ],
)
def test_a_vulnerable_version_is_a_finding_that_fails_no_run(product, version, fixed):
    keys = {**KEYS, "product": product, "versions": [version]}
    same = {"passport": keys, "manifest": {**MANIFEST, "vault_version": version}}
    result = assess([*snapshot(**same), ESCROW], product=product, version=version, keys=keys)
    found = [(one["id"], fixed in one["message"]) for one in result["findings"]]
    assert found == ([("vulnerable_version", True)] if fixed else [])
    assert next(one for one in result["disasters"] if one["id"] == "cluster_lost")["verdict"] == "survives"
    assert judge(report.build_report({**assess(), "findings": result["findings"]}), "unknown").failure == ""


def test_a_brief_table_shows_only_the_most_urgent_crl():
    crls = [CrlDeadline(f"mount-{days}/", "ca", NOW + days * DAY, False, True, 3 * DAY) for days in (3, 1, 2)]
    result = assess(pki=Deadlines(crls=crls))
    brief, full = (as_text(report.build_report(result, is_brief=is_brief)) for is_brief in (True, False))
    for text, expected in ((brief, [1]), (full, [1, 2, 3]), (render_page(report.build_report(result)), [1, 2, 3])):
        assert [days for days in (1, 2, 3) if f"mount-{days}/" in text] == expected


def test_a_protected_cluster_survives_everything():
    result = assess()
    assert [one["verdict"] for one in result["disasters"]] == ["survives"] * 8
    assert [one["seconds_at_risk"] for one in result["disasters"]] == [None, 600, 600, 40 * DAY, 600, None, 600, None]
    assert result["findings"] == []


@pytest.mark.parametrize(
    ("disaster", "facts", "verdict", "risk"),
    [
        ("node_lost", {"voters": Voters(["a"])}, "fails", "all"),
        ("node_lost", {"voters": Voters(["a", "b"])}, "fails", "none"),
        ("node_lost", {"voters": Voters(list("abc"), ["c"])}, "fails", "none"),
        ("node_lost", {"voters": Voters(list("abcd"))}, "survives", "none"),
        ("node_lost", {"voters": Voters(list("abcd"), ["d"])}, "fails", "none"),
        ("node_lost", {"voters": Voters(list("abcde"), ["e"])}, "survives", "none"),
        ("node_lost", {"voters": DENIED}, "unknown", "unknown"),
        ("node_lost", {"storage": "pebbledb"}, "fails", "all"),
        ("site_lost", {"stores": store(options={**OWN_SERVER, "region": "us-east-1"})}, "unknown", "unknown"),
        ("cluster_lost", {"stores": snapshot(manifest={**MANIFEST, "cluster_name": "staging"})}, "unknown", "unknown"),
        ("cluster_lost", {"stores": snapshot(passport={**KEYS, "nodes": ["x"]})}, "unknown", "unknown"),
        ("node_lost", {"storage": "file"}, "fails", "all"),
        ("node_lost", {"storage": "consul"}, "unknown", "unknown"),
        *((name, {"stores": []}, "unknown", "unknown") for name in (*NEED_SNAPSHOTS, "seal_key_lost", "no_login")),
        *((name, {"stores": store(snapshot=NOTHING)}, "fails", "all") for name in (*NEED_SNAPSHOTS, "seal_key_lost")),
        *(
            (name, {"stores": store(snapshot=DENIED)}, "unknown", "unknown")
            for name in (*NEED_SNAPSHOTS, "seal_key_lost")
        ),
        *((name, {"stores": snapshot(doubt=DENIED)}, "unknown", "unknown") for name in (*NEED_SNAPSHOTS, "no_login")),
        *((name, {"rpo": 599}, "fails", "some") for name in NEED_SNAPSHOTS),
        *((name, {"storage": "consul"}, "unknown", "unknown") for name in NEED_SNAPSHOTS),
        ("cluster_lost", {"rpo": 600}, "survives", "some"),
        ("cluster_lost", {"stores": snapshot(taken_at=NOW - 27 * HOUR)}, "fails", "some"),
        ("cluster_lost", {"stores": snapshot(taken_at=NOW + HOUR)}, "unknown", "unknown"),
        ("cluster_lost", {"stores": snapshot(taken_at=0)}, "unknown", "unknown"),
        ("cluster_lost", {"stores": [*store(snapshot=NOTHING), STORE]}, "survives", "some"),
        ("cluster_lost", {"stores": [*store(snapshot=NOTHING), *store(snapshot=DENIED)]}, "unknown", "unknown"),
        ("cluster_lost", {"stores": store(options=DIRECTORY)}, "survives", "some"),
        ("cluster_lost", {"stores": store(options=DIRECTORY), "is_local": True}, "unknown", "unknown"),
        ("cluster_lost", {"storage": "inmem"}, "fails", "all"),
        ("secret_deleted", {"stores": store(options=DIRECTORY), "is_local": True}, "survives", "some"),
        ("site_lost", {"stores": store(options=DIRECTORY)}, "unknown", "unknown"),
        ("site_lost", {"stores": store(options=OWN_SERVER)}, "unknown", "unknown"),
        ("site_lost", {"stores": store(options={**OWN_SERVER, "vault_region": "a"}), **UNPLACED}, "unknown", "unknown"),
        (
            "site_lost",
            {"stores": store(options={**OWN_SERVER, "vault_region": "a", "region": "b"}), **UNPLACED},
            "survives",
            "some",
        ),
        ("site_lost", {"stores": store(options={**BUCKET, "vault_region": "eu-north-1"}), **UNPLACED}, "fails", "all"),
        (
            "site_lost",
            {"stores": [STORE], "voters": Voters(["ip-10-0-0-1.eu-north-1.compute.internal"]), **UNPLACED},
            "fails",
            "all",
        ),
        ("site_lost", {"stores": [STORE], **UNPLACED}, "unknown", "unknown"),
        ("site_lost", {"stores": store(region="us-east-1"), **IN_VIRGINIA}, "fails", "all"),
        ("site_lost", {"stores": [STORE], **IN_VIRGINIA}, "survives", "some"),
        ("site_lost", {"stores": store(options={**OWN_SERVER, "region": "b"}), **IN_VIRGINIA}, "unknown", "unknown"),
        (
            "site_lost",
            {"stores": [STORE], **IN_VIRGINIA, "url": "https://ip-1.eu-north-1.compute.internal"},
            "unknown",
            "unknown",
        ),
        ("site_lost", sealed("transit", key_id="v1"), "unknown", "unknown"),
        ("site_lost", {**sealed("transit", key_id="v1"), "regions": Regions("a", "A")}, "fails", "all"),
        ("site_lost", {**sealed("transit", key_id="v1"), "regions": Regions("a", "b")}, "survives", "some"),
        ("site_lost", sealed("azurekeyvault", key_id="key/1"), "unknown", "unknown"),
        ("site_lost", {**sealed("gcpckms", key_id=GOOGLE_KEY), "regions": Regions("europe-west3")}, "fails", "all"),
        (
            "site_lost",
            {**sealed("awskms", key_id=KEY.replace("/", "/mrk-")), "regions": Regions("eu-west-1")},
            "unknown",
            "unknown",
        ),
        ("site_lost", sealed("static", key_id="one"), "survives", "some"),
        *((name, {"keys": DENIED}, "unknown", "unknown") for name in (*NEED_SNAPSHOTS, "no_login", "seal_key_lost")),
        *((name, {"keys": {**KEYS, "key_generation": "new"}}, "unknown", "unknown") for name in NEED_SNAPSHOTS),
        ("seal_key_lost", {"keys": {**KEYS, "recovery_key_mark": "new"}}, "unknown", "unknown"),
        ("seal_key_lost", {"keys": {**KEYS, "key_generation": "new"}}, "survives", "some"),
        ("cluster_lost", {"stores": [STORE], "seal": "shamir", "keys": SHAMIR_KEYS}, "fails", "unknown"),
        ("cluster_lost", {"stores": [STORE], "version": "1.21.4"}, "fails", "unknown"),
        ("cluster_lost", {"stores": [STORE], "version": ""}, "unknown", "unknown"),
        (
            "cluster_lost",
            {"stores": snapshot(manifest={}), "product": "OpenBao", "version": "2.7.2"},
            "fails",
            "unknown",
        ),
        ("cluster_lost", {"stores": snapshot(manifest={})}, "survives", "some"),
        ("cluster_lost", {"stores": snapshot(manifest={}, passport={**KEYS, "nodes": ["copy"]})}, "unknown", "unknown"),
        ("cluster_lost", {"stores": snapshot(manifest={}, passport={**KEYS, "cluster_mark": "c2"})}, "fails", "all"),
        ("cluster_lost", {"stores": [STORE, *snapshot(manifest={"cluster_id": "x"}, taken_at=NOW)]}, "fails", "all"),
        ("cluster_lost", {"stores": store(snapshot=NoSnapshot("Two.", is_mixed=True))}, "fails", "unknown"),
        ("cluster_lost", {"stores": snapshot(manifest={**MANIFEST, "rpo_seconds": 599})}, "fails", "some"),
        ("cluster_lost", {"stores": snapshot(manifest={**MANIFEST, "rpo_seconds": 9}), "rpo": 600}, "survives", "some"),
        ("cluster_lost", {"stores": store(options={**BUCKET, "endpoint_url": "https://b:9000"})}, "unknown", "unknown"),
        ("secret_deleted", sealed("static", threshold=0, shares=0), "unknown", "unknown"),
        (
            "seal_key_lost",
            {"stores": snapshot(name="prod-escrow-1.snap", manifest={"age": "x"}, doubt=DENIED)},
            "unknown",
            "unknown",
        ),
        ("secret_deleted", sealed("kmip"), "fails", "all"),
        ("site_lost", {"stores": store(options={**BUCKET, "vault_region": "eu-west-1"}), **UNPLACED}, "fails", "all"),
        (
            "site_lost",
            {"stores": store(options={**BUCKET, "vault_region": "us-east-2"}), **UNPLACED},
            "survives",
            "some",
        ),
        ("seal_key_lost", {"stores": [STORE]}, "fails", "all"),
        ("seal_key_lost", {"seal": "shamir", "stores": []}, "survives", "none"),
        ("seal_key_lost", {"seal": "shamir", "shares": 3}, "fails", "all"),
        ("seal_key_lost", {"seal": Unknown("Unreachable.")}, "unknown", "unknown"),
        ("seal_key_lost", {"stores": store(snapshot=replace(ESCROWED, doubt=DENIED))}, "unknown", "unknown"),
        ("no_login", {"stores": snapshot(manifest={}), "login": Login(), "generates_root": True}, "survives", "none"),
        ("no_login", {"stores": snapshot(manifest={}), "login": Login()}, "unknown", "unknown"),
        ("no_login", {"stores": snapshot(manifest={}), "login": DENIED}, "unknown", "unknown"),
        ("no_login", {"login": DENIED}, "survives", "none"),
        ("no_login", {"stores": snapshot(manifest={})}, "survives", "none"),
        ("no_login", {"stores": snapshot(manifest={}, taken_at=NOW - 2 * DAY)}, "unknown", "unknown"),
        ("no_login", {"stores": recorded(LOGIN._replace(last_expiry=NOW - 1))}, "unknown", "unknown"),
        ("no_login", {"stores": recorded(LOGIN._replace(secret_ids=0))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": store(lock=Lock())}, "fails", "all"),
        ("credentials_stolen", {"stores": store(lock=Lock(is_versioned=True))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": store(lock=Lock("GOVERNANCE", NOW + DAY, True))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": store(lock=Lock("COMPLIANCE", NOW - 1, True))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": probed("GOVERNANCE", Probe(True, False, NOW - DAY))}, "survives", "some"),
        (
            "credentials_stolen",
            {"stores": probed("GOVERNANCE", Probe(True, False, NOW - 3 * DAY))},
            "unknown",
            "unknown",
        ),
        ("credentials_stolen", {"stores": probed("GOVERNANCE", Probe(False, False, NOW))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": probed("GOVERNANCE", Probe(True, True, NOW))}, "fails", "all"),
        ("credentials_stolen", {"stores": probed("", Probe(True, False, NOW))}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": probed("", Probe(False, True, NOW))}, "fails", "all"),
        ("credentials_stolen", {"stores": store(lock=DENIED)}, "unknown", "unknown"),
        ("credentials_stolen", {"stores": store(lock=STORE.lock._replace(versions=DENIED))}, "unknown", "unknown"),
    ],
)
def test_verdict(disaster, facts, verdict, risk):
    found = row(disaster, **facts)
    assert (found["verdict"], found["data_at_risk"]) == (verdict, risk)
    has_advice = any(text in found["why"] for text in ("storage-to-raft.md", "PostgreSQL's own tools"))
    assert found["fix"] or has_advice or verdict == "survives" or "seal" in facts
    if verdict == "unknown" and repr(DENIED) in repr(facts):
        assert found["permission"] == DENIED.permission
        assert DENIED.permission in found["why"]


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({"storage": "consul"}, {"not_raft": True}),
        ({"voters": Voters(list("aab"))}, {"shared_host": True}),
        ({"lacks_audit_device": True}, {"no_audit_device": True}),
        ({"lacks_audit_device": True, "product": "OpenBao"}, {"no_audit_device": True}),
        ({"lacks_audit_device": DENIED}, {"no_audit_device": False}),
        ({"certificates": [Certificate("a", NOW - 300 * DAY, NOW + 29 * DAY)]}, {"certificate_expires": True}),
        ({"certificates": [Certificate("a", NOW - 300 * DAY, NOW + 31 * DAY)]}, {}),
        ({"certificates": [Certificate("a", NOW - DAY, NOW + DAY)]}, {}),
        ({"certificates": [Certificate("a", NOW, NOW + DAY, "pki/")]}, {"certificate_from_cluster": True}),
        ({"certificates": [Certificate("a", NOW, NOW + DAY, DENIED)]}, {"certificate_from_cluster": False}),
        ({"stores": store(region="eu-west-1")}, {"bucket_with_seal_key": True}),
        ({"pki": DENIED}, {"pki_issuer_expires": False, "pki_crl_expires": False}),
        ({"pki": Deadlines(unread_crls={"pki/": VaultError("Failed.")})}, {"pki_crl_expires": False}),
        ({"pki": issuer_until(29 * DAY)}, {"pki_issuer_expires": True}),
        ({"pki": issuer_until(31 * DAY)}, {}),
        ({"pki": crl_until(DAY, is_automatic=True, is_overdue=False)}, {}),
        ({"pki": crl_until(HOUR, is_automatic=True, is_overdue=True)}, {"pki_crl_expires": True}),
        ({"pki": crl_until(3 * DAY, is_automatic=False, is_overdue=False)}, {"pki_crl_expires": True}),
        ({"pki": crl_until(31 * DAY, is_automatic=False, is_overdue=True)}, {}),
        ({"version": ""}, {"vulnerable_version": False}),
        ({"stores": store(shares_account=True)}, {"bucket_in_account": True}),
        ({"url": "https://x.elb.eu-west-1.amazonaws.com", **UNPLACED}, {"seal_key_in_region": True}),
        ({"url": "https://x.eu-north-1.elb.amazonaws.com", **UNPLACED}, {"bucket_in_region": True}),
        ({"stores": store(region="eu-west-1"), "keys": {**KEYS, "key_id": KEY.replace("/", "/mrk-")}}, {}),
        ({"stores": snapshot(tampering="It was deleted.")}, {"store_tampered": True}),
        ({"stores": [STORE, *store(snapshot=DENIED)]}, {"store_unread": False}),
    ],
)
def test_findings(facts, expected):
    assert {one["id"]: one["checked"] for one in assess(**facts)["findings"]} == expected


@pytest.mark.parametrize(
    "options",
    [
        BUCKET,
        {**OWN_SERVER, "region": "a", "object_lock_mode": "COMPLIANCE", "object_lock_days": 7},
        {"type": "gcs", "bucket": "backups"},
        {"type": "azure", "container": "backups", "prefix": "a b", "endpoint_url": "https://x.blob.core.windows.net"},
        {"type": "filesystem", "path": '/it\'s a $(directory); "x"'},
    ],
)
def test_a_pasted_command_names_the_same_store(options):
    words = shlex.split(Fixes(CLUSTER, options, ["my hosts.yml"]).protect())
    variables = json.loads(words[-1]) if words[-1].startswith("{") else parse_kv(words[-1])
    assert words[1:3] == ["-i", "my hosts.yml"]
    assert parse_store(variables["vault_store"]) == options


@pytest.mark.parametrize(
    ("facts", "failing"),
    [
        ({}, []),
        ({"voters": DENIED}, ["unknown"]),
        ({"voters": Voters(["a"])}, ["fails", "unknown"]),
        ({"problem": "It is sealed."}, ["fails", "unknown"]),
    ],
)
def test_option_for_ci(facts, failing):
    assert [
        name for name in ("never", "fails", "unknown") if judge(report.build_report(assess(**facts)), name).failure
    ] == failing


def test_an_unreadable_directory_is_fixed_with_a_locked_bucket():
    fix = row("credentials_stolen", stores=store(options=DIRECTORY, snapshot=Unknown("It is missing.")), rpo=1800)[
        "fix"
    ]
    assert all(part in fix for part in ("protect_vault", "s3://BUCKET", "vault_rpo=30m"))


def test_the_report_shows_outside_text_as_text(tmp_path):
    result = assess(name="<script>\x1b[2J", stores=store(snapshot=NoSnapshot("<b>\x1b[2J")))
    lines = as_text(report.build_report(result)).splitlines()
    page, record = write_files(report.build_report(result), result, tmp_path / report.NAME)
    assert "\x1b" not in "".join(lines) + page.read_text()
    assert "<script>" not in page.read_text()
    assert "<b>" not in page.read_text()
    assert json.loads(record.read_text()) == result
    assert all(any(one["fix"] in line for line in lines) for one in result["disasters"])


CURRENT, GONE = Follower("b1", "host-b1", True, 3, 0.4, 1.2), Follower("b2", "host-b2", False, 0, 40, None)
STALLED = CURRENT._replace(entries_behind=20, caught_up_after=None)
FOLLOWING = Standby("B", True, ["a4"], hosts=["b1", "host-b2"])


def following(*followers, standby=FOLLOWING, voters="abc"):
    return {"standby": standby, "voters": Voters(list(voters), followers=followers), "product": "OpenBao"}


def stopped(*staged):
    return {"standby": Standby("B", False, staged=staged), "id": "id"}


@pytest.mark.parametrize(
    ("facts", "verdict", "risk"),
    [
        (following(GONE, CURRENT._replace(entries_behind=9), CURRENT), "survives", "3 Raft entries"),
        (following(CURRENT._replace(entries_behind=0)), "survives", "last 2.0 s"),
        (following(GONE), "fails", "all"),
        (following(), "fails", "all"),
        (following(CURRENT._replace(entries_behind=1001)), "survives", "1001 Raft entries"),
        (following(STALLED._replace(entries_behind=1), CURRENT), "survives", "3 Raft entries"),
        (following(STALLED, CURRENT._replace(caught_up_after=Unknown("No leader."))), "unknown", "unknown"),
        (following(CURRENT._replace(last_contact=61)), "fails", "all"),
        (following(CURRENT._replace(id="a4")), "fails", "all"),
        (following(CURRENT, standby=None), "unknown", "3 Raft entries"),
        (following(CURRENT, standby=Standby("B", None)), "unknown", "unknown"),
        (following(CURRENT, standby=replace(FOLLOWING, is_outdated=True)), "fails", "all"),
        ({"standby": FOLLOWING, "voters": DENIED}, "unknown", "unknown"),
        (stopped(DENIED, Staged("b2", "one.snap", NOW - 300, "id", "g1")), "survives", "last 5 min"),
        (stopped(Staged("b2", "one.snap", NOW - 300, "id", "before a rekey")), "unknown", "unknown"),
        (stopped(DENIED, Staged("b2", "", 0, "")), "unknown", "unknown"),
        (stopped(Staged("b1", "", 0, "")), "fails", "all"),
        (stopped(Staged("b1", "one.snap", NOW - 300, "other")), "fails", "all"),
        (stopped(Staged("b1", "one.snap", NOW - 30 * HOUR, "id")), "fails", "last 1 d 6 h"),
        (stopped(Staged("b1", "one.snap", NOW + HOUR, "id")), "unknown", "unknown"),
    ],
)
def test_without_a_snapshot_the_second_site_decides(facts, verdict, risk):
    lost = row("site_lost", stores=store(snapshot=NOTHING), **facts)
    assert (lost["verdict"], report.describe_risk(lost)) == (verdict, risk)
    findings = [(one["id"], one["checked"]) for one in assess(**facts)["findings"] if one["id"] != "standby_votes"]
    is_reported = facts["standby"] and verdict != "survives"
    assert findings == ([("standby_not_ready", verdict == "fails")] if is_reported else [])


def test_a_heartbeat_does_not_make_a_follower_up_to_date():
    assert row("site_lost", stores=store(snapshot=NOTHING), **following(STALLED))["verdict"] == "fails"
    assert [(one["id"], one["checked"]) for one in assess(**following(STALLED))["findings"]] == [
        ("standby_not_ready", True)
    ]


@pytest.mark.parametrize(
    ("elector", "is_reported"),
    [
        (Elector("b1", "10.0.0.4", is_voter=True), True),
        (Elector("node-5", "host-b2", is_voter=False), True),
        (Elector("a4", "10.0.0.1", is_voter=True), False),
    ],
)
def test_a_vote_in_the_standby_site_is_reported(elector, is_reported):
    voters = Voters(list("abc"), followers=[CURRENT], electors=[elector])
    findings = assess(standby=FOLLOWING, voters=voters, product="OpenBao")["findings"]
    found = [(one["id"], one["fix"].split()[3], one["fix"].split()[-1]) for one in findings]
    assert found == [("standby_votes", "demote", elector.id)] * is_reported


def test_votes_that_were_not_read_are_not_ruled_out():
    findings = assess(standby=FOLLOWING, voters=DENIED)["findings"]
    assert {one["id"]: one["checked"] for one in findings}["standby_votes"] is False


def test_a_store_still_counts_if_the_second_site_does_not():
    assert row("site_lost", **following(GONE) | {"product": "Vault"})["seconds_at_risk"] == 600


def test_a_second_site_cannot_replace_a_seal_key_in_the_lost_region():
    assert row("site_lost", stores=[], regions=Regions("eu-west-1"), **following(CURRENT))["verdict"] == "unknown"
    assert row("site_lost", stores=[STORE], regions=Regions("eu-west-1"), **following(CURRENT))["verdict"] == "fails"
    assert row("site_lost", **sealed("transit", key_id="v1"), **following(CURRENT))["verdict"] == "unknown"


def test_non_voters_add_no_fault_tolerance():
    lost = row("node_lost", **following(CURRENT, CURRENT, voters="a"))
    assert (lost["verdict"], lost["entries_at_risk"]) == ("fails", 3)
    assert row("node_lost", **following(GONE, GONE, GONE))["verdict"] == "survives"


def test_the_fix_for_an_old_site_keeps_the_active_one():
    (finding,) = assess(standby=Standby("A", True, rivals=["a1"]))["findings"]
    assert (finding["id"], finding["fix"].rpartition(".")[2]) == ("old_site_running", "fail_over_vault")
    assert assess(standby=Standby("B", True, rivals=["b1"], is_recorded=False))["findings"][0]["fix"] == ""


@pytest.mark.parametrize(
    ("kit", "answer", "checked"),
    [
        (None, "unknown", []),
        (DENIED, "unknown", [False]),
        (describe_kit("other", ["2.6.0"], {}, "", True), "unknown", []),
        (describe_kit("id", ["2.7.0"], {}, "", True), "yes", []),
        (describe_kit("id", ["2.7.0"], {"d": "d:8201"}, "", True), "yes", [True]),
        (describe_kit("id", ["2.7.0"], {}, "", False), "needs_vault_binary", []),
        (describe_kit("id", ["2.6.0"], {}, "", True), "needs_vault_binary", [True]),
        (describe_kit("id", ["2.7.0"], {}, "a is in a container", False), "no", []),
    ],
)
def test_the_record_of_the_kit_changes_no_verdict(kit, answer, checked):
    result, lost = assess(store(kit=kit)), row("cluster_lost", stores=store(kit=kit))
    assert (result["kit_rebuilds"], lost["verdict"]) == (answer, "survives")
    assert ("a is in a container" in lost["why"]) == (answer == "no")
    assert [one["checked"] for one in result["findings"] if one["id"] == "kit_outdated"] == checked


@pytest.mark.parametrize(("login", "playbook"), [(Login(), "protect_vault"), (LOGIN, "assess_vault")])
def test_without_a_store_only_an_unprotected_cluster_needs_protect_vault(login, playbook):
    assert playbook in row("cluster_lost", stores=[], login=login)["fix"]


@pytest.mark.parametrize(("refusal", "verdict"), [("", "survives"), ("POD_IP", "fails"), (DENIED, "unknown")])
def test_the_recovery_decides_whether_pods_survive(refusal, verdict):
    rows = {row["id"]: row["verdict"] for row in assess(pods=Pods("ns", "bao", refusal))["disasters"]}
    assert {rows[name] for name in ("site_lost", "cluster_lost", "seal_key_lost", "credentials_stolen")} == {verdict}
    assert rows["secret_deleted"] == "survives"


def test_findings_and_fixes_fit_pods():
    pods = Pods("ns", "bao", quorum_refusal="OrderedReady", has_retry_join=False, urls=["http://bao-0", "http://bao-1"])
    result = assess(store(snapshot=NOTHING), pods=pods, lacks_audit_device=True)
    fixes = {row["id"]: row["fix"] for row in (*result["findings"], *result["disasters"])}
    assert {"no_retry_join", "pods_refused"} <= set(fixes)
    assert fixes["no_audit_device"].startswith("kubectl --namespace=ns exec -it statefulset/bao -- ")
    assert "ansible-playbook custodes.security_dr.protect_vault -e vault_kubernetes=ns/bao " in fixes["cluster_lost"]


@pytest.mark.parametrize(("nodes", "uses_inventory"), [({}, True), ({"lost": "lost:8201"}, False)])
def test_the_fix_for_a_kit_with_other_nodes_does_not_use_its_inventory(nodes, uses_inventory):
    stores = store(kit=describe_kit("id", ["2.6.0"], nodes, "", True))
    findings = conclude(Estate(CLUSTER, stores, NOW, None, ["/kit/inventory.yml"]))["findings"]
    (fix,) = [one["fix"] for one in findings if one["id"] == "kit_outdated"]
    assert ("/kit/inventory.yml" in fix) is uses_inventory


def test_an_upgrade_of_the_pods_outdates_the_release_in_the_kit():
    result = assess(store(kit=describe_kit("id", ["2.6.0"], {}, "", True)), pods=Pods("ns", "bao"))
    assert result["kit_rebuilds"] == "no"
    assert "kit_outdated" in [finding["id"] for finding in result["findings"]]


def test_the_lock_of_an_escrow_snapshot_is_not_credited_to_the_newest_snapshot():
    recent = replace(ESCROWED, taken_at=STORE.snapshot.taken_at)
    escrow = replace(ESCROW, snapshot=recent, lock=Lock("COMPLIANCE", NOW + DAY, True))
    found = row("credentials_stolen", stores=[replace(STORE, lock=Lock(is_versioned=True)), escrow])
    assert "destroy the escrow snapshot" in found["why"]
