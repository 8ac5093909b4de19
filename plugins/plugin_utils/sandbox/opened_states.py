# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare states that key shares open. The cores run in this process, so no value passes through Ansible."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.disk.paths import make_directory
from ...module_utils.base.door.marks import Private, on_controller
from ...module_utils.base.errors import ConfigError
from ...module_utils.base.text import escape_result
from ...module_utils.vault.catalog.escrows import locate_escrow
from ...module_utils.vault.catalog.fetch import FetchResult
from ...module_utils.vault.catalog.request import Request
from ...module_utils.vault.intrusion import job
from ...module_utils.vault.intrusion.rows import Period
from ...module_utils.vault.lost_window.sources import build_sources
from ...module_utils.vault.objects import opened_diff
from ...module_utils.vault.objects.secrets_compare import Selection
from ...module_utils.vault.objects.single_secrets import describe_diff
from ...module_utils.vault.sandbox.workspace import get_default_directory, workspace
from ...module_utils.vault.state.download import download
from ...module_utils.vault.state.expected_shares import ExpectedShares, find_expected_shares
from ...module_utils.vault.state.opening import KeyHolders
from ...module_utils.vault.stores import open_store
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.login.key_shares import parse_key_shares
from ..ansible_core import Result
from ..door.task import Task
from ..terminal.reports import conclude
from ..terminal.share_questions import ask_key_shares
from .operations import find_sources, settle_diff

Options = dict[str, Any]


@on_controller
def list_open_rows(
    task: Task,
    stores: Private[list[StoreSpec]],
    node: Private[Options],
    period: str,
    newest: str,
    close: list[str],
    reason: str,
    has_keys: bool,
    audit_sources: Private[list[Options]],
) -> Result:
    """Show what an intrusion has left open, and end the job. It fails while a row is open."""
    if not stores:
        raise ConfigError("Cannot review an intrusion: run this in a recovery kit, or set vault_store.")
    holders, parsed = _find_holders(stores, node), Period.parse(period)
    name = "-".join(filter(None, ["vault-intrusion", str(parsed).replace(":", ""), *holders.namespace.split("/")]))
    review = job.Review(
        stores=[*map(open_store, stores)],
        period=parsed,
        newest=Request.parse(newest),
        directory=Path(controller_path(name)),
        has_keys=has_keys,
        close=[pattern.strip() for text in close for pattern in text.split(",") if pattern.strip()],
        reason=reason,
        audit_sources=build_sources(audit_sources),
    )
    with workspace(_get_work_directory(node)) as work:
        return conclude(job.run(review, holders, work, check_mode=task.check_mode))


@on_controller
def diff_objects(options: Private[Options], node: Private[Options]) -> Result:
    """List the objects that differ between two snapshots. The result is ``needs_node`` if no key shares open them."""
    given = settle_diff(options)
    sources = find_sources(given)
    has_only_login = node.get("restored_role_id") and not node.get("key_shares")
    expected = (find_expected_shares(stores, state, [*map(locate_escrow, stores)]) for stores, state in sources)
    if not all(one.is_shamir or (one.key_checks and not has_only_login) for one in expected):
        return {"changed": False, "needs_node": True}
    holders = _find_holders([store for stores, _state in sources for store in stores], node)
    with workspace(_get_work_directory(node)) as work, ExitStack() as stack:
        snapshots = []
        for number, (stores, state) in enumerate(sources):
            make_directory(work / str(number))
            snapshots.append(download([*map(open_store, stores)], state, work / str(number)))
        old, new = (holders.open(stack, snapshot) for snapshot in snapshots)
        selection = Selection(given["paths"])
        return dict(escape_result(describe_diff(snapshots, opened_diff.compare(old, new, selection), selection)))


def _find_holders(stores: Sequence[StoreSpec], node: Options) -> KeyHolders:
    def ask(snapshot: FetchResult, expected: ExpectedShares) -> list[str]:
        Display().display(f"Opening {snapshot.title}.")
        return ask_key_shares(expected)

    shares = parse_key_shares(node["key_shares"]) if node.get("key_shares") else []
    namespace = node.get("namespace") or read_option(os.environ, "namespace") or ""
    return KeyHolders([*map(locate_escrow, stores)], shares, ask, namespace)


def _get_work_directory(node: Options) -> Path:
    return Path(controller_path(node["work_directory"])) if node.get("work_directory") else get_default_directory()
