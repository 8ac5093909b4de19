# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit misses a rotation of a real logrotate. It ships the rest, or the account knows the time."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.formats import parse_sections
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import logrotate, rotation_losses
from lab.log_files import Shipper, run_logrotate
from lab.processes import wait_for
from logs.test_rotation import COPYING, RENAMING, configure

pytestmark = pytest.mark.usefixtures("fluent_bit_path")


@pytest.fixture
def config(tmp_path, monkeypatch):
    monkeypatch.setattr(logrotate, "CONFIG", str(tmp_path / "logrotate.conf"))
    return tmp_path / "logrotate.conf"


def ship(tmp_path, files):
    """No path matches a rotated name."""
    return Shipper(tmp_path, [{"type": "files", "path": ",".join(map(str, [*files, tmp_path / "scan*x.log"]))}])


def list_losses(shipper):
    sections = parse_sections(shipper.fluent_bit.config_file.read_text(), "inputs")
    return rotation_losses.find(sections, 0, time.time())


def restart(shipper, tmp_path):
    shipper.fluent_bit.stop()
    shipper.start()
    shipper.wait_for_scan(tmp_path)


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_a_rotation_while_down_is_shipped_once_under_any_name(tmp_path, config, how):
    files = configure(config, {**RENAMING, **COPYING})
    own = tmp_path / "own.log"
    with ship(tmp_path, [*files, own]) as shipper:
        files.append(own)
        shipper.wait([name for file in files for name in shipper.write(file)])
        # After a kill, Fluent Bit may send its last chunk again.
        read = len(shipper.written)
        shipper.wait_for_scan(tmp_path)
        last_chunks = set(shipper.written[read:])
        getattr(shipper.fluent_bit, how)()
        for file in files:
            shipper.write(file)
        run_logrotate(config)
        own.rename(tmp_path / "own.log.old")
        for file in files:
            shipper.write(file)
        shipper.start()
        shipper.wait(shipper.written)
        restart(shipper, tmp_path)
        assert set(shipper.duplicates()) <= last_chunks
        restart(shipper, tmp_path)
        assert not list(shipper.storage.glob("*.unpacked.*"))
        truncated = {str(file) for file in files if file.parent.name == "copytruncate"}
        assert {loss.path for loss in list_losses(shipper)} == truncated


def test_two_rotations_while_down_lose_no_line(tmp_path, config):
    """Fluent Bit has never seen the file in the middle. No rule of logrotate knows own.log."""
    schemes = {**RENAMING, **COPYING}
    files = configure(config, {name: lines for name, lines in schemes.items() if "dateext" not in lines})
    own = tmp_path / "own.log"
    with ship(tmp_path, [*files, own]) as shipper:
        files.append(own)
        shipper.wait([name for file in files for name in shipper.write(file)])
        shipper.fluent_bit.stop()
        for number in range(2):
            for file in files:
                shipper.write(file)
            run_logrotate(config)
            own.rename(tmp_path / f"own.log.{number}")
        for file in files:
            shipper.write(file)
        shipper.start()
        shipper.wait(shipper.written)
        restart(shipper, tmp_path)
        assert shipper.duplicates() == []


def test_the_next_start_ships_what_a_busy_fluent_bit_has_missed(tmp_path, config):
    files = configure(config, {"copytruncate": "copytruncate", "numbered": ""})
    with ship(tmp_path, files) as shipper:
        shipper.wait([name for file in files for name in shipper.write(file)])
        shipper.fluent_bit.pause()
        threads = list(Path(f"/proc/{shipper.fluent_bit.pid}/task").glob("*/status"))
        wait_for("the pause", lambda: all("(stopped)" in thread.read_text() for thread in threads))
        missed = shipper.write(files[0])
        began = time.time()
        run_logrotate(config)
        shipper.fluent_bit.resume()
        shipper.wait([name for file in files for name in shipper.write(file, 1)])
        assert set(missed).isdisjoint(shipper.lines())
        losses = list_losses(shipper)
        assert {loss.path for loss in losses} == set(map(str, files[:2]))
        assert all(loss.latest >= int(began) for loss in losses)

        shipper.fluent_bit.stop()
        # The application has not reopened its file.
        shipper.write(files[2].with_name("app.log.1"))
        assert len(list_losses(shipper)) == 3
        for file in files:
            shipper.write(file)
        run_logrotate(config)
        shipper.start()
        shipper.wait(shipper.written)
        restart(shipper, tmp_path)
        assert shipper.duplicates() == []
        assert {loss.path for loss in list_losses(shipper)} == set(map(str, files[:2]))


@pytest.mark.usefixtures("config")
def test_a_file_that_is_deleted_while_down_is_a_loss(tmp_path):
    log = tmp_path / "app.log"
    with ship(tmp_path, [log]) as shipper:
        shipper.wait(shipper.write(log))
        shipper.fluent_bit.stop()
        assert list_losses(shipper) == []
        shipper.write(log)
        log.unlink()
        deleted = time.time()
        shipper.start()
        (loss,) = list_losses(shipper)
        assert loss.path == str(log)
        assert loss.earliest <= deleted <= loss.latest
