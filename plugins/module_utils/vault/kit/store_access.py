# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide with which stores and keys the playbooks of a kit read, because a copy of a kit can outlive its key.

The first bucket gets the key in vault_store_credentials, or else that in vault_store, or else the kit's. No key is
saved. A store in vault_recovery_store is used as it is.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ...base.errors import ConfigError, StoreError
from ...base.hiding.secret_values import clean_secrets
from ...report.model import Note
from ..catalog.copies import isolate_store
from ..stores import open_store
from ..stores.base import get_type
from ..stores.credentials import CREDENTIALS, QUESTIONS, is_refusal
from ..stores.identity import has_same_bucket
from ..stores.options import get_options, lend_key, lend_options
from ..stores.spec import PROBE, StoreSpec
from .stores import drop_backup_options

Options = dict[str, Any]
VARIABLE = "vault_store_credentials"


@dataclass(repr=False)
class StoreAccess:
    """The choice of one run.

    Attributes:
        credentials: the variable vault_store_credentials: a dictionary, ``ask``, ``role`` or None.
        is_required: False if the playbook can do without the store. A refusal then neither prompts nor fails.
        ask: returns the hidden answer to a question, or None without a terminal.
    """

    credentials: object
    is_required: bool
    environ: Mapping[str, str]
    ask: Callable[[str], str | None]
    report: Callable[[Note], None]
    _replacements: dict[tuple[object, ...], Options] = field(default_factory=dict)
    _refusals: list[str] = field(default_factory=list)

    def choose(self, in_kit: Sequence[StoreSpec], given: Sequence[StoreSpec]) -> list[StoreSpec]:
        """Return the stores of the snapshots. `given` is vault_store. Raises ConfigError and StoreError."""
        stores = [self._complete(store, in_kit) for store in given] or list(in_kit)
        buckets = [store for store in stores if store.get("type") in QUESTIONS]
        if buckets and self.credentials:
            self._replacements[_identify_key(buckets[0])] = self._read_given_key(buckets[0])
        chosen = self.renew(stores)
        # A directory of the nodes is no alternative, unless the controller has it too.
        has_directory = any(os.path.isdir(store.get("path") or "") for store in stores)
        are_all_refused = bool(buckets) and len(self._refusals) == len(buckets)
        if self.is_required and are_all_refused and not has_directory:
            raise StoreError(f"{' '.join(self._refusals)} Nothing was changed. {_advise(buckets[0])}")
        return chosen

    def renew(self, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
        """Return the stores with keys that work, as far as there are any. Stores with one key share its successor."""
        return [self._renew(store) for store in stores]

    def _complete(self, given: StoreSpec, in_kit: Sequence[StoreSpec]) -> StoreSpec:
        """Return a store of vault_store with the options that the kit has for its bucket."""
        given = drop_backup_options(given)
        known = next((store for store in in_kit if has_same_bucket(given, store)), None)
        if known is None:
            # It may be a copy of the kit's store, such as a directory of the nodes.
            return StoreSpec(lend_key(in_kit)) | given
        if given.has_credentials or given.get("profile"):
            self._replacements[_identify_key(known)] = _get_key(given)
            known = _with_key(known, {})
        return StoreSpec(lend_options(known, given)).without(["prefix"]) | given

    def _read_given_key(self, store: StoreSpec) -> Options:
        if self.credentials == "role":
            return {}
        key = self._ask_key(store) if self.credentials == "ask" else self.credentials
        valid = set(CREDENTIALS) & set(get_options(store["type"]))
        if not (key and isinstance(key, Mapping) and set(key) <= valid):
            raise ConfigError(f"Cannot use {VARIABLE}: it gives no key. Nothing was changed. {_advise(store)}")
        return clean_secrets(key)

    def _renew(self, store: StoreSpec) -> StoreSpec:
        old_key = _identify_key(store)
        if old_key in self._replacements:
            store = _with_key(store, self._replacements[old_key])
        exported = find_exported_key(store, self.environ)
        has_alternative = self.is_required or exported is not None
        if not store.has_credentials or not has_alternative:
            return store
        refusal = _find_refusal(store)
        if not refusal:
            return store
        self.report(Note(refusal))
        if exported is not None and not _find_refusal(_with_key(store, exported)):
            # An exported key comes after the kit's, because it may be meant for the KMS.
            self.report(Note("This run uses the cloud credentials in the environment instead of the kit's key."))
            return self._replace_key(store, exported, old_key)
        problem = refusal
        while self.is_required and (typed := self._ask_key(store, problem)):
            problem = _find_refusal(_with_key(store, typed))
            if not problem:
                return self._replace_key(store, typed, old_key)
        self._refusals.append(refusal)
        return store

    def _replace_key(self, store: StoreSpec, key: Options, old_key: tuple[object, ...]) -> StoreSpec:
        self._replacements[old_key] = key
        return _with_key(store, key)

    def _ask_key(self, store: StoreSpec, reason: str = "") -> Options:
        key: Options = {}
        bucket = store.identity.bucket
        for name in QUESTIONS[store["type"]]:
            question = f"Enter the {name} for the bucket {bucket}, or nothing to skip it"
            key[name] = (self.ask(f"{reason}\n{question}" if reason and not key else question) or "").strip()
            if not key[name]:
                return {}
        return clean_secrets(key)


def find_exported_key(store: StoreSpec, environ: Mapping[str, str]) -> Options | None:
    """Return the options with which a store uses the key in the environment, or None if that has no key."""
    for variable, option in get_type(store.get("type")).key_variables.items():
        if environ.get(variable):
            return {option: environ[variable]} if option else {}
    return None


def _identify_key(store: StoreSpec) -> tuple[object, ...]:
    return store.identity.server, *map(store.get, ("type", "profile", *CREDENTIALS))


def _get_key(store: StoreSpec) -> Options:
    return {name: store[name] for name in ("profile", *CREDENTIALS) if name in store}


def _with_key(store: StoreSpec, key: Options) -> StoreSpec:
    return store.without(("profile", *CREDENTIALS)) | key


def _find_refusal(store: StoreSpec) -> str:
    """Return the error if the store refuses its key. The playbook reports any other problem when it reads the store."""
    try:
        opened = open_store(store | PROBE)
        with isolate_store(opened):
            opened.list_snapshots()
    except StoreError as error:
        return str(error) if is_refusal(error) else ""
    return ""


def _advise(store: StoreSpec) -> str:
    fields = ", ".join(f"{name}: ..." for name in QUESTIONS[store["type"]])
    return f"Enter a valid key on a terminal, or set {VARIABLE} to {{{fields}}} in a file, and add -e @FILE."
