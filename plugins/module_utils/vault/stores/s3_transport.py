# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the requests of a botocore client, with our rules for TLS and with limits on each response.

botocore has no option for a TLS context or for the size and duration of a response. Its documented event before-send
lets a handler send the request and return the response, so nothing here depends on botocore's own HTTP session.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from functools import partial
from io import BytesIO
from typing import Any
from urllib.parse import unquote, urlsplit
from xml.parsers import expat

from ...base.errors import StoreError
from ...base.untrusted import DataError, get_http_response, join_chunks, limit_chunks
from ...net.deadline import MIN_PROGRESS_BYTES, SlowResponseError, finish_in_time, require_progress
from ...net.tls import adapt_manager, find_system_trust_store, prepare_ca_file

# Ansible's sanity test imports each file without optional packages. `make_client` reports a missing one.
with suppress(ImportError):
    import urllib3
    from botocore import awsrequest, exceptions

CONNECT_TIMEOUT = 5
"""Timeout in seconds. urllib3 also uses it while it sends a body, so a stalled upload times out too."""
MAX_RESPONSE_BYTES = 16 * 1024 * 1024
"""Size limit in bytes. A listing page with 1,000 keys of the maximum length is smaller than 8 MiB."""
MAX_XML_NODES = 500_000
"""Maximum number of elements and attributes in a response. A listing page with 1,000 keys has about 12,000."""
MAX_NAMESPACE_LENGTH = 256
_MAX_CONNECTIONS = 10


