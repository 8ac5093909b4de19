# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the CronJob and the kit follow a recovered cluster in Kubernetes, from the kit alone."""

from __future__ import annotations

import hashlib
import json
import re
import time
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any

from ..backup import restore_note
from ..kit.content import read_certificates
from ..kit.namespace import SECRET, SavedNamespace
from ..net.kubectl import Kubectl
from ..stores.options import parse_stores
from . import pod_job, storage
from .saved_namespace import drop_key, withhold_key
from .site import KIT_KEY
from .storage import Options

_STORE = "vault_recovery_store"


def plan_takeover(
    saved: SavedNamespace, secret: Options, kit: Mapping[str, Any], request: Mapping[str, Any]
) -> tuple[Options, list[Options]]:
    """Return the options of vault_recovery_kit, and the CronJob's objects. Raises CustodesError.

    `kit` has the kit's variables. playbooks/tasks/take_over.yml describes the request.
    """
    pods, variables = request["kubernetes"], _update_variables(kit, request)
    secret, *cronjob = (_move(resource, saved, pods) for resource in (secret, *saved.cronjob))
    if key := request.get("store_credentials"):
        store = parse_stores(kit[_STORE], _STORE)[0]
        secret["stringData"] = drop_key(secret["stringData"], store)
        storage.for_agent(storage.merge(store, key), secret["stringData"])
    if request["ca_cert"] and "ca.pem" in secret["stringData"]:
        secret["stringData"]["ca.pem"] = read_certificates(Path(request["ca_cert"])).decode()
    if pods["statefulset"] != saved.statefulset:
        obstacle = "The saved Helm release belongs to another StatefulSet."
        saved = replace(saved, statefulset=pods["statefulset"], obstacle=obstacle, urls=request["urls"])
        saved = replace(saved, kit={**saved.kit, "url": saved.urls[0]})
    saved = replace(saved, namespace=pods["namespace"], context=pods.get("context", ""), cronjob=cronjob)
    private = {SECRET: withhold_key(secret, variables)}
    return {**saved.kit, "variables": variables, "namespace": saved, "private_files": private}, [secret, *cronjob]


def _update_variables(kit: Mapping[str, Any], request: Mapping[str, Any]) -> Options:
    variables = dict(kit)
    for name in ("kubernetes", "ca_cert", "tls_server_name"):
        if request[name]:
            variables[f"vault_recovery_{name}"] = request[name]
    if key := request.get("kit_store_credentials" if kit.get(KIT_KEY) else "store_credentials"):
        for name in (_STORE, "vault_protect_store"):
            first, *others = parse_stores(kit[name], name)
            variables[name] = [storage.merge(first, key), *others]
        if kit.get(KIT_KEY):
            variables[KIT_KEY] = key
    return variables


def _move(resource: Options, saved: SavedNamespace, pods: Mapping[str, str]) -> Options:
    """Return a copy of an object of the CronJob that fits the recovered pods."""
    moved = deepcopy(resource)
    if moved["metadata"]["namespace"] == saved.namespace:
        moved["metadata"]["namespace"] = pods["namespace"]
    if config := moved.get("data", {}).get("snapshot.json"):
        old = rf"//{re.escape(saved.statefulset)}(-active|-internal|)\.{re.escape(saved.namespace)}\.svc"
        moved["data"]["snapshot.json"] = re.sub(old, rf"//{pods['statefulset']}\1.{pods['namespace']}.svc", config)
    return moved


def start_backups(objects: list[Options], request: Mapping[str, Any]) -> str:
    """Apply the CronJob, and return the snapshot that its first Job has stored. Raises CustodesError."""
    pods = request["kubernetes"]
    kubectl = Kubectl(
        objects[0]["metadata"]["namespace"], pods.get("kubeconfig"), pods.get("context"), role="vault-snapshot"
    )
    note = {"format": restore_note.FORMAT, **request["note"], "restored_at": int(time.time())}
    pod_job.apply(kubectl, add_note(objects, note))
    return pod_job.run_job(kubectl)


def add_note(objects: list[Options], note: Options) -> list[Options]:
    """Return the objects with the note of the restore beside the configuration, so that no Job flags the restore."""
    objects, file = deepcopy(objects), Path(restore_note.NOTE_FILE).name
    config = next(one for one in objects if "snapshot.json" in one.get("data", {}))
    config["data"][file] = json.dumps(note)
    # The ConfigMap is immutable, so it needs a new name.
    revision = hashlib.sha256(json.dumps(config).encode()).hexdigest()[:10]
    old, new = config["metadata"]["name"], f"{pod_job.NAME}-{revision}"
    config["metadata"]["name"] = new
    cronjob = next(one for one in objects if one["kind"] == "CronJob")
    for volume in cronjob["spec"]["jobTemplate"]["spec"]["template"]["spec"]["volumes"]:
        if volume.get("configMap", {}).get("name") == old:
            volume["configMap"]["name"] = new
        if volume["name"] == "config":
            volume["configMap"]["items"].append({"key": file, "path": file})
    return objects
