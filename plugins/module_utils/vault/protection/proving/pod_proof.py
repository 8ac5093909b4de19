# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""For Vault in pods, prove a snapshot and make the escrow snapshot in the controller's sandbox."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from ....base.errors import CustodesError
from ....base.hiding.redaction import mask_values
from ....formats.pem import select_certificates
from ....vault_api.own_objects import CANARY
from ....vault_api.pods.server import read_pod_server
from ....vault_api.pods.statefulset import open_statefulset
from ...deployment import first_runs
from ...proof import restore_test
from ...proof.host_escrow import make_escrow
from ...sandbox import bubblewrap as sandbox
from ...sandbox.node_options import NodeOptions
from ...sandbox.pod_loan import Loan, copy_programs, open_program_directory
from ...stores import open_store
from ..host import Server
from . import proof
from .key_shares import Ask, make_with_right_shares
from .proof import Verdict


def observe_pod(pods: Mapping[str, Any], product: str | None, environ: Mapping[str, str]) -> tuple[Server, str]:
    """Return a pod's settings without secrets, and why the controller cannot run a server like it, or ""."""
    try:
        server = read_pod_server(open_statefulset(pods))
        loan = Loan.read(server)
    except CustodesError as error:
        return Server(), f"the controller cannot read the server in a pod: {error}".rstrip(".")
    settings = Server(
        seals={loan.seal_type: server.seal.public_options},
        seal_ca=select_certificates(loan.read_text(str(loan.options.get("tls_ca_cert")))),
        pod_machine=loan.machine,
        audit_config=loan.audit_config,
    )
    if obstacle := sandbox.find_obstacle():
        return settings, f"the controller has no sandbox, because {obstacle}"
    if not loan.runs_here and (obstacle := proof.find_obstacle(product, None)):
        return settings, f"{obstacle}, because the pods run {loan.machine}"
    obstacle = loan.find_obstacle(NodeOptions(), environ)
    return settings, obstacle and f"the controller {obstacle}"


def prove(request: Mapping[str, Any], controller: proof.Node, environ: Mapping[str, str], ask: Ask) -> Verdict:
    """Return the verdict of `proof.prove` with a pod's program and seal, followed by that of the escrow."""
    with ExitStack() as stack:
        try:
            server = read_pod_server(open_statefulset(request["pods"]))
            loan, directory = Loan.read(server), stack.enter_context(open_program_directory())
            if loan.runs_here:
                copy_programs(server, directory)
            node = loan.add_seal(stack, loan.add_programs(NodeOptions(), directory), environ)
        except (CustodesError, OSError) as error:
            return Verdict(f"Not proven: {error}", has_failed=True)
        verdict = proof.prove(request, controller, environ, node)
        if request["escrow"]:
            make = partial(_make_escrow, request["store"], node, directory, environ)
            escrow = make_with_right_shares(make, request["escrow"], ask)
            has_failed = verdict.has_failed or escrow.has_failed
            verdict = verdict._replace(text=f"{verdict.text} {escrow.text}", has_failed=has_failed)
    return Verdict(**mask_values(verdict._asdict(), loan.secrets))


def _make_escrow(
    store: Mapping[str, Any], node: NodeOptions, directory: Path, environ: Mapping[str, str], request: Mapping[str, Any]
) -> first_runs.Verdict:
    try:
        settings = restore_test.Settings([open_store(store)], node, [CANARY], 100, directory / "state", None)
        name = make_escrow(settings, store, request, environ)["name"]
    except (CustodesError, OSError) as error:
        return first_runs.Verdict(f"No escrow snapshot was made: {error}", has_failed=True)
    return first_runs.Verdict(f"Escrow snapshot: {name}. With the recovery key shares, it opens every later snapshot.")
