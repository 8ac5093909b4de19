# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find listening sockets that neither the baseline nor the allowlist contains.

The scan covers TCP, UDP, raw and packet sockets in each network namespace that has a process outside of a container. It
does not cover the network namespaces of containers, SCTP, and ports that a packet filter forwards.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from typing import Any, NamedTuple, Optional, Union

from ...base.errors import ConfigError
from ...base.settings import Kind, read
from ...proc.network import Owners
from ...proc.procfs import Proc
from ...proc.sockets import Socket, format_address, format_endpoint
from .. import allowlist, shown
from ..findings import Finding, Scan, create_finding, one_line
from ..limits.slots import Quota
from . import applications
from .known_listeners import KNOWN_LISTENERS
from .origins import Origin, OriginFinder
from .own_services import SECOND_SERVER, OwnServices
from .random_ports import DETAIL, VacatedPorts, format_detail, list_covering_details
from .signs import DELETED, UPDATE_SUFFIX, get_program

ENTRY: Mapping[str, tuple[Kind, Any]] = {
    "port": ((int, str), None),
    "protocol": (str, None),
    "address": (str, None),
    "user": ((str, int), None),
    "program": (str, None),
    **allowlist.ORIGIN,
}
"""Fields of an allowlist entry. An entry applies only if all of its fields match."""

MAX_NAMESPACES = 500
"""Maximum number of further network namespaces to read."""

_UNKNOWN = "an unknown program"
_AFTER_ALL_PIDS = 2**31
_WILDCARDS = ("0.0.0.0", "::")  # noqa: S104 - only compared

Network = tuple[int, int, int]
"""Address length in bytes, network address as an integer, and network mask as an integer."""


class Entry(NamedTuple):
    """An allowlist entry; None matches everything. `network` may be "loopback"; `user` is a name or user ID."""

    ports: Optional[tuple[int, int]]
    protocol: Optional[str]
    network: Union[Network, str, None]
    user: Optional[str]
    program: Optional[str]
    script: Optional[str] = None
    unit: Optional[str] = None

    @property
    def needs_owner(self) -> bool:
        """Whether the entry has a field about the process that owns the socket."""
        return any(field is not None for field in (self.user, self.program, self.script, self.unit))

    def matches_socket(self, socket: Socket) -> bool:
        """Return whether port, protocol and address match."""
        if self.protocol is not None and self.protocol != socket.protocol:
            return False
        if self.ports is not None and not self.ports[0] <= socket.port <= self.ports[1]:
            return False
        if self.network is None:
            return True
        if isinstance(self.network, str):
            return socket.loopback
        size, network, mask = self.network
        return size == len(socket.address) and int.from_bytes(socket.address, "big") & mask == network

    def matches_owner(self, users: Iterable[str], names: Iterable[str]) -> bool:
        """Return whether one of the users and one of the program's names match."""
        return (self.user is None or self.user in users) and (
            self.program is None or any(fnmatch.fnmatchcase(name, self.program) for name in names)
        )


class Options(NamedTuple):
    """The allowed listeners.

    Attributes:
        defaults: whether the exceptions in KNOWN_LISTENERS apply.
        entries: allowlist entries that have not expired.
        udp_ephemeral: whether to check UDP ports in the range that the kernel assigns to clients.
        expired: a finding for each expired entry.
        allow: entries of the general allowlist. The scanner applies those with a script or a unit.
    """

    defaults: bool
    entries: Sequence[Entry]
    udp_ephemeral: bool
    expired: Sequence[Finding]
    allow: Sequence[Mapping[str, Any]] = ()

    @classmethod
    def from_config(cls, config: Any, today: str) -> Options:
        """Validate the "listeners" section; `today` is YYYY-MM-DD. Raises ConfigError."""
        spec: dict[str, tuple[Kind, Any]] = {
            "allowed": (list, []),
            "defaults": (bool, True),
            "udp_ephemeral": (bool, False),
        }
        values = read(config, "listeners", spec)
        active_entries, expired = allowlist.read(values["allowed"], "listeners.allowed", ENTRY, today)
        return cls(
            values["defaults"], [_parse_entry(entry) for entry in active_entries], values["udp_ephemeral"], expired
        )


