# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit misses a rotation of a real logrotate. It ships the rest, or the account knows the time."""

from __future__ import annotations

import os
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.local_copy import parse_line
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import long_lines
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.formats import parse_sections
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import logrotate, resume, rotation_losses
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


def list_losses(shipper, *, with_compressions=False):
    """Each immediate compression may lose lines, and only one test is about that."""
    sections = parse_sections(shipper.fluent_bit.config_file.read_text(), "inputs")
    losses = rotation_losses.find(sections, 0, time.time())
    return [loss for loss in losses if with_compressions or "without delaycompress" not in loss.cause]


def list_paths(shipper):
    return {loss.cause.partition(" ")[0] for loss in list_losses(shipper)}


def let_a_second_pass():
    """The age of a file is the evidence, and no call can set its birth or its change time."""
    time.sleep(1.2)


def pause(shipper):
    shipper.fluent_bit.pause()
    threads = list(Path(f"/proc/{shipper.fluent_bit.pid}/task").glob("*/status"))
    wait_for("the pause", lambda: all("(stopped)" in thread.read_text() for thread in threads))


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
        assert list_paths(shipper) == truncated


@pytest.mark.parametrize(("end", "cause"), [("", "without delaycompress"), ("no break", "before Fluent Bit had read")])
def test_an_immediate_compression_is_named(tmp_path, config, end, cause):
    log, delayed = configure(config, {"compress": "compress", "delayed": RENAMING["delaycompress"]})[::2]
    with ship(tmp_path, [log, delayed]) as shipper, log.open("a", buffering=1) as program:
        shipper.wait([*shipper.write(log), *shipper.write(delayed)])
        program.write(end)
        program.flush()
        shipper.wait_for_scan(tmp_path)
        run_logrotate(config)
        wait_for("the loss is named", lambda: list_losses(shipper, with_compressions=True))
        (loss,) = list_losses(shipper, with_compressions=True)
        assert loss.cause.startswith(f"{log}.1.gz ")
        assert cause in loss.cause


def test_a_line_that_waits_for_its_break_is_named(tmp_path, config):
    log = configure(config, {"delaycompress": RENAMING["delaycompress"]})[0]
    with ship(tmp_path, [log]) as shipper:
        shipper.wait(shipper.write(log))
        with log.open("a") as program:
            program.write("no break")
        assert list_paths(shipper) == set()
        os.utime(log, (time.time() - 100,) * 2)
        assert list_paths(shipper) == {str(log)}


def test_the_account_tells_a_cut_line_from_a_long_one(tmp_path, config):
    log = configure(config, {"delaycompress": RENAMING["delaycompress"]})[0]
    with ship(tmp_path, [log]) as shipper:
        for text in ("x" * 190_000, "x" * 200 * 1024, "\u20ac" * 70 * 1024, "password=a " + "x" * 300 * 1024):
            shipper.write(log, 1, f"{text} ")
        shipper.wait(shipper.write(log, 1))
        records = [parse_line(line).parse() for line in shipper.local_file.read_bytes().splitlines(keepends=True)]
    assert [long_lines.is_cut(record) for record in records] == [False, True, True, True, False]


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
            own.touch()
            let_a_second_pass()
        for file in files:
            shipper.write(file)
        shipper.start()
        shipper.wait(shipper.written)
        restart(shipper, tmp_path)
        assert shipper.duplicates() == []
        assert list_paths(shipper) == {str(file) for file in files if file.parent.name == "copytruncate"}


@pytest.mark.parametrize("scheme", ["delaycompress", "compress"])
def test_a_rotation_just_before_a_downtime_and_one_in_it_ship_each_line_once(tmp_path, config, scheme):
    """All files have the same bytes before a position. On ext4, the last file also gets the inode of the first."""
    log = configure(config, {scheme: {**RENAMING, **COPYING}[scheme]})[0]

    def write(count):
        names = [f"line={len(shipper.written) + number:07}" for number in range(count)]
        shipper.written += names
        with log.open("a") as file:
            file.writelines(f"{name} {'z' * 80}\n" for name in names)
        return names

    with ship(tmp_path, [log]) as shipper:
        for number in range(3):
            if number:
                run_logrotate(config)
                shipper.wait(write(10))
                restart(shipper, tmp_path)
            shipper.wait(write(20))
            run_logrotate(config)
            shipper.wait(write(20))
            shipper.fluent_bit.stop()
            write(20)
            run_logrotate(config)
            write(70)
            shipper.start()
            shipper.wait(shipper.written)
            restart(shipper, tmp_path)
        assert shipper.duplicates() == []
        assert list_losses(shipper) == []


