# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Report which log shippers a host has: the pipeline of this collection, and the known other programs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import TypedDict

from ..config.formats import Section
from .installed import find_installed
from .read_files import describe_tails
from .takeover import Service

_OTHER_PROGRAMS = (
    *("alloy", "promtail", "grafana-agent", "vector", "filebeat", "elastic-agent", "fluentd", "td-agent"),
    *("otelcol", "splunkd", "nxlog", "syslog-ng", "amazon-cloudwat", "wazuh-logcollec"),
)
"""The start of their process names, which the kernel cuts at 15 characters."""
_FLUENT_BIT = "fluent-bit"


class Shippers(TypedDict):
    """The shippers of a host.

    Attributes:
        has_pipeline, is_running: whether the pipeline of this collection is installed, and whether it runs.
        tails: its inputs, for `read_files.is_read`.
        others: the names of the other shippers that run. Their configuration is not read.
    """

    has_pipeline: bool
    is_running: bool
    tails: list[Section]
    others: list[str]


def inspect_shippers(service: Service) -> Shippers:
    """Return the shippers of the service's host."""
    installed = find_installed(service)
    programs = _OTHER_PROGRAMS if installed else (*_OTHER_PROGRAMS, _FLUENT_BIT)
    return {
        "has_pipeline": installed is not None,
        "is_running": installed is not None and service.is_running(),
        "tails": describe_tails(installed.inputs) if installed else [],
        "others": sorted(set(_iter_running(Path(service.root, "proc"), programs))),
    }


def _iter_running(proc: Path, programs: tuple[str, ...]) -> Iterator[str]:
    for process in proc.glob("[0-9]*"):
        with suppress(OSError):
            name = (process / "comm").read_text(encoding="utf-8", errors="replace").strip()
            yield from (program for program in programs if name.startswith(program))
            # Most hosts run rsyslog, but it reads files only with this module.
            if name == "rsyslogd" and b"/imfile.so" in (process / "maps").read_bytes():
                yield name
