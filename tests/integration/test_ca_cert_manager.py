# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test cert-manager renewals with a SIMULATED API server that replays recorded objects.

ca/cert_manager.json has objects from cert-manager 1.21.1 on kube-apiserver 1.34, without private keys. In the states
`failed` and `denied`, a simulated external issuer answered the request. tests/pki has the tests with a real API server.
"""

from __future__ import annotations

import base64
import copy
import io
import json
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
import urllib3
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.net import kubernetes_api
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.cert_manager import CertManager, Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle
from cryptography.hazmat.primitives.serialization import Encoding
from integration.run_ansible import Ansible, task
from lab.playbook import ROOT
from unit.pki.test_endpoints import ALT_NAMES, make_unreadable

RECORDED = json.loads((Path(__file__).with_name("ca") / "cert_manager.json").read_text())
API = "/apis/cert-manager.io/v1/namespaces/app"
ISSUING = {"type": "Issuing", "status": "True"}
MODULE = "cert_manager_certificate"


def state(name: str) -> Any:
    return copy.deepcopy(RECORDED["states"][name])


def issuing(name: str) -> Any:
    result = state(name)
    result["certificate"]["status"]["conditions"].append(ISSUING)
    return result


class Replay:
    """Serve the first state. Each accepted update, and each sleep, moves to the next state."""

    def __init__(self, *states: Any, refusals: tuple[int, ...] = ()) -> None:
        self.states, self.refusals, self.now = list(states), list(refusals), float(RECORDED["time"])
        self.updates: list[tuple[str, Any]] = []
        self.api = kubernetes_api.KubernetesApi("", self, lambda: None)

    def ensure(
        self, *, check_mode: bool = False, renew: bool = True, force: bool = False, names: str = "api"
    ) -> list[Outcome]:
        root = Bundle(RECORDED["new_root"].encode(), "new.pem")
        manager = CertManager(
            self.api, root, 5, force=force, check_mode=check_mode, clock=lambda: self.now, sleep=self.advance
        )
        return manager.ensure([{"namespace": "app", "name": name} for name in names.split()], renew=renew)

    def advance(self, seconds: float) -> None:
        self.now += seconds
        self.states = self.states[1:] or self.states

    def request(self, method: str, url: str, body: Any, **_options: Any) -> urllib3.HTTPResponse:
        current = self.states[0]
        if method == "GET":
            objects = {
                **RECORDED["discovery"],
                f"{API}/certificates/api": current["certificate"],
                f"{API}/issuers/app": current["issuer"],
                f"{API}/certificaterequests?limit=200": {"items": [], "metadata": {"continue": "2"}},
                f"{API}/certificaterequests?limit=200&continue=2": {"items": current["requests"]},
                "/api/v1/namespaces/app/secrets/api-tls": current["secret"],
            }
            answer, status = (objects[url], 200) if objects.get(url) else ({"message": "not found"}, 404)
        else:
            assert (method, url.partition("?")[0]) == ("PUT", f"{API}/certificates/api/status")
            self.updates.append((url, json.loads(body)))
            answer, status = {}, self.refusals.pop(0) if self.refusals else 200
            if status == 200:
                self.advance(0)
        return urllib3.HTTPResponse(io.BytesIO(json.dumps(answer).encode()), status=status, preload_content=False)


def test_renewal_only_adds_the_issuing_condition() -> None:
    server = Replay(state("old"), issuing("old"), state("renewed"))
    results = [*server.ensure(), *server.ensure()]
    assert [(result.renewed, result.problem) for result in results] == [(True, ""), (False, "")]
    assert results[0].issuer == "CN=new root"
    ((_url, sent),) = server.updates
    assert sent["status"]["conditions"].pop().items() >= ISSUING.items()
    assert sent == state("old")["certificate"]


def test_ready_certificate_with_a_new_revision_from_the_old_key_fails_and_blocks_its_issuer() -> None:
    renewed = state("renewed_by_old_key")
    renewed["requests"][-1]["status"]["ca"] = renewed["secret"]["data"]["ca.crt"] = state("renewed")["secret"]["data"][
        "ca.crt"
    ]
    server = Replay(state("old"), renewed)
    first, second = server.ensure(names="api api")
    assert "(issuer CN=old root) does not verify with the new root" in first.problem
    assert "issued a wrong chain for app/api" in second.problem
    assert len(server.updates) == 1


@pytest.mark.parametrize("check_mode", [False, True])
@pytest.mark.parametrize(
    ("issuer", "message"),
    [
        (RECORDED["broken_issuer"], "is not ready: ErrGetKeyPair"),
        (None, "does not exist"),
        ({**state("old")["issuer"], "status": None}, "has no Ready condition"),
        ({**state("old")["issuer"], "metadata": {"generation": 2}}, "has no Ready condition"),
    ],
)
def test_issuer_that_is_not_ready_prevents_the_renewal(issuer: Any, message: str, check_mode: bool) -> None:
    server = Replay({**state("old"), "issuer": issuer})
    assert message in server.ensure(check_mode=check_mode)[0].problem
    assert server.updates == []


def test_check_mode_sends_a_dry_run_and_verification_sends_nothing() -> None:
    server = Replay(state("old"))
    assert "does not verify" in server.ensure(renew=False)[0].problem
    assert server.ensure(check_mode=True)[0].renewed
    assert [url.partition("?")[2] for url, _body in server.updates] == ["dryRun=All"]


@pytest.mark.parametrize(
    ("name", "message"), [("failed", "the HSM is offline"), ("denied", "api-2 was denied: Policy")]
)
def test_unsuccessful_request_is_reported(name: str, message: str) -> None:
    assert message in Replay(state("old"), state(name)).ensure()[0].problem


def test_renewal_starts_after_the_last_failure_even_if_this_clock_is_behind() -> None:
    failed = state("old")
    failed["certificate"]["status"]["lastFailureTime"] = "2100-01-01T00:00:00Z"
    server = Replay(failed, state("renewed"))
    server.ensure()
    assert server.updates[0][1]["status"]["conditions"][-1]["lastTransitionTime"] == "2100-01-01T00:00:01Z"


def test_certificate_from_a_cluster_whose_clock_is_ahead_verifies() -> None:
    server = Replay(state("renewed"))
    server.now = datetime.fromisoformat(state("renewed")["certificate"]["status"]["notBefore"]).timestamp() - 30
    assert server.ensure(renew=False)[0].problem == ""


@pytest.mark.parametrize(("result", "updates"), [("renewed", 0), ("renewed_by_old_key", 1)])
def test_issuance_in_progress_is_awaited(result: str, updates: int) -> None:
    server = Replay(issuing("old"), issuing("old"), state(result), state("renewed"))
    assert (server.ensure()[0].problem, len(server.updates)) == ("", updates)


def test_renewal_that_finishes_before_the_update_is_not_repeated() -> None:
    server = Replay(state("old"), refusals=(409,))
    request = server.request

    def finish_during_update(method: str, *arguments: Any, **options: Any) -> Any:
        if method == "PUT":
            server.states = [state("renewed")]
        return request(method, *arguments, **options)

    with mock.patch.object(server, "request", finish_during_update):
        (result,) = server.ensure()
    assert (result.renewed, result.problem, len(server.updates)) == (False, "", 1)


def test_stopped_controller_is_reported() -> None:
    assert "Check that cert-manager is running" in Replay(state("old"), issuing("old")).ensure()[0].problem


@pytest.mark.parametrize(
    ("refusals", "renewed", "message"),
    [((409, 409), True, ""), ((409,) * 5, False, "changed during 5"), ((403,), False, "403"), ((504,), True, "504")],
)
def test_refused_update(refusals: tuple[int, ...], renewed: bool, message: str) -> None:
    (result,) = Replay(state("old"), state("renewed"), refusals=refusals).ensure()
    assert (result.renewed, bool(result.problem)) == (renewed, bool(message))
    assert message in result.problem


def test_only_a_request_of_this_certificate_counts() -> None:
    current = state("renewed")
    (request,) = current["requests"]
    request["status"]["certificate"] = state("old")["secret"]["data"]["tls.crt"]
    assert "in the CertificateRequest" in Replay(current).ensure(renew=False)[0].problem
    request["metadata"]["ownerReferences"][0]["uid"] = "an-earlier-certificate"
    assert Replay(current).ensure(renew=False)[0].problem == ""


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ({"ca.crt": ""}, ""),
        ({"ca.crt": state("old")["secret"]["data"]["ca.crt"]}, "contains CN=old root"),
        ({"tls.crt": state("old")["secret"]["data"]["tls.crt"]}, "does not verify"),
        ({"tls.crt": ""}, "contains no certificate"),
        ({"tls.crt": "x"}, "Cannot read tls.crt"),
        ({"tls.key": ["private"]}, "is a list, not a string"),
    ],
)
def test_content_of_the_secret_decides(data: dict[str, Any], message: str) -> None:
    current = state("renewed")
    current["secret"]["data"].update(data)
    problem = Replay(current).ensure(renew=False)[0].problem
    assert message in problem
    assert bool(problem) == bool(message)
    assert "private" not in problem


def test_one_bad_certificate_hides_no_other() -> None:
    missing, good = Replay(state("old"), state("renewed")).ensure(names="missing api")
    assert "does not exist" in missing.problem
    assert (good.renewed, good.problem) == (True, "")


def test_module_fails_with_all_problems_and_refuses_a_bundle(ansible: Ansible) -> None:
    certificates, root = [{"namespace": "app", "name": name} for name in "ab"], RECORDED["new_root"]
    other_root = base64.b64decode(state("old")["secret"]["data"]["ca.crt"]).decode()
    with mock.patch.object(kubernetes_api, "connect", return_value=Replay(state("old")).api):
        assert "2 of 2 Certificates" in ansible.one(MODULE, certificates=certificates, root=root)["msg"]
        assert "exactly one" in ansible.one(MODULE, certificates=certificates, root=root + other_root)["msg"]


def test_scan_before_the_removal_of_the_old_root_verifies_the_certificates() -> None:
    tasks = yaml.safe_load((ROOT / "roles/ca_rotation/tasks/verify_pods.yml").read_text())
    assert [task[name]["renew"] for task in tasks for name in task if name.endswith(MODULE)] == [False]


def test_secret_that_a_tenant_modified_does_not_block_the_issuer() -> None:
    renewed = state("renewed")
    renewed["secret"]["data"]["ca.crt"] = state("old")["secret"]["data"]["ca.crt"]
    assert ["is not the new root" in result.problem for result in Replay(renewed).ensure(names="api api")] == [True] * 2


def test_request_to_the_issuer_of_a_tenant_does_not_block_the_shared_issuer() -> None:
    renewed = state("renewed_by_old_key")
    renewed["requests"][-1]["spec"]["issuerRef"] = {"name": "own"}
    server = Replay(state("old"), renewed)
    server.ensure(names="api api")
    assert len(server.updates) == 2


def test_chain_of_a_tenant_has_a_length_limit() -> None:
    flooded = state("renewed")
    data = flooded["secret"]["data"]
    data["tls.crt"] = base64.b64encode(base64.b64decode(data["tls.crt"]) * 21).decode()
    assert "more than 20 certificates" in Replay(flooded).ensure(renew=False)[0].problem


def test_unreadable_certificate_does_not_hide_the_next_one() -> None:
    broken = state("old")
    pem = make_unreadable([(ALT_NAMES, "3003820161")] * 2).public_bytes(Encoding.PEM)
    broken["secret"]["data"]["tls.crt"] = base64.b64encode(pem).decode()
    first, second = Replay(broken).ensure(renew=False, names="api other")
    assert "cannot be parsed" in first.problem
    assert "does not exist" in second.problem


def test_kubeconfig_that_is_not_a_path_is_not_quoted(ansible: Ansible) -> None:
    options = {"certificates": [{"namespace": "app", "name": "api"}], "root": RECORDED["new_root"]}
    (result,) = ansible.run([task(MODULE, **options, kubeconfig={"users": [{"client-key-data": "c2VzYW1l"}]})])
    assert "is not the path of a file" in result["msg"]
    assert "c2VzYW1l" not in str(result)


def without_each_status_field(name: str, kind: str) -> Iterator[Any]:
    """Yield a state for each field of an object's status and conditions, with that field absent and with it null."""

    def list_holders(current: Any) -> list[Any]:
        resource = current[kind][-1] if kind == "requests" else current[kind]
        return [resource, resource["status"], *resource["status"]["conditions"]]

    for number, holder in enumerate(list_holders(state(name))):
        for key in holder if number else ["status"]:
            absent, null = state(name), state(name)
            del list_holders(absent)[number][key]
            list_holders(null)[number][key] = None
            yield from (absent, null)


