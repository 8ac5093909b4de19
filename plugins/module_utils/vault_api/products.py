# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The differences between Vault and OpenBao, and between their versions, that this collection depends on.

"Tested" marks versions on which a difference was observed. The other facts come from release notes and source code.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Optional

VAULT, OPENBAO = "Vault", "OpenBao"

GENERATE_ROOT_REFUSED_SINCE = {OPENBAO: (2, 5, 3), VAULT: (2, 0, 0)}
"""First versions that, by default, require a token for ``sys/generate-root`` (CVE-2026-5807).

OpenBao 2.6.2 returns 405 (tested), and Vault 2 returns 403.
"""

STANDBY_READS_SINCE = {OPENBAO: (2, 5)}
"""First versions whose standbys serve reads unless disable_standby_reads is set.

Reading that setting requires a token. After a restore, these standbys keep the old mounts until they restart,
and return 404 for some tokens (tested with 2.6.2).
"""

SEAL_TYPE_SINCE = {OPENBAO: (2, 4), VAULT: (1, 15)}
"""First versions in which ``sys/seal-status`` reports the seal type.

In older versions, an initialized node that uses auto-unseal reports the type of its recovery keys, ``shamir``.
"""

DECLARATIVE_AUDIT_SINCE = {OPENBAO: (2, 4)}
"""First versions with ``audit`` stanzas.

The leader removes a declared audit device that has no stanza in the leader's configuration (tested with 2.6 and 2.7).
"""

NAMESPACES_SINCE = {OPENBAO: (2, 3)}
"""First versions with namespaces. Vault has them only in its Enterprise edition."""

RESTORE_ADVISORIES = {VAULT: "CVE-2026-105816", OPENBAO: "GHSA-j6wc-jpvg-xfxq"}
"""Advisories on code execution through the plugin catalog of a restored snapshot."""

RESTORE_FIXED_IN = {VAULT: ("2.1.2",), OPENBAO: ("2.6.3", "2.7.0")}
ENTERPRISE_RESTORE_FIXED_IN = ("1.19.23", "1.20.17", "1.21.12", "2.1.2")
"""The first release with the fix in each maintained series, oldest first. All later series have it."""

COMPATIBLE_PRODUCTS = {((VAULT, (1, 14)), (OPENBAO, (2, 6)))}
"""Pairs of source and target versions for which a restore from one product to the other is known to work."""

ROOT_NAMESPACE_PATH = re.compile(
    r"/?v1/sys/(audit|config/state|generate-root|health|init|leader|seal-status|step-down|storage|unseal)(/|$)"
)
"""Cluster-wide API paths. OpenBao returns 400 for most of them if a namespace header is sent (tested with 2.7.2)."""

_OPENBAO_WORDS = {
    r"\b((?:[Ss]t(?:art|op)|[Rr]estart|install|If|log of) )Vault\b(?! \d)": r"\1OpenBao",
    r"\bVault(?= (?:is|serves|runs|needs|aborts|seals)\b|'s (?:data|configuration))": "OpenBao",
    r"'vault (?=operator|status|login|audit)": "'bao ",
}
_COMMAND = re.compile(r"vault (read|write|kv|login|token) ")


def variable_names(suffix: str) -> list[str]:
    """Return the environment variables for a setting such as ``ADDR``, in the order of OpenBao's client."""
    return [f"BAO_{suffix}", f"VAULT_{suffix}"]


def read_variable(environ: Mapping[str, str], suffix: str) -> Optional[str]:
    """Return the first of `variable_names` that is set. As in OpenBao's client, an empty value counts as set."""
    return next((environ[name] for name in variable_names(suffix) if name in environ), None)


def common_product(products: Iterable[Optional[str]]) -> Optional[str]:
    """Return the product that the nodes run, or None if they report different products or none at all."""
    known = set(filter(None, products))
    return known.pop() if len(known) == 1 else None


def name_product(message: str, product: Optional[str]) -> str:
    """Adapt a message that was written for Vault to the name and the commands of the given product."""
    if product == OPENBAO and _COMMAND.match(message):
        # The other words of a command can be the name of an object.
        return "bao" + message.removeprefix("vault")
    for pattern, replacement in _OPENBAO_WORDS.items() if product == OPENBAO else ():
        message = re.sub(pattern, replacement, message)
    return message


