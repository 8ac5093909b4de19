# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Suspicious processes, with a fake /proc and with real processes of this machine."""

from __future__ import annotations

import errno
import json
import os
import select
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import allowlist
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Finding, Scan
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import processes
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.processes import Options
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from lab.processes import wait_for
from unit.detection.proc_tree import ID, KERNEL_THREAD, Tree

PEER = ("203.0.113.9", 3333)


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    return Tree(tmp_path / "proc")


def scan(tree: Tree, **config: Any) -> Scan:
    return processes.scan(tree.proc(), Options.from_config(config))


def scan_single_finding(tree: Tree, **config: Any) -> Finding:
    result = scan(tree, **config)
    assert result.blind_spots == []
    assert len(result.findings) == 1, result.findings
    return result.findings[0]


def test_clean_host_has_no_findings(tree: Tree) -> None:
    for pid, comm in ((2, "kthreadd"), (3, "kworker/0:1"), (4, "ksoftirqd/0"), (5, "kswapd0"), (6, "kworker/R-rcu_gp")):
        tree.process(pid, comm, None, ppid=2, flags=KERNEL_THREAD)
    tree.process(60, "(sd-pam)", "/usr/lib/systemd/systemd", ["(sd-pam)"])
    tree.process(61, "sshd", "/usr/sbin/sshd", ["sshd: xmrig [priv]"])
    tree.process(62, "celery", "/usr/bin/python3", ["[celery] worker"])
    tree.process(63, "python3", "/usr/bin/python3", ["[celeryd: a@b:MainProcess] -active-"])
    tree.process(64, "postgres", "/usr/lib/postgresql/bin/postgres", ["postgres: xmrig db [local] idle"])
    tree.process(65, "nginx", "/usr/sbin/nginx", ["nginx: worker process"])
    tree.process(66, "ksmtuned", "/usr/bin/bash", ["/bin/bash", "/usr/sbin/ksmtuned"])
    tree.process(67, "tmpreaper", "/usr/sbin/tmpreaper", ["tmpreaper", "/tmp/x"])
    tree.process(68, "netns", "/usr/bin/netns", ["netns"])
    tree.process(69, "x", "/tmpfiles/x", ["x"])
    tree.process(70, "grep", "/usr/bin/grep", ["grep", "stratum+tcp://pool.example:3333", "x"])
    tree.socket("tcp", ("10.0.0.1", 45700), 9, peer=("10.0.0.2", 5432))
    tree.socket("tcp", ("127.0.0.1", 45701), 10, peer=("127.0.0.1", 3333))
    assert scan(tree) == Scan([], [])


@pytest.mark.parametrize(
    ("comm", "exe", "command"),
    [
        ("xmrig", "/opt/a", ["a"]),
        ("a", "/opt/xmrig", ["a"]),
        ("a", "/opt/a", ["./xmrig", "-c", "x"]),
        ("a", "/opt/a", ["xmrig -c x"]),
        ("ld-linux-x86-64", "/usr/lib/ld-linux-x86-64.so.2", ["ld.so", "--inhibit-cache", "/opt/xmrig"]),
    ],
)
def test_miner_by_name(tree: Tree, comm: str, exe: str, command: list[str]) -> None:
    tree.process(60, comm, exe, command, uid=33)
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.severity, finding.subject) == ("process.miner_name", "low", exe)
    assert finding.key[:3] == ("", exe, "33")
    assert finding.evidence["pids"] == [60]
    assert (finding.evidence["user"], finding.evidence["exe"]) == ("www", exe)


def test_miner_by_its_arguments(tree: Tree) -> None:
    tree.process(60, "nginx", "/usr/sbin/nginx", ["nginx", "-o", "stratum+tcp://h:443", "-p", "sesame"])
    finding = scan_single_finding(tree)
    assert finding.rule == "process.miner_arguments"
    assert finding.evidence["matched"] == "-o stratum+tcp://h:443"
    assert finding.evidence["command"] == "nginx -o stratum+tcp://h:443 -p ***"


