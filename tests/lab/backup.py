# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Back up and rekey a cluster, with the policies that the documentation recommends."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import hvac
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report, run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.approle import snapshot_policy

from .playbook import ROOT
from .processes import LabError

RECOVERY_ROLE = "auth/approle/role/recovery"


def documented_recovery_policy() -> str:
    """Return the policy in the role's README, with access to the lab's canaries."""
    blocks = re.findall(r"```hcl\n(.*?)```", (ROOT / "roles/vault_recovery/README.md").read_text(), re.DOTALL)
    return "".join(blocks) + 'path "kv1/dr/*" { capabilities = ["read"] }'


def back_up(admin: hvac.Client, ca_file: Path, directory: Path, **destination: Any) -> Report:
    """Run the nightly job with its least-privilege policy. It writes snapshots/ and metrics.prom in `directory`."""
    admin.sys.create_or_update_policy("backup", snapshot_policy(RECOVERY_ROLE))
    token = admin.auth.token.create(policies=["backup"], no_default_policy=True)["auth"]["client_token"]
    config = {
        "vault": {"url": admin.url, "ca_cert": str(ca_file), "token": token, "proxies": {}},
        "destinations": [{"type": "filesystem", "path": str(directory / "snapshots"), **destination}],
        "state_directory": str(directory / "state"),
        "metrics_file": str(directory / "metrics.prom"),
        "recovery_role": RECOVERY_ROLE,
    }
    report = run_job(config, {})
    if not report.snapshot or report.snapshot["dependencies"]["unreadable"]:
        raise LabError(f"The backup is incomplete: {report}")
    return report


def rekey(admin: hvac.Client, keys: Sequence[str], is_openbao: bool, shares: int = 3, threshold: int = 2) -> list[str]:
    """Replace the unseal or recovery key shares, and return the new ones. It takes two of `keys`."""
    paths = ("sys/rotate/root", "sys/rotate/recovery") if is_openbao else ("sys/rekey", "sys/rekey-recovery-key")
    path = paths[admin.seal_status["recovery_seal"]]
    attempt = admin.write(f"{path}/init", secret_shares=shares, secret_threshold=threshold)
    results = [admin.write(f"{path}/update", key=key, nonce=attempt.get("data", attempt)["nonce"]) for key in keys[:2]]
    return list(results[-1].get("data", results[-1])["keys_base64"])
