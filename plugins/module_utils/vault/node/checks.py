# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a node has the audit log destinations, the plugins and the seal key that a snapshot needs.

Paths and addresses come from a manifest and are not trusted. The checks run as the server's user. They do not write to
these paths or send data to these addresses.
"""

from __future__ import annotations

import os
import re
import socket
import ssl
import stat
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.disk.directories import open_directory
from ...base.disk.files import explain
from ...base.errors import FileError, RecoveryError, VaultConfigError
from ...base.times import seconds_until
from ...base.untrusted import DataError, check_types, sanitize
from ...net import http_api, transport
from ...report.model import Note, Remark
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.manifest import Manifest, known_dependencies
from ..snapshot.passport import get_passport
from ..streams import hash_chunks, iter_chunks
from .server.config import ServerConfig, read_own_configuration, summarize
from .server.process import ServerProcess, run_as_server

MAX_AUDIT_DEVICES = 16
"""Limits the connections that a forged manifest can cause."""

MIN_FREE_BYTES = 16 * 2**20
CONNECT_TIMEOUT = 3.0
STREAMS = ("stdout", "discard", "/dev/stdout", "/dev/stderr")
"""Values of a file audit device's path that need no file."""

SYSLOG_SOCKETS = ("/dev/log", "/var/run/syslog", "/var/run/log")
"""The sockets that Go's log/syslog tries."""

_RESULT = {
    "audit_devices": list,
    "plugins": list,
    "config_problem": str,
    "key_ids": [str],
    "kms": {"problem": str, "clock_offset": float},
    "audit_stanzas": [str],
}


def inspect_server(
    server: ServerProcess,
    snapshot: ChosenSnapshot,
    create_directories: Sequence[str],
    prefixes: Sequence[str],
    writes: bool,
    report: Callable[[Remark], None],
) -> dict[str, Any]:
    """Create the confirmed audit log directories, and return what the server has of the snapshot's needs."""
    dependencies = known_dependencies(snapshot.get("manifest") or Manifest())
    missing = creatable_directories(dependencies["audit_devices"], prefixes)
    confirmed = sorted({directory.rstrip("/") for directory in create_directories} & set(missing))
    created = list(confirmed)
    for directory in confirmed if writes else ():
        try:
            create_directory(directory, server)
        except FileError as error:
            report(Note(str(error)))
            created.remove(directory)
        missing.remove(directory)
    result = check_node(server, get_passport(snapshot)["seal_type"], dependencies)
    if config_problem := result.pop("config_problem"):
        report(
            Note(f"{sanitize(config_problem, str)} The plugins, the seal key and the audit stanzas were not checked.")
        )
    sufficient = [directory for directory in missing if not _is_read_only(directory, server)]
    return {"changed": bool(created), "creatable_directories": sufficient, **result}


def _is_read_only(missing: str, server: ServerProcess) -> bool:
    """Return whether the server's sandbox would keep it from writing to a new directory."""
    for parent in Path(missing).parents:
        with suppress(OSError):
            return bool(os.statvfs(f"/proc/{server.pid}/root{parent}").f_flag & os.ST_RDONLY)
    return False


def check_node(server: ServerProcess, seal_type: str, dependencies: Mapping[str, Any]) -> dict[str, Any]:
    """Check the audit devices, the plugins and the seal as the server. Raises RecoveryError."""
    devices, plugins = dependencies["audit_devices"][:MAX_AUDIT_DEVICES], dependencies["plugins"]

    def check() -> dict[str, Any]:
        config, config_problem = _read_config(server, seal_type)
        uses_proxy = any(name.lower() in ("https_proxy", "http_proxy") for name in server.environment)
        return {
            "audit_devices": [check_audit_device(item) for item in devices],
            "plugins": [check_plugin(plugin, config) for plugin in plugins],
            "config_problem": config_problem,
            "key_ids": config.key_ids,
            "audit_stanzas": config.audit_stanzas if config.readable else None,
            "kms": check_kms(config.kms_url) if config.kms_url and not uses_proxy else {},
        }

    result = run_as_server(server, check)
    # The server's user controls the process that wrote the result.
    with suppress(DataError, KeyError, TypeError):
        check_types(result, _RESULT)
        problems = [*result["audit_devices"], *result["plugins"]]
        check_types([problem or "" for problem in problems], [str])
        is_complete = [len(result["audit_devices"]), len(result["plugins"])] == [len(devices), len(plugins)]
        if is_complete and None not in (result["key_ids"], result["kms"]):
            return {name: result[name] for name in _RESULT}
    raise RecoveryError(f"The checks in the sandbox of process {server.pid} returned an invalid result.")


