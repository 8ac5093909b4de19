# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated spire-server that replays the answers of SPIRE 1.13.3, recorded by tests/pki/test_spire.py.

The clock, the renewals of the agents and the workloads are simulated.
"""

from __future__ import annotations

import base64
import json
import ssl
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire import Spire
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire_clients import Clients

RENEWAL_SECONDS = 1800


class Replay:
    """The server, starting after the command `phase`.

    Attributes:
        changes: the seconds since the start at which the server received each changing command.
        stopped: indexes of the agents that do not renew.
        on_sleep: called whenever the clock advances.
    """

    def __init__(self, phase: str = "fresh") -> None:
        self.answers = json.loads(Path(__file__).with_name("spire_answers.json").read_text())
        self.phase = phase
        self.elapsed = 0.0
        self.changes: dict[str, float] = {}
        self.ignores_changes = False
        self.stopped: set[int] = set()
        self.on_sleep: Callable[[], object] = lambda: None
        slots = self.answers["activate"]["localauthority x509 show"]
        self.old, self.new = slots["old"]["authority_id"], slots["active"]["authority_id"]
        recorded = self.answers["fresh"]["agent list"]["agents"]
        self.agents = sorted(recorded, key=lambda agent: agent["banned"])

    def __call__(self, command: Sequence[str]) -> tuple[int, str, str]:
        words = list(command[1 : command.index("-output")])
        if words[0] == "localauthority" and words[2] != "show":
            assert words[2] not in self.changes
            self.changes[words[2]] = self.elapsed
            self.phase = self.phase if self.ignores_changes else words[2]
            if words[2] == "taint":
                self._renew()
            return 0, "{}", ""
        if words == ["agent", "list"]:
            return 0, json.dumps({"agents": self.agents}), ""
        return 0, json.dumps(self.answers[self.phase][" ".join(words).partition(" -")[0]]), ""

    def clients(self, **options: Any) -> Clients:
        return Clients(clock=lambda: self.answers["time"] + self.elapsed, sleep=self._sleep, **options)

    def spire(self, **options: Any) -> Spire:
        return Spire(self, clients=self.clients(**options))

    def svid(self, phase: str) -> str:
        return ssl.DER_cert_to_PEM_cert(base64.b64decode(self.answers[phase]["x509 mint"][0]["x509_svid"][0]))

    def agent_id(self, index: int) -> str:
        return "spiffe://{trust_domain}{path}".format(**self.agents[index]["id"])

    def _sleep(self, _seconds: float) -> None:
        # Large steps keep the tests fast.
        self.elapsed += 300
        if self.elapsed % RENEWAL_SECONDS == 0:
            self._renew()
        self.on_sleep()

    def _renew(self) -> None:
        for index, agent in enumerate(self.agents):
            if index not in self.stopped and not agent["banned"]:
                agent["x509svid_serial_number"] += "1"
                agent["x509svid_expires_at"] = str(int(self.answers["time"] + self.elapsed) + 2 * RENEWAL_SECONDS)
