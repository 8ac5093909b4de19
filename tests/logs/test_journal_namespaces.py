# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit ships the namespaces of real journald processes. The test does the work of the systemd unit."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import journal_losses, namespaces, rotation
from lab.log_files import Shipper
from lab.processes import wait_for

pytestmark = pytest.mark.usefixtures("fluent_bit_path")

JOURNALD = Path("/usr/lib/systemd/systemd-journald")


class Host:
    """`root` has the /run and /var/log that each program sees in its mount namespace."""

    def __init__(self, root, stack):
        self.root, self._stack, self.journalds = root, stack, []
        for directory in ("etc", "var/log/journal", Path(namespaces.ENVIRONMENT).parent):
            (root / directory).mkdir(parents=True)
        (root / "etc/machine-id").write_text(Path("/etc/machine-id").read_text())
        mounts = f'mount --bind {root}/run /run && mount --bind {root}/var/log /var/log && exec "$@"'
        self.enter = ["unshare", "--mount", "sh", "-c", mounts, "sh"]

    def start_journald(self, name="", **environment):
        command = [*self.enter, "unshare", "--net", JOURNALD, *filter(None, [name])]
        process = subprocess.Popen(command, env={**os.environ, "SYSTEMD_LOG_TARGET": "null", **environment})
        self.journalds.append(process)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        wait_for("journald", lambda: list(self.root.glob(f"*/log/journal/*{name}/system.journal")))

    def log(self, shipper, name=""):
        line = f"line={len(shipper.written):07}"
        shipper.written.append(line)
        directory = os.open(self.root / "run/systemd" / f"journal.{name}".rstrip("."), os.O_PATH)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
            journal.sendto(f"MESSAGE={line}\n".encode(), f"/proc/self/fd/{directory}/socket")
        os.close(directory)
        journals = f"--file={self.root}/*/log/journal/*/system.journal"
        search = ["journalctl", journals, f"MESSAGE={line}"]
        wait_for("the entry", lambda: line.encode() in subprocess.run(search, capture_output=True, check=False).stdout)
        return line

    def start(self, shipper, command):
        subprocess.run(["sh", "-c", rotation.render_script(shipper.options, str(self.root))], check=True)
        inputs = (self.root / namespaces.ENVIRONMENT).read_text().removeprefix("JOURNAL_NAMESPACES=").split()
        shipper.fluent_bit.command = [*self.enter, *command, *inputs]
        shipper.fluent_bit.launch()
        shipper.fluent_bit.wait_ready()


@pytest.fixture
def host(tmp_path):
    if not JOURNALD.exists() or subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        pytest.skip("The test needs systemd-journald, and the permission to create namespaces.")
    with ExitStack() as stack:
        yield Host(tmp_path / "root", stack)


def test_an_upgrade_and_a_later_namespace_ship_each_line_once(tmp_path, host):
    host.start_journald()
    host.start_journald("app")
    shipper = Shipper(tmp_path, [{"type": "journal"}])
    command = shipper.fluent_bit.command
    section = {"name": "systemd", "db": f"{shipper.storage}/journal.db"}

    def list_unread():
        return [loss.cause for loss in journal_losses.find([section], time.time(), time.time(), str(host.root))]

    # An earlier release has no input for the namespace, and its cursor is past this line.
    shipper.fluent_bit.command = [*host.enter, *command]
    with shipper:
        earlier = host.log(shipper, "app")
        shipper.wait([host.log(shipper)])
        assert earlier not in shipper.lines()
        (cause,) = list_unread()
        assert "namespace app" in cause
        for new in ("", "volatile"):
            shipper.fluent_bit.stop()
            if new:
                # Without a directory in /var, journald uses /run.
                host.start_journald(new, LOGS_DIRECTORY="/proc/absent")
                assert [one.area for one in namespaces.find(str(host.root))] == ["var", "run"]
            for name in ("", "app", new):
                host.log(shipper, name)
            host.start(shipper, command)
            for name in ("", "app", new):
                host.log(shipper, name)
            for output in ("local", "primary", "secondary"):
                shipper.wait(shipper.written, output)
        assert shipper.duplicates() == []
        assert '"NAMESPACE":"volatile"' in shipper.local_file.read_text()
        assert list_unread() == []


def test_read_from_tail_skips_only_the_lines_before_the_first_start(tmp_path, host):
    host.start_journald("app")
    shipper = Shipper(tmp_path, [{"type": "journal", "read_from_tail": True}], "classic")
    command = shipper.fluent_bit.command
    shipper.start = lambda: host.start(shipper, command)
    old = host.log(shipper, "app")
    with shipper:
        shipper.wait([host.log(shipper, "app")])
        shipper.fluent_bit.stop()
        host.start_journald("later")
        unread = [host.log(shipper, name) for name in ("app", "later")]
        shipper.start()
        shipper.wait(unread)
        assert old not in shipper.lines()


@pytest.mark.parametrize("name", ["", "app"])
def test_a_start_reports_that_the_journal_has_removed_unread_entries(tmp_path, host, capfd, name):
    # With this file, the default journal is in /var from the start.
    (host.root / "run/systemd/journal").mkdir(parents=True)
    (host.root / "run/systemd/journal/flushed").touch()
    host.start_journald(name)
    shipper = Shipper(tmp_path, [{"type": "journal"}])
    command = shipper.fluent_bit.command
    shipper.start = lambda: host.start(shipper, command)

    def list_archives():
        return list(host.root.glob("*/log/journal/*/system@*"))

    with shipper:
        for is_vacuumed in (False, True):
            shipper.wait([host.log(shipper, name)])
            shipper.fluent_bit.stop()
            host.log(shipper, name)
            for process in host.journalds:
                process.send_signal(signal.SIGUSR2)
            wait_for("the rotation", lambda count=1 + is_vacuumed: len(list_archives()) == count)
            for archive in list_archives() if is_vacuumed else ():
                archive.unlink()
            shipper.start()
            assert (namespaces.REMOVED in capfd.readouterr().err) is is_vacuumed
