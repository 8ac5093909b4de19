# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Rewrite the configuration of a saved server for a new host. This is pure.

A file in JSON becomes HCL under the same name, which the server also reads.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ....formats import hcl
from ....vault_api.configuration import WAL, Configuration
from ...node.server.listeners import Listener, is_loopback, list_tcp_listeners
from ...node.server.saved import SavedServer, select
from ...node.server.texts import CLUSTER_STANZAS, format_config, is_seal_stanza

_ADDRESSES = ("api_addr", "cluster_addr", "redirect_addr", "advertise_addr")
_MEMBERSHIP = (*_ADDRESSES, "node_id", "retry_join", "retry_join_as_non_voter", "non_voter")
_ANY_IPV4 = "0.0.0.0"  # noqa: S104 - the server must be reachable
WILDCARDS = ("", _ANY_IPV4, "[::]")


class Identity(NamedTuple):
    """The place of a node in the new cluster. `ip` is as in a URL, or "". `joins` has the options of retry_join.

    `registrations` names the stanzas that stay, although they announce the node to other systems.
    """

    node_id: str
    api_addr: str
    cluster_addr: str
    ip: str
    joins: Sequence[Mapping[str, str]]
    registrations: Sequence[str] = ()


def read_config(server: SavedServer) -> Configuration:
    """Return the configuration of a saved server. Raises VaultConfigError."""
    return Configuration((entry["path"], entry["content"]) for entry in select(server["entries"], "config"))


def is_omitted(item: hcl.Item, registrations: Sequence[str], *, is_seal_lost: bool) -> bool:
    """Return whether a rebuilt server lacks this stanza."""
    keys = tuple(map(str.lower, item.keys))
    is_of_old_cluster = keys[0] in CLUSTER_STANZAS and keys[0] not in registrations
    return is_of_old_cluster or (is_seal_lost and is_seal_stanza(keys))


def rewrite_config(config: Configuration, identity: Identity, *, is_seal_lost: bool, is_vault: bool) -> dict[str, str]:
    """Return the new text of each file."""
    storage = config.list_stanzas("storage")[-1].item
    addresses = _make_options({"api_addr": identity.api_addr, "cluster_addr": identity.cluster_addr})
    membership = _make_options({"node_id": identity.node_id})
    if is_vault and not config.log_store:
        # A new node of Vault 2.3 would get a log that the archive cannot read.
        membership.append(hcl.Item((WAL,), hcl.Literal(False, 0, 0)))
    membership += [hcl.Item(("retry_join",), hcl.Body(_make_options(join), 0, 0)) for join in identity.joins]
    replacements = _rewrite_listeners(list_tcp_listeners(config), identity.ip)
    replacements[id(storage)] = [*addresses, _replace_options(storage, _MEMBERSHIP, membership)]
    texts = {}
    for file in config.files:
        items = []
        for item in file.body.items:
            # The new host may load the files in another order, so a setting that was overridden must go too.
            is_replaced = item.keys[0].lower() in (*_ADDRESSES, "storage", "backend")
            is_kept = not is_replaced and not is_omitted(item, identity.registrations, is_seal_lost=is_seal_lost)
            items += replacements.get(id(item), [item] if is_kept else [])
        texts[file.name] = format_config(items)
    return texts


def _rewrite_listeners(listeners: Sequence[Listener], ip: str) -> dict[int, list[hcl.Item]]:
    """Return the replacements by the ID of the item. Of several that would need the same socket, one stays."""
    replacements: dict[int, list[hcl.Item]] = {}
    taken = set()
    for listener in sorted(listeners, key=lambda one: (is_loopback(one.host), not one.has_tls)):
        item, host = listener.stanza.item, _move(listener.host, ip)
        options = {"address": f"{host}:{listener.port}"}
        if cluster_address := listener.get("cluster_address"):
            options["cluster_address"] = f"{_move(cluster_address.rpartition(':')[0], ip)}:{listener.cluster_port}"
        is_covered = "[" not in host and (_ANY_IPV4, listener.port) in taken
        is_taken = is_covered or (host, listener.port) in taken
        replacements[id(item)] = [] if is_taken else [_replace_options(item, list(options), _make_options(options))]
        taken.add((host, listener.port))
    return replacements


def _move(host: str, ip: str) -> str:
    if is_loopback(host):
        return host
    if host in WILDCARDS:
        return "[::]" if "[" in ip else host
    return ip or _ANY_IPV4


def _make_options(options: Mapping[str, str]) -> list[hcl.Item]:
    return [hcl.Item((name,), hcl.Literal(value, 0, 0)) for name, value in options.items() if value]


def _replace_options(stanza: hcl.Item, removed: Sequence[str], added: Sequence[hcl.Item]) -> hcl.Item:
    options = stanza.value.items if isinstance(stanza.value, hcl.Body) else []
    kept = [item for item in options if item.keys[0].lower() not in removed]
    return stanza._replace(value=hcl.Body([*kept, *added], 0, 0))
