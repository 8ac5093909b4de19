# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading /proc: processes, containers, socket tables, owners, command lines."""

from __future__ import annotations

import ipaddress
import os
import socket
import sys
import threading
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.proc import commands, sockets
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc, parse_container
from hypothesis import given
from hypothesis import strategies as st
from unit.detection.proc_tree import ID, KERNEL_THREAD, Tree, to_hex


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path / "proc")


def test_processes_are_in_ascending_order(tree: Tree) -> None:
    tree.process(7, "a", None)
    tree.process(100, "b", None)
    assert tree.proc().pids() == ["1", "7", "50", "100"]


def test_process_name_cannot_shift_the_fields_of_the_stat_file(tree: Tree) -> None:
    tree.process(9, ") S 1 1 (\n", None, ppid=77, flags=KERNEL_THREAD)
    assert tree.proc().read_stat("9")[1] == b"77"
    assert tree.proc().is_kernel_thread("9")


def test_ancestry_ends_at_a_missing_or_repeated_parent(tree: Tree) -> None:
    assert tree.proc().ancestry() == {"50", "1"}
    (tree.root / "1" / "stat").write_text("1 (x) S 50 1 1 0 -1 0\n")
    assert tree.proc().ancestry() == {"50", "1"}
    (tree.root / "1" / "stat").unlink()
    assert tree.proc().ancestry() == {"50", "1"}
    (tree.root / "self").unlink()
    assert tree.proc().ancestry() == frozenset()


def test_description_of_a_process(tree: Tree) -> None:
    tree.process(8, "nginx", "/usr/sbin/nginx", ["nginx", "-g", "daemon off;"], ppid=1, uid=33)
    assert tree.proc().describe("8") == {
        "ppid": 1,
        "started": "2023-11-14T22:13:25Z",
        "name": "nginx",
        "command": "nginx -g daemon off;",
        "user": "www",
    }
    assert tree.proc().describe("99999") == {}


def test_user_without_a_name_is_shown_as_a_uid(tree: Tree) -> None:
    assert [tree.proc().get_user_name(uid) for uid in (0, 33, 4711)] == ["root", "www", "4711"]
    (tree.root / "users").unlink()
    assert tree.proc().get_user_name(0) == "0"


def test_container_uid_is_not_resolved_to_a_host_user(tree: Tree) -> None:
    tree.process(8, "x", "/x", ["x"], uid=33, cgroup=f"/system.slice/docker-{ID}.scope", inside=5)
    facts = tree.proc().describe("8")
    assert (facts["user"], facts["container"], facts["pid_in_container"]) == ("33", "docker 0123456789ab", 5)
    assert tree.proc().get_path_scope("8") == "container"


def test_container_of_the_scanner_is_treated_as_the_host(tree: Tree) -> None:
    cgroup = f"/system.slice/docker-{ID}.scope"
    (tree.root / "50" / "cgroup").write_text(f"0::{cgroup}\n")
    tree.process(8, "x", "/x", ["x"], cgroup=cgroup)
    assert tree.proc().get_path_scope("8") == ""


def test_user_namespace_has_its_own_paths(tree: Tree) -> None:
    tree.process(8, "x", "/x", ["x"], user=2)
    assert tree.proc().get_path_scope("8") == "user namespace"


