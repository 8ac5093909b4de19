# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Allowlist entries with a script or a unit, with a fake /proc and with real scripts on a loopback connection."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import allowlist
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import listeners, processes
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from unit.detection.proc_tree import ID, Tree

RULE = "process.reverse_shell"
AGENT = "/usr/bin/check_mk_agent"
UNIT = "check-mk-agent@.service"
INSTANCE = "check-mk-agent@7-10.0.0.1:6556-10.0.0.2:41000.service"
CGROUP = f"/system.slice/system-check\\x2dmk\\x2dagent.slice/{INSTANCE}"


class FakeProc(Proc):
    """A fake /proc has no extended attributes, so each socket counts as a network socket."""

    def is_network_socket(self, pid, fd):
        return self.list_open_files(pid).get(fd, "").startswith("socket:")


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path / "proc")


def add(tree, pid, command, connection=500, cgroup=CGROUP, exe=None, **options):
    """Add a process whose standard input and output are a connection."""
    exe = exe or f"/usr/bin/{Path(command[0]).name}"
    sockets = [connection] * 2 if connection else []
    return tree.process(pid, "x", exe, command, cgroup=cgroup, sockets=sockets, **options)


def make_settings(*entries, **config):
    return Settings.from_config({"allow": [{"rule": RULE, "reason": "Ours.", **one} for one in entries], **config}, 0)


def scan(proc, *entries):
    settings = make_settings(*entries)
    view = FakeProc(str(proc.root)) if isinstance(proc, Tree) else proc
    return allowlist.apply(processes.scan(view, settings.processes).findings, settings.allow)


def list_pids(proc, *entries):
    return sorted({pid for finding in scan(proc, *entries) for pid in finding.evidence["pids"]})


@pytest.mark.parametrize(
    "words",
    [
        *("/bin/bash", "bash -eu", "bash -euo pipefail", "bash -O extglob +x --", "bash --noprofile --norc", "dash -"),
        *(
            "busybox sh -e",
            "zsh -f",
            "ksh",
            "tcsh -f",
            "fish --no-config",
            "python3.11 -Es",
            "python3 -W ignore -Xutf8",
        ),
        *("perl -wT", "perl -I /opt/lib -Mstrict", "ruby3.1 -w", "php8.2 -q -d memory_limit=1G -f", "lua5.4"),
        *("node --max-old-space-size=64", "tclsh8.6", "expect -f", "gawk -v a=1 -f"),
    ],
)
def test_script_is_shown_and_allowed(tree, words):
    add(tree, 60, [*words.split(), AGENT, "first"])
    (finding,) = scan(tree)
    assert (finding.severity, finding.evidence["script"], finding.evidence["unit"]) == ("critical", AGENT, UNIT)
    assert scan(tree, {"script": AGENT}) == []
    assert scan(tree, {"script": "/usr/bin/other"}) == [finding]


@pytest.mark.parametrize(
    "words",
    [
        *("bash -c sh {}", "bash -c {}", "bash -ec {}", "bash -s {}", "bash -i -s -- {}", "bash +s {}", "bash -i {}"),
        *("bash --rcfile {}", "bash --init-file {} -i", "bash /opt/other {}", "bash -o {}", "dash -o stdin {}"),
        *("zsh -O other {}", "tcsh -t {}", "fish -C {}", "busybox sh -s {}", "bash {}.old", "bash -- -- {}"),
        *(
            "python3 -c pass {}",
            "python3 -i {}",
            "python3 -m pdb {}",
            "python3 - {}",
            "python3 -W {}",
            "python3 -uc {}",
        ),
        *("perl -e 1 {}", "perl -we1 {}", "perl -I {}", "perl -d {}", "ruby -e 1 {}", "php -r 1 {}", "php -c {}"),
        *("node -e 1 {}", "node --eval=1 {}", "node -r {}", "lua -i {}", "gawk {}", "gawk 1 {}", "gawk -f {} -e 1"),
        "socat - {}",
    ],
)
def test_process_that_only_names_the_script_is_reported(tree, words):
    add(tree, 60, words.format(AGENT).split())
    assert list_pids(tree, {"script": AGENT}) == [60]


