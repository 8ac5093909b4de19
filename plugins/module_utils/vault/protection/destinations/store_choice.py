# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the stores of protect_vault with their credentials, and test them before an agent gets them.

The stores are those of vault_store, or else those of the last run. Each option of a store comes from the first of these
that has it: vault_store, vault_snapshot_destinations, the installed agents, the kit.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property, reduce

from ....base.errors import CustodesError, ProtectionError, StoreError
from ....base.hiding.secret_values import clean_secrets
from ....settings.declaration import Basis, Options
from ...assessment.cluster import read_present_keys
from ...kit.stores import POD_STORES, list_stores
from ...stores import open_store
from ...stores.base import get_type
from ...stores.credentials import CREDENTIALS, QUESTIONS, is_refusal
from ...stores.s3_encryption import open_for_tests
from ...stores.spec import StoreSpec
from ..for_kit.saved_agent import SavedAgent, lacks_writing_key, recall_kit_key
from ..observation import Cluster, Reader
from ..questions import Interview
from ..run import Run
from ..settings import RunSettings
from . import buckets, storage
from .bucket_setup import HOW_TO_GET

_CREDENTIALS = "vault_store_credentials"
_HIDDEN_FROM_SERVICE = r"/(home|root|tmp|var/tmp|run/user)(/|$)"


