# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the single-file agent is reproducible, complete and executable, and contains no Ansible code."""

from __future__ import annotations

import functools
import io
import subprocess
import sys
import zipfile
from collections.abc import Callable
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.services import program
from lab.agent_file import write_agent

Build = Callable[..., bytes]


@pytest.fixture(scope="module")
def content(build_once: Build) -> bytes:
    return build_once(sys.executable, compiled=True)


@pytest.fixture(scope="module")
def build_once() -> Build:
    """Build once per set of arguments: each build compiles the whole agent to the same bytes."""
    return functools.cache(zipapp.build)


def list_archive(content: bytes) -> list[str]:
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        return archive.namelist()


@pytest.mark.slow
def test_build_is_reproducible(content: bytes) -> None:
    assert zipapp.build(sys.executable) == content
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        metadata = {(entry.date_time, entry.compress_type, entry.external_attr) for entry in archive.infolist()}
    assert metadata == {((1980, 1, 1, 0, 0, 0), zipfile.ZIP_STORED, 0o644 << 16)}, "depends on clock, zlib or umask"


@pytest.mark.slow
def test_contains_the_imports_of_the_command_line_and_their_packages(content: bytes) -> None:
    members = list_archive(content)
    assert members == sorted(members)
    assert {
        "__main__.py",
        "custodes/__init__.py",
        "custodes/agent/cli.py",
        "custodes/services/config.py",
        "custodes/base/disk/files.py",
        "custodes/vault/snapshot/__init__.py",
        "custodes/vault/snapshot/archive.py",
        "custodes/vault/backup/job.py",
        "custodes/vault/stores/__init__.py",
        "custodes/vault/stores/filesystem.py",
        "custodes/vault_api/client.py",
    } <= set(members)


@pytest.mark.slow
def test_bytecode_is_used_and_other_python_versions_fall_back_to_source(content: bytes, tmp_path: Path) -> None:
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    compiled = "custodes/agent/cli.pyc"
    assert set(files) == {name for path in files if path.endswith(".py") for name in (path, f"{path}c")}
    outputs = {}
    for name, magic in (("same", files[compiled][:4]), ("other", b"\x00\x00\x0d\x0a")):
        agent = tmp_path / name
        with zipfile.ZipFile(agent, "w") as archive:
            for path, data in files.items():
                # If Python used the source, this line would fail.
                is_source = path == "custodes/agent/cli.py" and name == "same"
                archive.writestr(path, b"1 / 0" if is_source else magic + data[4:] if path == compiled else data)
        outputs[name] = subprocess.run(
            [sys.executable, str(agent), "--help"], capture_output=True, text=True, check=True
        ).stdout
    assert outputs["same"] == outputs["other"] != ""


@pytest.mark.slow
def test_contains_only_sources_if_the_interpreter_is_missing() -> None:
    members = list_archive(zipapp.build("/nonexistent/python3"))
    assert "custodes/agent/cli.py" in members
    assert not [name for name in members if name.endswith("c")]
    assert members == list_archive(zipapp.build(sys.executable, compiled=False))


def test_the_command_line_reaches_no_ansible_code() -> None:
    sources = zipapp.collect_sources()
    assert not [name for name in sources if name in ("module.py", "agent/zipapp.py") or "/recovery/" in name]
    assert not [name for name in sources if b"import ansible" in sources[name]]


def test_imports_in_functions_are_included_and_non_modules_are_ignored() -> None:
    files = {
        "agent/cli.py": b"from . import config\ndef run():\n    from ..deep.er.code import thing\n",
        "agent/config.py": b"import os\nfrom ..files import FileError\n",
        "files.py": b"",
        "deep/er/code.py": b"from .. import (  # a (comment)\n other as x,\n)\nfrom ...unknown import nothing\n",
        "deep/er/__init__.py": b"# real\n",
        "deep/other.py": b"",
        "unused.py": b"",
    }

    def read(path: str) -> bytes:
        try:
            return files[path]
        except KeyError:
            raise OSError(path) from None

    sources = zipapp.collect_sources(read)
    assert set(sources) == (set(files) - {"unused.py"}) | {"__init__.py", "agent/__init__.py", "deep/__init__.py"}
    assert sources["deep/er/__init__.py"] == b"# real\n"


@pytest.mark.parametrize(
    "template",
    [
        "class A:\n async def run(self):\n  with a: {}",
        "if a: pass\nelif b: pass\nelse: {}",
        "for a in b: pass\nelse: {}",
        "try: pass\nexcept OSError: {}",
        "try: pass\nfinally: {}",
        "match a:\n case 1: {}",
    ],
)
def test_imports_in_nested_blocks_are_included(template: str) -> None:
    files = {"agent/cli.py": template.format("from .config import load").encode(), "agent/config.py": b""}

    def read(path: str) -> bytes:
        if path not in files:
            raise OSError(path)
        return files[path]

    assert "agent/config.py" in zipapp.collect_sources(read)


@pytest.mark.slow
def test_runs_isolated_from_an_empty_directory(content: bytes, tmp_path: Path) -> None:
    agent = tmp_path / "bin" / "custodes"
    agent.parent.mkdir()
    write_agent(agent, content)
    assert agent.stat().st_mode & 0o7777 == 0o755
    (tmp_path / "empty").mkdir()

    def run(*args: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [str(agent), *args], cwd=tmp_path / "empty", env={}, capture_output=True, text=True, check=False
        )

    help_result = run("--help")
    assert help_result.returncode == 0, help_result.stderr
    assert "snapshot" in help_result.stdout
    missing_config_result = run("snapshot", "--once", "--config", "missing.json")
    assert missing_config_result.returncode == 2
    (error,) = missing_config_result.stderr.splitlines()
    assert "missing.json" in error
    assert run("snapshot").returncode == 2
    assert list((tmp_path / "empty").iterdir()) == []


@pytest.mark.parametrize("interpreter", ["python3", "", "/usr/bin/env python3", "/opt/a\n/b"])
def test_interpreter_that_the_kernel_would_not_start_is_rejected(interpreter: str) -> None:
    with pytest.raises(FileError, match="Use the absolute path of a Python"):
        zipapp.build(interpreter)


def test_interpreter_is_read_only_from_an_agent_file() -> None:
    assert program.parse_interpreter(b"#!/opt/python -IS\nPK") == "/opt/python"
    assert program.parse_interpreter(b"#!/bin/sh\nexit 0\n") is None
