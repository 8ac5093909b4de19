# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The manifest of a snapshot, ``<name>.json``, with metadata that is not in the snapshot or is encrypted there."""

from __future__ import annotations

import json
import os
import platform
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import IO, Any, TypedDict, cast

from ...base.disk.files import damaged_file_error, parse_json, read_json, write_json
from ...base.disk.paths import remove_file
from ...base.errors import FileError, ManifestError, NewerFormatError, NewerManifestError, SnapshotMismatchError
from ...base.formats import check_format
from ...base.host.user import user_name
from ...base.times import parse_timestamp
from ...base.untrusted import DataError, sanitize
from ...vault_api.products import OPENBAO, VAULT, detect_product, reports_seal_type
from .archive import SnapshotInfo, verify_file

FORMAT = 1
"""Version of all JSON objects in a store: manifests, results of restore tests and recovery locks."""
MAX_LENGTH = 1024 * 1024
"""Maximum size of a manifest in bytes. A typical manifest has 3,000 bytes."""
_MAX_TEXT_LENGTH = 4096
"""Maximum length of a string. It is below 4300, the maximum number of digits that Python converts to an integer."""
_MAX_DEPTH = 8
"""Maximum depth of nested values. It leaves room for future manifest formats."""

DEPENDENCIES: Mapping[str, Any] = {
    "audit_devices": [
        dict.fromkeys(("path", "type", "file_path", "mode", "address", "socket_type", "marker_hash"), str)
    ],
    "plugins": [dict.fromkeys(("type", "name", "version", "command", "sha256", "oci_image"), str)],
    "mounts": [dict.fromkeys(("path", "type", "uuid", "plugin_version", "running_sha256"), str)],
    "quotas": [{"name": str, "path": str, "rate": int, "interval": int, "block_interval": int}],
    "recovery_login": {"role": str, "secret_ids": int, "newest_created": int, "last_expiry": int},
    "lease_expiry": {str: [int]},
    "token_expiry": {str: [int]},
    "unreadable": {str: str},
}
"""Schema of the field ``dependencies``. An invalid value in it does not make the snapshot unusable."""


