# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the snapshot store that the options of a destination describe."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, cast

from ...base.durations import Duration, parse_duration
from ...base.errors import StoreError
from ...base.hiding.secret_values import clean_secrets
from ...base.times import parse_time
from ..snapshot.authentication import KEY_OPTION, KEY_PATTERN, SINCE_OPTION
from .azure_blob import AzureStore
from .base import TYPES, Store
from .encrypted import EncryptedStore
from .filesystem import FilesystemStore
from .gcs import GcsStore
from .metered import MeteredStore, limit_rate
from .options import BACKUP_OPTIONS, get_options
from .s3 import S3Store
from .s3_client import format_label

if TYPE_CHECKING:
    from .spec import StoreSpec

TYPES.update({store.kind: store for store in (FilesystemStore, S3Store, GcsStore, AzureStore)})

_PYTHON_TYPES = {"str": str, "path": str, "int": int, "raw": int, "dict": dict, "list": list}
"""Python type for each type name in an Ansible argument spec."""
_MINIMUMS = {"object_lock_days": 1, "timeout": 1, "retries": 0, "part_size_mib": 5, "max_mib_per_second": 1}
_ENDPOINT = r"(https://[^/?#@\s]+|http://(127\.0\.0\.1|localhost|\[::1\])(:\d+)?)(/[\w-]*)?/?"
_REQUIRED_TOGETHER = (("access_key", "secret_key"), ("object_lock_mode", "object_lock_days"))


def open_store(options: StoreSpec, log_days: float = 0) -> Store:
    """Return the store that these options describe, without sending a request or writing a file.

    Args:
        log_days: days for which the store keeps the archived log that the caller writes.

    Raises:
        StoreError: An option is unknown, missing or invalid, or a Python package is missing.
    """
    set_options = {name: value for name, value in clean_secrets(options).items() if value is not None}
    kind = set_options.get("type")
    if kind not in TYPES:
        raise StoreError(f"A destination's type must be one of {', '.join(sorted(TYPES))}, not {kind!r}.")
    store_options = {name: value for name, value in set_options.items() if name not in BACKUP_OPTIONS}
    for name, spec in get_options(kind).items():
        if isinstance(spec["type"], Duration) and isinstance(store_options.get(name), str):
            try:
                store_options[name] = spec["type"](store_options[name])
            except ValueError as error:
                raise StoreError(f"The option {name} of the {kind} destination is invalid: {error}.") from None
    _check_names(kind, store_options)
    _check_values(kind, store_options)
    store: Any = _open_plain_store(kind, store_options)
    if kind == "s3" and "object_lock_mode" not in store_options:
        store.use_default_lock(_read_kept_days(set_options.get("retention")), log_days)
    if rate := store_options.get("max_mib_per_second"):
        store = MeteredStore(store, limit_rate(rate * 2**20))
    if store_options.keys() & {"age_recipients", "age_identity"}:
        store = EncryptedStore(store, store_options.get("age_recipients", ()), store_options.get("age_identity", ""))
    return cast("Store", store)


def _read_kept_days(retention: object) -> float:
    """A caller without a retention may share the store with an agent, whose default keeps all for at least a day."""
    with suppress(ValueError, LookupError, TypeError):
        return parse_duration(cast("Any", retention)["max_age_days"], "d")
    return 1


def _open_plain_store(kind: str, options: Mapping[str, Any]) -> Store:
    if kind != "filesystem":
        return cast("Callable[..., Store]", TYPES[kind])(options)
    if not os.path.isabs(options["path"]):
        raise StoreError(
            f"The destination {options['path']} is not an absolute path. Use a path that starts with a slash."
        )
    return FilesystemStore(options["path"], options.get(KEY_OPTION), options.get(SINCE_OPTION))


def _check_names(kind: str, options: Mapping[str, Any]) -> None:
    types = {name: _PYTHON_TYPES[spec["type"]] for name, spec in get_options(kind).items()}
    unknown = sorted(set(options) - set(types))
    if unknown:
        raise StoreError(
            f"Unknown option {', '.join(map(repr, unknown))} for destination type '{kind}'. Valid options: "
            f"{', '.join(types)}."
        )
    missing = [name for name in TYPES[kind].required_options if not options.get(name)]
    if missing:
        raise StoreError(f"The {kind} destination is missing {', '.join(missing)}.")
    for name, value in options.items():
        if not isinstance(value, types[name]) or isinstance(value, bool):
            raise StoreError(
                f"The option {name} of the {kind} destination must be of type {types[name].__name__}, not "
                f"{type(value).__name__}."
            )


def _check_values(kind: str, options: Mapping[str, Any]) -> None:
    subject = f"The destination {format_label(options)}" if kind == "s3" else f"The {kind} destination"
    if kind != "s3" and not re.fullmatch(_ENDPOINT, options.get("endpoint_url", "https://default")):
        raise StoreError(
            f"{subject} has an invalid endpoint_url. Use https://HOST, without credentials or a query. Only a loopback "
            "address may use http."
        )
    if KEY_OPTION in options and not re.fullmatch(KEY_PATTERN, options[KEY_OPTION]):
        raise StoreError(f"{subject} has a log_key that is not 64 hexadecimal digits. Copy it from the recovery kit.")
    if SINCE_OPTION in options and not parse_time(options[SINCE_OPTION]):
        raise StoreError(f"{subject} has an {SINCE_OPTION} that is not a time such as 2026-11-24T05:30:00Z.")
    if "age_recipients" in options and not options["age_recipients"]:
        raise StoreError(f"{subject} has an empty age_recipients. Add a public key, or remove the option.")
    for name, value in options.items():
        choices = get_options(kind)[name].get("choices")
        if choices and value not in choices:
            raise StoreError(
                f"{subject} sets {name} to {value!r}. Valid values: {', '.join(choices[:-1])} or {choices[-1]}."
            )
    # Some services remove such parts from a key but not from the prefix of a listing, which is then empty.
    prefix = options.get("prefix", "").strip("/")
    if (prefix and {"", ".", ".."} & set(prefix.split("/"))) or "\\" in prefix:
        raise StoreError(f"{subject} has a prefix with '//', '.', '..' or a backslash. Remove that part.")
    for name in ("proxies", "agent_proxies"):
        if set(options.get(name, ())) - {"http", "https"}:
            raise StoreError(f"{subject} has an unknown key in {name}. Valid keys: http or https.")
    for pair in _REQUIRED_TOGETHER:
        if len(set(pair) & set(options)) == 1:
            raise StoreError(f"{subject} needs {' and '.join(pair)} together. Set both or neither.")
    if "kms_key_id" in options and options.get("server_side_encryption", "aws:kms") != "aws:kms":
        raise StoreError(f"{subject} sets kms_key_id, which requires server_side_encryption aws:kms.")
    for name, minimum in _MINIMUMS.items():
        if options.get(name, minimum) < minimum:
            raise StoreError(f"{subject} sets {name} to {options[name]}. The minimum is {minimum}.")
