# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The team's addresses for the printed runbooks, and the example values that they replace."""

from __future__ import annotations

import json
import os
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

NOT_PRINTED = "NOT_PRINTED"


def clean(value: Any) -> Any:
    """Return the data without the parts of a URL that may be secret, and without values that a shell would expand."""
    if isinstance(value, dict):
        return {clean(key): clean(item) for key, item in value.items()}
    if isinstance(value, list):
        return [clean(item) for item in value]
    text = str(value or "")
    if "://" in text:
        # If a password has a slash, its first part looks like the host.
        match = re.fullmatch(r"(\w+://)(?:[^/?#]*@)?([^/?#@]+)([^@]*)", text)
        text = match[1] + match[2] + (f"/{NOT_PRINTED}" if match[3].strip("/") else "") if match else NOT_PRINTED
    text = re.sub(r"(:\d+/).+", rf"\1{NOT_PRINTED}", text)
    return text if re.fullmatch(r"(?!-)[\w.:/~+=\[\]-]*", text) else NOT_PRINTED


def _flatten(value: Any) -> list[str]:
    """Return the strings in a list, or in a mapping of lists such as the targets by cluster."""
    if isinstance(value, str):
        return [value] if value else []
    return [text for item in (value.values() if isinstance(value, dict) else value) for text in _flatten(item)]


@dataclass(frozen=True)
class Addresses:
    """The values to print.

    Attributes:
        sheet: lines of the first page by label. The list is empty if the inventory has no value.
        replacements: the team's value for each example in the runbooks.
        choices: possible values for each placeholder that depends on the incident.
    """

    sheet: dict[str, list[str]]
    replacements: dict[str, str]
    choices: dict[str, list[str]]


def collect(inventory: Mapping[str, Any]) -> Addresses:
    """Return the values to print, from the JSON that addresses.yml writes."""
    # A kit resolves its CA file against the current directory, which is the kit during an incident.
    data = clean({**inventory, "ca_cert": inventory["ca_cert"].removeprefix(f"{os.environ.get('PWD', '.')}/")})
    names = ("vault", "ca_cert", "canaries", "prometheus", "alertmanager", "logs", "loki")
    found = {name: _flatten(data[name]) for name in names}
    stores = [dict(zip(data["stores"], values)) for values in zip(*data["stores"].values())]
    sheet = {
        "Vault API": found["vault"],
        "CA file on the controller, or in the kit": found["ca_cert"],
        "Snapshot stores": [", ".join(f"{key}: {value}" for key, value in store.items() if value) for store in stores],
        "Canaries": found["canaries"],
        "Prometheus": found["prometheus"],
        "Alertmanager": found["alertmanager"],
        "Log backends": found["logs"],
    }
    for group, hosts in data["groups"].items():
        sheet[f"Hosts in {group}"] = [f"{host} ({data['ssh'][host]})".removesuffix(" ()") for host in hosts]
    # The hosts in vault_quorum_lost stay examples: that command wipes them.
    replacements = {}
    if nodes := found["vault"]:
        replacements[json.dumps([f"https://vault-{number}:8200" for number in (1, 2, 3)])] = json.dumps(nodes)
    if data["ca_cert"]:
        replacements["/etc/ansible/files/ca.pem"] = data["ca_cert"]
    if store := next((store for store in stores if store.get("type") == "s3"), None):
        location = f"s3://{store['bucket']}/{store['prefix']}".rstrip("/")
        query = "&".join(f"{name}={store[name]}" for name in ("region", "endpoint_url") if store[name])
        replacements["vault_store=s3://BUCKET/prod"] = shlex.quote(f"vault_store={location}?{query}".rstrip("?"))
    placeholders = {"NODE:8200": "vault", "PROMETHEUS": "prometheus", "HOST:9093": "alertmanager", "LOKI:3100": "loki"}
    return Addresses(sheet, replacements, {text: found[name] for text, name in placeholders.items() if found[name]})
