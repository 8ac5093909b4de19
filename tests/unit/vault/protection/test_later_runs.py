# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test what a later run of protect_vault keeps. estate.py says what is simulated."""

from __future__ import annotations

import difflib
import json
import random
import re
from copy import deepcopy

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Kept
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit import kit_options
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.manifest import get_volumes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import (
    HostSettings,
    PodSettings,
    RestoreTestSettings,
    RunSettings,
)
from unit.vault.protection.estate import ADDRESSES, CA, Estate, describe_blank_host

KEY = {"access_key": "writer", "secret_key": "writes"}
PING = "https://ping.example.com/1"
URL = "s3://backups/prod?endpoint_url=https://s3.example.com"
RETENTION = {"max_age_days": 90, "min_count": 7, "monthly": 24}
STRONG = {
    "url": URL,
    "object_lock_mode": "COMPLIANCE",
    "object_lock_days": 30,
    "age_recipients": ["age1public"],
    "server_side_encryption": "AES256",
    "retention": RETENTION,
    **KEY,
}
FIRST = {"vault_store": STRONG, "vault_snapshot_kubernetes_image": "own"}
SAMPLES = {
    "vault_store": [
        {**STRONG, "ca_cert": str(CA)},
        {"url": URL, **KEY},
        [{"url": "s3://a", **KEY}, {"url": "s3://b", **KEY}],
    ],
    "vault_rpo": ["30m", "4h", 7200, "2d"],
    "vault_escrow_stores": [[{"type": "s3", "bucket": "escrow"}]],
    "vault_protect_save_program": [False, "yes"],
    "vault_protect_test_on_nodes": [False, True],
    "vault_failover_command": ["move-dns"],
    "vault_certificate_command": ["sign"],
    "vault_client_addr": ["vault.example.com:8200"],
    "vault_client_ca_cert": [str(CA)],
    "vault_snapshot_name": ["eu", ""],
    "vault_snapshot_vault": [{"url": "https://own:8200", "ca_cert": "/etc/own/ca.pem", "auth_method": "cert"}],
    "vault_snapshot_destinations": [[{"url": "s3://own", "secret_key_credential": "own", "retention": RETENTION}]],
    "vault_snapshot_heartbeat": [{"url_credential": "own"}, {}],
    "vault_snapshot_state_directory": ["/srv/state"],
    "vault_snapshot_max_key_loss_percent": [0, "20", 50],
    "vault_snapshot_read_back_every": [1, "7", 96],
    "vault_snapshot_first_byte_timeout": ["15m", 30, 600],
    "vault_snapshot_seal_key_id": ["key-1"],
    "vault_snapshot_recovery_role": ["auth/approle/role/own", ""],
    "vault_snapshot_only_on_leader": [False, "true"],
    "vault_snapshot_on_calendar": ["hourly", "*-*-* *:00/15:00 UTC", ""],
    "vault_snapshot_randomized_delay": ["1m", 0],
    "vault_snapshot_timeout": ["1h", 32400, "4h", "infinity"],
    "vault_snapshot_io_class": ["best-effort", "idle"],
    "vault_snapshot_metrics_directory": ["/srv/metrics", ""],
    "vault_snapshot_log_keep_days": ["168h", 1],
    "vault_snapshot_bound_cidrs": ["192.0.2.0/24, 198.51.100.0/24", []],
    "vault_snapshot_secret_id_ttl": ["30d"],
    "vault_snapshot_kubernetes_namespace": ["backups", 2024],
    "vault_snapshot_kubernetes_schedule": ["5 * * * *", "*/15 * * * *", ""],
    "vault_snapshot_kubernetes_deadline": ["15m", 99999],
    "vault_snapshot_kubernetes_image": ["own"],
    "vault_snapshot_kubernetes_python_image": ["mirror/python"],
    "vault_snapshot_kubernetes_pull_policy": ["Never"],
    "vault_snapshot_kubernetes_pull_secrets": ["one,two", ["one"]],
    "vault_snapshot_kubernetes_service_account": ["identity"],
    "vault_snapshot_kubernetes_resources": [{"limits": {"memory": "2Gi", "cpu": None}}],
    "vault_snapshot_kubernetes_labels": [{"azure.workload.identity/use": True, "token": "1"}],
    "vault_snapshot_kubernetes_annotations": [{"example.com/ca_cert": "{{ text }}"}],
    "vault_snapshot_kubernetes_security_context": [{"runAsNonRoot": True}, {}],
    "vault_snapshot_kubernetes_secret": ["own"],
    "vault_snapshot_kubernetes_ca_configmap": ["vault-ca"],
    "vault_snapshot_kubernetes_claim": ["state"],
    "vault_restore_test_state": ["absent", "present"],
    "vault_restore_test_canaries": [["secret/canary"], [], ["custodes/canary"]],
    "vault_restore_test_max_key_loss_percent": [5],
    "vault_restore_test_timeout": ["90m"],
    "vault_restore_test_io_class": ["best-effort"],
    "vault_restore_test_memory_max": ["2G"],
    "vault_restore_test_metrics_directory": ["/srv/test-metrics", ""],
    "vault_restore_test_on_calendar": ["daily", "*-*-* 04:00:00"],
    "vault_restore_test_node": [{"allowed_hosts": ["192.0.2.9:443"]}, {"seal_credentials": KEY}],
}


