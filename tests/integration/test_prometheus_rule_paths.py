# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check with a real Prometheus that the reload judges the loaded rules, and not the spelling of their path.

A mount namespace with a bind mount simulates a container.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import rule_files
from lab.prometheus import Prometheus
from unit.modules.runner import Runner

RULE = {
    "alert": "A",
    "expr": "sum(up{job='x', a=\"b\"}) by (job)  # comment\n  > (10e9) or rate(x[60s])",
    "for": "90s",
    "keep_firing_for": "1m",
    "labels": {"severity": "warning", "page": True, "tier": 1, "empty": ""},
    "annotations": {"summary": "{{ $value }} ü\n"},
}
Start = Callable[..., Prometheus]


def write_rules(path: Path, **changed: Any) -> None:
    """Write two groups that Prometheus sorts. The old modification time does not reveal a change."""
    other = {"name": "a", "rules": [{"record": "b:c", "expr": 1}, {"alert": "B", "expr": "up"}]}
    path.write_text(yaml.safe_dump({"groups": [{"name": "z", "rules": [{**RULE, **changed}]}, other]}))
    os.utime(path, (1, 1))


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    (tmp_path / "rules").mkdir()
    (tmp_path / "inside").mkdir()
    (tmp_path / "link").symlink_to("rules")
    write_rules(tmp_path / "rules/a.yml")
    return tmp_path / "rules/a.yml"


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    server = Prometheus(tmp_path)

    def start(*patterns: str, mount: tuple[str, str] | None = None, jobs: Any = None) -> Prometheus:
        server.configure(jobs or {}, [Path(pattern) for pattern in patterns])
        # With a relative path to its configuration, Prometheus reports relative paths of rule files.
        server.command[1] = f"--config.file={server.config_file.name}"
        if mount:
            script = 'mount --bind "$1" "$2" && shift 2 && exec "$@"'
            server.command[:0] = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", *mount]
        server.start()
        return server

    yield start
    server.kill()


@pytest.fixture
def reload(capsys: pytest.CaptureFixture[str], rules: Path) -> Runner:
    return Runner(capsys, "monitoring.prometheus.tasks.reload", method="http", rules=[str(rules)], timeout=1)


@pytest.mark.parametrize(
    ("pattern", "path"),
    [
        ("rules/*.yml", "rules/a.yml"),
        ("{}/link/*.yml", "rules/a.yml"),
        ("{}/rules/*.yml", "link//a.yml"),
        ("{}/inside/../rules/a.yml", "rules/./a.yml"),
        ("{}/renamed.yaml", "rules/a.yml"),
        ("{}/inside/*.yml", "rules/a.yml"),
    ],
)
def test_any_path_is_recognized(start: Start, reload: Runner, tmp_path: Path, pattern: str, path: str) -> None:
    (tmp_path / "renamed.yaml").symlink_to("rules/a.yml")
    server = start(pattern.format(tmp_path), mount=("rules", "inside"))
    reload.options.update(url=server.url, rules=[f"{tmp_path}/{path}"])
    assert reload()["changed"] is False
    write_rules(tmp_path / path, alert="C")
    reload.check_and_apply_twice()


def test_each_outdated_field_is_noticed(start: Start, reload: Runner, rules: Path) -> None:
    reload.options["url"] = start("inside/*.yml", mount=("rules", "inside")).url
    changes: dict[str, Any] = {}
    for name, value in {
        "for": "91s",
        "keep_firing_for": "2m",
        "expr": str(RULE["expr"]).replace("10e9", "11e9"),
        "labels": {"severity": "critical"},
        "annotations": {"summary": "new"},
    }.items():
        changes[name] = value
        write_rules(rules, **changes)
        reload.check_and_apply_twice()


def test_host_without_pyyaml(start: Start, reload: Runner, rules: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rule_files, "HAS_YAML", False)
    reload.options["url"] = start("rules/*.yml").url
    assert reload()["changed"] is False
    write_rules(rules, keep_firing_for="2m")
    reload.check_and_apply_twice(contents={"a": yaml.safe_load(rules.read_text())["groups"]})


def test_mount_of_a_replaced_file_is_reported(
    start: Start, reload: Runner, rules: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    remarks: list[object] = []
    monkeypatch.setattr(SecurityDrModule, "report", lambda _module, *new: remarks.extend(new))
    (rules.parents[1] / "inside/a.yml").touch()
    reload.options["url"] = start("inside/*.yml", mount=("rules/a.yml", "inside/a.yml")).url
    rules.unlink()
    assert reload()["changed"]
    assert "same name as the removed file" in str(remarks[0])
    write_rules(rules, expr="up > 2")
    assert f"inside/a.yml differ from {rules}: A differs" in reload.fails()["msg"]
    write_rules(rules.with_name("b.yml"), alert="C")
    assert "but not the rules from" in reload.fails(rules=[str(rules.with_name("b.yml"))])["msg"]


def test_removed_file_is_unloaded_and_a_namesake_stays(start: Start, reload: Runner, rules: Path) -> None:
    foreign = rules.parents[1] / "foreign"
    shutil.copytree(rules.parent, foreign)
    server = start("inside/*.yml", f"{foreign}/*.yml", mount=("rules", "inside"))
    rules.unlink()
    reload.check_and_apply_twice(url=server.url)
    assert {group["file"] for group in server.rules()} == {f"{foreign}/a.yml"}


def test_a_server_without_the_lifecycle_api_is_refused_in_check_mode(reload: Runner, tmp_path: Path) -> None:
    server = Prometheus(tmp_path, lifecycle=False)
    server.start()
    try:
        assert "--web.enable-lifecycle" in reload.fails(check=True, url=server.url)["msg"]
    finally:
        server.kill()
