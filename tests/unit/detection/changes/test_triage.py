# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that ordinary changes have low severity, and that the hostile counterpart of each one does not."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline, packages
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import logs
from unit.detection.changes.test_packages import md5, write_md5sums
from unit.detection.tree import PASSWD, Tree

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only the files of root can be ordinary changes")

JOB, UNIT = "/etc/cron.d/packaged", "/usr/lib/systemd/system/app.service"
WANTS = "/etc/systemd/system/multi-user.target.wants"


@pytest.fixture
def tree(tmp_path: Path) -> Tree:
    tree = Tree(tmp_path)
    for path in (JOB, UNIT, "/etc/cron.d/own", "/etc/skel/.bashrc", "/usr/sbin/sshd"):
        tree.file(path, "x")
    tree.file(packages.STATUS, f"Package: app\nConffiles:\n {JOB} {md5('x')}\n")
    write_md5sums(tree, "app", {UNIT: "x", "/usr/sbin/sshd": "x"})
    for name in ("old.service", "auditd.service"):
        tree.link(f"{WANTS}/{name}", UNIT)
    return tree


def is_alert(tree: Tree, change: Callable[[Tree], object]) -> bool:
    old = baseline.Baseline(tree.scan_all().items, "", "", packaged=[JOB, UNIT])
    change(tree)
    findings = baseline.compare(old, tree.scan_all(), tree.reader())
    assert findings
    return any(finding.severity not in ("info", "low") for finding in findings)


@pytest.mark.parametrize(
    ("path", "ordinary", "hostile"),
    [
        ("/etc/ssh/sshd_config.d/a.conf", "Port 2222\nPermitRootLogin no\n", "Port 2222\nPermitRootLogin yes\n"),
        ("/etc/apt/apt.conf.d/a", 'APT::Install-Recommends "0";', 'DPkg::Post-Invoke {"x";};'),
        ("/etc/logrotate.d/a", "/var/log/a {\nweekly\n}", "/var/log/a {\nlastaction\nx\nendscript\n}"),
        ("/etc/udev/rules.d/a.rules", 'NAME="eth0"', 'RU\\\nN+="x"'),
        ("/etc/modprobe.d/a.conf", "install usb /bin/false\n", "install usb /bin/false; x\n"),
        ("/etc/sysctl.d/a.conf", "vm.swappiness = 1", "kernel.core_pattern = |/x"),
        ("/etc/sysctl.d/b.conf", "net.ipv4.conf.*.rp_filter = 1", "kernel.core_patter[n] = |/x"),
        ("/etc/ssh/sshd_config.d/b.conf", "Banner /etc/issue.net\n", "Banner /etc/shadow\n"),
        ("/etc/ssh/sshd_config.d/c.conf", "# a \\\nPort 1\n", "\rPermitRootLogin yes\n"),
        ("/etc/nsswitch.conf", "passwd: files systemd\n", "passwd: files x\n"),
        ("/etc/systemd/system/a.service.d/a.conf", "[Service]\nRestart=always\n", "[Service]\nExecStop=/x\n"),
        ("/home/ada/.bashrc", "x", "x; y"),
        ("/etc/passwd", f"{PASSWD}bob:$6$a$b:1001:1001::/:/bin/sh\n", f"{PASSWD}bob:$6$a$b:999:999::/:/bin/sh\n"),
    ],
)
def test_content_decides(tree: Tree, path: str, ordinary: str, hostile: str) -> None:
    assert not is_alert(tree, lambda host: host.file(path, ordinary))
    tree.file(path, PASSWD) if path == "/etc/passwd" else None
    assert is_alert(tree, lambda host: host.file(path, hostile))


def purge(tree: Tree) -> None:
    tree.file(packages.STATUS, "Package: other\n")
    tree.real_path(JOB).unlink()


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (purge, False),
        (lambda tree: tree.real_path(JOB).unlink(), True),
        (lambda tree: tree.real_path("/etc/cron.d/own").unlink(), True),
        (lambda tree: tree.file(f"{JOB}.dpkg-new", "y"), False),
        (lambda tree: tree.file("/etc/cron.d/.own.swp", "y"), False),
        (lambda tree: tree.link("/etc/systemd/system/default.target", UNIT), False),
        (lambda tree: tree.file("/usr/bin/su.dpkg-new", "y", 0o4755), True),
        (lambda tree: tree.link(f"{WANTS}/app.service", UNIT), False),
        (lambda tree: tree.link(f"{WANTS}/app.service", "/opt/app.service"), True),
        (lambda tree: tree.link(f"{WANTS}/gone.service", "/usr/lib/systemd/system/gone.service"), False),
        (lambda tree: tree.real_path(JOB).chmod(0o600), False),
        (lambda tree: tree.real_path(JOB).chmod(0o602), True),
        (lambda tree: tree.real_path(f"{WANTS}/old.service").unlink(), False),
        (lambda tree: tree.real_path(f"{WANTS}/auditd.service").unlink(), True),
        (lambda tree: tree.link("/etc/systemd/system/app.service", "/dev/null"), False),
        (lambda tree: tree.link("/etc/systemd/system/custodes-detection.timer", "/dev/null"), True),
    ],
)
def test_packages_and_units_decide(tree: Tree, change: Callable[[Tree], object], expected: bool) -> None:
    assert is_alert(tree, change) == expected