class Manifest(TypedDict, total=False):
    """A manifest that passed `check_fields`. Any field can be missing or null, and unknown fields are kept.

    Fields of the type ``object`` are not checked: read them with `get_passport`, `known_dependencies` and `identify`.
    """

    format: int | None
    """Format version. A newer one is refused, and retention keeps its snapshot."""
    name: str | None
    """File name of the snapshot."""
    taken_at: str | None
    """Time at which the backup requested the snapshot."""
    taken_by: dict[str, str] | None
    """Host and user of the backup."""
    companions: object
    """The units that ship the logs of that host, scan it or measure it, if the backup has run on a node."""
    cluster_name: str | None
    """Name of the source cluster."""
    cluster_id: str | None
    """ID of the source cluster."""
    product: str | None
    """``Vault`` or ``OpenBao``."""
    vault_version: str | None
    """Version of the server."""
    seal_type: str | None
    """Seal type."""
    seal_key_id: str | None
    """Key ID that the operator configured for the backup."""
    audit_stanzas: list[str] | None
    """Headers of OpenBao's ``audit`` stanzas. The backup needs ``read`` on ``sys/config/state/sanitized`` to record
    them.
    """
    node: str | None
    """Address of the leader."""
    index: int | None
    """Raft index."""
    term: int | None
    """Raft term."""
    size: int | None
    """Size of the snapshot in bytes."""
    stored_size: int | None
    """Size of the file in an encrypted store."""
    stored_sha256: str | None
    """Checksum of the file in an encrypted store."""
    site: str | None
    """With a second site: the agent's site."""
    site_generation: int | None
    """(Internal) With a second site: the generation of the agent's site record."""
    rpo_seconds: int | None
    """The backup's recovery point objective, if it has one."""
    archives_log: object
    """(Internal) Whether the agent also archives the Raft log."""
    max_key_loss_percent: object
    """(Internal) The backup's limit for a mass deletion, which also applies to the log after this snapshot."""
    sha256: str | None
    """Checksum of the snapshot."""
    key_counts: dict[str, int] | None
    """Number of storage keys by prefix."""
    passport: object
    """Metadata from inside the snapshot. See docs/reference/snapshot-manifest.md#passport."""
    dependencies: object
    """Facts that the backup has read from the leader. See docs/reference/snapshot-manifest.md#dependencies."""
    audit_record: object
    """(Internal) Hashes of the audit devices, and of those that were disabled. See vault/backup/audit_loss.py."""
    stores: object
    """(Internal) For each destination: its retention, its escrow snapshot and the kit's record. See
    vault/backup/holdings.py.
    """
    flagged: str | None
    """Reason why the snapshot was flagged. See docs/guides/backups.md#a-flagged-snapshot."""
    escrow_of: dict[str, object] | None
    """Original snapshot that an escrow snapshot was created from. See
    docs/guides/backups.md#escrow-survive-the-loss-of-the-kms-key.
    """
    former_names: object
    """(Internal) Names of the clusters that this one has replaced, as confirmed by a recovery or with
    ``--accept-flagged``. ``escrow_of`` repeats them, and the ``cluster_name`` of its source. See
    docs/reference/backup-rules.md#several-clusters-in-one-store.
    """
    copies: object
    """(Internal) The newest snapshot of each copy that would otherwise look like a predecessor."""
    since: object
    """(Internal) If a copy shares the store: the Unix time of this cluster's first known snapshot."""
    restored_at: object
    """(Internal) Unix time of the last recovery that the agent's host knows of. See
    vault/backup/restore_note.py.
    """
    answered_at: object
    """(Internal) Time at which the leader began to send the snapshot, rounded up to the millisecond. The snapshot has
    no later write.
    """
    abandoned: object
    """The kept snapshots of abandoned histories, each with the Unix time at which its 30 days began. See
    docs/reference/backup-rules.md#abandoned-histories.
    """
    before_elections: object
    """The same for the last snapshot before each election, which can hide a restore by hand."""
    follows: object
    """(Internal) Snapshots that were already stored, although their date is later. While that date is in the future,
    they count as older.
    """
    recipients: object
    """(Internal) Hash of the age recipients of a configuration snapshot or a saved program."""
    replayed_to: object
    """(Internal) Only beside a downloaded file that includes the archived log: the end of that log."""
    state_size: object
    """Bytes of the uncompressed database."""
    authentication: object
    """Tags that show that an owner of the ``log_key`` has written the manifest. See
    docs/reference/backup-rules.md#authentic-snapshots.
    """
    age: str
    """In an encrypted store: the whole manifest, encrypted. See docs/guides/backups.md#encrypt-with-age."""


@dataclass(frozen=True)
class Origin:
    """The cluster that a snapshot was taken from. Unknown values are None.

    The operator sets seal_key_id. `dependencies` has the fields of DEPENDENCIES.
    """

    cluster_name: str | None = None
    cluster_id: str | None = None
    vault_version: str | None = None
    seal_type: str | None = None
    node: str | None = None
    seal_key_id: str | None = None
    product: str | None = None
    audit_stanzas: list[str] | None = None
    dependencies: dict[str, Any] | None = None
    site: str | None = None
    site_generation: int | None = None


def manifest_path(snapshot: Path) -> Path:
    """Return the path of the manifest of a snapshot."""
    return snapshot.with_name(snapshot.name + ".json")


def taken_by() -> dict[str, str]:
    """Return the host and the user of this process."""
    return {"host": platform.node(), "user": user_name()}


def build_manifest(
    name: str, info: SnapshotInfo, origin: Origin, taken_at: datetime, flagged: str | None = None
) -> Manifest:
    """Return the manifest of a verified snapshot. `flagged` is the reason why it is flagged, if any.

    Raises FileError if a recovery would reject the manifest.
    """
    manifest: Manifest = {
        "format": FORMAT,
        "name": name,
        "taken_at": taken_at.astimezone(timezone.utc).isoformat(timespec="seconds"),
        "taken_by": taken_by(),
        "cluster_name": _to_text(origin.cluster_name),
        "cluster_id": _to_text(origin.cluster_id),
        "product": origin.product,
        "vault_version": _to_text(origin.vault_version),
        "seal_type": _to_text(origin.seal_type),
        "seal_key_id": _to_text(origin.seal_key_id),
        "audit_stanzas": origin.audit_stanzas and [_to_text(stanza) or "" for stanza in origin.audit_stanzas],
        "node": _to_text(origin.node),
        "index": info.index,
        "term": info.term,
        "size": info.size,
        "sha256": info.sha256,
        "key_counts": info.key_counts,
        "passport": info.passport,
        "dependencies": origin.dependencies,
        "flagged": flagged,
    }
    if origin.site:
        manifest.update({"site": origin.site, "site_generation": origin.site_generation})
    try:
        return check_fields(manifest, "The manifest")
    except FileError as error:
        reason = str(error).partition(": ")[2].rpartition(". ")[0]
        raise ManifestError(f"Cannot use the metadata that the server returned for {name}: {reason}.") from error


