# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage the X.509 authorities of SPIRE with ``spire-server`` on the SPIRE server host.

The code verifies each change, even if the command succeeds. The list commands fetch all pages before they print.

Source: the output of SPIRE 1.13.3. The commands exist since SPIRE 1.12.
"""

from __future__ import annotations

import base64
import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from ..base.errors import CaError
from ..base.host.commands import NOT_STARTED, Runner
from ..base.untrusted import DataError, load_json
from .authority import NewRoot
from .certificates import describe_issuer, describe_missing, is_signed_by, parse_certificate, subject_key_id, to_pem
from .limits import require_limits
from .spire_clients import Agent, Clients, Renewals, format_id, format_names, split_address

Slots = Mapping[str, Mapping[str, Any]]
"""SPIRE's description of the authority in each slot."""

STATES = {"active": "active", "prepared": "standby", "old": "old"}
"""Mapping from SPIRE slots to the states that the modules return."""

_ID = {"trust_domain": str, "path": str}
_SCHEMA = {
    "agents": [{"id": _ID, "x509svid_serial_number": str, "x509svid_expires_at": str, "banned": bool}],
    "entries": [{"spiffe_id": _ID, "parent_id": _ID, "x509_svid_ttl": int, "downstream": bool}],
    "bundles": [{"trust_domain": str}],
}
_UPSTREAM = "upstream_authority_subject_key_id"
_SERVER_PATH = "/spire/server"


