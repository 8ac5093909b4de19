# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real logrotate rotates the files of a real Fluent Bit. Each line arrives once."""

from __future__ import annotations

import lzma
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import logrotate, rotation
from lab.log_files import Shipper, run_logrotate

pytestmark = pytest.mark.usefixtures("fluent_bit_path")

RENAMING = {
    "numbered": "",
    "start": "start 9",
    "dated": "dateext",
    "hourly": "dateext\nhourly",
    "extension": "dateext\nextension .log",
    "other_extension": "extension .txt",
    "dateformat": "dateext\ndateformat = .%Y-%m-%d_%H%M%S\nextension .log",
    "seconds": "dateext\ndateformat -%V-%s",
    "addextension": "addextension .log",
    "addextension_new": "addextension .old",
    "delaycompress": "compress\ndelaycompress",
    "olddir": "olddir ../old\ncreateolddir",
}
COPYING = {
    "compress": "compress",
    "compress_dated": "compress\ndateext\nextension .log",
    "compressext": "compress\ncompressext .GZ",
    "copytruncate": "copytruncate",
    "copy": "copy",
    "renamecopy": "renamecopy",
}


@pytest.fixture
def config(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(logrotate, "CONFIG", str(tmp_path / "logrotate.conf"))
    return tmp_path / "logrotate.conf"


def configure(config: Path, schemes: dict[str, str]) -> list[Path]:
    """Write one included file for each scheme, and return the log files."""
    included, files = config.with_name("logrotate.d"), []
    included.mkdir()
    config.write_text(f"rotate 3\ncreate\ndateext\ninclude {included}\ncompress\n")
    for name, directives in schemes.items():
        directory = config.parent / "logs" / name
        directory.mkdir(parents=True)
        reset = "" if "dateext" in directives else "nodateext"
        script = "postrotate\n# }\nextension=.wrong; { true; }\nendscript"
        (included / name).write_text(
            f'"{directory}/app.log"\n{directory}/web*.txt {{\n{reset}\n{directives}\n{script}\n}}\n'
        )
        (included / f"{name}.dpkg-old").write_text(f"{directory}/own.log {{\nextension .log\n}}\n")
        files += [directory / "app.log", directory / "web.txt"]
    for file in files:
        file.touch()
    for file in (config, *included.iterdir()):
        file.chmod(0o644)
    return files


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_rotation_duplicates_no_line(tmp_path: Path, config: Path, config_format: str) -> None:
    files = configure(config, {**RENAMING, **COPYING})
    with Shipper(tmp_path, [{"type": "files", "path": f"{tmp_path}/logs/*/*"}], config_format) as shipper:
        for _ in range(2):
            for file in files:
                shipper.write(file)
                # The application writes dated files of its own.
                shipper.write(file.with_name("own-20260101.log"))
            shipper.wait(shipper.written)
            run_logrotate(config)
            # logrotate does not rotate a file twice to the same date.
            for included in config.with_name("logrotate.d").iterdir():
                if "nodateext" not in included.read_text():
                    included.unlink()
            shipper.wait_for_scan(files[0].parent)
        # When Fluent Bit stops, it forgets its position in the renamed files.
        shipper.fluent_bit.stop()
        shipper.start()
        shipper.wait_for_scan(files[0].parent)
        assert shipper.duplicates() == []


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_rotation_while_fluent_bit_is_down_loses_no_line(tmp_path: Path, config: Path, how: str) -> None:
    files = configure(config, {**RENAMING, **COPYING})
    with Shipper(tmp_path, [{"type": "files", "path": f"{tmp_path}/logs/*/*"}]) as shipper:
        before = {file: shipper.write(file) for file in files}
        shipper.wait_for_scan(files[0].parent)
        shipper.wait(shipper.written)
        getattr(shipper.fluent_bit, how)()
        for file in files:
            shipper.write(file)
        run_logrotate(config)
        for file in files:
            shipper.write(file)
        shipper.start()
        shipper.wait(shipper.written)
        shipper.wait_for_scan(files[0].parent)
        assert {name for file in files for name in before[file]}.isdisjoint(shipper.duplicates())
        assert not list(shipper.storage.glob("*.rotated.*"))
        duplicates = shipper.lines()
        shipper.fluent_bit.stop()
        shipper.start()
        shipper.wait_for_scan(files[0].parent)
        assert all(shipper.lines()[name] == count for name, count in duplicates.items())


def test_a_renamed_file_is_read_to_its_end(tmp_path: Path, config: Path) -> None:
    """Fluent Bit is far behind, and the application writes to the renamed file for a while."""
    log, _ = configure(config, {"extension": RENAMING["extension"]})
    with Shipper(tmp_path, [{"type": "files", "path": f"{log.parent}/*.log"}]) as shipper:
        shipper.wait(shipper.write(log))
        shipper.fluent_bit.pause()
        shipper.write(log, 50_000)
        run_logrotate(config)
        shipper.fluent_bit.resume()
        (renamed,) = log.parent.glob("app-*.log")
        # By default, Fluent Bit closes a renamed file within ten seconds, which are two heartbeats.
        end = shipper.fluent_bit.count("fluentbit_input_records_total", "heartbeat") + 4
        while shipper.fluent_bit.count("fluentbit_input_records_total", "heartbeat") < end:
            shipper.wait(shipper.write(renamed))
        shipper.wait(shipper.written)
        assert shipper.duplicates() == []


@pytest.mark.usefixtures("config")
def test_a_reused_inode_is_read_from_its_start(tmp_path: Path) -> None:
    """The test simulates the reuse, which a file system does not promise: it empties the file, and renames it."""
    old = tmp_path / "logs/old.log"
    with Shipper(tmp_path, [{"type": "files", "path": f"{old.parent}/*.log"}]) as shipper:
        shipper.wait(shipper.write(old))
        shipper.fluent_bit.stop()
        old.write_text("")
        shipper.write(old.rename(old.with_name("new.log")), 10)
        shipper.start()
        shipper.wait(shipper.written)
        assert shipper.duplicates() == []


@pytest.mark.usefixtures("config")
def test_one_input_reads_a_file_once_and_skips_archives(tmp_path: Path) -> None:
    log = tmp_path / "logs/app.log"
    log.parent.mkdir()
    log.touch()
    log.with_name("current").symlink_to(log)
    log.with_name("old.xz").write_bytes(lzma.compress(b"archived") + b"\n")
    with Shipper(tmp_path, [{"type": "files", "path": f"{log},{log.parent}/*"}]) as shipper:
        shipper.write(log)
        shipper.wait_for_scan(log.parent)
        assert shipper.lines() == dict.fromkeys(shipper.written, 1)
        assert "old.xz" not in shipper.local_file.read_text(errors="replace")


@pytest.mark.usefixtures("config")
@pytest.mark.parametrize("name", ["a.log.gz", "a.log.Gz"])
def test_a_link_with_a_gzip_name_hides_no_file(tmp_path: Path, name: str) -> None:
    log = tmp_path / "logs/victim.log"
    shipper = Shipper(tmp_path, [{"type": "files", "path": f"{log.parent}/*.log*"}])
    shipper.write(log)
    log.with_name(name).symlink_to(log)
    with shipper:
        shipper.wait_for_scan(log.parent)
        assert shipper.lines() == dict.fromkeys(shipper.written, 1)


@pytest.mark.usefixtures("config")
def test_an_edited_path_ships_no_line_again(tmp_path: Path) -> None:
    log = tmp_path / "logs/app.log"
    with Shipper(tmp_path, [{"type": "files", "path": str(log)}]) as first:
        first.wait(first.write(log))
        first.fluent_bit.stop()
    first.write(log)
    inputs = [{"type": "files", "path": f"{log.parent}/*.log"}]
    options, _ = rotation.keep_positions({**first.options, "inputs": inputs}, fluent_bit.render(first.options, "yaml"))
    with Shipper(tmp_path, options["inputs"]) as second:
        second.wait(first.written)
        assert second.duplicates() == []


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_an_audit_log_may_appear_later_and_keeps_its_hmacs(tmp_path: Path, config: Path, config_format: str) -> None:
    file = tmp_path / "later/audit.log"
    hmac = f"hmac-sha256:{'0a' * 32}"
    entry = f'{{"client_token":"{hmac}","password":"hush-hush","secret_id":"{hmac}x"}} '
    inputs = [{"type": "files", "path": str(file), "content": "vault_audit"}]
    with Shipper(tmp_path, inputs, config_format, redact=["all"]) as shipper:
        shipper.wait(shipper.write(file, prefix=entry))
        shipper.fluent_bit.stop()
        shipper.write(file)
        file.rename(file.with_name("audit.log.1"))
        shipper.write(file)
        shipper.start()
        shipper.wait(shipper.written)
        shipper.wait(shipper.write(file))
        assert shipper.duplicates() == []
    assert "error" not in shipper.fluent_bit.log_file.read_text()
    shipped = shipper.local_file.read_text()
    assert (shipped.count(hmac), shipped.count("hush")) == (3, 0)
