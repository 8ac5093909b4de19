# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the variables and the answers with which an action restores a snapshot on an isolated node."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Any

from ...module_utils.base.durations import parse_duration
from ...module_utils.base.hiding.secret_values import clean_secrets
from ...module_utils.vault.recovery.engine.settings import AGE_KEY, Settings
from ...module_utils.vault.sandbox.node_options import NodeOptions
from ..inputs.stores import read_given
from ..recovery.options import parse_settings
from ..recovery.stores import OTHER_STORES, STORE, add_stores
from ..terminal.prompts import ask

_RECOVERY = ("store", "other_stores", "age_identity", "snapshot_candidates", "seal", "auth", "namespace", "canaries")
"""The options of a recovery that decide which snapshot it restores, and how it verifies the result."""
VARIABLES = (
    *(f"vault_recovery_{name}" for name in _RECOVERY),
    *("vault_store", "vault_escrow_stores", "vault_secrets_node", "vault_key_shares", "vault_binary"),
)
_SEAL_SECRETS = {"current_key_id": "current_key", "address": "token"}
"""The secret that a kit lacks, by an option that only a static or a transit seal has."""


def read_recovery(variables: Mapping[str, Any]) -> Settings:
    """Return the settings of a recovery, which may lack a store. Raises CustodesError."""
    names = [*(f"vault_recovery_{name}" for name in _RECOVERY), "vault_protect_previous_auth"]
    settings = parse_settings({name: variables[name] for name in names if name in variables})
    first = variables.get(STORE) or read_given(variables.get("vault_store", []), "vault_store")
    escrow_stores = read_given(variables.get("vault_escrow_stores", []), "vault_escrow_stores")
    settings = replace(add_stores(settings, first, variables.get(OTHER_STORES)), escrow_stores=escrow_stores)
    if settings.store and any(store.lacks_age_identity for store in settings.list_escrow_stores(settings.stores)):
        return replace(settings, typed={AGE_KEY: ask("Private age key of the store", True)})
    return settings


def read_node(options: Mapping[str, Any]) -> NodeOptions:
    """Return the variable vault_secrets_node, which may lack a login."""
    names = {one.name for one in fields(NodeOptions)}
    node = NodeOptions(**{name: value for name, value in clean_secrets(options).items() if name in names and value})
    return replace(node, restore_timeout=parse_duration(node.restore_timeout))


def ask_seal_secret(node: NodeOptions) -> NodeOptions:
    """Return the options with the secret of a static or a transit seal."""
    missing = [secret for option, secret in _SEAL_SECRETS.items() if option in node.seal_options]
    if missing and not node.seal_credentials and missing[0] not in node.seal_options:
        answer = ask(f"{missing[0]} of the seal, which the kit lacks. Leave it empty to use only the escrow", True)
        return replace(node, seal_credentials={missing[0]: answer.strip()} if answer else {})
    return node
