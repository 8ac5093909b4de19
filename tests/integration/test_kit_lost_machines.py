# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A recovery in the kit notices that the kit's own machines are lost. Loopback listeners simulate them."""

import select
import socket
import sys
from contextlib import ExitStack

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory as kit_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from integration.test_kit_recovery import PASSWORD
from lab.playbook import ROOT, Playbook
from unit.vault.kit.test_kit import Cipher


@pytest.fixture
def listeners():
    """Provide listeners that never accept a connection, and so never answer."""
    with ExitStack() as stack:
        yield [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _port in range(6)]


def test_the_kit_names_the_command_for_new_hosts_if_no_node_answers(listeners, tmp_path):
    ports = [listener.getsockname()[1] for listener in listeners]
    kit, store = tmp_path / "kit", tmp_path / "store"
    store.mkdir()
    (tmp_path / "password").write_text(PASSWORD)
    common = {"ansible_host": "127.0.0.1", "ansible_python_interpreter": sys.executable}
    hosts = {
        f"vault-{number}": {**common, "ansible_port": ports.pop(), "vault_api_addr": f"https://127.0.0.1:{ports.pop()}"}
        for number in (1, 2, 3)
    }
    variables = {"vault_recovery_store": {"type": "filesystem", "path": str(store)}}
    kit_directory.write_kit(kit, Request("id", "kit", variables, hosts), Cipher(PASSWORD), ROOT, check_mode=False)
    env = {"PWD": str(kit), "ANSIBLE_CONFIG": str(kit / "ansible.cfg"), "ANSIBLE_ASK_VAULT_PASS": "false"}
    playbook = Playbook({}, tmp_path / "run", name="recover-vault.yml", env=env)

    started = playbook.start("--vault-password-file", str(tmp_path / "password"))
    assert select.select(listeners, [], [], 60)[0], started.output
    run = started.finish(90)
    assert run.rc == 2, run.output
    assert "no node answers" in run.flat_output, run.output
    assert "ansible-playbook recover-vault.yml -i new-hosts" in run.flat_output
    assert "Nothing was changed" in run.flat_output
    assert "tunnel" not in run.output
