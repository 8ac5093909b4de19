# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The result of prove_log_pipeline on one host, and the reasons why that host fails."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from ..account.period import join_gaps

Json = dict[str, Any]

LOKI_HIDES_AFTER, LOKI_HIDES_FOR = 3 * 3600, 35 * 60
"""Loki shows a line of over three hours ago only after a flush, 30 minutes after its stream's last write."""


@dataclass
class HostProof:
    """The steps of the proof fill this in, one after another. All values are plain, so that a task can return it.

    Attributes:
        problem: why the proof has ended early.
        logged: the result of `tasks.write_marker`.
        clock_offset: the seconds by which the host's clock is ahead, or 0 if that is within the tolerance.
        unsearched: by output, why its backend cannot be searched.
        delays, search_problem: the summary and the error of the search for the marker.
        arrivals: the names of the backends that have returned the marker.
        pipeline: the state of the collection's pipeline, with its ``backlog``. Empty for another shipper.
        period: its start and its end in nanoseconds, if the run has one.
        local: the result of `HostAccount.count`.
        searches: by output, the result of `search_backend`, until the comparison.
        accounts: by output, the result of `HostAccount.compare`.
        unchecked: by backend, why it has no account. `account_problem` is set if that is an error.
    """

    problem: str = ""
    logged: Json = field(default_factory=dict)
    clock_offset: int = 0
    unsearched: dict[str, str] = field(default_factory=dict)
    delays: str = ""
    search_problem: str = ""
    arrivals: list[str] = field(default_factory=list)
    pipeline: Json = field(default_factory=dict)
    period: list[int] = field(default_factory=list)
    local: Json = field(default_factory=dict)
    searches: dict[str, Json] = field(default_factory=dict)
    accounts: dict[str, Json] = field(default_factory=dict)
    unchecked: dict[str, str] = field(default_factory=dict)
    account_problem: str = ""

    @property
    def inputs(self) -> list[Json]:
        """A row for each input."""
        return list(self.logged.get("inputs", ()))

    @property
    def outputs(self) -> dict[str, Json]:
        """The state of each backend's output."""
        return dict(self.pipeline.get("backlog", {}).get("outputs", {}))

    @property
    def waiting(self) -> int:
        """The number of lines that are in the queue for longer than their delivery takes."""
        return int(self.pipeline.get("backlog", {}).get("waiting", 0))

    @property
    def missing(self) -> dict[str, int]:
        """The number of missing lines, for each output that has any."""
        return {alias: account["missing"] for alias, account in self.accounts.items() if account["missing"]}

    def narrow(self) -> Json:
        """Return the ``gaps`` that a refill must read, and the ``local`` lines. Without gaps, it reads all."""
        accounts = self.accounts.values()
        is_clear = not self.unchecked and all(one["arrived"] + one["missing"] == one["lines"] for one in accounts)
        return {"gaps": join_gaps(accounts, self.period[1]) if is_clear else [], "local": self.local}

    def list_failures(self) -> list[str]:
        """Return a sentence for each failure other than missing lines, which a refill may still repair."""
        wrong_paths = [row["problem"] for row in self.inputs if row["is_wrong"]]
        failures = [self.problem, self.search_problem, *self._iter_refusals(), *wrong_paths, self.account_problem]
        return list(filter(None, failures))

    def describe_missing(self) -> str:
        """Return a sentence about the missing lines, or ""."""
        lacks = [f"{alias} lacks {count} lines" for alias, count in self.missing.items()]
        return f"In the period, {' and '.join(lacks)} of the local copy." if lacks else ""

    def _iter_refusals(self) -> Iterator[str]:
        """Without a search, only Fluent Bit's own counters show that a backend refuses everything."""
        for alias, output in self.outputs.items():
            if alias in self.unsearched and output["retries"] and not output["accepted"]:
                yield f"{alias} has accepted no line since Fluent Bit started. See journalctl -u fluent-bit."