@pytest.mark.parametrize(
    ("cgroup", "container"),
    [
        (f"0::/system.slice/docker-{ID}.scope", "docker 0123456789ab"),
        (f"12:cpu:/docker/{ID}\n1:name=systemd:/docker/{ID}", "docker 0123456789ab"),
        (f"0::/machine.slice/libpod-{ID}.scope/container", "libpod 0123456789ab"),
        (f"0::/machine.slice/libpod-payload-{ID}", "libpod-payload 0123456789ab"),
        (f"0::/user.slice/user-1000.slice/user@1000.service/user.slice/libpod-{ID}.scope", ""),
        (
            f"0::/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1a_2b.slice/cri-containerd-{ID}.scope",
            "cri-containerd 0123456789ab",
        ),
        (f"0::/kubepods/besteffort/pod1a-2b/{ID}", "kubepods 0123456789ab"),
        (f"0::/kubepods.slice/kubepods-pod1.slice/crio-{ID}.scope", "crio 0123456789ab"),
        (f"0::/system.slice/containerd.service/default/{ID}", "container 0123456789ab"),
        ("0::/lxc.payload.web1/system.slice/nginx.service", "lxc web1"),
        ("5:devices:/lxc/web1", "lxc web1"),
        ("6:rdma:/\n5:devices:/lxc/web1", "lxc web1"),
        ("0::/machine.slice/systemd-nspawn@deb.service/payload", "machine deb"),
        ("0::/machine.slice/machine-deb.scope", "machine deb"),
        (r"0::/machine.slice/machine-qemu\x2d1\x2dvm.scope", ""),
        (f"0::/machine.slice/libpod-conmon-{ID}.scope", ""),
        (f"0::/system.slice/crio-conmon-{ID}.scope", ""),
        ("0::/system.slice/sshd.service", ""),
        ("0::/", ""),
        ("", ""),
        ("nonsense", ""),
    ],
)
def test_containers_are_identified_by_cgroup(cgroup: str, container: str) -> None:
    assert parse_container(cgroup) == container


def test_process_still_has_a_program_after_its_main_thread_exits(tree: Tree) -> None:
    tree.process(9, "x", None)
    assert tree.proc().find_live_thread("9") is None
    for thread in (9, 10, 11):
        tree.process(f"9/task/{thread}", "x", "/opt/x" if thread == 11 else None)
    assert tree.proc().find_live_thread("9") == "9/task/11"


def test_owners_of_sockets(tree: Tree) -> None:
    tree.process(8, "x", "/x", sockets=[100, 101])
    tree.process(9, "x", "/x", sockets=[101, 102])
    owners = tree.proc().network.find_socket_owners([0, 101, 102, 999])
    assert owners == ({101: "8", 102: "9"}, False, False)


def test_socket_without_an_inode_causes_no_search(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Proc, "pids", None)
    assert tree.proc().network.find_socket_owners([0]) == ({}, False, False)


def test_search_for_owners_is_limited(tree: Tree, monkeypatch: pytest.MonkeyPatch) -> None:
    tree.process(8, "x", "/x", sockets=range(100, 120))
    monkeypatch.setattr("ansible_collections.custodes.security_dr.plugins.module_utils.proc.network.MAX_OPEN_FILES", 5)
    tree.process(9, "x", "/x", sockets=[130])
    owners = tree.proc().network.find_socket_owners([104, 119, 130])
    assert owners.truncated
    assert len(owners.pid_by_inode) < 2
    assert 130 not in owners.pid_by_inode


def test_listeners_of_all_tables(tree: Tree) -> None:
    tree.socket("tcp", ("127.0.0.1", 8125), 1)
    tree.socket("tcp", ("10.0.0.1", 40000), 2, peer=("10.0.0.2", 443))
    tree.socket("tcp6", ("::", 22), 3, uid=33)
    tree.socket("tcp6", ("::ffff:127.0.0.1", 9), 4)
    tree.socket("udp", ("0.0.0.0", 53), 5)
    tree.socket("udp", ("10.0.0.1", 5000), 6, peer=("10.0.0.2", 53))
    tree.socket("udp6", ("fe80::1", 546), 7)
    listeners, problems = tree.proc().network.list_listeners()
    assert problems == []
    assert [
        (sock.protocol, sockets.format_endpoint(sock.address, sock.port), sock.uid, sock.inode) for sock in listeners
    ] == [
        ("tcp", "127.0.0.1:8125", 0, 1),
        ("tcp", "[::]:22", 33, 3),
        ("tcp", "127.0.0.1:9", 0, 4),
        ("udp", "0.0.0.0:53", 0, 5),
        ("udp", "[fe80::1]:546", 0, 7),
    ]
    assert [sock.loopback for sock in listeners] == [True, False, True, False, False]


