# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables that set the same value, and the order in which each playbook reads them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

STORE, OBJECTIVE, KEY_SHARES, PRODUCT = "store", "objective", "key shares", "product"
USER, PASSWORD = "user", "password"
_RECOVERIES = ("recover_vault", "fail_over_vault", "fail_back_vault", "rebuild_vault", "replace_vault_node")
_READERS = ("prove_vault", "list_vault_snapshots", "dr_drill", "recover_vault_secrets", "diff_vault_snapshots")
_MONITORING = ("assess_monitoring", "deploy_monitoring")


class Order(NamedTuple):
    """These playbooks take the value from the first of the names that is set."""

    value: str
    playbooks: Sequence[str]
    names: Sequence[str]


ORDERS = (
    Order(STORE, (*_RECOVERIES, *_READERS), ("vault_recovery_store", "vault_store")),
    Order(STORE, ("assess_vault",), ("vault_store", "vault_recovery_store")),
    Order(STORE, ("deploy_vault_snapshots",), ("vault_snapshot_destinations", "vault_store")),
    Order(STORE, ("deploy_vault_restore_test",), ("vault_restore_test_stores", "vault_store")),
    Order(OBJECTIVE, (*_RECOVERIES, "recover_vault_quorum"), ("vault_recovery_rpo", "vault_rpo")),
    Order(OBJECTIVE, ("assess_vault", "dr_drill"), ("vault_rpo", "vault_recovery_rpo")),
    Order(KEY_SHARES, ("deploy_vault",), ("vault_server_unseal_keys", "vault_key_shares")),
    Order(PRODUCT, ("deploy_vault",), ("vault_server_product", "vault_product")),
    Order(USER, _MONITORING, ("monitoring_username", "monitoring_rules_username")),
    Order(PASSWORD, _MONITORING, ("monitoring_password", "monitoring_rules_password")),
)


def list_orders(playbook: str) -> dict[str, Sequence[str]]:
    """Return the names of each value that has several in this playbook."""
    return {order.value: order.names for order in ORDERS if playbook in order.playbooks}
