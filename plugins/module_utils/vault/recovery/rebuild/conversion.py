# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert a node of a configuration snapshot to a saved server, so that the recovery can build it on any host.

The snapshot has the options of the role vault_server, and the operator's variables can replace each of them. The
configuration and the unit therefore come from the role's templates, and not from the saved files.
"""

from __future__ import annotations

import json
import re
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path, PurePosixPath
from typing import Any

from ....base.disk.files import read_json, read_regular, write_json
from ....base.untrusted import MAX_BYTES, load_json
from ....formats import hcl
from ....formats.hcl_tokens import Scalar
from ....formats.pem import select_certificates
from ....pki.node_certificates import read_system_bundle
from ....vault_api.configuration import parse_environment
from ...backup.servers.configuration_files import VARIABLES
from ...node.server import public_config, texts
from ...node.server.large_files import identify
from ...node.server.saved import (
    Account,
    Entry,
    Gap,
    InstalledProgram,
    Kind,
    ListenerTls,
    Need,
    SavedServer,
    format_placeholder,
    make_root_entry,
    select,
)
from ...streams import open_large
from .rewrite import JOIN_CA

_RESULT = "__rebuild_converted"
"""The variable of a host whose ``path`` is the file with its `Converted`."""

_ADVERTISED_HOST = re.compile(r'(?m)^api_addr *= *"https://\[?([\w.:-]+?)\]?:\d+"')
"""The role writes, for example, ``api_addr      = "https://vault-1.example.com:8200"``."""


@dataclass(frozen=True)
class Source:
    """The old node whose server a new host gets.

    Attributes:
        name: its inventory name.
        directory: the controller's directory that is its "/".
        plugins: the paths of its plugins.
        seal_key_files: the paths of its static seal keys, which no snapshot has.
        needs_environment: whether the recovery must get the values of its variables, which no snapshot has either.
        has_own_certificate: whether another tool writes the certificate and the key on the new host.
        url: the address that the new node must have, or "" to let the recovery choose.
        tls_name: the name in its certificate that the peers verify, or "" for its address.
    """

    name: str
    directory: str
    plugins: Sequence[str]
    seal_key_files: Sequence[str]
    needs_environment: bool
    has_own_certificate: bool
    url: str
    tls_name: str = ""

    def read(self, path: str) -> str:
        """Return the text of a file of the node, or "" if the snapshot lacks it. Raises OSError."""
        file = Path(self.directory + path)
        is_saved = ".." not in file.parts and file.is_file()
        return read_regular(file, MAX_BYTES).decode(errors="replace") if is_saved else ""


@dataclass(frozen=True, repr=False)
class Deployment:
    """The server that the role vault_server would install.

    Attributes:
        program: the path that the unit runs.
        directories: the ``path``, ``mode`` and ``user_owned`` of each.
        config, unit, environment, ca: the text of the file with the same name. `ca` can be "".
        options: the role's options, which the next configuration snapshot reads in `VARIABLES`.
    """

    program: str
    account: Account
    directories: list[dict[str, Any]]
    config_file: str
    config: str
    unit_file: str
    unit: str
    environment_file: str
    environment: str
    ca_file: str
    ca: str
    options: dict[str, Any]

    def get(self, option: str) -> str:
        """Return an option by its name without the role's prefix."""
        return str(self.options[f"vault_server_{option}"])


@dataclass(frozen=True, repr=False)
class Converted:
    """The input of the recovery for one host.

    Attributes:
        url, tls_name: see `Source`.
        files: the path of each plugin on the controller, by its checksum.
        secrets: the values of the server's needs, as far as they are known. The journal must not get them.
    """

    server: SavedServer
    node_id: str
    url: str
    tls_name: str
    files: dict[str, str]
    secrets: dict[str, str]

    def write(self, path: Path) -> None:
        """Write a private file. Raises FileError."""
        write_json(path, asdict(self))


def read_converted(hostvars: Mapping[str, Any], host: str) -> Converted | None:
    """Return the server of a host, or None outside of rebuild_vault. Raises FileError."""
    path = hostvars.get(host, {}).get(_RESULT, {}).get("path")
    return Converted(**read_json(str(path))) if path else None


