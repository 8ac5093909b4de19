# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Separate the secrets of a kit's variables from their other values, and join them again.

ansible-core 2.22 masks every value of an encrypted file in its output, so that file has only the secrets. The other
file refers to them. An inline encrypted value would not do, because Ansible evaluates its text as a template.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ..backup.recovery_kit import Template
from ..base.redaction import find_inline_secrets

SECRETS = "vault_kit_secrets"
_PUBLIC = {
    *("type", "path", "bucket", "container", "prefix", "endpoint_url", "region", "vault_region", "addressing_style"),
    *("server_side_encryption", "kms_key_id", "on_missing_protection", "object_lock_mode", "object_lock_days"),
    *("age_recipients", "retention", "profile", "auth_method", "mount_point", "namespace", "seal_options"),
    *(f"vault_recovery_{name}" for name in ("canaries", "dynamic_canaries", "rpo", "nodes", "namespace")),
    *(f"vault_recovery_{name}" for name in ("tls_server_name", "resolve", "kubernetes")),
    "vault_protect_agent",
}
"""The variables and the options that are not secret, with all that they contain. Any other value may be a secret."""
_REFERENCE = re.compile(rf"{{{{ {SECRETS}\['([\w.]+)'\] }}}}")
_OWN_KEY = "__kit"


def keep_password(password: str) -> dict[str, str]:
    """Return the entry of SECRETS with which a run inside the kit updates it. Ansible shows no plugin its password.

    As plain text, Ansible would mask the password wherever it occurs in a message, and so reveal a simple one.
    """
    return {_OWN_KEY: password.encode().hex()}


def recall_password(secrets: Mapping[str, Any]) -> str:
    """Return the password with which the kit was last written, or ""."""
    return bytes.fromhex(secrets.get(_OWN_KEY, "")).decode()


def split(variables: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the variables with a reference in place of each secret, and the secrets by the name in that reference."""
    secrets: dict[str, Any] = {}

    def hide(value: Any, path: tuple[str, ...]) -> Any:
        if isinstance(value, Mapping):
            return {name: hide(item, (*path, name)) for name, item in value.items()}
        if isinstance(value, list):
            return [hide(item, (*path, str(number))) for number, item in enumerate(value)]
        is_public = not _PUBLIC.isdisjoint(path) and not find_inline_secrets(str(value))
        if is_public or isinstance(value, (Template, bool)):
            return value
        name = re.sub(r"[^\w.]", "_", ".".join(path))
        while name in secrets:
            name += "_"
        secrets[name] = value
        return Template(f"{{{{ {SECRETS}['{name}'] }}}}")

    return hide(variables, ()), secrets


def join(value: Any, secrets: Mapping[str, Any]) -> Any:
    """Return the first result of `split` with the secrets in place of their references. Raises KeyError."""
    if isinstance(value, Mapping):
        return {name: join(item, secrets) for name, item in value.items()}
    if isinstance(value, list):
        return [join(item, secrets) for item in value]
    reference = _REFERENCE.fullmatch(value) if isinstance(value, str) else None
    return secrets[reference[1]] if reference else value