def test_arguments_of_scanner_ancestors_are_ignored(tree: Tree) -> None:
    tree.process(49, "sh", "/bin/dash", ["pssh", "stratum+tcp://h:443"], ppid=1)
    shutil.rmtree(tree.root / "50")
    tree.process(50, "custodes", "/usr/bin/python3", ["custodes", "stratum+tcp://h:443"], ppid=49)
    tree.mounts()
    assert scan(tree).findings == []
    tree.process(51, "sh", "/bin/dash", ["pssh", "stratum+tcp://h:443"], ppid=49)
    assert scan_single_finding(tree).evidence["pids"] == [51]


def test_search_tools_are_trusted_by_their_path_on_the_host(tree: Tree) -> None:
    tree.process(60, "grep", "/usr/bin/grep", ["grep", "stratum+tcp://h:443"])
    assert scan(tree).findings == []
    tree.process(61, "grep", "/usr/bin/grep", ["grep", "stratum+tcp://h:443"], user=2)
    assert scan_single_finding(tree).subject == "user namespace: /usr/bin/grep"


def test_identical_processes_are_one_finding_regardless_of_their_ids(tree: Tree) -> None:
    for pid in (60, 61, 62):
        tree.process(pid, "xmrig", "/opt/xmrig", ["xmrig"])
    tree.process(63, "xmrig", "/opt/xmrig", ["xmrig"], uid=33)
    first, second = scan(tree).findings
    assert (first.evidence["pids"], second.evidence["pids"]) == ([60, 61, 62], [63])
    assert first.fingerprint != second.fingerprint
    for pid in (60, 61, 62, 63):
        shutil.rmtree(tree.root / str(pid))
    tree.process(99, "xmrig", "/opt/xmrig", ["xmrig"])
    assert scan_single_finding(tree).fingerprint == first.fingerprint


def test_deleted_program(tree: Tree, tmp_path: Path) -> None:
    tree.process(60, "nginx", "/usr/sbin/nginx (deleted)", ["nginx"])
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.severity) == ("process.deleted_executable", "medium")
    assert finding.subject == "/usr/sbin/nginx (deleted)"


def test_program_in_memory(tree: Tree) -> None:
    tree.process(60, "a", "/memfd:a (deleted)", ["a"])
    assert (scan_single_finding(tree).rule, scan_single_finding(tree).severity) == (
        "process.memfd_executable",
        "critical",
    )


@pytest.mark.parametrize(
    ("uid", "parent", "uptime", "severity"),
    [
        (0, "/usr/bin/crun", 10, "low"),
        (33, "/usr/bin/crun", 10, "critical"),
        (0, "/home/ada/crun", 10, "critical"),
        (0, "/usr/bin/bash", 10, "critical"),
        (0, "/usr/bin/crun", 900, "critical"),
    ],
)
def test_only_a_starting_runtime_may_run_from_memory(
    tree: Tree, uid: int, parent: str, uptime: int, severity: str
) -> None:
    (tree.root / "uptime").write_text(f"{uptime} 0")
    tree.process(59, "parent", parent, ["parent"])
    tree.process(60, "runc:[2:INIT]", "/memfd:runc_cloned:/proc/self/exe (deleted)", ["runc"], ppid=59, uid=uid)
    assert scan_single_finding(tree).severity == severity


@pytest.mark.parametrize(("name", "arguments"), [("/tmp/ddgs", []), ("/opt/claymore", ["-o", "a.pool.example:3333"])])
def test_a_second_sign_confirms_the_name_of_a_miner(tree: Tree, name: str, arguments: list[str]) -> None:
    tree.process(60, "a", name, ["a", *arguments])
    assert ("process.miner_name", "critical") in {(one.rule, one.severity) for one in scan(tree).findings}


def test_two_miners_under_one_interpreter_are_two_findings(tree: Tree) -> None:
    for pid in (60, 61):
        tree.process(pid, "python3", "/usr/bin/python3", ["python3", f"/opt/{pid}.py", "--donate-level", "1"])
    assert len({finding.fingerprint for finding in scan(tree).findings}) == 2


def test_kernel_threads_of_this_host_define_the_imitated_names(tree: Tree) -> None:
    tree.process(60, "zfs_flush3", "/opt/a", ["a"])
    assert scan(tree).findings == []
    (tree.process(2, "kthreadd", None, flags=0x200000) / "task/2").mkdir()
    (tree.root / "2/task/2/children").write_text("3 ")
    tree.process(3, "zfs_flush0", None, ppid=2, flags=0x200000)
    assert scan_single_finding(tree).rule == "process.kernel_thread_imitation"


