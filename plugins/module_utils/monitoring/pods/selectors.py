# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose labels for which a resource of the Prometheus Operator selects an object."""

from __future__ import annotations

from ...base.errors import AlertingError
from ...net.kubernetes_objects import Object
from ..prometheus.matchers import Labels


def choose_labels(owner: Object, prefix: str, namespace_labels: Labels, given: Labels) -> dict[str, str]:
    """Return `given` with the labels for a selector, such as ruleSelector for the prefix ``rule``.

    The object is in the owner's namespace. Raises AlertingError if the owner would ignore it.
    """
    name = f"The {owner['kind']} {owner['metadata']['name']}"
    selector = owner["spec"].get(f"{prefix}Selector")
    if selector is None:
        raise AlertingError(f"{name} has no {prefix}Selector, so it selects nothing. Set that field to {{}}.")
    if not _selects(owner["spec"].get(f"{prefix}NamespaceSelector") or {}, namespace_labels):
        raise AlertingError(f"{name} excludes its own namespace. Change its {prefix}NamespaceSelector.")
    labels = {}
    for expression in selector.get("matchExpressions", ()):
        if expression["operator"] in ("In", "Exists"):
            labels[expression["key"]] = (expression.get("values") or ["custodes"])[0]
    labels.update(selector.get("matchLabels", {}), **given)
    if not _selects(selector, labels):
        raise AlertingError(
            f"{name} does not select the labels {labels}. Change its {prefix}Selector, or "
            "monitoring_rules_kubernetes_labels."
        )
    return labels


def _selects(selector: Object, labels: Labels) -> bool:
    for expression in selector.get("matchExpressions", ()):
        value = labels.get(expression["key"])
        is_listed = value in (expression.get("values") or ())
        results = {"In": is_listed, "NotIn": not is_listed, "Exists": value is not None, "DoesNotExist": value is None}
        if not results[expression["operator"]]:
            return False
    return all(labels.get(name) == value for name, value in selector.get("matchLabels", {}).items())
