# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan a server for each new host from the saved servers. This is pure, and a plan has no secret.

A new host gets the saved server with its inventory name, or else the next one. It keeps the old ports. The first
OpenBao node gets no retry_join, because it can hang with one.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from copy import deepcopy
from itertools import cycle
from typing import NamedTuple, TypedDict

from ....formats import hcl
from ....net.addresses import format_host
from ....vault_api.products import OPENBAO, variable_names
from ...node.server import texts as server_texts
from ...node.server.listeners import choose_api_listener, is_loopback, list_tcp_listeners
from ...node.server.saved import PLACEHOLDER, Kind, SavedServer, select
from .rewrite_boot import add_boot_rules
from .rewrite_config import WILDCARDS, Identity, is_omitted, read_config, rewrite_config
from .rewrite_todo import iter_todo
from .rewrite_unit import UnitRewriter, allow_temporary_files

JOIN_CA = "custodes-join-ca.pem"
_UNLISTED_KINDS = ("parent", "directory", "link", "system_ca")
_REMOVED_VARIABLES = ("CLUSTER_INTERFACE", "RAFT_RETRY_JOIN_AS_NON_VOTER", "RAFT_NON_VOTER")


class NewHost(NamedTuple):
    """A host's inventory name, the name or IP address under which others reach it, and `Survey.ip`.

    The default of `node_id` is the name. That of `url` has the address, and the port of the listener.
    `tls_name` is the name that the peers verify, if it is known. `registrations` is as in `Identity`.
    """

    name: str
    address: str
    ip: str = ""
    node_id: str = ""
    url: str = ""
    tls_name: str = ""
    registrations: Sequence[str] = ()


class HostPlan(TypedDict):
    """The server of one new host.

    Attributes:
        source: the host of the saved server.
        server: the rewritten server. Its ``names`` are those that a new certificate needs.
        join_ca_file: the caller writes the CA of the new certificates here. "" without TLS.
        old_names: the names and addresses of all saved servers.
        variables: the new value of each variable that changes. "" removes it.
        notes: sentences about the settings that the new server lacks.
        todo: instructions for everything that the operator must still set up.
    """

    source: str
    node_id: str
    api_url: str
    server: SavedServer
    join_ca_file: str
    old_names: list[str]
    variables: dict[str, str]
    notes: list[str]
    todo: list[str]


def plan_hosts(
    saved: Mapping[str, SavedServer], hosts: Sequence[NewHost], *, is_seal_lost: bool
) -> dict[str, HostPlan]:
    """Return the plan of each host. The first is the one that will be initialized. Raises VaultConfigError."""
    sources = match_sources(saved, [host.name for host in hosts])
    nodes = [_Node(host, sources[host.name], saved[sources[host.name]]) for host in hosts]
    old_names = sorted({*saved, *(name for server in saved.values() for name in server["names"])})
    shared_name = find_shared_name(saved)
    plans = {node.host.name: node.plan(nodes, old_names, shared_name, is_seal_lost=is_seal_lost) for node in nodes}
    for plan in plans.values():
        plan["todo"] += iter_todo(saved, plan["source"], is_seal_lost=is_seal_lost)
    return plans


def match_sources(saved: Collection[str], hosts: Sequence[str]) -> dict[str, str]:
    """Return the saved server of each host: that with its name, or else the next one. `saved` must not be empty."""
    others = cycle(sorted(saved, key=lambda name: name in hosts))
    return {name: name if name in saved else next(others) for name in hosts}


def list_todo(plans: Iterable[HostPlan]) -> list[str]:
    """Return each instruction of the plans once."""
    return list(dict.fromkeys(text for plan in plans for text in plan["todo"]))


def list_old_urls(saved: Mapping[str, SavedServer]) -> list[str]:
    """Return the addresses at which the saved servers may still run."""
    urls = {_Node(NewHost(host, name), host, server).url for host, server in saved.items() for name in server["names"]}
    return sorted(urls)


def listens_everywhere(saved: Mapping[str, SavedServer]) -> bool:
    """Return whether each server accepts requests at all addresses of its host."""
    return all(choose_api_listener(read_config(one), one["port"]).host in WILDCARDS for one in saved.values())


