# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The exporter's directory, and the record that lets a rollout skip a host."""

from __future__ import annotations

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import exporter
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import health
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import fitness, installation
from unit.detection.tree import Tree

FLAG = "--collector.textfile.directory"


@pytest.mark.parametrize(
    ("command", "group", "expected"),
    [
        (f"/usr/bin/node_exporter {FLAG}=/srv/a/ {FLAG} b", "system.slice/node_exporter.service", ["/srv/a", "/b"]),
        ("prometheus-node-exporter", "system.slice/node_exporter.service", [exporter.DEFAULT_DIRECTORY]),
        ("node_exporter", "system.slice/node_exporter.service", []),
        (f"node_exporter {FLAG}=/srv/a --no-collector.textfile", "system.slice/node_exporter.service", []),
        (f"node_exporter {FLAG}=/srv/a\nExecStart=x", "system.slice/node_exporter.service", []),
        (f"node_exporter {FLAG}=/srv/a", "user.slice/node_exporter.service", []),
        (f"node_exporter {FLAG}=/srv/a", "system.slice/apache2.service", []),
    ],
)
def test_only_a_service_chooses_the_directory(tmp_path, command, group, expected):
    tree = Tree(tmp_path)
    files = {"comm": "node", "status": "\nUid:\t54321", "cgroup": f"0::/{group}", "cmdline": command.replace(" ", "\0")}
    for name, content in files.items():
        tree.file(f"/7/{name}", content)
    for name in ("root", "cwd"):
        tree.link(f"/7/{name}", "/")
    assert exporter.find_directories(str(tmp_path)) == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturb",
    [
        lambda host: setattr(host, "request", "another"),
        lambda host: host.install(health.AGENT, "the agent of another release"),
        lambda host: host.real_path("/etc/custodes/credentials/pager").unlink(),
        lambda host: host.units[health.TIMER].update(ActiveState="inactive"),
        lambda host: host.units[health.SERVICE].update(NeedDaemonReload="yes"),
        lambda host: setattr(host, "now", host.now + 3600),
    ],
)
def test_a_host_is_skipped_only_while_nothing_has_changed(host, disturb):
    def is_current(record=False):
        return installation.inspect(host.scanner(), host.request, "", record=record)["is_current"]

    host.request = "digest"
    host.file("/etc/custodes/credentials/pager", "secret")
    assert not is_current(record=True)
    assert is_current()
    disturb(host)
    assert not is_current()


@pytest.mark.slow
@pytest.mark.parametrize(("read", "is_current"), [([], True), ([exporter.DEFAULT_DIRECTORY], True), (["/a"], False)])
def test_a_host_is_not_skipped_if_its_exporter_reads_another_directory(host, monkeypatch, read, is_current):
    installation.inspect(host.scanner(), "digest", exporter.DEFAULT_DIRECTORY, record=True)
    monkeypatch.setattr(exporter, "find_directories", lambda _proc: read)
    result = installation.inspect(host.scanner(), "digest", exporter.DEFAULT_DIRECTORY, record=False)
    assert (result["is_current"], result["has_exporter"]) == (is_current, bool(read))


@pytest.mark.slow
def test_a_failing_scanner_is_excused_only_if_its_files_have_passed_a_rollout(host):
    def was_failing(record=False):
        return installation.inspect(host.scanner(), "digest", "", record=record)["was_failing"]

    assert not was_failing(record=True)
    host.units[health.SERVICE].update(Result="oom-kill")
    assert was_failing()
    os.utime(host.real_path("/state/installed.json"), (0, 0))
    assert not was_failing()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("disturb", "interpreter", "words"),
    [
        (lambda host: host.monkeypatch.setattr(fitness, "MIN_FREE_BYTES", 2**62), "", "is full"),
        (lambda host: host.real_path("/log").chmod(0o777), "", "/log"),
        (lambda _host: None, "/no/python", "/no/python"),
    ],
)
def test_a_broken_host_is_found_before_the_change(host, disturb, interpreter, words):
    fitness.check_installation(host.scanner(), ["/state", "/log"], "")
    disturb(host)
    with pytest.raises(DetectionError, match=words):
        fitness.check_installation(host.scanner(), ["/state", "/log"], interpreter)
