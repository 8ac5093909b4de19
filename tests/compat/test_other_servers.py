# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One backup and one recovery of three nodes, for each version that the other layers of `make test-all` do not use."""

import pytest
from lab import Lab
from lab.binaries import OPENBAO_2_7, VAULT_1_19, VAULT_2_0, binary
from lab.disasters import World


@pytest.mark.parametrize("program", [VAULT_1_19, VAULT_2_0, OPENBAO_2_7], ids=lambda program: program.name)
def test_a_lost_cluster_is_recovered_from_its_backup(program, monkeypatch, tmp_path):
    monkeypatch.setenv("VAULT_BIN", str(binary(program)))
    monkeypatch.delenv("LAB_SERVER", raising=False)
    with Lab() as lab:
        world = World(lab, lab.moto, "other", nodes=3).reset(tmp_path)
        assert world.cluster.server.path == binary(program)
        world.protected()
        assert world.cluster_lost(), world.outcome.output
