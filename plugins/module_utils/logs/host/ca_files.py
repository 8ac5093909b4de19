# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bring the CA file of an output from the controller to the host."""

from __future__ import annotations

import os
import ssl
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from ...base.disk.files import read_regular
from ...base.errors import LogsError
from ...base.untrusted import MAX_BYTES
from ...formats.pem import decode_certificates, select_certificates
from ...net.tls import create_tls_context
from ..config.outputs import PRIMARY, SECONDARY

COPY_NAMES = {alias: f"custodes-ca-{alias}.pem" for alias in (PRIMARY, SECONDARY, "s3")}
"""By output, the name of the copy in the configuration directory."""


def read_certificates(outputs: Mapping[str, Any], resolve: Callable[[str], str]) -> dict[str, str]:
    """Return the certificates of each output whose CA file is on the controller, without any private key."""
    certificates = {}
    for alias, output in outputs.items():
        if not isinstance(output, Mapping) or not output.get("ca_file"):
            continue
        path = resolve(os.path.expanduser(str(output["ca_file"])))
        # The file may be on the host. Otherwise, the host reports it as missing.
        with suppress(OSError):
            content = read_regular(path, MAX_BYTES)
            certificates[alias] = select_certificates(decode_certificates(content))
    return certificates


def use_copies(params: Mapping[str, Any], root: str | None) -> dict[str, Any]:
    """Return the module's options with each copy's path in `ca_file`, and its content by path in `ca_copies`.

    `root` is None for a pod, whose files are not known. Raises LogsError.
    """
    offered = params.get("ca_certificates") or {}
    result = {**params, "ca_copies": {}}
    for alias, name in COPY_NAMES.items():
        if alias not in offered:
            continue
        named = str(params[alias].get("ca_file"))
        # The controller may have other certificates at the same path, such as its own system bundle.
        is_on_host = root is not None and os.path.isabs(named) and os.path.lexists(root.rstrip("/") + named)
        if is_on_host:
            continue
        if not _is_valid(offered[alias]):
            raise LogsError(
                f"Cannot use {named} on the controller: it has no valid certificates. Nothing was changed. "
                f"Correct the {alias} output's ca_file."
            )
        path = f"{params['config_directory']}/{name}"
        result[alias] = {**params[alias], "ca_file": path}
        result["ca_copies"][path] = offered[alias]
    return result


def _is_valid(pem: str) -> bool:
    try:
        create_tls_context(pem=pem)
    except ssl.SSLError:
        return False
    return bool(pem)
