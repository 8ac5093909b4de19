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
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from types import SimpleNamespace
from typing import IO, Any

from ....base.disk.files import explain, new_file, read_regular
from ....base.disk.input_files import open_input
from ....base.untrusted import DataError, load_json
from ....formats import hcl

VARIABLES = "/etc/custodes/vault-server.json"
"""The options with which the vault_server role has deployed this node."""
DEFAULT_PATHS = (
    *("/etc/step-ca", "/var/lib/step-ca", "/etc/spire", "/var/lib/spire/server"),
    *("/opt/spire/conf", "/opt/spire/data/server", "/etc/prometheus", "/etc/alertmanager", "/etc/fluent-bit"),
    *(f"/etc/systemd/system/{name}*" for name in ("vault", "openbao", "step-ca", "spire", "fluent-bit", "custodes-")),
    *(f"/etc/systemd/system/{name}*" for name in ("prometheus", "alertmanager")),
    *(
        "/etc/default/prometheus*",
        "/etc/custodes/monitoring",
        "/etc/custodes/*.json",
        "/etc/custodes/snapshot-*/*.json",
    ),
)
INDEX = "index.json"
MAX_BYTES, MAX_FILES, MAX_DEPTH, MAX_NAME_BYTES = 2**31, 20_000, 30, 200
ATTEMPTS = 3

_SERVER_DIRECTORIES = ("/etc/vault.d", "/etc/openbao")
_KEY_OPTIONS = ("current_key", "previous_key")
_KEY_MENTION = re.compile(r'\b(?:current|previous)_key"?\s*[=:]\s*"((?:env|file)://[^"\\]*)"')
"""A key that only a comment or a damaged file names must stay out of the archive too."""
_HAS_SEAL_KEY = "it contains the static seal key"
_MAX_TEXT_BYTES = 2**20


class _ServerFiles:
    """The paths that the server's configuration files name, and the reasons to omit some of these files."""

    def __init__(self, paths: Sequence[str]) -> None:
        self.seal_keys: set[str] = set()
        self.plugin_directories: set[str] = set()
        self.omitted: dict[str, str] = {}
        for path in map(os.path.normpath, paths):
            try:
                self._add(path)
            except (OSError, DataError) as error:
                reason = explain(error) if isinstance(error, OSError) else error
                self.omitted[path] = f"it cannot be read as a configuration, and may contain the seal key: {reason}"

    def _add(self, path: str) -> None:
        text = read_regular(path, _MAX_TEXT_BYTES).decode(errors="replace")
        self.seal_keys.update(_KEY_MENTION.findall(text))
        body = hcl.parse(text)
        keys = [str(hcl.decode(item.value)).strip() for item in hcl.walk(body) if item.keys[0] in _KEY_OPTIONS]
        for key in filter(None, keys):
            if key.startswith(("env://", "file://")):
                self.seal_keys.add(key)
            else:
                self.omitted[path] = _HAS_SEAL_KEY
        for item in body.find("plugin_directory"):
            directory = os.path.normpath(str(hcl.decode(item.value)))
            # Vault's user may own its configuration, and must not make root pack any directory.
            if os.path.isabs(directory) and "plugin" in os.path.basename(directory).lower():
                self.plugin_directories.add(directory)


def _read_text(path: str) -> str:
    with suppress(OSError):
        return read_regular(path, _MAX_TEXT_BYTES).decode(errors="replace")
    return ""


def _list_files(patterns: Sequence[str]) -> Iterator[str]:
    for path in (path for pattern in patterns for path in glob.glob(pattern)):
        if not os.path.isdir(path):
            yield path
        for directory, children, names in os.walk(path):
            if directory.count("/") > MAX_DEPTH:
                children.clear()
            yield from (os.path.join(directory, name) for name in names[: MAX_FILES + 1])


