# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Specify the snapshot CronJob, for the role vault_snapshot and for protect_vault."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timezone
from urllib.parse import urlsplit

from ....base.errors import ConfigError, ProtectionError
from ....base.hiding.redaction import find_inline_secrets
from ....report.model import Fix
from ....settings.declaration import Basis, Options, Variables
from ....vault_api.connection import Connection
from ....vault_api.own_objects import RECOVERY, get_role_path
from ...backup.objective import Deployed, derive_plan
from ...node.agent.jobs import SECRET_ID
from ...stores.spec import StoreSpec
from ..access import Login
from ..destinations.storage import Attachments, select_log_key
from ..settings import PodSettings
from .manifest import CREDENTIALS_DIRECTORY, LABELS, NAME, build_config

MANIFEST = "vault-cronjob.yml"
"""The file that protect_vault writes by default."""


@dataclass(frozen=True, repr=False)
class CronJob:
    """The specification of a CronJob. Each of its destinations has its retention.

    Attributes:
        secret: the Secret that protect_vault gives to it.
        applies: protect_vault applies the objects.
    """

    settings: PodSettings
    notes: list[str]
    secret: Options = field(default_factory=dict)
    applies: bool = False

    @property
    def secret_file(self) -> str:
        """The path of the Secret, for a user who applies the files."""
        return f"{os.path.splitext(self.settings.manifest)[0]}-secret.json"

    def describe_next_step(self) -> Fix:
        """Return the instruction for a user who applies the files."""
        settings, file = self.settings, self.secret_file
        step = f"kubectl apply -f {file} -f {settings.manifest}"
        if "labels" not in self.secret["metadata"]:
            # The user's Secret may have other keys, which kubectl apply would remove.
            step = f"kubectl -n {settings.namespace} patch secret {settings.secret} --patch-file {file}"
            step += f" && kubectl apply -f {settings.manifest}"
        return Fix(f"The snapshots begin only when you run this command. Then delete {file}, which has secrets.", step)


def specify_for_role(variables: Variables, deployed: Deployed) -> CronJob:
    """Return the CronJob for a run of the role. Raises CustodesError."""
    # The default directory of a host's agent means nothing here.
    basis = Basis(variables, replace(deployed, destinations=()))
    settings = PodSettings.read(basis)
    destinations = [_keep_key(destination, deployed) for destination in settings.destinations]
    return _complete(replace(settings, destinations=destinations), deployed)


@dataclass(frozen=True, repr=False)
class ProtectedCronJob:
    """Combines the settings with the login and the stores of protect_vault.

    Attributes:
        variables: the merged ones.
        login: empty if these have vault_snapshot_vault.
    """

    variables: Variables
    deployed: Deployed
    connection: Connection
    login: Login
    service: str

    def specify(self, stores: Sequence[StoreSpec], heartbeat_url: str, product: str, heartbeat_ca: str = "") -> CronJob:
        """Return the CronJob with its Secret. Raises CustodesError."""
        attachments = Attachments(CREDENTIALS_DIRECTORY)
        pods = self.connection.kubernetes or {}
        presets: Options = {"manifest": MANIFEST, "namespace": pods["namespace"], "secret": NAME, "destinations": []}
        if self.login:
            presets["vault"] = self._add_login(attachments)
            presets["recovery_role"] = get_role_path(RECOVERY)
        if heartbeat_url:
            presets["heartbeat"] = attachments.add_heartbeat(heartbeat_url, stores, heartbeat_ca)
        settings = PodSettings.read(Basis(self.variables, self.deployed), presets)
        added = [_add_store(store, attachments) for store in stores if not store.find_in(settings.destinations)]
        own = [_add_key(destination, stores, attachments) for destination in settings.destinations]
        settings = replace(settings, destinations=own + added, product=product)
        return replace(_complete(settings, self.deployed), secret=self._build_secret(settings, attachments))

    def _add_login(self, attachments: Attachments) -> Options:
        pods, url = self.connection.kubernetes or {}, urlsplit(self.connection.url)
        vault = dict(self.login, secret_id_credential=SECRET_ID)
        attachments.secrets[SECRET_ID] = vault.pop("secret_id")
        vault["url"] = f"{url.scheme}://{self.service}.{pods['namespace']}.svc:{url.port}"
        # The controller has verified the same name.
        vault["tls_server_name"] = self.connection.tls_server_name or "127.0.0.1"
        if self.connection.ca_cert:
            vault["ca_cert"] = attachments.add_ca("ca.pem", self.connection.ca_cert)
        return vault

    def _build_secret(self, settings: PodSettings, attachments: Attachments) -> Options:
        files = {os.path.basename(path): content for path, content in attachments.files.items()}
        metadata: Options = {"name": settings.secret, "namespace": settings.namespace}
        if not self.variables.get("vault_snapshot_kubernetes_secret"):
            metadata["labels"] = LABELS
        return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": attachments.secrets | files}


def _add_key(destination: StoreSpec, stores: Sequence[StoreSpec], attachments: Attachments) -> StoreSpec:
    store = next((store for store in stores if store.find_in([destination])), None)
    return attachments.add_key(destination, store) if store else destination


def _keep_key(destination: StoreSpec, deployed: Deployed) -> StoreSpec:
    """The inventory does not have the key that protect_vault has generated."""
    installed = destination.find_in(deployed.destinations) or destination
    return destination.merge(select_log_key(destination) or select_log_key(installed))


def _add_store(store: StoreSpec, attachments: Attachments) -> StoreSpec:
    if store.is_directory:
        raise ProtectionError(f"Cannot use {store['path']}: a pod's files are deleted with it. Use a bucket.")
    return attachments.add_store(store.without_unset())


def _complete(settings: PodSettings, deployed: Deployed) -> CronJob:
    if problem := _find_problem(settings):
        raise ConfigError(f"Cannot write the CronJob: {problem}")
    plan = derive_plan(settings.rpo, datetime.now(timezone.utc), settings.destinations, [deployed])
    settings = replace(settings, destinations=list(plan.destinations))
    return CronJob(settings, list(map(str, plan.remarks)))


def _find_problem(settings: PodSettings) -> str:
    if not settings.image and any(store.needs_optional_packages for store in settings.destinations):
        return (
            "Google Cloud Storage, Azure and age need compiled packages. Nothing was written. Set "
            "vault_snapshot_kubernetes_image to an image with Python and the packages in the role's requirements.lock "
            "and optional.lock."
        )
    if settings.objective.log:
        return (
            "a vault_rpo below 2m needs the archive of the Raft log, and the agent cannot read the files of a pod. "
            "Nothing was written. Set vault_rpo to 2m or more."
        )
    config = build_config(settings)
    # YAML reads {url:SECRET}, and the end of an unquoted password with a comma, as a name without a value.
    if '": null' in json.dumps([config["vault"], config["destinations"], config["heartbeat"]], default=str):
        return (
            "an option in vault_snapshot_vault, vault_snapshot_destinations or vault_snapshot_heartbeat has no value, "
            "and its name may be a secret. Nothing was written. Put a space after each colon, quote each value that "
            "has a comma, and omit the options that you do not need."
        )
    secrets = set(find_inline_secrets(config))
    if "url" in settings.heartbeat:
        secrets.add("heartbeat.url")
    if secrets:
        return (
            f"its ConfigMap would contain the secrets in {', '.join(sorted(secrets))}. Nothing was written. Store each "
            "secret in the Kubernetes Secret that vault_snapshot_kubernetes_secret names. Then add the suffix "
            "_credential to the name of the option, and set the option to the key in that Secret, such as "
            "secret_id_credential: vault-secret-id."
        )
    return ""