def has_seal(saved: Mapping[str, SavedServer]) -> bool:
    """Return whether the servers unseal themselves."""
    seals = [seal for server in saved.values() for seal in read_config(server).list_active_seals({})]
    has_stanza = any(seal.type != "shamir" for seal in seals)
    variables = {name for server in saved.values() for name in server["seal_variables"]}
    return has_stanza or not variables.isdisjoint(variable_names("SEAL_TYPE"))


def describe_plan(plan: HostPlan) -> list[str]:
    """Return the details of what the host gets."""
    server = plan["server"]
    files = [entry["path"] for entry in server["entries"] if entry["kind"] not in _UNLISTED_KINDS]
    host, user = plan["node_id"], server["account"]["name"]
    return [
        f"{host}: address {plan['api_url']}, unit {server['service']}, user {user}, data in {server['data_path']}.",
        f"Files on {host}: {', '.join(files)}.",
    ]


def list_notes(plan: HostPlan) -> list[str]:
    """Return the changes that the operator may not expect."""
    paths = [entry["path"] for entry in select(plan["server"]["entries"], "system_ca")]
    return [*(f"Add the saved CA of {path} to the system's trust store." for path in paths), *plan["notes"]]


def get_raft_address(plan: HostPlan) -> str:
    """Return the address of the new node as the list of peers shows it."""
    return plan["variables"]["VAULT_CLUSTER_ADDR"].removeprefix("https://")


def redirect(text: str, plan: HostPlan) -> str:
    """Return a text in which each URL of an old node's API is that of the new host."""
    names = "|".join(re.escape(format_host(name)) for name in plan["old_names"])
    return re.sub(rf"https?://(?:{names}):{plan['server']['port']}\b", lambda _match: plan["api_url"], text)


def rewrite_variables(kind: Kind, text: str, plan: HostPlan) -> str:
    """Return a unit, an environment file or a script with the variables and the addresses of the new host."""

    def convert(name: str, value: str) -> str | None:
        return plan["variables"][name] or None if name in plan["variables"] else value

    if kind == "script":
        # A script can also compute these values.
        names = "|".join(map(re.escape, plan["variables"]))
        text = re.sub(rf'(?m)^( *(?:export +)?(?:{names})=)(?:"[^"\n]*"|(?:\$\([^)\n]*\)|[^\s(;])*)$', r"\1", text)
    return server_texts.map_variables(kind, redirect(text, plan), convert)


def find_shared_name(saved: Mapping[str, SavedServer]) -> str:
    """Return the one name that the old nodes expected in the certificates of all peers, or ""."""
    items = [item for server in saved.values() for file in read_config(server).files for item in hcl.walk(file.body)]
    names = {str(hcl.decode(item.value)) for item in items if item.keys == ("leader_tls_servername",)}
    owners = [host for host, server in saved.items() if names & {host, *server["names"]}]
    return names.pop() if len(names) == 1 and len(owners) != 1 else ""