def test_title_of_a_process_is_not_its_script(tree):
    add(tree, 60, [AGENT], exe="/usr/bin/bash")
    add(tree, 61, [f"bash {AGENT}"], exe="/usr/bin/bash")
    add(tree, 62, ["bash", AGENT], exe="/tmp/bash")
    assert list_pids(tree, {"rule": "*", "script": AGENT}) == [60, 61, 62]


def test_relative_script_of_a_shell_must_be_open(tree):
    for pid, program in ((60, "bash"), (61, "bash"), (62, "python3")):
        (add(tree, pid, [program, "./check_mk_agent"]) / "cwd").symlink_to("/usr/bin")
    (tree.root / "60/fd/255").symlink_to(AGENT)
    assert list_pids(tree, {"script": AGENT}) == [61]


def test_link_cannot_make_another_file_look_like_the_script(tree, tmp_path):
    for name in ("opt/bin", "other/bin"):
        (tmp_path / name).mkdir(parents=True)
        (tmp_path / name / "../agent").touch()
    (tmp_path / "opt/link").symlink_to("../other/bin")
    for pid, path in ((60, "/opt/bin/../agent"), (61, "/opt/link/../agent")):
        (add(tree, pid, ["bash", path]) / "root").symlink_to(tmp_path)
    assert list_pids(tree, {"script": "/opt/agent"}) == [61]


def test_script_in_another_file_system_needs_its_own_entry(tree):
    add(tree, 60, ["bash", AGENT], cgroup=f"/system.slice/containerd.service/{ID}")
    add(tree, 61, ["bash", AGENT], user=2)
    assert list_pids(tree, {"script": AGENT}, {"unit": "containerd.service"}) == [60, 61]
    assert list_pids(tree, {"script": f"container: {AGENT}"}) == [61]


def test_value_from_the_finding_matches_although_it_looks_like_a_pattern(tree):
    add(tree, 60, ["bash", "/opt/agent [v2]/run"])
    assert scan(tree, {"script": scan(tree)[0].evidence["script"]}) == []


def test_script_covers_the_processes_on_its_connection(tree):
    add(tree, 60, ["bash", AGENT])
    add(tree, 61, ["timeout", "5", "sh"], ppid=60)
    add(tree, 62, ["sh", "-c", "df"], ppid=61)
    add(tree, 63, ["python3", "/usr/lib/plugin"], ppid=62)
    add(tree, 64, ["bash", "-i"], connection=501, ppid=60)
    (add(tree, 65, ["bash"], ppid=60) / "fd/3").symlink_to("socket:[502]")
    add(tree, 66, ["ncat", "-e", "/bin/sh"], connection=None, ppid=60)
    shown = {finding.evidence["pids"][0]: finding.evidence.get("script") for finding in scan(tree)}
    assert shown == {60: AGENT, 62: AGENT, 63: AGENT, 64: None, 65: None, 66: None}
    assert list_pids(tree, {"script": AGENT}) == [64, 65, 66]
    assert list_pids(tree, {"unit": UNIT}) == []


@pytest.mark.parametrize(("connection", "reported"), [(500, []), (501, [61])])
def test_pipe_to_the_network_is_covered_only_on_the_connection_of_the_script(tree, connection, reported):
    add(tree, 60, ["bash", AGENT])
    (add(tree, 61, ["bash"], connection=None, ppid=60) / "fd/0").symlink_to("pipe:[9]")
    relay = add(tree, 62, ["cat"], connection=None, ppid=60)
    (relay / "fd/0").symlink_to(f"socket:[{connection}]")
    (relay / "fd/1").symlink_to("pipe:[9]")
    assert list_pids(tree) == [60, 61]
    assert list_pids(tree, {"script": AGENT}) == reported


