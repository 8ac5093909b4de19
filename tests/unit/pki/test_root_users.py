# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The list of a root's users, and the decisions about them."""

import json
import shlex
from dataclasses import replace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation import (
    finishing,
    hosts,
    planning,
    result,
    scopes,
    servers,
    signing,
    subjects,
    verifiers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.answers import Answers
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.ca_files import CaFiles
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.client_cas import Naming
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.settings import HostSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.users import (
    Handling,
    list_clients,
    list_host_users,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.verifiers import (
    Server,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import File, Found, Listener, Service
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import judge
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPT, Consent, RiskError
from unit.pki.rotations import make_rotation, pem
from unit.pki.test_chain import DAY, make_cert

OLD, NEW, OTHER = (make_cert(name, ca=True) for name in ("old", "new", "other"))
SUB, NEW_SUB = make_cert("sub", OLD, ca=True), make_cert("new sub", NEW, ca=True)
LEAF, NEW_LEAF = make_cert("leaf", SUB), make_cert("leaf", NEW_SUB)
SYSTEM = "/etc/ssl/certs/ca-certificates.crt"
LISTED = {"old": "old", "endpoints": [{"host": "127.0.0.1", "port": 1}]}


def file(path, *pairs, **flags):
    return File(path, [pem(pair) for pair in pairs], **{"is_appendable": True, **flags})


def listener(*chain):
    return Listener("127.0.0.1", 443, "nginx.service", "", [pem(pair) for pair in chain])


def host(*files, listeners=(), services=(), **settings):
    found = Found(list(files), list(listeners), list(services), SYSTEM, "/anchors")
    return Host("web-1", HostSettings(**{"has_renewal": True, "manages_system": True, **settings}), found)


class Terminal:
    def __init__(self, *answers):
        self.answers, self.reports = list(answers), []
        self.show = self.reports.append

    def ask(self, _question):
        return self.answers.pop(0) if self.answers else None

    def read_settings(self):
        commands = [step.command for step in self.reports[-1].next_steps if step.command.startswith("ca_rotation_")]
        return {name.removeprefix("ca_rotation_"): one for name, one in yaml.safe_load("\n".join(commands)).items()}


@pytest.fixture
def start(tmp_path):
    def create(one_host, *answers, root=OLD, accept=(), **settings):
        rotation = make_rotation(root, NEW, provider="files", directory=str(tmp_path), **settings)
        terminal = Terminal(*answers)
        consent = Consent({ACCEPT: accept}.get, terminal.ask)
        return Run(rotation, [one_host], Host("controller", HostSettings(), Found()), None, terminal, consent, None)

    return create


@pytest.mark.parametrize(
    ("found", "handling"),
    [
        (file("/a.pem", OLD), Handling.OPEN),
        (file("/a.pem", SUB), Handling.OPEN),
        (file("/a.pem", OLD, NEW), Handling.HANDLED),
        (file("/a.pem", OLD, is_ours=True), Handling.HANDLED),
        (file("/a.der", OLD, is_ours=True, is_appendable=False), Handling.OPEN),
        (file(SYSTEM, OLD, is_system=True), Handling.HANDLED),
        (file("/a.pem", LEAF, SUB, has_key=True), Handling.HANDLED),
        (file("/a.pem", NEW_LEAF, NEW_SUB), None),
        (file("/a.pem", OTHER), None),
        (file("/a.pem", make_cert("old", ca=True)), None),
        (file("/a.pem", make_cert("expired", OLD, valid_from=-2 * DAY, valid_until=-DAY)), None),
    ],
)
def test_a_file_is_judged_by_its_signatures(found, handling):
    users = list_host_users(make_rotation(OLD, NEW), host(found))
    assert [user.handling for user in users] == ([handling] if handling else [])


def test_a_file_with_both_roots_is_open_at_the_retirement():
    (user,) = list_host_users(make_rotation(OLD, NEW, retire="old"), host(file("/a.pem", OLD, NEW)))
    assert user.handling is Handling.OPEN


def test_a_root_without_basic_constraints_is_still_a_root():
    ancient = make_cert("ancient")
    (user,) = list_host_users(make_rotation(ancient, NEW), host(file("/a.pem", ancient)))
    assert user.handling is Handling.OPEN


def test_a_file_with_only_an_intermediate_does_not_get_the_root():
    rotation = make_rotation(OLD, NEW, files=["/*.pem"])
    rotation.successors = {pem(SUB): pem(NEW_SUB)}
    files = CaFiles(rotation, host(file("/sub.pem", SUB), file("/root.pem", OTHER, OLD)))
    assert [edit["present"] for edit in files.build_request(removes_old=False)["edits"]] == [
        [pem(SUB), pem(NEW_SUB)],
        [pem(OTHER), pem(OLD), pem(NEW)],
    ]
    assert [edit["absent"] for edit in files.build_request(removes_old=True)["edits"]] == [[pem(SUB)], [pem(OLD)]]


@pytest.mark.parametrize("settings", [{}, LISTED])
def test_the_readers_of_the_system_roots_are_reloaded(settings):
    services = [Service("nginx.service"), Service("cron.service"), Service("fluent-bit.service", is_ours=True)]
    found = host(file(SYSTEM, OLD, is_system=True, services=["nginx.service"]), services=services)
    request = CaFiles(make_rotation(OLD, NEW, **settings), found).build_request(removes_old=False)
    assert set(request["files_by_unit"]) == {"nginx.service", "fluent-bit.service"}


def test_a_service_without_a_reload_is_restarted_only_with_its_setting_which_omits_vault(start):
    units = ["poll.service", "vault.service"]
    found = host(file("/a.pem", OLD, services=units), services=[Service(unit, can_reload=False) for unit in units])
    stopped = start(found)
    with pytest.raises(RiskError):
        planning.plan(stopped)
    run = start(found, **stopped.terminal.read_settings())
    planning.plan(run)
    request = CaFiles(run.rotation, found).build_request(removes_old=False)
    assert (list(request["files_by_unit"]), request["restarted"]) == (["poll.service"], ["poll.service"])


def test_our_own_services_are_neither_open_nor_reloaded():
    agent = Service("custodes-raft-log.service", can_reload=False)
    found = host(file("/etc/custodes/ca/vault.pem", OLD, is_ours=True, services=[agent.name]), services=[agent])
    rotation = make_rotation(OLD, NEW, files=["*"])
    assert [user.handling for user in list_host_users(rotation, found)] == [Handling.HANDLED]
    assert CaFiles(rotation, found).build_request(removes_old=False)["files_by_unit"] == {}


def with_client(service, *files):
    found = host(file(SYSTEM, OLD, is_system=True), *files, listeners=[listener(LEAF, SUB)], services=[service])
    found.found.addresses = ["192.0.2.1"]
    return found


@pytest.mark.parametrize(
    ("service", "is_client"),
    [
        (Service("app.service", peers=["192.0.2.1:443"]), True),
        (Service("app.service", peers=["127.0.0.1:443"]), True),
        (Service("app.service", named_peers=["WWW.example.com:443"]), True),
        (Service("app.service", peers=["192.0.2.2:443", "192.0.2.1:80"]), False),
        (Service("app.service", peers=["192.0.2.1:443"], started_at=20.0), False),
        (Service("nginx.service", named_peers=["127.0.0.1:443"]), False),
        (Service("custodes-raft-log.service", peers=["192.0.2.1:443"]), False),
    ],
)
def test_a_client_that_is_older_than_its_roots_is_open(service, is_client):
    found = with_client(service, file("/anchors/new.crt", NEW, is_system=True, changed_at=10.0))
    assert [user.handling for user in list_clients(make_rotation(OLD, NEW), [found])] == [Handling.OPEN] * is_client


def test_the_restart_of_a_client_is_offered(start):
    found = with_client(Service("vault-agent.service", peers=["192.0.2.1:443"]))
    stopped = start(found)
    with pytest.raises(RiskError):
        planning.plan(stopped)
    run = start(found, **stopped.terminal.read_settings())
    planning.plan(run)
    signing.require_restarts(run)
    assert list(CaFiles(run.rotation, found).build_request(removes_old=False)["files_by_unit"]) == [
        "vault-agent.service"
    ]


def test_vault_as_a_client_stops_the_run_after_it_has_the_new_root(start):
    run = start(with_client(Service("vault.service", peers=["192.0.2.1:443"])))
    planning.plan(run)
    with pytest.raises(RiskError, match=r"web-1:vault\.service"):
        signing.require_restarts(run)


def test_one_host_of_each_kind_goes_first():
    units = {"web-1": "nginx", "web-2": "nginx", "db-1": "postgresql", "db-2": "postgresql"}
    places = [
        replace(host(services=[Service(f"{unit}.service", ports=[1])]), name=name) for name, unit in units.items()
    ]
    order = scopes.order_hosts(make_rotation(OLD, NEW), places, "20%")
    assert order == (["web-1", "db-1", "web-2", "db-2"], [1, 1, "20%"])


@pytest.mark.parametrize(
    ("old", "new"), [("Acme", "Acme (r-2)"), ("Acme (r-1)", "Acme (r-2)"), ("r-1", "r-2"), ("A (EU)", "A (EU) (r-2)")]
)
def test_a_successor_gains_the_new_name(old, new):
    assert subjects.choose_common_name(pem(make_cert(old, ca=True)), "r-1", "r-2") == new


def test_the_printed_settings_handle_the_open_users(start):
    found = host(file("/etc/{{ 7*7 }}.pem", OLD), file("/etc/app.yml", OLD, is_appendable=False))
    stopped = start(found)
    with pytest.raises(RiskError):
        planning.plan(stopped)
    settings = stopped.terminal.read_settings()
    assert "{{" not in json.dumps(settings)
    run = start(found, **settings)
    planning.plan(run)
    assert [user.handling for user in list_host_users(run.rotation, found)] == [Handling.HANDLED, Handling.LEFT_OUT]


@pytest.mark.parametrize(
    ("settings", "answers", "goes_on"),
    [
        ({}, [], False),
        (LISTED, [], False),
        ({**LISTED, "accept": "open_users"}, [], False),
        ({**LISTED, "accept": "open_users:web-1:/a.pem"}, [], True),
        (LISTED, ["no", "no"], False),
        ({}, ["yes"], True),
        ({}, ["no", "yes"], True),
    ],
)
def test_an_open_user_needs_a_decision(start, settings, answers, goes_on):
    run = start(host(file("/a.pem", OLD)), *answers, **settings)
    try:
        planning.plan(run)
    except RiskError:
        assert not goes_on
    else:
        assert goes_on
    assert run.rotation.settings.files == (["/a.pem"] if answers == ["yes"] else [])


def test_an_accepted_file_that_lacks_the_new_root_does_not_permit_the_retirement(start):
    found, accept = host(file("/kubeconfig", OLD, is_appendable=False)), "open_users:web-1:/kubeconfig"
    run = start(found, accept=accept)
    planning.plan(run)
    report = result.build_result(run, result.Evidence(list_host_users(run.rotation, found), []))
    assert "/kubeconfig" not in str(report)
    with pytest.raises(CaError, match=r"Cannot retire old.*web-1:/kubeconfig"):
        planning.plan(start(found, accept=accept, retire="old"))


@pytest.mark.parametrize(
    ("service", "settings", "has_unpublished_cas", "is_open"),
    [
        ("vault.service", {}, True, True),
        ("vault.service", {}, False, False),
        ("vault.service", {"retire": "old"}, False, True),
        ("nginx.service", {"retire": "old"}, False, False),
    ],
)
def test_an_outdated_kit_is_an_open_point(start, service, settings, has_unpublished_cas, is_open):
    found = host(file("/clients.pem", OLD, NEW, services=[service]), file("/agent.pem", OTHER, is_ours=True))
    run = start(found, files=["/clients.pem"], **settings)
    report = result.build_result(run, result.Evidence([], [], has_unpublished_cas))
    assert ["protect_vault" in str(point) for point in judge(report).open_points] == [True] * is_open


def test_a_recovery_finds_the_lost_root(start):
    system = file(SYSTEM, OLD, OTHER, is_system=True)
    run = start(host(system, listeners=[listener(LEAF, SUB)]), root=None, is_recovery=True)
    planning.plan(run)
    assert run.rotation.old_roots == [pem(OLD)]
    two_cas = host(system, listeners=[listener(LEAF, SUB), listener(make_cert("leaf", OTHER))])
    with pytest.raises(CaError, match="ca_rotation_old_file"):
        planning.plan(start(two_cas, root=None, is_recovery=True))


def test_the_listeners_become_the_endpoints_of_the_detector(start, tmp_path):
    planning.plan(start(host(file("/ca.pem", OLD, NEW), listeners=[listener(LEAF, SUB)])))
    inventory = json.loads((tmp_path / "served-certificates.json").read_text())
    entry = {"endpoint": "127.0.0.1:443", "server_name": "www.example.com", "ca_cert": "/ca.pem"}
    assert inventory == {"all": {"hosts": {"web-1": {"host_detection_endpoints": [entry]}}}}


def test_only_its_own_setting_retires_a_root_that_is_needed(start):
    found = host(file("/client.pem", LEAF, SUB))
    run = start(found, leave_out=["*"], retire="old")
    with pytest.raises(CaError):
        finishing.require_unneeded(run, list_host_users(run.rotation, found))
    decided = start(found, retire="old", **run.terminal.read_settings())
    finishing.require_unneeded(decided, list_host_users(decided.rotation, found))
    assert decided.terminal.reports == []


def test_listed_endpoints_do_not_let_an_answer_invalidate_a_certificate(start):
    found = host(file("/client.pem", LEAF, SUB))
    run = start(found, "yes", retire="old", **LISTED)
    with pytest.raises(CaError, match="still need it"):
        finishing.require_unneeded(run, list_host_users(run.rotation, found))


@pytest.mark.parametrize(
    ("found", "is_untested", "settings", "exit_code"),
    [
        ([], False, {}, 0),
        ([], True, {}, 1),
        ([], False, {"restart": ["web-1:app.service"], "files": [SYSTEM]}, 0),
        ([], False, {"restart": ["misspelled.service"]}, 1),
        ([], False, {"files": ["/misspelled.pem"]}, 1),
        ([file("/client.pem", LEAF, SUB)], False, {}, 1),
        ([file("/client.pem", LEAF, SUB)], False, {"leave_out": ["/client.pem"]}, 0),
        ([file("/client.pem", LEAF, SUB)], False, {"retire": "old", "retire_without": ["*"]}, 0),
        ([file("/app.yml", OLD, NEW, is_appendable=False)], False, {"retire": "old"}, 1),
    ],
)
def test_only_unfinished_work_fails_the_run(start, found, is_untested, settings, exit_code):
    services = [Service("app.service")]
    run = start(host(file(SYSTEM, OLD, is_system=True), *found, services=services), **settings)
    answers = [] if is_untested else [Answers(None, "HTTP 200", "HTTP 400")]
    unproven = verifiers.judge(Server("web-1:8200", None, None), Naming.NEW, answers, "", retires=False)
    report = result.build_result(run, result.Evidence(list_host_users(run.rotation, run.hosts[0]), [unproven]))
    assert judge(report).exit_code == exit_code
    assert "web-1:8200" in str(report.remarks)


@pytest.mark.parametrize("is_ours", [True, False])
def test_a_run_without_the_kit_says_that_its_copies_need_protect_vault(start, is_ours):
    run = start(host(file("/agent.pem", OLD, is_ours=is_ours)))
    assert ("run protect_vault" in str(result.build_result(run, result.Evidence([], [])).remarks)) == is_ours


@pytest.mark.parametrize(("name", "value"), [("reissue_tasks", "my renewal.yml"), ("reissue_services", ["agent"])])
@pytest.mark.parametrize("is_shared", [True, False])
def test_the_retirement_command_repeats_a_renewal_that_all_hosts_share(start, name, value, is_shared):
    web, other = (host(file(SYSTEM, OLD, is_system=True)) for _number in range(2))
    other.name = "web-2"
    for one in (web, other) if is_shared else (web,):
        one.settings = HostSettings(**{**vars(one.settings), name: value})
    run = start(web)
    run.hosts = [web, other]
    words = shlex.split(result.build_result(run, result.Evidence([], [])).remarks[-1].fix.command)
    variables = json.loads(words[-1]) if words[-1].startswith("{") else {}
    assert "ca_rotation_retire=old" in words
    assert variables == ({f"ca_rotation_{name}": value} if is_shared else {})


def test_the_old_root_is_removed_under_its_name_on_the_host(start):
    anchor = file("/anchors/internal_ca.v1.crt", OLD, is_system=True)
    plan = hosts.plan_trust(make_rotation(OLD, NEW), host(anchor))
    assert [root["name"] for root in plan["final_roots"]] == ["internal_ca.v1", "new"]
    with pytest.raises(CaError, match="/anchors/all"):
        finishing.require_unneeded(start(host(file("/anchors/all.crt", OLD, OTHER, is_system=True))), [])


@pytest.mark.parametrize(
    ("after", "is_broken"),
    [
        ([listener(NEW_LEAF, NEW_SUB)], False),
        ([listener(LEAF, SUB)], False),
        ([listener(NEW_LEAF, SUB)], True),
        ([], True),
    ],
)
def test_a_renewal_that_breaks_a_listener_is_seen(after, is_broken):
    before = host(listeners=[listener(LEAF, SUB)])
    assert bool(servers.list_broken(make_rotation(OLD, NEW), before, after)) == is_broken


def test_a_host_that_an_earlier_run_has_broken_is_renewed_again_and_fails_the_run(start):
    broken = host(listeners=[listener(NEW_LEAF)])
    run = start(broken)
    run.rotation.cas = [pem(NEW_SUB)]
    hosts.record_reissue(run.rotation, broken.name, is_done=True)
    assert not hosts.needs_reissue(run.rotation, host(listeners=[listener(NEW_LEAF, NEW_SUB)]))
    assert hosts.needs_reissue(run.rotation, broken)
    with pytest.raises(CaError, match="web-1:443"):
        finishing.require_unbroken(run, [broken])


def test_a_server_that_has_never_sent_its_intermediate_is_not_broken():
    rotation = make_rotation(OLD, NEW)
    rotation.cas = [pem(SUB), pem(NEW_SUB)]
    assert servers.list_broken(rotation, host(listeners=[listener(LEAF)]), [listener(NEW_LEAF)]) == []


def test_a_virtual_host_of_another_ca_is_not_broken():
    other = listener(make_cert("public", OTHER))
    before = host(listeners=[listener(LEAF, SUB), other])
    assert servers.list_broken(make_rotation(OLD, NEW), before, [listener(NEW_LEAF, NEW_SUB), other]) == []
