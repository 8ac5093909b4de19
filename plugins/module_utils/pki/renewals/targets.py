# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the CAs and the Vault PKI mounts in a job's texts. Only hosts, ports and mounts leave this file."""

from __future__ import annotations

import re
from collections.abc import Iterator
from urllib.parse import urlsplit

from ...net.addresses import format_host_port

_WORD = re.compile(r"[^\s\"'`=()<>;,|\\]+")
_REQUEST = re.compile(r"(.+?)(?:/issuer/[^/]+)?/(?:issue|sign)/")
_OTHER_ENGINE = re.compile(r"transit|ssh")
_URL = r"https?://[^\s\"'`<>\\]+"
_SETTING = re.compile(
    rf"(?:VAULT_ADDR|BAO_ADDR|(?<![\w-])--?address|-vault-addr|ca-url|STEP_CA_URL|acme_ca)[\s\"'=:,]{{1,6}}({_URL})"
)
_ACME_SERVER = re.compile(rf"\b(?:certbot|lego|acme\.sh)\b.{{0,500}}--server[ =\"']{{1,3}}({_URL})")
_CA_PATH = re.compile(r"/v1/(?:auth/|sys/|.{1,200}/(?:issue|sign)/)|.{0,200}/directory$")
_BLOCK_OR_ADDRESS = re.compile(
    rf"\b(vault|consul|nomad|listener|storage|seal)\b[^{{\n]{{0,20}}\{{|\baddress[\s\"=:]{{1,20}}({_URL})"
)
_DEFAULT_PORTS = {"http": 80, "https": 443}


def list_requests(text: str) -> list[str]:
    """Return the mount of each request for a certificate. A mount can contain a variable."""
    mounts = []
    for word in _WORD.findall(text):
        is_file_or_other_api = "/v1/" not in word and (word.startswith("/") or "://" in word)
        request = _REQUEST.match(word.split("/v1/", 1)[-1])
        if request and not is_file_or_other_api and not _OTHER_ENGINE.search(request[1]):
            mounts.append(request[1])
    return mounts


def find_mounts(text: str) -> list[str]:
    """Return the Vault PKI mounts whose names are known."""
    return sorted({mount for mount in list_requests(text) if re.fullmatch(r"\w[\w./-]{0,200}", mount)})


def find_ca_addresses(text: str) -> list[str]:
    """Return HOST:PORT of each CA."""
    urls = [*_SETTING.findall(text), *_ACME_SERVER.findall(text), *_list_agent_urls(text), *_list_api_urls(text)]
    return sorted(set(map(_to_address, urls)) - {""})


def _list_agent_urls(text: str) -> Iterator[str]:
    """Yield the address in the block `vault`. A listener and Consul also have an address."""
    current_block = ""
    for block, url in _BLOCK_OR_ADDRESS.findall(text):
        if block:
            current_block = block
        elif current_block == "vault":
            yield url


def _list_api_urls(text: str) -> Iterator[str]:
    """Yield the URLs with a path of Vault or of ACME. Heartbeat and chat services also use /v1/."""
    for url in re.findall(_URL, text):
        path = url.split("/", 3)[3:]
        if path and _CA_PATH.match(f"/{path[0]}"):
            yield url


def _to_address(url: str) -> str:
    try:
        parts = urlsplit(url.rstrip(";,)"))
        port = parts.port or _DEFAULT_PORTS[parts.scheme]
    except ValueError:
        return ""
    name = parts.hostname or ""
    # After a password with a slash, the start of the credentials looks like the host.
    has_broken_credentials = "@" in parts.path + parts.query + parts.fragment
    if has_broken_credentials or not re.fullmatch(r"[\w.:-]{1,253}", name):
        return ""
    return format_host_port(name, port)
