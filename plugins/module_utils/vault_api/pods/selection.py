# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the pods of a cluster from the user's variables."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ...base.errors import ConfigError

LONG, SHORT = VARIABLES = ("vault_recovery_kubernetes", "vault_kubernetes")
_OPTIONS = ("namespace", "statefulset", "kubeconfig", "context")
_NAME = r"[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?"


def select_pods(long: object, short: object = None) -> dict[str, Any]:
    """Return the connection option ``kubernetes``, or {}. Raises ConfigError.

    `short` replaces only the parts that it names, so the context in a kit stays.
    """
    options = {**parse_pods(long, LONG), **parse_pods(short, SHORT)}
    if options and "namespace" not in options:
        raise ConfigError(f"Cannot select the pods: the namespace is missing. Set {SHORT} to NAMESPACE/STATEFULSET.")
    return {"statefulset": "vault", **options} if options else {}


def parse_pods(value: object, variable: str) -> dict[str, str]:
    """Return the options that one variable sets. Raises ConfigError."""
    if not value:
        return {}
    if isinstance(value, Mapping):
        if unknown := ", ".join(str(name) for name in value if name not in _OPTIONS):
            raise ConfigError(f"Cannot use {variable}: it has {unknown}. Use only {', '.join(_OPTIONS)}.")
        return {name: str(item) for name, item in value.items() if item}
    match = re.fullmatch(rf"(?P<namespace>{_NAME})(?:/(?P<statefulset>{_NAME}))?", str(value).strip())
    if not match:
        raise ConfigError(
            f"Cannot use {variable}: {str(value)!r:.80} is not NAMESPACE/STATEFULSET, such as vault/vault. "
            "'kubectl get statefulsets --all-namespaces' lists both names."
        )
    return {name: item for name, item in match.groupdict().items() if item}
