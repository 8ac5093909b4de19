# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The clients use a load balancer and an outside CA. A command signs, and the operator moves the load balancer."""

import json
import shlex
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from lab.balancer import balance_connections
from lab.operator_shell import type_command
from lab.sites import KIT_PASSWORD, check
from lab.total_loss import RECOVER, World, start_world
from rebuild import checks

WAITING = "Waiting for the clients"
FIREWALL = "nft 'table inet own { chain input { type filter hook input priority 0; tcp dport 23 drop; }; }'"
MEMBERS = []


class BalancedWorld(World):
    has_own_pki = False

    def issue(self, host):
        return self.lab.authority.issue(host.name, [host.name, host.address, self.lab.address])

    def balance(self):
        MEMBERS[:] = [SimpleNamespace(address=f"https://{host.address}:8200") for host in self.hosts]


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 1, kind=BalancedWorld) as started, ExitStack() as stack:
        port = stack.enter_context(balance_connections(MEMBERS, started.lab.address))
        started.balance()
        started.environment["VAULT_ADDR"] = started.front = f"https://{started.lab.address}:{port}"
        yield started


@pytest.fixture(scope="module")
def protected(world):
    world.run(world.hosts[0], FIREWALL)
    return world.protect(vault_certificate_command=world.lab.authority.create_signing_command())


def test_the_assessment_names_the_steps_without_a_command(world, protected):
    check(world.start("assess-vault.yml").finish())
    steps = json.loads((world.kit / "vault-assessment.json").read_text())["manual_steps"]
    assert [world.front in step for step in steps] == [True, False]


def test_the_takeover_waits_until_the_operator_has_moved_the_clients(world, protected):
    # The kit does not know this unit, but the next backup does.
    wants = "/etc/systemd/system/multi-user.target.wants"
    world.run(world.hosts[0], f"touch {wants}/prometheus-node-exporter.service")
    checks.back_up(world)
    MEMBERS.clear()
    world.lose()
    world.blank(1)
    answers = {
        WAITING: "",
        "(?i)password": KIT_PASSWORD,
        "Can the new hosts use the key": "usable",
        "Type takeover": "takeover",
        **world.typed_secrets,
    }
    command = shlex.join(["ansible-playbook", *RECOVER])
    typed = type_command(
        command, world.kit, world.environment, answers, before_answer=lambda asked: asked == WAITING and world.balance()
    )
    assert (typed.rc, "had a firewall" in typed.output) == (2, True), typed.output
    assert typed.asked.count(WAITING) == 1
    checks.assert_serves(world, "first", verify=True)
    (file,) = world.kit.glob("vault-recovery/recovery-*.json")
    record = json.loads(file.read_text())
    assert (record["clients"]["url"], record["rto_met"]) == (world.front, True)
    assert "ansible-playbook -i inventory custodes.security_dr.deploy_monitoring" in typed.output


def test_the_same_command_sees_the_new_firewall_and_never_restores_again(world, protected):
    world.run(world.hosts[0], FIREWALL)
    world.write("apps/later", value="later")
    closed = check(world.start(*RECOVER).finish())
    assert "had a firewall" not in closed.flat_output
    assert "Nothing to do" in check(world.start(*RECOVER).finish()).flat_output
    assert world.ask(world.hosts[0], "apps/later")["value"] == "later"


def test_files_without_the_name_of_the_load_balancer_are_refused(world, protected):
    (host,) = world.hosts
    certificate, key = map(str, world.lab.authority.issue("short", [host.name, host.address]))
    files = {"vault_server_tls_cert": certificate, "vault_server_tls_key": key}
    refused = world.start("install-vault-certificates.yml", **files).finish()
    assert (refused.rc, f"it lacks {world.lab.address}" in refused.flat_output) == (2, True), refused.output
