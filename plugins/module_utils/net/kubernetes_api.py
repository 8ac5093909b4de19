# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send requests to a Kubernetes API server.

The `kubernetes` package reads the kubeconfig and sets up TLS. Its API classes are not used, because they read responses
of any size and quote them in errors, and a response may be a Secret.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from http.client import HTTPException
from typing import Any, Optional
from urllib.parse import quote, urlencode

from ..base.errors import CaError, KubernetesError
from ..base.hiding.redaction import HIDDEN
from ..base.untrusted import (
    DataError,
    check_encoding,
    estimate_memory,
    get_http_response,
    join_chunks,
    limit_chunks,
    load_json,
)
from .deadline import finish_in_time
from .tls import adapt_manager, prepare_ca_file, prepare_client_file

try:
    import urllib3
except ImportError as error:
    IMPORT_ERROR: Optional[ImportError] = error
else:
    IMPORT_ERROR = None

_MAX_BYTES = 16 * 1024 * 1024
_MAX_PAGES = 500
_MAX_LIST_MIB = 1024
_TIMEOUT = 30.0
_RETRY_DELAYS = (0, 2)
_ADVICE = {
    401: " Check api_key, or the credentials in the kubeconfig.",
    403: " Grant the permissions in the collection's manifests/rbac directory.",
}
_SETTINGS = {
    "host": "host",
    "ca_cert": "ssl_ca_cert",
    "client_cert": "cert_file",
    "client_key": "key_file",
    "validate_certs": "verify_ssl",
    "proxy": "proxy",
}


class InvalidResponseError(KubernetesError):
    """A response exceeds a limit or has a wrong type. In a list, the object of any namespace can cause this."""


class KubernetesApi:
    """One API server.

    Args:
        url: address of the server.
        pool: a urllib3 PoolManager.
        authorization: returns the current value of the Authorization header, or None.
    """

    def __init__(self, url: str, pool: Any, authorization: Callable[[], Optional[str]]) -> None:
        self._url = url.rstrip("/")
        self._pool = pool
        self._authorization = authorization

    def request(self, method: str, path: str, schema: Any, body: object = None) -> Any:
        """Return the parsed response, whose types match `schema`. Raises KubernetesError."""
        failure = f"Cannot {method} {path} on {self._url}"
        try:
            status, data = self._send(method, path, body)
            if status in (200, 201):
                return load_json(data, schema)
        except (urllib3.exceptions.HTTPError, HTTPException, OSError, ValueError) as error:
            cause = getattr(error, "reason", None) or error
            kind = InvalidResponseError if isinstance(error, DataError) else KubernetesError
            raise kind(f"{failure}: {cause}. Check the connection options and the API server.") from None
        message = None
        with suppress(DataError):
            message = load_json(data, {"message": str}).get("message")
        # Only the discovery of an unknown API group has a 404 in plain text. Callers take any other 404 as a deletion.
        if status == 404 and not message and path.count("/") > 3:
            raise InvalidResponseError(
                f"{failure}: HTTP 404 without a Kubernetes status. Check the API server URL and its proxy."
            )
        advice = _ADVICE.get(status, "")
        raise KubernetesError(f"{failure}: HTTP {status}, {(message or 'no message')[:500]}.{advice}", status)

    def find(self, path: str, schema: Any) -> Any:
        """Return an object, or None if it does not exist. Raises KubernetesError."""
        try:
            return self.request("GET", path, schema)
        except KubernetesError as error:
            if error.status != 404:
                raise
        return None

    def items(self, path: str, schema: Any, **parameters: str) -> Iterator[Any]:
        """Yield the objects of a collection. Raises KubernetesError."""
        query = {"limit": "200", **parameters}
        size = 0
        for _page in range(_MAX_PAGES):
            page = self.request("GET", f"{path}?{urlencode(query)}", {"items": [schema], "metadata": {"continue": str}})
            size += estimate_memory(page)
            if size > _MAX_LIST_MIB * 2**20:
                raise InvalidResponseError(f"Cannot GET {path} on {self._url}: the list exceeds {_MAX_LIST_MIB} MiB.")
            yield from page.get("items") or []
            query["continue"] = (page.get("metadata") or {}).get("continue") or ""
            if not query["continue"]:
                return
        raise KubernetesError(f"Cannot GET {path} on {self._url}: the list has more than {_MAX_PAGES} pages.")

    def apply(self, path: str, body: object, manager: str, *, dry_run: bool) -> None:
        """Create an object, or overwrite the given fields, with server-side apply. Raises KubernetesError."""
        query = {"fieldManager": manager, "force": "true", **({"dryRun": "All"} if dry_run else {})}
        self.request("PATCH", f"{path}?{urlencode(query)}", dict, body)

    def _send(self, method: str, path: str, body: object) -> tuple[int, bytes]:
        content_type = "application/apply-patch+yaml" if method == "PATCH" else "application/json"
        headers = {"Accept": "application/json", "Content-Type": content_type, "User-Agent": "custodes"}
        if authorization := (self._authorization() or "").strip():
            if not (authorization.isascii() and authorization.isprintable()):
                raise DataError("the token contains an invalid character")
            headers["Authorization"] = authorization
        data = None if body is None else json.dumps(body).encode()

        def send() -> tuple[int, bytes]:
            # urllib3 must not retry, because it would read the failed response without a limit.
            options = {"timeout": _TIMEOUT, "retries": False, "redirect": False, "preload_content": False}
            response = self._pool.request(method, self._url + path, headers=headers, body=data, **options)
            limit_chunks(get_http_response(response))
            check_encoding(response.headers)
            content = join_chunks(response.stream(16 * 1024), _MAX_BYTES)
            # A module cannot recognize a token in a message that is cut off in the middle of that token.
            token = authorization.partition(" ")[2].encode()
            if token and response.status > 299:
                content = content.replace(token, HIDDEN.encode())
            return response.status, content

        for delay in _RETRY_DELAYS if method == "GET" else ():
            with suppress(urllib3.exceptions.TimeoutError, urllib3.exceptions.ProtocolError):
                status, content = finish_in_time(send, _TIMEOUT)
                if status not in (429, 500, 502, 503, 504):
                    return status, content
            time.sleep(delay)
        return finish_in_time(send, _TIMEOUT)


