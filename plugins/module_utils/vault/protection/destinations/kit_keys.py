# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the keys with which the kit reads the stores, and test each by reading what a recovery reads."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, cast

from ....base.errors import ProtectionError, S3Error, StoreError
from ....base.hiding.secret_values import clean_secrets
from ....settings.declaration import Options
from ...snapshot.names import ESCROW_FOLDER, KIT_FOLDER, SERVER_FILES_FOLDER
from ...stores import open_store
from ...stores.base import KIT_RECORD, MANIFEST_SUFFIX
from ...stores.credentials import QUESTIONS, is_refusal
from ...stores.s3_lock import PROBE
from ...stores.spec import StoreSpec
from ...stores.versions import VersionedStore
from ..for_kit.saved_agent import KIT_KEY, recall_kit_key
from ..questions import Interview
from ..run import Run
from .bucket_setup import HOW_TO_GET
from .exposure import WRITING_KIT_KEY
from .store_choice import check_credentials


def find_kit_keys(
    run: Run, interview: Interview, stores: Sequence[StoreSpec], known: Sequence[StoreSpec]
) -> list[Options]:
    """Return for each store the kit's own key, or {}. `known` are the stores of the last run. Raises CustodesError."""
    given = run.settings.kit_key
    # In a kit, Ansible has read this variable from the kit. It is then no answer for another store.
    if run.is_in_kit and given == run.kit.get(KIT_KEY):
        given = None
    listed = list(given) if isinstance(given, list) else [given] * (len(stores) if given == "ask" else 1)
    if len(listed) > len(stores) > 0:
        raise ProtectionError(f"{KIT_KEY} has more keys than there are stores. List one for each bucket.")
    may_ask = not run.check_mode and not run.has_accepted(WRITING_KIT_KEY, stores)
    keys: list[Options] = []
    for store, answer in zip(stores, listed + [None] * len(stores)):
        key = {} if store.is_directory else answer
        if key == "ask":
            key = _ask(interview, store, KIT_KEY)
        elif key is None:
            key = recall_kit_key(run.kit, store)
            # With a role on the nodes, a kit without a key is no risk, so the question comes only once.
            if may_ask and not key and (store.has_credentials or not store.find_in(known)):
                key = _ask(interview, store)
        if key:
            check_credentials(key, store, f"{KIT_KEY} must be the word ask, or for each bucket a dictionary")
        keys.append(clean_secrets(key or {}))
        interview.secrets += keys[-1].values()
    return keys


def _ask(interview: Interview, store: StoreSpec, variable: str = "") -> Options:
    names = QUESTIONS[store["type"]]
    parts = " and ".join(names) + (", with a space between them" if len(names) > 1 else "")
    otherwise = "you have none" if store.has_credentials else "your own login to the cloud works without Vault"
    question = f"Key for the kit that only reads {store.label} ({parts}). Leave it empty if {otherwise}"
    answer = interview.ask(question, variable) or ""
    values = answer.split(maxsplit=len(names) - 1)
    if 0 < len(values) < len(names):
        values.append(interview.ask(f"{names[-1]} of that key", variable) or "")
    return dict(zip(names, values))


def iter_read_problems(stores: Sequence[StoreSpec]) -> Iterator[str]:
    """Yield a message with its fix for each store that refuses a recovery's request with the key in its options."""
    for store in stores:
        try:
            if store.has_credentials:
                _read_like_a_recovery(store.for_record())
        except StoreError as error:
            yield (
                f"A recovery from the kit would fail, because its key cannot read {store.label}. {error} Give that "
                f"key the policy that {HOW_TO_GET}. To enter another key, add -e {KIT_KEY}=ask."
            )


def _read_like_a_recovery(options: StoreSpec) -> None:
    """Each kind of object may have its own KMS key. Before the first snapshot, the probe of the lock replaces it."""
    for place in (options, *map(options.in_folder, (ESCROW_FOLDER, KIT_FOLDER, SERVER_FILES_FOLDER))):
        # The wrappers of a store pass these members on.
        store: VersionedStore = cast(Any, open_store(place))
        names = [PROBE, KIT_RECORD + MANIFEST_SUFFIX] if place is options else []
        with _raise_only_refusals():
            for newest in store.list_snapshots()[:1]:
                names += [newest.name, newest.name + MANIFEST_SUFFIX]
        for name in names:
            with _raise_only_refusals():
                store.read_file(name, 0)
        with _raise_only_refusals():
            if names and place is options:
                _read_earlier_version(store, store.prefix + (names[-1] if len(names) > 2 else PROBE))


def _read_earlier_version(store: VersionedStore, key: str) -> None:
    """A thief can hide each current version. A read by the version's ID needs the same permissions without a theft."""
    with store.explain("read an earlier version"):
        if version := store.list_originals(key, "").get(key):
            with store.download_version(key, version) as chunks:
                next(chunks, b"")


@contextmanager
def _raise_only_refusals() -> Iterator[None]:
    """The assessment reports an object that is missing or archived, and a store that is unavailable."""
    try:
        yield
    except StoreError as error:
        is_archived = isinstance(error, S3Error) and error.code == "InvalidObjectState"
        if is_refusal(error) and not is_archived:
            raise
