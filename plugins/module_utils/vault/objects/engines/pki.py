# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The issuers and keys of a PKI mount. Source: Vault's builtin/logical/pki/path_manage_issuers.go."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ....base.errors import SecretsError, VaultApiError
from ....report.model import Fix, OpenPoint
from ....vault_api.cli import format_command
from ..secrets_compare import CHANGED, MISSING, NEWER, OLDER, SAME, Difference, Selection
from ..secrets_objects import ISSUER
from ..secrets_write_back import NOT_RESTORED, RESTORED, UNCHANGED, Outcome
from . import revocations
from .sides import Mounts, choose_name, describe_name

KEY, CRL = "pki_key", "crl"
LIMITS = (
    "Issuers and keys get new IDs, so a URL with an old ID stops working, also in an issued certificate. Revocations "
    "get today's time. Later ones, and those of an issuer that the snapshot lacks, do not return. Nor do the stored "
    "certificates, leases and ACME accounts: revoke an earlier certificate by its PEM, not by its serial number."
)
_ISSUER_SETTINGS = (
    *("leaf_not_after_behavior", "usage", "revocation_signature_algorithm", "enable_aia_url_templating"),
    *("issuing_certificates", "crl_distribution_points", "delta_crl_distribution_points", "ocsp_servers"),
)
Issuer = Mapping[str, Any]


class Issuers:
    """The issuers of both sides by their IDs. Equal certificates make a pair. Raises VaultError."""

    def __init__(self, mounts: Mounts) -> None:
        self.old = {one: mounts.read_old(f"issuer/{one}") for one in mounts.list_old("issuers")}
        self.live = {one: mounts.read_live(f"issuer/{one}") for one in mounts.list_live("issuers")}
        live_ids = {issuer["certificate"].strip(): one for one, issuer in self.live.items()}
        pairs = {one: live_ids.get(issuer["certificate"].strip()) for one, issuer in self.old.items()}
        self.pairs: dict[str, str] = {old: new for old, new in pairs.items() if new}
        mounts.snapshot.issuer_ids.update(self.pairs)

    def is_complete(self, old_id: str) -> bool:
        """Return whether the live mount has this issuer with its key and its chain, the last steps of a restore."""
        # Vault can refuse the chain of an issuer without a key, so such an issuer is complete without it.
        return self.is_usable(old_id) and not (self.old[old_id].get("key_id") and self.find_missing_chain(old_id))

    def is_usable(self, old_id: str) -> bool:
        """Return whether the live mount has this issuer with its name and its key."""
        if old_id not in self.pairs:
            return False
        old, live = self.old[old_id], self.live[self.pairs[old_id]]
        is_imported = self.pairs[old_id] != old_id
        lacks_name = is_imported and old.get("issuer_name") and not live.get("issuer_name")
        return not lacks_name and bool(live.get("key_id") or not old.get("key_id"))

    def choose_name(self, old_id: str) -> str:
        """Return the name that an issuer has or gets in the live mount."""
        own = self.live.get(self.pairs.get(old_id, ""), {}).get("issuer_name")
        taken = {issuer.get("issuer_name") or "" for issuer in self.live.values()}
        return own or choose_name(self.old[old_id].get("issuer_name") or "", taken)

    def find_missing_chain(self, old_id: str) -> list[str]:
        """Return the manual_chain that an imported issuer lacks, as live IDs. It is empty until all members exist."""
        live_id = self.pairs[old_id]
        chain = self.old[old_id].get("manual_chain") or ()
        is_waiting = live_id != old_id and not self.live[live_id].get("manual_chain")
        has_members = all(one in self.pairs for one in chain)
        return [self.pairs[one] for one in chain] if is_waiting and has_members else []

    def list_changed_settings(self, old_id: str) -> list[str]:
        """Return the settings in which the live issuer of a pair differs."""
        old, live = self.old[old_id], self.live[self.pairs[old_id]]
        return [key for key in _ISSUER_SETTINGS if key in old and (old[key] or None) != (live.get(key) or None)]

    def select_revocations(self, old_ids: Iterable[str]) -> revocations.Scope:
        """Return the scope of the revocations that the CRLs of these issuers list."""
        old = {one: issuer["certificate"] for one, issuer in self.old.items()}
        live = [issuer["certificate"] for issuer in self.live.values()]
        return revocations.Scope(old, list(old_ids), live)

    def list_imported(self) -> dict[str, str]:
        """Return the pairs whose live issuer was imported, and signs a CRL."""
        return {old: new for old, new in self.pairs.items() if old != new and _signs_crl(self.live[new])}


