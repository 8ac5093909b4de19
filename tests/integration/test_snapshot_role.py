# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the role vault_snapshot on a host with systemd and a real Vault."""

from __future__ import annotations

import base64
import io
import json
import shutil
import zipfile
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import hvac
import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites import record as sites
from lab.binaries import vault_binary
from lab.hosts import Hosts, agent_venv, wheels
from lab.pki import Authority, write_private
from lab.playbook import Finished, Playbook
from lab.processes import LabError, wait_for

DEPLOY = "playbooks/deploy_vault_snapshots.yml"
SNAPSHOTS = "/var/backups/vault"
METRICS = "/var/lib/prometheus/node-exporter/vault_snapshot.prom"
SERVICE = "custodes-snapshot.service"

VAULT_UNIT = """\
[Service]
Environment=GOMAXPROCS=1 GOGC=300
ExecStart=/srv/vault server -config=/srv/lab/vault.json
"""
START_VAULT = """
mkdir -p /opt/vault /etc/vault.d /var/lib/prometheus/node-exporter
cp /srv/lab/ca.pem /etc/vault.d/ca.pem
cp /srv/lab/vault.service /etc/systemd/system/vault.service
systemctl daemon-reload
systemctl start vault
"""


@dataclass
class Site:
    """A Vault node on its own host, and the playbook that deploys to it."""

    hosts: Hosts
    playbook: Playbook
    vault: hvac.Client
    keys: dict[str, Any]

    @property
    def root_token(self) -> str:
        return str(self.keys["root_token"])

    def unseal(self) -> None:
        self.vault.sys.submit_unseal_key(self.keys["keys"][0])
        wait_for("Vault is active", lambda: self.vault.sys.read_health_status().status_code == 200)

    def config(self) -> dict[str, Any]:
        """Return the configuration of the agent."""
        config: dict[str, Any] = json.loads(self.run("cat", "/etc/custodes/snapshot.json"))
        return config

    def run(self, *command: str) -> str:
        """Run a program on the host as root. Raises LabError."""
        return self.hosts.run("vault-1", *command)

    def show(self, unit: str, name: str) -> str:
        """Return a property of a systemd unit."""
        return self.run("systemctl", "show", "--value", f"--property={name}", unit).strip()

    def snapshots(self) -> list[str]:
        return [name for name in self.run("ls", SNAPSHOTS).split() if name.endswith(".snap")]

    def converge(self, *arguments: str, **changed: Any) -> Finished:
        finished = self.playbook.run(*arguments, **changed)
        assert self.root_token not in finished.output
        return finished


@pytest.fixture(scope="module")
def new_site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    directory = tmp_path_factory.mktemp("site")
    shared = directory / "shared"
    shared.mkdir()
    mounts = {vault_binary(): "/srv/vault", agent_venv(): "/srv/venv.tar", shared: "/srv/lab"}
    # The service that archives the Raft log needs this capability.
    with Hosts(directory / "hosts", ["vault-1"], mounts, ["--cap-add=DAC_READ_SEARCH"]) as hosts:
        host = hosts.host("vault-1")
        authority = Authority(directory / "pki")
        cert_file, key_file = authority.issue("vault-1", ["vault-1", host.address])
        url = f"https://{host.address}:8200"
        for source, name in ((cert_file, "cert.pem"), (key_file, "key.pem"), (authority.ca_file, "ca.pem")):
            (shared / name).write_bytes(source.read_bytes())
        (shared / "vault.service").write_text(VAULT_UNIT)
        (shared / "vault.json").write_text(json.dumps(vault_config(url)))
        hosts.run("vault-1", "sh", "-ec", START_VAULT)
        client = hvac.Client(url=url, verify=str(authority.ca_file))
        wait_for("Vault answers", lambda: is_responding(client))
        keys = client.sys.initialize(1, 1)
        client.token = keys["root_token"]
        inventory = directory / "inventory.json"
        nodes = {"vault-1": {**hosts.connection(host), "vault_api_addr": url}}
        write_private(inventory, json.dumps({"vault": {"hosts": nodes}}).encode())
        variables = {
            "vault_snapshot_admin": {"token": keys["root_token"], "ca_cert": str(authority.ca_file)},
        }
        # The role then gathers the few facts that it needs. In the Molecule scenario, the play gathers all facts.
        environment = {"ANSIBLE_GATHERING": "explicit"}
        site = Site(hosts, Playbook(variables, directory / "run", inventory, DEPLOY, environment), client, keys)
        site.unseal()
        yield site