class Transport:
    """The connections to the service of one store. `timeout` is the read timeout in seconds."""

    def __init__(self, options: Mapping[str, Any], label: str, timeout: float) -> None:
        self._label, self._timeout = label, timeout
        self._proxies = dict(options.get("proxies") or {})
        bundle = prepare_ca_file(options.get("ca_cert")) or find_system_trust_store()
        self._ca_file = bundle if isinstance(bundle, str) else None
        self._managers: dict[str, Any] = {}

    def send(self, request: Any, **_event: Any) -> Any:
        """Return the response. Raise StoreError if it is too large or too slow. A download has no size limit."""
        upload_bytes = int(request.headers.get("Content-Length") or 0)
        timeout = self._timeout * (1 + upload_bytes // MIN_PROGRESS_BYTES)
        start = f"Cannot use the response of {self._label} to a {request.method} request"
        try:
            return finish_in_time(partial(self._exchange, request), timeout)
        except DataError as error:
            raise StoreError(f"{start}: {error}. Check that endpoint_url points to an S3 service.") from error
        except SlowResponseError as error:
            # A retry is not safe, because the abandoned request may still read from the same body.
            raise StoreError(
                f"{start}: {error}. Check the service and the network. If they are only slow, increase the timeout "
                "option of this store."
            ) from error

    def _exchange(self, request: Any) -> Any:
        url = urlsplit(request.url)
        proxy = self._proxies.get(url.scheme, "")
        is_forwarded = proxy and url.scheme == "http"
        try:
            # The manager would normalize the path, which the signature covers. Without fields, nothing is encoded.
            pool = self._get_manager(proxy).connection_from_url(request.url)
            raw = pool.request_encode_url(
                request.method,
                request.url if is_forwarded else url._replace(scheme="", netloc="").geturl() or "/",
                body=request.body,
                headers=request.headers,
                chunked="Transfer-Encoding" in request.headers,
                retries=False,
                redirect=False,
                assert_same_host=False,
                preload_content=False,
                decode_content=False,
                enforce_content_length=True,
            )
            body = self._limit_body(raw, is_download=request.stream_output and raw.status < 300)
        except DataError:
            raise
        except Exception as error:
            kind = _choose_exception(error)
            raise kind(endpoint_url=request.url, proxy_url=proxy.rpartition("@")[2], error=error) from error
        return awsrequest.AWSResponse(request.url, raw.status, raw.headers, body)

    def _limit_body(self, raw: Any, *, is_download: bool) -> Any:
        limit_chunks(get_http_response(raw))
        if is_download:
            require_progress(get_http_response(raw), self._timeout)
            return raw
        try:
            content = join_chunks(raw.stream(), MAX_RESPONSE_BYTES)
        except DataError:
            raw.close()
            raise
        _check_xml(content, raw.status)
        return urllib3.HTTPResponse(BytesIO(content), preload_content=False)

    def _get_manager(self, proxy: str) -> Any:
        if proxy not in self._managers:
            timeout = urllib3.Timeout(connect=CONNECT_TIMEOUT, read=self._timeout)
            settings: dict[str, Any] = {"timeout": timeout, "maxsize": _MAX_CONNECTIONS, "ca_certs": self._ca_file}
            manager = _create_proxy_manager(proxy, settings) if proxy else urllib3.PoolManager(**settings)
            # These pools wait for "100 Continue", so a refused upload does not send its body.
            pools = {"http": awsrequest.AWSHTTPConnectionPool, "https": awsrequest.AWSHTTPSConnectionPool}
            manager.pool_classes_by_scheme = pools
            self._managers[proxy] = adapt_manager(manager)
        return self._managers[proxy]


def _choose_exception(error: Exception) -> Any:
    """Return botocore's class for an exception of urllib3, because botocore retries only after one of its own."""
    classes = (
        (urllib3.exceptions.SSLError, exceptions.SSLError),
        (urllib3.exceptions.NewConnectionError, exceptions.EndpointConnectionError),
        (urllib3.exceptions.ProxyError, exceptions.ProxyConnectionError),
        (urllib3.exceptions.ConnectTimeoutError, exceptions.ConnectTimeoutError),
        (urllib3.exceptions.ReadTimeoutError, exceptions.ReadTimeoutError),
        (urllib3.exceptions.ProtocolError, exceptions.ConnectionClosedError),
    )
    return next((wrapper for kind, wrapper in classes if isinstance(error, kind)), exceptions.HTTPClientError)


def _create_proxy_manager(proxy: str, settings: Mapping[str, Any]) -> Any:
    url = proxy if "://" in proxy else f"http://{proxy}"
    login = urllib3.util.parse_url(url).auth
    headers = urllib3.make_headers(proxy_basic_auth=unquote(login)) if login else {}
    return urllib3.ProxyManager(url, proxy_headers=headers, **settings)


def _check_xml(body: bytes, status: int) -> None:
    """Raise DataError for XML that would expand in botocore's parser. botocore itself handles malformed XML."""

    # botocore would report this page as HTTP 500.
    if status == 200 and body[:100].lstrip().lower().startswith((b"<!doctype html", b"<html")):
        raise DataError("it is a web page")
    nodes = 0

    def check_doctype(_name: str, _system_id: Any, _public_id: Any, has_declarations: int) -> None:
        # The HTML error page of a proxy has a DOCTYPE without declarations. Its status decides about a retry.
        if has_declarations:
            raise DataError("it contains a DTD")

    def check_element(_name: str, attributes: dict[str, str]) -> None:
        nonlocal nodes
        nodes += 1 + len(attributes)
        if nodes > MAX_XML_NODES:
            raise DataError(f"it has more than {MAX_XML_NODES} XML elements and attributes")
        for name, value in attributes.items():
            # ElementTree copies the namespace into every name.
            if name.startswith("xmlns") and len(value) > MAX_NAMESPACE_LENGTH:
                raise DataError(f"it has an XML namespace of more than {MAX_NAMESPACE_LENGTH} characters")

    # Use the same parser and encoding as botocore. A search for bytes would miss a DTD in UTF-16.
    parser = expat.ParserCreate("utf-8")
    parser.StartDoctypeDeclHandler = check_doctype
    parser.StartElementHandler = check_element
    with suppress(expat.ExpatError):
        parser.Parse(body, True)
