# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check a cluster that a recent run has recovered. Its cluster ID alone does not show that it still has the data."""

from __future__ import annotations

from ....base.errors import CustodesError
from ....report.model import Fix, OpenPoint
from ....vault_api.mounts.canaries import read_secrets
from ..engine.context import Context

_MAX_WAIT_SECONDS = 10.0
"""The cluster already serves requests, so the reads wait only for a standby that lags."""


def check_data(context: Context) -> None:
    """Read every canary on every node. Anything less is an open point."""
    if point := _find_open_point(context):
        context.report(point)
    else:
        context.say(["Nothing to do: every node still returns every canary."])


def _find_open_point(context: Context) -> OpenPoint | None:
    settings = context.settings
    unchecked = "Not checked: whether the cluster still serves the recovered data."
    if not settings.canaries:
        return OpenPoint(unchecked, Fix("List canary secrets in vault_recovery_canaries."))
    if not (settings.login or settings.shares):
        return OpenPoint(unchecked, Fix("Set vault_recovery_auth or vault_key_shares."))
    if problems := _list_problems(context):
        text = f"The cluster was not shown to serve the recovered data: {context.hide(' '.join(problems))}"
        return OpenPoint(text, Fix("If its data is wrong, set vault_recovery_confirm to the name of the cluster."))
    return None


def _list_problems(context: Context) -> list[str]:
    settings = context.settings
    timeout = min(settings.wait_timeout, _MAX_WAIT_SECONDS)
    try:
        reads = read_secrets(
            context.session, context.nodes, settings.canaries, settings.canary_namespace, timeout, compare=True
        )
    except CustodesError as error:
        return [str(error)]
    unreadable = [str(check.problem) for _node, check in reads.checks if not check.readable]
    return list(dict.fromkeys([*unreadable, *reads.stale_nodes]))
