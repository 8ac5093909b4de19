# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render the specification of a backup as Kubernetes objects, and read the settings back from them."""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from ....base.errors import CustodesError
from ....base.untrusted import load_json
from ....net.kubernetes_objects import get_field
from ....settings.declaration import Basis, Options
from ....vault_api.pods.statefulset import SNAPSHOT_CRONJOB
from ...backup.objective import Deployed, derive_plan
from ...stores.installed import read_destinations
from ..settings import PodSettings, get_ca_directory

Object = Mapping[str, Any]

NAME = SNAPSHOT_CRONJOB
"""Name of the CronJob, and the default name of its Secret and its service account."""
PYTHON = "3.13"
IMAGE = f"docker.io/library/python:{PYTHON}-slim"
LABELS = {"app.kubernetes.io/name": NAME}
CREDENTIALS_DIRECTORY = "/run/credentials"
CONFIG_FILE = "snapshot.json"
_LIBRARIES = "/opt/libraries"
_RESOURCES = {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "1Gi"}}
_RESTRICTIONS = {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}


def build_config(settings: PodSettings) -> Options:
    """Return snapshot.json. There is only one pod, and node_exporter cannot read its files."""
    return settings.build_config() | {"only_on_leader": False}


def build_command(*arguments: str) -> list[str]:
    """Return the command of the agent's container."""
    return ["python3", "-I", "/opt/custodes/custodes", *arguments, "--config", f"/etc/custodes/{CONFIG_FILE}"]


def name_revision(content: str) -> str:
    """The kubelet updates the files of a changed ConfigMap in running pods, so each content has its own ConfigMap."""
    return f"{NAME}-{hashlib.sha256(content.encode()).hexdigest()[:10]}"


@dataclass(frozen=True, repr=False)
class Manifest:
    """The CronJob and its objects, without its Secret.

    Attributes:
        launcher: the script that unpacks and starts the agent.
        agent: the parts of the agent's code, by name.
        libraries: the parts of the agent's packages, by name. It is empty if the user's image has these.
    """

    settings: PodSettings
    launcher: str
    agent: Mapping[str, bytes]
    libraries: Mapping[str, bytes]

    def build_objects(self) -> list[Options]:
        """Return the objects in the order in which they are applied."""
        config = json.dumps(build_config(self.settings), indent=4, sort_keys=True)
        config_map = self._build_configmap("data", CONFIG_FILE, f"{config}\n")
        agent = [self._build_configmap("data", "custodes", self.launcher), *self._build_parts(self.agent)]
        libraries = self._build_parts(self.libraries)
        pod = self._build_pod(config_map, agent, libraries)
        account = [] if self.settings.service_account else [self._build_object("ServiceAccount", NAME)]
        return [*account, config_map, *agent, *libraries, self._build_cronjob(pod)]

    def _build_object(self, kind: str, name: str) -> Options:
        metadata = {"name": name, "labels": LABELS, "namespace": self.settings.namespace}
        return {"apiVersion": "v1", "kind": kind, "metadata": metadata}

    def _build_configmap(self, field: str, file: str, content: str) -> Options:
        return self._build_object("ConfigMap", name_revision(content)) | {"immutable": True, field: {file: content}}

    def _build_parts(self, parts: Mapping[str, bytes]) -> list[Options]:
        encoded = {file: base64.b64encode(part).decode() for file, part in parts.items()}
        return [self._build_configmap("binaryData", file, content) for file, content in encoded.items()]

    def _build_cronjob(self, pod: Options) -> Options:
        settings = self.settings
        plan = derive_plan(settings.rpo, datetime.now(timezone.utc))
        metadata = _drop_empty(labels=settings.labels, annotations=settings.annotations)
        follows_objective = settings.rpo and settings.schedule == plan.kubernetes_schedule
        job = {
            "backoffLimit": 2,
            "activeDeadlineSeconds": settings.deadline,
            "template": _drop_empty(metadata=metadata, spec=pod),
        }
        spec = _drop_empty(
            schedule=settings.schedule,
            timeZone="Etc/UTC" if follows_objective else "",
            concurrencyPolicy="Forbid",
            startingDeadlineSeconds=plan.starting_deadline,
            successfulJobsHistoryLimit=3,
            failedJobsHistoryLimit=3,
            jobTemplate={"spec": job},
        )
        metadata = {"name": NAME, "namespace": settings.namespace} | metadata
        return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": metadata, "spec": spec}

    def _build_pod(self, config: Object, agent: Sequence[Object], libraries: Sequence[Object]) -> Options:
        settings, mounts, volumes = self.settings, [], []
        for name, path, source in self._list_volumes(config, agent, libraries):
            is_writable = name in ("state", "tmp")
            mounts.append(_drop_empty(name=name, mountPath=path, readOnly=not is_writable))
            volumes.append({"name": name} | source)
        environment = {"HOME": "/tmp", "CREDENTIALS_DIRECTORY": CREDENTIALS_DIRECTORY}  # noqa: S108 - the pod's own
        if libraries:
            environment["CUSTODES_LIBRARIES"] = _LIBRARIES
        container = _drop_empty(
            name="custodes",
            image=settings.image or settings.python_image or IMAGE,
            imagePullPolicy=settings.pull_policy,
            resources=settings.resources or (_RESOURCES if libraries else {}),
            command=build_command("snapshot", "--once"),
            env=[{"name": name, "value": value} for name, value in environment.items()],
            securityContext=_RESTRICTIONS,
            volumeMounts=mounts,
        )
        return _drop_empty(
            serviceAccountName=settings.service_account or NAME,
            imagePullSecrets=[{"name": name} for name in settings.pull_secrets],
            restartPolicy="Never",
            securityContext=settings.security_context,
            containers=[container],
            volumes=volumes,
        )

    def _list_volumes(
        self, config: Object, agent: Sequence[Object], libraries: Sequence[Object]
    ) -> list[tuple[str, str, Options]]:
        """Return the name, the mount path and the source of each volume."""
        settings = self.settings
        state = {"persistentVolumeClaim": {"claimName": settings.claim}} if settings.claim else {"emptyDir": {}}
        volumes: list[tuple[str, str, Options]] = [
            ("agent", "/opt/custodes", _join_configmaps(agent)),
            ("config", "/etc/custodes", _select_file(config["metadata"]["name"], CONFIG_FILE)),
            ("state", settings.state_directory, state),
            ("tmp", "/tmp", {"emptyDir": {}}),  # noqa: S108 - the pod's own
        ]
        if libraries:
            volumes.append(("libraries", _LIBRARIES, _join_configmaps(libraries)))
        if settings.secret:
            secret = {"secretName": settings.secret, "defaultMode": 0o440}
            volumes.append(("credentials", CREDENTIALS_DIRECTORY, {"secret": secret}))
        if settings.ca_configmap:
            volumes.append(("ca", get_ca_directory(settings.product), {"configMap": {"name": settings.ca_configmap}}))
        return volumes