def add_kernel(tree, children):
    (tree.process(2, "kthreadd", None, flags=KERNEL_THREAD) / "task/2").mkdir()
    (tree.root / "2/task/2/children").write_text(children)
    tree.process(3, "kworker/u8:0", None, ppid=2, flags=KERNEL_THREAD)


@pytest.mark.parametrize("parent", [2, 3])
@pytest.mark.parametrize(
    ("name", "exe"),
    [
        ("none", "/ (deleted)"),
        ("bpfilter_umh", "/ (deleted)"),
        ("bpfilter_umh", "/bpfilter_umh"),
        ("bpfilter_umh", "/bpfilter_umh (deleted)"),
        ("bpf_preload", "/bpf_preload (deleted)"),
    ],
)
def test_program_inside_the_kernel_is_no_finding(tree, name, exe, parent):
    add_kernel(tree, "3 60")
    for directory in (tree.root / "1", tree.process(60, name, exe, [name], ppid=parent)):
        (directory / "ns/mnt").symlink_to("mnt:[1]")
    assert scan(tree) == Scan([], [])


@pytest.mark.parametrize(
    ("exe", "options", "rule"),
    [
        ("/bpfilter_umh (deleted)", {"ppid": 1}, "process.deleted_executable"),
        ("/bpfilter_umh (deleted)", {"ppid": 59}, "process.deleted_executable"),
        ("/bpfilter_umh (deleted)", {"ppid": 2, "uid": 33}, "process.deleted_executable"),
        ("/opt/bpfilter_umh (deleted)", {"ppid": 2}, "process.deleted_executable"),
        ("/tmp/bpfilter_umh", {"ppid": 2}, "process.temporary_executable"),
        ("/memfd:bpfilter_umh (deleted)", {"ppid": 2}, "process.memfd_executable"),
    ],
)
def test_name_or_parent_alone_does_not_make_a_program_part_of_the_kernel(tree, exe, options, rule):
    add_kernel(tree, "3 60")
    tree.process(59, "kthreadd", None)
    tree.process(60, "bpfilter_umh", exe, ["bpfilter_umh"], **options)
    assert scan_single_finding(tree).rule == rule


def test_deleted_file_of_the_root_file_system_is_reported_although_the_kernel_started_it(tree):
    class OneDiskProc(Proc):
        def stat(self, pid, name):
            return tree.root.stat()

    add_kernel(tree, "3 60")
    tree.process(60, "x", "/x (deleted)", ["x"], ppid=2)
    (finding,) = processes.scan(OneDiskProc(str(tree.root)), Options.from_config({})).findings
    assert finding.rule == "process.deleted_executable"


def test_only_the_names_of_programs_inside_the_kernel_are_reserved(tree):
    add_kernel(tree, "3 60 61")
    tree.process(60, "modprobe", "/usr/bin/kmod", ["/sbin/modprobe", "-q"], ppid=2)
    tree.process(61, "bpfilter_umh", "/bpfilter_umh", ["bpfilter_umh"], ppid=2)
    tree.process(62, "modprobe", "/usr/bin/kmod", ["modprobe"])
    tree.process(63, "bpfilter_umh", "/opt/a", ["bpfilter_umh"])
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.evidence["pids"]) == ("process.kernel_thread_imitation", [63])


def test_legitimate_programs_of_a_public_list_cause_only_three_alerts(tree: Tree) -> None:
    lines = (Path(__file__).parents[1] / "legitimate_programs.txt").read_text().splitlines()
    programs = [line.split("\t") for line in lines if not line.startswith("#")]
    for pid, (exe, name) in enumerate(programs, 100):
        tree.process(pid, name, exe, [exe], ppid=99 if exe.startswith("/tmp/go-build") else 1)
    tree.process(99, "go", "/usr/lib/go/bin/go", ["go", "run"])
    tree.mounts("22 1 0:5 / /tmp/.mount_jetbraK3pQzX ro,nosuid - fuse.squashfuse squashfuse ro")
    assert len(programs) >= 300
    alerts = {one.subject.rpartition("/")[2] for one in scan(tree).findings if one.severity not in ("info", "low")}
    # Only their names distinguish these three programs in /tmp from malware.
    assert alerts == {"___go_build_main_go", "ollama_llama_server", "terraform"}