@pytest.fixture
def estate(tmp_path, monkeypatch):
    return Estate(tmp_path, monkeypatch)


@pytest.fixture(params=["hosts", "pods"])
def protect(request, estate):
    return estate.protect if request.param == "hosts" else estate.protect_pods


def list_destinations(work):
    return (work.cronjob or work.hosts["a"].agent).settings.destinations


def test_each_setting_that_persists_has_samples():
    groups = (RunSettings, HostSettings, PodSettings, RestoreTestSettings)
    persisting = {one.variable for group in groups for one in group.list_settings() if one.kept is not Kept.NOWHERE}
    assert persisting | {"vault_store"} == SAMPLES.keys()


def choose_variables(chance):
    share = chance.choice([0.1, 0.5, 0.9])
    variables = {name: chance.choice(values) for name, values in SAMPLES.items() if chance.random() < share}
    variables.setdefault("vault_store", chance.choice(SAMPLES["vault_store"]))
    if "age1public" in str(variables["vault_store"]):
        variables["vault_snapshot_kubernetes_image"] = "own"
    if re.search("_credential': 'own", str(variables)):
        variables["vault_snapshot_credentials"] = {"own": "secret"}
    return variables


def describe(estate):
    """A host that gets no job keeps what it has, so its facts count."""
    installed = {
        name: [facts[part] for part in ("configs", "units", "credentials")] for name, facts in estate.facts.items()
    }
    jobs = {name: estate.files.get(name) for name in ("a", "b", "namespace")}
    return json.dumps([installed, jobs, estate.kit, estate.issued], indent=1, sort_keys=True).splitlines()


def assert_that_nothing_changes(estate, run):
    before = describe(estate)
    run({})
    changes = "\n".join(difflib.unified_diff(before, describe(estate), lineterm=""))
    assert not changes, changes


@pytest.mark.parametrize("seed", range(40))
def test_a_second_run_without_variables_changes_nothing_on_hosts(estate, seed):
    chance = random.Random(seed)  # noqa: S311 - must be repeatable
    variables = choose_variables(chance)
    if variables.get("vault_snapshot_only_on_leader", True) and chance.random() < 0.3:
        variables["vault_rpo"] = "10s"
    options = {"testers": chance.choice([[], ["tester"]]), "restore test": "", "heartbeat": chance.choice(["", PING])}
    estate.protect(variables, **options)
    assert_that_nothing_changes(estate, lambda variables: estate.protect(variables, options["testers"]))


@pytest.mark.parametrize("seed", range(40))
def test_a_second_run_without_variables_changes_nothing_in_pods(estate, seed):
    chance = random.Random(seed)  # noqa: S311 - must be repeatable
    applies = chance.choice(["yes", "no"])
    estate.protect_pods(choose_variables(chance), Apply=applies, heartbeat=chance.choice(["", PING]))
    assert_that_nothing_changes(estate, lambda variables: estate.protect_pods(variables, Apply=applies))