@pytest.mark.parametrize("unit", [UNIT, INSTANCE, "check-mk-agent@*.service", "check-mk-*"])
@pytest.mark.parametrize("lines", ["0::{}", "0::{}/child", "4:cpu:/\n1:name=systemd:{}\n0::/"])
def test_unit_is_allowed(tree, unit, lines):
    (add(tree, 60, ["bash", "-c", "agent"]) / "cgroup").write_text(lines.format(CGROUP) + "\n")
    add(tree, 61, ["bash", "-c", "agent"], cgroup="/system.slice/ssh.service")
    (finding,) = scan(tree, {"unit": unit})
    assert (finding.evidence["pids"], finding.evidence["unit"]) == ([61], "ssh.service")


def test_unit_of_a_host_that_is_a_container(tree):
    top = f"/machine.slice/libpod-{ID}.scope/container"
    for pid in (1, 50):
        (tree.root / f"{pid}/cgroup").write_text(f"0::{top}/init.scope\n")
    add(tree, 60, ["bash"], cgroup=top + CGROUP)
    assert scan(tree)[0].evidence["unit"] == UNIT


@pytest.mark.parametrize(
    "parent",
    ["/user.slice/user-33.slice/user@33.service/app.slice", "/system.slice/ci.service", "/system.slice/run-1.scope"],
)
def test_unit_name_that_a_user_can_choose_is_not_allowed(tree, parent):
    add(tree, 60, ["bash"], cgroup=f"{parent}/{INSTANCE}")
    assert list_pids(tree, {"unit": UNIT}, {"unit": "user@.service"}) == [60]


def test_all_fields_of_an_entry_must_match(tree):
    add(tree, 60, ["bash", AGENT], cgroup="/system.slice/xinetd.service")
    add(tree, 61, ["bash", "/opt/other"], cgroup="/system.slice/xinetd.service")
    add(tree, 62, ["bash", AGENT], cgroup="/user.slice/user-33.slice/session-1.scope")
    entry = {"script": AGENT, "unit": "xinetd.service"}
    assert list_pids(tree, entry) == [61, 62]
    assert list_pids(tree, {**entry, "subject": "/usr/bin/dash"}, {**entry, "rule": "process.hidden"}) == [60, 61, 62]


def test_subject_and_fingerprint_are_those_of_earlier_releases(tree):
    add(tree, 60, ["bash", AGENT])
    assert scan(tree)[0].fingerprint == "55c97ec79517b165"
    assert scan(tree, {"subject": "/usr/bin/bash"}) == []
    assert list_pids(tree, {"subject": "*check_mk*"}) == [60]


def test_child_that_exits_during_the_scan_is_not_reported(tree):
    class ExitingProc(FakeProc):
        def read_uid(self, pid):
            if pid == "61":
                shutil.rmtree(tree.root / pid, ignore_errors=True)
            return super().read_uid(pid)

    for entries, reported in (([{"script": AGENT}], []), ([], [60, 61])):
        shutil.rmtree(tree.root / "60", ignore_errors=True)
        add(tree, 60, ["bash", AGENT])
        add(tree, 61, ["sh", "-c", "df"], ppid=60)
        assert list_pids(ExitingProc(str(tree.root)), *entries) == reported


@pytest.mark.parametrize(
    "rule", ["process.temporary_script", "process.server_shell", "process.no_history", "process.miner_arguments"]
)
def test_other_rules_allow_one_script_of_an_interpreter(tree, rule):
    tree.process(59, "nginx", "/usr/sbin/nginx", ["nginx"])
    for pid, script in ((60, "/run/ours"), (61, "/run/other")):
        directory = add(tree, pid, ["bash", script, "--donate-level=1"], connection=None, ppid=59)
        (directory / "environ").write_text("HISTFILE=/dev/null\0")
    findings = scan(tree, {"rule": rule, "script": "/run/ours"})
    assert [finding.evidence["pids"] for finding in findings if finding.rule == rule] == [[61]]
    assert len(findings) == 7


