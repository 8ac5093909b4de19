# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put the agent's packages on a new host while its server elects and unseals. The takeover adds missing ones."""

from __future__ import annotations

import fcntl
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.agent.environment import Python
from ansible_collections.custodes.security_dr.plugins.plugin_utils.bundle import BundleAction, list_permits
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import background
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts.uploads import uploaded

_OWN_CHOICES = ("vault_snapshot_python", "vault_snapshot_requirements", "vault_snapshot_wheels")


def send(
    action: BundleAction, connection: Any, variables: dict[str, Any], python: Python, *, needs_optional: bool
) -> None:
    """Schedule the download, the upload and the installation, and return immediately."""
    host = action.get_host(variables)
    has_own_choice = any(name in variables or name in variables["hostvars"][host] for name in _OWN_CHOICES)
    # Other connection plugins keep a session, which two processes cannot share.
    if has_own_choice or connection.transport != "ssh" or not variables.get("__custodes_keeps_code"):
        return

    def download() -> str:
        from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection import wheels  # noqa: PLC0415 - the task must not wait for this import

        missing = wheels.list_missing(python, needs_optional=needs_optional)
        # Not through base/: the directory is private to this run.
        with Path(constants.DEFAULT_LOCAL_TMP, "custodes-download.lock").open("wb") as lock:
            # The other hosts then find the file of the first one.
            fcntl.flock(lock, fcntl.LOCK_EX)
            return wheels.download(missing, python)

    def install(path: str) -> None:
        try:
            with uploaded(connection, host, {"wheels": path}) as job:
                action.call_module("_vault_agent_host", {"step": "prepare", "job": job}, variables)
        finally:
            action.cleanup(force=True)

    with suppress(OSError, AnsibleError):
        # Each process needs its own temporary directory on the host.
        action.cleanup(force=True)
        background.start(action.locate_permit(variables), download, install)


def note_operation(name: str) -> None:
    """Begin the scheduled work after the last operation before the first election. Earlier, it would delay Vault."""
    permits = list_permits()
    # A single node has no other nodes to stop.
    last_operation = "inspect" if len(permits) == 1 else "stop"
    if name == last_operation:
        for permit in permits:
            background.release(permit)
