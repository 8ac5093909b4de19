# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the selected objects that belong to no mount's description, with the way that does bring them back."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress

from ..secrets_compare import ITEM_ERRORS, UNREADABLE, Difference, Selection
from ..secrets_objects import POLICIES, Cluster

_KIND = "other"
_SUPPORTED = (POLICIES.path, "sys/mounts/", "sys/auth/")
_RECOVER = "recover the whole cluster, which loses all later changes"
_IN_NAMESPACE = (
    "One run covers one namespace. Create it again if it is missing, set namespace in vault_secrets_vault, and give "
    "the paths inside of it"
)
_WAYS = {
    "sys/namespaces/": f"A namespace itself cannot return. {_IN_NAMESPACE}",
    "identity/mfa/": f"An MFA method or enforcement cannot return. Create it and enroll its users again, or {_RECOVER}",
    "identity/": f"An identity cannot return with its ID. Create it again, or {_RECOVER}",
    "sys/": f"This kind of object is not compared, and cannot return. Create it again, or {_RECOVER}",
}


def find(snapshot: Cluster, selection: Selection) -> Iterator[Difference]:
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