def _signs_crl(issuer: Issuer) -> bool:
    return bool(issuer.get("key_id")) and "crl-signing" in issuer.get("usage", "")


def compare(mounts: Mounts, selection: Selection) -> Iterator[Difference]:
    """Yield the selected results in the order of their restore. Raises CustodesError."""
    issuers = Issuers(mounts)
    default = mounts.read_old("config/issuers").get("default")

    def is_selected(path: str) -> bool:
        return selection.matches(mounts.target.path + path)

    # Parents without a key come first, for the chains. Of the others, the first one becomes the default.
    order = sorted(issuers.old, key=lambda one: (bool(issuers.old[one].get("key_id")), one != default, one))
    names = {one: issuer.get("issuer_name") or one for one, issuer in issuers.old.items()}
    selected = [one for one in order if is_selected(f"issuer/{one}") or is_selected(f"issuer/{names[one]}")]
    yield from (_compare_issuer(mounts, issuers, one) for one in selected)
    for one in sorted(issuers.live.keys() - issuers.pairs.values()):
        if is_selected(f"issuer/{one}"):
            yield mounts.report(ISSUER, f"issuer/{one}", NEWER, "created after the snapshot")
    used = {issuer.get("key_id") for issuer in issuers.old.values()}
    for one in mounts.list_old("keys"):
        if one not in used and is_selected(f"key/{one}"):
            yield _compare_key(mounts, one)
    returning = [one for one in selected if not issuers.is_complete(one)]
    is_interrupted = bool(selected) and revocations.is_interrupted(mounts)
    if issuers.old and (returning or is_interrupted or is_selected("crl")):
        yield _compare_crl(mounts, issuers, returning)


def _compare_issuer(mounts: Mounts, issuers: Issuers, old_id: str) -> Difference:
    old, path = issuers.old[old_id], f"issuer/{old_id}"
    name = old.get("issuer_name") or ""
    if issuers.is_complete(old_id):
        return _compare_present_issuer(mounts, issuers, old_id)
    has_key = bool(old.get("key_id"))
    subject = f"issuer {name or 'without a name'}, {'with its key' if has_key else 'only a certificate'}"
    if issuers.is_usable(old_id):
        return mounts.offer(ISSUER, path, f"{subject}; lacks its manual_chain", is_key=has_key, status=CHANGED)
    detail = f"{subject}; deleted{describe_name(name, issuers.choose_name(old_id))}"
    return mounts.offer(ISSUER, path, detail, is_key=has_key)


def _compare_present_issuer(mounts: Mounts, issuers: Issuers, old_id: str) -> Difference:
    old, live, path = issuers.old[old_id], issuers.live[issuers.pairs[old_id]], f"issuer/{old_id}"
    if live.get("revoked") and not old.get("revoked"):
        detail = "was revoked after the snapshot, and clients may have that CRL; replace it (docs/guides/pki.md)"
        return mounts.report(ISSUER, path, CHANGED, detail)
    if changed := issuers.list_changed_settings(old_id):
        offer = mounts.offer(ISSUER, path, f"differs in {', '.join(changed)}", is_key=True, status=CHANGED)
        return offer._replace(is_described=True)
    if issuers.pairs[old_id] == old_id and live.get("issuer_name", "") != (old.get("issuer_name") or ""):
        return mounts.report(ISSUER, path, CHANGED, "differs in issuer_name")
    return mounts.report(ISSUER, path, SAME)


def _compare_key(mounts: Mounts, old_id: str) -> Difference:
    old, path = mounts.read_old(f"key/{old_id}"), f"key/{old_id}"
    live = (mounts.read_live(f"key/{one}") for one in mounts.list_live("keys"))
    if any(one["key_id"] == old_id or one.get("subject_key_id", "") == old.get("subject_key_id") for one in live):
        return mounts.report(KEY, path, SAME)
    detail = f"key {old.get('key_name') or 'without a name'}, which has no issuer; deleted"
    return mounts.offer(KEY, path, detail, is_key=True)


