# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe what tells the copies of a kit apart. A newer collection or page does not outdate a copy."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import read_json
from ...base.errors import ConfigError, StoreError
from ...base.untrusted import sanitize
from ..backup.objective import Objective
from .content import INVENTORY, VARIABLES
from .location import MARKER
from .namespace import CHART, SECRET, VALUES, recall_namespace
from .servers import FILE, recall_servers
from .stores import list_stores

SUBJECTS = {
    "stores": "the stores or their options",
    "rpo": "vault_rpo",
    "ca": "the CA",
    "nodes": "the nodes",
    "servers": "the saved servers",
    "secrets": "the encrypted logins or keys",
    "connection": "the connection",
    "seal": "the seal",
    "agent": "the settings of the backups",
    "release": "the Helm release",
    "cronjob": "the Secret of the CronJob",
}
"""The parts of a kit that a recovery depends on. The record in a store has these names."""
_VARIABLES = {
    "stores": ("vault_recovery_store", "vault_escrow_stores"),
    "connection": ("vault_recovery_tls_server_name", "vault_recovery_resolve", "vault_recovery_kubernetes"),
    "seal": ("vault_secrets_node",),
    "agent": ("vault_protect_agent", "vault_protect_store"),
}
_FILES = {
    "nodes": (INVENTORY,),
    "servers": (FILE,),
    "secrets": (VARIABLES,),
    "release": (CHART, VALUES),
    "cronjob": (SECRET,),
}
_MAX_REVISIONS = 200


class Edition(NamedTuple):
    """One copy of a kit, as far as it is known without its password.

    Attributes:
        revisions: see `MARKER`. They order two copies without a clock.
        parts: a digest of each known subject. Only the ciphertext of a secret is hashed, so no guess can be tested.
        rpo: vault_rpo in seconds, or 0.
        stores: the labels of its stores.
        versions, node_ids: those of its servers.
    """

    cluster_id: str
    revisions: list[str]
    parts: dict[str, str]
    rpo: int
    stores: list[str]
    versions: list[str]
    node_ids: list[str]

    def describe(self) -> dict[str, object]:
        """Return its fields of the record in a store."""
        return {"revision": self.revisions[-1] if self.revisions else "", "parts": self.parts, "rpo": self.rpo}


def describe_edition(path: Path, variables: Mapping[str, Any], node_ids: list[str]) -> Edition:
    """Return the edition. `variables` have no secrets, and are empty for a kit of format 1. Raises FileError."""
    marker = sanitize(read_json(path / MARKER), {"cluster_id": str, "revisions": [str], "files": {str: str}})
    written = marker["files"]
    parts: dict[str, object] = {part: list(map(written.get, names)) for part, names in _FILES.items()}
    parts["ca"] = {name: digest for name, digest in written.items() if name.endswith(".pem")}
    rpo, labels = 0, []
    if variables:
        parts.update({part: list(map(variables.get, names)) for part, names in _VARIABLES.items()})
        # The user may have put a template there.
        with suppress(ConfigError, StoreError):
            labels = [store.label for store in list_stores(variables)]
            rpo = parts["rpo"] = int(Objective.read(variables.get("vault_recovery_rpo")).seconds or 0)
    digests = {name: _digest(part) for name, part in parts.items()}
    return Edition(marker["cluster_id"], marker["revisions"], digests, rpo, labels, _list_versions(path), node_ids)


def _list_versions(path: Path) -> list[str]:
    if pods := recall_namespace(path):
        return [pods.version] if pods.version else []
    return sorted({server["version"] for server in recall_servers(path).servers.values()})


def extend_revisions(marker: Mapping[str, Any], digests: Mapping[str, str]) -> list[str]:
    """Return the revisions of a kit after an update that leaves files with these digests."""
    revisions: list[str] = sanitize(marker.get("revisions"), [str])
    if digests != marker.get("files") or not revisions:
        revisions.append(_digest([revisions, digests]))
    return revisions[-_MAX_REVISIONS:]


def _digest(value: object) -> str:
    return hashlib.sha256(json.dumps(value, sort_keys=True, default=str).encode()).hexdigest()[:16]


def list_changed(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Return the names of the parts that both editions know, and in which they differ."""
    known = [name for name in SUBJECTS if name in before and name in after]
    return [name for name in known if before[name] != after[name]]


def advise(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Return what the user must do about the copies. `before` is empty for a new kit."""
    if not before:
        return ["Keep a copy of the kit outside of Vault, and its password in another place."]
    changed = ", ".join(SUBJECTS[name] for name in list_changed(before, after))
    return [f"Replace your copies of the kit, because this run has changed {changed}."] if changed else []