def test_long_table_is_read_in_chunks(tree: Tree) -> None:
    tree.socket("tcp", ("0.0.0.0", 1000), 1000)
    table = tree.root / "net" / "tcp"
    header, line = table.read_text().splitlines(keepends=True)
    lines = (line.replace(":03E8", f":{port:04X}").replace(" 1000 1 ", f" {port} 1 ") for port in range(1000, 4000))
    table.write_text(header + "".join(lines))
    listeners, _problems = tree.proc().network.list_listeners()
    assert [sock.port for sock in listeners] == list(range(1000, 4000))


def test_reading_stops_after_the_listeners_if_no_ports_are_given() -> None:
    lines = [
        f" 0: {to_hex('10.0.0.1', 99)} {to_hex('0.0.0.0', 0)} {state} 0:0 0:0 0 0 0 {number}\n".encode()
        for number, state in enumerate(("0A", "01", "0A"))
    ]
    listeners, connections = sockets.parse_tcp(
        [b"  sl  local_address rem_address   st tx_queue\n", *lines], frozenset()
    )
    assert [sock.inode for sock in listeners] == [0]
    assert connections == []


def test_only_outgoing_connections_to_the_ports_are_returned(tree: Tree) -> None:
    tree.socket("tcp", ("0.0.0.0", 8080), 1)
    tree.socket("tcp", ("10.0.0.1", 8080), 2, peer=("203.0.113.9", 3333))  # inbound client with source port 3333
    tree.socket("tcp", ("10.0.0.1", 41000), 3, peer=("203.0.113.9", 3333))
    tree.socket("tcp", ("10.0.0.1", 41001), 4, peer=("203.0.113.9", 3333), state="02")
    tree.socket("tcp", ("10.0.0.1", 41002), 5, peer=("203.0.113.9", 3333), state="06")
    tree.socket("tcp", ("10.0.0.1", 41003), 6, peer=("203.0.113.9", 443))
    tree.socket("tcp", ("10.0.0.1", 3333), 7, peer=("203.0.113.9", 443))
    tree.socket("tcp6", ("::1", 41004), 8, peer=("2001:db8::1", 3333))
    tree.socket("tcp6", ("::ffff:10.0.0.1", 41005), 9, peer=("::ffff:198.51.100.1", 3333))
    proc = tree.proc()
    connections, problems = proc.network.list_connections(frozenset((3333,)))
    assert ([sock.inode for sock in connections], problems) == ([3, 4, 8, 9], [])
    assert sockets.format_address(connections[3].peer) == "198.51.100.1"
    (tree.root / "net" / "tcp").unlink()
    assert [sock.port for sock in proc.network.list_listeners()[0]] == [8080], "a scan reads each table only once"


def test_missing_or_unknown_table(tree: Tree) -> None:
    (tree.root / "net" / "tcp6").unlink()
    (tree.root / "net" / "udp6").unlink()
    assert tree.proc().network.list_listeners() == ([], []), "a kernel without IPv6"
    (tree.root / "net" / "tcp").unlink()
    (tree.root / "net" / "udp").write_text("x\n 0: zz:0035 00000000:0000 07 0 0 0 0 0 1 1\n")
    listeners, problems = tree.proc().network.list_listeners()
    assert listeners == []
    assert ["No such file" in problems[0], "expected format" in problems[1]] == [True, True]


def test_table_that_the_kernel_counts_as_empty_is_not_read(tree: Tree) -> None:
    tree.socket("tcp", ("0.0.0.0", 22), 1)
    tree.socket("tcp6", ("::", 22), 2)
    (tree.root / "net" / "sockstat").write_text("sockets: used 9\nTCP: inuse 0 orphan 0\nUDP: inuse 0 mem 0\n")
    (tree.root / "net" / "sockstat6").write_text("TCP6: inuse 05\nUDP6: inuse 10\n")
    assert [sock.inode for sock in tree.proc().network.list_listeners()[0]] == [2]


