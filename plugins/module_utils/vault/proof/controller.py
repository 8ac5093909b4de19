# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that the operator's own machine reads the store, and a secret in it, without any server."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...base.disk.paths import make_directory
from ...base.errors import CustodesError, RestoredNodeError
from ...vault_api.own_objects import CANARY
from ..catalog.request import NEWEST
from ..catalog.trials.proven import ESCROW, SHARES
from ..objects.rescue_sources import FileSource, Source
from ..objects.rescue_state import Opener
from ..recovery.restore.snapshot_choice import describe_downloads
from ..sandbox.node_options import NodeOptions
from ..sandbox.workspace import temporary_directory
from ..stores import open_store
from .bench import Request
from .checks import FAILED, NOT_TESTED, PROVEN, Check

_ID, _TITLE = "controller", "This machine reads a secret alone"


def check_controller(request: Request, record: Mapping[str, Any]) -> dict[str, str]:
    """Return one more check for the record of a proof, which may have run on a node with that node's role."""
    results = {check["id"]: check["result"] for check in record["checks"]}
    has_keys = results[SHARES] == results.get(ESCROW, PROVEN) == PROVEN
    try:
        make_directory(request.node.directory)
        with temporary_directory(request.node.directory) as work, ExitStack() as stack:
            check = _read(stack, request, work / "state", has_keys=has_keys)
    except (CustodesError, OSError) as error:
        check = Check(FAILED, f"A recovery from this machine would fail. {error}")
    return {"id": _ID, "title": _TITLE, **check._asdict()}


def _read(stack: ExitStack, request: Request, directory: Path, *, has_keys: bool) -> Check:
    recovery, notes = request.recovery, list[str]()
    paths = [*(path.strip("/") for path in recovery.canaries), CANARY]
    downloads = replace(describe_downloads(recovery, [*map(open_store, recovery.stores)], directory), note=notes.append)
    escrow_stores = recovery.list_escrow_stores(recovery.stores)
    opener = Opener(stack, downloads, recovery.stores, escrow_stores, NEWEST, paths, True, _refuse_node)
    downloaded = f"It has downloaded the snapshot from {opener.wanted.copy.store.label}."
    if not has_keys:
        return Check(NOT_TESTED, f"{downloaded} A secret needs the right key shares, and with auto-unseal an escrow.")
    notes.clear()
    try:
        source = opener.open(NodeOptions(request.key_shares, namespace=recovery.canary_namespace), {}, {})
    except RestoredNodeError:
        return Check(NOT_TESTED, " ".join([downloaded, *notes]))
    if path := _find_canary(source, paths):
        return Check(PROVEN, f"{downloaded} The key shares have opened {path} without a server.")
    return Check(NOT_TESTED, f"{downloaded} The key shares open it, but no KV mount has a secret.")


def _find_canary(source: Source, paths: Sequence[str]) -> str:
    """Return the first canary that has a value, or else words for another secret, or ""."""
    if canaries := [found.path for path in paths for found in source.find(path) if found.value is not None]:
        return canaries[0]
    mount = source.find_any() if isinstance(source, FileSource) else ""
    return mount and f"a secret in {mount}"


def _refuse_node(_node: NodeOptions) -> NodeOptions:
    raise RestoredNodeError("This check starts no node.")
