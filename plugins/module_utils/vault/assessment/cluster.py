# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the facts of an assessment from the API of a cluster. Every request only reads."""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from typing import Any, TypeVar
from urllib.parse import urlsplit

from ...base.errors import (
    SnapshotError,
    VaultApiError,
    VaultAuthError,
    VaultConfigError,
    VaultError,
    VaultPermissionError,
)
from ...base.untrusted import sanitize
from ...net.addresses import format_host
from ...pki import chain
from ...pki.certificates import is_signed_by
from ...pki.endpoints import Endpoint, fetch_peer_chain
from ...pki.vault_deadlines import read_deadlines
from ...vault_api import own_objects
from ...vault_api.client import VaultClient
from ...vault_api.connection import Connection
from ...vault_api.families import find_addressed_family
from ...vault_api.login import auth, generate_root
from ...vault_api.login.refusals import find_token_refusal
from ...vault_api.nodes.health import NodeHealth, read_health
from ...vault_api.products import has_namespaces
from ...vault_api.route import open_socket
from ...vault_api.survey import Survey
from ..backup.dependencies import read_login
from ..backup.download import SNAPSHOT_API
from ..snapshot.archive import SnapshotReader
from ..snapshot.passport import Passport
from .facts import UNREAD_CLUSTER, AuditDevice, Certificate, Cluster, Login, Mount, Unknown, Voters
from .places import PORTABLE_SEALS
from .pods import observe_pods
from .raft import AUTOPILOT, read_voters
from .stores import MAX_DOWNLOAD

RECOVERY_ROLE = own_objects.get_role_path(own_objects.RECOVERY)
_FIRST_BYTE_SECONDS = 120.0
_Fact = TypeVar("_Fact")


def observe_cluster(
    connection: Connection, options: Mapping[str, Any], environ: Mapping[str, str], *, needs_keys: bool
) -> Cluster:
    """Return the facts. `options` are the login options, and a token is optional. Raises VaultConfigError for them.

    Args:
        needs_keys: whether to read the start of a snapshot, for which the leader scans its database.
    """
    auth.validate(options, environ, required=False)
    client = VaultClient(connection)
    try:
        health = read_health(client)
    except VaultConfigError as error:
        # An expired certificate is a result of the assessment.
        health = NodeHealth(connection.url, reachable=False, problem=str(error))
    cluster = replace(_describe(health), family=find_addressed_family(environ))
    urls = [connection.url]
    if not cluster.problem:
        cluster = replace(cluster, generates_root=_generates_root(client))
        try:
            cluster = _read_with_login(cluster, client, options, environ, needs_keys)
        finally:
            client.logout()
        leader = health.leader_address or connection.url
        # Raft knows only the cluster port of a node. Nodes usually have the same API port as their leader.
        hosts = cluster.voters.hosts if isinstance(cluster.voters, Voters) else ()
        urls += [leader, *(f"{urlsplit(leader).scheme}://{format_host(host)}:{_get_port(leader)}" for host in hosts)]
    has_no_tls = connection.kubernetes and not any(url.startswith("https:") for url in urls)
    is_direct = not (connection.kubernetes or connection.resolve or client.uses_proxy)
    return replace(
        cluster,
        pods=observe_pods(connection.kubernetes) if connection.kubernetes else None,
        # A proxy does not change where the nodes are.
        is_local=not connection.kubernetes and any(map(_is_local, set(urls))),
        certificates=_read_certificates(urls, client, cluster.mounts)
        if is_direct or has_no_tls
        else [Unknown("The connection uses a proxy or a port forward.")],
    )