def test_byte_order_of_the_machine_determines_the_format_of_addresses() -> None:
    assert sockets.parse_address(b"0100007F", little_endian=True) == bytes((127, 0, 0, 1))
    assert sockets.parse_address(b"7F000001", little_endian=False) == bytes((127, 0, 0, 1))
    assert (
        sockets.parse_address(b"B80D0120000000000000000001000000", little_endian=True)
        == ipaddress.ip_address("2001:db8::1").packed
    )
    assert sockets.parse_address(b"0000000000000000FFFF00000100007F", little_endian=True) == bytes((127, 0, 0, 1))


@given(st.ip_addresses())
def test_every_address_is_parsed(address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> None:
    raw = sockets.parse_address(to_hex(str(address), 1).partition(":")[0].encode())
    plain = getattr(address, "ipv4_mapped", None) or address
    assert sockets.format_address(raw) == str(plain)
    assert sockets.is_loopback(raw) == plain.is_loopback


@given(st.lists(st.binary(max_size=200).map(lambda line: line.replace(b"\n", b""))))
def test_any_table_is_parsed_or_rejected(lines: list[bytes]) -> None:
    chunk = b"".join(line + b"\n" for line in [*lines, b" 0: zz:0 zz:0000 0A zz"])
    try:
        listeners, connections = sockets.parse_tcp([chunk], frozenset((3333,)))
    except ValueError:
        return
    assert all(len(sock.address) in (4, 16) for sock in (*listeners, *connections))


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        (b"mysql\0-psesame\0db\0", "mysql -p*** db"),
        (b"mysql\0--password=sesame\0", "mysql --password=***"),
        (b"x\0--password\0se same\0y\0", "x --password *** y"),
        (b"x\0-p\0sesame\0", "x -p ***"),
        (b"mkdir\0-p\0/tmp/.x\0", "mkdir -p /tmp/.x"),
        (b"phoenix\0-pool\0eu.x:4444\0-pass\0sesame\0", "phoenix -pool eu.x:4444 -pass ***"),
        (b"curl\0-u\0ada:sesame\0x\0", "curl -u ada:*** x"),
        (b"sh\0-c\0curl -u ada:sesame x", "sh -c curl -u ada:*** x"),
        (b"docker\0run\0-u\x001000:1000\0", "docker run -u 1000:1000"),
        (b"x\0--db-pass=sesame\0DB_PASS=sesame\0", "x --db-pass=*** DB_PASS=***"),
        (b"redis-server\0--requirepass\0sesame\0", "redis-server --requirepass ***"),
        (b"curl\0https://u:sesame@h/p\0", "curl https://u:***@h/p"),
        (b"git\0clone\0https://ghp_sesame@github.com/x\0", "git clone https://***@github.com/x"),
        (b"x\0stratum+tcp://WALLET.rig:sesame@pool:3333\0", "x stratum+tcp://WALLET.rig:***@pool:3333"),
        (b"x\0stratum+tcp://WALLET.rig@pool:3333\0", "x stratum+tcp://WALLET.rig@pool:3333"),
        (b"java\0-Dspring.password=sesame\0-Xmx1g\0", "java -Dspring.password=*** -Xmx1g"),
        (b"curl\0-H\0Authorization: Bearer sesame\0", "curl -H Authorization: ***"),
        (b"curl\0-H\0X-Vault-Token: sesame\0", "curl -H X-Vault-Token: ***"),
        (
            b"sh\0-c\0mysql --password sesame -psesame db; API_KEY=sesame x",
            "sh -c mysql --password *** -p*** db; API_KEY=*** x",
        ),
        (b'x\0{"token": "sesame"}\0', 'x {"token": ***"}'),
        (b"x\0--auth\0sesame\0--vault-token-file\0/run/token\0", "x --auth *** --vault-token-file /run/token"),
        (b"x\0https://h/p?token=sesame&x=1\0", "x https://h/p?token=***&x=1"),
        (b"", ""),
    ],
)
def test_passwords_in_command_lines_are_masked(command: bytes, shown: str) -> None:
    assert commands.format_command(command) == shown


def test_long_command_line_is_truncated() -> None:
    assert commands.format_command(b"a" * 5000).endswith("…(904 more bytes)")


