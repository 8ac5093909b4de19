# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect the Raft data of Vault's pods, and write peers.json there.

The images of Vault and OpenBao have no Python, so this uses only programs that both BusyBox and coreutils have.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import IO, Any

from ....base.errors import KubectlError, QuorumError
from ....base.untrusted import DataError
from ....net.kubernetes_objects import get_field
from ....vault_api.pods.statefulset import StatefulSet
from ...node.raft_data import BACKUP_PREFIX, DATABASE, PARTIAL_SUFFIX, PEERS, SERVER_ENTRIES, find_peers
from ...node.raft_position import LOG, Position, find_applied, find_logged

COPY_TIMEOUT = 900.0
"""Seconds to read or to copy a database."""

_END = b"end of the database"
_ENTER = f"""
cd "$1"
entries() {{ ls -A | grep -Fx -e {" -e ".join(SERVER_ENTRIES)}; }}
"""
_INSPECT = f"""{_ENTER}
ls -A | sed 's/^/entry /'
[ -f {DATABASE} ] || exit 0
du -sk $(entries) | sed 's/^/size /'
if grep -q ":$(stat -c %i {DATABASE}) " /proc/locks; then echo locked; fi
"""
# Kubernetes cannot stop a single pod of a StatefulSet, so Vault runs during the copy. Without a leader, it writes only
# when it starts an election. The checksums show whether that happened.
_BACK_UP = f"""{_ENTER}
[ -d "$2" ] && exit 0
for attempt in 1 2 3 4 5; do
    rm -rf "$2{PARTIAL_SUFFIX}"
    mkdir -m 700 "$2{PARTIAL_SUFFIX}"
    cp -Rp $(entries) "$2{PARTIAL_SUFFIX}" || break
    if [ "$(sha256sum {DATABASE} raft/*.db)" = "$(cd "$2{PARTIAL_SUFFIX}" && sha256sum {DATABASE} raft/*.db)" ]; then
        sync
        exec mv "$2{PARTIAL_SUFFIX}" "$2"
    fi
    echo "The data changed during the copy." >&2
done
rm -rf "$2{PARTIAL_SUFFIX}"
exit 1
"""
_WRITE_PEERS = f'cd "$1"; umask 077; printf %s "$2" > {PEERS}.new; sync; mv {PEERS}.new {PEERS}'


def inspect_pods(statefulset: StatefulSet, path: str) -> list[dict[str, Any]]:
    """Return ``name``, ``url``, ``node_id`` and ``data`` of each pod. Raises KubectlError, QuorumError.

    ``data`` has the facts of `directory.inspect_data`, and ``has_volume``. If no command runs in the pod, it has
    ``unreachable``, the reason as ``msg``, and ``volume``. If a pod with a liveness probe has restarted and is not
    ready, ``probe_remedy`` has the commands that remove the probe.
    """
    data = {pod: _inspect_pod(statefulset, pod, path) for pod in statefulset.urls}
    # A log can be large, and is needed only for the comparison with the data of a stopped server.
    has_stopped_server = any(facts.get("applied") and not facts["in_use"] for facts in data.values())
    for pod, facts in data.items():
        if has_stopped_server and facts.get("in_use"):
            facts["logged"] = _read_logged(statefulset, pod, path)
        if _restarts_with_probe(statefulset, pod):
            facts["probe_remedy"] = _format_probe_remedy(statefulset)
    ids = _index_by_pod(max(data.values(), key=lambda facts: facts.get("index", 0)))
    missing = [pod for pod in ids if pod not in data and re.fullmatch(rf"{re.escape(statefulset.name)}-\d+", pod)]
    if stopped := [pod for pod in missing if statefulset.has_volume(pod)]:
        raise QuorumError(
            f"The Raft peers {', '.join(stopped)} are not lost: the StatefulSet {statefulset.name} is scaled down to "
            f"{len(data)}, and they still have their volumes. After a recovery, they could form a second cluster. "
            "Nothing was changed. Scale the StatefulSet up again, and unseal the pods."
        )
    return [
        {"name": pod, "url": url, "node_id": {**ids, **_index_by_pod(data[pod])}.get(pod, ""), "data": data[pod]}
        for pod, url in statefulset.urls.items()
    ]


def _restarts_with_probe(statefulset: StatefulSet, pod: str) -> bool:
    """The pod counts, and not the StatefulSet, whose changes reach only new pods."""
    found = statefulset.kubectl.get(f"pod/{pod}", schema=dict)
    containers = {one["name"]: one for one in get_field(found, "spec", "containers") or ()}
    statuses = {one["name"]: one for one in get_field(found, "status", "containerStatuses") or ()}
    status = statuses.get(statefulset.container, {})
    has_probe = "livenessProbe" in containers.get(statefulset.container, {})
    return has_probe and bool(status.get("restartCount")) and not status.get("ready")