@pytest.mark.parametrize(("answers", "is_asked_again"), [({"heartbeat": ""}, False), ({}, True)])
def test_the_kit_remembers_that_the_operator_wants_no_heartbeat(estate, answers, is_asked_again):
    estate.protect(FIRST, **answers)
    estate.protect({})
    assert ("Nobody is notified" in str(estate.remarks)) == is_asked_again
    estate.take_over({})
    estate.protect({}, heartbeat=PING)
    assert (PING in str(estate.kit)) == is_asked_again


@pytest.mark.parametrize("endpoint", ["https://s3.example.com/", "https://S3.example.com:443"])
def test_another_spelling_of_the_store_keeps_its_protection_and_the_key_of_the_kit(estate, protect, endpoint):
    reader = {"access_key": "reader", "secret_key": "reads"}
    (before,) = list_destinations(protect({**FIRST, "vault_kit_store_credentials": reader}))
    again = protect({"vault_store": f"s3://backups/prod/?endpoint_url={endpoint}", "vault_store_credentials": KEY})
    assert list_destinations(again) == [before.merge({"endpoint_url": endpoint})]
    assert estate.kit["vault_recovery_store"]["secret_key"] == "reads"


@pytest.mark.parametrize(
    ("store", "loss"),
    [
        ({"object_lock_days": "7d"}, "COMPLIANCE for 30 days to COMPLIANCE for 7 days"),
        ({"object_lock_mode": "GOVERNANCE"}, "to GOVERNANCE"),
        ({"object_lock_mode": None, "object_lock_days": None}, "to none"),
        ({"age_recipients": None}, "age"),
        ({"server_side_encryption": "none"}, "server-side"),
        ({"retention": {**RETENTION, "max_age_days": 30}}, "retention goes from max_age_days=.* to max_age_days=30"),
        ({"retention": {**RETENTION, "monthly": 6}}, "retention goes from .*monthly=.* to .*monthly=6"),
        ({"url": "s3://backups/prod?endpoint_url=https://alias.example.com", **KEY}, "alias.*lock.*age.*retention"),
        ({"url": "s3://other", **KEY}, "replaces s3://backups/prod.*lock.*age"),
    ],
)
def test_a_weaker_store_needs_consent(estate, protect, store, loss):
    protect(FIRST)
    before, weaker = deepcopy((estate.files, estate.kit)), {"vault_store": {"url": URL, **store}}
    for given, answers in (({}, {}), ({}, {"WEAKEN": "no"}), ({"vault_protect_confirm": "other"}, {})):
        with pytest.raises(RiskError, match=loss):
            protect(weaker | given, **answers)
    assert re.search(f"WEAKEN.*{loss}", estate.said[-1])
    assert (estate.files, estate.kit) == before
    protect(weaker, WEAKEN="yes")
    assert estate.files != before[0]
    assert_that_nothing_changes(estate, protect)


@pytest.mark.parametrize("store", [{"object_lock_days": 60}, {"retention": {"max_age_days": 800, "min_count": 7}}])
def test_a_stronger_store_needs_no_confirmation(protect, store):
    protect(FIRST)
    assert list_destinations(protect({"vault_store": {"url": URL, **store}}))[0].items() >= store.items()


def test_after_the_loss_of_all_agents_the_kit_keeps_the_protection_of_the_store(estate):
    before = list_destinations(estate.protect(FIRST))
    estate.facts = {name: describe_blank_host(name) for name in ADDRESSES}
    with pytest.raises(RiskError, match="-e vault_protect_confirm=prod"):
        estate.protect({"vault_store": {"url": URL, "object_lock_days": 1}})
    assert list_destinations(estate.protect({"vault_store": URL})) == before
    weaker = estate.protect({"vault_store": {"url": URL, "object_lock_days": 1}, "vault_protect_confirm": "prod"})
    assert list_destinations(weaker)[0]["object_lock_days"] == 1


def test_a_default_follows_a_new_objective_and_a_choice_stays_until_it_is_emptied(estate):
    estate.protect({**FIRST, "vault_rpo": "4h", "vault_snapshot_on_calendar": "hourly"})
    settings = estate.protect({"vault_rpo": "1h"}).hosts["a"].agent.settings
    assert (settings.on_calendar, settings.read_back_every) == ("hourly", 48)
    estate.protect({"vault_snapshot_on_calendar": ""})
    assert estate.protect({}).hosts["a"].agent.settings.on_calendar == "*-*-* *:00/30:00 UTC"


