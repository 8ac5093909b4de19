# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install a package of the operating system, without restarting any service."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable, Sequence

from ...base.errors import ServiceError
from ...base.host.commands import Completed, Runner
from ...base.waiting import attempts

_MANAGERS = {
    "apt-get": ("install", "--yes", "--no-install-recommends"),
    "dnf": ("install", "--assumeyes"),
    "yum": ("install", "--assumeyes"),
    "zypper": ("--non-interactive", "install"),
}
# After each installation, Ubuntu's needrestart would restart a Vault whose program or libraries have been replaced.
_ENVIRONMENT = {"DEBIAN_FRONTEND": "noninteractive", "NEEDRESTART_SUSPEND": "1", "LC_ALL": "C"}
_LOCK_SECONDS = 300
"""A new Ubuntu host holds apt's locks for minutes, while it installs its updates."""


def install_package(
    name: str,
    run: Runner,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> None:
    """Install a package. Raises ServiceError."""
    manager = next(filter(shutil.which, _MANAGERS), None)
    if manager is None:
        raise ServiceError(f"Cannot install {name}: the host has none of {', '.join(_MANAGERS)}. Install it yourself.")
    deadline = clock() + _LOCK_SECONDS

    def run_when_unlocked(command: Sequence[str]) -> Completed:
        # DPkg::Lock::Timeout would not cover the locks of apt's lists and downloads.
        for _attempt in attempts(deadline - clock(), 2, sleep, clock):
            result = run(command, _ENVIRONMENT)
            is_locked = result.status != 0 and "Could not get lock" in result.stderr
            if not is_locked:
                return result
        raise ServiceError(
            f"Cannot install {name} with {manager}: a lock is still held after {_LOCK_SECONDS} seconds "
            f"({result.reason}). Nothing was installed. Run this again when that process ends."
        )

    command = [manager, *_MANAGERS[manager], name]
    result = run_when_unlocked(command)
    if result.status and manager == "apt-get":
        # Unlike the others, apt does not refresh missing or outdated lists.
        run_when_unlocked([manager, "update"])
        result = run_when_unlocked(command)
    if result.status:
        reason = result.reason.rstrip(".")
        raise ServiceError(f"Cannot install {name} with {manager}: {reason}. Install it, and run this again.")


def install_bubblewrap(run: Runner) -> tuple[list[str], list[str]]:
    """Return the changes and the problems. A host may reach no mirror, and the caller then reports that."""
    if shutil.which("bwrap"):
        return [], []
    try:
        install_package("bubblewrap", run)
    except ServiceError as error:
        return [], [str(error)]
    return ["package bubblewrap"], []
