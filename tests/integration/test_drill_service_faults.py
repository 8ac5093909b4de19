# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test faults that stop a real server under a real systemd. The host calls the core of ensure_fault."""

from __future__ import annotations

import base64
import json
import secrets

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.pod_containers import STATUS_SCRIPT
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.seal_safety import why_stays_sealed
from lab.binaries import server
from lab.hosts import Hosts
from lab.pki import Authority
from lab.playbook import ROOT
from lab.processes import wait_for

pytestmark = pytest.mark.openbao

CALL = """
import json, sys
sys.path.insert(0, "/lab")
from module_utils.base.errors import DrillError
from module_utils.drill.faults.fault import FaultInjector
from module_utils.drill.faults.fault_commands import Fault, systemd_fault
method, target, arguments = json.loads(sys.argv[1])
fault = systemd_fault("test", target) if isinstance(target, str) else Fault("test", "commands", *target)
try:
    print(json.dumps(getattr(FaultInjector(), method)(fault, *arguments)))
except DrillError as error:
    print(json.dumps(str(error)))
"""


def create_static_seal():
    return {"static": {"current_key_id": "1", "current_key": base64.b64encode(secrets.token_bytes(32)).decode()}}


STATIC = create_static_seal()
SHAMIR_PORT, AUTO_PORT = 8200, 8300
SHAMIR_CHECK = ["curl", "--fail", "--max-time", "2", f"http://127.0.0.1:{SHAMIR_PORT}/v1/sys/health"]
UNKNOWN = "/usr/local/sbin/unknown"
UNITS = {
    "base.service": "[Service]\nExecStart=/bin/sleep infinity",
    "disk.service": "[Service]\nExecStart=/bin/sleep infinity",
    "mount.service": "[Unit]\nBindsTo=disk.service\n[Service]\nExecStart=/bin/sleep infinity",
    "stack.target": "[Unit]\nDescription=Stack",
    # Neither the unit nor the program has a telling name, and the server is not the main process.
    "ca.service": (
        "[Unit]\nRequires=mount.service\nPartOf=stack.target\n[Install]\nAlias=issuer.service\n"
        "[Service]\nSlice=pki.slice\nExecStart=/bin/sh -c '/lab/program server -config=/etc/ca.json; true'"
    ),
    "vault.service": "[Unit]\nRequires=base.service\n[Service]\nExecStart=/lab/program server -config=/etc/vault.json",
    "web.service": "[Service]\nExecStart=/bin/sh -c 'test -e /run/broken && exec sleep 999; python3 -m http.server 80'",
}


class Host:
    """A host on which ca.service has a Shamir seal, and vault.service unseals itself."""

    def __init__(self, hosts):
        self._hosts = hosts

    def sh(self, script, *arguments):
        return self._hosts.run("host", "sh", "-ec", script, "sh", *arguments).strip()

    def write(self, path, text):
        self.sh('printf "%s\\n" "$2" > "$1"', path, text)

    def call(self, method, target, *arguments):
        """Return the result of a method of FaultInjector, or its error message."""
        return json.loads(self._hosts.run("host", "python3", "-B", "-c", CALL, json.dumps([method, target, arguments])))

    def configure(self, name, port, **settings):
        config = {
            "storage": {"raft": {"path": f"/srv/{name}", "performance_multiplier": "1"}},
            "listener": {"tcp": {"address": f"0.0.0.0:{port}", "tls_disable": True}},
            "api_addr": f"http://127.0.0.1:{port}",
            "cluster_addr": f"https://127.0.0.1:{port + 1}",
        }
        self.sh(f"mkdir -p /srv/{name}")
        self.write(f"/etc/{name}.json", json.dumps({**config, **settings}))

    def status(self, port, path="/v1/sys/health"):
        return int(self.sh(f"curl -s -m 10 -o /dev/null -w '%{{http_code}}' http://127.0.0.1:{port}{path} || true"))

    def wait(self, port, status, path="/v1/sys/health"):
        wait_for(f"port {port} answers {status}", lambda: self.status(port, path) == status)

    def put(self, port, path, **body):
        return json.loads(self.sh(f'curl -sf -X PUT -d "$1" http://127.0.0.1:{port}/v1/{path}', json.dumps(body)))


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    mounts = {server().path: "/lab/program", ROOT / "plugins/module_utils": "/lab/module_utils"}
    with Hosts(tmp_path_factory.mktemp("hosts"), ["host"], mounts) as hosts:
        host = Host(hosts)
        for name, text in UNITS.items():
            host.write(f"/etc/systemd/system/{name}", text)
        host.configure("ca", SHAMIR_PORT)
        host.configure("vault", AUTO_PORT, seal=STATIC)
        host.write(UNKNOWN, "#!/usr/bin/python3")
        host.write("/usr/local/sbin/outage", "#!/bin/sh\nsystemctl stop issuer")
        host.write("/usr/local/sbin/block", f"#!/bin/sh\nnft -f /etc/block-{SHAMIR_PORT}.nft")
        rule = f"type filter hook input priority 0; tcp dport {SHAMIR_PORT} reject;"
        host.write(f"/etc/block-{SHAMIR_PORT}.nft", f"table inet drill {{ chain input {{ {rule} }}; }}")
        host.sh(f"chmod +x /usr/local/sbin/*; systemctl enable ca; systemctl start {' '.join(UNITS)}")
        for port in (SHAMIR_PORT, AUTO_PORT):
            host.wait(port, 501)
        (key,) = host.put(SHAMIR_PORT, "sys/init", secret_shares=1, secret_threshold=1)["keys"]
        host.put(SHAMIR_PORT, "sys/unseal", key=key)
        host.put(AUTO_PORT, "sys/init", recovery_shares=1, recovery_threshold=1)
        for port in (SHAMIR_PORT, AUTO_PORT):
            host.wait(port, 200)
        host.wait(80, 200, "/")
        yield host


