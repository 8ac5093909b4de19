# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress of one run that builds the servers. facts.Rebuild has what the next run needs."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, TypedDict

from ....pki.own_pki import OwnPki
from ...node.new_host.blank_host import Survey
from ...node.server.saved import SavedServer
from ..engine.stored import Stored
from .rewrite import HostPlan


class Report(TypedDict):
    """A host, and what the operator has set for it.

    Attributes:
        given_secrets: the names in vault_recovery_server_secrets.
        chain, root: the operator's certificate with its issuers, and the root that it ends at. Otherwise "".
        ca: the certificates in the CA files of the kit and of the operator, or "".
    """

    survey: Survey
    origin_responses: list[dict[str, Any]]
    given_secrets: list[str]
    chain: str
    root: str
    ca: str


@dataclass
class RebuildRun(Stored):
    """It is empty unless the hosts are blank, or have the servers that an interrupted run has built.

    Attributes:
        servers, stored, own_pki: the content of the kit's servers.json.
        node_ids, urls, tls_names: those that rebuild_vault has chosen, by host.
        addresses: the name or the IP address of each host in its URL.
        order: these hosts in the order of their nodes. The journal sorts a dictionary by its keys.
        installs: whether this run installs the servers. Once a node has data, a resumed run does not.
        files: the path of each program and plugin on the controller, by its checksum.
        program_problem: why the recovery needs vault_binary, or "".
        signed: the chain and the root that the cluster's own PKI has issued for each host.
        expiries: the end of each of these certificates.
    """

    servers: dict[str, SavedServer] = field(default_factory=dict)
    stored: list[str] = field(default_factory=list)
    own_pki: OwnPki | None = None
    reports: dict[str, Report] = field(default_factory=dict)
    node_ids: dict[str, str] = field(default_factory=dict)
    urls: dict[str, str] = field(default_factory=dict)
    tls_names: dict[str, str] = field(default_factory=dict)
    addresses: dict[str, str] = field(default_factory=dict)
    order: list[str] = field(default_factory=list)
    installs: bool = False
    files: dict[str, str] = field(default_factory=dict)
    program_problem: str = ""
    plans: dict[str, HostPlan] = field(default_factory=dict)
    signed: dict[str, dict[str, str]] = field(default_factory=dict)
    expiries: list[str] = field(default_factory=list)

    def list_exposed(self) -> list[str]:
        """Return the hosts that cannot isolate their servers. Rules for the user root would also cut off SSH."""
        as_root = [host for host, plan in self.plans.items() if plan["server"]["account"]["name"] == "root"]
        return [host for host, one in self.reports.items() if host in as_root or not one["survey"]["can_isolate"]]

    def list_uncertified(self) -> list[str]:
        """Return the hosts that need a certificate, and have none from the operator."""
        return [host for host, plan in self.plans.items() if plan["server"]["tls"] and not self.reports[host]["chain"]]


@dataclass
class KitRun(Stored):
    """It is empty outside of a kit.

    Attributes:
        edition: the fields of the kit's `Edition`.
        former: the fields of the `KitRecord` in each former store, by its label.
    """

    edition: dict[str, Any] = field(default_factory=dict)
    former: dict[str, Any] = field(default_factory=dict)


@dataclass
class NamespaceRun(Stored):
    """It is empty unless the nodes are pods, and the kit has a `SavedNamespace`, which describes the other fields.

    Attributes:
        kit: the kit's directory.
        missing_urls: the addresses of the pods, if their StatefulSet does not exist.
        lost_context: the kit's context, if the run uses the current one because the kubeconfig lacks it.
        living_source: a sentence, if the source cluster still runs in another place.
        unseen_source: a sentence, if the run cannot ask that place.
        gaps: what protect_vault could not save of the release.
        is_unfinished: the StatefulSet exists, but Helm has not finished its release.
    """

    kit: str = ""
    release: str = ""
    chart: str = ""
    needs: list[str] = field(default_factory=list)
    cronjob_needs: list[str] = field(default_factory=list)
    missing_urls: list[str] = field(default_factory=list)
    lost_context: str = ""
    living_source: str = ""
    unseen_source: str = ""
    is_unfinished: bool = False
    creates_namespace: bool = False
    namespace: str = ""
    gaps: list[str] = field(default_factory=list)