class Spire:
    """The local authorities of one SPIRE server.

    Args:
        run: function that runs a command.
        program: name or path of ``spire-server``.
        socket: path to the server's API socket. If omitted, SPIRE uses its default.
        clients: the clients to wait for, in addition to the agents.

    Attributes:
        expired_agents: SPIFFE IDs of the agents that the last change did not wait for, because their SVID had expired.
    """

    def __init__(
        self,
        run: Runner,
        program: str = "spire-server",
        socket: Optional[str] = None,
        clients: Optional[Clients] = None,
    ) -> None:
        self.expired_agents: list[str] = []
        self._clients = clients or Clients()
        self._run = run
        self._program = program
        self._socket = ["-socketPath", socket] if socket else []

    def authorities(self) -> dict[str, Mapping[str, Any]]:
        """Return the authorities in the active, prepared and old slots, omitting empty slots. Raises CaError."""
        response = self._call("localauthority", "x509", "show")
        slots: dict[str, Mapping[str, Any]] = {}
        for slot in STATES:
            entry = response.get(slot)
            if isinstance(entry, dict) and entry.get("authority_id"):
                if not isinstance(entry["authority_id"], str):
                    raise CaError(f"{self._program} returned an ID for the {slot} authority that is not a string.")
                slots[slot] = {**entry, "authority_id": entry["authority_id"].lower()}
        return slots

    def bundle(self, errors: Optional[list[CaError]] = None) -> dict[str, tuple[str, bool]]:
        """Return (PEM, tainted) for each root that workloads trust, keyed by subject key ID. Raises CaError.

        If `errors` is given, the error of an invalid root is appended to it instead of being raised.
        """
        response = self._call("bundle", "show").get("x509_authorities")
        if not isinstance(response, list):
            raise CaError(f"{self._program} bundle show returned no x509_authorities. SPIRE 1.12 or newer is required.")
        roots = {}
        for entry in response:
            try:
                pem = _decode(entry.get("asn1") if isinstance(entry, dict) else None, "spire-server bundle show")
                roots[subject_key_id(pem, "spire-server bundle show")] = (pem, bool(entry.get("tainted")))
            except CaError as error:
                if errors is None:
                    raise
                errors.append(error)
        return roots

    def describe_issuers(self) -> list[dict[str, Any]]:
        """See CertificateAuthority. Return the authorities in SPIRE's slots, then the other roots in the bundle."""
        errors: list[CaError] = []
        bundle = self.bundle(errors)
        issuers = []
        for slot, entry in self.authorities().items():
            key = entry["authority_id"]
            pem = bundle.pop(key, ("", False))[0]
            issuers.append({"id": key, "name": "", "state": STATES[slot], **_describe(pem)})
        issuers += [
            {"id": key, "name": "", "state": "trusted", **_describe(pem)} for key, (pem, _tainted) in bundle.items()
        ]
        return issuers + [{"id": "", "name": "", "state": "trusted", **describe_missing(error)} for error in errors]

    def prepare(self, root: Optional[NewRoot] = None, dry_run: bool = False) -> tuple[Optional[str], bool]:  # noqa: ARG002
        """See RotatingAuthority. SPIRE's own configuration defines name, lifetime and key, so `root` is not used."""
        slots = self.authorities()
        if "prepared" in slots:
            return slots["prepared"]["authority_id"], False
        old = self._find_unrevoked(slots)
        if old:
            raise CaError(
                f"Cannot prepare an authority: workloads still trust the old authority {old}. A new one would take its "
                "slot, and SPIRE could no longer revoke it. Nothing was changed. Retire the old authority first."
            )
        if dry_run:
            return None, True
        self._call("localauthority", "x509", "prepare")
        after = self.authorities().get("prepared")
        if not after:
            raise CaError("SPIRE prepared an authority, but does not list it as prepared. Check the SPIRE server log.")
        return after["authority_id"], True

    def activate(self, authority: str, dry_run: bool = False) -> bool:
        """Activate the prepared authority after all agents have its root. Return whether anything changed.

        Raises:
            CaError: the authority is not prepared, a client may not have the root, or SPIRE signs with another key.
        """
        authority, slots = normalize_id(authority), self.authorities()
        if _is_in_slot(slots, "active", authority):
            self._mint(authority)
            return False
        if not _is_in_slot(slots, "prepared", authority):
            raise CaError(
                f"SPIRE's authority {authority} is not the prepared one ({_format_slots(slots)}), so it was not "
                "activated. Prepare an authority, and pass its ID in the name option."
            )
        upstream, current = (slots.get(slot, {}).get(_UPSTREAM) for slot in ("prepared", "active"))
        bundle = self.bundle()
        if not upstream and authority not in bundle:
            raise CaError(
                f"Cannot activate {authority}: it is not in the bundle, so no agent trusts it. Nothing was changed. "
                "Check the SPIRE server log."
            )
        old_root = bundle.get(current or slots.get("active", {}).get("authority_id", ""))
        new_root = bundle.get(upstream or authority)
        if old_root and new_root:
            advice = f"{authority} was not activated, but its root is in SPIRE's bundle. Check the upstream authority."
            require_limits(old_root[0], new_root[0], advice)
        if not upstream or upstream != current:
            self._wait_for_root(authority, dry_run)
        if dry_run:
            return True
        # SPIRE's own schedule may have activated the authority during the wait.
        if not _is_in_slot(self.authorities(), "active", authority):
            self._call("localauthority", "x509", "activate", "-authorityID", authority)
        if not _is_in_slot(self.authorities(), "active", authority):
            raise CaError(f"SPIRE activated {authority}, but shows another one as active. Check the SPIRE server log.")
        self._mint(authority)
        return True

    def retire(self, authority: str, dry_run: bool = False) -> bool:
        """Taint the old authority, wait until no client needs it, and revoke it. Return whether anything changed.

        Raises:
            CaError: SPIRE cannot revoke the authority, a client may still need it, or it stays in the bundle.
        """
        authority, slots, bundle = normalize_id(authority), self.authorities(), self.bundle()
        if not self._needs_revocation(authority, slots, bundle):
            return False
        pem, tainted = bundle.pop(authority)
        roots = [root for root, is_tainted in bundle.values() if not is_tainted]
        for address in self._clients.workloads:
            split_address(address)
        entries = self._list("entries", "entry", "show")
        self._check_peers(f"retire {authority}", _downstream_ids(entries), "may still use it")
        lifetimes = self._svid_lifetimes(entries, slots.get("active", {}).get("authority_id", ""))
        # The authority no longer signs, so its last SVID is older than this time.
        start = self._clients.clock()
        remaining = _expiry(pem) - start

        def find_workloads(elapsed: float) -> tuple[list[str], dict[str, float]]:
            asked, problems = self._clients.ask_workloads(roots)
            ttls = {name: min(ttl, remaining) for name, ttl in lifetimes.items() if name not in asked}
            return problems, {name: ttl for name, ttl in ttls.items() if ttl > elapsed}

        if late := find_workloads(self._clients.timeout)[1]:
            cause = _describe_workloads([], late)[0]
            raise CaError(f"Cannot retire {authority} within {self._clients.timeout} s. Nothing was changed. {cause}")
        renewals = self._watch_agents()
        if dry_run:
            return True

        def find_obstacles() -> list[str]:
            if not _is_in_slot(self.authorities(), "old", authority):
                raise CaError("It left the old slot, so SPIRE cannot revoke it. It stays trusted until it expires.")
            workloads = _describe_workloads(*find_workloads(self._clients.clock() - start))
            return renewals.find_obstacles(self._agents()) + workloads

        if not tainted:
            self._call("localauthority", "x509", "taint", "-authorityID", authority)
        try:
            obstacles = self._clients.wait(find_obstacles)
        except CaError as error:
            raise _unrevoked_error(authority, str(error), not tainted) from error
        if obstacles:
            cause = f"The limit of {self._clients.timeout} s has passed. {' '.join(obstacles)} Then run the task again."
            raise _unrevoked_error(authority, cause, not tainted)
        self._call("localauthority", "x509", "revoke", "-authorityID", authority)
        if authority in self.bundle():
            raise CaError(f"SPIRE revoked {authority}, but it is still in the bundle. Check the SPIRE server log.")
        return True

    def _needs_revocation(self, authority: str, slots: Slots, bundle: Mapping[str, object]) -> bool:
        """Return whether the authority is old and trusted. Raises CaError if this server cannot revoke it."""
        for slot in ("active", "prepared"):
            if _is_in_slot(slots, slot, authority):
                raise CaError(f"SPIRE's authority {authority} was not revoked because it is the {slot} authority.")
        if _is_in_slot(slots, "old", authority):
            upstream = slots["old"].get(_UPSTREAM)
            if upstream:
                raise CaError(
                    f"SPIRE's authority {authority} is signed by the upstream authority {upstream}, so it was not "
                    "revoked. Taint and revoke the upstream authority with spire-server upstreamauthority."
                )
            return authority in bundle
        if authority in bundle:
            raise CaError(
                f"Cannot retire {authority}: it is in the bundle, but in no slot of this server "
                f"({_format_slots(slots)}). Nothing was changed. If several servers share the datastore, run the task "
                "on the server that lists it as old. If no server does, it stays trusted until it expires."
            )
        if self._find_unrevoked(slots):
            raise CaError(
                f"Cannot retire {authority}: SPIRE does not know it ({_format_slots(slots)}), and workloads still "
                "trust the old authority. Nothing was changed. Check the name option."
            )
        return False

    def _find_unrevoked(self, slots: Slots) -> Optional[str]:
        """Return the ID of the old authority if it is in the bundle and has not expired."""
        old = slots.get("old", {}).get("authority_id")
        root = self.bundle().get(old) if old else None
        return old if root and _expiry(root[0]) > self._clients.clock() else None

    def _wait_for_root(self, authority: str, dry_run: bool) -> None:
        peers = [str(peer.get("trust_domain")) for peer in self._list("bundles", "bundle", "list")]
        peers += _downstream_ids(self._list("entries", "entry", "show"))
        self._check_peers(f"activate {authority}", peers, "may not have its root")
        renewals = self._watch_agents()
        obstacles = [] if dry_run else self._clients.wait(lambda: renewals.find_obstacles(self._agents()))
        if obstacles:
            raise CaError(
                f"Cannot activate {authority}: after {self._clients.timeout} s, not all agents are known to have its "
                f"root. Nothing was changed. {obstacles[0]} Then run the task again."
            )

    def _check_peers(self, action: str, peers: Sequence[str], risk: str) -> None:
        unchecked = self._clients.unchecked(peers)
        if unchecked:
            raise CaError(
                f"Cannot {action}: these federated or downstream servers {risk}, and this server cannot ask them: "
                f"{format_names(unchecked)}. Nothing was changed. Check them, then list them in spire_checked_peers."
            )

    def _watch_agents(self) -> Renewals:
        renewals = Renewals(self._agents(), self._clients.clock())
        self.expired_agents = renewals.expired
        return renewals

    def _agents(self) -> dict[str, Agent]:
        """Return the agents that are not banned. An agent with an invalid expiry counts as not expired."""
        agents = {}
        for agent in self._list("agents", "agent", "list"):
            if not agent.get("banned"):
                expires = agent.get("x509svid_expires_at") or ""
                agents[format_id(agent.get("id") or {})] = Agent(
                    agent.get("x509svid_serial_number") or "",
                    float(expires) if re.fullmatch("[1-9][0-9]*", expires) else math.inf,
                )
        return agents

    def _svid_lifetimes(self, entries: Sequence[Mapping[str, Any]], active: str) -> dict[str, float]:
        """Return the longest lifetime of an SVID in seconds by SPIFFE ID, including the ID of the server."""
        domain, default = self._mint(active)
        lifetimes = {f"spiffe://{domain}{_SERVER_PATH}": default}
        for entry in entries:
            # An entry whose parent is the server is an alias for agents, and has no SVID.
            if (entry.get("parent_id") or {}).get("path") != _SERVER_PATH:
                name = format_id(entry.get("spiffe_id") or {})
                lifetimes[name] = max(lifetimes.get(name, 0), entry.get("x509_svid_ttl") or default)
        return lifetimes

    def _mint(self, authority: str) -> tuple[str, float]:
        """Verify that the authority signs a new SVID. Return the trust domain and the default TTL in seconds.

        No command prints the default TTL. The private key of the SVID is discarded.
        """
        domain = str(self._call("bundle", "show").get("trust_domain"))
        start = self._clients.clock()
        probe = f"spiffe://{domain}/custodes/probe"
        svids = self._call("x509", "mint", "-spiffeID", probe, schema=[{"x509_svid": [str]}])
        chain = [_decode(item, "spire-server x509 mint") for svid in svids for item in svid.get("x509_svid") or []]
        # An authority is in the chain if an upstream authority signed it. Otherwise, it is in the bundle.
        issuers = [*chain[1:], *(pem for pem, _tainted in self.bundle().values())]
        if not chain or not any(
            subject_key_id(pem, "SPIRE") == authority and is_signed_by(chain[0], pem) for pem in issuers
        ):
            raise CaError(
                f"SPIRE lists {authority} as active, but a new SVID does not verify with that authority. Nothing was "
                "tainted or revoked. Check the SPIRE server log."
            )
        return domain, _expiry(chain[0]) - math.floor(start)

    def _list(self, key: str, *args: str) -> list[Mapping[str, Any]]:
        items = self._call(*args).get(key)
        if not isinstance(items, list):
            raise CaError(f"{self._program} {' '.join(args)} returned no {key}. SPIRE 1.12 or newer is required.")
        return items

    def _call(self, *args: str, schema: object = None) -> Any:
        command = [self._program, *args, "-output", "json", *self._socket]
        status, output, errors = self._run(command)
        if status == NOT_STARTED:
            raise CaError(
                f"Cannot run {errors.strip()}. Run the module on the SPIRE server's host, and set the spire_server "
                "option to the path of spire-server."
            )
        command_line = " ".join(command)
        if status != 0:
            raise CaError(
                f"{command_line} exited with {status}: {errors.strip() or output.strip() or 'no output'}. Run the "
                "module on the SPIRE server's host, as a user with access to its socket (the spire_socket option)."
            )
        try:
            return load_json(output, schema or _SCHEMA)
        except DataError as error:
            raise CaError(
                f"{command_line} returned no JSON object in the format of SPIRE 1.12 or newer: {error}."
            ) from error


