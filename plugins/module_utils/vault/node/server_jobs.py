# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of a rebuild that the controller plans for a new host, and that server_tasks.py does there."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from .server.saved import Footprint, Installation, SavedServer


@dataclass(frozen=True)
class SurveyJob:
    """The questions about a host.

    Attributes:
        address: the name or address under which the controller reaches it.
        names: the names of all new hosts, which it resolves.
        origin_urls: the addresses at which the original nodes may still run.
        recovery_id: that of an earlier run, whose server counts as unfinished.
    """

    footprint: Footprint
    address: str
    names: list[str]
    origin_urls: list[str]
    recovery_id: str = ""


@dataclass(frozen=True, repr=False)
class InstallJob:
    """The server of a blank host.

    Attributes:
        uploads: the path of a copy of each large file, by checksum.
        key: the ``type``, ``names`` and ``optional_names`` of the TLS key to create, or {} if the host needs none.
        holder, force_unlock: see `lock_node`.
        reachable: in a rehearsal, each ``HOST:PORT`` that the server may reach besides its seal. Otherwise empty.
    """

    server: SavedServer
    installation: Installation
    uploads: dict[str, str]
    key: dict[str, Any]
    lock_path: str
    holder: dict[str, Any]
    force_unlock: str = ""
    join_ca_file: str = ""
    reachable: Sequence[str] = ()


@dataclass(frozen=True, repr=False)
class StartJob:
    """An installed server and its certificate.

    Attributes:
        secrets: the values that no message may show.
        private_key: that of the operator's certificate, or "" if the host has created its own.
        origin_urls, origin_ca: the nodes of the source cluster, which the host asks meanwhile, and their CAs.
    """

    server: SavedServer
    secrets: list[str]
    join_ca_file: str = ""
    chain: str = ""
    ca: str = ""
    private_key: str = ""
    origin_urls: Sequence[str] = ()
    origin_ca: str | None = None
