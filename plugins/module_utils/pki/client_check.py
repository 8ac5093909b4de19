# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop a rotation or recovery if an endpoint lacks the new root among its client CAs, and report what was seen."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from enum import Enum

from ..base.errors import CaError
from .certificate_request import Observation, observe
from .client_cas import Finding, Verdict, identify_cas, judge
from .endpoints import Endpoint

_TIMEOUT_SECONDS = 10.0
_POLL_SECONDS = 2.0
_PARALLEL = 64


class Stage(Enum):
    """The progress of the run: check mode, after the distribution of the new root, or after the reissue."""

    PLANNED = "planned"
    TRUSTED = "trusted"
    REISSUED = "reissued"


_CHANGES = {
    Stage.TRUSTED: (
        "The new root exists, and the trust stores have it. This run has not activated it, and has reissued no "
        "certificate. If the CA already signs with it, after a rebuild or an earlier run, pause automatic renewals."
    ),
    Stage.REISSUED: (
        "The CA signs with the new root, the trust stores have it, and the certificates were reissued. "
        "Renewed clients may be rejected now."
    ),
}
_SETTINGS = (
    "Add each server's file of client CAs to trust_store_bundles, and its service to trust_store_reload_services. "
    "If the file already has the new root, reload the server."
)
_RETIREMENT = "A run with ca_rotation_retire may skip trust_store_bundles. In that case, add the new root yourself."


@dataclass(frozen=True)
class Request:
    """The options of the module _ca_client_check. The roots are in PEM or empty, and `wait` is in seconds."""

    endpoints: Sequence[Endpoint]
    stage: Stage
    old: str
    new: str
    retire: bool = False
    wait: float = 0.0


def observe_all(endpoints: Sequence[Endpoint]) -> list[Observation]:
    """Read the handshakes of the endpoints in parallel."""
    with ThreadPoolExecutor(max_workers=_PARALLEL) as pool:
        return list(pool.map(lambda endpoint: observe(endpoint, _TIMEOUT_SECONDS), endpoints))


@dataclass(frozen=True)
class ClientCheck:
    """The check with its collaborators. `warn` receives the findings that do not stop the run."""

    warn: Callable[[str], None]
    read: Callable[[Sequence[Endpoint]], list[Observation]] = observe_all
    clock: Callable[[], float] = time.monotonic
    sleep: Callable[[float], None] = time.sleep

    def run(self, request: Request) -> str:
        """Return a summary. Raise CaError if an endpoint lacks the new root although the hosts have it."""
        findings = self._collect(request)
        if unknown := _describe_unknown(findings):
            self.warn(unknown)
        if lacking := _join_evidence(findings, Verdict.LACKS_NEW_ROOT):
            if request.stage is not Stage.PLANNED:
                raise CaError(_describe_stop(lacking, request))
            self.warn(f"{lacking} The real run stops unless such a server gets the new root. {_SETTINGS}")
        return _summarize(findings)

    def _collect(self, request: Request) -> list[Finding]:
        """Ask the endpoints that lack the new root again, because a server finishes its reload in the background."""
        observations = self.read(request.endpoints)
        cas = identify_cas(request.old, request.new, observations)
        findings = [judge(observation, cas) for observation in observations]
        if request.stage is Stage.PLANNED:
            return findings
        deadline = self.clock() + request.wait
        while self.clock() < deadline:
            pending = [index for index, finding in enumerate(findings) if finding.verdict is Verdict.LACKS_NEW_ROOT]
            if not pending:
                break
            self.sleep(_POLL_SECONDS)
            repeated = self.read([request.endpoints[index] for index in pending])
            for index, observation in zip(pending, repeated):
                # A server that stops responding has not shown that it has the new root.
                if not observation.problem:
                    findings[index] = judge(observation, cas)
        return findings


def _join_evidence(findings: Iterable[Finding], verdict: Verdict) -> str:
    return " ".join(finding.evidence for finding in findings if finding.verdict is verdict)


def _describe_unknown(findings: Iterable[Finding]) -> str:
    evidence = _join_evidence(findings, Verdict.UNKNOWN)
    if not evidence:
        return ""
    return (
        f"It is unknown whether these endpoints accept clients of the new root: {evidence} "
        "Check their client CAs yourself. trust_store_bundles can add the new root to a server's own file."
    )


def _describe_stop(evidence: str, request: Request) -> str:
    sentences = [f"Cannot continue with the new root: {evidence}", _CHANGES[request.stage], _SETTINGS]
    if request.retire:
        sentences.append(_RETIREMENT)
    sentences.append("Then run the playbook again.")
    return " ".join(sentences)


def _summarize(findings: Sequence[Finding]) -> str:
    verdicts = [finding.verdict for finding in findings]
    if all(verdict is Verdict.NOT_ASKED for verdict in verdicts):
        return "No endpoint asked for a client certificate in its handshake."
    summary = (
        f"{verdicts.count(Verdict.NAMES_NEW_ROOT)} of {len(verdicts)} endpoints are known to name the new root as a "
        f"client CA, and {verdicts.count(Verdict.NOT_ASKED)} did not ask for a client certificate. "
        "No client certificate was tested."
    )
    return f"{summary} {_describe_unknown(findings)}".rstrip()
