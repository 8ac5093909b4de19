# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that traffic for the cluster stays on this machine. `ip route get` asks the kernel, and sends nothing."""

import json
from ipaddress import ip_network

import pytest
from lab.kubernetes_node import PODS, SERVICES, run
from lab.processes import LabError


@pytest.mark.usefixtures("kubernetes")
@pytest.mark.parametrize("addresses", [PODS, SERVICES])
def test_pods_and_services_fail_locally(addresses):
    with pytest.raises(LabError, match="No route to host"):
        run("env", "LC_ALL=C", "ip", "route", "get", str(ip_network(addresses)[-2]))


def test_the_node_has_routes_only_to_the_ranges_of_the_lab(kubernetes, namespace):
    scope = ("--namespace", namespace)
    overrides = json.dumps({"spec": {"hostNetwork": True}})
    kubernetes.kubectl(
        *scope, "run", "node", "--image=lab/busybox", "--image-pull-policy=Never", "--overrides", overrides
    )
    kubernetes.kubectl(*scope, "wait", "pod/node", "--for=condition=Ready", "--timeout=180s")
    routes = kubernetes.kubectl(*scope, "exec", "node", "--", "ip", "route")
    destinations = {line.split()[0] for line in routes.splitlines()}
    link = ip_network(f"{kubernetes.node.host_address}/30", strict=False)
    # The bridge of the pods exists only after the first pod with its own network.
    assert destinations - {PODS} == {str(link), SERVICES}
