# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out on a host what protect_vault needs: its server's settings, and the agent that is already installed."""

from __future__ import annotations

import os
import platform
import socket
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypedDict

from ...base.disk.files import read_json, read_secret
from ...base.errors import FileError, RecoveryError, VaultConfigError
from ...base.formats import check_format
from ...base.host import exporter
from ...base.host.commands import Runner
from ...base.host.programs import find_installed
from ...base.host.systemd import Systemd
from ...base.untrusted import load_json
from ...formats.pem import select_certificates
from ...logs.host.shippers import Shippers, inspect_shippers
from ...logs.host.takeover import Service
from ...services.config import CREDENTIAL_SUFFIX
from ...services.needs import has_fapolicyd
from ...vault_api.configuration import WAL, Configuration, list_config_paths
from ...vault_api.products import parse_version, read_variable
from ...vault_api.sites.record import RECORD_FILE, STAGE_DIRECTORY
from ..backup.capacity import read_free_bytes
from ..catalog.history import History, read_history
from ..node.agent.environment import Python, describe_python
from ..node.agent.files import SavedFile, save_files
from ..node.agent.jobs import ADDED_STORES, ADDED_STORES_FORMAT, SECRET_ID
from ..node.agent.status import HOME, find_access_problem, find_archiver_problem, find_timer_problem
from ..node.agent.units import RESTORE_TEST, RESTORE_TEST_COMMAND
from ..node.own_addresses import list_own_addresses, list_source_networks
from ..node.server.audit_files import list_audit_files
from ..node.server.config import read_configuration
from ..node.server.identity import read_identity
from ..node.server.process import find_server_unit
from ..node.server.seal import get_program, mark_server, read_audit_config, read_plugin_config, read_seals
from ..node.start.check import NodeStart, describe_node
from ..node.tls.files import find_join_name
from ..sandbox.bubblewrap import find_obstacle
from ..snapshot.authentication import KEY_OPTION
from ..snapshot.manifest import Manifest
from ..stores import open_store
from ..stores.installed import read_destinations
from ..stores.spec import StoreSpec

UNIT_OPTIONS = {
    "OnCalendar": "on_calendar",
    "RandomizedDelaySec": "randomized_delay",
    "TimeoutStartSec": "timeout",
    "IOSchedulingClass": "io_class",
    "MemoryMax": "memory_max",
    exporter.UNIT_OPTION: "metrics_directory",
}
"""The setting that each option of the agents' units shows."""
_SHARED_FILE_SYSTEMS = ("nfs", "cifs", "smb", "ceph", "fuse", "9p", "virtiofs", "lustre", "gfs", "ocfs")


class Server(TypedDict, total=False):
    """The running server.

    Attributes:
        source_networks: see `list_source_networks`, for `api_addr`.
        seals: the public options of each seal, by its type.
        seal_ca: the certificates with which a transit seal verifies its cluster.
        plugin_config, audit_config: parts of the server's configuration, as HCL.
        audit_files: those that it has open, or that its configuration declares.
        config_problem: why the configuration cannot be read, or "". The values from it are then unknown.
        is_in_container: whether the paths of the server mean other files on this host.
        join_name: the name that retry_join expects in the certificates of the other nodes, or "".
        has_wal: whether the log is in the format of raft_wal.
        mark: see `mark_server`, or "" if the configuration is unknown.
        private_paths: the files and directories with its configuration and its keys.
        pod_machine: the operating system and the architecture of a server in a pod.
    """

    service: str
    program: str
    program_bytes: int
    port: int
    data_path: str
    api_addr: str
    source_networks: list[str]
    node_id: str
    seals: dict[str, dict[str, str]]
    seal_ca: str
    plugin_config: str
    audit_config: str
    audit_files: list[str]
    config_problem: str
    is_in_container: bool
    has_auto_join: bool
    join_name: str
    has_wal: bool
    mark: str
    private_paths: list[str]
    pod_machine: str


class Facts(TypedDict, total=False):
    """The result of `inspect_host`.

    Attributes:
        addresses: the IP addresses from which a connection to that same address comes.
        python: None if it does not run.
        sandbox_obstacle: see `sandbox.find_obstacle`.
        timer_problem, archiver_problem: see vault/node/agent/status.py. Only a host with a snapshot agent has them.
        access_problem: the same, and only on request.
        start: the check of the next start, on request and if the server's unit is known.
        data_free_bytes: the free disk space in the data directory of the running server, or None.
        units: the UNIT_OPTIONS of each service in `configs`.
        files: see `save_files`.
        unreadable: the errors for the files of an installed agent that are damaged.
        site_record: the content of the site record, or "".
        shared_directories: those of `directories` that are on a network file system.
        escrows: see `report_escrows`, for the first store of the restore test.
    """

    problems: list[str]
    hostname: str
    machine: str
    addresses: list[str]
    python: Python | None
    systemd_version: int | None
    has_fapolicyd: bool
    has_selinux: bool
    has_program: bool
    sandbox_obstacle: str
    server: Server
    shippers: Shippers
    configs: dict[str, dict[str, Any]]
    credentials: dict[str, str]
    timer_problem: str
    archiver_problem: str
    access_problem: str | None
    start: NodeStart
    data_free_bytes: int | None
    units: dict[str, dict[str, str]]
    files: dict[str, SavedFile]
    unreadable: list[str]
    site_record: str
    added_stores: list[str]
    directories: dict[str, History]
    shared_directories: list[str]
    escrows: list[Manifest]


