# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The real sandbox, with a script as its server. Ubuntu's AppArmor profile bwrap-userns-restrict is simulated."""

import os
import subprocess
import tempfile
from contextlib import ExitStack
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RestoredNodeError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox import bubblewrap as sandbox
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal
from lab.restored import deny_capabilities

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="only root can create another's files")]
SERVER_USER = 54321


@pytest.fixture
def home(tmp_path, monkeypatch):
    """Return a directory in which only the server's user can read the files, as after HashiCorp's modules."""
    if obstacle := sandbox.find_obstacle():
        pytest.skip(obstacle)
    # The private parents of tmp_path are not part of the simulated /usr.
    with tempfile.TemporaryDirectory() as name:
        top = Path(name)
        top.chmod(0o755)
        home = top / "vault"
        (home / "plugins/nested").mkdir(parents=True)
        reads = f"cat {home}/license {home}/key; {home}/plugins/link; {home}/plugins/public"
        files = {
            "license": (0o660, "licensed\n"),
            "key": (0o400, "sesame\n"),
            "unrelated": (0o600, ""),
            "plugins/nested/private": (0o700, "#!/usr/bin/sh\necho private\n"),
            "plugins/public": (0o755, "#!/usr/bin/sh\necho public\n"),
            "server": (0o750, f"#!/usr/bin/sh -e\n{reads}; ! cat {home}/unrelated\n"),
        }
        for path, (mode, text) in files.items():
            (home / path).write_text(text)
            (home / path).chmod(mode)
        (home / "plugins/link").symlink_to("nested/private")
        for path in (home, *home.rglob("*")):
            os.lchown(path, SERVER_USER, SERVER_USER)
            if path.is_dir():
                path.chmod(0o700)
        monkeypatch.setenv("PATH", f"{deny_capabilities(tmp_path)}:/usr/bin")
        yield home


def open_sandbox(stack, directory, home):
    seal = Seal("static", {"current_key": f"file://{home}/key"})
    needed = sandbox.list_needed_paths(seal, f'license_path = "{home}/license"\nplugin_directory = "{home}/plugins"')
    return sandbox.Sandbox(stack, directory, (), [f"{home}/key", f"{home}/plugins/nested/private", *needed])


@pytest.mark.parametrize("is_below_usr", [False, True])
def test_the_server_reads_its_files_without_a_capability(home, tmp_path, monkeypatch, is_below_usr):
    if is_below_usr:
        monkeypatch.setattr(sandbox, "SYSTEM_PATHS", (*sandbox.SYSTEM_PATHS, str(home.parent)))
    with ExitStack() as stack:
        box = open_sandbox(stack, tmp_path / "node", home)
        for _start in range(2):
            command, handles = box.build_command(str(home / "server"), {})
            output = subprocess.check_output(command, pass_fds=handles, text=True)
            assert output.split() == ["licensed", "sesame", "private", "public"]
        assert not [path for path in tmp_path.rglob("*") if path.is_file() and b"sesame" in path.read_bytes()]


def test_nothing_is_copied_if_the_server_keeps_its_capability(home, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "/usr/bin")
    with ExitStack() as stack:
        assert open_sandbox(stack, tmp_path / "node", home).build_command(str(home / "server"), {})[1] == []


def test_a_hard_link_that_the_servers_user_could_plant_is_not_copied(home, tmp_path):
    (foreign := home.parent / "foreign").touch(0o000)
    os.link(foreign, home / "plugins/planted")
    with ExitStack() as stack, pytest.raises(RestoredNodeError, match="planted"):
        open_sandbox(stack, tmp_path / "node", home).build_command(str(home / "server"), {})