def _drop_empty(**fields: Any) -> Options:
    return {name: value for name, value in fields.items() if value}


def _join_configmaps(configmaps: Sequence[Object]) -> Options:
    return {"projected": {"sources": [{"configMap": {"name": one["metadata"]["name"]}} for one in configmaps]}}


def _select_file(configmap: str, file: str) -> Options:
    return {"configMap": {"name": configmap, "items": [{"key": file, "path": file}]}}


def get_pod(owner: Object) -> Options:
    """Return the pod's specification in a Job or in a CronJob."""
    job = owner["spec"].get("jobTemplate", owner)
    return dict(job["spec"]["template"]["spec"])


def get_volumes(owner: Object) -> Options:
    """Return the volumes of a Job or of a CronJob, by name."""
    return {volume["name"]: volume for volume in get_pod(owner).get("volumes", ())}


def read_deployed(objects: Sequence[Object]) -> Deployed:
    """Return the limits and the retention of a CronJob. A part that is missing or damaged is empty."""
    config, deadline = "{}", ""
    for one in objects:
        config = get_field(one, "data", CONFIG_FILE) or config
        deadline = get_field(one, "spec", "jobTemplate", "spec", "activeDeadlineSeconds") or deadline
    try:
        options = load_json(config, dict)
        return Deployed(options, read_destinations(options), str(deadline))
    except (ValueError, CustodesError):
        return Deployed(timeout=str(deadline))


def read_variables(cronjob: Object, deployed: Deployed) -> Options:
    """Return the choices of a CronJob that the kit of an earlier release lacks. Raises CustodesError."""
    volumes = get_volumes(cronjob)
    names = ("name", "state_directory", "max_key_loss_percent", "read_back_every", "first_byte_timeout", "seal_key_id")
    values = {name: deployed.config.get(name) for name in names}
    values["claim"] = get_field(volumes, "state", "persistentVolumeClaim", "claimName")
    values["ca_configmap"] = get_field(volumes, "ca", "configMap", "name")
    if "libraries" not in volumes:
        values["image"] = get_pod(cronjob)["containers"][0]["image"]
    if rpo := deployed.config.get("rpo"):
        values["schedule"] = cronjob["spec"]["schedule"]
        values["deadline"] = deployed.timeout
    variables, basis = {}, Basis({"vault_rpo": rpo, "vault_snapshot_name": values["name"]})
    for setting in PodSettings.list_settings():
        if (value := values.get(setting.name)) and setting.read(value) != setting.get_default(basis):
            variables[setting.variable] = setting.read(value)
    return variables