def hide_secrets(facts: Facts) -> Facts:
    """Return the facts for a task that shows its result."""
    server = facts["server"].copy()
    server.pop("plugin_config", None)
    server.pop("audit_config", None)
    return {**facts, "configs": {}, "credentials": {}, "files": {}, "server": server}


def find_log_obstacle(host: str, server: Server) -> str:
    """Return why an agent cannot read the Raft log of its host's server, or ""."""
    if server.get("has_wal"):
        return f"{host} uses raft_wal, and the agent reads only raft.db"
    if not server.get("data_path"):
        return f"no running server was found on {host} whose Raft files the host can see"
    return ""


def inspect_host(options: Mapping[str, Any], run: Runner) -> Facts:
    """Return the facts. They contain the credentials of the agent."""
    python = describe_python(options["python"], run)
    suffix = f"-{options['name']}" if options["name"] else ""
    units = _read_units(f"custodes-snapshot{suffix}")
    facts: Facts = {
        "problems": _list_problems(options["python"], python),
        "hostname": socket.gethostname(),
        "machine": f"{platform.system()} {platform.machine()}",
        "addresses": list_own_addresses(),
        "python": python,
        "systemd_version": Systemd(run).read_version(),
        "has_fapolicyd": has_fapolicyd(run),
        "has_selinux": run(["selinuxenabled"])[0] == 0,
        "has_program": any(map(find_installed, ("vault", "bao"))),
        "sandbox_obstacle": find_obstacle(),
        "server": _inspect_server(run, options["service"], options["port"]),
        "shippers": inspect_shippers(Service(run, "/")),
        "configs": {"snapshot": {}, "restore-test": {}},
        "credentials": {},
        "units": {"snapshot": units, "restore-test": _read_units(RESTORE_TEST)},
        "files": save_files() if os.geteuid() == 0 else {},
        "site_record": _read_text(RECORD_FILE),
        "added_stores": [],
        "directories": {},
        "shared_directories": [],
        "unreadable": [],
    }
    try:
        _add_installed(facts, suffix, options["directories"])
    except FileError as error:
        facts["unreadable"].append(str(error))
    if facts["configs"]["snapshot"]:
        facts["timer_problem"] = find_timer_problem(f"snapshot{suffix}", run)
        facts["archiver_problem"] = find_archiver_problem(options["name"], run)
        if options.get("tests_access"):
            facts["access_problem"] = find_access_problem(_locate_agent(suffix), run)
    service = facts["server"].get("service") or options["service"] or facts["configs"]["snapshot"].get("service")
    if options.get("tests_start") and service and os.path.isdir("/run/systemd/system"):
        facts["start"] = describe_node(run, service)
    facts["data_free_bytes"] = read_free_bytes(facts["server"].get("data_path", ""))
    facts["escrows"] = _ask_for_escrows(facts["configs"]["restore-test"], run)
    return facts


def _ask_for_escrows(config: Mapping[str, Any], run: Runner) -> list[Manifest]:
    """Ask the agent, which has the store's SDK. If the store has credentials, the controller reads it itself."""
    if not config or list_credentials(config.get("stores")):
        return []
    output = run(["timeout", "30", *RESTORE_TEST_COMMAND, "--list-escrows"])[1]
    # The agent may fail, and warnings can follow the answer.
    with suppress(ValueError):
        return list(load_json(output.partition("\n")[0], list))
    return []


def _locate_agent(suffix: str) -> Path:
    return (HOME / f"snapshot{suffix}" if suffix else HOME) / "snapshot.json"


def _add_installed(facts: Facts, suffix: str, wanted_directories: Sequence[str]) -> None:
    """Add what the installed agents and their directories have. Raises FileError."""
    added = _read(ADDED_STORES)
    check_format(added, ADDED_STORES, ADDED_STORES_FORMAT)
    facts["added_stores"] = added.get("stores", [])
    for file in (_locate_agent(suffix), HOME / "restore-test.json"):
        config = facts["configs"][file.stem] = _read(file)
        # A run that has failed may have left a secret ID, but no configuration.
        for name in (*list_credentials(config), *([SECRET_ID] if file.stem == "snapshot" else [])):
            with suppress(FileNotFoundError, PermissionError):
                facts["credentials"][name] = read_secret(file.with_name("credentials") / name)
    installed = read_destinations(facts["configs"]["snapshot"])
    paths = {*wanted_directories, *(store["path"] for store in installed if store.is_directory)}
    directories = [path for path in (*paths, STAGE_DIRECTORY) if os.path.isabs(path) and os.path.isdir(path)]
    key = {KEY_OPTION: _find_log_key(installed, facts["credentials"])}
    facts["directories"] = {path: read_history(open_store(StoreSpec.of_directory(path) | key)) for path in directories}
    facts["shared_directories"] = sorted(filter(_is_shared, paths))


