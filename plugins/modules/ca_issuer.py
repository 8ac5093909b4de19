#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare, activate or retire the root that a certificate authority signs with."""

from __future__ import annotations

DOCUMENTATION = r"""
module: ca_issuer
short_description: Prepare, activate or retire the root that a certificate authority signs with
version_added: 1.0.0
description:
  - Depending on O(state), creates a new root that does not sign yet (V(prepared)), makes the certificate authority
    sign with the new root (V(active)), or permanently revokes the old root (V(retired)).
  - For Vault, does not check whether all hosts trust the new root, or whether a server needs the old root. The playbook
    C(rotate_root_ca.yml) checks both.
  - Does not support step-ca, which has no API to change its roots. The step-ca root files are configured in C(ca.json).
  - For SPIRE, waits for the agents and the workloads, which takes up to an hour with SPIRE's default TTLs. Check mode
    does not wait. To verify which key signs, the module mints an SVID for the path C(/custodes/probe) and discards its
    key, also in check mode.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.ca
  - custodes.security_dr.connection
  - custodes.security_dr.auth
  - custodes.security_dr.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
notes:
  - In SPIRE, the module does not wait for banned or expired agents. It does not rotate JWT keys, or retire an authority
    that an upstream authority signed.
  - The module waits 15 seconds after the last renewal, so wait yourself if your SPIRE agents have a longer
    C(sync_interval). If you have shortened the TTLs, also wait until the older SVIDs have expired.
  - Rotate SPIRE servers that share a datastore one by one.
options:
  provider:
    description:
      - Type of the certificate authority. For V(vault_pki), the module connects to O(url). For V(spire), it runs
        C(spire-server).
    type: str
    choices: [vault_pki, spire]
    required: true
  state:
    description:
      - In Vault, V(active) makes the issuer the mount's default, and V(retired) revokes the issuer. Revocation fails if
        the C(issuer_ref) of a role still refers to the issuer or to one of its intermediates, or if the token cannot
        read all roles. A root that was renewed with the same key and subject is not revoked, because both roots share
        one CRL. It loses the usage C(issuing-certificates) instead.
      - Revocation also fails if an intermediate below the issuer can still issue, in any mount or namespace, or if the
        token cannot read C(sys/mounts). If it cannot read another namespace or trace an issuer to its root,
        revocation needs V(unseen_intermediates) in the variable C(custodes_accept_risks).
      - In SPIRE, V(prepared) fails while workloads trust the old authority, because SPIRE could no longer revoke it.
        V(active) waits until every agent has renewed its SVID, and then activates the prepared authority.
      - In SPIRE, V(retired) taints the old authority, waits until every agent has renewed its SVID and no workload has
        an SVID from the old authority, and then revokes it. An interrupted task is safe to run again.
    type: str
    choices: [prepared, active, retired]
    required: true
  name:
    description:
      - Name or ID of the issuer in Vault, or ID of the authority in SPIRE.
      - Ignored if O(provider=spire) and O(state=prepared), because SPIRE assigns the ID.
    type: str
  common_name:
    description:
      - Common name of the root that Vault creates. Defaults to O(name).
    type: str
  ttl:
    description:
      - Lifetime of the root that Vault creates, such as V(87600h) or V(3650d).
      - Vault silently caps the lifetime at the mount's C(max_lease_ttl). The module fails if the resulting lifetime is
        shorter than requested.
    type: str
    default: 87600h
  key_type:
    description:
      - Key type of the root that Vault creates (4096-bit RSA or EC P-384).
    type: str
    choices: [rsa, ec]
    default: rsa
  old_root:
    description:
      - PEM certificate of the root to replace in Vault. Defaults to the mount's default issuer, if that is a root.
      - O(state=prepared) gives the new root its limits, such as name constraints and the path length, or fails.
    type: str
    version_added: 1.2.0
  confirm:
    description:
      - Confirms O(state=retired), which cannot be undone.
    type: bool
    default: false
  spire_timeout:
    description:
      - Maximum wait for SPIRE's agents and workloads in seconds. After this time, the module fails and names them,
        and does not activate or revoke the authority.
      - Also accepts a duration, such as V(15m).
    type: raw
    default: 7200
  spire_workloads:
    description:
      - Addresses (C(HOST:PORT)) of TLS servers that present an SVID. O(state=retired) waits until an authority that
        is not tainted has signed each of these SVIDs.
      - For every SPIFFE ID that none of them presents, the module waits for the TTL of its SVIDs. This includes the ID
        of the SPIRE server. List either all instances of a SPIFFE ID or none.
      - A workload that requires a client certificate must support TLS 1.3.
    type: list
    elements: str
    default: []
  spire_checked_peers:
    description:
      - Federated trust domains, and SPIFFE IDs of downstream servers, that you have checked. The module cannot ask
        these servers. Check them and their agents with C(spire-server bundle list) or C(spire-server bundle show).
      - O(state=active) fails unless all of them are listed as having the new root. O(state=retired) fails unless all
        downstream servers are listed as no longer using the old authority.
    type: list
    elements: str
    default: []
"""

