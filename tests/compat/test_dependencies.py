# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover on hosts that lack the dependencies of a snapshot, and follow the runbooks. The server is sandboxed."""

from __future__ import annotations

import hashlib
import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import hvac
import pytest
import requests
from compat.site import Site, create_site
from lab.backup import RECOVERY_ROLE, back_up, documented_recovery_policy, rekey
from lab.binaries import OPENBAO, OPENBAO_2_7, PLUGIN, VAULT, binary
from lab.hosts import podman
from lab.playbook import ROOT, Finished
from lab.processes import free_port, wait_for
from lab.seed import create_approle, enable_database

SERVERS = {"vault-1.21": VAULT, "openbao-2.6": OPENBAO, "openbao-2.7": OPENBAO_2_7}
pytestmark = pytest.mark.parametrize("server", SERVERS)


class Cluster:
    """An initialized cluster with a canary and a recovery login. `variables` are those of the recovery."""

    def __init__(self, site: Site, shamir: bool) -> None:
        self.site, self.product = site, site.variables["vault_product"]
        self.is_openbao = self.product == "openbao"
        extra_config = (
            'plugin_directory = "/opt/plugins"' + "\nunsafe_allow_api_audit_creation = true" * self.is_openbao
        )
        site.variables.update(vault_server_audit_file="", vault_server_extra_config=extra_config)
        if shamir:
            site.variables.update(vault_server_seal_type="shamir", vault_server_seal_options={})
        elif self.is_openbao:
            options = {"current_key_id": "key-a", "current_key": "env://SEAL_KEY"}
            site.variables.update(vault_server_seal_type="static", vault_server_seal_options=options)
        self.shell("install -D /srv/plugin /opt/plugins/kv")
        site.run("deploy_vault")
        kind = "secret" if shamir else "recovery"
        created = site.clients()[0].sys.initialize(**{f"{kind}_shares": 3, f"{kind}_threshold": 2})
        self.token, self.keys = created["root_token"], created["keys" if shamir else "recovery_keys"]
        if shamir:
            site.clients()[0].sys.submit_unseal_keys(self.keys)
        admin = self.leader()
        admin.write("sys/mounts/kv1", type="kv")
        admin.write("kv1/dr/canary", value="x")
        admin.sys.enable_auth_method("approle")
        login = create_approle(admin, "recovery", "recovery", documented_recovery_policy())
        self.variables: dict[str, Any] = {
            "vault_recovery_directory": str(site.lab.directory / "recovery"),
            "vault_recovery_auth": {"auth_method": "approle", **vars(login)},
            "vault_key_shares": self.keys[:2],
            "vault_recovery_canaries": ["kv1/dr/canary"],
            "vault_recovery_redundancy_timeout": 0,
            "vault_recovery_wait_timeout": 40,
        }

    def shell(self, script: str) -> list[str]:
        return [podman("exec", "--privileged", host.container, "sh", "-ec", script) for host in self.site.hosts.hosts]

    def leader(self) -> hvac.Client:
        leaders = []

        def find() -> bool:
            for client in self.site.clients(self.token):
                with suppress(requests.RequestException):
                    if client.sys.read_health_status().status_code == 200:
                        leaders.append(client)
            return bool(leaders)

        wait_for("there is a leader", find, 120)
        return leaders[0]

    def restart(self, while_stopped: str = "true") -> None:
        self.shell(f"systemctl stop {self.product}; {while_stopped}")
        self.shell(f"systemctl daemon-reload; systemctl start {self.product}")

    def wipe(self, script: str) -> None:
        self.restart(f"rm -rf /opt/{self.product}/data/*; {script}")

    def back_up(self) -> None:
        report = back_up(self.leader(), self.site.lab.authority.ca_file, self.site.lab.directory)
        self.variables.setdefault(
            "vault_recovery_snapshot", f"{self.site.lab.directory}/snapshots/{report.snapshot['name']}"
        )

    def recover(self, *arguments: str, rc: int = 2, **variables: Any) -> Finished:
        return self.site.run("recover_vault", *arguments, rc=rc, **{**self.variables, **variables})

    def audit_hash(self) -> str:
        return str(self.leader().write("sys/audit-hash/main", input="x")["hash"])


def documented(runbook: str, marker: str) -> str:
    """Return the code block of a runbook that contains the marker, without prompts."""
    text = (ROOT / "docs/runbooks/disasters" / runbook).read_text()
    [block] = [block for block in re.findall(r"```\w+\n(.*?)```", text, re.DOTALL) if marker in block]
    return re.sub(r"(?m)^ *\$ (sudo )?", "", block)


