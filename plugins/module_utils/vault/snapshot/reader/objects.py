# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The objects in a stored entry. Sources: Vault's helper/identity/types.proto and helper/storagepacker/types.proto."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ....formats import snappy
from ....formats.protobuf import Message, read_field
from .places import AUDIT, Kind, Place
from .storage import naming_format, parse_fields, parse_json

Fields = dict[str, Any]
"""The content of an object. It may hold a secret."""
ENTITY, GROUP = "identity/entity/id/", "identity/group/id/"
ENTITY_ALIAS, GROUP_ALIAS = "identity/entity-alias/id/", "identity/group-alias/id/"

_SNAPPY_MARK = b"S"


def parse_objects(place: Place, value: bytes | None) -> dict[str, Fields]:
    """Return the objects by their paths. Most entries hold one. Raises UnknownFormatError."""
    if value is None:
        return {}
    with naming_format(place.path):
        if place.kind is Kind.IDENTITY and place.name.startswith("packer/"):
            return dict(_iter_identities(snappy.decompress(value[1:]) if value.startswith(_SNAPPY_MARK) else value))
        if place.path == AUDIT:
            devices = parse_json(value)["entries"] or ()
            return {f"{AUDIT}/{one['path'].rstrip('/')}": _describe_device(one) for one in devices}
        return {place.path: parse_fields(value)}


def _describe_device(device: Mapping[str, Any]) -> Fields:
    return {**(device["options"] or {}), "type": device["type"], "uuid": device["uuid"]}


def _iter_identities(bucket: bytes) -> Iterator[tuple[str, Fields]]:
    for item in Message(bucket).list_bytes(2):
        typed = Message(read_field(item, 2))
        kind, message = typed.get_text(1).rpartition(".")[2], Message(b"".join(typed.list_bytes(2)))
        if kind == "Group":
            yield GROUP + message.get_text(1), _describe_group(message)
            yield from (_describe_alias(GROUP_ALIAS, GROUP, one) for one in message.list_bytes(11))
            continue
        if kind == "Entity":
            yield ENTITY + message.get_text(2), _describe_entity(message)
        # The aliases of local mounts have a message of their own, with the same field.
        yield from (_describe_alias(ENTITY_ALIAS, ENTITY, one) for one in message.list_bytes(1))


def _describe_entity(entity: Message) -> Fields:
    fields = {"name": entity.get_text(3), "metadata": _read_map(entity, 4), "policies": _list_texts(entity, 8)}
    return {
        **fields,
        "disabled": bool(entity.get_number(11)),
        "mfa_methods": sorted(Message(one).get_text(1) for one in entity.list_bytes(10)),
    }


def _describe_group(group: Message) -> Fields:
    fields = {"name": group.get_text(2), "policies": _list_texts(group, 3), "metadata": _read_map(group, 6)}
    # Each login decides about the members of an external group.
    members = [] if group.get_text(12) == "external" else _list_texts(group, 5)
    return {
        **fields,
        "parents": [GROUP + one for one in _list_texts(group, 4)],
        "members": [ENTITY + one for one in members],
    }


def _describe_alias(directory: str, owners: str, data: bytes) -> tuple[str, Fields]:
    alias = Message(data)
    fields = {"name": alias.get_text(7), "owner": owners + alias.get_text(2), "accessor": alias.get_text(4)}
    return directory + alias.get_text(1), {**fields, "custom_metadata": _read_map(alias, 12)}


def _list_texts(message: Message, number: int) -> list[str]:
    return [one.decode() for one in message.list_bytes(number)]


def _read_map(message: Message, number: int) -> Mapping[str, str]:
    return {item.get_text(1): item.get_text(2) for item in map(Message, message.list_bytes(number))}
