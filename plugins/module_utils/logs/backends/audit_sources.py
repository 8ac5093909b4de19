# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive from the outputs of the Vault nodes where their audit log is in the backends.

The result is a `Shipping`, which a recovery kit stores. `list_sources` makes the sources of a review from it.
"""

from __future__ import annotations

import glob
import posixpath
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypedDict

from ...base.errors import LogsError
from ...net.addresses import is_address
from ..host.default_inputs import PRODUCTS
from ..host.rotation import ROTATED_SUFFIX
from .access import ALIASES, Access, Options

KIT_VARIABLE = "vault_kit_audit_shipping"

_HOSTNAME = re.compile(r"[\w.-]+")
_SELECTOR = re.compile(r"\{[^{}]+\}")
_HAS_HOST_LABEL = "has_host_label"


class Shipping(TypedDict):
    """The way of the audit log.

    Attributes:
        backends: the options of each search. With ``has_host_label``, Loki has the name of the host as a label.
        hosts: the names that the nodes have or had. ``NAME.*`` stands for that name in any domain.
        files: the paths of the audit files, as far as they are known.
    """

    backends: list[Options]
    hosts: list[str]
    files: list[str]


class Node(NamedTuple):
    """A Vault node with its name in the inventory. `hostname` is its own name, or "" if it was not reached."""

    name: str
    access: Access
    hostname: str = ""
    audit_files: Sequence[str] = ()


def describe_shipping(nodes: Sequence[Node]) -> tuple[Shipping, list[str]]:
    """Return the shipping, and why a backend is not in it."""
    backends: dict[tuple[str, str], Options] = {}
    problems = []
    for alias in ALIASES:
        for node in nodes:
            try:
                if node.access.read(f"fluent_bit_{alias}"):
                    _add_backend(backends, alias, node.access)
            except LogsError as error:
                problems.append(f"The review of a lost window cannot read the {alias} log backend. {error}")
    shipping: Shipping = {
        "backends": list(backends.values()),
        "hosts": sorted({name for node in nodes for name in _list_hostnames(node)}),
        "files": sorted({path for node in nodes for path in node.audit_files if path.startswith("/")}),
    }
    return shipping, list(dict.fromkeys(problems))


def merge(current: Shipping, earlier: Mapping[str, Any] | None) -> Shipping:
    """Add what a kit has. A lost node has written the entries that a review needs, so its name stays."""
    if not earlier:
        return current
    names = {backend["name"] for backend in current["backends"]}
    kept = [backend for backend in earlier["backends"] if backend["name"] not in names]
    places = set(map(_locate, current["backends"]))
    backends = [*current["backends"], *(backend for backend in kept if _locate(backend) not in places)]
    return {
        "backends": sorted(backends, key=lambda backend: backend["name"]),
        "hosts": sorted({*current["hosts"], *earlier["hosts"]}),
        "files": sorted({*current["files"], *earlier["files"]}),
    }


def list_sources(shipping: Shipping) -> list[Options]:
    """Return the option `sources` of the review. Another host or another file must not confirm a change."""
    patterns = [pattern for path in list_files(shipping) for pattern in _list_file_patterns(path)]
    sources = []
    for backend in shipping["backends"]:
        source = {name: value for name, value in backend.items() if name != _HAS_HOST_LABEL}
        if backend.get(_HAS_HOST_LABEL) and _SELECTOR.fullmatch(source["query"]):
            names = "|".join(host.replace(".", r"\.").replace("*", ".*") for host in shipping["hosts"])
            source["query"] = f"{source['query'].removesuffix('}')}, host=~`{names}`}}"
        sources.append({**source, "match": {"hostname": shipping["hosts"], "file": patterns}})
    return sources


def list_files(shipping: Shipping) -> list[str]:
    """Return the audit files, or else the usual ones."""
    return shipping["files"] or [f"/var/log/{product}/audit.log" for product in PRODUCTS]


def _add_backend(backends: dict[tuple[str, str], Options], alias: str, access: Access) -> None:
    """Raises LogsError."""
    search = access.find_search(alias)
    if not (search.get("type") and search.get("url")):
        raise LogsError("Its item in log_pipeline_backends needs a type and a url.")
    if known := backends.get(_locate(search)):
        if known.get("query") != search.get("query"):
            raise LogsError("The nodes use different indices or labels in it. Set vault_lost_window_sources.")
        return
    # The nodes of a second site can have other backends.
    count = sum(backend["name"].startswith(alias) for backend in backends.values())
    labels = access.read(f"fluent_bit_{alias}").get("labels") or {}
    backends[_locate(search)] = {
        **search,
        "name": f"{alias}-{count + 1}" if count else alias,
        _HAS_HOST_LABEL: search["type"] == "loki" and "query" in search and "host" not in labels,
    }


def _locate(backend: Options) -> tuple[str, str]:
    return str(backend.get("url")).rstrip("/"), str(backend.get("tenant") or "")


def _list_hostnames(node: Node) -> Iterable[str]:
    names = [node.name, node.hostname]
    if not node.hostname and not is_address(node.name):
        names.append(node.name.partition(".")[0])
    valid = list(filter(_HOSTNAME.fullmatch, names))
    if not node.hostname and node.name in valid and "." not in node.name:
        valid.append(f"{node.name}.*")
    return valid


def _list_file_patterns(path: str) -> list[str]:
    """After a rotation while it was down, Fluent Bit reads the file through a link in its storage directory."""
    escaped = glob.escape(path)
    link = f"*/tail-*.rotated.*.{posixpath.basename(escaped)}{ROTATED_SUFFIX}"
    return [escaped, escaped + ROTATED_SUFFIX, link]
