# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rotated names that an input excludes. tests/logs/test_rotation.py compares them with a real logrotate."""

from __future__ import annotations

import os
import re
import subprocess
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import logrotate, rotation
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent

from .test_fluent_bit_install import Host

DATED = "{\ndateext\nextension .log\n}\n"


def create(root: Path, config: str, *files: str) -> None:
    for name in ("etc/logrotate.conf", *files):
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).touch(0o644)
    (root / "etc/logrotate.conf").write_text(config)


def plan(root: Path, *paths: str, **spec: Any) -> tuple[list[str], str]:
    inputs = [{"type": "files", "path": path, **spec} for path in paths]
    options, notes = rotation.exclude_rotated({"inputs": inputs}, str(root))
    return options["inputs"][0]["rotated"], " ".join(map(str, notes))


@pytest.mark.parametrize(
    ("config", "path", "excluded", "kept"),
    [
        (f"/l/app.log {DATED}", "/l/app*.log", "app-20261128.log", "app-audit-20261128.log app.log app-2026.log"),
        (f"/l/*.log {DATED}", "/l/*.log", "app-20261128.log app-20261128-20261129.log", "own-20261128.log app.log"),
        ("/l/*.log {\nrotate 12\ncompress\n}", "/l/*", "new.log.1 app.log.12.gz", "app.log app.log.20261128"),
        ("dateext\n/l/app.log {}\nnodateext\n", "/l/*", "app.log-20261128", "app.log.1"),
        ("/l/app.log {\ncompress\ncompresscmd /usr/bin/compress\n}", "/l/*", "app.log.1.Z", "app.log.1.gz"),
        ("/l/app.log\n{\nolddir /l/old\n}", "/l/app.log,/l/old/*", "old/app.log.1", "app.log.1"),
        # The input reads only the rotated files.
        (f"/l/app.log {DATED}", "/l/app-*.log", "", "app-20261128.log"),
        ("/l/*.log {}", "/l/app.log,/l/*.log.1", "app.log.1", "other.log.1"),
        # In an exclusion, * would also match the subdirectory.
        ("/l/*.log {}", "/l/*,/l/sub/*", "app.log.1", "sub/own.log.1"),
        # No stray.log exists, so logrotate has not produced this file.
        ("/l/*.log {\ndateext\n}", "/l/*", "app.log-20261128", "stray.log-20261128"),
    ],
)
def test_only_names_that_logrotate_produces_are_excluded(
    tmp_path: Path, config: str, path: str, excluded: str, kept: str
) -> None:
    create(tmp_path, config, "l/app.log", "l/app-20261128.log", "l/own-20261128.log", "l/stray.log-20261128")
    patterns, _ = plan(tmp_path, path)
    names = f"{excluded} {kept}".split()
    assert [name for name in names if any(fnmatchcase(f"/l/{name}", p) for p in patterns)] == excluded.split()


def test_a_rotation_does_not_change_the_exclusions(tmp_path: Path) -> None:
    create(tmp_path, f"/l/*.log {DATED}", "l/app.log")
    patterns, notes = plan(tmp_path, "/l/*.log")
    assert "Only the rotated names of the existing files are excluded" in notes
    (tmp_path / "l/app-20261128.log").touch()
    assert plan(tmp_path, "/l/*.log") == (patterns, notes)


def test_an_excluded_log_file_keeps_its_rotated_files(tmp_path: Path) -> None:
    create(tmp_path, f"/l/app.log {DATED}", "l/app.log")
    assert plan(tmp_path, "/l/*.log", exclude="*/app.log") == ([], "")


def test_a_link_of_one_user_does_not_exclude_the_files_of_others(tmp_path: Path) -> None:
    create(tmp_path, "/srv/alice/logs/app.log {}", "srv/alice/other", "srv/bob/logs/audit.log")
    (tmp_path / "srv/alice").chmod(0o777)
    (tmp_path / "srv/alice/logs").symlink_to("../*[/logs")
    assert plan(tmp_path, "/srv/*/logs/*.log*")[0] == ["/srv/alice/logs/app.log.[0-9]"]


