# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the vault_server role runs a binary as root only if root installed it and its checksum matches."""

from __future__ import annotations

import hashlib
import io
import json
import os
import re
import shutil
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from lab.playbook import Playbook
from unit.local_attacker import allow_by_acl

PROGRAM = "#!/bin/sh\necho Vault v9.9.9\n"
PLANTED_PROGRAM = "#!/bin/sh\ntouch {marker}\n"

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="installs as root, below directories of root")


@pytest.fixture
def root_only() -> Iterator[Path]:
    directory = Path(tempfile.mkdtemp(prefix="vault-releases-", dir="/var/lib"))
    yield directory
    shutil.rmtree(directory)


@pytest.fixture
def binary(tmp_path: Path) -> Path:
    file = tmp_path / "vault"
    file.write_text(PROGRAM)
    return file


@pytest.fixture
def archive(tmp_path: Path) -> Path:
    file = tmp_path / "vault.tar.gz"
    with tarfile.open(file, "w:gz") as tar:
        entry = tarfile.TarInfo("vault")
        entry.size, entry.mode = len(PROGRAM), 0o755
        tar.addfile(entry, io.BytesIO(PROGRAM.encode()))
    return file


class Result(NamedTuple):
    """The end of an installation. `error` is empty if it has succeeded."""

    changed: bool
    error: str


def case(file: Path, releases: Path, **overrides: Any) -> dict[str, Any]:
    """Return the variables that install a binary or an archive."""
    method = "archive" if file.suffix == ".gz" else "binary"
    return {
        "vault_server_install_method": method,
        f"vault_server_{method}": str(file),
        "vault_server_checksum": f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}",
        "vault_server_releases_directory": str(releases),
        **overrides,
    }


def install(tmp_path: Path, *arguments: str, **cases: dict[str, Any]) -> dict[str, Result]:
    """Install all cases in one run. Each case is a host, and has its link to the program in `tmp_path`."""
    tasks = [
        {
            "ansible.builtin.include_role": {
                "name": "custodes.security_dr.vault_server",
                "tasks_from": f"install_{kind}",
            },
            "when": f"vault_server_install_method == '{kind}'",
            "vars": {"__vault_server_program": f"{tmp_path}/link-{{{{ inventory_hostname }}}}"},
        }
        for kind in ("binary", "archive")
    ]
    play = {"hosts": "all", "gather_facts": False, "tasks": tasks}
    local = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    (playbook := tmp_path / "install.json").write_text(json.dumps([play]))
    (inventory := tmp_path / "inventory.json").write_text(json.dumps({"all": {"hosts": cases, "vars": local}}))
    output = Playbook({}, tmp_path / "run", inventory, str(playbook)).run(*arguments).output
    errors = dict(re.findall(r"^fatal: \[(\w+)\]: (.*(?:\n .*)*)", output, re.MULTILINE))
    recap = dict(re.findall(r"^(\w+) +: ok=\d+ +changed=(\d+)", output, re.MULTILINE))
    assert recap.keys() == cases.keys(), output
    assert len(errors) == len(re.findall("failed=1", output)), output
    return {name: Result(recap[name] != "0", " ".join(errors.get(name, "").split())) for name in cases}


def release_path(releases: Path, file: Path) -> Path:
    return releases / hashlib.sha256(file.read_bytes()).hexdigest()[:12] / "vault"


def make_directory(path: Path, mode: int) -> Path:
    path.mkdir(parents=True)
    path.chmod(mode)
    return path


def test_only_a_verified_program_in_a_directory_of_root_runs(
    tmp_path: Path, root_only: Path, binary: Path, archive: Path
) -> None:
    planted, foreign = (release_path(root_only / name, binary) for name in ("planted", "foreign"))
    make_directory(planted.parent, 0o755)
    planted.write_text(PLANTED_PROGRAM.format(marker=tmp_path / "planted-program-ran"))
    planted.chmod(0o755)
    (tmp_path / "link-planted").symlink_to(tmp_path / "another-release")
    os.chown(make_directory(foreign.parent, 0o755), 12345, 12345)
    foreign.write_text(PROGRAM)
    shared = make_directory(root_only / "shared", 0o777)

    results = install(
        tmp_path,
        planted=case(binary, root_only / "planted"),
        foreign=case(binary, root_only / "foreign"),
        binary=case(binary, shared / "releases"),
        archive=case(archive, shared / "releases"),
        unverified=case(binary, root_only / "unverified", vault_server_checksum=""),
    )

    assert results["planted"] == (True, "")
    assert ((tmp_path / "link-planted").readlink(), planted.read_text()) == (planted, PROGRAM)
    assert not (tmp_path / "planted-program-ran").exists()
    assert f"{foreign.parent.name}), but root runs the program" in results["foreign"].error
    for name in ("binary", "archive"):
        assert "shared), but root runs the program" in results[name].error
    assert list(shared.iterdir()) == []
    assert "Correct vault_server_binary or vault_server_checksum" in results["unverified"].error
    assert not (root_only / "unverified").exists()


def test_check_mode_changes_nothing_and_refuses_group_write_access_only_with_an_acl(
    tmp_path: Path, root_only: Path, binary: Path, archive: Path
) -> None:
    for name in ("group", "acl"):
        (make_directory(root_only / name, 0o775) / "releases").mkdir(0o755)
        (root_only / f"to-{name}").symlink_to(f"{name}/releases")
    allow_by_acl(root_only / "acl")
    shared = make_directory(root_only / "shared", 0o777)
    before = set(root_only.rglob("*"))

    results = install(
        tmp_path,
        "--check",
        group=case(binary, root_only / "to-group"),
        acl=case(binary, root_only / "to-acl"),
        new=case(archive, root_only / "new"),
        shared=case(archive, shared / "releases"),
    )

    assert [results[name].error for name in ("group", "new")] == ["", ""]
    for name in ("acl", "shared"):
        assert f"{name}), but root runs the program" in results[name].error
    assert set(root_only.rglob("*")) == before


@pytest.mark.parametrize("kind", ["binary", "archive"])
def test_a_release_is_installed_once_and_a_planted_program_is_replaced_before_it_runs(
    tmp_path: Path, root_only: Path, kind: str, request: pytest.FixtureRequest
) -> None:
    file: Path = request.getfixturevalue(kind)
    releases, link, marker = root_only / "releases", tmp_path / "link-host", tmp_path / "planted-program-ran"
    release, host = release_path(releases, file), case(file, releases)
    # Simulate a host with an earlier version, where the link points to a release in another directory.
    link.symlink_to(tmp_path / "earlier")
    assert install(tmp_path, host=host)["host"] == (True, "")
    assert (link.readlink(), release.read_text()) == (release, PROGRAM)
    assert install(tmp_path, host=host)["host"] == (False, "")
    release.write_text(PLANTED_PROGRAM.format(marker=marker))
    link.unlink()
    link.symlink_to(tmp_path / "another-release")
    assert install(tmp_path, host=host)["host"] == (True, "")
    assert (link.readlink(), release.read_text()) == (release, PROGRAM)
    assert not marker.exists()
