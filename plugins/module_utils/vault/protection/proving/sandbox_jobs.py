# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run on a host the cores that need a sandbox. plugin_utils/sandbox/channel.py sends this code and one request."""

from __future__ import annotations

import json
import os
import resource
import shutil
import sys
from collections.abc import Callable
from contextlib import ExitStack, nullcontext
from dataclasses import replace
from pathlib import Path

from ....base.disk.files import new_file
from ....base.disk.paths import make_directory, open_for_reading
from ....base.door import signature
from ....base.errors import CustodesError, RestoredNodeError
from ....base.host.commands import run_program
from ....base.untrusted import load_json
from ....settings.declaration import Options
from ....vault_api.client import VaultClient
from ....vault_api.connection import Connection
from ....vault_api.nodes.health import read_health
from ... import sandbox_operations as operations
from ...kit.servers import SavedServers
from ...node.agent.environment import INTERPRETER, install_wheels
from ...node.packages import install_bubblewrap
from ...objects.secrets_compare import Selection
from ...objects.single_secrets import Job, compare_snapshots
from ...proof import escrow
from ...proof.bench import Request
from ...proof.run import prove
from ...recovery.engine.procedure_options import RestoreOptions
from ...recovery.engine.settings import Settings
from ...sandbox.bubblewrap import find_obstacle
from ...sandbox.certificate import CRYPTOGRAPHY_IMPORT_ERROR
from ...sandbox.node_options import NodeOptions
from ...sandbox.pod_loan import Loan, open_program_directory
from ...sandbox.workspace import check_resources, temporary_directory, workspace
from ...snapshot.archive import verify_file
from ...stores import open_store
from ...stores.base import MANIFEST_SUFFIX
from . import proof
from .sandbox_host import BorrowingHost, SandboxHost

ANSWER = "custodes-answer:"
"""Begins the line of the answer. A login script can print other lines."""
SECRETS_DIRECTORY = "/var/lib/custodes/secrets-recovery"


def _survey(host: SandboxHost, _options: Options) -> Options:
    return {"candidate": host.judge()._asdict(), "python": host.facts["python"]}


def _equip(host: SandboxHost, options: Options) -> Options:
    changes: list[str] = []
    if host.is_node:
        changes, problems = install_bubblewrap(run_program)
        if obstacle := find_obstacle():
            raise RestoredNodeError(" ".join([f"Cannot set up the sandbox: {obstacle}.", *problems]))
    if "wheels" in options:
        changes += install_wheels(options["wheels"], INTERPRETER, run_program)
    return {"changed": bool(changes)}


def _prove_snapshot(host: SandboxHost, options: Options) -> Options:
    program = host.adapt_node(NodeOptions()).vault_binary if options["key_shares"] else ""
    request = {**options, "store": host.adapt_stores([options["store"]])[0], "programs": ["", program]}
    return proof.prove(request, None, os.environ)._asdict()


def _prove_recovery(host: SandboxHost, options: Options) -> Options:
    if CRYPTOGRAPHY_IMPORT_ERROR:
        raise RestoredNodeError(
            f"Cannot import cryptography with {INTERPRETER}: {CRYPTOGRAPHY_IMPORT_ERROR}. Nothing was started. "
            "Remove that virtual environment, and run protect_vault to install it again."
        )
    given = options["request"]
    procedure = RestoreOptions(**given["recovery"]["procedure"])
    recovery = Settings(**{**given["recovery"], "procedure": procedure})
    first, *others = host.adapt_stores(recovery.stores)
    escrow_stores = host.adapt_stores(recovery.escrow_stores)
    recovery = replace(recovery, store=first, other_stores=others, escrow_stores=escrow_stores)
    node = host.adapt_node(NodeOptions(**given["node"]))
    request = Request(**{**given, "recovery": recovery, "node": node, "servers": SavedServers(**given["servers"])})
    make_directory(node.directory)
    with temporary_directory(node.directory) as directory:
        if "program" in options:
            request = replace(request, new_program=_take_upload(options["program"], directory / "program", 0o700))
        record = prove(request, os.environ, stores_result=options["stores_result"])
    record["notes"].append(
        f"The isolated nodes ran on {host.name}, with that host's access to the store and to the seal. "
        "The kit's own access to the seal is not proven."
    )
    return record


def identify_live(client: VaultClient) -> str:
    """Return a text that tells clusters apart. A restored copy has the ID of its origin, but another leader."""
    health = read_health(client, use_token=False)
    if not health.reachable:
        raise RestoredNodeError(f"Cannot reach the live cluster: {health.problem} Nothing was changed.")
    return f"the cluster {health.cluster_id} with the leader {health.leader_address}"


