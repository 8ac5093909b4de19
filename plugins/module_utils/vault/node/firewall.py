# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two nftables tables of a failover: the fence against lost hosts, and the block of a site's clients.

Each has a table of its own, so the rules of the host stay unchanged. A packet that any table drops is dropped.
"""

from __future__ import annotations

import ipaddress
import shutil
import socket
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from ...base.disk import service_paths
from ...base.disk.owned_files import Content
from ...base.errors import RecoveryError
from ...base.host.commands import Runner, require
from ...base.host.systemd import Systemd

FENCE, CLIENTS = "custodes_fence", "custodes_clients"
_RULES_FILE, _UNIT = "/etc/custodes/fence.nft", "custodes-fence.service"
_UNIT_FILE = f"/etc/systemd/system/{_UNIT}"
_UNIT_TEXT = """\
# Managed by custodes.security_dr.fail_over_vault. The failback removes this unit.
[Unit]
Description=Block the hosts of the lost Vault site
Before={service}.service
# This unit flushes all tables when it starts, restarts or reloads.
After=nftables.service
PartOf=nftables.service
ReloadPropagatedFrom=nftables.service

[Service]
Type=oneshot
RemainAfterExit=true
ExecStart={nft} -f {rules}
ExecReload={nft} -f {rules}

[Install]
WantedBy=multi-user.target nftables.service {service}.service
"""


def find_nft() -> str | None:
    """Return the path of the program nft."""
    return shutil.which("nft") or shutil.which("nft", path="/usr/sbin:/sbin")


def has_table(run: Runner, table: str) -> bool:
    """Return whether the kernel has this table."""
    return run(["nft", "list", "table", "inet", table])[0] == 0


def _format_table(table: str, chains: Mapping[str, Sequence[str]]) -> str:
    """Return commands that replace a table in one transaction."""
    hooks = [
        f"chain {hook} {{ type filter hook {hook} priority -10; {''.join(f'{rule}; ' for rule in rules)}}}\n"
        for hook, rules in chains.items()
    ]
    return f"table inet {table}\ndelete table inet {table}\ntable inet {table} {{\n{''.join(hooks)}}}\n"


def set_fence(run: Runner, addresses: Sequence[str], service: str) -> None:
    """Block these IP addresses in both directions, also after a reboot, and verify it. An empty list lifts it.

    Raises:
        RecoveryError, FileError: the fence is not in the requested state.
    """
    systemd = Systemd(run, RecoveryError)
    if not addresses:
        if Path(_UNIT_FILE).exists():
            systemd.require("disable --now", _UNIT)
        if has_table(run, FENCE):
            require(run, ["nft", "delete", "table", "inet", FENCE], RecoveryError)
        for path in (_UNIT_FILE, _RULES_FILE):
            service_paths.put(path, None)
        return
    matches = [("ip6" if ip.version == 6 else "ip", ip) for ip in map(ipaddress.ip_address, addresses)]
    chains = {
        "input": [f"{family} saddr {ip} drop" for family, ip in matches],
        "output": [f"{family} daddr {ip} reject" for family, ip in matches],
    }
    service_paths.put(_RULES_FILE, Content(_format_table(FENCE, chains).encode(), 0o644))
    unit = _UNIT_TEXT.format(service=service, nft=find_nft(), rules=_RULES_FILE)
    service_paths.put(_UNIT_FILE, Content(unit.encode(), 0o644))
    systemd.require("enable", _UNIT)
    # The rules come from the unit, which shows that they also come at the next boot.
    systemd.require("reload-or-restart", _UNIT)
    loaded = require(run, ["nft", "list", "table", "inet", FENCE], RecoveryError)
    if open_addresses := [str(ip) for _family, ip in matches if "saddr" not in loaded or _can_send(ip.compressed)]:
        raise RecoveryError(f"The table {FENCE} is loaded, but packets still leave for {', '.join(open_addresses)}")


def _can_send(address: str) -> bool:
    """Return whether a packet leaves this host. Unlike a connection, this distinguishes a fence from a dead host."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as one:
        # Port 9 is the discard service.
        one.sendto(b"", (address, 9))
        return True
    return False


def block_clients(run: Runner, ports: Sequence[int], own_port: int | None = None) -> None:
    """Close these ports, also for this host, until `unblock_clients` or a reboot. Raises RecoveryError.

    Args:
        own_port: the client's port of one local connection, which stays open.
    """
    exceptions = [f"oif lo tcp {end} {own_port} accept" for end in ("sport", "dport")] if own_port else []
    listed = f"{{ {', '.join(map(str, sorted(set(ports))))} }}"
    chains = {
        "input": [f"iif != lo tcp dport {listed} reject with tcp reset"],
        "output": [
            *exceptions,
            # A request that has already arrived must not be acknowledged, because it may miss the last snapshot.
            f"tcp sport {listed} tcp flags & rst == 0 drop",
            f"oif lo tcp dport {listed} reject with tcp reset",
        ],
    }
    require(run, ["nft", _format_table(CLIENTS, chains)], RecoveryError)


def unblock_clients(run: Runner) -> None:
    """Undo `block_clients`. Raises RecoveryError."""
    if has_table(run, CLIENTS):
        require(run, ["nft", "delete", "table", "inet", CLIENTS], RecoveryError)