@pytest.mark.parametrize(
    ("change", "is_confirmed"),
    [
        (lambda _path: None, True),
        (lambda path: path.write_text("y"), False),
        (lambda path: path.chmod(0o757), False),
        (lambda path: os.chown(path, 1000, 0), False),
    ],
)
def test_an_exception_needs_a_packaged_file_of_root(
    tree: Tree, change: Callable[[Path], object], is_confirmed: bool
) -> None:
    change(tree.real_path("/usr/sbin/sshd"))
    confirmed = packages.Database(tree.reader()).confirm([("/usr/sbin/sshd", "a*"), ("/usr/sbin/sshd", "other")])
    assert confirmed == ({("/usr/sbin/sshd", "a*"): "app"} if is_confirmed else {})


@pytest.mark.parametrize(
    ("change", "is_wiped"),
    [
        (lambda log: log.write_text("one\ntwo\nthree\n"), False),
        (lambda log: log.rename(f"{log}.1"), False),
        (lambda log: (shutil.copy(log, f"{log}-20260101"), log.write_text("")), False),
        (lambda log: (Path(f"{log}.1.gz").touch(), log.unlink()), False),
        (lambda log: os.renames(log, log.parent / "old/auth.1.log"), False),
        (lambda log: log.write_text("two\nthree\nfour\n"), True),
        (lambda log: (Path(f"{log}.1").touch(), log.unlink()), True),
    ],
)
def test_a_rotation_is_no_wipe(tree: Tree, change: Callable[[Path], object], is_wiped: bool) -> None:
    log, checkpoints = tree.file("/var/log/auth.log", "one\ntwo\n"), {}
    logs.scan(str(tree.root), checkpoints, 0)
    change(log)
    assert bool(logs.scan(str(tree.root), checkpoints, 1).findings) == is_wiped


SNAP_MOUNT = "/etc/systemd/system/snap-amazon\\x2dssm\\x2dagent-{}.mount"
SNAP_MOUNT_TEXT = """[Unit]
Description=Mount unit for amazon-ssm-agent, revision {0}
After=snapd.mounts-pre.target
Before=snapd.mounts.target

[Mount]
What=/var/lib/snapd/snaps/amazon-ssm-agent_{0}.snap
Where=/snap/amazon-ssm-agent/{0}
Type=squashfs
Options=nodev,ro,x-gdu.hide,x-gvfs-hide
LazyUnmount=yes

[Install]
WantedBy=snapd.mounts.target
WantedBy=multi-user.target
"""
SNAP_SERVICE = "/etc/systemd/system/snap.amazon-ssm-agent.amazon-ssm-agent.service"
SNAP_SERVICE_TEXT = """[Unit]
# Auto-generated, DO NOT EDIT
Description=Service for snap application amazon-ssm-agent.amazon-ssm-agent
Requires=snap-amazon\\x2dssm\\x2dagent-{0}.mount
Wants=network.target
After=snap-amazon\\x2dssm\\x2dagent-{0}.mount network.target snapd.apparmor.service
X-Snappy=yes

[Service]
EnvironmentFile=-/etc/environment
ExecStart=/usr/bin/snap run amazon-ssm-agent
SyslogIdentifier=amazon-ssm-agent.amazon-ssm-agent
Restart=always
WorkingDirectory=/var/snap/amazon-ssm-agent/{0}
TimeoutStopSec=60
Type=simple
KillMode=process

[Install]
WantedBy=multi-user.target
"""


def install_snap(tree: Tree, revision: int, old: str = "", new: str = "") -> None:
    """Simulate snapd, which replaces the units of the earlier revision."""
    for path in tree.real_path("/etc/systemd/system").rglob("snap-*"):
        path.unlink()
    mount = SNAP_MOUNT.format(revision)
    tree.file(mount, SNAP_MOUNT_TEXT.format(revision).replace(old, new))
    tree.file(SNAP_SERVICE, SNAP_SERVICE_TEXT.format(revision).replace(old, new))
    for target in ("multi-user", "snapd.mounts"):
        tree.link(f"/etc/systemd/system/{target}.target.wants/{Path(mount).name}", mount)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("", ""),
        ("Where=/snap/amazon-ssm-agent/2", "Where=/usr/bin"),
        ("/var/lib/snapd/snaps/", "/tmp/"),
        ("nodev,ro", "bind"),
        ("After=snapd.mounts-pre.target", "Wants=backdoor.service"),
        ("Type=simple", "ExecStartPre=/tmp/x"),
        ("Type=simple", "Environment=LD_PRELOAD=/tmp/x"),
        ("snap run amazon-ssm-agent", "snap run --shell amazon-ssm-agent"),
    ],
)
def test_a_refresh_of_a_snap_is_known_by_its_content(tree: Tree, old: str, new: str) -> None:
    install_snap(tree, 1)
    assert is_alert(tree, lambda host: install_snap(host, 2, old, new)) == bool(old)


def test_a_new_service_of_a_snap_is_an_alert(tree: Tree) -> None:
    assert is_alert(tree, lambda host: install_snap(host, 1))