def _read_config(server: ServerProcess, seal_type: str) -> tuple[ServerConfig, str]:
    """Return the settings, and the reason if they are unknown. This process is in the server's working directory."""
    try:
        config = read_own_configuration(server._replace(directory=""))
    except VaultConfigError as error:
        return ServerConfig(readable=False), str(error)
    return summarize(config, server.environment, seal_type), ""


def check_audit_device(device: Mapping[str, str]) -> str | None:
    """Return why the audit device cannot log, an empty string if it can log, or None if it cannot be checked."""
    try:
        if device["type"] == "file" and device["file_path"]:
            is_stream = device["file_path"].lower() in STREAMS
            return "" if is_stream else _check_file(Path(device["file_path"]).absolute(), device["mode"])
        if device["type"] == "syslog":
            return "" if any(map(_unix_socket_accepts, SYSLOG_SOCKETS)) else "no syslog daemon listens on /dev/log"
        if device["socket_type"].startswith("unix"):
            return "" if _unix_socket_accepts(device["address"]) else "the socket accepts no connection"
        if device["address"]:
            host, _colon, port = device["address"].rpartition(":")
            address = (host.strip("[]") or "localhost", int(port))
            if device["socket_type"].startswith("udp"):
                socket.getaddrinfo(*address)
                return None
            socket.create_connection(address, CONNECT_TIMEOUT).close()
            return ""
    except PermissionError as error:
        return f"{error.strerror} for the server (user ID {os.geteuid()})"
    except (OSError, ValueError, OverflowError) as error:
        return str(getattr(error, "strerror", None) or error)
    return None


def _check_file(path: Path, mode: str) -> str | None:
    existing = next(item for item in (path, *path.parents) if item.exists())
    status, file_system = existing.stat(), os.statvfs(existing)
    if stat.S_ISDIR(status.st_mode) == (existing == path):
        return f"{existing} is {'' if existing == path else 'not '}a directory"
    if existing == path and not stat.S_ISREG(status.st_mode):
        return None
    missing = existing not in (path, path.parent)
    if file_system.f_flag & os.ST_RDONLY:
        remedy = "add the log directory to ReadWritePaths in the server's systemd unit, and restart the server"
        if not missing:
            return f"{existing} is read-only for the server. To allow writes, {remedy}"
        # systemd does not start a unit whose ReadWritePaths has a missing directory.
        return (
            f"{path.parent} does not exist, and {existing} is read-only for the server, so "
            f"vault_recovery_create_directories is not enough. First create the directory for the user ID "
            f"{os.geteuid()}. Then {remedy}"
        )
    # A missing directory is a problem unless the server runs as root. The server would create the directory with the
    # mode of the file, 0600, and only root can enter such a directory.
    if missing and os.geteuid() != 0:
        return f"{path.parent} does not exist"
    if not os.access(existing, os.W_OK):
        return f"the server (user ID {os.geteuid()}) cannot write to {existing} (owner {status.st_uid})"
    if existing == path and os.geteuid() not in (0, status.st_uid) and set(mode) != {"0"}:
        return f"the server (user ID {os.geteuid()}) cannot set the mode of the file (owner {status.st_uid})"
    free = file_system.f_bavail * file_system.f_frsize
    return f"{existing} has only {free // 2**20} MiB free" if file_system.f_blocks and free < MIN_FREE_BYTES else ""


