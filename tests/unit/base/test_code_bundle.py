# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The code that a host keeps between the calls of a run."""

import hashlib
import os
import subprocess
import sys
from importlib.util import module_from_spec

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.base import code_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.base.code_bundle import PACKAGE, Cache, open_parts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import code

NAME = f"{PACKAGE}.module_utils.agent.version"


@pytest.fixture(scope="module")
def archive():
    return code.pack_files(code.find_files("agent.zipapp"))


@pytest.fixture
def open_code(archive, tmp_path):
    return lambda sent=b"": open_parts({hashlib.sha256(archive).hexdigest(): sent}, f"{tmp_path}/code")


def load_version(importer):
    module = module_from_spec(importer.find_spec(NAME))
    importer.exec_module(module)
    return module.VERSION


def test_a_later_call_needs_no_transfer_and_no_compiler(archive, open_code, monkeypatch):
    assert open_code() is None
    version = load_version(open_code(archive))
    monkeypatch.setattr(code_bundle, "compile", None, raising=False)
    assert load_version(open_code()) == version


def test_other_code_is_refused(archive, open_code):
    assert open_code(archive + b" ") is None


def test_damaged_files_are_replaced(archive, open_code, tmp_path):
    version = load_version(open_code(archive))
    for file in tmp_path.glob("*/*"):
        file.write_bytes(file.read_bytes()[:-9])
    assert open_code() is None
    assert load_version(open_code(archive)) == version


@pytest.mark.parametrize("flaw", ["mode", "owner", "link"])
def test_a_directory_that_others_may_control_is_not_used(tmp_path, monkeypatch, flaw):
    path = tmp_path / "code"
    Cache(str(path)).write("old", b"code")
    if flaw == "mode":
        path.chmod(0o770)
    elif flaw == "owner":
        monkeypatch.setattr(os, "geteuid", lambda: path.stat().st_uid + 1)
    else:
        path.symlink_to(path.rename(tmp_path / "other"))
    cache = Cache(str(path))
    cache.write("new", b"code")
    assert cache.read("old") == b""
    assert [file.name for file in path.iterdir()] == ["old"]


@pytest.mark.slow
def test_the_sent_code_alone_builds_the_same_agent(archive, tmp_path):
    (tmp_path / PACKAGE.replace(".", "/") / "module_utils").mkdir(parents=True)
    script = f"""
import importlib, runpy, sys, types
sys.modules["ansible_collections"] = types.ModuleType("ansible_collections")
sys.modules["ansible_collections"].__path__ = ["{tmp_path}/ansible_collections"]
code = runpy.run_path({code_bundle.__file__!r})
sys.meta_path.insert(0, code["Importer"]([sys.stdin.buffer.read()], code["Cache"]("")))
importlib.import_module("{PACKAGE}.module_utils.loader")
sys.stdout.buffer.write(importlib.import_module("{zipapp.__name__}").build("/python", compiled=False))
"""
    agent = subprocess.check_output([sys.executable, "-I", "-c", script], input=archive)
    assert agent == zipapp.build("/python", compiled=False)
