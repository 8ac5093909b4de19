# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock and check a cluster whose nodes are pods. The results have the same form as the results for hosts."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ....base.errors import KubectlError
from ....base.untrusted import DataError, load_json
from ....net.kubectl import Kubectl
from ....vault_api.pods.statefulset import StatefulSet
from ...node.checks import MAX_AUDIT_DEVICES, STREAMS

_SUFFIX, _HOLDER = "-recovery", "security-dr.custodes/recovery"
_LEASE = {"metadata": {"annotations": {str: str}}, "spec": {"holderIdentity": str}}
_CHECK_FILE = """
if [ -d "$1" ]; then echo "$1 is a directory"
elif [ ! -d "${1%/*}/" ]; then echo "${1%/*} does not exist in the pod"
elif [ -e "$1" ]; then [ -w "$1" ] || echo "the server cannot write to $1"
elif [ ! -w "${1%/*}/" ]; then echo "the server cannot write to ${1%/*}"
fi
"""


def lock_pods(
    statefulset: StatefulSet, holder: Mapping[str, Any], force_unlock: str, *, writes: bool
) -> list[dict[str, Any]]:
    """Lock the cluster with a Lease, which survives a restart of the pods. Raises KubectlError.

    Args:
        holder: this recovery, with its ``id``. It can acquire its own lock again.
        force_unlock: ID of another recovery that is no longer running. Its lock is removed first.
        writes: False for check mode.

    Returns:
        For each pod, the fields that `lock_node` returns for a host.
    """
    name = f"{statefulset.name}{_SUFFIX}"
    if writes and force_unlock:
        release_lease(statefulset.kubectl, statefulset.name, force_unlock)
    other = _create_lease(statefulset, holder, writes=writes)
    if other and (other["id"] == holder["id"] or (not writes and other["id"] == force_unlock)):
        other = None
    lock = {"path": f"the Lease {statefulset.kubectl.namespace}/{name}", "locked": not other, "other_holder": other}
    return [
        {**lock, "item": pod, "free_bytes": statefulset.read_free_bytes(pod, statefulset.data_path)}
        for pod in statefulset.urls
    ]


def _create_lease(statefulset: StatefulSet, holder: Mapping[str, Any], *, writes: bool) -> Optional[dict[str, Any]]:
    """Return the holder if the Lease already exists."""
    metadata = {"name": f"{statefulset.name}{_SUFFIX}", "annotations": {_HOLDER: json.dumps(holder)}}
    lease = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata}
    try:
        # The API server lets only one of two simultaneous recoveries create the Lease.
        statefulset.kubectl.run(
            *("create", "--filename=-", "--validate=false", f"--dry-run={'none' if writes else 'server'}"),
            stdin=json.dumps({**lease, "spec": {"holderIdentity": holder["id"]}}),
        )
    except KubectlError as error:
        if error.reason != "AlreadyExists":
            raise
        return _read_holder(statefulset.kubectl, statefulset.name)
    return None


def _read_holder(kubectl: Kubectl, name: str) -> dict[str, Any]:
    lease = kubectl.get(f"lease/{name}{_SUFFIX}", schema=_LEASE) or {}
    details = {}
    with suppress(DataError):
        details = load_json(((lease.get("metadata") or {}).get("annotations") or {}).get(_HOLDER, ""), dict)
    identity = (lease.get("spec") or {}).get("holderIdentity") or ""
    # The operator must be able to name any holder in force_unlock.
    return {**details, "id": identity if re.fullmatch(r"[\w.-]{1,64}", identity) else "unknown"}


def release_lease(kubectl: Kubectl, name: str, lock_id: str) -> None:
    """Remove the lock of the StatefulSet `name`, even a missing one, if this recovery holds it. Raises KubectlError."""
    if _read_holder(kubectl, name)["id"] == lock_id:
        kubectl.run("delete", f"lease/{name}{_SUFFIX}", "--wait=false", "--ignore-not-found")


def list_log_commands(statefulset: StatefulSet) -> dict[str, str]:
    """Return the command that prints the server's log, by pod."""
    logs = ("logs", f"--container={statefulset.container}", "--tail=5000")
    return {pod: shlex.join(statefulset.kubectl.command(*logs, pod)) for pod in statefulset.urls}


def check_pods(statefulset: StatefulSet, dependencies: Mapping[str, Sequence[Any]]) -> list[dict[str, Any]]:
    """Return the result of `node_checks.check_node` for each pod. Only file audit devices are checked."""

    def check(pod: str, device: Mapping[str, str]) -> Optional[str]:
        path = device["file_path"] if device["type"] == "file" else ""
        if path.lower() in STREAMS:
            return ""
        is_valid = path.startswith("/") and path.isprintable()
        return statefulset.execute(pod, _CHECK_FILE, path).strip()[:500] if is_valid else None

    results: list[dict[str, Any]] = []
    for pod in statefulset.urls:
        try:
            devices = [check(pod, device) for device in dependencies["audit_devices"][:MAX_AUDIT_DEVICES]]
            results.append({"item": pod, "audit_devices": devices, "plugins": [], "creatable_directories": []})
        except KubectlError as error:
            results.append({"item": pod, "msg": str(error)})
    return results
