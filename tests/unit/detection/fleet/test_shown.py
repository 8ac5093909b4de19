# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A row shows what its ID accepts, and equal changes share a row."""

from __future__ import annotations

import base64
import itertools
import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import report, view
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.report import format_report
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from lab.reports import as_text

pytestmark = pytest.mark.slow

KEYS, CRONTAB = "/root/.ssh/authorized_keys", "/var/spool/cron/crontabs/root"
SSHD, PAM = "/etc/ssh/sshd_config", "/etc/pam.d/sshd"
NUMBERS = itertools.count()
STACK = "auth required pam_env.so\nauth required pam_unix.so\n"


def list_keys(*owners):
    return "".join(f"ssh-ed25519 {base64.b64encode(owner.encode()).decode()} {owner}\n" for owner in owners)


def assess(**hosts):
    for host in hosts.values():
        host.scan()
    return view.assess([(name, host.answer()) for name, host in hosts.items()], 1e9, None, "all")


def change(host, path, before, after):
    host.file(path, before)
    host.rebaseline()
    host.file(path, after)
    return host


def find_row(host):
    (row,) = assess(host=host)["findings"]
    return row


def test_the_row_has_the_added_and_the_removed_keys(host):
    old = [f"old-{number}" for number in range(10)]
    row = find_row(change(host, KEYS, list_keys(*old), list_keys(*old[1:], "colleague", "stranger")))
    changes = {(line[0], line.split()[-1]) for line in row["excerpt"]}
    assert (changes, row["caveat"]) == ({("+", "colleague"), ("+", "stranger"), ("-", "old-0")}, "")
    assert "stranger" in format_report(job.load_last_report(host.settings))


def test_a_finding_leads_to_its_runbook(host):
    host.file(KEYS, "")
    host.rebaseline()
    assert report.build_report(assess(host=host), "deploy").next_steps == []
    host.file(KEYS, list_keys("stranger"))
    assert "host-detection-finding.md" in as_text(report.build_report(assess(host=host), "deploy"))


def test_a_row_says_that_it_cannot_show_everything(host):
    assessment = assess(host=change(host, KEYS, "", list_keys(*map(str, range(25)))))
    assert len(assessment["findings"][0]["excerpt"]) == 20
    assert "5 more lines" in as_text(report.build_report(assessment, "deploy"))


@pytest.mark.parametrize(
    ("path", "before", "after", "lines"),
    [
        (
            SSHD,
            "Port 22\nPermitRootLogin no\n",
            "Port 22\nPermitRootLogin yes\n",
            ["@@ at the end", "+ PermitRootLogin yes", "- PermitRootLogin no"],
        ),
        (
            PAM,
            STACK,
            f"auth sufficient pam_permit.so\n{STACK}",
            ["@@ before: auth required pam_env.so", "+ auth sufficient pam_permit.so"],
        ),
        (
            "/root/.bashrc",
            "A=Sesame\nls\n",
            "ls\nnc evil 1\n",
            ["@@ before: ls", "- A=…", "@@ at the end", "+ nc evil 1"],
        ),
        ("/etc/sudoers", "#1999 ALL=ALL\n", "", ["- #1999 ALL=ALL"]),
    ],
)
def test_the_row_has_the_changed_lines(host, path, before, after, lines):
    assert find_row(change(host, path, before, after))["excerpt"] == lines
    assert not any(b"Sesame" in file.read_bytes() for file in host.real_path("/state").iterdir())


@pytest.mark.parametrize(
    ("path", "before", "line"),
    [
        ("/etc/sudoers.d/ops", "ops ALL=/usr/bin/id\n", "ops ALL=!/usr/bin/id\n"),
        (SSHD, "PermitRootLogin no\n", "PermitRootLogin yes\n"),
        ("/etc/systemd/system/app.service", "[Service]\n", "User=nobody\n"),
    ],
)
def test_one_line_at_two_places_has_two_ids(host, path, before, line):
    rows = [find_row(change(host, path, before, after)) for after in (line + before, before + line)]
    assert rows[0]["id"] != rows[1]["id"]