def build_path(*segments: str) -> str:
    """Return the path of a URL. A segment cannot add other segments or a query. Raises KubernetesError."""
    # urllib3 resolves these segments, even if they are encoded.
    if {".", ".."} & set(segments):
        raise KubernetesError(f"Cannot request {'/'.join(segments):.200}: '.' and '..' are not valid Kubernetes names.")
    return "".join(f"/{quote(segment, safe='')}" for segment in segments)


def connect(options: Mapping[str, Any]) -> KubernetesApi:
    """Return the API server for the options in doc_fragments/kubernetes.py. Raises CaError, ImportError."""
    if (options["kubeconfig"] or "").startswith("{") or "\n" in (options["kubeconfig"] or ""):
        # An error would quote the content, which may include a private key.
        raise CaError("The kubeconfig option is not the path of a file. Nothing was changed. Set it to a path.")
    from kubernetes import client, config  # noqa: PLC0415 - takes a second, so validate the options first

    settings = client.Configuration()
    explicit = options["kubeconfig"] or options["context"]
    try:
        if explicit or not (options["host"] and (options["api_key"] or options["client_cert"])):
            try:
                config.load_kube_config(options["kubeconfig"], options["context"], settings, persist_config=False)
            except config.ConfigException:
                # The cluster of this pod is not a substitute for a cluster that the operator selected.
                if explicit or "KUBECONFIG" in os.environ or "KUBERNETES_SERVICE_HOST" not in os.environ:
                    raise
                config.load_incluster_config(settings)
    except Exception as error:  # noqa: BLE001 - the package does not wrap the errors of its parsers
        # A YAML error quotes the invalid line, which may contain a token.
        cause = str(error) if isinstance(error, (config.ConfigException, OSError)) else type(error).__name__
        raise CaError(
            f"Cannot load {options['kubeconfig'] or 'the default kubeconfig'}: {cause.rstrip('.')}. Nothing was "
            "changed. Set kubeconfig and context, or host and api_key."
        ) from None
    if options["api_key"]:
        # The server would prefer a client certificate from the kubeconfig to the token.
        settings.cert_file = settings.key_file = None
    for option, name in _SETTINGS.items():
        if options[option] is not None:
            setattr(settings, name, options[option])
    settings.ssl_ca_cert = prepare_ca_file(settings.ssl_ca_cert)
    settings.cert_file = settings.cert_file and prepare_client_file(settings.cert_file)
    settings.key_file = settings.key_file and prepare_client_file(settings.key_file, is_key=True)

    def authorization() -> Optional[str]:
        if options["api_key"]:
            return f"Bearer {options['api_key']}"
        return next((entry["value"] for entry in settings.auth_settings().values()), None)

    manager = adapt_manager(client.ApiClient(settings).rest_client.pool_manager)
    return KubernetesApi(settings.host, manager, authorization)