class StoreChoice:
    """The stores of one run, as the controller uses them. The methods raise CustodesError.

    Attributes:
        in_kit: the stores of the last run, without the kit's own key.
    """

    def __init__(self, run: Run, interview: Interview) -> None:
        self._run, self._interview = run, interview
        self.in_kit = self._list_in_kit()
        self._installed: list[StoreSpec] = []
        self._own: list[StoreSpec] = []
        self._added: list[StoreSpec] = []
        for host in run.agents:
            self._installed += host.describe_for_controller(host.agent.destinations)
            self._own += host.describe_for_controller(host.list_own_stores(host.agent))
            self._added += host.describe_for_controller(host.agent.added_stores)

    def _list_in_kit(self) -> list[StoreSpec]:
        kit = self._run.kit
        stores = list_stores(kit, POD_STORES) or list_stores(kit)
        if not self._run.installed_agents:
            stores = list(map(SavedAgent.from_kit(kit).complete, stores))
        return [store.without(CREDENTIALS) if recall_kit_key(kit, store) else store for store in stores]

    def list_earlier(self) -> list[StoreSpec]:
        """Return the stores of the kit, which has their CAs, and then of the agents, whose keys can write."""
        return self.in_kit + self._installed

    def connect(self) -> None:
        """Test the connection to each new S3 store, and find its CA. This asks for no secret."""
        for number, given in enumerate(self._wanted):
            if given["type"] == "s3" and not self._list_known(given):
                self._wanted[number] = self._connect(given, [*self._wanted, *self.in_kit])

    def find(self) -> list[StoreSpec]:
        """Return the stores with their keys, buckets first."""
        stores: list[StoreSpec] = []
        for given in self._wanted:
            known = self._list_known(given)
            store = reduce(StoreSpec.merge, [*known, given])
            if store.find_in(stores):
                continue
            has_given_key = bool(self._run.settings.stores) and given.has_credentials
            if not (store.is_directory or has_given_key):
                store = self._add_credentials(store, is_known=bool(known) or given.has_credentials)
            self._interview.secrets += store.key.values()
            stores.append(store)
        return sorted(stores, key=lambda store: store.is_directory)

    @cached_property
    def _wanted(self) -> list[StoreSpec]:
        stores = [StoreSpec(clean_secrets(store)) for store in self._find_wanted()]
        for store in stores:
            _check_place(store)
        return stores

    def _find_wanted(self) -> list[StoreSpec]:
        if stores := self._run.settings.stores or self._list_on_hosts() or self.in_kit:
            return stores
        if own := self._run.list_own_destinations():
            return list(map(storage.for_controller, own))
        answer = self._interview.require("vault_store", "Store for the snapshots, such as s3://BUCKET/PREFIX")
        return RunSettings.read(Basis({"vault_store": answer})).stores

    def _list_on_hosts(self) -> list[StoreSpec]:
        """Return the stores of the last vault_store in their order, or without one the user's own destinations."""
        stores = self._added + self._own
        if not (self._added and self.in_kit):
            return stores
        recalled = [found for store in self.in_kit if (found := store.find_in(stores))]
        return recalled + self._added

    def _list_known(self, given: StoreSpec) -> list[StoreSpec]:
        """Return the options that the other sources have for a store. The last ones win."""
        on_hosts = [store for stores in (self._installed, self._own) if (store := given.find_in(stores))]
        in_kit = given.find_in(self.in_kit)
        return [in_kit, *on_hosts] if in_kit else on_hosts

    def _connect(self, store: StoreSpec, others: Sequence[StoreSpec]) -> StoreSpec:
        """Return a new store with the CA of its server. A failure ends a run that would ask for a key."""

        def find_problem(ca_file: str) -> str:
            try:
                open_for_tests(store.merge({"ca_cert": ca_file}) if ca_file else store).connect()
            except StoreError as error:
                return str(error)
            return ""

        ca_file = store.get("ca_cert")
        if ca_file:
            problem = find_problem(ca_file)
        else:
            ca_file, problem = self._interview.find_ca(store.label, find_problem, others)
        has_answer = store.has_credentials or (self._run.settings.store_credentials or "ask") != "ask"
        if problem and not (has_answer or self._run.check_mode):
            raise ProtectionError(
                f"{problem} If only the nodes reach this store, and they have a role, add -e {_CREDENTIALS}=role."
            )
        if problem:
            self._run.say(problem)
        return store.merge({"ca_cert": ca_file}) if ca_file else store

    def _add_credentials(self, store: StoreSpec, *, is_known: bool) -> StoreSpec:
        answer = self._run.settings.store_credentials
        if answer == "role":
            return store.without(CREDENTIALS)
        if answer and answer != "ask":
            check_credentials(answer, store, f"{_CREDENTIALS} must be the word role or ask, or a dictionary")
            return store.merge(clean_secrets(answer))
        is_missing = not is_known or self._has_lost_key(store)
        if answer == "ask" or (is_missing and not self._run.check_mode):
            return self._ask_credentials(store)
        return store

    def _has_lost_key(self, store: StoreSpec) -> bool:
        """If the kit has a key of its own, only the hosts had the key that writes."""
        return not store.find_in(self._installed + self._own) and lacks_writing_key(self._run.kit, store)

    def _ask_credentials(self, store: StoreSpec) -> StoreSpec:
        names = QUESTIONS.get(store["type"], ())
        example = ", ".join(f"{name}: ..." for name in names)
        variable = f"{_CREDENTIALS} to {{{example}}}, or to the word role"
        answers = self._interview.ask_for(names, f"for {store.label}", "the nodes have their own role", variable)
        return store.without(CREDENTIALS).merge(clean_secrets(answers))

    def check(self, store: StoreSpec, kit_key: Options, cluster: Cluster, reader: Reader) -> StoreSpec:
        """Return a store with the options that its service needs."""
        if store.is_directory:
            _check_directory(store["path"])
            open_store(store)
            return store
        try:
            return self._check_bucket(store, kit_key, cluster, reader)
        except StoreError as error:
            if not is_refusal(error):
                raise
            raise ProtectionError(
                f"{error} {HOW_TO_GET} the policy of this key. To enter other credentials, add -e {_CREDENTIALS}=ask, "
                "or set that variable."
            ) from error

    def _check_bucket(self, store: StoreSpec, kit_key: Options, cluster: Cluster, reader: Reader) -> StoreSpec:
        def read_seal_key() -> str:
            keys = None
            with suppress(CustodesError):
                keys = reader.read(read_present_keys)
            return keys["key_id"] if keys else ""

        if store["type"] == "s3":
            seal_key = cluster.seal_options.get("kms_key_id", "?") if cluster.seal_type == "awskms" else ""
            in_use = [one for one in self._installed + self._own if store.find_in([one])]
            # A plan without a key would only note that it cannot read the bucket.
            is_blind = self._run.check_mode and not (store.has_credentials or kit_key)
            report = (lambda _note: None) if is_blind else self._run.report
            store = buckets.prepare_bucket(store, seal_key, in_use, report, kit_key, read_seal_key)
        else:
            buckets.check_lock(store)
        opened = open_store(store)
        if store.has_credentials:
            opened.list_snapshots()
        return store


def _check_place(store: StoreSpec) -> None:
    """Raise the error of `open_store` for an unknown type or a missing place, before a question names the store."""
    required = get_type(store.get("type")).required_options
    if not (required and all(map(store.get, required))):
        open_store(store)


def _check_directory(path: str) -> None:
    if not os.path.isabs(path) or re.match(_HIDDEN_FROM_SERVICE, path):
        raise ProtectionError(
            f"Cannot use {path} as a store: it is a directory on the nodes, and must be an absolute path "
            "outside of /home, /root, /tmp and /var/tmp, which the agent cannot see. Use a path such as /mnt/backups."
        )


def check_credentials(value: object, store: StoreSpec, requirement: str) -> None:
    """Raise ProtectionError unless a variable's value is a key. `requirement` begins the message."""
    if not (isinstance(value, Mapping) and set(value) <= set(CREDENTIALS)):
        raise ProtectionError(f"{requirement} with {' and '.join(QUESTIONS.get(store['type'], ()))}.")