@pytest.mark.parametrize("directory", ["/tmp", "/var/tmp", "/dev/shm", "/run/user/1000", "/dev/shm/.x"])
def test_program_in_a_temporary_directory(tree: Tree, directory: str) -> None:
    tree.process(60, "a", f"{directory}/a", ["a"])
    assert (scan_single_finding(tree).rule, scan_single_finding(tree).severity) == (
        "process.temporary_executable",
        "high",
    )


def test_program_in_a_temporary_directory_started_by_the_loader(tree: Tree) -> None:
    tree.process(60, "ld-musl", "/lib/ld-musl-x86_64.so.1", ["ld", "--library-path", "/lib", "/tmp/a"])
    finding = scan_single_finding(tree)
    assert finding.rule == "process.temporary_executable"
    assert finding.evidence["matched"] == "/tmp/a"


@pytest.mark.parametrize(
    ("rule", "exe", "severity"),
    [
        ("process.temporary_executable", "/tmp/a", "medium"),
        ("process.deleted_executable", "/a (deleted)", "low"),
        ("process.miner_name", "/xmrig", "low"),
    ],
)
def test_path_in_a_container_is_less_severe(tree: Tree, rule: str, exe: str, severity: str) -> None:
    for pid, first in ((60, "a"), (61, "b")):
        cgroup = f"/kubepods/burstable/pod1/{first}{ID[1:]}"
        tree.process(pid, "a", exe, ["a"], uid=33, cgroup=cgroup, inside=7)
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.severity) == (rule, severity)
    assert finding.subject == f"container: {exe}"
    assert finding.key[:3] == ("container", exe, "33")
    assert finding.evidence["containers"] == ["kubepods a123456789ab", "kubepods b123456789ab"]
    assert (finding.evidence["user"], finding.evidence["pid_in_container"]) == ("33", 7)


@pytest.mark.parametrize(
    "name",
    [
        *("[kworker/0:1]", "kworker/u8:2-events", "ksoftirqd/0", "[kthreadd]", "kswapd0", " [netns]"),
        *("[ata_sff]", "[loop0]", "[md0_raid1]", "[psimon]", "[kdmflush/253:0]", "[vhost-42]"),
    ],
)
@pytest.mark.parametrize("as_title", [False, True])
def test_imitation_of_a_kernel_thread(tree: Tree, name: str, as_title: bool) -> None:
    tree.process(60, "a" if as_title else name[:15], "/usr/bin/perl", [name if as_title else "a"])
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.subject) == ("process.kernel_thread_imitation", "/usr/bin/perl")


def test_starting_program_is_not_mistaken_for_a_fake_kernel_thread(tree: Tree) -> None:
    """The scan reads the name a second time."""

    class RenamingProc(Proc):
        asked = 0

        def read(self, name: str, size: int = 4096) -> bytes:
            if name == "60/comm":
                self.asked += 1
                return b"kworker/u8:1\n" if self.asked == 1 else b"modprobe\n"
            return super().read(name, size)

    tree.process(60, "kworker/u8:1", "/usr/bin/kmod", ["modprobe"])
    assert processes.scan(RenamingProc(str(tree.root)), Options.from_config({})).findings == []


def test_process_is_scanned_through_another_thread_after_its_main_thread_exits(tree: Tree) -> None:
    tree.process(60, "a", None)
    tree.process("60/task/60", "a", None)
    tree.process("60/task/61", "a", "/opt/xmrig", ["a"])
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.evidence["pids"]) == ("process.miner_name", [60])


def test_mount_that_hides_a_process(tree: Tree) -> None:
    tree.mounts(
        "22 1 0:5 / /proc rw shared:5 - proc proc rw",
        "23 22 0:9 / /proc/sys/fs/binfmt_misc rw - autofs systemd-1 rw",
        "90 22 8:1 /home/x/empty /proc/4711 rw - ext4 /dev/sda1 rw",
        "91 22 8:1 /home/x/empty /proc/4712 rw - ext4 /dev/sda1 rw",
    )
    finding = scan_single_finding(tree)
    assert (finding.rule, finding.key) == ("process.hidden", ("/home/x/empty",))
    assert finding.evidence["mount_points"] == ["/proc/4711", "/proc/4712"]


