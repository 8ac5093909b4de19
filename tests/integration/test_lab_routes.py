# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that traffic for the lab's hosts stays on this machine. `ip route get` asks the kernel, and sends nothing."""

import json
import os
import subprocess
import sys

import pytest
from lab.hosts import Hosts, as_root
from lab.processes import LabError

# A network namespace simulates the machine, so that no other lab adds or sweeps routes.
MACHINE = """
lab() { "$0" -c "import os; from lab.routes import *; $1"; }
ip link set lo up
ip route add default dev lo
ip route add 198.18.0.0/16 dev lo
ip route add unreachable 198.19.0.0/24
ip -json route
"""
LABS = """
lab 'keep_local("198.19.0.0/24"); os.kill(os.getpid(), 9)' || ip -json route
lab 'sweep_routes()'
ip -json route
lab 'keep_local("198.19.0.0/24")
if not os.fork(): keep_local("198.19.0.0/24")
else: os.wait(); os.system("ip -json route")'
ip -json route
"""


def run_on_simulated_machine(script):
    if os.geteuid():
        pytest.skip("A network namespace needs root")
    command = ["unshare", "--net", "sh", "-ec", MACHINE + script, sys.executable]
    result = subprocess.run(command, capture_output=True, text=True, check=True)
    return [json.loads(line) for line in result.stdout.splitlines()], result.stderr


def assert_fails_locally(address):
    with pytest.raises(LabError, match="No route to host"):
        as_root("env", "LC_ALL=C", "ip", "route", "get", address)


def test_a_network_stays_local_before_with_and_after_its_hosts(tmp_path):
    with Hosts(tmp_path, []) as hosts:
        assert_fails_locally(hosts.gateway)
        host = hosts.add("host", [])
        [route] = json.loads(as_root("ip", "-json", "route", "get", host.address))
        assert route["dev"] == hosts.bridge
        routes = json.loads(hosts.run("host", "ip", "-json", "route"))
        assert [route["dst"] for route in routes] == [hosts.subnet]
        assert hosts.run("host", "ip", "-6", "route", "show", "default") == ""
        hosts.delete_hosts()
        assert_fails_locally(host.address)
    # Another lab can have the range by now, so the best route may be its bridge.
    assert as_root("ip", "route", "show", "type", "unreachable", hosts.subnet)


def test_a_lab_removes_only_its_own_routes_and_those_of_killed_labs():
    (before, after_kill, after_sweep, after_one_of_two, after_both), _errors = run_on_simulated_machine(LABS)
    assert len(after_kill) == len(after_one_of_two) == len(before) + 1
    assert after_sweep == after_both == before


def test_a_range_that_the_machine_uses_is_refused():
    (before, after), errors = run_on_simulated_machine("""lab 'keep_local("198.18.1.0/24")' || ip -json route""")
    assert "198.18.0.0/16" in errors
    assert after == before
