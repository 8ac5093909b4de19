# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a job of module_utils/vault/protection/proving/sandbox_jobs.py on a host.

Without pipelining, Ansible writes a module's options to the host's disk. Key shares therefore go to the standard input
of a command. The code goes the same way, so the installed agent can be of another release.
"""

from __future__ import annotations

import base64
import json
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ansible.errors import AnsibleError

from ...module_utils.agent import zipapp
from ...module_utils.base.errors import RestoredNodeError
from ...module_utils.base.untrusted import load_json
from ...module_utils.net.addresses import normalize_address
from ...module_utils.settings.declaration import Basis
from ...module_utils.vault.deployment.first_runs import limit_command
from ...module_utils.vault.node.agent.environment import INTERPRETER
from ...module_utils.vault.protection.for_kit.saved_agent import SavedAgent
from ...module_utils.vault.protection.hosts.jobs import describe_test_units
from ...module_utils.vault.protection.proving import sandbox_jobs
from ...module_utils.vault.protection.proving.sandbox_host import SandboxHost
from ...module_utils.vault.protection.settings import RestoreTestSettings
from ...module_utils.vault_api.sites.record import GROUPS
from ..ansible_core import without_verbosity
from ..values import read_set

Execute = Callable[..., Mapping[str, Any]]
"""An action's ``_low_level_execute_command``."""

# Portable builds of Python have no os.memfd_create. The flag 1 is MFD_CLOEXEC.
_LOADER = (
    "import base64, ctypes, sys; code = open(ctypes.CDLL(None).memfd_create(b'code', 1), 'wb'); "
    "code.write(base64.b64decode(sys.stdin.readline())); code.flush(); "
    "sys.path.insert(0, f'/proc/self/fd/{code.fileno()}'); "
    f"from {zipapp.PACKAGE}.vault.protection.proving.sandbox_jobs import main; main()"
)
_LIMITS = ("vault_restore_test_memory_max", "vault_restore_test_io_class")


def feed(execute: Execute, command: Sequence[str], text: str) -> tuple[int, str, str]:
    """Run a command on the task's host with this standard input. Return its status, its output and its errors."""
    try:
        # With -vvv, Ansible would print the output before the caller has masked it.
        with without_verbosity():
            result = execute(shlex.join(command), in_data=text.encode())
    except AnsibleError as error:
        return 255, "", str(error)
    return result["rc"], result["stdout"], result["stderr"]


@dataclass(frozen=True)
class Channel:
    """The way to the host of a task, which must become root."""

    execute: Execute
    host: SandboxHost
    limits: Sequence[str]

    @classmethod
    def open(
        cls, execute: Execute, task_vars: Mapping[str, Any], name: str, kit: Mapping[str, Any] | None = None
    ) -> Channel:
        """Return the channel to an inventory host. `kit` is one that the run is not inside of. Raises CustodesError."""
        names = ("vault_snapshot_name", "vault_protect_agent", "vault_recovery_service", "vault_api_addr", *_LIMITS)
        variables = read_set(task_vars["hostvars"][name], names)
        variables = SavedAgent.from_kit(kit or variables).variables | variables
        sites = (task_vars["groups"].get(group, ()) for group in GROUPS.values())
        peers = next((site for site in sites if name in site), ())
        host = SandboxHost(
            name,
            is_node=bool(peers),
            is_only_node=len(peers) == 1,
            agent=variables.get("vault_snapshot_name", ""),
            service=variables.get("vault_recovery_service", ""),
            port=urlsplit(normalize_address(variables.get("vault_api_addr", ""))).port or 8200,
        )
        units = describe_test_units(RestoreTestSettings.read(Basis(variables)), is_on_node=host.is_node)
        return cls(execute, host, units.limits)

    def run(self, job: str, options: Mapping[str, Any]) -> dict[str, Any]:
        """Return the result of a job. It is not masked. Raises RestoredNodeError."""
        request = json.dumps({"job": job, "host": asdict(self.host), "options": options})
        command = limit_command([INTERPRETER, "-I", "-c", _LOADER], self.limits)
        status, out, error = feed(self.execute, command, f"{_pack_code()}\n{request}")
        line = out.partition(sandbox_jobs.ANSWER)[2].partition("\n")[0]
        if status or not line:
            last_line = (error.strip() or out.strip()).rpartition("\n")[2]
            raise RestoredNodeError(
                f"The command on {self.host.name} ended with status {status}: {last_line or 'no message':.400}. It "
                "needs the agent of protect_vault, and a way to become root without a terminal."
            )
        answer = load_json(line, surrogates=True)
        if "problem" in answer:
            failure = RestoredNodeError(f"On {self.host.name}: {answer['problem']}")
            failure.fields = answer["fields"]
            raise failure
        return dict(answer["result"])


@cache
def _pack_code() -> str:
    root = Path(__file__).parents[2] / "module_utils"
    library = zipapp.build_library(lambda path: (root / path).read_bytes(), sandbox_jobs)
    return base64.b64encode(library).decode()
