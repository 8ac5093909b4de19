# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the commands of docs/examples/rollout on eight hosts with systemd. See example_site.py for the simulations."""

import json
import re

import pytest
import requests
from compat.example_site import GROUPS, PASSWORD, prepare_site
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.operator_shell import list_notes
from lab.processes import wait_for

pytestmark = pytest.mark.skipif(not fluent_bit_binary(), reason=f"The example needs Fluent Bit. {WHERE_FROM}")

PARTS = {"vault", "logs", "certificates", "alerting", "host_detection", "monitoring"}
MINER = "cp /bin/sleep /var/tmp/xmrig && systemd-run --unit=harmless /var/tmp/xmrig 900"
WITHOUT_HARDWARE = {"HostClockNotSynchronized", "FilesystemFillingUp"}
"""The hosts share the clock and the disk of this machine, so these warnings say nothing about the rollout."""
OF_THE_LAB = "Accepted risk: An intruder|If applications use a load balancer|The role does not install|cannot fire for"
"""moto's own key may delete versions. The site has no load balancer, no time service and no drill yet."""


@pytest.fixture
def operator(tmp_path):
    with prepare_site(tmp_path) as prepared:
        yield prepared


def list_alerts(operator, receiver):
    notifications = operator.lab.receiver.arrived(f"{receiver}/alerts")
    return {alert["labels"]["alertname"] for one in notifications for alert in one.body["alerts"]}


def start_vault(operator):
    """Follow the first three steps, and return the root token."""
    operator.follow(1)
    initialized = operator.follow(2)
    token = operator.token = re.findall(r"Root Token: ([\w.-]+)", initialized)[0]
    client = operator.connect("vault-1", token)
    wait_for("there is a leader", lambda: client.sys.read_health_status().status_code == 200, 120)
    wait_for("all nodes vote", lambda: len(client.read("sys/storage/raft/autopilot/state")["data"]["voters"]) == 3, 180)
    operator.answers = {
        # moto's own key may delete versions.
        "Risk: An intruder on a node": "yes",
        "Key for the kit": " ".join(operator.kit_key.values()),
        "(?i)password": PASSWORD,
        # The controller tests this URL, and its trust store lacks the lab's CA.
        "heartbeat service": f"{operator.lab.receiver.http}/ping/backup",
        r"Enter key share [2-9]\.": "",
        "key shares": " ".join(re.findall(r"Recovery Key \d+: ([\w+/=]+)", initialized)),
    }
    operator.follow(3)
    return token


def has_line(operator, backend, text):
    url = f"https://{operator.hosts.host(backend).address}:3100/loki/api/v1/query_range"
    with requests.Session() as session:
        session.trust_env = False
        query = {"query": f'{{job="fluent-bit"}} |= "{text}"'}
        return session.get(url, params=query, verify=operator.lab.authority.ca_file, timeout=30).json()["data"][
            "result"
        ]


def test_rollout(operator):
    receiver = operator.lab.receiver
    token = start_vault(operator)
    for playbook in ("deploy_host_detection", "deploy_monitoring"):
        assert "Derived from the inventory" in operator.type(
            f"ansible-playbook custodes.security_dr.{playbook} --check"
        )
    deployed = operator.follow(4)
    assert '"vault-health": {"prod": ["https://vault-1:8200/v1/sys/health"' in deployed
    assessment = json.loads((operator.directory / "vault-assessment.json").read_text())
    verdicts = {row["id"]: row["verdict"] for row in assessment["disasters"]}
    assert [verdicts[name] for name in ("cluster_lost", "seal_key_lost", "no_login")] == ["survives"] * 3, deployed

    request_id = operator.connect("vault-1", token).read("sys/mounts")["request_id"]
    for backend in GROUPS["apps"]["hosts"]:
        wait_for(f"{backend} has the audit entry", lambda backend=backend: has_line(operator, backend, request_id), 120)

    repeated = operator.follow(4)
    assert set(re.findall(r" changed=(\d+)", repeated)) == {"0"}, repeated
    assert [note for note in list_notes(repeated) if not re.search(OF_THE_LAB, note)] == []
    accepted = re.findall(r"Accepted risk: (\w+ \w+)", " ".join((deployed + repeated).split()))
    assert set(accepted) <= {"An intruder"}

    rehearsed = operator.follow(5)
    record = json.loads(max((operator.working_directory / "dr-drills").rglob("drill-*.json")).read_text())
    assert {part["name"]: part["verdict"] for part in record["parts"]} == dict.fromkeys(PARTS, "passed"), rehearsed

    assert all(map(receiver.arrived, ("ping/backup", "ping/mon-1", "ping/mon-2")))
    assert list_alerts(operator, "pager") == set()
    assert list_alerts(operator, "chat") - WITHOUT_HARDWARE == set()
    assert (receiver.arrived("hooks/security"), receiver.arrived("hooks/emergency")) == ([], [])

    leader = next(host for host in GROUPS["vault"]["hosts"] if operator.connect(host, token).ha_status["is_self"])
    operator.connect(leader, token).sys.seal()
    operator.hosts.run("app-1", "systemctl", "stop", "loki")
    operator.hosts.run("app-2", "sh", "-c", MINER)
    expected = {"VaultSealed", "LokiNotReady", "HostDetectionFinding"}
    # The scanner's own timer runs every five minutes.
    wait_for("the pager has all three", lambda: expected <= list_alerts(operator, "pager"), 480)
    assert "xmrig" in json.dumps([one.body for one in receiver.arrived("hooks/security")])
