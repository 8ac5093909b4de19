# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the values with which the chart fluent/fluent-bit runs the ConfigMap. Source: version 0.58.1 of the chart."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ...base.errors import LogsError
from ...net.kubernetes_objects import Object
from ...report.model import Note
from ..config import fluent_bit, inputs, variables
from . import kubernetes

CONFIG_DIRECTORY = "/fluent-bit/etc/conf"
"""The chart mounts the ConfigMap here."""
SECRET = "fluent-bit-secrets"  # noqa: S105  # This is the name of the object.
REVISION = "custodes/values"
"""Annotation of the pods. It changes when the configuration needs other volumes, variables or arguments."""
INIT_CONTAINER = "custodes-permissions"
IMAGE = "docker.io/library/busybox:1.37"
EVERY_TAINT = [{"operator": "Exists"}]
SMALL_RESOURCES = {"requests": {"cpu": "0", "memory": "0"}, "limits": {"cpu": "200m", "memory": "64Mi"}}
"""A quota requires these fields. A full node would reject a pod with a higher request."""

_LOGS = "/var/log"
_NODE_VARIABLES = ("HOSTNAME", "NODE_NAME")


def name_file(manifest: str, kind: str) -> str:
    """Return the path of the values or of the secret, which are beside the manifest."""
    return f"{os.path.splitext(manifest)[0]}-{kind}.json"


def check(options: Mapping[str, Any], namespace: str, secrets: Mapping[str, str]) -> None:
    """Raise LogsError if the pods could not work with these options of fluent_bit.build_sections()."""
    problems = variables.find_problems(fluent_bit.build_sections(options), build_environment(options, secrets))
    if not re.fullmatch(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?", namespace):
        problems.append(f"{namespace!r:.70} is not a valid namespace. Correct fluent_bit_kubernetes.")
    if not _has_input(options, "containers"):
        problems.append("No input reads the logs of the pods. Add {type: containers} to fluent_bit_inputs.")
    for alias, output in options["outputs"].items():
        ca_file = output.get("ca_file")
        if ca_file and not os.path.isabs(ca_file):
            problems.append(f"Cannot read {ca_file} on the controller. Correct the {alias} output's ca_file.")
    if problems:
        raise LogsError(" ".join([*problems, "Nothing was changed."]))


def note_unmounted(options: Mapping[str, Any]) -> Iterator[Note]:
    """Yield a note for each path in which Fluent Bit would silently find no file."""
    for spec in options["inputs"]:
        paths = str(spec.get("path") or inputs.CONTAINERS).split(",")
        for path in map(str.strip, paths):
            if not path.startswith(f"{_LOGS}/"):
                yield Note(
                    f"The pods cannot read {path}, unless the chart's extraVolumes and extraVolumeMounts have it."
                )


def build_environment(options: Mapping[str, Any], secrets: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of the pods, with a placeholder for each value that only the cluster has."""
    names = variables.list_names(fluent_bit.build_sections(options))
    return {**dict.fromkeys(names, "x"), **secrets}


def render_values(options: Mapping[str, Any], config_format: str, config_map: str, secrets: Mapping[str, str]) -> str:
    """Return the values in JSON. They depend only on the names of the secrets."""
    writable = {"queues": inputs.get_storage_path(options), "local": options["local_file"]["path"]}
    readable = {"logs": _LOGS}
    if _has_input(options, "journal"):
        readable.update({"journal": "/run/log/journal", "machine-id": "/etc/machine-id"})
    paths = {**readable, **writable}
    values = {
        "existingConfigMap": kubernetes.NAME,
        "args": [f"--config={CONFIG_DIRECTORY}/{kubernetes.CONFIG_FILES[config_format]}"],
        "env": _build_variables(build_environment(options, secrets)),
        "daemonSetVolumes": [_build_volume(name, path) for name, path in paths.items()],
        "daemonSetVolumeMounts": _build_mounts(readable, read_only=True) + _build_mounts(writable, read_only=False),
        "busyboxImage": IMAGE,
        # The chart renders a string as a template, so that other values can replace the image.
        "initContainers": f"- {json.dumps(_build_init_container(writable))}",
        "metricsPort": options["metrics_port"],
        # The health endpoints depend on the option health_check, which the configuration does not set.
        "readinessProbe": {"httpGet": {"path": "/api/v2/metrics/prometheus", "port": "http"}},
        "tolerations": EVERY_TAINT,
        "nodeSelector": {"kubernetes.io/os": "linux"},
    }
    # With existingConfigMap, only a changed annotation makes an upgrade restart the pods.
    values["podAnnotations"] = {REVISION: _digest(json.dumps(values)), "custodes/config": _digest(config_map)}
    return json.dumps(values, indent=2) + "\n"


def _has_input(options: Mapping[str, Any], kind: str) -> bool:
    return any(spec["type"] == kind for spec in options["inputs"])


def _build_variables(names: Iterable[str]) -> list[Object]:
    """Unlike with envFrom, a missing key keeps the pod from starting. Fluent Bit would send an empty token."""
    sources: Object = {name: {"secretKeyRef": {"name": SECRET, "key": name}} for name in names}
    for name in _NODE_VARIABLES:
        sources[name] = {"fieldRef": {"fieldPath": "spec.nodeName"}}
    return [{"name": name, "valueFrom": sources[name]} for name in sorted(sources)]


def _build_volume(name: str, path: str) -> Object:
    kind = "File" if name == "machine-id" else "DirectoryOrCreate"
    return {"name": name, "hostPath": {"path": path, "type": kind}}


def _build_mounts(paths: Mapping[str, str], *, read_only: bool) -> list[Object]:
    return [{"name": name, "mountPath": path, "readOnly": read_only} for name, path in paths.items()]


def _build_init_container(directories: Mapping[str, str]) -> Object:
    """The directories hold every log line. The kubelet gives them mode 0755, and Fluent Bit's image has no chmod."""
    return {
        "name": INIT_CONTAINER,
        "image": "{{ .Values.busyboxImage }}",
        "imagePullPolicy": "IfNotPresent",
        "command": ["chmod", "0700", *directories.values()],
        "volumeMounts": _build_mounts(directories, read_only=False),
        "resources": SMALL_RESOURCES,
    }


def _digest(text: str) -> str:
    return f"sha256-{hashlib.sha256(text.encode()).hexdigest()[:16]}"