@pytest.mark.parametrize(
    "target",
    [
        *("ca.service", "issuer", "c?.service", "disk.service", "stack.target", "pki.slice"),
        [["systemctl", "stop", "disk"], ["systemctl", "start", "disk"], ["true"]],
        [["sh", "-c", "systemctl stop ca && sync"], ["true"], ["true"]],
        [["/usr/local/sbin/outage"], ["true"], ["true"]],
        [["nft", "list", "tables"], ["systemctl", "restart", "ca"], ["true"]],
        [["sh", "-c", "kill $(cat /run/ca.pid)"], ["true"], ["true"]],
        [[UNKNOWN], ["true"], SHAMIR_CHECK],
        [[UNKNOWN], ["true"], ["systemctl", "is-active", "ca"]],
        [[UNKNOWN], ["true"], ["bash", "-c", f"echo > /dev/tcp/127.0.0.1/{SHAMIR_PORT}"]],
        [[UNKNOWN], ["true"], ["true"]],
    ],
    ids=str,
)
def test_a_fault_that_would_seal_the_server_is_refused(host, target):
    rehearsal = host.call("would_inject", target)
    assert "Shamir" in str(rehearsal)
    assert "type unreachable" in rehearsal
    assert host.call("inject", target, 600, 30) == rehearsal
    assert host.status(SHAMIR_PORT) == 200


@pytest.mark.parametrize("inject", [["nft", "-f", f"/etc/block-{SHAMIR_PORT}.nft"], ["/usr/local/sbin/block"]], ids=str)
def test_a_firewall_rule_works_with_a_shamir_seal(host, inject):
    fault = [inject, ["nft", "delete", "table", "inet", "drill"], SHAMIR_CHECK]
    assert host.call("inject", fault, 600, 30)["changed"]
    assert host.status(SHAMIR_PORT) == 0
    assert host.call("roll_back", fault, 30)["changed"]
    assert host.status(SHAMIR_PORT) == 200


@pytest.mark.parametrize("unit", ["vault", "base"])
def test_a_server_with_auto_unseal_is_active_when_the_rollback_ends(host, unit):
    assert host.call("inject", unit, 600, 30)["changed"]
    assert host.call("inject", unit, 600, 30)["changed"] is False
    assert host.status(AUTO_PORT) == 0
    assert host.call("roll_back", unit, 60)["fault"]["rolled_back_by"] == "drill"
    assert host.status(AUTO_PORT) == 200


def test_the_timer_also_starts_the_units_that_stopped_with_the_named_one(host):
    host.call("inject", "base", 5, 30)
    wait_for("the timer has run", lambda: "test.rolled-back" in host.sh("ls /run/custodes-drill"))
    host.wait(AUTO_PORT, 200)
    assert host.call("roll_back", "base", 60)["fault"]["rolled_back_by"] == "timer"


