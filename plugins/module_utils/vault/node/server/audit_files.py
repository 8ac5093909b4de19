# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the audit files of the servers that run on this host, without a token.

Vault keeps its audit devices in its storage, so only the open file of a node that has led shows their path.
"""

from __future__ import annotations

import os
import pwd
import stat
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ....base.errors import RecoveryError, VaultConfigError
from ....base.host.commands import Runner
from ....proc.network import read_handles
from .config import read_configuration
from .process import ServerProcess, find_unit, list_servers

_ACCOUNTS = ("vault", "openbao", "bao")
_SAMPLE_BYTES = 256 * 1024
_STANDARD_STREAMS = ("0", "1", "2")


def list_services(run: Runner) -> list[ServerProcess]:
    """Return the running servers, except those that a local user could have started to make root ship a file."""
    return [server for server in list_servers() if _has_service_account(server) or find_unit(server, run)]


def get_product(server: ServerProcess) -> str:
    """Return ``vault`` or ``openbao``."""
    return "openbao" if "bao" in os.path.basename(server.arguments[0]) else "vault"


def list_audit_files(server: ServerProcess) -> list[str]:
    """Return the files in the server's audit stanzas, and the audit files that it has open."""
    declared = _list_declared(server)
    targets = set(map(os.path.realpath, declared))
    others = [path for path in _iter_open(server) if path not in targets]
    return sorted({*declared, *others})


def _has_service_account(server: ServerProcess) -> bool:
    if server.uid in (0, os.geteuid()):
        return True
    with suppress(KeyError):
        return pwd.getpwuid(server.uid).pw_name in _ACCOUNTS
    return False


def _list_declared(server: ServerProcess) -> list[str]:
    with suppress(OSError, RecoveryError, VaultConfigError):
        # In a container, the paths mean other files.
        if not Path("/proc", str(server.pid), "root").samefile("/"):
            return []
        devices = read_configuration(server).audit_devices.values()
        paths = [device.get("file_path", "") for device in devices]
        return [path for path in paths if path.startswith("/") and not path.startswith("/dev/")]
    return []


def _iter_open(server: ServerProcess) -> Iterator[str]:
    for handle, path in read_handles(server.pid).items():
        with suppress(OSError):
            if _is_audit_file(Path(handle)):
                yield path


def _is_audit_file(handle: Path) -> bool:
    # The mode of the link shows how the file was opened.
    is_only_written = not handle.lstat().st_mode & stat.S_IRUSR
    if handle.name in _STANDARD_STREAMS or not is_only_written or not handle.is_file():
        return False
    path = handle.readlink()
    # A deleted file, or one in a container, is not at this path on the host.
    if not handle.samefile(path):
        return False
    with handle.open("rb") as file:
        sample = file.read(_SAMPLE_BYTES)
    # After a rotation, the file is empty until the next request.
    return _has_entry(sample) if sample else "audit" in str(path)


def _has_entry(sample: bytes) -> bool:
    return b'"request":{' in sample and b'"operation":"' in sample
