# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage the X.509 authorities of SPIRE with ``spire-server`` on the SPIRE server host.

Implemented from the documented output of ``spire-server localauthority x509`` and ``spire-server bundle show`` (SPIRE
1.12 and newer). The code has not been tested against a live server. It verifies each change, even if the command
succeeds.

Source: SPIRE, doc/spire_server.md, and the JSON in its CLI tests.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional

from ..host.untrusted import DataError, load_json
from .authority import NewRoot
from .certificates import describe_issuer, describe_missing, subject_key_id, to_pem
from .errors import CaError

Run = Callable[[Sequence[str]], tuple[int, str, str]]
"""Function that runs a command and returns its exit code, standard output and standard error."""

STATES = {"active": "active", "prepared": "standby", "old": "old"}
"""Mapping from SPIRE slots to the states that the modules return."""


class Spire:
    """The local authorities of one SPIRE server.

    Args:
        run: function that runs a command.
        program: name or path of ``spire-server``.
        socket: path to the server's API socket. If omitted, SPIRE uses its default.
    """

    def __init__(self, run: Run, program: str = "spire-server", socket: Optional[str] = None) -> None:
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
                slots[slot] = entry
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
                pem = self._decode_root(entry)
                roots[subject_key_id(pem, "spire-server bundle show")] = (pem, bool(entry.get("tainted")))
            except CaError as error:
                if errors is None:
                    raise
                errors.append(error)
        return roots

    def _decode_root(self, entry: Any) -> str:
        try:
            der = base64.b64decode(entry["asn1"], validate=True)
        except (KeyError, TypeError, ValueError) as error:
            raise CaError(f"{self._program} bundle show returned a root without a valid certificate.") from error
        return to_pem(der, "spire-server bundle show")

    def describe_issuers(self) -> list[dict[str, Any]]:
        """See CertificateAuthority. Return the authorities in SPIRE's slots, then the other roots in the bundle."""
        errors: list[CaError] = []
        bundle = self.bundle(errors)
        issuers = []
        for slot, entry in self.authorities().items():
            key = entry["authority_id"]
            pem = bundle.pop(key.lower(), ("", False))[0]
            issuers.append({"id": key, "name": "", "state": STATES[slot], **_describe(pem)})
        issuers += [
            {"id": key, "name": "", "state": "trusted", **_describe(pem)} for key, (pem, _tainted) in bundle.items()
        ]
        return issuers + [{"id": "", "name": "", "state": "trusted", **describe_missing(error)} for error in errors]

    def prepare(self, root: Optional[NewRoot] = None, dry_run: bool = False) -> tuple[Optional[str], bool]:  # noqa: ARG002
        """See RotatingAuthority. SPIRE's own configuration defines name, lifetime and key, so `root` is not used."""
        before = self.authorities().get("prepared")
        if before:
            return before["authority_id"], False
        if dry_run:
            return None, True
        self._call("localauthority", "x509", "prepare")
        after = self.authorities().get("prepared")
        if not after:
            raise CaError("SPIRE prepared an authority, but does not list it as prepared. Check the SPIRE server log.")
        return after["authority_id"], True

    def activate(self, authority: str, dry_run: bool = False) -> bool:
        """Activate the authority. Return whether anything changed. Raises CaError if the authority is not prepared."""
        slots = self.authorities()
        if _is_in_slot(slots, "active", authority):
            return False
        if not _is_in_slot(slots, "prepared", authority):
            raise CaError(
                f"SPIRE's authority {authority} is not the prepared one ({_format_slots(slots)}), so it was not "
                "activated. Prepare an authority, and pass its ID in the name option."
            )
        if dry_run:
            return True
        self._call("localauthority", "x509", "activate", "-authorityID", authority)
        if not _is_in_slot(self.authorities(), "active", authority):
            raise CaError(f"SPIRE activated {authority}, but shows another one as active. Check the SPIRE server log.")
        return True

    def retire(self, authority: str, dry_run: bool = False) -> bool:
        """Taint the old authority so that all agents get new certificates, then revoke it. Return whether it changed.

        Raises:
            CaError: the authority is active or prepared, an upstream authority signed it, or it stays in the bundle.
        """
        slots = self.authorities()
        for slot in ("active", "prepared"):
            if _is_in_slot(slots, slot, authority):
                raise CaError(f"SPIRE's authority {authority} was not revoked because it is the {slot} authority.")
        upstream = slots.get("old", {}).get("upstream_authority_subject_key_id")
        if upstream and _is_in_slot(slots, "old", authority):
            raise CaError(
                f"SPIRE's authority {authority} is signed by the upstream authority {upstream}, so it was not revoked. "
                "Taint and revoke the upstream authority with spire-server upstreamauthority."
            )
        bundle_entry = self.bundle().get(authority.lower())
        if bundle_entry is None:
            return False
        if dry_run:
            return True
        if not bundle_entry[1]:
            self._call("localauthority", "x509", "taint", "-authorityID", authority)
        self._call("localauthority", "x509", "revoke", "-authorityID", authority)
        if authority.lower() in self.bundle():
            raise CaError(f"SPIRE revoked {authority}, but it is still in the bundle. Check the SPIRE server log.")
        return True

    def _call(self, *args: str) -> Mapping[str, Any]:
        command = [self._program, *args, "-output", "json", *self._socket]
        status, output, errors = self._run(command)
        command_line = " ".join(command)
        if status != 0:
            raise CaError(
                f"{command_line} exited with {status}: {errors.strip() or output.strip() or 'no output'}. Run the "
                "module on the SPIRE server's host, as a user with access to its socket."
            )
        try:
            response: dict[str, Any] = load_json(output, dict)
        except DataError as error:
            raise CaError(f"{command_line} returned no JSON object. SPIRE 1.12 or newer is required.") from error
        return response


def _is_in_slot(slots: Mapping[str, Mapping[str, Any]], slot: str, authority: str) -> bool:
    return bool(slots.get(slot, {}).get("authority_id") == authority)


def _format_slots(slots: Mapping[str, Mapping[str, Any]]) -> str:
    return ", ".join(f"{slot} is {entry['authority_id']}" for slot, entry in slots.items()) or "it has no authorities"


def _describe(pem: str) -> dict[str, Any]:
    # `pem` is empty if an upstream authority signed this authority, which is then not in the bundle.
    return describe_issuer(pem, "SPIRE") if pem else describe_missing()
