# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start an isolated node with the state that a recovery would choose, with or without the seal key."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from ..base.errors import RestoredNodeError
from ..catalog.fetch import FetchResult
from ..recovery.engine.context import Context, Terminal
from ..recovery.engine.journal import Journal
from ..recovery.engine.run import Run
from ..recovery.engine.settings import Settings
from ..recovery.restore import escrow_steps
from ..recovery.restore.snapshot_choice import find_snapshot, make_downloads
from ..snapshot.passport import get_passport
from ..vault.configuration import Configuration
from .node import Restored, restored_node
from .node_options import NodeOptions
from .workspace import remove_directory


def download_state(settings: Settings, work: Path, terminal: Terminal) -> tuple[Context, FetchResult]:
    """Return a recovery without nodes and without a stored journal, and its choice. Raises CustodesError."""
    journal = Journal(work, {}, writes=False)
    journal.put(Run(nodes=[], hosts={}, holder={}))
    context = Context(settings, journal, terminal)
    context.say([f"Downloading the snapshot {settings.snapshot}."])
    wanted = find_snapshot(context)
    context.state["chosen"] = wanted.to_dict()
    for warning in filter(None, (*wanted.list_warnings(), wanted.tampering, wanted.rekey)):
        context.warn(warning)
    return context, wanted


def start_node(
    stack: ExitStack,
    context: Context,
    wanted: FetchResult,
    node: NodeOptions,
    environ: Mapping[str, str],
    add_seal_secret: Callable[[NodeOptions], NodeOptions],
) -> Restored:
    """Return a node that ends with `stack`. Raises CustodesError.

    The escrow comes before the KMS, whose credentials may be among the secrets that the operator lacks.
    """
    context.settings = replace(context.settings, key_shares=list(node.key_shares))
    seal_type = get_passport(wanted.to_dict())["seal_type"]
    if seal_type == "shamir":
        return stack.enter_context(restored_node(_without_kms(node), wanted, {}))
    has_escrow = bool(node.key_shares) and escrow_steps.is_opened(context, wanted)
    if not has_escrow and not context.settings.seal_lost:
        context.say([f"Using the {seal_type} seal. If its key is lost, add -e vault_recovery_seal_lost=true."])
        try:
            return stack.enter_context(restored_node(add_seal_secret(node), wanted, environ))
        except RestoredNodeError as error:
            if not node.key_shares:
                raise
            context.warn(str(error))
        # The node has left its data there, and may have consumed the file.
        remove_directory(make_downloads(context))
        wanted = find_snapshot(context)
    opened = escrow_steps.open_with_escrow(context, wanted)
    return stack.enter_context(restored_node(_without_kms(node), opened, {}))


def _without_kms(node: NodeOptions) -> NodeOptions:
    has_kms_plugin = Configuration.parse(node.extra_config).kms_plugins
    return replace(node, allowed_hosts=(), extra_config="" if has_kms_plugin else node.extra_config)
