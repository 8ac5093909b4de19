# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the files that a failover of 06d71445 wrote. The hosts and the nodes are simulated.

`fail_over` ran that commit's procedure until the fence of Vault, and until the promotion on OpenBao. site.json is the
record of b1 at that time. The recovery record is from fail_over_vault with a real Vault, which was killed at each step.
The directory and the operator were replaced in these samples.
"""

import json
import os
import shutil

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.job import _read_recovery
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host, Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import read_site, write_site
from unit.vault.recovery.test_released import RELEASED, copy
from unit.vault.recovery.test_sites_plan import A, B, Sites
from unit.vault_api import fake

SAMPLES = RELEASED / "06d71445"
HOSTS = {name: Host(name, f"https://{name}:8200", site=name[0]) for name in [*A, *B]}
PEERS = [{"id": name, "address": f"{name}:8201", "non_voter": name in B} for name in HOSTS]


def lose_site_a(vault, product):
    """Return the hosts after the fence has started site B."""
    vault.on("GET", "sys/health", raises=fake.refused())
    status, version, peers = (429, "2.6.2", PEERS) if product == "OpenBao" else (501, "1.21.4", [])
    for name in B:
        fake.node(vault, HOSTS[name].url, status, version=version, type="awskms", recovery_seal=True)
    return Sites(product).kill(A).report(B, peers=peers, seal={"result": "passed", "detail": "The key works"})


def fail_over(start, directory, sites, until):
    """Run a failover until it requests a step. Return its state, and the operations of each request."""
    options = {"to": "b", "lost": A, "confirm": "site-b", "directory": str(directory)}
    settings = Settings("", auth={"token": "hvs.t"}).for_failover(list(HOSTS.values()), options)
    context, answers, requests = start(**vars(settings)), [], {}
    while until not in requests:
        result = procedures.advance(context, 7, answers)
        assert not context.run.failure
        step, answers = result["request"]["step"], []
        requests[step] = result["request"]["operations"]
        for operation in requests[step]:
            member = sites.members[operation["host"]]
            answer = {**member.report, "error": member.error} if step == "inspect_sites" else {}
            if "export_staged" in operation["options"].get("actions", ()):
                answer["files"] = [operation["options"]["snapshot"]]
            answers.append({"item": operation, **answer})
    return context.state, requests


def resume(start, vault, directory, product, until):
    sample = SAMPLES / f"failover_{product.lower()}"
    old = copy(sample / "journal.json", directory / "journal.json", last_at="2026-01-01T00:00:00+00:00")
    shutil.copytree(SAMPLES / "snapshot_store", directory / old["failover"]["timestamp"])
    # The names of the lost hosts no longer resolve, so only the journal has the addresses for the fence.
    sites = lose_site_a(vault, product).report(B, record=read_site(str(sample / "site.json")), addresses={})
    state, requests = fail_over(start, directory, sites, until)
    assert old["failover"].items() <= state["failover"].items()
    assert state["lock_id"] == old["lock_id"]
    assert state["steps"][: len(old["steps"])] == old["steps"]
    assert [(one["host"], one["options"]["actions"][:2], one["options"]["addresses"]) for one in requests["fence"]] == [
        (host, ["record", "fence"], ["192.0.2.1", "192.0.2.2"]) for host in B
    ]
    return state, requests


def test_vault_resumes_with_the_snapshot_that_it_has_fetched(start, vault, tmp_path):
    state, requests = resume(start, vault, tmp_path, "Vault", "inspect")
    assert [one["options"]["snapshot"] for one in requests["fence"]] == [None, None]
    assert state["chosen"]["name"] == next(SAMPLES.glob("snapshot_store/*.snap")).name


def test_openbao_resumes_with_the_node_that_it_has_chosen(start, vault, tmp_path):
    _state, requests = resume(start, vault, tmp_path, "OpenBao", "promote_copy")
    assert [one["host"] for one in requests["promote_copy"]] == ["b2"]


@pytest.mark.parametrize("product", ["vault", "openbao"])
def test_site_record_opens_whole_and_is_updated(tmp_path, product):
    old = copy(SAMPLES / f"failover_{product}/site.json", path := tmp_path / "site.json")
    write_site({"complete": True}, str(path))
    assert read_site(str(path)) == {**old, "complete": True}


def test_record_opens_whole_and_gives_the_lost_window():
    [file] = (SAMPLES / "failover_record").iterdir()
    assert _read_recovery(str(file.parent)) == {**json.loads(file.read_text()), "file": str(file)}


def test_the_agent_can_reach_the_record_whatever_the_umask(tmp_path):
    umask = os.umask(0o077)
    try:
        write_site({"site": "a"}, str(tmp_path / "custodes/site.json"))
    finally:
        os.umask(umask)
    assert (tmp_path / "custodes").stat().st_mode & 0o777 == 0o755