def _parse_entry(entry: Mapping[str, Any]) -> Entry:
    if all(entry[name] is None for name in ENTRY):
        raise ConfigError(f"An entry in 'listeners.allowed' allows everything. Set at least one of {', '.join(ENTRY)}.")
    if entry["protocol"] not in (None, "tcp", "udp", "raw", "packet"):
        raise ConfigError(
            f"listeners.allowed has an invalid protocol {entry['protocol']!r:.80}. Use tcp, udp, raw or packet."
        )
    user = entry["user"]
    return Entry(
        _parse_ports(entry["port"]),
        entry["protocol"],
        _parse_network(entry["address"]),
        None if user is None else str(user),
        entry["program"],
        entry["script"],
        entry["unit"],
    )


def _parse_ports(value: Union[int, str, None]) -> Optional[tuple[int, int]]:
    if value is None:
        return None
    first, dash, last = str(value).partition("-")
    bounds = [first, last if dash else first]
    if not all(port.isascii() and port.isdigit() for port in bounds) or not 0 < int(first) <= int(bounds[1]) < 65536:
        raise ConfigError(
            f'listeners.allowed has an invalid port {value!r:.80}. Use 1 to 65535, or a range such as "80-89".'
        )
    return int(first), int(bounds[1])


def _parse_network(value: Optional[str]) -> Union[Network, str, None]:
    if value is None or value == "loopback":
        return value
    import ipaddress  # noqa: PLC0415 - only needed if the configuration contains an address

    try:
        network = ipaddress.ip_network(value, strict=False)
    except ValueError:
        raise ConfigError(
            f"listeners.allowed has an invalid address {value!r:.80}. Use an address, a network such as 10.0.0.0/8, "
            "or loopback."
        ) from None
    return network.max_prefixlen // 8, int(network.network_address), int(network.netmask)


def scan(proc: Proc, options: Options, known: Collection[str] = (), root: str = "/") -> Scan:
    """Find listeners that are not allowed. There is one finding per protocol, port, program and user.

    Args:
        known: the listeners in the baseline, as `list_records` or `get_identity` returns them.
        root: the host's root directory.
    """
    open_sockets, blind_spots = proc.network.list_listeners()
    isolated = _list_isolated_listeners(proc, blind_spots)
    selected = dict.fromkeys(_select_sockets(proc, [*open_sockets, *isolated], options))
    suspects = [sock for sock in selected if not _is_allowed(sock, options)]
    findings = []
    if suspects:
        findings = _OwnerChecker(proc, options, known, open_sockets, blind_spots).findings(suspects, set(isolated))
    services = OwnServices(proc, root)
    explained = [_explain_own_service(finding, services) for finding in findings]
    kept = [finding for finding in explained if finding and not _was_second_server(finding, proc, services)]
    return Scan([*options.expired, *kept], blind_spots)


def _was_second_server(finding: Finding, proc: Proc, services: OwnServices) -> bool:
    """That server can end during a scan. Its loopback ports are then closed, and their owner cannot be found."""
    if finding.key[:2] != ("tcp", "loopback") or not services.knows_second_server:
        return False
    return all(sock.port != finding.evidence["port"] for sock in proc.network.list_listeners_in("net"))


def _list_isolated_listeners(proc: Proc, blind_spots: list[str]) -> list[Socket]:
    """Return the listeners in the other network namespaces that have a process outside of a container."""
    pids: dict[str, str] = {}
    for pid in ("self", *proc.pids()):
        with suppress(OSError):
            namespace = proc.read_link(f"{pid}/ns/net")
            if namespace not in pids and not proc.find_container(pid):
                pids[namespace] = pid
    others = [pid for pid in pids.values() if pid != "self"]
    if len(others) > MAX_NAMESPACES:
        blind_spots.append(f"There are more than {MAX_NAMESPACES} network namespaces; the rest were not scanned.")
    return [sock for pid in others[:MAX_NAMESPACES] for sock in proc.network.list_listeners_in(f"{pid}/net")]


