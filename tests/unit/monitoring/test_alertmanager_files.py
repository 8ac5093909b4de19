# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files of Alertmanager's configuration: writing, rollback, and completing an interrupted run."""

from __future__ import annotations

import grp
import os
import shutil
import stat
from collections.abc import Sequence
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.owned_files import Change, Content
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import (
    AlertmanagerServer,
    ConfigFiles,
    compute_config_hash,
    format_for_diff,
    serialize_config,
)
from unit.closed_port import CLOSED
from unit.fake_systemd import answer

GROUP = grp.getgrgid(os.getgid()).gr_name
CONFIG = serialize_config({"receivers": [{"name": "first"}]})
OTHER = serialize_config({"receivers": [{"name": "second"}]})


class Server(AlertmanagerServer):
    """Loads the file on reload, but rejects the content that the test sets in `rejected_content`."""

    def __init__(self, file: Path) -> None:
        super().__init__(f"http://{CLOSED}")
        self.file = file
        self.loaded_hash = 0
        self.rejected_content: bytes | None = None
        self.reloads = 0

    def config_hash(self) -> int:
        return self.loaded_hash

    def reload(self) -> None:
        self.reloads += 1
        data = self.file.read_bytes()
        if data == self.rejected_content:
            raise AlertingError("Alertmanager returned HTTP 500 for /-/reload: no.")
        self.loaded_hash = compute_config_hash(data)


class Site:
    def __init__(self, directory: Path) -> None:
        self.dest = directory / "alertmanager.yml"
        self.secrets = directory / "alertmanager-secrets"
        self.original = directory / "alertmanager.yml.orig"
        self.server = Server(self.dest)
        self.amtool = (0, "")
        self.validated_configs: list[str] = []
        self.files = ConfigFiles(str(self.dest), GROUP, self.check, self.server)

    def check(self, path: str) -> Completed:
        self.validated_configs.append(Path(path).read_text())
        return Completed(*self.amtool)

    def run(self, config: bytes = CONFIG, **secrets: str) -> Sequence[Change]:
        changes = self.files.plan_install(config, secrets)
        self.files.check(changes)
        if changes or self.files.needs_reload(changes):
            self.files.apply(changes)
        return changes

    def remove(self) -> Sequence[Change]:
        changes = self.files.plan_removal()
        if changes:
            self.files.apply(changes)
        return changes

    def state(self) -> dict[str, bytes]:
        return {str(path): path.read_bytes() for path in self.dest.parent.rglob("*") if path.is_file()}


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


def test_only_the_group_can_read_the_files_and_a_second_run_changes_nothing(site: Site) -> None:
    site.run(pd="key")
    assert (site.secrets / "pd").read_text() == "key"
    assert stat.S_IMODE((site.secrets / "pd").stat().st_mode) == 0o640
    assert stat.S_IMODE(site.dest.stat().st_mode) == 0o640
    assert stat.S_IMODE(site.secrets.stat().st_mode) == 0o750
    assert (site.run(pd="key"), site.server.reloads) == ([], 1)


def test_a_symlinked_secrets_directory_is_not_followed(site: Site, tmp_path: Path) -> None:
    elsewhere = tmp_path / "elsewhere"
    elsewhere.mkdir(mode=0o711)
    site.run()
    site.secrets.symlink_to(elsewhere)
    with pytest.raises(AlertingError, match=f"Cannot create {site.secrets}"):
        site.run(pd="key")
    assert (list(elsewhere.iterdir()), stat.S_IMODE(elsewhere.stat().st_mode)) == ([], 0o711)


def test_the_mode_of_a_readable_secret_is_corrected(site: Site) -> None:
    site.run(pd="key")
    (site.secrets / "pd").chmod(0o644)
    assert [change.path for change in site.run(pd="key")] == [str(site.secrets / "pd")]
    assert stat.S_IMODE((site.secrets / "pd").stat().st_mode) == 0o640


def test_an_unused_secret_is_removed(site: Site) -> None:
    site.run(pd="key", slack="url")
    site.run(OTHER, pd="key")
    assert [path.name for path in site.secrets.iterdir()] == ["pd"]
    site.run()
    assert not site.secrets.exists()


def test_a_configuration_that_amtool_rejects_changes_nothing(site: Site) -> None:
    site.run(pd="key")
    before = site.state()
    site.amtool = (1, "bad")
    with pytest.raises(AlertingError, match=rf"amtool rejects {site.dest}: bad Nothing was changed"):
        site.run(OTHER, pd="new")
    assert (site.state(), site.validated_configs[-1]) == (before, OTHER.decode())