@pytest.mark.parametrize(
    "piece", [b"passw", b"--password ", b"a.a:", b"x://", b"-p", b"token=", b"\0", b"\xff", b"https://"]
)
def test_masking_is_fast_for_any_command_line(piece: bytes) -> None:
    # The run time is at most quadratic in the 4 KiB input. A faulty pattern would run for minutes.
    assert commands.format_command(piece * (100_000 // len(piece)))


@given(st.lists(st.binary(max_size=30).map(lambda text: text.replace(b"\0", b"")), min_size=2, max_size=8))
def test_arguments_survive_a_join_and_split(given_ones: list[bytes]) -> None:
    command = b"".join(argument + b"\0" for argument in given_ones)
    while given_ones and not given_ones[-1]:
        given_ones.pop()
    if len(given_ones) > 1:
        assert [os.fsencode(sock) for sock in commands.split_arguments(command)] == given_ones


def test_real_proc_contains_this_process() -> None:
    proc, pid = Proc(), str(os.getpid())
    facts = proc.describe(pid)
    assert pid in proc.pids()
    assert {pid, str(os.getppid())} <= proc.ancestry()
    assert facts["ppid"] == os.getppid()
    assert proc.read_uid(pid) == os.geteuid()
    assert Path(proc.read_link(f"{pid}/exe")).name.startswith("python")
    assert proc.read_command(pid).split(b"\0")[1:] == [*map(os.fsencode, sys.orig_argv[1:]), b""]


@pytest.mark.skipif(not Path("/proc/2/stat").exists(), reason="this machine shows no kernel threads")
def test_real_kernel_thread_has_the_flag() -> None:
    assert [Proc().is_kernel_thread(pid) for pid in ("2", str(os.getpid()))] == [True, False]


@pytest.mark.parametrize("family", [socket.AF_INET, socket.AF_INET6])
def test_real_tables_contain_a_listener_and_a_connection(family: int) -> None:
    host = "127.0.0.1" if family == socket.AF_INET else "::1"
    try:
        server = socket.create_server((host, 0), family=family)
    except OSError as error:
        pytest.skip(f"no such network here: {error}")
    with server, socket.create_connection(server.getsockname()[:2]) as client:
        port, inode = server.getsockname()[1], os.fstat(server.fileno()).st_ino
        proc = Proc()
        connections, _problems = proc.network.list_connections(frozenset((port,)))
        assert [sock.inode for sock in connections] == [os.fstat(client.fileno()).st_ino]
        listener = next(sock for sock in proc.network.list_listeners()[0] if sock.inode == inode)
        assert (listener.port, listener.loopback, listener.uid) == (port, True, os.geteuid())
        assert listener in Proc().network.list_listeners()[0], "also found when only listeners are requested"
        assert proc.network.find_socket_owners([inode]).pid_by_inode == {inode: str(os.getpid())}
        assert proc.network.may_have_connections("net")


def test_process_may_exit_at_any_moment() -> None:
    # Threads of this process start and end while the test reads it.
    stop = threading.Event()

    def churn() -> None:
        while not stop.is_set():
            threading.Thread(target=int).start()

    worker = threading.Thread(target=churn)
    worker.start()
    try:
        for _round in range(20):
            Proc().find_live_thread(str(os.getpid()))
    finally:
        stop.set()
        worker.join()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change the owner of a directory")
def test_a_delegated_control_group_is_no_container(tmp_path: Path) -> None:
    cgroup = f"0::/app.service/docker-{ID}.scope"
    (tmp_path / "app.service").mkdir()
    assert parse_container(cgroup, str(tmp_path)) == "docker 0123456789ab"
    os.chown(tmp_path / "app.service", 1000, 1000)
    assert parse_container(cgroup, str(tmp_path)) == ""


def test_a_replaced_program_of_a_sandboxed_service_keeps_its_path(tree: Tree) -> None:
    (tree.process(8, "redis", "/ (deleted)", ["/usr/bin/redis-server *:6379"]) / "ns/mnt").symlink_to("mnt:[2]")
    (tree.root / "1/ns/mnt").symlink_to("mnt:[1]")
    assert tree.proc().read_executable("8") == "/usr/bin/redis-server (deleted)"
