# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the limits of old roots that a new root lacks."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError, CustodesError

DOCUMENTATION = r"""
name: _lost_limits
short_description: (Internal) Name the limits of old roots that a new root lacks
description:
  - This filter is private to the collection, and can change in any release.
author: the custodes.security_dr authors (@custodes)
positional: old, trusted, scan
options:
  _input:
    description: New root in PEM.
    type: str
    required: true
  old:
    description: Old root in PEM, or an empty string if it is unknown.
    type: str
    required: true
  trusted:
    description: Roots in PEM. Without O(old), each root that a chain in O(scan) names counts as an old root.
    type: str
  scan:
    description: The C(certificates) of M(custodes.security_dr.tls_endpoint_info).
    type: list
    elements: dict
"""

EXAMPLES = r"""
- name: Show the lost limits
  ansible.builtin.debug:
    msg: "{{ new_pem | custodes.security_dr._lost_limits(old_pem) }}"
"""

RETURN = r"""
_value:
  description: A sentence for each old root, which is empty if the new root keeps its limits.
  type: list
  elements: str
"""


def lost_limits(new: str, old: str, trusted: str = "", scan: Sequence[Mapping[str, Any]] = ()) -> list[str]:
    """Return a sentence or an empty string for each old root."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.pki.limits import describe_lost_limits

    try:
        roots = [old] if old else _find_used_roots(trusted, scan)
        return [describe_lost_limits(root, new) for root in roots]
    except CustodesError as error:
        raise AnsibleFilterError(f"Cannot compare the limits of the roots: {error}") from error


def _find_used_roots(trusted: str, scan: Sequence[Mapping[str, Any]]) -> list[str]:
    # Match by name, because the certificates of a lost CA may have expired.
    from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import parse_certificate
    from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import split_bundle

    issuers = {link["issuer"] for endpoint in scan for link in endpoint.get("chain") or ()}
    roots = []
    for pem in split_bundle(trusted.encode(errors="replace"), "the trust store").values():
        with suppress(CaError):
            certificate = parse_certificate(pem.decode(), "The trust store")
            if certificate.subject == certificate.issuer and certificate.subject.rfc4514_string() in issuers:
                roots.append(pem.decode())
    return roots


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"_lost_limits": lost_limits}
