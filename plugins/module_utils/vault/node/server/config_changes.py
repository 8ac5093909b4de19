# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find configuration changes that are valid for an empty node, but harm a node with data.

The check of the next start cannot find them, because its server has no audit device and no older data.
"""

from __future__ import annotations

import hashlib
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from ....base.disk.owned_files import read
from ....base.errors import FileError
from ....base.untrusted import DataError
from ....formats import hcl
from ....vault_api.configuration import Configuration, parse_environment

_HIDDEN = "(hidden)"
_FILE = "file://"
_MAX_KEY_BYTES = 4096
_SECRET_OPTIONS = ("current_key", "previous_key", "secret_key", "client_secret", "session_token", "token", "pin")
_SECRET = re.compile(rf'\b((?:{"|".join(_SECRET_OPTIONS)})"?\s*[:=]\s*)"(?!env://|file://)(?:[^"\\]|\\.)*"')


def find_harmful_changes(
    old: Configuration,
    old_environment: str,
    new: Configuration,
    environment: str,
    recorded: Mapping[str, str] | None = None,
) -> Iterator[str]:
    """Yield a description of each harmful change, without secrets. An environment is the content of its file.

    Args:
        recorded: the result of `hash_key_files` in the previous run. A key file may have changed since then.
    """
    new_devices = new.audit_devices
    for header, options in old.audit_devices.items():
        if new_devices.get(header) != options:
            yield (
                f"The stanza {header} would be changed or removed. If it is changed, no node can become the "
                "leader. If it is removed, the audit device and its salt are lost. Keep the stanza as it is."
            )
    kept = {(key_id, _hash_key(key) or key) for key_id, key in _read_all_keys(new, environment)}
    installed = set()
    for key_id, key in _read_keys(old, old_environment, "current_key"):
        earlier = (recorded or {}).get(key_id) if key.startswith(_FILE) else None
        installed.add((key_id, earlier or _hash_key(key) or key))
    if installed - kept:
        yield (
            "The static seal key would be replaced, so the node could not decrypt its data. To rotate the key, "
            "keep the installed key and its ID as previous_key and previous_key_id."
        )


def hash_key_files(config: Configuration, environment: str) -> dict[str, str]:
    """Return the SHA-256 of each static seal key that is in a readable file, by the ID of the key."""
    in_files = [(key_id, key) for key_id, key in sorted(_read_all_keys(config, environment)) if key.startswith(_FILE)]
    return {key_id: digest for key_id, key in in_files if (digest := _hash_key(key))}


def hide_secrets(config: str) -> str:
    """Return a configuration without the secrets of its seal. Another tool may have written them there."""
    try:
        body = hcl.parse(config)
    except DataError as error:
        return f"(hidden, because it cannot be read: {error})\n"
    values = [item.value for item in hcl.walk(body) if item.keys[0].lower() in _SECRET_OPTIONS]
    literals = [value for value in values if isinstance(value, hcl.Literal)]
    changes = [(one, _HIDDEN) for one in literals if not str(one.value).startswith(("env://", "file://"))]
    return hide_in_text(hcl.replace(config, changes))


def hide_in_text(text: str) -> str:
    """Hide anything that looks like a secret option in free text, such as a comment or a unit."""
    return _SECRET.sub(rf'\1"{_HIDDEN}"', text)


def _hash_key(key: str) -> str:
    """Return the SHA-256 of a key or of its file, or "" if that file cannot be read."""
    if not key.startswith(_FILE):
        return hashlib.sha256(key.encode().strip()).hexdigest()
    path = key.removeprefix(_FILE)
    with suppress(FileError):
        if os.path.isabs(path) and (file := read(path, _MAX_KEY_BYTES)):
            return hashlib.sha256(file.data.strip()).hexdigest()
    return ""


def _read_all_keys(config: Configuration, environment: str) -> set[tuple[str, str]]:
    return _read_keys(config, environment, "current_key") | _read_keys(config, environment, "previous_key")


def _read_keys(config: Configuration, environment: str, option: str) -> set[tuple[str, str]]:
    """Return the ID and the key in one option of each static seal."""
    seals = [seal.options for seal in config.list_seals(parse_environment(environment)) if seal.type == "static"]
    return {(str(seal.get(f"{option}_id", "")), str(seal.get(option, ""))) for seal in seals}
