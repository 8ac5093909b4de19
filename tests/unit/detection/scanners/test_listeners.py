# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Listening sockets, compared with the allowlist."""

from __future__ import annotations

import os
import re
import socket
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Finding, Scan
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import listeners
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.listeners import (
    Options,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.signs import get_kind
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.network import Network, Owners
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.sockets import Socket
from unit.detection.proc_tree import ID, Tree

TODAY = "2026-07-01"
NC = "/usr/bin/nc"


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path / "proc")


def make_options(*allowed: dict[str, Any], **kwargs: Any) -> Options:
    return Options.from_config({"allowed": [{"reason": "Ours.", **entry} for entry in allowed], **kwargs}, TODAY)


def scan(tree: Tree, *allowed: dict[str, Any], **kwargs: Any) -> Scan:
    return listeners.scan(tree.proc(), make_options(*allowed, **kwargs))


def scan_single_finding(tree: Tree, *allowed: dict[str, Any], **kwargs: Any) -> Finding:
    result = scan(tree, *allowed, **kwargs)
    assert result.blind_spots == []
    assert len(result.findings) == 1, result.findings
    return result.findings[0]


def test_a_well_known_port_alone_is_not_allowed(tree: Tree) -> None:
    tree.process(60, "nc", NC, sockets=[1])
    tree.socket("tcp", ("0.0.0.0", 22), 1)
    assert scan_single_finding(tree).unless_packaged == ()


def test_a_listener_in_its_own_network_namespace_is_a_finding_outside_of_a_container(tree: Tree) -> None:
    for pid, cgroup in ((60, "/system.slice/x.service"), (61, f"/system.slice/docker-{ID}.scope")):
        tree.process(pid, "nc", NC, sockets=[pid], net=pid, cgroup=cgroup)
        tree.socket("tcp", ("0.0.0.0", 4400 + pid), pid, net=f"{pid}/net")
    # A shell of the host has entered the container's namespace.
    tree.process(62, "sh", "/bin/sh", net=61)
    tree.socket("tcp", ("0.0.0.0", 4461), 61, net="62/net")
    finding = scan_single_finding(tree)
    assert (finding.severity, finding.subject) == ("high", f"tcp 0.0.0.0:4460 network namespace: {NC}")
    assert not scan(tree, {"port": 4460, "program": NC}).findings
    assert not listeners.scan(tree.proc(), make_options(), listeners.list_records(finding)).findings
    assert listeners.scan(tree.proc(), make_options(), [f"tcp *:4460 {NC} (user 0)"]).findings


def test_ipv4_and_ipv6_are_one_finding_that_the_baseline_can_record(tree: Tree) -> None:
    tree.process(60, "nc", NC, sockets=[1, 2])
    tree.socket("tcp", ("0.0.0.0", 4444), 1)
    tree.socket("tcp6", ("::", 4444), 2)
    known = [listeners.get_identity(scan_single_finding(tree).key)]
    assert listeners.scan(tree.proc(), make_options(), known) == Scan([], [])
    tree.socket("tcp", ("0.0.0.0", 4445), 1)
    assert [finding.evidence["port"] for finding in listeners.scan(tree.proc(), make_options(), known).findings] == [
        4445
    ]


@pytest.mark.parametrize(("uid", "defaults", "is_exception"), [(0, True, True), (33, True, False), (0, False, False)])
def test_only_the_sshd_of_root_may_use_any_port(tree: Tree, uid: int, defaults: bool, is_exception: bool) -> None:
    tree.process(60, "sshd", "/usr/sbin/sshd", uid=uid, sockets=[1])
    tree.socket("tcp", ("0.0.0.0", 2222), 1, uid=uid)
    assert ("openssh-server" in scan_single_finding(tree, defaults=defaults).unless_packaged) == is_exception


def test_every_known_listener_is_an_exception_for_its_packages() -> None:
    count = 0
    for path, packages, ports in map(str.split, listeners.KNOWN_LISTENERS.strip().splitlines()):
        assert get_kind(path) not in ("shell", "interpreter", "relay"), path
        for protocol, _slash, port in (entry.partition("/") for entry in ports.split(",")):
            number = int(port.partition("-")[0].replace("*", "") or 1)
            program = re.sub(r"\[(.)[^]]*\]", r"\1", path)
            exception = listeners.find_exception(program, Socket(protocol, bytes(4), number, bytes(4), 0, 0, 1))
            assert exception[1:] == tuple(packages.split(",")), path
            count += 1
    assert count >= 117


