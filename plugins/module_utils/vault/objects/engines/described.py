# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare and restore a setting or a role that a mount's description names, with the secrets that no read returns."""

from __future__ import annotations

import base64
import copy
import os
import re
from collections.abc import Iterator, Mapping
from typing import Any, Optional

from ....base.errors import SecretsError
from ....report.model import Fix, OpenPoint
from ....vault_api.cli import format_command
from ...snapshot.reader.objects import Fields
from ...snapshot.reader.storage import parse_fields
from ..secrets_compare import CHANGED, NEWER, SAME, UNKNOWN, WRITE, Choice, Difference, compare_object
from ..secrets_objects import PKI_ROLE, Cluster, Collection, State, describe, fingerprint
from ..secrets_write_back import KeepCopy, Outcome, replace_object
from . import entries, hidden
from .entries import Stored
from .sides import OpenStorage

DECIDE = (
    "If Vault or your team has changed it, accept that with -e vault_secrets_live_secrets=PATH. Otherwise bring back "
    "the snapshot's with -e vault_secrets_old_secrets=PATH."
)
_TESTED_AUTH = ("approle", "cert", "jwt", "kubernetes", "ldap", "oidc", "token", "ns_token", "userpass")
_TESTED_ENGINES = ("database", "generic", "kv", "ldap", "openldap", "pki", "ssh", "totp", "transit")
_KEEP_OMITTED_SECRETS = ("database", "ldap", "openldap", "userpass")
"""A write to these leaves out a secret that stays, because the server may have rotated it since it was read."""
_DETAILS = "connection_details"
_MASKED = re.compile(r"[:=](x{5}|\*{5})([@&;\s]|$)")
_WRITTEN_AS = {"root_credentials_rotate_statements": "root_rotation_statements"}


def has_entry_to_judge(collection: Collection) -> bool:
    """Return whether an object is a setting or a role. A read returns all of a KV mount's setting and a token role."""
    return bool(collection.directory) and collection.type not in ("kv", "generic", "token", "ns_token")


def describe_effect(difference: Difference) -> str:
    """Return what a write may do that no copy can undo, or ""."""
    collection = difference.source
    if collection is None or not collection.directory:
        return ""
    if collection.directory.startswith("static") and collection.type in _TESTED_ENGINES:
        return "WRITING IT ROTATES THE PASSWORD of the account" if difference.seen == "absent" else ""
    if collection.type not in (_TESTED_AUTH if collection.is_auth else _TESTED_ENGINES):
        return f"{collection.type} is not tested, so WRITING IT MAY CHANGE AN OUTSIDE SYSTEM"
    return ""


def compare_role_id(
    snapshot: Cluster, live: Cluster, source: Collection, target: Collection, name: str
) -> Iterator[Difference]:
    """Yield a result if an AppRole has another role ID."""
    result = compare_object(snapshot, live, source, target, f"{name}/role-id")
    if result is None or result.status == SAME:
        return
    if result.action:
        result = result._replace(detail="has another role ID")
    yield result._replace(is_described=True)


def describe_lost_secret_ids(snapshot: Cluster, old_path: str, live: Cluster, live_path: str) -> str:
    """Return a sentence if an AppRole has none of its old secret IDs, or "". Raises VaultError."""
    old = snapshot.list_keys(f"{old_path}/secret-id")
    if not old or any(accessor in old for accessor in live.list_keys(f"{live_path}/secret-id")):
        return ""
    return "None of its secret IDs in the snapshot is valid now, and they do not return."


