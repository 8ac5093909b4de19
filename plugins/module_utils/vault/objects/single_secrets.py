# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a snapshot with the live cluster, and restore the objects that the operator has confirmed.

The comparison is a file, because Ansible would mask and escape parts of the paths in a module's result.

Source of the format: Ansible's documentation, "Ansible Vault payload format 1.1 - 1.2". A module cannot import
Ansible's own implementation.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import os
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import append_line, new_file, read_own_json, write_json
from ...base.errors import CustodesError, SecretsError, VaultConfigError
from ...base.text import escape_line, join_names
from ...base.times import format_now, parse_time
from ...base.untrusted import dump_exact_json
from ...report.model import Fix, Note, OpenPoint, Remark, load_remark
from ...report.outcome import REMARKS
from ...report.risks import Consent
from ...report.terminal import render_lines
from ...vault_api.client import VaultClient
from ...vault_api.nodes.cluster_name import read_cluster_name
from ...vault_api.nodes.health import read_health
from ...vault_api.products import name_product
from ..catalog.fetch import FetchResult
from ..catalog.lineage import Relation, identify, identify_cluster, relate
from ..catalog.request import Request
from ..catalog.retrieval import describe_compared
from ..sandbox.node import generate_node_root, restored_node
from ..sandbox.node_options import NODE_SPEC, NodeOptions
from ..sandbox.workspace import workspace
from ..snapshot.chosen import Replay, get_moment
from ..snapshot.manifest import taken_by
from ..state.download import download, refuse_forged
from ..stores import open_store
from ..stores.base import Store
from ..stores.spec import STORES_SPEC
from . import expiry, secrets_compare
from .confirmation import (
    OTHER_CLUSTER,
    format_confirmation,
    format_question,
    has_unknown_secret,
    is_unrestorable,
)
from .engines.described import DECIDE
from .engines.entries import States, Stored
from .engines.plan import Plan
from .engines.sides import OpenStorage
from .engines.writer import Writer, sort_for_restore
from .report import build_restore
from .secrets_compare import ITEM_ERRORS, MISSING, SAME, UNDELETE, Choice, Difference, Selection
from .secrets_objects import CUSTOM, KV2, Cluster, Collection
from .secrets_write_back import FAILED, NOT_RESTORED, RESTORED, Outcome

COMPARISON, PROGRESS, RECORD = "comparison.json", "progress.txt", "record.jsonl"
JOB_SPEC: dict[str, dict[str, Any]] = {
    **STORES_SPEC,
    **NODE_SPEC,
    "directory": {"type": "path", "required": True},
    "max_requests_per_second": {"type": "float", "default": 500.0},
    "digest_key": {"type": "str", "no_log": True},
}
_HARMLESS = (secrets_compare.NEWER, secrets_compare.UNKNOWN)
PUBLIC_FIELDS = ("path", "kind", "status", "detail", "action", "grants_access", "snapshot_version", "live_version")


def encrypt(plaintext: bytes, password: str) -> bytes:
    """Return the content of an Ansible Vault file. Raises SecretsError if the package cryptography is missing."""
    try:
        from cryptography.hazmat.primitives import ciphers, padding  # noqa: PLC0415 - most restores replace nothing
    except ImportError as error:
        raise SecretsError(
            "Cannot encrypt a copy of the live value. Install the Python package cryptography."
        ) from error
    salt = os.urandom(32)
    keys = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 10_000, 80)
    padder = padding.PKCS7(128).padder()
    encryptor = ciphers.Cipher(ciphers.algorithms.AES(keys[:32]), ciphers.modes.CTR(keys[64:])).encryptor()
    ciphertext = encryptor.update(padder.update(plaintext) + padder.finalize()) + encryptor.finalize()
    parts = (salt, hmac.digest(keys[32:64], ciphertext, "sha256"), ciphertext)
    payload = "\n".join(part.hex() for part in parts).encode().hex()
    lines = (payload[start : start + 80] for start in range(0, len(payload), 80))
    return "".join(f"{line}\n" for line in ("$ANSIBLE_VAULT;1.1;AES256", *lines)).encode()


class NoMatchError(SecretsError):
    """Neither the snapshot nor the live cluster has a selected object."""


