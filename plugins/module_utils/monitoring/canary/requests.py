# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The requests of the canary. Source: Vault's API documentation."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping
from typing import Any, Optional

from ...base.errors import CustodesError, VaultApiError
from ...base.untrusted import check_types
from ...report.model import Note, Remark
from ...vault_api.client import VaultClient
from ...vault_api.login import auth
from ...vault_api.mounts.audit import CANARY, MARKER, MARKER_FIELD
from .settings import Settings

_BATCH_PREFIXES = ("hvb.", "b.")
_OWNER = {"owner": CANARY}


class CanaryError(CustodesError):
    """A step failed for a reason that a retry does not fix."""


class Steps:
    """The steps of one run. Each step raises CustodesError, or DataError for a response with an invalid structure.

    Attributes:
        leases: IDs of the leases that are not revoked yet.
        remarks: the open points and the notes of the run.
        request_id: ID of the request that has read the secret, as in the audit log.
    """

    def __init__(self, settings: Settings, client: VaultClient) -> None:
        self.leases: list[str] = []
        self.remarks: list[Remark] = []
        self.request_id = ""
        self._settings, self._client = settings, client
        self._mounts: dict[str, bool] = {}

    def list_configured(self) -> dict[str, Callable[[], None]]:
        """Return the steps to run by name, in order."""
        settings = self._settings
        return {
            "login": self.log_in,
            "read": self.read,
            **({"write": self.write} if settings.write_path else {}),
            **({"certificate": self.issue_certificate} if settings.certificate_path else {}),
            **({"credential": self.issue_credential} if settings.credential_path else {}),
            "revoke": self.revoke,
        }

    def log_in(self) -> None:
        """Log in with the configured auth method."""
        auth.authenticate(self._client, self._settings.vault, {})

    def read(self) -> None:
        """Read the secret. The marker in the request shows a later review which device wrote an audit log."""
        path = self._settings.read_path
        data_path, metadata_path = self._locate(path)
        if not self._read_values(data_path, metadata_path, params={MARKER_FIELD: MARKER}):
            raise CanaryError(f"The secret {path} does not exist or is empty. Create it with any value.")

    def write(self) -> None:
        """Replace the canary's own secret. Refuse every other secret."""
        path = self._settings.write_path
        data_path, metadata_path = self._locate(path)
        # Read the version before the values, so that check-and-set also covers a change between the two requests.
        metadata = self._get(metadata_path) if metadata_path else {}
        check_types(metadata, {"current_version": int, "versions": dict})
        values = self._read_values(data_path, metadata_path)
        version = metadata.get("current_version") or 0
        # An operator can undelete a deleted version, so a path with only deleted versions is not free.
        is_own = set(values) == {CANARY} if values else not version or metadata.get("custom_metadata") == _OWNER
        if not is_own:
            raise CanaryError(
                f"{path} holds a secret that the canary did not write. Nothing was written. Set write_path to an "
                "unused path."
            )
        body: dict[str, Any] = {CANARY: str(time.time())}
        if metadata_path:
            if metadata.get("max_versions") != 1 or metadata.get("custom_metadata") != _OWNER:
                self._client.request("POST", metadata_path, json={"max_versions": 1, "custom_metadata": _OWNER})
            elif len(metadata.get("versions") or {}) > 1:
                self.remarks.append(
                    Note(
                        f"Vault keeps {len(metadata['versions'])} versions of {path}, although the secret has "
                        "max_versions=1. A higher max_versions of the mount takes precedence."
                    )
                )
            body = {"data": body, "options": {"cas": version}}
        self._client.request("POST", data_path, json=body)

    def issue_certificate(self) -> None:
        """Issue a certificate, but only with a role that does not store it."""
        path = self._settings.certificate_path
        role = "/roles/".join(path.rsplit("/issue/", 1))
        if self._get(role).get("no_store") is not True:
            raise CanaryError(
                f"The PKI role {role} does not exist or does not have no_store=true. No certificate was issued, "
                "because Vault would store one every minute. Use a role with no_store=true."
            )
        response = self._client.request("POST", path, json={"common_name": self._settings.common_name, "ttl": "60s"})
        check_types(response, {"data": {"certificate": str}})
        if not (response.get("data") or {}).get("certificate"):
            raise CanaryError(f"{path} returned no certificate. Check certificate_path.")

    def issue_credential(self) -> None:
        """Request a dynamic credential, and remember its lease."""
        path = self._settings.credential_path
        response = self._client.request("GET", path)
        check_types(response, {"lease_id": str})
        if not response.get("lease_id"):
            raise CanaryError(f"{path} returned no lease. Set credential_path to a path of dynamic credentials.")
        self.leases.append(response["lease_id"])

    def revoke(self) -> None:
        """Revoke the leases, then the token."""
        self.revoke_leases()
        self.revoke_token()

    def revoke_leases(self) -> None:
        """Revoke the leases. The ID is in the path, so that the audit log shows it and a policy can restrict it."""
        while self.leases:
            self._client.request("POST", f"sys/leases/revoke/{self.leases[0]}", json={"sync": True})
            self.leases = self.leases[1:]

    def revoke_token(self) -> None:
        """Revoke the token of the login. Vault does not store a batch token, and cannot revoke it."""
        client = self._client
        if client.owns_token and not (client.token or "").startswith(_BATCH_PREFIXES):
            client.request("POST", "auth/token/revoke-self")
            client.owns_token = False

    def _locate(self, path: str) -> tuple[str, Optional[str]]:
        """Return the API paths of a KV secret's data and metadata. KV version 1 has no metadata."""
        prefix = next((prefix for prefix in self._mounts if path.startswith(prefix)), None)
        if prefix is None:
            mount = self._get(f"sys/internal/ui/mounts/{path}")
            check_types(mount, {"path": str, "type": str, "options": dict})
            prefix = mount.get("path") or ""
            if mount.get("type") not in ("kv", "generic") or not prefix or not path.startswith(prefix):
                raise CanaryError(f"{path} is not in a KV secrets engine. Check read_path and write_path.")
            self._mounts[prefix] = (mount.get("options") or {}).get("version") == "2"
        name = path[len(prefix) :]
        return (f"{prefix}data/{name}", f"{prefix}metadata/{name}") if self._mounts[prefix] else (path, None)

    def _read_values(self, data_path: str, metadata_path: Optional[str], **options: Any) -> Mapping[str, Any]:
        data = self._get(data_path, **options)
        if not metadata_path:
            return data
        check_types(data, {"data": dict})
        return data.get("data") or {}

    def _get(self, path: str, **options: Any) -> Mapping[str, Any]:
        """Return the data of a path, or {} if the path does not exist."""
        try:
            response = self._client.request("GET", path, **options)
        except VaultApiError as error:
            if error.status != 404 or error.errors:
                raise
            return {}
        check_types(response, {"data": dict, "request_id": str})
        if options and re.fullmatch(r"[0-9a-f-]{36}", response.get("request_id") or ""):
            self.request_id = response["request_id"]
        return response.get("data") or {}
