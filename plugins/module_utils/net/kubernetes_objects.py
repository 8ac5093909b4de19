# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read Kubernetes objects, whether kubectl or `kubernetes_api` fetched them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

Object = dict[str, Any]

CANNOT_START = (
    "ErrImagePull",
    "ImagePullBackOff",
    "ErrImageNeverPull",
    "InvalidImageName",
    "CreateContainerConfigError",
)
"""The reasons of a waiting container that need an operator."""


def get_field(value: Any, *keys: str) -> Any:
    """Return a nested field, or None. The API server omits empty fields, and a controller adds the status later."""
    for key in keys:
        value = (value or {}).get(key)
    return value


def name_object(resource: Any) -> str:
    """Return an object as KIND/NAME."""
    return f"{resource.get('kind')}/{get_field(resource, 'metadata', 'name')}"


def get_condition(resource: Any, kind: str) -> Any:
    """Return a status condition, or an empty dictionary."""
    return next((item for item in get_field(resource, "status", "conditions") or [] if item.get("type") == kind), {})


def get_phase(pod: Any) -> str:
    """Return the phase of a pod, Terminating if it is being deleted, or an empty string if it has no status."""
    return "Terminating" if get_field(pod, "metadata", "deletionTimestamp") else get_field(pod, "status", "phase") or ""


def get_container_state(pod: Mapping[str, Any], name: str) -> Object:
    """Return the first container's state of this name, such as ``waiting``, or an empty dictionary."""
    statuses = pod.get("status", {}).get("containerStatuses", ())
    return next((one["state"][name] for one in statuses if name in one["state"]), {})


def describe_state(state: Mapping[str, Any]) -> str:
    """Return the reason and the message of a state, a condition or an event."""
    return ": ".join(state[key] for key in ("reason", "message") if state.get(key))