@pytest.mark.parametrize("kind", ["certificate", "issuer", "requests"])
def test_absent_status_fields_never_change_the_verdict_on_a_secret(kind: str) -> None:
    """One case is a Certificate that has a revision but no conditions."""
    for current in without_each_status_field("old", kind):
        assert "does not verify" in Replay(current).ensure(renew=False)[0].problem
        (result,) = Replay(current, state("renewed")).ensure()
        assert (result.renewed and not result.problem) or (kind == "issuer" and "Not renewed" in result.problem)
    for current in without_each_status_field("renewed", kind):
        assert Replay(state("old"), current).ensure()[0].problem == ""
    for current in without_each_status_field("failed", kind):
        assert Replay(state("old"), current).ensure()[0].problem


def test_forced_renewal_waits_for_the_issuer_and_separates_its_failures_from_other_errors() -> None:
    broken = {**state("renewed"), "issuer": RECORDED["broken_issuer"]}
    (result,) = Replay(broken, state("renewed")).ensure(force=True)
    assert (result.renewed, result.problem) == (True, "")
    for server in (Replay(broken), Replay(issuing("renewed")), Replay(state("renewed"), state("failed"))):
        assert server.ensure(force=True)[0].issuance_failed
    (result,) = Replay(state("renewed"), refusals=(403,)).ensure(force=True)
    assert ("403" in result.problem, result.issuance_failed) == (True, False)