class Described:
    """One object of the snapshot, and what its restore makes of it. Raises CustodesError.

    Args:
        live: None if the live cluster lacks the object.

    Attributes:
        intent: None if the snapshot's entry is not known.
        unknown: the fields that may hold a secret which cannot be compared.
    """

    def __init__(
        self,
        snapshot: Cluster,
        live: Optional[Cluster],
        stored: Stored,
        place: tuple[Collection, Collection, str],
        choice: Choice,
    ) -> None:
        self._snapshot, self._choice = snapshot, choice
        self._source, self._target, self._name = source, target, name = place
        self._shown = snapshot.read(source.get_api_path(name)) or {}
        self._live_shown = live.read(target.get_api_path(name)) if live else None
        self._fields = snapshot.read_description(source).get_fields(source.directory)
        self._entry: Optional[Fields] = None
        if isinstance(snapshot, OpenStorage) and has_entry_to_judge(source):
            self._entry = entries.read_object(snapshot, source, name)
        self._live_entry = None if stored.problem or self._live_shown is None else self._find_live_entry(stored)
        self.intent: Optional[hidden.Intent] = None
        if self._entry is not None:
            old = hidden.Side(self._entry, self._shown)
            present = hidden.Side(self._live_entry, self._live_shown) if self._live_entry and self._live_shown else None
            self.intent = hidden.decide(old, present, self._fields, replaces=choice in (Choice.OLD, Choice.UNKNOWN_OLD))
        is_known = self.intent is not None and (self._live_shown is None or self._live_entry is not None)
        may_hide = not is_known and not source.directory.startswith("static")
        self.unknown = hidden.list_secret_fields(self._fields, self._shown) if may_hide else []

    def _find_live_entry(self, stored: Stored) -> Optional[Fields]:
        """A setting without an entry shows its defaults."""
        values = stored.find(self._target, self._name)
        return parse_fields(values.live or b"{}") if values else self._entry

    @property
    def _state(self) -> State:
        return describe(self._source.kind, self.intent.shown if self.intent else self._shown)

    def refine(self, result: Difference) -> Difference:
        """Return the result of the reads with what the entries show."""
        if self.unknown:
            names = ", ".join(self.unknown)
            choice = Choice.UNKNOWN_OLD if self._choice == Choice.OLD and self.intent else Choice.UNKNOWN
            if result.status != SAME:
                return result._replace(detail=f"{result.detail}; {names} is unknown", choice=choice)
            if choice == Choice.UNKNOWN_OLD:
                return self._offer(result, f"{names} is unknown, and is REPLACED")._replace(choice=choice)
            return result._replace(status=UNKNOWN, detail=f"the reads are equal, and {names} is unknown")
        if self.intent is None:
            return result
        if self._live_shown is None or self._live_entry is None:
            verdicts = self.intent.verdicts if self._live_shown is None else []
            return result._replace(detail="; ".join(filter(None, [result.detail, *verdicts])))
        return self._compare_entries(result, self.intent, self._live_entry, describe(result.kind, self._live_shown))

    def _compare_entries(self, result: Difference, intent: hidden.Intent, entry: Fields, live: State) -> Difference:
        wanted = self._state
        shown = sorted(name for name in {*wanted, *live} if wanted.get(name) != live.get(name))
        if fields := shown or intent.list_deviations(entry):
            return self._offer(result, "; ".join([f"differs in {', '.join(fields)}", *intent.verdicts]))
        if not intent.keeps_live:
            return Difference(result.path, result.kind, SAME)
        status = NEWER if self._choice == Choice.LIVE else CHANGED
        return Difference(result.path, result.kind, status, "; ".join(intent.verdicts), choice=self._choice)

    def _offer(self, result: Difference, detail: str) -> Difference:
        seen = fingerprint(result.kind, describe(result.kind, self._live_shown or {}))
        offer = result._replace(status=CHANGED, detail=detail, action=WRITE, grants_access=True, seen=seen)
        return offer._replace(source=self._source, target=self._target, choice=self._choice)

    def restore(self, live: Cluster, difference: Difference, keep_copy: KeepCopy) -> Outcome:
        """Write the object, and read it back. `judge` has the last word."""
        if not self._shown:
            raise SecretsError("The snapshot has no readable value for it.")
        exists = self._live_shown is not None
        if self.unknown and exists and difference.choice not in (Choice.UNKNOWN, Choice.UNKNOWN_OLD):
            raise SecretsError("Its live secret can no longer be read, so it was not written. Run this again.")
        body = self._build_body(sends_secrets=not (self.unknown and exists) or self._choice == Choice.UNKNOWN_OLD)
        deviates = self.intent and self._live_entry and self.intent.list_deviations(self._live_entry)
        is_due = bool(deviates) or self._choice == Choice.UNKNOWN_OLD

        def keep_with_entry(path: str, content: Mapping[str, Any]) -> str:
            return keep_copy(path, {**content, "stored_entry": self._live_entry} if self._live_entry else content)

        outcome = replace_object(live, difference, self._state, body, keep_with_entry, is_due=is_due)
        if self._source.type == "approle" and "role_id" in body:
            return self._add_secret_ids(outcome, live, difference.path.removesuffix("/role-id"))
        return outcome._replace(todo=self._find_todo(body), open_point=self._find_open_point(difference.path, body))

    def judge(self, stored: Stored) -> str:
        """Return why the entry after the writes does not prove the restore, or ""."""
        if self.intent is None:
            return ""
        if stored.problem:
            names = ", ".join(secret.field[-1] for secret in self.intent.secrets.values())
            return f"It was written, but its {names} cannot be checked. {stored.problem}" if names else ""
        fields = ", ".join(self.intent.list_deviations(self._find_live_entry(stored) or {}))
        return f"It was written, but its stored entry lacks the intended {fields}." if fields else ""

    def _build_body(self, *, sends_secrets: bool) -> dict[str, Any]:
        source, intent = self._source, self.intent
        body = {_WRITTEN_AS.get(field, field): value for field, value in copy.deepcopy(self._state).items()}
        if source.kind == PKI_ROLE:
            # A missing list gets a default.
            body.update({field: [] for field, value in self._shown.items() if value == []})
        if "verify_connection" in self._fields:
            body["verify_connection"] = False
        if intent and sends_secrets and not (intent.keeps_live and source.type in _KEEP_OMITTED_SECRETS):
            for field, value in intent.secrets.values():
                hidden.get_parent(body, field)[field[-1]] = value
        details = body.pop(_DETAILS, {})
        body.update({field: value for field, value in details.items() if not _MASKED.search(str(value))})
        if self._entry and "skew" in self._fields:
            # Only this hidden number has the same unit in the entry as in the API.
            body["skew"] = self._entry.get("skew", 1)
        if source.type == "userpass":
            self._convert_password(body)
        if source.type == "approle" and self._live_shown is None:
            body["role_id"] = (self._snapshot.read(f"{source.get_api_path(self._name)}/role-id") or {}).get("role_id")
        return body

    def _convert_password(self, body: dict[str, Any]) -> None:
        is_refused = body.pop("PasswordHash", None) and self._choice in (Choice.OLD, Choice.UNKNOWN_OLD)
        if body.get("password_hash"):
            body["password_hash"] = base64.b64decode(body["password_hash"]).decode()
        elif is_refused or self._live_shown is None:
            # Without a hash, or on a server that accepts none, the user gets a password that is never shown.
            body["password"] = base64.b64encode(os.urandom(33)).decode()

    def _find_todo(self, body: Mapping[str, Any]) -> Fix:
        has_old_secrets = self.intent and self.intent.secrets and self._live_shown is None
        if has_old_secrets and not body.keys() & {"password_hash", "key"}:
            return Fix("It has the secrets of the snapshot. If one was rotated since then, set the current one.")
        return Fix()

    def _find_open_point(self, path: str, body: Mapping[str, Any]) -> Optional[OpenPoint]:
        if self._source.type == "userpass" and "password" in body:
            command = format_command("write", f"{path}/password")
            return OpenPoint(
                "The user has a random password.", Fix("Set a new one:", command and f"{command} password=-")
            )
        if self.intent and self.intent.keeps_live and self._choice != Choice.LIVE:
            return OpenPoint("Its secret differs from the snapshot's, and has stayed.", Fix(DECIDE))
        if self.unknown and self._live_shown is None:
            names = ", ".join(self.unknown)
            return OpenPoint("Its secrets return only with the key shares.", Fix(f"Set those that it had: {names}."))
        return None

    def _add_secret_ids(self, outcome: Outcome, live: Cluster, role: str) -> Outcome:
        fix = Fix("It has its old role ID. Issue new secret IDs:", format_command("write -f", f"{role}/secret-id"))
        old_role = self._source.path + self._name.removesuffix("/role-id")
        if loss := describe_lost_secret_ids(self._snapshot, old_role, live, role):
            return outcome._replace(open_point=OpenPoint(loss, fix))
        return outcome._replace(todo=fix)
