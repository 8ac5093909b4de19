# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep traffic for the lab's address ranges away from this machine's default route. It needs root or sudo.

Each range gets an `unreachable` route with a high metric, which applies while the range has no bridge or veth device.
The route lasts until its process ends, because a client can outlive a network. The metric contains the process ID,
so labs that share a range have a route each. To list the routes, run: ip route show proto 213
"""

from __future__ import annotations

import atexit
import json
import os
import shutil
import subprocess
from collections.abc import Callable
from ipaddress import IPv4Network
from pathlib import Path
from typing import Any

from .cache import locked
from .processes import LabError

_PROTOCOL = "213"
"""Marks the lab's routes. /etc/iproute2/rt_protos assigns this number to no routing daemon."""
_BASE_METRIC = 2_000_000_000
_DEFAULT_ROUTES = ("default", "0.0.0.0/1", "128.0.0.0/1")
"""A VPN can replace the default route with its two halves."""


def keep_local(*ranges: str) -> None:
    """Make these IPv4 ranges fail locally. Call it before a device has an address in them.

    Raises LabError if this machine already uses a part of a range.
    """
    sweep_routes()
    for addresses in ranges:
        _check_is_unused(addresses)
    atexit.unregister(_remove)
    atexit.register(_remove, lambda pid: pid == os.getpid())
    for addresses in ranges:
        _change("replace", addresses, _BASE_METRIC + os.getpid())


def sweep_routes() -> None:
    """Remove the routes of processes that were killed."""
    if _find_ip():
        _remove(lambda pid: not Path(f"/proc/{pid}").exists())


def _check_is_unused(addresses: str) -> None:
    for route in _list("table", "all", "type", "unicast"):
        used = route["dst"]
        if used not in _DEFAULT_ROUTES and IPv4Network(used).overlaps(IPv4Network(addresses)):
            raise LabError(
                f"Cannot use {addresses} for the lab: this machine has a route to {used}. No route was added. "
                "Disconnect that network, or run the tests in a virtual machine."
            )


def _remove(whose: Callable[[int], bool]) -> None:
    with locked("routes"):
        for route in _list("type", "unreachable", "proto", _PROTOCOL):
            pid = route.get("metric", 0) - _BASE_METRIC
            if pid > 0 and whose(pid):
                _change("delete", route["dst"], route["metric"])


def _list(*selector: str) -> Any:
    return json.loads(_ip("-4", "-json", "route", "show", *selector))


def _change(verb: str, addresses: str, metric: int) -> None:
    _ip("route", verb, "unreachable", addresses, "proto", _PROTOCOL, "metric", str(metric))


def _find_ip() -> str | None:
    return shutil.which("ip") or shutil.which("ip", path="/usr/sbin:/sbin")


def _ip(*arguments: str) -> str:
    program = _find_ip()
    if program is None:
        raise LabError("Cannot add the lab's routes: the program ip is missing. Install iproute2.")
    sudo = ["sudo", "--non-interactive"] if os.geteuid() else []
    result = subprocess.run([*sudo, program, *arguments], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise LabError(f"ip {' '.join(arguments)} exited with {result.returncode}: {result.stderr.strip()}")
    return result.stdout
