# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Separate the secrets of a kit's variables from their other values, and join them again.

ansible-core 2.22 masks every value of an encrypted file in its output, so that file has only the secrets. The other
file refers to them. An inline encrypted value would not do, because Ansible evaluates its text as a template.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.hiding.redaction import find_inline_secrets
from ...logs.backends.audit_sources import KIT_VARIABLE as AUDIT_SHIPPING
from ..stores.spec import STORES_SPEC
from .yaml_text import Template

SECRETS = "vault_kit_secrets"
_STORE_OPTIONS = STORES_SPEC["stores"]["options"]
_PUBLIC = {
    # In a heartbeat, the url is the secret.
    *(name for name, rules in _STORE_OPTIONS.items() if not rules.get("no_log") and name not in ("url", "access_key")),
    *("auth_method", "mount_point", "namespace", "username", "token_path", "token_file"),
    *("aws_profile", "aws_iam_server_id", "cert_auth_public_key", "cert_auth_private_key"),
    *("proxy", "seal_options"),
    *(f"vault_recovery_{name}" for name in ("canaries", "dynamic_canaries", "rpo", "nodes", "namespace")),
    *(f"vault_recovery_{name}" for name in ("tls_server_name", "resolve", "kubernetes")),
    *("vault_recovery_clients", "vault_client_addr", "vault_client_ca_cert"),
    *("vault_protect_agent", "vault_protect_accepted_risks", "vault_protect_further_keys"),
}
"""The variables and the options that are not secret, with all that they contain. Any other value may be a secret."""
_PROXIES = {"proxy", "proxies", "agent_proxies"}
_KEY_IDS = ("access_key", "aws_access_key")
_GENERATED_ID_LENGTH = 20
"""The ID of an AWS key has this length. A shorter ID is a chosen user name, such as ``vault`` on a MinIO server."""
_REFERENCE = re.compile(rf"{{{{ {SECRETS}\['([\w.]+)'\] }}}}")
_OWN_KEY, _KIT_KEY = "__kit", "__key"


def keep_password(password: str, key: str = "") -> dict[str, str]:
    """Return the entries of SECRETS with which a run inside the kit updates it. Ansible shows no plugin its password.

    As plain text, Ansible would mask the password wherever it occurs in a message, and so reveal a simple one.
    """
    return {_OWN_KEY: password.encode().hex(), **({_KIT_KEY: key} if key else {})}


def recall_password(secrets: Mapping[str, Any]) -> str:
    """Return the password with which the kit was last written, or ""."""
    return bytes.fromhex(secrets.get(_OWN_KEY, "")).decode()


def recall_key(secrets: Mapping[str, Any]) -> str:
    """Return the kit key. A kit from before 3.0.0 has none."""
    return str(secrets.get(_KIT_KEY, ""))


def is_secret(path: Sequence[str], value: object) -> bool:
    """Return whether a scalar must be encrypted. `path` has the name of its variable, and the keys below it."""
    if isinstance(value, bool):
        return False
    if path[0] == AUDIT_SHIPPING:
        return path[-1] in ("password", "token") or bool(find_inline_secrets(str(value)))
    if path[-1] in _KEY_IDS:
        return len(str(value)) >= _GENERATED_ID_LENGTH
    if path[-1] in ("vault_failover_command", "vault_certificate_command"):
        # Only the command's own program knows which of its arguments are secrets.
        return len(str(value).split()) > 1
    if not _PUBLIC.isdisjoint(path):
        return bool(find_inline_secrets(str(value), "" if _PROXIES.isdisjoint(path) else "proxy"))
    is_setting = len(path) == 1 and path[0].startswith("vault_recovery_")
    if is_setting:
        return bool(find_inline_secrets(str(value), path[0]))
    return True


def split(variables: Mapping[str, Any]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the variables with a reference in place of each secret, and the secrets by the name in that reference."""
    secrets: dict[str, Any] = {}

    def hide(value: Any, path: tuple[str, ...]) -> Any:
        if isinstance(value, Mapping):
            return {name: hide(item, (*path, name)) for name, item in value.items()}
        if isinstance(value, list):
            return [hide(item, (*path, str(number))) for number, item in enumerate(value)]
        if isinstance(value, Template) or not is_secret(path, value):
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
