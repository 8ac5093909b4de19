# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a request means a path on this host, or a snapshot in a store.

A word such as ``backup.snap`` can mean both. A local file or directory with that name is the request's namesake.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence

from ...base.errors import CustodesError, StoreError
from ...report.model import Note, Remark
from ..snapshot.names import is_in_date_folder, is_snapshot_name
from ..stores import open_store
from ..stores.options import Resolve, is_url, lend_key, locate_snapshot, parse_store
from ..stores.spec import StoreSpec
from .copies import list_copies
from .request import LATEST, Kind, Request


def read_request(text: str, resolve: Resolve = None, *, has_store: bool) -> Request:
    """Return the request for a text that is not a URL. No store is read.

    Args:
        resolve: makes a path on this host absolute. Without it, no namesake is considered.
        has_store: a name is in the store, unless it has a namesake in a date folder.
    """
    request = Request.parse(text)
    if request.is_keyword or not text:
        return request
    if _has_directory(text) or not has_store:
        return Request.at_path(resolve(text) if resolve else text)
    namesake = find_namesake(text, resolve)
    if namesake and is_in_date_folder(text):
        return Request.at_path(namesake)
    return request


def find_namesake(text: str, resolve: Resolve) -> str:
    """Return the existing path that a text names, if the text could also be a request to a store. Otherwise ""."""
    if not (text and resolve) or _has_directory(text) or Request.parse(text).is_keyword:
        return ""
    path = resolve(text)
    return path if os.path.lexists(path) else ""


def _has_directory(text: str) -> bool:
    return "/" in text and not is_in_date_folder(text)


def settle_namesake(
    request: Request, namesake: str, stores: Sequence[StoreSpec], report: Callable[[Remark], None]
) -> Request:
    """Return the namesake if no store has the requested name, and otherwise the request. Report the choice."""
    if not namesake:
        return request
    if request.is_path:
        report(Note(f"This run uses the local {namesake}. For a stored snapshot with that name, give its URL."))
        return request
    if request.kind is Kind.NAME and not _may_be_stored(request.text, stores):
        report(Note(f"This run uses the local {namesake}, because no store has '{request.text}'."))
        return Request.at_path(namesake)
    choice = f"This run uses '{request.text}' from the store, and not the local {namesake}."
    report(Note(f"{choice} To use that, give its path."))
    return request


def _may_be_stored(name: str, stores: Sequence[StoreSpec]) -> bool:
    """An outage of a store must not change which data is restored, so an unreadable store may have any name."""
    if not stores:
        return False
    try:
        copies, unreachable = list_copies([open_store(store) for store in stores], name, {})
    except CustodesError:
        return True
    return bool(unreachable) or any(copy.entry.name == name for copy in copies)


def find_source(
    text: str,
    name: str,
    known: Sequence[StoreSpec],
    resolve: Resolve = None,
    report: Callable[[Remark], None] = lambda _remark: None,
) -> tuple[list[StoreSpec], str]:
    """Return the stores to search and the snapshot's name there. Only a URL or a path brings its own store.

    Args:
        text: the value of the variable `name`.
        known: the configured stores.
        resolve: makes a path on this host absolute. Without it, a path must be absolute, and need not exist here.

    Raises:
        StoreError: the URL is invalid, or the path does not exist.
    """
    if is_url(text):
        store, snapshot = locate_snapshot(text, name, known)
        if store["type"] != "filesystem":
            return [StoreSpec(store)], snapshot
        text = parse_store(text, name)["path"]
    if resolve:
        request = read_request(text, resolve, has_store=True)
        request = settle_namesake(request, find_namesake(text, resolve), known, report)
    else:
        request = _read_for_other_host(text)
    if not request.is_path:
        return list(known), text
    if resolve and not os.path.exists(request.text):
        raise StoreError(f"Cannot use {name}: {request.text} is not a directory that you can open, and not a file.")
    directory, snapshot = os.path.split(request.text) if request.kind is Kind.FILE else (request.text, LATEST)
    # The known stores may have the keys that decrypt and authenticate the directory.
    place = StoreSpec.of_directory(directory)
    return [place.find_in(known) or place | lend_key(known)], snapshot


def _read_for_other_host(text: str) -> Request:
    is_absolute = "/" in text and text.startswith(("/", "~"))
    if not is_absolute:
        return Request.parse(text)
    return Request(Kind.FILE if is_snapshot_name(text) else Kind.DIRECTORY, text)
