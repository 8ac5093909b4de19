# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the lock of a cluster on Kubernetes, with a simulated kubectl. tests/k8s uses a real API server."""

from __future__ import annotations

from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import KubectlError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.pod_locks import lock_pods


@pytest.mark.parametrize("writes", [True, False])
@pytest.mark.parametrize(("holder", "force_unlock"), [("other", ""), ("other", "third"), ("ours", "")])
def test_existing_lease_locks_out_every_recovery_but_its_holder(holder: str, force_unlock: str, writes: bool) -> None:
    statefulset = Mock(urls={"vault-0": "https://vault-0:8200"})
    statefulset.kubectl.run.side_effect = KubectlError("The Lease exists.", "AlreadyExists")
    statefulset.kubectl.get.return_value = {"spec": {"holderIdentity": holder}}
    (result,) = lock_pods(statefulset, {"id": "ours"}, force_unlock, writes=writes)
    assert (result["locked"], result["other_holder"]) == ((True, None) if holder == "ours" else (False, {"id": holder}))
    assert [call.args[0] for call in statefulset.kubectl.run.call_args_list] == ["create"]