def _open_secrets_job(host: SandboxHost, options: Options) -> Job:
    live = options["live"]
    route = host.server.vault if host.is_node else {**live, "ca_cert": options.get("live_ca")}
    connection = Connection.from_options({"proxies": {}, **route, "namespace": live["namespace"]})
    if (found := identify_live(VaultClient(connection))) != live["identity"]:
        raise RestoredNodeError(
            f"The controller has found {live['identity']}, but this host has found {found}. Nothing was changed. "
            "Check that the address and the inventory belong to the same cluster, and run this again."
        )
    client = VaultClient(connection, live["token"])
    own = {"stores": host.adapt_stores(options["stores"]), "directory": SECRETS_DIRECTORY}
    job = Job.from_options({**options, **own, "namespace": live["namespace"]}, lambda: nullcontext(client), os.environ)
    return replace(job, node=host.adapt_node(job.node))


def _compare_secrets(host: SandboxHost, options: Options) -> Options:
    return operations.compare_secrets(_open_secrets_job(host, options), signature.load(operations.Comparison, options))


def _restore_secrets(host: SandboxHost, options: Options) -> Options:
    restore = signature.load(operations.Restore, options)
    result = operations.restore_secrets(_open_secrets_job(host, options), restore, check_mode=options["check_mode"])
    result["summary"].append(f"These files are on {host.name}.")
    return result


def _compare_snapshots(host: SandboxHost, options: Options) -> Options:
    request = signature.load(operations.Diff, options)
    given = operations.find_diff_sources(request)
    sources = [([*map(open_store, host.adapt_stores(stores))], name) for stores, name in given]
    node = host.adapt_node(NodeOptions.from_options(options))
    return compare_snapshots(sources, node, Selection(request.paths), os.environ)


def _make_escrow(host: SandboxHost, options: Options) -> Options:
    node = host.adapt_node(NodeOptions())
    own: Options = {
        "stores": host.adapt_stores(options["stores"]),
        "vault_binary": node.vault_binary or options["vault_binary"],
        "extra_config": options["extra_config"] or node.extra_config + host.audit_config,
    }
    if not options["seal_credentials"]:
        own.update(seal_options=node.seal_options, seal_credentials=node.seal_credentials)
    with workspace(node.directory) as directory:
        source = directory / Path(options["snapshot"]).name
        _take_upload(options["archive"], source, 0o600)
        if "manifest" in options:
            _take_upload(options["manifest"], Path(f"{source}{MANIFEST_SUFFIX}"), 0o600)
        check_resources(directory, verify_file(source).state_size)
        own.update(snapshot=str(source), work_directory=str(directory))
        request = operations.build_escrow_request(signature.load(operations.Escrow, {**options, **own}))
        request = replace(request, allowed_hosts=node.allowed_hosts, read_only_paths=node.read_only_paths)
        environ = {**(node.environment or os.environ), "PATH": os.environ.get("PATH", os.defpath)}
        return escrow.run(request, environ, options["check_mode"])


def _take_upload(upload: str, path: Path, mode: int) -> str:
    """An upload belongs to the SSH user, and its file system may forbid programs."""
    with open_for_reading(upload) as source, new_file(path, sync=False) as copy:
        shutil.copyfileobj(source, copy)
        os.fchmod(copy.fileno(), mode)
    return str(path)


def _open_host(stack: ExitStack, host: Options, options: Options) -> SandboxHost:
    if "loan" not in options:
        return SandboxHost(**host)
    loan, programs = Loan(**options["loan"]), stack.enter_context(open_program_directory())
    for name in options["lent_programs"]:
        make_directory((programs / name).parent)
        _take_upload(options[name], programs / name, 0o700)

    def lend(node: NodeOptions) -> NodeOptions:
        if obstacle := loan.find_obstacle(node, os.environ):
            raise RestoredNodeError(f"This host {obstacle}. Nothing was started. Give it that access.")
        return loan.add_seal(stack, loan.add_programs(node, programs), os.environ)

    return BorrowingHost(**host, lend=lend, lent_audit_config=loan.audit_config)


JOBS: dict[str, Callable[[SandboxHost, Options], Options]] = {
    "survey": _survey,
    "equip": _equip,
    "prove_snapshot": _prove_snapshot,
    "prove_recovery": _prove_recovery,
    "compare_with_cluster": _compare_secrets,
    "restore_to_cluster": _restore_secrets,
    "diff_snapshots": _compare_snapshots,
    "create_escrow": _make_escrow,
}


def main() -> None:
    """Answer the request on the standard input."""
    # A core dump would contain the key shares.
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    request = load_json(sys.stdin.read())
    answer: Options
    try:
        with ExitStack() as stack:
            host = _open_host(stack, request["host"], request["options"])
            answer = {"result": JOBS[request["job"]](host, request["options"])}
    except CustodesError as error:
        answer = {"problem": str(error), "fields": error.fields}
    except OSError as error:
        answer = {"problem": str(error), "fields": {}}
    sys.stdout.write(f"\n{ANSWER}{json.dumps(answer)}\n")
