# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that everything which the hosts and the workflows download is pinned."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
import yaml
from jinja2 import Template
from packaging.requirements import Requirement

ROOT = Path(__file__).parents[2]
FILES = ROOT / "roles/vault_snapshot/files"


def test_workflow_actions_are_pinned_by_commit() -> None:
    workflows = "".join(path.read_text() for path in (ROOT / ".github").rglob("*.y*ml"))
    actions = re.findall(r"\buses: *(\S+)", workflows)
    assert actions
    assert [action for action in actions if not re.fullmatch(r"[\w./-]+@[0-9a-f]{40}", action)] == []


def test_roles_install_only_wheels_with_hashes() -> None:
    files = [path for path in ROOT.glob("roles/*/tasks/*.yml") if "builtin.pip:" in path.read_text()]
    assert files
    for path in files:
        (pip,) = (task[name] for task in yaml.safe_load(path.read_text()) for name in task if name.endswith(".pip"))
        # A list of requirements from the operator has no hashes.
        arguments = Template(pip.get("extra_args", "").partition("}}")[0] + "}}").render(
            __vault_snapshot_has_list=False
        )
        assert {"--require-hashes", "--only-binary=:all:"} <= set(arguments.split()), path


@pytest.mark.parametrize(("system", "is_older"), [("darwin", True), ("linux", False)])
def test_only_intel_macs_get_their_last_wheel_of_cryptography(system: str, is_older: bool) -> None:
    lock = (ROOT / "meta/controller-requirements.lock").read_text()
    pins = [Requirement(text) for text in re.findall(r"(?m)^(cryptography==.*) \\$", lock)]
    platform = {"sys_platform": system, "platform_machine": "x86_64"}
    (pin,) = (one for one in pins if not one.marker or one.marker.evaluate(platform))
    assert str(pin.specifier).startswith("==48.") == is_older


def test_the_controller_has_the_library_for_aws_login() -> None:
    lock = (ROOT / "meta/controller-requirements.lock").read_text()
    assert re.search(r"(?m)^awscrt==", lock)
    # With this extra, pip 23.0 of Debian 12 treats botocore as not pinned.
    assert "[crt]" not in lock


@pytest.mark.parametrize("python", ["3.9", "3.10", "3.11", "3.15"])
def test_lock_of_the_hosts_satisfies_the_requirements(python: str) -> None:
    versions = {}
    for line in (FILES / "requirements.lock").read_text().replace("\\\n", "").splitlines():
        text, *hashes = line.split("--hash=sha256:")
        pin = Requirement(text.strip())
        assert hashes, pin
        if not pin.marker or pin.marker.evaluate({"python_version": python, "python_full_version": f"{python}.1"}):
            assert pin.name not in versions
            versions[pin.name] = str(pin.specifier).removeprefix("==")
    for line in (FILES / "requirements.txt").read_text().splitlines():
        if not line.startswith("#"):
            assert versions[Requirement(line).name] in Requirement(line).specifier