def test_connection_to_a_pool(tree: Tree) -> None:
    tree.process(60, "a", "/opt/a", ["a"], sockets=[500, 501], uid=33)
    tree.socket("tcp", ("10.0.0.1", 41000), 500, peer=PEER)
    tree.socket("tcp6", ("2001:db8::5", 41001), 501, peer=("2001:db8::1", 14444), state="02")
    findings = scan(tree).findings
    assert {(one.rule, one.severity, one.subject) for one in findings} == {
        ("process.pool_connection", "high", "/opt/a")
    }
    assert [one.evidence["peers"] for one in findings] == [["203.0.113.9:3333"], ["[2001:db8::1]:14444"]]


def test_connection_to_a_private_address_is_less_severe(tree: Tree) -> None:
    tree.process(60, "a", "/opt/a", ["a"], sockets=[500, 501])
    tree.socket("tcp", ("10.0.0.1", 41000), 500, peer=("10.1.2.3", 4444))
    assert scan_single_finding(tree).severity == "medium"
    tree.socket("tcp", ("10.0.0.1", 41001), 501, peer=PEER)
    assert [finding.severity for finding in scan(tree).findings] == ["medium", "high"]


def test_connection_without_a_process(tree: Tree) -> None:
    tree.socket("tcp", ("10.0.0.1", 41000), 500, peer=PEER, uid=33)
    finding = scan_single_finding(tree)
    assert (finding.subject, finding.evidence["user"]) == ("203.0.113.9:3333", "www")


def test_additional_ports(tree: Tree) -> None:
    tree.socket("tcp", ("10.0.0.1", 41000), 500, peer=("203.0.113.9", 8444))
    assert scan(tree).findings == []
    assert scan_single_finding(tree, pool_ports=[8444]).rule == "process.pool_connection"
    assert scan(tree, defaults=False).findings == []


def test_connection_from_a_container(tree: Tree) -> None:
    cgroup = f"/system.slice/docker-{ID}.scope"
    tree.process(60, "a", "/a", ["a"], sockets=[500], net=2, cgroup=cgroup)
    tree.process(61, "a", "/b", ["a"], net=2, cgroup=cgroup)
    tree.socket("tcp", ("172.17.0.2", 41000), 500, peer=PEER, net="60/net")
    assert (scan_single_finding(tree).subject, scan_single_finding(tree).evidence["container"]) == (
        "container: /a",
        "docker 0123456789ab",
    )
    counter = "Tcp: RtoAlgorithm RtoMin\nTcp: 1 200 120000 -1 5 0 0 0 {} 9\n"
    (tree.root / "60" / "net" / "snmp").write_text(counter.format(1))
    assert scan_single_finding(tree).subject == "container: /a"
    (tree.root / "60" / "net" / "snmp").write_text(counter.format(0))
    assert scan(tree).findings == [], "a network namespace without connections is skipped"


def test_limit_of_network_namespaces_is_reported(tree: Tree) -> None:
    for number in (2, 3):
        tree.process(60 + number, "a", "/a", ["a"], net=number)
    assert "network_namespaces" in scan(tree, network_namespaces=1).blind_spots[0]
    assert scan(tree, network_namespaces=2).blind_spots == []


def test_hostile_names_stay_on_one_line_and_hide_nothing(tree: Tree) -> None:
    hostile = b'\xff\n\x1b[2J"\\'
    tree.process(
        60, b"xmrig\n\x1b[31m\xff", b"/opt/".decode() + os.fsdecode(hostile) + "xmrig", [hostile, b"a" * 100_000]
    )
    tree.process(61, ") R 2 (", "/opt/" + os.fsdecode(hostile), [b"y" * 100_000, b"--donate-level"])
    findings = scan(tree).findings
    assert [finding.rule for finding in findings] == ["process.miner_name", "process.miner_arguments"]
    for finding in findings:
        text = json.dumps(finding._asdict(), ensure_ascii=False)
        assert text.isprintable()
        assert len(text) < 4000
        text.encode()


@pytest.mark.parametrize("command", [[b"y" * 3_000_000, "--donate-level"], ["y"] * 10_001, [b"y " * 10_001]])
def test_oversized_command_line_is_reported(tree: Tree, command: list[str | bytes]) -> None:
    tree.process(60, "a", "/opt/a", command)
    result = scan(tree)
    assert result.findings == []
    (blind_spot,) = result.blind_spots
    assert "/opt/a" in blind_spot
    tree.process(61, "a", "/opt/a", [*["y"] * 9_000, "--donate-level=1"])
    assert [finding.rule for finding in scan(tree).findings] == ["process.miner_arguments"]


