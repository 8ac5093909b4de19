# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe the namespace of the snapshot CronJob, and ask whether protect_vault applies the CronJob there."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from ....base.errors import KubectlError, ProtectionError
from ....net.kubectl import Kubectl
from ....net.kubernetes_objects import get_field
from ....report.risks import Risk, confirm
from ....settings.declaration import Options
from ....settings.parsers import to_bool
from ...backup.objective import Deployed
from ...stores.spec import StoreSpec
from ..questions import Interview
from ..run import Run
from . import job, manifest
from .plan import MANIFEST

IMAGE = "vault_snapshot_kubernetes_image"


@dataclass(frozen=True, repr=False)
class Target:
    """The place of the CronJob.

    Attributes:
        place: the namespace and the context, for the user.
        applies: protect_vault applies the objects.
        variables: the merged ones, with the user's answers.
        deployed: the CronJob in the cluster, or else that of the manifest.
        service: the Service through which the CronJob reaches the server.
    """

    place: str = ""
    applies: bool = False
    variables: Options = field(default_factory=dict)
    deployed: Deployed = field(default_factory=Deployed)
    notes: Sequence[str] = ()
    service: str = ""
    risks: Sequence[Risk] = ()

    def iter_steps(self, *, runs_job: bool) -> Iterator[str]:
        """Yield the lines of the plan."""
        if self.applies:
            yield f"Apply the CronJob in {self.place}" + (", and test a change with one Job" if runs_job else "")
        elif self.place:
            yield f"Only write the CronJob's files. To apply them in {self.place}, set vault_protect_apply=true"


def open_kubectl(pods: Mapping[str, Any], namespace: object = "") -> Kubectl:
    """Return kubectl for a namespace, by default that of the server. `pods` is the option ``kubernetes``."""
    namespace = str(namespace or pods["namespace"])
    return Kubectl(namespace, pods.get("kubeconfig"), pods.get("context"), role="vault-snapshot")


def open_for_cronjob(run: Run) -> Kubectl:
    """Return kubectl for the namespace of the CronJob."""
    return open_kubectl(run.admin["kubernetes"], run.merge_cronjob().get("vault_snapshot_kubernetes_namespace"))


def choose_target(run: Run, interview: Interview, stores: Sequence[StoreSpec]) -> Target:
    """Return the facts and the user's answers. Raises CustodesError."""
    kubectl = open_for_cronjob(run)
    place = kubectl.describe_place()
    applies = _ask_to_apply(run, interview, place)
    stores = list(stores) + run.list_own_destinations()
    notes: list[str] = []
    risks = _check_chart_agent(kubectl, run.admin["kubernetes"], stores, notes)
    try:
        objects = job.read_objects(kubectl)
    except (KubectlError, ProtectionError) as error:
        if applies and not run.check_mode:
            raise
        # To write the files, the user needs no access to the CronJob.
        notes.append(f"Cannot read the installed CronJob. {error}")
        objects, applies = [], False
    deployed = manifest.read_deployed(objects)
    variables = run.merge_cronjob(manifest.read_variables(objects[0], deployed) if objects else {})
    if not deployed.config:
        path = variables.get("vault_snapshot_kubernetes_manifest") or MANIFEST
        deployed = manifest.read_deployed(run.read_manifest(path))
    if not variables.get(IMAGE) and any(store.needs_optional_packages for store in stores):
        question = "Image of the CronJob, with the packages for Google, Azure or age"
        # Without a terminal, only check mode goes on.
        variables[IMAGE] = interview.require(IMAGE, question) or IMAGE
    service = _choose_service(run, notes)
    return Target(place, applies, variables, deployed, notes, service, risks)


def _choose_service(run: Run, notes: list[str]) -> str:
    """Return the leader's Service if it can select a pod, which takes service_registration. Else that of all pods."""
    pods = run.admin["kubernetes"]
    kubectl, active = open_kubectl(pods), f"{pods['statefulset']}-active"
    host = urlsplit(run.admin["url"]).hostname or ""
    try:
        service = kubectl.get("service", active, schema=dict)
        pod = kubectl.get("pod", host.partition(".")[0], schema=dict)
    except KubectlError as error:
        notes.append(f"Cannot check that the Service {active} leads to a pod. {error}")
        return active
    selector = get_field(service, "spec", "selector") or {}
    labels = get_field(pod, "metadata", "labels") or {}
    # A standby has the leader's labels, with other values.
    can_select = service and selector.keys() <= labels.keys()
    return active if can_select else str(pods["statefulset"])


def _ask_to_apply(run: Run, interview: Interview, place: str) -> bool:
    if run.settings.apply is not None:
        return to_bool(run.settings.apply)
    if run.check_mode:
        return True
    offer = f"Apply the snapshot CronJob in {place}? With no, this only writes its files."
    return bool(confirm(partial(interview.ask, is_secret=False), offer))


def _check_chart_agent(
    kubectl: Kubectl, pods: Mapping[str, str], stores: Sequence[StoreSpec], notes: list[str]
) -> list[Risk]:
    """The snapshot agent of OpenBao's chart deletes every old object at its S3_URI."""
    kubectl = replace(kubectl, namespace=pods["namespace"])
    try:
        configmap = kubectl.get("configmap", f"{pods['statefulset']}-snapshot", schema=dict) or {}
    except KubectlError as error:
        notes.append(f"Cannot check whether the chart has a snapshot agent of its own. {error}")
        return []
    uri = configmap.get("data", {}).get("S3_URI", "").rstrip("/")
    shared = sorted({store.label for store in stores if uri and f"{store.label}/".startswith(f"{uri}/")})
    if not shared:
        return []
    text = f"The chart's own snapshot agent deletes old objects in {uri}, which includes {', '.join(shared)}."
    return [Risk("chart_agent_deletes_snapshots", text)]