class Sides(NamedTuple):
    """The restored snapshot and the live cluster.

    Attributes:
        no_keys: the reason why the keys of the engines cannot return, or "".
        read_stored: takes a snapshot of the live cluster, and compares the stored entries.
    """

    snapshot: Cluster
    live: Cluster
    no_keys: str
    read_stored: Callable[[], Stored]


@dataclass(frozen=True)
class Job:
    """What both steps need.

    Attributes:
        log_in: returns a context manager with a client of the live cluster. A restore can outlast a token.
        directory: the directory for the comparison, the record and the encrypted copies.
        rate: maximum number of requests per second to the live cluster, or 0.
    """

    log_in: Callable[[], Any]
    stores: Sequence[Store]
    node: NodeOptions
    directory: Path
    rate: float
    environ: Mapping[str, str]

    @classmethod
    def from_options(cls, options: Mapping[str, Any], log_in: Callable[[], Any], environ: Mapping[str, str]) -> Job:
        """Return the job for the options of JOB_SPEC. Raises ConfigError and StoreError."""
        stores, rate = list(map(open_store, options["stores"])), max(options["max_requests_per_second"], 0)
        return cls(log_in, stores, NodeOptions.from_options(options), Path(options["directory"]), rate, environ)

    @contextmanager
    def open_sides(
        self, request: Request, check: Callable[[FetchResult], None], repeats: Replay | None = None
    ) -> Iterator[Sides]:
        """Yield the restored snapshot and the live cluster. `check` can refuse the snapshot before it is restored."""
        options = replace(self.node, opens_storage=bool(self.node.key_shares))
        with workspace(self.node.directory) as work:
            self.report(f"Downloading the snapshot {request.text}.")
            snapshot = download(self.stores, request, work, repeats=repeats)
            refuse_forged(snapshot)
            check(snapshot)
            self.report(f"Restoring {snapshot.title} on an isolated node.")
            with restored_node(options, snapshot, self.environ) as node, self.log_in() as client:
                taken_at = parse_time(get_moment(snapshot.to_dict()))
                leader = client.for_leader()
                live = Cluster(leader, self.rate)
                try:
                    storage = self._open_storage(node.client, client, taken_at)
                    sides = Sides(
                        storage,
                        live,
                        "",
                        States(storage, snapshot.path, leader, options.restore_timeout, options.key_shares).compare,
                    )
                except (SecretsError, VaultConfigError) as error:
                    unopened = partial(Stored, str(error))
                    sides = Sides(Cluster(node.client, self.rate, taken_at), live, str(error), unopened)
                yield sides

    def _open_storage(self, node: VaultClient, live: VaultClient, taken_at: float) -> OpenStorage:
        """Raise SecretsError or VaultConfigError if keys must not or cannot return."""
        if not self.node.key_shares:
            raise SecretsError("They need the key shares, for example in vault_key_shares.")
        root = VaultClient(replace(node.connection, namespace=None), node.token)
        # The ID is in the data, so a recovered successor has it too. A manifest could be missing or wrong.
        cluster_id = read_health(root).cluster_id
        if not cluster_id or cluster_id != read_health(live).cluster_id:
            raise SecretsError("They go only to the cluster that the snapshot is from, or to its recovered successor.")
        if self.node.restored_role_id:
            root.token = generate_node_root(VaultClient(root.connection), self.node.key_shares)
        return OpenStorage(VaultClient(node.connection, root.token), root, self.rate, taken_at)

    def report(self, text: str) -> None:
        """Append a line to the progress file, because a module cannot print while it runs."""
        append_line(self.directory / PROGRESS, f"{format_now()} {escape_line(text)}")

    def identify(self) -> dict[str, Any]:
        """Return the live cluster and the identity that this run has there."""
        client: VaultClient
        with self.log_in() as client:
            health, token = read_health(client), client.request("GET", "auth/token/lookup-self").get("data") or {}
            name = read_cluster_name(client, health)
        return {
            "cluster": {
                "name": name or "vault",
                "id": health.cluster_id,
                "namespace": self.node.namespace,
            },
            "product": health.product,
            "operator": {**taken_by(), **{name: token.get(name) for name in ("display_name", "entity_id")}},
        }