def _compare_crl(mounts: Mounts, issuers: Issuers, returning: list[str]) -> Difference:
    missing = revocations.find_missing(mounts, issuers.select_revocations([*issuers.pairs, *returning]))
    if missing or any(_signs_crl(issuers.old[one]) for one in returning):
        detail = f"revoked certificates to list again: {len(missing)}"
        return mounts.offer(CRL, "crl", detail, is_key=False, status=MISSING)
    if revocations.is_interrupted(mounts):
        detail = "an interrupted restore has left auto_rebuild on; this turns it off"
        return mounts.offer(CRL, "crl", detail, is_key=False, status=CHANGED)
    if (lag := revocations.find_lag(mounts, issuers.list_imported())) > 0:
        return mounts.offer(CRL, "crl", f"its number is {lag} too low", is_key=False, status=OLDER)
    return mounts.report(CRL, "crl", SAME)


def restore(mounts: Mounts, path: str) -> Outcome:
    """Restore one result of `compare`. Raises CustodesError."""
    kind, _slash, old_id = path.partition("/")
    if kind == "issuer":
        return _restore_issuer(mounts, old_id)
    if kind == "key":
        return Outcome(RESTORED if _import_key(mounts, old_id) else UNCHANGED)
    return _restore_crl(mounts)


def _restore_issuer(mounts: Mounts, old_id: str) -> Outcome:
    """The key follows the revocations, so that the issuer signs neither a certificate nor a CRL without them."""
    issuers = Issuers(mounts)
    if issuers.is_complete(old_id):
        return _restore_settings(mounts, issuers, old_id)
    old, name = issuers.old[old_id], issuers.choose_name(old_id)
    live_default = mounts.read_live("config/issuers").get("default") if issuers.live else ""
    mounts.write("issuers/import/cert", pem_bundle=old["certificate"])
    issuers = Issuers(mounts)
    if not (live_id := issuers.pairs.get(old_id)):
        raise SecretsError("The live mount has accepted its certificate, but does not list it.")
    revocations.revoke_missing(mounts, issuers.select_revocations([old_id]))
    _configure_issuer(mounts, issuers, old_id, name, issuers.live[live_id].get("manual_chain") or [])
    other_default = _settle_default(mounts, old_id, live_id, live_default or "")
    if old.get("revoked"):
        mounts.write(f"issuer/{live_id}/revoke")
    if old.get("key_id"):
        _import_key(mounts, old["key_id"])
        if not mounts.read_live(f"issuer/{live_id}").get("key_id"):
            raise SecretsError("The live mount has accepted its key, but has not connected it with the certificate.")
    todo = _complete_chains(mounts, old_id)
    if name != (old.get("issuer_name") or ""):
        todo.append(f"Its name is now {name}.")
    urls = json.dumps([mounts.read_old("config/urls"), [old.get(field) for field in _ISSUER_SETTINGS]])
    if old.get("key_id") and live_id != old_id and ("issuer_id" in urls or old_id in urls):
        todo.append(f"Its certificates have URLs with its old ID. Redirect issuer/{old_id} to issuer/{live_id}.")
    return Outcome(RESTORED, todo=Fix(" ".join(todo)), open_point=other_default)


def _restore_settings(mounts: Mounts, issuers: Issuers, old_id: str) -> Outcome:
    changed = issuers.list_changed_settings(old_id)
    if not changed:
        return Outcome(UNCHANGED)
    live = issuers.live[issuers.pairs[old_id]]
    _configure_issuer(mounts, issuers, old_id, issuers.choose_name(old_id), live.get("manual_chain") or [])
    if left := Issuers(mounts).list_changed_settings(old_id):
        raise SecretsError(f"It was written, but reading it back shows a difference in {', '.join(left)}.")
    previous = json.dumps({key: live.get(key) for key in changed})
    return Outcome(RESTORED, todo=Fix(f"Check that nobody needs the settings that it had until now: {previous}."))


