# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An auto-unseal as a server uses it: its options, and the hosts and the files that it needs.

Source of the variables and of their precedence: the wrappers of go-kms-wrapping.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

from ..net.addresses import get_aws_domain
from ..net.proxies import find_https_proxy

METADATA_SERVICE = "169.254.169.254:80"
SDK_VARIABLES = ("AWS_", "AZURE_", "GOOGLE_", "VAULT_LICENSE", "VAULT_TRANSIT_SEAL_", "SSL_CERT_")
"""Prefixes of the variables that an isolated node inherits."""
PUBLIC_OPTIONS = (
    *("region", "kms_key_id", "endpoint", "address", "key_name", "mount_path", "namespace", "tls_server_name"),
    *("vault_name", "tenant_id", "client_id", "environment", "resource", "project", "key_ring", "crypto_key"),
    *("current_key_id", "previous_key_id", "tls_ca_cert"),
)
"""The options that name a key, but give no access to it."""

_OVERRIDES = {
    "awskms": {"kms_key_id": "AWSKMS_WRAPPER_KEY_ID VAULT_AWSKMS_SEAL_KEY_ID", "endpoint": "AWS_KMS_ENDPOINT"},
    "azurekeyvault": {
        "vault_name": "AZUREKEYVAULT_WRAPPER_VAULT_NAME VAULT_AZUREKEYVAULT_VAULT_NAME",
        "key_name": "AZUREKEYVAULT_WRAPPER_KEY_NAME VAULT_AZUREKEYVAULT_KEY_NAME",
        "tenant_id": "AZURE_TENANT_ID",
        "client_id": "AZURE_CLIENT_ID",
        "client_secret": "AZURE_CLIENT_SECRET",
        "environment": "AZURE_ENVIRONMENT",
        "resource": "AZURE_AD_RESOURCE",
    },
    "gcpckms": {
        "credentials": "GOOGLE_CREDENTIALS",
        "project": "GOOGLE_PROJECT",
        "region": "GOOGLE_REGION",
        "key_ring": "GCPCKMS_WRAPPER_KEY_RING VAULT_GCPCKMS_SEAL_KEY_RING",
        "crypto_key": "GCPCKMS_WRAPPER_CRYPTO_KEY VAULT_GCPCKMS_SEAL_CRYPTO_KEY",
    },
    "static": {
        name: f"BAO_STATIC_SEAL_{name.upper()}"
        for name in ("current_key", "current_key_id", "previous_key", "previous_key_id")
    },
    "transit": {
        "address": "TRANSIT_WRAPPER_ADDR VAULT_TRANSIT_SEAL_ADDR",
        "token": "TRANSIT_WRAPPER_TOKEN VAULT_TRANSIT_SEAL_TOKEN",
        "key_name": "TRANSIT_WRAPPER_KEY_NAME VAULT_TRANSIT_SEAL_KEY_NAME",
        "mount_path": "TRANSIT_WRAPPER_MOUNT_PATH VAULT_TRANSIT_SEAL_MOUNT_PATH",
        "namespace": "VAULT_NAMESPACE",
    },
}
"""The variables that replace an option. The first one that is set wins."""
_FALLBACKS = {
    "awskms": {"region": "AWS_REGION AWS_DEFAULT_REGION", "endpoint": "AWS_ENDPOINT_URL_KMS AWS_ENDPOINT_URL"},
    "transit": {
        option: f"BAO_{suffix} VAULT_{suffix}"
        for option, suffix in {
            "address": "ADDR",
            "token": "TOKEN",
            "tls_ca_cert": "CACERT",
            "tls_client_cert": "CLIENT_CERT",
            "tls_client_key": "CLIENT_KEY",
            "tls_server_name": "TLS_SERVER_NAME",
        }.items()
    },
}
"""The variables that count if an option is not set."""
PUBLIC_VARIABLES = {
    variable
    for options in (*_OVERRIDES.values(), *_FALLBACKS.values())
    for option in PUBLIC_OPTIONS
    for variable in options.get(option, "").split()
}
_CREDENTIALS = {
    "awskms": "access_key shared_creds_filename web_identity_token_file AWS_ACCESS_KEY_ID AWS_SHARED_CREDENTIALS_FILE "
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "azurekeyvault": "client_secret cert_path AZURE_CLIENT_CERTIFICATE_PATH AZURE_FEDERATED_TOKEN_FILE",
    "gcpckms": "credentials GOOGLE_APPLICATION_CREDENTIALS",
}
"""Without any of these options and variables, the seal asks the cloud for the identity of its host."""
_AZURE_CLOUDS = {
    "AZURECHINACLOUD": ("vault.azure.cn", "login.chinacloudapi.cn"),
    "AZUREUSGOVERNMENTCLOUD": ("vault.usgovcloudapi.net", "login.microsoftonline.us"),
}
_AZURE_PUBLIC_CLOUD = ("vault.azure.net", "login.microsoftonline.com")
_KEY_REGION = re.compile(r"arn:[\w-]+:kms:([a-z0-9-]+):")
_DIRECTORIES = ("tls_ca_cert_dir", "SSL_CERT_DIR")
_METADATA_HOSTS = ("169.254.", "metadata.google.internal")


