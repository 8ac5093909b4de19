# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A controller without the cluster's own program leaves the sandbox to a host. The programs are simulated."""

import shutil

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox import place
from unit.door.controller import build_task, run_task


@pytest.mark.parametrize(
    ("installed", "node", "controller", "obstacle"),
    [
        (["vault"], {"vault_product": "OpenBao"}, {}, "bao is not on its PATH"),
        (["bao"], {"vault_product": "vault"}, {}, "vault is not on its PATH"),
        ([], {"vault_product": "openbao"}, {}, "neither vault nor bao is on its PATH"),
        (["bao"], {"vault_product": "openbao"}, {}, ""),
        (["vault"], {"vault_product": "vault"}, {}, ""),
        (["bao"], {}, {}, ""),
        (["vault"], {"vault_product": "openbao"}, {"vault_binary": "/opt/bao"}, ""),
    ],
)
def test_only_the_program_of_the_cluster_counts(monkeypatch, installed, node, controller, obstacle):
    monkeypatch.setattr(shutil, "which", lambda name, **_: f"/usr/bin/{name}" if name in installed else None)
    monkeypatch.setattr(place, "find_obstacle", lambda: "")
    variables = {"groups": {"vault": ["node"]}, "hostvars": {"localhost": controller, "node": node}}
    assert run_task(build_task(variables), "sandbox.place.check_controller") == {"changed": False, "obstacle": obstacle}