EXAMPLES = r"""
- name: Create a new root that does not sign yet
  custodes.security_dr.ca_issuer:
    provider: vault_pki
    url: https://vault.example.com:8200
    name: root-2027
    common_name: Example root 2027
    state: prepared
  register: new_root

- name: Sign with the new root after every host trusts it
  custodes.security_dr.ca_issuer:
    provider: vault_pki
    url: https://vault.example.com:8200
    name: root-2027
    state: active
"""

RETURN = r"""
remarks:
  description: The open points and the notes, each with C(kind), C(text), C(advice) and C(command).
  returned: when there is one
  type: list
  elements: dict
  sample: [{kind: note, text: The module does not wait for agents with an expired SVID., advice: "", command: ""}]
issuer:
  description: The issuer, with the same fields as in M(custodes.security_dr.ca_issuer_info). Null if it does not exist.
  returned: success
  type: dict
  sample:
    id: 8b1e9a5e-6f0c-4c3f-9d55-0a0a2f7b8c11
    name: root-2027
    state: standby
    subject: CN=Example root 2027
    fingerprint_sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    certificate: "-----BEGIN CERTIFICATE-----..."
"""

from typing import Any

from ansible.module_utils.basic import missing_required_lib
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import (
    AUTH_SPEC,
    CA_SPEC,
    CONNECTION_SPEC,
    SecurityDrModule,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.authority import NewRoot
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import CRYPTOGRAPHY_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.providers import open_authority
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire import normalize_id
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.spire_clients import format_names
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note


def main() -> None:
    """Entry point."""
    module = SecurityDrModule(
        {
            **CONNECTION_SPEC,
            **AUTH_SPEC,
            **CA_SPEC,
            "provider": {"type": "str", "choices": ["vault_pki", "spire"], "required": True},
            "state": {"type": "str", "choices": ["prepared", "active", "retired"], "required": True},
            "name": {"type": "str"},
            "common_name": {"type": "str"},
            "ttl": {"type": "str", "default": "87600h"},
            "key_type": {"type": "str", "choices": ["rsa", "ec"], "default": "rsa"},
            "old_root": {"type": "str"},
            "confirm": {"type": "bool", "default": False},
            "spire_timeout": {"type": WHOLE_SECONDS, "default": 7200},
            "spire_workloads": {"type": "list", "elements": "str", "default": []},
            "spire_checked_peers": {"type": "list", "elements": "str", "default": []},
        },
        vault=False,
    )
    if CRYPTOGRAPHY_IMPORT_ERROR is not None:
        module.fail_json(msg=missing_required_lib("cryptography"), exception=str(CRYPTOGRAPHY_IMPORT_ERROR))
    if module.params["provider"] == "vault_pki":
        module.need_hvac()
    module.run(lambda: _apply_state(module))


def _apply_state(module: SecurityDrModule) -> dict[str, Any]:
    options, dry_run = module.params, module.check_mode
    name, state = options["name"], options["state"]
    if not name and (options["provider"] == "vault_pki" or state != "prepared"):
        raise CaError("The name option is missing. Set it to the Vault issuer name or the SPIRE authority ID.")
    if state == "retired" and not options["confirm"]:
        raise CaError(f"Retiring {name} cannot be undone. Nothing was changed. Set confirm: true to retire it.")
    with open_authority(module) as ca:
        key = name
        if state == "prepared":
            root = NewRoot(
                name, options["common_name"] or name, options["ttl"], options["key_type"], options["old_root"] or ""
            )
            key, changed = ca.prepare(root, dry_run)
        else:
            changed = ca.activate(name, dry_run) if state == "active" else ca.retire(name, dry_run)
        if options["provider"] == "spire":
            key = key and normalize_id(key)
            if ca.expired_agents:
                text = (
                    f"The module does not wait for agents with an expired SVID: {format_names(ca.expired_agents)}. "
                    "They may need the current bundle before they can attest again."
                )
                module.report(Note(text))
        found = [issuer for issuer in ca.describe_issuers() if key and key in (issuer["id"], issuer["name"])]
    return {"changed": changed, "issuer": found[0] if found else None}


if __name__ == "__main__":
    main()