@dataclass(frozen=True)
class Seal:
    """A seal stanza, and the environment of its server. Both may contain secrets. A Shamir seal has no options."""

    type: str
    options: Mapping[str, Any] = field(default_factory=dict, repr=False)
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)

    @classmethod
    def resolve(cls, kind: str, stanza: Mapping[str, Any], environment: Mapping[str, str], key_id: str = "") -> Seal:
        """Return the seal with the options that the environment sets. `key_id` is that of a snapshot, if known."""
        if kind == "shamir":
            return cls(kind, {}, environment)
        options = _read_variables(_FALLBACKS.get(kind, {}), environment)
        options.update({name: _dereference(value, environment) for name, value in stanza.items()})
        options.update(_read_variables(_OVERRIDES.get(kind, {}), environment))
        # A server on EC2 gets its region from the metadata service, and another host would get another one.
        arn = _KEY_REGION.match(str(options.get("kms_key_id"))) or _KEY_REGION.match(key_id)
        if kind == "awskms" and arn and not stanza.get("region"):
            options["region"] = arn[1]
        return cls(kind, options, environment)

    @property
    def stanza(self) -> dict[str, dict[str, Any]]:
        """The value of ``seal`` in a server's configuration, or nothing for a Shamir seal."""
        return {} if self.type == "shamir" else {self.type: dict(self.options)}

    @property
    def public_options(self) -> dict[str, str]:
        """The options without secrets. An address with a password counts as a secret."""
        values = {name: str(self.options[name]) for name in PUBLIC_OPTIONS if self.options.get(name)}
        return {name: value for name, value in values.items() if "@" not in value}

    @property
    def node_environment(self) -> dict[str, str]:
        """The variables that a node with `stanza` still needs."""
        return select_sdk_variables(self.environment)

    def list_hosts(self) -> list[str]:
        """Return ``HOST:PORT`` of the KMS, and of the service at which the seal logs in."""
        url = str(self.options.get("endpoint") or self.options.get("address") or "")
        services = list(self._iter_default_hosts())
        if address := _get_address(url):
            return [address, *services[1:]]
        return services

    def list_metadata_hosts(self) -> list[str]:
        """Return ``HOST:PORT`` of the services that give a host its own identity, if the seal has no other."""
        names = _CREDENTIALS.get(self.type, "").split()
        if not names or any(self._has(name) for name in names):
            return []
        if self._has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"):
            return ["169.254.170.2:80"]
        address = _get_address(self.environment.get("AWS_CONTAINER_CREDENTIALS_FULL_URI", ""))
        by_name = ["metadata.google.internal:80"] if self.type == "gcpckms" else []
        return [address or METADATA_SERVICE, *by_name]

    def list_files(self) -> list[str]:
        """Return the files of this host that an option or a variable names."""
        files = []
        for name, value in {**self.options, **self.node_environment}.items():
            path = str(value).removeprefix("file://")
            exists = os.path.isdir if name in _DIRECTORIES else os.path.isfile
            if os.path.isabs(path) and exists(path):
                files.append(path)
        return files

    def get_proxy(self, host: str, port: int = 443) -> str:
        """Return the URL of the HTTP proxy through which the server reaches a host, or ""."""
        if host.startswith(_METADATA_HOSTS):
            return ""
        return find_https_proxy(self.environment, host, port)

    def _has(self, name: str) -> bool:
        return bool(self.options.get(name) or self.environment.get(name))

    def _iter_default_hosts(self) -> Iterator[str]:
        """Yield the KMS first."""
        options = self.options
        if self.type == "awskms":
            region = str(options.get("region") or "us-east-1")
            domain = get_aws_domain(region)
            # Only some versions of the SDK honor the variable, and STS in GovCloud has no separate name for FIPS.
            uses_fips = self.environment.get("AWS_USE_FIPS_ENDPOINT", "").lower() == "true"
            suffixes = ("", "-fips") if uses_fips else ("",)
            yield from (f"kms{suffix}.{region}.{domain}:443" for suffix in suffixes)
            if any(map(self._has, ("role_arn", "AWS_ROLE_ARN", "AWS_PROFILE"))):
                yield from (f"sts{suffix}.{region}.{domain}:443" for suffix in suffixes)
                yield "sts.amazonaws.com:443"
        elif self.type == "azurekeyvault":
            domain, login = _AZURE_CLOUDS.get(str(options.get("environment")).upper(), _AZURE_PUBLIC_CLOUD)
            yield from (f"{options.get('vault_name')}.{options.get('resource') or domain}:443", f"{login}:443")
        elif self.type == "gcpckms":
            yield from ("cloudkms.googleapis.com:443", "oauth2.googleapis.com:443")


def select_sdk_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables with SDK_VARIABLES. An operator's VAULT_ADDR and VAULT_TOKEN are not meant for a seal."""
    return {name: value for name, value in environment.items() if name.startswith(SDK_VARIABLES)}


def _read_variables(variables: Mapping[str, str], environment: Mapping[str, str]) -> dict[str, Any]:
    options = {}
    for option, names in variables.items():
        values = [environment[name] for name in names.split() if environment.get(name)]
        if values:
            options[option] = values[0]
    return options


def _dereference(value: Any, environment: Mapping[str, str]) -> Any:
    is_reference = isinstance(value, str) and value.startswith("env://")
    return environment.get(value.removeprefix("env://"), value) if is_reference else value


def _get_address(url: str) -> str:
    """Return ``HOST:PORT``, or "". The SDKs also accept an endpoint without a scheme."""
    parts = urlsplit(url if "://" in url else f"https://{url}")
    if not parts.hostname:
        return ""
    host = parts.netloc.rpartition("@")[2]
    return host if ":" in host else f"{host}:{80 if parts.scheme == 'http' else 443}"
