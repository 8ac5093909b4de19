# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the revision of a Helm release for the kit, and find out what a recovery would install differently."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ....base.errors import CustodesError
from ....base.text import join_names
from ....net import helm
from ....net.kubectl import Kubectl
from ....net.kubernetes_objects import name_object
from ....settings.declaration import Options

_MAX_FIELDS = 8
_FLUX_LABELS = ".metadata.labels.helm.toolkit.fluxcd.io/"
"""Flux adds these to every release."""


def choose_revision(kubectl: Kubectl, revisions: Sequence[Options], parse: helm.Parse) -> tuple[Options, list[str]]:
    """Return the revision that is closest to the server's objects, and notes. Raises CustodesError."""
    newest = revisions[-1]
    if len(revisions) == 1:
        return newest, []
    # In a tie, the oldest wins, because Kubernetes may have refused an object of a later one.
    chosen = max(revisions, key=lambda revision: _rate(kubectl, parse(revision["manifest"])))
    note = (
        f"Revision {newest['version']} of the Helm release has the status {newest['info']['status']}, and may be "
        f"partly applied. The kit has revision {chosen['version']}, which is closest to the StatefulSet and the "
        "ConfigMaps in the cluster. Finish or roll back the upgrade, and run protect_vault again."
    )
    return chosen, [note]


def _rate(kubectl: Kubectl, objects: Sequence[Options]) -> int:
    """Return the number of fields that the cluster has, minus the number that it lacks."""
    server = [one for one in objects if one.get("kind") in ("StatefulSet", "ConfigMap")]
    wanted = _list_fields(server)
    live = _list_fields([kubectl.get(name_object(one), schema=dict) or {} for one in server])
    return len(wanted & live) - len(wanted - live)


def check_rendering(kubectl: Kubectl, name: str, release: Options, parse: helm.Parse) -> list[str]:
    """Return a note unless the chart and the values give the release's objects. It names no value."""
    if helm.is_wrapped(release["chart"]):
        return ["The release is from a rehearsal, and lacks a part of its chart. Run 'helm upgrade' with your chart."]
    try:
        rendered = parse(helm.render(kubectl, name, release["chart"], release.get("config") or {}))
    except CustodesError as error:
        return [f"Cannot check that the kit's chart and values give the objects of the release. {error}"]
    differences = _list_fields(rendered) ^ _list_fields(parse(release["manifest"]))
    paths = sorted({path for path, _value in differences if _FLUX_LABELS not in path})
    if not paths:
        return []
    shown = join_names(paths, _MAX_FIELDS)
    note = (
        f"The kit's chart and values differ from the installed release in {shown}. A recovery runs no post-renderer. "
        "If you use one, move its patches into the values, or deploy the server yourself before a recovery."
    )
    return [note]


def _list_fields(objects: Sequence[Options]) -> set[tuple[str, str]]:
    return {field for one in objects for field in _iter_fields(name_object(one), one)}


def _iter_fields(path: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, Mapping):
        for key, item in value.items():
            yield from _iter_fields(f"{path}.{key}", item)
    elif isinstance(value, list):
        for index, item in enumerate(value):
            # An inserted variable or volume must not shift all others.
            key = item.get("name", index) if isinstance(item, Mapping) else index
            yield from _iter_fields(f"{path}[{key}]", item)
    elif value is not None:
        yield path, str(value)
