# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the audit devices that were disabled since the previous snapshot.

The list in ``sys/audit`` shows the devices, but an intruder can take away the permission to read it. The names of the
snapshot's entries do not replace the list, because a device's salt stays after its removal. The encrypted table of
devices does show that something has changed. After such a change, a device counts as disabled unless the list shows it.

Each manifest carries the result on, so that a new leader continues where the previous one has stopped. The record has
only hashes and snapshot names, because it stays readable in an encrypted store.
"""

from __future__ import annotations

import hashlib
import json
from dataclasses import dataclass, field

from ...base.untrusted import sanitize
from ..snapshot.manifest import Manifest, known_dependencies
from ..snapshot.passport import get_passport

_SCHEMA = {"table": str, "devices": {str: str}, "disabled": {str: str}}
_IDENTIFYING_FIELDS = ("path", "type", "file_path", "address", "socket_type")
_UNLISTED = "unlisted"
"""The ID for the devices of a cluster that has a salt, as long as the backup cannot read the list."""


@dataclass(frozen=True)
class AuditRecord:
    """The field ``audit_record`` of a manifest. A device's ID is a hash of its path, its type and its target.

    Attributes:
        table: the passport's ``audit_mark``.
        devices: by ID, a hash that identifies the device's salt, or "" if the salt is unknown.
        disabled: by ID, the name of the last snapshot that had the device.
    """

    table: str = ""
    devices: dict[str, str] = field(default_factory=dict)
    disabled: dict[str, str] = field(default_factory=dict)


def read_record(manifest: Manifest) -> AuditRecord | None:
    """Return None for a snapshot of an earlier release, or of another tool."""
    fields = manifest.get("audit_record")
    return AuditRecord(**sanitize(fields, _SCHEMA)) if fields else None


def start_record(manifest: Manifest) -> AuditRecord:
    """Return a record that takes the devices of this snapshot as the right ones."""
    devices = _list_devices(manifest)
    if devices is None:
        has_salt = "audit" in (manifest.get("key_counts") or {})
        devices = {_UNLISTED: ""} if has_salt else {}
    return AuditRecord(get_passport(manifest)["audit_mark"], devices)


def continue_record(manifest: Manifest, previous: Manifest) -> AuditRecord:
    """Return the record of a new snapshot, compared with the previous snapshot that has a record.

    A device stays disabled until the list shows it again. If it was disabled and enabled between the two snapshots, its
    new salt shows that, and only this record reports it.
    """
    before, now = read_record(previous) or AuditRecord(), start_record(manifest)
    listed = _list_devices(manifest)
    has_table_changed = before.table != now.table
    disabled = {device: name for device, name in before.disabled.items() if device not in (listed or {})}
    for device, salt in before.devices.items():
        if device not in before.disabled and _was_disabled(device, salt, listed, has_table_changed):
            disabled[device] = str(previous.get("name"))
    if listed is None:
        return AuditRecord(now.table, before.devices or now.devices, disabled)
    known_salts = {} if has_table_changed else before.devices
    devices = {device: salt or known_salts.get(device, "") for device, salt in listed.items()}
    return AuditRecord(now.table, devices, disabled)


def describe_disabled(record: AuditRecord) -> str:
    """Return the sentence for the journal, which names the earliest snapshot after which a device was disabled."""
    return (
        f"An audit device was disabled after the snapshot {min(record.disabled.values())}, or the devices have changed "
        "and the backup cannot check them."
    )


def _was_disabled(device: str, salt: str, listed: dict[str, str] | None, has_table_changed: bool) -> bool:
    if listed is None or device == _UNLISTED:
        return has_table_changed
    if device not in listed:
        return True
    if not salt:
        return False
    return listed[device] != salt if listed[device] else has_table_changed


def _list_devices(manifest: Manifest) -> dict[str, str] | None:
    """Return the value for `AuditRecord.devices`, or None if the backup could not read the whole list."""
    dependencies = known_dependencies(manifest)
    if "audit_devices" in dependencies["unreadable"]:
        return None
    devices = {}
    for device in dependencies["audit_devices"]:
        identity = [device[name] for name in _IDENTIFYING_FIELDS]
        devices[_hash(identity)] = _hash(device["marker_hash"]) if device["marker_hash"] else ""
    return devices


def _hash(value: object) -> str:
    return hashlib.sha256(json.dumps(value).encode()).hexdigest()[:16]