@contextmanager
def root_token_access(cluster: Cluster) -> Iterator[str]:
    """Yield an address that generates root tokens. OpenBao gets a temporary listener, which is removed afterwards."""
    if not cluster.is_openbao:
        yield cluster.leader().url
        return
    listener = documented("vault-login-lost.md", 'listener "tcp"')
    cluster.restart(f"cd /etc/openbao; cp openbao.hcl /root/; echo '{listener}' >>openbao.hcl")
    port, leader = free_port(), cluster.leader()
    options = ["-i", str(cluster.site.hosts.key_file), "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"]
    [host] = [host for host in cluster.site.hosts.hosts if f"/{host.address}:" in leader.url]
    target = f"{cluster.site.hosts.connection(host)['ansible_user']}@{host.address}"
    command = ["ssh", *options, f"-L{port}:127.0.0.1:8210", target, "echo ready; cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as tunnel:
        assert tunnel.stdout.readline() == b"ready\n"
        yield f"http://127.0.0.1:{port}"
    cluster.restart("cat /root/openbao.hcl >/etc/openbao/openbao.hcl")
    assert cluster.leader().adapter.get("/v1/sys/generate-root/attempt", raise_exception=False).status_code == 405
    assert not any(cluster.shell("ss -Hltn sport = 8210"))


def lose_cluster_and_dependencies(cluster: Cluster, allow_directory: str) -> tuple[str, dict[str, Any], list[str]]:
    """Return an audit hash, a lease that was renewed after the snapshot, and the key shares of a namespace."""
    product, admin = cluster.product, cluster.leader()
    wait_for("all nodes vote", lambda: len(admin.read("sys/storage/raft/autopilot/state")["data"]["voters"]) == 3, 120)
    cluster.restart(f"install -d -o {product} /var/log/vault-audit; {allow_directory}")
    admin = cluster.leader()
    admin.sys.enable_audit_device("file", path="main", options={"file_path": "/var/log/vault-audit/audit.log"})
    checksum = hashlib.sha256(binary(PLUGIN).read_bytes()).hexdigest()
    admin.write("sys/plugins/catalog/secret/external", command="kv", sha256=checksum, version="v1.2.3")
    admin.write("sys/mounts/external", type="external")
    admin.write("external/alice", code="1234")
    admin.write_data("sys/quotas/rate-limit/logins", data={"path": "auth/approle/login", "rate": 1, "interval": "5s"})
    namespace_keys = []
    if cluster.is_openbao:
        admin.write("sys/namespaces/plain")
        created = admin.write("sys/namespaces/team", seal='seal "shamir" { shares = 1, threshold = 1 }')
        namespace_keys = created["data"]["key_shares"]
    enable_database(admin, cluster.site.lab.postgres)
    lease, audit_hash = admin.read("database/creds/readonly"), cluster.audit_hash()
    admin.sys.renew_lease(lease["lease_id"], increment=20)
    cluster.back_up()
    admin.sys.renew_lease(lease["lease_id"], increment=3600)
    cluster.variables["vault_recovery_auth"]["secret_id"] = admin.write(f"{RECOVERY_ROLE}/secret-id")["data"][
        "secret_id"
    ]
    cluster.wipe(f"rm -r /var/log/vault-audit /etc/systemd/system/{product}.service.d; rm /opt/plugins/kv")
    cluster.site.hosts.run("vault-2", "install", "/bin/true", "/opt/plugins/kv")
    cluster.site.hosts.run("vault-3", "install", "-m0700", "/srv/plugin", "/opt/plugins/kv")
    return audit_hash, lease, namespace_keys


def test_audit_directory_plugin_lease_quota_namespace_and_login(tmp_path: Path, server: str) -> None:
    product = server.partition("-")[0]
    with create_site(tmp_path, product, 3, server=SERVERS[server], plugin=PLUGIN) as site:
        cluster, postgres = Cluster(site, shamir=False), site.lab.postgres
        allow_directory = documented("vault-restore-problems.md", "ReadWritePaths").replace(
            "vault.service", f"{product}.service"
        )
        audit_hash, lease, namespace_keys = lose_cluster_and_dependencies(cluster, allow_directory)
        plan = cluster.recover("--check", vault_recovery_create_directories="/var/log/vault-audit").flat_output
        for expected in (
            "/var/log/vault-audit does not exist, and /var/log is read-only for the server",
            "add the log directory to ReadWritePaths",
            "cannot start on vault-1: /opt/plugins/kv: No such file",
            "on vault-2: /opt/plugins/kv has a different checksum",
            "on vault-3: the server cannot execute",
            "these mounts are unavailable: external/",
            "database/creds/readonly: 1 of 1",
            "1 per 5 s",
        ):
            assert expected in plan
        assert "Not checked on" not in plan
        # That variable does not help while /var/log is read-only.
        assert "set vault_recovery_create_directories to" not in plan

        rule = f"to {site.hosts.gateway} dport {postgres.port} prohibit"
        cluster.shell(f"ip rule add {rule}")
        cluster.variables["vault_recovery_accept_risks"] = "leases"
        failed = cluster.recover(vault_recovery_create_directories="/var/log/vault-audit")
        assert "read-only for the server" in failed.record["problem"]
        assert set(cluster.shell("stat --printf='%U %a' /var/log/vault-audit")) == {f"{product} 700"}
        cluster.restart(allow_directory)
        assert "knows only the credentials and policies that existed at" in cluster.recover().record["problem"]

        login_file = tmp_path / "login.json"
        with root_token_access(cluster) as url:
            options = {"vault_login_url": url, "vault_login_policies": "recovery", "vault_login_file": str(login_file)}
            site.run("recover_vault_login", **options, **cluster.variables)
        record = cluster.recover(rc=2, **json.loads(login_file.read_text())).record
        assert record["status"] == "recovered"
        problems = " ".join(record["postcheck"]["problems"])
        assert "The mount external/ is unavailable" in problems
        assert "1 of 1 are expired but not revoked" in " ".join(record["required_actions"])
        assert "database/config/postgres fails" in problems
        assert ("The namespace team/ is sealed" in problems) == cluster.is_openbao
        assert cluster.audit_hash() == audit_hash

        admin = cluster.leader()
        admin.sys.revoke_force("database/creds/readonly")
        cluster.shell(f"ip rule del {rule}; install /srv/plugin /opt/plugins/kv")
        assert admin.read("database/creds/readonly")["lease_id"]
        assert postgres.query("SELECT 1", user=lease["data"]["username"], password=lease["data"]["password"])
        admin.write("sys/plugins/reload/backend", plugin="external")
        assert admin.read("external/alice")["data"]["code"] == "1234"
        for key in namespace_keys:
            assert not admin.write("sys/namespaces/team/unseal", key=key)["data"]["sealed"]


def test_rekey_lost_log_host_and_unusable_audit_targets(tmp_path: Path, server: str) -> None:
    product = server.partition("-")[0]
    with create_site(tmp_path, product, 1, server=SERVERS[server], plugin=PLUGIN) as site:
        cluster, logs = Cluster(site, shamir=True), f"/var/log/{product}"
        receiver = documented("vault-restore-problems.md", "systemd-socket-activate")
        cluster.shell(receiver)
        wait_for("the receiver listens", lambda: any(cluster.shell("ss -Hltn sport = 9090")))
        admin = cluster.leader()
        admin.sys.enable_audit_device("socket", path="main", options={"address": "loghost:9090"})
        admin.sys.enable_audit_device("syslog")
        for name in ("foreign", "full"):
            cluster.shell(f"install -d -m0700 -o {product} {logs}/{name}")
            admin.sys.enable_audit_device("file", path=name, options={"file_path": f"{logs}/{name}/audit.log"})
        audit_hash = cluster.audit_hash()
        cluster.back_up()
        new_keys = rekey(admin, cluster.keys, cluster.is_openbao)
        cluster.back_up()
        cluster.wipe(
            "systemctl stop audit-receiver; rm /run/systemd/journal/dev-log /var/log/audit-receiver.log; "
            f"chown -R root {logs}/foreign; "
            f"mount -t tmpfs -o size=4k tmpfs {logs}/full; fallocate -l 4k {logs}/full/data"
        )
        options = {"vault_key_shares": new_keys, "vault_recovery_create_directories": f"{logs}/foreign"}
        problem = cluster.recover(**options).record["problem"]
        for expected in (
            "before the rekey",
            "Connection refused",
            "no syslog daemon",
            "0 MiB free",
            "Permission denied",
        ):
            assert expected in problem
        assert cluster.shell(f"stat --printf=%U {logs}/foreign") == ["root"]

        cluster.variables["vault_recovery_accept_risks"] = "audit,key_shares"
        problem = cluster.recover(vault_key_shares=new_keys[:2]).record["problem"]
        assert re.search("do not unseal this snapshot.* from before the rekey", problem)
        assert "Possible causes" not in problem
        assert "Connection refused" in cluster.recover().record["problem"]
        cluster.shell(receiver)
        finished = cluster.recover(rc=2)
        assert finished.record["status"] == "recovered"
        assert "The audit device syslog/ is enabled but not running" in finished.flat_output
        assert cluster.audit_hash() == audit_hash
        assert cluster.shell("grep -l kv1/dr/canary /var/log/audit-receiver.log")
