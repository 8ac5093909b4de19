# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the paths from an issuer to a root, and judge them as a client does. Source: RFC 5280, section 6.

A client has the root, and gets the other certificates from Vault's ``ca_chain``. Names and key identifiers link the
certificates. Signatures are not verified.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from ...formats.x509 import Certificate
from .defects import Defect, Problem
from .issuers import Issuer

CLOCK_SKEW = 60
"""Seconds by which a certificate may begin after the time of the reading."""

_MAX_PATHS, _MAX_DEPTH = 256, 16

Path = tuple[Certificate, ...]
"""The certificates from an issuer up to a root, or up to the last one that the cluster knows."""


class Chain(NamedTuple):
    """A path, and the reason why a client rejects it, apart from its expiry."""

    path: Path
    problem: Problem | None

    @property
    def expires_at(self) -> float:
        """The time at which the first certificate of the path expires."""
        return min(certificate.not_after for certificate in self.path)


class KnownCertificates:
    """The CA certificates of all mounts. One mount can show a parent that another mount lacks."""

    def __init__(self, issuers: Iterable[Issuer]) -> None:
        self._by_subject: dict[bytes, list[Certificate]] = {}
        for certificate in dict.fromkeys(one for issuer in issuers for one in issuer.chain):
            self._by_subject.setdefault(certificate.subject, []).append(certificate)

    def list_paths(self, issuer: Issuer) -> list[Path]:
        """Return the paths that a client could try. A renewed or cross-signed CA has several certificates."""
        starts = [one for one in issuer.chain if one.is_same_ca(issuer.certificate)]
        paths = (path for start in starts for path in self._extend((start,), issuer))
        return list(islice(paths, _MAX_PATHS))

    def _extend(self, path: Path, issuer: Issuer) -> Iterator[Path]:
        last = path[-1]
        named = self._by_subject.get(last.issuer, [])
        parents = [one for one in named if one.is_parent_of(last) and one not in path]
        if last.is_root or not parents or len(path) == _MAX_DEPTH:
            yield path
            return
        # The likely paths come first, because their number is limited.
        parents.sort(key=lambda one: (not one.is_root, one not in issuer.chain))
        for parent in parents:
            yield from self._extend((*path, parent), issuer)


def judge_paths(
    issuer: Issuer, paths: Sequence[Path], is_revoked: Callable[[Certificate], bool], now: float
) -> list[Chain]:
    """Return a chain for each path, the best first. A client needs only one."""
    lists_root = any(certificate.is_root for certificate in issuer.chain)
    reaches_root = any(path[-1].is_root for path in paths)
    chains = []
    for path in paths:
        problem = next(_find_problems(issuer, path, is_revoked, now), None)
        if problem is None and lists_root and not reaches_root:
            problem = Problem(Defect.WRONG_CHAIN, path[-1].common_name)
        chains.append(Chain(path, problem))
    return sorted(chains, key=lambda chain: (chain.problem is not None, -chain.expires_at))


def _find_problems(
    issuer: Issuer, path: Path, is_revoked: Callable[[Certificate], bool], now: float
) -> Iterator[Problem]:
    for level, certificate in enumerate(path):
        name = certificate.common_name
        intermediates = [below for below in path[:level] if below.subject != below.issuer]
        if is_revoked(certificate):
            yield Problem(Defect.REVOKED_IN_CHAIN, name)
        if not certificate.is_root and certificate not in issuer.chain:
            yield Problem(Defect.INCOMPLETE_CHAIN, name)
        if certificate.not_before > now + CLOCK_SKEW:
            yield Problem(Defect.NOT_YET_VALID, name)
        if certificate.path_length is not None and len(intermediates) > certificate.path_length:
            yield Problem(Defect.PATH_LENGTH, name)
        if not all(permits_name(certificate, one) for below in intermediates for one in below.dns_names):
            yield Problem(Defect.ISSUER_NAME, name)


def permits_name(ca: Certificate, name: str) -> bool:
    """Return whether the name constraints of a CA permit a DNS name."""
    if any(_is_within(name, domain) for domain in ca.excluded_domains):
        return False
    return not ca.permitted_domains or any(_is_within(name, domain) for domain in ca.permitted_domains)


def _is_within(name: str, domain: str) -> bool:
    if not domain or domain.startswith("."):
        return name.endswith(domain)
    return name == domain or name.endswith(f".{domain}")
