# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the stores of protect_vault with their credentials, and test them before an agent gets them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import reduce
from typing import Any

from ..base.errors import ProtectionError, StoreError
from ..base.secret_values import clean_secrets
from ..stores import open_store
from ..stores.credentials import CREDENTIALS, QUESTIONS, drop_credentials, has_credentials, is_refusal
from ..stores.options import REQUIRED, parse_stores
from . import agents, buckets, storage
from .observation import Cluster
from .questions import Interview
from .saved_agent import SavedAgent
from .site import KIT_KEY, Site
from .storage import Options

_CREDENTIALS = "vault_store_credentials"


class StoreChoice:
    """The stores of one run. `kit` has the variables of the existing kit."""

    def __init__(self, site: Site, interview: Interview, kit: Mapping[str, Any]) -> None:
        self._site, self._interview, self._kit = site, interview, kit

    def find(self) -> list[Options]:
        """Return the stores as the controller uses them, buckets first. Raises CustodesError."""
        is_given = bool(self._site.settings.get("vault_store"))
        stores: list[Options] = []
        for given in map(clean_secrets, parse_stores(self._find_wanted(), "vault_store")):
            if not all(map(given.get, REQUIRED.get(given.get("type", ""), ("unknown type",)))):
                open_store(given)
            known = self._list_known(given)
            store = reduce(storage.merge, [*known, given])
            if storage.find_same(store, stores):
                continue
            has_own_credentials = has_credentials(given)
            if store["type"] != "filesystem" and not (is_given and has_own_credentials):
                store = self._add_credentials(store, is_known=bool(known) or has_own_credentials)
            self._interview.secrets += [store.get(name) for name in CREDENTIALS]
            stores.append(store)
        return sorted(stores, key=lambda store: store["type"] == "filesystem")

    def _find_wanted(self) -> Any:
        """Without vault_store, use the stores of the last run."""
        site = self._site
        last = [agents.resolve(host, store) for host in site.agents for store in agents.list_current_stores(host)]
        own = parse_stores(site.settings.get("vault_snapshot_destinations"), "vault_snapshot_destinations")
        return (
            site.settings.get("vault_store")
            or [*map(storage.for_controller, last)]
            or self._list_in_kit()
            or [*map(storage.for_controller, own)]
            or self._interview.require("vault_store", "Store for the snapshots, such as s3://BUCKET/PREFIX")
        )

    def _list_in_kit(self) -> list[Options]:
        kit = self._kit
        stores = parse_stores(kit.get("vault_protect_store") or kit.get("vault_recovery_store"), "the store of the kit")
        if self._site.is_in_kit and not self._site.has_installed_agent:
            stores = list(map(SavedAgent.from_kit(kit).complete, stores))
        return [drop_credentials(stores[0]), *stores[1:]] if kit.get(KIT_KEY) else stores

    def _list_known(self, given: Options) -> list[Options]:
        """Return the options that the kit, the agents and the user's variables have for a store. The last ones win."""
        hosts = self._site.agents
        installed = [agents.resolve(host, store) for host in hosts for store in agents.list_installed(host)]
        own = [agents.resolve(host, store) for host in hosts for store in agents.list_own_stores(host)]
        on_hosts = [storage.find_same(given, stores) for stores in (installed, own)]
        in_kit = storage.find_same(given, self._list_in_kit())
        if in_kit and self._kit.get(KIT_KEY) and not any(on_hosts) and not has_credentials(in_kit):
            # Nobody has the key that writes, so the user is asked for it.
            return []
        return [*([in_kit] if in_kit else []), *(storage.for_controller(store) for store in on_hosts if store)]

    def _add_credentials(self, store: Options, *, is_known: bool) -> Options:
        answer = self._site.settings.get(_CREDENTIALS)
        if answer == "role":
            return drop_credentials(store)
        if answer == "ask" or not (answer or is_known):
            return self._ask_credentials(store)
        if answer:
            _check_credentials(answer, store, f"{_CREDENTIALS} must be the word role or ask, or a dictionary")
        return storage.merge(store, clean_secrets(answer or {}))

    def _ask_credentials(self, store: Options) -> Options:
        names = QUESTIONS.get(store["type"], ())
        variable = f"{_CREDENTIALS} to {{{', '.join(f'{name}: ...' for name in names)}}}, or to the word role"
        subject = f"for {storage.get_label(store)}"
        answers = self._interview.ask_for(names, subject, "the nodes have their own role", variable)
        return {**drop_credentials(store), **clean_secrets(answers)}

    def check(self, store: Options, cluster: Cluster) -> Options:
        """Return a store with the options that its service needs. Raises CustodesError."""
        if store["type"] == "filesystem":
            storage.check_directory(store)
            open_store(store)
            return store
        try:
            return self._check_bucket(store, cluster)
        except StoreError as error:
            if not is_refusal(error):
                raise
            raise ProtectionError(
                f"{error} To enter other credentials, add -e {_CREDENTIALS}=ask, or set that variable."
            ) from error

    def _check_bucket(self, store: Options, cluster: Cluster) -> Options:
        if store["type"] == "s3":
            seal_key = cluster.seal_options.get("kms_key_id", "?") if cluster.seal_type == "awskms" else ""
            store = buckets.prepare_bucket(store, seal_key, self._list_in_use(store), self._site.say)
        else:
            buckets.check_lock(store)
        opened = open_store(store)
        if has_credentials(store):
            opened.list_snapshots()
        return store

    def _list_in_use(self, store: Options) -> list[Options]:
        return [
            storage.for_controller(agents.resolve(host, destination))
            for host in self._site.agents
            for destination in (*agents.list_installed(host), *agents.list_own_stores(host))
            if storage.find_same(store, [destination])
        ]

    def recall_kit_key(self, store: Options) -> Options:
        """Return the kit's own key if it belongs to this store, or {}."""
        is_first = storage.find_same(store, self._list_in_kit()[:1])
        return dict(self._kit.get(KIT_KEY) or {}) if is_first else {}

    def find_kit_key(self, stores: Sequence[Options]) -> Options:
        """Return the credentials with which the kit reads the first store, or {} for the agent's. Test them."""
        store, given = stores[0], self._site.settings.get(KIT_KEY)
        if store["type"] == "filesystem":
            return {}
        if given == "ask":
            names, subject = QUESTIONS[store["type"]], f"with which the kit reads {storage.get_label(store)}"
            given = self._interview.ask_for(names, subject, "the kit may have the agent's key", KIT_KEY)
        if given is None:
            given = self.recall_kit_key(store)
        if not given:
            return {}
        _check_credentials(given, store, f"{KIT_KEY} must be the word ask, or a dictionary")
        key = clean_secrets(given)
        self._interview.secrets += key.values()
        try:
            open_store(storage.merge(store, key)).list_snapshots()
        except StoreError as error:
            raise ProtectionError(f"{error} This is the kit's key. To enter another, add -e {KIT_KEY}=ask.") from error
        return key


def _check_credentials(value: object, store: Options, requirement: str) -> None:
    if not (isinstance(value, Mapping) and set(value) <= set(CREDENTIALS)):
        raise ProtectionError(f"{requirement} with {' and '.join(QUESTIONS.get(store['type'], ()))}.")
