# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether an update has outdated the copies of a kit. A newer collection or page does not."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..base.files import read_json
from .content import INVENTORY
from .location import MARKER
from .namespace import CHART, SECRET, VALUES

_VARIABLES = {
    "the store or its key": ("vault_recovery_store", "vault_escrow_stores"),
    "the logins": ("vault_recovery_auth", "vault_protect_test_auth", "vault_protect_spare_auth"),
    "the connection": ("vault_recovery_tls_server_name", "vault_recovery_resolve", "vault_recovery_kubernetes"),
    "the seal": ("vault_secrets_node",),
    "the failover command": ("vault_failover_command",),
}


def take_fingerprint(path: Path, variables: Mapping[str, Any]) -> dict[str, str]:
    """Return a digest of each part that a recovery depends on, by its description. Raises FileError."""
    written = read_json(path / MARKER)["files"]
    parts = {
        **{subject: [variables.get(name) for name in names] for subject, names in _VARIABLES.items()},
        "the nodes": written.get(INVENTORY),
        "the CA": {name: digest for name, digest in written.items() if name.endswith(".pem")},
        "the saved servers": written.get("servers.json"),
        "the Helm release": [written.get(CHART), written.get(VALUES)],
        "the Secret of the CronJob": written.get(SECRET),
    }
    texts = {subject: json.dumps(part, sort_keys=True, default=str) for subject, part in parts.items()}
    return {subject: hashlib.sha256(text.encode()).hexdigest() for subject, text in texts.items()}


def advise(before: Mapping[str, str], after: Mapping[str, str]) -> list[str]:
    """Return what the user must do about the copies. `before` is empty for a new kit."""
    if not before:
        return ["Keep a copy of the kit outside of Vault, and its password in another place."]
    changed = ", ".join(subject for subject in after if before[subject] != after[subject])
    return [f"Replace your copies of the kit, because this run has changed {changed}."] if changed else []
