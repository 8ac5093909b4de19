# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find and read the configuration files of a server. Source of their order: command/server/config.go."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from ....base.disk.files import explain, read_regular
from ....base.errors import RecoveryError, VaultConfigError
from ....base.untrusted import check_types
from ....formats.hcl import MAX_LENGTH
from ....vault_api.configuration import Configuration, list_config_paths
from ....vault_api.products import read_variable
from ....vault_api.seal import Seal
from .process import ServerProcess, run_as_server

_KEY_OPTIONS = {
    "awskms": {"kms_key_id": "AWSKMS_SEAL_KEY_ID"},
    "gcpckms": {"crypto_key": "GCPCKMS_SEAL_CRYPTO_KEY"},
    "static": {"current_key_id": "STATIC_SEAL_CURRENT_KEY_ID", "previous_key_id": "STATIC_SEAL_PREVIOUS_KEY_ID"},
}
"""Seal options whose values can be compared with a snapshot's key ID, and the variables that override them."""


class ServerConfig(NamedTuple):
    """Settings of a server, without secrets. Unknown values are empty."""

    readable: bool
    plugin_directory: str = ""
    key_ids: Sequence[str] = ()
    kms_url: str = ""
    audit_stanzas: Sequence[str] = ()


def read_configuration(server: ServerProcess) -> Configuration:
    """Return the configuration in the files of a running server. Raises VaultConfigError."""
    if _has_other_root(server) and (texts := _read_as_server(server)):
        return Configuration(texts)
    try:
        texts = _read_files(server)
    except OSError as error:
        # The files may be in a private mount, or behind a link of the server's user, which root does not follow.
        texts = _read_as_server(server)
        if not texts:
            raise _make_error(error) from error
    return Configuration(texts)


def read_own_configuration(server: ServerProcess) -> Configuration:
    """Return the configuration as this process sees the files. The server need not run. Raises VaultConfigError."""
    try:
        return Configuration(_read_files(server))
    except OSError as error:
        raise _make_error(error) from error


def summarize(config: Configuration, environment: Mapping[str, str], seal_type: str) -> ServerConfig:
    """Return the settings that a snapshot with this type of seal depends on."""
    seal = next((seal.options for seal in config.list_seals(environment) if seal.type == seal_type), {})
    options = _KEY_OPTIONS.get(seal_type, {}).items()
    key_ids = [str(read_variable(environment, name) or seal.get(option, "")) for option, name in options]
    if any("://" in key_id for key_id in key_ids):
        key_ids = []
    url = str(seal.get("endpoint") or seal.get("address") or "")
    if not url and seal.get("region") and seal_type == "awskms":
        address = Seal.resolve(seal_type, seal, environment).list_hosts()[0]
        url = f"https://{address.removesuffix(':443')}"
    return ServerConfig(
        True, config.get_text("plugin_directory"), [*filter(None, key_ids)], url, [*config.audit_devices]
    )


def has_key(configured: Sequence[str], key_id: str, seal_type: str) -> bool | None:
    """Return whether a snapshot's key is one of a seal's keys, or None if their IDs cannot be compared."""
    # Skip aliases that differ from the snapshot's key ID, because only the KMS can resolve them.
    keys = [key for key in configured if "alias/" not in key or key == key_id]
    if not keys:
        return None
    # Compare only the last part of the configured key. A KMS reports the full resource name, but a configuration may
    # omit the other parts.
    return key_id in keys if seal_type == "static" else any(key.split("/")[-1] in key_id.split("/") for key in keys)


def _read_files(server: ServerProcess) -> list[tuple[str, str]]:
    """Return the path and the text of each file. Raises OSError."""
    texts = []
    for path in _list_files(server):
        try:
            texts.append((path, read_regular(path, MAX_LENGTH).decode(errors="surrogateescape")))
        except OSError as error:
            raise OSError(error.errno, explain(error), path) from error
    if not texts:
        raise OSError(0, "they name no file", "the -config arguments")
    return texts


def _list_files(server: ServerProcess) -> Iterator[str]:
    paths = [os.path.join(server.directory, path) for path in list_config_paths(server.arguments)]
    listings = {path: list_directory(path) for path in paths if os.path.isdir(path)}
    listed = {os.path.abspath(file) for files in listings.values() for file in files}
    for path in paths:
        if path in listings:
            yield from listings[path]
        elif os.path.abspath(path) not in listed:
            yield path


def list_directory(path: str) -> list[str]:
    """Return the files that the server loads from a directory."""
    # The server takes the order of the file system, although its manual promises the alphabetical order.
    names = [name for name in os.listdir(path) if name.endswith((".hcl", ".json")) and not name.startswith(".#")]
    files = [os.path.join(path, name) for name in names]
    return [file for file in files if not os.path.isdir(file)]


def _read_as_server(server: ServerProcess) -> list[tuple[str, str]]:
    """Return the result of `_read_files` with the server's user and mounts, or nothing if that fails."""
    with suppress(RecoveryError, ValueError):
        texts = run_as_server(server, lambda: _read_files(server._replace(directory="")))
        check_types(texts, [[str]])
        return list(dict(texts).items())
    return []


def _has_other_root(server: ServerProcess) -> bool:
    with suppress(OSError):
        return not os.path.samefile(f"/proc/{server.pid}/root", "/")
    return False


def _make_error(error: OSError) -> VaultConfigError:
    return VaultConfigError(
        f"Cannot read the server configuration in {error.filename}: {explain(error)}. Check the server's command line "
        "and its files."
    )
