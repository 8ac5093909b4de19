# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether two sets of options name the same store. No other file compares the places of stores."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from .base import get_type

Options = Mapping[str, Any]

_DEFAULT_PORTS = {"https": ":443", "http": ":80"}


class Identity(NamedTuple):
    """The place of a store, in one spelling.

    Attributes:
        server: the endpoint, or "" for the provider's own.
        bucket: the bucket, the container, or the path of a directory.
    """

    kind: str
    server: str
    bucket: str
    prefix: str

    @property
    def label(self) -> str:
        """The place without its server. Stored files name a store by this text."""
        if self.kind == "filesystem":
            return self.bucket
        scheme = get_type(self.kind).scheme or "s3"
        return f"{scheme}://{self.bucket}/{self.prefix}".rstrip("/")


def identify(options: Options) -> Identity:
    """Return the identity of a result of `parse_store`."""
    kind = str(options.get("type"))
    if kind == "filesystem":
        return Identity(kind, "", os.path.normpath(str(options.get("path"))), "")
    server = _normalize_server(kind, str(options.get("endpoint_url") or ""))
    bucket = options.get("bucket") or options.get("container") or ""
    prefix = str(options.get("prefix") or "").strip("/")
    return Identity(kind, server, str(bucket), prefix)


def _normalize_server(kind: str, endpoint: str) -> str:
    scheme, separator, rest = endpoint.partition("://")
    host, _slash, path = rest.partition("/")
    scheme = scheme.lower()
    host = host.lower().removesuffix(_DEFAULT_PORTS.get(scheme, "")).removesuffix(".")
    server = f"{scheme}{separator}{host}/{path}".rstrip("/")
    return "" if re.fullmatch(get_type(kind).default_server, server) else server


def has_same_server(given: Options, known: Options) -> bool:
    """Return whether `given` may get the credentials of `known`. Without endpoint_url, it means that store's server."""
    one, other = identify(given), identify(known)
    if one.kind != other.kind:
        return False
    return one.server == other.server or not given.get("endpoint_url")


def has_same_bucket(given: Options, known: Options) -> bool:
    """Return whether `given` is in the bucket or the directory of `known`, under any prefix."""
    return has_same_server(given, known) and identify(given).bucket == identify(known).bucket


def is_same_store(given: Options, known: Options) -> bool:
    """Return whether `given` names the store `known`."""
    return has_same_bucket(given, known) and identify(given).prefix == identify(known).prefix
