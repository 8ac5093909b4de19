# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the operations that the playbook performs on hosts, and read their answers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ....base.disk.files import read_regular
from ....base.untrusted import MAX_BYTES
from ....formats.pem import decode_certificates
from .context import Context
from .run import Operation


def on_hosts(context: Context, hosts: Iterable[str], name: str, /, **options: Any) -> list[Operation]:
    """Return the same operation for each host."""
    settings = context.run.host_settings
    return [
        Operation(host=host, name=name, options=options, settings=settings.get(host, {}), request="") for host in hosts
    ]


def on_nodes(context: Context, nodes: Iterable[str], name: str, /, **options: Any) -> list[Operation]:
    """Return the same operation for the host of each node."""
    hosts = [context.run.hosts[url] for url in nodes]
    return on_hosts(context, hosts, name, **options)


def get_host(answer: Mapping[str, Any]) -> str:
    """Return the host that has given an answer."""
    return str(answer["item"]["host"])


def get_port(url: str) -> int:
    """Return the port by which a host finds the server at this address."""
    with suppress(ValueError):
        return urlsplit(url).port or 443
    return 443


def list_problems(answers: Iterable[Mapping[str, Any]]) -> str:
    """Return the failed operations as sentences."""
    failed = [answer for answer in answers if answer.get("error")]
    return " ".join(f"{get_host(one)} ({one['item']['name']}): {one['error'].rstrip('.')}." for one in failed)


def find_backups(answers: Iterable[Mapping[str, Any]]) -> dict[str, str]:
    """Return the directory in which each host has set its data aside."""
    return {get_host(answer): answer["backup_path"] for answer in answers if answer.get("backup_path")}


def format_backups(backups: Mapping[str, str]) -> list[str]:
    """Return the result of `find_backups` for people, as HOST:PATH."""
    return [f"{host}:{path}" for host, path in backups.items()]


def make_timestamp() -> str:
    """Return the time for the name of a directory."""
    return f"{datetime.now(timezone.utc):%Y%m%dT%H%M%SZ}"


def read_ca(context: Context) -> str | None:
    """Return the CA certificates as text, for a host that does not have the file."""
    with suppress(OSError):
        if context.settings.ca_cert:
            return decode_certificates(read_regular(Path(context.settings.ca_cert).resolve(), MAX_BYTES))
    return None