def _to_text(value: str | None) -> str | None:
    return value if value is None or _is_text(value) else sanitize(value, str)


def write_manifest(
    snapshot: Path,
    info: SnapshotInfo,
    origin: Origin,
    taken_at: datetime,
    flagged: str | None = None,
    authenticate: Callable[[Manifest], Manifest] = lambda manifest: manifest,
) -> Manifest:
    """Write the manifest of a verified snapshot and return it. Raises FileError."""
    manifest = authenticate(build_manifest(snapshot.name, info, origin, taken_at, flagged))
    write_json(manifest_path(snapshot), manifest)
    return manifest


def known_product(manifest: Manifest) -> str | None:
    """Return the product of the source cluster, ``Vault`` or ``OpenBao``. None if it is unknown.

    Old manifests have only the version. A version below 2.0 must be Vault. A later version could be either product.
    """
    # Accept only known values, because a manifest is untrusted input and the product determines commands and paths.
    if manifest.get("product") in (VAULT, OPENBAO):
        return str(manifest["product"])
    return VAULT if detect_product(manifest.get("vault_version"), {}) == VAULT else None


def known_dependencies(manifest: Manifest) -> dict[str, Any]:
    """Return the fields of DEPENDENCIES. ``unreadable`` also lists the fields that are missing or invalid."""
    recorded = manifest.get("dependencies")
    dependencies: dict[str, Any] = sanitize(recorded, DEPENDENCIES)
    for name, schema in DEPENDENCIES.items():
        if not (isinstance(recorded, dict) and isinstance(recorded.get(name), type(schema))):
            dependencies["unreadable"][name] = "No manifest records this field."
    return dependencies


def known_seal_type(manifest: Manifest) -> str | None:
    """Return the seal type of the source cluster, or None if the manifest does not give it reliably.

    Old servers report ``shamir`` even if they use auto-unseal (`vault.products.SEAL_TYPE_SINCE`). Their manifests have
    the same wrong value.
    """
    kind = manifest.get("seal_type")
    return None if kind == "shamir" and not reports_seal_type(manifest.get("vault_version")) else kind


def remove_stale_manifest(snapshot: Path, new_file: IO[bytes]) -> None:
    """Sync the new snapshot to disk, then remove the manifest of the snapshot that it replaces.

    This prevents the old manifest from describing the new snapshot if the run is killed before it writes the new
    manifest. If the disk is full, the sync fails first, so the old snapshot and its manifest are kept.

    Raises OSError.
    """
    new_file.flush()
    os.fsync(new_file.fileno())
    with suppress(IsADirectoryError):
        remove_file(manifest_path(snapshot))


def read_manifest(snapshot: Path) -> Manifest | None:
    """Return the manifest of a snapshot, or None if there is none. Raises ManifestError if it is damaged."""
    path = manifest_path(snapshot)
    try:
        return check_fields(read_json(path, MAX_LENGTH), path)
    except FileNotFoundError:
        return None
    except NewerFormatError as error:
        raise NewerManifestError(str(error)) from error
    except FileError as error:
        raise ManifestError(str(error)) from error


def parse_manifest(data: bytes, source: str) -> Manifest:
    """Parse a manifest from a store. Raises ManifestError if it is damaged."""
    try:
        if len(data) > MAX_LENGTH:
            raise damaged_file_error(source, f"it is larger than {MAX_LENGTH} bytes")
        return check_fields(parse_json(data, source), source)
    except NewerFormatError as error:
        raise NewerManifestError(str(error)) from error
    except FileError as error:
        raise ManifestError(str(error)) from error


