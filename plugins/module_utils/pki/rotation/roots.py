# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the old and the new root, check them, and keep them in the directory of the rotation."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from ...base.disk.files import explain, new_file, read_regular
from ...base.errors import CaError, VaultPermissionError
from ...base.untrusted import MAX_BYTES
from ...formats.pem import decode_certificates, has_private_key
from ...vault_api.mounts.pki import find_mounts
from ...vault_api.survey import Survey
from ..authority import NewRoot
from ..chain import Bundle, verify_chain
from ..dependents import find_below
from ..limits import describe_lost_limits
from ..vault_pki import Issuer, VaultPki
from .family import is_ca, is_expired, is_root, parse, split_pems
from .state import Rotation
from .subjects import choose_common_name, read_parts
from .vault_cas import VaultCas

UNCHANGED = "No host was changed."


def read_root_file(path: str) -> str:
    """Return the first certificate of a file. Raises CaError."""
    try:
        text = decode_certificates(read_regular(path, MAX_BYTES))
    except OSError as error:
        raise CaError(f"Cannot read the root {path}: {explain(error)}. Nothing was changed.") from error
    if has_private_key(text):
        raise CaError(
            f"Cannot use {path}: the file contains a private key. Nothing was changed. Provide a file with only the "
            "certificate."
        )
    pems = split_pems(text)
    if len(pems) != 1:
        raise CaError(
            f"Cannot use {path}: it has {len(pems)} certificates. Nothing was changed. Provide only the root."
        )
    parse(pems[0])
    return pems[0]


def read_from_files(rotation: Rotation) -> None:
    """Read the roots of the provider ``files``. Raises CaError."""
    settings = rotation.settings
    rotation.old_name = settings.old or settings.retire
    rotation.new_root = read_root_file(settings.new_file) if settings.new_file else ""
    rotation.old_roots = [read_root_file(settings.old_file)] if settings.old_file else []


def read_from_vault(rotation: Rotation, vault: VaultCas) -> None:
    """Read the roots of the provider ``vault_pki``. Raises CaError and VaultError."""
    settings = rotation.settings
    if rotation.is_recovery and settings.old_file and not settings.new:
        # A list of the users needs no rebuilt CA.
        rotation.old_roots = [read_root_file(settings.old_file)]
        return
    settings = rotation.settings = replace(settings, mount=_choose_mount(vault, settings.mount))
    pki = VaultPki(vault.client.request, settings.mount)
    rows = pki.describe_issuers()
    names = ", ".join(row["name"] or row["id"] for row in rows) or "none"
    by_reference = {reference: row for row in rows for reference in (row["name"], row["id"]) if reference}
    active = next((row for row in rows if row["state"] == "active"), None)
    new = by_reference.get(settings.new) if settings.new or not rotation.is_recovery else active
    if new and new["error"]:
        raise CaError(f"Cannot read the certificate of {settings.new}: {new['error']} Nothing was changed.")
    rotation.new_root = split_pems(new["certificate"])[0] if new else ""
    if rotation.is_recovery:
        if not new or not _signs(rotation.new_root, active):
            raise CaError(
                f"{settings.new or 'The new root'} is not the default issuer of {settings.mount}. Available issuers: "
                f"{names}. Nothing was changed. Set ca_rotation_new to the default issuer, or prepare and activate "
                "the new root with the ca_issuer module."
            )
        rotation.old_roots = [read_root_file(settings.old_file)] if settings.old_file else recall_old(rotation)
        return
    rotation.old_name = settings.old or settings.retire or _choose_old(rotation, pki)
    old = by_reference.get(rotation.old_name)
    if old is None and new and settings.retire and settings.old_file:
        rotation.old_roots, rotation.is_old_lost = [read_root_file(settings.old_file)], True
        return
    if old is None:
        raise CaError(
            f"{settings.mount} has no issuer {rotation.old_name}. Available issuers: {names}. Nothing was changed."
        )
    if old["error"]:
        raise CaError(f"Cannot read the old root {rotation.old_name}: {old['error']} Nothing was changed.")
    rotation.old_roots, rotation.is_old_retired = split_pems(old["certificate"]), old["state"] == "retired"
    if active and _is_third_root(rotation, active["certificate"] or ""):
        raise CaError(
            f"{settings.mount} signs with {active['name'] or active['id']}, which is neither the old root "
            f"{rotation.old_name} nor the new one. Nothing was changed. Correct ca_rotation_old and ca_rotation_retire."
        )
    if rotation.is_old_retired and not settings.retire:
        raise CaError(
            f"{rotation.old_name} is already retired. Nothing was changed. To remove it from the trust stores of the "
            "hosts, set ca_rotation_retire to its name."
        )


def _signs(root: str, active: dict[str, str] | None) -> bool:
    """A mount may have the root and its intermediate, which is then the default."""
    return bool(active and find_below([root], split_pems(active["certificate"] or ""))) or not is_root(root)


def _is_third_root(rotation: Rotation, certificate: str) -> bool:
    """Its users would not be searched, for example because ca_rotation_retire is left from an earlier rotation."""
    return is_root(certificate) and {*rotation.old_roots, rotation.new_root}.isdisjoint(split_pems(certificate))


def _choose_mount(vault: VaultCas, mount: str) -> str:
    """Return the only mount that has the key of a root, unless the given one has such a key."""
    if mount != "pki":
        return mount
    paths = find_mounts(Survey(vault.client), has_namespaces=False, start=vault.namespace).paths
    candidates = []
    for path in (path.removeprefix(vault.namespace).rstrip("/") for path in paths):
        with suppress(VaultPermissionError):
            candidates += [path] if _list_roots(VaultPki(vault.client.request, path)) else []
    if mount in candidates or not candidates:
        return mount
    if len(candidates) > 1:
        raise CaError(
            f"Several mounts have a root: {', '.join(candidates)}. Nothing was changed. Set ca_rotation_mount."
        )
    return candidates[0]


