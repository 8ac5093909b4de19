# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a recovery kit, and read its variables back.

An update replaces each file atomically, in an order in which the kit works after every step.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple, Optional, Protocol

from ...base.disk.directories import open_directory, open_path
from ...base.disk.files import explain, new_file, read_json
from ...base.disk.paths import make_directory, remove_tree
from ...base.errors import FileError
from ...base.formats import check_format
from ...base.untrusted import load_json, sanitize
from ..catalog.kit_content import Revision
from . import namespace, sealing, servers
from .content import COLLECTION, INVENTORY, PUBLIC_VARIABLES, UPDATE, VARIABLES, Content, Request, read_collection
from .location import MARKER
from .page import format_page

FORMAT = 3
"""Format 3 can have a kit key. In format 1, VARIABLES has all variables, and PUBLIC_VARIABLES does not exist."""
_CODE = f"collections/{COLLECTION}/"
_MAX_REVISIONS = 200
_WRITERS = 16
EDITED = "edited"
"""Directory in which an update keeps the kit's files that the user has changed."""
UNPUBLISHED = "has_unpublished_cas"
"""The field of MARKER that `record_ca_files` sets, and that the next update removes."""
_EDITABLE = {INVENTORY, "ansible.cfg"}
"""The operator may adapt these. Each run in the kit reads them, and so shows any damage."""


class Cipher(Protocol):
    """Ansible Vault with the kit's password. Only a plugin can reach it."""

    password: str

    def encrypt(self, text: str) -> str:
        """Return the content of an encrypted file."""

    def decrypt(self, content: str) -> Optional[str]:
        """Return the text, or None if the password does not open it."""


class Existing(NamedTuple):
    """A kit as it was found. `text` is the YAML of its variables, or None if its first write was interrupted."""

    marker: dict[str, Any]
    text: Optional[str]


def open_kit(path: Path, cipher: Optional[Cipher], cluster_id: Optional[str] = None) -> Optional[Existing]:
    """Return the kit, or None if the directory is missing or empty. Without a cipher, the text stays encrypted.

    Raises:
        FileError: the directory is not a kit, has a newer format or another cluster, or the password is wrong.
    """
    with _explaining(f"Cannot read the recovery kit {path}", "Nothing was changed."):
        if not os.path.lexists(path) or all(name.startswith(f".{MARKER}.") for name in os.listdir(path)):
            return None
        marker = read_json(path / MARKER) if (path / MARKER).exists() else {}
        content = _read(path / VARIABLES)
    check_format(marker, path / MARKER, FORMAT)
    if not marker.get("cluster_id") or not isinstance(marker.get("files"), dict):
        raise FileError(
            f"Cannot use {path} as the recovery kit: it is not empty, and has no valid {MARKER}. Nothing was changed. "
            "Choose a new directory."
        )
    if cluster_id and marker["cluster_id"] != cluster_id:
        raise FileError(
            f"Cannot use the recovery kit {path}: it belongs to the cluster {marker.get('cluster_name')} "
            f"({marker['cluster_id']}), not to {cluster_id}. Nothing was changed. Give each cluster its own directory."
        )
    if content is None:
        return Existing(marker, None)
    text: Optional[str] = content.decode(errors="replace")
    if cipher and (text := cipher.decrypt(str(text))) is None:
        raise FileError(
            f"Cannot decrypt {path / VARIABLES} with this password. Nothing was changed. Use the kit's password, or "
            "choose a new directory for a new kit."
        )
    return Existing(marker, text)


def resolve_files(value: Any, path: Path, name: str = "") -> Any:
    """Return variables of the kit at `path` with the paths of its CA files, as `write_kit` accepts them."""
    if isinstance(value, Mapping):
        return {key: resolve_files(item, path, str(key)) for key, item in value.items()}
    if isinstance(value, list):
        return [resolve_files(item, path) for item in value]
    match = name.endswith("ca_cert") and re.match(r"{{ '([\w.-]+)' \|", str(value))
    return str(path / match[1]) if match else value


