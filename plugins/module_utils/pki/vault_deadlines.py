# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read until when Vault's PKI mounts can issue certificates that a client accepts, and until when their CRLs are valid.

The assessment and the metrics of a backup share this reading. ``health/`` has its rules. All times are Unix times.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from ..base.errors import VaultError
from ..formats.x509 import Certificate
from ..vault_api.mounts.pki import PkiMounts, find_mounts, get_tune_path
from ..vault_api.survey import Survey
from .health.chains import KnownCertificates, judge_paths
from .health.crls import CrlDeadline, read_crls
from .health.issuers import (
    Issuer,
    Revocations,
    has_invalid_urls,
    has_stored_certificates,
    read_checked,
    read_issuers,
    to_label,
)
from .health.issuing import IssuerDeadline, Mount, list_deadlines


@dataclass
class Deadlines:
    """The deadlines of a cluster. A mount includes its namespace, and ``NAMESPACE/*`` stands for unlisted mounts.

    Attributes:
        mounts: the PKI mounts that were found.
        unread_issuers, unread_crls: the reason why deadlines may be missing, by mount.
    """

    mounts: list[str] = field(default_factory=list)
    issuers: list[IssuerDeadline] = field(default_factory=list)
    crls: list[CrlDeadline] = field(default_factory=list)
    unread_issuers: dict[str, VaultError] = field(default_factory=dict)
    unread_crls: dict[str, VaultError] = field(default_factory=dict)


def read_deadlines(survey: Survey, now: float, *, has_namespaces: bool) -> Deadlines:
    """Return the deadlines of all PKI mounts. Errors are not raised, but recorded."""
    mounts = find_mounts(survey, has_namespaces=has_namespaces)
    unlisted = {to_label(f"{namespace}*"): error for namespace, error in mounts.errors.items()}
    found = Deadlines(list(map(to_label, mounts.paths)), unread_issuers=dict(unlisted), unread_crls=dict(unlisted))
    issuers: dict[str, list[Issuer]] = {}
    for path in mounts.paths:
        with _recording(path, found.unread_issuers, found.unread_crls):
            issuers[path] = read_issuers(survey, path)
    reader = _MountReader(survey, mounts, [issuer for own in issuers.values() for issuer in own], now)
    in_use = reader.list_certificates_in_use()
    with_issuers = [path for path in issuers if issuers[path]]
    for path in with_issuers:
        with _recording(path, found.unread_crls):
            found.crls += read_crls(survey, path, issuers[path], in_use, now)
    # Each role needs a request, so the roles come late: the time limit may end the reading.
    for path in with_issuers:
        with _recording(path, found.unread_issuers):
            found.issuers += list_deadlines(reader.read(path, issuers[path]), now)
    # The list of stored certificates can be long, so it comes last.
    for path in (path for path in issuers if not issuers[path]):
        with _recording(path, found.unread_issuers):
            mount = reader.read(path, [])
            was_set_up = bool(mount.roles) or has_stored_certificates(survey, path)
            if was_set_up:
                found.issuers += list_deadlines(mount, now)
    return found


class _MountReader:
    """Reads the facts of single mounts, whose chains can lead through all other mounts."""

    def __init__(self, survey: Survey, mounts: PkiMounts, issuers: Sequence[Issuer], now: float) -> None:
        self._survey, self._mounts, self._now = survey, mounts, now
        self._revocations = Revocations(survey, issuers)
        known = KnownCertificates(issuers)
        self._paths = {issuer: known.list_paths(issuer) for issuer in issuers if issuer.can_issue}

    def list_certificates_in_use(self) -> set[Certificate]:
        """Return the certificates in the best chain of each issuer that can issue. It sends no request."""
        in_use: set[Certificate] = set()
        for issuer, paths in self._paths.items():
            best = judge_paths(issuer, paths, lambda _certificate: False, self._now)[0]
            if best.expires_at > self._now:
                in_use.update(best.path)
        return in_use

    def read(self, path: str, issuers: Sequence[Issuer]) -> Mount:
        """Return the facts of a mount. Raises VaultError."""
        survey = self._survey
        active = [issuer for issuer in issuers if issuer.can_issue]
        chains = {one.id: judge_paths(one, self._paths[one], self._revocations.includes, self._now) for one in active}
        has_active_default = any(issuer.is_default for issuer in active)
        return Mount(
            path=path,
            issuers=issuers,
            chains=chains,
            tuning=read_checked(survey, get_tune_path(self._mounts, path)) if active else {},
            has_invalid_urls=has_active_default and has_invalid_urls(survey, path),
            roles={name: read_checked(survey, f"{path}roles/{name}") for name in survey.keys(f"{path}roles")},
        )


@contextmanager
def _recording(path: str, *records: dict[str, VaultError]) -> Iterator[None]:
    try:
        yield
    except (VaultError, LookupError, TypeError, AttributeError, ValueError, ArithmeticError) as error:
        failure = error if isinstance(error, VaultError) else VaultError(f"A response is invalid: {error!r:.200}.")
        for record in records:
            record[to_label(path)] = failure
