# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test connection failures with Vault: bad certificates, closed ports, unknown hostnames, timeouts and lost nodes."""

from __future__ import annotations

import json
import socket
import struct
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base import errors
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotCorruptError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import download
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore import upload as restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import cluster as cluster_utils
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import health
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.archives import write_archive
from lab.pki import Authority
from lab.processes import free_port
from lab.vault import VaultCluster
from urllib3.exceptions import InsecureRequestWarning

BAD_LISTENERS = ("expired", "elsewhere", "plain")


@pytest.fixture(scope="module")
def listeners(lab: Lab) -> Iterator[dict[str, str]]:
    """One Vault server with these listeners: valid, expired certificate, wrong hostname, and no TLS."""
    cluster = lab.cluster("listeners", nodes=1, awskms=False, start=False)
    node = cluster.nodes[0]
    config = json.loads(node.config_file.read_text())
    ports = {name: free_port() for name in BAD_LISTENERS}
    certificates = {
        "expired": lab.authority.issue("expired", expired=True),
        "elsewhere": lab.authority.issue("elsewhere", ["vault.example.org"]),
    }
    extra: list[dict[str, Any]] = []
    for name, port in ports.items():
        tcp: dict[str, Any] = {"address": f"127.0.0.1:{port}", "cluster_address": f"127.0.0.1:{free_port()}"}
        if name in certificates:
            tcp["tls_cert_file"], tcp["tls_key_file"] = map(str, certificates[name])
        else:
            tcp["tls_disable"] = True
        extra.append({"tcp": tcp})
    config["listener"] = [config["listener"], *extra]
    node.config_file.write_text(json.dumps(config))
    cluster.start()
    yield {
        "right": node.address,
        **{name: f"https://127.0.0.1:{port}" for name, port in ports.items()},
        "ca": str(lab.authority.ca_file),
    }
    cluster.stop()


@dataclass
class HangingServer:
    """A test server that accepts connections and then hangs or drops them."""

    port: int
    taken: list[socket.socket] = field(default_factory=list)


@pytest.fixture(params=[False], ids=["hangs"])
def silence(request: pytest.FixtureRequest) -> Iterator[HangingServer]:
    resets: bool = request.param
    with socket.create_server(("127.0.0.1", 0)) as server:
        silence = HangingServer(server.getsockname()[1])

        def serve() -> None:
            while True:
                try:
                    connection, _unused = server.accept()
                except OSError:
                    return
                silence.taken.append(connection)
                if resets:
                    connection.recv(1)
                    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    connection.close()

        thread = threading.Thread(target=serve)
        thread.start()
        yield silence
        # Closing alone does not wake the thread.
        server.shutdown(socket.SHUT_RDWR)
        thread.join()
        for connection in silence.taken:
            connection.close()


resets = pytest.mark.parametrize("silence", [True], ids=["resets"], indirect=True)


def _client(url: str, ca: str | None = None, **options: Any) -> VaultClient:
    return VaultClient(Connection(url, ca_cert=ca, **options), "hvs.some-token")


def _assert_fails(client: VaultClient, kind: type[errors.VaultError], *words: str) -> None:
    with pytest.raises(kind) as excinfo:
        client.request("GET", "sys/leader")
    assert excinfo.value.__class__ is kind
    message = str(excinfo.value)
    for word in (client.connection.url, *words):
        assert word in message
    assert "hvs.some-token" not in message


def test_valid_listener_responds(listeners: dict[str, str]) -> None:
    # This proves that the tests below fail for the expected reason, and not because Vault is down.
    assert _client(listeners["right"], listeners["ca"]).status("sys/health")[0] == 501
    assert _client(listeners["plain"].replace("https:", "http:")).status("sys/health")[0] == 501
    for name in ("expired", "elsewhere"):
        with pytest.warns(InsecureRequestWarning):
            assert _client(listeners[name], validate_certs=False).status("sys/health")[0] == 501


@pytest.mark.parametrize(("name", "word"), [("expired", "has expired"), ("elsewhere", "another host name")])
def test_invalid_certificate_is_rejected(listeners: dict[str, str], name: str, word: str) -> None:
    _assert_fails(_client(listeners[name], listeners["ca"]), errors.VaultConfigError, word)


