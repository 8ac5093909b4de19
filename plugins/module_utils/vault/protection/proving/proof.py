# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove the newest snapshot with the key shares of a Shamir seal, or with the seal of a pod, and make its escrow.

With a directory as the store, the snapshot passes through the controller's memory.
"""

from __future__ import annotations

import os
import platform
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple, Optional, Protocol, TypedDict

from ....base.disk.paths import make_directory
from ....base.door.marks import Secret
from ....base.errors import CustodesError
from ....base.host.commands import run_program
from ....formats.pem import select_certificates
from ....vault_api.own_objects import AUTH_MOUNT, CANARY
from ....vault_api.pods.server import read_pod_server
from ....vault_api.pods.statefulset import open_statefulset
from ....vault_api.products import OPENBAO, parse_version_output
from ...catalog.history import EMPTY, History, judge_newest, read_history
from ...catalog.trials.evidence import write_record
from ...catalog.trials.proven import Servers
from ...catalog.trials.restore_tests import PASSED
from ...proof import escrow, restore_test
from ...sandbox import bubblewrap as sandbox
from ...sandbox.node_options import NodeOptions
from ...sandbox.place import HERE, Place
from ...sandbox.pod_loan import Loan
from ...sandbox.workspace import get_default_directory, temporary_directory
from ...snapshot.names import ESCROW_FOLDER
from ...stores import open_store
from ...stores.base import EVIDENCE, MANIFEST_SUFFIX, get_restore_test_name
from ...stores.spec import StoreSpec
from ..host import Facts, Server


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


class Request(TypedDict, total=False):
    """The part of the plan of protect_vault that is about this proof.

    Attributes:
        host: the inventory host that has taken the snapshot, or that runs the sandbox if `runs_on_host`.
        login: ``role_id`` and ``secret_id`` of the restore test, which only snapshots after `logins_since` have.
        servers: the fields of `Servers`.
        programs: the path of the server's program on `host`, or "", and its name on the controller.
        missing: why the run has no `key_shares`, or "".
        again: an earlier proof does not count.
        pods: the option ``kubernetes`` of the pods that lend their program and their seal.
        escrow: with `pods`, the fields of a `FirstEscrow`, or {}.
    """

    host: str
    runs_on_host: bool
    store: Mapping[str, Any]
    login: Mapping[str, str]
    logins_since: int
    servers: Mapping[str, Any]
    programs: Sequence[str]
    key_shares: Sequence[str]
    missing: str
    again: bool
    pods: Mapping[str, Any]
    escrow: Mapping[str, Any]


@dataclass(frozen=True, repr=False)
class FirstEscrow:
    """The escrow snapshot that protect_vault makes.

    Attributes:
        key_shares: at least `threshold` recovery key shares.
        audit_config: the HCL of OpenBao's audit devices.
        lock: the options of the object lock, which those of a restore test's store lack.
    """

    key_shares: Secret[Sequence[str]]
    threshold: int
    audit_config: str = ""
    lock: Mapping[str, Any] = field(default_factory=dict)
    canaries: Sequence[str] = (CANARY,)


def find_obstacle(product: Optional[str], node: Optional[Facts]) -> str:
    """Return what the controller lacks besides a sandbox, or "". `node` could supply the program."""
    name, machine = "bao" if product == OPENBAO else "vault", f"{platform.system()} {platform.machine()}"
    if shutil.which(name) or (node and node["server"].get("program") and node["machine"] == machine):
        return ""
    reason = f", and the nodes run {node['machine']}, not {machine}" if node and node["machine"] != machine else ""
    return f"the controller needs the program {name} in its PATH{reason}"


def choose_remote_program(server: Server, name: str, version: str) -> str:
    """Return the path of a node's program, or "" if the controller's program `name` must do, or has that version."""
    if local := shutil.which(name):
        found = parse_version_output(run_program([local, "version"]).stdout)
        if server.get("is_in_container") or (found and found[1] == version):
            return ""
    return server.get("program", "")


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
        mark=loan.mark,
    )
    if obstacle := sandbox.find_obstacle():
        return settings, f"the controller has no sandbox, because {obstacle}"
    if not loan.runs_here and (obstacle := find_obstacle(product, None)):
        return settings, f"{obstacle}, because the pods run {loan.machine}"
    obstacle = loan.find_obstacle(NodeOptions(), environ)
    return settings, obstacle and f"the controller {obstacle}"


def prove(request: Request, node: Optional[Node], environ: Mapping[str, str], place: Place = HERE) -> Verdict:
    """Return the verdict. Restore the newest snapshot if the request has key shares.

    `node` is None on a host that has the store and the program itself.
    """
    try:
        [store] = place.adapt_stores([StoreSpec(request["store"])])
        if node and store["type"] == "filesystem":
            history = node.read_history(store["path"])
        else:
            history = read_history(open_store(store))
    except CustodesError as error:
        reader = "the controller" if node else request["host"]
        return Verdict(f"Not proven: {reader} cannot read the store. {error}")
    standing = judge_newest(history or EMPTY, request["logins_since"], Servers(**request.get("servers", {})))
    if standing.proof and not request.get("again"):
        name = standing.proof["snapshot"]["name"]
        return Verdict(f"Proven by an earlier restore test: {name} was restored on an isolated node.", is_proven=True)
    if not request["key_shares"] and not place.loan:
        missing = request["missing"] or "no new restore test has passed"
        return Verdict(f"Not proven: {missing}. {standing.describe_failure()}".rstrip())
    if not history or history["newest_at"] < request["logins_since"]:
        return Verdict("Not proven: the store has no snapshot that is newer than the logins. Run this again.")
    try:
        make_directory(get_default_directory())
        with temporary_directory(get_default_directory()) as directory, place.equip(NodeOptions(), environ) as lent:
            program = lent.vault_binary or _find_program(request["programs"], node, directory)
            options = replace(lent, vault_binary=program)
            report = _restore({**request, "store": store}, node, history, directory, environ, options)
    except (CustodesError, OSError) as error:
        return Verdict(f"Not proven: {error}")
    if report["result"] != PASSED:
        return Verdict(f"Not proven: {report['problem']}", has_failed=True)
    where = "" if node else f" on {request['host']}"
    text = f"Proven: {report['snapshot']} was restored on an isolated node{where} in {report['seconds']} s."
    if not node:
        text += " That host has read the store with the agent's access, so the kit's own access is not proven."
    return Verdict(text, is_proven=True, remarks=report["remarks"])


def _restore(
    request: Request,
    node: Optional[Node],
    history: History,
    directory: Path,
    environ: Mapping[str, str],
    lent: NodeOptions,
) -> restore_test.Report:
    store, login, copy = StoreSpec(request["store"]), request["login"], directory / "store"
    name = history["newest"]
    is_remote = node is not None and store.is_directory
    stores = [open_store(store | {"path": str(copy)} if is_remote else store)]
    if node and is_remote:
        make_directory(copy)
        for file in (name, name + MANIFEST_SUFFIX):
            node.fetch(f"{store['path']}/{file}", copy / file, as_root=True)
        write_record(stores[0], sorted(history["trials"], key=lambda trial: trial["ended_at"]))
    options = replace(
        lent,
        key_shares=request["key_shares"],
        restored_role_id=login["role_id"],
        restored_secret_id=login["secret_id"],
        restored_mount_point=AUTH_MOUNT,
    )
    settings = restore_test.Settings(stores, options, [CANARY], 100, directory / "state", None)
    report = restore_test.run(settings, environ, must_start=not request.get("pods"), is_scheduled=False)
    for result in (get_restore_test_name(name) + MANIFEST_SUFFIX, EVIDENCE + MANIFEST_SUFFIX):
        if node and is_remote and (copy / result).exists():
            node.put(copy / result, f"{store['path']}/{result}")
    return report


def make_first_escrow(job: FirstEscrow, store: StoreSpec, environ: Mapping[str, str], place: Place) -> dict[str, str]:
    """Put an escrow snapshot of a store's newest snapshot into its folder. Return its ``name``. See `escrow.run`."""
    make_directory(get_default_directory())
    node = NodeOptions(job.key_shares, audit_config=job.audit_config, work_directory=str(get_default_directory()))
    folder = open_store(store.in_folder(ESCROW_FOLDER) | job.lock)
    return {"name": escrow.run(escrow.Request(store, node, [folder], job.canaries), environ, place)["name"]}


def _find_program(programs: Sequence[str], node: Optional[Node], directory: Path) -> str:
    """Return a copy of the node's program, or the controller's. `programs` has the path of the first, and a name."""
    remote, local = programs
    if not remote or not node:
        return local
    node.fetch(remote, directory / "server", as_root=False)
    # Not through base/: the directory is private to this run.
    os.chmod(directory / "server", 0o700)
    return str(directory / "server")
