# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the sandbox of an operator's run the program and the seal of the selected pods."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from typing import Any

from ...module_utils.base.errors import KubectlError, VaultConfigError
from ...module_utils.report.model import Note
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ...module_utils.vault.sandbox.pod_loan import Loan, copy_programs, open_program_directory
from ...module_utils.vault_api.pods.selection import VARIABLES
from ...module_utils.vault_api.pods.server import PodServer, read_pod_server
from ...module_utils.vault_api.pods.statefulset import open_statefulset
from .. import run_state
from ..inputs.pods import read_pods
from ..values import read_set


@dataclass(frozen=True)
class Lender:
    """A pod. The methods raise CustodesError and OSError, and their copies last until `stack` ends."""

    server: PodServer
    loan: Loan

    @classmethod
    def find(cls, task_vars: Mapping[str, Any]) -> Lender | None:
        """Return None without pods. A kit must also work when its pods are lost."""
        if not (pods := read_pods(read_set(task_vars["hostvars"]["localhost"], VARIABLES))):
            return None
        try:
            server = read_pod_server(open_statefulset(pods))
            return cls(server, Loan.read(server))
        except (KubectlError, VaultConfigError) as error:
            run_state.report(Note(f"This run uses neither the program nor the seal of a pod. {error}"))
            return None

    def lend(self, stack: ExitStack, node: NodeOptions) -> NodeOptions:
        """Return the options for the controller. Without the seal, an escrow snapshot still opens."""
        directory = stack.enter_context(open_program_directory())
        if self.loan.runs_here:
            copy_programs(self.server, directory)
        node = self.loan.add_programs(node, directory)
        if obstacle := self.loan.find_obstacle(node, os.environ):
            run_state.report(Note(explain_obstacle(obstacle)))
            return node
        return self.loan.add_seal(stack, node, os.environ)

    def pack(self, stack: ExitStack) -> tuple[dict[str, Any], dict[str, str]]:
        """Return the options of a job on a host, and the files to upload for it."""
        programs = copy_programs(self.server, stack.enter_context(open_program_directory()))
        return {"loan": asdict(self.loan), "lent_programs": list(programs)}, programs


def explain_obstacle(obstacle: str) -> str:
    """Return the message for a result of `Loan.find_obstacle` on the controller."""
    return f"The controller {obstacle}. Give it that access, or add a host that has it to the group vault_restore_test."
