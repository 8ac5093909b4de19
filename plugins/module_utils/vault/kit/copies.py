# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say which content a copy of a kit has, and when a copy can no longer fetch the newest one."""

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
from ..catalog.kit_content import Revision
from ..snapshot.authentication import SINCE_OPTION
from ..stores.credentials import CREDENTIALS
from .content import read_certificates
from .location import MARKER
from .stores import list_stores


class Edition(NamedTuple):
    """One copy of a kit, as far as it is known without its password.

    Attributes:
        revisions: see `MARKER`.
        rpo: vault_rpo in seconds, or 0.
        stores: the labels of its stores.
        problem: why this run could not give the copy a content that it needs, or "".
    """

    cluster_id: str
    revisions: list[str]
    rpo: int
    stores: list[str]
    problem: str = ""

    @property
    def revision(self) -> Revision | None:
        """The name of its content. A kit from before 3.0.0 has none."""
        return Revision.parse(self.revisions[-1]) if self.revisions else None

    def describe(self) -> dict[str, object]:
        """Return its fields of the record in a store. A copy from before 3.0.0 is old only if a part differs."""
        revision = self.revisions[-1] if self.revisions else ""
        return {"revision": revision, "parts": {"secrets": revision} if self.revision else {}, "rpo": self.rpo}


def describe_edition(path: Path, variables: Mapping[str, Any]) -> Edition:
    """Return the edition. `variables` have no secrets, and are empty for a kit of format 1. Raises FileError."""
    marker = sanitize(read_json(path / MARKER), {"cluster_id": str, "revisions": [str]})
    rpo, labels = 0, []
    # The user may have put a template there.
    with suppress(ConfigError, StoreError):
        labels = [store.label for store in list_stores(variables)]
        rpo = int(Objective.read(variables.get("vault_recovery_rpo")).seconds or 0)
    return Edition(marker["cluster_id"], marker["revisions"], rpo, labels)


def fingerprint(variables: Mapping[str, Any], key: str) -> dict[str, str]:
    """Return a digest of each thing with which a copy fetches the content, by its subject. Raises CustodesError."""
    places, keys = {}, {}
    for store in list_stores(variables):
        place = dict(store.for_record().without([*CREDENTIALS, SINCE_OPTION]))
        if ca_file := place.get("ca_cert"):
            place["ca_cert"] = read_certificates(Path(ca_file)).decode() if Path(ca_file).exists() else ""
        places[store.label], keys[store.label] = place, store.key
    parts = {"the stores": places, "the keys that read the stores": keys, "the kit's own key": key}
    return {name: hashlib.sha256(json.dumps(part, sort_keys=True).encode()).hexdigest() for name, part in parts.items()}


def advise(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Return what the user must do about the copies. The arguments are from `fingerprint`, or {} without a kit."""
    if not before:
        return ["Keep a copy of the kit outside of Vault, and its password in another place."]
    changed = " and ".join(name for name in after if before[name] != after[name])
    return [f"Replace your copies of the kit, because this run has changed {changed}."] if changed else []
