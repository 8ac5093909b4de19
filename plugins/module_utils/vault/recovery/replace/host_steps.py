# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install and start the new server. Unlike in a rebuild, it has its real certificate from its first start."""

from __future__ import annotations

from ....base.errors import RecoveryError
from ....pki.node_certificates import read_system_bundle
from ....pki.own_pki import Refusal, sign_node
from ..common import lock_steps
from ..engine.context import Context
from ..engine.operations import read_ca
from ..quorum.preflight_steps import note_locks
from ..rebuild import certificate_steps, host_steps
from ..rebuild.certificate_command import sign_by_command
from ..rebuild.progress import RebuildRun
from .membership import find_leader
from .progress import ReplaceRun
from .questions import get_token


def lock(context: Context) -> None:
    """Fail if another run works on these nodes, or if the cluster has lost its quorum during the questions."""
    note_locks(context)
    lock_steps.lock(context)
    find_leader(context)


def note_install(context: Context) -> None:
    """Check the answer, get the certificate, and let the controller trust it."""
    rebuild, host = context.journal.get(RebuildRun), context.journal.get(ReplaceRun).host
    report, trusted = rebuild.reports[host], read_ca(context) or read_system_bundle()
    requests = host_steps.accept_install(context)
    result = None
    if requests and context.settings.certificate_command:
        result = sign_by_command(context.settings.certificate_command, host, requests[host], trusted)
    elif requests and rebuild.own_pki:
        signer = find_leader(context, context.settings.pki_token or get_token(context))
        result = sign_node(signer, rebuild.own_pki, requests[host], trusted)
    if result:
        if isinstance(result, Refusal):
            raise RecoveryError(
                f"Cannot get a certificate for {host}: {result.reason} Let the CA allow that host, "
                "or set vault_server_tls_cert and vault_server_tls_key."
            )
        report["chain"], report["root"] = result.chain, result.ca
        context.say([f"The certificate of {host} expires at {result.expires_at}. Nothing renews it."])
    context.save({"rebuild": {**context.state.get("rebuild", {}), "chains": {}, "temporary_ca": ""}})
    if report["ca"]:
        # vault_server_ca_cert can add a root.
        certificate_steps.trust(context, trusted)


def note_takeover(context: Context) -> None:
    """Keep the result for the last step."""
    (context.journal.get(ReplaceRun).takeover,) = context.answers
