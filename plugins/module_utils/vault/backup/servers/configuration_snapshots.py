# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Store the configuration of all hosts beside the Raft snapshots, and fetch it for a rebuild.

A configuration snapshot is an age-encrypted tar.gz archive with ``HOST/index.json`` and ``HOST/files/PATH``. It is in
the directory ``configuration`` of a store. Anyone can encrypt, so only the ``log_key`` shows who has written it.
"""

from __future__ import annotations

import gzip
import hashlib
import os
import re
import shutil
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import IO, Any, TypedDict

from ....base.disk.files import new_file, read_json
from ....base.disk.paths import make_directory, make_temporary_directory
from ....base.errors import ConfigurationError, CustodesError, FileError
from ....report.model import Note, Remark
from ...catalog.copies import Copy, list_copies, sort_newest_first
from ...catalog.tampering import open_earlier
from ...snapshot.authentication import Keyring, Record
from ...snapshot.manifest import FORMAT, Manifest
from ...snapshot.names import UNKNOWN_TIME
from ...stores import open_store
from ...stores.base import Store, limit_size
from ...stores.spec import StoreSpec
from ...streams import hash_chunks, iter_chunks
from ..take import verify_new_copy
from .configuration_files import INDEX, VARIABLES

DIRECTORY = "configuration"
MAX_AGE = timedelta(days=7)
_CHUNK = 2**20
_TAGGED_FIELDS = ("format", "name", "taken_at", "size", "sha256", "recipients", "authentication")
"""The fields that are the same with and without the private age key."""
_SAVED_OPTION = re.compile(
    r"vault_server_(?!(tls_cert|tls_key|ca_cert|auth|group|environment|"
    r"unseal_keys|protect_data|upgrade_\w+)$)\w+"
)


class SavedHost(TypedDict):
    """A host of an unpacked snapshot.

    Attributes:
        variables: the saved options of vault_server. Empty unless the role has deployed the host.
        bring: a description of each option that the operator must set, by its name.
        plugins: the path of each on the controller (``src``) and on the host (``dest``).
        seal_key_files: the paths of its static seal keys, which no snapshot has.
    """

    variables: dict[str, Any]
    bring: dict[str, str]
    plugins: list[dict[str, str]]
    seal_key_files: list[str]


class Fetched(TypedDict):
    """An unpacked snapshot. The module configuration_snapshot_fetch returns it, and documents each field."""

    name: str
    store: str
    path: str
    hosts: dict[str, SavedHost]
    sha256: str
    authentic: bool
    newer: list[str]
    names: list[str]
    problems: list[str]


def _open(options: StoreSpec, key: str) -> Store:
    if not options.get(key):
        raise ConfigurationError(
            f"A configuration snapshot is always encrypted, but the store has no {key}. Nothing was changed. See "
            "docs/guides/backups.md."
        )
    return open_store(options.in_folder(DIRECTORY))


def _is_authentic(copy: Copy, manifest: Manifest, keyring: Keyring) -> bool:
    """An authentic snapshot under another name would pass for a newer one."""
    tagged = {name: value for name, value in manifest.items() if name in _TAGGED_FIELDS}
    return manifest.get("name") == copy.entry.name and keyring.authenticates(tagged, Record.CONFIGURATION)


def _find_authentic(copies: Sequence[Copy], keyring: Keyring) -> Copy | None:
    for copy in copies if keyring.keys else ():
        with suppress(FileError):
            if _is_authentic(copy, copy.manifest() or {}, keyring):
                return copy
    return None


def _merge(archives: Sequence[Path], output: IO[bytes]) -> None:
    # Equal files give an equal archive, so that an unchanged configuration is not stored again.
    with (
        gzip.GzipFile("", "wb", 1, output, mtime=0) as compressed,
        tarfile.open(fileobj=compressed, mode="w|") as merged,
    ):
        for path in archives:
            with tarfile.open(path, "r|gz") as archive:
                for member in filter(tarfile.TarInfo.isfile, archive):
                    # A compromised host must not replace the files of another host.
                    copy = tarfile.TarInfo(f"{path.name.removesuffix('.tar.gz')}/{_check_name(member.name)}")
                    copy.size, copy.mode = member.size, 0o600
                    merged.addfile(copy, archive.extractfile(member))


def _check_name(name: str) -> str:
    if {"", ".", ".."} & set(name.split("/")) or "\0" in name:
        raise ConfigurationError(f"The archive has the invalid path {name!r:.100}. Find out who has written it.")
    return name


def save(
    stores: Sequence[StoreSpec], directory: Path, report: Callable[[Remark], None], *, check_mode: bool
) -> dict[str, Any]:
    """Store the archives ``HOST.tar.gz`` in a directory as one snapshot. Raises ConfigurationError and FileError."""
    opened, archives = [_open(one, "age_recipients") for one in stores], sorted(directory.glob("*.tar.gz"))
    if not archives:
        raise ConfigurationError(f"{directory} has no archive of a host. Nothing was stored.")
    now = datetime.now(timezone.utc)
    if not Keyring.of(opened).keys:
        report(Note("The snapshot is not authentic, because no store and no agent has a log_key. Run protect_vault."))
    name, copies, changed = f"configuration-{now:%Y%m%dT%H%M%SZ}.snap", [], False
    # Not through base/: the file has no name.
    with tempfile.TemporaryFile(dir=directory) as file:
        try:
            _merge(archives, file)
        except (tarfile.TarError, OSError, EOFError, zlib.error) as error:
            raise ConfigurationError(
                f"Cannot merge the archives in {directory}: {error}. Nothing was stored. Check the free space there, "
                "and run this again."
            ) from error
        size = file.tell()
        sha256 = hash_chunks(iter_chunks(file))
        manifest: Manifest = {
            "format": FORMAT,
            "name": name,
            "taken_at": now.isoformat(),
            "size": size,
            "sha256": sha256,
        }
        for options, store in zip(stores, opened):
            # After a change of the keys, the same content is stored again.
            manifest["recipients"] = hashlib.sha256(str(sorted(options["age_recipients"])).encode()).hexdigest()
            newest = sort_newest_first(list_copies([store])[0], now)[:1]
            previous = (newest[0].manifest() or {}) if newest else {}
            is_changed = any(previous.get(key) != manifest[key] for key in ("sha256", "recipients"))
            # The stored copy may be damaged, and cannot be verified without the private key.
            is_changed = is_changed or previous.get("stored_size") != newest[0].entry.size
            is_changed = is_changed or now - newest[0].entry.taken_at > MAX_AGE
            # The owner of a replaced key must not be able to forge the newest snapshot.
            keyring = Keyring.of([store, *opened])._replace(former=())
            is_changed = is_changed or (bool(keyring.keys) and not _is_authentic(newest[0], previous, keyring))
            copies.append({"store": store.label, "name": name if is_changed else newest[0].entry.name})
            changed = changed or is_changed
            if is_changed and not check_mode:
                file.seek(0)
                with store.writer(name) as writer:
                    shutil.copyfileobj(file, writer, _CHUNK)
                verify_new_copy(store, name, sha256, True, report)
                store.write_manifest(name, keyring.authenticate(manifest, Record.CONFIGURATION))
    return {"changed": changed, "copies": copies}


def fetch(stores: Sequence[StoreSpec], name: str, directory: Path) -> Fetched:
    """Verify and unpack a snapshot into a new subdirectory. Raises ConfigurationError and FileError.

    Args:
        name: the name of a configuration snapshot, or ``latest`` for the newest authentic one, if there is one.
    """
    opened = [_open(one, "age_identity") for one in stores]
    keyring = Keyring.of(opened)
    copies, unreachable = list_copies(opened)
    # No retention deletes these snapshots, so only a person hides one.
    if earlier := open_earlier(opened, UNKNOWN_TIME, "")[0]:
        copies += list_copies(earlier)[0]
    unverified = [one.entry for one in copies if not one.entry.has_manifest]
    copies = sort_newest_first(copies, datetime.now(timezone.utc))
    requested = [one for one in copies if name in ("latest", one.entry.name)]
    authentic = _find_authentic(requested, keyring)
    first = [authentic] if authentic else requested[:1]
    chosen = first + [one for one in requested if one not in first and one.entry.name == first[0].entry.name]
    newer = requested[: requested.index(authentic)] if authentic else []
    skipped = [*dict.fromkeys(one.entry.name for one in newer if one not in chosen)][:10]
    problems = [one["problem"] for one in unreachable]
    names = sorted({one.entry.name for one in copies}, reverse=True)[:10]
    for copy in chosen:
        try:
            make_directory(directory)
            # Not through base/: the file has no name.
            with tempfile.TemporaryFile(dir=directory) as file:
                manifest = copy.manifest() or {}
                with copy.store.reader(copy.entry.name) as chunks:
                    sha256 = hash_chunks(limit_size(chunks, copy.entry.name, manifest.get("size") or 0), file.write)
                if manifest.get("flagged") or manifest.get("sha256") != sha256:
                    raise FileError(f"{copy.entry.name} in {copy.store.label} does not match its manifest.")  # noqa: TRY301
                file.seek(0)
                target = Path(make_temporary_directory(directory, copy.entry.name.replace(".snap", "-")))
                broken = _unpack(file, target)
        except (FileError, OSError, tarfile.TarError) as error:
            problems.append(str(error))
            continue
        if copy.store in earlier:
            problems.append(f"{copy.entry.name} was deleted or overwritten, so its earlier version is used.")
        problems += [f"{one} is newer, but the log_key does not authenticate it." for one in skipped]
        problems += [f"{one.name} is newer, but has no manifest." for one in unverified if one.name > copy.entry.name]
        hosts = {}
        for host in sorted(set(os.listdir(target)) - broken.keys()):
            try:
                hosts[host] = _describe_host(target / host)
            except (CustodesError, OSError, TypeError, AttributeError) as error:
                broken[host] = str(error)
        problems += [f"The files of {host} are invalid: {reason}" for host, reason in broken.items()]
        return Fetched(
            name=copy.entry.name,
            store=copy.store.label,
            path=str(target),
            hosts=hosts,
            sha256=sha256,
            authentic=_is_authentic(copy, manifest, keyring),
            newer=skipped,
            names=names,
            problems=problems,
        )
    raise ConfigurationError(
        f"Cannot fetch the configuration snapshot {name}. {' '.join(problems)} No host was changed. The newest "
        f"configuration snapshots are: {', '.join(names) or 'none'}. The playbook back_up_configuration takes them."
    )


def _unpack(file: IO[bytes], target: Path) -> dict[str, str]:
    """Unpack an archive, and return the errors by host. One host must not block the rebuild of the others."""
    broken = {}
    with tarfile.open(fileobj=file, mode="r|gz") as archive:
        for member in filter(tarfile.TarInfo.isfile, archive):
            try:
                path = target / _check_name(member.name)
                make_directory(path.parent)
                with new_file(path, sync=False) as output:
                    shutil.copyfileobj(archive.extractfile(member), output)  # type: ignore[arg-type]
            except (CustodesError, OSError) as error:
                broken[member.name.partition("/")[0]] = str(error)
    return broken


def _list_controller_sources(variables: Mapping[str, Any]) -> list[str]:
    """Return the options that make the role copy a file of the controller. A host must not choose that file."""
    sources = {
        "vault_server_archive": variables.get("vault_server_archive"),
        "vault_server_kms_plugin": (variables.get("vault_server_kms_plugin") or {}).get("archive"),
    }
    names = [name for name, source in sources.items() if source and not re.match("https?://", source)]
    is_on_host = str(variables.get("vault_server_binary_on_host")).lower() in ("true", "yes", "on", "1")
    return [*names, *(["vault_server_binary"] if variables.get("vault_server_binary") and not is_on_host else [])]


def _describe_host(directory: Path) -> SavedHost:
    """Return the options of vault_server for a host, its plugins, and what the operator must bring."""
    index, files = read_json(directory / INDEX), f"{directory}/files"
    # A compromised host wrote its own index and options. They must not name other files on the controller.
    saved = [path for path in index.get("files") or () if os.path.isfile(f"{files}/{_check_name(path[1:])}")]
    record = read_json(files + VARIABLES) if VARIABLES in saved else {}
    variables = {name: value for name, value in record.items() if _SAVED_OPTION.fullmatch(name)}
    bring = {}
    if variables:
        certificates = {
            "vault_server_ca_cert": f"{variables.get('vault_server_config_directory')}/ca.pem",
            "vault_server_tls_cert": variables.get("vault_server_tls_cert_file"),
            "vault_server_tls_key": variables.get("vault_server_tls_key_file"),
        }
        variables.update({name: f"{files}{path}" for name, path in certificates.items() if path in saved})
        variables["vault_product"] = variables.get("vault_server_product")
        for name in {"vault_server_tls_cert", "vault_server_tls_key"} - variables.keys():
            bring[name] = f"the path of a copy of {certificates[name]}"
        for name in _list_controller_sources(variables):
            bring[name] = f"the old value {variables.pop(name)}, or a new one. It names a file on the controller"
        if names := record.get("environment_names"):
            bring["vault_server_environment"] = f"the values of {', '.join(map(str, names))}"
    prefixes = tuple(f"{path}/" for path in index.get("plugin_directories") or ())
    plugins = [{"src": files + path, "dest": path} for path in saved if path.startswith(prefixes)]
    key_files = [key[len("file://") :] for key in index.get("seal_keys") or () if key.startswith("file://")]
    return {"variables": variables, "bring": bring, "plugins": plugins, "seal_key_files": key_files}
