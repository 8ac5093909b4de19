# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read what the commands `vault` and `bao` read from their environment: the address, the trust and the proxy.

Source: api/client.go of OpenBao. `shell_token` reads the token.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterable, Mapping
from typing import Optional
from urllib.parse import urlsplit

from ..base.disk.directories import open_path
from ..base.disk.files import new_file
from ..base.errors import FileError
from ..formats.pem import decode_certificates, select_certificates
from ..net.proxies import find_variable, is_direct
from ..net.tls import collect_certificates, keep_copy
from .families import describe_other_family, select_family
from .products import read_variable, variable_names

CLIENT_PAIR = ("cert_auth_public_key", "cert_auth_private_key")
SOURCES = {
    # The commands prefer AGENT_ADDR, but a Vault Agent hides which node answers.
    "url": ("ADDR", "AGENT_ADDR"),
    "ca_cert": ("CACERT", "CACERT_BYTES", "CAPATH"),
    "namespace": ("NAMESPACE",),
    "tls_server_name": ("TLS_SERVER_NAME",),
    "cert_auth_public_key": ("CLIENT_CERT",),
    "cert_auth_private_key": ("CLIENT_KEY",),
}
"""The variables of each option, without their prefix. The first one with a value wins."""
TRUST_VARIABLES = ("REQUESTS_CA_BUNDLE", "SSL_CERT_FILE", "SSL_CERT_DIR")
"""Variables that count only without ca_cert."""

_UNSUPPORTED_IN_REQUESTS = {
    "HEADERS": "use an address that needs no further headers",
    "MFA": "use a token that needs no MFA",
}
_UNSUPPORTED = {
    **_UNSUPPORTED_IN_REQUESTS,
    "SKIP_VERIFY": "TLS stays verified, so set VAULT_CACERT",
    "SRV_LOOKUP": "put the host and the port into VAULT_ADDR",
    "CLIENT_CERT_BYTES": "set VAULT_CLIENT_CERT and VAULT_CLIENT_KEY to files",
    "CLIENT_TIMEOUT": "set the timeout option",
}


def list_set(environ: Mapping[str, str], suffixes: Iterable[str]) -> list[str]:
    """Return the full names of the variables that have a value."""
    environ = select_family(environ)
    present = [suffix for suffix in suffixes if read_variable(environ, suffix)]
    return [next(filter(environ.get, variable_names(suffix))) for suffix in present]


def read_option(environ: Mapping[str, str], option: str) -> Optional[str]:
    """Return the default of an option of SOURCES. CA certificates that are not in one file are saved in one."""
    names = list_set(environ, SOURCES[option])
    if not names:
        return None
    value = environ[names[0]]
    if names[0].endswith("CACERT_BYTES"):
        return _save_bundle(select_certificates(decode_certificates(os.fsencode(value))))
    if names[0].endswith("CAPATH") and (pem := collect_certificates(value)):
        return _save_bundle(pem)
    return value


def read_options(environ: Mapping[str, str]) -> dict[str, Optional[str]]:
    """Return the defaults of all options of SOURCES."""
    return {option: read_option(environ, option) for option in SOURCES}


def _save_bundle(pem: str) -> str:
    """The file must outlast the process, because later tasks copy it to the kit and to the hosts."""
    directory, content = os.path.expanduser("~/.ansible/tmp"), pem.encode()
    path = os.path.join(directory, f"custodes-ca-{hashlib.sha256(content).hexdigest()[:32]}.pem")
    try:
        with open_path(directory, create_mode=0o700, protected=True):
            if collect_certificates(path) != pem or not pem:
                with new_file(path, sync=False) as file:
                    file.write(content)
    except (OSError, FileError):
        # A service may have no writable home directory.
        return keep_copy(content).name
    return path


def list_further_trust(environ: Mapping[str, str]) -> list[str]:
    """Return the files and directories that Go counts as part of the system's trust store."""
    return list(filter(None, [environ.get("SSL_CERT_FILE"), *environ.get("SSL_CERT_DIR", "").split(":")]))


def find_proxy_variable(environ: Mapping[str, str], url: str) -> str:
    """Return the name of the variable with the proxy for a node, or ""."""
    if own := list_set(environ, ("PROXY_ADDR", "HTTP_PROXY")):
        return own[0]
    parts = urlsplit(url)
    port = parts.port or (443 if parts.scheme == "https" else 80)
    if is_direct(environ, parts.hostname or "", port):
        return ""
    return find_variable(environ, f"{parts.scheme}_proxy") or find_variable(environ, "all_proxy")


def describe_unused(environ: Mapping[str, str], *, is_connected: bool) -> str:
    """Return a sentence, after a blank, for each variable that the commands would have used for a failed request."""
    text = describe_other_family(environ)
    environ = select_family(environ)
    for suffix, advice in (_UNSUPPORTED_IN_REQUESTS if is_connected else _UNSUPPORTED).items():
        for name in list_set(environ, [suffix]):
            if environ[name].lower() not in ("0", "f", "false"):
                text += f" {name} is set, but not supported: {advice}."
    for option in ("url",) if is_connected else SOURCES:
        names = list_set(environ, SOURCES[option])
        for name in names[1:]:
            text += f" {name} is not used, because {names[0]} is set."
        for first, second in map(variable_names, SOURCES[option]):
            if environ.get(second) and environ.get(first) not in (None, environ[second]):
                text += f" {second} is not used, because {first} is set."
    return text
