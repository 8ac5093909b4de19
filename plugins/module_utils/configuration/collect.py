# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Pack the files of one host that a Raft snapshot lacks. This file needs only the standard library."""

from __future__ import annotations

import glob
import hashlib
import io
import json
import os
import re
import tarfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from types import SimpleNamespace
from typing import IO, Any

from ..host.files import explain, new_file, read_regular
from ..host.input_files import open_input
from ..host.untrusted import load_json

VARIABLES = "/etc/custodes/vault-server.json"
"""The options with which the vault_server role has deployed this node."""
DEFAULT_PATHS = (
    *("/etc/vault.d", "/etc/openbao", "/etc/step-ca", "/var/lib/step-ca", "/etc/spire", "/var/lib/spire/server"),
    *("/opt/spire/conf", "/opt/spire/data/server", "/etc/prometheus", "/etc/alertmanager", "/etc/fluent-bit"),
    *(f"/etc/systemd/system/{name}*" for name in ("vault", "openbao", "step-ca", "spire", "fluent-bit", "custodes-")),
    *(f"/etc/systemd/system/{name}*" for name in ("prometheus", "alertmanager")),
    *("/etc/default/prometheus*", "/etc/custodes/*.json", "/etc/custodes/snapshot-*/*.json"),
)
INDEX = "index.json"
MAX_FILE_BYTES = 2**30
ATTEMPTS = 3

_SERVER_CONFIGS = ("/etc/vault.d/*.hcl", "/etc/vault.d/*.json", "/etc/openbao/*.hcl", "/etc/openbao/*.json")
_SEAL_KEY = re.compile(r'\b(?:current|previous)_key"?\s*[=:]\s*"([^"]*)"')
_PLUGIN_DIRECTORY = re.compile(r'(?m)^\s*"?plugin_directory"?\s*[=:]\s*"(/[^"]+)"')
_MAX_TEXT_BYTES = 2**20


def _read_text(path: str) -> str:
    with suppress(OSError):
        return read_regular(path, _MAX_TEXT_BYTES).decode(errors="replace")
    return ""


def _list_files(patterns: Sequence[str]) -> Iterator[str]:
    for path in (path for pattern in patterns for path in glob.glob(pattern)):
        if not os.path.isdir(path):
            yield path
        for directory, _directories, names in os.walk(path):
            yield from (os.path.join(directory, name) for name in names)


def _find_reason_to_omit(path: str, text: str, seal_keys: Sequence[str], *, include_keys: bool) -> str:
    has_inline_key = any(
        not value.startswith(("env://", "file://")) for value in _SEAL_KEY.findall(text.replace('\\"', '"'))
    )
    if has_inline_key or f"file://{path}" in seal_keys or f"file://{os.path.realpath(path)}" in seal_keys:
        return "it contains the static seal key"
    if path.endswith(".env"):
        return "it is an environment file, which can contain the seal's key or credentials"
    is_key = "PRIVATE KEY-----" in text or path.endswith((".key", ".p12", ".pfx", "/keys.json")) or "/secrets/" in path
    return "it is a private key or a password" if is_key and not include_keys else ""


def _add_file(archive: tarfile.TarFile, path: str, file: IO[bytes]) -> dict[str, Any]:
    status, digest = os.fstat(file.fileno()), hashlib.sha256()

    def read(size: int) -> bytes:
        # A file that shrinks must not end the archive. The caller notices the change.
        data = file.read(size).ljust(size, b"\0")
        digest.update(data)
        return data

    member = tarfile.TarInfo(f"files{path}")
    member.size, member.mode = status.st_size, 0o600
    archive.addfile(member, SimpleNamespace(read=read))
    return {"sha256": digest.hexdigest(), "mode": f"{status.st_mode & 0o777:04o}", "uid": status.st_uid}


def _stat_all(patterns: Sequence[str]) -> dict[str, Any]:
    states = {}
    for path in _list_files(patterns):
        with suppress(OSError):
            status = os.stat(path)
            states[os.path.normpath(path)] = (status.st_ino, status.st_size, status.st_mtime_ns)
    return states


def _pack(output: IO[bytes], patterns: Sequence[str], index: dict[str, Any], *, include_keys: bool) -> None:
    before = _stat_all(patterns)
    index.update(files={}, omitted={})
    with tarfile.open(fileobj=output, mode="w:gz", compresslevel=1, format=tarfile.PAX_FORMAT) as archive:
        for path in sorted(before):
            try:
                file = os.fdopen(open_input(path), "rb")
            except OSError as error:
                index["omitted"][path] = f"it cannot be read: {explain(error)}"
                continue
            with file:
                # A plugin contains the text of a PEM header.
                head = file.read(_MAX_TEXT_BYTES)
                text = "" if b"\0" in head else head.decode(errors="replace")
                file.seek(0)
                reason = _find_reason_to_omit(path, text, index["seal_keys"], include_keys=include_keys)
                if reason or before[path][1] > MAX_FILE_BYTES:
                    index["omitted"][path] = reason or "it is larger than 1 GiB"
                else:
                    index["files"][path] = _add_file(archive, path, file)
        after = _stat_all(patterns)
        index["unstable"] = sorted(path for path in {*before, *after} if before.get(path) != after.get(path))
        member, content = tarfile.TarInfo(INDEX), json.dumps(index, indent=1, sort_keys=True).encode()
        member.size, member.mode = len(content), 0o600
        archive.addfile(member, io.BytesIO(content))


def collect(dest: str, paths: Sequence[str], *, include_keys: bool) -> dict[str, Any]:
    """Write a tar.gz archive with ``files/PATH`` and INDEX. Return the index. Raises FileError.

    The files of a database are consistent only if none of them changes during the copy, so the copy is repeated.

    Args:
        paths: glob patterns for files and directories, in addition to those that Vault's configuration names.
        include_keys: whether to include private keys. A seal key is never included.
    """
    variables: dict[str, Any] = {}
    with suppress(ValueError):
        variables = load_json(_read_text(VARIABLES), dict)
    config = "\n".join(map(_read_text, sorted(_list_files(_SERVER_CONFIGS))))
    plugin_directories = sorted({os.path.normpath(path) for path in _PLUGIN_DIRECTORY.findall(config)})
    certificates = [variables.get(f"vault_server_tls_{name}_file") for name in ("cert", "key")]
    named = [*plugin_directories, *certificates, variables.get("vault_server_config_directory")]
    patterns = [*paths, *(glob.escape(path) for path in named if isinstance(path, str))]
    keys = [value for value in _SEAL_KEY.findall(config) if value.startswith(("env://", "file://"))]
    index = {"seal_keys": sorted(keys), "plugin_directories": plugin_directories}
    for _attempt in range(ATTEMPTS):
        with new_file(dest) as output:
            _pack(output, patterns, index, include_keys=include_keys)
        if not index["unstable"]:
            break
    return index