@pytest.mark.parametrize("rotated", ["shared", "current"])
def test_an_input_may_use_the_link_of_an_application(tmp_path: Path, rotated: str) -> None:
    create(tmp_path, f"/srv/{rotated}/app.log {{}}", "srv/shared/app.log", "srv/shared/app.log.1")
    (tmp_path / "srv").chmod(0o777)
    (tmp_path / "srv/current").symlink_to("shared")
    assert plan(tmp_path, "/srv/current/*") == (["/srv/current/app.log.[0-9]"], "")


def test_an_exclusion_uses_the_directory_name_of_the_input(tmp_path: Path) -> None:
    create(tmp_path, "/data/app.log {}", "data/app.log")
    (tmp_path / "l").symlink_to("data")
    assert plan(tmp_path, "/l/*") == (["/l/app.log.[0-9]"], "")


@pytest.mark.parametrize(
    "content",
    [b"/l/x {", b"}", b'"/l/x {\n}', b"\xff\0\x01", b"/l/x {\npostrotate\n}", b"#" * 1_000_001, b"include /etc/d",
     b"include /etc/missing", b"include /etc/fifo", b"include /etc/\0", b"include /etc/writable"],
    ids=lambda content: repr(content[:24]),
)  # fmt: skip
def test_a_broken_file_gets_a_note_and_hides_no_other_file(tmp_path: Path, content: bytes) -> None:
    create(tmp_path, "include /etc/d\n", "etc/d/a", "etc/d/b", "etc/writable")
    os.mkfifo(tmp_path / "etc/fifo")
    (tmp_path / "etc/writable").write_text("/l/secure {}")
    (tmp_path / "etc/writable").chmod(0o666)
    (tmp_path / "etc/d/a").write_bytes(content)
    (tmp_path / "etc/d/b").write_text("/l/app.log {}")
    patterns, notes = plan(tmp_path, "/l/*")
    assert patterns == ["/l/app.log.[0-9]"]
    assert "Cannot use the logrotate configuration" in notes


@pytest.mark.parametrize("name", ["a,b", "${TOKEN}", "a\nb", "a'b", "*", "\udcff"], ids=ascii)
def test_a_hostile_file_name_does_not_reach_the_configuration(tmp_path: Path, name: str) -> None:
    create(tmp_path, f"/l/*.log {DATED}", f"l/{name}.log")
    patterns, notes = plan(tmp_path, "/l/*.log")
    assert (patterns, bool(notes)) == ([], True)


@pytest.mark.parametrize(
    ("paths", "files", "message"),
    [
        (["/l/*.log"], ["l/app.log", "l/app-2026-11-28.log"], "such as '/l/app-2026-11-28.log'"),
        (["/l/a*z"], ["l/app.gz"], "such as '/l/app.gz'"),
        (["/l/app.log*"], [], "ends with *"),
        (["/l/*.log", "/l/app*g"], [], "Inputs 0 and 1 match the same files"),
        (["/l/*.log", "/link"], ["l/app.log"], "Inputs 0 and 1 match the same files"),
        (["/l/*.log,/link"], ["l/app.log"], "such as '/link'"),
        (["/l/*.log,/l/app.log", "/l/*.txt", "/l/*/*.log"], ["l/app.log", "l/own-20261128.log"], ""),
    ],
)
def test_other_duplicates_get_a_note(tmp_path: Path, paths: list[str], files: list[str], message: str) -> None:
    create(tmp_path, "", *files)
    (tmp_path / "link").symlink_to("l/app.log")
    patterns, notes = plan(tmp_path, *paths)
    assert (patterns, bool(notes)) == ([], bool(message))
    assert message in notes


