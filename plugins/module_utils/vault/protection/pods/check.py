# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the CronJob of recovered pods like the agent of a host: it needs its schedule and its login."""

from __future__ import annotations

import re
from collections.abc import Mapping

from ....base.errors import KubectlError, ProtectionError
from ....net.kubectl import Kubectl
from ....net.kubernetes_objects import get_field
from ...kit.namespace import SavedNamespace
from . import job
from .manifest import NAME, read_deployed
from .target import open_kubectl


def check_cronjob(pods: Mapping[str, str], saved: SavedNamespace | None) -> tuple[bool | None, str]:
    """Return whether the pods have backups, or None if that is not known, and the next step."""
    namespace = pods["namespace"]
    if saved and saved.namespace == namespace:
        namespace = saved.cronjob[-1]["metadata"]["namespace"]
    try:
        return _check(open_kubectl(pods, namespace), pods)
    except KubectlError as error:
        return None, f"Cannot check the CronJob. {error} Check that a new snapshot reaches the store."
    except ProtectionError as error:
        return False, f"{error} Fix that, and run protect_vault."


def _check(kubectl: Kubectl, pods: Mapping[str, str]) -> tuple[bool | None, str]:
    objects, subject = job.read_objects(kubectl), f"The CronJob {kubectl.namespace}/{NAME}"
    if not objects:
        return False, f"{subject} does not exist. Unless another job backs up this cluster, run protect_vault."
    url = str(get_field(read_deployed(objects).config, "vault", "url"))
    service = re.fullmatch(r"\w+://([\w-]+?)(?:-active|-internal)?(?:\.([\w-]+)(?:\.svc[\w.-]*)?)?:\d+/?", url)
    if not service or service.groups(kubectl.namespace) != (pods["statefulset"], pods["namespace"]):
        return None, f"{subject} does not use a Service of these pods. Check that a new snapshot reaches the store."
    if objects[0]["spec"].get("suspend"):
        return False, f"{subject} is suspended. Set its spec.suspend to false."
    job.run_agent(kubectl, ["snapshot", "--check-login"], r"(\S+) is valid", "has not confirmed its login")
    return True, ""
