# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of prove_log_pipeline for one host. They alternate between that host and the one that searches."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Optional, Protocol

from ...base.errors import CustodesError, LogsError
from ...net.addresses import split_host_port
from ..account.period import CLOCK_TOLERANCE, SECOND, Span
from .result import LOKI_HIDES_AFTER, HostProof

Json = dict[str, Any]

STEPS = ("mark", "find", "count", "search", "compare")

_SEARCH_TYPES = {"loki": ("loki",), "opensearch": ("opensearch", "elasticsearch")}
"""By Fluent Bit's plugin, the searches that return its lines with their exact times."""
_SHOWN_OF_SEARCH = ("expired_before", "knows_retention", "notes", "is_index", "is_refilled", "is_accepting")
_API_KEY = "the installed output has an API key and can lose lines, so run deploy_log_pipeline with a password"
_NO_LOCAL_COPY = "the host has no pipeline of this collection, and so no local copy"


class Hosts(Protocol):
    """The work on the host of the pipeline, and on the host that searches."""

    def log_marker(self) -> Json:
        """Return the result of `logs.tasks.write_marker`. Raises CustodesError."""

    def find_marker(self, options: Json) -> Json:
        """Return the result of `logs.tasks.find_marker`, even if it fails."""

    def count(self, request: Json) -> Json:
        """Return the result of `host.count`. Raises CustodesError."""

    def compare(self, request: Json, files: Mapping[str, str]) -> Json:
        """Return the accounts of `host.compare`, which gets the controller's `files`. Raises CustodesError."""

    def search(self, backend: Json, request: Json) -> Json:
        """Return the result of `search_backend`, with the path of its ``keys`` on the controller.

        Raises CustodesError.
        """


@dataclass(frozen=True, repr=False)
class Request:
    """The operator's settings for one host.

    Attributes:
        read_searches: returns the searches, and by output the reason why there is none. Raises LogsError.
        start, end: the Unix times of the period, or None. It ends at the latest when the marker is logged.
        retentions: by backend, the seconds for which it keeps lines.
        refills: whether the comparison sends the missing lines.
        is_last: whether no refill and no check can follow.
        run: an ID for the temporary files of this account.
        refilled: the outputs that have just accepted all lines of a refill.
        gaps, local: the result of `HostProof.narrow`, for a refill and its check.
    """

    read_searches: Callable[[], tuple[Sequence[Json], Mapping[str, str]]]
    wait: object
    start: Optional[float]
    end: Optional[float]
    retentions: Mapping[str, float]
    refills: bool
    run: str
    is_last: bool = True
    refilled: Sequence[str] = ()
    gaps: Sequence[Span] = ()
    local: Optional[Json] = None


