# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the variables of ours that a run does not use, such as one that loses against its synonym."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from ansible.errors import AnsibleError

from ...filter.controller_path import controller_path
from ...module_utils.base.durations import parse_duration
from ...module_utils.base.errors import CustodesError
from ...module_utils.settings import synonyms
from ...module_utils.vault.stores.identity import Identity
from ...module_utils.vault.stores.spec import read_stores
from ...module_utils.vault_api.login.key_shares import find_key_shares
from .variables import get_variable

Variables = Mapping[str, Any]
_OTHER_STORES = "vault_recovery_other_stores"
_SNAPSHOT = "vault_recovery_snapshot"


def iter_conflicts(playbook: str, variables: Variables) -> Iterator[str]:
    """Yield a message for each variable of a host that loses against a synonym with another value."""
    for value, order in synonyms.list_orders(playbook).items():
        names = _list_defined(order, variables)
        if len(names) < 2:
            continue
        found = {name: parsed for name in names if (parsed := _read(value, name, variables))}
        winner, *losers = list(found) or [""]
        # The recovery reads these in addition to either variable.
        added = _read(value, _OTHER_STORES, variables) if value == synonyms.STORE else set()
        for loser in losers:
            if found[loser] - added != found[winner] - added:
                yield _describe(playbook, value, {winner: found[winner], loser: found[loser]})


def iter_unused(playbook: str, controller: Variables, of_hosts: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the name and a message for each choice of the data that has no effect. `of_hosts` has all hosts' names."""
    if playbook in ("recover_vault", "assess_vault"):
        for name in ("vault_recovery_store", _OTHER_STORES, _SNAPSHOT, "vault_recovery_rpo"):
            if name in of_hosts and name not in controller:
                yield name, f"{name} is set only for some hosts, so {playbook} ignores it. Set it for the group all."
    has_own_choice = any(f"vault_secrets_{name}" in controller for name in ("snapshot", "since", "to"))
    if playbook == "recover_vault_secrets" and _SNAPSHOT in controller and not has_own_choice:
        with suppress(AnsibleError):
            if get_variable(controller, _SNAPSHOT) not in (None, "", "latest"):
                advice = "Set vault_secrets_snapshot instead."
                yield _SNAPSHOT, f"With a live cluster, {playbook} ignores {_SNAPSHOT}. {advice}"


def explain_unread(playbook: str, store: Identity, variables: Variables) -> str:
    """Return why a playbook that recovers would not read this store, or ""."""
    added = _read(synonyms.STORE, _OTHER_STORES, variables) if playbook == "recover_vault" else set()
    for name in _list_defined(synonyms.list_orders(playbook)[synonyms.STORE], variables):
        stores = _read(synonyms.STORE, name, variables)
        if not stores:
            continue
        if name == "vault_store" or store in stores | added:
            return ""
        if name == "vault_recovery_store" and (common := _read(synonyms.STORE, "vault_store", variables)):
            return _describe("assess_vault", synonyms.STORE, {"vault_store": common, name: stores})
        return f"{playbook} would read {name} ({_name_stores(stores)}), and not {store.label}. Set both to one store."
    return ""


def _list_defined(names: Sequence[str], variables: Variables) -> list[str]:
    """In a kit, vault_store replaces the kit's stores for every playbook."""
    replaced = ["vault_store"] if "vault_kit_url" in variables else []
    return [name for name in names if name in variables and name not in replaced]


def _read(value: str, name: str, variables: Variables) -> set[Any]:
    """Return a variable in one spelling. It is empty if it is invalid, which only a playbook that needs it reports."""
    with suppress(AnsibleError, CustodesError, TypeError, ValueError):
        given = get_variable(variables, name)
        if given and value == synonyms.STORE:
            return {store.identity for store in read_stores(given, name, controller_path)}
        if given and value == synonyms.OBJECTIVE:
            return {parse_duration(given)}
        if given and value == synonyms.KEY_SHARES:
            return set(find_key_shares(given))
        if given and value == synonyms.PRODUCT:
            return {str(given).lower()}
    return set()


def _describe(playbook: str, value: str, pair: Mapping[str, set[Any]]) -> str:
    winner, loser = pair
    subjects = " and ".join(_name_variable(value, name, parsed) for name, parsed in pair.items())
    users = f"{playbook} uses {winner}"
    for order in synonyms.ORDERS:
        if order.names[0] == loser:
            users += f", but {order.playbooks[0]} uses {loser}"
    return f"{subjects} differ. {users}. Remove one of them, or give both the same value."


def _name_variable(value: str, name: str, parsed: set[Any]) -> str:
    if value == synonyms.STORE:
        return f"{name} ({_name_stores(parsed)})"
    return f"{name} ({max(parsed):.0f} s)" if value == synonyms.OBJECTIVE else name


def _name_stores(stores: set[Identity]) -> str:
    return ", ".join(sorted(store.label for store in stores))
