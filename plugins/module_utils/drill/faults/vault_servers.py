# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the Vault and OpenBao servers among the processes of this host, and ask them without a token."""

from __future__ import annotations

import mmap
import os
import re
import ssl
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import explain
from ...base.errors import CustodesError, DrillError
from ...base.untrusted import load_json
from ...formats.pem import split_certificates
from ...net import transport
from ...net.addresses import to_connectable
from ...proc.procfs import Proc
from ...vault.node.server.config import read_configuration
from ...vault.node.server.listeners import Listener, list_tcp_listeners
from ...vault.node.server.process import ServerProcess, find_server, run_as_server
from ...vault_api.configuration import list_config_paths
from .seal_safety import SEAL_STATUS, why_stays_sealed

_TIMEOUT = 5
_GO_MAIN_PACKAGES = (b"path\tgithub.com/hashicorp/vault", b"path\tgithub.com/openbao/openbao")
"""Go writes this line into each program. Source: runtime/debug.BuildInfo."""
_LEADER = {"ha_enabled": bool, "leader_address": str, "is_self": bool}


class Server(NamedTuple):
    """A server process. `identity` stays the same after a restart: it is the list of its configuration paths."""

    pid: int
    identity: list[str]
    control_group: str

    @property
    def is_in_container(self) -> bool:
        """Whether the server has another root directory than this host."""
        try:
            return not Path(f"/proc/{self.pid}/root").samefile("/")
        except OSError:
            return not self.control_group.endswith(".service")

    @property
    def is_service_of_host(self) -> bool:
        """Whether a unit of this host runs the server, other than the unit that runs the drill itself."""
        is_own_unit = self.control_group == Proc().read_cgroup("self")
        return self.control_group.endswith(".service") and not (is_own_unit or self.is_in_container)

    @property
    def label(self) -> str:
        """The server, for a message."""
        group = self.control_group.rpartition("/")[2]
        place = f"process {self.pid} in {group}" if group else f"process {self.pid}"
        return f"a Vault or OpenBao server ({place})"


def find_servers() -> list[Server]:
    """Return the running servers, whatever their programs and units are named."""
    servers, proc = [], Proc()
    for pid in map(int, proc.pids()):
        with suppress(OSError):
            arguments = os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes()).split("\0")
            if arguments[1:2] == ["server"] and _may_be_vault(pid, arguments):
                servers.append(Server(pid, list_config_paths(arguments), proc.read_cgroup(str(pid))))
    return servers


def list_api_ports(server: Server) -> list[int]:
    """Return the ports in the server's configuration, or the default port if that cannot be read."""
    with suppress(CustodesError, ValueError):
        return [listener.port for listener in list_tcp_listeners(read_configuration(_inspect(server)))]
    return [8200]


def why_unsafe_to_stop(server: Server) -> str:
    """Return the reason why the server is not known to unseal itself after a restart, or an empty string."""
    try:
        process = _inspect(server)
        reason = why_stays_sealed(_ask(process, "seal-status", SEAL_STATUS))
        seals = read_configuration(process).list_active_seals(process.environment)
    except CustodesError as error:
        return f"its seal cannot be read: {error}"
    # The next start reads the files, which may have changed since the last one.
    if not reason and all(seal.type == "shamir" for seal in seals):
        return "its configuration no longer has an enabled seal for auto-unseal"
    return reason


def why_not_serving(server: Server) -> str:
    """Return an empty string if the server is unsealed, and is active or knows the active node."""
    try:
        process = _inspect(server)
        if _ask(process, "seal-status", SEAL_STATUS).get("sealed") is not False:
            return f"{server.label} is sealed."
        # After a restart, another node may lead, so the status of sys/health need not be the same.
        leader = _ask(process, "leader", _LEADER)
    except CustodesError as error:
        return f"{server.label} does not answer: {error}"
    if leader.get("ha_enabled") and not leader.get("leader_address"):
        return f"{server.label} knows no active node."
    return ""


def _may_be_vault(pid: int, arguments: list[str]) -> bool:
    """Other programs, such as MinIO and K3s, also have a command named server."""
    if re.search("vault|bao", os.path.basename(arguments[0])):
        return True
    try:
        with Path(f"/proc/{pid}/exe").open("rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as program:
            return any(program.rfind(line) >= 0 for line in _GO_MAIN_PACKAGES)
    except (OSError, ValueError):
        return bool(list_config_paths(arguments))


def _inspect(server: Server) -> ServerProcess:
    try:
        return find_server(server.pid, port=0)
    except CustodesError:
        raise DrillError(f"Cannot inspect process {server.pid} as user {os.geteuid()}. Set `become: true`.") from None


def _ask(process: ServerProcess, path: str, schema: Any) -> dict[str, Any]:
    """Return the response to ``sys/PATH`` from the first listener that answers. Raises CustodesError."""
    problems = []
    try:
        listeners = list_tcp_listeners(read_configuration(process))
    except ValueError:
        raise DrillError("The address of a listener has no port.") from None
    for listener in listeners:
        try:
            return dict(load_json(_fetch(process, listener, path), schema))
        except CustodesError as error:
            problems.append(str(error))
        except OSError as error:
            problems.append(f"Cannot query the listener on port {listener.port}: {explain(error)}.")
        except (TypeError, ValueError):
            problems.append(f"The listener on port {listener.port} has an invalid certificate or response.")
    raise DrillError(" ".join(problems) or "The configuration has no TCP listener.")


def _fetch(process: ServerProcess, listener: Listener, path: str) -> str:
    host = to_connectable(listener.host.strip("[]"))
    context = _trust_own_certificate(process, listener) if listener.has_tls else None
    url = transport.Url("https" if context else "http", host, listener.port, f"/v1/sys/{path}")
    send = transport.prepare("GET", None, {}, transport.MAX_BODY, needs_body=True)

    def request() -> tuple[int, str]:
        try:
            response = transport.exchange(url, send, context, transport.Deadline(_TIMEOUT, _TIMEOUT), None)
        except transport.HttpError as error:
            return 0, str(error)
        return response.status, response.body.decode(errors="replace")

    if Path(f"/proc/{process.pid}/ns/net").samefile("/proc/self/ns/net"):
        status, text = request()
    else:
        _load_transport()
        status, text = run_as_server(process, request)
    if status != 200:
        raise DrillError(f"{url.address} returned HTTP {status} for sys/{path}." if status else text)
    return text


def _load_transport() -> None:
    """Load the module that a request imports on first use. It does not exist in the mounts of a container."""
    from ...net import deadline  # noqa: F401, PLC0415 # pylint: disable=unused-import


def _trust_own_certificate(process: ServerProcess, listener: Listener) -> ssl.SSLContext:
    """Return a context that accepts only the listener's own chain. Its names need not include a local address."""
    path = os.path.join(process.directory, listener.get("tls_cert_file"))
    file = Path(f"/proc/{process.pid}/root{path}")
    if not file.is_file():
        raise DrillError(f"The certificate {path} is not a file.")
    with file.open("rb") as stream:
        certificates = split_certificates(stream.read(transport.MAX_PEM).decode("latin-1"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    # This is X509_V_FLAG_PARTIAL_CHAIN, which has a name only since Python 3.10.
    context.verify_flags |= 0x80000
    context.load_verify_locations(cadata="".join(certificates))
    return context
