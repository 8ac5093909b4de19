#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sign a drill record, or verify the signatures of all records."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_signature
short_description: Sign a drill record, or verify the signatures of all records
version_added: 1.0.0
description:
  - Signs the SHA-256 of a record with an SSH key or with a Vault transit key. If a person without the key rewrites a
    signed record, the verification detects the change.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.connection
  - custodes.security_dr.auth
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: full
requirements:
  - ssh-keygen from OpenSSH 8.1 or newer, for O(method=ssh)
options:
  path:
    description:
      - If O(state=signed), the path to the record file. A record that O(key) has already signed is not changed.
        If the record has any other signature, the module fails.
      - If O(state=verified), the path to the records directory.
    type: path
    required: true
  state:
    description:
      - V(signed) signs one record. The module does not sign a whole directory, because an attacker
        may have added records to it.
      - V(verified) verifies the signatures of all records and fails if any signature is invalid.
    type: str
    choices: [signed, verified]
    default: signed
  sha256:
    description:
      - Hash that the record must have. Used only if O(state=signed). Without this option, the module signs the
        record even if an attacker has replaced it.
    type: str
  method:
    description:
      - Signature method.
    type: str
    choices: [ssh, vault_transit]
    required: true
  key:
    description:
      - To sign with V(ssh), specify the private key file, or the public key file if ssh-agent holds the private key.
      - To verify with V(ssh), specify the signer's identity, as listed in O(allowed_signers).
      - For V(vault_transit), the name of the key.
    type: str
    required: true
  allowed_signers:
    description:
      - Allowed signers file for verification with V(ssh). Each line has the form C(IDENTITY PUBLIC-KEY). See
        B(ssh-keygen(1)).
    type: path
  transit_mount:
    description:
      - Mount path of the transit engine.
    type: str
    default: transit
  required:
    description:
      - Whether V(verified) also fails if a record has no signature made with this O(method).
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Sign a record with a Vault transit key
  custodes.security_dr.drill_signature:
    path: /var/lib/dr-drills/drill-20261127T221500Z.json
    sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    method: vault_transit
    key: dr-drill
    url: https://vault.example.com:8200

- name: Verify that all records are signed with the drill SSH key
  custodes.security_dr.drill_signature:
    path: /var/lib/dr-drills
    state: verified
    method: ssh
    key: dr-drill@example.com
    allowed_signers: /etc/dr-drill/allowed_signers
"""

RETURN = r"""
unsigned:
  description: File names of the records without a signature made with this O(method).
  returned: when O(state=verified)
  type: list
  elements: str
  sample: []
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain, signature
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule


def main() -> None:
    """Run the module."""
    module = SecurityDrModule(
        {
            "path": {"type": "path", "required": True},
            "state": {"type": "str", "choices": ["signed", "verified"], "default": "signed"},
            "sha256": {"type": "str"},
            "method": {"type": "str", "choices": ["ssh", "vault_transit"], "required": True},
            "key": {"type": "str", "required": True, "no_log": False},
            "allowed_signers": {"type": "path"},
            "transit_mount": {"type": "str", "default": "transit"},
            "required": {"type": "bool", "default": True},
        },
    )
    module.run(lambda: _run(module))


def _run(module: SecurityDrModule) -> dict[str, Any]:
    options = module.params
    if options["method"] == "ssh":
        return _sign_or_verify(module, signature.SshSigner(options["key"], options["allowed_signers"] or ""))
    with module.session() as client:
        return _sign_or_verify(
            module, signature.TransitSigner(client.request, options["key"], options["transit_mount"])
        )


def _sign_or_verify(module: SecurityDrModule, signer: Any) -> dict[str, Any]:
    options, path = module.params, Path(module.params["path"])
    if options["state"] == "signed":
        if path.is_dir():
            raise DrillError(
                f"Cannot sign {path}: it is a directory. Check the record that you want to sign, "
                "then set the path option to its file."
            )
        return {"changed": signature.sign(path, signer, module.check_mode, options["sha256"])}
    records = chain.read_records(path)
    if not records:
        raise DrillError(f"Cannot verify the signatures: there are no drill records in {path}. Check the path option.")
    invalid, unsigned = signature.verify_records(records, signer)
    if invalid or (unsigned and options["required"]):
        raise DrillError(" ".join(_explain(invalid, unsigned, options["key"])))
    return {"changed": False, "unsigned": unsigned}


def _explain(invalid: Sequence[str], unsigned: Sequence[str], key: str) -> Iterator[str]:
    yield from (f"{name} has an invalid signature." for name in invalid)
    if invalid:
        yield f"Such a record was modified by a person without the key, or was signed with a key other than {key}."
    yield from (f"{name} is not signed." for name in unsigned)
    if unsigned:
        yield (
            "A killed drill can leave such a record, and so can a person without the key. Check its content, and "
            "sign it only if it is true (docs/guides/drills.md#records)."
        )


if __name__ == "__main__":
    main()
