# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failure of back_up_configuration. Both hosts are simulated by local connections."""

import pytest
from lab.playbook import Playbook


@pytest.mark.extra
def test_a_failed_upload_leaves_no_archive(tmp_path):
    inventory, temporary = tmp_path / "hosts", tmp_path / "tmp"
    inventory.write_text("[ca]\na\nb\n")
    temporary.mkdir()
    variables = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
        "configuration_hosts": "ca",
        "configuration_paths": [str(inventory)],
        "configuration_age_recipients": ["invalid"],
        "vault_store": str(tmp_path / "store"),
    }
    name = "playbooks/back_up_configuration.yml"

    run = Playbook(variables, tmp_path / "run", inventory, name, {"TMPDIR": str(temporary)}).run()

    assert run.rc == 2
    assert "Encrypt and store" in run.output
    assert list(temporary.glob("ansible.*")) == []
