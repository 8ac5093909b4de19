# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the ConfigMap with Fluent Bit's configuration for a DaemonSet. It is the same configuration as on hosts."""

from __future__ import annotations

import os
import re
import textwrap
from collections.abc import Mapping
from typing import Any

from ...base.disk.files import read_regular
from ...base.errors import LogsError
from ...base.untrusted import MAX_BYTES
from ..config import fluent_bit, listeners
from ..config.formats import PARSERS_FILE

NAME, NAMESPACE = "fluent-bit-config", "logging"
CONFIG_FILES = {"yaml": "fluent-bit.yaml", "classic": "fluent-bit.conf"}
ALL_INTERFACES = "0.0.0.0"  # noqa: S104  # Prometheus and the probes reach the pod from outside.


def pod_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options for a pod, which serves metrics on all addresses and uses the node name as its host label."""
    for number, spec in enumerate(options["inputs"]):
        if spec.get("type") in listeners.PORTS and not spec.get("listen"):
            raise LogsError(
                f"Input {number} does not set listen. No other pod can reach the default address, 127.0.0.1. Set "
                f"listen to {ALL_INTERFACES}, or to 127.0.0.1 for a pod in the host's network. Nothing was changed."
            )
    outputs = options["outputs"]
    labeled_outputs = {alias: {**output, "labels": _build_labels(output)} for alias, output in outputs.items()}
    listen = options.get("metrics_listen") or ALL_INTERFACES
    # A pod has no timer that would limit the size of compressed archives.
    local_file = {**options["local_file"], "is_plain": True}
    return {
        **options,
        "metrics_listen": listen,
        "hostname": "${NODE_NAME}",
        "outputs": labeled_outputs,
        "local_file": local_file,
    }


def _build_labels(output: Mapping[str, Any]) -> dict[str, str]:
    return {"host": "${NODE_NAME}", **(output.get("labels") or {})}


def render_config_map(options: Mapping[str, Any], config_format: str, namespace: str = NAMESPACE) -> str:
    """Return the manifest in YAML.

    Args:
        options: as for fluent_bit.build_sections().
        config_format: yaml or classic.

    Raises LogsError.
    """
    data = {CONFIG_FILES[config_format]: fluent_bit.render(options, config_format)}
    if config_format == "classic":
        data[PARSERS_FILE] = fluent_bit.render_parsers(options)
    for path, certificates in options.get("ca_copies", {}).items():
        data[os.path.basename(path)] = certificates
    if namespace != NAMESPACE:
        # Without quotes, a name such as 2024 is a number.
        namespace = f'"{namespace}"'
    lines = ["apiVersion: v1", "kind: ConfigMap", "metadata:", f"  name: {NAME}", f"  namespace: {namespace}", "data:"]
    for key, text in data.items():
        # The first line of a YAML block sets the indentation of all its lines.
        lines += [f"  {key}: |", *(f"    {line}".rstrip() for line in text.splitlines())]
    return "\n".join(lines) + "\n"


def read_manifest_config(path: str) -> str:
    """Return Fluent Bit's configuration in a file of `render_config_map`, or "" if there is none."""
    try:
        manifest = read_regular(path, MAX_BYTES).decode(errors="replace")
    except OSError:
        return ""
    names = "|".join(map(re.escape, CONFIG_FILES.values()))
    block = re.search(rf"(?m)^  (?:{names}): \|\n((?:    .*\n|\n)*)", manifest.replace("\r\n", "\n"))
    return textwrap.dedent(block[1]) if block else ""


def get_config(config_map: Mapping[str, Any]) -> str:
    """Return Fluent Bit's configuration in a ConfigMap, or "" if there is none."""
    data = config_map.get("data") or {}
    return next((str(data[name]) for name in CONFIG_FILES.values() if name in data), "")
