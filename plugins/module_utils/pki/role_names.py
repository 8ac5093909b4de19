# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the names that a PKI role certainly refuses. Source: the role options in Vault's PKI API documentation."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Any


def refuses_name(role: Mapping[str, Any], name: str) -> bool:
    """Return whether the role refuses a common name. Return False if only a request to Vault could show it."""
    is_dns_name = bool(name) and name.isascii() and "@" not in name
    if not is_dns_name or "disabled" in (role.get("cn_validations") or ()):
        return False
    if "*" in name and role.get("allow_wildcard_certificates") is False:
        return True
    if role.get("allow_any_name") or role.get("allow_token_displayname"):
        return False
    name = name.lower()
    if role.get("allow_localhost") and name.rpartition(".")[2] in ("localhost", "localdomain"):
        return False
    domains = role.get("allowed_domains") or ()
    return not any(_may_allow(role, domain.lower(), name) for domain in domains)


def _may_allow(role: Mapping[str, Any], domain: str, name: str) -> bool:
    if role.get("allowed_domains_template") and "{{" in domain:
        return True
    if role.get("allow_bare_domains") and name == domain:
        return True
    if role.get("allow_subdomains") and name.endswith(f".{domain}"):
        return True
    is_glob = bool(role.get("allow_glob_domains")) and "*" in domain
    return is_glob and fnmatchcase(name, domain.replace("[", "[[]"))
