# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""End the access of earlier kits, after the kit and the agents have their new keys. Each run continues that work."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...base.errors import StoreError
from ...base.times import parse_exact_time
from ...report.model import Fix, Note, OpenPoint, Remark
from ...settings.declaration import Options
from ...vault_api.client import VaultClient
from ...vault_api.login import approle
from ...vault_api.nodes.operator import find_missing_permissions
from ...vault_api.own_objects import AUTH_MOUNT, RECOVERY, SNAPSHOT, get_role_path
from ..kit.stores import list_stores
from ..stores import open_store
from ..stores.credentials import is_refusal
from ..stores.spec import StoreSpec
from . import access
from .destinations import store_key
from .for_kit.saved_agent import KIT_KEY
from .run import Run

EXPOSED_KEYS = "vault_protect_exposed_keys"
"""The kit's variable with the stores' keys that a lost kit has, until they are revoked. Each item is {label: key}."""


@dataclass(frozen=True, repr=False)
class Retirement:
    """The last step of a run.

    Attributes:
        logins: those of the kit, by name.
        is_changing: a change of the keys has begun in this run or in an earlier one, and has not ended.
        obstacle: why an agent may lack its new keys, or "".
    """

    logins: dict[str, access.Login] = field(default_factory=dict)
    is_changing: bool = False
    obstacle: str = ""

    def update_kit(self, kit: Mapping[str, Any], states: Sequence[str], now: float) -> tuple[Options, list[Remark]]:
        """Return the kit's variables with the end of the old log_key, and the open points.

        `states` is the result of `try_exposed_keys`.
        """
        exposed, remarks = [], list[Remark]()
        for item, state in zip(kit.get(EXPOSED_KEYS, ()), states):
            if state:
                exposed.append(item)
                fix = Fix(f"Revoke it. If the new kit has it too, first run protect_vault with -e {KIT_KEY}=ask.")
                remarks.append(OpenPoint(f"The old kit's key for {next(iter(item))} {state}.", fix))
        variables = {name: value for name, value in {**kit, EXPOSED_KEYS: exposed}.items() if value}
        if self.is_changing and self.obstacle:
            text = f"The change of the keys has not ended, and the old log_key is still accepted: {self.obstacle}."
            fix = Fix("Fix that, and run protect_vault with the new password. It goes on without the option.")
            remarks.append(OpenPoint(text, fix))
        elif self.is_changing:
            variables = store_key.end_change(variables, now)
        return variables, remarks

    def destroy_logins(self, client: VaultClient) -> tuple[int, list[Remark]]:
        """Destroy the secret IDs that earlier kits have. Return their number, and what is left. Raises VaultError."""
        if missing := find_missing_permissions(client, access.RETIRE):
            rules = " ".join(access.format_rules(missing).splitlines())
            text = f"With this token, no run replaces the logins after {access.LOGIN_DAYS} days, or destroys old ones."
            return 0, [(OpenPoint if self.is_changing else Note)(text, Fix(f"Grant it these rules: {rules}"))]
        unused = list(self._iter_unused(client))
        for role, accessor in unused:
            path = f"{get_role_path(role)}/secret-id-accessor/destroy"
            client.request("POST", path, json={"secret_id_accessor": accessor})
        return len(unused), []

    def _iter_unused(self, client: VaultClient) -> Iterator[tuple[str, str]]:
        issued = {name: approle.list_secret_ids(client, AUTH_MOUNT, access.get_role(name)) for name in self.logins}
        labeled = [one for one in issued[RECOVERY].values() if approle.get_holder(one)]
        has_aged = any(access.is_aged(_get_issue_time(one)) for one in labeled)
        for name, login in self.logins.items():
            # No backup must fail for a routine. A CronJob has no other login than that of the kit.
            if self.obstacle and name != RECOVERY and (name == SNAPSHOT or not self.is_changing):
                continue
            role = access.get_role(name)
            own = approle.look_up_secret_id(client, AUTH_MOUNT, role, login["secret_id"])
            # A kit of release 2.0 in a safe learns no new login. It must still recover, until the keys are replaced.
            ends_unlabeled = self.is_changing or (has_aged and name != RECOVERY)
            # former_hosts.py judges a secret ID without a holder that a host may have.
            holders = [access.KIT_HOLDER, ""] if ends_unlabeled and name != access.SPARE else [access.KIT_HOLDER]
            for accessor, other in issued[name].items():
                # A newer one may be from a run that has not ended.
                if own and _get_issue_time(other) < _get_issue_time(own) and approle.get_holder(other) in holders:
                    yield role, accessor


def _get_issue_time(metadata: Mapping[str, Any]) -> float:
    return parse_exact_time(metadata.get("creation_time"))


def list_exposed_keys(run: Run) -> list[Options]:
    """Return the value of EXPOSED_KEYS."""
    exposed = list(run.kit.get(EXPOSED_KEYS, ()))
    if run.settings.replace_keys:
        for store in list_stores(run.kit) + list_stores(run.kit, "vault_escrow_stores"):
            if store.key and {store.label: store.key} not in exposed:
                exposed.append({store.label: store.key})
    return exposed


def try_exposed_keys(kit: Mapping[str, Any], stores: Sequence[StoreSpec]) -> list[str]:
    """Return the state of each item of a kit's EXPOSED_KEYS. It is "" if its store refuses it, or is no longer used."""
    by_label = {store.label: store for store in stores}
    keys = (next(iter(item.items())) for item in kit.get(EXPOSED_KEYS, ()))
    return [_describe_access(by_label[label].merge(key)) if label in by_label else "" for label, key in keys]


def _describe_access(store: StoreSpec) -> str:
    try:
        open_store(store.for_record()).list_snapshots()
    except StoreError as error:
        return "" if is_refusal(error) else "may still work, because the store has not answered"
    return "still works"