def convert(source: Source, deployment: Deployment, program: InstalledProgram) -> Converted:
    """Return the saved server. Raises OSError, and DataError for an invalid configuration."""
    old = load_json(source.read(VARIABLES), dict)
    old_config = source.read(f"{old.get('vault_server_config_directory')}/{old.get('vault_server_product')}.hcl")
    unknown_names = old["environment_names"] if source.needs_environment else []
    files = _Files(deployment.account["name"], program["entries"])
    for directory in deployment.directories:
        files.add("directory", directory["path"], directory["mode"], is_users=directory.get("user_owned", False))
    for drop_in in select(program["entries"], "secret"):
        files.add_need(drop_in["path"], "a drop-in of the unit", is_file=True)

    options = texts.map_options(hcl.parse(deployment.config).items, files.withhold_option)
    files.add("config", deployment.config_file, "0640")["content"] = texts.format_config(options)
    files.add("unit", deployment.unit_file, "0644")["content"] = deployment.unit
    files.add_environment(deployment.environment_file, deployment.environment, unknown_names)
    if deployment.ca:
        files.add("certificate", deployment.ca_file, "0644")["content"] = select_certificates(deployment.ca)
    for path in source.seal_key_files:
        files.add("secret", path, "0640")["is_for_seal"] = True
        files.add_need(path, "the static seal key", is_file=True, is_for_seal=True)
    for path in source.plugins:
        files.add_plugin(path, source.directory + path)
    names = sorted({*unknown_names, *parse_environment(deployment.environment)})
    files.add_secret_file(VARIABLES, json.dumps({**deployment.options, "environment_names": names}, indent=4))
    tls = []
    if source.has_own_certificate:
        # The recovery writes this file only together with a certificate.
        join_ca = files.add("certificate", f"{deployment.get('config_directory')}/{JOIN_CA}", "0644")
        join_ca["content"] = select_certificates(deployment.ca) or read_system_bundle()
    else:
        listener = ListenerTls(
            certificate=files.describe("certificate", deployment.get("tls_cert_file"), "0640"),
            key=files.describe("secret", deployment.get("tls_key_file"), "0640"),
            old_certificate=select_certificates(source.read(old.get("vault_server_tls_cert_file", ""))),
            client_ca_file="",
        )
        tls.append(listener)

    server: SavedServer = {
        "product": program["product"],
        "version": program["version"],
        "service": deployment.get("service"),
        "program": program["path"],
        "command": f"{deployment.program} server -config={deployment.config_file}",
        "names": sorted({source.name, *_ADVERTISED_HOST.findall(old_config)}),
        "port": int(deployment.get("listen_address").rpartition(":")[2]),
        "data_path": deployment.get("data_path"),
        "account": deployment.account,
        "tls": tls,
        "entries": list(files.entries.values()),
        "seal_variables": [name for name in names if "_SEAL_" in name],
        "needs": files.needs,
        "gaps": list(_iter_drop_ins(source, deployment.unit_file, files.entries)),
        "rotated_logs": [],
    }
    return Converted(server, deployment.get("node_id"), source.url, source.tls_name, files.plugins, files.secrets)


def _iter_drop_ins(source: Source, unit_file: str, installed: Container[str]) -> Iterator[Gap]:
    """A drop-in can need anything of the old host, so the operator decides."""
    for file in sorted(Path(f"{source.directory}{unit_file}.d").glob("*.conf")):
        if (path := f"{unit_file}.d/{file.name}") not in installed:
            text = f"Install {path} again if you need it. configuration_snapshot_fetch unpacks it."
            yield Gap(text=text, is_for_seal=False)


class _Files:
    """Collects the entries, each after its parents, and keeps their secrets apart. See `Converted`."""

    def __init__(self, user: str, installed: Sequence[Entry]) -> None:
        self._user = user
        self.entries = {entry["path"]: entry for entry in installed}
        self.needs: list[Need] = []
        self.secrets: dict[str, str] = {}
        self.plugins: dict[str, str] = {}

    def describe(self, kind: Kind, path: str, mode: str, *, is_users: bool = False) -> Entry:
        """Return an entry of the server's group, and add only its parents."""
        for parent in map(str, reversed(list(PurePosixPath(path).parents)[:-1])):
            self.entries.setdefault(parent, make_root_entry("parent", parent, "0755"))
        owner = self._user if is_users else "root"
        return {"kind": kind, "path": path, "owner": owner, "group": self._user, "mode": mode}

    def add(self, kind: Kind, path: str, mode: str, *, is_users: bool = False) -> Entry:
        self.entries[path] = self.describe(kind, path, mode, is_users=is_users)
        return self.entries[path]

    def add_plugin(self, path: str, copy: str) -> None:
        entry = self.add("large", path, "0755")
        with open_large(copy) as file:
            entry.update({**identify(file), "group": "root"})
        self.plugins[entry["sha256"]] = copy

    def add_secret_file(self, path: str, text: str) -> None:
        self.add("secret", path, "0600")["group"] = "root"
        self.add_need(path, "a file of the role", is_file=True)
        self.secrets[path] = text

    def add_environment(self, path: str, text: str, unknown_names: Sequence[str]) -> None:
        """Add the environment file. The recovery asks for the values of `unknown_names`."""

        def withhold(name: str, value: str) -> str:
            if name not in unknown_names:
                if public_config.is_public_variable(name, value):
                    return value
                self.secrets[name] = value
            return self.add_need(name, f"the variable {name} in {path}")

        text += "".join(f'{name}=""\n' for name in unknown_names)
        entry = self.add("environment", path, "0600")
        entry.update({"group": "root", "content": texts.map_variables("environment", text, withhold)})

    def withhold_option(self, keys: texts.Keys, value: Scalar) -> Scalar:
        if public_config.is_public_option(keys, value):
            return value
        name = f"option.{len(self.secrets)}"
        self.secrets[name] = str(value)
        return self.add_need(name, f"the option {keys[-1]}")

    def add_need(self, name: str, description: str, *, is_file: bool = False, is_for_seal: bool = False) -> str:
        """Return the placeholder of the new need."""
        self.needs.append(Need(name=name, description=description, is_file=is_file, is_for_seal=is_for_seal))
        return format_placeholder(name)