def check_fields(manifest: Mapping[str, object], source: str | Path) -> Manifest:
    """Return the manifest if each field that `build_manifest` writes has the correct type, or is null or missing.

    Raises:
        FileError: it is damaged or has a newer format; the message includes the field and its value.
    """
    if _is_number(manifest.get("format")):
        check_format(manifest, source, FORMAT)
    for name, (is_valid, expected) in _FIELDS.items():
        value = manifest.get(name)
        if value is not None and not is_valid(value):
            raise damaged_file_error(source, f"its {name} is {_format_value(value)}, not {expected}")
    if not _is_shallow(manifest, _MAX_DEPTH):
        raise damaged_file_error(source, "it is nested too deeply")
    try:
        json.dumps(manifest, ensure_ascii=False, allow_nan=False).encode()
    except ValueError as error:
        raise damaged_file_error(
            source, f"it contains a value that cannot be encoded as JSON or UTF-8: {error}"
        ) from error
    # A fetch writes the manifest again, in the format of a backup. The restore must be able to read that file.
    if len(json.dumps(manifest, indent=2)) >= MAX_LENGTH:
        raise damaged_file_error(source, f"it is larger than {MAX_LENGTH} bytes when it is indented")
    return cast("Manifest", manifest)


def _is_text(value: object) -> bool:
    return isinstance(value, str) and len(value) <= _MAX_TEXT_LENGTH and value.isprintable()


def _is_number(value: object) -> bool:
    # Raft uses 64-bit integers. In Python, a bool is an int.
    return isinstance(value, int) and not isinstance(value, bool) and 0 <= value < 2**64


def _is_time(value: object) -> bool:
    try:
        parse_timestamp(value)
    except DataError:
        return False
    return True


def _is_taken_by(value: object) -> bool:
    return isinstance(value, dict) and all(_is_text(item) for item in value.values())


def _is_counts(value: object) -> bool:
    return isinstance(value, dict) and all(_is_number(item) for item in value.values())


def _is_shallow(value: object, levels: int) -> bool:
    children = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return levels > 0 and all(_is_shallow(item, levels - 1) for item in children)


def _format_value(value: object) -> str:
    text = ascii(value)
    return text if len(text) <= 40 else f"{text[:40]}..."


_TEXT = (_is_text, f"a line of at most {_MAX_TEXT_LENGTH} characters")
_NUMBER = (_is_number, "a 64-bit integer")
_FIELDS: Mapping[str, tuple[Callable[[object], bool], str]] = {
    **dict.fromkeys(("format", "index", "term", "size", "stored_size", "site_generation", "rpo_seconds"), _NUMBER),
    **dict.fromkeys(("name", "cluster_name", "cluster_id", "vault_version", "seal_type", "seal_key_id"), _TEXT),
    **dict.fromkeys(("node", "sha256", "stored_sha256", "product", "site"), _TEXT),
    "taken_at": (_is_time, "an ISO 8601 timestamp with a time zone"),
    "taken_by": (_is_taken_by, "an object with string values"),
    "key_counts": (_is_counts, "an object with integer values"),
    "audit_stanzas": (lambda value: isinstance(value, list) and all(map(_is_text, value)), "a list of strings"),
    "flagged": (lambda value: isinstance(value, str), "a string"),
    "escrow_of": (lambda value: isinstance(value, dict), "an object"),
}


def is_manifest(content: Manifest) -> bool:
    """Return False for the metadata that another tool has written to ``<name>.json``."""
    return not content or not {"format", "sha256", "index", "taken_at", "flagged", "age"}.isdisjoint(content)


def check_manifest(snapshot: Path, info: SnapshotInfo, manifest: Manifest | None) -> None:
    """Raise SnapshotMismatchError if the manifest belongs to another snapshot."""
    if manifest is not None and is_manifest(manifest) and manifest.get("sha256") != info.sha256:
        raise SnapshotMismatchError(
            f"{snapshot} is a valid snapshot, but {manifest_path(snapshot).name} describes a different snapshot "
            f"(sha256 {info.sha256}, index {info.index}; expected {manifest.get('sha256')}, index "
            f"{manifest.get('index')}). One of the files was replaced. Put the correct file back, or remove the "
            "manifest if you trust the snapshot."
        )


def verify(snapshot: str | Path) -> SnapshotInfo:
    """Verify a snapshot, compare it with its manifest, and return its metadata.

    Raises SnapshotError if it is invalid, or OSError.
    """
    path = Path(snapshot)
    info = verify_file(path)
    check_manifest(path, info, read_manifest(path))
    return info