def test_the_reason_of_amtool_is_shown_without_a_quoted_secret(site):
    site.amtool = (1, 'FAILED: receiver "first": unsupported scheme "hunter2"\n' + "usage\n" * 1000)
    with pytest.raises(AlertingError, match=r'FAILED: receiver "first": unsupported scheme \(not shown\)'):
        site.run()


@pytest.mark.parametrize("first", [True, False])
def test_a_configuration_that_alertmanager_rejects_is_rolled_back(site: Site, first: bool) -> None:
    site.dest.write_text("theirs")
    site.dest.chmod(0o604)
    if not first:
        site.run(pd="key")
    before, mode = site.state(), site.dest.stat().st_mode
    site.server.rejected_content = OTHER
    with pytest.raises(AlertingError, match=r"returned HTTP 500 .* The previous files were restored"):
        site.run(OTHER, pd="new", slack="url")
    assert (site.state(), site.dest.stat().st_mode) == (before, mode)
    assert site.server.loaded_hash == compute_config_hash(before[str(site.dest)]), (
        "Alertmanager has reloaded the previous file"
    )


def test_an_alertmanager_with_another_config_file_is_detected(site: Site, tmp_path: Path) -> None:
    site.dest.write_text("theirs")
    site.server.file = tmp_path / "other.yml"
    site.server.file.write_text("other")
    with pytest.raises(
        AlertingError, match=r"does not use .*alertmanager.yml: its --config.file points to another file"
    ):
        site.run()
    assert site.dest.read_text() == "theirs"


def test_a_run_interrupted_before_the_reload_is_completed(site: Site) -> None:
    site.run()
    site.server.loaded_hash = 1
    assert site.run() == []
    assert site.server.loaded_hash == compute_config_hash(CONFIG)


def test_the_previous_configuration_is_kept_and_restored(site: Site) -> None:
    site.dest.write_text("theirs")
    site.dest.chmod(0o600)
    site.run(pd="key")
    site.run(OTHER, pd="key")
    assert site.original.read_text() == "theirs"
    site.remove()
    assert site.state() == {str(site.dest): b"theirs"}
    assert stat.S_IMODE(site.dest.stat().st_mode) == 0o600
    assert site.server.loaded_hash == compute_config_hash(b"theirs")
    assert site.remove() == []


def test_an_interrupted_removal_is_completed(site: Site) -> None:
    site.dest.write_text("theirs")
    site.run(pd="key")
    shutil.copy2(site.original, site.dest)
    site.remove()
    assert site.state() == {str(site.dest): b"theirs"}


def test_removal_fails_without_a_previous_configuration(site: Site) -> None:
    site.run()
    with pytest.raises(AlertingError, match=r"Cannot restore the configuration .*alertmanager.yml.orig does not exist"):
        site.remove()
    assert site.dest.read_bytes() == CONFIG


def test_a_diff_shows_no_secrets() -> None:
    def make_content(data: bytes) -> Content:
        return Content(data, 0o640, 0, 0)

    hook = {"name": "x", "webhook_configs": [{"url": "https://u:pw@hc.example.com:8443/token?key=token"}]}
    text = format_for_diff(make_content(serialize_config({"receivers": [hook]})))
    assert "https://hc.example.com:8443/(not shown)" in text
    assert "token" not in text
    assert "pw" not in text
    hook = {"name": "x", "webhook_configs": [{"url": "https://u:pw@[2001:db8::1]:8443/token"}]}
    assert '"https://[2001:db8::1]:8443/(not shown)"' in format_for_diff(
        make_content(serialize_config({"receivers": [hook]}))
    )
    for data in (b"theirs: token", serialize_config({"receivers": "token"}), serialize_config({})[:-3] + b" token"):
        assert "token" not in format_for_diff(make_content(data))


def test_a_missing_directory_or_group_is_refused(tmp_path: Path) -> None:
    with pytest.raises(AlertingError, match="The directory /nowhere does not exist"):
        ConfigFiles("/nowhere/a.yml", GROUP, answer(0, ""), None)
    with pytest.raises(AlertingError, match="The group no-such-group does not exist"):
        ConfigFiles(str(tmp_path / "a.yml"), "no-such-group", answer(0, ""), None)


def test_the_module_waits_for_alertmanager_to_start_and_reports_if_it_is_down() -> None:
    now = [0.0]
    delays: list[float] = []

    def sleep(time: float) -> None:
        delays.append(time)
        now[0] += time

    server = AlertmanagerServer(f"http://{CLOSED}", startup_timeout=2.0, sleep=sleep, monotonic=lambda: now[0])
    with pytest.raises(AlertingError, match=rf"Alertmanager is not responding at http://{CLOSED}: .*refused"):
        server.config_hash()
    assert sum(delays) == 2.0