def test_blind_spots_are_reported(tree: Tree, tmp_path: Path) -> None:
    assert "cannot be listed" in processes.scan(Proc(str(tmp_path / "none")), Options.from_config({})).blind_spots[0]
    shutil.rmtree(tree.root / "1")
    (tree.root / "net" / "tcp").unlink()
    (tree.root / "50" / "mountinfo").unlink()
    blind_spots = scan(tree).blind_spots
    assert ["Process 1 is hidden" in blind_spots[0], "net/tcp" in blind_spots[1], "mountinfo" in blind_spots[2]] == [
        True,
        True,
        True,
    ]


def test_other_checks_run_if_the_program_path_is_too_long_to_read(tree: Tree) -> None:
    class LongPathProc(Proc):
        def read_link(self, name: str) -> str:
            if name == "60/exe":
                raise OSError(errno.ENAMETOOLONG, "File name too long")
            return super().read_link(name)

    tree.process(60, "app", "/opt/x", ["app", "--donate-level", "1"])
    result = processes.scan(LongPathProc(str(tree.root)), Options.from_config({}))
    assert [(finding.rule, finding.subject) for finding in result.findings] == [
        ("process.miner_arguments", "process named app"),
    ]
    (blind_spot,) = result.blind_spots
    assert "process named app" in blind_spot


def test_missing_permission_is_reported_once(tree: Tree) -> None:
    class DeniedProc(Proc):
        def read_link(self, name: str) -> str:
            if name.endswith("/exe"):
                raise PermissionError(13, "Permission denied")
            return super().read_link(name)

    tree.process(60, "xmrig", "/opt/x", ["x"])
    tree.process(61, "kworker/0:1", None, flags=KERNEL_THREAD)
    tree.process(62, "kworker/0:1", "/opt/x", ["x"])
    result = processes.scan(DeniedProc(str(tree.root)), Options.from_config({}))
    assert [(finding.rule, finding.subject, finding.evidence["pids"]) for finding in result.findings] == [
        ("process.miner_name", "process named xmrig", [60]),
        ("process.kernel_thread_imitation", "process named kworker/0:1", [62]),
    ]
    (blind_spot,) = result.blind_spots
    assert "CAP_SYS_PTRACE" in blind_spot


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ({"miner_names": [3]}, "miner_names"),
        ({"miner_names": [" "]}, "miner_names"),
        ({"pool_ports": [0]}, "pool_ports"),
        ({"pool_ports": ["3333"]}, "pool_ports"),
        ({"pool_ports": [True]}, "pool_ports"),
        ({"pool_names": "x"}, "pool_names"),
        ({"temporary_directories": ["x"]}, "temporary_directories"),
        ({"network_namespaces": 0}, "network_namespaces"),
        ({"surprise": 1}, "surprise"),
    ],
)
def test_error_identifies_the_invalid_option(config: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        Options.from_config(config)


# Real processes.


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Callable[..., int]]:
    children = []

    def start_process(arguments: Sequence[str | bytes], **options: Any) -> int:
        """Start a program and wait until it prints a line (Python programs) or has replaced Python (all others)."""
        process = subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **options)
        children.append(process)
        assert process.stdout
        if "-c" in arguments:
            assert select.select([process.stdout], [], [], 20)[0], "the process did not start"
            assert os.read(process.stdout.fileno(), 1)
        else:
            # Popen returns when the kernel closes its pipe, slightly before the new program's arguments are visible.
            wait_for("it has its arguments", lambda: bool(Path(f"/proc/{process.pid}/cmdline").read_bytes()), 20)
        return process.pid

    yield start_process
    for process in children:
        process.kill()
        process.communicate()


class SingleProcessProc(Proc):
    """The real /proc limited to one process, because a machine may run hundreds of others."""

    def __init__(self, pid: int) -> None:
        super().__init__()
        self._pid = pid

    def pids(self) -> list[str]:
        return [str(self._pid)]


def is_about_this_python(finding: Finding) -> bool:
    """A Python in ~/.pyenv or ~/.cache really is in a hidden directory."""
    python = os.path.realpath(sys.executable)
    return "/." in python and (finding.rule, finding.subject) == ("process.unusual_executable", python)


