# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery asks every member of the source cluster. The answers are simulated, so nothing is sent."""

from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import (
    preflight_steps,
    snapshot_choice,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.origin_addresses import (
    MAX_MEMBERS,
    derive_urls,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.progress import RestoreRun
from unit.vault.recovery.test_origin import ID, make_response
from unit.vault.recovery.test_steps import found

MEMBERS = ["one a:8201", "two b:8201", "three c:8201"]
A, B, C = (f"https://{host}:8200" for host in "abc")


@pytest.mark.parametrize(
    ("node", "address", "other", "expected"),
    [
        (A, "a:8201", "b:8201", [B]),
        ("http://a:80", "a:8201", "b:8201", ["http://b:80"]),
        (A, "a:9200", "b:9300", [B, "https://b:8300"]),
        ("https://balancer", "a:8201", "b:8201", ["https://b:443", B]),
        ("https://a:21400", "a:21401", "a:21411", ["https://a:21410"]),
        ("https://[::1]:8200", "[::1]:8201", "[::2]:8201", ["https://[::2]:8200"]),
        (A, "a:9200", "a:9300", []),
        (A, "a:8201", "a:1", []),
        ("", "a:8201", "b:8201", [B]),
        ("", "a:21401", "a:21411", ["https://a:21410"]),
        *((A, "a:8201", invalid, []) for invalid in ("b", "b:99999", "b:8201/path", "user@b:8201", "[b:8201", "")),
    ],
)
def test_derives_the_address_of_a_member(node, address, other, expected):
    assert derive_urls([f"one {address}", f"my node {other}"], node)[f"my node {other}"] == expected


@pytest.fixture
def judge(start, monkeypatch):
    """Return a function that chooses a snapshot, and returns the queried addresses and the result of the check."""
    monkeypatch.setattr(preflight_steps, "plan_recovery", lambda *_arguments, origin, **_options: origin)

    def run(members=MEMBERS, node=A, living=(), sealed=(), own_address="", restore="", pods=False, **options):
        result = found()
        manifest = {"node": node, "cluster_id": ID} if node else None
        chosen = {**result.to_dict(), "manifest": manifest, "passport": {"nodes": members}}
        result.to_dict = lambda: chosen
        monkeypatch.setattr(snapshot_choice, "find", lambda *_arguments: result)
        context = start(**options)
        monkeypatch.setattr(context, "observe", dict)
        monkeypatch.setattr(preflight_steps, "_lacks_login", lambda _context: False)
        context.run.kubernetes = {"namespace": "vault"} if pods else None
        preflight_steps.choose(context)
        context.run.kubernetes = None
        context.state["restore"] = restore
        progress = context.journal.get(RestoreRun)
        responses = [
            make_response(
                url=url,
                reachable=url in (*living, *sealed),
                sealed=url in sealed,
                cluster_id=ID if url in living else None,
            )
            for url in progress.origin_urls
        ]
        progress.reports["new"] = {"origin_responses": responses, "membership": {"address": own_address}}
        return progress.origin_urls, *preflight_steps._make_plan(context, chosen)

    return run


def test_finds_the_source_cluster_without_the_node_that_took_the_snapshot(judge):
    _urls, result, detail = judge(living=[B, C])
    assert (result, B in detail) == ("failed", True)


@pytest.mark.parametrize(
    ("living", "own_id", "expected"),
    [([B], None, "failed"), ([B], "temporary", "failed"), ([B], ID, "not checked"), ([], None, "not checked")],
)
def test_without_a_manifest_any_other_cluster_at_a_member_counts(judge, monkeypatch, living, own_id, expected):
    cluster = SimpleNamespace(nodes=[SimpleNamespace(cluster_id=own_id)])
    monkeypatch.setattr(preflight_steps, "read_cluster", lambda _clients: cluster)
    assert judge(node="", living=living, nodes=["https://new:8200"])[:2] == ([A, B, C], expected)


def test_passes_if_no_member_responds(judge):
    assert judge()[:2] == ([A, B, C], "passed")


def test_leaves_out_the_nodes_that_are_recovered(judge):
    assert judge(nodes=[A, "https://B:8200"])[:2] == ([C], "passed")


def test_the_manifest_names_the_only_member(judge):
    assert judge(members=["one other-name:8201"])[:2] == ([A], "passed")


@pytest.mark.parametrize("nodes", [[A], [C]])
def test_a_member_without_an_address_is_not_checked(judge, nodes):
    _urls, result, detail = judge(members=["one a:8201", "two invalid"], nodes=nodes)
    assert (result, "the member two" in detail) == ("not checked", True)


def test_the_number_of_queries_is_bounded(judge):
    urls, result, _detail = judge(members=[f"node host-{number}:8201" for number in range(200)])
    assert (len(urls), result) == (MAX_MEMBERS + 1, "not checked")


@pytest.mark.parametrize(
    ("facts", "expected"),
    [({"sealed": [B]}, "passed"), ({"living": [B], "restore": "done"}, "passed"), ({"living": [B]}, "failed")],
)
def test_recognizes_its_own_node_by_the_cluster_address(judge, facts, expected):
    assert judge(own_address="b:8201", **facts)[1] == expected


@pytest.mark.parametrize(("name", "expected"), [("vault", "passed"), ("old", "not checked")])
def test_the_controller_sends_nothing_to_a_pod(judge, name, expected):
    nodes = [f"https://vault-{number}.vault-internal.vault.svc:8200" for number in range(2)]
    members = [f"id {name}-{number}.vault-internal:8201" for number in range(2)]
    assert judge(members, node=nodes[0], nodes=nodes, pods=True)[:2] == ([], expected)
