# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the cache for the bytecode of modules that are imported from archives."""

from __future__ import annotations

import runpy
import sys
import types
import zipfile
import zipimport
from importlib.util import module_from_spec
from pathlib import Path
from types import ModuleType

import lab
import pytest

FILE = Path(lab.__file__).parent / "bytecode" / "sitecustomize.py"


class Site:
    """A Python process that has loaded sitecustomize.py. `compiled` lists the sources that it compiled."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, directory: Path, archives: Path) -> None:
        self.compiled: list[bytes] = []
        self.archives = archives
        original = zipimport._compile_source  # type: ignore[attr-defined]

        def compile_source(path: str, source: bytes) -> object:
            self.compiled.append(source)
            return original(path, source)

        monkeypatch.setattr(zipimport, "_compile_source", compile_source)
        monkeypatch.setattr(sys, "prefix", str(directory.parent))
        runpy.run_path(str(FILE))

    def load(self, directory: str, source: str) -> ModuleType:
        """Import a module from an archive in a new directory, like Ansible does."""
        archive = self.archives / directory / "payload.zip"
        archive.parent.mkdir()
        with zipfile.ZipFile(archive, "w") as file:
            file.writestr("payload.py", source)
        spec = zipimport.zipimporter(str(archive)).find_spec("payload")
        assert spec is not None
        assert spec.loader is not None
        module = module_from_spec(spec)
        spec.loader.exec_module(module)
        return module


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    (tmp_path / "zip-bytecode").mkdir()
    return tmp_path / "zip-bytecode"


def test_compiles_the_same_source_once(tmp_path: Path, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(monkeypatch, directory, tmp_path)
    assert [site.load(name, "value = 1").value for name in ("first", "second")] == [1, 1]
    assert site.compiled == [b"value = 1"]
    assert [site.load(name, "value = 2").value for name in ("third", "fourth")] == [2, 2]
    assert site.compiled == [b"value = 1", b"value = 2"]


def test_optimization_levels_do_not_share_bytecode(
    tmp_path: Path, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    site = Site(monkeypatch, directory, tmp_path)
    site.load("first", "value = 1")
    flags = types.SimpleNamespace(**{name: getattr(sys.flags, name) for name in dir(sys.flags) if name[0] != "_"})
    flags.optimize = 1
    monkeypatch.setattr(sys, "flags", flags)
    site.load("second", "value = 1")
    assert site.compiled == [b"value = 1"] * 2


@pytest.mark.parametrize("damage", [b"", b"\x00", b"damaged", b"\xe3"])
def test_replaces_a_damaged_cache_file(
    tmp_path: Path, directory: Path, monkeypatch: pytest.MonkeyPatch, damage: bytes
) -> None:
    site = Site(monkeypatch, directory, tmp_path)
    site.load("first", "value = 1")
    (cache_file,) = directory.iterdir()
    cache_file.write_bytes(damage)
    assert site.load("second", "value = 1").value == 1
    assert site.load("third", "value = 1").value == 1
    assert site.compiled == [b"value = 1"] * 2


def test_does_not_cache_without_the_cache_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(monkeypatch, tmp_path / "none", tmp_path)
    site.load("first", "value = 1")
    first_compilation = list(site.compiled)
    assert set(first_compilation) == {b"value = 1"}
    site.load("second", "value = 1")
    assert site.compiled == first_compilation * 2


def test_compiles_the_source_if_the_cache_is_not_writable(
    tmp_path: Path, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    site = Site(monkeypatch, directory, tmp_path)
    directory.rmdir()
    assert site.load("first", "value = 1").value == 1
    first_compilation = list(site.compiled)
    assert site.load("second", "value = 1").value == 1
    assert site.compiled == first_compilation * 2