def normalize_id(authority: str) -> str:
    """Return an authority ID as SPIRE writes it. OpenSSL prints it in uppercase with colons. Raises CaError."""
    normalized = authority.strip().replace(":", "").lower()
    if not re.fullmatch("[0-9a-f]+", normalized):
        raise CaError(
            f"{authority} is not the ID of a SPIRE authority. Nothing was changed. Use ca_issuer_info to list the IDs."
        )
    return normalized


def _unrevoked_error(authority: str, cause: str, changed: bool) -> CaError:
    error = CaError(f"SPIRE's authority {authority} is tainted, but was not revoked. {cause}")
    error.fields = {"changed": changed}
    return error


def _describe_workloads(problems: Sequence[str], ttls: Mapping[str, float]) -> list[str]:
    obstacles = [f"Check these workloads: {format_names(problems)}."] if problems else []
    if ttls:
        obstacles.append(
            f"The SVIDs of {format_names(list(ttls))} can be valid for {math.ceil(max(ttls.values()))} s. Set "
            "spire_timeout higher, or list reachable addresses for all of them in spire_workloads."
        )
    return obstacles


def _downstream_ids(entries: Sequence[Mapping[str, Any]]) -> list[str]:
    return sorted({format_id(entry.get("spiffe_id") or {}) for entry in entries if entry.get("downstream")})


def _expiry(pem: str) -> float:
    return parse_certificate(pem, "SPIRE").not_valid_after_utc.timestamp()


def _decode(encoded: Any, source: str) -> str:
    try:
        der = base64.b64decode(encoded, validate=True)
    except (TypeError, ValueError) as error:
        raise CaError(f"{source} returned a certificate that is not valid Base64.") from error
    return to_pem(der, source)


def _is_in_slot(slots: Slots, slot: str, authority: str) -> bool:
    return bool(slots.get(slot, {}).get("authority_id") == authority)


def _format_slots(slots: Slots) -> str:
    return ", ".join(f"{slot} is {entry['authority_id']}" for slot, entry in slots.items()) or "it has no authorities"


def _describe(pem: str) -> dict[str, Any]:
    # `pem` is empty if an upstream authority signed this authority, which is then not in the bundle.
    return describe_issuer(pem, "SPIRE") if pem else describe_missing()
