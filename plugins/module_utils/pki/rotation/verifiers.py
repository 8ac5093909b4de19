# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that the servers that verify clients treat a client of the new root like one of the old root."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import Enum, auto
from functools import partial
from typing import NamedTuple

from ...base import activity
from ...base.waiting import attempts
from ...formats.pem import to_pem
from ...net.addresses import normalize_server_name
from ..endpoints import Endpoint
from ..users.handshake import Connect, read_handshake
from .answers import TIMEOUT, Answers, Comparison, ask, compare, reaches_vault
from .client_cas import Naming, judge_names
from .family import Family
from .state import Rotation
from .trial_certificates import Credential, Pairs, create_stranger

_POLL_SECONDS, _PARALLEL = 2.0, 32
_CERTIFICATE_SECONDS = 180
"""After this time, a long wait gets new test certificates."""
_UNREACHABLE = "cannot be reached"
_UNCOMPARED = "accepts a client of the new root, but the old CA gave no certificate to compare the answers"
_NAMINGS = {
    Naming.NEW: "names the new root",
    Naming.UNCLEAR: "does not show by its names which root it has",
    Naming.OTHERS: "names other CAs",
}


class Server(NamedTuple):
    """A listener or a listed endpoint. `service` is empty if it is unknown."""

    label: str
    endpoint: Endpoint
    connect: Connect
    service: str = ""


class Verdict(Enum):
    """The result for a server."""

    REJECTS = auto()
    NOT_PROVEN = auto()
    PROVEN = auto()
    UNCONCERNED = auto()
    """It asks for no certificate, only for those of other CAs, or only for the logins that the run tests."""


class Finding(NamedTuple):
    """A verdict. `evidence` continues a sentence that begins with the server."""

    server: Server
    verdict: Verdict
    evidence: str = ""

    @property
    def is_open(self) -> bool:
        """Whether nothing has shown that the server accepts a client of the new root."""
        return self.verdict is Verdict.NOT_PROVEN and self.evidence != _UNCOMPARED


@dataclass(frozen=True)
class Proof:
    """One check of all servers.

    Attributes:
        issue: returns the test certificates. It is called only if a server asks for a certificate.
        cluster_id: that of the Vault whose logins the run updates and tests.
    """

    rotation: Rotation
    issue: Callable[[], Pairs]
    clock: Callable[[], float] = time.monotonic
    sleep: Callable[[float], None] = time.sleep
    cluster_id: str = ""

    def run(self, servers: Sequence[Server], wait: float) -> list[Finding]:
        """Return a finding for each server. One that rejects gets `wait` seconds, because a reload takes a moment."""
        issued_at: float | None = None
        pairs = Pairs([])
        findings: dict[str, Finding] = {}
        pending = list(servers)
        with ThreadPoolExecutor(_PARALLEL) as pool, activity.waiting("for the servers that verify clients"):
            for _attempt in attempts(wait, _POLL_SECONDS, self.sleep, self.clock):
                namings = list(pool.map(self._read_names, pending))
                is_outdated = issued_at is None or self.clock() - issued_at > _CERTIFICATE_SECONDS
                if is_outdated and any(isinstance(naming, Naming) for naming in namings):
                    issued_at, pairs = self.clock(), self.issue()
                for finding in pool.map(partial(self._judge, pairs), pending, namings):
                    # A server that stops answering has not shown that it is repaired.
                    if finding.server.label not in findings or not finding.evidence.startswith(_UNREACHABLE):
                        findings[finding.server.label] = finding
                pending = [finding.server for finding in findings.values() if finding.verdict is Verdict.REJECTS]
                if not pending:
                    break
        return list(findings.values())

    def _read_names(self, server: Server) -> Naming | Finding:
        name = normalize_server_name(server.endpoint.server_name or server.endpoint.host)
        try:
            handshake = read_handshake(server.connect, name, TIMEOUT)
        except (OSError, ValueError) as error:
            return _describe_unreachable(server, error)
        if handshake.client_cas is None:
            return Finding(server, Verdict.UNCONCERNED)
        chain = [to_pem(der) for der in handshake.chain]
        return judge_names(handshake.client_cas, Family(self.rotation, chain), chain)

    def _judge(self, pairs: Pairs, server: Server, naming: Naming | Finding) -> Finding:
        if isinstance(naming, Finding):
            return naming

        def send(credential: Credential) -> str:
            return ask(server.connect, server.endpoint, credential)

        try:
            stranger = send(create_stranger()) if pairs.pairs else ""
            answers = [Answers(send(pair.old) if pair.old else None, send(pair.new), stranger) for pair in pairs.pairs]
        except OSError as error:
            return _describe_unreachable(server, error)
        finding = judge(server, naming, answers, pairs.problem, retires=self.rotation.retires)
        # By default, Vault asks for a certificate, accepts every one, and leaves the decision to its auth method.
        may_be_vault = finding.is_open and self.cluster_id and stranger.startswith("HTTP")
        if may_be_vault and reaches_vault(server.connect, server.endpoint, create_stranger(), self.cluster_id):
            return Finding(server, Verdict.UNCONCERNED)
        return finding


def _describe_unreachable(server: Server, error: Exception) -> Finding:
    reason = getattr(error, "strerror", None) or str(error) or type(error).__name__
    return Finding(server, Verdict.NOT_PROVEN, f"{_UNREACHABLE} from the controller ({reason})")


def judge(server: Server, naming: Naming, answers: Sequence[Answers], problem: str, *, retires: bool) -> Finding:
    """Return the finding for the answers to each pair. `problem` says why there is no pair.

    Unless the run `retires` the old root, an acceptance proves nothing without the answer to that root.
    """
    seen = {compare(one): one for one in answers}
    if differing := seen.get(Comparison.DIFFERS):
        evidence = f"answers a client of the new root with {differing.new}, and of the old root with {differing.old}"
        return Finding(server, Verdict.REJECTS, evidence)
    if Comparison.SAME in seen or Comparison.ONLY_NEW in seen:
        return Finding(server, Verdict.PROVEN)
    if Comparison.UNCOMPARED in seen:
        return Finding(server, Verdict.PROVEN if retires else Verdict.NOT_PROVEN, _UNCOMPARED)
    if naming is Naming.ONLY_OLD:
        return Finding(server, Verdict.REJECTS, "names a client CA of the old root, but none of the new root")
    refused = seen.get(Comparison.REFUSES_ALL)
    is_concerned = naming in (Naming.NEW, Naming.UNCLEAR)
    if refused and refused.old is None and is_concerned:
        return Finding(server, Verdict.REJECTS, f"answers a client of the new root with {refused.new}")
    if naming is Naming.OTHERS and refused:
        return Finding(server, Verdict.UNCONCERNED)
    return Finding(server, Verdict.NOT_PROVEN, _explain_doubt(naming, answers, problem))


def _explain_doubt(naming: Naming, answers: Sequence[Answers], problem: str) -> str:
    if not answers:
        return f"{_NAMINGS[naming]}, and got no test certificate. {problem.rstrip('.')}"
    if answers[0].new == answers[0].stranger:
        return f"{_NAMINGS[naming]}, and answers an untrusted certificate like the test certificates ({answers[0].new})"
    return f"{_NAMINGS[naming]}, and speaks an unknown protocol"