def test_untrusted_certificate_is_rejected(listeners: dict[str, str], tmp_path: Path) -> None:
    other = Authority(tmp_path, "another CA").ca_file
    _assert_fails(
        _client(listeners["right"], str(other)), errors.VaultConfigError, "was not issued by a trusted CA", "ca_cert"
    )
    _assert_fails(_client(listeners["right"]), errors.VaultConfigError, "was not issued by a trusted CA", "ca_cert")
    no_pem = tmp_path / "no.pem"
    no_pem.write_text("this is no certificate\n")
    _assert_fails(_client(listeners["right"], str(no_pem)), errors.VaultConfigError, "ca_cert")


def test_requests_ca_bundle_does_not_override_the_configured_ca(
    ansible: Ansible, listeners: dict[str, str], tmp_path: Path
) -> None:
    other, url = str(Authority(tmp_path, "another CA").ca_file), listeners["right"]
    trusted_task, untrusted_task = (
        task("vault_health_info", ca_cert=listeners["ca"]),
        task("vault_health_info", ca_cert=other),
    )
    good, bad = ansible.run(
        [trusted_task, untrusted_task], url=url, env={"REQUESTS_CA_BUNDLE": other, "CURL_CA_BUNDLE": other}
    )
    assert (good.get("reachable"), bad.get("error_type")) == (True, "VaultConfigError")
    good, bad = ansible.run([trusted_task, untrusted_task], url=url, env={"REQUESTS_CA_BUNDLE": listeners["ca"]})
    assert (good.get("reachable"), bad.get("error_type")) == (True, "VaultConfigError")


def test_http_and_https_mismatch_is_reported(listeners: dict[str, str]) -> None:
    http_url = listeners["right"].replace("https:", "http:")
    _assert_fails(_client(http_url), errors.VaultConfigError, "uses TLS", "https://")
    _assert_fails(_client(listeners["plain"], listeners["ca"]), errors.VaultConfigError, "does not use TLS")
    with pytest.raises(errors.VaultConfigError, match="uses TLS"):
        health.read_health(_client(http_url))


def test_unknown_hostname_is_reported() -> None:
    _assert_fails(_client("https://host.invalid:8200"), errors.VaultUnreachableError, "cannot be resolved", "DNS")


def test_closed_port_is_reported() -> None:
    _assert_fails(_client(f"https://127.0.0.1:{free_port()}"), errors.VaultUnreachableError, "connection refused")


@pytest.mark.parametrize(
    ("scheme", "timeout", "connect_timeout", "words"),
    [("http", 1, 600, "no response within 1 s"), ("https", 600, 1, "no TLS handshake within 1 s")],
)
def test_request_to_a_hanging_server_is_not_retried(
    silence: HangingServer, scheme: str, timeout: float, connect_timeout: float, words: str
) -> None:
    url = f"{scheme}://127.0.0.1:{silence.port}"
    client = _client(url, timeout=timeout, connect_timeout=connect_timeout, retries=3)
    _assert_fails(client, errors.VaultUnreachableError, words)
    assert len(silence.taken) == 1


def test_module_reports_a_hanging_server(ansible: Ansible, silence: HangingServer, tmp_path: Path) -> None:
    url = f"http://127.0.0.1:{silence.port}"
    snapshot, info = ansible.run(
        [task("vault_raft_snapshot", dest=str(tmp_path / "x.snap")), task("vault_health_info")],
        url=url,
        timeout=1,
        token="hvs.some-token",
    )
    assert snapshot["error_type"] == "VaultUnreachableError"
    assert f"at {url}: connected, but no response within 1 s" in snapshot["msg"]
    assert (info["reachable"], info["serving"]) == (False, False)
    assert url in info["problem"]
    assert not list(tmp_path.glob("*.snap"))


@resets
def test_only_safe_requests_are_retried(silence: HangingServer) -> None:
    client = _client(f"http://127.0.0.1:{silence.port}", retries=2)
    with pytest.raises(errors.VaultUnreachableError, match="the connection was lost"):
        client.request("GET", "sys/leader")
    assert len(silence.taken) == 3
    with pytest.raises(errors.VaultUnreachableError, match="the connection was lost"):
        client.request("POST", "auth/token/revoke-self")
    assert len(silence.taken) == 4


