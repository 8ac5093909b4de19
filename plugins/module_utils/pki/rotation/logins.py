# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the roles and the CRLs of Vault's auth method ``cert`` follow a rotation, and log in with test certificates.

A role has a list of trusted certificates, so it is described as a CA file. Source: Vault's API documentation.
"""

from __future__ import annotations

import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from ...base.disk.files import new_file
from ...base.errors import CaError, VaultApiError, VaultError, VaultPermissionError
from ...vault_api.client import VaultClient
from ...vault_api.mounts.pki import find_mounts
from ...vault_api.survey import Survey
from ..users.found import File, Found
from .ca_files import CaFiles, Keeper
from .family import Family, split_pems
from .settings import HostSettings
from .state import LOGIN, Host, Rotation, is_matched
from .trial_certificates import Credential
from .users import Handling, Kind, User
from .vault_cas import Ca, VaultCas

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

_TIME_LIMIT = 600.0
# Such as https://vault:8200/v1/pki/crl/pem or https://vault:8200/v1/pki/issuer/ID/crl/delta/der.
_IN_VAULT = re.compile(
    r"(?P<api>.+?/v1/)(?P<mount>.+?)(/issuer/(?P<issuer>[^/]+))?/(?P<kind>(unified-)?crl(/delta)?)(/der|/pem)?"
)


def read_roles(vault: VaultCas) -> Host:
    """Return the roles of all namespaces as files. Each part that the token cannot read is a gap."""
    survey, found = Survey(vault.client, _TIME_LIMIT), Found()
    for namespace in (vault.namespace, *find_mounts(survey, start=vault.namespace).namespaces):
        try:
            methods = survey.read(f"{namespace}sys/auth")
            mounts = [f"{namespace}auth/{path}" for path, method in methods.items() if method.get("type") == "cert"]
            for path in (f"{mount}certs/{name}" for mount in mounts for name in survey.keys(f"{mount}certs")):
                certificates = split_pems(str(survey.read(path).get("certificate")))
                found.files.append(File(path, certificates, is_appendable=True, is_ours=True))
        except VaultError as error:
            found.gaps[namespace] = f"The logins with certificates in the namespace /{namespace} were not read: {error}"
    return Host(LOGIN, HostSettings(), found)


def follow(vault: VaultCas, rotation: Rotation, roles: Host, *, removes_old: bool) -> bool:
    """Add the new CAs to the roles, or remove the old ones. Return whether one changed. Raises CustodesError."""
    files, is_changed = CaFiles(rotation, roles), False
    for role in files.select(Keeper.THIS_RUN):
        edit = files.build_edit(role, removes_old=removes_old)
        wanted = [pem for pem in dict.fromkeys([*role.certificates, *edit.present]) if pem not in edit.absent]
        if wanted and wanted != role.certificates:
            _write(vault, role.path, wanted)
            role.certificates, is_changed = wanted, True
    return is_changed


def _write(vault: VaultCas, path: str, certificates: list[str]) -> None:
    client = vault.everywhere
    before = client.request("GET", path)["data"]
    client.request("POST", path, json={"certificate": "".join(certificates)})
    after = client.request("GET", path)["data"]
    if split_pems(after["certificate"]) != certificates or {**after, "certificate": before["certificate"]} != before:
        client.request("POST", path, json=before)
        raise CaError(
            f"Cannot update {path}: Vault has not stored exactly that change, so the run has put the role back. "
            f"Change its certificates yourself, and add {LOGIN}:{path} to ca_rotation_leave_out."
        )


def iter_unknown_crls(vault: VaultCas, rotation: Rotation, roles: Host) -> Iterator[User]:
    """Yield each CRL that may be from an old CA, but whose successor is unknown. Only a URL shows the CA."""
    for path, url in _read_crl_urls(vault, rotation, roles).items():
        if not _IN_VAULT.fullmatch(url):
            note = "add the CRLs of the new CAs to this auth method, or their revoked certificates can log in"
            yield User(Kind.LOGIN, LOGIN, path, Handling.OPEN, note)


def follow_crls(vault: VaultCas, rotation: Rotation, roles: Host) -> bool:
    """Add the CRL of each new CA beside that of its mount. Return whether one was missing. Raises CustodesError."""
    urls = _read_crl_urls(vault, rotation, roles)
    cas = vault.read(rotation) if urls else []
    present = {(path.rpartition("/")[0], url) for path, url in urls.items()}
    is_changed = False
    for path, url in urls.items():
        directory = path.rpartition("/")[0]
        for ca, wanted in _iter_wanted_crls(url, cas, Family(rotation)):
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


def _iter_wanted_crls(url: str, cas: Sequence[Ca], family: Family) -> Iterator[tuple[Ca, str]]:
    if not (match := _IN_VAULT.fullmatch(url)):
        return
    # After the activation, the URL of the default issuer no longer serves the old CA.
    is_of_default = match["issuer"] in (None, "default")
    for ca in (ca for ca in cas if ca.mount == match["mount"]):
        if ca.certificate in family.new_cas or (is_of_default and ca.is_default):
            yield ca, f"{match['api']}{ca.path}/{match['kind']}/der"


def _read_crl_urls(vault: VaultCas, rotation: Rotation, roles: Host) -> dict[str, str]:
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


def accepts(vault: VaultCas, path: str, credential: Credential) -> bool:
    """Return whether a role accepts a test certificate. The token is revoked immediately."""
    mount, _certs, name = path.rpartition("/certs/")
    key = credential.key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    # The HTTP library takes a key only from a file.
    # Not through base/: the directory is private to this call.
    with tempfile.TemporaryDirectory() as directory:
        pair = Path(directory, "client.pem")
        with new_file(pair, sync=False) as file:
            file.write(b"".join([key, *(one.public_bytes(Encoding.PEM) for one in credential.chain)]))
        client = VaultClient(replace(vault.everywhere.connection, client_cert=(str(pair), str(pair))))
        try:
            answer = client.request("POST", f"{mount}/login", json={"name": name})
        except VaultError:
            return False
        client.token = (answer.get("auth") or {}).get("client_token")
        with suppress(VaultApiError, VaultPermissionError):
            client.request("POST", f"{mount.rpartition('auth/')[0]}auth/token/revoke-self")
    return True
