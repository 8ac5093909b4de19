# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the code of the modules to a host once in a run. Ansible would pack, send and compile it for each call.

A play that sets ``__custodes_keeps_code`` must run playbooks/tasks/remove_code.yml, even after a failure.
Other plays call the plain modules, which leave nothing on a host.
"""

from __future__ import annotations

import base64
import fcntl
import hashlib
import io
import os
import shlex
import zipfile
from collections.abc import Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.sources import collect_files, find_imports
from ansible_collections.custodes.security_dr.plugins.module_utils.base.code_bundle import PACKAGE, PREFIX, Cache
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.progress import showing_progress

MODULES = (
    *("_vault_agent_host", "_vault_kit_record", "_vault_recovered_backup", "_vault_server_host", "_vault_tls"),
    *("vault_origin_info", "vault_protection_host_info", "vault_server_log_info", "vault_site_node"),
    *("vault_raft_data_backup", "vault_raft_peers_info", "vault_raft_peers_json"),
    *("vault_recovery_lock", "vault_recovery_node_inspect"),
)
_PLUGINS = Path(__file__).parents[1]
_REMOVE = f'for one in {PREFIX}*; do if [ -O "$one" ] && [ ! -L "$one" ]; then rm -rf "$one" || exit; fi; done'
"""This includes the code of killed runs. A run that still needs its code sends it again."""


class BundleAction(Action):
    """The base of an action that calls MODULES."""

    def call_module(self, name: str, options: Mapping[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return the result of a module on the task's host. Raises AnsibleError."""
        if not variables.get("__custodes_keeps_code"):
            return dict(self._execute_module(f"custodes.security_dr.{name}", dict(options), task_vars=variables))
        archive = _pack_once()

        def call(content: bytes) -> dict[str, Any]:
            bundle = {"sha256": hashlib.sha256(archive).hexdigest(), "content": base64.b64encode(content).decode()}
            arguments = {"module_name": name, "module_options": dict(options), "bundle": bundle}
            result = dict(self._execute_module("custodes.security_dr._bundled", arguments, task_vars=variables))
            # Ansible may report the options of the outer module, in which no secret is masked.
            result.pop("invocation", None)
            return result

        host = self.get_host(variables)
        mark = _locate_mark(host)
        has_code = mark.exists()
        if not has_code:
            # Not through base/: the directory is private to this run.
            mark.write_text(host, encoding="utf-8")
        try:
            result = call(b"" if has_code else archive)
            return call(archive) if result.get("needs_code") else result
        except AnsibleConnectionFailure:
            self.forget_host(variables)
            raise

    def forget_host(self, variables: Mapping[str, Any]) -> None:
        """Leave the task's host out of the removal, which must not wait for an unreachable host."""
        if variables.get("__custodes_keeps_code"):
            # Not through base/: the directory is private to this run.
            _locate_mark(self.get_host(variables)).unlink(missing_ok=True)

    def remove_code(self, variables: Mapping[str, Any]) -> None:
        """Remove the code from the task's host. A failure is only a note."""
        self.forget_host(variables)
        try:
            result = self._low_level_execute_command(f"sh -c {shlex.quote(_REMOVE)}")
        except AnsibleError as error:
            result = {"rc": 1, "stdout": "", "stderr": str(error)}
        if result["rc"]:
            output = f"{result['stdout']} {result['stderr']}".strip().rstrip(".")
            text = f"Cannot remove {PREFIX}*: {output}. That code has no secrets, and the next run removes it."
            run_state.report(Note(text), host=self.get_host(variables))

    def showing_progress(self, variables: Mapping[str, Any]) -> AbstractContextManager[object]:
        """Show the transfers and the waits of the task's host during the block."""
        return showing_progress(f"Work on {self.get_host(variables)}")

    def locate_permit(self, variables: Mapping[str, Any]) -> Path:
        """Return the file of background.py for the task's host."""
        return _locate_mark(self.get_host(variables), "permit")

    def get_host(self, variables: Mapping[str, Any]) -> str:
        """Return the name of the task's host."""
        return str(self._task.delegate_to or variables.get("inventory_hostname"))


def list_hosts() -> list[str]:
    """Return the hosts that have got the code in this run."""
    marks = Path(constants.DEFAULT_LOCAL_TMP).glob("custodes-host-*")
    return sorted(mark.read_text(encoding="utf-8") for mark in marks)


def list_permits() -> list[Path]:
    """Return the files of background.py for all hosts."""
    return list(Path(constants.DEFAULT_LOCAL_TMP).glob("custodes-permit-*"))


def _locate_mark(host: str, kind: str = "host") -> Path:
    """Each task has its own process, so the tasks share their knowledge in the directory of the run."""
    return Path(constants.DEFAULT_LOCAL_TMP, f"custodes-{kind}-{hashlib.sha256(host.encode()).hexdigest()}")


def _pack_once() -> bytes:
    path = f"{constants.DEFAULT_LOCAL_TMP}/custodes-code"
    # Not through base/: the directory is private to this run.
    with Path(f"{path}.lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        cache = Cache(path)
        archive = cache.read("code.zip")
        if not archive:
            archive = pack()
            cache.write("code.zip", archive)
    return archive


def pack() -> bytes:
    """Return a ZIP file with MODULES and their imports."""
    paths = [f"modules/internal/{name}.py" for name in MODULES]
    files = {path: (_PLUGINS / path).read_bytes() for path in paths}
    with_relative_imports = b"".join(files.values()).replace(f"{PACKAGE}.module_utils".encode(), b"")
    imports = find_imports(with_relative_imports, ())
    utils = collect_files(lambda path: (_PLUGINS / "module_utils" / path).read_bytes(), imports)
    files.update({f"module_utils/{path}": code for path, code in utils.items()})
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        # The checksum names the directory on a host, so other users cannot take that name beforehand.
        archive.comment = os.urandom(16).hex().encode()
        for path, code in files.items():
            archive.writestr(zipfile.ZipInfo(path), code, zipfile.ZIP_DEFLATED, compresslevel=1)
    return buffer.getvalue()
