# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The four kinds of access that a repair withdraws: how to list, inspect and withdraw each one.

A `scope` is the path that contains the object: a namespace, an AppRole or a PKI mount. Every function raises
VaultError. Source: Vault's API documentation.
"""

from __future__ import annotations

import base64
from collections.abc import Iterator
from typing import Any, NamedTuple, Optional

from ...base.errors import VaultApiError, VaultPermissionError
from ...vault_api.cli import format_command
from .cluster import RestoredCluster
from .entries import get_object

TOKEN, SECRET_ID, ENTITY, CERTIFICATE = "token", "secret ID", "entity", "certificate"


class Target(NamedTuple):
    """An object in the restored cluster. `name` is its accessor, its ID or its serial number."""

    type: str
    scope: str
    name: str

    @property
    def request(self) -> tuple[str, dict[str, Any]]:
        """The path and the body of the request that withdraws it."""
        requests: dict[str, tuple[str, dict[str, Any]]] = {
            TOKEN: (f"{self.scope}auth/token/revoke-accessor", {"accessor": self.name}),
            SECRET_ID: (f"{self.scope}secret-id-accessor/destroy", {"secret_id_accessor": self.name}),
            ENTITY: (f"{self.scope}identity/entity/id/{self.name}", {"disabled": True}),
            CERTIFICATE: (f"{self.scope}revoke", {"serial_number": self.name}),
        }
        return requests[self.type]

    def format_command(self, product: Optional[str]) -> str:
        """Return the request as a shell command, or ""."""
        path, body = self.request
        fields = {name: "true" if value is True else value for name, value in body.items()}
        return format_command("write", path, fields=fields, product=product)


def list_spellings(cluster: RestoredCluster, kind: str, scope: str) -> Iterator[tuple[str, str]]:
    """Yield each value by which a request can name an object in the scope, with the object's name."""
    if kind == ENTITY:
        for entity_id, name in list_entities(cluster, scope).items():
            yield from ((text, entity_id) for text in (entity_id, name, name.lower(), name.upper(), name.title()))
        return
    directory = {TOKEN: "auth/token/accessors", SECRET_ID: "secret-id", CERTIFICATE: "certs"}[kind]
    names = cluster.list_keys(scope + directory)
    yield from zip(names, names)
    if kind == CERTIFICATE:
        for spell in (lambda text: text.replace(":", "-"), str.upper, lambda text: text.replace(":", "-").upper()):
            yield from ((spell(name), name) for name in names)
        for name in names:
            if pem := str((cluster.read(f"{scope}cert/{name}") or {}).get("certificate") or "").strip():
                yield from ((text, name) for text in (pem, f"{pem}\n", f"{pem}\n".replace("\n", "\r\n")))


def list_entities(cluster: RestoredCluster, namespace: str) -> dict[str, str]:
    """Return the names of the entities by their IDs."""
    entities = cluster.list_keys(f"{namespace}identity/entity/id")
    return {key: str(info.get("name") or key) for key, info in entities.items()}


def read_labels(cluster: RestoredCluster, target: Target) -> Optional[list[str]]:
    """Return the names, roles and policies of an object that grants access. None if it grants none."""
    scope, name = target.scope, target.name
    if target.type == CERTIFICATE:
        return None if _is_on_crl(cluster, target) else []
    if target.type == ENTITY:
        data = cluster.read(f"{scope}identity/entity/id/{name}", schema={"aliases": [dict]})
        if not data or data.get("disabled"):
            return None
        roles = (get_object(alias, "metadata").get("role_name") for alias in data.get("aliases") or ())
        return [str(label) for label in (data.get("name"), *roles) if label]
    path = f"{scope}auth/token/lookup-accessor" if target.type == TOKEN else f"{scope}secret-id-accessor/lookup"
    try:
        data = cluster.write(path, target.request[1])
    except (VaultApiError, VaultPermissionError) as error:
        # AppRole returns a 404 without a message.
        is_missing = isinstance(error, VaultApiError) and error.status == 404 and not error.errors
        if is_missing or any(
            text in str(error) for text in ("invalid accessor", "bad token", "failed to find accessor")
        ):
            return None
        raise
    if not data or target.type == SECRET_ID:
        return [scope.split("/")[-2]] if data else None
    labels = (data.get("display_name"), get_object(data, "meta").get("role_name"), *(data.get("policies") or ()))
    return [str(label) for label in labels if label]


def rebuild_crl(cluster: RestoredCluster, mount: str) -> None:
    """Rebuild the CRLs of a mount. With auto_rebuild, a revocation does not do that."""
    cluster.read(f"{mount}crl/rotate")


def _is_on_crl(cluster: RestoredCluster, target: Target) -> bool:
    certificate = cluster.read(f"{target.scope}cert/{target.name}")
    if not certificate or not certificate.get("revocation_time"):
        return not certificate
    crl = cluster.read(f"{target.scope}issuer/{certificate.get('issuer_id') or 'default'}/crl", schema={"crl": str})
    try:
        content = base64.b64decode("".join(x for x in ((crl or {}).get("crl") or "").split("\n") if "--" not in x))
        number = int(target.name.replace(":", "").replace("-", ""), 16)
    except ValueError:
        return False
    # A CRL has each serial number as a DER integer (RFC 5280, 5.1).
    serial = number.to_bytes(number.bit_length() // 8 + 1, "big")
    return bytes([2, len(serial)]) + serial in content