def write_kit(path: Path, request: Request, cipher: Cipher, source: Path, *, check_mode: bool) -> dict[str, Any]:
    """Create or update the kit with the collection at `source`. Return the changed ``files``, and ``notes``.

    Raises:
        CustodesError: see `Content` and `open_kit`. A FileError may also mean that a file cannot be written.
    """
    content, existing = Content(request), open_kit(path, cipher, request.cluster_id)
    recorded = existing.marker["files"] if existing else {}
    with _explaining(f"Cannot write the recovery kit {path}", "Fix that, and run this again."):
        private = {name: namespace.format_private(one) for name, one in request.private_files.items()}
        texts = {servers.FILE: servers.format_servers(request.servers)} if request.servers else {}
        if request.namespace:
            texts[namespace.FILE] = namespace.format_namespace(request.namespace)
        pods = request.namespace or namespace.recall_namespace(path)
        texts |= content.list_plain_files()
        texts["README.md"] = format_page(content, request.servers or servers.recall_servers(path), pods)
        files = {
            **content.certificates,
            **{name: _encrypt(path / name, one, cipher) for name, one in private.items()},
            **{name: one.encode() for name, one in texts.items()},
            VARIABLES: _encrypt(path / VARIABLES, content.format_secrets(cipher.password), cipher),
        }
        identity = {"format": FORMAT, "cluster_id": request.cluster_id, "cluster_name": request.cluster_name}
        digests = {name: hashlib.sha256(data).hexdigest() for name, data in files.items()}
        digests = {**recorded, **digests}
        collection = read_collection(source)
        history = _name_content(existing.marker if existing else {}, request.key, digests, collection)
        files[MARKER] = _format_marker({**identity, **history}, digests)
        pending = {name: data for name, data in files.items() if _read(path / name) != data}
        is_outdated = read_collection(path / "collections" / COLLECTION) != collection
        if not check_mode:
            with open_path(path, create_mode=0o700) as directory:
                fcntl.flock(directory.handle, fcntl.LOCK_EX)
                if existing is None:
                    _write(path / MARKER, _format_marker(identity, {}))
                if is_outdated:
                    _replace_collection(path, collection)
                remove_tree(path / UPDATE)
                for name in pending:
                    content.notes += _keep_edited(path, name, recorded.get(name))
                for name, data in pending.items():
                    if name == PUBLIC_VARIABLES and existing and VARIABLES in pending:
                        # The two files refer to each other. Meanwhile, one complete file overrides the other.
                        _write(path / VARIABLES, cipher.encrypt(content.format_variables()).encode())
                    _write(path / name, data)
    changes = [*pending, *(["collections"] if is_outdated else [])]
    return {"changed": bool(changes), "path": str(path), "files": sorted(changes), "notes": content.notes}


def _name_content(
    marker: Mapping[str, Any], key: str, digests: Mapping[str, str], collection: Mapping[str, bytes]
) -> dict[str, Any]:
    """Return the fields of the marker that say which content the kit has after an update."""
    revisions: list[str] = sanitize(marker.get("revisions"), [str])
    code = _hash_collection(collection)
    if key:
        digest = hashlib.sha256(json.dumps([digests, code], sort_keys=True).encode()).hexdigest()[:16]
        previous = Revision.parse(revisions[-1]) if revisions else None
        revision = sealing.name_content(key, digest, previous)
        revisions += [] if revision == previous else [revision.name]
    return {"revisions": revisions[-_MAX_REVISIONS:], "collection": code, "generation": sealing.get_generation(key)}


def read_marker(path: Path) -> dict[str, Any]:
    """Return the fields of MARKER, or {} without a kit. Raises FileError."""
    existing = open_kit(path, None)
    return existing.marker if existing else {}