def _format_probe_remedy(statefulset: StatefulSet) -> str:
    pod = {"containers": [{"name": statefulset.container, "livenessProbe": None}]}
    patch = json.dumps({"spec": {"template": {"spec": pod}}}, separators=(",", ":"))
    remove = statefulset.kubectl.build("patch", f"statefulset/{statefulset.name}", "--patch", patch)
    restart = statefulset.kubectl.build("delete", "pods", *statefulset.urls)
    return f"{shlex.join(remove)} && {shlex.join(restart)}"


def _index_by_pod(data: Mapping[str, Any]) -> dict[str, str]:
    """Return the node IDs, which are random by default. The address of a peer starts with the name of its pod."""
    return {re.split(r"[.:]", peer["address"])[0]: peer["id"] for peer in data.get("peers", [])}


def _inspect_pod(statefulset: StatefulSet, pod: str, path: str) -> dict[str, Any]:
    try:
        statefulset.execute(pod, "true")
    except KubectlError as error:
        volume = statefulset.describe_volume(pod)
        return {"unreachable": True, "msg": str(error), "has_volume": bool(volume), "volume": volume}
    try:
        lines = statefulset.execute(pod, _INSPECT, path)
        names = re.findall(r"(?m)^entry (.*)$", lines)
        index, peers, applied = read_database(statefulset, pod, path) if DATABASE in names else (0, [], None)
    except KubectlError as error:
        return {"msg": str(error), "volume": statefulset.describe_volume(pod)}
    return {
        "has_volume": True,
        "present": DATABASE in names,
        "in_use": "locked" in lines.splitlines(),
        "index": index,
        "peers": peers,
        "applied": applied,
        "logged": None,
        "data_bytes": 1024 * sum(map(int, re.findall(r"(?m)^size (\d{1,18})\s", lines))),
        "free_bytes": max(statefulset.read_free_bytes(pod, path), 0),
        "backups": sorted(name for name in names if re.fullmatch(rf"{BACKUP_PREFIX}\w+", name)),
    }


def read_database(statefulset: StatefulSet, pod: str, path: str) -> tuple[int, list[dict[str, Any]], Position | None]:
    """Return the result of `find_peers`, and the last applied entry. Raises KubectlError, QuorumError."""
    try:
        with _download(statefulset, pod, path, DATABASE) as file:
            return (*find_peers(file), find_applied(file))
    except DataError as error:
        raise KubectlError(
            f"Cannot read the copy of {DATABASE} from the pod {pod}: {error}. Run this again."
        ) from error


def _read_logged(statefulset: StatefulSet, pod: str, path: str) -> Position | None:
    """Return None if the log cannot be read, as with raft_wal. The pod then counts with its applied entries only."""
    with suppress(KubectlError, DataError), _download(statefulset, pod, path, LOG) as file:
        return find_logged(file)
    return None


@contextmanager
def _download(statefulset: StatefulSet, pod: str, path: str, name: str) -> Iterator[IO[bytes]]:
    """Yield a copy of a file in a pod's data directory. Raises KubectlError, QuorumError."""
    try:
        # Not through base/: the file has no name, so no other user can open it. Its secrets are encrypted.
        with tempfile.TemporaryFile() as file:
            script = f'cat "$1/{name}"; printf %s "$2"'
            statefulset.execute(pod, script, path, _END.decode(), output=file, timeout=COPY_TIMEOUT)
            # kubectl may end a long stream early and still succeed.
            file.seek(max(0, file.seek(0, os.SEEK_END) - len(_END)))
            if file.read() != _END:
                raise KubectlError(
                    f"The copy of {name} from the pod {pod} is incomplete. Check that TMPDIR on this host has free "
                    "space for twice the size of that file, and run this again."
                )
            yield file
    except OSError as error:
        raise QuorumError(f"Cannot copy {name} to a temporary file: {error.strerror}. Check TMPDIR.") from None


def recover_pods(statefulset: StatefulSet, plan: Mapping[str, Any], path: str, timestamp: str, timeout: float) -> str:
    """Copy the data of the survivors aside, write peers.json, and restart the survivors simultaneously.

    Args:
        plan: ``survivors``, ``peers`` and ``to_reset`` of `preflight.Plan`. The pods to reset only restart.

    Returns:
        The path of the copy in each pod.

    Raises:
        QuorumError: a step failed. The message states what was changed.
    """
    backup, pods = f"{BACKUP_PREFIX}{timestamp}", plan["survivors"]
    try:
        for pod in pods:
            statefulset.execute(pod, _BACK_UP, path, backup, timeout=COPY_TIMEOUT)
    except KubectlError as error:
        raise QuorumError(f"Cannot copy Vault's data to {path}/{backup}: {error} The data is unchanged.") from None
    try:
        for pod in pods:
            statefulset.execute(pod, _WRITE_PEERS, path, json.dumps(plan["peers"]))
        statefulset.recreate([*pods, *plan["to_reset"]], timeout)
    except KubectlError as error:
        raise QuorumError(
            f"Cannot create a cluster of {', '.join(pods)}: {error} These pods may have {path}/{PEERS}, which Vault "
            "applies at its next start. Fix the cause, and run this again to continue."
        ) from None
    return f"{path}/{backup}"
