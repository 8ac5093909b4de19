# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes snapshot list|verify|fetch|diff``: use the snapshots in the stores without Ansible."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, NamedTuple, Optional, TextIO

from ..base.disk.files import explain, read_secret
from ..base.disk.paths import discard_tree, make_directory, make_temporary_directory
from ..base.errors import ConfigError, CustodesError, StoreError
from ..base.text import escape_line
from ..report.journal import format_remarks
from ..report.model import Note
from ..report.outcome import REMARKS, Outcome
from ..services.config import read_config
from ..vault.backup.bucket_check import list_bucket_warnings
from ..vault.catalog import diff
from ..vault.catalog.choice import CANDIDATES
from ..vault.catalog.fetch import FetchResult, describe_foreign, fetch
from ..vault.catalog.listing import summarize_stores
from ..vault.catalog.request import LATEST, PREVIOUS, Request
from ..vault.snapshot.names import cluster_in_name
from ..vault.state.download import fetch_state
from ..vault.stores import open_store
from ..vault.stores.base import Store
from ..vault.stores.installed import read_destinations
from ..vault.stores.metered import MeteredStore
from ..vault.stores.options import is_url, locate_snapshot, parse_store
from ..vault.stores.spec import StoreSpec


class Result(NamedTuple):
    """The fields for JSON, the lines for a terminal, and the end of an action. The lines include a failure."""

    fields: dict[str, Any]
    lines: list[str]
    outcome: Outcome = Outcome()


@contextmanager
def _make_work_directory(parent: Optional[str]) -> Iterator[Path]:
    # /tmp is often too small for a snapshot.
    directory = make_temporary_directory(parent or "/var/tmp", "custodes-")  # noqa: S108 - the new directory is private
    try:
        yield Path(directory)
    finally:
        discard_tree(directory)


def _list(stores: Sequence[Store], options: Any) -> Result:
    result = summarize_stores(stores, options.limit, datetime.now(timezone.utc), options.events, list_bucket_warnings)
    lines = result.pop("table")
    if len(stores) > 1 and max(map(len, lines)) > (os.get_terminal_size().columns if os.isatty(1) else 80):
        for number, store in enumerate(stores, 1):
            lines = [f"{line[: -len(store.label)]}{number}" if line.endswith(store.label) else line for line in lines]
        lines += [f"Store {number} is {store.label}" for number, store in enumerate(stores, 1)]
    problems = [one["problem"] for one in result["stores"] if one["problem"]]
    return Result(result, lines + problems, Outcome(failure=" ".join(problems)))


def _verify(stores: Sequence[Store], options: Any) -> Result:
    """Download and verify one snapshot in each store. A store's newest copy is not replaced by an older one."""
    name, now, copies = (options.names or [LATEST])[0], datetime.now(timezone.utc), []
    notes: list[str] = []
    for store in stores:
        try:
            with _make_work_directory(options.dest) as directory:
                fetched = fetch([store], Request.parse(name), directory, 1, now)
            problems, remarks = _judge(fetched)
            notes += remarks
            copies.append(
                {"store": store.label, "name": fetched.copy.entry.name, "problem": " ".join(problems) or None}
            )
        except (CustodesError, OSError) as error:
            copies.append({"store": store.label, "name": name, "problem": str(error)})
    lines = [f"{one['store']}: {one['problem'] or str(one['name']) + ' is valid'}" for one in copies]
    failure = " ".join(one["problem"] for one in copies if one["problem"])
    return Result({"copies": copies, "notes": notes}, lines, Outcome([Note(text) for text in notes], failure))


def _judge(fetched: FetchResult) -> tuple[list[str], list[str]]:
    """Return the problems and the notes. A missing manifest is a problem only for a name of this cluster's backup."""
    cluster = cluster_in_name(fetched.copy.entry.name)
    foreign = [one for one in fetched.newer_foreign if not cluster or cluster_in_name(one["name"]) != cluster]
    notes = [f"{one['name']}: {one['problem']}" for one in foreign]
    notes += [describe_foreign(fetched.copy)] if fetched.manifest is None else []
    findings = [f"{one['name']}: {one['problem']}" for one in fetched.rejected] + fetched.doubts
    return [text for text in findings if text not in notes], notes + fetched.ignored


