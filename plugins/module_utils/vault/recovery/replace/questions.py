# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The questions of a replacement, and their answers."""

from __future__ import annotations

import os

from ....base.errors import RecoveryError
from ....pki.own_pki import list_sign_paths
from ....report.risks import Risk
from ....vault_api.login.own_token import find_own_token
from ...node.new_host.blank_host import HostState
from ..engine.context import Context
from ..engine.procedure_options import ReplaceOptions
from ..engine.run import Question
from ..rebuild import questions
from ..rebuild.clients import get_address
from ..rebuild.progress import RebuildRun
from .progress import ReplaceRun

REMOVE_PEER = "sys/storage/raft/remove-peer"
_TOKEN = "administrator"  # noqa: S105 - the name of a question


def check_consent(context: Context) -> None:
    """Raise RiskError unless the operator agrees to the plan, or a variable names each peer that the plan removes."""
    progress = context.journal.get(ReplaceRun)
    named = {name.strip() for name in context.settings.get(ReplaceOptions).confirm}
    expected = list(progress.lost) or [progress.host]
    has_begun = context.journal.get(RebuildRun).reports[progress.host]["survey"]["state"] == HostState.BUILDING.value
    # The same command must continue a run that has already removed its peers.
    only_continues = named and has_begun and not progress.lost
    if named.issuperset(expected) or only_continues:
        return
    text = f"The run makes {progress.host} a voter, and removes {', '.join(progress.lost) or 'no peer'} permanently."
    context.require(Risk(f"replace_node:{','.join(expected)}", text))


def signs_certificate(context: Context) -> bool:
    """Return whether the new host needs a certificate from the cluster's own PKI."""
    rebuild = context.journal.get(RebuildRun)
    return rebuild.installs and bool(rebuild.list_uncertified()) and not context.settings.certificate_command


def describe_permissions(context: Context) -> str:
    """Return the paths that the operator's token must update, or "" if the run needs no token."""
    paths = [REMOVE_PEER] if context.journal.get(ReplaceRun).lost else []
    pki = context.journal.get(RebuildRun).own_pki
    if pki and signs_certificate(context) and not context.settings.pki_token:
        paths.append(" or ".join(list_sign_paths(pki)))
    return " and ".join(paths)


def list_for_secrets(context: Context) -> list[Question]:
    """Return the questions for the token, and for the values that the kit does not hold."""
    needs = questions.list_for_needs(context)
    if not (paths := describe_permissions(context)):
        return needs
    text = f"Enter a token that may update {paths}, or nothing to use VAULT_TOKEN or ~/.vault-token"
    return [Question(name=_TOKEN, text=text, is_secret=True, choices=[]), *needs]


def get_token(context: Context) -> str:
    """Return the operator's token. Raises CustodesError."""
    typed = context.settings.typed.get(_TOKEN) or ""
    addresses = [*context.nodes, get_address(context.settings)]
    token = find_own_token(typed, context.client(context.nodes[0]), addresses, os.environ)
    if not token:
        raise RecoveryError(
            f"Cannot replace a node without a token that may update {describe_permissions(context)}, because the "
            "kit's login only reads. Enter one, or export VAULT_TOKEN."
        )
    context.tokens.append(token)
    # A load balancer in VAULT_ADDR may not respond later, while the members change.
    context.keep_answer(_TOKEN, token)
    return token
