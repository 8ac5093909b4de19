# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The default issuer of a PKI or an SSH mount. Each role without an issuer of its own signs with it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Optional

from ....base.errors import SecretsError, VaultApiError
from ..secrets_compare import CHANGED, ITEM_ERRORS, SAME, UNREADABLE, WRITE, Difference
from ..secrets_objects import Cluster, Collection, fingerprint
from ..secrets_write_back import CHANGED_MEANWHILE, RESTORED, UNCHANGED, KeepCopy, Outcome

DEFAULT_ISSUER = "default_issuer"
SETTING = "config/issuers"


def compare(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Iterator[Difference]:
    """Yield a result if both sides have the snapshot's default. A deleted issuer has its own result."""
    result = Difference(target.path + SETTING, DEFAULT_ISSUER, SAME)
    try:
        wanted = _read_wanted(snapshot, source, live, target)
        present = live.read(result.path) if wanted else None
    except ITEM_ERRORS as error:
        yield result._replace(status=UNREADABLE, detail=str(error), is_described=True)
        return
    if wanted and wanted == present:
        yield result
    elif wanted:
        is_other = wanted["default"] != (present or {}).get("default")
        detail = "another issuer is the default" if is_other else "differs in default_follows_latest_issuer"
        offer = result._replace(status=CHANGED, detail=detail, action=WRITE, grants_access=True)
        yield offer._replace(seen=fingerprint(DEFAULT_ISSUER, present), source=source, target=target)


def restore(
    snapshot: Cluster, source: Collection, live: Cluster, difference: Difference, keep_copy: KeepCopy
) -> Outcome:
    """Restore the result of `compare`. Raises CustodesError."""
    path = difference.path
    wanted = _read_wanted(snapshot, source, live, source._replace(path=path.removesuffix(SETTING)))
    present = live.read(path)
    if wanted and wanted == present:
        return Outcome(UNCHANGED)
    if not wanted or fingerprint(DEFAULT_ISSUER, present) != difference.seen:
        raise SecretsError(CHANGED_MEANWHILE)
    copy = keep_copy(path, present or {})
    if live.read(path) != present:
        raise SecretsError(CHANGED_MEANWHILE)
    live.write(path, wanted)
    if live.read(path) != wanted:
        raise SecretsError("It was written, but reading it back shows another default.")
    return Outcome(RESTORED, copy=copy)


def _read_wanted(snapshot: Cluster, source: Collection, live: Cluster, target: Collection) -> Optional[dict[str, Any]]:
    """Return the snapshot's setting with the live ID of its issuer, or None."""
    try:
        setting = snapshot.read(source.path + SETTING) or {}
    except VaultApiError as error:
        # An SSH mount of Vault has only one CA.
        if error.status == 404:
            return None
        raise
    if not setting.get("default"):
        return None
    public = _read_public_part(snapshot, source, setting["default"])
    ids = (one for one in live.list_keys(f"{target.path}issuers") if _read_public_part(live, target, one) == public)
    return next(({**setting, "default": one} for one in ids), None)


def _read_public_part(cluster: Cluster, mount: Collection, issuer_id: str) -> str:
    issuer = cluster.read(f"{mount.path}issuer/{issuer_id}") or {}
    return str(issuer.get("certificate") or issuer.get("public_key")).strip()
