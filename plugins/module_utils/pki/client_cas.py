# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge by the client CAs that an endpoint names whether it knows the new root of a rotation or recovery.

A name is no proof that the server accepts a client, so the best verdict says only that the name was seen.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from typing import Optional

from ..base.errors import CaError
from .certificate_request import Handshake, Observation
from .certificates import parse_certificate
from .dependents import find_below
from .distinguished_names import Name, normalize_name


class Verdict(Enum):
    """The result of an endpoint, from worst to best. The worst result of its handshakes counts."""

    LACKS_NEW_ROOT = auto()
    UNKNOWN = auto()
    NAMES_NEW_ROOT = auto()
    NOT_ASKED = auto()


@dataclass(frozen=True)
class Finding:
    """A verdict. `evidence` is a sentence with the endpoint's name, unless the verdict is a good one."""

    verdict: Verdict
    evidence: str = ""


@dataclass(frozen=True)
class KnownCas:
    """The CAs of a rotation.

    Attributes:
        new_root: the subject of the new root; None if that root does not exist yet.
        old_roots, old_intermediates: the text of each subject.
    """

    new_root: Optional[Name]
    old_roots: dict[Name, str]
    old_intermediates: dict[Name, str]


def identify_cas(old: str, new: str, observations: Iterable[Observation]) -> KnownCas:
    """Return the names of the roots, and of the old intermediates that the endpoints send. Raises CaError.

    Args:
        old: the old root in PEM. If it is empty, each chain that does not lead to the new root names an old root.
        new: the new root in PEM, or empty if it does not exist yet.
    """
    chains = {handshake.chain for observation in observations for handshake in observation.handshakes}
    readable = [chain for chain in chains if chain and all(map(_is_readable, chain))]
    if old:
        old_roots = _list_subjects([old])
        sent_cas = {pem for chain in readable for pem in chain[1:]}
        intermediates = _list_subjects(find_below([old], sent_cas))
    else:
        old_chains = [chain for chain in readable if chain[0] not in find_below([new], chain)]
        old_roots = {name: text for chain in old_chains for name, text in _list_top_issuers(chain).items()}
        intermediates = _list_subjects(pem for chain in old_chains for pem in chain[1:])
    (new_root,) = _list_subjects([new]) if new else (None,)
    return KnownCas(new_root, old_roots, intermediates)


def judge(observation: Observation, cas: KnownCas) -> Finding:
    """Return the worst finding of an endpoint's handshakes."""
    findings = [_judge_handshake(observation.endpoint.name, handshake, cas) for handshake in observation.handshakes]
    if observation.problem:
        findings.append(Finding(Verdict.UNKNOWN, observation.problem))
    return min(findings, key=lambda finding: finding.verdict.value)


def _judge_handshake(endpoint: str, handshake: Handshake, cas: KnownCas) -> Finding:
    named = handshake.client_cas
    if named is None:
        return Finding(Verdict.NOT_ASKED)
    if not named:
        return Finding(Verdict.UNKNOWN, f"{endpoint} asks for a client certificate, but names no CA.")
    if cas.new_root in named and cas.new_root in cas.old_roots:
        return Finding(Verdict.UNKNOWN, f"{endpoint} names a client CA whose subject both roots have.")
    if cas.new_root in named and not cas.old_roots:
        evidence = f"{endpoint} names the new root's subject, but the lost root may have it too."
        return Finding(Verdict.UNKNOWN, f"{evidence} Set ca_rotation_old_file to compare them.")
    if cas.new_root in named:
        return Finding(Verdict.NAMES_NEW_ROOT)
    if roots := _describe_named(cas.old_roots, named):
        evidence = f"{endpoint} names the old root ({roots}) as a client CA, but not the new root."
        return Finding(Verdict.LACKS_NEW_ROOT, evidence)
    intermediates = _describe_named(cas.old_intermediates, named)
    if named.issubset(cas.old_intermediates):
        evidence = f"{endpoint} names only intermediates of the old root ({intermediates}) as client CAs."
        return Finding(Verdict.LACKS_NEW_ROOT, evidence)
    # Any other name may be that of an intermediate of either root.
    if intermediates:
        evidence = f"{endpoint} names an intermediate of the old root ({intermediates}) and unknown CAs."
        return Finding(Verdict.UNKNOWN, evidence)
    return Finding(
        Verdict.UNKNOWN, f"{endpoint} names other client CAs than the new root, and their roots are unknown."
    )


def _describe_named(subjects: dict[Name, str], named: frozenset[Name]) -> str:
    return "; ".join(sorted(text for name, text in subjects.items() if name in named))


def _is_readable(pem: str) -> bool:
    try:
        parse_certificate(pem, "The endpoint")
    except CaError:
        return False
    return True


def _list_subjects(pems: Iterable[str]) -> dict[Name, str]:
    subjects = (parse_certificate(pem, "The CA").subject for pem in pems)
    return {normalize_name(subject.public_bytes()): subject.rfc4514_string() for subject in subjects}


def _list_top_issuers(chain: Sequence[str]) -> dict[Name, str]:
    """Return the issuers that are not intermediates of the chain. A server need not send its root."""
    certificates = [parse_certificate(pem, "The endpoint") for pem in chain]
    intermediates = {entry.subject for entry in certificates[1:] if entry.subject != entry.issuer}
    issuers = {entry.issuer for entry in certificates} - intermediates
    return {normalize_name(issuer.public_bytes()): issuer.rfc4514_string() for issuer in issuers}