def _fetch(stores: Sequence[Store], options: Any) -> Result:
    name, dest = (options.names or [LATEST])[0], Path(options.dest or ".").absolute()
    if (options.dest or "").endswith("/"):
        make_directory(dest)
    fetched = fetch_state(stores, Request.parse(name), dest, CANDIDATES)
    if fetched.replay:
        verdict = f"{fetched.path} is {fetched.title}. Only a forced restore accepts it."
    else:
        verdict = f"{fetched.path} is a verified copy from {fetched.copy.store.label}."
    notes = [*fetched.list_remarks(), *map(Note, fetched.ignored)]
    return Result(dict(fetched.to_dict()), [verdict], Outcome(notes))


def _diff(stores: Sequence[Store], options: Any) -> Result:
    # Snapshots at two URLs may have the same name.
    searched = [stores[:1], stores[1:]] if options.has_two_places else [stores, stores]
    with _make_work_directory(options.dest) as directory:
        result = diff.compare(list(zip(searched, map(Request.parse, options.names or [PREVIOUS, LATEST]))), directory)
    lines = [" to ".join(result["snapshots"]), *result.pop("table")]
    return Result(result, lines)


_ACTIONS: Mapping[str, tuple[Callable[[Sequence[Store], Any], Result], int]] = {
    "list": (_list, 0),
    "verify": (_verify, 1),
    "fetch": (_fetch, 1),
    "diff": (_diff, 2),
}
"""The function of each action, and the number of snapshots that it accepts."""


def _make_absolute(path: str) -> str:
    return str(Path(path).expanduser().absolute())


def _read_stores(options: Any, environ: Mapping[str, str]) -> list[StoreSpec]:
    """Return the stores of the command. A snapshot that is named by its URL brings its own store."""
    items = [StoreSpec(parse_store(text, "--store", _make_absolute)) for text in options.store]
    for item in items:
        if item.is_directory and not os.path.isdir(item["path"]):
            raise ConfigError(f"{item['path']} is not a directory.")
    has_url = any(map(is_url, options.names))
    if not items and (not has_url or os.access(options.config, os.R_OK)):
        items = read_destinations(read_config(options.config, environ))
    located: list[StoreSpec] = []
    for number, name in enumerate(options.names):
        if is_url(name):
            store, options.names[number] = locate_snapshot(name, "the snapshot", items)
            located += [] if store in located else [StoreSpec(store)]
    options.has_two_places = len(located) == 2
    return located or items


def _open_stores(options: Any, environ: Mapping[str, str]) -> list[Store]:
    is_named = bool(options.store) or any(map(is_url, options.names))
    try:
        items = _read_stores(options, environ)
    except StoreError as error:
        raise ConfigError(str(error)) from error
    try:
        identity = read_secret(options.identity) if options.identity else None
    except OSError as error:
        raise ConfigError(f"Cannot read the file in --identity: {explain(error)}.") from None
    # The bandwidth limit is for unattended runs.
    items = [item.without(["max_mib_per_second"]) for item in items]
    keyed = ({"age_identity": identity} if identity and (is_named or "age_recipients" in x) else {} for x in items)
    try:
        return [open_store(item | key) for item, key in zip(items, keyed)]
    except CustodesError as error:
        raise ConfigError(str(error)) from error


def _open_progress_bar() -> Any:
    try:
        from tqdm import tqdm  # noqa: PLC0415 - the commands work without it
    except ImportError:
        return nullcontext()
    # With disable=None, the bar appears only on a terminal.
    return tqdm(desc="Downloading", unit="B", unit_scale=True, unit_divisor=1024, leave=False, disable=None, delay=0.5)


def run(options: Any, environ: Mapping[str, str], out: TextIO) -> int:
    """Run an action, and return the exit code. Raises ConfigError."""
    action, count = _ACTIONS[options.action]
    if len(options.names) not in (0, count):
        raise ConfigError(f"Wrong number of snapshots for {options.action}: {len(options.names)} instead of {count}.")
    stores: list[Any] = _open_stores(options, environ)
    with _open_progress_bar() as progress:
        try:
            fields, lines, outcome = action(
                [MeteredStore(x, getattr(progress, "update", int)) for x in stores], options
            )
        except (CustodesError, OSError) as error:
            fields, lines, outcome = Result({"problem": str(error)}, [str(error)], Outcome(failure=str(error)))
    result = {**fields, "ok": outcome.is_success, REMARKS: [remark.to_dict() for remark in outcome.remarks]}
    lines += format_remarks(outcome.remarks)
    out.write((json.dumps(result, sort_keys=True) if options.json else "\n".join(map(escape_line, lines))) + "\n")
    return outcome.exit_code