def replication_problem(url: str, health: Mapping[str, Any]) -> Optional[str]:
    """Return an error message if sys/health shows a Vault Enterprise replication secondary, otherwise None."""
    for field, name in (("replication_dr_mode", "disaster recovery"), ("replication_performance_mode", "performance")):
        if health.get(field) == "secondary":
            return (
                f"{url} is a {name} replication secondary of Vault Enterprise, which this collection does not support. "
                "Nothing was changed. Use the primary cluster, or HashiCorp's procedure for replicated clusters."
            )
    return None


def has_declarative_audit(product: Optional[str], version: Optional[str]) -> bool:
    """Return whether the server's configuration defines its audit devices."""
    return _is_at_least(DECLARATIVE_AUDIT_SINCE, product, version)


def has_namespaces(product: Optional[str], version: str) -> bool:
    """Return whether the server supports namespaces. True for an unknown version."""
    return not version or is_enterprise(version) or _is_at_least(NAMESPACES_SINCE, product, version)


def format_program(product: Optional[str], version: Optional[str]) -> str:
    """Return the name of a server program, such as ``OpenBao 2.7.2``, or "" if a part of it is unknown."""
    return f"{product} {version}" if product and version else ""


def find_restore_fix(product: str, version: str) -> Optional[str]:
    """Return the nearest release that fixes the product's RESTORE_ADVISORIES, or None if this version has the fix."""
    numbers = parse_version(version)
    is_prerelease = bool(re.search(r"-(alpha|beta|rc|dev)", version))
    for release in ENTERPRISE_RESTORE_FIXED_IN if is_enterprise(version) else RESTORE_FIXED_IN[product]:
        fixed = parse_version(release)
        if numbers[:2] <= fixed[:2]:
            is_earlier = numbers < fixed or (numbers == fixed and is_prerelease)
            return release if is_earlier else None
    return None


def parse_version(version: Optional[str]) -> tuple[int, ...]:
    """Return the first three numbers of a version, ignoring any ``+`` suffix: ``2.0.1+ent`` is (2, 0, 1).

    For None and for a string without numbers, the tuple is empty and sorts before all versions.
    """
    return tuple(int(number) for number in re.findall(r"\d{1,18}", (version or "").partition("+")[0])[:3])


def parse_version_output(output: str) -> Optional[tuple[str, str]]:
    """Return the product and the version that a program's command ``version`` has printed, or None."""
    match = re.search(rf"({VAULT}|{OPENBAO}) v?(\d[\w.+-]*)", output)
    return (match[1], match[2]) if match else None


def is_enterprise(version: str) -> bool:
    """Return whether a version, such as ``1.21.0+ent.hsm``, is one of Vault Enterprise."""
    return version.partition("+")[2].startswith("ent")


def detect_product(version: Optional[str], health: Mapping[str, Any]) -> Optional[str]:
    """Return VAULT or OPENBAO, or None if neither the version nor the field ``enterprise`` is reported.

    OpenBao began with 2.0, as a fork of Vault 1.14. Vault has reported ``enterprise`` in sys/health since 1.16. A
    server with version 2.0 or later that omits this field is therefore OpenBao (tested with Vault 1.21.0, OpenBao 2.6.2
    and 2.7.2).
    """
    if "enterprise" in health:
        # Check this field first, because a listener may redact the version.
        return VAULT
    if not version:
        return None
    return VAULT if version.startswith(("0.", "1.")) else OPENBAO


def refuses_generate_root(product: Optional[str], version: Optional[str]) -> bool:
    """Return whether the server refuses unauthenticated root token generation by default."""
    return _is_at_least(GENERATE_ROOT_REFUSED_SINCE, product, version)


def serves_reads_on_standby(product: Optional[str], version: Optional[str]) -> bool:
    """Return whether standby nodes serve reads by default."""
    return _is_at_least(STANDBY_READS_SINCE, product, version)


def reports_seal_type(version: Optional[str]) -> bool:
    """Return whether a server of this version reports the type of its seal. True for an unknown version."""
    version_numbers = parse_version(version)
    product = detect_product(version, {})
    return not version_numbers or product is None or version_numbers >= SEAL_TYPE_SINCE[product]


def seal_type(response: Mapping[str, Any]) -> Optional[str]:
    """Return the type of the seal from ``sys/seal-status``, or None if the auto-unseal type is not reported."""
    kind = response.get("type")
    return None if kind == "shamir" and response.get("recovery_seal") else kind


def _is_at_least(versions: Mapping[str, tuple[int, ...]], product: Optional[str], version: Optional[str]) -> bool:
    first_version = versions.get(product or "")
    return first_version is not None and parse_version(version) >= first_version
