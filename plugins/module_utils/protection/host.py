# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out on a host what protect_vault needs: its server's settings, and the agent that is already installed."""

from __future__ import annotations

import os
import platform
import shutil
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypedDict

from ..base.errors import RecoveryError
from ..base.files import read_json, read_secret
from ..node.server_config import read_options
from ..node.server_process import find_data_directory, find_server, find_unit, read_main_pid
from ..stores import open_store
from ..stores.options import parse_stores
from ..vault.products import read_variable
from ..vault.sites import STAGE_DIRECTORY
from .history import History, read_history

Run = Callable[[Sequence[str]], tuple[int, str]]

ADDED_STORES = "/etc/custodes/protect_vault.json"
"""Lists the destinations that came from vault_store. Only those are removed when vault_store changes."""

_SEAL_OPTIONS = {
    **dict.fromkeys(("endpoint", "address", "key_name", "mount_path", "namespace", "tls_server_name"), ""),
    **dict.fromkeys(("tenant_id", "client_id", "vault_name", "project", "key_ring", "crypto_key"), ""),
    "region": "AWS_REGION",
    "kms_key_id": "VAULT_AWSKMS_SEAL_KEY_ID",
    "current_key_id": "BAO_STATIC_SEAL_CURRENT_KEY_ID",
}
"""The options of a seal that are not secret, and the variables that can replace them."""


class Server(TypedDict, total=False):
    """The running server. `seals` has the options of each seal stanza by its type."""

    service: str
    program: str
    data_path: str
    api_addr: str
    node_id: str
    seals: dict[str, dict[str, str]]


class Facts(TypedDict, total=False):
    """The result of the module vault_protection_host_info."""

    problems: list[str]
    hostname: str
    machine: str
    has_program: bool
    server: Server
    configs: dict[str, dict[str, Any]]
    credentials: dict[str, str]
    added_stores: list[str]
    directories: dict[str, History]


def inspect_host(options: Mapping[str, Any], run: Run) -> Facts:
    """Return the facts. They contain the credentials of the agent. Raises FileError and StoreError."""
    python = options["python"]
    requirements = {
        "it does not use systemd": os.path.isdir("/run/systemd/system"),
        "Ansible does not become root on it": os.geteuid() == 0,
        f"{python} is not Python 3.9 or newer (set vault_snapshot_python)": not run(
            [python, "-I", "-c", "import sys; sys.exit(sys.version_info < (3, 9))"]
        )[0],
    }
    facts: Facts = {
        "problems": [problem for problem, is_met in requirements.items() if not is_met],
        "hostname": socket.gethostname(),
        "machine": f"{platform.system()} {platform.machine()}",
        "has_program": any(map(shutil.which, ("vault", "bao"))),
        "server": _inspect_server(run, options["service"], options["port"]),
        "configs": {},
        "credentials": {},
        "added_stores": _read(ADDED_STORES).get("stores", []),
        "directories": {},
    }
    home = Path("/etc/custodes")
    named = home / f"snapshot-{options['name']}" if options["name"] else home
    for file in (named / "snapshot.json", home / "restore-test.json"):
        config = facts["configs"][file.stem] = _read(file)
        for name in list_credentials(config):
            with suppress(FileNotFoundError):
                facts["credentials"][name] = read_secret(file.with_name("credentials") / name)
    installed = parse_stores(facts["configs"]["snapshot"].get("destinations"), "the agent's destinations")
    paths = [store["path"] for store in installed if store["type"] == "filesystem"]
    for path in {*options["directories"], *paths, STAGE_DIRECTORY}:
        if os.path.isabs(path) and os.path.isdir(path):
            facts["directories"][path] = read_history(open_store(path))
    return facts


def list_credentials(value: Any) -> list[str]:
    """Return the names of the credentials that a part of a configuration refers to."""
    if isinstance(value, Mapping):
        names = [str(item) for name, item in value.items() if name.endswith("_credential")]
        return names + list_credentials(list(value.values()))
    return [name for item in value for name in list_credentials(item)] if isinstance(value, list) else []


def _read(path: Path | str) -> dict[str, Any]:
    # The role creates an empty file before it validates the first configuration.
    with suppress(FileNotFoundError, PermissionError):
        return read_json(path) if Path(path).stat().st_size else {}
    return {}


def _inspect_server(run: Run, service: str | None, port: int) -> Server:
    units = {read_main_pid(run, unit): unit for unit in ([service] if service else ["vault", "openbao", "bao"])}
    try:
        process = find_server(max(units), port)
    except RecoveryError:
        return {}
    settings, seals = read_options(process)
    return {
        "service": units.get(process.pid) or find_unit(process, run),
        "program": os.path.realpath(f"/proc/{process.pid}/exe").removesuffix(" (deleted)"),
        "data_path": find_data_directory(process) or "",
        "api_addr": read_variable(process.environment, "API_ADDR") or str(settings.get("api_addr") or ""),
        "node_id": read_variable(process.environment, "RAFT_NODE_ID") or str(settings.get("node_id") or ""),
        "seals": {kind: _select_seal_options(kind, seal, process.environment) for kind, seal in seals.items()},
    }


def _select_seal_options(kind: str, seal: Mapping[str, Any], environment: Mapping[str, str]) -> dict[str, str]:
    values = {
        name: seal.get(name) or (environment.get(variable) if kind in ("awskms", "static") else None)
        for name, variable in _SEAL_OPTIONS.items()
    }
    return {name: str(value) for name, value in values.items() if value and "@" not in str(value)}