def _describe(health: NodeHealth) -> Cluster:
    problem = health.problem or health.replication_problem or ""
    if not problem and not health.serving:
        problem = f"{health.url} {'has no leader' if health.http_status == 429 else f'is {health.state}'}."
    unknown, seal = Unknown(UNREAD_CLUSTER), health.seal or {}
    return Cluster(
        url=health.url,
        problem=problem,
        name=health.cluster_name or "",
        id=health.cluster_id or "",
        product=health.product or "",
        version=health.version or "",
        storage=health.storage_type or "",
        seal=(seal.get("type") or "auto")
        if seal and health.initialized
        else Unknown(UNREAD_CLUSTER if problem else "The seal status is not known."),
        threshold=seal.get("threshold") or 0,
        shares=seal.get("shares") or 0,
        applied_index=health.raft_applied_index or 0,
        voters=unknown,
        mounts=unknown,
        login=unknown,
        pki=unknown,
        generates_root=unknown,
        keys=unknown if problem else Unknown("The keys were not read."),
    )


def _read_with_login(
    cluster: Cluster,
    client: VaultClient,
    options: Mapping[str, Any],
    environ: Mapping[str, str],
    needs_keys: bool,
) -> Cluster:
    no_login = "There is no token."
    if (options.get("auth_method") or "token") != "token" or auth.find_token(options, environ):
        try:
            auth.authenticate(client, options, environ)
        except VaultAuthError as error:
            no_login = str(error)

    @cache
    def find_refusal() -> VaultAuthError | None:
        return find_token_refusal([client], is_new=client.owns_token)

    def read(reader: Callable[[Survey], _Fact], permission: str) -> _Fact | Unknown:
        if not client.token:
            return Unknown(no_login, permission, lacks_login=True)
        try:
            return reader(Survey(client))
        except VaultPermissionError:
            refusal = find_refusal()
            if refusal and client.owns_token:
                # Another permission does not help if Vault refuses every token of this login.
                return Unknown(str(refusal))
            return Unknown(str(refusal or "Permission denied."), permission, lacks_login=bool(refusal))
        except VaultAuthError:
            return Unknown(str(find_refusal() or "The token is not valid."), permission, lacks_login=True)
        except (VaultError, SnapshotError) as error:
            return Unknown(str(error))
        except LookupError as error:
            return Unknown(f"A response lacks the field {error}.")

    login_permission = f"list on {RECOVERY_ROLE}/secret-id, update on {RECOVERY_ROLE}/secret-id-accessor/lookup"
    mounts = read(_read_mounts, "read on sys/mounts, read on sys/auth")
    lacks_mount = not isinstance(mounts, Unknown) and all(
        one.path != f"auth/{own_objects.AUTH_MOUNT}/" for one in mounts
    )
    if needs_keys and cluster.storage in ("", "raft"):
        # Only the key of a KMS can be rotated while the server runs.
        whole_up_to = 0 if cluster.seal in PORTABLE_SEALS else MAX_DOWNLOAD
        keys = read(lambda _survey: read_present_keys(client, whole_up_to), f"read on {SNAPSHOT_API}")
        cluster = replace(cluster, keys=keys)
    devices = read(lambda survey: _list_audit_devices(survey.read("sys/audit")), "read and sudo on sys/audit")
    read_pki = partial(read_deadlines, now=time.time(), has_namespaces=has_namespaces(cluster.product, cluster.version))
    return replace(
        cluster,
        voters=read(lambda survey: read_voters(survey.read, cluster.applied_index), f"read on {AUTOPILOT}"),
        mounts=mounts,
        lacks_audit_device=devices if isinstance(devices, Unknown) else not devices,
        audit_devices=() if isinstance(devices, Unknown) else devices,
        login=Login() if lacks_mount else read(_read_recovery_login, login_permission),
        pki=mounts if isinstance(mounts, Unknown) else read(read_pki, "read on sys/mounts"),
    )


def _list_audit_devices(devices: Mapping[str, Any]) -> list[AuditDevice]:
    found = []
    for name, device in devices.items():
        path = sanitize(device, {"options": {"file_path": str}})["options"]["file_path"]
        is_file = path.startswith("/") and not path.startswith("/dev/")
        found.append(AuditDevice(name, path if is_file else ""))
    return found