def _configure_issuer(mounts: Mounts, issuers: Issuers, old_id: str, name: str, chain: list[str]) -> None:
    old = issuers.old[old_id]
    settings = {key: old[key] for key in _ISSUER_SETTINGS if old.get(key) is not None}
    # The server refuses an empty name.
    settings |= {"issuer_name": name} if name else {}
    mounts.write(f"issuer/{issuers.pairs[old_id]}", **settings, manual_chain=chain)


def _complete_chains(mounts: Mounts, member_id: str) -> list[str]:
    """Set each manual_chain that has waited for this issuer, also its own. Return what the operator must still do.

    Since 1.19, Vault signs a trial certificate when a chain changes. So a chain also waits for the key of its issuer.
    """
    issuers, todo = Issuers(mounts), []
    for old_id, live_id in issuers.pairs.items():
        chain = issuers.find_missing_chain(old_id)
        if issuers.pairs[member_id] not in chain or not issuers.is_usable(old_id):
            continue
        try:
            _configure_issuer(mounts, issuers, old_id, issuers.choose_name(old_id), chain)
        except VaultApiError as error:
            # The trial also fails for an issuer that has no key or has expired. That must not hold back the roles.
            if error.status != 400:
                raise
            todo.append(
                f"The server has refused the manual_chain {','.join(chain)} of issuer/{live_id}: "
                f"{' '.join(error.errors).rstrip('.')}. It builds the chain itself, so check that issuer's ca_chain."
            )
    return todo


def _settle_default(mounts: Mounts, old_id: str, live_id: str, live_default: str) -> OpenPoint | None:
    """Keep the live default. Without one, take that of the snapshot. Return what the operator must still do."""
    old = mounts.read_old("config/issuers")
    was_default = old.get("default") == old_id
    if not live_default or live_default == live_id:
        if was_default:
            follows = bool(old.get("default_follows_latest_issuer"))
            mounts.write("config/issuers", default=live_id, default_follows_latest_issuer=follows)
        return None
    # With default_follows_latest_issuer, an import can move the default.
    if mounts.read_live("config/issuers").get("default") != live_default:
        mounts.write("config/issuers", default=live_default)
    path = mounts.target.path
    text = (
        f"It was the default, but the live default was left alone. So {path}crl DOES NOT LIST ITS REVOCATIONS, only "
        f"{path}issuer/{live_id}/crl does."
    )
    command = format_command("write", f"{path}config/issuers", fields={"default": live_id})
    return OpenPoint(text, Fix("To switch:", command)) if was_default else None


def _import_key(mounts: Mounts, old_id: str) -> bool:
    """Return whether the live mount lacked the key."""
    entry = mounts.snapshot.read_entry(mounts.source, f"config/key/{old_id}")
    if not entry.get("private_key"):
        raise SecretsError("The snapshot has no private key for it.")
    before = mounts.live.list_keys(f"{mounts.target.path}keys")
    name = choose_name(entry.get("name") or "", {one.get("key_name") or "" for one in before.values()})
    imported = mounts.write("keys/import", pem_bundle=entry["private_key"], **({"key_name": name} if name else {}))
    return imported.get("key_id") not in before


def _restore_crl(mounts: Mounts) -> Outcome:
    issuers = Issuers(mounts)
    scope, imported = issuers.select_revocations(issuers.pairs), issuers.list_imported()
    is_unfinished = bool(revocations.find_missing(mounts, scope)) or revocations.is_interrupted(mounts)
    if not imported and not is_unfinished:
        if all(map(issuers.is_complete, issuers.old)):
            return Outcome(UNCHANGED)
        return Outcome(NOT_RESTORED, todo=Fix("The revocations of an issuer return only with that issuer."))
    revocations.revoke_missing(mounts, scope)
    lag = revocations.raise_numbers(mounts, imported)
    if lag > 0:
        text = f"THE CRL'S NUMBER HAS GONE BACK by {lag}. A client that keeps the highest number ignores the new CRLs."
        return Outcome(RESTORED, open_point=OpenPoint(text, Fix("Clear the cache of each such client.")))
    todo = Fix(
        "Its number is above that of the snapshot, but a CRL from after that moment may have had a higher one. "
        "Revoke again what was revoked since then."
    )
    return Outcome(RESTORED, todo=todo)
