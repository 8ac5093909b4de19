# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of the search on one host. It knows no CA: the controller checks the signatures.

Certificates and CRLs are in PEM as `to_pem` writes it, so that equal text means the same object.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from ...base.untrusted import check_types

HASHED_COPY = "custodes-hashed-"

Gaps = dict[str, str]
"""The reason why each part was not searched. Its key, such as a path or a port, selects it in a setting."""


@dataclass
class File:
    """A file with certificates or CRLs.

    Attributes:
        path: its path without links.
        certificates: of a large bundle, only those that may matter.
        is_appendable: whether its reader would see a PEM block at its end.
        is_system: whether it belongs to the system trust store.
        is_ours: whether an agent of the collection or a recovery kit reads its CAs from it.
        services: the running services that name it.
        hashed_in: the directories in which OpenSSL finds it by the hash of its subject.
        changed_at: Unix time.
        is_encoded: whether it has certificates in Base64, as a kubeconfig has those of its clusters and of its users.
    """

    path: str
    certificates: list[str] = field(default_factory=list)
    crls: list[str] = field(default_factory=list)
    has_key: bool = False
    is_appendable: bool = False
    is_system: bool = False
    is_ours: bool = False
    services: list[str] = field(default_factory=list)
    hashed_in: list[str] = field(default_factory=list)
    changed_at: float = 0.0
    is_damaged: bool = False
    is_encoded: bool = False

    @property
    def is_hashed_copy(self) -> bool:
        """Whether a rotation has written it, to give one CA or CRL a hash link."""
        return os.path.basename(self.path).startswith(HASHED_COPY)


@dataclass
class Listener:
    """A TLS listener, or one of its virtual hosts.

    Attributes:
        address: where its own host can connect to it.
        server_name: the name in the handshake, or "" for the default certificate.
    """

    address: str
    port: int
    service: str = ""
    server_name: str = ""
    chain: list[str] = field(default_factory=list)
    asks_clients: bool = False


@dataclass
class Service:
    """A running service.

    Attributes:
        name: its systemd unit, or else its program.
        is_ours: whether it is Fluent Bit with the collection's configuration.
        can_reload: whether its unit has a reload. It is read only for a unit that names a file with certificates.
        started_at: Unix time.
        ports: those on which it listens.
        peers: the servers that it was seen to connect to, as ``ADDRESS:PORT``.
        named_peers: the servers in its command line and its configuration, as ``HOST:PORT``.
    """

    name: str
    is_ours: bool = False
    can_reload: bool = True
    started_at: float = 0.0
    ports: list[int] = field(default_factory=list)
    peers: list[str] = field(default_factory=list)
    named_peers: list[str] = field(default_factory=list)

    @property
    def is_agent(self) -> bool:
        """Whether it is an agent of the collection, which reads its roots again for each connection."""
        return self.name.startswith("custodes-")

    @property
    def is_unit(self) -> bool:
        """Whether systemd runs it."""
        return self.name.endswith(".service")


@dataclass
class Found:
    """The answer of a host.

    Attributes:
        system_bundle, anchors: the bundle of the system trust store, and its directory for custom roots.
        keys: the files that have only a private key.
        links: the file or the key at the end of each path with a link that a service names.
        pins: the public keys that each file pins.
        unused_pins: those of these files that are only a key, and that no service and no searched file names.
        addresses: the host's own IP addresses.
        real_paths: the path without links for each path of the request.
        gaps: the parts of the host that were not searched.
    """

    files: list[File] = field(default_factory=list)
    listeners: list[Listener] = field(default_factory=list)
    services: list[Service] = field(default_factory=list)
    system_bundle: str = ""
    anchors: str = ""
    keys: list[str] = field(default_factory=list)
    links: dict[str, str] = field(default_factory=dict)
    addresses: list[str] = field(default_factory=list)
    real_paths: dict[str, str] = field(default_factory=dict)
    gaps: Gaps = field(default_factory=dict)
    pins: dict[str, list[str]] = field(default_factory=dict)
    unused_pins: list[str] = field(default_factory=list)

    def to_dict(self) -> dict[str, Any]:
        """Return the answer for a module's result."""
        return asdict(self)

    @classmethod
    def from_dict(cls, answer: Mapping[str, Any]) -> Found:
        """Parse the answer of a host. Raises DataError, LookupError and TypeError."""
        check_types(answer, _SCHEMA)
        parts = {"files": File, "listeners": Listener, "services": Service}
        parsed = {name: [kind(**entry) for entry in answer[name]] for name, kind in parts.items()}
        return cls(**{**answer, **parsed})


_SCHEMA = {
    "files": [{"path": str, "certificates": [str], "crls": [str], "services": [str], "hashed_in": [str]}],
    "listeners": [{"address": str, "port": int, "service": str, "server_name": str, "chain": [str]}],
    "services": [{"name": str, "started_at": float, "ports": [int], "peers": [str], "named_peers": [str]}],
    "system_bundle": str,
    "anchors": str,
    "keys": [str],
    "links": {str: str},
    "addresses": [str],
    "real_paths": {str: str},
    "gaps": {str: str},
    "pins": {str: [str]},
    "unused_pins": [str],
}
