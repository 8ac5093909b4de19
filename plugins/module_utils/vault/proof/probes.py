# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the present program issue ciphertexts and logins, which the new program must accept.

Only the isolated nodes see these objects.
"""

from __future__ import annotations

import base64
import secrets
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import NamedTuple

from ...base.errors import VaultConfigError, VaultError
from ...vault_api.client import VaultClient
from ...vault_api.mounts.dead import Mount
from ..objects.secrets_objects import Cluster

TRANSIT, PKI, LOGINS = "transit keys that decrypt", "issuers that sign", "tokens and logins that work"
_NAME = "custodes-proof"
_TEXT = base64.b64encode(_NAME.encode()).decode()

Trial = Callable[[VaultClient], object]
"""Gets an administrator's client of a node. Raises VaultError."""


class Probe(NamedTuple):
    """Something that works under the present program. `path` begins with its mount."""

    kind: str
    path: str
    trial: Trial

    def works(self, admin: VaultClient) -> bool:
        """Return whether it also works on this node."""
        try:
            self.trial(admin)
        except VaultError:
            return False
        return True


def make_probes(admin: VaultClient, mounts: Sequence[Mount], skipped: list[str]) -> list[Probe]:
    """Return the probes of these mounts. Add what does not even work now, such as an expired issuer, to `skipped`."""
    cluster, probes = Cluster(admin), []
    for kind, path, prepare in _iter_candidates(cluster, mounts):
        try:
            trial = prepare(cluster, path)
            trial(admin)
        except VaultError:
            skipped.append(path)
        else:
            probes.append(Probe(kind, path, trial))
    return probes


def _iter_candidates(
    cluster: Cluster, mounts: Sequence[Mount]
) -> Iterator[tuple[str, str, Callable[[Cluster, str], Trial]]]:
    for path, kind in ((mount["path"], mount["type"]) for mount in mounts):
        if kind == "transit":
            keys = (f"{path}keys/{name}" for name in cluster.list_keys(f"{path}keys"))
            yield from ((TRANSIT, key, _encrypt) for key in keys if (cluster.read(key) or {})["supports_encryption"])
        elif kind == "pki":
            issuers = (f"{path}issuer/{name}" for name in cluster.list_keys(f"{path}issuers"))
            yield from ((PKI, issuer, _sign) for issuer in issuers if (cluster.read(issuer) or {}).get("key_id"))
        elif kind in ("approle", "userpass"):
            yield LOGINS, path, _create_approle if kind == "approle" else _create_user


def _encrypt(cluster: Cluster, path: str) -> Trial:
    mount, _keys, name = path.rpartition("keys/")
    context = {"context": _TEXT} if (cluster.read(path) or {}).get("derived") else {}
    ciphertext = cluster.write(f"{mount}encrypt/{name}", {"plaintext": _TEXT, **context})["ciphertext"]

    def decrypt(admin: VaultClient) -> None:
        if Cluster(admin).write(f"{mount}decrypt/{name}", {"ciphertext": ciphertext, **context})["plaintext"] != _TEXT:
            raise VaultConfigError("The key returns another text.")

    return decrypt


def _sign(_cluster: Cluster, path: str) -> Trial:
    from cryptography import x509  # noqa: PLC0415 - optional
    from cryptography.hazmat.primitives import hashes, serialization  # noqa: PLC0415
    from cryptography.hazmat.primitives.asymmetric import ec  # noqa: PLC0415

    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, f"{_NAME}.invalid")])
    builder = x509.CertificateSigningRequestBuilder().subject_name(subject)
    request = builder.sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
    body = {"csr": request.public_bytes(serialization.Encoding.PEM).decode(), "ttl": "1m"}
    return lambda admin: admin.request("POST", f"{path}/sign-verbatim", json=body)


def _create_approle(cluster: Cluster, path: str) -> Trial:
    role = f"{path}role/{_NAME}"
    cluster.write(role, {"token_ttl": "1m"})
    login = {
        "role_id": (cluster.read(f"{role}/role-id") or {})["role_id"],
        "secret_id": cluster.write(f"{role}/secret-id", {})["secret_id"],
    }
    return partial(_log_in, f"{path}login", login)


def _create_user(cluster: Cluster, path: str) -> Trial:
    login = {"password": secrets.token_urlsafe()}
    cluster.write(f"{path}users/{_NAME}", login)
    return partial(_log_in, f"{path}login/{_NAME}", login)


def _log_in(path: str, body: dict[str, str], admin: VaultClient) -> None:
    VaultClient(admin.connection).request("POST", path, json=body)
