# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide on a host whether it needs node_exporter, and whether one that runs can serve as a derived target."""

from __future__ import annotations

import os
from typing import NamedTuple

from ..base.errors import ServiceError
from ..base.host import exporter
from ..proc.procfs import Proc
from ..report.model import Fix, OpenPoint

PORT = 9100

_FLAG = f"--collector.textfile.directory={exporter.DEFAULT_DIRECTORY}"


class Observation(NamedTuple):
    """`is_port_open` says whether any program listens on PORT."""

    is_running: bool
    reads_text_files: bool
    is_port_open: bool
    has_apt: bool


def observe() -> Observation:
    """Return the state of this host."""
    sockets, _blind_spots = Proc().network.list_listeners()
    return Observation(
        is_running=bool(exporter.list_exporters()),
        reads_text_files=bool(exporter.find_directories()),
        is_port_open=any((one.protocol, one.port) == ("tcp", PORT) for one in sockets),
        has_apt=os.path.exists("/usr/bin/apt-get"),
    )


def check_installation(host: Observation) -> None:
    """Raise ServiceError if a host without node_exporter cannot get one."""
    if host.is_running:
        return
    if host.is_port_open:
        raise ServiceError(
            f"Cannot install node_exporter: another program listens on port {PORT}. Nothing was changed. Find it with "
            f"'ss -ltnp sport = :{PORT}', and give it another port, or set monitoring_rules_targets."
        )
    if not host.has_apt:
        raise ServiceError(
            "Cannot install node_exporter: the role knows only the package for apt. Nothing was changed. Run "
            f"node_exporter on port {PORT} with {_FLAG}, and run the playbook again."
        )


def list_open_points(host: Observation) -> list[OpenPoint]:
    """Return what the host's own node_exporter lacks."""
    points = []
    if host.is_running and not host.is_port_open:
        text = f"node_exporter does not listen on port {PORT}, where Prometheus scrapes it."
        points.append(OpenPoint(text, Fix("Give it that port, or set monitoring_rules_targets.")))
    if host.is_running and not host.reads_text_files:
        text = "node_exporter reads no textfile directory, so no alert fires for the host's findings and backups."
        points.append(OpenPoint(text, Fix(f"Start it with {_FLAG}.")))
    return points
