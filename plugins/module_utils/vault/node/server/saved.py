# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The description of a server from which a recovery builds another one. It is part of the kit's servers.json."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Literal, TypedDict

from ....vault_api.configuration import list_config_paths

Kind = Literal[
    "parent", "directory", "link", "large", "config", "unit", "environment", "script", "certificate", "secret",
    "empty", "file", "system_ca",
]  # fmt: skip
"""A ``parent`` is a directory, a ``certificate`` is a CA file, and ``empty`` is a file such as a log. These stay as
they are on a host that has them. A ``system_ca`` goes into the system's trust store, wherever the host has that."""

PLACEHOLDER = re.compile(r"@withheld:([^@\s]+)@")


class Entry(TypedDict, total=False):
    """A file, a directory or a link. All have the first five fields.

    Attributes:
        mode: in octal, such as ``0640``.
        content: the text with placeholders, or the target of a link. A withheld file has none.
            In an `Installation`, the content of a ``secret`` is base64.
        sha256, size, machine: those of a large file. `machine` is "" unless the file is an ELF program.
        capabilities: the extended attribute security.capability, in hexadecimal.
        boot_copy: in a plan, the permanent copy of a file that a reboot deletes. Encrypted, it also gets ``.cred``.
    """

    kind: Kind
    path: str
    owner: str
    group: str
    mode: str
    content: str
    sha256: str
    size: int
    machine: str
    capabilities: str
    boot_copy: str
    is_for_seal: bool


class Account(TypedDict):
    """The user that runs the server. `groups` begins with its primary group."""

    name: str
    groups: list[str]
    home: str
    shell: str


class Need(TypedDict):
    """A secret that has not left the node. The name of a file is its path."""

    name: str
    description: str
    is_file: bool
    is_for_seal: bool


class Gap(TypedDict):
    """Something that the server uses, and that a recovery cannot install. `text` is an instruction to the operator."""

    text: str
    is_for_seal: bool


class ListenerTls(TypedDict):
    """The files of a listener, without content. `client_ca_file` is "" unless clients need a certificate."""

    certificate: Entry
    key: Entry
    old_certificate: str
    client_ca_file: str


class _LaterFields(TypedDict, total=False):
    """The fields that the kit of an earlier release can lack."""

    companions: list[str]
    has_firewall: bool


class SavedServer(_LaterFields):
    """A server without its secrets.

    Attributes:
        product: `products.VAULT` or `products.OPENBAO`.
        program: the path of its entry.
        command: starts the server without a wrapper.
        names: the name of the host, and the addresses that the server advertises or listens on.
        port: that of the API.
        entries: in the order of their installation. The configuration files are in the order of loading.
        seal_variables: the variables that only the seal uses.
        rotated_logs: the logs that another program rotates.
        companions: the enabled units of its host that ship logs, scan for intruders or serve metrics.
        has_firewall: whether its host filters incoming packets.
    """

    product: str
    version: str
    service: str
    program: str
    command: str
    names: list[str]
    port: int
    data_path: str
    account: Account
    entries: list[Entry]
    tls: list[ListenerTls]
    seal_variables: list[str]
    needs: list[Need]
    gaps: list[Gap]
    rotated_logs: list[str]


class InstalledProgram(TypedDict):
    """A server's program on a host. `entries` has the large file `path`, its link, and each drop-in as a secret."""

    product: str
    version: str
    path: str
    entries: list[Entry]


class Footprint(TypedDict):
    """The things that saved servers occupy on a host.

    Attributes:
        config_paths: the files and directories that the servers' commands name.
        large_files: the paths of each checksum.
    """

    services: list[str]
    ports: list[int]
    data_paths: list[str]
    config_files: list[str]
    config_paths: list[str]
    unit_files: list[str]
    secret_files: list[str]
    large_files: dict[str, list[str]]


class Installation(TypedDict):
    """The job of the step ``install``. `secrets` has the values that no message may show."""

    server: SavedServer
    account: Account
    entries: list[Entry]
    footprint: Footprint
    secrets: list[str]


def format_placeholder(name: str) -> str:
    """Return the text that replaces the value of a need."""
    return f"@withheld:{name}@"


def make_root_entry(kind: Kind, path: str, mode: str) -> Entry:
    """Return an entry that belongs to root."""
    return {"kind": kind, "path": path, "owner": "root", "group": "root", "mode": mode}


def is_within(path: str, *directories: str) -> bool:
    """Return whether a path is one of these, or below one of them."""
    return any(f"{path}/".startswith(f"{directory}/") for directory in directories)


def select(entries: Iterable[Entry], kind: Kind) -> list[Entry]:
    """Return the entries of one kind."""
    return [entry for entry in entries if entry["kind"] == kind]


def get_program_entry(server: SavedServer) -> Entry:
    """Return the large file that is the server's program."""
    return next(entry for entry in server["entries"] if entry["path"] == server["program"])


def describe_footprint(servers: Iterable[SavedServer]) -> Footprint:
    """Return the things that a survey looks for."""
    servers = list(servers)
    entries = [entry for server in servers for entry in server["entries"]]
    large_files: dict[str, set[str]] = {}
    for entry in select(entries, "large"):
        large_files.setdefault(entry["sha256"], set()).add(entry["path"])
    return {
        "services": sorted({server["service"] for server in servers}),
        "ports": sorted({server["port"] for server in servers}),
        "data_paths": sorted({server["data_path"] for server in servers}),
        "config_files": sorted({entry["path"] for entry in select(entries, "config")}),
        "config_paths": sorted({path for server in servers for path in list_config_paths(server["command"].split())}),
        "unit_files": sorted({entry["path"] for entry in select(entries, "unit")}),
        "secret_files": sorted({need["name"] for server in servers for need in server["needs"] if need["is_file"]}),
        "large_files": {sha256: sorted(paths) for sha256, paths in large_files.items()},
    }
