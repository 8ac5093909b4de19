# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster of the role vault_server comes back from its configuration snapshot, on blank hosts with new names.

The first rebuild has no kit and no certificates. The second one has the kit that the first has written.
The third one has the old name and only the old key, its inventory has a second site, and nobody answers a question.
The fourth one finds its certificate on the host.
"""

import json

import pytest
from lab.binaries import server
from lab.sites import check
from lab.total_loss import DOMAIN, NEW_HOSTS, World, start_world
from pyrage import x25519
from rebuild import checks

IDENTITY = x25519.Identity.generate()
REBUILD = "custodes.security_dr.rebuild_vault"
PLUGIN = "/usr/local/lib/openbao-plugins/example"
AUDIT_LOG = "/var/log/openbao/audit.log"


class RoleWorld(World):
    def install(self, size):
        self._add_hosts("old", size, self.home / "inventory", [f"--volume={server().path}:/mnt/program:ro"])
        (host,) = self.hosts
        certificate, self.old_key = map(str, self.issue(host))
        self.run(host, f"install -D /bin/false {PLUGIN}")
        options = {
            "install_method": "binary",
            "binary": "/mnt/program",
            "binary_on_host": True,
            "checksum": f"sha256:{self.run(host, 'sha256sum /mnt/program').split()[0]}",
            "ca_cert": str(self.ca_file),
            "tls_cert": certificate,
            "tls_key": self.old_key,
            "environment": self.withheld,
            "audit_file": AUDIT_LOG,
            "node_id": "saved-id",
            "raft": {"performance_multiplier": 1},
            "extra_config": f'plugin_directory = "{PLUGIN.rpartition("/")[0]}"',
        }
        variables = {f"vault_server_{name}": value for name, value in options.items()}
        self.play("deploy_vault", vault_product="openbao", vault_api_addr=f"https://{host.address}:8200", **variables)
        self._initialize()
        self.write("sys/mounts/apps", type="kv")
        self.write("apps/first", value="first")
        self.environment |= {"VAULT_CACERT": str(self.ca_file), "VAULT_TOKEN": self.token}

    def play(self, playbook, **variables):
        run = self.start("-i", "inventory", f"custodes.security_dr.{playbook}", cwd=self.home, **variables)
        return check(run.finish())

    def lose_kit_too(self, *names):
        self._network.delete_hosts()
        self._create_home(has_collection=True)
        for name in names:
            self._add_host(name, [])
        self._write_inventory(self.home / "inventory")

    @property
    def protection(self):
        keys = {"access_key": self.s3.access_key, "secret_key": self.s3.secret_key, "log_key": "11" * 32}
        variables = super().protection | {"vault_store": {"url": self.store, **keys}}
        del variables["vault_store_credentials"]
        return variables

    @property
    def answers(self):
        return {
            "vault_recovery_age_identity": str(IDENTITY),
            "vault_recovery_takeover": True,
            "vault_key_shares": self.shares,
            "vault_binary": str(server().path),
        }


@pytest.fixture(scope="module")
def world():
    with start_world("openbao", 1, kind=RoleWorld) as started:
        yield started


@pytest.fixture(scope="module")
def old_hosts(world, protected):
    store = world.protection["vault_store"]
    world.play("back_up_configuration", vault_store=store, configuration_age_recipients=[str(IDENTITY.to_public())])
    return list(world.hosts)


def assert_rebuilt(world, old_hosts, snapshots, output, *, verify):
    assert set(world.list_voters()) == {host.name for host in world.hosts}
    checks.assert_taken_over(world, snapshots)
    checks.back_up(world)
    assert checks.find_leaks(world, output) == []
    for host in world.hosts:
        assert world.ask(host, "apps/first", verify=verify)["value"] == "first"
        world.run(host, f"cmp /bin/false {PLUGIN} && grep -q {AUDIT_LOG} /etc/logrotate.d/custodes-openbao-audit")
        assert world.withheld["METRICS_LICENSE"] in world.run(host, "cat /etc/vault-environment/openbao.env")
        assert "METRICS_LICENSE" in world.run(host, "cat /etc/custodes/vault-server.json")
        config = world.run(host, "cat /etc/openbao/openbao.hcl")
        assert [old for old in old_hosts if old.name in config or f"{old.address}:" in config] == []


def test_without_a_kit_new_hosts_serve_and_back_up(world, old_hosts):
    world.lose_kit_too(f"first.{DOMAIN}", f"second.{DOMAIN}")
    snapshots = world.list_snapshots()
    world.environment["VAULT_TOKEN"] = world.token

    finished = world.play(
        "rebuild_vault",
        vault_server_environment=world.withheld,
        vault_server_log_level="warn",
        vault_recovery_auth={"token": world.token},
        **world.protection,
        **world.answers,
    )

    assert_rebuilt(world, old_hosts, snapshots, finished.output, verify=False)
    assert all('log_level = "warn"' in world.run(host, "cat /etc/openbao/openbao.hcl") for host in world.hosts)


def test_in_a_kit_the_takeover_starts_the_backups(world, old_hosts):
    world.lose()
    world.blank(1)
    snapshots = world.list_snapshots()
    certificate, key = map(str, world.issue(world.hosts[0]))
    given = {"vault_server_tls_cert": certificate, "vault_server_tls_key": key, **world.takeover}

    finished = check(
        world.start("-i", NEW_HOSTS, REBUILD, vault_recovery_server_secrets=world.withheld, **given).finish()
    )

    assert_rebuilt(world, old_hosts, snapshots, finished.output, verify=True)


def test_the_old_name_needs_only_the_old_key_and_no_answer_starts_no_backups(world, old_hosts):
    world.lose_kit_too(old_hosts[0].name, f"standby.{DOMAIN}")
    host, standby = world.hosts
    address = f"vault_api_addr=https://{host.name}:8200"
    (world.home / "inventory").write_text(f"[vault]\n{host.name} {address}\n[vault_site_b]\n{standby.name}\n")
    world.server_name = host.name
    snapshots = world.list_snapshots()

    finished = world.play(
        "rebuild_vault",
        vault_store=world.protection["vault_store"],
        vault_recovery_age_identity=str(IDENTITY),
        vault_recovery_auth={"token": world.token},
        vault_key_shares=world.shares,
        vault_server_tls_key=world.old_key,
        vault_server_environment=world.withheld,
        vault_server_binary=str(server().path),
        vault_server_binary_on_host=False,
    )

    assert world.ask(host, "apps/first")["value"] == "first"
    assert '"saved-id"' in world.run(host, "cat /etc/openbao/openbao.hcl")
    assert json.loads(world.run(host, "cat /etc/custodes/site.json"))["site"] == "a"
    world.run(standby, "test ! -e /usr/local/bin/bao")
    assert "REHEARSAL" not in finished.output
    assert "THE NEW HOSTS HAVE NO BACKUP" in finished.output
    assert world.list_snapshots() == snapshots


def test_a_certificate_that_another_tool_has_written_stays(world, old_hosts):
    world.lose_kit_too(f"fourth.{DOMAIN}")
    (host,) = world.hosts
    world.server_name = host.name
    pair = "".join(path.read_text() for path in world.issue(host))
    world.run(host, 'printf %s "$1" > /etc/own.pem && chmod 644 /etc/own.pem', pair)

    world.play(
        "rebuild_vault",
        vault_store=world.protection["vault_store"],
        vault_recovery_auth={"token": world.token},
        vault_server_environment=world.withheld,
        vault_server_tls_cert="",
        vault_server_tls_cert_file="/etc/own.pem",
        vault_server_tls_key_file="/etc/own.pem",
        **world.answers | {"vault_recovery_takeover": False},
    )

    assert world.ask(host, "apps/first")["value"] == "first"
    assert world.run(host, "cat /etc/own.pem").strip() == pair.strip()