@dataclass
class Compared:
    """A comparison of the live cluster with one state, to which earlier states add what that one lacks.

    Attributes:
        snapshots: the facts of each state. `Difference.origin` is a position in this list.
        results: the differences, and the KV secrets that are the same. Two kinds of objects can share a path.
        notes: what cannot return.
    """

    snapshots: list[dict[str, Any]]
    counts: Counter[str]
    results: dict[str, list[Difference]]
    remarks: list[Remark]
    notes: list[str]

    def lacks(self, path: str) -> bool:
        """Return whether neither the live cluster nor a compared state has a value at a path."""
        return all(one.is_deleted for one in self.results.get(path, ()))

    def add(self, earlier: Compared, is_wanted: Callable[[Difference], bool]) -> list[str]:
        """Take the wanted objects that are lacking, and the deleted versions of the others. Return their paths."""
        added = {}
        for path, results in earlier.results.items():
            wanted = [one for one in results if one.status != SAME and is_wanted(one)]
            if wanted and self.lacks(path):
                added[path] = [one._replace(origin=len(self.snapshots)) for one in wanted]
            elif results[0].undelete and not self.lacks(path):
                known, *others = self.results[path]
                if numbers := [number for number in results[0].undelete if number not in known.undelete]:
                    added[path] = [_add_versions(known, results[0], numbers), *others]
        for path, results in added.items():
            self.counts.update(one.status for one in results)
            self.counts.subtract(one.status for one in self.results.get(path, ()))
        self.results.update(added)
        self.counts["omitted"] += earlier.counts["omitted"]
        if added:
            self.snapshots += earlier.snapshots
            self.remarks += [remark for remark in earlier.remarks if remark not in self.remarks]
            self.notes += [note for note in earlier.notes if note not in self.notes]
        return list(added)


def _add_versions(known: Difference, earlier: Difference, numbers: list[int]) -> Difference:
    """Of an earlier state, a secret that exists gets neither the value nor the settings."""
    early = [one for one in earlier.expiries if one[0] in numbers]
    details = [known.detail, *(f"version {number} was deleted" for number in numbers), *expiry.describe(early)]
    known = known._replace(detail="; ".join(filter(None, details)), expiries=[*known.expiries, *early])
    if not known.action:
        known = known._replace(status=MISSING, action=UNDELETE, seen=earlier.seen)
        known = known._replace(source=earlier.source, target=earlier.target)
    return known._replace(undelete=[*known.undelete, *numbers])


def compare_state(
    job: Job,
    request: Request,
    selection: Selection,
    observe: Callable[[FetchResult, Sides], None] = lambda _snapshot, _sides: None,
    *,
    allow_other_cluster: bool,
    refine: Callable[[Sides, Difference], Difference] = lambda _sides, one: one,
) -> Compared:
    """Compare the live cluster with a state. `observe` and `refine` need no node of their own. Raises CustodesError."""
    cluster = job.identify()["cluster"]
    states: list[FetchResult] = []
    results: dict[str, list[Difference]] = {}

    def check(snapshot: FetchResult) -> None:
        if not allow_other_cluster:
            _refuse_other_cluster(snapshot, cluster)
        states.append(snapshot)

    def remember(one: Difference) -> Difference:
        if one.kind == KV2 and one.status == SAME:
            results[one.path] = [one]
        return one

    with job.open_sides(request, check) as sides:
        plan = Plan(sides.snapshot, sides.live, selection, sides.no_keys, sides.read_stored)
        counts, differences = secrets_compare.summarize(
            map(remember, plan.compare()), selection, lambda count: job.report(f"Compared {count}.")
        )
        differences = [refine(sides, one) for one in differences]
        (snapshot,) = states
        observe(snapshot, sides)
    remarks: list[Remark] = [*snapshot.list_remarks(), *map(Note, snapshot.ignored)]
    facts: dict[str, Any] = {
        key: snapshot.to_dict()[key] for key in ("name", "store", "taken_at", "sha256", "rejected")
    }
    facts["warnings"] = list(map(str, remarks))
    if snapshot.replay:
        facts["replay"] = snapshot.replay
    for one in differences:
        results.setdefault(one.path, []).append(one)
    return Compared([facts], Counter(counts), results, remarks, plan.notes)


