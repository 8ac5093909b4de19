# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options that stores share, as Ansible argument specs. The class of each store declares its own.

doc_fragments/store.py documents them. `parse_store` turns a store as people write it, such as a URL or a path, into
these options. Its messages quote no value, because a URL may contain a secret.
"""

from __future__ import annotations

import ast
import os
import re
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Optional
from urllib.parse import unquote

from ...base.durations import DAYS, HOURS, WHOLE_DAYS, WHOLE_SECONDS
from ...base.errors import StoreError
from ...base.hiding.redaction import PRIVATE, is_hidden
from ...base.text_files import trim_pasted
from ...base.untrusted import load_json
from ..snapshot.authentication import KEY_OPTION, SINCE_OPTION
from ..snapshot.names import is_snapshot_name
from .base import TYPES
from .identity import has_same_bucket, has_same_server, is_same_store

TIMEOUT = 60
"""Default of the option timeout, in seconds."""
RETRIES = 3

Specs = dict[str, dict[str, Any]]

TEXT: dict[str, Any] = {"type": "str"}
KEY_ID = {**TEXT, "no_log": False}
SECRET = {**TEXT, "no_log": True}
CONNECTION_OPTIONS: Specs = {
    "ca_cert": {"type": "path"},
    **{name: {"type": "dict", **PRIVATE} for name in ("proxies", "agent_proxies")},
    "timeout": {"type": WHOLE_SECONDS},
    "retries": {"type": "int"},
}
LOCK_OPTIONS: Specs = {
    "object_lock_mode": {"type": "str", "choices": ["GOVERNANCE", "COMPLIANCE"]},
    "object_lock_days": {"type": WHOLE_DAYS},
    "on_missing_protection": {"type": "str", "choices": ["fail", "warn"]},
}
SDK_OPTIONS = {"prefix": TEXT, "endpoint_url": TEXT, **CONNECTION_OPTIONS, "storage_class": TEXT, **LOCK_OPTIONS}
SDK_OPTIONS["part_size_mib"] = {"type": "int"}
_COMMON_OPTIONS: Specs = {
    "age_recipients": {"type": "list", "elements": "str", **PRIVATE},
    **dict.fromkeys(("age_identity", "log_key"), SECRET),
    SINCE_OPTION: TEXT,
    "max_mib_per_second": {"type": "int"},
}

BACKUP_OPTIONS: dict[str, dict[str, Any]] = {
    "type": {"type": "str"},
    "required": {"type": "bool", "default": True},
    "interval_hours": {"type": HOURS},
    "retention": {
        "type": "dict",
        "options": {
            "max_age_days": {"type": DAYS, "required": True},
            "min_count": {"type": "int", "required": True},
            "hourly": {"type": "int"},
            "daily": {"type": "int"},
            "weekly": {"type": "int"},
            "monthly": {"type": "int"},
            "keep_key_generations": {"type": "bool"},
            "keep_before": {"type": "str"},
        },
    },
}
"""Options of a backup destination that the store itself does not use."""

Resolve = Optional[Callable[[str], str]]

ACCOUNT_VARIABLES = ("AZURE_STORAGE_ACCOUNT_NAME", "AZURE_STORAGE_ACCOUNT", "AZURE_ACCOUNT_NAME")
"""The variables from which fsspec, the Azure CLI and restic read the storage account."""

_URL = r"(?i)[a-z][a-z0-9+.-]*://|file:/|arn:[\w-]+:s3:::"
BUCKET, PREFIX = r"(?P<bucket>[\w.-]+)", r"(?:/(?P<prefix>.*))?"
_USE_OPTIONS = "Set the store to a dictionary, with the URL in url and each secret in its own option"
_PROXY_PARAMETERS = {"proxy": "proxies", "agent_proxy": "agent_proxies"}

_TRIMMED = (
    *("type", "endpoint_url", "region", "vault_region", "kms_key_id", "storage_class"),
    "encryption_scope",
)
"""Options that cannot begin or end with a blank or a quote. A prefix or a path can: see prefixes.py."""


def get_options(kind: str) -> Specs:
    """Return the argument specs of all options that a type of store uses."""
    return {**TYPES[kind].option_specs, **_COMMON_OPTIONS}


def parse_store(value: object, name: str = "the store", resolve: Resolve = None) -> dict[str, Any]:
    """Return the options of a store, with `type` and without `url`. `open_store` checks them.

    Args:
        value: a URL, a path, or a dictionary. It may have the URL in url, bucket, container or path.
        name: the variable that the user has set, for messages.
        resolve: makes a path absolute. Without it, a path stays as it is, because it may be on another host.

    Raises:
        StoreError: the value is not a store, contradicts itself, or has a secret in a URL.
    """
    with _naming(name):
        return _expand(_read_dictionary(value), resolve)


def parse_stores(value: object, name: str, resolve: Resolve = None) -> list[dict[str, Any]]:
    """Return the options of each store in a list, or of a single store. See `parse_store`."""
    if isinstance(value, str):
        text = value.strip()
        value = _load(text) if text.startswith(("[", "{")) else None
        if value is None and text:
            value = re.split(r"\s*,\s*(?=\w+://|[/~])", text) if not re.match(r"[\[{]|\w+=", text) else text
    if not isinstance(value, (list, tuple)):
        return [parse_store(value, name, resolve)] if value else []
    return [
        parse_store(item, f"{name}[{number}]" if len(value) > 1 else name, resolve) for number, item in enumerate(value)
    ]


def is_url(text: str) -> bool:
    """Return whether the text is a URL or an ARN, and not a path or a name."""
    return bool(re.match(_URL, text.strip()))


def locate_snapshot(url: str, name: str, known: Sequence[Mapping[str, Any]]) -> tuple[dict[str, Any], str]:
    """Return the store and the name of the snapshot at a URL. For the URL of a store, the name is ``latest``.

    The store gets its other options, such as credentials, from the most similar of the `known` stores.
    Raises StoreError.
    """
    with _naming(name):
        place = _parse_url(url.strip())
    key = "path" if place["type"] == "filesystem" else "prefix"
    parent, _slash, snapshot = place.get(key, "").rpartition("/")
    if is_snapshot_name(snapshot.removesuffix(".age")):
        place[key] = parent
    else:
        snapshot = "latest"
    place.setdefault(key, "")
    # Credentials never go to another server than the one for which they were set.
    similar = [store for store in known if has_same_server(place, store)]
    similar.sort(key=lambda store: (not has_same_bucket(place, store), not is_same_store(place, store)))
    model = similar[0] if similar else {}
    return parse_store({**lend_key(known), **lend_options(model, place), **place}, name), snapshot


def lend_key(known: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the option that authenticates a copy of the known stores, or {}. That key never leaves this host."""
    return next(({KEY_OPTION: store[KEY_OPTION]} for store in known if store.get(KEY_OPTION)), {})


