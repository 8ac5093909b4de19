# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge what the second server leaves out. Sources: vault/audit.go and command/server.go of OpenBao."""

from __future__ import annotations

import hashlib
import os
import re
import socket
import ssl
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from ....base.disk.files import read_own_json, read_regular, write_json
from ....base.errors import FileError
from ....base.host.systemd import Systemd
from ....base.host.units import Unit
from ....base.untrusted import MAX_BYTES, load_json
from ....formats import hcl
from ....vault_api.configuration import Configuration, is_true
from ..raft_data import PEERS
from .on_disk import NextStart, StartError
from .second_server import iter_left_out

_RECORD = "/run/custodes-started-with-{}.json"


def iter_doubts(start: NextStart) -> Iterator[str]:
    """Yield a sentence for each sign of a failure. Raises StartError for a certain one, and as `NextStart`."""
    if start.list_values("ExecStartPost"):
        yield "The check lacks ExecStartPost, whose failure stops the server"
    if start.list_values("WatchdogSec")[-1:] not in ([], ["0"], ["infinity"]):
        yield "The check lacks WatchdogSec, which can stop the server"
    for path in start.list_stream_files():
        if not os.path.isdir(os.path.dirname(path)):
            yield f"The directory of {path}, which gets the unit's output, is missing"
    for name, node in iter_left_out(start):
        options = hcl.decode(node)
        if name == "dogstatsd_addr":
            _check_sink(str(options))
        elif name == "stackdriver_project_id":
            yield "The check lacks the telemetry for Stackdriver, whose credentials a start needs"
        for block in options if isinstance(options, list) else [options]:
            if isinstance(block, dict):
                yield from _iter_file_doubts(start, name, block)
    if start.identity.data_path and (peers := Path(os.path.realpath(start.identity.data_path), PEERS)).exists():
        try:
            load_json(read_regular(str(peers), MAX_BYTES), list)
        except ValueError as error:
            raise StartError(f"The server would stay sealed, because it cannot parse {peers}.") from error
        yield f"The next start would replace the members of the cluster with those in {peers}"


def iter_unproven(systemd: Systemd, start: NextStart, *, is_openbao: bool) -> Iterator[str]:
    """Yield a sentence unless the running server has started with the settings that are left out.

    No server shows them without a token, so a check records their hashes while the files are older than the server.
    Raises StartError for an audit device that OpenBao would refuse, and FileError.
    """
    hashes = {_hash(name, hcl.decode(node)): name for name, node in iter_left_out(start)}
    devices = _hash_audit_devices(start.config) if is_openbao else {}
    unit, record = systemd.find(start.service), _RECORD.format(start.service)
    journal = systemd.read_last_run(start.service, 200)
    proven, enabled = [], {}
    if journal.rpartition("post-unseal setup ")[2].startswith("failed"):
        yield "The server's own last unseal has failed, as its journal shows"
    elif unit.main_pid and not is_newer_than_server(unit, [file.name for file in start.config.files]):
        proven, enabled = list(hashes), devices
    else:
        with suppress(FileNotFoundError, FileError, KeyError):
            proven, enabled = read_own_json(record)[unit.invocation]
    # A reload without its stanza removes a device, and frees its path. Example: disabled audit backend: path=main/
    removed = re.findall(r'disabled audit backend.*path\W+([^\s"]+)/', journal)
    enabled = {path: digest for path, digest in enabled.items() if path not in removed}
    write_json(record, {unit.invocation: [proven, enabled]})
    if edited := ", ".join(path for path, digest in devices.items() if enabled.get(path, digest) != digest):
        raise StartError(f"OpenBao would not unseal, because the audit device {edited} was edited after its start.")
    if names := ", ".join(sorted({name for key, name in hashes.items() if key not in proven})):
        yield f"The check cannot try {names}, and the running server may have started with other settings"


def is_newer_than_server(unit: Unit, paths: Iterable[str]) -> bool:
    """Return whether one of these files, or the link to it, has changed since the start of the unit's server."""
    times = [read(path).st_ctime for path in filter(os.path.exists, paths) for read in (os.stat, os.lstat)]
    return int(max(times, default=0)) > unit.get_time("ExecMainStartTimestamp")


def _hash_audit_devices(config: Configuration) -> dict[str, str]:
    """Return a hash of each device by its path. Raises StartError if OpenBao refuses the stanzas with any data."""
    devices = config.audit_devices
    hashes = {header.split('"')[3]: _hash(header, sorted(options.items())) for header, options in devices.items()}
    if len(hashes) < len(config.list_stanzas("audit")):
        raise StartError("OpenBao would not unseal, because two audit devices have the same path.")
    if any("prefix" in one for one in devices.values()) and not is_true(config.get_text("allow_audit_log_prefixing")):
        raise StartError("OpenBao would not unseal, because an audit device's prefix needs allow_audit_log_prefixing.")
    return hashes


def _hash(name: str, value: object) -> str:
    return hashlib.sha256(repr((name, value)).encode()).hexdigest()


def _check_sink(address: str) -> None:
    """The server resolves this name at its start. The other sinks connect later."""
    if (host := address.rpartition(":")[0].strip("[]")) and "://" not in address:
        try:
            socket.getaddrinfo(host, None)
        except (OSError, UnicodeError) as error:
            raise StartError(f"The server cannot resolve {host}, its dogstatsd_addr: {error}") from error


def _iter_file_doubts(start: NextStart, name: str, options: dict[str, object]) -> Iterator[str]:
    if name.startswith("plugin ") and "command" in options:
        program = start.locate(os.path.join(start.config.get_text("plugin_directory"), str(options["command"])))
        if not os.path.exists(program):
            yield f"The program of {name}, {program}, is missing"
    for prefix in ("leader_client", "tls"):
        if all(pair := [options.get(f"{prefix}_{part}_file") for part in ("cert", "key")]):
            certificate, key = (start.locate(str(path)) for path in pair)
            try:
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(certificate, key, password="")
            except OSError:
                yield f"The certificate and the key of {name} do not load as a pair"