class Prover:
    """Each step adds to `proof`."""

    def __init__(self, proof: HostProof, request: Request, hosts: Hosts) -> None:
        self._proof, self._request, self._hosts = proof, request, hosts

    def run(self, step: str) -> None:
        """Run one of STEPS. An error ends the proof of this host, and becomes a part of its result."""
        if self._proof.problem:
            return
        try:
            getattr(self, f"_{step}")()
        except CustodesError as error:
            self._proof.problem = str(error)

    def _mark(self) -> None:
        try:
            self._proof.unsearched = dict(self._request.read_searches()[1])
        except LogsError as error:
            raise LogsError(f"Cannot verify log delivery. {error} Nothing was changed.") from error
        called_at = time.time()
        self._proof.logged = self._hosts.log_marker()
        returned_at = time.time()
        logged_at = self._proof.logged.get("time") or returned_at
        if not called_at - CLOCK_TOLERANCE < logged_at < returned_at + CLOCK_TOLERANCE:
            # The larger of the two possible offsets, so that the period lacks no line.
            self._proof.clock_offset = round(max(logged_at - called_at, logged_at - returned_at, key=abs))

    def _find(self) -> None:
        proof, searches = self._proof, self._request.read_searches()[0]
        if not searches:
            return
        # In check mode, there is no marker, and the search only checks that it can search.
        options = {"marker": proof.logged.get("marker"), "since": proof.logged.get("time"), "wait": self._request.wait}
        found = self._hosts.find_marker({**options, "backends": searches})
        proof.delays = found.get("summary", "")
        proof.search_problem = str(found["msg"]) if found.get("failed") else ""
        proof.arrivals = [name for name, result in found.get("backends", {}).items() if result["found"]]

    def _count(self) -> None:
        proof, request = self._proof, self._request
        logged_at = proof.logged.get("time") or time.time()
        if request.start is not None:
            # A backend that returns the marker also shows the lines that it has accepted before.
            end = int(min((request.end or logged_at) + max(0, proof.clock_offset), logged_at))
            # The lines have the times of the host's clock, which may have been right at the start of the period.
            start = int(request.start) + min(0, proof.clock_offset)
            proof.period = [start * SECOND, max(start + 1, end) * SECOND]
        answer = self._hosts.count({**self._identify(), "logged_at": logged_at, "has_notes": bool(request.local)})
        proof.pipeline = answer["pipeline"]
        if "local" in answer:
            local = request.local or answer["local"]
            damaged = {*local["damaged"], *(f"{path} is damaged." for path in answer["damaged"])}
            proof.local = {**local, "damaged": sorted(damaged)}

    def _search(self) -> None:
        proof = self._proof
        if not proof.period:
            return
        proof.unchecked = dict(proof.unsearched)
        for backend in self._request.read_searches()[0]:
            name, alias = backend["name"], _find_output(backend, proof.pipeline.get("backends", {}))
            if obstacle := self._find_obstacle(backend, alias):
                proof.unchecked[name] = obstacle
                continue
            try:
                proof.searches[alias] = self._search_backend(backend, alias)
            except CustodesError as error:
                proof.unchecked[name] = str(error)
                proof.account_problem = f"Cannot account for {name}: {error}"

    def _find_obstacle(self, backend: Json, alias: str) -> str:
        if not self._proof.pipeline:
            return _NO_LOCAL_COPY
        if not alias:
            return "no output of the host has its name or its address"
        plugin = self._proof.pipeline["backends"][alias]["type"]
        if plugin == "es":
            return _API_KEY
        if backend["type"] not in _SEARCH_TYPES.get(plugin, ()):
            return f"a search of the type {backend['type']} cannot list the lines of a {plugin} output"
        return ""

    def _search_backend(self, backend: Json, alias: str) -> Json:
        proof, retentions = self._proof, self._request.retentions
        request = {
            "period": self._identify()["period"],
            "senders": proof.local["senders"],
            "host_label": proof.pipeline["backends"][alias]["host_label"],
            "retention": retentions.get(backend["name"]) or retentions.get(alias, 0),
        }
        # Fluent Bit updates the size of an output's queue only when a request ends.
        may_wait = proof.outputs[alias]["may_wait"] or backend["name"] not in proof.arrivals
        is_index = backend["type"] != "loki"
        is_refilled = alias in self._request.refilled
        options = {"may_wait": may_wait, "is_index": is_index, "is_refilled": is_refilled}
        options["is_accepting"] = backend["name"] in proof.arrivals
        hidden_before = int(time.time() - LOKI_HIDES_AFTER) * SECOND if is_refilled and not is_index else 0
        return {**self._hosts.search(backend, request), **options, "hidden_before": hidden_before}

    def _compare(self) -> None:
        proof = self._proof
        if not proof.local:
            return
        searches, proof.searches = proof.searches, {}
        files = {alias: search["keys"] for alias, search in searches.items()}
        stage = {"refills": self._request.refills, "is_last": self._request.is_last}
        accounts = self._hosts.compare({**self._identify(), **stage, "searches": searches}, files)
        if any(account["lines"] != proof.local["lines"] for account in accounts.values()):
            raise LogsError("The notes of this account were deleted from the host meanwhile. Run it again.")
        for alias, search in searches.items():
            proof.accounts[alias] = {**accounts[alias], **{name: search[name] for name in _SHOWN_OF_SEARCH}}

    def _identify(self) -> Json:
        return {"period": self._proof.period and [*self._proof.period, self._request.gaps], "run": self._request.run}


def _find_output(backend: Json, outputs: Mapping[str, Json]) -> str:
    """Return the alias of the output that writes to a backend of log_pipeline_backends, or ""."""
    if backend["name"] in outputs:
        return str(backend["name"])
    with suppress(ValueError):
        address = split_host_port(backend["url"])
        aliases = [alias for alias, output in outputs.items() if (output["host"], output["port"]) == address]
        return aliases[0] if len(aliases) == 1 else ""
    return ""