def _explain_own_service(finding: Finding, services: OwnServices) -> Optional[Finding]:
    """Lower the severity of a port that a server of the collection's playbooks has opened, or return None."""
    pid = finding.evidence.get("pid")
    is_port = finding.evidence["protocol"] in ("tcp", "udp")
    unit = services.find_unit(str(pid)) if pid and is_port else ""
    if not unit:
        return finding
    if unit == SECOND_SERVER and finding.key[1] == "loopback":
        return None
    summary = f"{finding.summary} This is expected: a playbook of the collection has set up {unit}."
    return finding._replace(severity="info", summary=summary, key=(*finding.key, "deployed"), unless_packaged=())


def get_identity(key: Sequence[str]) -> str:
    """Return the text by which a baseline records a listener, given the key of its finding."""
    return "{} {}:{} {} (user {})".format(*key)


def list_records(finding: Finding) -> list[str]:
    """Return the entries of a listener for the baseline: its identity, and the detail that outlasts a random port."""
    return list(dict.fromkeys([get_identity(finding.key), get_exact_record(finding)]))


def get_exact_record(finding: Finding) -> str:
    """Return the entry that allows only the application of a finding, and on no more addresses than it has now."""
    identity = get_identity(finding.key)
    if "address" not in finding.evidence:
        return identity
    is_wildcard = finding.evidence["address"] in _WILDCARDS
    return identity + DETAIL + format_detail(finding.evidence.get("application_id", ""), is_wildcard=is_wildcard)


def _is_wildcard(socket: Socket) -> bool:
    return format_address(socket.address) in _WILDCARDS


def find_exception(program: str, socket: Socket) -> tuple[str, ...]:
    """Return the program and its packages if KNOWN_LISTENERS has this listener. See Finding.unless_packaged."""
    for path, packages, ports in map(str.split, KNOWN_LISTENERS.strip().splitlines()):
        if program == path or ("*" in path and fnmatch.fnmatchcase(program, path)):
            for protocol, _slash, numbers in (entry.partition("/") for entry in ports.split(",")):
                first, last = _parse_ports(numbers.strip("*") or None) or (0, 65535)
                # Any user can start a server on a port of their own, such as an sshd with their own keys.
                is_service = socket.uid < 1000 and (not socket.uid or not program.endswith("/sshd"))
                if protocol == socket.protocol and first <= socket.port <= last and (is_service or socket.loopback):
                    return (program, *packages.split(","))
    return ()


def _select_sockets(proc: Proc, sockets: Iterable[Socket], options: Options) -> Iterable[Socket]:
    if options.udp_ephemeral:
        return sockets
    first, last = proc.network.ephemeral_ports()
    return (sock for sock in sockets if sock.protocol != "udp" or not first <= sock.port <= last)


def _is_allowed(socket: Socket, options: Options) -> bool:
    return any(entry.matches_socket(socket) for entry in options.entries if not entry.needs_owner)


