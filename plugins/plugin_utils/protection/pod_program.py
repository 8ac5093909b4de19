# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the program of a pod on a host of the restore test, which has no access to Kubernetes."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from typing import Any

from ...module_utils.base.errors import ProtectionError
from ...module_utils.vault.sandbox.pod_loan import PROGRAM, open_program_directory
from ...module_utils.vault_api.pods.server import PodServer
from ..hosts.uploads import uploaded

# The upload belongs to the SSH user, so only the checksum of root's copy counts.
_INSTALL = """
umask 077; mkdir -p "${2%/*}"; trap 'rm -f "$2.new"' EXIT
install -m 700 "$1" "$2.new"
echo "$3  $2.new" | sha256sum -c
mv "$2.new" "$2"
"""


def install_program(
    server: PodServer, execute: Callable[[str], Mapping[str, Any]], connection: Any, host: str, path: str
) -> bool:
    """Return whether the file has changed. Raises CustodesError and AnsibleError."""
    checksum = server.read_checksum(server.program)
    if checksum in execute(shlex.join(["sha256sum", path]))["stdout"].split():
        return False
    with open_program_directory() as directory:
        server.copy_program(server.program, directory / PROGRAM)
        with uploaded(connection, host, {PROGRAM: str(directory / PROGRAM)}) as uploads:
            result = execute(shlex.join(["sh", "-ec", _INSTALL, "sh", uploads[PROGRAM], path, checksum]))
    if result["rc"]:
        output = (result["stdout"] + result["stderr"]).strip()
        raise ProtectionError(f"Cannot install {path} on {host}: {output}. That file is unchanged.")
    return True
