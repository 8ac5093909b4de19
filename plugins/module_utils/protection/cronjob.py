# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the settings of the snapshot CronJob, for a cluster in Kubernetes."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ..base.errors import ProtectionError
from ..kit.content import read_certificates
from ..stores.options import parse_stores
from ..vault.connection import Connection
from ..vault.own_objects import RECOVERY, get_role_path
from . import storage
from .access import Login
from .pod_job import LABELS, NAME
from .storage import Options
from .work import CronJob

APPLY = "vault_protect_apply"
VARIABLES = (
    *("manifest", "image", "namespace", "secret"),
    *("python_image", "pull_policy", "pull_secrets", "service_account", "resources"),
)
_MOUNT = "/run/credentials"


def plan_cronjob(
    variables: Mapping[str, Any],
    connection: Connection,
    stores: Sequence[Options],
    login: Login,
    heartbeat_url: str = "",
) -> CronJob:
    """Return the settings of the CronJob, and its Secret.

    `variables` are those of the user. `login` is empty if they have vault_snapshot_vault.
    Raises ProtectionError for a directory, and FileError for a CA file.
    """
    pods, url = connection.kubernetes or {}, urlsplit(connection.url)
    secrets = {"vault-secret-id": login["secret_id"]} if login else {}
    vault = {
        **{name: value for name, value in login.items() if name != "secret_id"},
        "secret_id_credential": "vault-secret-id",
        # The Helm charts of both products create this Service. The controller has verified the same name.
        "url": f"{url.scheme}://{pods['statefulset']}-active.{pods['namespace']}.svc:{url.port}",
        "tls_server_name": connection.tls_server_name or "127.0.0.1",
    }
    if connection.ca_cert and login:
        vault["ca_cert"], secrets["ca.pem"] = f"{_MOUNT}/ca.pem", read_certificates(Path(connection.ca_cert)).decode()
    destinations = parse_stores(variables.get("vault_snapshot_destinations"), "vault_snapshot_destinations")
    for store in (one for one in stores if not storage.find_same(one, destinations)):
        if store["type"] == "filesystem":
            raise ProtectionError(f"Cannot use {store['path']}: a pod's files are deleted with it. Use a bucket.")
        destinations.append(options := storage.for_agent(store, secrets))
        if options.get("ca_cert"):
            name = f"{storage.get_short_name(store)}-ca.pem"
            secrets[name], options["ca_cert"] = read_certificates(Path(options["ca_cert"])).decode(), f"{_MOUNT}/{name}"
    heartbeat = {}
    if heartbeat_url:
        proxy = storage.choose_heartbeat_proxy(heartbeat_url, stores, is_agent=True)
        heartbeat = {"url_credential": "heartbeat-url", **proxy}
        secrets["heartbeat-url"] = heartbeat_url
    values = {
        "vault_snapshot_vault": vault,
        "vault_snapshot_heartbeat": heartbeat,
        "vault_snapshot_recovery_role": "" if "vault_snapshot_vault" in variables else get_role_path(RECOVERY),
        "vault_snapshot_kubernetes_manifest": "vault-cronjob.yml",
        "vault_snapshot_kubernetes_namespace": pods["namespace"],
        "vault_snapshot_kubernetes_secret": NAME,
        **{name: value for name, value in variables.items() if name.startswith("vault_snapshot_")},
        "vault_snapshot_destinations": destinations,
    }
    metadata = {
        name: values[f"vault_snapshot_kubernetes_{key}"] for name, key in (("name", "secret"), ("namespace",) * 2)
    }
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": secrets}
    manifest = str(values["vault_snapshot_kubernetes_manifest"])
    file = f"{os.path.splitext(manifest)[0]}-secret.json"
    step = f"kubectl apply -f {file} -f {manifest}"
    if "vault_snapshot_kubernetes_secret" in variables:
        # The user's Secret may have other keys, which kubectl apply would remove.
        step = f"kubectl -n {metadata['namespace']} patch secret {metadata['name']} --patch-file {file}"
        step += f" && kubectl apply -f {manifest}"
    else:
        metadata["labels"] = LABELS
    return CronJob(
        variables=values,
        secret=json.dumps(secret, indent=2, sort_keys=True) + "\n",
        secret_file=file,
        next_step=f"The snapshots begin only when you run: {step}. Then delete {file}, which has secrets.",
    )
