# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The CAs of an SSH mount. Vault has one for each mount, and OpenBao has several issuers."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ....base.errors import SecretsError, VaultApiError
from ....report.model import Fix
from ..secrets_compare import SAME, Difference, Selection
from ..secrets_objects import Cluster
from ..secrets_write_back import RESTORED, UNCHANGED, Outcome
from .sides import Mounts, choose_name, describe_name

CA = "ssh_ca"
LIMITS = "The IDs of issuers and the leases do not return."
_ONLY_CA = "config/ca"


class Ca(NamedTuple):
    """`path` is below the mount. `public_key` has no comment."""

    path: str
    public_key: str
    name: str = ""
    is_default: bool = True


def list_cas(cluster: Cluster, mount: str) -> list[Ca]:
    """Return the CAs of a mount, the default first. Raises VaultError."""
    try:
        issuers = cluster.list_keys(f"{mount}issuers")
    except VaultApiError as error:
        if error.status != 404:
            raise
        return _read_only_ca(cluster, mount)
    cas = [
        Ca(f"issuer/{one}", _strip(info["public_key"]), info.get("issuer_name") or "", bool(info.get("is_default")))
        for one, info in issuers.items()
    ]
    return sorted(cas, key=lambda ca: not ca.is_default)


def _read_only_ca(cluster: Cluster, mount: str) -> list[Ca]:
    try:
        data = cluster.read(mount + _ONLY_CA)
    except VaultApiError as error:
        # This is the answer of a mount without a CA.
        if error.status != 400:
            raise
        return []
    return [Ca(_ONLY_CA, _strip(data["public_key"]))] if data else []


def _strip(public_key: str) -> str:
    return " ".join(public_key.split()[:2])


def compare(mounts: Mounts, selection: Selection) -> Iterator[Difference]:
    """Yield a result for each selected CA of the snapshot. Raises VaultError."""
    live = list_cas(mounts.live, mounts.target.path) if mounts.is_live else []
    for ca in list_cas(mounts.snapshot, mounts.source.path):
        if not any(selection.matches(mount.path + ca.path) for mount in (mounts.source, mounts.target)):
            continue
        if ca.public_key in [one.public_key for one in live]:
            yield mounts.report(CA, ca.path, SAME)
        else:
            name = choose_name(ca.name, {one.name for one in live})
            detail = f"{f'SSH CA {ca.name}'.strip()}, with its key; deleted{describe_name(ca.name, name)}"
            yield mounts.offer(CA, ca.path, detail, is_key=True)


def restore(mounts: Mounts, path: str) -> Outcome:
    """Restore a CA. The server checks that its two keys belong together. Raises CustodesError."""
    ca = next(one for one in list_cas(mounts.snapshot, mounts.source.path) if one.path == path)
    live = list_cas(mounts.live, mounts.target.path)
    if ca.public_key in [one.public_key for one in live]:
        return Outcome(UNCHANGED)
    if path != _ONLY_CA:
        _import_issuer(mounts, ca, live)
    elif live:
        raise SecretsError("The live mount has got another CA since the comparison. Run this again.")
    else:
        private_key = mounts.snapshot.read_entry(mounts.source, "config/ca_private_key")["key"]
        mounts.write(_ONLY_CA, private_key=private_key, public_key=mounts.read_old(_ONLY_CA)["public_key"])
    if ca.public_key not in [one.public_key for one in list_cas(mounts.live, mounts.target.path)]:
        raise SecretsError("The live mount has accepted the CA, but does not show its public key.")
    is_elsewhere = mounts.target.path != mounts.source.path
    todo = Fix(f"It signs in {mounts.target.path}, not in {mounts.source.path}.") if is_elsewhere else Fix()
    return Outcome(RESTORED, todo=todo)


def _import_issuer(mounts: Mounts, ca: Ca, live: list[Ca]) -> None:
    entry = mounts.snapshot.read_entry(mounts.source, f"config/{ca.path}")
    name = choose_name(ca.name, {one.name for one in live})
    mounts.write(
        f"issuers/import/{name}".rstrip("/"),
        private_key=entry["private_key"],
        public_key=entry["public_key"],
        set_default=ca.is_default and not any(one.is_default for one in live),
    )


def pair_issuers(mounts: Mounts) -> None:
    """Let the snapshot's roles name their issuers by the live IDs. Raises VaultError."""
    live = list_cas(mounts.live, mounts.target.path) if mounts.is_live else []
    live_ids = {ca.public_key: ca.path.removeprefix("issuer/") for ca in live}
    for ca in list_cas(mounts.snapshot, mounts.source.path):
        if ca.public_key in live_ids:
            mounts.snapshot.issuer_ids[ca.path.removeprefix("issuer/")] = live_ids[ca.public_key]
