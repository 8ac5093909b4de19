# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search a host for the jobs that renew certificates. The search only reads, and runs no job.

It reads cron's files, systemd's timers and the services of agents, and follows their commands to scripts and
configuration files. It misses a path or an address that a script computes.
"""

from __future__ import annotations

from collections.abc import Iterable

from ...base.host.commands import Runner
from .cron_jobs import Cron
from .host import Host
from .renewal import Renewal
from .signs import Signs
from .unit_jobs import find_agents, find_timers
from .units import read_units


def find_renewals(
    run: Runner, now: float, certificate_files: Iterable[str], programs: Iterable[str], root: str = ""
) -> list[Renewal]:
    """Return the cron jobs, timers and agents that renew certificates, also those that do not work.

    Args:
        run: runs a program.
        now: the host's Unix time.
        certificate_files: the real paths of the host's leaf certificates.
        programs: the paths, program names and unit names in the operator's renewal command.
        root: the directory to use as "/".

    Raises:
        CaError: systemctl is installed, but fails.
    """
    host = Host(run, now, root)
    signs = Signs(host, certificate_files, programs)
    units = read_units(host)
    cron_jobs = Cron(host, units).find_renewals(signs)
    return [*cron_jobs, *find_timers(host, signs, units), *find_agents(host, signs, units)]
