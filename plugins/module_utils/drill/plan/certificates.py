# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the certificates part from the users of the CA, and from the jobs that renew their certificates."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from ...base.text import join_names
from ...pki.chain import get_alt_names, matches_host
from ...pki.rotation.family import parse
from ...pki.users.found import Listener
from ..parts.renewal_schedules import Certificate, find_schedule
from ..settings import get_address
from .ca_users import User
from .hosts import Host, Json, Survey
from .proposal import NFT, CaFiles, Proposal, choose_hosts, describe_fault

RENEWAL = ("dr_drill_certificates_renew", "{command: [/usr/local/sbin/renew-certificate, --force]}")

Probe = Callable[[Json, str], bool]
"""Return whether the controller gets a certificate, in PEM, from an endpoint."""

_ANY_ADDRESS = ("127.0.0.1", "::1")
"""The search contacts a listener there if it listens on all addresses."""
_MAX_NAMED = 10


class CertificatePlanner:
    """The users of the `roots`, at the Unix time `now`."""

    def __init__(self, survey: Survey, roots: Sequence[str], users: Sequence[User], now: float) -> None:
        self._survey, self._roots, self._users, self._now = survey, roots, users, now

    def propose(self, ca_files: CaFiles, probe: Probe, uses: Mapping[str, Sequence[str]]) -> Proposal:
        """Return the part for the hosts whose endpoints the controller reaches."""
        # An operator installs the certificates of Vault's nodes, unless they have a job for that.
        users = [user for user in self._users if user.host.name not in self._survey.vault_hosts or self._has_job(user)]
        if not users:
            return self._explain_absence()
        endpoints = [_to_endpoint(user.host, listener) for user in self._users for listener in user.listeners]
        proposal = Proposal(found=list(dict.fromkeys(map(get_address, endpoints))), to_type=RENEWAL)
        proposal.defects = {user.host.name: problem for user in users if (problem := self._find_defect(user))}
        listening = {user.host.name: user for user in users if user.listeners}
        candidates = choose_hosts([user.host for user in listening.values() if user.host.has_nft], proposal.defects)
        reached = {host.name: _list_reachable(listening[host.name], probe) for host in candidates}
        hosts = [host for host in candidates if reached[host.name]]
        addresses = self._list_ca_addresses(hosts)
        if listening and not candidates:
            proposal.lacks = NFT
        elif not hosts:
            proposal.lacks = "a TLS endpoint with a certificate of the CA that the controller can reach"
        elif not addresses:
            proposal.lacks = "dr_drill_certificates_fault, because no renewal job names the address of the CA"
        else:
            chosen = [endpoint for host in hosts for endpoint in reached[host.name]]
            ca_cert = ca_files.add("".join(self._roots))
            proposal.values = {"endpoints": chosen, "ca_cert": ca_cert, "fault": {"unreachable": addresses}}
            proposal.covers = f"{len(set(map(get_address, chosen)))} of {len(proposal.found)} endpoints"
            proposal.notes = [*self._describe(hosts), *describe_fault(addresses, hosts, uses)]
        return proposal

    def _explain_absence(self) -> Proposal:
        renewing = [host.name for host in self._survey.hosts if any(job.ca_addresses for job in host.renewals)]
        if not renewing:
            return Proposal()
        return Proposal(lacks=f"dr_drill_certificates_ca_cert, the root of the certificates on {renewing[0]}")

    def _has_job(self, user: User) -> bool:
        return any(find_schedule(one, user.host.renewals, self._now).jobs for one in (*user.served, *user.unserved))

    def _find_defect(self, user: User) -> str:
        """A certificate that no listener presents may be installed by hand, so only a broken job counts for it."""
        renewals = user.host.renewals
        schedules = [find_schedule(one, renewals, self._now) for one in user.served]
        schedules += filter(lambda one: one.jobs, (find_schedule(one, renewals, self._now) for one in user.unserved))
        return " ".join(dict.fromkeys(schedule.problem for schedule in schedules if schedule.problem))

    def _list_ca_addresses(self, hosts: Sequence[Host]) -> list[str]:
        """A job that names no address probably calls Vault. The drill fails if a renewal succeeds despite the fault."""
        names = [host.name for host in hosts]
        addresses: list[str] = []
        for user in (user for user in self._users if user.host.name in names):
            jobs = [job for one in user.served for job in find_schedule(one, user.host.renewals, self._now).jobs]
            addresses += [address for job in jobs for address in job.ca_addresses] or self._survey.vault_addresses
        return list(dict.fromkeys(addresses))

    def _describe(self, hosts: Sequence[Host]) -> list[str]:
        subjects = ", ".join(parse(root).subject.rfc4514_string() for root in self._roots[:_MAX_NAMED])
        sentences = [f"The root is {subjects}."]
        left_out = []
        for user in self._users:
            if user.host in hosts:
                sentences += [self._describe_schedule(user.host, certificate) for certificate in user.served]
            unused = user.unserved if user.host in hosts else [*user.served, *user.unserved]
            left_out += [f"{certificate.name} on {user.host.name}" for certificate in unused]
        if left_out:
            sentences.append(f"Not covered: {join_names(left_out, _MAX_NAMED)}.")
        return sentences

    def _describe_schedule(self, host: Host, certificate: Certificate) -> str:
        jobs = find_schedule(certificate, host.renewals, self._now).jobs
        renewer = ", ".join(dict.fromkeys(job.name for job in jobs)) or "no job"
        return f"On {host.name}, {renewer} renews {certificate.name}."


def _list_reachable(user: User, probe: Probe) -> list[Json]:
    pairs = [(_to_endpoint(user.host, listener), listener.chain[0]) for listener in user.listeners]
    return [endpoint for endpoint, pem in pairs if probe(endpoint, pem)]


def _to_endpoint(host: Host, listener: Listener) -> Json:
    address = host.address if listener.address in _ANY_ADDRESS else listener.address
    endpoint: Json = {"host": address, "port": listener.port}
    certificate = parse(listener.chain[0])
    if listener.server_name:
        endpoint["server_name"] = listener.server_name
    elif not matches_host(address, certificate) and (names := get_alt_names(certificate)):
        endpoint["server_name"] = names[0].replace("*", "custodes-test")
    return endpoint


def map_owners(users: Sequence[User]) -> dict[str, str]:
    """Return the host of each endpoint that the search has found."""
    return {get_address(_to_endpoint(user.host, one)): user.host.name for user in users for one in user.listeners}
