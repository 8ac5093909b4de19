# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the settings and the roles of a mount in its OpenAPI description, which ``MOUNT/?help=1`` returns.

Some reads act, such as ``creds/NAME`` and ``rotate-root``. So a path counts only if it can be both read and
written, and if it is a configuration or belongs to a directory that can be listed.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, NamedTuple

SCHEMA = {"paths": {str: dict}, "components": {"schemas": {str: {"properties": dict}}}}

_SETTING = re.compile(r"(?!.*(rotate|reset))[^{}]*config[^{}]*")
_OBJECT = re.compile(r"([^{}]+/)\{\w+\}")
_EXCLUDED = {
    "kv": ("data/", "metadata/"),
    "transit": ("keys/",),
    "pki": ("issuer/", "key/", "config/issuers", "config/keys", "acme/"),
    "ssh": ("issuer/", "config/issuers", "config/ca"),
    "cert": ("crls/",),
}
"""Keys, issuers and values have their own code. For an ACME account and a CRL, a read returns too little."""


class Description(NamedTuple):
    """The paths are below the mount.

    Attributes:
        settings, directories: the fields that a write accepts, by path. A server can list too few.
    """

    settings: Mapping[str, frozenset[str]]
    directories: Mapping[str, frozenset[str]]

    def get_fields(self, path: str) -> frozenset[str]:
        """Return the fields of a setting, or of the objects in a directory."""
        return self.settings.get(path) or self.directories.get(path) or frozenset()

    def names_roles(self, setting: str) -> bool:
        """Return whether a setting can be written only after the roles."""
        return any(field.endswith("roles") for field in self.settings[setting])


def parse(openapi: Mapping[str, Any], mount_type: str) -> Description:
    """Return the description for a document of SCHEMA."""
    paths = {path.strip("/"): item for path, item in (openapi.get("paths") or {}).items()}
    schemas = (openapi.get("components") or {}).get("schemas") or {}
    settings, directories = {}, {}
    for path, item in paths.items():
        if "get" not in item or "post" not in item or path.startswith(_EXCLUDED.get(mount_type, ())):
            continue
        in_directory = _OBJECT.fullmatch(path)
        if in_directory and _is_listing(paths.get(in_directory[1].rstrip("/"), {})):
            directories[in_directory[1]] = _list_fields(item, schemas)
        elif _SETTING.fullmatch(path) and not _is_listing(item):
            settings[path] = _list_fields(item, schemas)
    # The URLs of a PKI mount can be templates that need the address of the cluster.
    order = sorted(settings, key=lambda path: (path != "config/cluster", path))
    return Description({path: settings[path] for path in order}, directories)


def _is_listing(item: Mapping[str, Any]) -> bool:
    try:
        return any(parameter["name"] == "list" for parameter in item["get"]["parameters"])
    except (LookupError, TypeError):
        return False


def _list_fields(item: Mapping[str, Any], schemas: Mapping[str, Any]) -> frozenset[str]:
    try:
        reference = item["post"]["requestBody"]["content"]["application/json"]["schema"]["$ref"]
        return frozenset(schemas[str(reference).rpartition("/")[2]]["properties"])
    except (LookupError, TypeError):
        return frozenset()
