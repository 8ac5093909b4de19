# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name what cannot return: the stored entries that differ but belong to no known object, and paths of other kinds."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from ..secrets_compare import CHANGED, ITEM_ERRORS, MISSING, NEWER, UNREADABLE, Difference, Selection
from ..secrets_objects import POLICIES, Cluster
from .entries import Values
from .identities import DIRECTORIES

_KIND = "other"
_SUPPORTED = (POLICIES.path, "sys/mounts/", "sys/auth/", "identity/entity/id/", "identity/group/id/", *DIRECTORIES)
_RECOVER = "recover the whole cluster, which loses all later changes"
_IN_NAMESPACE = (
    "One run covers one namespace. Create it again if it is missing, set namespace in vault_secrets_vault, and give "
    "the paths inside of it"
)
_WAYS = {
    "sys/namespaces/": f"A namespace itself cannot return. {_IN_NAMESPACE}",
    "identity/mfa/": f"An MFA method or enforcement cannot return. Create it and enroll its users again, or {_RECOVER}",
    "identity/": "Give the owner of an alias as identity/entity/name/NAME or identity/group/name/NAME",
    "sys/": f"This kind of object cannot return. Create it again, or {_RECOVER}",
}


def describe_entry(values: Values) -> Difference:
    """Return the result for an entry that no read and no write of the API covers."""
    place = values.place
    if values.old is None:
        return Difference(place.path, _KIND, NEWER, "created after the snapshot")
    way = f"No write of the API restores this stored entry. Set it up again, or {_RECOVER}"
    if place.mount is None:
        way = next((text for prefix, text in _WAYS.items() if place.path.startswith(prefix)), way)
    elif place.mount.type == "cert" and place.name.startswith("crls/"):
        way = "A CRL does not return, so REVOKED CERTIFICATES CAN LOG IN until you write it again"
    status, detail = (MISSING, "deleted") if values.live is None else (CHANGED, "differs")
    return Difference(place.path, _KIND, status, f"{detail}. {way}")


def find_named(snapshot: Cluster, selection: Selection) -> Iterator[Difference]:
    """Yield a result for each path that the operator has named. Nothing is read there, because a read may act."""
    ways = {**dict.fromkeys(_list_namespaces(snapshot), f"This is in a namespace. {_IN_NAMESPACE}"), **_WAYS}
    for pattern in selection.list_below(""):
        fixed = pattern.partition("*")[0]
        may_be_supported = any(fixed.startswith(path) or path.startswith(fixed) for path in _SUPPORTED)
        way = next((text for prefix, text in ways.items() if fixed.startswith(prefix)), "")
        if way and not may_be_supported:
            yield Difference(pattern.removesuffix("*"), _KIND, UNREADABLE, way)


def _list_namespaces(snapshot: Cluster) -> list[str]:
    """Vault without Enterprise has no namespaces, and a restricted login cannot list them."""
    with suppress(*ITEM_ERRORS):
        return list(snapshot.list_keys("sys/namespaces"))
    return []
