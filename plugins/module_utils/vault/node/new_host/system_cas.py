# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Carry the CAs that an operator has added to the system's trust store over to a new host.

The server trusts the distribution's bundle and each file in `DIRECTORIES`. Source: Go's crypto/x509/root_linux.go.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import ssl
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from ....base.disk import service_paths
from ....base.disk.files import read_regular
from ....base.disk.owned_files import Content
from ....base.host.commands import Runner, require
from ....formats.pem import CERTIFICATE, find_complete, to_pem
from ....formats.x509 import is_der_sequence
from ....pki.store_files import MAX_STORE_BYTES
from ....pki.system_store import SYSTEM_STORES, find_system_store
from ..server.saved import Entry, make_root_entry

ROOT = "/"
DIRECTORIES = ("/etc/ssl/certs", "/etc/pki/tls/certs")

_ANCHORS = (*(store.anchors for store in SYSTEM_STORES), "/usr/share/pki/ca-trust-source/anchors")
_OF_DEBIAN = "/usr/share/ca-certificates/mozilla"
_OF_THE_HOST = ("ssl-cert-snakeoil.pem", "localhost.crt", "postfix.pem")
"""Packages generate these certificates for each host."""
_PROGRAM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin"


def list_added() -> list[Entry]:
    """Return an entry for each trusted CA that is not the distribution's."""
    trusted = _read_trusted()
    anchors = _read(path for directory in _ANCHORS for path in _locate(directory).rglob("*"))
    if shipped := _read(_locate(_OF_DEBIAN).glob("*")):
        added = trusted.keys() - shipped.keys()
    else:
        # The other distributions put only links to their own CAs into these directories.
        copied = _read(path for path in _list_loose_files() if path == path.resolve())
        added = trusted.keys() & {*anchors, *copied}
    entries = []
    for certificate in sorted(added):
        source = anchors.get(certificate, trusted[certificate])
        if source.name not in _OF_THE_HOST:
            entry = make_root_entry("system_ca", str(source), "0644")
            entry["content"] = certificate
            entries.append(entry)
    return entries


def add(entries: list[Entry], run: Runner, *, check_mode: bool) -> list[str]:
    """Trust the CAs, and return the new files. Raises FileError and ServiceError."""
    trusted = _read_trusted() if entries else {}
    missing = [entry for entry in entries if entry["content"] not in trusted]
    if check_mode or not missing:
        return [entry["path"] for entry in missing]
    store = find_system_store(_find_program, ROOT)
    directory = Path(store.anchors) if store else _find_loose_directory()
    paths = [_write(directory, entry) for entry in missing]
    if store:
        require(run, [_find_program(store.update[0]) or store.update[0], *store.update[1:]])
        # The command succeeds even if it leaves a certificate out of the bundle. The server also reads loose files.
        trusted = _read_trusted()
        left_out = [entry for entry in missing if entry["content"] not in trusted]
        paths += [_write(_find_loose_directory(), entry) for entry in left_out]
    return paths


def _find_loose_directory() -> Path:
    return _locate(DIRECTORIES[0]).resolve()


def _write(directory: Path, entry: Entry) -> str:
    """The file keeps its name if it can, because the role trust_store removes a CA by that name."""
    if not directory.is_dir():
        service_paths.ensure_directory(str(directory), service_paths.Permissions(0o755))
    data = entry["content"].encode()
    path = directory / f"{Path(entry['path']).stem}.crt"
    if path.exists() and entry["content"] not in _read([path]):
        path = path.with_stem(f"{path.stem}-{hashlib.sha256(data).hexdigest()[:8]}")
    service_paths.put(str(path), Content(data, 0o644))
    return str(path)


def _find_program(name: str) -> str | None:
    return shutil.which(name, path=_PROGRAM_PATH)


def _locate(path: str) -> Path:
    return Path(ROOT, path.lstrip("/"))


def _list_loose_files() -> list[Path]:
    return [path for directory in DIRECTORIES for path in _locate(directory).glob("*")]


def _read_trusted() -> dict[str, Path]:
    bundles = [_locate(store.bundle) for store in SYSTEM_STORES]
    return _read([*_list_loose_files(), *bundles])


def _read(paths: Iterable[Path]) -> dict[str, Path]:
    """Return the file of each certificate, by its PEM in one layout. An anchor can also be in DER."""
    found = {}
    for path in sorted(set(map(os.path.realpath, paths))):
        data = b""
        with suppress(OSError):
            data = read_regular(path, MAX_STORE_BYTES)
        for block in find_complete(data.decode("latin-1"), CERTIFICATE):
            if certificate := block.normalize():
                found[certificate] = Path(path)
        if _is_der_certificate(data):
            found[to_pem(data)] = Path(path)
    return found


def _is_der_certificate(data: bytes) -> bool:
    if not is_der_sequence(data):
        return False
    # A private key begins with the same bytes.
    with suppress(ssl.SSLError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(cadata=data)
        return True
    return False
