# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the replacement of a node with simulated hosts and a simulated cluster. tests/rebuild has real ones."""

import base64
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    Code,
    RecoveryError,
    VaultApiError,
    VaultAuthError,
    VaultPermissionError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.protobuf import encode_field
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    ReplaceOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import (
    survey as rebuild_survey,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import RebuildRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.replace import membership, survey
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth, own_token
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from lab.recovery_settings import make_settings, make_terminal
from unit.vault.recovery.test_rebuild import IP, SERVER, answer

URLS = {"a": "http://192.0.2.1:8200", "b": "http://192.0.2.2:8200"}
PLUGIN = {"kind": "large", "path": "/plugin", "sha256": "later", "size": 1, "machine": "x86_64"}
KEY = bytes(range(32))
SHARES = [bytes([*(byte ^ x for byte in KEY), x]).hex() for x in (1, 2)]
"""Points of the polynomial KEY + x."""
MISTYPED = f"f{SHARES[1][1:]}"


class Cluster:
    """The nodes a and b live, and c is lost. `changes` lists what a run has done."""

    def __init__(self, directory):
        self.directory, self.changes, self.shown = directory, [], []
        self.peers = {"a": "a:8201", "b": "b:8201", "c": "c:8201"}
        self.healthy, self.node_ids = {"a", "b"}, {"a": "a", "b": "b"}
        self.new, self.state, self.id, self.version, self.today = "new", "blank", "prod", "2.0.1", SERVER
        self.saved, self.plan, self.facts, self.plain_copies = SERVER, {}, {}, []
        self.has_leader = self.may_remove = self.reaches_leader = True
        self.applied, self.returning, self.takeover_problem, self.other_holder = 9, set(), "", None
        self.seal, self.shares, self.responding = "awskms", [], set()
        self.challenge = bytes(12) + AESGCM(KEY).encrypt(bytes(12), bytes(16), None)

    def status(self, client, path):
        is_leader = self.has_leader and client.connection.url == URLS["a"]
        body = {"initialized": True, "sealed": False, "cluster_id": self.id, "version": self.version}
        body |= {"type": self.seal, "t": 2, "n": 3}
        body |= {"leader_address": URLS["a"], "raft_committed_index": 9, "raft_applied_index": self.applied}
        return 200 if is_leader or "health" not in path else 429, body

    def request(self, client, path, json):
        if path.endswith("/configuration"):
            servers = [{"node_id": name, "address": address, "voter": True} for name, address in self.peers.items()]
            return {"config": {"servers": servers}}
        if path.endswith("/challenge"):
            return {"data": {"challenge": base64.b64encode(encode_field(1, self.challenge)).decode()}}
        if path.endswith("/state"):
            servers = {name: {"healthy": name in self.healthy, "status": "voter"} for name in self.peers}
            return {"healthy": False, "servers": servers}
        if path.endswith("/remove-peer"):
            if not self.may_remove:
                raise VaultPermissionError("denied")
            if not self.peers.pop(json["server_id"], None):
                raise VaultApiError("no server id provided", 400)
            self.changes.append(f"remove {json['server_id']}")
        return self.status(client, path)[1]

    def perform(self, operation):
        if operation["name"] == "take_over":
            return {"item": operation, "problem": self.takeover_problem, "notes": [], "snapshot": "one.snap"}
        step = operation["options"].get("step")
        if step in ("install", "start"):
            self.changes.append(step)
            self.state, self.plan = "building", operation["options"]["plan"]
        if step == "start":
            self.peers[self.new] = f"{IP}:8201"
            self.healthy |= {self.new, *self.returning}
        lock = {"locked": True, "other_holder": self.other_holder, "path": "/lock"}
        reachable = {URLS["a"], *self.responding} if self.reaches_leader else ()
        urls = operation["options"].get("urls", ())
        responses = [{"url": url, "reachable": url in reachable, "sealed": None, "problem": "timeout"} for url in urls]
        installed = {"requests": [], "plain_copies": self.plain_copies, "lock": lock, **lock}
        return {"item": operation, "server": self.today, "responses": responses, **installed}

    def open(self, confirm, check):
        hosts = [Host(name, URLS.get(name, "")) for name in (self.new, *URLS)]
        store = {"type": "filesystem", "path": str(self.directory)}
        settings = make_settings(
            str(self.directory / "run"), "latest", hosts=hosts, store=store, auth={"token": "of-kit"}
        )
        settings = replace(settings, procedure=ReplaceOptions(confirm), redundancy_timeout=0)
        settings = replace(settings, key_shares=self.shares)
        answers = []
        for host in hosts:
            state = self.state if host.name == self.new else "running"
            facts = {"has_data": "start" in self.changes, "resolved": {self.new: []}, **self.facts}
            answers.append(answer(host.name, state=state, **facts))
            answers.append({"item": {"host": host.name}, "host": {"server": {"node_id": self.node_ids.get(host.name)}}})
        rebuild, kit = RebuildRun({"a": self.saved}), survey.Kit("prod", {}, has_second_site=False)
        settings, progress = survey.accept_hosts(settings, kit, rebuild, answers, {self.new: {}})
        context = opening.start(settings, make_terminal(self.shown.append), check)
        context.journal.put(rebuild)
        context.journal.put(progress)
        return context

    def run(self, *confirm, typed=None, check=False, token="hush-hush"):
        """Return the error of a whole run, or ""."""
        context, answers = self.open(list(confirm), check), []
        replies = {"administrator": token}
        context.terminal = replace(
            context.terminal,
            ask=lambda question: replies.get(question["name"]),
            consent=Consent(ask=lambda _question: typed),
        )
        while not (result := procedures.advance(context, 7, answers))["ended"]:
            if not check:
                context.journal = Journal.load(context.directory)
                context.journal.continue_run()
            answers = list(map(self.perform, result["request"]["operations"]))
        return result.get("msg", "")


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    simulated = Cluster(tmp_path)

    def request(client, _method, path, json=None, **_options):
        return simulated.request(client, path, json)

    monkeypatch.setattr(VaultClient, "request", request)
    monkeypatch.setattr(VaultClient, "status", lambda client, path, **_options: simulated.status(client, path))
    monkeypatch.setattr(rebuild_survey, "resolve_name", lambda _name: [])
    monkeypatch.setattr(membership, "SETTLE_SECONDS", 0)
    return simulated


def test_the_lost_peer_stays_until_the_new_node_votes(cluster):
    assert cluster.run(typed="yes") == ""
    assert cluster.changes == ["install", "start", "remove c"]
    assert "tolerance: 1" in " ".join(cluster.shown)
    (journal,) = cluster.directory.glob("run/journal-*.json")
    assert "hush" not in journal.read_text()


@pytest.mark.parametrize(
    ("address", "is_sent"),
    [("", True), (URLS["b"], True), ("https://balancer", True), ("https://staging", False), ("https://down", False)],
)
def test_the_token_of_the_shell_goes_only_to_its_own_cluster(cluster, monkeypatch, address, is_sent):
    monkeypatch.setenv("VAULT_TOKEN", "of-shell")
    monkeypatch.setenv("VAULT_ADDR", address)
    clusters = {**dict.fromkeys([*URLS.values(), "https://balancer"], "prod"), "https://staging": "staging"}
    monkeypatch.setattr(own_token, "read_cluster_id", lambda options: clusters.get(options["url"]))
    tokens, request = set(), VaultClient.request

    def record(client, *arguments, **options):
        tokens.add(client.token)
        return request(client, *arguments, **options)

    monkeypatch.setattr(VaultClient, "request", record)
    problem = cluster.run(typed="yes", token="")
    assert ("of-shell" in tokens, bool(cluster.changes), "unset VAULT_ADDR" not in problem) == (is_sent,) * 3
    assert not any("of-shell" in journal.read_text() for journal in cluster.directory.glob("run/*.json"))


def test_a_credential_that_only_the_lost_host_had_encrypted_is_an_open_point(cluster):
    path = "/etc/credstore/key"
    need = {"name": path, "description": "the decrypted systemd credential key", "is_file": True, "is_for_seal": False}
    entries = [*SERVER["entries"], {"kind": "secret", "path": path}]
    cluster.saved = cluster.today = {**SERVER, "needs": [need], "entries": entries}
    cluster.facts = {"secret_files": [path]}
    assert cluster.run(typed="yes") != ""
    assert cluster.changes == ["install", "start", "remove c"]
    assert f"had encrypted: {path}." in " ".join(" ".join(cluster.shown).split())


def test_a_secret_that_the_new_host_cannot_encrypt_is_an_open_point(cluster):
    cluster.plain_copies = ["/etc/credstore/boot-run-token"]
    assert cluster.run(typed="yes") != ""
    assert cluster.changes == ["install", "start", "remove c"]
    assert "unencrypted secrets in /etc/credstore/boot-run-token" in " ".join(" ".join(cluster.shown).split())


def test_a_copy_with_replaced_logins_gets_a_way_on(cluster, monkeypatch):
    def refuse(*_arguments):
        raise VaultAuthError("The login was refused.")

    monkeypatch.setattr(auth, "authenticate", refuse)
    problem = cluster.run(typed="yes")
    assert "set vault_recovery_auth to a login of your own" in problem
    assert "vault-login-lost.md" in problem


@pytest.mark.parametrize("version", ["saved", "changed"])
def test_the_next_steps_name_the_log_shipper_of_the_kit_and_the_scanner_of_the_leader(cluster, version):
    cluster.saved = {**SERVER, "companions": ["fluent-bit.service"]}
    cluster.today = {**SERVER, "companions": ["custodes-detection.timer"]}
    if version == "changed":
        cluster.today["entries"] = [*SERVER["entries"], {"kind": "file", "path": "/new", "content": "new"}]
    assert cluster.run(typed="yes") == ""
    steps = " ".join(cluster.shown).partition("Notes:")[2]
    assert "-i inventory custodes.security_dr.deploy_log_pipeline custodes.security_dr.deploy_host_detection" in steps
    assert "custodes.security_dr.deploy_monitoring" not in steps


@pytest.mark.parametrize(("name", "address"), [("c", "c:8201"), ("new", f"{IP}:8201")])
def test_an_empty_node_never_starts_with_the_id_or_the_address_of_a_voter(cluster, name, address):
    cluster.new, cluster.peers["c"] = name, address
    assert cluster.run("c") == ""
    assert cluster.changes == ["install", "remove c", "start"]


@pytest.mark.parametrize(
    ("facts", "advice"),
    [
        ({"has_leader": False}, "recover-vault-quorum.yml"),
        ({"id": "staging"}, "staging"),
        ({"healthy": {"a", "b", "c"}}, "List all living nodes"),
        ({"node_ids": {"a": "a", "b": "stranger"}}, "stranger"),
        ({"new": "c", "node_ids": {"a": "a", "b": "c"}}, "another name"),
        ({"peers": dict.fromkeys("abcd", "x:8201")}, "vault_replace_confirm=c,d"),
        ({"peers": dict.fromkeys("ab", "x:8201")}, "vault_replace_confirm=new"),
        ({"may_remove": False}, "remove-peer"),
        ({"reaches_leader": False}, "timeout"),
        ({"version": "2.1.0"}, "vault_binary"),
        ({"today": {**SERVER, "entries": [*SERVER["entries"], PLUGIN]}}, "/plugin"),
        ({"other_holder": {"id": "rival"}}, "rival"),
    ],
)
def test_a_run_stops_before_its_first_change(cluster, facts, advice):
    vars(cluster).update(facts)
    assert advice in cluster.run("c")
    assert cluster.changes == []


def test_the_new_node_knows_the_living_ones_even_if_its_name_comes_first(cluster):
    cluster.new = "0"
    cluster.saved = cluster.today = {**SERVER, "product": "OpenBao"}
    assert cluster.run("c") == ""
    assert all(url in str(cluster.plan["server"]["entries"]) for url in URLS.values())


def test_nothing_changes_without_consent_or_in_check_mode(cluster):
    assert cluster.run(typed="no")
    assert cluster.run()
    assert cluster.run("c", check=True) == ""
    assert cluster.changes == []


@pytest.mark.parametrize("state", ["running", "has_data", "stopped"])
def test_a_host_with_a_server_is_never_built(cluster, state):
    cluster.state = state
    with pytest.raises(RecoveryError, match="No host is blank"):
        cluster.run("c")


@pytest.mark.parametrize("facts", [{"returning": {"c"}}, {"applied": 8}])
def test_the_peer_stays_if_it_returns_or_if_the_new_node_lacks_data(cluster, facts):
    vars(cluster).update(facts)
    assert cluster.run("c")
    assert cluster.changes == ["install", "start"]


@pytest.mark.parametrize("name", ["c", "new"])
def test_a_voter_without_an_agent_fails_the_run_and_the_next_run_leaves_its_server_alone(cluster, name):
    cluster.new, cluster.takeover_problem = name, "No agent."
    assert "No agent." in cluster.run("c")
    cluster.takeover_problem = ""
    assert cluster.run("c") == ""
    assert sorted(cluster.changes) == ["install", "remove c", "start"]


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize("second", [[MISTYPED], [SHARES[1][:-9]], [SHARES[0]], []])
def test_wrong_repeated_or_too_few_shares_stop_a_run_before_its_first_change(cluster, second, check):
    cluster.seal, cluster.shares = "shamir", [SHARES[0], *second]
    error = cluster.run("c", check=check)
    assert error
    error = " ".join([error, *cluster.shown])
    assert "key share" in error
    assert not any(share in error for share in cluster.shares)
    assert cluster.changes == []


@pytest.mark.parametrize(("shares", "check"), [(SHARES, False), ([*SHARES, MISTYPED], False), ([], True)])
def test_only_the_shares_that_the_new_node_gets_must_fit(cluster, shares, check):
    cluster.seal, cluster.shares = "shamir", shares
    assert cluster.run("c", check=check) == ""


def test_the_plan_and_the_run_report_shares_that_cannot_be_tested(cluster):
    cluster.seal, cluster.shares, cluster.challenge = "shamir", SHARES, b"another format"
    assert "CANNOT be tested" in cluster.run("c")
    assert (cluster.changes, sum("CANNOT be tested" in text for text in cluster.shown)) == ([], 1)
    assert cluster.run("c", typed="yes") == ""


def test_the_error_for_a_hanging_server_guesses_no_cause(cluster, monkeypatch):
    def hang(*_arguments):
        raise VaultUnreachableError("Check the load.").with_code(Code.NO_RESPONSE)

    monkeypatch.setattr(membership, "unseal_node", hang)
    cluster.seal, cluster.shares = "shamir", SHARES
    error = cluster.run("c")
    assert "journalctl" in error
    assert "load" not in error


@pytest.mark.parametrize("responding", [set(), {"http://c:8200"}, {"https://c:8201"}])
def test_the_plan_shows_which_lost_peer_still_responds(cluster, responding):
    cluster.responding, cluster.peers["d"] = responding, "d:8201"
    assert cluster.run(check=True) == ""
    removals = [line for line in "\n".join(cluster.shown).splitlines() if "REMOVE" in line]
    assert ["STILL RESPONDS" in line for line in removals] == [bool(responding), False]


def test_a_host_that_could_not_install_the_leaders_snapshot_is_refused(cluster):
    cluster.facts = {"has_log_mount": True}
    assert "raft/ is on a mount of its own" in cluster.run(typed="yes")
    assert cluster.changes == []
