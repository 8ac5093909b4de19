# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A server that is installed but has no data, as in an image with the package. A recovery can take its place.

The package manager then still lists the image's version. The listener gets a new certificate, because all hosts of an
image have the same key.
"""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from itertools import count
from pathlib import Path

from ....base.disk import service_paths
from ....base.disk.files import explain, read_regular
from ....base.disk.paths import rename
from ....base.errors import FileError, VaultConfigError
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ....formats.hcl import MAX_LENGTH
from ....vault_api.configuration import Configuration, list_config_paths
from ..server.config import list_directory
from ..server.install import has_checksum
from ..server.saved import Entry, Footprint, Installation, SavedServer

COPY_SUFFIX = ".before-recovery"
"""Neither the server nor systemd loads a file with this ending."""
USUAL_DATA_PATHS = ("/opt/vault/data", "/opt/openbao/data")

_USUAL_SERVICES = ("vault", "openbao", "bao")
_PACKAGE_DIRECTORIES = ("/lib/systemd/system", "/usr/lib/systemd/system")
_UNIT_DIRECTORIES = (
    *(f"{top}/systemd/{name}" for top in ("/etc", "/run") for name in ("system", "system.control")),
    *("/usr/local/lib/systemd/system", *_PACKAGE_DIRECTORIES),
)
"""A unit in an earlier directory hides that of a package. The drop-ins of all of them apply."""
_AGENT_CONFIGS = ("/etc/custodes/snapshot.json", "/etc/custodes/snapshot-*/snapshot.json")
_DATA_FILES = ("vault.db", "raft/raft.db", "core/_keyring")
"""The last one belongs to the storage ``file``, which the package configures."""
_COMMAND = r"(?m)^ExecStart=.*(?:vault|bao) +server\b(?:.*\\\n)*.*"
_REPLACED_KINDS = ("config", "unit", "environment", "script", "secret", "file")


def has_data(path: str) -> bool:
    """Return whether a server has stored something in this directory."""
    return any(os.path.exists(f"{path}/{name}") for name in _DATA_FILES)


def list_files(footprint: Footprint) -> list[str]:
    """Return the units and the configuration files of the servers that this host has."""
    units = _list_units(footprint["services"])
    paths = list(footprint["config_files"])
    for command in re.findall(_COMMAND, "".join(map(_read_unit, units))):
        paths += list_config_paths(command.replace('"', "").split())
    configs = [file for path in paths for file in (list_directory(path) if os.path.isdir(path) else [path])]
    return list(dict.fromkeys(filter(os.path.lexists, [*configs, *units])))


def find_use(files: Sequence[str]) -> str:
    """Return a clause that says why the server with these files must stay, or ""."""
    for path in (file for file in files if not file.endswith(".service")):
        try:
            storage = Configuration([(path, _read(path))]).get_stanza("storage")
        except (OSError, VaultConfigError):
            return f"{path} belongs to a stopped server, and cannot be read"
        if storage and storage.type not in ("raft", "file"):
            return f"{path} belongs to a stopped server, whose storage {storage.type} may have data"
        if storage and has_data(directory := str(storage.options.get("path"))):
            return f"{directory} has the data of a stopped server"
    # Such a node has its real certificate, so it is better to start it than to replace its files.
    if agents := [path for pattern in _AGENT_CONFIGS for path in glob.glob(pattern)]:
        return f"{files[0]} belongs to a stopped server that has had backups, as {agents[0]} shows"
    return ""


def list_foreign(footprint: Footprint) -> list[str]:
    """Return the files that systemd or a saved server would load beside the saved ones, or in their place."""
    paths = []
    for unit in (f"{service}.service" for service in footprint["services"]):
        paths += [f"{directory}/{unit}" for directory in _UNIT_DIRECTORIES if directory not in _PACKAGE_DIRECTORIES]
        paths += _list_drop_ins(unit)
    for directory in filter(os.path.isdir, footprint["config_paths"]):
        paths += sorted(list_directory(directory))
    saved = set(map(_locate, [*footprint["config_files"], *footprint["unit_files"], *footprint["secret_files"]]))
    found = dict.fromkeys(_locate(path) for path in paths if os.path.lexists(path))
    return [path for path in found if path not in saved]


def set_aside(server: SavedServer, job: Installation, run: Runner) -> None:
    """Rename each file that the new server would replace, or load beside its own. Raises CustodesError."""
    unit = f"{server['service']}.service"
    # Another unit would compete for the port after a reboot.
    for name in sorted({os.path.basename(path) for path in _list_units([])} - {unit}):
        Systemd(run).require("disable", name)
    paths = [entry["path"] for entry in job["entries"] if _is_replaced(entry)]
    paths += list_foreign(job["footprint"])
    # All hosts of an image have the same private key, so the new server must not use it.
    paths += [entry["path"] for listener in server["tls"] for entry in (listener["certificate"], listener["key"])]
    for path in paths:
        if os.path.lexists(path):
            _rename(path)


def _list_units(services: Iterable[str]) -> list[str]:
    names = [f"{service}.service" for service in (*services, *_USUAL_SERVICES)]
    units = [path for directory in _UNIT_DIRECTORIES for path in sorted(glob.glob(f"{directory}/*.service"))]
    return [path for path in units if os.path.basename(path) in names or re.search(_COMMAND, _read_text(path))]


def _list_drop_ins(unit: str) -> list[str]:
    return [path for directory in _UNIT_DIRECTORIES for path in sorted(glob.glob(f"{directory}/{unit}.d/*.conf"))]


def _locate(path: str) -> str:
    """/lib can be a link to /usr/lib. The file itself is not followed, because a masked unit is a link."""
    directory, name = os.path.split(path)
    return os.path.join(os.path.realpath(directory), name)


def _is_replaced(entry: Entry) -> bool:
    path = entry["path"]
    if entry["kind"] == "large":
        return not has_checksum(path, entry["sha256"])
    if entry["kind"] == "link":
        return not os.path.isdir(path) and os.path.realpath(path) != os.path.realpath(entry["content"])
    # Without a content, the operator has put the file here.
    return entry["kind"] in _REPLACED_KINDS and "content" in entry and _read_text(path) != entry["content"]


def _rename(path: str) -> None:
    endings = (COPY_SUFFIX if number == 1 else f"{COPY_SUFFIX}-{number}" for number in count(1))
    ending = next(one for one in endings if not os.path.lexists(path + one))
    directory, name = os.path.split(path)
    try:
        rename(os.path.join(service_paths.resolve(directory), name), name + ending)
    except OSError as error:
        raise FileError(
            f"Cannot keep {path} as {name}{ending}: {explain(error)}. That file was not changed. Fix the cause, and "
            "run this again."
        ) from error


def _read_unit(path: str) -> str:
    return "\n".join([*map(_read_text, [path, *_list_drop_ins(os.path.basename(path))]), ""])


def _read_text(path: str) -> str:
    with suppress(OSError):
        return _read(path)
    return ""


def _read(path: str) -> str:
    return read_regular(Path(path), MAX_LENGTH).decode(errors="replace")
