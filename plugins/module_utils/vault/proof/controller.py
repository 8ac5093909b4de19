# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that the operator's own machine reads the store, and a secret in it, without any server."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...base.disk.paths import make_directory
from ...base.errors import CustodesError, RestoredNodeError
from ...report.model import Remark
from ...vault_api.own_objects import CANARY
from ..catalog.fetch import FetchResult
from ..catalog.request import LATEST
from ..catalog.trials.proven import ESCROW, SHARES
from ..objects.rescue_sources import FileSource
from ..objects.rescue_state import Opener, download_state
from ..recovery.engine.context import Context, Terminal
from ..recovery.engine.procedure_options import RestoreOptions
from ..sandbox.node_options import NodeOptions
from ..sandbox.workspace import temporary_directory
from .bench import Request
from .checks import FAILED, NOT_TESTED, PROVEN, Check

_ID, _TITLE = "controller", "This machine reads a secret alone"


def check_controller(request: Request, record: Mapping[str, Any]) -> dict[str, str]:
    """Return one more check for the record of a proof, which may have run on a node with that node's role."""
    results = {check["id"]: check["result"] for check in record["checks"]}
    has_keys = results[SHARES] == results.get(ESCROW, PROVEN) == PROVEN
    try:
        make_directory(request.node.directory)
        with temporary_directory(request.node.directory) as work:
            check = _read(request, work, has_keys=has_keys)
    except (CustodesError, OSError) as error:
        check = Check(FAILED, f"A recovery from this machine would fail. {error}")
    return {"id": _ID, "title": _TITLE, **check._asdict()}


def _read(request: Request, work: Path, *, has_keys: bool) -> Check:
    remarks: list[Remark] = []
    settings = replace(request.recovery, snapshot=LATEST, procedure=RestoreOptions(seal_lost=True))
    context, wanted = download_state(settings, work, Terminal(lambda _line: None, remarks.append))
    downloaded = f"It has downloaded the snapshot from {wanted.copy.store.label}."
    if not has_keys:
        return Check(NOT_TESTED, f"{downloaded} A secret needs the right key shares, and with auto-unseal an escrow.")
    remarks.clear()
    try:
        path = _find_canary(request, context, wanted)
    except RestoredNodeError:
        return Check(NOT_TESTED, " ".join([downloaded, *map(str, remarks)]))
    if not path:
        return Check(NOT_TESTED, f"{downloaded} The key shares open it, but no KV mount has a secret.")
    return Check(PROVEN, f"{downloaded} The key shares have opened {path} without a server.")


def _find_canary(request: Request, context: Context, wanted: FetchResult) -> str:
    """Return the first canary that has a value, or else words for another secret, or ""."""
    recovery = request.recovery
    paths = [*(path.strip("/") for path in recovery.canaries), CANARY]
    node = replace(request.node, key_shares=request.key_shares, namespace=recovery.canary_namespace or "")
    with ExitStack() as stack:
        source = Opener(stack, context, paths, node, {}, {}, _refuse_node, _refuse_node).open(wanted)
    if canaries := [found.path for path in paths for found in source.find(path) if found.value is not None]:
        return canaries[0]
    mount = source.find_any() if isinstance(source, FileSource) else ""
    return mount and f"a secret in {mount}"


def _refuse_node(_node: NodeOptions) -> NodeOptions:
    raise RestoredNodeError("This check starts no node.")
