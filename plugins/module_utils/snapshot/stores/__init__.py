# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the snapshot store that the options of a destination describe."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ..errors import StoreError
from .base import Store
from .filesystem import FilesystemStore
from .options import BACKUP_OPTIONS, OPTIONS, REQUIRED
from .s3 import S3Store
from .s3_client import label_of

_PYTHON = {"str": str, "path": str, "int": int, "dict": dict}
"""Python types of the types in Ansible's argument specs."""
_TOGETHER = (("access_key", "secret_key"), ("object_lock_mode", "object_lock_days"))


def open_store(options: Mapping[str, Any]) -> Store:
    """Return the store that these options describe, without sending a request or writing a file.

    Args:
        options: ``type`` and the options of that type. An option that is None counts as not set.

    Returns:
        The store.

    Raises:
        StoreError: An option is unknown, missing or invalid, or boto3 is missing.
    """
    given = {name: value for name, value in options.items() if value is not None}
    kind = given.get("type")
    if kind not in OPTIONS:
        raise StoreError(f"A destination's type must be {' or '.join(sorted(OPTIONS))}, not {kind!r}.")
    ours = {name: value for name, value in given.items() if name not in BACKUP_OPTIONS}
    _check_names(kind, ours)
    if kind == "s3":
        _check_s3(ours)
        return S3Store(ours)
    if not os.path.isabs(ours["path"]):
        raise StoreError(
            f"The destination {ours['path']} is not an absolute path. Use a path that starts with a slash."
        )
    return FilesystemStore(ours["path"])


def _check_names(kind: str, given: Mapping[str, Any]) -> None:
    known = {name: _PYTHON[spec["type"]] for name, spec in OPTIONS[kind].items()}
    unknown = sorted(set(given) - set(known))
    if unknown:
        raise StoreError(f"A {kind} destination has no option {', '.join(unknown)}. Valid options: {', '.join(known)}.")
    missing = [name for name in REQUIRED[kind] if not given.get(name)]
    if missing:
        raise StoreError(f"A {kind} destination needs {', '.join(missing)}.")
    for name, value in given.items():
        if not isinstance(value, known[name]) or isinstance(value, bool):
            raise StoreError(
                f"The option {name} of a {kind} destination must be of type {known[name].__name__}, not "
                f"{type(value).__name__}."
            )


def _check_s3(given: Mapping[str, Any]) -> None:
    where = f"The destination {label_of(given)}"
    for name, value in given.items():
        choices = OPTIONS["s3"][name].get("choices")
        if choices and value not in choices:
            raise StoreError(f"{where} has {name} {value!r}. Valid: {', '.join(choices[:-1])} or {choices[-1]}.")
    for pair in _TOGETHER:
        if len(set(pair) & set(given)) == 1:
            raise StoreError(f"{where} needs {' and '.join(pair)} together. Set both or neither.")
    if "kms_key_id" in given and given.get("server_side_encryption", "aws:kms") != "aws:kms":
        raise StoreError(f"{where} has a kms_key_id, which only server_side_encryption aws:kms uses.")
    for name, least in (("object_lock_days", 1), ("timeout", 1), ("retries", 0)):
        if given.get(name, least) < least:
            raise StoreError(f"{where} has {name} {given[name]}. The minimum is {least}.")