def publish(job: Job, compared: Compared) -> dict[str, Any]:
    """Write the file COMPARISON, and return the module's result. Raises CustodesError."""
    counts, notes, cluster = dict(compared.counts), compared.notes, job.identify()["cluster"]
    if not any(counts.values()):
        raise NoMatchError(
            f"No object in {compared.snapshots[0]['name']} or in the live cluster matches the paths. Nothing was "
            "changed. Write a path as for 'vault kv get', without data/, such as secret/app/db. End a directory with "
            f"a slash. {' '.join(notes)}".rstrip()
        )
    unequal = (one for results in compared.results.values() for one in results if one.status != SAME)
    differences = secrets_compare.sort_differences(unequal)
    restorable = [one for one in differences if one.action]
    header = {
        "comparison_id": os.urandom(8).hex(),
        "compared_at": format_now(),
        "cluster": cluster,
        "snapshot": compared.snapshots[min((one.origin for one in restorable), default=0)],
        "counts": counts,
    }
    rows = [one._asdict() for one in differences]
    write_json(job.directory / COMPARISON, {**header, "states": compared.snapshots, "differences": rows})
    unrestorable = [one for one in differences if is_unrestorable(one, counts)]
    remarks = [*compared.remarks, *map(Note, notes), *_list_left_out(counts, unrestorable)]
    if partly := [one.path for one in restorable if one.destroyed]:
        remarks.append(OpenPoint(f"An earlier version was destroyed, and cannot return: {join_names(partly, 100)}."))
    return {
        **header,
        REMARKS: [remark.to_dict() for remark in remarks],
        "changed": False,
        "differences": describe_differences(differences),
        "table": [*secrets_compare.format_table(differences, counts), *map(escape_line, notes)],
        "limits": notes,
        "restorable": len(restorable),
        "unrestorable": len(unrestorable),
        "confirmation": format_confirmation(restorable, cluster),
        "questions": {one.path: format_question(one) for one in restorable if one.grants_access},
        "grants": [one.path for one in restorable if one.grants_access],
        "unknown_secrets": [one.path for one in restorable if has_unknown_secret(one)],
        "unguarded": [one.path for one in restorable if one.kind != KV2 and one.seen not in ("", "absent")],
        "replaces": [one.path for one in restorable if _replaces(one)],
    }


def _refuse_other_cluster(snapshot: FetchResult, cluster: Mapping[str, Any]) -> None:
    """Raise RiskError for a snapshot of another cluster, and for one that may be from a copy."""
    name, origin = snapshot.copy.entry.name, identify(snapshot.manifest or {})
    relation = relate(origin, identify_cluster(cluster["id"], cluster["name"]))
    if relation is Relation.OTHER:
        text = f"{name} is from the cluster {origin.cluster_id}, but the live cluster is {cluster['id']}."
    elif relation is Relation.COPY:
        text = f"{name} is from {origin.name}, but the live cluster is named {cluster['name']}. One may be a copy."
    elif snapshot.possible_copy:
        text = snapshot.possible_copy
    else:
        return
    Consent().require(replace(OTHER_CLUSTER, text=text))


def _list_left_out(counts: dict[str, int], unrestorable: Sequence[Difference]) -> Iterator[Remark]:
    if undecided := [one.path for one in unrestorable if one.choice == Choice.UNDECIDED]:
        yield OpenPoint(f"A secret differs from the snapshot's, and stays: {join_names(undecided, 100)}.", Fix(DECIDE))
    if others := [one.path for one in unrestorable if one.choice != Choice.UNDECIDED]:
        yield OpenPoint(f"NOT RESTORABLE, for the reasons in the comparison: {join_names(others, 100)}.")
    if counts["omitted"]:
        limit = secrets_compare.MAX_DIFFERENCES
        yield OpenPoint(f"{counts['omitted']} differences are beyond the limit of {limit}.", Fix("Use narrower paths."))
    if counts["filtered"]:
        yield Note(f"{counts['filtered']} differences are left out by the filters.")


def describe_differences(differences: Sequence[Difference]) -> list[dict[str, Any]]:
    """Return the differences for a module's result."""
    return [{name: getattr(one, name) for name in PUBLIC_FIELDS} for one in differences]


def _replaces(difference: Difference) -> bool:
    return CUSTOM in difference.settings if difference.kind == KV2 else difference.seen != "absent"


