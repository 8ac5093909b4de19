# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the snapshot agent and the restore test from a host. Snapshots stay, and so does the user that owns them."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress

from ...base.disk.files import explain
from ...base.disk.paths import remove_empty_directory, remove_tree
from ...base.errors import ServiceError
from ...base.host.commands import Runner
from ...services.desired_state import CONFIG_DIRECTORY, DesiredState, Host
from ...services.program import AGENT, HOME
from ...services.service import Service
from ..backup.restore_note import NOTE_FILE
from ..node.agent.jobs import ADDED_STORES, SECRET_ID
from ..node.agent.units import RESTORE_TEST, START_CHECK
from .log_service import remove_log_service


def remove_agent(name: str, run: Runner, root: str = "/") -> list[str]:
    """Return the changes. `name` is the value of vault_snapshot_name. Raises ServiceError and FileError."""
    host, suffix = Host(root), f"-{name}" if name else ""
    directory = f"{CONFIG_DIRECTORY}/snapshot{suffix}" if name else CONFIG_DIRECTORY
    services = (
        _describe("restore-test", (RESTORE_TEST, "custodes-restored-cleanup"), CONFIG_DIRECTORY),
        _describe(
            "snapshot", [name + suffix for name in ("custodes-snapshot", "custodes-standby", START_CHECK)], directory
        ),
    )
    config = host.read_config(f"{directory}/snapshot.json")
    changes = remove_log_service({**config, "name": name}, run, host)
    if metrics := config.get("metrics_file"):
        changes += _remove(host, metrics.replace(".prom", "_start.prom"))
    for desired in services:
        if host.path(desired.config_file).exists():
            changes += Service(desired, run, root).uninstall(purge=True).changes
    own = directory if name else f"{directory}/credentials/{SECRET_ID}"
    for path in (own, *_iter_unused(host)):
        changes += _remove(host, path)
    for path in (f"{CONFIG_DIRECTORY}/credentials", CONFIG_DIRECTORY):
        with suppress(OSError):
            remove_empty_directory(host.path(path))
    return changes


def _describe(command: str, names: Sequence[str], directory: str) -> DesiredState:
    units = {f"{name}.{kind}": "" for name in names for kind in ("service", "timer")}
    return DesiredState(command, AGENT, None, {}, {}, units, directory)


def _iter_unused(host: Host) -> Iterator[str]:
    """Yield the shared files that no other command needs, such as host detection or the canary."""
    directory = host.path(CONFIG_DIRECTORY)
    if any(directory.glob("**/snapshot.json")):
        return
    configs = [host.read(path) for path in host.list_other_configs("snapshot") if path not in (ADDED_STORES, NOTE_FILE)]
    for pattern in ("vault-ca.pem", "seal-ca.pem", "store-*-ca.pem"):
        paths = [f"{CONFIG_DIRECTORY}/{file.name}" for file in directory.glob(pattern)]
        yield from (path for path in paths if path.encode() not in b"".join(configs))
    if not configs:
        yield from (AGENT, HOME)
    yield from (NOTE_FILE, ADDED_STORES)


def _remove(host: Host, path: str) -> list[str]:
    if not os.path.lexists(host.path(path)):
        return []
    try:
        remove_tree(host.path(path))
    except OSError as error:
        raise ServiceError(f"Cannot remove {path}: {explain(error)}. Fix the cause and run this again.") from error
    return [f"{path} removed"]