def test_the_module_installs_the_exclusions_and_removes_an_unused_script(tmp_path: Path) -> None:
    create(tmp_path, f"/l/app.log {DATED}")
    host, directory = Host(tmp_path), tmp_path / "etc/fluent-bit"
    options = {**host.options, "unit": None, "inputs": [{"type": "files", "path": "/l/app*.log"}]}
    pipeline.configure(options, host.run, host.consent, check_mode=False, root=str(tmp_path))
    assert all("/l/app-[0-9]" in (directory / name).read_text() for name in ("custodes.yaml", rotation.SCRIPT))
    manifest = pipeline.configure(
        {**options, "manifest": "/m.yml"}, host.run, host.consent, check_mode=True, root=str(tmp_path)
    )
    assert "/l/app-[0-9]" not in manifest["config_map"]
    create(tmp_path, "")
    options["inputs"] = [{"type": "containers"}]
    pipeline.configure(options, host.run, host.consent, check_mode=False, root=str(tmp_path))
    assert not (directory / rotation.SCRIPT).exists()


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_an_edited_path_keeps_its_positions_or_is_a_risk(tmp_path: Path, config_format: str) -> None:
    host = Host(tmp_path)

    def deploy(*paths: str, **changed: Any) -> tuple[list[str], bool]:
        inputs = [{"type": "files", "path": path} for path in paths]
        options = {**host.options, "unit": None, "inputs": inputs, "format": config_format, **changed}
        questions: list[str] = []
        consent = Consent(ask=lambda question: questions.append(question) or "yes")
        for mode in (True, False):
            pipeline.configure(options, host.run, consent, check_mode=mode, root=str(tmp_path))
        assert questions[:1] == questions[1:]
        (config,) = (tmp_path / "etc/fluent-bit").glob("custodes.[yc]*")
        return re.findall(r"tail-\w+\.db", config.read_text()), "from their start" in str(questions)

    (first, second), _ = deploy("/l/it's.log", "/m/b.log")
    for _ in range(2):
        assert deploy("/m/b.log", "/l/it's.log,/l/c.log") == ([second, first], False)
    # Two inputs never share a database.
    databases, asked = deploy("/l/c.log", "/l/it's.log", "/m/b.log")
    assert (databases[::2], len(set(databases)), asked) == ([first, second], 3, True)
    assert deploy("/l/c.log,/m/b.log") == ([first], True)
    assert deploy("/l/c.log,/m/b.log", storage_path="/other")[1]


def test_many_rotated_files_do_not_block_the_start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rotation, "MAX_LINKS", 2, raising=False)
    spec = {"path": f"{tmp_path}/app*", "rotated": [f"{tmp_path}/app.[0-9]"], "state": f"{tmp_path}/tail"}
    spec.update(type="files", rules=[(logrotate.Rule(f"{tmp_path}/app", {}), spec["rotated"])])
    script = rotation.render_script({"inputs": [spec], "storage_path": str(tmp_path)}) or ""
    database = tmp_path / "tail.db"
    database.touch()
    os.utime(database, (1000, 1000))
    for number in range(6):
        (tmp_path / f"app.{number}").write_text("line\n" if number > 1 else "")
    subprocess.run(["sh", "-c", script], check=True, capture_output=True)
    assert sorted(link.suffix for link in tmp_path.glob("*.rotated.*")) == [".2", ".3"]
    # Together, the two hooks end before systemd's limit of 90 seconds.
    unit = (Path(__file__).parents[4] / "roles/fluent_bit/templates/fluent-bit.service").read_text()
    assert re.findall(r"(?m)^ExecStartP\w+=-.* exec timeout (\d+) ", unit) == ["20", "30"]


def test_the_link_of_an_application_does_not_affect_other_inputs(tmp_path: Path) -> None:
    create(tmp_path, "/db/audit.log {\nolddir /archive\n}", "db/audit.log", "srv/other")
    (tmp_path / "srv").chmod(0o777)
    (tmp_path / "srv/current").symlink_to("../db")
    assert plan(tmp_path, "/archive/*.1", "/srv/current/*.log")[0] == []


def test_a_long_chain_of_links_is_ignored(tmp_path: Path) -> None:
    create(tmp_path, "", "srv/other")
    (tmp_path / "srv").chmod(0o777)
    for number in range(1500):
        (tmp_path / f"srv/{number}").symlink_to(str(number + 1))
    assert plan(tmp_path, "/srv/0/*.log")[0] == []
