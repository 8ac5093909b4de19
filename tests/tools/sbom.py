# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The software bill of materials (SBOM) of controllers and hosts. Format: CycloneDX 1.6 in JSON."""

from __future__ import annotations

import re
import uuid
from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any

from packaging.requirements import Requirement
from tools.checkout import ROOT

Json = dict[str, Any]

REQUIREMENTS = {
    "controller": "meta/controller-requirements.lock",
    "controller-optional": "meta/optional-requirements.txt",
    "host": "roles/vault_snapshot/files/requirements.lock",
    "host-log": "roles/vault_snapshot/files/log.lock",
    "host-optional": "roles/vault_snapshot/files/optional.lock",
}
"""Requirements files by the group that installs them."""
PROGRAMS = ("alertmanager", "bubblewrap", "fluent-bit", "openbao", "prometheus", "python3", "vault")
"""Programs that roles install on request. The operator or the distribution chooses their versions."""


def list_packages(group: str) -> Iterator[Json]:
    """Yield a component for each line of a requirements file. A package has one hash for each of its wheels."""
    for line in (ROOT / REQUIREMENTS[group]).read_text().replace("\\\n", "").splitlines():
        text, *hashes = re.split(r"\s+--hash=sha256:", line.strip())
        requirement = Requirement(text)
        version = str(requirement.specifier).removeprefix("==") if hashes else ""
        purl = f"pkg:pypi/{requirement.name}" + (version and f"@{version}")
        yield {
            "type": "library",
            "bom-ref": f"{group}/{purl}",
            "name": requirement.name,
            **({"version": version} if version else {}),
            "purl": purl,
            "scope": "optional" if group.endswith("-optional") else "required",
            "hashes": [{"alg": "SHA-256", "content": digest} for digest in hashes],
            "properties": [{"name": "custodes:requirement", "value": text}],
        }


def build(galaxy: Mapping[str, Any], sha256: str, released: datetime) -> Json:
    """Return the SBOM for the content of galaxy.yml, the checksum of the artifact and the time of the release."""
    name = f"{galaxy['namespace']}.{galaxy['name']}"
    groups = {group: list(list_packages(group)) for group in REQUIREMENTS}
    groups["host"].append({"type": "application", "bom-ref": "agent", "name": "custodes", "version": galaxy["version"]})
    groups["host-optional"] += [
        {"type": "application", "bom-ref": program, "name": program, "scope": "optional"} for program in PROGRAMS
    ]
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "serialNumber": uuid.uuid5(uuid.NAMESPACE_URL, f"{galaxy['repository']}#{sha256}").urn,
        "version": 1,
        "metadata": {
            "timestamp": released.isoformat(),
            "authors": [{"name": author} for author in galaxy["authors"]],
            "component": {
                "type": "application",
                "bom-ref": name,
                "name": name,
                "version": galaxy["version"],
                "licenses": [{"license": {"id": identifier}} for identifier in galaxy["license"]],
                "hashes": [{"alg": "SHA-256", "content": sha256}],
            },
        },
        "components": [
            *({"type": "platform", "bom-ref": group, "name": group} for group in groups),
            *(component for components in groups.values() for component in components),
        ],
        "dependencies": [
            {"ref": name, "dependsOn": list(groups)},
            *({"ref": group, "dependsOn": [entry["bom-ref"] for entry in groups[group]]} for group in groups),
        ],
    }
