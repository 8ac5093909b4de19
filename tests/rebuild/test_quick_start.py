# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Protect and recover the estate of lab/ec2.py with the README's commands. Then one node is replaced."""

import re
import shlex
from types import SimpleNamespace

import pytest
from lab.ec2 import PACKAGE_CONFIG, Ec2World
from lab.operator_shell import type_command
from lab.playbook import ROOT
from lab.sites import KIT_PASSWORD, check
from lab.total_loss import DOMAIN, RECOVER, REPLACE, check_all_but_clients, start_world
from rebuild import checks

COPY = ".before-recovery"
DROP_IN = "/run/systemd/system/vault.service.d/boot.conf"


@pytest.fixture(scope="module")
def world():
    with start_world("vault", 2, kind=Ec2World) as started:
        yield started


def type_from_readme(world, playbook, directory):
    commands = re.findall(r"(?m)^ansible-playbook .*", (ROOT / "README.md").read_text())
    command = next(one for one in commands if playbook in one).replace("s3://BUCKET/prod", shlex.quote(world.store))
    answers = {
        "Waiting for the clients": "",
        "Risk: An intruder on a node": "yes",
        "Key for the kit": "",
        "(?i)password": KIT_PASSWORD,
        "access_key for s3": world.s3.access_key,
        "secret_key for s3": world.s3.secret_key,
        "heartbeat service": "",
        "Can the new hosts use the key": "usable",
        "Type takeover": "takeover",
        "(?i)key share 1": world.shares[0],
        "(?i)key share 2": world.shares[1],
        "(?i)key share 3": "",
        "key shares": " ".join(world.shares),
        **world.withheld,
    }
    return type_command(command, directory, world.environment, answers)


def assert_backups_are_scraped(world):
    checks.back_up(world)
    assert all("vault_snapshot_last_run_timestamp_seconds" in world.scrape(host) for host in world.hosts)


@pytest.fixture(scope="module")
def protected(world):
    return check(type_from_readme(world, "protect_vault", world.home))


def test_the_exporter_has_the_metrics_of_the_backups(world, protected):
    assert_backups_are_scraped(world)


@pytest.fixture(scope="module")
def lost(world, protected):
    world.lose()
    world.blank(3)
    return SimpleNamespace(output=protected.output, snapshots=world.list_snapshots())


def test_a_host_with_data_is_refused(world, lost):
    host = world.hosts[1]
    world.run(host, "mkdir /opt/vault/data/core && touch /opt/vault/data/core/_keyring")
    before = checks.list_files(world)
    refused = world.start(*RECOVER, vault_recovery_takeover=True, **world.answers).finish()
    assert checks.list_files(world) == before
    world.run(host, "rm -r /opt/vault/data/core")
    assert refused.rc != 0
    assert f"on {host.name}, /opt/vault/data has" in refused.flat_output


def test_a_running_server_of_the_image_is_named_as_the_obstacle(world, lost):
    for host in world.hosts:
        world.run(host, "systemctl start vault")
    refused = world.start(*RECOVER, "--check", **world.answers).finish()
    for host in world.hosts:
        world.run(host, "systemctl stop vault")
    assert refused.rc != 0
    assert "stop that server" in refused.flat_output


@pytest.fixture(scope="module")
def recovered(world, lost):
    # This host's image has another version, and a masked unit.
    world.run(world.hosts[2], f"install /bin/true {world.layout.PROGRAM} && systemctl mask vault")
    drop_in = "mkdir -p ${1%/*} && printf '[Service]\\nEnvironment=VAULT_RAFT_NODE_ID=boot\\n' > $1"
    world.run(world.hosts[2], drop_in, DROP_IN)
    return check_all_but_clients(world, type_from_readme(world, "recover-vault.yml", world.kit))


def test_the_hosts_of_the_image_serve_and_back_up(world, lost, recovered):
    checks.assert_serves(world, "first", verify=False)
    checks.assert_taken_over(world, lost.snapshots)
    assert_backups_are_scraped(world)
    assert checks.find_leaks(world, lost.output + recovered.output) == []


def assert_copies_are_kept(world, host):
    assert world.run(host, f"cat {world.layout.CONFIG}{COPY}").strip() == PACKAGE_CONFIG.strip()
    assert world.package_key.strip() in world.run(host, f"cat {world.layout.KEY}{COPY}")
    assert world.package_key.strip() not in world.run(host, f"cat {world.layout.KEY}")


def test_each_replaced_file_has_a_copy(world, recovered):
    plan = recovered.output.partition("Type takeover")[0]
    assert COPY in plan
    assert DROP_IN in plan
    assert set(world.list_voters()) == {host.name for host in world.hosts}
    for host in world.hosts:
        assert_copies_are_kept(world, host)
    script = f"! test -e {world.layout.PROGRAM}{COPY} || cmp /bin/true {world.layout.PROGRAM}{COPY} && ls /usr/bin"
    assert [f"vault{COPY}" in world.run(host, script) for host in world.hosts] == [False, False, True]


def test_a_host_of_the_image_replaces_a_node(world, recovered):
    files = dict(zip(("vault_server_tls_cert", "vault_server_tls_key"), map(str, world.issue(None)), strict=True))
    check(world.start("install-vault-certificates.yml", **files).finish())
    lost = next(host for host in world.hosts[1:] if host != world.find_leader())
    new = world.swap(lost, f"spare.{DOMAIN}")
    world.environment["VAULT_TOKEN"] = world.token
    check(world.start(*REPLACE, vault_replace_confirm=lost.name, **files, **world.answers).finish())
    assert set(world.list_voters()) == {host.name for host in world.hosts}
    checks.assert_replicates(world, new)
    assert_copies_are_kept(world, new)
    assert_backups_are_scraped(world)