def read_present_keys(client: VaultClient, whole_up_to: int = 0) -> Passport:
    """Only a snapshot shows the ID of the seal key, and a rekey that keeps the number of shares."""
    leader = VaultClient(replace(client.connection, namespace=None), client.token).for_leader()
    with leader.download(SNAPSHOT_API, _FIRST_BYTE_SECONDS) as chunks:
        return SnapshotReader().read_keys(chunks, whole_up_to)


def _read_mounts(survey: Survey) -> list[Mount]:
    return [Mount(**sanitize(mount, dict.fromkeys(Mount._fields, str))) for mount in survey.mounts()]


def _read_recovery_login(survey: Survey) -> Login:
    try:
        return Login(**read_login(survey, RECOVERY_ROLE))
    except VaultApiError as error:
        # The mount or the role does not exist.
        if error.status in (400, 404):
            return Login()
        raise


def _generates_root(client: VaultClient) -> bool | Unknown:
    """Read the status of the root token generation without a token. The server's configuration decides this."""
    try:
        is_allowed = generate_root.is_allowed(client)
    except VaultError as error:
        return Unknown(str(error))
    return Unknown("The server does not say whether it generates root tokens.") if is_allowed is None else is_allowed


def _get_port(url: str) -> int:
    with suppress(ValueError):
        return urlsplit(url).port or 443
    return 443


def _is_local(url: str) -> bool:
    """Return whether the host of a URL is this machine. Only then can a socket bind to its address."""
    with suppress(OSError, ValueError):
        family, kind, _protocol, _name, address = socket.getaddrinfo(urlsplit(url).hostname or "", 0)[0]
        with socket.socket(family, kind) as probe:
            probe.bind(address)
            return True
    return False


def _read_certificates(
    urls: Sequence[str], client: VaultClient, mounts: Sequence[Mount] | Unknown
) -> list[Certificate | Unknown]:
    server_name = client.connection.tls_server_name
    endpoints = dict.fromkeys(
        Endpoint(urlsplit(url).hostname or "", _get_port(url), server_name) for url in urls if url.startswith("https:")
    )
    if endpoints and chain.IMPORT_ERROR:
        return [Unknown("A Python package is missing. Install it: pip install pyOpenSSL")]
    issuers = mounts if isinstance(mounts, Unknown) else _read_issuers(Survey(client), mounts)
    with ThreadPoolExecutor(max_workers=16) as pool:
        return list(pool.map(partial(_read_certificate, issuers), endpoints))


def _read_issuers(survey: Survey, mounts: Sequence[Mount]) -> dict[str, str] | Unknown:
    """Return the mount of each CA certificate whose key is in this cluster. These paths need no permission."""
    issuers = {}
    try:
        for path in (mount.path for mount in mounts if mount.type == "pki"):
            listed = sanitize(survey.keys(f"{path}issuers"), {str: {"key_id": str}})
            # An issuer without a key is only an imported certificate.
            for name in (name for name, issuer in listed.items() if issuer["key_id"]):
                issuers[str(survey.read(f"{path}issuer/{name}/json").get("certificate"))] = path
    except VaultError as error:
        return Unknown(str(error))
    return issuers


def _read_certificate(issuers: Mapping[str, str] | Unknown, endpoint: Endpoint) -> Certificate | Unknown:
    from cryptography.hazmat.primitives.serialization import Encoding  # noqa: PLC0415 - optional
    from OpenSSL import SSL  # noqa: PLC0415

    try:
        presented = fetch_peer_chain(endpoint, 3.0, open_socket)
        start, end = presented[0].not_valid_before_utc, min(one.not_valid_after_utc for one in presented)
    except (OSError, ValueError, IndexError, SSL.Error, VaultError) as error:
        return Unknown(f"Cannot read the certificate of {endpoint.name}: {str(error) or type(error).__name__}.")
    pem = presented[0].public_bytes(Encoding.PEM).decode()
    mount = (
        issuers
        if isinstance(issuers, Unknown)
        else next((path for issuer, path in issuers.items() if is_signed_by(pem, issuer)), "")
    )
    return Certificate(endpoint.name, start.timestamp(), end.timestamp(), mount)
