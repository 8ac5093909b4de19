# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tokens, secret IDs, leases and certificates of the period that still work."""

from __future__ import annotations

import hmac
import time
from collections.abc import Sequence
from functools import cached_property
from typing import Any, Optional

from ...base.times import parse_time
from ...vault_api.cli import format_command
from ...vault_api.own_objects import AUTH_MOUNT
from ..snapshot.reader.places import Kind
from ..snapshot.reader.storage import naming_format, parse_fields
from .access import list_policies
from .history import History, Issued
from .power import ADMINISTRATOR, Power
from .rows import Part, Period, Row

_TOKENS, _OWN = "auth/token/", f"auth/{AUTH_MOUNT}/"


class Credentials:
    """Finds the rows. Raises UnknownFormatError.

    Args:
        changed_paths: the objects that have changed in the period.
    """

    def __init__(self, history: History, power: Power, period: Period, changed_paths: Sequence[str]) -> None:
        self._history, self._power, self._period = history, power, period
        ended = [one for one in history.had_issued if one.place.kind is Kind.SECRET_ID]
        self._rows = [row for one in history.issued.values() if (row := self._describe(one))]
        secret_ids = [
            row.path for row in (*self._rows, *map(self._describe, ended)) if row and row.path.endswith("/secret-id")
        ]
        # Our agents log in all the time. Only a change in their own method lets a stranger do that.
        self._is_own_intact = not history.has_keys and not any(
            path.startswith(_OWN) for path in (*changed_paths, *secret_ids)
        )

    def list_rows(self) -> list[Row]:
        """Return the rows of the period."""
        return self._set_apart(self._rows)

    def list_later_tokens(self, until: float) -> list[Row]:
        """Return the tokens from after the period. Any login may have used a planted or a stolen credential."""
        rows = (self._describe(one) for one in self._history.later if one.place.kind is Kind.TOKEN)
        return self._set_apart([row._replace(text=f"later {row.text}") for row in rows if row and row.time <= until])

    def list_later_others(self) -> list[Row]:
        """Return the secret IDs and the certificates from after the period."""
        issued = (one for one in self._history.later if one.place.kind in (Kind.SECRET_ID, Kind.CERTIFICATE))
        return list(filter(None, map(self._describe, issued)))

    def _set_apart(self, rows: Sequence[Row]) -> list[Row]:
        return [
            row._replace(part=Part.AGENTS) if self._is_own_intact and row.path.startswith(_OWN) else row for row in rows
        ]

    def _describe(self, one: Issued) -> Optional[Row]:
        if one.place.kind is Kind.CERTIFICATE:
            return self._describe_certificate(one)
        fields = parse_fields(one.entry.read())
        if one.place.kind is Kind.TOKEN:
            row = self._describe_token(fields)
        elif one.place.kind is Kind.SECRET_ID:
            row = self._describe_secret_id(one, fields)
        else:
            row = _describe_lease(one, fields)
        is_stolen = self._history.has_keys and one.place.kind is Kind.TOKEN
        # The state before the period can be much older than its start.
        if not row or not (is_stolen or row.time >= int(self._period.start)):
            return None
        return row._replace(state=fields.get("accessor") or fields.get("secret_id_accessor") or fields["lease_id"])

    def _describe_token(self, token: dict[str, Any]) -> Optional[Row]:
        if token.get("num_uses", 0) < 0:
            # Its revocation has begun.
            return None
        policies, path = list_policies(token), token["path"]
        is_orphan = path.startswith(_TOKENS) and not token.get("parent")
        role = (token.get("meta") or {}).get("role_name") or (token.get("meta") or {}).get("role")
        words = ["orphan" * is_orphan, "periodic" * bool(token.get("period")), "token", f"of {role}" if role else ""]
        command = format_command("token revoke -accessor", token["accessor"])
        power = self._power.rate(policies) + is_orphan
        return Row(
            Part.ACCESS, path, " ".join(filter(None, words)), (command,), token["creation_time"], policies, power=power
        )

    def _describe_secret_id(self, one: Issued, fields: dict[str, Any]) -> Optional[Row]:
        """Without its role, a secret ID cannot log in."""
        role = self._roles.get(one.place.name.split("/")[1])
        if role is None:
            return None
        accessor = {"secret_id_accessor": fields["secret_id_accessor"]}
        command = format_command("write", f"{role}/secret-id-accessor/destroy", fields=accessor)
        policies = list_policies(self._history.current[role][1])
        created = parse_time(fields["creation_time"])
        return Row(
            Part.ACCESS,
            f"{role}/secret-id",
            "secret ID",
            (command,),
            created,
            policies,
            power=self._power.rate(policies),
        )

    @cached_property
    def _roles(self) -> dict[str, str]:
        """The path of each AppRole, by the directory of its secret IDs. An old role hashes its name in any case."""
        return {
            hmac.digest(fields["hmac_key"].encode(), name.encode(), "sha256").hex(): path
            for path, (place, fields) in self._history.current.items()
            if place.mount and place.mount.type == "approle" and "hmac_key" in fields
            for name in (place.name.removeprefix("role/"), fields.get("name", ""))
        }

    def _describe_certificate(self, one: Issued) -> Optional[Row]:
        from cryptography import x509  # noqa: PLC0415 - backups do not need it

        with naming_format(one.place.path):
            certificate = x509.load_der_x509_certificate(one.entry.read())
        is_over = one.place.path in self._history.revoked or certificate.not_valid_after_utc.timestamp() < time.time()
        # A root has the row of its issuer.
        if is_over or certificate.subject == certificate.issuer:
            return None
        is_ca = any(isinstance(part.value, x509.BasicConstraints) and part.value.ca for part in certificate.extensions)
        mount, _directory, serial = one.place.path.rpartition("cert/")
        command = format_command("write", f"{mount}revoke", fields={"serial_number": serial})
        text = f"{'CA ' * is_ca}certificate {certificate.subject.rfc4514_string()}"
        start = certificate.not_valid_before_utc.timestamp()
        return Row(
            Part.ACCESS, f"{mount}cert", text, (command,), start, power=ADMINISTRATOR if is_ca else 0, state=serial
        )


def _describe_lease(one: Issued, lease: dict[str, Any]) -> Optional[Row]:
    if lease.get("auth"):
        # This is the lease of a token.
        return None
    command = format_command("write", "sys/leases/revoke", fields={"lease_id": lease["lease_id"]})
    return Row(Part.ACCESS, one.place.path, "lease", (command,), parse_time(lease["issue_time"]))