def _load(path: Path) -> tuple[dict[str, Any], list[Difference]]:
    try:
        content = read_own_json(path)
        rows = content.pop("differences")
        content["left"] = [row["path"] for row in rows if not row["action"] and row["status"] not in _HARMLESS]
        return content, [
            Difference(**{**row, "source": Collection(*row["source"]), "target": Collection(*row["target"])})
            for row in rows
            if row["action"]
        ]
    except (FileNotFoundError, LookupError, TypeError) as error:
        raise SecretsError(f"{path} is missing or invalid. Nothing was changed. Run the comparison first.") from error


def run_restore(
    job: Job, comparison_id: str, confirm: str, grants: Sequence[str], password: str, *, check_mode: bool
) -> dict[str, Any]:
    """Restore the objects of the last comparison, and return the module's result.

    Args:
        comparison_id: the ID of the comparison that the operator has seen.
        confirm: the number of restorable objects and the name of the cluster, separated by a space.
        grants: the paths that the operator has confirmed although they may grant access. The others are skipped.
        password: the password for the copies of replaced content.

    Raises:
        CustodesError: nothing was restored. If single objects fail, the result has ``failed`` instead.
    """
    comparison, differences = _load(job.directory / COMPARISON)
    if comparison.get("comparison_id") != comparison_id:
        raise SecretsError(
            f"Another run has replaced the comparison in {job.directory}. Nothing was changed. Run this again, and "
            "give each simultaneous run its own directory."
        )
    identity, cluster = job.identify(), comparison["cluster"]
    if identity["cluster"] != cluster:
        raise SecretsError(f"The comparison is for {cluster}, not for {identity['cluster']}. Nothing was changed.")
    expected = format_confirmation(differences, cluster)
    if " ".join(confirm.split()) != expected:
        raise SecretsError(f"The confirmation is not '{expected}'. Nothing was changed.")
    chosen = sort_for_restore([one for one in differences if not one.grants_access or one.path in grants])
    if not password and (first := next(filter(_replaces, chosen), None)):
        raise SecretsError(
            f"Cannot replace {first.path} without a password for the encrypted copy of its live content. Nothing was "
            "changed. Enter one, or set vault_secrets_copy_password."
        )
    chosen_paths = {one.path for one in chosen}
    skipped = [one.path for one in differences if one.path not in chosen_paths]
    if skipped and not chosen:
        raise SecretsError(
            f"Nothing was changed. These objects may grant access, and were not confirmed: {', '.join(skipped)}. "
            "Answer yes for each one, or list them in vault_secrets_confirm_grants."
        )
    if check_mode or not chosen:
        return {"changed": bool(chosen), "objects": [], "unconfirmed": skipped, "summary": []}

    def keep_copy(path: str, content: Mapping[str, Any]) -> str:
        file = job.directory / f"replaced-{time.time_ns()}.vault"
        with new_file(file) as output:
            output.write(encrypt(dump_exact_json({"path": path, "data": content}).encode(), password))
        return str(file)

    rows: list[dict[str, Any]] = []
    # The newest state comes first, and so brings the mounts that the others need.
    for origin in sorted({one.origin for one in chosen}):
        state, objects = comparison["states"][origin], [one for one in chosen if one.origin == origin]
        check = partial(_refuse_replaced, state)
        try:
            with job.open_sides(Request.named(state["name"]), check, state.get("replay")) as sides:
                writer = Writer(sides.snapshot, sides.live, keep_copy, job.report, sides.read_stored)
                _record(job, "started", **identity, snapshot=state, objects=len(objects), unconfirmed=skipped)
                _write_objects(job, writer, objects, identity["product"], rows)
        except CustodesError as error:
            if not rows:
                raise
            problem = f"The restore has stopped at {state['name']}, after the objects in {job.directory / RECORD}."
            raise SecretsError(f"{problem} Run this again. For that state: {error}") from error
    omitted = {"unconfirmed": skipped, "unrestorable": comparison["left"], "untried": len(chosen) - len(rows)}
    return _summarize(rows, omitted, job.directory / RECORD)


def _refuse_replaced(state: Mapping[str, Any], snapshot: FetchResult) -> None:
    if snapshot.to_dict()["sha256"] != state["sha256"]:
        subject = "The log of " * ("replay" in state) + snapshot.copy.entry.name
        problem = f"{subject} was replaced after the comparison. Nothing was changed."
        raise SecretsError(" ".join([problem, *snapshot.log_notes]))