def test_the_next_change_is_compared_with_the_accepted_one(host):
    host.accept(find_row(change(host, SSHD, "Port 22\n", "Port 22\nAllowUsers ada\n"))["id"])
    host.file(SSHD, "Port 22\nAllowUsers ada\nPermitRootLogin yes\n")
    assert find_row(host)["excerpt"] == ["@@ at the end", "+ PermitRootLogin yes"]


@pytest.mark.parametrize("record", ["", "format 1\nnonsense", "format 2\n"])
def test_without_the_earlier_lines_the_row_has_the_whole_file_and_says_so(host, record):
    host.file(SSHD, "Port 22\n")
    change(host, KEYS, list_keys("old"), list_keys("old", "new"))
    file = host.file("/state/lines.txt", record, 0o600)
    row = find_row(host)
    assert (len(row["excerpt"]), bool(row["caveat"])) == (2, True)
    assert (file.read_text() == record) == ("2" in record)


def test_one_cron_task_is_one_row_after_the_odd_crontab(make_host):
    hosts = {name: make_host(name) for name in ("a", "b", "c", "odd")}
    for name, host in hosts.items():
        jobs = f"0 1 * * * backup-of-{name}\n"
        added = "#Ansible: clean\n0 3 * * * clean\n" + ("* * * * * nc evil 1\n" if name == "odd" else "")
        change(host, CRONTAB, jobs, f"# (/tmp/crontab{name} installed on Sun Jan 3)\n{jobs}{added}")
    odd, common = assess(**hosts)["findings"]
    assert (odd["hosts"], common["hosts"], common["excerpt"]) == (["odd"], ["a", "b", "c"], ["+ 0 3 * * * clean"])
    assert [name for name, host in hosts.items() if host.accept(common["id"])] == ["a", "b", "c"]
    assert [name for name, host in hosts.items() if host.scan()] == ["odd"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")
def test_an_account_with_another_number_on_each_host_shares_a_row(make_host):
    hosts = {f"host-{uid}": make_host(str(uid)) for uid in (1001, 1002)}
    for uid, host in enumerate(hosts.values(), 1001):
        host.file("/etc/passwd", f"root:x:0:0::/root:/bin/sh\nada:x:{uid}:{uid}::/home/ada:/bin/sh\n")
        host.file("/etc/group", f"crontab:x:{uid - 900}:\n")
        host.rebaseline()
        os.chown(host.file("/var/spool/cron/crontabs/ada", "@daily job\n", 0o600), uid, uid - 900)
    (row,) = assess(**hosts)["findings"]
    assert "ada:crontab" in row["summary"]


def listen(host, address, port=8080, script="/opt/shop.js"):
    pid = 100 + len(list(host.real_path("/proc").iterdir()))
    host.file("/proc/net/tcp", "  sl  local_address\n")
    host.proc.process(pid, "node", "/usr/bin/node", ["node", script], sockets=[pid])
    host.proc.socket("tcp", (address, port), pid)
    return host


@pytest.mark.parametrize("ports", [(8080, 8080), (40001, 40002)])
def test_a_service_on_the_own_address_of_each_host_is_one_row(make_host, ports):
    hosts = {
        f"web-{number}": listen(make_host(str(number)), f"192.0.2.{number}", port) for number, port in enumerate(ports)
    }
    hosts["open"] = listen(make_host("open"), "0.0.0.0", ports[0])
    wide, own = assess(**hosts)["findings"]
    assert (wide["hosts"], own["hosts"], len(own["subjects"])) == (["open"], ["web-0", "web-1"], 2)
    assert [name for name, host in hosts.items() if host.accept(own["id"]) and not host.scan()] == own["hosts"]


@pytest.mark.parametrize(
    ("address", "script", "is_finding"),
    [("192.0.2.2", "/opt/shop.js", False), ("0.0.0.0", "/opt/shop.js", True), ("192.0.2.1", "/tmp/x.js", True)],
)
def test_an_accepted_listener_allows_only_what_its_row_said(host, address, script, is_finding):
    assert host.accept(find_row(listen(host, "192.0.2.1"))["id"])
    found = listen(host, address, script=script).scan()
    assert any(subject.startswith("tcp") for subject in found) == is_finding


# For each file: its first statement, and additions that all mean something else. Some differ only in a hidden part.
ADDITIONS = {
    KEYS: (list_keys("old"), [list_keys("a"), list_keys("b"), *(f'command="{one}" {list_keys("a")}' for one in "xy")]),
    CRONTAB: ("@daily old\n", ["@daily a\n", "@daily a --token=x1\n", "@daily a --token=y1\n", "A=x\n", "A=y\n"]),
    SSHD: (
        "AllowUsers old\n",
        ["PermitRootLogin yes\n", "Match User a\nPermitRootLogin yes\n", "SetEnv A=x\n", "SetEnv A=y\n"],
    ),
    PAM: ("auth required pam_unix.so\n", ["auth optional pam_a.so key=x\n", "auth optional pam_a.so key=y\n"]),
    "/etc/sudoers": ("root ALL=ALL\n", ["zoe ALL=ALL\n", "#1999 ALL=ALL\n", "#1001 ALL=ALL\n", "#include /x\n"]),
    "/etc/systemd/system/a.service": ("[Service]\n", ["Environment=A=x\n", "Environment=A=y\n", "# a\rExecStop=/x\n"]),
    "/etc/profile": ("umask 022\n", ["A=x\n", "A=y\n", "sh <<E\n# x\nE\n", "sh <<E\n# y\nE\n", "x\0a\n", "x\0b\n"]),
    "/etc/ld.so.conf": ("/usr/lib\n", ["/opt/a\n", "/opt/b\n", "/opt/a\n" * 21, "/opt/a\n" * 20 + "/opt/b\n"]),
    "/etc/modprobe.d/a.conf": ("alias a b\n", ["install a /x\n", "options a key=x\n", "options a key=y\n"]),
}


@st.composite
def draw_changes(draw):
    """Return a path, and for two hosts a meaning with one of its spellings."""
    path = draw(st.sampled_from(sorted(ADDITIONS)))
    first, additions = ADDITIONS[path]
    modes = st.sampled_from([0o644, 0o644, 0o644, 0o664])
    places = st.booleans() if path in (PAM, "/etc/profile") else st.just(False)
    meanings = st.tuples(st.sampled_from(additions), places, modes)
    one = draw(meanings)
    changes = []
    for meaning in (one, draw(st.just(one) | meanings)):
        addition, comes_first, _mode = meaning
        is_binary = "\0" in addition
        header = (
            "" if is_binary else draw(st.sampled_from(["", "\n", "# Written on Monday\n", "# Written on Friday\n\n"]))
        )
        changes.append((meaning, header + (addition + first if comes_first else first + addition)))
    return path, changes


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(drawn=draw_changes())
def test_two_changes_share_a_row_and_an_acceptance_only_if_they_mean_the_same(make_host, drawn):
    path, changes = drawn
    hosts = {}
    for name, ((_addition, _place, mode), content) in zip("ab", changes, strict=True):
        hosts[name] = change(make_host(str(next(NUMBERS))), path, ADDITIONS[path][0], content)
        hosts[name].real_path(path).chmod(mode)
    rows = assess(**hosts)["findings"]
    (own,) = (row for row in rows if "a" in row["hosts"])
    is_same = changes[0][0] == changes[1][0]
    assert ("b" in own["hosts"]) == is_same
    assert bool(hosts["b"].accept(own["id"])) == is_same
    reads_the_same = len({(row["summary"], *row["excerpt"]) for row in rows}) < len(rows)
    assert not reads_the_same or own["caveat"]