def _list_roots(pki: VaultPki) -> list[Issuer]:
    return [issuer for issuer in pki.issuers() if issuer.key_id and is_root(issuer.certificate)]


def _choose_old(rotation: Rotation, pki: VaultPki) -> str:
    """Return the root that signs. In a resumed run, that is already the new root."""
    default = pki.issuer("default").certificate if pki.default_issuer_id() else ""
    others = [root for root in _list_roots(pki) if rotation.new_root not in split_pems(root.certificate)]
    recalled = [root for root in others if split_pems(root.certificate) == recall_old(rotation)]
    signing = [root for root in others if default in find_below([root.certificate], [default])]
    for candidates in (recalled, signing, [root for root in others if root.can_issue]):
        if len(candidates) == 1:
            return candidates[0].name or candidates[0].id
    names = ", ".join(root.name or root.id for root in others) or "none"
    raise CaError(
        f"Cannot tell the old root among the roots with a key in {pki.mount}: {names}. Nothing was changed. Set "
        "ca_rotation_old, and perhaps ca_rotation_mount. For a root outside of Vault, use the provider 'files'."
    )


def find_lost(rotation: Rotation, shown: Iterable[str], chains: Sequence[Sequence[str]]) -> list[str]:
    """Return the roots among `shown`, other than the new one, that the chains lead to."""
    cas = {pem for pem in (*shown, *(pem for chain in chains for pem in chain)) if is_ca(pem)}
    leaves = {chain[0] for chain in chains if chain and not is_root(chain[0])}
    leaves -= find_below([rotation.new_root], cas | leaves)
    return sorted(root for root in cas if is_root(root) and leaves & find_below([root], cas | leaves))


def create_new(rotation: Rotation, vault: VaultCas, *, check_mode: bool) -> bool:
    """Create the new root in Vault, unless it exists. Return whether it was missing. Raises CustodesError."""
    settings = rotation.settings
    pki = VaultPki(vault.client.request, settings.mount)
    old = rotation.old_roots[0]
    common_name = settings.common_name or choose_common_name(old, rotation.old_name, settings.new)
    root = NewRoot(settings.new, common_name, settings.ttl, settings.key_type, old, read_parts(old))
    issuer_id, is_created = pki.prepare(root, check_mode)
    if issuer_id:
        (rotation.new_root,) = split_pems(pki.issuer(issuer_id).certificate)
    return is_created


def check_roots(rotation: Rotation) -> None:
    """Raise CaError unless the new root can replace the old one."""
    new, name = rotation.new_root, rotation.settings.new
    if not is_root(new):
        raise CaError(
            f"{name} is not a root, because it is not signed by its own key. {UNCHANGED} Provide the self-signed root "
            "instead of an intermediate or a cross-certificate."
        )
    if new in rotation.old_roots:
        raise CaError(
            f"{rotation.old_name or 'The lost root'} and {name} are the same certificate. {UNCHANGED} Provide two "
            "different roots."
        )
    needed = [] if rotation.is_recovery else [root for root in rotation.old_roots if not is_expired(root)]
    for root in (new, *needed):
        if reason := verify_chain([parse(root)], bundle_both(rotation)).reason:
            raise CaError(f"{name if root == new else rotation.old_name}: {reason} {UNCHANGED}")
    if problem := " ".join(filter(None, (describe_lost_limits(root, new) for root in rotation.old_roots))):
        raise CaError(f"{problem} {UNCHANGED} Create a root with these limits.")


def check_lifetime(rotation: Rotation, chains: Iterable[Sequence[str]]) -> None:
    """Raise CaError if the new root expires first. After a recovery, that is allowed, and servers already need it."""
    end = parse(rotation.new_root).not_valid_after_utc
    if rotation.is_recovery or end >= parse(rotation.old_roots[0]).not_valid_after_utc:
        return
    for chain in filter(None, chains):
        if chain[0] in find_below([rotation.new_root], chain) - find_below(rotation.old_roots, chain):
            return
    raise CaError(
        f"{rotation.settings.new} expires on {end:%Y-%m-%d}, before {rotation.old_name}. {UNCHANGED} Create a root "
        "with another name and a longer lifetime."
    )


def bundle_both(rotation: Rotation) -> Bundle:
    """Return the old and the new root."""
    return Bundle("".join([*rotation.old_roots, rotation.new_root]).encode(), str(rotation.locate("both.pem")))


def keep_roots(rotation: Rotation) -> None:
    """Write the roots for the operator's tasks, and for a resumed run. Raises FileError."""
    old = "".join(rotation.old_roots)
    for name, text in {"old": old, "new": rotation.new_root, "both": old + rotation.new_root}.items():
        write_text(rotation.locate(f"{name}.pem"), text)


def recall_old(rotation: Rotation) -> list[str]:
    """Return the old roots that an earlier run with the same new root has kept."""
    is_same_rotation = rotation.new_root and read_text(rotation.locate("new.pem")) == rotation.new_root
    return split_pems(read_text(rotation.locate("old.pem"))) if is_same_rotation else []


def read_text(path: Path) -> str:
    """Return a file in the directory of the rotation, or "" if it is missing."""
    with suppress(OSError):
        return read_regular(path, MAX_BYTES).decode(errors="replace")
    return ""


def write_text(path: Path, text: str) -> None:
    """Write a file in the directory of the rotation. Raises FileError."""
    if not path.exists() or read_text(path) != text:
        with new_file(path) as file:
            file.write(text.encode())
