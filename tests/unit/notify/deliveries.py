# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate event delivery with a spool that survives crashes and receivers with scripted responses."""

from __future__ import annotations

import copy
import json
from collections.abc import Callable, Sequence
from datetime import datetime, timezone
from typing import Any, Optional, Union

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Finding, create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import delivery, spool

Reply = Union[int, Response, str, Callable[[list[str]], Any]]
"""A status, a Response, "hang", "refuse", or a function of the received event IDs."""


class Crashed(BaseException):
    """Simulates a killed process."""


def get_delivery_findings(memory: dict[str, Any]) -> list[Finding]:
    """Return the delivery problems that the next scan reports as findings."""
    return [create_finding(*problem, (problem.subject,)) for problem in spool.problems(memory)]


class World:
    """A simulated clock, disk and set of receivers, with these attributes:

    now: the current time.
    replies: scripted responses of each receiver.
    accepted_ids: IDs that each receiver has acknowledged, in order.
    calls, statuses: requests of the last run (receiver, IDs), and their HTTP status codes.
    crash_at, crash_saved: the save (by number) during which the process dies, and whether that save succeeds.
    unsaved_acks: acknowledgements (receiver, ID) that were not saved because of a crash.
    """

    def __init__(self, names: Sequence[str] = ("a", "b"), **config: Any) -> None:
        self.now = 1_780_000_000.0
        self.names = names
        self.types: dict[str, str] = {}
        self.config = config
        self.disk: dict[str, Any] = {}
        self.replies: dict[str, Reply] = dict.fromkeys(names, 200)
        self.accepted_ids: dict[str, list[str]] = {name: [] for name in names}
        self.calls: list[tuple[str, list[str]]] = []
        self.statuses: list[int] = []
        self.unsaved_acks: set[tuple[str, str]] = set()
        self._unsaved: list[tuple[str, str]] = []
        self.bodies: list[Any] = []
        self.crash_at: Optional[int] = None
        self.crash_saved = False
        self.saves = 0
        self.jitter: Callable[[float], float] = lambda ceiling: ceiling
        self.findings: list[Finding] = []
        self.report: dict[str, Any] = {}
        self._number = 0

    def event(self, severity: str = "high", state: str = "new", finding: str = "", **overrides: Any) -> dict[str, Any]:
        """Create an event, by default for a new finding."""
        self._number += 1
        time = datetime.fromtimestamp(self.now, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        return {
            "id": f"e{self._number}", "time": time, "state": state, "host": "web-1", "fingerprint": finding or
            f"f{self._number}", "rule": "process.miner_name", "severity": severity, "technique": "T1496",
            "subject": "/tmp/x", "summary": "A miner.", "evidence": {}, "advice": "Look.", "first_seen": time,
            "last_seen": time, **overrides,
        }  # fmt: skip

    def options(self) -> delivery.Options:
        destinations = [
            {"name": name, "type": self.types.get(name, "webhook"), "url": f"https://{name}.example/secret",
             "token": "secret", "timeout": 10} for name in self.names
        ]  # fmt: skip
        return delivery.Options.from_config({"destinations": destinations, **self.config}, "1.0.0")

    def run(
        self, *events: dict[str, Any], store: str = "unreachable", advance_seconds: float = 300.0
    ) -> dict[str, Any]:
        """Run the detector once, then advance the time, even after a failure."""
        memory = copy.deepcopy(self.disk)
        self.calls, self.statuses, self.bodies, self.saves, self._unsaved = [], [], [], 0, []

        def save() -> None:
            self.saves += 1
            if self.saves == self.crash_at and not self.crash_saved:
                raise Crashed
            self.disk = json.loads(json.dumps(memory))
            self._unsaved = []
            if self.saves == self.crash_at:
                raise Crashed

        try:
            self.report = delivery.deliver(
                events,
                store,
                memory,
                self.options(),
                save,
                self._clock,
                self._sleep,
                self._post,
                self.jitter,
                self._clock,
            )
            self.findings = get_delivery_findings(memory)
        except Crashed:
            self.unsaved_acks.update(self._unsaved)
            raise
        finally:
            self.crash_at = None
            self.now += advance_seconds
        return self.report

    def _clock(self) -> float:
        return self.now

    def _sleep(self, seconds: float) -> None:
        self.now += seconds

    def _post(
        self,
        url: str,
        body: bytes,
        headers: dict[str, str],
        ca_cert: Optional[str],
        timeout: float,
        proxy: Optional[str],
    ) -> Response:
        name = url.split("//")[1].split(".", maxsplit=1)[0]
        payload = json.loads(body)
        self.bodies.append(payload)
        if "events" in payload:
            ids = [event["id"] for event in payload["events"]]
        else:
            ids = [payload.get("payload", {}).get("custom_details", {}).get("id", payload.get("dedup_key"))]
        self.calls.append((name, ids))
        reply: Any = self.replies[name]
        reply = reply(ids) if callable(reply) else reply
        self.now += timeout if reply == "hang" else 0.01
        self.statuses.append(reply.status if isinstance(reply, Response) else reply if isinstance(reply, int) else 0)
        if reply in ("hang", "refuse"):
            raise HttpError("timeout" if reply == "hang" else "refused", f"{name}.example:443 is unreachable.")
        answer = reply if isinstance(reply, Response) else Response(reply)
        if 200 <= answer.status < 300:
            self.accepted_ids[name].extend(ids)
            self._unsaved.extend((name, event_id) for event_id in ids)
        return answer
