# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the private key, the certificate and the CA files of a server. A key that is created here stays here."""

from __future__ import annotations

import os
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ....base.disk import service_paths
from ....base.disk.owned_files import Change, Content
from ....base.errors import FileError, TlsError
from ....base.untrusted import MAX_BYTES
from ....formats.pem import find_private_key, has_private_key, split_certificates
from ....pki.node_names import drop_temporary, list_choices
from ....vault_api.configuration import Configuration
from ..server.listeners import Listener, list_tcp_listeners
from .keys import create_key, create_request


class Pair(NamedTuple):
    """The paths of a certificate and its key, which can be the same."""

    certificate: str
    key: str


class TlsFiles(NamedTuple):
    """The files of a server. All pairs get the key of the first one. `uid` and `gid` own the files that are new."""

    pairs: Sequence[Pair]
    ca_files: Sequence[str]
    uid: int
    gid: int


def get_pair(listener: Listener, directory: str) -> Pair:
    """Return the files of a listener with TLS. The server works in `directory`."""
    return _make_pair(directory, listener.get("tls_cert_file"), listener.get("tls_key_file"))


def find_files(config: Configuration, directory: str, uid: int, gid: int) -> TlsFiles:
    """Return the files of the listeners and of retry_join. Without TLS, there is no pair."""
    listeners = [listener for listener in list_tcp_listeners(config) if listener.has_tls]
    pairs = [get_pair(listener, directory) for listener in listeners]
    joins = _list_joins(config)
    ca_files = [join.get("leader_ca_cert_file") for join in joins]
    for join in joins:
        paths = [join.get(name) for name in ("leader_client_cert_file", "leader_client_key_file")]
        if all(paths):
            pairs.append(_make_pair(directory, *paths))
            # The listeners must accept the certificates with which the other nodes join.
            ca_files += [listener.get("tls_client_ca_file") for listener in listeners]
    ca_paths = {os.path.join(directory, path) for path in ca_files if path}
    return TlsFiles(list(dict.fromkeys(pairs)), sorted(ca_paths), uid, gid)


def find_join_name(config: Configuration) -> str:
    """Return the one name that retry_join expects in the certificates of all other nodes, or ""."""
    names = {str(join.get("leader_tls_servername", "")) for join in _list_joins(config)}
    return names.pop() if len(names) == 1 else ""


def _list_joins(config: Configuration) -> list[dict[str, Any]]:
    return [join for join in config.raft_options.get("retry_join", []) if isinstance(join, dict)]


def _make_pair(directory: str, *paths: object) -> Pair:
    return Pair(*(os.path.join(directory, str(path)) for path in paths))


def ensure_key(files: TlsFiles, key_type: str) -> bool:
    """Create the key unless it exists. Return whether it is new. Raises TlsError and FileError."""
    path = service_paths.resolve(files.pairs[0].key)
    if find_private_key(read_text(path)):
        return False
    try:
        key = create_key(key_type)
    except TlsError as error:
        raise _make_key_error(f"create the key {path}", error) from error
    apply_changes([_plan_file(files, path, key)])
    return True


def create_requests(files: TlsFiles, required: Sequence[str], optional: Sequence[str] = ()) -> list[str]:
    """Return a signing request for each of `list_choices`. The first has all names. Raises TlsError and FileError."""
    key = _read_key(files)
    try:
        return [create_request(key, names) for names in list_choices(required, optional)]
    except TlsError as error:
        raise _make_key_error(f"create a signing request with {files.pairs[0].key}", error) from error


def write_certificate(files: TlsFiles, chain: str, ca: str, key: str = "") -> bool:
    """Write the files of a server that does not run yet. Return whether one has changed. See `plan_changes`."""
    changes = plan_changes(files, chain, ca, key)
    apply_changes(changes)
    return bool(changes)


def plan_changes(files: TlsFiles, chain: str, ca: str, key: str = "") -> list[Change]:
    """Return the changes that install a certificate. Raises TlsError and FileError.

    Args:
        ca: certificates to add to the CA files. Those files keep their other CAs, except for a temporary one.
        key: the operator's key. By default, the node keeps its own.
    """
    key = key or _read_key(files)
    texts = {service_paths.resolve(pair.certificate): chain for pair in files.pairs}
    for path in map(service_paths.resolve, files.ca_files):
        bundle = texts.get(path) or drop_temporary(read_text(path))
        texts[path] = _add_certificates(bundle, ca)
    for path in {service_paths.resolve(pair.key) for pair in files.pairs}:
        texts[path] = texts.get(path, "") + key
    changes = [_plan_file(files, path, text) for path, text in texts.items()]
    return [change for change in changes if change.before != change.after]


def apply_changes(changes: Sequence[Change]) -> None:
    """Write all files, or none. Raises FileError."""
    for done, change in enumerate(changes):
        directory = os.path.dirname(change.path)
        try:
            if not os.path.isdir(directory):
                service_paths.ensure_directory(directory, service_paths.Permissions(0o755))
            service_paths.put(change.path, change.after)
        except FileError as error:
            roll_back(changes[:done])
            raise FileError(f"{error} The node has its previous TLS files. Fix the cause, and try again.") from error


def roll_back(changes: Sequence[Change]) -> None:
    """Restore the previous files. Raises FileError."""
    for change in changes:
        service_paths.put(change.path, change.before)


def read_text(path: str) -> str:
    """Return the text of a file, or "" if it does not exist. Raises FileError."""
    content = service_paths.read(path, MAX_BYTES)
    return content.data.decode(errors="replace") if content else ""


def _read_key(files: TlsFiles) -> str:
    path = files.pairs[0].key
    key = find_private_key(read_text(path))
    if not key:
        raise _make_key_error(f"use {path}", "it has no private key")
    return key


def _add_certificates(bundle: str, ca: str) -> str:
    for certificate in split_certificates(ca):
        if certificate not in bundle:
            bundle = f"{bundle.rstrip()}\n{certificate}".lstrip()
    return bundle


def _plan_file(files: TlsFiles, path: str, text: str) -> Change:
    before, data = service_paths.read(path, MAX_BYTES), text.encode()
    had_key = before is not None and has_private_key(before.data.decode("latin-1"))
    if find_private_key(text) and not had_key:
        return Change(path, before, Content(data, 0o600, files.uid, files.gid))
    if before is None:
        return Change(path, None, Content(data, 0o644, files.uid, files.gid))
    return Change(path, before, replace(before, data=data))


def _make_key_error(operation: str, cause: object) -> TlsError:
    return TlsError(
        f"Cannot {operation}: {cause}. The file was not changed. Provide a certificate and its key with "
        "vault_server_tls_cert and vault_server_tls_key."
    )