def test_a_file_that_a_stalled_fluent_bit_has_never_seen_is_named(tmp_path, config):
    schemes = {name: {**RENAMING, **COPYING}[name] for name in ("numbered", "delaycompress", "compress", "renamecopy")}
    files = configure(config, schemes)[::2]
    with ship(tmp_path, files) as shipper:
        for _ in range(2):
            shipper.wait([name for file in files for name in shipper.write(file, 5)])
            run_logrotate(config)
        shipper.wait([name for file in files for name in shipper.write(file, 5)])
        assert list_losses(shipper) == []
        pause(shipper)
        run_logrotate(config)
        unseen = [name for file in files for name in shipper.write(file, 7)]
        run_logrotate(config)
        shipper.fluent_bit.resume()
        shipper.wait([name for file in files for name in shipper.write(file)])
        assert set(unseen).isdisjoint(shipper.lines())
        # The copy of renamecopy looks like that of the directive copy.
        assert {Path(path).parent for path in list_paths(shipper)} == {file.parent for file in files[:-1]}


def test_a_new_file_does_not_get_the_position_of_a_closed_one_with_its_inode(tmp_path):
    """Simulated: the event names the inode of the new file, as if the file system had reused it."""
    log = tmp_path / "app.log"
    resume.main(str(tmp_path / "tail"), '{"paths": [], "excluded": [], "rules": []}')
    log.write_text("line\n")
    found = []
    for closed_at in (time.time() - 5, time.time() + 5):
        with closing(sqlite3.connect(tmp_path / "tail.db")) as database:
            database.text_factory = bytes
            row = [f"{log}.1", log.stat().st_ino, resume.CLOSED, closed_at, closed_at]
            database.execute("INSERT INTO custodes_events VALUES (1, ?, ?, 5, 0, 5, 1, ?, ?, ?)", row)
            found.append(len(resume.list_closed(database, resume.Directories())))
    assert found == [0, 1]


def test_a_new_file_that_logrotate_may_have_pushed_out_while_down_is_named(tmp_path, config):
    files = configure(config, {"full": "rotate 1\nnocreate", "roomy": "rotate 3\nnocreate"})[::2]
    for file in files:
        file.unlink()
    config.write_text(f"missingok\n{config.read_text()}")
    with ship(tmp_path, files) as shipper:
        shipper.fluent_bit.stop()
        for _ in range(2):
            for file in files:
                shipper.write(file)
            run_logrotate(config)
        unread = [name for file in files for name in shipper.write(file)]
        shipper.start()
        shipper.wait(unread)
        assert list_paths(shipper) == {str(files[0])}


def test_the_next_start_ships_what_a_busy_fluent_bit_has_missed(tmp_path, config):
    files = configure(config, {"copytruncate": "copytruncate", "numbered": ""})
    with ship(tmp_path, files) as shipper:
        shipper.wait([name for file in files for name in shipper.write(file)])
        pause(shipper)
        missed = shipper.write(files[0])
        began = time.time()
        run_logrotate(config)
        shipper.fluent_bit.resume()
        shipper.wait([name for file in files for name in shipper.write(file, 1)])
        assert set(missed).isdisjoint(shipper.lines())
        losses = list_losses(shipper)
        assert list_paths(shipper) == set(map(str, files[:2]))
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
        assert list_paths(shipper) == set(map(str, files[:2]))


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
        assert list_paths(shipper) == {str(log)}
        assert loss.earliest <= deleted <= loss.latest