def _build_seal_pattern(references: Sequence[str], files: Sequence[str]) -> re.Pattern[bytes]:
    """Return a pattern for a static seal key: inline, in its variable, or as the content of its file."""
    patterns = [
        rb"""\b(current|previous)_key\\?"?\s*[=:]\s*(<<|\\?"(?!env://|file://|\\?"))""",
        rb"_STATIC_SEAL_\w*KEY=",
    ]
    for kind, _separator, name in (one.partition("://") for one in references):
        values = [f"{name}=".encode()] if kind == "env" else _read_key_files(name, files)
        patterns += [re.escape(value) for value in values if value]
    return re.compile(b"|".join(patterns))


def _read_key_files(name: str, files: Sequence[str]) -> Iterator[bytes]:
    """The server's working directory is unknown here, so a relative path can mean each file with that name."""
    namesakes = [file for file in files if os.path.basename(file) == os.path.basename(name)]
    for path in [name] if os.path.isabs(name) else namesakes:
        with suppress(OSError, ValueError):
            yield read_regular(os.path.realpath(path), 4096).strip()


def _find_reason_to_omit(path: str, head: bytes, seal_key: re.Pattern[bytes], *, include_keys: bool) -> str:
    if ".env" in os.path.basename(path):
        return "it is an environment file, which can contain the seal's key or credentials"
    # A plugin can contain the text of a PEM header or of an example.
    text = b"" if b"\0" in head and len(head) > 4096 else head
    if seal_key.search(text):
        return _HAS_SEAL_KEY
    if len(os.fsencode(os.path.basename(path))) > MAX_NAME_BYTES or not path.isprintable():
        return "its name is too long or not printable"
    is_key = b"PRIVATE KEY-----" in text or path.endswith((".key", ".p12", ".pfx", "/keys.json")) or "/secrets/" in path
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
    # The order of the patterns decides which files a limit leaves out.
    for path in (path for pattern in patterns for path in sorted(_list_files([pattern]))):
        with suppress(OSError):
            status = os.stat(path)
            states[os.path.normpath(path)] = (status.st_ino, status.st_size, status.st_mtime_ns)
    return states


def _pack(
    output: IO[bytes], patterns: Sequence[str], index: dict[str, Any], omitted: Mapping[str, str], *, include_keys: bool
) -> None:
    before = _stat_all(patterns)
    seal_key = _build_seal_pattern(index["seal_keys"], list(before))
    index.update(files={}, omitted={})
    with tarfile.open(fileobj=output, mode="w:gz", compresslevel=1, format=tarfile.PAX_FORMAT) as archive:
        for path in before:
            try:
                file = os.fdopen(open_input(path), "rb")
            except OSError as error:
                index["omitted"][path] = f"it cannot be read: {explain(error)}"
                continue
            with file:
                reason = _find_reason_to_omit(path, file.read(_MAX_TEXT_BYTES), seal_key, include_keys=include_keys)
                reason = omitted.get(path, reason)
                file.seek(0)
                size = os.fstat(file.fileno()).st_size
                if reason or archive.offset + size > MAX_BYTES or len(index["files"]) >= MAX_FILES:
                    index["omitted"][path] = reason or f"the limit of 2 GiB or {MAX_FILES} files is reached"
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
    directories = [*_SERVER_DIRECTORIES, variables.get("vault_server_config_directory")]
    configs = [
        f"{glob.escape(one)}/*.{kind}" for one in directories if isinstance(one, str) for kind in ("hcl", "json")
    ]
    server = _ServerFiles(list(_list_files(configs)))
    plugin_directories = sorted(server.plugin_directories)
    certificates = [variables.get(f"vault_server_tls_{name}_file") for name in ("cert", "key")]
    named = [VARIABLES, *certificates, *directories, *plugin_directories]
    patterns = [*(glob.escape(path) for path in named if isinstance(path, str)), *paths]
    index = {"seal_keys": sorted(server.seal_keys), "plugin_directories": plugin_directories}
    for _attempt in range(ATTEMPTS):
        with new_file(dest) as output:
            _pack(output, patterns, index, server.omitted, include_keys=include_keys)
        if not index["unstable"]:
            break
    return index