def lend_authentication(known: Sequence[Mapping[str, Any]], place: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options that authenticate the snapshots in a place, which is one of the known stores or a copy."""
    for store in known:
        if store.get(KEY_OPTION) and is_same_store(place, store):
            return {name: store[name] for name in (KEY_OPTION, SINCE_OPTION) if store.get(name)}
    return lend_key(known)


def lend_options(known: Mapping[str, Any], place: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of a store for a place on its server. The agents may never have written to another place."""
    is_same = bool(known) and is_same_store(place, known)
    return {name: value for name, value in known.items() if is_same or name != SINCE_OPTION}


@contextmanager
def _naming(name: str) -> Iterator[None]:
    try:
        yield
    except ValueError as error:
        raise StoreError(f"Cannot use {name}: {error}.") from None


def _load(text: str) -> Any:
    for load in (load_json, ast.literal_eval):
        with suppress(ValueError, SyntaxError, TypeError):
            return load(text)
    return None


def _read_dictionary(value: object) -> dict[str, Any]:
    if isinstance(value, str):
        text = value.strip()
        # Ansible accepts JSON and NAME=VALUE pairs wherever it expects a dictionary.
        if text.startswith("{"):
            value = _load(text)
        elif re.match(r"\w+=", text):
            words = shlex.shlex(text, posix=True)
            words.whitespace, words.whitespace_split, words.commenters = ", ", True, ""
            pairs = [word.partition("=") for word in words]
            value = {key: item for key, _equals, item in pairs} if all(pair[1] for pair in pairs) else None
        else:
            value = {"url": text}
    if not isinstance(value, Mapping):
        raise ValueError("it is not a URL, a path or a dictionary")  # noqa: TRY004 - the caller handles one type
    return dict(value)


def _expand(options: dict[str, Any], resolve: Resolve) -> dict[str, Any]:
    for key in _TRIMMED:
        if isinstance(options.get(key), str):
            options[key] = trim_pasted(options[key])
    for key in ("url", "bucket", "container", "path"):
        if isinstance(text := options.get(key), str) and (place := _parse_place(key, text.strip(), resolve)):
            del options[key]
            for option, value in place.items():
                if options.get(option) not in (None, "") and not _is_same(options[option], value):
                    raise ValueError(f"its {key} and its option {option} set different values for {option}. Remove one")
                options[option] = value
    if options.pop("url", None) is not None:
        raise ValueError(f"its url is not text. {_advise()}")
    if options.get("type") is None and (options.get("path") or options.get("container")):
        options["type"] = "filesystem" if options.get("path") else "azure"
    if options.get("type") is None and options.get("bucket"):
        kinds = [kind for kind in TYPES if "bucket" in get_options(kind)]
        urls = " or ".join(map(_format_example, kinds))
        raise ValueError(f"it has a bucket but no type. Set type to {' or '.join(kinds)}, or write {urls}")
    if options.get("type") == "azure" and not options.get("endpoint_url"):
        account = next(filter(None, map(os.environ.get, ACCOUNT_VARIABLES)), None)
        if not account:
            raise ValueError(
                "the storage account is missing. Use https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX, or set "
                f"endpoint_url or the environment variable {ACCOUNT_VARIABLES[0]}"
            )
        options["endpoint_url"] = _format_endpoint(account)
    if resolve and isinstance(options.get("path"), str):
        options["path"] = resolve(options["path"])
    if resolve and isinstance(options.get("ca_cert"), str):
        options["ca_cert"] = resolve(os.path.expandvars(options["ca_cert"]))
    return options


def _is_same(one: object, other: object) -> bool:
    return str(one or "").strip("/") == str(other or "").strip("/")


def _parse_place(key: str, text: str, resolve: Resolve) -> dict[str, Any]:
    """Return the options that the value of url, bucket, container or path stands for."""
    trimmed = trim_pasted(text)
    has_prefix = "/" in trimmed.rpartition("://")[2]
    # The end of a prefix stays as it is, if the text was accepted that way before: see prefixes.py.
    if key != "path" and not (has_prefix and text.startswith(trimmed)):
        text = trimmed
    if is_url(text):
        return _parse_url(text)
    if key == "url":
        # BUCKET/PREFIX looks like a relative path. A backup must not go to a local directory by mistake.
        if not (re.match(r"[/~]|\.\.?(/|$)", text) or (text and resolve and os.path.isdir(resolve(text)))):
            raise ValueError(f"it is not a URL, and not a directory. {_advise()}" if text else "it is empty")
        return {"type": "filesystem", "path": text}
    if key == "path" or text.startswith("arn:") or not text:  # The ARN of an access point is a bucket name.
        return {key: text} if text else {}
    if text.startswith(("/", "~")):
        return {"type": "filesystem", "path": text}
    bucket, _slash, prefix = text.partition("/")
    if "@" in bucket or "?" in text or (prefix and ":" in bucket and ("@" in prefix or prefix.startswith("/"))):
        raise ValueError(f"its {key} is not a name or a URL. {_advise()}")
    return {key: bucket, **({"prefix": prefix.strip("/")} if prefix.strip("/") else {})}


def _parse_url(url: str) -> dict[str, Any]:
    address, _mark, query = url.partition("?")
    matches = ((kind, re.fullmatch(form, address, re.IGNORECASE)) for kind in TYPES for form in TYPES[kind].url_forms)
    kind, parts = next(((kind, match.groupdict()) for kind, match in matches if match), ("", {}))
    if not kind:
        if "@" in address:
            raise ValueError(f"its URL has a user name or a password. {_USE_OPTIONS}")
        raise ValueError(f"its URL has an unknown form. {_advise()}")
    # As in the clouds' own tools, the name of an object is percent-encoded only in a web address.
    decode: Callable[[str], str] = unquote if re.match("(?i)https|file", address) else str
    found = {
        "type": kind,
        _get_bucket_option(kind): parts.get("bucket"),
        "prefix": decode(parts.get("prefix") or "").strip("/"),
        "path": decode(parts.get("path") or ""),
        "region": parts.get("region"),
        "endpoint_url": parts.get("account") and _format_endpoint(parts["account"], parts["cloud"]),
    }
    options: dict[str, Any] = {key: value for key, value in found.items() if value}
    for key, _equals, value in (pair.partition("=") for pair in query.split("&") if pair):
        if parts.get("console") and not (kind == "s3" and key in ("region", "prefix") and value):
            continue
        text = unquote(value.replace("+", " ") if parts.get("console") else value)
        option, parsed = _parse_parameter(kind, key, text)
        if not _is_same(options.setdefault(option, parsed), parsed):
            raise ValueError(f"its URL sets two different values for {option}. Remove one")
    return options


def _parse_parameter(kind: str, key: str, text: str) -> tuple[str, Any]:
    if kind == "azure" and key == "account_name":
        key, text = "endpoint_url", _format_endpoint(text)
    specs = {**get_options(kind), **BACKUP_OPTIONS}
    valid = [one for one, spec in specs.items() if not is_hidden(spec) and spec["type"] != "dict" and one != "type"]
    valid += [one for one, option in _PROXY_PARAMETERS.items() if option in specs]
    if key not in valid:
        raise ValueError(
            f"its URL has a secret or an unknown option after the question mark. {_USE_OPTIONS}. A URL may set "
            f"{', '.join(valid)}"
        )
    if key in ("endpoint_url", *_PROXY_PARAMETERS) and "@" in text:
        raise ValueError(f"its {key} has a user name or a password. {_USE_OPTIONS}")
    if not text:
        raise ValueError(f"its URL has no value for {key}")
    if key in _PROXY_PARAMETERS:
        return _PROXY_PARAMETERS[key], {} if text == "none" else {"http": text, "https": text}
    if specs[key]["type"] in ("str", "path"):
        return key, text.strip("/") if key == "prefix" else text
    value = _load(text.lower())
    if specs[key]["type"] == "bool" and not isinstance(value, bool):
        raise ValueError(f"{key} in its URL must be true or false")
    return key, text if value is None else value


def _format_endpoint(account: str, cloud: str = "core.windows.net") -> str:
    return f"https://{account}.blob.{cloud}".lower()


def _get_bucket_option(kind: str) -> str:
    return "container" if "container" in get_options(kind) else "bucket"


def _format_example(kind: str) -> str:
    return f"{TYPES[kind].scheme}://{_get_bucket_option(kind).upper()}"


def _advise() -> str:
    urls = ", ".join(f"{_format_example(kind)}/PREFIX" for kind in TYPES if TYPES[kind].scheme)
    other_server = "For another S3 server, use s3://BUCKET/PREFIX?endpoint_url=https://HOST"
    return f"Use {urls}, or a path that starts with a slash. {other_server}"