def vault_config(url: str) -> dict[str, Any]:
    return {
        "api_addr": url,
        "cluster_addr": url.replace(":8200", ":8201"),
        "cluster_name": "prod",
        "disable_mlock": True,
        "storage": {"raft": {"path": "/opt/vault", "node_id": "vault-1"}},
        "listener": {
            "tcp": {"address": "0.0.0.0:8200", "tls_cert_file": "/srv/lab/cert.pem", "tls_key_file": "/srv/lab/key.pem"}
        },
    }


def is_responding(client: hvac.Client) -> bool:
    try:
        client.sys.read_health_status(method="GET")
    except OSError:
        return False
    return True


WATCHED_DIRECTORIES = (
    "/etc",
    "/etc/systemd/system",
    "/opt",
    "/usr/local/bin",
    "/var/backups",
    "/var/lib/custodes",
    "/var/lib/prometheus",
)


@dataclass
class DryRun:
    """A run in check mode, and the state of the host and of Vault before and after the run."""

    finished: Finished
    before: list[Any]
    after: list[Any]


@dataclass
class Installation:
    """The snapshots and metrics after the first run, and the results of two more runs."""

    snapshots: list[str]
    metrics: str
    reruns: list[Finished]
    snapshots_after_reruns: list[str]


@pytest.fixture(scope="module")
def packages(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Return the variable for a directory with only the wheel of hvac, because each wheel takes seconds."""
    directory = tmp_path_factory.mktemp("wheels")
    (wheel,) = wheels().glob("hvac-*.whl")
    shutil.copy(wheel, directory)
    return {"vault_snapshot_wheels": str(directory)}


@pytest.fixture(scope="module")
def dry_run(new_site: Site, packages: dict[str, str]) -> DryRun:
    def state() -> list[Any]:
        listing = f"ls -lA --time-style=full-iso {' '.join(WATCHED_DIRECTORIES)} 2>&1; getent passwd"
        vault = new_site.vault.sys
        return [new_site.run("sh", "-c", listing), vault.list_policies()["data"], vault.list_auth_methods()["data"]]

    before = state()
    return DryRun(new_site.converge("--check", "--diff", **packages), before, state())


@pytest.fixture(scope="module")
def installation(new_site: Site, packages: dict[str, str], dry_run: DryRun) -> Installation:
    """Install the agent after the dry run, which needs a new host."""
    # The role has to add hvac. In the Molecule scenario, the role creates the whole virtual environment.
    new_site.run("tar", "-C", "/", "-xf", "/srv/venv.tar", "--exclude=hvac", "--exclude=hvac-*")
    finished = new_site.converge(**packages)
    assert finished.rc == 0, finished.output
    snapshots, metrics = new_site.snapshots(), new_site.run("cat", METRICS)
    reruns = [new_site.converge(**packages), new_site.converge("--check", "--diff")]
    return Installation(snapshots, metrics, reruns, new_site.snapshots())


@pytest.fixture
def site(new_site: Site, installation: Installation) -> Site:
    """Return the site with a working agent. Another test may have changed its options."""
    return new_site


def test_check_mode_changes_nothing_on_a_new_host(dry_run: DryRun) -> None:
    assert dry_run.finished.rc == 0, dry_run.finished.output
    assert "custodes/agent/cli.py" in dry_run.finished.output, "the diff has the files of the agent"
    assert dry_run.after == dry_run.before


def test_a_file_that_only_root_can_read_is_refused(new_site):
    ca_cert = "/etc/vault.d/private-ca.pem"
    new_site.run("install", "--mode=600", "/etc/vault.d/ca.pem", ca_cert)
    finished = new_site.converge(vault_snapshot_vault={"url": new_site.vault.url, "ca_cert": ca_cert})
    assert finished.rc != 0
    assert f"Permission denied for the user custodes-snapshot at {ca_cert}" in finished.flat_output, finished.output


def test_first_run_takes_a_verified_snapshot(site: Site, installation: Installation, tmp_path: Path) -> None:
    (name,) = installation.snapshots
    copy = tmp_path / name
    copy.write_bytes(base64.b64decode(site.run("base64", f"{SNAPSHOTS}/{name}")))
    assert verify_file(copy).index > 0
    assert 'vault_snapshot_last_run_result{result="success"} 1' in installation.metrics
    assert site.run("stat", "-c", "%a %U", METRICS).split() == ["644", "custodes-snapshot"]


def test_second_run_changes_nothing(installation: Installation) -> None:
    for rerun in installation.reruns:
        assert rerun.rc == 0, rerun.output
        assert "changed=0" in rerun.output, rerun.output
    assert installation.snapshots_after_reruns == installation.snapshots


def test_only_root_can_read_the_secret_and_the_service_is_sandboxed(site: Site) -> None:
    secret_file = "/etc/custodes/credentials/vault-secret-id"
    assert site.run("stat", "-c", "%a %U:%G", "/etc/custodes/credentials", secret_file).splitlines() == [
        "700 root:root",
        "600 root:root",
    ]
    secret = site.run("cat", secret_file).strip()
    assert len(secret) > 20
    assert "secret_id_credential" in site.run("cat", "/etc/custodes/snapshot.json")
    assert secret not in site.run("cat", "/etc/custodes/snapshot.json", f"/etc/systemd/system/{SERVICE}")
    assert secret not in site.run("journalctl", "--output=cat", "--no-pager")
    exposure = site.run("systemd-analyze", "security", "--no-pager", "--threshold=20", SERVICE)
    assert "OK" in exposure.splitlines()[-1], exposure


def test_login_of_the_backup_can_only_take_snapshots(site: Site) -> None:
    # The secret ID of the host works only from the host, so the test creates another one for the same AppRole.
    secret = site.vault.auth.approle.generate_secret_id("vault-snapshot")["data"]["secret_id"]
    client = hvac.Client(url=site.vault.url, verify=site.vault.session.verify)
    client.auth.approle.login(site.config()["vault"]["role_id"], secret)
    with pytest.raises(hvac.exceptions.Forbidden):
        client.sys.list_policies()
    with pytest.raises(hvac.exceptions.Forbidden):
        client.auth.token.lookup_self()
    assert client.adapter.get("/v1/sys/storage/raft/snapshot").status_code == 200
    client.adapter.post("/v1/auth/token/revoke-self")


def test_manual_run_as_root_writes_as_the_service_user(site: Site) -> None:
    before = set(site.snapshots())
    report = json.loads(site.run("custodes", "snapshot", "--once", "--json"))
    assert report["result"] == "success"
    (name,) = set(site.snapshots()) - before
    written = (SNAPSHOTS, "/var/lib/custodes/vault-snapshot", site.config()["metrics_file"])
    owners = site.run("find", *written, "-printf", "%u\\n").split()
    assert set(owners) == {"custodes-snapshot"}
    assert site.run("custodes", "snapshot", "--once").startswith("Snapshot prod-"), name


def test_secret_id_is_bound_and_replaced_only_after_a_login_and_the_timer_uses_it(site: Site) -> None:
    secret_file, role = "/etc/custodes/credentials/vault-secret-id", "auth/approle/role/vault-snapshot"
    old = site.run("cat", secret_file).strip()

    def look_up(secret: str) -> Any:
        return site.vault.write_data(f"{role}/secret-id/lookup", data={"secret_id": secret})

    assert look_up(old)["data"]["cidr_list"] == [f"{site.hosts.host('vault-1').address}/32"]
    issued = len(site.vault.list(f"{role}/secret-id")["data"]["keys"])
    refused = site.converge(vault_snapshot_bound_cidrs=["192.0.2.1"])
    assert refused.rc != 0
    assert "Cannot log in to Vault from this host" in refused.flat_output
    assert site.run("cat", secret_file).strip() == old
    assert look_up(old)["data"]
    assert len(site.vault.list(f"{role}/secret-id")["data"]["keys"]) == issued, "a secret ID without a holder is left"

    assert site.show("custodes-snapshot.timer", "UnitFileState") == "enabled"
    before = site.snapshots()
    # The role does not change an existing directory of node_exporter.
    site.run("install", "-d", "-g", "adm", "-m", "0775", "/var/lib/node-metrics")
    finished = site.converge(
        vault_snapshot_only_on_leader=False,
        vault_snapshot_on_calendar="*-*-* *:*:00/5",
        vault_snapshot_randomized_delay="1s",
        vault_snapshot_verify=False,
        vault_snapshot_metrics_directory="/var/lib/node-metrics",
    )
    assert finished.rc == 0, finished.output
    wait_for("the timer has taken a snapshot", lambda: len(site.snapshots()) > len(before), 60)
    # Stop the timer, because it starts the next run immediately if a run takes more than five seconds.
    site.run("systemctl", "stop", "custodes-snapshot.timer")
    wait_for("the service has ended", lambda: site.show(SERVICE, "ActiveState") == "inactive")
    assert site.show(SERVICE, "Result") == "success"
    assert "vault_snapshot_last_success" in site.run("cat", "/var/lib/node-metrics/vault_snapshot.prom")
    assert site.run("stat", "-c", "%a %G", "/var/lib/node-metrics").split() == ["775", "adm"]

    assert "works from any address, because" in finished.flat_output
    assert "never expire" in finished.flat_output
    new = site.run("cat", secret_file).strip()
    assert not [secret for secret in (old, new) if secret in refused.output + finished.output]
    assert look_up(new)["data"]
    assert look_up(old).status_code == 204


def test_reports_a_failed_run_and_succeeds_after_the_repair(site: Site) -> None:
    config = site.config()
    site.run("systemctl", "stop", "vault")
    with pytest.raises(LabError):
        site.run("systemctl", "start", SERVICE)
    assert 'vault_snapshot_last_run_result{result="failed"} 1' in site.run("cat", config["metrics_file"])
    credentials = {"vault-secret-id": site.run("cat", "/etc/custodes/credentials/vault-secret-id")}
    failed = site.converge(
        vault_snapshot_admin={}, vault_snapshot_vault=config["vault"], vault_snapshot_credentials=credentials
    )
    assert failed.rc != 0
    assert "refused" in failed.flat_output
    site.run("systemctl", "start", "vault")
    wait_for("Vault answers", lambda: is_responding(site.vault))
    site.unseal()
    before = site.snapshots()
    repaired = site.converge()
    assert repaired.rc == 0, repaired.output
    assert len(site.snapshots()) > len(before)
    assert 'vault_snapshot_last_run_result{result="success"} 1' in site.run("cat", METRICS)


def test_cronjob_has_the_same_agent_and_configuration(site: Site, tmp_path: Path) -> None:
    manifest = tmp_path / "cronjob.yml"
    finished = site.converge(
        vault_snapshot_hosts="none,",
        vault_snapshot_kubernetes_manifest=str(manifest),
        vault_snapshot_kubernetes_image="registry.example.com/vault-snapshot:1",
        vault_snapshot_kubernetes_secret="vault-snapshot",
        vault_snapshot_kubernetes_ca_configmap="vault-ca",
        vault_snapshot_kubernetes_resources={"limits": {"cpu": 2}, "requests": {"cpu": 0.5}},
        vault_snapshot_vault=site.config()["vault"],
    )
    assert finished.rc == 0, finished.output
    account, config, launcher, *parts, job = yaml.safe_load_all(manifest.read_text())
    assert [resource["kind"] for resource in (account, config, job)] == ["ServiceAccount", "ConfigMap", "CronJob"]
    assert list(launcher["data"]) == ["custodes"]
    pod_config = json.loads(config["data"]["snapshot.json"])
    host_config = site.config()
    # The CronJob does not mount the server's disk.
    del host_config["data_directory"], host_config["program"]
    assert pod_config == {**host_config, "metrics_file": None, "only_on_leader": False}
    agent = zlib.decompress(b"".join(base64.b64decode(*part["binaryData"].values()) for part in parts))
    host_agent = base64.b64decode(site.run("base64", "/usr/local/bin/custodes"))
    # The agent on the host also has bytecode, and the code of the playbooks for a fleet.
    assert members(agent).items() < members(host_agent).items()
    pod = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    (container,) = pod["containers"]
    assert container["resources"] == {"limits": {"cpu": 2}, "requests": {"cpu": 0.5}}
    assert {mount["name"] for mount in container["volumeMounts"]} == {volume["name"] for volume in pod["volumes"]}
    assert max(len(json.dumps(part)) for part in parts) < 2**18, "larger than the annotation that kubectl apply creates"


def test_objective_sets_the_timer_and_keeps_the_installed_retention(site: Site, packages: dict[str, str]) -> None:
    before = site.config()["destinations"]
    assert before[0]["retention"] == {"max_age_days": 30, "min_count": 7}
    first = site.converge(vault_rpo="30m", vault_snapshot_timeout="9h", **packages)
    assert first.rc == 0, first.output
    assert site.config()["destinations"] == before
    assert "*:00/15:00 UTC" in site.show("custodes-snapshot.timer", "TimersCalendar")
    assert "vault_snapshot_rpo_seconds 1800" in site.run("cat", METRICS)
    second = site.converge(vault_rpo="30m", **packages)
    assert (second.rc, "changed=0" in second.output) == (0, True), second.output


def members(agent: bytes) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(agent)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def test_stopped_standby_stages_the_snapshot_instead_of_taking_one(site: Site, tmp_path: Path) -> None:
    site.run("systemctl", "start", SERVICE)
    before = site.snapshots()
    inventory = tmp_path / "site_b.json"
    inventory.write_text(json.dumps({"vault_site_b": {"hosts": {"vault-1": {}}}}))
    record = json.dumps({**sites.INITIAL, "format": 1, "site": "b", "follows": False})
    site.run("sh", "-c", 'echo "$0" > /etc/custodes/site.json; chmod 644 /etc/custodes/site.json', record)
    try:
        finished = site.converge("-i", str(inventory))
        assert finished.rc == 0, finished.output
        assert site.snapshots() == before
        assert site.run("ls", sites.STAGE_DIRECTORY).split() == [max(before), f"{max(before)}.json"]
        assert 'vault_site_stopped{vault_host="vault-1"} 1' in site.run("cat", METRICS.replace(".prom", "_site.prom"))
        assert site.show("custodes-standby.timer", "ActiveState") == "active"
    finally:
        site.run("sh", "-c", "rm /etc/custodes/site.json; systemctl disable --now custodes-standby.timer || true")


SIMULATE_EXPORTER = """
useradd --system node-exp
install -d -o node-exp -g node-exp -m 0755 /var/lib/node_exporter
cp /bin/sh /usr/local/bin/node_exporter
systemd-run --uid=node-exp -p Type=exec node_exporter -c 'sleep 900; exit' \\
  --collector.textfile.directory=/var/lib/node_exporter
"""
REPLACE_RESOLVER = """
cp /etc/resolv.conf /etc/resolv.new
echo '# replaced' >> /etc/resolv.new
mv /etc/resolv.new /etc/resolv.conf
"""


def test_the_log_service_archives_with_a_narrow_view_of_etc(new_site: Site, packages: dict[str, str]) -> None:
    """The exporter and the presence of SELinux are simulated. A unit test compares the mounts with the policy."""
    site, service = new_site, "custodes-raft-log.service"

    def run_inside(*command: str) -> str:
        return site.run("nsenter", "--mount", f"--target={site.show(service, 'MainPID')}", *command)

    site.run("tar", "-C", "/", "-xf", "/srv/venv.tar")
    site.run("sh", "-ec", SIMULATE_EXPORTER)
    site.run("ln", "-s", "/bin/true", "/usr/sbin/selinuxenabled")
    # Podman mounts this file, so nothing could replace it.
    site.run("sh", "-ec", "cp /etc/resolv.conf /run/resolv; umount /etc/resolv.conf; cp /run/resolv /etc/resolv.conf")
    store = {"type": "filesystem", "path": "/var/backups/with-log", "log_key": "5c" * 32}
    finished = site.converge(vault_rpo="10s", vault_snapshot_destinations=[store], **packages)
    assert finished.rc == 0, finished.output
    assert json.loads(site.run("custodes", "raft-log", "--prove"))["ok"]
    assert site.run("find", f"{store['path']}/log", "-type", "f")
    for name in ("vault_snapshot.prom", "vault_snapshot.log.prom"):
        assert "vault_snapshot_" in site.run("runuser", "-u", "node-exp", "cat", f"/var/lib/node_exporter/{name}")

    assert set(run_inside("ls", "/etc").split()).isdisjoint({"shadow", "shadow-", "gshadow", "gshadow-", "ssh"})
    assert run_inside("ls", "/etc/custodes/credentials", "/etc/ssl/private").split()[2:] == []
    assert run_inside("getent", "hosts", "vault-1")
    assert run_inside("getent", "passwd", "custodes-snapshot")
    assert int(run_inside("python3", "-c", "import ssl; print(len(ssl.create_default_context().get_ca_certs()))"))

    before = site.show(service, "InvocationID")
    site.run("sh", "-ec", REPLACE_RESOLVER)
    wait_for("the service has restarted", lambda: site.show(service, "InvocationID") != before)
    wait_for("the service runs", lambda: site.show(service, "ActiveState") == "active")
    assert "# replaced" in run_inside("cat", "/etc/resolv.conf")