@pytest.mark.parametrize("entry", [{"script": "/opt/ours.py"}, {"unit": "ours.service"}])
def test_listener_of_one_script_is_allowed(tree, entry):
    for pid, name in ((60, "ours"), (61, "other")):
        add(tree, pid, ["python3", f"/opt/{name}.py"], connection=pid, cgroup=f"/system.slice/{name}.service")
        tree.socket("tcp", ("0.0.0.0", 9000 + pid), pid)
    tree.socket("tcp", ("0.0.0.0", 9062), 62)
    general = make_settings({"rule": "listener.*", **entry})
    specific = make_settings(listeners={"allowed": [{"reason": "Ours.", **entry}]})
    for settings in (general, specific):
        findings = listeners.scan(tree.proc(), settings.listeners).findings
        shown = [(finding.evidence["port"], finding.evidence.get("script")) for finding in findings]
        assert shown == [(9061, "/opt/other.py"), (9062, None)]


def test_expired_entry_allows_nothing(tree):
    add(tree, 60, ["bash", AGENT])
    assert list_pids(tree, {"script": AGENT, "expires": "1969-12-31"}) == [60]


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ({"script": "check_mk_agent"}, "absolute path"),
        ({"script": ""}, "absolute path"),
        ({"unit": "check-mk-agent.socket"}, "NAME@.service"),
        ({"unit": ""}, "invalid unit"),
        ({"rule": "persistence.unit", "unit": UNIT}, "use 'subject'"),
        ({"rule": "*", "script": "*"}, "every finding"),
    ],
)
def test_entry_that_cannot_work_is_refused(entry, message):
    with pytest.raises(ConfigError, match=message):
        make_settings(entry)


class SessionProc(Proc):
    """The real /proc limited to the sessions that the test has started."""

    def __init__(self, sessions):
        super().__init__()
        self._sessions = sessions

    def pids(self):
        return [pid for pid in super().pids() if self._get_session(pid) in self._sessions]

    def _get_session(self, pid):
        try:
            return os.getsid(int(pid))
        except OSError:
            return None


@pytest.fixture
def serve():
    """Start a command as inetd does, and wait until it has written a line to its connection."""
    started = []

    def start(*command):
        with socket.create_server(("127.0.0.1", 0)) as server:
            client = socket.create_connection(server.getsockname(), timeout=60)
            with server.accept()[0] as connection:
                process = subprocess.Popen(command, stdin=connection, stdout=connection, start_new_session=True)
        started.append((process, client))
        assert client.recv(1)
        return process.pid

    yield start
    for process, client in started:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        client.close()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "count"),
    [
        ("#!/usr/bin/env bash\n( sh -c 'echo; read line'; true ); true\n", 3),
        ("#!/bin/sh -eu\necho; read line\n", 1),
        (f"#!{os.path.realpath(sys.executable)} -u\nprint(); input()\n", 1),
    ],
    ids=["env with a subshell and a child shell", "options", "python"],
)
def test_real_script_on_a_connection(serve, tmp_path, monkeypatch, text, count):
    # Otherwise, the machine's other processes count as hidden, and are scanned too.
    monkeypatch.setattr(processes.hiding, "list_recent_pids", lambda _proc: [])
    script = tmp_path / "agent"
    script.write_text(text)
    script.chmod(0o700)
    sessions = {serve(script)}
    unrelated = serve("bash", "-c", "echo; read line", script)

    def find(*entries):
        findings = scan(SessionProc({*sessions, unrelated}), *entries)
        shells = [finding for finding in findings if finding.rule == RULE]
        return {pid: finding.evidence.get("script") for finding in shells for pid in finding.evidence["pids"]}

    assert list(find().values()).count(str(script)) == count
    assert find({"script": str(script)}) == {unrelated: None}