def _record(job: Job, event: str, **facts: Any) -> None:
    append_line(job.directory / RECORD, json.dumps({"time": format_now(), "event": event, **facts}))


def _write_objects(
    job: Job, writer: Writer, objects: Sequence[Difference], product: str, rows: list[dict[str, Any]]
) -> None:
    """Restore the objects of one state, and add a row for each one that was tried."""
    for number, one in enumerate(objects, 1):
        facts = {"path": one.path, "action": one.action, "version_before": one.live_version}
        _record(job, "writing", **facts, snapshot_version=one.snapshot_version)
        try:
            outcome, is_fatal = writer.write(one), False
        except CustodesError as error:
            outcome = Outcome(FAILED, problem=str(error))
            is_fatal = not isinstance(error, (SecretsError, *ITEM_ERRORS))
        todo = replace(outcome.todo, command=name_product(outcome.todo.command, product))
        open_point = _name_open_point(one.path, outcome.open_point, product)
        row = {**facts, **outcome._asdict(), "todo": str(todo), "open_point": open_point}
        _record(job, "written", **row)
        rows.append({**row, "fix": asdict(todo)})
        job.report(f"{number} of {len(objects)}: {one.path}: {outcome.result}.")
        if is_fatal:
            break
    reasons = writer.judge()
    for row in (row for row in rows if row["path"] in reasons):
        judged = _name_open_point(row["path"], OpenPoint(reasons[row["path"]]), "")
        row.update(result=NOT_RESTORED, open_point=row["open_point"] or judged, is_written=True)
        _record(job, "judged", path=row["path"], result=NOT_RESTORED, reason=reasons[row["path"]])
    _record(job, "finished")


def _name_open_point(path: str, point: OpenPoint | None, product: str) -> dict[str, str] | None:
    if point is None:
        return None
    fix = replace(point.fix, command=name_product(point.fix.command, product))
    return OpenPoint(f"{path}: {point.text}", fix).to_dict()


def _summarize(rows: list[dict[str, Any]], omitted: Mapping[str, Any], record: Path) -> dict[str, Any]:
    problems = [f"{row['path']}: {row['problem']}" for row in rows if row["problem"]]
    result: dict[str, Any] = {"objects": rows, **omitted, "record_file": str(record)}
    result["changed"] = bool(problems) or any(row["result"] == RESTORED or row.get("is_written") for row in rows)
    result["open_points"] = [str(load_remark(row["open_point"])) for row in rows if row["open_point"]]
    report = build_restore(result)
    result["summary"] = [line.text for line in render_lines(report)]
    if problems:
        totals = f"{report.headline.text} The record is {record}."
        message = f"Cannot restore every object. {' '.join(problems[:10])} {totals} Fix the cause, and run this again."
        result.update(failed=True, msg=message, error_type=SecretsError.__name__)
    return result


def compare_snapshots(
    sources: Sequence[tuple[Sequence[Store], Request]],
    node: NodeOptions,
    selection: Selection,
    environ: Mapping[str, str],
) -> dict[str, Any]:
    """Restore two snapshots that no key shares open, one after the other, and compare them. Raises CustodesError."""
    with workspace(node.directory) as work, restored_node(node, download(*sources[0], work), environ) as first:
        old = secrets_compare.Recording(Cluster(first.client), selection)
    with workspace(node.directory) as work, restored_node(node, download(*sources[1], work), environ) as second:
        results = secrets_compare.compare(old, Cluster(second.client), selection)
        return describe_diff([first.snapshot, second.snapshot], results, selection)


def describe_diff(
    snapshots: Sequence[FetchResult], results: Iterable[Difference], selection: Selection
) -> dict[str, Any]:
    """Return the result of a comparison of two snapshots."""
    counts, differences = secrets_compare.summarize((one._replace(grants_access=False) for one in results), selection)
    return {
        "snapshots": [one.copy.entry.name for one in snapshots],
        "counts": counts,
        "differences": [{name: getattr(one, name) for name in PUBLIC_FIELDS[:4]} for one in differences],
        "table": [*describe_compared(*snapshots), *secrets_compare.format_table(differences, counts)],
    }