def read_content(path: Path, *, only_small: bool = False) -> dict[str, bytes]:
    """Return the files to publish. The large ones are the collection and the namespace. Raises FileError."""
    names = [name for name in read_marker(path)["files"] if not (only_small and name.startswith("kubernetes/"))]
    with _explaining(f"Cannot read the recovery kit {path}", "Fix that, and run this again."):
        collection = {} if only_small else read_collection(path / _CODE)
        files = {name: data for name in (*names, MARKER) if (data := _read(path / name)) is not None}
    return files | {_CODE + name: data for name, data in collection.items()}


def omit_collection(files: Mapping[str, bytes]) -> dict[str, bytes]:
    """Return a result of `read_content` for a run that gives the kit its own collection."""
    return {name: data for name, data in files.items() if not name.startswith(_CODE)}


def list_edited(path: Path, names: Iterable[str]) -> list[str]:
    """Return those of these files that the operator may adapt, and has. Raises FileError."""
    recorded = read_marker(path)["files"]
    with _explaining(f"Cannot read the recovery kit {path}", "Nothing was changed."):
        contents = {name: _read(path / name) for name in sorted(_EDITABLE.intersection(names))}
    return [name for name, data in contents.items() if data and hashlib.sha256(data).hexdigest() != recorded.get(name)]


def install_content(path: Path, files: Mapping[str, bytes], *, check_mode: bool = False) -> list[str]:
    """Give a kit or an empty directory an authentic result of `read_content`. Return the names of the changed files.

    The marker comes last, so the next run completes an interrupted call. Raises FileError.
    """
    marker = dict(load_json(files[MARKER]))
    existing = open_kit(path, None, marker["cluster_id"])
    own = existing.marker if existing else {"files": {}}
    digests = {name: digest for name, digest in marker["files"].items() if name in files}
    collection = {name.removeprefix(_CODE): data for name, data in files.items() if name.startswith(_CODE)}
    if not collection:
        marker.update(is_partial=True, collection=own.get("collection", ""))
        digests = own["files"] | digests
    with _explaining(f"Cannot update the recovery kit {path}", "Fix that, and run this again."):
        # A file that the operator has edited stays until the content changes it.
        changes = [name for name in digests if digests[name] != own["files"].get(name)]
        changes += [name for name in digests if name in files and name not in changes and not (path / name).exists()]
        has_new_code = bool(collection) and read_collection(path / _CODE) != collection
        if not check_mode:
            with open_path(path, create_mode=0o700) as directory:
                fcntl.flock(directory.handle, fcntl.LOCK_EX)
                if existing is None:
                    _write(path / MARKER, _format_marker({**marker, "revisions": []}, {}))
                if has_new_code:
                    _replace_collection(path, collection)
                    remove_tree(path / UPDATE)
                for name in changes:
                    _keep_edited(path, name, own["files"].get(name))
                write_files(path, {**{name: files[name] for name in changes}, MARKER: _format_marker(marker, digests)})
    return [*changes, *(["collections"] if has_new_code else [])]


def write_files(path: Path, files: Mapping[str, bytes]) -> None:
    """Write files below a directory, in their order. Raises FileError and OSError."""
    for name, data in files.items():
        _write(path / name, data)


def list_damaged(path: Path) -> list[str]:
    """Return the names of the kit's files that are missing, or that only `write_kit` may change and that differ.

    Raises FileError.
    """
    existing = open_kit(path, None)
    marker = existing.marker if existing else {"files": {MARKER: ""}}
    with _explaining(f"Cannot read the recovery kit {path}", "Nothing was changed."):
        contents = {name: _read(path / name) for name in marker["files"] if name != "README.md"}
        collection = _hash_collection(read_collection(path / "collections" / COLLECTION))
    digests = {name: hashlib.sha256(data).hexdigest() for name, data in contents.items() if data is not None}
    changed = {name for name, digest in digests.items() if digest != marker["files"][name]}
    if VARIABLES in changed:
        # A new password changes each encrypted file.
        changed -= {name for name in changed if (contents[name] or b"").startswith(b"$ANSIBLE_VAULT;")}
    damaged = (contents.keys() - digests.keys()) | (changed - _EDITABLE)
    return sorted(damaged) + (["collections"] if marker.get("collection", collection) != collection else [])


