# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the removal of the code uses a become method exactly if the tasks do."""

import getpass
import threading
from functools import partial

import pytest
from ansible import constants
from ansible.playbook.play_context import PlayContext
from ansible.plugins.loader import become_loader, connection_loader
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import removal


def _get_by_short_name(get, name, *arguments):
    return get(name.removeprefix("ansible.builtin."), *arguments)


def describe(name, become_user, **options):
    connection = connection_loader.get(name, PlayContext(), None)
    connection.set_options(direct=options)
    if become_user:
        become = become_loader.get("sudo")
        become.set_options(direct={"become_user": become_user, "become_exe": "/missing/sudo"})
        connection.set_become_plugin(become)
    return removal.Login.describe(connection)


@pytest.mark.parametrize(
    ("remote_user", "become_user", "becomes"),
    [("root", "root", False), ("admin", "root", True), (None, "root", True), ("admin", None, False)],
)
def test_becomes_only_another_user(remote_user, become_user, becomes):
    login = describe("ssh", become_user, remote_user=remote_user)
    assert (bool(login.become), login.user) == (becomes, become_user or remote_user)


def test_follows_the_setting_that_allows_the_same_user(monkeypatch):
    monkeypatch.setattr(constants, "BECOME_ALLOW_SAME_USER", True)
    assert describe("ssh", "root", remote_user="root").become


@pytest.mark.parametrize(("become_user", "is_removed"), [(getpass.getuser(), True), (None, True), ("other", False)])
def test_a_local_host_needs_sudo_only_for_another_user(tmp_path, monkeypatch, become_user, is_removed):
    (code := tmp_path / "code").mkdir()
    monkeypatch.setattr(removal, "_REMOVE", f"rmdir {code}")
    for loader in (connection_loader, become_loader):
        # Unit tests run without the collection loader, which knows ansible.builtin.
        monkeypatch.setattr(loader, "get", partial(_get_by_short_name, loader.get))
    remover = object.__new__(removal._Remover)
    remover._loading = threading.Lock()
    try:
        problem = remover._remove(describe("local", become_user))
    except Exception as error:  # noqa: BLE001 - the type depends on the version of ansible-core
        problem = str(error)
    assert (code.exists(), "/missing/sudo" in problem) == (not is_removed, not is_removed)
