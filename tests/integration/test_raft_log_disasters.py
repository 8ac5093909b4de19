# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An independent writer judges recoveries from the log archive. Servers and agents are real, and moto simulates S3."""

import hashlib
import json
import math
import re
import secrets
import time

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_utc
from lab.faulty import FaultyS3
from lab.playbook import make_origin
from lab.processes import LabError, wait_for
from lab.raft_log import Agents, create_store, create_writer, list_lost, list_segments, prepare, recover

pytestmark = pytest.mark.both_products
RPO = 5


@pytest.fixture
def origin(lab, request):
    nodes = getattr(request, "param", 1)
    origin = make_origin(lab, f"log-{secrets.token_hex(3)}", nodes=nodes, database=False, wait_voters=True)
    yield origin
    origin.cluster.destroy()


def write(origin, count=10):
    with create_writer(origin, interval=0.02) as writer:
        writer.wait_accepted([node.name for node in origin.cluster.nodes], count)
    return writer


def list_snapshots(lab, store):
    objects = lab.moto.s3().list_objects_v2(Bucket=store["bucket"], Prefix="prod/", Delimiter="/")["Contents"]
    return [one["Key"] for one in objects if one["Key"].endswith(".snap")]


def forge(s3, store, key):
    """Change the header of a segment. Store it under its old name, and under a name with the right checksum."""
    genuine = s3.get_object(Bucket=store["bucket"], Key=key)["Body"].read()
    forged = b" " + genuine
    old, new = (hashlib.sha256(content).hexdigest()[:32] for content in (genuine, forged))
    assert old in key
    for name in (key, key.replace(old, new)):
        s3.put_object(Bucket=store["bucket"], Key=name, Body=forged)


def wait_for_next_second():
    second = math.ceil(time.time())
    wait_for("the second is over", lambda: time.time() > second + 1)
    return format_utc(second)


def test_a_recovery_to_an_earlier_second_begins_a_history_of_its_own(lab, origin):
    store = create_store(lab.moto)
    agents = Agents(origin.cluster, prepare(origin.cluster), store, RPO)
    with agents:
        agents.wait_archived()
        kept = write(origin)
        second = wait_for_next_second()
        # The abandoned history has the higher Raft index, and a snapshot of its own.
        undone = write(origin, 100)
        agents.leader.run("snapshot", "--once")
        agents.wait_archived()
        # The service keeps running, as on a host whose server is restored.
        recover(origin, store, second)
        assert list_lost(origin, kept) == []
        assert list_lost(origin, undone) == undone.writes
        # Only a real host gets the recovery's note in /etc, which explains the lower index to the backup.
        wait_for("the backup notices the restore", lambda: "flagged" in agents.leader.log_tail())
        agents.leader.run("snapshot", "--once", "--accept-flagged")
        agents.wait_archived()
        snapshots = list_snapshots(lab, store)
        later = write(origin)
        agents.wait_archived()
    assert list_snapshots(lab, store) == snapshots
    recover(origin, store)
    assert list_lost(origin, kept) == list_lost(origin, later) == []
    assert list_lost(origin, undone) == undone.writes


@pytest.mark.parametrize("origin", [3], indirect=True)
def test_another_node_continues_after_the_shipping_node_is_killed(lab, origin):
    cluster, store = origin.cluster, create_store(lab.moto)
    hosts = [node.name for node in cluster.nodes]
    with Agents(cluster, prepare(cluster), store, RPO) as agents:
        agents.wait_archived()
        snapshots = list_snapshots(lab, store)
        with create_writer(origin) as writer:
            writer.wait_accepted(hosts, 20)
            [node] = [node for node, agent in agents.by_node.items() if agent.read_metric("shipping")]
            agents.by_node[node].kill()
            node.kill()
            writer.wait_accepted(hosts, 20)
            archived_at = time.monotonic()
            agents.wait_archived()
            agents.kill()
            cluster.destroy()
    assert list_snapshots(lab, store) == snapshots
    recover(origin, store)
    assert [one for one in list_lost(origin, writer) if one.acknowledged < archived_at] == []


def test_the_store_is_down_for_longer_than_the_server_keeps_its_log(lab, origin):
    cluster, [node] = origin.cluster, origin.cluster.nodes
    config = json.loads(node.config_file.read_text())
    config["storage"]["raft"].update(trailing_logs="50", snapshot_threshold="50", snapshot_interval="1s")
    cluster.configure(storage=config["storage"])
    cluster.restart()

    def count_compactions():
        return node.log_file.read_text().count("compacting logs")

    with FaultyS3(lab.moto.endpoint) as proxy:
        store = create_store(lab.moto, proxy.endpoint)
        with Agents(cluster, prepare(cluster), store, RPO) as agents:
            agents.wait_archived()
            before = write(origin)
            proxy.fail("unavailable")
            requests = len(proxy.seen)
            with create_writer(origin, interval=0.02) as during:
                wait_for("an upload fails", lambda: len(proxy.seen) > requests)
                failed_at, compactions = time.time(), count_compactions()
                wait_for("the server drops its log", lambda: count_compactions() > compactions + 3)
            assert agents.leader.read_metric("complete_until") < failed_at
            proxy.heal()
            agents.wait_archived()
            assert len(list_snapshots(lab, store)) == 2
            after = write(origin)
            agents.wait_archived()
        recover(origin, store)
    assert list_lost(origin, before) == list_lost(origin, during) == list_lost(origin, after) == []


def test_a_recovery_stops_before_a_forged_segment(lab, origin):
    store = create_store(lab.moto)
    with Agents(origin.cluster, prepare(origin.cluster), store, RPO) as agents:
        agents.wait_archived()
        before = write(origin)
        agents.wait_archived()
        genuine = list_segments(lab.moto, store)
        in_forgery = write(origin)
        agents.wait_archived()
        after = write(origin)
        agents.wait_archived()
    key = min(list_segments(lab.moto, store).keys() - genuine)
    forge(lab.moto.s3(), store, key)
    with pytest.raises(LabError, match="damaged or forged") as refusal:
        recover(origin, store)
    outcome = recover(origin, store, accept_risks=re.findall(r"custodes_accept_risks=(\S+)", str(refusal.value))[:1])
    assert list_lost(origin, before) == []
    assert list_lost(origin, in_forgery) == in_forgery.writes
    assert list_lost(origin, after) == after.writes
    assert key.rpartition("/")[2] in outcome.output