def scan_process(pid: int) -> dict[str, Finding]:
    result = processes.scan(SingleProcessProc(pid), Options.from_config({}))
    findings = [finding for finding in result.findings if not is_about_this_python(finding)]
    return {finding.rule: finding for finding in findings if pid in finding.evidence.get("pids", ())}


def copy_sleep_binary(path: Path) -> Path:
    shutil.copy(shutil.which("sleep") or "/bin/sleep", path)
    return path


WAIT = "import os; os.write(1, b'.'); os.read(0, 1)"
RENAMED = "import ctypes; ctypes.CDLL(None).prctl(15, b'[kworker/0:1]', 0, 0, 0); " + WAIT
IN_MEMORY = f"""
import ctypes, os
fd = ctypes.CDLL(None).memfd_create(b"evil\\n\\x1b[2J", 0)
os.write(fd, open({str(Path(sys.executable).resolve())!r}, "rb").read())
os.execve(fd, ["innocent", "-c", {WAIT!r}], dict(os.environ, PYTHONHOME={sys.base_prefix!r}))
"""


def test_real_miner_by_its_file_name(start: Callable[..., int], tmp_path: Path) -> None:
    pid = start([copy_sleep_binary(tmp_path / "xmrig"), "60"])
    rules = scan_process(pid)
    assert rules["process.miner_name"].subject == str(tmp_path / "xmrig")
    assert ("process.temporary_executable" in rules) == str(tmp_path).startswith(("/tmp/", "/dev/shm/"))


def test_real_miner_by_its_first_argument(start: Callable[..., int]) -> None:
    pid = start([b"xmrig\xff\n\x1b[2J", "60"], executable=shutil.which("sleep"))
    assert set(scan_process(pid)) == {"process.miner_name"}


def test_real_miner_by_its_arguments(start: Callable[..., int]) -> None:
    pid = start([sys.executable, "-c", WAIT, "x" * 100_000, "-o", "stratum+tcp://h:443"])
    assert set(scan_process(pid)) == {"process.miner_arguments"}


def test_real_deleted_program(start: Callable[..., int], tmp_path: Path) -> None:
    program = copy_sleep_binary(tmp_path / "x")
    pid = start([program, "60"])
    program.unlink()
    assert "process.deleted_executable" in scan_process(pid)


def test_real_program_in_memory(start: Callable[..., int]) -> None:
    pid = start([sys.executable, "-c", IN_MEMORY])
    rules = scan_process(pid)
    assert set(rules) == {"process.memfd_executable"}
    assert rules["process.memfd_executable"].subject == "/memfd:evil\\x0a\\x1b[2J (deleted)"


def test_real_program_with_the_name_of_a_kernel_thread(start: Callable[..., int]) -> None:
    pid = start([sys.executable, "-c", RENAMED])
    assert set(scan_process(pid)) == {"process.kernel_thread_imitation"}
    pid = start(["[kworker/u8:3]", "60"], executable=shutil.which("sleep"))
    assert set(scan_process(pid)) == {"process.kernel_thread_imitation"}


@pytest.mark.slow
def test_real_process_after_its_main_thread_exits(start: Callable[..., int]) -> None:
    code = (
        "import ctypes, threading, time; "
        f"threading.Thread(target=lambda: (time.sleep(1), exec({WAIT!r}, {{}}))).start(); "
        "ctypes.CDLL(None).pthread_exit(None)"
    )
    pid = start([sys.executable, "-c", code, "--donate-level=1"])
    assert Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    assert set(scan_process(pid)) == {"process.miner_arguments"}


def test_real_test_processes_have_no_findings(start: Callable[..., int]) -> None:
    pid = start([sys.executable, "-c", WAIT])
    assert scan_process(pid) == {}
    full_scan = processes.scan(Proc(), Options.from_config({}))
    own = [one for one in full_scan.findings if {pid, os.getpid()} & set(one.evidence.get("pids", ()))]
    # In a clone below /tmp, .venv/bin/pytest really is a temporary script.
    assert [one for one in own if one.rule != "process.temporary_script" and not is_about_this_python(one)] == []


