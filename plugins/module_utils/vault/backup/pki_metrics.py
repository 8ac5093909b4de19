# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Export the deadlines of Vault's own PKI with the metrics of a backup, which already has a login on the leader."""

from __future__ import annotations

from pathlib import Path
from typing import NamedTuple

from ...base.disk.files import read_regular
from ...base.errors import VaultPermissionError
from ...base.host.textfile import Family, render_gauges
from ...pki.vault_deadlines import Deadlines, read_deadlines
from ...report.model import Note, Remark
from ...vault_api.client import VaultClient
from ...vault_api.survey import StrictSurvey

PREFIX = "vault_pki_"
TIME_LIMIT = 5.0
"""Seconds by which the reading can delay the end of a run. The snapshot is already stored."""

_ALL_MOUNTS = "*"
_MAX_FILE_BYTES = 16 * 1024 * 1024


class Reading(NamedTuple):
    """The lines for the metrics file, and the notes of the run."""

    text: str
    remarks: list[Remark]


def read(leader: VaultClient, now: float, vault: str, *, has_namespaces: bool) -> Reading:
    """Read the deadlines. Errors are not raised, but exported. `vault` is the value of that label, or empty."""
    deadlines = read_deadlines(StrictSurvey(leader, TIME_LIMIT), now, has_namespaces=has_namespaces)
    unread = {**deadlines.unread_crls, **deadlines.unread_issuers}
    # A policy that allows only the snapshot is valid. The metric reports it, but not a note in every run.
    if not deadlines.mounts and isinstance(unread.get(_ALL_MOUNTS), VaultPermissionError):
        del unread[_ALL_MOUNTS]
    if not unread:
        return Reading(render(deadlines, vault), [])
    mount, error = next(iter(unread.items()))
    text = (
        f"The snapshot is not affected, but the PKI metrics lack {len(unread)} of the mounts, such as {mount}. {error} "
        "See docs/runbooks/alerts/vault-pki-not-seen.md."
    )
    return Reading(render(deadlines, vault), [Note(text)])


def render(deadlines: Deadlines, vault: str = "") -> str:
    """Return the lines for the metrics file."""
    common = {"vault": vault} if vault else {}
    issuers = [
        ({**common, "mount": one.mount, "issuer": one.issuer, "role": one.role, "behavior": one.behavior}, one)
        for one in deadlines.issuers
    ]
    crls = [({**common, "mount": one.mount, "issuer": one.issuer}, one) for one in deadlines.crls]
    unread = {*deadlines.unread_issuers, *deadlines.unread_crls}
    mounts = sorted({_ALL_MOUNTS, *deadlines.mounts, *unread})
    families: list[Family] = [
        (
            "issuer_usable_until_timestamp_seconds",
            "Time after which the certificates of a role would outlive their issuer or its chain.",
            [(labels, one.usable_until) for labels, one in issuers],
        ),
        (
            "issuer_expiry_timestamp_seconds",
            "Time at which an issuer or its chain expires.",
            [(labels, one.expires_at) for labels, one in issuers],
        ),
        (
            "crl_next_update_timestamp_seconds",
            "Time after which clients reject the CRL of an issuer.",
            [(labels, one.next_update) for labels, one in crls],
        ),
        (
            "crl_overdue",
            "Whether a CRL should already have been rebuilt when it was read.",
            [(labels, one.is_overdue) for labels, one in crls],
        ),
        (
            "read_success",
            "Whether the issuers, roles and CRLs of a mount were read.",
            [({**common, "mount": mount}, mount not in unread) for mount in mounts],
        ),
    ]
    return render_gauges(PREFIX, families)


def read_previous(path: Path) -> str:
    """Return the lines of the last reading in a metrics file. A run without a reading must not resolve an alert."""
    try:
        lines = read_regular(path, _MAX_FILE_BYTES).decode(errors="replace").split("\n")
    except OSError:
        return ""
    starts = (PREFIX, f"# HELP {PREFIX}", f"# TYPE {PREFIX}")
    return "".join(f"{line}\n" for line in lines if line.startswith(starts))