@pytest.mark.parametrize(
    ("table", "address", "shown"),
    [("tcp", "0.0.0.0", "0.0.0.0:4444"), ("tcp6", "::", "[::]:4444"), ("tcp6", "2001:db8::1", "[2001:db8::1]:4444")],
)
def test_listener_with_its_process(tree: Tree, table: str, address: str, shown: str) -> None:
    tree.process(60, "nc", NC, ["nc", "-l", "4444"], uid=33, sockets=[500])
    tree.socket(table, (address, 4444), 500, uid=33)
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.severity) == ("listener.unexpected", "high")
    assert finding.subject == f"tcp {shown} {NC}"
    assert finding.key == ("tcp", "*", "4444", NC, "33")
    evidence = finding.evidence
    assert (evidence["pid"], evidence["user"], evidence["command"]) == (60, "www", "nc -l 4444")


@pytest.mark.parametrize(("table", "address"), [("tcp", "127.0.0.53"), ("tcp6", "::1"), ("tcp6", "::ffff:127.0.0.1")])
def test_listener_on_loopback_is_less_severe(tree: Tree, table: str, address: str) -> None:
    tree.socket(table, (address, 4444), 500)
    assert (scan_single_finding(tree).rule, scan_single_finding(tree).severity) == (
        "listener.unexpected_loopback",
        "low",
    )


def test_workers_that_share_a_socket_are_one_finding(tree: Tree) -> None:
    for pid in (60, 61):
        tree.process(pid, "nc", NC, sockets=[500])
    tree.socket("tcp", ("0.0.0.0", 4444), 500)
    first = scan_single_finding(tree)
    assert first.evidence["pid"] == 60
    for pid, inode in ((62, 501), (63, 502)):
        tree.process(pid, "nc", NC, sockets=[inode])
        tree.socket("tcp", ("0.0.0.0", 4444), inode)
    assert scan_single_finding(tree).fingerprint == first.fingerprint


@pytest.mark.parametrize(
    ("entry", "allowed"),
    [
        ({"port": 4444}, True),
        ({"port": "4444"}, True),
        ({"port": "4000-5000"}, True),
        ({"port": "4445-5000"}, False),
        ({"protocol": "tcp"}, True),
        ({"protocol": "udp", "port": 4444}, False),
        ({"address": "10.0.0.1"}, True),
        ({"address": "10.0.0.0/8"}, True),
        ({"address": "10.0.0.9/8"}, True),
        ({"address": "10.0.0.2"}, False),
        ({"address": "0.0.0.0/0"}, True),
        ({"address": "::/0"}, False),
        ({"address": "loopback"}, False),
        ({"user": "www"}, True),
        ({"user": 33}, True),
        ({"user": "33"}, True),
        ({"user": "root"}, False),
        ({"program": NC}, True),
        ({"program": "/usr/bin/*"}, True),
        ({"program": "nc"}, False),
        ({"port": 4444, "user": "root"}, False),
        ({"port": 4444, "program": NC, "user": "www", "protocol": "tcp", "address": "10.0.0.1"}, True),
        ({"port": 4444, "program": "/usr/sbin/sshd"}, False),
    ],
)
def test_entry_applies_only_if_all_its_fields_match(tree: Tree, entry: dict[str, Any], allowed: bool) -> None:
    tree.process(60, "nc", NC, uid=33, sockets=[500])
    tree.socket("tcp", ("10.0.0.1", 4444), 500, uid=33)
    assert bool(scan(tree, entry).findings) != allowed


def test_loopback_can_be_allowed_by_name(tree: Tree) -> None:
    tree.socket("tcp", ("127.0.0.1", 4444), 500)
    tree.socket("tcp6", ("::1", 4444), 501)
    tree.socket("tcp6", ("::", 4445), 502)
    assert scan_single_finding(tree, {"address": "loopback"}).evidence["port"] == 4445


def test_user_matches_the_socket_creator_or_its_current_owner(tree: Tree) -> None:
    tree.process(60, "named", "/usr/sbin/named", uid=33, sockets=[500])
    tree.socket("tcp", ("0.0.0.0", 53), 500, uid=0)
    assert scan(tree, {"user": "www"}).findings == scan(tree, {"user": "root"}).findings == []


