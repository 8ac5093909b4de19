# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how the controller brings the agent's packages to a host."""

from __future__ import annotations

import hashlib
import sys
import zipfile

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.settings.declaration import Basis
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.environment import (
    describe_python,
    install_wheels,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.settings import PackageSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.work import HostPlan, Packages
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import wheels
from unit.vault.protection.test_agent_settings import VARIABLES, specify

PYTHON = {"version": "3.9.2", "machine": "aarch64", "glibc": "2.31", "packages": {}}


HOST, LOCKED = HostPlan(specify(VARIABLES)), PackageSettings.read(Basis({}))


def list_pins(python, *, needs_optional=False):
    return dict(line.split()[0].split("==") for line in wheels.list_missing(python, needs_optional=needs_optional))


def plan(packages, **variables):
    host = HostPlan(specify({**VARIABLES, **variables}))
    return wheels.Source(True, False, pytest.fail).plan(host, PYTHON, PackageSettings.read(Basis(packages)))


def test_the_versions_are_those_for_the_python_of_the_host():
    old, new = list_pins(PYTHON), list_pins({**PYTHON, "version": "3.13.1"}, needs_optional=True)
    assert (old["urllib3"][0], new["urllib3"][0]) == ("1", "2")
    assert "colorama" not in old
    assert {"pyrage", "pyjwt"} <= new.keys() - old.keys()
    assert list_pins({**PYTHON, "packages": {**old, "hvac": "1.0"}}).keys() == {"hvac"}


@pytest.mark.parametrize("variables", [{"vault_snapshot_wheels": "wheels"}, {"vault_snapshot_requirements": ["hvac"]}])
def test_the_users_own_packages_are_left_to_pip_on_the_host(variables):
    assert plan(variables, vault_store="gs://b") == Packages(uses_pip=True, needs_optional=True)


@pytest.mark.parametrize(("rpo", "has_archive"), [(None, False), ("30m", False), ("10s", True), (10.0, True)])
def test_only_a_host_with_the_log_archive_needs_msgpack(monkeypatch, rpo, has_archive):
    monkeypatch.setattr(wheels, "download", lambda pins, _python: " ".join(pins))
    store = {"url": "s3://b", "log_key": "5a" * 32}
    assert ("msgpack==" in plan({}, vault_store=store, vault_rpo=rpo).wheels) == has_archive
    assert plan({"vault_snapshot_wheels": "wheels"}, vault_store=store, vault_rpo=rpo).needs_log == has_archive


@pytest.fixture
def publish(tmp_path, monkeypatch):
    """Put a package into the controller's simulated index, and into the lock file."""
    monkeypatch.setattr(wheels, "_LOCKS", tmp_path)
    for name, value in {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": tmp_path, "XDG_CACHE_HOME": tmp_path}.items():
        monkeypatch.setenv(name, str(value))

    def publish(version, digest=""):
        file, info = tmp_path / f"a_b-{version}-py3-none-any.whl", f"a_b-{version}.dist-info"
        with zipfile.ZipFile(file, "w") as wheel:
            wheel.writestr(f"only_{version}.py", "")
            wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: a-b\nVersion: {version}\n")
            wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nTag: py3-none-any\n")
            wheel.writestr(f"{info}/RECORD", f"only_{version}.py,,\n")
        digest = digest or hashlib.sha256(file.read_bytes()).hexdigest()
        (tmp_path / "requirements.lock").write_text(f"a-b=={version} \\\n    --hash=sha256:{digest}\n")

    return publish


@pytest.mark.slow
def test_a_host_without_pip_gets_a_package_and_its_upgrade(publish, tmp_path):
    home, source = str(tmp_path / "home"), wheels.Source(True, False, pytest.fail)
    for version in (1, 2):
        publish(version)
        plan = source.plan(HOST, describe_python(sys.executable, run_program, home), LOCKED)
        install_wheels(plan.wheels, sys.executable, run_program, home)
    assert [run_program([f"{home}/venv/bin/python", "-Ic", f"import only_{one}"])[0] for one in (1, 2)] == [1, 0]
    assert source.plan(HOST, describe_python(sys.executable, run_program, home), LOCKED) == Packages()


@pytest.mark.slow
def test_a_wheel_with_another_hash_reaches_no_host(publish):
    publish(1, "0" * 64)
    notes = []
    assert not wheels.Source(True, False, notes.append).plan(HOST, PYTHON, LOCKED).wheels
    assert "Cannot download" in notes[0].text