def _unix_socket_accepts(path: str) -> bool:
    for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
        with suppress(OSError), socket.socket(socket.AF_UNIX, kind) as connection:
            connection.settimeout(CONNECT_TIMEOUT)
            connection.connect("\0" + path[1:] if path.startswith("@") else path)
            return True
    return False


def is_official(plugin: Mapping[str, str]) -> bool:
    """Return whether Vault has registered a plugin from an unpacked release, which it verifies at each unseal.

    Source of the folder's name: vault/plugincatalog/plugin_artifact.go.
    """
    folder, slash, _program = plugin["command"].partition("/")
    return bool(slash) and f"_{plugin['version'].removeprefix('v')}_linux_" in folder


def check_plugin(plugin: Mapping[str, str], config: ServerConfig) -> str | None:
    """Return why the plugin cannot start, an empty string if it can start, or None if it cannot be checked."""
    command = Path(plugin["command"])
    if (
        not config.readable
        or plugin["oci_image"]
        or not command.parts
        or command.is_absolute()
        or ".." in command.parts
    ):
        return None
    if not config.plugin_directory:
        return "the server's configuration has no plugin_directory"
    path = config.plugin_directory / command
    try:
        if not stat.S_ISREG(path.stat().st_mode) or not os.access(path, os.X_OK):
            return f"the server cannot execute {path}"
        with path.open("rb") as file:
            checksum = hash_chunks(iter_chunks(file))
        for name in ("metadata.json", "metadata.json.sig") if is_official(plugin) else ():
            if not os.access(path.with_name(name), os.R_OK):
                return f"the server cannot read {path.with_name(name)}"
    except OSError as error:
        return f"{path}: {error.strerror}"
    if is_official(plugin) and not plugin["sha256"]:
        return ""
    return "" if checksum == plugin["sha256"] else f"{path} has a different checksum"


def check_kms(url: str) -> dict[str, Any]:
    """Return whether the KMS responds, and its clock offset. The request has no credentials."""
    scheme, _separator, rest = url.partition("://") if "://" in url else ("https", "", url)
    root = f"{'http' if scheme.lower() == 'http' else 'https'}://{re.split('[/?#]', rest)[0]}/"
    try:
        return {"clock_offset": seconds_until(http_api.request("HEAD", root, CONNECT_TIMEOUT, 0).date)}
    except transport.HttpError as error:
        # Report only OpenSSL's codes 9 ("not yet valid") and 10 ("expired"). Other TLS errors may not affect the
        # server, which may have its own CA or client certificate.
        if isinstance(error.__cause__, ssl.SSLError) and getattr(error.__cause__, "verify_code", 0) not in (9, 10):
            return {}
        return {"problem": error.reason}


def creatable_directories(devices: Sequence[Mapping[str, str]], prefixes: Sequence[str]) -> list[str]:
    """Return the missing directories of file audit devices that are below one of the prefixes."""
    directories = {
        Path(device["file_path"]).parent for device in devices[:MAX_AUDIT_DEVICES] if device["type"] == "file"
    }
    return sorted(
        str(directory)
        for directory in directories
        # Allow only safe characters, because the operator pastes these names into a shell and an Ansible variable.
        if re.fullmatch(r"/[A-Za-z0-9_./-]+", str(directory))
        and ".." not in directory.parts
        and not os.path.lexists(directory)
        if any(Path(prefix) in directory.parents for prefix in prefixes)
    )


def create_directory(path: str, server: ServerProcess) -> None:
    """Create a directory that only the server's user can open. New parents belong to the caller. Raises FileError."""
    try:
        for directory in [*reversed(Path(path).parents), Path(path)]:
            if not os.path.lexists(directory):
                with open_directory(directory.parent) as parent, parent.create(directory.name) as created:
                    if directory == Path(path):
                        os.fchown(created.handle, server.uid, server.groups[0])
                    else:
                        os.fchmod(created.handle, 0o755)
    except OSError as error:
        raise FileError(f"Cannot create {path}: {explain(error)}. Create the directory yourself.") from error