@resets
def test_corrupt_snapshot_is_rejected_before_connecting(silence: HangingServer, tmp_path: Path) -> None:
    """The restore of a damaged file opens no connection."""
    file = tmp_path / "damaged.snap"
    write_archive(file)
    intact = file.read_bytes()
    client = _client(f"http://127.0.0.1:{silence.port}", retries=0)
    file.write_bytes(intact[:-9] + b"\0" + intact[-8:])
    with pytest.raises(SnapshotCorruptError, match=r"damaged\.snap"):
        restore.restore(client, file, force=True, upload_timeout=1, reload_timeout=1)
    assert silence.taken == []
    file.write_bytes(intact)
    with pytest.raises(errors.VaultUnreachableError):
        restore.restore(client, file, force=True, upload_timeout=1, reload_timeout=1)
    assert len(silence.taken) == 1


@pytest.mark.vault
def test_token_is_not_forwarded_on_a_standby_redirect(cluster: VaultCluster, tmp_path: Path) -> None:
    leader = cluster.leader()
    node = next(node for node in cluster.nodes if node is not leader)
    standby = VaultClient(Connection(node.address, ca_cert=str(cluster.ca_file)), cluster.root_token)
    path = download.SNAPSHOT_API
    with pytest.raises(errors.VaultApiError) as excinfo, standby.download(path, 10) as chunks:
        list(chunks)
    assert excinfo.value.status == 307
    assert f"{node.address}: redirected (HTTP 307) to {leader.address}" in str(excinfo.value)
    assert cluster.root_token not in str(excinfo.value)
    assert standby.for_leader().connection.url == leader.address
    snapshot = download.take_snapshot(standby, tmp_path / "x.snap", 60)
    assert snapshot.manifest["node"] == leader.address


def test_error_names_the_node_that_stays_down(ansible: Ansible, cluster: VaultCluster) -> None:
    dead = f"https://127.0.0.1:{free_port()}"
    nodes = [*cluster.addresses[:2], dead]
    ca = str(cluster.ca_file)
    with pytest.raises(errors.VaultUnreachableError) as excinfo:
        cluster_utils.wait_for([_client(url, ca) for url in nodes], "serving", timeout=1)
    assert "not serving after " in str(excinfo.value)
    assert dead in str(excinfo.value)
    for url in nodes[:2]:
        assert url not in str(excinfo.value)
    without_wait, waited = ansible.run(
        [task("vault_cluster_info"), task("vault_cluster_info", wait_for="serving", wait_timeout=1)],
        ca_cert=ca,
        nodes=nodes,
    )
    assert [node["reachable"] for node in without_wait["nodes"]] == [True, True, False]
    assert waited["error_type"] == "VaultUnreachableError"
    assert dead in waited["msg"]


@pytest.mark.vault
def test_leader_is_found_if_the_listener_redacts_addresses(lab: Lab, ansible: Ansible) -> None:
    cluster = lab.cluster("redacting", nodes=2, awskms=False, start=False)
    for node in cluster.nodes:
        config = json.loads(node.config_file.read_text())
        config["listener"]["tcp"].update(redact_addresses=True, redact_version=True, redact_cluster_name=True)
        node.config_file.write_text(json.dumps(config))
    cluster.start()
    response = cluster.nodes[0].client().sys.initialize(secret_shares=1, secret_threshold=1)
    cluster.unseal_all(response["keys"])
    ca = str(cluster.ca_file)
    state = cluster_utils.wait_for([_client(url, ca) for url in cluster.addresses], "serving", 60)
    leader = cluster.leader()
    assert state.leader_address == leader.address
    [standby] = [node for node in cluster.nodes if node is not leader]
    assert standby.request("GET", "sys/leader").json()["leader_address"] == ""
    assert _client(standby.address, ca).for_leader().connection.url == leader.address
    [info] = ansible.run([task("vault_health_info", url=standby.address, ca_cert=ca)])
    assert (info["serving"], info["leader_address"], info["version"]) == (True, leader.address, None)
    cluster.stop()


@pytest.mark.openbao
def test_redundancy_check_does_not_wait_for_a_permanent_non_voter(lab: Lab) -> None:
    cluster = lab.cluster("non-voter", awskms=False, start=False)
    node = cluster.nodes[-1]
    config = json.loads(node.config_file.read_text())
    config["storage"]["raft"]["retry_join_as_non_voter"] = True
    node.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(shares=1, threshold=1, wait_voters=False)
    ca = str(cluster.ca_file)
    clients = [VaultClient(Connection(url, ca_cert=ca), cluster.root_token) for url in cluster.addresses]
    state = cluster_utils.wait_for(clients, "redundant", timeout=60)
    assert state.autopilot is not None
    assert (len(state.autopilot["voters"]), len(state.peers or [])) == (2, 3)
    cluster.stop()
