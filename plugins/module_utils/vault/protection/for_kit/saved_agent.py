# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The agents' settings in the kit, because a disaster takes both the hosts and the user's inventory.

A takeover has no administrator's token, so the kit has the settings of the first agent, except for the ca_cert in
vault_snapshot_heartbeat, and a spare secret ID. vault_snapshot_bound_cidrs limits that ID, but
vault_snapshot_secret_id_ttl only if an earlier run has set it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from ....settings.declaration import Options
from ...kit.stores import list_stores
from ...stores.spec import StoreSpec

AGENT, HEARTBEAT = "vault_protect_agent", "vault_protect_heartbeat"
"""The variables of the kit. Only the second one has a secret."""
POD_HEARTBEAT = "vault_protect_heartbeat_url"
"""The variable of the kit that keeps the heartbeat of a CronJob, which no host remembers."""
KIT_KEY = "vault_kit_store_credentials"
"""The variable for the kit's own keys. The kit keeps that of the first store, so that no agent is ever given it."""
FURTHER_KEYS = "vault_protect_further_keys"
"""The labels of the further stores for which the kit has its own key, each with whether the agents have a key."""
FURTHER_CREDENTIALS = "further_store_credentials"
"""The field of a takeover's request with the agents' keys for those stores, by label."""
HEARTBEAT_CA = "vault_protect_heartbeat_ca"
"""The certificates that verify a heartbeat URL from the prompt."""
NO_HEARTBEAT = "vault_protect_skips_heartbeat"
"""True if the operator has left the question for a heartbeat empty, so that no run asks it again."""
_APART = {
    "vault_rpo": "vault_recovery_rpo",
    "vault_escrow_stores": "vault_escrow_stores",
    **{name: name for name in ("vault_failover_command", "vault_certificate_command")},
    **{name: name for name in ("vault_client_addr", "vault_client_ca_cert")},
}
"""The kit's variable for each setting that is `Kept.KIT_APART`."""


@dataclass(frozen=True)
class SavedAgent:
    """The content of AGENT. It has no credential.

    Attributes:
        variables: the settings that are `Kept.KIT`.
        config: those that are `Kept.KIT_ALWAYS`.
        stores: the options that only a backup uses, such as the retention, by the label of the store.
        has_key: whether the agent has credentials for the first store, instead of its host's role.
    """

    variables: Options = field(default_factory=dict)
    config: Options = field(default_factory=dict)
    stores: dict[str, Options] = field(default_factory=dict)
    has_key: bool = True

    @classmethod
    def from_kit(cls, kit: Mapping[str, Any]) -> SavedAgent:
        """Return the settings, which are empty for a kit without them."""
        saved = kit.get(AGENT, {})
        return cls(**{one.name: saved[one.name] for one in fields(cls) if one.name in saved})

    def complete(self, store: StoreSpec) -> StoreSpec:
        """Return a store of the kit as the agent has used it."""
        return store.merge(self.stores.get(store.label, {}))


def list_own_keys(kit: Mapping[str, Any]) -> list[StoreSpec]:
    """Return the stores of a kit whose key is not that of the agents."""
    stores = list_stores(kit)
    further = [store for store in stores[1:] if store.label in kit.get(FURTHER_KEYS, {})]
    return [*(stores[:1] if kit.get(KIT_KEY) else ()), *further]


def recall_kit_key(kit: Mapping[str, Any], store: StoreSpec) -> Options:
    """Return the kit's own key for a store, or {}."""
    saved = store.find_in(list_own_keys(kit))
    return saved.key if saved else {}


def lacks_writing_key(kit: Mapping[str, Any], store: StoreSpec) -> bool:
    """Return whether the agents write to a store with a key that the kit does not have."""
    has_key = kit.get(FURTHER_KEYS, {}).get(store.label, SavedAgent.from_kit(kit).has_key)
    return has_key and not store.has_credentials and bool(recall_kit_key(kit, store))


def read_variables(kit: Mapping[str, Any]) -> Options:
    """Return the variables of the earlier runs that a kit keeps."""
    saved = SavedAgent.from_kit(kit)
    apart = {variable: kit[name] for variable, name in _APART.items() if name in kit}
    return saved.variables | saved.config | apart