@pytest.mark.parametrize("more", [{"cgroup": f"/docker/{ID}"}, {"user": 2}])
def test_same_path_on_another_file_system_does_not_match(tree: Tree, more: dict[str, Any]) -> None:
    tree.process(60, "nginx", "/usr/sbin/nginx", sockets=[500], **more)
    tree.socket("tcp", ("0.0.0.0", 4444), 500)
    assert scan_single_finding(tree, {"program": "/usr/sbin/*"}).evidence["program"].endswith(": /usr/sbin/nginx")
    assert scan(tree, {"program": "*: /usr/sbin/nginx"}).findings == []


def test_updated_program_still_matches(tree: Tree) -> None:
    tree.process(60, "nginx", "/usr/sbin/nginx (deleted)", sockets=[500])
    tree.socket("tcp", ("0.0.0.0", 4444), 500)
    assert scan(tree, {"program": "/usr/sbin/nginx"}).findings == []


def test_ephemeral_udp_client_ports(tree: Tree) -> None:
    tree.socket("udp", ("0.0.0.0", 41000), 500)
    tree.socket("udp6", ("::", 20000), 501)
    assert scan_single_finding(tree).evidence["port"] == 20000
    assert len(scan(tree, udp_ephemeral=True).findings) == 2
    path = tree.root / "sys" / "net" / "ipv4" / "ip_local_port_range"
    path.parent.mkdir(parents=True)
    path.write_text("15000\t25000\n")
    assert scan_single_finding(tree).evidence["port"] == 41000
    path.write_text("")
    assert scan_single_finding(tree).evidence["port"] == 20000


def test_expired_entry_allows_nothing(tree: Tree) -> None:
    tree.socket("tcp", ("0.0.0.0", 4444), 500)
    findings = scan(tree, {"port": 4444, "expires": "2026-06-30"}).findings
    assert [finding.rule for finding in findings] == ["allowlist.expired", "listener.unexpected"]