def test_a_file_that_came_and_went_while_down_is_named(tmp_path, config):
    """Each directory is one way in which the file between two rotations disappears."""
    schemes = {"removed": "", "beyond_count": "rotate 1", "packed": "rotate 1\ncompress", "was_empty": "rotate 1"}
    by_rule = configure(config, schemes)[::2]
    names = ("deleted", "moved_out", "odd_name", "no_successor", "overwritten")
    own = {name: tmp_path / name / "app.log" for name in names}
    wildcards = {name: tmp_path / name / "*.log" for name in ("job_deleted", "job_renamed")}
    absent = tmp_path / "absent" / "app.log"
    absent.parent.mkdir()
    with ship(tmp_path, [*by_rule, *own.values(), *wildcards.values(), absent]) as shipper:
        files = [*by_rule[:-1], *own.values(), *(path.with_name("app.log") for path in wildcards.values())]
        shipper.wait([name for file in files for name in shipper.write(file)])
        shipper.fluent_bit.stop()
        began = time.time()
        overwritten = own.pop("overwritten")
        overwritten.write_text("")
        shipper.write(overwritten, 10)
        for _ in range(2):
            for file in by_rule:
                shipper.write(file, 4)
            run_logrotate(config)
        by_rule[0].with_name("app.log.1").unlink()
        for file in own.values():
            file.rename(file.with_name("app.log.1"))
            shipper.write(file)
        own["odd_name"].rename(own["odd_name"].with_name("app.log.previous"))
        shipper.write(own["odd_name"])
        jobs = [*(path.with_name("job.log") for path in wildcards.values()), absent]
        for file in jobs:
            shipper.write(file)
        let_a_second_pass()
        for file in (own["deleted"], own["no_successor"], jobs[0], absent):
            file.unlink()
        own["moved_out"].rename(tmp_path / "elsewhere")
        jobs[1].rename(jobs[1].with_name("job.log.done"))
        shipper.write(own["deleted"])
        shipper.write(own["moved_out"])
        ended = time.time()
        shipper.start()
        shipper.wait_for_scan(tmp_path)
        expected = [*by_rule, *own.values(), overwritten, wildcards["job_deleted"], jobs[1], absent]
        assert list_paths(shipper) == set(map(str, expected))
        losses = list_losses(shipper)
        assert all(loss.earliest <= began and ended <= loss.latest for loss in losses)
        restart(shipper, tmp_path)
        assert list_losses(shipper) == losses


def test_ordinary_changes_are_no_loss(tmp_path, config):
    slow = "sharedscripts\nlastaction\nsleep 0.1; rm {}/logs/cleaned/app.log.9\nendscript"
    schemes = {
        "lazy": "nocreate",
        "cleaned": slow.format(tmp_path),
        "quiet": "compress",
        "delayed": RENAMING["delaycompress"],
    }
    files = configure(config, schemes)[::2]
    files[1].with_name("app.log.9").touch()
    jobs, later = tmp_path / "jobs", tmp_path / "later"
    with ship(tmp_path, [*(file.with_name("*.log") for file in files), jobs / "*.log", later / "*.log"]) as shipper:
        shipper.wait([name for file in (*files, jobs / "a.log") for name in shipper.write(file)])
        # Fluent Bit runs, and changes its database no more.
        shipper.write(jobs / "notes.txt")
        let_a_second_pass()
        (jobs / "notes.txt").unlink()
        beats = ("fluentbit_filter_drop_records_total", "grep.0")
        before = shipper.fluent_bit.count(*beats)
        wait_for("a heartbeat", lambda: shipper.fluent_bit.count(*beats) > before)
        shipper.fluent_bit.kill()
        # Simulated: the last line is an hour old.
        os.utime(files[2], (time.time() - 3600,) * 2)
        run_logrotate(config)
        later.mkdir()
        let_a_second_pass()
        unread = [name for file in files for name in shipper.write(file)]
        shipper.start()
        shipper.wait(unread)
        shipper.fluent_bit.stop()
        shipper.write(jobs / "b.log")
        let_a_second_pass()
        unread = shipper.write(jobs / "b.log")
        shipper.start()
        shipper.wait(unread)
        assert list_losses(shipper) == []


@pytest.mark.usefixtures("config")
def test_the_events_of_a_newer_release_are_neither_read_nor_changed(tmp_path):
    with ship(tmp_path, [tmp_path / "app.log"]) as shipper:
        shipper.fluent_bit.stop()
    (path,) = shipper.storage.glob("tail-*.db")
    with closing(sqlite3.connect(path)) as database, database:
        assert database.execute("UPDATE custodes_format SET format = 2 WHERE format = 1").rowcount == 1
    before = path.read_bytes()
    with pytest.raises(SystemExit):
        resume.main(str(path.with_suffix("")), '{"paths": [], "excluded": [], "rules": []}')
    assert path.read_bytes() == before
    (text,) = rotation_losses.describe([{"name": "tail", "db": str(path)}], 0, 1)
    assert "format 2" in text
