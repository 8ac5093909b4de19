# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove the newest snapshot with the key shares of a Shamir seal, or with the seal of a pod.

With a directory as the store, the snapshot passes through the controller's memory.
"""

from __future__ import annotations

import os
import platform
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple, Optional, Protocol

from ....base.disk.paths import make_directory
from ....base.errors import CustodesError
from ....vault_api.own_objects import AUTH_MOUNT, CANARY
from ....vault_api.products import OPENBAO
from ...catalog.history import EMPTY, History, judge_newest, read_history
from ...catalog.trials.evidence import write_record
from ...catalog.trials.restore_tests import PASSED
from ...proof import restore_test
from ...sandbox.node_options import NodeOptions
from ...sandbox.workspace import get_default_directory, temporary_directory
from ...stores import open_store
from ...stores.base import EVIDENCE, MANIFEST_SUFFIX, get_restore_test_name
from ..host import Facts


class Node(Protocol):
    """The host that took the snapshot. Each method raises ProtectionError."""

    def read_history(self, directory: str) -> Optional[History]:
        """Return the history of a directory on the host."""

    def fetch(self, path: str, dest: Path, *, as_root: bool) -> None:
        """Copy a file of the host to the controller."""

    def put(self, source: Path, path: str) -> None:
        """Copy a file to the host, for the owner of its directory."""


class Verdict(NamedTuple):
    """The result for people. `has_failed` is True only if a restore was tried, which gives the `remarks`."""

    text: str
    is_proven: bool = False
    has_failed: bool = False
    remarks: Sequence[Mapping[str, str]] = ()


def find_obstacle(product: Optional[str], node: Optional[Facts]) -> str:
    """Return what the controller lacks besides a sandbox, or "". `node` could supply the program."""
    name, machine = "bao" if product == OPENBAO else "vault", f"{platform.system()} {platform.machine()}"
    if shutil.which(name) or (node and node["server"].get("program") and node["machine"] == machine):
        return ""
    reason = f", and the nodes run {node['machine']}, not {machine}" if node and node["machine"] != machine else ""
    return f"the controller needs the program {name} in its PATH{reason}"


def prove(
    request: Mapping[str, Any], node: Optional[Node], environ: Mapping[str, str], lent: Optional[NodeOptions] = None
) -> Verdict:
    """Return the verdict. Restore the newest snapshot if the `request` from `prepare` has key shares.

    `node` is None on a host that has the store and the program itself. `lent` has the program and the seal of a pod.
    """
    store = request["store"]
    try:
        if node and store["type"] == "filesystem":
            history = node.read_history(store["path"])
        else:
            history = read_history(open_store(store))
    except CustodesError as error:
        reader = "the controller" if node else request["host"]
        return Verdict(f"Not proven: {reader} cannot read the store. {error}")
    standing = judge_newest(history or EMPTY, request["logins_since"])
    if standing.proof and not request.get("again"):
        name = standing.proof["snapshot"]["name"]
        return Verdict(f"Proven by an earlier restore test: {name} was restored on an isolated node.", is_proven=True)
    if not request["key_shares"] and not lent:
        missing = request["missing"] or "no new restore test has passed"
        return Verdict(f"Not proven: {missing}. {standing.describe_failure()}".rstrip())
    if not history or history["newest_at"] < request["logins_since"]:
        return Verdict("Not proven: the store has no snapshot that is newer than the logins. Run this again.")
    try:
        make_directory(get_default_directory())
        with temporary_directory(get_default_directory()) as directory:
            report = _restore(request, node, history, directory, environ, lent)
    except (CustodesError, OSError) as error:
        return Verdict(f"Not proven: {error}")
    if report["result"] != PASSED:
        return Verdict(f"Not proven: {report['problem']}", has_failed=True)
    place = "" if node else f" on {request['host']}"
    text = f"Proven: {report['snapshot']} was restored on an isolated node{place} in {report['seconds']} s."
    if not node:
        text += " That host has read the store with the agent's access, so the kit's own access is not proven."
    return Verdict(text, is_proven=True, remarks=report["remarks"])


def _restore(
    request: Mapping[str, Any],
    node: Optional[Node],
    history: History,
    directory: Path,
    environ: Mapping[str, str],
    lent: Optional[NodeOptions],
) -> restore_test.Report:
    store, login, copy = request["store"], request["login"], directory / "store"
    name = history["newest"]
    is_remote = node is not None and store["type"] == "filesystem"
    stores = [open_store({**store, "path": str(copy)} if is_remote else store)]
    if node and is_remote:
        make_directory(copy)
        for file in (name, name + MANIFEST_SUFFIX):
            node.fetch(f"{store['path']}/{file}", copy / file, as_root=True)
        write_record(stores[0], sorted(history["trials"], key=lambda trial: trial["ended_at"]))
    options = replace(
        lent or NodeOptions(vault_binary=_find_program(request["programs"], node, directory)),
        key_shares=request["key_shares"],
        restored_role_id=login["role_id"],
        restored_secret_id=login["secret_id"],
        restored_mount_point=AUTH_MOUNT,
    )
    settings = restore_test.Settings(stores, options, [CANARY], 100, directory / "state", None)
    report = restore_test.run(settings, environ, must_start=not lent, is_scheduled=False)
    for result in (get_restore_test_name(name) + MANIFEST_SUFFIX, EVIDENCE + MANIFEST_SUFFIX):
        if node and is_remote and (copy / result).exists():
            node.put(copy / result, f"{store['path']}/{result}")
    return report


def _find_program(programs: Sequence[str], node: Optional[Node], directory: Path) -> str:
    """Return a copy of the node's program, or the controller's. `programs` has the path of the first, and a name."""
    remote, local = programs
    if not remote or not node:
        return local
    node.fetch(remote, directory / "server", as_root=False)
    # Not through base/: the directory is private to this run.
    os.chmod(directory / "server", 0o700)
    return str(directory / "server")
