# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let fapolicyd trust the programs of a rebuilt server. Its default rules deny a program that no package owns."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence

from ....base.disk import service_paths
from ....base.disk.owned_files import Content
from ....base.errors import ServiceError
from ....base.host.commands import Runner, require
from ....base.waiting import attempts
from ..server.saved import Entry, select

TRUST_FILE = "/etc/fapolicyd/trust.d/custodes-server"
RELOAD_SECONDS = 120
_PIPE = "/run/fapolicyd/fapolicyd.fifo"


def is_running() -> bool:
    """Return whether the daemon has its pipe for updates."""
    return os.path.exists(_PIPE)


def trust(entries: Iterable[Entry], run: Runner) -> None:
    """Trust exactly the saved content of each program. Raises FileError and ServiceError."""
    lines = [f"{os.path.realpath(one['path'])} {one['size']} {one['sha256']}\n" for one in _list_programs(entries)]
    service_paths.put(TRUST_FILE, Content("".join(lines).encode(), 0o644))
    require(run, ["fapolicyd-cli", "--update"])


def await_trust(run: Runner, entries: Iterable[Entry], user: str, program: str) -> None:
    """Wait until the server's user may run its programs. Raises ServiceError.

    ``fapolicyd-cli --update`` only notifies the daemon, which then reloads (src/cli/fapolicyd-cli.c).
    """
    others = [entry for entry in _list_programs(entries) if entry["path"] != program]
    for _attempt in attempts(RELOAD_SECONDS, 0.5):
        is_denied = _is_denied(run, user, program)
        if not is_denied and _are_loaded(run, others):
            return
    # A rule can allow the other programs although the daemon does not list them.
    if is_denied:
        raise ServiceError(
            f"Cannot run {program} as {user}: fapolicyd still denies it, {RELOAD_SECONDS} s after it was told to load "
            f"{TRUST_FILE}. The server is installed and stopped. Check that 'trust' in /etc/fapolicyd/fapolicyd.conf "
            "includes 'file', and that no rule denies the program. Then run this again."
        )


def _list_programs(entries: Iterable[Entry]) -> list[Entry]:
    return [entry for entry in select(entries, "large") if entry["machine"]]


def _is_denied(run: Runner, user: str, program: str) -> bool:
    """A denial is EPERM. The start of the server reports any other problem, with its journal."""
    variables = ["LC_ALL=C", f"DBUS_SESSION_BUS_ADDRESS={os.devnull}"]
    result = run(["runuser", "-u", user, "--", "env", *variables, program, "version"])
    return result.status != 0 and "Operation not permitted" in result.output


def _are_loaded(run: Runner, programs: Sequence[Entry]) -> bool:
    """A plugin or a library has no harmless command, so this asks the daemon's database."""
    if not programs:
        return True
    listed = run(["fapolicyd-cli", "--dump-db"])[1]
    return all(entry["sha256"] in listed for entry in programs)
