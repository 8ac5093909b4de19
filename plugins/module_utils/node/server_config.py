# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the seal, audit stanzas and plugin directory from the configuration of a running server, without its secrets."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ..base.files import read_regular
from ..base.untrusted import MAX_BYTES, load_json
from ..vault.config_changes import read_settings, read_stanzas
from ..vault.products import read_variable
from .server_process import ServerProcess

_KEY_OPTIONS = {
    "awskms": {"kms_key_id": "AWSKMS_SEAL_KEY_ID"},
    "gcpckms": {"crypto_key": "GCPCKMS_SEAL_CRYPTO_KEY"},
    "static": {"current_key_id": "STATIC_SEAL_CURRENT_KEY_ID", "previous_key_id": "STATIC_SEAL_PREVIOUS_KEY_ID"},
}
"""Seal options whose values can be compared with a snapshot's key ID, and the variables that override them."""


class ServerConfig(NamedTuple):
    """Settings of a server. Unknown values are empty. `readable` is False if a file could not be read."""

    readable: bool
    plugin_directory: str = ""
    key_ids: Sequence[str] = ()
    kms_url: str = ""
    audit_stanzas: Sequence[str] = ()


def read_config(server: ServerProcess, seal_type: str) -> ServerConfig:
    """Return the settings from the HCL or JSON files in the server's ``-config`` arguments. Raises nothing."""
    settings: dict[str, Any] = {}
    seal: dict[str, Any] = {}
    stanzas: list[str] = []
    with suppress(OSError, ValueError, TypeError, AttributeError, RecursionError):
        for text in read_files(server.arguments):
            if text.lstrip().startswith("{"):
                settings.update(content := load_json(text))
                stanzas += _list_audit_stanzas(content.get("audit"))
                seal.update(merge_block(merge_block(settings.get("seal")).get(seal_type)))
            else:
                settings.update(read_settings(text))
                stanzas += [header for header in read_stanzas(text) if header.startswith("audit")]
                seal.update(read_stanzas(text).get(f'seal "{seal_type}"', {}))
        options = _KEY_OPTIONS.get(seal_type, {}).items()
        key_ids = [str(read_variable(server.environment, name) or seal.get(option, "")) for option, name in options]
        if any("://" in key_id for key_id in key_ids):
            key_ids = []
        url = server.environment.get("AWS_KMS_ENDPOINT") or seal.get("endpoint") or seal.get("address")
        region = seal.get("region") or server.environment.get("AWS_REGION")
        if not url and region and seal_type == "awskms":
            url = f"https://kms.{region}.amazonaws.com"
        return ServerConfig(
            bool(settings), str(settings.get("plugin_directory", "")), [*filter(None, key_ids)], url or "", stanzas
        )
    return ServerConfig(readable=False)


def read_options(server: ServerProcess) -> tuple[dict[str, Any], dict[str, dict[str, Any]]]:
    """Return the options of a server, and those of each seal by its type. They may be secret. Raises nothing."""
    settings: dict[str, Any] = {}
    seals: dict[str, dict[str, Any]] = {}
    with suppress(OSError, ValueError, TypeError, AttributeError, RecursionError):
        for text in read_files(server.arguments):
            if text.lstrip().startswith("{"):
                content = load_json(text)
                settings.update({**content, **merge_block(merge_block(content.get("storage")).get("raft"))})
                seals.update({kind: merge_block(seal) for kind, seal in merge_block(content.get("seal")).items()})
            else:
                settings.update(read_settings(text))
                stanzas = read_stanzas(text).items()
                seals.update({header.split('"')[1]: seal for header, seal in stanzas if header.startswith("seal")})
    return settings, seals


def has_key(configured: Sequence[str], key_id: str, seal_type: str) -> bool | None:
    """Return whether a snapshot's key is one of a seal's keys, or None if their IDs cannot be compared."""
    # Skip aliases that differ from the snapshot's key ID, because only the KMS can resolve them.
    keys = [key for key in configured if "alias/" not in key or key == key_id]
    if not keys:
        return None
    # Compare only the last part of the configured key. A KMS reports the full resource name, but a configuration may
    # omit the other parts.
    return key_id in keys if seal_type == "static" else any(key.split("/")[-1] in key_id.split("/") for key in keys)


def read_files(arguments: Sequence[str]) -> Iterator[str]:
    """Yield the content of each configuration file in a server's arguments. Raises OSError and ValueError."""
    for path in map(Path, re.findall("\0--?config[=\0]([^\0]+)", "\0".join(arguments))):
        files = sorted(file for file in path.iterdir() if file.suffix in (".hcl", ".json")) if path.is_dir() else [path]
        yield from (read_regular(file, MAX_BYTES).decode() for file in files)


def _list_audit_stanzas(block: Any) -> list[str]:
    kinds = [item for part in _list_parts(block) for item in part.items()]
    return [f'audit "{kind}" "{path.strip("/")}"' for kind, devices in kinds for path in merge_block(devices)]


def merge_block(block: Any) -> dict[str, Any]:
    """Return a configuration block as one dict."""
    return {name: value for part in _list_parts(block) for name, value in part.items()}


def _list_parts(block: Any) -> list[Any]:
    """Return the objects of a block. In HCL's JSON syntax, a block is an object or a list of objects."""
    return block if isinstance(block, list) else [block or {}]
