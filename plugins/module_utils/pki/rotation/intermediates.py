# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Replace the intermediates of the old root in Vault. Each gets a new key, because the old one may be stolen."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any

from ...base.errors import CaError
from ...vault_api.survey import Survey
from ..certificates import is_signed_by, total_lifetime
from ..dependents import find_below
from ..limits import copy_key_usage, read_limits, require_limits, to_parameters
from .family import Family, is_root, parse
from .state import ISSUER, ROLE, Rotation, is_matched
from .subjects import choose_common_name, read_parts
from .vault_cas import Ca, VaultCas, find_ca

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography.hazmat.primitives.asymmetric import ec, rsa


def list_old(rotation: Rotation, cas: Sequence[Ca]) -> list[Ca]:
    """Return the old intermediates that sign, each after its parents."""
    old = Family(rotation).old_cas - set(rotation.old_roots)
    in_use = [ca for ca in cas if ca.certificate in old and ca.is_in_use]
    return sorted(in_use, key=lambda ca: -len(find_below([ca.certificate], old)))


def list_selected(rotation: Rotation, cas: Sequence[Ca]) -> list[Ca]:
    """Return those of `list_old` that this run replaces."""
    candidates = list_old(rotation, cas) if rotation.settings.replace_intermediates else []
    return [ca for ca in candidates if not is_left_out(rotation, ca)]


def is_left_out(rotation: Rotation, ca: Ca) -> bool:
    """Return whether the operator lets an old CA go on signing."""
    names = [(ISSUER, ca.label), *((ROLE, f"{ca.mount}/{role}") for role in ca.pinned_roles)]
    return any(is_matched(place, subject, rotation.settings.leave_out) for place, subject in names)


def list_replaced(rotation: Rotation, cas: Sequence[Ca]) -> list[tuple[Ca, Ca]]:
    """Return each old intermediate for which a run has created a successor, with that successor."""
    by_name = {(ca.mount, ca.issuer.name): ca for ca in cas}
    pairs = ((ca, by_name.get((ca.mount, _name_successor(rotation, ca)))) for ca in cas)
    return [(old, new) for old, new in pairs if new]


def map_successors(rotation: Rotation, cas: Sequence[Ca]) -> dict[str, str]:
    """Return the new intermediate for each old one, also if the operator has created it."""
    family = Family(rotation)
    new = [ca for ca in cas if ca.certificate in family.new_cas and ca.is_in_use and not is_root(ca.certificate)]
    successors = {}
    for pem in family.old_cas - family.old_roots:
        if old := find_ca(cas, pem):
            candidates = [ca for ca in new if ca.mount == old.mount]
        else:
            # The mounts of a lost CA were rebuilt, so only the name can tell.
            namesakes = [ca for ca in new if parse(ca.certificate).subject == parse(pem).subject]
            candidates = (namesakes or new) if rotation.is_recovery or rotation.is_old_lost else []
        if len(candidates) == 1:
            successors[pem] = candidates[0].certificate
    return successors | {old.certificate: new.certificate for old, new in list_replaced(rotation, cas)}


def prepare(vault: VaultCas, rotation: Rotation) -> bool:
    """Create the missing successors, which do not sign yet. Return whether there was one. Raises CustodesError."""
    cas, is_changed = vault.read(rotation), False
    for old in list_selected(rotation, cas):
        replaced = list_replaced(rotation, cas)
        if any(done == old for done, _new in replaced):
            continue
        parents = [new for done, new in replaced if is_signed_by(old.certificate, done.certificate)]
        parent = parents[0] if parents else find_ca(cas, rotation.new_root)
        if parent is None:
            gaps = " ".join(vault.gaps.values())
            raise CaError(f"Cannot replace {old.label}: the key of the new root was not found. {gaps}")
        _create(vault, old, parent, rotation)
        cas, is_changed = vault.read(rotation), True
    return is_changed


def activate(vault: VaultCas, rotation: Rotation, cas: Sequence[Ca]) -> bool:
    """Let each successor sign in place of its old intermediate. Return whether anything changed."""
    selected = list_selected(rotation, cas)
    pending = [(old, new) for old, new in list_replaced(rotation, cas) if old in selected]
    for old, new in pending:
        pki = vault.open_mount(old.mount)
        for role in old.pinned_roles:
            pki.patch(f"roles/{role}", issuer_ref=new.issuer.name)
        if old.is_default:
            pki.activate(new.issuer.id)
    return bool(pending)


def list_pairs(rotation: Rotation, cas: Sequence[Ca]) -> list[tuple[Ca, Ca]]:
    """Return each old CA in Vault with its successor, also the root and those that the operator has created."""
    successors = {**rotation.successors, **dict.fromkeys(rotation.old_roots, rotation.new_root)}
    pairs = ((find_ca(cas, old), find_ca(cas, new)) for old, new in successors.items())
    return [(old, new) for old, new in pairs if old and new]


def _name_successor(rotation: Rotation, old: Ca) -> str:
    """The name lets an interrupted run find its key and its issuer again."""
    return f"{rotation.settings.new}-{old.issuer.id[:8]}"


def _create(vault: VaultCas, old: Ca, parent: Ca, rotation: Rotation) -> None:
    name, pki = _name_successor(rotation, old), vault.open_mount(old.mount)

    def write(path: str, **body: Any) -> dict[str, Any]:
        return dict(vault.everywhere.request("POST", path, json=body).get("data") or {})

    pki.keep_default()
    keys = Survey(vault.everywhere).keys(f"{old.mount}/keys")
    key_id = next((key for key, listed in keys.items() if listed.get("key_name") == name), "")
    key_id = key_id or write(f"{old.mount}/keys/generate/internal", key_name=name, **_describe_key(old))["key_id"]
    if all(issuer.key_id != key_id for issuer in pki.issuers()):
        common_name = choose_common_name(old.certificate, rotation.old_name, rotation.settings.new)
        subject = {**read_parts(old.certificate), "common_name": common_name, "exclude_cn_from_sans": True}
        request = write(f"{old.mount}/issuers/generate/intermediate/existing", key_ref=key_id, **subject)["csr"]
        path = f"{parent.path}/sign-intermediate"
        limits = to_parameters(read_limits(old.certificate)) | copy_key_usage(old.certificate)
        signed = write(path, csr=request, ttl=_choose_ttl(old, parent), **subject, **limits)
        advice = f"Vault cannot copy them, so replace {old.label} in ca_rotation_activate_tasks. No host was changed."
        require_limits(old.certificate, signed["certificate"], advice)
        chain = [signed["certificate"], *(signed.get("ca_chain") or [parent.certificate])]
        write(f"{old.mount}/issuers/import/cert", pem_bundle="\n".join(dict.fromkeys(map(str.strip, chain))))
    created = next(issuer for issuer in pki.issuers() if issuer.key_id == key_id)
    pki.pass_on_settings(old.issuer, created)
    pki.patch(f"issuer/{created.id}", issuer_name=name)


def _describe_key(old: Ca) -> dict[str, Any]:
    key = parse(old.certificate).public_key()
    if isinstance(key, rsa.RSAPublicKey):
        return {"key_type": "rsa", "key_bits": max(key.key_size, 2048)}
    if isinstance(key, ec.EllipticCurvePublicKey):
        return {"key_type": "ec", "key_bits": key.key_size}
    return {"key_type": "ed25519"}


def _choose_ttl(old: Ca, parent: Ca) -> str:
    remaining = parse(parent.certificate).not_valid_after_utc - datetime.now(timezone.utc)
    margin = 600
    return f"{min(total_lifetime(old.certificate, old.mount), remaining.total_seconds() - margin):.0f}s"
