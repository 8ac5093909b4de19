# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that read operations refuse another user's links and FIFOs, and follow links that root owns."""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import files, service_paths
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import TYPES
from ansible_collections.custodes.security_dr.plugins.module_utils.net.tls import create_tls_context
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import _read_credential
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth
from unit.local_attacker import SECRET, UID, Attacker, start_attacker
from unit.vault_api.fake import FakeVault

pytestmark = pytest.mark.slow


@pytest.fixture
def attacker() -> Iterator[Attacker]:
    with start_attacker() as started:
        yield started


def read_token(path: Path | str) -> str | None:
    return auth.find_token({"token_file": str(path)}, {})


def read_credential(path: Path) -> str:
    return _read_credential(str(path.parent), "secret_id_credential", path.name)


def search_log(path: Path) -> bool:
    backend: Any = SimpleNamespace(name="local", url=str(path))
    return TYPES["file"](backend, SECRET, 0)


def log_in_with_certificate(path: Path) -> None:
    options = {"auth_method": "cert", "cert_auth_public_key": str(path), "cert_auth_private_key": str(path)}
    auth.authenticate(FakeVault().client(client_cert=(str(path), str(path))), options, {})


@pytest.mark.parametrize(
    "read", [read_token, read_credential, search_log, log_in_with_certificate, files.read_json, create_tls_context]
)
@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("mkdir d; ln -s ../../private/file d/file", "is a link"),
        ("ln -s ../private d", "is a link"),
        ("mv link d", "is a link"),
        ("mkdir d; mv hard d/file", "is a hard link"),
        ("mkdir d; mkfifo d/file", "not a regular file"),
    ],
)
def test_planted_entry_is_refused(attacker: Attacker, read: Callable[[Any], object], script: str, reason: str) -> None:
    (attacker.home / "link").symlink_to(attacker.private)
    os.link(attacker.victim, attacker.home / "hard")
    attacker.run(script)
    with pytest.raises((CustodesError, OSError), match=reason):
        read(attacker.home / "d/file")


def test_relative_links_that_root_owns_are_followed(attacker: Attacker) -> None:
    (attacker.directory / "live").mkdir()
    (attacker.directory / "live/file").symlink_to("../private/file")
    (attacker.directory / "alias").symlink_to(attacker.directory / "live")
    assert read_token(attacker.directory / "alias/file") == SECRET


@pytest.mark.parametrize("mode", [0o1777, 0o3777, 0o777, 0o2777])
def test_kubernetes_volume_is_read(attacker: Attacker, mode: int) -> None:
    volume = attacker.home
    os.chown(volume, 0, UID)
    volume.chmod(mode)
    (volume / "..2026_01_01").mkdir()
    (volume / "..2026_01_01/token").write_text("jwt\n")
    (volume / "..data").symlink_to("..2026_01_01")
    (volume / "token").symlink_to("..data/token")
    assert read_token(volume / "token") == "jwt"
    attacker.run("ln -s ../private/file other")
    with pytest.raises(CustodesError, match="is a link"):
        read_token(volume / "other")


def test_file_of_a_sidecar_is_read(attacker: Attacker) -> None:
    os.chown(attacker.home, 0, 0)
    attacker.home.chmod(0o777)
    attacker.run("echo hvs.t > token")
    assert read_token(attacker.home / "token") == "hvs.t"


def test_directory_needs_only_the_search_permission(attacker: Attacker) -> None:
    attacker.private.chmod(0o711)
    attacker.victim.chmod(0o644)
    os.seteuid(UID)
    try:
        assert read_token(attacker.victim) == SECRET
    finally:
        os.seteuid(0)


def test_inherited_pipe_is_read() -> None:
    reader, writer = os.pipe()
    os.write(writer, b"hvs.t\n")
    os.close(writer)
    with os.fdopen(reader):
        assert read_token(f"/dev/fd/{reader}") == "hvs.t"


def test_link_loop_and_large_secret_are_refused(tmp_path: Path) -> None:
    (tmp_path / "loop").symlink_to("loop")
    (tmp_path / "large").write_bytes(b"x" * (files.MAX_SECRET_BYTES + 1))
    for name, reason in (("loop", "Too many levels"), ("large", "larger than")):
        with pytest.raises(CustodesError, match=reason):
            read_token(tmp_path / name)


def test_empty_ca_file_does_not_select_the_system_roots(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").touch()
    with pytest.raises(OSError, match="no certificate"):
        create_tls_context(str(tmp_path / "ca.pem"))


def test_hard_link_to_a_root_owned_symlink_is_refused_in_a_sticky_directory(attacker: Attacker) -> None:
    os.chown(attacker.home, 0, 0)
    attacker.home.chmod(0o1777)
    (attacker.directory / "link").symlink_to(attacker.victim)
    os.link(attacker.directory / "link", attacker.home / "file", follow_symlinks=False)
    with pytest.raises(CustodesError, match="link that another user"):
        service_paths.read(str(attacker.home / "file"), 100)


def test_permission_error_from_the_os_does_not_count_as_a_refusal() -> None:
    assert not files.is_refusal(PermissionError(errno.EPERM, "Vorgang nicht zulässig"))
