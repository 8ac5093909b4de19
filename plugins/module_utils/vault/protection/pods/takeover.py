# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the CronJob and the kit follow a recovered cluster in Kubernetes, from the kit alone."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any

from ....settings.declaration import Options
from ....vault_api.connection import Connection
from ....vault_api.login.history import LoginHistory
from ....vault_api.own_objects import RECOVERY, SNAPSHOT
from ...backup import restore_note
from ...kit.content import read_certificates
from ...kit.namespace import SECRET, SavedNamespace
from ...kit.stores import POD_STORES, STORES, list_stores
from ...node.agent.jobs import SECRET_ID
from ..destinations.storage import name_secret
from ..for_kit.earlier_logins import Generation, find_generation, list_generations
from ..for_kit.kit_options import PREVIOUS
from ..for_kit.saved_agent import FURTHER_CREDENTIALS, KIT_KEY
from ..for_kit.saved_namespace import drop_key, withhold_key
from ..observation import LOGINS
from . import job
from .manifest import CONFIG_FILE, get_volumes, name_revision
from .target import open_kubectl


def plan_takeover(
    saved: SavedNamespace, secret: Options, kit: Mapping[str, Any], request: Mapping[str, Any]
) -> tuple[Options, list[Options]]:
    """Return the options of `write_kit`, and the CronJob's objects. Raises CustodesError.

    `kit` has the kit's variables. playbooks/tasks/take_over.yml describes the request.
    """
    pods, variables = request["kubernetes"], _update_variables(kit, request)
    secret, *cronjob = (_move(resource, saved, pods) for resource in (secret, *saved.cronjob))
    stores = list_stores(kit)
    keys = {stores[0].label: request.get("store_credentials"), **request.get(FURTHER_CREDENTIALS, {})}
    for store in stores:
        if key := keys.get(store.label):
            entries = {name_secret(store, option): value for option, value in key.items() if value}
            secret["stringData"] = drop_key(secret["stringData"], store) | entries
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
        for name in (STORES, POD_STORES):
            first, *further = list_stores(kit, name)
            variables[name] = [first.merge(key), *further]
        if kit.get(KIT_KEY):
            variables[KIT_KEY] = key
    return variables


def _move(resource: Options, saved: SavedNamespace, pods: Mapping[str, str]) -> Options:
    """Return a copy of an object of the CronJob that fits the recovered pods."""
    moved = deepcopy(resource)
    if moved["metadata"]["namespace"] == saved.namespace:
        moved["metadata"]["namespace"] = pods["namespace"]
    if config := moved.get("data", {}).get(CONFIG_FILE):
        old = rf"//{re.escape(saved.statefulset)}(-active|-internal|)\.{re.escape(saved.namespace)}\.svc"
        moved["data"][CONFIG_FILE] = re.sub(old, rf"//{pods['statefulset']}\1.{pods['namespace']}.svc", config)
    return moved


def find_restored_logins(kit: Mapping[str, Any], route: Options) -> Generation | None:
    """Return the earlier logins that the restored data knows, or None if it knows today's. Raises VaultError."""
    if not list_generations(kit):
        return None
    history = LoginHistory(kit[LOGINS[RECOVERY]], kit[PREVIOUS])
    with history.session(Connection.from_options(route)):
        return find_generation(kit, history.accepted)


def give_login(objects: list[Options], earlier: Generation) -> list[Options]:
    """Return the CronJob's objects with its earlier login. The kit keeps today's."""
    objects = deepcopy(objects)
    if SNAPSHOT in earlier.logins:
        objects[0]["stringData"][SECRET_ID] = earlier.logins[SNAPSHOT]["secret_id"]
    return objects


def start_backups(objects: list[Options], request: Mapping[str, Any]) -> str:
    """Apply the CronJob, and return the snapshot that its first Job has stored. Raises CustodesError."""
    kubectl = open_kubectl(request["kubernetes"], objects[0]["metadata"]["namespace"])
    note = {"format": restore_note.FORMAT, **request["note"], "restored_at": int(time.time())}
    job.apply(kubectl, add_note(objects, note))
    return job.run_job(kubectl)


def add_note(objects: list[Options], note: Options) -> list[Options]:
    """Return the objects with the note of the restore beside the configuration, so that no Job flags the restore."""
    objects, file = deepcopy(objects), Path(restore_note.NOTE_FILE).name
    config = next(one for one in objects if CONFIG_FILE in one.get("data", {}))
    config["data"][file] = json.dumps(note)
    # The ConfigMap is immutable, so it needs a new name.
    old, new = config["metadata"]["name"], name_revision(json.dumps(config))
    config["metadata"]["name"] = new
    cronjob = next(one for one in objects if one["kind"] == "CronJob")
    for volume in get_volumes(cronjob).values():
        if volume.get("configMap", {}).get("name") == old:
            volume["configMap"]["name"] = new
        if volume["name"] == "config":
            volume["configMap"]["items"].append({"key": file, "path": file})
    return objects
