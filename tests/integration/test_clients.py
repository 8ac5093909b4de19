# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A takeover ends with a read through the clients' address. The old cluster survives, with the same ID and token.

The nodes are no hosts of an inventory, so each takeover also has the open point that it knows of no backups.
"""

import json
import time
from contextlib import ExitStack
from dataclasses import replace
from datetime import datetime
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import environment
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import shared_addresses
from lab import recovery as lab_recovery
from lab.balancer import balance_connections
from lab.pki import Authority
from lab.playbook import make_origin
from lab.recovery import Recovery
from unit.closed_port import CLOSED


@pytest.fixture(scope="module")
def old(lab):
    origin = make_origin(lab, "clients", nodes=1, awskms=False, database=False)
    yield origin
    origin.cluster.stop()


@pytest.fixture
def takeover(lab, old, tmp_path):
    with ExitStack() as stack:
        new = lab.cluster(tmp_path.name, nodes=1, awskms=False)
        stack.callback(new.destroy)
        members = list(old.cluster.nodes)
        url = f"https://127.0.0.1:{stack.enter_context(balance_connections(members))}"
        options = {"nodes": new.addresses, "origin_isolated": True, "takeover": True, "wait_timeout": 5}
        recorded = {"url": url, "client_ca_cert": str(old.cluster.ca_file)}
        recovery = Recovery.of(old, tmp_path, hosts=False, clients=recorded, auth={"token": old.root_token}, **options)
        yield SimpleNamespace(run=recovery.run, directory=recovery.directory, members=members, new=new, url=url)


def list_open_points(record):
    return [remark["text"] for remark in record["remarks"] if remark["kind"] == "open_point"]


def test_only_the_recovered_cluster_closes_the_open_point(takeover, old, tmp_path):
    first = takeover.run()
    assert first.rc == 2
    assert "another cluster" in first.record["clients"]["problem"], first.output
    assert (first.record["rto_seconds"], first.record["rto_met"]) == (None, None)
    assert [takeover.url in text for text in list_open_points(first.record)] == [True, False]
    readable_seconds = first.record["readable_seconds"]
    client = takeover.new.wait_active().client(old.root_token)
    client.write("kv1/later", value="after the takeover")

    takeover.members[:] = [*takeover.new.nodes * 3, *old.cluster.nodes]
    assert "another cluster" in takeover.run(wait_timeout=0).record["clients"]["problem"]
    takeover.members[:] = takeover.new.nodes
    other_ca = str(Authority(tmp_path / "other").ca_file)
    rejected = takeover.run(client_ca_cert=other_ca, wait_timeout=0).record
    assert "certificate" in rejected["clients"]["problem"]
    assert "Point " not in list_open_points(rejected)[0]
    assert not takeover.run(check=True).record["clients"]["served_at"]

    began = time.time()
    closed = takeover.run()
    (file,) = takeover.directory.glob("recovery-*.json")
    record = json.loads(file.read_text())
    served_at = datetime.fromisoformat(record["clients"]["served_at"])
    assert began < served_at.timestamp() < time.time()
    assert record["rto_seconds"] == (served_at - datetime.fromisoformat(record["started_at"])).total_seconds()
    assert (record["readable_seconds"], record["rto_met"]) == (readable_seconds, True)
    assert client.read("kv1/later")["data"] == {"value": "after the takeover"}
    assert (closed.rc, ["backups" in text for text in list_open_points(record)]) == (2, [True])
    assert takeover.url not in str(record["required_actions"])
    assert "has served secrets" in first.output
    assert "has served secrets" not in closed.output


def test_the_command_runs_and_a_terminal_waits_if_that_fails(takeover, monkeypatch, tmp_path):
    shown, moved_at, make_terminal = [], [], lab_recovery.make_terminal

    def pause(text, _seconds):
        shown.append(text)
        moved_at.append(time.time())
        takeover.members[:] = takeover.new.nodes
        time.sleep(0.1)
        return True

    monkeypatch.setattr(lab_recovery, "make_terminal", lambda *given: replace(make_terminal(*given), pause=pause))
    finished = takeover.run(move_command=f"echo $VAULT_ACTIVE_SITE $VAULT_ACTIVE_NODES > {tmp_path}/moved; false")
    assert (tmp_path / "moved").read_text().split() == ["a", *takeover.new.addresses]
    assert f"{takeover.url} to {takeover.new.addresses[0]}" in shown[0]
    assert datetime.fromisoformat(finished.record["clients"]["served_at"]).timestamp() > moved_at[0]
    assert "vault_failover_command failed" in finished.output


def test_each_address_of_the_name_must_lead_to_the_cluster_without_the_shell_s_proxy(takeover, old, monkeypatch):
    """DNS is simulated. The system gives each connection to localhost its first address."""
    takeover.members[:] = takeover.new.nodes
    port = urlsplit(takeover.url).port
    monkeypatch.setattr(shared_addresses, "resolve_name", lambda _name: ["127.0.0.1", "127.0.0.2", "::1"])

    def find_problem(wait_timeout=0):
        finished = takeover.run(client_addr=f"https://localhost:{port}", wait_timeout=wait_timeout)
        assert "clients" in finished.record, finished.output
        return finished.record["clients"]["problem"]

    # The first run also waits for the restored node.
    assert "do not respond: 127.0.0.2." in find_problem(wait_timeout=5)
    second = list(old.cluster.nodes)
    with balance_connections(second, "127.0.0.2", port):
        assert "127.0.0.2 of localhost leads to another cluster" in find_problem()
        monkeypatch.setenv("HTTPS_PROXY", f"http://{CLOSED}")
        monkeypatch.setattr(environment, "is_direct", lambda _environ, host, _port: host != "localhost")
        assert "ignores HTTPS_PROXY" in find_problem()
        second[:] = takeover.new.nodes
        assert find_problem() == ""


def test_the_recovery_time_ends_while_the_command_still_runs(takeover, tmp_path):
    takeover.members[:] = takeover.new.nodes
    finished = takeover.run(move_command=f"sleep 3; touch {tmp_path}/ended")
    served_at = datetime.fromisoformat(finished.record["clients"]["served_at"])
    assert served_at.timestamp() < (tmp_path / "ended").stat().st_mtime


def test_a_rehearsal_moves_no_client(takeover, tmp_path):
    finished = takeover.run(takeover=False, move_command=f"touch {tmp_path}/moved")
    assert (finished.rc, "clients" in finished.record) == (0, False), finished.output
    assert not (tmp_path / "moved").exists()