def _list_problems(path: str, python: Python | None) -> list[str]:
    is_new_enough = python is not None and parse_version(python["version"]) >= (3, 9)
    requirements = {
        "it does not use systemd": os.path.isdir("/run/systemd/system"),
        "Ansible does not become root on it": os.geteuid() == 0,
        f"{path} is not Python 3.9 or newer (set vault_snapshot_python)": is_new_enough,
    }
    return [problem for problem, is_met in requirements.items() if not is_met]


def _find_log_key(destinations: Sequence[StoreSpec], credentials: Mapping[str, str]) -> str | None:
    for store in destinations:
        if key := store.get(KEY_OPTION) or credentials.get(store.get(KEY_OPTION + CREDENTIAL_SUFFIX, "")):
            return str(key)
    return None


def _is_shared(path: str) -> bool:
    """Return whether a path, which may not exist yet, is on a network file system."""
    real = Path(os.path.realpath(path))
    mounts = [line.split()[1:3] for line in _read_text("/proc/self/mounts").splitlines()]
    kinds = {len(point): kind for point, kind in mounts if real.is_relative_to(point)}
    return bool(kinds) and kinds[max(kinds)].startswith(_SHARED_FILE_SYSTEMS)


def _read_text(path: str) -> str:
    with suppress(OSError):
        return Path(path).read_text(encoding="utf-8", errors="replace")
    return ""


def list_credentials(value: Any) -> list[str]:
    """Return the names of the credentials that a part of a configuration refers to."""
    if isinstance(value, Mapping):
        names = [str(item) for name, item in value.items() if name.endswith("_credential")]
        return names + list_credentials(list(value.values()))
    if isinstance(value, list):
        return [name for item in value for name in list_credentials(item)]
    return []


def _read_units(name: str) -> dict[str, str]:
    return parse_units(_read_text(f"/etc/systemd/system/{name}.{kind}") for kind in ("service", "timer"))


def parse_units(texts: Iterable[str]) -> dict[str, str]:
    """Return the UNIT_OPTIONS of a service and of its timer."""
    lines = [line.partition("=") for text in texts for line in text.splitlines()]
    return {option: value.strip() for option, _equals, value in lines if option in UNIT_OPTIONS}


def _read(path: Path | str) -> dict[str, Any]:
    # The role creates an empty file before it validates the first configuration.
    with suppress(FileNotFoundError, PermissionError):
        return read_json(path) if Path(path).stat().st_size else {}
    return {}


def _inspect_server(run: Runner, service: str | None, port: int) -> Server:
    try:
        process, unit = find_server_unit(run, service, port)
    except RecoveryError:
        return {}
    try:
        config, config_problem = read_configuration(process), ""
    except VaultConfigError as error:
        config, config_problem = Configuration([]), str(error)
    seals, program = read_seals(process, config), get_program(process)
    certificates = [_read_text(str(seal.options.get("tls_ca_cert") or os.devnull)) for seal in seals.values()]
    is_same_program, program_bytes = False, 0
    with suppress(OSError):
        program_bytes = os.path.getsize(f"/proc/{process.pid}/root{program}")
        is_same_program = os.path.samefile(f"/proc/{process.pid}/root{program}", program)
    identity = read_identity(process, config)
    data_path = identity.open_path
    has_wal_files = bool(data_path) and os.path.isdir(f"{data_path}/raft/wal")
    api_addr = read_variable(process.environment, "API_ADDR") or config.api_addr
    return {
        "service": unit,
        "program": program,
        "program_bytes": program_bytes,
        "port": port,
        "data_path": data_path,
        "api_addr": api_addr,
        "source_networks": list_source_networks(api_addr),
        "node_id": identity.node_id,
        "seals": {kind: seal.public_options for kind, seal in seals.items()},
        "seal_ca": select_certificates("".join(certificates)),
        "plugin_config": read_plugin_config(process, config),
        "audit_config": read_audit_config(config),
        "audit_files": list_audit_files(process),
        "config_problem": config_problem,
        "is_in_container": not is_same_program,
        "has_auto_join": config.has_auto_join,
        "join_name": find_join_name(config),
        "has_wal": config.log_store == WAL or has_wal_files,
        "mark": "" if config_problem else mark_server(process, config),
        "private_paths": _list_private_paths(process.arguments, config),
    }


def _list_private_paths(arguments: Sequence[str], config: Configuration) -> list[str]:
    paths = list_config_paths(arguments)
    paths += [os.path.dirname(path) for path in paths if os.path.isfile(path)]
    paths += [str(listener.options.get("tls_key_file")) for listener in config.list_stanzas("listener")]
    of_seals = [str(value) for seal in config.list_stanzas("seal") for value in seal.options.values()]
    paths += [value.removeprefix("file://") for value in of_seals if value.startswith("file://")]
    return sorted({os.path.normpath(path) for path in paths if os.path.isabs(path) and path.isprintable()})