class _Node:
    def __init__(self, host: NewHost, source: str, server: SavedServer) -> None:
        self.host, self._source, self._server = host, source, deepcopy(server)
        self._config = read_config(server)
        self.listener = choose_api_listener(self._config, server["port"])
        scheme = "https" if self.listener.has_tls else "http"
        self._id = host.node_id or host.name
        self.url = host.url or f"{scheme}://{format_host(host.address)}:{self.listener.port}"
        self._cluster_url = f"https://{format_host(host.address)}:{self.listener.cluster_port}"
        directory = posixpath.dirname(self._config.files[0].name)
        self._join_ca_file = posixpath.join(directory, JOIN_CA) if self.listener.has_tls else ""
        self._notes: list[str] = []

    def plan(self, nodes: Sequence[_Node], old_names: list[str], shared_name: str, *, is_seal_lost: bool) -> HostPlan:
        server = self._server
        plan: HostPlan = {
            "source": self._source,
            "node_id": self._id,
            "api_url": self.url,
            "server": server,
            "join_ca_file": self._join_ca_file,
            "old_names": old_names,
            "variables": self._list_variables(is_seal_lost=is_seal_lost),
            "notes": self._notes,
            "todo": [],
        }
        # OpenBao can deadlock if the node that is initialized also tries to join.
        peers = [] if server["product"] == OPENBAO and self is nodes[0] else nodes
        joins = [self._describe_join(peer, shared_name) for peer in peers if peer is not self]
        identity = Identity(
            self._id, self.url, self._cluster_url, format_host(self.host.ip), joins, self.host.registrations
        )
        is_vault = server["product"] != OPENBAO
        configs = rewrite_config(self._config, identity, is_seal_lost=is_seal_lost, is_vault=is_vault)
        lost_files = [entry["path"] for entry in server["entries"] if is_seal_lost and entry.get("is_for_seal")]
        server["entries"] = [entry for entry in server["entries"] if entry["path"] not in lost_files]
        unit = UnitRewriter(server, [node.host.ip for node in nodes], lost_files)
        for entry in server["entries"]:
            if entry["kind"] == "config":
                entry["content"] = configs[entry["path"]]
            if entry["kind"] == "unit":
                entry["content"] = unit.rewrite(entry["content"])
            if entry["kind"] in ("unit", "environment", "script") and "content" in entry:
                entry["content"] = rewrite_variables(entry["kind"], entry["content"], plan)
        self._notes += unit.notes
        self._notes += allow_temporary_files(server)
        plan["todo"] += unit.todo
        plan["todo"] += add_boot_rules(server)
        server["names"] = self._list_names(shared_name)
        self._drop_unused_needs()
        plan["todo"] += self._note_omissions(is_seal_lost=is_seal_lost)
        return plan

    def _list_variables(self, *, is_seal_lost: bool) -> dict[str, str]:
        settings = dict.fromkeys(("API_ADDR", "REDIRECT_ADDR", "ADVERTISE_ADDR"), self.url)
        settings.update(dict.fromkeys(_REMOVED_VARIABLES, ""), CLUSTER_ADDR=self._cluster_url, RAFT_NODE_ID=self._id)
        variables = {name: value for suffix, value in settings.items() for name in variable_names(suffix)}
        if is_seal_lost:
            variables.update(dict.fromkeys([*self._server["seal_variables"], *variable_names("SEAL_TYPE")], ""))
        return variables

    def _describe_join(self, peer: _Node, shared_name: str) -> dict[str, str]:
        join = {"leader_api_addr": peer.url}
        if peer.listener.has_tls:
            join.update(leader_ca_cert_file=self._join_ca_file, leader_tls_servername=peer.host.tls_name or shared_name)
        if peer.listener.needs_client_certificate:
            join["leader_client_cert_file"] = self.listener.get("tls_cert_file")
            join["leader_client_key_file"] = self.listener.get("tls_key_file")
        return join

    def _list_names(self, shared_name: str) -> list[str]:
        listeners = list_tcp_listeners(self._config)
        local = [one.host.strip("[]") for one in listeners if one.has_tls and is_loopback(one.host)]
        return list(dict.fromkeys(filter(None, [self.host.address, self.host.tls_name or shared_name, *local])))

    def _drop_unused_needs(self) -> None:
        used = set()
        for entry in self._server["entries"]:
            used.update([entry["path"], *PLACEHOLDER.findall(entry.get("content", ""))])
        self._server["needs"] = [need for need in self._server["needs"] if need["name"] in used]

    def _note_omissions(self, *, is_seal_lost: bool) -> list[str]:
        """Return the instructions."""
        items = [item for file in self._config.files for item in file.body.items]
        omitted = [item for item in items if is_omitted(item, self.host.registrations, is_seal_lost=is_seal_lost)]
        if names := ", ".join(" ".join(item.keys) for item in omitted):
            self._notes.append(f"The configuration omits these stanzas: {names}.")
        return [
            f'Add the stanza service_registration "{item.keys[-1]}" again, if clients find the nodes through it.'
            for item in omitted
            if item.keys[0] == "service_registration"
        ]