@pytest.mark.parametrize(
    ("program", "command", "rules"),
    [
        ("/usr/bin/ncat", ["x", "-e", "/bin/sh"], {"process.reverse_shell"}),
        ("/usr/bin/nc.openbsd", ["x", "-c"], set()),
        ("/usr/bin/less", ["x", "stratum+tcp://pool.example:3333"], set()),
        ("/usr/bin/xmrig", ["x"], {"process.miner_name"}),
    ],
)
def test_rules_recognize_a_program_that_an_update_replaced(tree, program, command, rules):
    tree.process(60, "x", f"{program};5f3a2b1c (deleted)", command)
    assert {finding.rule for finding in scan(tree).findings} == {"process.deleted_executable", *rules}


@pytest.mark.parametrize(("program", "is_allowed"), [("/opt/.app/x", True), ("/tmp/x", False)])
def test_allowlist_follows_an_update_only_where_packages_install(tree, program, is_allowed):
    tree.process(60, "x", f"{program}.dpkg-new (deleted)", ["x"])
    remaining = allowlist.apply(scan(tree).findings, [{"rule": "process.*", "subject": program}])
    assert len(remaining) == (0 if is_allowed else 2)


def start_bundle(tree, pid, exe, directory, parent_exe=None, inherited=""):
    """Simulate PyInstaller's bootloader, its child, and a program that the child has started."""
    (tree.process(pid, "borg", parent_exe or exe, ["borg"]) / "environ").write_text(f"LD_LIBRARY_PATH={inherited}\0")
    for child, path in ((pid + 1, exe), (pid + 2, "/usr/bin/ssh")):
        (tree.process(child, "x", path, ["x"], child - 1) / "environ").write_text(f"LD_LIBRARY_PATH={directory}\0")


def write_program(path, content=b"MEI\x0c\x0b\x0a\x0b\x0e"):
    path.write_bytes(bytes(100_000) + content + bytes(3000))
    return str(path)


def list_hijacks(tree):
    return [finding for finding in scan(tree).findings if finding.rule == "process.library_hijack"]


def test_pyinstaller_program_is_one_low_finding_for_all_starts(tree, tmp_path):
    borg = write_program(tmp_path / "borg")
    start_bundle(tree, 60, borg, "/tmp/_MEIa1B2c3")
    (first,) = list_hijacks(tree)
    start_bundle(tree, 55, borg, "/tmp/_MEIx7Y8z9")
    (second,) = list_hijacks(tree)
    assert (second.severity, second.fingerprint) == ("low", first.fingerprint)
    start_bundle(tree, 70, write_program(tmp_path / "other"), "/tmp/_MEIq4R5s6")
    assert len(list_hijacks(tree)) == 2


@pytest.mark.parametrize("case", ["no archive", "other parent", "inherited", "second directory"])
def test_directory_that_pyinstaller_has_not_set_stays_high(tree, tmp_path, case):
    exe = write_program(tmp_path / "x", b"") if case == "no archive" else write_program(tmp_path / "x")
    directory = "/tmp/_MEIa1B2c3"
    start_bundle(
        tree,
        60,
        exe,
        f"{directory}:/tmp/lib" if case == "second directory" else directory,
        "/usr/bin/bash" if case == "other parent" else None,
        directory if case == "inherited" else "",
    )
    high = [finding.subject for finding in list_hijacks(tree) if finding.severity == "high"]
    assert high == ["/tmp/lib" if case == "second directory" else directory]


@pytest.mark.parametrize("exe", ["/tmp/a", "/var/tmp/a", "/dev/shm/a (deleted)"])
@pytest.mark.parametrize(
    ("age", "cpu", "severity"), [(300, 290, "high"), (90000, 7200, "high"), (9000, 60, "medium"), (3, 3, "medium")]
)
def test_temporary_program_in_a_container_is_high_if_it_is_busy(tree, exe, age, cpu, severity):
    ticks = os.sysconf("SC_CLK_TCK")
    tree.process(60, "a", exe, cgroup=f"/docker/{ID}")
    stat = tree.process(61, "a", exe, cgroup=f"/docker/{ID}") / "stat"
    fields = stat.read_text().split()
    fields[13], fields[21] = str(cpu * ticks), "0"
    stat.write_text(" ".join(fields))
    (tree.root / "uptime").write_text(f"{age} 0")
    findings = processes.scan(tree.proc(), Options.from_config({})).findings
    assert [one.severity for one in findings if one.rule == "process.temporary_executable"] == [severity]