def test_a_seal_that_was_removed_from_the_configuration_is_refused(host):
    host.configure("vault", AUTO_PORT)
    try:
        assert "configuration" in str(host.call("would_inject", "vault"))
    finally:
        host.configure("vault", AUTO_PORT, seal=STATIC)


def test_a_server_that_stays_sealed_is_not_rolled_back(host):
    host.call("inject", "vault", 600, 30)
    host.configure("vault", AUTO_PORT, seal=create_static_seal())
    host.sh("systemctl start vault")
    host.wait(AUTO_PORT, 503)
    assert "is sealed" in str(host.call("roll_back", "vault", 0))
    host.configure("vault", AUTO_PORT, seal=STATIC)
    host.sh("systemctl reset-failed vault; systemctl restart vault")
    assert host.call("roll_back", "vault", 60)["changed"]


def test_the_seal_is_read_through_tls_in_another_network_namespace(host, tmp_path):
    """The certificate has no local address. With mTLS, the seal cannot be read."""
    authority = Authority(tmp_path)
    for name, file in zip(("cert", "key"), authority.issue("vault", ["vault.example.com"])):
        host.write(f"/etc/tls.{name}", file.read_text())
    listener = {"address": "0.0.0.0:8400", "tls_cert_file": "/etc/tls.cert", "tls_key_file": "/etc/tls.key"}
    host.configure("tls", 8400, seal=STATIC, listener={"tcp": listener})
    host.sh("systemd-run --unit=tls -p PrivateNetwork=yes /lab/program server -config=/etc/tls.json")
    wait_for("the server answers", lambda: "not unsealed" in str(host.call("would_inject", "tls")))
    client = "nsenter --net --target $(systemctl show --value -p MainPID tls) /lab/program"
    host.sh(f"{client} operator init -address=https://127.0.0.1:8400 -tls-skip-verify")
    wait_for("the fault is accepted", lambda: host.call("would_inject", "tls") is True)
    mutual = {**listener, "tls_require_and_verify_client_cert": True}
    host.configure("tls", 8400, seal=STATIC, listener={"tcp": mutual})
    host.sh("systemctl restart tls")
    wait_for("the server listens", lambda: "Cannot connect" not in str(host.call("would_inject", "tls")))
    assert "its seal cannot be read" in str(host.call("would_inject", "tls"))
    host.sh("systemctl stop tls")


def test_the_status_script_for_pods_tells_the_seals_apart(host):
    host.sh("ln -sf /lab/program /usr/local/bin/bao")
    statuses = [
        json.loads(host.sh(f"export VAULT_ADDR=http://127.0.0.1:{port}; {STATUS_SCRIPT}"))
        for port in (SHAMIR_PORT, AUTO_PORT)
    ]
    assert [bool(why_stays_sealed(status)) for status in statuses] == [True, False]


def test_an_active_unit_that_does_not_answer_is_not_rolled_back(host):
    host.call("inject", "web", 600, 30)
    host.sh("touch /run/broken")
    message = host.call("roll_back", "web", 2)
    assert host.sh("systemctl is-active web") == "active"
    assert "127.0.0.1:80 " in str(message)
    host.sh("rm /run/broken; systemctl restart web")
    assert host.call("roll_back", "web", 30)["fault"]["rolled_back_by"] == "drill"


def test_a_port_in_the_range_of_the_kernel_counts_if_the_service_takes_it_again(host):
    servers = "python3 -m http.server 0 & cd /srv/site && exec python3 -m http.server 41200"
    host.write("/etc/systemd/system/high.service", f"[Service]\nExecStart=/bin/sh -c '{servers}'")
    host.sh("mkdir /srv/site; touch /srv/site/health; systemctl start high")
    host.wait(41200, 200, "/health")
    host.call("inject", "high", 600, 30)
    host.sh("rm /srv/site/health; systemctl start high")
    host.wait(41200, 404, "/health")
    assert "HTTP 404" in str(host.call("roll_back", "high", 0))
    host.sh("touch /srv/site/health")
    assert host.call("roll_back", "high", 30)["changed"]


def test_the_rehearsal_refuses_a_rollback_whose_program_is_missing(host):
    fault = [["systemctl", "stop", "web"], ["/opt/missing"], ["true"]]
    assert "/opt/missing is not an executable" in str(host.call("would_inject", fault))
