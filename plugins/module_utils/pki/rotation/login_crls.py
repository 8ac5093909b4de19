# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give Vault's auth method ``cert`` the CRLs of the new CAs. Without them, a revoked new certificate would log in.

The auth method stores only the serial numbers of a CRL and its URL, so only a URL can show the CA.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from ...base.errors import CaError, VaultError
from ...vault_api.survey import Survey
from .ca_files import CaFiles, Keeper
from .family import Family
from .state import LOGIN, Host, Rotation, is_matched
from .users import Handling, Kind, User
from .vault_cas import Ca, VaultCas

# Such as https://vault:8200/v1/pki/crl/pem or https://vault:8200/v1/pki/issuer/ID/crl/delta/der.
_IN_VAULT = re.compile(
    r"(?P<api>.+?/v1/)(?P<mount>.+?)(/issuer/(?P<issuer>[^/]+))?/(?P<kind>(unified-)?crl(/delta)?)(/der|/pem)?"
)


def iter_unknown(vault: VaultCas, rotation: Rotation, roles: Host) -> Iterator[User]:
    """Yield a user for each CRL that may be from an old CA, and that `follow` cannot continue."""
    for path, url in _read_urls(vault, rotation, roles).items():
        if not _IN_VAULT.fullmatch(url):
            note = "add the CRLs of the new CAs to this auth method, or their revoked certificates can log in"
            yield User(Kind.LOGIN, LOGIN, path, Handling.OPEN, note)


def follow(vault: VaultCas, rotation: Rotation, roles: Host) -> bool:
    """Add the CRL of each new CA beside that of its mount. Return whether one was missing. Raises CustodesError."""
    urls = _read_urls(vault, rotation, roles)
    cas = vault.read(rotation) if urls else []
    present = {(path.rpartition("/")[0], url) for path, url in urls.items()}
    is_changed = False
    for path, url in urls.items():
        directory = path.rpartition("/")[0]
        for ca, wanted in _iter_wanted(url, cas, Family(rotation)):
            if (directory, wanted) in present:
                continue
            try:
                vault.everywhere.request("POST", f"{path}-{ca.issuer.id[:8]}", json={"url": wanted})
            except VaultError as error:
                raise CaError(
                    f"Cannot add the CRL {wanted} to {directory}: {error} Without it, revoked certificates of "
                    f"{ca.label} can log in. Add it yourself, and add {LOGIN}:{path} to ca_rotation_leave_out."
                ) from error
            present.add((directory, wanted))
            is_changed = True
    return is_changed


def _iter_wanted(url: str, cas: Sequence[Ca], family: Family) -> Iterator[tuple[Ca, str]]:
    if not (match := _IN_VAULT.fullmatch(url)):
        return
    # After the activation, the URL of the default issuer no longer serves the old CA.
    is_of_default = match["issuer"] in (None, "default")
    for ca in (ca for ca in cas if ca.mount == match["mount"]):
        if ca.certificate in family.new_cas or (is_of_default and ca.is_default):
            yield ca, f"{match['api']}{ca.path}/{match['kind']}/der"


def _read_urls(vault: VaultCas, rotation: Rotation, roles: Host) -> dict[str, str]:
    """Return the URL or "" for each CRL of the auth methods that follow the rotation. An unread list has "" too."""
    survey, urls = Survey(vault.everywhere), {}
    mounts = {role.path.rpartition("/certs/")[0] for role in CaFiles(rotation, roles).select(Keeper.THIS_RUN)}
    for directory in (f"{mount}/crls" for mount in sorted(mounts)):
        try:
            for path in (f"{directory}/{name}" for name in survey.keys(directory)):
                urls[path] = str((survey.read(path).get("cdp") or {}).get("url") or "")
        except VaultError:
            urls[directory] = ""
    return {path: url for path, url in urls.items() if not is_matched(LOGIN, path, rotation.settings.leave_out)}