def _hash_collection(files: Mapping[str, bytes]) -> str:
    digests = {name: hashlib.sha256(data).hexdigest() for name, data in files.items()}
    return hashlib.sha256(json.dumps(digests, sort_keys=True).encode()).hexdigest()


def record_ca_files(path: Path, names: Iterable[str]) -> None:
    """Accept the present content of CA files without a password. The next update publishes it. Raises FileError."""
    existing = open_kit(path, None)
    if existing is None:
        return
    marker = existing.marker
    with _explaining(f"Cannot write the recovery kit {path}", "Fix that, and run this again."):
        digests = marker["files"] | {name: hashlib.sha256(_read(path / name) or b"").hexdigest() for name in names}
        if any(name.endswith(".pem") and digest != marker["files"].get(name) for name, digest in digests.items()):
            marker[UNPUBLISHED] = True
        if digests != marker["files"]:
            _write(path / MARKER, _format_marker(marker, digests))


def change_password(path: Path, names: Iterable[str], old: Cipher, new: Cipher) -> None:
    """Encrypt with `new` those of these files that `old` opens. Raises FileError."""
    with _explaining(f"Cannot write the recovery kit {path}", "Fix that, and run this again."):
        for name in names:
            if (text := old.decrypt((_read(path / name) or b"").decode(errors="replace"))) is not None:
                _write(path / name, new.encrypt(text).encode())
                record_ca_files(path, [name])


def _encrypt(file: Path, text: str, cipher: Cipher) -> bytes:
    """Each encryption has a new salt, so a file with the same text keeps its content."""
    current = _read(file)
    if current and cipher.decrypt(current.decode(errors="replace")) == text:
        return current
    return cipher.encrypt(text).encode()


def _format_marker(identity: Mapping[str, Any], digests: Mapping[str, str]) -> bytes:
    return f"{json.dumps({**identity, 'files': digests}, indent=2, sort_keys=True)}\n".encode()


def _keep_edited(path: Path, name: str, recorded: Optional[str]) -> list[str]:
    """Copy a file that the kit has not written in this form, and return a note about it."""
    if name == MARKER or (data := _read(path / name)) is None:
        return []
    if (digest := hashlib.sha256(data).hexdigest()) == recorded:
        return []
    copy = path / EDITED / f"{digest[:8]}-{Path(name).name}"
    _write(copy, data)
    return [f"The update replaced {name}, which was edited. The edited file is now {copy}."]


def _replace_collection(path: Path, files: Mapping[str, bytes]) -> None:
    current, previous = path / "collections" / COLLECTION, path / UPDATE / COLLECTION
    new = path / UPDATE / "new"
    remove_tree(new)
    # The file system combines the syncs of simultaneous writes.
    with ThreadPoolExecutor(_WRITERS) as pool:
        list(pool.map(_write, (new / name for name in files), files.values()))
    if current.exists():
        remove_tree(previous)
        _move(current, previous)
    _move(new, current)


def _move(source: Path, dest: Path) -> None:
    make_directory(dest.parent)
    with open_directory(source.parent) as old, open_directory(dest.parent) as new:
        old.rename(source.name, new, dest.name)
        os.fsync(new.handle)


def _read(path: Path) -> Optional[bytes]:
    return path.read_bytes() if path.exists() else None


def _write(path: Path, data: bytes) -> None:
    make_directory(path.parent)
    with new_file(path) as file:
        file.write(data)


@contextmanager
def _explaining(problem: str, advice: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise FileError(f"{problem}: {explain(error)}. {advice}") from error