def test_the_installed_agent_wins_over_the_kit_and_a_variable_over_both(estate):
    estate.protect({**FIRST, "vault_snapshot_timeout": "1h"})
    estate.role({"vault_snapshot_timeout": "2h"})
    assert estate.protect({}).hosts["a"].agent.settings.timeout == "2h"
    assert estate.protect({"vault_snapshot_timeout": "3h"}).hosts["a"].agent.settings.timeout == "3h"


OF_CRONJOB = {"schedule": "5 * * * *", "deadline": 900, "claim": "state", "ca_configmap": "vault-ca"}
POD_CHOICES = {f"vault_snapshot_kubernetes_{name}": value for name, value in OF_CRONJOB.items()}


def test_the_kit_alone_keeps_the_settings_of_a_cronjob(estate):
    estate.protect_pods({**FIRST, **POD_CHOICES})
    before, estate.written = estate.written, []
    estate.protect_pods({})
    assert estate.written == before
    assert (before[-1]["spec"]["schedule"], get_volumes(before[-1]).keys() >= {"ca"}) == ("5 * * * *", True)


def test_a_cronjob_keeps_the_settings_that_the_kit_of_an_earlier_release_lacks(estate, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr(kit_options, "select_kept", lambda *_arguments: {})
        estate.protect_pods({**FIRST, **POD_CHOICES}, Apply="yes")
    before = estate.written
    estate.protect_pods({})
    assert estate.written == before
    assert estate.kit["vault_protect_agent"]["variables"].items() >= POD_CHOICES.items()


def test_a_manifest_that_is_not_applied_yet_is_not_reverted(estate):
    estate.protect_pods({**FIRST, **POD_CHOICES}, Apply="yes")
    estate.protect_pods({"vault_snapshot_kubernetes_claim": ""})
    estate.protect_pods({})
    assert get_volumes(estate.written[-1])["state"] == {"name": "state", "emptyDir": {}}


def test_the_pod_gets_labels_annotations_and_a_security_context_without_ids(estate):
    names = [f"vault_snapshot_kubernetes_{name}" for name in ("labels", "annotations", "security_context")]
    estate.protect_pods({**FIRST, **{name: SAMPLES[name][0] for name in names}})
    template = estate.written[-1]["spec"]["jobTemplate"]["spec"]["template"]
    assert template["metadata"] == {
        "labels": {"azure.workload.identity/use": "true", "token": "1"},
        "annotations": {"example.com/ca_cert": "{{ text }}"},
    }
    assert estate.written[-1]["metadata"].items() >= template["metadata"].items()
    assert "65532" not in str(estate.written[-1])
    assert template["spec"]["securityContext"] == {"runAsNonRoot": True}


@pytest.mark.parametrize("seal", ["awskms", "shamir"])
def test_without_verify_a_run_takes_no_snapshot_and_claims_no_proof(estate, protect, seal):
    estate.seal = seal
    work = protect({"vault_store": {"url": URL, **KEY}, "vault_snapshot_verify": "false"}, Apply="yes")
    assert not (work.cronjob or work.hosts["a"].agent).settings.verify
    assert not work.needs_snapshot
    assert not [host for host in work.hosts.values() if host.proof.provers]
    assert ("pods" in work.proof, "vault_snapshot_verify" in work.proof["missing"]) == (False, True)


def test_without_verify_the_log_archive_is_not_proven(estate):
    work = estate.protect({**FIRST, "vault_rpo": "10s", "vault_snapshot_verify": False})
    assert not [host for host in work.hosts.values() if host.proves_log]


@pytest.mark.parametrize("testers", [[], ["tester"]])
@pytest.mark.parametrize(("name", "value", "is_installed"), [("verify", False, True), ("state", "absent", False)])
def test_the_variables_of_the_restore_test_win(estate, testers, name, value, is_installed):
    variables = {"vault_store": {"url": URL, **KEY}, "vault_restore_test_node": {"allowed_hosts": ["192.0.2.9:443"]}}
    assert [host for host in estate.protect(variables, testers).hosts.values() if host.proof.provers]
    work = estate.protect({f"vault_restore_test_{name}": value}, testers)
    assert not [host for host in work.hosts.values() if host.proof.provers]
    assert any(facts["configs"]["restore-test"] for facts in estate.facts.values()) == is_installed