class _OwnerChecker:
    """Builds findings for sockets that require a lookup of the owning process."""

    def __init__(
        self, proc: Proc, options: Options, known: Collection[str], sockets: Sequence[Socket], blind_spots: list[str]
    ) -> None:
        self._proc, self._uses_defaults = proc, options.defaults
        # A baseline of an earlier release can name a replaced program with the suffix of its update.
        self._known = {*known, *(re.sub(rf"{UPDATE_SUFFIX}(?= \(user \d+\)\Z)", "", name) for name in known)}
        self._exactly_known = {record.partition(DETAIL)[0] for record in self._known if DETAIL in record}
        self._vacated = VacatedPorts(self._known, sockets, proc.network.ephemeral_ports())
        self._get_application = lru_cache(maxsize=64)(partial(applications.identify, proc))
        self._knows_all_owners = False
        self._entries = [entry for entry in options.entries if entry.needs_owner]
        self._allow = options.allow
        self._origins = OriginFinder(proc)
        self._blind_spots = blind_spots
        self._quota = Quota(blind_spots)
        # The cache is small, because a user can start thousands of processes whose paths take 16 kB each.
        self._get_program = lru_cache(maxsize=64)(self._inspect_process)
        self._evidence: dict[str, dict[str, Any]] = {}
        self._seen: set[tuple[str, ...]] = set()

    def findings(self, sockets: Sequence[Socket], isolated: Collection[Socket]) -> list[Finding]:
        """Return the findings. `isolated` has the sockets that are in another network namespace."""
        try:
            owners = self._proc.network.find_socket_owners(sock.inode for sock in sockets)
        except OSError:
            owners = Owners({}, True, False)
        if owners.permission_denied and len(owners.pid_by_inode) < len(sockets):
            self._blind_spots.append(
                "Cannot identify the processes behind some listening ports: this needs root and CAP_SYS_PTRACE."
            )
        if owners.truncated:
            self._blind_spots.append(
                "Cannot identify the processes behind some listening ports: there are too many open files to search."
            )
        self._knows_all_owners = not (owners.permission_denied or owners.truncated)
        findings = []
        # The widest socket of a listener stands for its others.
        widest_first = sorted(sockets, key=_is_wildcard, reverse=True)
        # Older processes usually have lower IDs. They get the vacated ports, so the finding names the newcomer.
        for socket in sorted(widest_first, key=lambda one: int(owners.pid_by_inode.get(one.inode, _AFTER_ALL_PIDS))):
            pid, is_isolated = owners.pid_by_inode.get(socket.inode), socket in isolated
            is_of_container = is_isolated and (pid is None or self._proc.find_container(pid))
            if is_of_container or not self._quota.admit(socket.uid):
                continue
            finding = self._check_socket(socket, pid, is_isolated=is_isolated)
            if finding is not None:
                self._quota.charge(finding)
                findings.append(finding)
        return findings

    def _check_socket(self, socket: Socket, pid: Optional[str], *, is_isolated: bool) -> Optional[Finding]:
        program, file, users = self._get_program(pid)
        if is_isolated:
            # Neither the baseline's entry for the same port of the host nor an exception must cover it.
            program = f"network namespace: {program}"
        user = self._proc.get_user_name(socket.uid)
        owners = {*users, user, str(socket.uid)}
        for entry in self._entries:
            is_candidate = entry.matches_socket(socket) and entry.matches_owner(owners, (program, file))
            if is_candidate and self._has_origin(pid, entry.script, entry.unit):
                return None
        # The key has no address, so that the IPv4 and IPv6 sockets of a listener are one finding.
        key = (socket.protocol, "loopback" if socket.loopback else "*", str(socket.port), program, str(socket.uid))
        if key in self._seen or self._is_known(socket, pid, key):
            return None
        endpoint = format_endpoint(socket.address, socket.port)
        rule = "listener.unexpected_loopback" if socket.loopback else "listener.unexpected"
        summary = f"{program} listens on {socket.protocol} {endpoint}, which is not in the baseline."
        if socket.protocol in ("raw", "packet"):
            rule, summary = (
                "listener.packet_socket",
                f"{program} reads network traffic from a {socket.protocol} socket.",
            )
        subject = f"{socket.protocol} {endpoint} {program}"
        general_entries = allowlist.select_by_origin(self._allow, rule, subject)
        if any(self._has_origin(pid, one["script"], one["unit"]) for one in general_entries):
            return None
        self._seen.add(key)
        if self._has_moved(socket, pid, key):
            return None
        exception = find_exception(program, socket) if self._uses_defaults else ()
        if pid is not None and pid not in self._evidence:
            # Masking a command line is slow, and nearly all listeners with an exception are harmless.
            self._evidence[pid] = {"pid": int(pid), **(self._describe(pid) if users and not exception else {})}
        return create_finding(
            rule,
            subject,
            summary,
            {
                "protocol": socket.protocol,
                "address": format_address(socket.address),
                "port": socket.port,
                "program": program,
                "user": user,
                shown.KEY: self._describe_listener(socket, program, user),
                **self._evidence.get(pid or "", {}),
            },
            key,
        )._replace(user=socket.uid, unless_packaged=exception)

    def _is_known(self, socket: Socket, pid: Optional[str], key: Sequence[str]) -> bool:
        identity = get_identity([one_line(part, 4096) for part in key])
        if identity in self._known:
            return True
        if identity not in self._exactly_known:
            return False
        application = one_line(self._get_application(pid)) if pid else ""
        details = list_covering_details(application, is_wildcard=_is_wildcard(socket))
        return any(identity + DETAIL + detail in self._known for detail in details)

    def _describe_listener(self, socket: Socket, program: str, user: str) -> dict[str, str]:
        """Return what an acceptance allows. It covers neither the host's own address nor a random port's number."""
        protocol = socket.protocol
        if protocol in ("raw", "packet"):
            subject = f"{protocol} {socket.port} {program}"
            summary = f"{program} reads network traffic from a {protocol} socket, as the user {user}."
        else:
            host, place = ("*", "all addresses") if _is_wildcard(socket) else ("ADDRESS", "one address of its host")
            if socket.loopback:
                host, place = "loopback", "loopback"
            is_random = program != _UNKNOWN and self._vacated.is_random(socket.port, program)
            port = "a random port" if is_random else f"port {socket.port}"
            subject = f"{protocol} {host}:{'RANDOM' if is_random else socket.port} {program}"
            summary = f"{program} listens on {port} ({protocol}) of {place}, as the user {user}."
        return shown.describe([subject, user, _is_wildcard(socket)], subject=subject, summary=summary)

    def _has_moved(self, socket: Socket, pid: Optional[str], key: Sequence[str]) -> bool:
        """Return whether the socket replaces a listener of the baseline that had another random port."""
        has_no_process = pid is None and (self._knows_all_owners or not socket.inode)
        is_kernel = has_no_process and not socket.uid
        if _UNKNOWN in key and not is_kernel:
            return False
        application = self._get_application(pid) if pid else ""
        printable_key = [one_line(part, 4096) for part in key]
        return self._vacated.claim(printable_key, application, is_wildcard=_is_wildcard(socket))

    def _has_origin(self, pid: Optional[str], script: Optional[str], unit: Optional[str]) -> bool:
        if script is None and unit is None:
            return True
        origin = self._origins.find(pid) if pid else Origin()
        return allowlist.matches_origin(origin, script, unit)

    def _describe(self, pid: str) -> dict[str, Any]:
        evidence = {**self._proc.describe(pid), **self._origins.find(pid).describe()}
        if application := self._get_application(pid):
            evidence["application_id"] = application
        return evidence

    def _inspect_process(self, pid: Optional[str]) -> tuple[str, str, set[str]]:
        """Return the program and the last name of its file (each after its path scope), and the user's name and ID."""
        if pid is None:
            return _UNKNOWN, _UNKNOWN, set()
        try:
            exe, uid = self._proc.read_executable(pid), self._proc.read_uid(pid)
        except (OSError, KeyError, IndexError):
            return _UNKNOWN, _UNKNOWN, set()
        location = self._proc.get_path_scope(pid)
        prefix = f"{location}: " if location else ""
        return prefix + get_program(exe), prefix + exe.removesuffix(DELETED), {self._proc.get_user_name(uid), str(uid)}
