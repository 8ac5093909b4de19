# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test whether an agent could take a backup now, also on a node that does not lead. Nothing is stored."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from ...base.errors import CustodesError, StoreError
from ...net.deadline import run_within
from ...vault_api.login import auth
from ...vault_api.login.refusals import find_token_refusal
from ..stores.credentials import explain_to_agent
from ..stores.s3_encryption import check_upload
from .settings import Destination, Settings

_SECONDS = 20
"""The time for the login, and for each store."""


def check_login(settings: Settings) -> None:
    """Log in and out. Raises CustodesError."""
    with auth.session(settings.connection, settings.vault) as client:
        if client.owns_token and (refusal := find_token_refusal([client], is_new=True)):
            raise refusal


def iter_problems(settings: Settings, *, logs_in: bool) -> Iterator[str]:
    """Yield a sentence for the login, and for each required store, that would fail a backup.

    Args:
        logs_in: false in a standby site, whose servers may be stopped.
    """
    if logs_in and (problem := _attempt(partial(check_login, settings))):
        yield f"Its login fails: {problem}"
    for destination in settings.destinations:
        if destination.required and (problem := _attempt(partial(_check_store, destination))):
            yield f"It cannot use {destination.store.label}: {problem}"


def _attempt(test: Callable[[], None]) -> str:
    try:
        delay = run_within(test, _SECONDS)
    except (CustodesError, OSError) as error:
        return explain_to_agent(error)
    return f"{delay}." if delay else ""


def _check_store(destination: Destination) -> None:
    """Google Cloud Storage and Azure have no upload that can be aborted, so they are only listed."""
    # The wrappers of a store pass its members on.
    store: Any = destination.store
    kind = destination.options["type"]
    store.list_snapshots()
    if kind == "s3":
        check_upload(store.options, store.prefix)
    elif kind == "filesystem" and os.path.isdir(store.label) and not os.access(store.label, os.W_OK):
        raise StoreError("The agent may not write to that directory.")