def test_blind_spots_are_reported(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    (tree.root / "net" / "udp").unlink()
    tree.socket("tcp", ("0.0.0.0", 4444), 500)
    monkeypatch.setattr(Network, "find_socket_owners", lambda *_arguments: Owners({}, True, True))
    result = scan(tree)
    assert result.findings[0].subject == "tcp 0.0.0.0:4444 an unknown program"
    assert [text.partition(" ")[0].rpartition("/")[2] for text in result.blind_spots] == ["udp", "Cannot", "Cannot"]


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ({}, "allows everything"),
        ({"port": 70000}, "port"),
        ({"port": 0}, "greater than 0"),
        ({"port": "9-8"}, "port"),
        ({"port": "http"}, "port"),
        ({"port": "1-2-3"}, "port"),
        ({"port": True}, "port"),
        ({"port": "٣"}, "port"),
        ({"protocol": "sctp"}, "protocol"),
        ({"address": "localhost"}, "address"),
        ({"address": "10.0.0.0/99"}, "address"),
        ({"program": 3}, "program"),
        ({"surprise": 3}, "surprise"),
        ({"port": 22, "reason": ""}, "reason"),
    ],
)
def test_error_identifies_the_invalid_entry(entry: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        make_options(entry)


@pytest.mark.parametrize("family", [socket.AF_INET, socket.AF_INET6])
def test_real_listener_of_this_process(family: int) -> None:
    host = "127.0.0.1" if family == socket.AF_INET else "::1"
    try:
        server = socket.create_server((host, 0), family=family)
    except OSError as error:
        pytest.skip(f"no such network here: {error}")
    with server:
        port = server.getsockname()[1]
        own_findings = [
            finding
            for finding in listeners.scan(Proc(), make_options()).findings
            if finding.evidence.get("port") == port
        ]
        assert [finding.evidence["pid"] for finding in own_findings] == [os.getpid()]
        assert (own_findings[0].rule, own_findings[0].evidence["address"]) == ("listener.unexpected_loopback", host)
        remaining_findings = listeners.scan(Proc(), make_options({"port": port, "address": "loopback"})).findings
        assert [finding for finding in remaining_findings if finding.evidence.get("port") == port] == []


def test_real_udp_socket_of_this_process() -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp_socket:
        udp_socket.bind(("127.0.0.1", 0))
        port = udp_socket.getsockname()[1]
        findings = listeners.scan(Proc(), make_options(udp_ephemeral=True)).findings
        assert [finding.evidence["protocol"] for finding in findings if finding.evidence.get("port") == port] == ["udp"]


@pytest.mark.parametrize("suffix", ["", ".dpkg-new", ".dpkg-tmp", ";5f3a2b1c"])
def test_listener_stays_allowed_after_an_update_replaced_its_program(tree, suffix):
    tree.process(60, "nginx", f"/usr/sbin/nginx{suffix} (deleted)", sockets=[1])
    tree.socket("tcp", ("0.0.0.0", 80), 1)
    assert scan_single_finding(tree).unless_packaged[0] == "/usr/sbin/nginx"
    # Earlier releases showed and recorded the name with the suffix.
    for name in ("/usr/sbin/nginx", f"/usr/sbin/nginx{suffix}"):
        assert scan(tree, {"program": name}).findings == []
        assert listeners.scan(tree.proc(), make_options(), [f"tcp *:80 {name} (user 0)"]).findings == []


@pytest.mark.parametrize(
    ("exe", "user"), [("/opt/x.dpkg-new", 1), ("/opt/x;evil (deleted)", 1), ("/opt/x.dpkg-new (deleted)", 2)]
)
def test_imitation_of_an_update_is_not_allowed(tree, exe, user):
    tree.process(60, "x", exe, sockets=[1], user=user)
    tree.socket("tcp", ("0.0.0.0", 80), 1)
    assert scan_single_finding(tree, {"program": "/opt/x"}).severity == "high"


def scan_service(
    root, known=(), ports=(41000,), command="java -jar /opt/a-1.0.jar", uid=0, table="tcp", address="10.0.0.1"
):
    """Scan a host with one service. Without a command, the kernel has the sockets."""
    tree = Tree(root)
    if command:
        tree.process(60, "x", f"/usr/bin/{command.split()[0]}", command.split(), uid=uid, sockets=ports)
    for port in ports:
        tree.socket(table, (address, port), port, uid=uid)
    return listeners.scan(tree.proc(), make_options(udp_ephemeral=True), known).findings


@pytest.mark.parametrize(
    ("service", "change", "reported"),
    [
        ({}, {}, []),
        ({"table": "udp6", "address": "::"}, {}, []),
        ({"command": ""}, {}, []),
        ({"ports": [8080, 41000]}, {"ports": [8080, 42000]}, []),
        ({"command": "rpc.mountd", "ports": [700, 41000]}, {"ports": [800, 65000]}, []),
        ({}, {"command": "java -Xmx1g -jar /opt/a-1.1.jar"}, []),
        ({"address": "0.0.0.0"}, {"address": "10.0.0.1"}, []),
        ({}, {"command": "java -jar /opt/b.jar"}, [42000]),
        ({"command": "rpc.statd"}, {"command": "nc"}, [42000]),
        ({}, {"uid": 33}, [42000]),
        ({}, {"table": "udp"}, [42000]),
        ({}, {"address": "0.0.0.0"}, [42000]),
        ({"address": "127.0.0.1"}, {"address": "10.0.0.1"}, [42000]),
        ({"ports": [8080]}, {}, [42000]),
        ({}, {"ports": [4444]}, [4444]),
        ({}, {"ports": [41000, 42000]}, [42000]),
        ({}, {"ports": [42000, 43000]}, [43000]),
    ],
)
def test_random_port_may_change_only_for_the_same_listener(tmp_path, service, change, reported):
    before = scan_service(tmp_path / "before", **service)
    known = [record for finding in before for record in listeners.list_records(finding)]
    after = scan_service(tmp_path / "after", known, **{**service, "ports": [42000], **change})
    assert [finding.evidence["port"] for finding in after] == reported


def test_random_port_of_a_released_baseline_may_change(tmp_path):
    assert scan_service(tmp_path, ["tcp *:50000 /usr/bin/java (user 0)"]) == []


def test_unreadable_process_does_not_get_the_random_port_of_the_kernel(tmp_path, monkeypatch):
    monkeypatch.setattr(Network, "find_socket_owners", lambda *_arguments: Owners({}, True, False))
    assert scan_service(tmp_path, ["tcp *:50000 an unknown program (user 0)"])
